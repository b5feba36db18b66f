//! TLS and WebSocket, with the clients' own libraries: on the ports for them and on the one port.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use async_nats::ConnectOptions;
use braid_conformance::{
    Broker, Failure, Options, Outcome, Port, amqp, free_port, http,
    mqtt::{self, Client, Under, Version},
    nats, unique, within,
};
use lapin::{
    Connection, ConnectionProperties,
    tcp::{OwnedIdentity, OwnedTLSConfig},
};
use tokio_rustls::rustls::crypto::ring;

/// Where certificates are; it goes with the test.
struct Folder(PathBuf);

impl Drop for Folder {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_dir_all(&self.0) {
            braid_conformance::say(&format!("{} stays: {error}", self.0.display()));
        }
    }
}

/// A broker with the certificates of `braidmq cert`, and its ports for TLS alone.
struct Scene {
    broker: Broker,
    folder: Folder,
    amqps: SocketAddr,
    mqtts: SocketAddr,
}

impl Scene {
    async fn new() -> Result<Self, Failure> {
        // Other tests of this process may have said it before.
        drop(ring::default_provider().install_default());
        let [amqps, mqtts, wss] = [free_port()?, free_port()?, free_port()?];
        let config = format!("[listen]\namqps = \"{amqps}\"\nmqtts = \"{mqtts}\"\nwss = \"{wss}\"\n");
        let folder = Folder(std::env::temp_dir().join(unique("braidmq-tls")));
        make(&folder.0, &["localhost", "127.0.0.1"]).await?;
        make(&folder.0, &["--client", "ada"]).await?;
        let arguments = vec!["--tls".to_owned(), folder.0.display().to_string()];
        let broker = Broker::start_with(Options { config, arguments, ..Options::default() }).await?;
        Ok(Self { broker, folder, amqps, mqtts })
    }

    fn file(&self, name: &str) -> PathBuf {
        self.folder.0.join(name)
    }

    fn read(&self, name: &str) -> Result<Vec<u8>, Failure> {
        Ok(std::fs::read(self.file(name))?)
    }

    fn under(&self, identity: Option<&str>) -> Result<Under, Failure> {
        let identity = identity
            .map(|name| Ok::<_, Failure>((self.read(&format!("{name}.pem"))?, self.read(&format!("{name}.key"))?)));
        Ok(Under::Tls { authority: self.read("ca.pem")?, identity: identity.transpose()? })
    }

    async fn amqp(&self, address: SocketAddr, identity: bool) -> Result<Connection, Failure> {
        let (login, mechanism) = if identity { ("", "?auth_mechanism=external") } else { ("guest:guest@", "") };
        let uri = format!("amqps://{login}localhost:{}/%2f{mechanism}", address.port());
        let pkcs8 =
            || Ok::<_, Failure>(OwnedIdentity::PKCS8 { pem: self.read("ada.pem")?, key: self.read("ada.key")? });
        let identity = identity.then(pkcs8).transpose()?;
        let tls = OwnedTLSConfig { identity, cert_chain: Some(String::from_utf8(self.read("ca.pem")?)?) };
        let connecting = Connection::connect_with_config(
            &uri,
            ConnectionProperties::default(),
            tls,
            lapin::runtime::default_runtime()?,
        );
        Ok(within("AMQP connection in TLS", connecting).await??)
    }
}

/// `braidmq cert`, in a folder.
async fn make(folder: &std::path::Path, arguments: &[&str]) -> Outcome {
    let mut command = tokio::process::Command::new(braid_conformance::binary()?);
    let made = command.arg("cert").args(arguments).arg("--folder").arg(folder).output().await?;
    assert!(made.status.success(), "{made:?}");
    Ok(())
}

