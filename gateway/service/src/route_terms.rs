//! A message in the terms in which the catalog routes it, and the catalog's "no" in those of clients.

use braid_catalog::{HASH_PROPERTIES, RouteError, refusals};
use braid_types::{
    Address, HeaderValue, Headers, Message, PartitionId, PartitionKind, Properties, Protocol, Refusal, RefusalKind,
};
use bytes::Bytes;

use crate::conversion;

/// What exchanges may look at: the headers, and the properties that `hash-property` can name.
pub(crate) fn routed_headers(message: &Message) -> Headers {
    let Properties { mut headers, message_id, correlation, timestamp_s, .. } = conversion::neutral(message);
    let timestamp = timestamp_s.map(|seconds| HeaderValue::Integer(seconds.cast_signed()));
    let values = [message_id.map(HeaderValue::Text), correlation.map(HeaderValue::Text), timestamp];
    headers
        .extend(HASH_PROPERTIES.into_iter().zip(values).filter_map(|((_, name), value)| Some((name.into(), value?))));
    headers
}

/// `$queue/NAME`: the address by which MQTT and NATS clients publish to a group (the form in which they see an AMQP
/// `reply-to`).
pub(crate) fn named_group(message: &Message, address: &Address) -> Option<Bytes> {
    if message.origin == Protocol::Amqp || message.exchange.is_empty() {
        return None;
    }
    let mut levels = address.levels();
    levels.next().filter(|first| *first == b"$queue")?;
    let separator = if message.origin == Protocol::Nats { b"." } else { b"/" };
    let name = levels.collect::<Vec<&[u8]>>().join(&separator[..]);
    (!name.is_empty()).then(|| Bytes::from(name))
}

pub(crate) fn amqp_key(message: &Message, address: Option<&Address>) -> Bytes {
    // With an empty exchange (`$queue/NAME`) the key is a group's name, byte for byte.
    if message.origin == Protocol::Amqp || message.exchange.is_empty() {
        return message.key.clone();
    }
    // A key that AMQP cannot hold still matches patterns by its address; only literal bindings by key never do.
    address.and_then(|address| address.to_notation(Protocol::Amqp).ok()).unwrap_or_default()
}

pub(crate) fn refusal(error: RouteError, exchange: &[u8], vhost: &[u8]) -> Refusal {
    match error {
        RouteError::NoVhost => refusals::no_vhost(vhost),
        RouteError::NoExchange => refusals::no_exchange(exchange, vhost),
        RouteError::NowhereToWait => {
            Refusal::new(RefusalKind::NotFound, "the queue of a delaying exchange is gone: declare the exchange again")
        }
        RouteError::Internal => refusals::internal_exchange(exchange, vhost),
    }
}

/// The priority of a message in the groups of a partition. In quorum queues one that names none has 4, as in RabbitMQ.
pub(crate) fn priority_in(partition: PartitionId, message: &Message) -> u8 {
    let is_named = || {
        message.priority > 0
            || (message.origin == Protocol::Amqp && braid_amqp::properties::has_priority(&message.header))
    };
    if partition.kind() == Some(PartitionKind::Quorum) && !is_named() { 4 } else { message.priority }
}
