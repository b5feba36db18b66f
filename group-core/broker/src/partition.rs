//! The way to a partition. Its owner task takes submissions in rounds, has them logged where the partition has a log,
//! applies them, and hands out what came of them with one wake-up per connection and round.
//!
//! ```text
//! submissions -> gathering -> entry -> log -> groups: machine, bodies, members, letters -> round -> mailboxes
//!                                      (with one replica at once)
//! ```
//!
//! The owner is the only one that touches all these. A confirm is handed out when the entry counts: at once without a log,
//! when it is on disk (on a majority of disks) otherwise (promise P1). With one replica most else is handed out before.

use std::sync::Arc;
use std::time::Duration;

use braid_machine::{Command, Reply};
use braid_replica::{Error, Seats};
use braid_types::{ConnectionId, DeliveryId, GroupId, GroupSettings, PartitionId, PartitionKind, Protocol};
use tokio::sync::{mpsc, oneshot};

use self::job::{Job, Question};
use crate::limits::{LISTING_PATIENCE_MS, UNSENT_DELIVERIES_MAX};
use crate::{Answer, ConnectionInfo, FarNode, Inspected, Mailbox, Remembered, Submission, Totals};

mod asked;
mod bodies;
mod entry;
mod fetching;
mod following;
mod gathering;
mod groups;
mod job;
mod letters;
mod listening;
mod log;
mod losses;
mod members;
mod opening;
mod owner;
mod patience;
mod restored;
mod round;
mod said;
mod salvage;
mod spoken;
mod surroundings;
mod unwritten;
mod withheld;

pub(crate) use job::ReplicaJob;
pub use letters::DeadLetter;
pub(crate) use opening::NodeLog;
pub(crate) use said::Said;
pub(crate) use salvage::Salvage;
pub(crate) use spoken::Spoken;
pub use surroundings::PartitionNote;
pub(crate) use surroundings::Surroundings;

/// The way to a partition. Cheap to clone.
#[derive(Clone, Debug)]
pub struct PartitionHandle {
    id: PartitionId,
    way: Way,
}

#[derive(Clone, Debug)]
enum Way {
    /// Its owner is a task of this node.
    Here {
        inbox: mpsc::UnboundedSender<Job>,
        /// On whose behalf the node's own commands are.
        internal: Arc<Mailbox>,
        /// This node.
        node: u64,
    },
    /// Another node leads it.
    There(Arc<FarNode>),
}

impl PartitionHandle {
    /// Starts the owner task of partition `id` on the current runtime. The receiver hears when it serves, or why it does
    /// not.
    pub(crate) fn start(
        id: PartitionId,
        node: Surroundings,
        log: Option<NodeLog>,
    ) -> (Self, oneshot::Receiver<Result<(), Error>>) {
        // Unbounded as a channel, bounded by its writers: each connection has a limit of bytes in flight.
        let (inbox, jobs) = mpsc::unbounded_channel();
        let info = ConnectionInfo { id: ConnectionId(0), protocol: Protocol::Amqp, peer: String::new() };
        let internal = Arc::new(Mailbox::new(info));
        let (started, starting) = oneshot::channel();
        let (names, way) = ((id, Arc::clone(&internal)), inbox.downgrade());
        let here = Way::Here { inbox, internal, node: node.node };
        tokio::spawn(opening::run(names, node, log, (way, started), jobs));
        (Self { id, way: here }, starting)
    }

    /// The way to a partition of another node.
    pub(crate) fn of_far_node(id: PartitionId, far: Arc<FarNode>) -> Self {
        Self { id, way: Way::There(far) }
    }

    /// Its number.
    #[must_use]
    pub fn id(&self) -> PartitionId {
        self.id
    }

    /// Whether its node serves, or has merely not been heard of for a moment.
    #[must_use]
    pub fn is_there(&self) -> bool {
        match &self.way {
            Way::Here { .. } => true,
            Way::There(far) => far.is_there(),
        }
    }

