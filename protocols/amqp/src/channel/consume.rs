//! Consumers: making them, ending them, and hearing that the broker ended them.

use alloc::{boxed::Box, collections::BTreeSet, format, string::String, vec::Vec};

use braid_types::{
    ConsumerReport, HeaderValue, Headers, Outcome, Request, RetainedDelivery, Settlement, Source, Subscribe,
    SubscriptionId, Timestamp, UnackedOnEnd,
};
use bytes::Bytes;

use super::{Channel, direct_reply::is_direct};
use crate::{
    Exception, ReplyCode,
    connection::{Answer, Outlet},
    limits::{CONSUMERS_PER_CHANNEL_MAX, UNLIMITED_PREFETCH_MESSAGES},
    method::{Method, basic},
};

/// The arguments of a consumer.
const PRIORITY: &str = "x-priority";
const TIMEOUT: &str = "x-consumer-timeout";

/// How far a consumer has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Consuming,
    /// The client cancelled it; what is unacked stays with the channel.
    Cancelling,
    /// Its queue is gone, and the client does not know yet.
    Ended,
}

/// A consumer of a channel.
#[derive(Debug)]
pub(crate) struct Consumer {
    pub(super) tag: Bytes,
    pub(super) no_ack: bool,
    prefetch: u16,
    stage: Stage,
    /// It gets direct replies.
    gets_replies: bool,
    queue: Bytes,
    exclusive: bool,
    priority: i32,
    /// How long it may hold a delivery, if it has said so itself (`x-consumer-timeout`).
    pub(super) timeout_ms: Option<u64>,
}

impl Consumer {
    pub(super) fn report(&self, subscription: SubscriptionId) -> ConsumerReport {
        let priority = (self.priority != 0).then(|| (PRIORITY, self.priority.into()));
        let timeout = self.timeout_ms.map(|timeout_ms| (TIMEOUT, timeout_ms.cast_signed()));
        let arguments =
            priority.into_iter().chain(timeout).map(|(name, value)| (name.into(), HeaderValue::Integer(value)));
        ConsumerReport {
            subscription,
            tag: self.tag.clone(),
            group: self.queue.clone(),
            no_ack: self.no_ack,
            exclusive: self.exclusive,
            prefetch: self.prefetch,
            arguments: arguments.collect(),
        }
    }

    /// Whether its window is anything to the broker.
    pub(super) fn is_limited(&self) -> bool {
        !self.no_ack && !self.is_cancelling()
    }

    pub(super) fn is_cancelling(&self) -> bool {
        self.stage == Stage::Cancelling
    }

    /// The window to ask for: no more than the channel may have open, so that what waits here is bounded.
    pub(super) fn window(&self, channel_prefetch: u16) -> u32 {
        match (self.prefetch, channel_prefetch) {
            (0, 0) => UNLIMITED_PREFETCH_MESSAGES,
            (0, limit) | (limit, 0) => limit.into(),
            (own, all) => own.min(all).into(),
        }
    }
}

impl Channel {
    pub(super) fn consume(&mut self, outlet: &mut Outlet, consume: basic::Consume) -> Result<(), Exception> {
        let queue = self.queue_or_last(consume.queue.clone())?;
        if self.tags.contains_key(&consume.consumer_tag) {
            let tag = String::from_utf8_lossy(&consume.consumer_tag);
            return Err(Exception::new(ReplyCode::NotAllowed, format!("attempt to reuse consumer tag '{tag}'")));
        }
        if self.consumers.len() >= CONSUMERS_PER_CHANNEL_MAX {
            let text = format!("reached maximum ({CONSUMERS_PER_CHANNEL_MAX}) of consumers per channel");
            return Err(Exception::new(ReplyCode::NotAllowed, text));
        }
        let gets_replies = is_direct(&consume.queue);
        let name = if gets_replies { self.reply_consumer(outlet, &consume)? } else { queue };
        let priority = integer(&consume.arguments, PRIORITY).unwrap_or(0);
        let priority = i32::try_from(priority).unwrap_or(if priority < 0 { i32::MIN } else { i32::MAX });
        let timeout_ms =
            integer(&consume.arguments, TIMEOUT).filter(|timeout_ms| *timeout_ms > 0).map(i64::cast_unsigned);
        let subscription = outlet.next_subscription(self.number);
        let tag = if consume.consumer_tag.is_empty() { outlet.next_consumer_tag() } else { consume.consumer_tag };
        let answer = Answer::Consuming { subscription, tag: tag.clone(), no_wait: consume.no_wait };
        let ticket = self.call(outlet, basic::Consume::ID, answer)?;
        let (no_ack, prefetch) = (consume.no_ack, self.consumer_prefetch);
        let consumer = Consumer {
            tag: tag.clone(),
            no_ack,
            prefetch,
            stage: Stage::Consuming,
            gets_replies,
            queue: Bytes::copy_from_slice(&name),
            exclusive: consume.exclusive,
            priority,
            timeout_ms,
        };
        let settlement = if no_ack {
            Settlement::HandOff
        } else {
            Settlement::Acknowledged { messages: consumer.window(self.channel_prefetch) }
        };
        self.tags.insert(tag.clone(), subscription);
        self.consumers.insert(subscription, consumer);
        outlet.request(Request::Subscribe(Box::new(Subscribe {
            ticket,
            subscription,
            source: Source::Group { name },
            settlement,
            qos: 1,
            exclusive: consume.exclusive,
            priority,
            no_local: consume.no_local,
            retained: RetainedDelivery::Skip,
            on_loss: Outcome::Modified,
            label: tag,
            arguments: consume.arguments,
        })));
        Ok(())
    }

