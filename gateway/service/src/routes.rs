//! Where a publish goes: the groups and the plain subscriptions that match, found once per key and kept until the
//! catalog or the interest changes.
//!
//! Invariant: a member of a direct queue that the catalog wants in a group is not a direct target any more, even while its
//! move is under way: group and direct queue never both get a message.

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use braid_broker::{Answer, Broker, FarNode, Interest, Mailbox, Outbox, QueueKey, Submitted, Subscriber, Wanted};
use braid_catalog::{Catalog, GroupRow, Publish, StorageClass, delay_ms};
use braid_cluster::Meta;
use braid_machine::{Command, MessageHeader, PublishIdentity};
use braid_types::{
    Address, ConnectionId, Filter, GroupId, Message, PartitionId, Protocol, Refusal, RefusalKind, SubscriptionId,
    Timestamp,
};
use bytes::Bytes;
use hashbrown::HashMap;
use smallvec::SmallVec;

use crate::direct_reply;
use crate::handed::Handed;
use crate::place::Place;
use crate::retained_keeper::{Keeping, RetainedKeeper};
use crate::route_terms::{amqp_key, named_group, priority_in, refusal, routed_headers};
use crate::seen_keys::SeenKeys;
use crate::settings::Settings;
use crate::submissions::Submissions;

/// Groups of one partition.
pub(crate) type InPartition = (PartitionId, SmallVec<[GroupId; 1]>);

/// Looks routes up, in the catalog and in the interest of the node.
#[derive(Debug)]
pub(crate) struct RouteFinder {
    broker: Arc<Broker>,
    meta: Meta,
    settings: Settings,
    keeper: Arc<RetainedKeeper>,
    pub(crate) seen_keys: SeenKeys,
}

/// What matched.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    address: Option<Address>,
    groups: Vec<InPartition>,
    /// Groups in which the message waits at delaying exchanges, and until when.
    postponed: Vec<(Place, Timestamp)>,
    plain: Vec<PlainTarget>,
    queues: Vec<DirectQueue>,
    sessions: Vec<SessionTarget>,
    /// Nodes with plain subscribers that matched.
    far: Vec<Arc<FarNode>>,
    vhost: Bytes,
    keeper: Option<Arc<RetainedKeeper>>,
    is_cacheable: bool,
    /// One of the groups has `x-max-length-bytes`, which counts bodies alone.
    counts_bodies: bool,
}

/// A connection with one or more plain subscriptions that matched.
#[derive(Debug)]
struct PlainTarget {
    mailbox: Arc<Mailbox>,
    subscription: SubscriptionId,
    others: Option<Arc<[SubscriptionId]>>,
    no_local: bool,
}

/// Subscriptions that share among themselves what matches.
#[derive(Debug)]
struct DirectQueue {
    key: QueueKey,
    members: Vec<DirectMember>,
    /// Nodes with others of them.
    far: Vec<Arc<FarNode>>,
}

/// One of them.
#[derive(Debug)]
pub(crate) struct DirectMember {
    pub(crate) mailbox: Arc<Mailbox>,
    pub(crate) subscription: SubscriptionId,
    no_local: bool,
}

/// The group of a persistent session that does not want its own messages.
#[derive(Debug)]
struct SessionTarget {
    partition: PartitionId,
    group: GroupId,
    connection: Arc<AtomicU64>,
}

impl RouteFinder {
    pub(crate) fn new(broker: Arc<Broker>, meta: Meta, settings: Settings, keeper: Arc<RetainedKeeper>) -> Self {
        Self { broker, meta, settings, keeper, seen_keys: SeenKeys::new() }
    }

    /// Changes whenever routes may have. Read it before what is to be remembered under it.
    pub(crate) fn generation(&self) -> (u64, u64) {
        (self.meta.generation(), self.broker.interest.generation())
    }

    /// Looks up where `message` goes.
    ///
    /// # Errors
    /// The exchange does not exist or cannot be published to.
    pub(crate) fn find(&self, vhost: &Bytes, message: &Message) -> Result<Routes, Refusal> {
        self.find_after(vhost, message, None)
            .inspect(|routes| self.seen_keys.note(vhost, message, !routes.is_empty() || message.retain))
    }

