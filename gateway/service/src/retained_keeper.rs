//! Has the log keep what is retained. The retained messages of a vhost are a group whose one member is the node itself: every
//! node, for each hears of all messages from its own replica, in one order. The node that leads accepts a message as soon as that
//! is not retained any more: so the group holds what is retained, and nothing else.

use std::sync::Arc;
use std::time::Duration;

use braid_broker::{
    Answer, Broker, ConnectionInfo, GroupDelivery, Item, Mailbox, OnLoss, PartitionHandle, Submission, Submitted,
};
use braid_cluster::Meta;
use braid_machine::limits::DELIVERIES_PER_SETTLE_MAX;
use braid_machine::{Command, GroupSettings, MemberSettings, Receiver};
use braid_types::{
    Address, ConnectionId, DeliveryId, GroupId, MemberId, Message, Outcome, PartitionId, Protocol, Settlement,
};
use bytes::Bytes;
use hashbrown::{HashMap, HashSet};
use parking_lot::Mutex;
use smallvec::SmallVec;
use tokio::time::timeout;

use crate::limits::{RETAINED_EXPIRY_LOOK_MS, RETAINED_PATIENCE_MS};
use crate::membership::member_settings;
use crate::place::Place;

/// The ids of the groups begin here; those of the catalog are below.
const GROUP_ID_MIN: u64 = 1 << 63;

/// The memo of a group that says which vhost it is for.
const VHOST: u64 = 0;

/// What has to be done in the log for a publish with MQTT's retain flag.
#[derive(Debug)]
pub(crate) enum Keeping {
    /// Nothing.
    No,
    /// There is no room for it.
    Refused,
    /// This group stores it.
    Stores(Place),
    /// What it removes ends there. That needs no room, so it goes on when the disk is full.
    Ends(PartitionId, Command),
}

/// What is retained in one vhost.
#[derive(Debug)]
struct Shelf {
    vhost: Bytes,
    member: Option<MemberId>,
    /// To be accepted.
    ended: Vec<DeliveryId>,
}

/// Keeps what is retained.
#[derive(Debug)]
pub(crate) struct RetainedKeeper {
    broker: Arc<Broker>,
    meta: Meta,
    mailbox: Arc<Mailbox>,
    /// By the number of their vhost, which is also that of the member's attachment.
    shelves: Mutex<HashMap<u32, Shelf>>,
}

impl RetainedKeeper {
    pub(crate) fn new(broker: Arc<Broker>, meta: Meta) -> Arc<Self> {
        let info = ConnectionInfo { id: ConnectionId::KEEPER, protocol: Protocol::Mqtt, peer: String::new() };
        Arc::new(Self { broker, meta, mailbox: Arc::new(Mailbox::new(info)), shelves: Mutex::default() })
    }

    /// Reads what is retained, and drops what was in vhosts that are gone.
    pub(crate) async fn restore(&self) {
        let Some(log) = self.log() else { return };
        let (vhosts, last) = self.meta.catalog().numbered_vhosts();
        // From here on this node is told of all that comes.
        log.held(GroupId(0), DeliveryId(0), Some(&self.mailbox)).await;
        let mut held = Vec::new();
        for remembered in log.memos(None).await {
            let group = remembered.group;
            let number = group.0.checked_sub(GROUP_ID_MIN).and_then(|number| u32::try_from(number).ok());
            let Some(number) = number else { continue };
            let Some(vhost) = vhosts.get(&number) else {
                if number <= last {
                    log.command(Command::DeleteGroup { group, if_unused: false, if_empty: false });
                }
                continue;
            };
            let shelf = Shelf { vhost: vhost.clone(), member: remembered.member, ended: Vec::new() };
            self.shelves.lock().insert(number, shelf);
            self.broker.retained.clear(vhost);
            let mut first = DeliveryId(0);
            while let Some(last) = log.held(group, first, Some(&self.mailbox)).await.last() {
                first = DeliveryId(last.0 + 1);
                held.extend(take_deliveries(&self.mailbox, &mut self.shelves.lock()));
            }
        }
        held.extend(take_deliveries(&self.mailbox, &mut self.shelves.lock()));
        // What came meanwhile is among it.
        held.sort_unstable_by_key(|delivery| (delivery.attachment, delivery.delivery));
        held.dedup_by_key(|delivery| (delivery.attachment, delivery.delivery));
        let mut shelves = self.shelves.lock();
        held.iter().for_each(|delivery| self.told(&mut shelves, delivery));
    }

