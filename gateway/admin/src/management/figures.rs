//! Lengths, counts and rates under RabbitMQ's names.

use braid_broker::{Figures, GroupListing};

use serde_json::{Value, json};

use crate::vitals::per_s;

/// Adds how many messages these groups hold together.
pub(super) fn add_lengths<'a>(document: &mut Value, listings: impl IntoIterator<Item = &'a GroupListing>) {
    let add = |(ready, delayed, unacked), one: &GroupListing| {
        (ready + one.ready, delayed + one.delayed, unacked + one.unacked)
    };
    let (ready, delayed, unacked) = listings.into_iter().fold((0, 0, 0), add);
    document["messages"] = (ready + delayed + unacked).into();
    document["messages_ready"] = ready.into();
    document["messages_unacknowledged"] = unacked.into();
}

/// Adds a count, and its rate from what came `lately`.
pub(super) fn add_count(document: &mut Value, name: &str, total: u64, lately: u64) {
    document[name] = total.into();
    document[format!("{name}_details")] = json!({ "rate": per_s(lately) });
}

/// The `message_stats` of a queue.
pub(super) fn message_stats(Figures { total, lately, .. }: Figures) -> Value {
    let mut document = json!({});
    add_count(&mut document, "publish", total.published, lately.published);
    add_count(&mut document, "deliver_get", total.delivered, lately.delivered);
    add_count(&mut document, "redeliver", total.redelivered, lately.redelivered);
    add_count(&mut document, "ack", total.accepted, lately.accepted);
    document
}