    /// The same, for a message that may have waited at a delaying exchange: it goes on from there.
    pub(crate) fn find_after(
        &self,
        vhost: &Bytes,
        message: &Message,
        waited_at: Option<&Bytes>,
    ) -> Result<Routes, Refusal> {
        let _step = tracing::trace_span!("route").entered();
        let catalog = self.meta.catalog();
        let address = Address::from_notation(message.origin, &message.key).ok();
        let keeper = Some(Arc::clone(&self.keeper));
        let mut routes = Routes { is_cacheable: true, vhost: vhost.clone(), keeper, ..Routes::default() };
        let mut rows: Vec<Arc<GroupRow>> = Vec::new();
        let named = address.as_ref().and_then(|address| named_group(message, address));
        let (exchange, key) = match &named {
            Some(name) => (&b""[..], name.clone()),
            None => (&waited_at.unwrap_or(&message.exchange)[..], amqp_key(message, address.as_ref())),
        };
        if exchange.is_empty()
            && let Some(requester) = direct_reply::address(&key)
        {
            self.add_interest(&mut routes, &catalog, vhost, &requester, Protocol::Amqp);
            return Ok(routes);
        }
        let mut headers = || {
            routes.is_cacheable = false;
            routed_headers(message)
        };
        let publish = Publish { exchange, key: &key, address: address.as_ref(), has_waited: waited_at.is_some() };
        let is_heard = catalog
            .route_from(Some(message.origin), vhost, publish, &mut headers, &mut rows)
            .map_err(|error| refusal(error, exchange, vhost))?;
        for row in rows.iter().filter(|row| row.class != StorageClass::Direct) {
            routes.counts_bodies |= row.options.settings.size_bytes_max.is_some();
            if row.is_postponed() {
                let due_at = self.broker.clock.now().plus_ms(delay_ms(&routed_headers(message)).unwrap_or(0));
                routes.postponed.push((Place::of(row), due_at));
            } else {
                add_group(&mut routes.groups, row.partition, row.id);
            }
        }
        if let Some(address) = &address
            && is_heard
        {
            self.add_interest(&mut routes, &catalog, vhost, address, message.origin);
        }
        routes.address = address;
        Ok(routes)
    }

    /// As [`RouteFinder::find`], for a message that goes by further keys too.
    pub(crate) fn find_copies(&self, vhost: &Bytes, message: &Message, copies: &[Bytes]) -> Result<Routes, Refusal> {
        let mut routes = self.find(vhost, message)?;
        for key in copies {
            let copy = self.find(vhost, &Message { key: key.clone(), ..message.clone() })?;
            if !copy.postponed.is_empty() {
                return Err(Refusal::new(RefusalKind::PreconditionFailed, "a delayed message cannot have CC or BCC"));
            }
            routes.add(copy);
        }
        Ok(routes)
    }

    fn add_interest(&self, routes: &mut Routes, catalog: &Catalog, vhost: &Bytes, address: &Address, origin: Protocol) {
        let mut by_connection: HashMap<ConnectionId, usize> = HashMap::new();
        let mut queues: HashMap<QueueKey, usize> = HashMap::new();
        let mut plain: Vec<(Arc<Mailbox>, Vec<SubscriptionId>, bool)> = Vec::new();
        self.broker.interest.for_each_match(vhost, address, origin, |interest: &Interest| match &interest.subscriber {
            Subscriber::Plain { mailbox, subscription, no_local } => {
                let merges = mailbox.info().protocol == Protocol::Mqtt;
                let known = merges.then(|| by_connection.get(&mailbox.connection()).copied()).flatten();
                match known.and_then(|position: usize| plain.get_mut(position)) {
                    Some((_, subscriptions, all_no_local)) => {
                        subscriptions.push(*subscription);
                        *all_no_local &= no_local;
                    }
                    None => {
                        by_connection.insert(mailbox.connection(), plain.len());
                        plain.push((Arc::clone(mailbox), vec![*subscription], *no_local));
                    }
                }
            }
            Subscriber::Queue { mailbox, subscription, queue, filter, no_local } => {
                if self.is_leaving(catalog, vhost, (queue, filter), mailbox.info().protocol) {
                    return;
                }
                let (mailbox, subscription, no_local) = (Arc::clone(mailbox), *subscription, *no_local);
                let member = DirectMember { mailbox, subscription, no_local };
                routes.queue(&mut queues, queue).members.push(member);
            }
            Subscriber::Node { far, wanted, filter } => match wanted {
                Wanted::All => routes.add_far(far),
                Wanted::Queue(queue) => {
                    // Only NATS clients share by a bare name.
                    if !self.is_leaving(catalog, vhost, (queue, filter), Protocol::Nats) {
                        add_node(&mut routes.queue(&mut queues, queue).far, far);
                    }
                }
                Wanted::Session { partition, group } => add_group(&mut routes.groups, *partition, *group),
            },
            Subscriber::Session { partition, group, no_local, connection } => {
                if *no_local {
                    let connection = Arc::clone(connection);
                    routes.sessions.push(SessionTarget { partition: *partition, group: *group, connection });
                } else {
                    add_group(&mut routes.groups, *partition, *group);
                }
            }
        });
        routes.plain =
            plain.into_iter().map(|(mailbox, ids, no_local)| PlainTarget::new(mailbox, &ids, no_local)).collect();
    }

