//! Opens what a node keeps on its disk: the catalog, then the log of its partitions.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use braid_broker::{Broker, Clock, Drive, LogOptions, PartitionNote, Quorums};
use braid_catalog::{Catalog, Effect};
use braid_cluster::{Listener, Meta};
use braid_log::disk::RealDisk;
use braid_peer::{Host, Network, Peers, Secured, Tcp, serve};
use tokio::sync::{Notify, mpsc};
use tokio::task::AbortHandle;

use crate::cluster_options::ClusterOptions;
use crate::doorway::Doorway;
use crate::effects::{Change, Sink, logged_partitions};
use crate::former_life;
use crate::inquiries::Inquiries;
use crate::limits::{CATALOG_BYTES, SEGMENT_BYTES_LEAST};
use crate::random;
use crate::replicas::{ByPeers, all_places};
use crate::settings::{AccessSettings, Settings};
use crate::simulated::{LogDisk, Simulated};

/// What a node is started with.
#[derive(Clone, Debug)]
pub struct Options {
    /// Its part in a cluster.
    pub cluster: ClusterOptions,
    /// Where it keeps its files.
    pub data_dir: PathBuf,
    /// Partitions of each kind.
    pub partitions: u32,
    /// Bytes of bodies that groups may hold in memory before publishers have to wait.
    pub memory_bytes_max: usize,
    /// Bytes that publishers may have under way.
    pub in_flight_bytes_max: usize,
    /// Bytes of one file of the log; `None`: by the size of the disk.
    pub segment_bytes: Option<u32>,
    /// Bytes of recent entries that the log keeps in memory.
    pub cache_bytes: usize,
    /// What the operator decides about services.
    pub settings: Settings,
    /// Who is let in.
    pub access: AccessSettings,
    /// In a simulation: what is there instead of the machine.
    pub simulated: Option<Simulated>,
}

/// Why a node could not start. The operator has to act; nothing was cleaned up.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The data directory cannot be used.
    #[error("data directory {path}: {source}")]
    DataDirectory {
        /// Which.
        path: String,
        /// Why.
        source: std::io::Error,
    },
    /// The catalog cannot be opened.
    #[error("the catalog in {path} cannot be opened: {reason}")]
    Catalog {
        /// Where.
        path: String,
        /// Why.
        reason: String,
    },
    /// The log cannot be opened.
    #[error("the log in {path} cannot be opened: {reason}")]
    Log {
        /// Where.
        path: String,
        /// Why.
        reason: String,
    },
    /// A new node has no room.
    #[error("data directory {path}: an empty node needs {needed_mb} MB, and {free_mb} MB are free")]
    NoRoom {
        /// Where.
        path: String,
        /// Megabytes that its files take.
        needed_mb: u64,
        /// Megabytes that there are.
        free_mb: u64,
    },
    /// Other nodes cannot reach it.
    #[error("cluster.listen: cannot listen on {address}: {source}")]
    Peers {
        /// The address.
        address: SocketAddr,
        /// Why.
        source: std::io::Error,
    },
    /// The secret of the cluster cannot be used.
    #[error("cluster.secret_file: {path}: {source}")]
    Secret {
        /// The file.
        path: String,
        /// Why.
        source: std::io::Error,
    },
    /// There are fewer partitions than groups with messages are spread over.
    #[error("groups.partitions: durable groups live in {least} partitions of a kind; it cannot be less")]
    Partitions {
        /// The least that it can be.
        least: u32,
    },
}

/// What was opened.
pub(crate) struct Opened {
    pub(crate) broker: Arc<Broker>,
    pub(crate) meta: Meta,
    /// What partitions have to say.
    pub(crate) notes: mpsc::UnboundedReceiver<PartitionNote>,
    /// What commits have changed, and a sign when there is something.
    pub(crate) changes: mpsc::UnboundedReceiver<Change>,
    pub(crate) changed: Arc<Notify>,
    /// Where the catalog's effects go.
    pub(crate) sink: Sink,
    /// The way in for other nodes.
    pub(crate) doorway: Arc<Doorway>,
    /// Where they reach this node, and the task that serves them.
    pub(crate) port: Option<Port>,
}

