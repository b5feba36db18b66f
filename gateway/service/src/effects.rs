//! Carries out what the catalog decides: partitions learn of groups in the order of the commits, and filtered
//! subscriptions whose answer changed are noted for their move.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock, Weak};

use braid_broker::{Broker, PartitionHandle};
use braid_catalog::{Catalog, Effect, GroupRow, NodeRow, NodeState, StorageClass};
use braid_machine::Command;
use braid_peer::Peers;
use braid_types::{GroupId, GroupSettings, PartitionId};
use bytes::Bytes;
use hashbrown::HashMap;
use tokio::sync::{Notify, mpsc};

use crate::replicas::places;

/// Vhost and name of a share.
pub(crate) type ShareName = (Bytes, Bytes);

/// Where the catalog's effects go. Called inside the commit, before its proposer is answered.
#[derive(Clone)]
pub(crate) struct Sink {
    /// Known once the node's log is open, which needs the catalog's identity: until then nothing concerns groups.
    broker: Arc<OnceLock<Weak<Broker>>>,
    peers: Arc<Peers>,
    changes: mpsc::UnboundedSender<Change>,
    /// Something changed, perhaps by a commit of another node.
    changed: Arc<Notify>,
    /// Users may do other things than before.
    rights: Arc<Notify>,
}

/// What others have to look at when a commit is applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// The answer for this share may be another.
    Share(ShareName),
    /// A node does not hold what it held.
    NodeLost,
    /// Anything may be another.
    All,
}

impl Sink {
    pub(crate) fn new(peers: Arc<Peers>, changes: mpsc::UnboundedSender<Change>, changed: Arc<Notify>) -> Self {
        Self { broker: Arc::default(), peers, changes, changed, rights: Arc::default() }
    }

    /// Notified when users may do other things than before.
    pub(crate) fn rights(&self) -> Arc<Notify> {
        Arc::clone(&self.rights)
    }

    /// From now on partitions and other nodes hear of what concerns them.
    pub(crate) fn connect(&self, broker: &Arc<Broker>) {
        if self.broker.set(Arc::downgrade(broker)).is_err() {
            tracing::error!("the partitions were known before they were started");
        }
    }

    /// The catalog is another one: partitions and nodes are made to agree with it.
    pub(crate) fn replaced(&self, catalog: &Catalog) {
        if let Some(broker) = self.broker.get().and_then(Weak::upgrade) {
            drop(reconcile(catalog, &broker));
            catalog.replicated_partitions().for_each(|(id, replicas)| broker.host(id, &places(replicas)));
            self.meet(catalog, &broker);
            self.change(Change::All);
            self.rights.notify_one();
        }
    }

    /// Links to all nodes that serve clients.
    pub(crate) fn meet(&self, catalog: &Catalog, broker: &Broker) {
        catalog.members().for_each(|(node, row)| self.node(broker, node, Some(row)));
    }

    fn node(&self, broker: &Broker, node: u64, row: Option<&NodeRow>) {
        if node == broker.node() {
            return;
        }
        match row {
            None => broker.others.forget(node),
            Some(NodeRow { state: NodeState::Running, slot, incarnation, .. }) => {
                broker.others.meet(&self.peers, node, *slot, *incarnation);
            }
            Some(NodeRow { state: NodeState::Lost, slot, incarnation, .. }) => {
                // It may have been lost before this node started: what asks for its queues has to be answered.
                if !broker.others.knows(node) {
                    broker.others.meet(&self.peers, node, *slot, *incarnation);
                }
                broker.others.lose(node, *incarnation);
            }
            Some(NodeRow { state: NodeState::New, .. }) => return,
        }
        self.change(Change::NodeLost);
    }

    fn change(&self, change: Change) {
        if self.changes.send(change).is_err() {
            tracing::debug!("the node has stopped");
        }
        self.changed.notify_one();
    }

