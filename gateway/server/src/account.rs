//! What became of messages that no group keeps: each connection's endpoint has its tally, the node has the sum.

use braid_broker::{ConnectionInfo, Counters};
use braid_types::{Endpoint, Tally};

/// The tally of a connection, as far as the node has counted it.
#[derive(Debug, Default)]
pub(crate) struct Account {
    counted: Tally,
}

impl Account {
    /// Adds what is new at the endpoint to the node's counters.
    pub(crate) fn count(&mut self, endpoint: &mut impl Endpoint, counters: &Counters, info: &ConnectionInfo) {
        if let Some(activity) = endpoint.take_activity() {
            let happened = counters.activity.iter().zip(activity.0).filter(|(_, times)| *times > 0);
            happened.for_each(|(counter, times)| counter.add(times.into()));
        }
        let now = endpoint.tally();
        if now == self.counted {
            return;
        }
        let before = std::mem::replace(&mut self.counted, now);
        counters.messages_taken_total.add(now.written - before.written);
        counters.messages_waiting.add(now.waiting.saturating_sub(before.waiting));
        counters.messages_waiting.subtract(before.waiting.saturating_sub(now.waiting));
        if now == (Tally { written: now.written, waiting: now.waiting, ..before }) {
            return;
        }
        counters.messages_dropped_slow_total.add(now.slow - before.slow);
        counters.messages_dropped_expired_total.add(now.expired - before.expired);
        counters.messages_dropped_too_large_total.add(now.too_large - before.too_large);
        counters.messages_dropped_unconvertible_total.add(now.unconvertible - before.unconvertible);
        counters.messages_dropped_deserted_total.add(now.deserted - before.deserted);
        counters.messages_published_total.add(now.refused - before.refused);
        counters.messages_refused_total.add(now.refused - before.refused);
        if before.slow == 0 && now.slow > 0 {
            tracing::warn!(
                connection = info.id.0,
                peer = %info.peer,
                "a client acknowledges too slowly: messages for it are dropped, and counted in messages_dropped_slow_total"
            );
        }
    }
}
