//! What AMQP clients did, in the terms of RabbitMQ's dashboards.

/// Something that is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Act {
    /// A channel was opened.
    ChannelOpened,
    /// A channel ended.
    ChannelClosed,
    /// A queue was declared, new or not.
    QueueDeclared,
    /// A message was published on a channel with confirms.
    PublishedForConfirm,
    /// A publish was confirmed.
    Confirmed,
    /// A mandatory message that matched nothing went back to its publisher.
    Returned,
    /// A message went to a consumer that does not acknowledge.
    DeliveredAutoAck,
    /// A message went to a consumer that acknowledges.
    DeliveredManualAck,
    /// A get that needs no acknowledgement found a message.
    GotAutoAck,
    /// A get that needs an acknowledgement found a message.
    GotManualAck,
    /// A delivery was acknowledged.
    Acknowledged,
    /// A get found nothing.
    GotEmpty,
    /// A message went out flagged as redelivered.
    Redelivered,
}

impl Act {
    /// How many kinds there are.
    pub const COUNT: usize = Self::Redelivered as usize + 1;
}

/// How often each [`Act`] happened in one round of a connection, in the order of their declaration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Activity(pub [u32; Act::COUNT]);

impl Activity {
    /// It happened `times` times more.
    #[inline]
    pub fn count(&mut self, act: Act, times: u32) {
        self.0[act as usize] = self.0[act as usize].wrapping_add(times);
    }
}
