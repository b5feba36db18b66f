//! What a node takes of its machine, before a storm and after it (invariant I10).

use std::time::{Duration, Instant};

use braid_conformance::{Broker, Failure, Fleet, Port, http};
use futures_util::future::try_join_all;

/// So long after its last client a node has given back what it does not need.
const TIDYING: Duration = Duration::from_secs(90);

/// Memory that a node may keep, in MiB: the cache of its log, and what the allocator has not given back.
const MEMORY_SLACK_MIB: u64 = 32;

/// Open files that it may keep: connections to other nodes are made when they are first needed.
const FILES_SLACK: u64 = 8;

/// Disk that it may keep, in MiB: 128 until a snapshot is worth it, 64 for the 1,024 entries that are kept for other replicas, and eight
/// spare files. Only a storm that writes more than that can show a leak.
const DISK_SLACK_MIB: u64 = 256;

/// What a node takes, or how much more than before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    /// Resident memory.
    pub memory_mib: u64,
    /// Open files and sockets, beside the segments of its log.
    pub files: u64,
    /// The files of its log.
    pub disk_mib: u64,
    /// Messages that its log keeps: settled ones too, until a snapshot.
    pub bodies: u64,
}

impl Footprint {
    /// That of each node.
    ///
    /// # Errors
    /// When a node cannot be asked.
    pub async fn of_all(fleet: &Fleet) -> Result<Vec<Self>, Failure> {
        try_join_all(fleet.nodes.iter().map(Self::of)).await
    }

    /// Waits until all nodes are back at what they took `before`, or have had their time. Returns the largest growth.
    ///
    /// # Errors
    /// When a node cannot be asked.
    pub async fn growth(fleet: &Fleet, before: &[Self]) -> Result<Self, Failure> {
        let until = Instant::now() + TIDYING;
        loop {
            let grown = Self::of_all(fleet)
                .await?
                .into_iter()
                .zip(before)
                .map(|(now, before)| now.with(*before, u64::saturating_sub));
            let most = grown.fold(Self::default(), |most, one| most.with(one, u64::max));
            if most.is_slack() || Instant::now() > until {
                return Ok(most);
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }

    async fn of(node: &Broker) -> Result<Self, Failure> {
        let page = http::get(node.address(Port::Http)?, "/metrics").await?.body;
        let metric = |name: &str| {
            let value = page.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok());
            value.ok_or_else(|| Failure::new(format!("no metric `{name}`")))
        };
        let files = std::fs::read_dir(node.folder().join("data/log"))?;
        let disk_bytes: u64 = files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum();
        Ok(Self {
            memory_mib: metric("process_resident_memory_bytes")? >> 20,
            files: metric("process_open_fds")?.saturating_sub(metric("braidmq_log_segments")?),
            disk_mib: disk_bytes >> 20,
            bodies: metric("braidmq_log_live_bodies")?,
        })
    }

    /// Each figure of this one with that of another.
    fn with(self, other: Self, join: fn(u64, u64) -> u64) -> Self {
        Self {
            memory_mib: join(self.memory_mib, other.memory_mib),
            files: join(self.files, other.files),
            disk_mib: join(self.disk_mib, other.disk_mib),
            bodies: join(self.bodies, other.bodies),
        }
    }

    /// As a growth, it is no more than a node may keep, however long it has worked.
    #[must_use]
    pub fn is_slack(&self) -> bool {
        self.memory_mib <= MEMORY_SLACK_MIB && self.files <= FILES_SLACK && self.disk_mib <= DISK_SLACK_MIB
    }
}
