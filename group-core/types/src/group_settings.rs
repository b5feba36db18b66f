//! The settings of a group: parsed by the catalog from what was declared,
//! carried out by the group's partition.
//!
//! Settings are added over time: build one with `..GroupSettings::default()`, which limits nothing and gives each message
//! to the next member in turn.

/// Settings of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a setting of its own")]
pub struct GroupSettings {
    /// Failed tries allowed; one more and the message is rejected. `None`: unlimited.
    pub delivery_limit: Option<u32>,
    /// Which member gets the next message.
    pub strategy: Strategy,
    /// The highest priority that is kept apart; higher ones are lowered to it (0: the group knows no priorities).
    /// `None`: all 32.
    pub priority_max: Option<u8>,
    /// Only one member at a time is sent messages; the others wait to take its place.
    pub single_active: bool,
    /// Ready messages beyond which `overflow` decides.
    pub messages_max: Option<u64>,
    /// Bytes of ready messages beyond which `overflow` decides.
    pub size_bytes_max: Option<u64>,
    /// What happens at `messages_max` and `size_bytes_max`.
    pub overflow: Overflow,
    /// Milliseconds after which a message expires; the earlier of this and the message's own expiry counts.
    pub message_ttl_ms: Option<u64>,
    /// Milliseconds, at least 1, without a member or a get after which the group wants to be deleted.
    pub expires_ms: Option<u64>,
    /// How long a message waits after a failed try.
    pub retry: Option<RetryDelay>,
    /// Milliseconds, at least 1, that a member may hold a delivery.
    pub member_timeout_ms: Option<u64>,
    /// Milliseconds for which tokens of publishes are remembered; `None`: the partition's default.
    pub token_window_ms: Option<u64>,
    /// A message that is dropped for a reason that dead-letters it stays in the group, out of reach of members, until
    /// somebody says that it has been stored elsewhere.
    pub keeps_dead_letters: bool,
    /// Which messages that come back wait for `retry`.
    pub retry_after: RetryAfter,
    /// No member gets a message: each waits until its own expiry, whatever waits before it, and is a dead letter then.
    pub postpones: bool,
    /// The rules of RabbitMQ's classic queues hold: a length limit is exact and is applied before what comes back goes out again,
    /// and a get is served beside a single active member. Set only where one of them matters.
    pub has_classic_rules: bool,
}

impl GroupSettings {
    /// The same settings, with times of at least a millisecond where a time of zero would be due again at once.
    #[must_use]
    pub fn with_times_of_at_least_1(mut self) -> Self {
        self.expires_ms = self.expires_ms.map(|time_ms| time_ms.max(1));
        self.member_timeout_ms = self.member_timeout_ms.map(|time_ms| time_ms.max(1));
        self
    }
}

/// Which of the members that could take a message gets it. Consumer priority comes before all of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Strategy {
    /// Each in turn.
    #[default]
    RoundRobin,
    /// The one with the fewest unacked deliveries; in turn among equals.
    LeastUnacked,
    /// Any, by a hash of the message's id: the same on every replica.
    Random,
    /// By the message's address: messages of one address go to one member at a time, in order.
    Key,
    /// Those first whose connection is on the node that leads the partition, in turn; others only while none of those has
    /// credit.
    LocalFirst,
}

/// What happens at the length limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Overflow {
    /// The oldest ready message goes.
    #[default]
    DropHead,
    /// Publishes are refused until the group is down to four fifths of its limits.
    RejectPublish,
    /// As `RejectPublish`, and the refused message is dead-lettered: it is told as dropped.
    RejectPublishDeadLetter,
}

/// Which messages wait before they are tried again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RetryAfter {
    /// Those whose try counts as failed.
    #[default]
    Failure,
    /// Those that were given back without a failure.
    Release,
    /// Both.
    Either,
}

/// A delay that grows with the failed tries: `delay_ms_min` times their number, at most `delay_ms_max`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetryDelay {
    /// The delay after the first failed try, in milliseconds.
    pub delay_ms_min: u64,
    /// The longest delay, in milliseconds.
    pub delay_ms_max: u64,
}

impl RetryDelay {
    /// The delay after so many failed tries, in milliseconds.
    #[must_use]
    pub fn delay_ms(self, failed_tries: u32) -> u64 {
        self.delay_ms_min.saturating_mul(u64::from(failed_tries)).min(self.delay_ms_max)
    }
}