    /// One whose direct queue has become a group, or was replaced by one, is about to be moved.
    fn is_leaving(
        &self,
        catalog: &Catalog,
        vhost: &Bytes,
        (queue, filter): (&QueueKey, &Filter),
        protocol: Protocol,
    ) -> bool {
        match queue {
            QueueKey::Name(name) => {
                catalog.resolve(vhost, name, filter, self.settings.joins_declared(protocol)).is_some()
            }
            QueueKey::Group(group) => catalog.group_by_id(*group).is_none_or(|row| row.class != StorageClass::Direct),
        }
    }
}

impl Routes {
    /// For a message that an operator puts into one group, with the address that it has.
    pub(crate) fn unrouted(row: &GroupRow, message: &Message) -> Self {
        let address = Address::from_notation(message.origin, &message.key).ok();
        Self { address, counts_bodies: row.options.settings.size_bytes_max.is_some(), ..Self::default() }
    }

    /// The direct queue of that key, whose place is in `known`.
    fn queue(&mut self, known: &mut HashMap<QueueKey, usize>, key: &QueueKey) -> &mut DirectQueue {
        let position = *known.entry(key.clone()).or_insert_with(|| {
            self.queues.push(DirectQueue { key: key.clone(), members: Vec::new(), far: Vec::new() });
            self.queues.len() - 1
        });
        &mut self.queues[position]
    }

    fn add_far(&mut self, far: &Arc<FarNode>) {
        add_node(&mut self.far, far);
    }

    /// Adds those of another key. Who is in both gets the message once.
    fn add(&mut self, other: Self) {
        self.counts_bodies |= other.counts_bodies;
        for (partition, groups) in other.groups {
            groups.into_iter().for_each(|group| add_group(&mut self.groups, partition, group));
        }
        let is_new = |one: &PlainTarget| {
            let is_same = |known: &PlainTarget| {
                known.subscription == one.subscription && Arc::ptr_eq(&known.mailbox, &one.mailbox)
            };
            !self.plain.iter().any(is_same)
        };
        let plain: Vec<PlainTarget> = other.plain.into_iter().filter(is_new).collect();
        self.plain.extend(plain);
        for queue in other.queues {
            if !self.queues.iter().any(|known| known.key == queue.key) {
                self.queues.push(queue);
            }
        }
        other.far.iter().for_each(|far| self.add_far(far));
        for session in other.sessions {
            if !self.sessions.iter().any(|known| known.group == session.group) {
                self.sessions.push(session);
            }
        }
    }

