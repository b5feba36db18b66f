//! Tests of the HTTP side over real sockets on loopback, against a broker that is made up.

use std::{collections::BTreeMap, pin::Pin, sync::Mutex};

use braid_broker::{GroupListing, MemberListing};
use braid_catalog::Rights;
use braid_service::Secret;
use braid_types::{Refusal, RefusalKind};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    sync::oneshot,
};

use super::*;

struct FakeBroker {
    ready: bool,
}

impl Inspect for FakeBroker {
    fn list_groups(&self, vhost: Option<String>) -> Pin<Box<dyn Future<Output = Vec<GroupListing>> + Send + '_>> {
        let all = [group("/", "orders"), group("/", "$share/g/a/b"), group("plant 7", "jobs")];
        let groups = all.into_iter().filter(|group| vhost.as_ref().is_none_or(|vhost| group.vhost == *vhost)).collect();
        Box::pin(async move { groups })
    }

    fn groups_named(&self, _: String, _: String) -> Pin<Box<dyn Future<Output = Vec<Named>> + Send + '_>> {
        Box::pin(async { Vec::new() })
    }

    fn samples(&self) -> Pin<Box<dyn Future<Output = Vec<Sample>> + Send + '_>> {
        let samples = vec![
            ("messages_total", "counter", "Messages.\nAll \\ of them.", 7),
            ("sessions", "gauge", "Sessions.", u64::MAX),
        ];
        Box::pin(async { samples })
    }

    fn health(&self) -> Pin<Box<dyn Future<Output = Health> + Send + '_>> {
        Box::pin(async { Health { is_ready: self.ready, ..Health::default() } })
    }
}

/// Names with passwords, and rights by user and vhost.
#[derive(Default)]
struct FakeUsers(Mutex<BTreeMap<String, String>>, Mutex<BTreeMap<(String, String), Rights>>);

impl Users for FakeUsers {
    fn names(&self) -> Vec<String> {
        self.0.lock().unwrap().iter().map(|(name, password)| format!("{name} {password}")).collect()
    }

    fn add(&self, name: String, secret: Secret, _: Option<RightsWish>) -> Change<'_> {
        let Secret::Password(password) = secret else { panic!("{secret:?}") };
        self.0.lock().unwrap().insert(name, password);
        Box::pin(async { Ok(()) })
    }

    fn set_secret(&self, _: String, _: Secret) -> Change<'_> {
        Box::pin(async { Err(Refusal::new(RefusalKind::NotFound, "no such user")) })
    }

    fn may_administer(
        &self,
        name: String,
        password: String,
        _: Stranger,
        only_looks: bool,
    ) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(async move { password == "right" && (name == "ada" || only_looks) })
    }

    fn set_tags(&self, _: String, _: Vec<String>) -> Change<'_> {
        Box::pin(async { Ok(()) })
    }

    fn remove(&self, name: String) -> Change<'_> {
        self.0.lock().unwrap().remove(&name);
        Box::pin(async { Ok(()) })
    }
}

impl Grants for FakeUsers {
    fn rights(&self) -> Vec<RightsDocument> {
        let document = |((user, vhost), rights): (&(String, String), &Rights)| RightsDocument {
            user: user.clone(),
            vhost: vhost.clone(),
            configure: rights.configure.clone(),
            write: rights.write.clone(),
            read: rights.read.clone(),
            topics: BTreeMap::new(),
        };
        self.1.lock().unwrap().iter().map(document).collect()
    }