#[tokio::test]
async fn all_clients_reach_each_other_in_tls_and_in_web_sockets() -> Outcome {
    let scene = Scene::new().await?;
    let one = scene.broker.address(Port::Any)?;
    let authority = scene.read("ca.pem")?;
    let secured = || ConnectOptions::new().add_root_certificates(scene.file("ca.pem")).require_tls(true);
    // NATS clients begin TLS behind the greeting, or before it.
    let greeted = nats::connect_with(scene.broker.address(Port::Nats)?, secured()).await?;
    let mut of_greeted = nats::subscribe(&greeted, "secured.>").await?;
    let first = nats::connect_with(one, secured().tls_first()).await?;
    let mut of_first = nats::subscribe(&first, "secured.>").await?;
    let web = within("NATS in a WebSocket", Box::pin(ConnectOptions::new().connect(format!("ws://{one}")))).await??;
    let mut of_web = nats::subscribe(&web, "secured.>").await?;
    let mut sent = 0;
    for version in Version::ALL {
        for (address, under) in [
            (scene.mqtts, scene.under(None)?),
            (one, scene.under(None)?),
            (one, Under::Web),
            (one, Under::SecuredWeb { authority: authority.clone() }),
        ] {
            let mut client = Client::connect(address, &mqtt::Options { under, ..mqtt::Options::new(version) }).await?;
            client.subscribe("secured/#", 1).await?;
            // Larger than one frame, one TLS record and one read.
            let body = vec![b'x'; 300_000 + sent];
            client.publish("secured/by/mqtt", 1, &body).await?;
            assert_eq!(client.next().await?.payload.len(), body.len());
            for subscriber in [&mut of_greeted, &mut of_first, &mut of_web] {
                assert_eq!(nats::next(subscriber).await?.payload.len(), body.len());
            }
            sent += 1;
        }
    }
    for address in [scene.amqps, one] {
        let connection = scene.amqp(address, false).await?;
        let channel = amqp::confirming_channel(&connection).await?;
        amqp::publish(&channel, "amq.topic", "secured.by.amqp", &vec![b'x'; 400_000]).await?;
        assert_eq!(nats::next(&mut of_web).await?.payload.len(), 400_000);
        within("close-ok", connection.close(200, "".into())).await??;
    }
    assert_eq!(http::get(one, "/healthz").await?.status, 200, "plain clients are served as ever");
    Ok(())
}

/// The commands of docs/security.md that lead from nothing to a node with TLS and two users.
fn commands() -> Result<Vec<Vec<String>>, Failure> {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/security.md"))?;
    let fence = "```sh by=tests/conformance/tests/secured.rs\n";
    let block = page.split(fence).nth(1).and_then(|rest| rest.split("```").next()).unwrap_or_default();
    let words = |line: &str| line.split_whitespace().skip(1).map(|word| word.trim_matches('\'').to_owned()).collect();
    Ok(block.lines().map(words).collect())
}

#[tokio::test]
async fn five_commands_lead_to_a_node_with_tls_and_users_of_different_rights() -> Outcome {
    drop(ring::default_provider().install_default());
    let folder = Folder(std::env::temp_dir().join(unique("braidmq-five")));
    std::fs::create_dir_all(&folder.0)?;
    let tls = folder.0.join("braidmq-tls").display().to_string();
    let commands = commands()?;
    assert_eq!(commands.len(), 5);
    let mut broker = None;
    for words in &commands {
        let words: Vec<String> = words.iter().map(|word| word.replace("braidmq-tls", &tls)).collect();
        match (words[0].as_str(), &broker) {
            ("cert", _) => make(std::path::Path::new(&tls), &[&words[1]]).await?,
            ("serve", _) => {
                let [amqps, mqtts, wss] = [free_port()?, free_port()?, free_port()?];
                let config = format!("[listen]\namqps = \"{amqps}\"\nmqtts = \"{mqtts}\"\nwss = \"{wss}\"\n");
                // Any other port than the page's may be taken here.
                let arguments = words[1..].iter().map(|word| word.replace("0.0.0.0:6720", "0.0.0.0:0")).collect();
                broker = Some(Broker::start_with(Options { config, arguments, ..Options::default() }).await?);
            }
            (_, Some(broker)) => {
                let http = broker.address(Port::Http)?.to_string();
                let mut words: Vec<&str> = words.iter().map(String::as_str).collect();
                words.extend(["--http", &http]);
                if words[..2] == ["user", "add"] {
                    words.extend(["--password", "x"]);
                }
                let done = broker.command(&words).await?;
                assert!(done.status.success(), "{words:?}: {done:?}");
            }
            (_, None) => return Err(Failure::new("no broker was started")),
        }
    }
    let broker = broker.ok_or_else(|| Failure::new("no broker was started"))?;
    let one = SocketAddr::from(([127, 0, 0, 1], broker.address(Port::Any)?.port()));
    let authority = std::fs::read(folder.0.join("braidmq-tls/ca.pem"))?;
    let client = |user: &str| {
        let under = Under::Tls { authority: authority.clone(), identity: None };
        mqtt::Options { under, login: Some((user.to_owned(), "x".to_owned())), ..mqtt::Options::new(Version::V5) }
    };
    let mut ada = Client::connect(one, &client("ada")).await?;
    ada.subscribe("plant/#", 1).await?;
    let mut sensor = Client::connect(one, &client("sensor")).await?;
    assert!(sensor.subscribe("plant/#", 1).await.is_err());
    sensor.sender.publish("plant/other/heat", 1, false, b"not its own").await?;
    assert!(matches!(sensor.reply().await?, mqtt::Reply::Acknowledged(reason) if reason == "NotAuthorized"));
    sensor.publish("plant/sensor/heat", 1, b"21").await?;
    assert_eq!(&ada.next().await?.payload[..], b"21");
    Ok(())
}

