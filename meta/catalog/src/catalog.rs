//! The state machine itself: one match over commands, and the queries. What a command does is in `catalog/`, by what
//! it is about.

mod bindings;
mod exchanges;
mod groups;
mod nodes;
mod parameters;
mod shares;
mod vhosts;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use braid_types::{
    Address, ConnectionId, CorruptBytes, Filter, GroupId, HeaderValue, Headers, Machine, PartitionId, Protocol,
    Refusal, Stamp,
};
use bytes::{Bytes, BytesMut};

use crate::{
    Binding, Command, Effect, ExchangeRow, GroupRow, Node, NodeRow, NodeState, Quota, QuotaOf, Replicas, Reply, Target,
    UserRow, changes::Changes, exchange, placement::Placement, refusals, snapshot, vhost::Vhost,
};

/// Why a publish cannot be routed. That it matches nothing is not an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RouteError {
    /// There is no such vhost.
    NoVhost,
    /// There is no such exchange in it.
    NoExchange,
    /// The exchange cannot be published to.
    Internal,
    /// The message is to wait at an exchange whose group went with its nodes; declaring the exchange again makes a new one.
    NowhereToWait,
}

/// Where a message is published to.
#[derive(Clone, Copy, Debug)]
pub struct Publish<'a> {
    /// The exchange's name; empty: the default exchange.
    pub exchange: &'a [u8],
    /// Routing key.
    pub key: &'a [u8],
    /// The key as a canonical address, where it is one.
    pub address: Option<&'a Address>,
    /// The message has waited at that exchange, and waits at no other.
    pub has_waited: bool,
}

/// The catalog. See the crate's documentation.
#[derive(Debug, Default)]
pub struct Catalog {
    /// What all nodes read.
    pub(crate) level: u32,
    pub(crate) vhosts: BTreeMap<Bytes, Vhost>,
    pub(crate) users: BTreeMap<Bytes, Arc<UserRow>>,
    pub(crate) placement: Placement,
    pub(crate) globals: BTreeMap<Bytes, HeaderValue>,
    pub(crate) by_id: BTreeMap<GroupId, Arc<GroupRow>>,
    /// The last id that was given to a group, and the last number to a vhost.
    pub(crate) last_group: u64,
    pub(crate) last_vhost: u32,
    /// Who belongs to the cluster.
    pub(crate) members: BTreeMap<u64, NodeRow>,
    /// The last number that was given to a node, and to a run of one.
    pub(crate) last_node: u64,
    pub(crate) last_incarnation: u64,
    /// The nodes that hold a shared group; at least one.
    pub(crate) holders: BTreeMap<GroupId, BTreeSet<u64>>,
}

impl Catalog {
    /// What all nodes read; see [`crate::LEVEL`].
    #[must_use]
    pub fn level(&self) -> u32 {
        self.level
    }

    /// The group of that name.
    #[must_use]
    pub fn group(&self, vhost: &[u8], name: &[u8]) -> Option<&Arc<GroupRow>> {
        self.vhosts.get(vhost)?.groups.get(name)
    }

    /// The last id that was given to a group: one up to here that no group has was deleted.
    #[must_use]
    pub fn last_group(&self) -> GroupId {
        GroupId(self.last_group)
    }

    /// The number of a vhost, which no other one has or had.
    #[must_use]
    pub fn vhost_number(&self, name: &[u8]) -> Option<u32> {
        self.vhosts.get(name).map(|vhost| vhost.number)
    }

    /// The vhosts, with their numbers; those up to the last one (the second value) that are not among them are gone.
    #[must_use]
    pub fn numbered_vhosts(&self) -> (BTreeMap<u32, Bytes>, u32) {
        (self.vhosts.values().map(|vhost| (vhost.number, vhost.name.clone())).collect(), self.last_vhost)
    }

    /// The group of that id.
    #[must_use]
    pub fn group_by_id(&self, group: GroupId) -> Option<&Arc<GroupRow>> {
        self.by_id.get(&group)
    }

