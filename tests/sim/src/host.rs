//! One simulated machine: a node with its listeners, started again after each crash on what its disk has kept.

use std::cell::{Cell, RefCell};
use std::error::Error;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;

use braid_log::disk::{CrashPlan, SimulatedDisk};
use braid_service::{
    AccessSettings, ClusterOptions, Doors, Finding, Node, Options, SecondWindowSettings, SessionQueueSettings,
    Settings, Simulated, Stranger, random,
};
use braid_types::Protocol;
use turmoil::net::{TcpListener, TcpStream};

use crate::connection::Served;
use crate::network::SimulatedNetwork;

/// Where nodes reach each other.
const PEER_PORT: u16 = 6730;

/// What a machine keeps when it crashes.
#[derive(Clone, Debug)]
pub(crate) struct Machine {
    name: Rc<str>,
    /// Of the catalog, whose files are real: a crash loses nothing of them. Each run has a copy of its own, so that
    /// nothing of a former one can still write to it.
    data_dir: Rc<RefCell<PathBuf>>,
    runs: Rc<Cell<u32>>,
    /// Of the log.
    disk: Rc<RefCell<SimulatedDisk>>,
    /// Of another node, to join it.
    join: Option<IpAddr>,
}

/// The port of each protocol.
pub(crate) fn port_of(protocol: Protocol) -> u16 {
    match protocol {
        Protocol::Amqp => 5672,
        Protocol::Mqtt => 1883,
        Protocol::Nats => 4222,
    }
}

impl Machine {
    /// A machine with empty disks.
    pub(crate) fn new(name: &str, join: Option<IpAddr>) -> Self {
        let data_dir = Rc::new(RefCell::new(PathBuf::from(format!("{name}-run0"))));
        Self { name: Rc::from(name), data_dir, runs: Rc::default(), disk: Rc::default(), join }
    }

    /// The power fails: what was not synced is lost, as `plan` says. To be called before the node is stopped, which must
    /// not tidy anything up.
    ///
    /// # Errors
    /// The real disk does not take the copy of the catalog.
    pub(crate) fn lose_power(&self, plan: CrashPlan) -> io::Result<()> {
        let after = self.disk.borrow().crash(plan);
        self.disk.replace(after);
        self.runs.set(self.runs.get() + 1);
        let next = PathBuf::from(format!("{}-run{}", self.name, self.runs.get()));
        std::fs::create_dir(&next)?;
        for file in std::fs::read_dir(&*self.data_dir.borrow())? {
            let file = file?;
            // The folder of events is never synced, so it may be lost.
            if file.file_name() != "events" {
                std::fs::copy(file.path(), next.join(file.file_name()))?;
            }
        }
        self.data_dir.replace(next);
        Ok(())
    }

    /// Runs the node until the machine crashes.
    pub(crate) async fn run(self) -> Result<(), Box<dyn Error>> {
        let address = turmoil::lookup(&*self.name);
        let node = Node::start(self.options(address)).await.inspect_err(|error| {
            tracing::error!(node = %self.name, %error, "a node did not start");
        })?;
        tracing::info!(node = %self.name, "a node has started");
        let node = Rc::new(node);
        let mut listeners = Vec::new();
        for protocol in [Protocol::Amqp, Protocol::Mqtt, Protocol::Nats] {
            let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, port_of(protocol))).await?;
            listeners.push(tokio::task::spawn_local(listen(Rc::clone(&node), listener, protocol)));
        }
        for listener in listeners {
            listener.await??;
        }
        Ok(())
    }

    fn options(&self, address: IpAddr) -> Options {
        let join = self.join.iter().map(|join| SocketAddr::new(*join, PEER_PORT).to_string()).collect();
        let disk = self.disk.borrow().clone();
        Options {
            cluster: ClusterOptions {
                listen: Some(SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), PEER_PORT)),
                may_stay_alone: false,
                advertise: Some(SocketAddr::new(address, PEER_PORT).to_string()),
                secret_file: None,
                finding: Finding { join, may_begin: false },
            },
            data_dir: self.data_dir.borrow().clone(),
            partitions: 1,
            memory_bytes_max: 64 * 1024 * 1024,
            in_flight_bytes_max: 1024 * 1024,
            segment_bytes: Some(1024 * 1024),
            cache_bytes: 256 * 1024,
            settings: Settings {
                is_traced: false,
                session_queue: SessionQueueSettings { messages_max: 1_000, size_bytes_max: 1 << 20 },
                second_window: SecondWindowSettings { messages_max: 0, prefetch_min: 1, quick_ms: 1 },
                mqtt_join_declared: true,
                nats_join_declared: true,
            },
            access: AccessSettings {
                doors: Doors { has_guest: true, lets_anonymous: true, ..Doors::default() },
                ..AccessSettings::default()
            },
            simulated: Some(Simulated { network: Arc::new(SimulatedNetwork), disk: Arc::new(disk) }),
        }
    }
}

async fn listen(node: Rc<Node>, listener: TcpListener, protocol: Protocol) -> io::Result<()> {
    loop {
        let (stream, peer) = listener.accept().await?;
        // The default user is let in from there only.
        let peer = SocketAddr::new(Ipv4Addr::LOCALHOST.into(), peer.port());
        tokio::task::spawn_local(serve(Rc::clone(&node), stream, peer, protocol));
    }
}

async fn serve(node: Rc<Node>, stream: TcpStream, peer: SocketAddr, protocol: Protocol) {
    let (id, now) = (node.allocate_connection(), node.broker().clock.now());
    let (broker, connected) = (Arc::clone(node.broker()), node.connect(id, protocol, Stranger::at(peer)));
    match protocol {
        Protocol::Amqp => {
            let endpoint = braid_amqp::Connection::new(now, braid_amqp::Options::new(id, random()));
            Served { broker, connected, endpoint, stream }.run().await;
        }
        Protocol::Mqtt => {
            let endpoint = braid_mqtt::Connection::new(now, braid_mqtt::Options::new(id, random()));
            Served { broker, connected, endpoint, stream }.run().await;
        }
        Protocol::Nats => {
            let options = braid_nats::Options { client_id: id, ..braid_nats::Options::default() };
            let endpoint = braid_nats::Connection::new(now, options);
            Served { broker, connected, endpoint, stream }.run().await;
        }
    }
    node.disconnected(id);
}
