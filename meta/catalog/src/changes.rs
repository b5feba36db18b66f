//! Gathers what one command changed, and writes it down as effects once, in their order.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use braid_types::{GroupId, PartitionId};
use bytes::Bytes;

use crate::{Effect, GroupRow, NodeRow, Replicas};

/// What one command changed so far.
pub(crate) struct Changes<'a> {
    effects: &'a mut Vec<Effect>,
    routes: bool,
    rights: bool,
    nodes: BTreeMap<u64, Option<NodeRow>>,
    replicas: BTreeMap<PartitionId, Replicas>,
    resolutions: BTreeSet<(Bytes, Bytes)>,
    orphans: Vec<GroupId>,
}

impl<'a> Changes<'a> {
    pub(crate) fn new(effects: &'a mut Vec<Effect>) -> Self {
        Self {
            effects,
            routes: false,
            rights: false,
            nodes: BTreeMap::new(),
            replicas: BTreeMap::new(),
            resolutions: BTreeSet::new(),
            orphans: Vec::new(),
        }
    }

    /// The default exchange routes by name, so a new group changes routes.
    pub(crate) fn group_created(&mut self, row: &Arc<GroupRow>) {
        self.effects.push(Effect::GroupCreated(Arc::clone(row)));
        self.routes = true;
    }

    /// A cached route holds rows, so a new row changes routes.
    pub(crate) fn group_changed(&mut self, row: &Arc<GroupRow>) {
        self.effects.push(Effect::GroupChanged(Arc::clone(row)));
        self.routes = true;
    }

    pub(crate) fn group_deleted(&mut self, row: &Arc<GroupRow>) {
        self.effects.push(Effect::GroupDeleted(Arc::clone(row)));
        self.routes = true;
    }

    /// The exchange of a group of postponed messages is gone: the group goes before the command ends.
    pub(crate) fn orphan(&mut self, group: GroupId) {
        self.orphans.push(group);
    }

    pub(crate) fn next_orphan(&mut self) -> Option<GroupId> {
        self.orphans.pop()
    }

    pub(crate) fn routes_changed(&mut self) {
        self.routes = true;
    }

    /// A route that was found tells that its publisher may use it.
    pub(crate) fn rights_changed(&mut self) {
        (self.rights, self.routes) = (true, true);
    }

    pub(crate) fn node_changed(&mut self, node: u64, row: Option<&NodeRow>) {
        self.nodes.insert(node, row.cloned());
    }

    pub(crate) fn replicas_changed(&mut self, partition: PartitionId, replicas: &Replicas) {
        self.replicas.insert(partition, replicas.clone());
    }

    pub(crate) fn resolution_changed(&mut self, vhost: &Bytes, share: &Bytes) {
        self.resolutions.insert((vhost.clone(), share.clone()));
    }

    pub(crate) fn finish(self) {
        if self.rights {
            self.effects.push(Effect::RightsChanged);
        }
        if self.routes {
            self.effects.push(Effect::RoutesChanged);
        }
        let nodes = self.nodes.into_iter().map(|(node, row)| Effect::NodeChanged { node, row });
        self.effects.extend(nodes);
        let replicas = self.replicas.into_iter();
        self.effects.extend(replicas.map(|(partition, replicas)| Effect::ReplicasChanged { partition, replicas }));
        for (vhost, share) in self.resolutions {
            self.effects.push(Effect::ResolutionChanged { vhost, share });
        }
    }
}