    /// Nothing matched.
    pub(crate) fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.postponed.is_empty() && self.sessions.is_empty() && !self.has_direct()
    }

    /// Somebody gets the message without a group.
    pub(crate) fn has_direct(&self) -> bool {
        !self.plain.is_empty() || !self.queues.is_empty() || !self.far.is_empty()
    }

    /// They hold for all messages with this exchange and key.
    pub(crate) fn is_cacheable(&self) -> bool {
        self.is_cacheable
    }

    /// Sees to a message that was published with MQTT's retain flag, or not.
    pub(crate) fn retain(&self, message: &Arc<Message>) -> Keeping {
        match (&self.address, &self.keeper) {
            (Some(address), Some(keeper)) if message.retain => keeper.keep(&self.vhost, address, message),
            _ => Keeping::No,
        }
    }

    /// The groups that store a message of `publisher`, by partition: all but those of sessions that refuse what their
    /// own connection publishes.
    pub(crate) fn stored_in(&self, publisher: ConnectionId) -> Cow<'_, [InPartition]> {
        if self.sessions.is_empty() && self.postponed.is_empty() {
            return Cow::Borrowed(&self.groups);
        }
        let mut groups = self.groups.clone();
        for session in &self.sessions {
            if session.connection.load(Ordering::Relaxed) != publisher.0 {
                add_group(&mut groups, session.partition, session.group);
            }
        }
        // Each by a command of its own, in which the expiry is the time at which it goes on.
        groups.extend(self.postponed.iter().map(|(place, _)| (place.partition, SmallVec::from_buf([place.group]))));
        Cow::Owned(groups)
    }

    /// The same, and the group that keeps it if it is to be retained.
    pub(crate) fn kept_in(&self, publisher: ConnectionId, retained: Option<Place>) -> Cow<'_, [InPartition]> {
        let mut groups = self.stored_in(publisher);
        if let Some(Place { partition, group }) = retained {
            add_group(groups.to_mut(), partition, group);
        }
        groups
    }

    /// The groups that have to have room for `message`.
    pub(crate) fn filled_by(&self, message: &Message) -> Cow<'_, [InPartition]> {
        let keeper = self.keeper.as_ref().filter(|_| message.retain && !message.body.is_empty());
        self.kept_in(message.publisher, keeper.and_then(|keeper| keeper.place(&self.vhost)))
    }

    /// Has `groups` store `message`; once, if it has an identity. `answer` says what each partition is to answer.
    pub(crate) fn store(
        &self,
        groups: &[InPartition],
        message: Arc<Message>,
        identity: Option<&PublishIdentity>,
        submissions: &mut Submissions,
        mut answer: impl FnMut() -> Answer,
    ) {
        let Some((last, others)) = groups.split_last() else { return };
        for other in others {
            submissions.publish(other.0, self.enqueue(other, Arc::clone(&message), identity, answer()));
        }
        submissions.publish(last.0, self.enqueue(last, message, identity, answer()));
    }

    /// Gives `message` to the plain subscriptions, and to one member of each direct queue, beginning at the `turn`th; members
    /// here come first.
    pub(crate) fn deliver_directly(&self, message: &Arc<Message>, outbox: &mut Outbox, turn: usize) -> Handed {
        let mut handed = Handed::default();
        self.deliver_plainly(message, outbox);
        let mut elsewhere: SmallVec<[(&Arc<FarNode>, &QueueKey); 2]> = SmallVec::new();
        for queue in &self.queues {
            if let Some(member) = queue.next(message, turn) {
                outbox.push(&member.mailbox, member.subscription, None, message);
            } else if let Some(far) = queue.far.get(turn % queue.far.len().max(1)) {
                elsewhere.push((far, &queue.key));
            } else {
                handed.untaken += 1;
            }
        }
        for far in &self.far {
            let queues: SmallVec<[QueueKey; 2]> = elsewhere
                .iter()
                .filter(|(other, _)| Arc::ptr_eq(other, far))
                .map(|(_, queue)| QueueKey::clone(queue))
                .collect();
            handed.note(far, far.deliver(&self.vhost, true, &queues, message));
        }
        for (far, queue) in elsewhere {
            if !self.far.iter().any(|other| Arc::ptr_eq(other, far)) {
                handed.note(far, far.deliver(&self.vhost, false, std::slice::from_ref(queue), message));
            }
        }
        handed
    }

    /// Gives a message of another node to clients here: to the plain subscriptions, if `all`, and to a member of each of
    /// `queues`. Returns how many of these have none left.
    pub(crate) fn deliver_here(
        &self,
        message: &Arc<Message>,
        all: bool,
        queues: &[QueueKey],
        outbox: &mut Outbox,
        turn: usize,
    ) -> u64 {
        if all {
            self.deliver_plainly(message, outbox);
        }
        let mut untaken = 0;
        for key in queues {
            let queue = self.queues.iter().find(|queue| queue.key == *key);
            match queue.and_then(|queue| queue.next(message, turn)) {
                Some(member) => outbox.push(&member.mailbox, member.subscription, None, message),
                None => untaken += 1,
            }
        }
        untaken
    }

    fn deliver_plainly(&self, message: &Arc<Message>, outbox: &mut Outbox) {
        for target in &self.plain {
            if !target.no_local || target.mailbox.connection() != message.publisher {
                outbox.push(&target.mailbox, target.subscription, target.others.clone(), message);
            }
        }
    }

    /// Gives `message` to a member of the direct queue `name`, beginning at the `turn`th. Whether there is one.
    pub(crate) fn pass_on(&self, name: &[u8], message: &Arc<Message>, outbox: &mut Outbox, turn: usize) -> bool {
        let is_it = |queue: &&DirectQueue| matches!(&queue.key, QueueKey::Name(other) if *other == name);
        let Some(queue) = self.queues.iter().find(is_it) else { return false };
        if let Some(member) = queue.next(message, turn) {
            outbox.push(&member.mailbox, member.subscription, None, message);
            return true;
        }
        let far = queue.far.get(turn % queue.far.len().max(1));
        far.inspect(|far| _ = far.deliver(&self.vhost, false, std::slice::from_ref(&queue.key), message)).is_some()
    }

    fn enqueue(
        &self,
        (partition, groups): &InPartition,
        message: Arc<Message>,
        identity: Option<&PublishIdentity>,
        answer: Answer,
    ) -> Submitted {
        let postponed = self.postponed.iter().find(|(place, _)| groups[..] == [place.group]);
        let size_bytes = if self.counts_bodies { message.body.len() } else { message.size_bytes() };
        let header = MessageHeader {
            size_bytes: u32::try_from(size_bytes).unwrap_or(u32::MAX),
            priority: priority_in(*partition, &message),
            expires_at: postponed.map(|(_, due_at)| *due_at).or(message.expires_at),
            address: self.address.clone(),
        };
        let groups = groups.clone().into();
        let command = match identity {
            None => Command::Enqueue { groups, message: header },
            Some(identity) => Command::EnqueueOnce { groups, message: header, identity: identity.clone() },
        };
        Submitted { command, message: Some(message), answer }
    }
}

