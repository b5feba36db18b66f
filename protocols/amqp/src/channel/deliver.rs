//! Deliveries to consumers, and the channel's own prefetch.
//!
//! `basic.qos` with `global` limits what the consumers of a channel have open together. The broker knows windows of
//! consumers only; so each of them is asked for no more than the channel's limit, and what comes beyond it waits here, in
//! order, until acks make room.

use braid_types::{Act, Delivery, Outcome, Timestamp};

use super::{Channel, unacked::UnackedDelivery};
use crate::{
    connection::Outlet,
    content::{Envelope, Outgoing},
};

impl Channel {
    /// A message for one of the consumers.
    pub(crate) fn deliver(&mut self, outlet: &mut Outlet, now: Timestamp, delivery: Delivery) {
        let Some(consumer) = self.consumers.get(&delivery.subscription) else {
            outlet.give_back(delivery.key);
            return;
        };
        if !consumer.no_ack && self.is_full() {
            if consumer.is_cancelling() {
                outlet.give_back(delivery.key);
            } else {
                self.waiting.push_back(delivery);
            }
            return;
        }
        self.send_delivery(outlet, now, &delivery);
    }

    /// Sends what waits, as far as the channel's prefetch allows.
    pub(super) fn send_waiting(&mut self, outlet: &mut Outlet, now: Timestamp) {
        while !self.waiting.is_empty() && !self.is_full() {
            if let Some(delivery) = self.waiting.pop_front() {
                self.send_delivery(outlet, now, &delivery);
            }
        }
    }

    fn is_full(&self) -> bool {
        let uncommitted = || self.transaction.as_ref().map_or(0, |transaction| transaction.open_of_consumers());
        self.channel_prefetch > 0
            && self.unacked.open_of_consumers() + uncommitted() >= usize::from(self.channel_prefetch)
    }

    fn send_delivery(&mut self, outlet: &mut Outlet, now: Timestamp, delivery: &Delivery) {
        let Some(consumer) = self.consumers.get(&delivery.subscription) else {
            outlet.give_back(delivery.key);
            return;
        };
        let frame_bytes_max = outlet.frame_bytes_max;
        let outgoing = Outgoing::of_delivery(delivery, now, &mut outlet.scratch).ok();
        let Some(outgoing) = outgoing.filter(|outgoing| outgoing.fits(frame_bytes_max)) else {
            outlet.reject_unconvertible(delivery.key);
            return;
        };
        outlet.tally.written += u64::from(delivery.key.is_none());
        outlet.activity.count(if consumer.no_ack { Act::DeliveredAutoAck } else { Act::DeliveredManualAck }, 1);
        outlet.activity.count(Act::Redelivered, delivery.redelivered.into());
        self.last_delivery_tag += 1;
        let envelope = Envelope::Deliver { consumer_tag: &consumer.tag, delivery_tag: self.last_delivery_tag };
        outgoing.write(&envelope, self.number, outlet.frame_bytes_max, &mut outlet.transmit);
        if consumer.no_ack {
            outlet.settle(delivery.key, Outcome::Accepted);
        } else {
            let entry = UnackedDelivery { key: delivery.key, subscription: Some(delivery.subscription), sent_at: now };
            if let Some(timeout_ms) = consumer.timeout_ms {
                outlet.look_at_consumers(now.plus_ms(timeout_ms));
            }
            self.unacked.push(self.last_delivery_tag, entry);
        }
    }
}