    /// The groups of a vhost, ordered by name; none when there is no such vhost.
    pub fn groups(&self, vhost: &[u8]) -> impl Iterator<Item = &Arc<GroupRow>> {
        self.vhosts.get(vhost).into_iter().flat_map(|vhost| vhost.groups.values())
    }

    /// All groups, ordered by id: the order in which they were made.
    pub fn all_groups(&self) -> impl Iterator<Item = &Arc<GroupRow>> {
        self.by_id.values()
    }

    /// The group that `$share/<share>/<filter>` and `SUB <filter> <share>` mean now: the declared group of that name that has
    /// a binding on `amq.topic` equal to the filter, else the shared group of the pair. `joins_declared`: it may be a
    /// declared one.
    #[must_use]
    pub fn resolve(&self, vhost: &[u8], share: &[u8], filter: &Filter, joins_declared: bool) -> Option<&Arc<GroupRow>> {
        self.vhosts.get(vhost)?.resolve(share, filter).filter(|row| joins_declared || row.is_shared())
    }

    /// The groups that a message published to `exchange` with `key` goes to are added to `targets`, which then holds
    /// each group once, ordered by id. `address` is the key as a canonical address, where it is one; `headers` is called
    /// only by headers exchanges.
    ///
    /// # Errors
    /// The vhost or exchange does not exist, or takes no publishes.
    pub fn route(
        &self,
        vhost: &[u8],
        exchange: &[u8],
        key: &[u8],
        address: Option<&Address>,
        headers: &mut dyn FnMut() -> Headers,
        targets: &mut Vec<Arc<GroupRow>>,
    ) -> Result<(), RouteError> {
        self.route_from(None, vhost, Publish { exchange, key, address, has_waited: false }, headers, targets).map(drop)
    }

    /// As [`Catalog::route`], when the publisher's protocol is known: a pattern of its own protocol that begins with a
    /// wildcard may then match an address whose first level is reserved. Exchanges that are bound to an exchange route the
    /// message on, and so does the alternate exchange of one that routes it to nobody; each does so once. Returns whether it
    /// came by `amq.topic`, where plain subscriptions listen.
    ///
    /// # Errors
    /// The vhost or exchange does not exist, or takes no publishes.
    pub fn route_from(
        &self,
        origin: Option<Protocol>,
        vhost: &[u8],
        publish: Publish<'_>,
        headers: &mut dyn FnMut() -> Headers,
        targets: &mut Vec<Arc<GroupRow>>,
    ) -> Result<bool, RouteError> {
        let Publish { exchange: name, key, address, has_waited } = publish;
        let vhost = self.vhosts.get(vhost).ok_or(RouteError::NoVhost)?;
        if name.is_empty() {
            targets.extend(vhost.groups.get(key).filter(|row| !row.is_postponed()).map(Arc::clone));
            return Ok(false);
        }
        let mut exchange = vhost.exchanges.get(name).ok_or(RouteError::NoExchange)?;
        if exchange.row.internal && !has_waited {
            return Err(RouteError::Internal);
        }
        let (mut next, mut seen) = (Vec::new(), BTreeSet::new());
        let mut is_topic = false;
        loop {
            is_topic |= exchange.row.name == exchange::TOPIC;
            let before = targets.len() + next.len();
            if exchange.row.delays && !has_waited && exchange::delay_ms(&headers()).is_some() {
                targets.push(Arc::clone(vhost.postponed(&exchange.row.name).ok_or(RouteError::NowhereToWait)?));
            } else {
                exchange.routes.route(key, address, origin, headers, |target| match target {
                    Target::Group(group) if vhost.is_routed_to(*group) => {
                        targets.extend(self.by_id.get(group).map(Arc::clone));
                    }
                    Target::Group(_) => {}
                    Target::Exchange(name) => next.push(&name[..]),
                });
            }
            if targets.len() + next.len() == before {
                next.extend(exchange.alternate.as_deref());
            }
            if next.is_empty() {
                break;
            }
            seen.insert(&exchange.row.name[..]);
            let is_new = |name: &&[u8]| !seen.contains(name);
            let Some(state) =
                core::iter::from_fn(|| next.pop()).filter(is_new).find_map(|name| vhost.exchanges.get(name))
            else {
                break;
            };
            exchange = state;
        }
        if targets.len() > 1 {
            targets.sort_unstable_by_key(|row| row.id);
            targets.dedup_by_key(|row| row.id);
        }
        Ok(is_topic)
    }