/// Where other nodes reach this one.
#[derive(Debug)]
pub(crate) struct Port {
    pub(crate) address: SocketAddr,
    task: AbortHandle,
}

impl Drop for Port {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Options {
    pub(crate) fn catalog_error(&self, reason: String) -> StartError {
        StartError::Catalog { path: self.data_dir.display().to_string(), reason }
    }
}

/// What connects this node to others: TLS, if there is a secret.
fn network(options: &Options) -> Result<Arc<dyn Network>, StartError> {
    if let Some(simulated) = &options.simulated {
        return Ok(Arc::clone(&simulated.network));
    }
    let Some(path) = &options.cluster.secret_file else { return Ok(Arc::new(Tcp)) };
    let secured = std::fs::read(path).and_then(|secret| Secured::new(secret.trim_ascii_end()));
    let secured = secured.map_err(|source| StartError::Secret { path: path.display().to_string(), source })?;
    Ok(Arc::new(secured))
}

/// Opens catalog and log.
pub(crate) async fn open(options: &Options) -> Result<Opened, StartError> {
    // Before any client is there, and once: blocking is right here.
    std::fs::create_dir_all(&options.data_dir).and_then(|()| former_life::clear(&options.data_dir)).map_err(
        |source| {
            let path = options.data_dir.display().to_string();
            StartError::DataDirectory { path, source }
        },
    )?;
    let disk_bytes = check_room(options)?;
    let (sender, changes) = mpsc::unbounded_channel();
    let (peers, changed) = (Peers::new(network(options)?), Arc::default());
    let doorway = Arc::new(Doorway::new(Inquiries::new(Arc::clone(&peers))));
    let sink = Sink::new(Arc::clone(&peers), sender, Arc::clone(&changed));
    let (address, port) = open_port(&options.cluster, &peers, &doorway).await?;
    let of_meta = braid_cluster::Options {
        data_dir: options.data_dir.clone(),
        partitions: options.partitions,
        address,
        finding: options.cluster.finding.clone(),
        level: braid_catalog::LEVEL,
    };
    let (of_effects, of_catalogs) = (sink.clone(), sink.clone());
    let listener = Listener {
        effect: Box::new(move |effect: &Effect| of_effects.carry_out(effect)),
        replaced: Box::new(move |catalog: &Catalog| of_catalogs.replaced(catalog)),
    };
    let of_partitions = Arc::clone(&peers);
    let catalog_error = |error: braid_cluster::Error| options.catalog_error(error.to_string());
    let meta = Meta::start(of_meta, peers, listener).await.map_err(catalog_error)?;
    doorway.open_catalog(&meta);
    meta.recover().await.map_err(catalog_error)?;
    let slot = meta.introduce().await.map_err(catalog_error)?;
    let quorums = Quorums::new(meta.identity().node_id, Arc::new(ByPeers(Arc::clone(&of_partitions))));
    doorway.open_replicas(&quorums);
    let (broker, notes) = open_log(options, &meta, (slot, quorums), disk_bytes).await?;
    Ok(Opened { broker: Arc::new(broker), meta, notes, changes, changed, sink, doorway, port })
}

/// Lets other nodes reach this one. Returns what they are told of it, and the task that serves them.
async fn open_port(
    cluster: &ClusterOptions,
    peers: &Arc<Peers>,
    doorway: &Arc<Doorway>,
) -> Result<(String, Option<Port>), StartError> {
    let Some(address) = cluster.listen else { return Ok((String::new(), None)) };
    let host = Arc::clone(doorway) as Arc<dyn Host>;
    let (bound, serves) = match serve(peers, address, host).await {
        Ok(served) => served,
        Err(error) if cluster.may_stay_alone => {
            tracing::warn!(%address, %error, "other nodes cannot reach this one: cluster.listen is taken; it stays alone");
            return Ok((String::new(), None));
        }
        Err(source) => return Err(StartError::Peers { address, source }),
    };
    let told = cluster.advertise.clone().unwrap_or_else(|| bound.to_string());
    let task = tokio::spawn(serves).abort_handle();
    Ok((told, Some(Port { address: bound, task })))
}

/// A node that begins has to have room for its files. Returns the size of its disk.
fn check_room(options: &Options) -> Result<u64, StartError> {
    let path = || options.data_dir.display().to_string();
    let sizes = braid_log::disk::size_and_free_bytes(&options.data_dir);
    let (size_bytes, free_bytes) = sizes.map_err(|source| StartError::DataDirectory { path: path(), source })?;
    let needed_bytes = log_options(options, 0, size_bytes).empty_bytes() + CATALOG_BYTES;
    let is_empty = std::fs::read_dir(&options.data_dir).is_ok_and(|mut entries| entries.next().is_none());
    if is_empty && free_bytes < needed_bytes {
        let (needed_mb, free_mb) = (needed_bytes >> 20, free_bytes >> 20);
        return Err(StartError::NoRoom { path: path(), needed_mb, free_mb });
    }
    Ok(size_bytes)
}

/// Opens the log and starts the partitions. A log that the catalog says must be there and is not was lost: nothing
/// begins anew in its place (promise P3).
async fn open_log(
    options: &Options,
    meta: &Meta,
    (slot, quorums): (u32, Arc<Quorums>),
    disk_bytes: u64,
) -> Result<(Broker, mpsc::UnboundedReceiver<PartitionNote>), StartError> {
    let directory = options.data_dir.join("log");
    let path = directory.display().to_string();
    let log_error = |reason: String| StartError::Log { path: path.clone(), reason };
    let (required, replicas) = {
        let catalog = meta.catalog();
        (logged_partitions(&catalog, meta.identity().node_id), all_places(&catalog))
    };
    if options.simulated.is_none() && !directory.exists() && !required.is_empty() {
        return Err(log_error(String::from("it is gone, and the catalog has groups whose messages were in it")));
    }
    // Their groups would be placed anew, without their messages.
    if let Some(least) = required.iter().map(|partition| partition.number() + 1).max()
        && least > options.partitions
    {
        return Err(StartError::Partitions { least });
    }
    let LogDisk { disk, drive } = match &options.simulated {
        Some(simulated) => simulated.into(),
        None => {
            let disk = RealDisk::open(&directory).map_err(|error| log_error(error.to_string()))?;
            LogDisk { disk: Arc::new(disk), drive: Drive::Threads }
        }
    };
    let of_log = log_options(options, meta.identity().id, disk_bytes);
    let of_broker = braid_broker::Options {
        node: meta.identity().node_id,
        slot,
        partitions: options.partitions,
        memory_bytes_max: options.memory_bytes_max,
        in_flight_bytes_max: options.in_flight_bytes_max,
        seed: random(),
        clock: Clock::start(),
        log: Some(LogOptions { log: of_log, disk, drive, required, quorums, replicas }),
    };
    Broker::start(of_broker).await.map_err(|error| log_error(error.to_string()))
}

pub(crate) fn log_options(options: &Options, identity: u128, disk_bytes: u64) -> braid_log::Options {
    let of_log = braid_log::Options::new(identity, random());
    let segment_bytes = options.segment_bytes.unwrap_or_else(|| segment_bytes_for(disk_bytes)) / 4096 * 4096;
    // What may wait for the writer must fit into what is kept back for a full disk.
    let queue_bytes_max = of_log.queue_bytes_max.min(segment_bytes as usize / 2 * of_log.reserve_segments / 2);
    braid_log::Options { segment_bytes, queue_bytes_max, cache_bytes: options.cache_bytes, ..of_log }
}

/// A 64th of the disk, within bounds: so that what is made ahead leaves most of it for messages.
fn segment_bytes_for(disk_bytes: u64) -> u32 {
    let share = u32::try_from(disk_bytes / 64).unwrap_or(u32::MAX);
    share.clamp(SEGMENT_BYTES_LEAST, braid_log::limits::SEGMENT_BYTES)
}
