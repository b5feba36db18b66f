//! What an endpoint tells of its connection when a listing asks.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{Headers, SubscriptionId};

/// What was agreed with an AMQP client, and its channels. Other protocols have none of it.
#[derive(Clone, Debug, Default)]
pub struct EndpointReport {
    /// The SASL mechanism of the login.
    pub mechanism: &'static str,
    /// Seconds between heartbeats; 0: there are none.
    pub heartbeat_s: u64,
    /// The largest frame.
    pub frame_bytes_max: u32,
    /// Channels that the client may have.
    pub channels_max: u16,
    /// Those that are open.
    pub channels: Vec<ChannelReport>,
}

/// A channel.
#[derive(Clone, Debug)]
pub struct ChannelReport {
    /// The client's number for it.
    pub number: u16,
    /// The window of consumers to come; 0: unlimited.
    pub consumer_prefetch: u16,
    /// The window of all its consumers together; 0: unlimited.
    pub channel_prefetch: u16,
    /// Deliveries that the client has not settled.
    pub unacked: usize,
    /// Publishes that wait for their confirm; `None`: the client wants no confirms.
    pub unconfirmed: Option<usize>,
    /// Publishes and settles that wait for a commit; `None`: the channel has no transactions.
    pub uncommitted: Option<(usize, usize)>,
    /// Its consumers.
    pub consumers: Vec<ConsumerReport>,
}

/// A consumer, as its client asked for it.
#[derive(Clone, Debug)]
pub struct ConsumerReport {
    /// The connection's number for it; later ones have higher numbers.
    pub subscription: SubscriptionId,
    /// Its tag.
    pub tag: Bytes,
    /// The group that it consumes.
    pub group: Bytes,
    /// It does not acknowledge.
    pub no_ack: bool,
    /// It holds the group alone.
    pub exclusive: bool,
    /// Its window; 0: unlimited.
    pub prefetch: u16,
    /// Its `x-` arguments.
    pub arguments: Headers,
}