    pub(crate) fn carry_out(&self, effect: &Effect) {
        let Some(broker) = self.broker.get().and_then(Weak::upgrade) else { return };
        // Each node sees to its own partitions; of a replicated one each replica hears, and the one that leads acts.
        let is_own = |row: &GroupRow| row.class == StorageClass::Quorum || row.leader == broker.node();
        let own = |row: &GroupRow| broker.partition(row.partition).filter(|_| is_own(row));
        match effect {
            Effect::GroupCreated(row) | Effect::GroupChanged(row) => {
                let is_new = matches!(effect, Effect::GroupCreated(_));
                broker.counters.groups_created_total.add((is_new && row.leader == broker.node()).into());
                if let (Some(partition), Some(settings)) = (own(row), settings(row).map(Box::new)) {
                    partition.follow_catalog(Command::CreateGroup { group: row.id, settings: settings.clone() });
                    if !is_new {
                        partition.follow_catalog(Command::Configure { group: row.id, settings });
                    }
                }
            }
            Effect::GroupDeleted(row) => {
                broker.counters.groups_deleted_total.add((row.leader == broker.node()).into());
                let command = Command::DeleteGroup { group: row.id, if_unused: false, if_empty: false };
                if let Some(partition) = own(row) {
                    partition.follow_catalog(command);
                }
            }
            Effect::RightsChanged => self.rights.notify_one(),
            Effect::RoutesChanged => {}
            Effect::ReplicasChanged { partition, replicas } => broker.host(*partition, &places(replicas)),
            Effect::NodeChanged { node, row } => self.node(&broker, *node, row.as_ref()),
            Effect::ResolutionChanged { vhost, share } => self.change(Change::Share((vhost.clone(), share.clone()))),
        }
    }
}

/// Has the partitions agree with the catalog, which is held while they are asked, so that no effect of a later commit comes
/// before. (What comes before a start ran in an earlier process, perhaps not to the end.) The future ends when they do.
pub(crate) fn reconcile(catalog: &Catalog, broker: &Broker) -> impl Future<Output = ()> + Send + use<> {
    let (mut wanted, upto) = (wanted_groups(catalog, |_| true), catalog.last_group());
    let agree =
        |partition: &PartitionHandle| partition.reconcile(wanted.remove(&partition.id()).unwrap_or_default(), upto);
    let agreeing: Vec<_> = broker.partitions().iter().map(agree).collect();
    async move {
        for partition in agreeing {
            partition.await;
        }
    }
}

/// Has a replicated partition agree that is to be led here: it leads when it does. The catalog is held, as in [`reconcile`].
pub(crate) fn agree(catalog: &Catalog, broker: &Broker, id: PartitionId) {
    let wanted = wanted_groups(catalog, |partition| partition == id).remove(&id).unwrap_or_default();
    if let Some(partition) = broker.partition(id) {
        // It is asked when this returns, and nobody waits for the end.
        drop(partition.reconcile(wanted, catalog.last_group()));
    }
}

fn wanted_groups(
    catalog: &Catalog,
    is_meant: impl Fn(PartitionId) -> bool,
) -> HashMap<PartitionId, Vec<(GroupId, GroupSettings)>> {
    let mut wanted: HashMap<PartitionId, Vec<(GroupId, GroupSettings)>> = HashMap::new();
    for row in catalog.all_groups().filter(|row| is_meant(row.partition)) {
        if let Some(settings) = settings(row) {
            wanted.entry(row.partition).or_default().push((row.id, settings));
        }
    }
    wanted
}

/// The partitions with groups whose log is on that node and nowhere else.
pub(crate) fn logged_partitions(catalog: &Catalog, node: u64) -> BTreeSet<PartitionId> {
    let is_there_alone = |row: &&Arc<GroupRow>| match catalog.replicas(row.partition) {
        Some(replicas) => replicas.needs(node),
        None => row.leader == node && row.class >= StorageClass::Disk,
    };
    let logged = catalog.all_groups().filter(is_there_alone);
    logged.map(|row| row.partition).collect()
}

/// What the partition of a group is told; `None`: it is in no partition.
pub(crate) fn settings(row: &GroupRow) -> Option<GroupSettings> {
    (row.class != StorageClass::Direct).then(|| row.options.settings.clone())
}
