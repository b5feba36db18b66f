//! Small clients for `braidmq pub`, `sub`, `group` and `migrate`: one connection, one thing done on it, a clean end.
//!
//! They speak each protocol as any client does (confirms, acknowledgements, keepalive) and know nothing of BraidMQ, so
//! they work with other brokers too. They are no libraries: no reconnecting, one subscription, one channel.
//!
//! How the bytes look is said by the protocol crates, on whose codecs the clients are built: `braid-amqp` (all of it),
//! `braid-mqtt` (all of it), `braid-nats` (header blocks). The control lines of NATS stand in `nats::line`, because what a
//! server sends has other names and arguments than what it reads.
//!
//! Invariant: nothing that a server sends can make them panic, and what they hold is bounded by [`limits`].
#![forbid(unsafe_code)]

pub mod amqp;
mod destination;
mod error;
mod headers;
pub mod http;
pub mod limits;
pub mod mqtt;
pub mod nats;
#[cfg(test)]
mod scripted;
mod wire;

use std::{future::Future, time::Duration};

use braid_types::{Message, Protocol};
use bytes::Bytes;

pub use destination::{Destination, Stream, connect};
pub use error::ClientError;

/// Who to be. Nothing: what the protocol does without credentials (AMQP: the user `guest`).
#[derive(Clone, Debug, Default)]
pub struct Login {
    /// Name of the user.
    pub user: Option<String>,
    /// Password.
    pub password: Option<String>,
}

/// A message to publish.
#[derive(Clone, Debug, Default)]
pub struct Outgoing {
    /// Routing key, topic or subject.
    pub address: String,
    /// Names and values; order and duplicates are kept where the protocol can.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Bytes,
}

/// What became of published messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Published {
    /// Messages that the server took.
    pub taken: u64,
    /// Of these, how many it said match nothing.
    pub unmatched: u64,
}

/// A message that came in.
#[derive(Clone, Debug, PartialEq)]
pub struct Received {
    /// Routing key, topic or subject.
    pub address: String,
    /// Names and values in the order they came; values of AMQP have types.
    pub headers: Vec<(String, serde_json::Value)>,
    /// The body.
    pub body: Bytes,
    /// The server says that somebody may have had it before.
    pub redelivered: bool,
    /// The same as the server sent it, for whoever relays it to another one.
    pub verbatim: Message,
    /// What to acknowledge it with.
    receipt: Receipt,
}

impl Received {
    /// A message that was settled when it was sent.
    #[must_use]
    pub fn settled(address: &str, headers: Vec<(String, serde_json::Value)>, body: Bytes) -> Self {
        Self {
            address: address.to_owned(),
            headers,
            verbatim: Message::empty(Protocol::Nats),
            body,
            redelivered: false,
            receipt: Receipt::None,
        }
    }
}

/// What a message is acknowledged with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Receipt {
    /// Nothing: it was settled when it was sent.
    None,
    /// AMQP's delivery tag.
    Tag(u64),
    /// MQTT's packet id, `QoS` 1.
    Packet(u16),
    /// MQTT's packet id, `QoS` 2.
    PacketOnce(u16),
}

/// Messages that come in.
#[allow(async_fn_in_trait, reason = "it is used in one task, of this workspace's command line")]
pub trait Subscription {
    /// The next message. May be dropped and called again at any time; nothing is lost.
    async fn next(&mut self) -> Result<Received, ClientError>;

    /// The message is done with.
    async fn settle(&mut self, received: &Received) -> Result<(), ClientError>;

    /// Ends subscription and connection. Messages that nobody will send again are returned; the others go back.
    async fn finish(self) -> Result<Vec<Received>, ClientError>;
}

/// `step`, but not for longer than `timeout_ms`.
async fn in_time<T>(
    what: &'static str,
    timeout_ms: u64,
    step: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, ClientError> {
    let timed = tokio::time::timeout(Duration::from_millis(timeout_ms), step).await;
    timed.unwrap_or(Err(ClientError::TimedOut { what, timeout_ms }))
}