    fn change(&self, user: String, vhost: String, wanted: RightsWish) -> Change<'_> {
        let mut all = self.1.lock().unwrap();
        let rights = all.entry((user, vhost)).or_default();
        *rights = wanted.applied_to(rights.clone());
        Box::pin(async { Ok(()) })
    }

    fn clear(&self, user: String, vhost: String) -> Change<'_> {
        let was_there = self.1.lock().unwrap().remove(&(user, vhost)).is_some();
        let refusal = || Refusal::new(RefusalKind::NotFound, "no such user");
        Box::pin(async move { if was_there { Ok(()) } else { Err(refusal()) } })
    }

    fn quotas(&self) -> Vec<QuotaDocument> {
        Vec::new()
    }

    fn set_quota(&self, _: QuotaDocument) -> Change<'_> {
        Box::pin(async { Ok(()) })
    }

    fn definitions(&self) -> Definitions {
        Definitions::default()
    }

    fn define(&self, _: Definitions) -> Pin<Box<dyn Future<Output = Vec<String>> + Send + '_>> {
        Box::pin(async { vec!["policies: not known here".to_owned()] })
    }

    fn vhosts(&self) -> Vec<String> {
        vec!["/".to_owned()]
    }

    fn add_vhost(&self, _: String) -> Change<'_> {
        Box::pin(async { Ok(()) })
    }

    fn remove_vhost(&self, _: String) -> Change<'_> {
        Box::pin(async { Err(Refusal::new(RefusalKind::PreconditionFailed, "it stays")) })
    }
}

/// Two nodes; the second one keeps a queue.
struct FakeCluster;

impl Cluster for FakeCluster {
    fn nodes(&self) -> Pin<Box<dyn Future<Output = ClusterDocument> + Send + '_>> {
        let node = |node| NodeDocument {
            node,
            address: format!("n{node}:6730"),
            state: "running".to_owned(),
            votes: node == 1,
            groups: node - 1,
            leads: 2,
            decides_in: 4,
            behind: None,
            incarnation: node,
        };
        let document = ClusterDocument { node: 1, is_serving: true, leader: Some(1), nodes: vec![node(1), node(2)] };
        Box::pin(async { document })
    }

    fn drain(&self) -> Change<'_> {
        Box::pin(async { Ok(()) })
    }

    fn leave(&self, _: bool) -> Change<'_> {
        Box::pin(async { Err(Refusal::new(RefusalKind::PreconditionFailed, "a queue lives here")) })
    }

    fn forget(&self, node: u64, with_queues: bool) -> Change<'_> {
        let known = node == 2 && with_queues;
        let refusal = move || Refusal::new(RefusalKind::NotFound, format!("there is no node {node}"));
        Box::pin(async move { if known { Ok(()) } else { Err(refusal()) } })
    }
}

fn group(vhost: &str, name: &str) -> GroupListing {
    let member = MemberListing {
        held_ms: 0,
        protocol: "mqtt".into(),
        node: 1,
        connection: 9,
        peer: "127.0.0.1:4".to_owned(),
        label: "device".to_owned(),
        credit_messages: None,
        unacked: 2,
        priority: -1,
        filter: Some("a/#".to_owned()),
        skipped: Some("no credit".into()),
    };
    GroupListing {
        vhost: vhost.to_owned(),
        name: name.to_owned(),
        kind: "declared",
        class: "memory",
        partition: 3,
        leader: 1,
        epoch: 1,
        delayed: 0,
        figures: braid_broker::Figures::default(),
        is_away: false,
        ready: 5,
        unacked: 2,
        members: vec![member],
    }
}

fn service(ready: bool) -> HttpService {
    let users: Arc<FakeUsers> = Arc::default();
    HttpService::new(
        Arc::new(FakeBroker { ready }),
        (Arc::clone(&users) as Arc<dyn Users>, users),
        Arc::new(FakeCluster),
    )
}

/// A running server; it stops when this is dropped.
struct Server {
    address: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    task: tokio::task::JoinHandle<()>,
}

impl Server {
    async fn start(ready: bool) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (stop, stopped) = oneshot::channel();
        let service = service(ready);
        let task = tokio::spawn(service.serve(listener, async move { drop(stopped.await) }));
        Self { address, stop: Some(stop), task }
    }

    /// Sends `request` and reads until the server closes.
    async fn exchange(&self, request: &str) -> String {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    }

    /// Status and body of a GET.
    async fn get(&self, path: &str) -> (u16, String) {
        let answer =
            self.exchange(&format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")).await;
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        (head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned())
    }
}