    /// The exchange of that name; the default exchange is no row.
    #[must_use]
    pub fn exchange(&self, vhost: &[u8], name: &[u8]) -> Option<&Arc<ExchangeRow>> {
        Some(&self.vhosts.get(vhost)?.exchanges.get(name)?.row)
    }

    /// The exchanges of a vhost, ordered by name.
    pub fn exchanges(&self, vhost: &[u8]) -> impl Iterator<Item = &Arc<ExchangeRow>> {
        self.vhosts.get(vhost).into_iter().flat_map(|vhost| vhost.exchanges.values()).map(|state| &state.row)
    }

    /// The bindings of a vhost, ordered by exchange.
    pub fn bindings(&self, vhost: &[u8]) -> impl Iterator<Item = &Arc<Binding>> {
        self.vhosts.get(vhost).into_iter().flat_map(|vhost| vhost.bindings.iter())
    }

    /// The bindings of one group.
    pub fn bindings_of_group(&self, row: &GroupRow) -> impl Iterator<Item = &Arc<Binding>> {
        let target = Target::Group(row.id);
        self.vhosts.get(&row.vhost).into_iter().flat_map(move |vhost| vhost.bindings.of_target(&target))
    }

    /// The names of all vhosts, ordered.
    pub fn vhosts(&self) -> impl Iterator<Item = &Bytes> {
        self.vhosts.keys()
    }

    /// How much a user, or all in a vhost, may have.
    #[must_use]
    pub fn quota(&self, of: &QuotaOf) -> Quota {
        match of {
            QuotaOf::User(name) => self.users.get(name).map(|user| user.quota),
            QuotaOf::Vhost(name) => self.vhosts.get(name).map(|vhost| vhost.quota),
        }
        .unwrap_or_default()
    }

    /// Whether there is such a vhost.
    #[must_use]
    pub fn has_vhost(&self, vhost: &[u8]) -> bool {
        self.vhosts.contains_key(vhost)
    }

    /// The user of that name.
    #[must_use]
    pub fn user(&self, name: &[u8]) -> Option<&Arc<UserRow>> {
        self.users.get(name)
    }

    /// All users, ordered by name.
    pub fn users(&self) -> impl Iterator<Item = &Arc<UserRow>> {
        self.users.values()
    }

    /// Who belongs to the cluster, ordered by number.
    pub fn members(&self) -> impl Iterator<Item = (u64, &NodeRow)> {
        self.members.iter().map(|(node, row)| (*node, row))
    }

    /// A node of the cluster.
    #[must_use]
    pub fn member(&self, node: u64) -> Option<&NodeRow> {
        self.members.get(&node)
    }

    /// A node was here, and is gone for good.
    #[must_use]
    pub fn was_forgotten(&self, node: u64) -> bool {
        node != 0 && node <= self.last_node && !self.members.contains_key(&node)
    }

    /// Some node is gone for good.
    #[must_use]
    pub fn has_forgotten(&self) -> bool {
        (self.members.len() as u64) < self.last_node
    }

    /// The node whose data directory has that number.
    #[must_use]
    pub fn node_of_identity(&self, identity: u128) -> Option<u64> {
        self.members.iter().find(|(_, row)| row.identity == identity).map(|(node, _)| *node)
    }

