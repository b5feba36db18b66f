//! Publishes again what died in groups, and tells the group when it is safe elsewhere.
//!
//! At most once: the letter ends as soon as it was handed to its targets, or when there are none. At least once: when all
//! of them have confirmed it; one that is refused, or matches nothing, is tried again. Either way it waits in its group
//! until then, so nothing is lost on the way, and the number of letters under way is bounded by the partitions.
//!
//! A message whose time has come at a delaying exchange is a letter too: it is routed from that exchange on, as it was.
//!
//! Invariant: a letter is never put into a group that it died in before, in a circle that nobody rejected it in.

use std::sync::Arc;
use std::time::Duration;

use braid_broker::{Answer, Broker, DeadLetter};
use braid_catalog::{DELAY_HEADER, DeadLetterStrategy, DeadLetterTarget, GroupKind, GroupRow, delay_ms};
use braid_machine::{Command, PublishIdentity, Refused, Reply};
use braid_types::{Address, Death, GroupId, HeaderValue, Message, Overflow, Protocol, Refusal, RefusalKind, Timestamp};
use bytes::{Bytes, BytesMut};
use hashbrown::HashSet;
use smallvec::smallvec;
use tokio::sync::{mpsc, oneshot};

use crate::conversion;
use crate::groups::Groups;
use crate::limits::{DEAD_LETTER_CONFIRM_TIMEOUT_MS, DEAD_LETTER_RETRY_MS};
use crate::names::show;
use crate::node_publisher::NodePublisher;
use crate::routes::{InPartition, Routes};

/// Publishes dead letters.
pub(crate) struct Letters {
    broker: Arc<Broker>,
    groups: Arc<Groups>,
    publisher: Arc<NodePublisher>,
    /// Unbounded as a channel, bounded by what partitions let set out at a time.
    sender: mpsc::UnboundedSender<Box<DeadLetter>>,
}

impl Letters {
    /// Starts a task that publishes what comes, in order, until the node stops.
    pub(crate) fn start(broker: Arc<Broker>, groups: Arc<Groups>, publisher: Arc<NodePublisher>) -> Arc<Self> {
        let (sender, inbox) = mpsc::unbounded_channel();
        let letters = Arc::new(Self { broker, groups, publisher, sender });
        tokio::spawn(Arc::clone(&letters).run(inbox));
        letters
    }

    /// A message died.
    pub(crate) fn send(&self, letter: Box<DeadLetter>) {
        if self.sender.send(letter).is_err() {
            tracing::debug!("the node has stopped");
        }
    }

    async fn run(self: Arc<Self>, mut inbox: mpsc::UnboundedReceiver<Box<DeadLetter>>) {
        // Groups whose letters wait for a target, so that their owner is told once, not with every letter and try.
        let mut stuck: HashSet<GroupId> = HashSet::new();
        while let Some(letter) = inbox.recv().await {
            match self.publish(&letter) {
                Sent::Done => {
                    stuck.remove(&letter.group);
                    self.end(&letter);
                }
                Sent::Waits(waiting) => {
                    stuck.remove(&letter.group);
                    let letters = Arc::clone(&self);
                    tokio::spawn(async move { letters.confirm(letter, waiting).await });
                }
                Sent::Due(due, waiting) => {
                    let letters = Arc::clone(&self);
                    tokio::spawn(async move { letters.see_through(&letter, *due, waiting).await });
                }
                Sent::Nowhere(why) => {
                    if stuck.insert(letter.group) {
                        tracing::warn!(%why, group = ?letter.group, "dead letters have nowhere to go; they wait in their group");
                    }
                    let letters = Arc::clone(&self);
                    tokio::spawn(async move { letters.send_later(letter).await });
                }
            }
        }
    }

    /// Routes a letter and hands it to its targets.
    fn publish(&self, letter: &DeadLetter) -> Sent {
        let Some(row) = self.groups.catalog().group_by_id(letter.group).cloned() else { return Sent::Done };
        if let GroupKind::Postponed { exchange } = &row.kind {
            return self.publish_postponed(&row.vhost, exchange, letter);
        }
        let Some(target) = &row.options.dead_letters else { return Sent::Done };
        let is_kept = target.strategy == DeadLetterStrategy::AtLeastOnce;
        let (dead, routes) = match self.route(&row, letter, target) {
            Ok(routed) => routed,
            Err(why) if is_kept => return Sent::Nowhere(why),
            Err(why) => {
                self.broker.counters.messages_dead_lettered_total.add(1);
                self.broker.counters.messages_unroutable_total.add(1);
                tracing::warn!(%why, group = %show(&row.name), "a dead letter has nowhere to go; it is dropped");
                return Sent::Done;
            }
        };
        let groups = self.without_circles(&dead, &routes.stored_in(dead.message.publisher));
        if !groups.is_empty() || routes.has_direct() {
            self.broker.counters.messages_dead_lettered_total.add(1);
        }
        let mut waiting = Vec::new();
        self.publisher.hand_out(&routes, &groups, &Arc::new(dead.message), None, || {
            if is_kept { await_in(&mut waiting) } else { Answer::Silent }
        });
        // Without a group, all that matched was reached directly, or was a circle: to wait would change neither.
        if waiting.is_empty() { Sent::Done } else { Sent::Waits(waiting) }
    }