fn error_code(body: &str) -> String {
    let document: serde_json::Value = serde_json::from_str(body).unwrap();
    assert!(document["error"]["message"].is_string());
    document["error"]["code"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn health_says_whether_the_node_is_ready() {
    assert_eq!(Server::start(true).await.get("/healthz").await, (200, "ok\n".to_owned()));
    let starting = Server::start(false).await;
    assert_eq!(starting.get("/healthz").await, (503, "not ready\n".to_owned()));
    assert_eq!(starting.get("/healthz/live").await, (200, "ok\n".to_owned()), "a restart would not help");
}

#[tokio::test]
async fn metrics_are_in_the_format_of_prometheus() {
    let server = Server::start(true).await;
    let answer = server.exchange("GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await;
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    assert!(head.to_lowercase().contains("content-type: text/plain; version=0.0.4; charset=utf-8"), "{head}");
    let expected = "# HELP braidmq_messages_total Messages.\\nAll \\\\ of them.\n# TYPE braidmq_messages_total counter\n\
                    braidmq_messages_total 7\n# HELP braidmq_sessions Sessions.\n# TYPE braidmq_sessions gauge\n\
                    braidmq_sessions 18446744073709551615\n";
    assert!(body.starts_with(expected), "{body}");
    assert!(body.contains(concat!("\nbraidmq_build_info{version=\"", env!("CARGO_PKG_VERSION"), "\"} 1\n")), "{body}");
    assert!(body.contains("\nprocess_resident_memory_bytes "), "{body}");
    // Every line is a comment or a name and a number, and every name has a type.
    for line in body.lines().filter(|line| !line.starts_with('#')) {
        let (name, value) = line.rsplit_once(' ').unwrap();
        value.parse::<u64>().unwrap();
        let name = name.split('{').next().unwrap();
        assert!(body.contains(&format!("# TYPE {name} ")), "{line}");
    }
}

#[tokio::test]
async fn groups_are_listed_by_vhost() {
    let server = Server::start(true).await;
    let names = async |path: &str| {
        let (status, body) = server.get(path).await;
        assert_eq!(status, 200, "{body}");
        let document: GroupsDocument = serde_json::from_str(&body).unwrap();
        document.groups.into_iter().map(|group| (group.vhost, group.name)).collect::<Vec<_>>()
    };
    let pair = |vhost: &str, name: &str| (vhost.to_owned(), name.to_owned());
    let all = [pair("/", "$share/g/a/b"), pair("/", "orders"), pair("plant 7", "jobs")];
    assert_eq!(names("/v1/groups").await, all);
    assert_eq!(names("/v1/groups?vhost=%2F").await, all[..2]);
    assert_eq!(names("/v1/groups?vhost=plant+7").await, all[2..]);
    assert_eq!(names("/v1/groups?vhost=none").await, []);
    let (status, body) = server.get("/v1/groups?vhots=a").await;
    assert_eq!((status, error_code(&body).as_str()), (400, "bad_request"));
}

#[tokio::test]
async fn a_group_is_found_by_its_escaped_name() {
    let server = Server::start(true).await;
    let (status, body) = server.get("/v1/groups/%2F/%24share%2Fg%2Fa%2Fb").await;
    assert_eq!(status, 200, "{body}");
    let document: GroupDocument = serde_json::from_str(&body).unwrap();
    assert_eq!(document, GroupDocument::from(group("/", "$share/g/a/b")));
    assert!(body.contains("\"credit_messages\":null"), "{body}");

    for (path, expected) in [
        ("/v1/groups/%2F/none", (404, "not_found")),
        ("/v1/groups/none/orders", (404, "not_found")),
        ("/v1/groups/%2F/%ff", (400, "bad_request")),
        ("/v1/groups/%2F", (404, "not_found")),
        ("/nothing", (404, "not_found")),
    ] {
        let (status, body) = server.get(path).await;
        assert_eq!((status, error_code(&body).as_str()), expected, "{path}");
    }
}

#[tokio::test]
async fn users_are_changed_by_json_alone() {
    let server = Server::start(true).await;
    let send = async |method: &str, kind: &str, body: &str| {
        let length = body.len();
        let head = format!("{method} /v1/users/sensor%207 HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n");
        let answer = server.exchange(&format!("{head}{kind}Content-Length: {length}\r\n\r\n{body}")).await;
        answer.split(' ').nth(1).unwrap().parse::<u16>().unwrap()
    };
    const JSON: &str = "Content-Type: application/json\r\n";
    let password = "{\"password\":\"secret\"}";
    assert_eq!(send("POST", "Content-Type: text/plain\r\n", password).await, 400);
    assert_eq!(send("POST", JSON, "{\"password\":\"\"}").await, 400);
    assert_eq!(server.get("/v1/users").await.1, "{\"users\":[]}\n");
    assert_eq!(send("POST", JSON, password).await, 204);
    assert_eq!(server.get("/v1/users").await.1, "{\"users\":[\"sensor 7 secret\"]}\n");
    assert_eq!(send("PUT", JSON, password).await, 404);
    assert_eq!(send("DELETE", "", "").await, 204);
    assert_eq!(server.get("/v1/users").await.1, "{\"users\":[]}\n");
}

#[tokio::test]
async fn of_rights_only_what_is_given_changes() {
    let server = Server::start(true).await;
    let send = async |method: &str, path: &str, body: &str| {
        let head = format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n");
        let body = format!("Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        server.exchange(&format!("{head}{body}")).await.split(' ').nth(1).unwrap().parse::<u16>().unwrap()
    };
    let path = "/v1/rights/ada/%2F";
    assert_eq!(send("PUT", path, r#"{"read":"^a$","write":".*"}"#).await, 204);
    assert_eq!(send("PUT", path, r#"{"write":"b"}"#).await, 204);
    for wrong in ["", "{", r#"{"raed":"a"}"#, r#"{"read":1}"#] {
        assert_eq!(send("PUT", path, wrong).await, 400, "{wrong}");
    }
    let document: AllRightsDocument = serde_json::from_str(&server.get("/v1/rights").await.1).unwrap();
    let [rights] = &document.rights[..] else { panic!("{document:?}") };
    assert_eq!((rights.configure.as_str(), rights.write.as_str(), rights.read.as_str()), ("", "b", "^a$"));
    assert_eq!((send("DELETE", path, "").await, send("DELETE", path, "").await), (204, 404));
    let definitions = format!("{{\"users\": [], \"explanation\": {:?}}}", "x".repeat(100_000));
    assert_eq!(send("POST", "/v1/definitions", &definitions).await, 200, "larger than other bodies");
    assert_eq!(send("POST", "/v1/definitions", "[]").await, 400);
    assert_eq!(send("PUT", "/v1/quotas", r#"{"of":"user","name":"ada","connections":3}"#).await, 204);
    assert_eq!(send("PUT", "/v1/quotas", r#"{"of":"user","name":"ada","connection":3}"#).await, 400);
    assert_eq!((send("PUT", "/v1/vhosts/a", "{}").await, send("DELETE", "/v1/vhosts/a", "").await), (204, 409));
}

#[tokio::test]
async fn only_reading_is_allowed() {
    let server = Server::start(true).await;
    let answer = server.exchange("DELETE /v1/groups HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 405 "), "{answer}");
    let answer = server.exchange("HEAD /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 200 ") && answer.ends_with("\r\n\r\n"), "{answer}");
}

#[tokio::test]
async fn a_large_body_is_refused_unread() {
    let server = Server::start(true).await;
    let answer =
        server.exchange("POST /v1/groups HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000000\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 413 "), "{answer}");
}

#[tokio::test]
async fn rubbish_and_endless_heads_end_their_connection_only() {
    let server = Server::start(true).await;
    assert!(server.exchange("\u{1}\u{2}\u{3} rubbish\r\n\r\n").await.starts_with("HTTP/1.1 400 "));
    let endless = format!("GET / HTTP/1.1\r\nLong: {}", "x".repeat(2 * limits::HEAD_BYTES_MAX));
    let answer = server.exchange(&endless).await;
    assert!(answer.starts_with("HTTP/1.1 431 "), "{answer}");
    assert_eq!(server.get("/healthz").await.0, 200);
}

#[tokio::test]
async fn groups_are_shown_to_this_machine_under_its_own_name_only() {
    let server = Server::start(true).await;
    let answer = server.exchange("GET /v1/groups HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 403 "), "{answer}");
    // HTTP/1.0 needs no Host.
    assert!(server.exchange("GET /v1/groups HTTP/1.0\r\n\r\n").await.starts_with("HTTP/1.0 200 "));

    let elsewhere: SocketAddr = "192.0.2.1:5".parse().unwrap();
    let service = service(true);
    for (path, expected) in [("/v1/groups", "401"), ("/healthz", "200"), ("/metrics", "200")] {
        let (ours, mut theirs) = tokio::io::duplex(64 * 1024);
        // The way of the one port: the first bytes were read to tell the protocol.
        let head = Bytes::from(format!("GET {path} HTTP/1.1\r\nHost: loc"));
        theirs.write_all(b"alhost\r\nConnection: close\r\n\r\n").await.unwrap();
        service.serve_connection(ours, head, Stranger::at(elsewhere), std::future::pending()).await;
        let mut answer = String::new();
        theirs.read_to_string(&mut answer).await.unwrap();
        assert!(answer.starts_with(&format!("HTTP/1.1 {expected} ")), "{path}: {answer}");
    }
}

#[tokio::test]
async fn users_with_a_tag_are_answered_from_anywhere() {
    let elsewhere: SocketAddr = "192.0.2.1:5".parse().unwrap();
    let service = service(true);
    // Only ada may change things.
    for (login, method, expected) in [
        ("YWRhOnJpZ2h0", "GET", "200"),
        ("YWRhOndyb25n", "GET", "401"),
        ("Ym9iOnJpZ2h0", "GET", "200"),
        ("Ym9iOnJpZ2h0", "DELETE", "401"),
        ("YWRhOnJpZ2h0", "DELETE", "405"),
        ("no base64", "GET", "401"),
    ] {
        let (ours, mut theirs) = tokio::io::duplex(64 * 1024);
        let head = format!("{method} /v1/groups HTTP/1.1\r\nHost: mq.example\r\nAuthorization: Basic {login}\r\n");
        theirs.write_all(format!("{head}Connection: close\r\n\r\n").as_bytes()).await.unwrap();
        service.serve_connection(ours, Bytes::new(), Stranger::at(elsewhere), std::future::pending()).await;
        let mut answer = String::new();
        theirs.read_to_string(&mut answer).await.unwrap();
        assert!(answer.starts_with(&format!("HTTP/1.1 {expected} ")), "{login} {method}: {answer}");
    }
}

#[tokio::test]
async fn a_silent_connection_is_closed() {
    let mut service = service(true);
    service.header_timeout = Duration::from_millis(20);
    let (ours, mut theirs) = tokio::io::duplex(1024);
    let stranger = Stranger::at("127.0.0.1:5".parse().unwrap());
    service.serve_connection(ours, Bytes::from_static(b"GET /heal"), stranger, std::future::pending()).await;
    let mut answer = String::new();
    theirs.read_to_string(&mut answer).await.unwrap();
    assert!(answer.is_empty() || answer.starts_with("HTTP/1.1 408 "), "{answer}");
}

#[tokio::test]
async fn connections_above_the_limit_are_closed_at_once() {
    let service = service(true);
    let permits: Vec<_> = (0..limits::CONNECTIONS_MAX).map(|_| service.permit().unwrap()).collect();
    let (ours, mut theirs) = tokio::io::duplex(1024);
    service
        .serve_connection(ours, Bytes::new(), Stranger::at("127.0.0.1:5".parse().unwrap()), std::future::pending())
        .await;
    assert_eq!(theirs.read(&mut [0; 1]).await.unwrap(), 0);
    drop(permits);
    assert!(service.permit().is_some());
}

#[tokio::test]
async fn stopping_closes_idle_connections_and_ends() {
    let mut server = Server::start(true).await;
    let mut idle = TcpStream::connect(server.address).await.unwrap();
    idle.write_all(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n").await.unwrap();
    let mut answer = [0; 512];
    assert!(idle.read(&mut answer).await.unwrap() > 0);
    server.stop.take().unwrap().send(()).unwrap();
    assert_eq!(idle.read(&mut answer).await.unwrap(), 0);
    tokio::time::timeout(Duration::from_secs(5), server.task).await.unwrap().unwrap();
}