    /// The broker's good answer to a subscribe. The client hears of it even if it has cancelled the consumer meanwhile.
    pub(crate) fn consuming(&self, outlet: &mut Outlet, tag: Bytes, no_wait: bool) {
        if !no_wait {
            outlet.send(self.number, &basic::ConsumeOk { consumer_tag: tag });
        }
    }

    pub(super) fn cancel(&mut self, outlet: &mut Outlet, cancel: &basic::Cancel) -> Result<(), Exception> {
        let Some(subscription) = self.tags.remove(&cancel.consumer_tag) else {
            // Known to nobody, or ended by the broker a moment ago: not an error (1.8.3.5).
            if !cancel.no_wait {
                outlet.send(self.number, &basic::CancelOk { consumer_tag: cancel.consumer_tag.clone() });
            }
            return Ok(());
        };
        self.release_waiting_of(outlet, subscription);
        let ticket = if cancel.no_wait {
            self.forget_consumer(outlet, subscription);
            None
        } else {
            if let Some(consumer) = self.consumers.get_mut(&subscription) {
                consumer.stage = Stage::Cancelling;
            }
            let answer = Answer::Cancelled { subscription, tag: cancel.consumer_tag.clone() };
            Some(self.call(outlet, basic::Cancel::ID, answer)?)
        };
        outlet.request(Request::Unsubscribe { ticket, subscription, unacked: UnackedOnEnd::Keep });
        Ok(())
    }

    /// The broker has ended a consumer that the client cancelled.
    pub(crate) fn cancelled(&mut self, outlet: &mut Outlet, subscription: SubscriptionId, tag: Bytes) {
        self.forget_consumer(outlet, subscription);
        outlet.send(self.number, &basic::CancelOk { consumer_tag: tag });
    }

    /// The broker has ended a consumer by itself: its queue was deleted. Clients that can hear of it do.
    pub(crate) fn consumer_ended(&mut self, outlet: &mut Outlet, subscription: SubscriptionId) {
        self.release_waiting_of(outlet, subscription);
        let Some(consumer) = self.consumers.get_mut(&subscription) else { return };
        if consumer.is_cancelling() {
            return;
        }
        if self.deletes > 0 {
            // The client waits for `queue.delete-ok`, and expects no other method before it.
            consumer.stage = Stage::Ended;
            return;
        }
        if outlet.peer.cancel_notify {
            outlet.send(self.number, &basic::Cancel { consumer_tag: consumer.tag.clone(), no_wait: true });
        }
        self.forget_consumer(outlet, subscription);
    }

    /// The consumers that have held a delivery for longer than they said they would. Notes when to look again for the others.
    pub(crate) fn overdue(&self, outlet: &mut Outlet, now: Timestamp) -> BTreeSet<SubscriptionId> {
        let mut overdue = BTreeSet::new();
        for delivery in self.unacked.iter() {
            let timeout_ms =
                delivery.subscription.and_then(|subscription| self.consumers.get(&subscription)?.timeout_ms);
            match timeout_ms.map(|timeout_ms| delivery.sent_at.plus_ms(timeout_ms)) {
                Some(until) if until <= now => overdue.extend(delivery.subscription),
                Some(until) => outlet.look_at_consumers(until),
                None => {}
            }
        }
        overdue
    }

    /// Cancels a consumer that has held a delivery for too long. What it holds goes back and does not count as failed; late
    /// acknowledgements change nothing. A client that cannot be told loses its channel, as in RabbitMQ.
    pub(crate) fn end_overdue(&mut self, outlet: &mut Outlet, subscription: SubscriptionId) -> Result<(), Exception> {
        if self.consumers.get(&subscription).is_none_or(|consumer| consumer.stage != Stage::Consuming) {
            return Ok(());
        }
        self.consumer_ended(outlet, subscription);
        let unacked = UnackedOnEnd::Settle(Outcome::Released);
        outlet.request(Request::Unsubscribe { ticket: None, subscription, unacked });
        if outlet.peer.cancel_notify {
            return Ok(());
        }
        let text = format!("delivery acknowledgement on channel {} timed out", self.number);
        Err(Exception::new(ReplyCode::PreconditionFailed, text))
    }

    /// Tells the client of consumers that ended while it waited for another answer.
    pub(super) fn tell_ended(&mut self, outlet: &mut Outlet) {
        let ended = self.consumers.iter().filter(|(_, consumer)| consumer.stage == Stage::Ended);
        let ended: Vec<SubscriptionId> = ended.map(|(subscription, _)| *subscription).collect();
        for subscription in ended {
            self.consumer_ended(outlet, subscription);
        }
    }

    /// Takes a consumer out of all tables.
    pub(crate) fn forget_consumer(&mut self, outlet: &mut Outlet, subscription: SubscriptionId) {
        outlet.subscriptions.remove(&subscription);
        let Some(consumer) = self.consumers.remove(&subscription) else { return };
        if self.tags.get(&consumer.tag) == Some(&subscription) {
            self.tags.remove(&consumer.tag);
        }
        if consumer.gets_replies {
            self.reply_name = None;
        }
    }

    fn release_waiting_of(&mut self, outlet: &mut Outlet, subscription: SubscriptionId) {
        self.waiting.retain(|delivery| {
            let stays = delivery.subscription != subscription;
            if !stays {
                outlet.settle(delivery.key, Outcome::Released);
            }
            stays
        });
    }
}

/// An argument that is an integer. The broker refuses the consumer if it is something else.
fn integer(arguments: &Headers, name: &str) -> Option<i64> {
    let (_, HeaderValue::Integer(number)) = arguments.iter().find(|(given, _)| given == name)? else { return None };
    Some(*number)
}
