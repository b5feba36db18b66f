//! What an operator asks of a node as a part of its cluster: to serve nobody any more, to leave, to forget another.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use braid_broker::{Broker, PartitionHandle, Seats};
use braid_catalog::{Command, NodeRow, NodeState, Reply};
use braid_cluster::{Members, Meta};
use braid_types::{PartitionKind, Refusal, RefusalKind};
use futures_util::future::join_all;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use crate::former_life;
use crate::inquiries::Inquiries;
use crate::limits::{LEAVING_LOOK_MS, LEAVING_MS};
use crate::standing::Clients;

/// The node's part in its cluster, for operators.
#[derive(Clone)]
pub struct ClusterDuties {
    meta: Meta,
    broker: Arc<Broker>,
    clients: Arc<Clients>,
    left: Arc<Notify>,
    inquiries: Arc<Inquiries>,
    data_dir: Arc<Path>,
}

impl ClusterDuties {
    pub(crate) fn new(
        meta: Meta,
        broker: Arc<Broker>,
        clients: Arc<Clients>,
        inquiries: Arc<Inquiries>,
        data_dir: &Path,
    ) -> Self {
        Self { meta, broker, clients, left: Arc::default(), inquiries, data_dir: Arc::from(data_dir) }
    }

    /// The way to the administration of other nodes.
    #[must_use]
    pub fn inquiries(&self) -> &Inquiries {
        &self.inquiries
    }

    /// The size of this node's disk and what is free of it, where the system tells.
    #[must_use]
    pub fn disk_size_and_free_bytes(&self) -> Option<(u64, u64)> {
        braid_log::disk::size_and_free_bytes(&self.data_dir).ok()
    }

    /// The nodes of the cluster with the groups that each leads, and who votes and leads.
    #[must_use]
    pub fn nodes(&self) -> (Vec<(u64, NodeRow, u64)>, Members) {
        let catalog = self.meta.catalog();
        let groups =
            |node| catalog.nodes().find(|(other, _)| *other == node).map_or(0, |(_, offered)| offered.groups());
        let nodes = catalog.members().map(|(node, row)| (node, row.clone(), groups(node))).collect();
        drop(catalog);
        (nodes, self.meta.members())
    }

    /// Who leads and decides in the replicated partitions, as the replicas of this node know it.
    pub async fn seats(&self) -> Vec<Seats> {
        let replicas = self.broker.all_partitions();
        let replicas = replicas.iter().filter(|partition| partition.id().kind() == Some(PartitionKind::Quorum));
        join_all(replicas.map(PartitionHandle::seats)).await
    }

    /// This node serves no clients any more, and gets no new groups, until it starts again.
    ///
    /// # Errors
    /// Groups live here and nowhere else, no other node serves clients, or most of them are not there to take note.
    pub async fn drain(&self) -> Result<(), Refusal> {
        let node = self.broker.node();
        {
            let catalog = self.meta.catalog();
            catalog.check_alone(node)?;
            if catalog.members().count() > 1 && !catalog.is_served_without(node) {
                let text = "no other node serves clients: they would have nowhere to go";
                return Err(Refusal::new(RefusalKind::PreconditionFailed, text));
            }
        }
        // First, because it may fail: then nothing has changed for clients.
        for partition in self.broker.partitions() {
            self.commit(Command::PartitionOut { node, partition: partition.id() }).await?;
        }
        self.clients.drain();
        self.broker.hand_over().await;
        Ok(())
    }

    /// This node leaves its cluster for good. [`ClusterDuties::has_left`] ends then: the process is to stop. `is_stopped_later`:
    /// whoever looks after the process does that, and would start it again; when it is started next it is a new node.
    ///
    /// # Errors
    /// Groups live here and nowhere else, or it is the only node, or another one is down, or the others cannot do without it yet.
    pub async fn leave(&self, is_stopped_later: bool) -> Result<(), Refusal> {
        if self.broker.others.is_alone() {
            return Err(Refusal::new(RefusalKind::PreconditionFailed, "this is the only node of its cluster"));
        }
        let node = self.broker.node();
        self.check_all_run(node)?;
        self.drain().await?;
        self.commit(Command::VacateNode { node }).await?;
        let until = Instant::now() + Duration::from_millis(LEAVING_MS);
        while self.is_needed().await {
            if Instant::now() > until {
                let text = "the other nodes do not have yet all that they need from this one; try again in a while";
                return Err(Refusal::new(RefusalKind::Unavailable, text));
            }
            sleep(Duration::from_millis(LEAVING_LOOK_MS)).await;
        }
        let incarnation = self.meta.catalog().member(node).map_or(0, |row| row.incarnation);
        self.commit(Command::ForgetNode { node, incarnation, with_groups: false }).await?;
        // Of two that leave one after the other the first must not be counted on any more when the second one goes.
        while self.meta.members().voters.contains(&node) && Instant::now() < until {
            sleep(Duration::from_millis(LEAVING_LOOK_MS)).await;
        }
        if is_stopped_later {
            former_life::end(&self.data_dir).map_err(|error| Refusal::new(RefusalKind::Internal, error.to_string()))?;
        } else {
            self.left.notify_one();
        }
        Ok(())
    }

    /// Together with one that is down, one that leaves could take the majority of a partition along.
    fn check_all_run(&self, leaving: u64) -> Result<(), Refusal> {
        let catalog = self.meta.catalog();
        let is_down = |(node, row): &(u64, &NodeRow)| *node != leaving && row.state != NodeState::Running;
        let Some((down, _)) = catalog.members().find(is_down) else { return Ok(()) };
        let text = format!("node {down} does not run: start it, or forget it, before another one leaves");
        Err(Refusal::new(RefusalKind::PreconditionFailed, text))
    }

    /// Whether this node still decides in a partition that others have, too.
    async fn is_needed(&self) -> bool {
        let decides = |seats: &Seats| seats.voters.contains(&self.broker.node()) || !seats.is_settled;
        self.seats().await.iter().any(|seats| seats.voters.len() + seats.learners.len() > 1 && decides(seats))
    }

    /// A node that does not run will not come back.
    ///
    /// # Errors
    /// There is none of that number, it runs, or groups live there and nowhere else.
    pub async fn forget(&self, node: u64, with_groups: bool) -> Result<(), Refusal> {
        self.commit(Command::ForgetNode { node, incarnation: 0, with_groups }).await
    }

    /// Ends when this node has left its cluster.
    pub async fn has_left(&self) {
        self.left.notified().await;
    }

    async fn commit(&self, command: Command) -> Result<(), Refusal> {
        let reply = self.meta.propose(command).await;
        match reply.map_err(|error| Refusal::new(RefusalKind::Unavailable, error.to_string()))? {
            Reply::Refused(refusal) => Err(refusal),
            _ => Ok(()),
        }
    }
}

impl std::fmt::Debug for ClusterDuties {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClusterDuties").field("node", &self.broker.node()).finish_non_exhaustive()
    }
}
