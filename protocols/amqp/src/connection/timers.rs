//! Deadlines: the handshake, closes, consumers that take too long, and heartbeats both ways (AMQP 0-9-1, 4.2.7).
//!
//! A heartbeat goes out when nothing else went out for half an interval; the connection ends when nothing came in for two.

use alloc::vec::Vec;

use braid_types::{SubscriptionId, Timestamp};

use super::{Connection, Phase};
use crate::codec::write_heartbeat;

/// Intervals without a sign of life after which the client is taken for dead.
const MISSED_HEARTBEATS_MAX: u64 = 2;

impl Connection {
    pub(super) fn next_timer(&self) -> Option<Timestamp> {
        let mut next = self.deadline.into_iter().chain(self.outlet.patient_until).min();
        if self.has_heartbeats() {
            let beat = self.beat_at().min(self.dead_at());
            next = Some(next.map_or(beat, |deadline| deadline.min(beat)));
        }
        next
    }

    pub(super) fn check_timers(&mut self, now: Timestamp) {
        if self.deadline.is_some_and(|deadline| deadline <= now) {
            if self.phase == Phase::ClosingByClient {
                self.answer_close();
            } else {
                self.finish();
            }
            return;
        }
        if self.outlet.patient_until.take_if(|until| *until <= now).is_some() {
            let overdue = self.channels.values().flat_map(|channel| channel.overdue(&mut self.outlet, now));
            for subscription in overdue.collect::<Vec<_>>() {
                self.end_overdue(now, subscription);
            }
        }
        if !self.has_heartbeats() {
            return;
        }
        if self.dead_at() <= now {
            self.finish();
        } else if self.beat_at() <= now {
            write_heartbeat(self.outlet.transmit.buffer());
            self.last_sent = now;
        }
    }

    /// A consumer has held a delivery for too long.
    pub(super) fn end_overdue(&mut self, now: Timestamp, subscription: SubscriptionId) {
        if let Some(&number) = self.outlet.subscriptions.get(&subscription)
            && let Some(channel) = self.channels.get_mut(&number)
            && let Err(exception) = channel.end_overdue(&mut self.outlet, subscription)
        {
            self.raise(now, number, &exception);
        }
    }

    fn has_heartbeats(&self) -> bool {
        self.heartbeat_ms > 0 && matches!(self.phase, Phase::Open | Phase::OpeningVhost | Phase::Running)
    }

    fn beat_at(&self) -> Timestamp {
        self.last_sent.plus_ms(self.heartbeat_ms / 2)
    }

    fn dead_at(&self) -> Timestamp {
        self.last_received.plus_ms(self.heartbeat_ms * MISSED_HEARTBEATS_MAX)
    }
}