    /// Retains a message from now on, or removes what was retained for its address.
    pub(crate) fn keep(&self, vhost: &Bytes, address: &Address, message: &Arc<Message>) -> Keeping {
        // Other nodes would not hear of it.
        let ends = message.body.is_empty() && self.broker.others.is_alone();
        match if ends { self.broker.retained.remove(vhost, address) } else { None } {
            Some(None) => Keeping::No,
            Some(Some(delivery)) => self.end(vhost, delivery),
            None if self.broker.retained.set(vhost, address, message) => {
                self.place(vhost).map_or(Keeping::No, Keeping::Stores)
            }
            None => Keeping::Refused,
        }
    }

    fn end(&self, vhost: &Bytes, delivery: DeliveryId) -> Keeping {
        let Some((place, number)) = self.find(vhost) else { return Keeping::No };
        let member = self.shelves.lock().get(&number).and_then(|shelf| shelf.member);
        member.map_or(Keeping::No, |member| Keeping::Ends(place.partition, accept(place.group, member, &[delivery])))
    }

    /// The group that keeps what is retained in a vhost.
    pub(crate) fn place(&self, vhost: &Bytes) -> Option<Place> {
        let (place, number) = self.find(vhost)?;
        let mut shelves = self.shelves.lock();
        if !shelves.contains_key(&number) {
            self.open(place.group, number, vhost);
            shelves.insert(number, Shelf { vhost: vhost.clone(), member: None, ended: Vec::new() });
        }
        Some(place)
    }

    /// Waits until this node has what others have confirmed to be retained, though not for ever.
    pub(crate) async fn catch_up(&self) {
        let Some(log) = self.log().filter(|_| !self.broker.others.is_alone()) else { return };
        let catching_up = async {
            log.caught_up().await;
            // What was applied before is handed over when this is answered.
            log.held(GroupId(0), DeliveryId(0), None).await;
        };
        if timeout(Duration::from_millis(RETAINED_PATIENCE_MS), catching_up).await.is_err() {
            tracing::warn!("nobody leads the partition of what is retained; a subscriber gets what this node knows");
        }
        self.hear();
    }