    /// Routes a message whose time has come. Its targets know it by its place in the log, so that they store it once however often
    /// it is tried.
    fn publish_postponed(&self, vhost: &Bytes, exchange: &Bytes, letter: &DeadLetter) -> Sent {
        let message = Arc::new(after_waiting(&letter.message, self.broker.clock.now()));
        let routes = self.publisher.find(vhost, &message, Some(exchange)).unwrap_or_default();
        self.broker.counters.messages_unroutable_total.add(routes.is_empty().into());
        let token = format!("delayed {} {} {}", letter.group.0, letter.id.index.0, letter.id.position).into();
        let (identity, mut waiting) = (PublishIdentity::Token { token }, Vec::new());
        let groups = routes.stored_in(message.publisher).to_vec();
        self.publisher.hand_out(&routes, &groups, &message, Some(&identity), || await_in(&mut waiting));
        Sent::Due(Box::new(Due { message, identity, routes, groups }), waiting)
    }

    /// Waits until all targets have a message that is due. Only those that did not take it are asked again, each by itself.
    async fn see_through(&self, letter: &DeadLetter, mut due: Due, mut waiting: Vec<oneshot::Receiver<Reply>>) {
        loop {
            let mut owed: Vec<InPartition> = Vec::new();
            for ((_, groups), reply) in due.groups.iter().zip(waiting.drain(..)) {
                let reply = tokio::time::timeout(Duration::from_millis(DEAD_LETTER_CONFIRM_TIMEOUT_MS), reply).await;
                let is_full = match reply {
                    Ok(Ok(Reply::Enqueued { groups: 1.. })) => continue,
                    other => matches!(other, Ok(Ok(Reply::Refused(Refused::LimitReached)))),
                };
                let catalog = self.groups.catalog();
                let rows = groups.iter().filter_map(|group| catalog.group_by_id(*group));
                // Such a group has made a dead letter of what it refused.
                let rows =
                    rows.filter(|row| !is_full || row.options.settings.overflow != Overflow::RejectPublishDeadLetter);
                owed.extend(rows.map(|row| (row.partition, smallvec![row.id])));
            }
            if owed.is_empty() || self.groups.catalog().group_by_id(letter.group).is_none() {
                return self.end(letter);
            }
            tokio::time::sleep(Duration::from_millis(DEAD_LETTER_RETRY_MS)).await;
            due.groups = owed;
            self.publisher
                .store(&due.routes, &due.groups, &due.message, Some(&due.identity), || await_in(&mut waiting));
        }
    }

    /// Where a letter goes; something matches.
    fn route(
        &self,
        row: &GroupRow,
        letter: &DeadLetter,
        target: &DeadLetterTarget,
    ) -> Result<(braid_types::Republication, Routes), Refusal> {
        let dead = address(row, letter, target, self.broker.clock.now().0 / 1_000)?;
        let routes = self.publisher.find(&row.vhost, &dead.message, None)?;
        if routes.is_empty() {
            let exchange = show(&dead.message.exchange);
            let text = format!("nothing matches key '{}' in exchange '{exchange}'", show(&dead.message.key));
            return Err(Refusal::new(RefusalKind::NotFound, text));
        }
        Ok((dead, routes))
    }

    /// Waits until all targets have the letter, and begins again where one does not.
    async fn confirm(&self, letter: Box<DeadLetter>, waiting: Vec<oneshot::Receiver<Reply>>) {
        let all = async {
            let mut is_safe = true;
            for reply in waiting {
                is_safe &= matches!(reply.await, Ok(Reply::Enqueued { groups: 1.. }));
            }
            is_safe
        };
        let timeout = Duration::from_millis(DEAD_LETTER_CONFIRM_TIMEOUT_MS);
        if tokio::time::timeout(timeout, all).await.unwrap_or(false) {
            return self.end(&letter);
        }
        self.send_later(letter).await;
    }

    /// Tries a letter again after a pause.
    async fn send_later(&self, letter: Box<DeadLetter>) {
        tokio::time::sleep(Duration::from_millis(DEAD_LETTER_RETRY_MS)).await;
        self.send(letter);
    }

    /// The group need not keep the letter any more.
    fn end(&self, letter: &DeadLetter) {
        let Some(row) = self.groups.catalog().group_by_id(letter.group).cloned() else { return };
        if let Some(partition) = self.broker.partition(row.partition) {
            partition.command(Command::EndDeadLetters { group: letter.group, messages: smallvec![letter.id] });
        }
    }

