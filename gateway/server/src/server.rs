//! Starts a node, serves until it is told to stop, and stops it in order: no new connections, clients told, catalog
//! closed last.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use braid_admin::{Grantor, HttpService, Inspection};
use braid_service::{
    AccessSettings, Doors, Node, Options, SecondWindowSettings, Secret, SessionQueueSettings, Settings, StartError,
};
use braid_types::Protocol;
use bytes::Bytes;
use futures_util::future::join_all;
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::watch;

use crate::arrival::{Reception, Takes};
use crate::cluster;
use crate::config::{Addresses, Config, ConfiguredUser, Listen, Loaded};
use crate::greeted::Speakers;
use crate::herald::Herald;
use crate::limits::{ACCEPT_QUEUE_MAX, SESSION_OF_MEMORY, STOP_TIMEOUT_MS};
use crate::listener::Acceptor;
use crate::nats_conf::read_accounts;
use crate::open_files::{self, TooFewFiles};
use crate::signals::Signals;
use crate::stage::{Stage, stopping};
use crate::tls::{CertificateError, Certificates};
use crate::traces::Traces;

/// Why a node could not start or go on.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ServerError {
    /// What it kept cannot be used: the operator has to act.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The process may open too few files: the operator has to act.
    #[error(transparent)]
    Files(#[from] TooFewFiles),
    /// There is to be TLS, and cannot be: the operator has to act.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// An address cannot be listened on.
    #[error("{key}: cannot listen on {address}: {source}")]
    Listen {
        /// The key of the configuration.
        key: &'static str,
        /// The address.
        address: SocketAddr,
        /// Why.
        source: std::io::Error,
    },
    /// A user that the file or the environment names cannot be made.
    #[error("user {name}: {refusal}")]
    User {
        /// Its name.
        name: String,
        /// Why.
        refusal: braid_types::Refusal,
    },
    /// A vhost that the file names cannot be made.
    #[error("vhost {name}: {refusal}")]
    Vhost {
        /// Its name.
        name: String,
        /// Why.
        refusal: braid_types::Refusal,
    },
    /// The accounts of NATS cannot be used: the operator has to act.
    #[error("nats.accounts_file: {0}")]
    Accounts(String),
    /// The environment names a user without a password, or the other way round.
    #[error("BRAIDMQ_USER and BRAIDMQ_PASSWORD: one is set and the other is not")]
    HalfUser,
    /// Spans cannot be sent: the operator has to act.
    #[error("traces.endpoint: {0}")]
    Traces(#[from] opentelemetry_otlp::ExporterBuildError),
    /// The process cannot hear that it is to end.
    #[error("signals: {0}")]
    Signals(std::io::Error),
    /// Standard output cannot be written to.
    #[error("standard output: {0}")]
    Output(std::io::Error),
}

/// Serves until SIGINT or SIGTERM.
///
/// # Errors
/// The node cannot start.
pub(crate) async fn serve(loaded: Loaded, herald: Herald) -> Result<(), ServerError> {
    let of_node = options(&loaded, access(&loaded.config)?);
    let vhosts: Vec<String> = of_node.access.nats_accounts.vhosts().collect();
    let config = loaded.config;
    let connections_max = open_files::connections_for(config.limits.connections_max)?;
    let _traces = config.traces.endpoint.text().map(Traces::start).transpose()?;
    let certificates = Certificates::load(&config.tls)?;
    let for_http = bind(herald, "http", "listen.http", &config.listen.http)?;
    let node = Arc::new(start(of_node, &for_http).await?);
    make_users(&node, &config, vhosts).await?;
    if let Some(address) = node.peer_address() {
        herald.listening("peers", address).map_err(ServerError::Output)?;
    }
    let inspection = Arc::new(Inspection::new(Arc::clone(&node), connections_max));
    let (stop, stopped) = watch::channel(Stage::Serving);
    let http = HttpService::new(
        Arc::clone(&inspection) as Arc<dyn braid_admin::Inspect>,
        (Arc::clone(&inspection) as Arc<dyn braid_admin::Users>, Arc::new(Grantor::new(Arc::clone(&node)))),
        Arc::clone(&inspection) as Arc<dyn braid_admin::Cluster>,
    )
    .with_management(&node, &inspection);
    let (open, config) = (Arc::new(AtomicUsize::new(0)), Arc::new(config));
    let acceptor = Acceptor {
        node: Arc::clone(&node),
        config: Arc::clone(&config),
        // Strangers there cannot take the places of those who look after the node.
        http: http.with_own_places(),
        stop: stopped.clone(),
        open: Arc::clone(&open),
        reception: Reception { certificates: certificates.clone(), speakers: Speakers::default() },
        connections_max,
    };
    for (key, addresses) in config.listen.by_key() {
        let Some(takes) = taken_by(key).filter(|_| certificates.is_some() || !Listen::needs_tls(key)) else { continue };
        let name = key.strip_prefix("listen.").unwrap_or(key);
        for listener in bind(herald, name, key, addresses)? {
            listener.local_addr().into_iter().for_each(|address| inspection.note_listener(name, address));
            tokio::spawn(acceptor.clone().serve(listener, takes));
        }
    }
    if let Some(certificates) = certificates {
        tokio::spawn(certificates.follow(Arc::clone(&inspection)));
    }
    for listener in for_http {
        listener.local_addr().into_iter().for_each(|address| inspection.note_listener("http", address));
        tokio::spawn(http.clone().serve(listener, stopping(stopped.clone())));
    }
    inspection.set_ready(true);
    // Whoever hears that it is ready may send a signal at once.
    let signals = Signals::new().map_err(ServerError::Signals)?;
    herald.ready().map_err(ServerError::Output)?;
    tokio::select! {
        () = signals.wait(&stop) => {}
        () = node.cluster().has_left() => {}
    }
    tracing::info!("stopping");
    inspection.set_ready(false);
    stop.send_replace(Stage::Stopping);
    wait_for_connections(&open).await;
    node.stop().await;
    Ok(())
}

/// What comes to a listener; `None`: pages, which have a server of their own.
fn taken_by(key: &str) -> Option<Takes> {
    match key {
        "listen.amqp" => Some(Takes::Only(Protocol::Amqp)),
        "listen.mqtt" => Some(Takes::Only(Protocol::Mqtt)),
        "listen.nats" => Some(Takes::Only(Protocol::Nats)),
        "listen.any" => Some(Takes::Any),
        "listen.amqps" => Some(Takes::Secured(Protocol::Amqp)),
        "listen.mqtts" => Some(Takes::Secured(Protocol::Mqtt)),
        "listen.ws" => Some(Takes::Web { is_secured: false }),
        "listen.wss" => Some(Takes::Web { is_secured: true }),
        _ => None,
    }
}

/// Starts the node. That may take as long as others are away; whoever asks for its health meanwhile is told.
async fn start(options: Options, listeners: &[TcpListener]) -> Result<Node, ServerError> {
    let starting = HttpService::starting();
    let answering = join_all(listeners.iter().map(|listener| starting.clone().serve(listener, pending())));
    tokio::select! {
        node = Node::start(options) => Ok(node?),
        never = async { answering.await; pending().await } => never,
    }
}

/// Makes the users that the file and the environment name, with their passwords.
async fn make_users(node: &Node, config: &Config, mut vhosts: Vec<String>) -> Result<(), ServerError> {
    let mut users = config.users.clone();
    let [name, password] = ["BRAIDMQ_USER", "BRAIDMQ_PASSWORD"].map(|name| std::env::var(name).unwrap_or_default());
    match (name.is_empty(), password.is_empty()) {
        (false, false) => users.push(ConfiguredUser {
            name,
            secret: Secret::Password(password),
            tags: Some(vec![String::from("administrator")]),
            rights: None,
        }),
        (true, true) => {}
        _ => return Err(ServerError::HalfUser),
    }
    // One that the configuration names is no default.
    if !config.access.guest && users.iter().all(|user| user.name != "guest") {
        node.users().remove_default().await.map_err(|refusal| ServerError::User { name: "guest".into(), refusal })?;
    }
    vhosts.extend(users.iter().filter_map(|user| Some(user.rights.as_ref()?.0.clone())));
    for name in vhosts {
        let made = node.add_vhost(name.clone()).await;
        made.map_err(|refusal| ServerError::Vhost { name, refusal })?;
    }
    for ConfiguredUser { name, secret, tags, rights } in users {
        let mut made = node.users().ensure(name.clone(), secret, rights).await;
        if let (Ok(()), Some(tags)) = (&made, tags) {
            made = node.users().set_tags(name.clone(), tags).await;
        }
        made.map_err(|refusal| ServerError::User { name, refusal })?;
    }
    Ok(())
}

/// What of the configuration concerns the node.
pub(crate) fn options(loaded: &Loaded, access: AccessSettings) -> Options {
    let Config { node, limits, groups, mqtt, storage, .. } = &loaded.config;
    let memory_bytes_max = limits.memory_bytes_max.bytes();
    let settings = Settings {
        is_traced: loaded.config.traces.endpoint.text().is_some(),
        second_window: SecondWindowSettings {
            messages_max: limits.second_window_messages_max,
            prefetch_min: limits.second_window_prefetch_min,
            quick_ms: limits.second_window_quick_ms,
        },
        mqtt_join_declared: groups.mqtt_join_declared,
        nats_join_declared: groups.nats_join_declared,
        session_queue: SessionQueueSettings {
            messages_max: mqtt.session_messages_max,
            // One that is forgotten must not have most of what all share.
            size_bytes_max: mqtt.session_bytes_max.min(memory_bytes_max / SESSION_OF_MEMORY),
        },
    };
    Options {
        cluster: cluster::options(loaded),
        data_dir: node.data_dir.clone(),
        partitions: groups.partitions,
        in_flight_bytes_max: limits.publish_in_flight_bytes_max,
        memory_bytes_max: usize::try_from(memory_bytes_max).unwrap_or(usize::MAX),
        segment_bytes: storage.segment_bytes.bytes(),
        cache_bytes: storage.cache_bytes,
        settings,
        access,
        simulated: None,
    }
}

/// Who is let in.
fn access(config: &Config) -> Result<AccessSettings, ServerError> {
    let nats_accounts =
        config.nats.accounts_file.text().map(read_accounts).transpose().map_err(ServerError::Accounts)?;
    Ok(AccessSettings {
        tokens: config.oauth.settings(),
        nats_accounts: nats_accounts.unwrap_or_default(),
        doors: Doors {
            has_guest: config.access.guest,
            lets_anonymous: config.access.anonymous,
            anonymous_user: config.access.anonymous_user.text().map(|name| Bytes::from(name.to_owned())),
            needs_tls: config.tls.is_needed(false),
            needs_tls_here: config.tls.is_needed(true),
        },
    })
}

fn bind(herald: Herald, name: &str, key: &'static str, addresses: &Addresses) -> Result<Vec<TcpListener>, ServerError> {
    let mut listeners = Vec::new();
    for address in addresses.iter().copied() {
        let listener = listen(address).map_err(|source| ServerError::Listen { key, address, source })?;
        let bound = listener.local_addr().map_err(|source| ServerError::Listen { key, address, source })?;
        herald.listening(name, bound).map_err(ServerError::Output)?;
        listeners.push(listener);
    }
    Ok(listeners)
}

/// Where a whole fleet may come at once: whoever finds the queue full tries again after a second, and later still.
fn listen(address: SocketAddr) -> std::io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(ACCEPT_QUEUE_MAX)
}

async fn wait_for_connections(open: &AtomicUsize) {
    let all_ended = async {
        while open.load(Ordering::Relaxed) > 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    if tokio::time::timeout(Duration::from_millis(STOP_TIMEOUT_MS), all_ended).await.is_err() {
        tracing::warn!(open = open.load(Ordering::Relaxed), "connections did not end in time");
    }
}