    /// Works until the node is gone.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut look = tokio::time::interval(Duration::from_millis(RETAINED_EXPIRY_LOOK_MS));
        let mut was_leading = false;
        loop {
            tokio::select! {
                () = self.mailbox.notified() => self.hear(),
                () = self.mailbox.called() => {
                    // The replica goes on from the state of another one.
                    drop(self.mailbox.take_close());
                    self.restore().await;
                }
                _ = look.tick() => self.drop_expired(),
            }
            self.accept_ended(&mut was_leading).await;
        }
    }

    /// Where a vhost's group is, and the vhost's number.
    fn find(&self, vhost: &Bytes) -> Option<(Place, u32)> {
        let catalog = self.meta.catalog();
        let (partition, number) = (catalog.retained_partition()?, catalog.vhost_number(vhost)?);
        Some((Place { partition, group: group_of(number) }, number))
    }

    fn log(&self) -> Option<PartitionHandle> {
        let partition = self.meta.catalog().retained_partition()?;
        self.broker.partition(partition).cloned()
    }

    /// Makes the group of a vhost and its member, unless another node has.
    fn open(&self, group: GroupId, number: u32, vhost: &Bytes) {
        let Some(log) = self.log() else { return };
        // No node's: it stays when this one goes.
        let receiver = Receiver { node: 0, connection: ConnectionId::KEEPER, attachment: number };
        let unlimited = Settlement::Acknowledged { messages: 0 };
        let member = MemberSettings { exclusive: true, ..member_settings(receiver, unlimited, OnLoss::Pause) };
        let silent = |command| Submitted { command, message: None, answer: Answer::Silent };
        let commands = vec![
            silent(Command::CreateGroup { group, settings: Box::new(GroupSettings::default()) }),
            silent(Command::PutMemo { group, memo: VHOST, text: vhost.clone() }),
            Submitted {
                command: Command::Attach { group, member: Box::new(member) },
                message: None,
                answer: Answer::Attach { attachment: number, label: Bytes::from_static(b"retained") },
            },
        ];
        log.submit(Submission { from: Arc::clone(&self.mailbox), commands, in_flight_bytes: 0 });
    }

    /// Takes note of what the log tells of, in its order whoever comes first.
    fn hear(&self) {
        let mut shelves = self.shelves.lock();
        take_deliveries(&self.mailbox, &mut shelves).iter().for_each(|delivery| self.told(&mut shelves, delivery));
    }

    fn told(&self, shelves: &mut HashMap<u32, Shelf>, delivery: &GroupDelivery) {
        let (number, message) = (delivery.attachment, &delivery.message);
        if !shelves.contains_key(&number) {
            // Another node has made it.
            let Some(vhost) = self.meta.catalog().numbered_vhosts().0.remove(&number) else { return };
            shelves.insert(number, Shelf { vhost, member: None, ended: Vec::new() });
        }
        let Some(shelf) = shelves.get_mut(&number) else { return };
        match Address::from_notation(message.origin, &message.key) {
            Ok(address) => {
                shelf.ended.extend(self.broker.retained.told(&shelf.vhost, &address, message, delivery.delivery));
            }
            // Such a key has no address in the table either.
            Err(_) => shelf.ended.push(delivery.delivery),
        }
    }

    /// Accepts what is not retained any more, if this node leads.
    async fn accept_ended(&self, was_leading: &mut bool) {
        let mut ended: Vec<(u32, Vec<DeliveryId>)> = Vec::new();
        for (number, shelf) in self.shelves.lock().iter_mut().filter(|(_, shelf)| !shelf.ended.is_empty()) {
            ended.push((*number, std::mem::take(&mut shelf.ended)));
        }
        let Some(log) = self.log().filter(|_| !ended.is_empty() || !*was_leading) else { return };
        let is_leading = log.seats().await.leader == Some(self.broker.node());
        if !std::mem::replace(was_leading, is_leading) && is_leading {
            ended = self.left_over(&log).await;
        }
        for (number, deliveries) in ended.into_iter().filter(|_| is_leading) {
            let group = group_of(number);
            let member = self.shelves.lock().get(&number).and_then(|shelf| shelf.member);
            let member = match member {
                None => log.memos(Some(group)).await.pop().and_then(|remembered| remembered.member),
                known => known,
            };
            let Some(member) = member else { continue };
            for some in deliveries.chunks(DELIVERIES_PER_SETTLE_MAX) {
                log.command(accept(group, member, some));
            }
        }
    }

    /// What whoever led before has not accepted any more.
    async fn left_over(&self, log: &PartitionHandle) -> Vec<(u32, Vec<DeliveryId>)> {
        let shelves: Vec<(u32, Bytes)> =
            self.shelves.lock().iter().map(|(number, shelf)| (*number, shelf.vhost.clone())).collect();
        let mut left_over = Vec::new();
        for (number, vhost) in shelves {
            let (mut first, mut held) = (DeliveryId(0), Vec::new());
            loop {
                let some = log.held(group_of(number), first, None).await;
                let Some(last) = some.last() else { break };
                first = DeliveryId(last.0 + 1);
                held.extend(some);
            }
            // By now this node was told of all these.
            self.hear();
            let retained: HashSet<DeliveryId> = self.broker.retained.deliveries(&vhost);
            held.retain(|delivery| !retained.contains(delivery));
            left_over.push((number, held));
        }
        left_over
    }

    fn drop_expired(&self) {
        let expired = self.broker.retained.drop_expired(self.broker.clock.now());
        let mut shelves = self.shelves.lock();
        for (vhost, delivery) in expired {
            if let Some(shelf) = shelves.values_mut().find(|shelf| shelf.vhost == vhost) {
                shelf.ended.push(delivery);
            }
        }
    }
}

/// What came for the keeper. Members are noted.
fn take_deliveries(mailbox: &Mailbox, shelves: &mut HashMap<u32, Shelf>) -> Vec<GroupDelivery> {
    let mut deliveries = Vec::new();
    for item in mailbox.take() {
        match item {
            Item::Deliver(delivery) => deliveries.push(delivery),
            Item::Attached { attachment, result: Ok(member) } => {
                if let Some(shelf) = shelves.get_mut(&attachment) {
                    shelf.member = Some(member);
                }
            }
            _ => {}
        }
    }
    deliveries
}

/// The group of the vhost with this number.
fn group_of(number: u32) -> GroupId {
    GroupId(GROUP_ID_MIN + u64::from(number))
}

fn accept(group: GroupId, member: MemberId, deliveries: &[DeliveryId]) -> Command {
    Command::Settle { group, member, deliveries: SmallVec::from_slice(deliveries), outcome: Outcome::Accepted }
}