    /// Why a message for it has to wait, if it is on another node that has no room.
    #[must_use]
    pub fn holds_back(&self) -> Option<&'static str> {
        match &self.way {
            Way::Here { .. } => None,
            Way::There(far) => far.holds_back(self.id.kind()),
        }
    }

    /// Sends commands of a connection.
    pub fn submit(&self, submission: Submission) {
        match &self.way {
            Way::Here { .. } => self.send(Job::Submit(submission)),
            Way::There(far) => far.submit(self.id, submission),
        }
    }

    /// Sends a command of the node itself, whose reply nobody waits for.
    pub fn command(&self, command: Command) {
        self.submit(Submission::of(self.internal(), command, Answer::Silent));
    }

    /// Sends a command of the node itself and waits for its reply; `None` when the partition's node stops.
    pub async fn request(&self, command: Command) -> Option<Reply> {
        let (answer, reply) = oneshot::channel();
        self.submit(Submission::of(self.internal(), command, Answer::Once(answer)));
        reply.await.ok()
    }

    /// What the partition has of `groups` (all, when `None`).
    pub async fn inspect(&self, groups: Option<Vec<GroupId>>) -> Vec<(GroupId, Inspected)> {
        if let Way::There(far) = &self.way {
            return far.inspect(self.id, &groups.unwrap_or_default()).await;
        }
        if self.id.kind() == Some(PartitionKind::Quorum) {
            // When this is applied here, so is all that anybody was told before. A leader needs no entry to know that.
            let caught_up = async {
                (self.seats().await.leader == self.own_node() && self.barrier().await) || self.caught_up().await
            };
            let patience = Duration::from_millis(LISTING_PATIENCE_MS);
            if tokio::time::timeout(patience, caught_up).await.is_err() {
                tracing::warn!(partition = self.id.0, "nobody leads; a listing shows what this node knows");
            }
        }
        let (answer, reply) = oneshot::channel();
        self.send(Job::Answer(Question::Inspect { groups, answer }));
        reply.await.unwrap_or_default()
    }

    /// Waits until all that was sent before is on the disk: what was settled before is gone for good (promise P7).
    /// `false`: the partition is out of service, and nobody knows what became of it.
    pub fn barrier(&self) -> impl Future<Output = bool> + Send + use<> {
        let (answer, done) = oneshot::channel();
        let (id, far) = match &self.way {
            Way::Here { .. } => {
                self.send(Job::Answer(Question::Barrier { answer }));
                (self.id, None)
            }
            Way::There(far) => (self.id, Some(Arc::clone(far))),
        };
        async move {
            let is_applied = match far {
                None => done.await.is_ok(),
                Some(far) => far.barrier(id).await,
            };
            if !is_applied {
                tracing::debug!(partition = id.0, "the partition has stopped");
            }
            is_applied
        }
    }

    fn own_node(&self) -> Option<u64> {
        if let Way::Here { node, .. } = self.way { Some(node) } else { None }
    }

    fn internal(&self) -> &Arc<Mailbox> {
        match &self.way {
            Way::Here { internal, .. } => internal,
            Way::There(far) => far.own(),
        }
    }

    fn send(&self, job: Job) {
        if let Way::Here { inbox, .. } = &self.way
            && inbox.send(job).is_err()
        {
            tracing::debug!(partition = self.id.0, "the partition has stopped");
        }
    }
}

/// What is asked of a replica.
impl PartitionHandle {
    /// The catalog has changed a group: of a replicated partition only the leader does something.
    pub fn follow_catalog(&self, command: Command) {
        if self.id.kind() == Some(PartitionKind::Quorum) {
            self.replica(ReplicaJob::Catalog(command));
        } else {
            self.command(command);
        }
    }

    /// Who the replicas are, and who leads; of a partition that is not replicated, or not here, nothing.
    pub async fn seats(&self) -> Seats {
        if matches!(self.way, Way::There(_)) || self.id.kind() != Some(PartitionKind::Quorum) {
            return Seats::default();
        }
        let (answer, reply) = oneshot::channel();
        self.send(Job::Answer(Question::Seats { answer }));
        reply.await.unwrap_or_default()
    }