#[tokio::test]
async fn a_certificate_says_who_a_client_is_if_there_is_such_a_user() -> Outcome {
    let scene = Scene::new().await?;
    let options = mqtt::Options { under: scene.under(Some("ada"))?, ..mqtt::Options::new(Version::V5) };
    assert!(Client::connect(scene.mqtts, &options).await.is_err(), "there is no such user");
    assert!(scene.amqp(scene.amqps, true).await.is_err());
    let server = scene.broker.address(Port::Http)?.to_string();
    let added =
        scene.broker.command(&["user", "add", "ada", "--password", "x", "--read", "^q$", "--http", &server]).await?;
    assert!(added.status.success(), "{added:?}");
    let connection = scene.amqp(scene.amqps, true).await?;
    let channel = within("channel", connection.create_channel()).await??;
    let refused = amqp::declare(&channel, "q").await.unwrap_err().to_string();
    assert!(refused.contains("refused for user 'ada'"), "{refused}");
    Client::connect(scene.mqtts, &options).await?;
    let certificate = (scene.file("ada.pem"), scene.file("ada.key"));
    let options = ConnectOptions::new().add_root_certificates(scene.file("ca.pem")).require_tls(true);
    let options = options.add_client_certificate(certificate.0, certificate.1);
    nats::connect_with(scene.broker.address(Port::Nats)?, options).await?;
    Ok(())
}

#[tokio::test]
async fn commands_speak_tls_with_a_broker_of_a_known_authority() -> Outcome {
    let scene = Scene::new().await?;
    let one = format!("localhost:{}", scene.broker.address(Port::Any)?.port());
    let authority = scene.file("ca.pem").display().to_string();
    for words in [
        &["user", "list", "--http", &one, "--login", "guest:guest"][..],
        &["pub", "amqp", "a.b", "x", "--server", &one],
        &["pub", "mqtt", "a/b", "x", "--server", &one],
        &["pub", "nats", "a.b", "x", "--server", &one],
    ] {
        let done = scene.broker.command(&[words, &["--ca", &authority]].concat()).await?;
        assert!(done.status.success(), "{words:?}: {done:?}");
    }
    let wrong = ["user", "list", "--http", &one, "--login", "guest:wrong", "--ca", &authority];
    assert!(!scene.broker.command(&wrong).await?.status.success(), "its password is looked at here, too");
    let others = Folder(std::env::temp_dir().join(unique("braidmq-tls")));
    make(&others.0, &["localhost"]).await?;
    let others = others.0.join("ca.pem").display().to_string();
    let refused = scene.broker.command(&["pub", "mqtt", "a/b", "x", "--server", &one, "--ca", &others]).await?;
    assert!(!refused.status.success(), "another authority's");
    Ok(())
}

#[tokio::test]
async fn a_new_certificate_is_for_new_connections_and_open_ones_go_on() -> Outcome {
    let scene = Scene::new().await?;
    let of_former = mqtt::Options { under: scene.under(None)?, ..mqtt::Options::new(Version::V5) };
    let mut open = Client::connect(scene.mqtts, &of_former).await?;
    open.subscribe("a", 1).await?;
    for of_authority in ["ca.pem", "ca.key"] {
        std::fs::remove_file(scene.file(of_authority))?;
    }
    make(&scene.folder.0, &["localhost", "127.0.0.1"]).await?;
    let of_new = mqtt::Options { under: scene.under(None)?, ..mqtt::Options::new(Version::V5) };
    let renewed = async {
        while Client::connect(scene.mqtts, &of_new).await.is_err() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    within("the new certificate", renewed).await?;
    assert!(Client::connect(scene.mqtts, &of_former).await.is_err(), "its authority is not that of the new one");
    open.publish("a", 1, b"still here").await?;
    assert_eq!(&open.next().await?.payload[..], b"still here");
    Ok(())
}