    /// No node has ever served clients.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.last_incarnation == 0
    }

    /// Whether a node holds the shared group.
    #[must_use]
    pub fn is_held(&self, group: GroupId) -> bool {
        self.holders.contains_key(&group)
    }

    /// The nodes that were registered, ordered by number.
    pub fn nodes(&self) -> impl Iterator<Item = (u64, &Node)> {
        self.placement.nodes.iter().map(|(id, node)| (*id, node))
    }

    /// The replicated partitions, ordered by number.
    pub fn replicated_partitions(&self) -> impl Iterator<Item = (PartitionId, &Replicas)> {
        self.placement.replicated.0.iter().map(|(id, replicas)| (*id, replicas))
    }

    /// Whether that run of a node was given up, or has ended. One that is not known here yet has not.
    #[must_use]
    pub fn is_run_over(&self, run: u64) -> bool {
        let goes_on = |row: &NodeRow| row.state == NodeState::Running && row.incarnation == run;
        run <= self.last_incarnation && !self.members.values().any(goes_on)
    }

    /// The node that should lead that partition, if it is fit to.
    #[must_use]
    pub fn home(&self, partition: PartitionId) -> Option<u64> {
        self.placement.home(partition)
    }

    /// Some other node than that one takes groups and clients.
    #[must_use]
    pub fn is_served_without(&self, node: u64) -> bool {
        self.placement.offering().any(|other| other != node && self.placement.takes_groups(other))
    }

    /// The partitions that keep MQTT's sessions for all nodes; none while there is one node, which keeps its own.
    #[must_use]
    pub fn session_partitions(&self) -> Vec<PartitionId> {
        self.placement.of_sessions()
    }

    /// The partition that keeps what MQTT clients have retained.
    #[must_use]
    pub fn retained_partition(&self) -> Option<PartitionId> {
        self.placement.replicated.retained()
    }

    /// Who has a replica of that partition; `None`: it is not replicated.
    #[must_use]
    pub fn replicas(&self, partition: PartitionId) -> Option<&Replicas> {
        self.placement.replicated.0.get(&partition)
    }

    /// Whether `connection` may use the group: an exclusive group is its owner's alone.
    ///
    /// # Errors
    /// It may not; the refusal is the one to be sent.
    pub fn may_use(row: &GroupRow, connection: ConnectionId) -> Result<(), Refusal> {
        match row.exclusive {
            Some(owner) if owner != connection => Err(refusals::locked(&row.name, &row.vhost)),
            Some(_) | None => Ok(()),
        }
    }

    /// The reply to a declare that need not go to the log: the same is there already, or its arguments are wrong.
    #[must_use]
    pub fn foresee(&self, command: &Command) -> Option<Reply> {
        if let Some(Err(refusal)) = command.arguments().map(|arguments| crate::arguments::check_depth(&arguments)) {
            return Some(Reply::Refused(refusal));
        }
        if let Command::DeclareGroup { vhost, name, durable, exclusive, auto_delete, arguments, suffix, node } =
            command.clone()
        {
            let wanted = groups::Wanted { vhost, name, durable, exclusive, auto_delete, arguments, node };
            return self.foresee_group(wanted, suffix);
        }
        let Command::DeclareExchange { vhost, name, kind, durable, auto_delete, internal, arguments } = command.clone()
        else {
            return None;
        };
        let row = self.exchange(&vhost, &name).filter(|row| !row.delays)?;
        let wanted = exchanges::Wanted { vhost, name, kind, durable, auto_delete, internal, arguments };
        exchanges::check_equivalent(row, &wanted).ok().map(|()| Reply::Done)
    }

    /// The vhost, for a command that changes it.
    fn vhost_mut(&mut self, vhost: &[u8]) -> Result<&mut Vhost, Refusal> {
        self.vhosts.get_mut(vhost).ok_or_else(|| refusals::no_vhost(vhost))
    }

    fn raise_level(&mut self, level: u32, changes: &mut Changes<'_>) -> Result<Reply, Refusal> {
        self.level = self.level.max(level);
        self.apply_all_policies(changes).map(|()| Reply::Done)
    }

    fn carry_out(&mut self, command: Command, changes: &mut Changes<'_>) -> Result<Reply, Refusal> {
        match command {
            Command::CreateVhost { name } => self.create_vhost(name),
            Command::DeleteVhost { name } => self.delete_vhost(&name, changes),
            Command::SetParameter(parameter) => self.set_parameter(*parameter, changes),
            Command::PutUser { name, password_hash, tags, may_all } => {
                self.put_user(name, password_hash, tags, may_all, changes)
            }
            Command::DeleteUser { name } => Ok(self.delete_user(&name, changes)),
            Command::SetQuota { of, quota } => self.set_quota(&of, quota, changes),
            Command::SetRights { user, vhost, rights } => {
                self.set_rights(&user, vhost, rights.map(|rights| *rights), changes)
            }
            Command::NodeStarted { node, partitions } => self.node_started(node, partitions, changes),
            Command::PutNode { node, identity, address } => self.put_node(node, identity, address, changes),
            Command::LoseNode { node, incarnation } => Ok(self.lose_node(node, incarnation, changes)),
            Command::ForgetNode { node, incarnation, with_groups } => {
                self.forget_node(node, incarnation, with_groups, changes)
            }
            Command::NodeBusy { node, busy } => {
                self.placement.set_busy(node, busy);
                Ok(Reply::Done)
            }
            Command::PartitionsBegun { node } => {
                self.partitions_begun(node, changes);
                Ok(Reply::Done)
            }
            Command::RenewReplica { node, partition, renewals } => {
                self.placement.renew((node, renewals), partition, changes).map(|()| Reply::Done)
            }
            Command::VacateNode { node } => {
                self.placement.vacate(node, changes);
                Ok(Reply::Done)
            }
            Command::RaiseLevel { level } => self.raise_level(level, changes),
            Command::PartitionOut { node, partition } => {
                self.placement.take_out(node, partition);
                Ok(Reply::Done)
            }
            Command::DeclareExchange { vhost, name, kind, durable, auto_delete, internal, arguments } => {
                let wanted = exchanges::Wanted { vhost, name, kind, durable, auto_delete, internal, arguments };
                self.declare_exchange(wanted, changes)
            }
            Command::DeleteExchange { vhost, name, if_unused } => {
                self.delete_exchange(&vhost, &name, if_unused, changes)
            }
            Command::DeclareGroup { vhost, name, durable, exclusive, auto_delete, arguments, suffix, node } => {
                let wanted = groups::Wanted { vhost, name, durable, exclusive, auto_delete, arguments, node };
                self.declare_group(wanted, suffix, changes)
            }
            Command::DeleteGroup { group } => Ok(self.delete_group(group, changes)),
            Command::Bind { vhost, target, exchange, key, arguments, connection } => {
                let ends = bindings::Ends { vhost, target, exchange, key, arguments, connection };
                self.bind(ends, changes)
            }
            Command::Unbind { vhost, target, exchange, key, arguments, connection } => {
                let ends = bindings::Ends { vhost, target, exchange, key, arguments, connection };
                self.unbind(ends, changes)
            }
            Command::OpenShared { vhost, share, filter, filter_text, logged, node } => {
                let pair = shares::Pair { vhost, share, filter };
                self.hold_shared(pair, (&filter_text, logged, node), changes)
            }
            Command::ReleaseShared { group, node } => Ok(self.release_shared(group, node)),
            Command::DropShared { group } => Ok(self.drop_shared(group, changes)),
        }
    }
}

impl Machine for Catalog {
    type Command = Command;
    type Reply = Reply;
    type Effect = Effect;

    fn apply(&mut self, _stamp: Stamp, command: Command, effects: &mut Vec<Effect>) -> Reply {
        if command.level() > self.level {
            return Reply::Refused(refusals::too_early());
        }
        let mut changes = Changes::new(effects);
        let reply = self.carry_out(command, &mut changes).unwrap_or_else(Reply::Refused);
        while let Some(group) = changes.next_orphan() {
            self.delete_group(group, &mut changes);
        }
        changes.finish();
        reply
    }

    fn snapshot(&self, out: &mut BytesMut) {
        snapshot::write(self, out);
    }

    fn restore(bytes: &mut Bytes) -> Result<Self, CorruptBytes> {
        snapshot::read(bytes)
    }
}