impl DirectQueue {
    /// Who gets `message`: the first with room, beginning at the `turn`th.
    fn next(&self, message: &Message, turn: usize) -> Option<&DirectMember> {
        let members = &self.members;
        let in_turn = (0..members.len()).filter_map(|step| members.get((turn + step) % members.len()));
        let takes = |member: &&DirectMember| !member.no_local || member.mailbox.connection() != message.publisher;
        in_turn.filter(takes).find(|member| members.len() == 1 || member.mailbox.has_room())
    }
}

impl PlainTarget {
    fn new(mailbox: Arc<Mailbox>, subscriptions: &[SubscriptionId], no_local: bool) -> Self {
        let (first, rest) =
            subscriptions.split_first().map_or((SubscriptionId(0), &[][..]), |(first, rest)| (*first, rest));
        Self { mailbox, subscription: first, others: (!rest.is_empty()).then(|| Arc::from(rest)), no_local }
    }
}

fn add_node(nodes: &mut Vec<Arc<FarNode>>, far: &Arc<FarNode>) {
    if !nodes.iter().any(|known| Arc::ptr_eq(known, far)) {
        nodes.push(Arc::clone(far));
    }
}

fn add_group(groups: &mut Vec<InPartition>, partition: PartitionId, group: GroupId) {
    match groups.iter_mut().find(|(known, _)| *known == partition) {
        Some((_, groups)) if !groups.contains(&group) => groups.push(group),
        Some(_) => {}
        None => groups.push((partition, SmallVec::from_slice(&[group]))),
    }
}
