//! The end of a channel: what it held goes back, its consumers end.

use braid_types::{Outcome, Request, UnackedOnEnd};

use super::{Channel, Phase};
use crate::connection::{Answer, Outlet};
use crate::method::{Method, channel};

impl Channel {
    /// Ends all that the channel has with the broker. Unacked deliveries are Modified, as a channel's death counts as a
    /// failed try; those that were not sent yet are Released.
    ///
    /// With `answer`, the broker says when that is done; false if there is nothing to wait for.
    pub(crate) fn end(&mut self, outlet: &mut Outlet, answer: Option<&Answer>) -> bool {
        self.flush_confirms(outlet);
        self.forget_transaction(outlet);
        let assembly = core::mem::take(&mut self.assembly);
        outlet.unfinished_bytes -= assembly.publishing.body.size_bytes();
        self.held = None;
        self.confirms = None;
        self.tags.clear();
        self.reply_name = None;
        self.release_waiting(outlet);
        let mut consumers = core::mem::take(&mut self.consumers);
        consumers.retain(|subscription, consumer| {
            outlet.subscriptions.remove(subscription);
            !consumer.is_cancelling()
        });
        // What was settled before must be gone for good (promise P7).
        let must_wait = core::mem::take(&mut self.has_unsynced) || self.syncs > 0 || !consumers.is_empty();
        let ticket =
            answer.filter(|_| must_wait).and_then(|answer| self.call(outlet, channel::Close::ID, answer.clone()).ok());
        let mut unacked = core::mem::take(&mut self.unacked);
        let holds_all = |only: &_| consumers.len() == 1 && unacked.iter().all(|held| held.subscription == Some(*only));
        if let Some(subscription) = consumers.keys().next().copied().filter(holds_all) {
            outlet.request(Request::Unsubscribe {
                ticket,
                subscription,
                unacked: UnackedOnEnd::Settle(Outcome::Modified),
            });
            return ticket.is_some();
        }
        // All consumers stop before anything goes back: otherwise one of them would be handed what another held.
        for subscription in consumers.into_keys() {
            outlet.request(Request::Unsubscribe { ticket: None, subscription, unacked: UnackedOnEnd::Keep });
        }
        unacked.take_all(|_, held| outlet.settle(held.key, Outcome::Modified));
        ticket.inspect(|ticket| outlet.request(Request::Sync { ticket: *ticket })).is_some()
    }

    /// Gives back what waits for the channel's prefetch: it was never sent.
    pub(crate) fn release_waiting(&mut self, outlet: &mut Outlet) {
        for delivery in self.waiting.drain(..) {
            outlet.settle(delivery.key, Outcome::Released);
        }
    }

    pub(crate) const fn set_phase(&mut self, phase: Phase) {
        self.phase = phase;
    }
}