    /// Waits until all is applied here that anybody was told of before, on whatever node. `false`: nobody knows.
    pub async fn caught_up(&self) -> bool {
        matches!(self.request(Command::Tick).await, Some(Reply::Done))
    }

    /// Waits until this replica leads. `false`: another one does.
    pub(crate) fn leads(&self) -> impl Future<Output = bool> + Send + use<> {
        let (answer, reply) = oneshot::channel();
        self.send(Job::Answer(Question::Leads { answer }));
        async move { reply.await.is_ok() }
    }

    pub(crate) fn replica(&self, job: ReplicaJob) {
        self.send(Job::Replicated(job));
    }
}

/// What only the node that leads a partition asks of it.
impl PartitionHandle {
    /// A connection of `node` is lost: its members are detached or paused, as they were attached. `kept` are the deliveries
    /// that a paused member's session holds; what else was handed out to it never arrived and goes back. `unsent` are those
    /// that others were never sent, with their attachments, at most [`UNSENT_DELIVERIES_MAX`]: they do not count as tried.
    pub fn connection_closed(
        &self,
        node: u64,
        connection: ConnectionId,
        kept: Vec<DeliveryId>,
        mut unsent: Vec<(u32, DeliveryId)>,
    ) {
        unsent.truncate(UNSENT_DELIVERIES_MAX);
        self.send(Job::ConnectionClosed { node, connection, kept, unsent });
    }

    /// A node is lost, with all its connections.
    pub(crate) fn node_lost(&self, node: u64) {
        self.send(Job::NodeLost { node });
    }

    /// What it has in all its groups, as it is now.
    pub async fn totals(&self) -> Totals {
        let (answer, reply) = oneshot::channel();
        self.send(Job::Answer(Question::Totals { answer }));
        reply.await.unwrap_or_default()
    }

    /// The groups that have so many bytes of ready messages, or more, as it is now.
    pub async fn large_groups(&self, size_bytes_min: u64) -> Vec<GroupId> {
        let (answer, reply) = oneshot::channel();
        self.send(Job::Answer(Question::Large { size_bytes_min, answer }));
        reply.await.unwrap_or_default()
    }

    /// Has the partition agree with the catalog: groups that are wanted are made, those with ids up to `upto` that are
    /// not wanted are deleted. It is asked at once; the future ends when that is done.
    pub fn reconcile(
        &self,
        wanted: Vec<(GroupId, GroupSettings)>,
        upto: GroupId,
    ) -> impl Future<Output = ()> + Send + use<> {
        let (answer, done) = oneshot::channel();
        self.send(Job::Answer(Question::Reconcile { wanted, upto, answer }));
        let id = self.id;
        async move {
            if done.await.is_err() {
                tracing::debug!(partition = id.0, "the partition has stopped");
            }
        }
    }

    /// The groups that keep memos (or that one, if it does), with those, as they are when all that was sent before is applied.
    pub async fn memos(&self, group: Option<GroupId>) -> Vec<Remembered> {
        let (answer, reply) = oneshot::channel();
        self.send(Job::Answer(Question::Memos { group, answer }));
        reply.await.unwrap_or_default()
    }

    /// The deliveries from `first` on that the node's own member in a group holds, a piece of them. `keeper` is sent them, and all
    /// that comes after.
    pub async fn held(&self, group: GroupId, first: DeliveryId, keeper: Option<&Arc<Mailbox>>) -> Vec<DeliveryId> {
        let (answer, reply) = oneshot::channel();
        self.send(Job::Answer(Question::Held { group, first, keeper: keeper.cloned(), answer }));
        reply.await.unwrap_or_default()
    }

    /// Has a snapshot made, so that a start has less to read.
    pub fn snapshot(&self) {
        self.send(Job::Snapshot);
    }

    /// Has the partition step down if its log has failed: while it is idle it would not notice.
    pub(crate) fn check_log(&self) {
        self.send(Job::CheckLog);
    }
}
