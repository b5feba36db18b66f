//! How many messages passed a group.

/// Counts of messages, in all or in some stretch of time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Taken in.
    pub published: u64,
    /// Handed out.
    pub delivered: u64,
    /// Of those, how many had been handed out before.
    pub redelivered: u64,
    /// Acknowledged.
    pub accepted: u64,
}

impl Traffic {
    /// The stretch of time that rates are taken over, in milliseconds: RabbitMQ's.
    pub const STRETCH_MS: u64 = 5_000;

    /// What came since the counts were `before`.
    #[must_use]
    pub fn since(self, before: Self) -> Self {
        Self {
            published: self.published - before.published,
            delivered: self.delivered - before.delivered,
            redelivered: self.redelivered - before.redelivered,
            accepted: self.accepted - before.accepted,
        }
    }
}