    /// The groups that the letter does not come back to in a circle.
    fn without_circles(&self, dead: &braid_types::Republication, groups: &[InPartition]) -> Vec<InPartition> {
        let catalog = self.groups.catalog();
        let mut kept = Vec::with_capacity(groups.len());
        for (partition, groups) in groups {
            let mut groups = groups.clone();
            groups.retain(|group| {
                let name = catalog.group_by_id(*group).map(|row| row.name.clone());
                let is_circle = name.as_ref().is_some_and(|name| dead.is_cycle(name));
                if is_circle {
                    self.broker.counters.messages_dead_letter_cycles_total.add(1);
                    tracing::warn!(group = %show(&name.unwrap_or_default()), "a dead letter ran in a circle; it is dropped");
                }
                !is_circle
            });
            if !groups.is_empty() {
                kept.push((*partition, groups));
            }
        }
        kept
    }
}

/// What became of a letter.
enum Sent {
    /// Nothing is waited for.
    Done,
    /// It is safe when all of these have it.
    Waits(Vec<oneshot::Receiver<Reply>>),
    /// The same for a postponed message.
    Due(Box<Due>, Vec<oneshot::Receiver<Reply>>),
    /// It must not be lost, and nobody would take it.
    Nowhere(Refusal),
}

/// A postponed message on its way.
struct Due {
    message: Arc<Message>,
    identity: PublishIdentity,
    routes: Routes,
    /// Those that were asked last.
    groups: Vec<InPartition>,
}

/// An answer whose reply comes to `waiting`.
fn await_in(waiting: &mut Vec<oneshot::Receiver<Reply>>) -> Answer {
    let (answer, reply) = oneshot::channel();
    waiting.push(reply);
    Answer::Once(answer)
}

/// A postponed message as it goes on: its time to live begins now, and its `x-delay` is negative, as RabbitMQ's plugin has it.
fn after_waiting(message: &Message, now: Timestamp) -> Message {
    let expires_at = message.expires_at.map(|time| now.plus_ms(time.since_ms(message.received_at)));
    let mut going = Message { expires_at, received_at: now, ..message.clone() };
    let mut header = BytesMut::new();
    if message.origin == Protocol::Amqp
        && let Some(delay_ms) = delay_ms(&conversion::neutral(message).headers)
        && braid_amqp::properties::with_number(
            &message.header,
            DELAY_HEADER.as_bytes(),
            -delay_ms.cast_signed(),
            &mut header,
        )
        .is_ok()
    {
        going.header = header.freeze();
    }
    going
}

/// The message as it is published again.
fn address(
    row: &GroupRow,
    letter: &DeadLetter,
    target: &DeadLetterTarget,
    time_s: u64,
) -> Result<braid_types::Republication, Refusal> {
    let message = &letter.message;
    // A key of the default exchange is a group's name, in any protocol.
    let is_by_name = message.exchange.is_empty();
    let own_key = if is_by_name {
        Some(message.key.clone())
    } else {
        let address = Address::from_notation(message.origin, &message.key);
        address.and_then(|address| address.to_notation(Protocol::Amqp)).ok()
    };
    let death = Death {
        reason: letter.reason.name(),
        queue: row.name.clone(),
        time_s,
        exchange: message.exchange.clone(),
        routing_keys: own_key.clone().into_iter().chain(copy_keys(message)).collect(),
    };
    let mut dead = conversion::dead_letter(message, &death);
    let exchange = target.exchange.clone();
    let key = match &target.routing_key {
        Some(key) if exchange.is_empty() => key.clone(),
        Some(key) => in_notation_of(message, key)?,
        None if exchange.is_empty() => own_key.unwrap_or_else(|| message.key.clone()),
        None if is_by_name => in_notation_of(message, &message.key)?,
        None => message.key.clone(),
    };
    dead.message = Message { exchange, key, ..dead.message };
    Ok(dead)
}

fn in_notation_of(message: &Message, key: &Bytes) -> Result<Bytes, Refusal> {
    if message.origin == Protocol::Amqp {
        return Ok(key.clone());
    }
    Address::from_notation(Protocol::Amqp, key).and_then(|address| address.to_notation(message.origin)).map_err(
        |error| {
            let text = format!("the dead-letter routing key '{}' has no such notation: {error}", show(key));
            Refusal::new(RefusalKind::NotAllowed, text)
        },
    )
}

/// The keys in the header `CC`.
fn copy_keys(message: &Message) -> Vec<Bytes> {
    let header = conversion::neutral(message).headers.into_iter().find(|(name, _)| name == "CC");
    let Some((_, HeaderValue::List(keys))) = header else { return Vec::new() };
    keys.into_iter().filter_map(|key| if let HeaderValue::Text(key) = key { Some(key) } else { None }).collect()
}
