//! A message of a queue as it is published to the target: byte for byte, but for what the target would take for the
//! bridge's own.

use braid_amqp::properties::{View, change_headers, without_user_id};
use braid_client::Received;
use braid_types::{HeaderValue, IdentityHeaders, Message};
use bytes::{Bytes, BytesMut};

use crate::migration::FLAG;
use crate::queue::Queue;

/// The message keeps its routing key. One that did not come by the queue's name goes through the exchange that leads
/// there alone.
pub(crate) fn for_target(received: &Received, queue: &Queue) -> Message {
    let mut message = received.verbatim.clone();
    let has = |wanted: &str| received.headers.iter().any(|(name, _)| name == wanted);
    if !message.exchange.is_empty() || message.key != queue.name || has("CC") {
        let exchange = std::mem::replace(&mut message.exchange, queue.companion());
        if exchange != message.exchange {
            set(&mut message, "x-original-exchange", Some(&HeaderValue::Text(exchange)));
        }
    }
    // A broker lets nobody publish in the name of another user.
    let block = message.header.clone();
    if let Some((user, without)) = View::parse(&block).ok().and_then(|view| view.user_id).zip(without_user_id(&block)) {
        message.header = without;
        set(&mut message, "x-original-user-id", Some(&HeaderValue::Text(block.slice_ref(user))));
    }
    // BraidMQ would confirm and drop what it has seen before, or what comes behind a higher number.
    for (name, value) in received.headers.iter().filter(|(name, _)| IdentityHeaders::has(name.as_bytes())) {
        let text = Bytes::from(value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        set(&mut message, name, None);
        set(
            &mut message,
            &format!("x-original-{}", name.trim_start_matches("x-").to_lowercase()),
            Some(&HeaderValue::Text(text)),
        );
    }
    if received.redelivered {
        set(&mut message, FLAG, Some(&HeaderValue::Boolean(true)));
    }
    message
}

fn set(message: &mut Message, name: &str, value: Option<&HeaderValue>) {
    let mut block = BytesMut::new();
    // The client has read this block, so it can be read.
    if change_headers(&message.header, name.as_bytes(), value, &mut block).is_ok() {
        message.header = block.freeze();
    }
}
