//! Named limits of a migration.

/// Messages that are sent to the target together. At most twice as many of a queue come again after a crash.
pub(crate) const BATCH_MESSAGES_MAX: u16 = 250;

/// Bytes of such a batch, by the average size of a queue's messages.
pub(crate) const BATCH_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Queues that are moved at a time, each with a connection to either broker.
pub(crate) const QUEUES_AT_ONCE_MAX: usize = 64;

/// Time after which a busy queue lets another one have its turn, in milliseconds.
pub(crate) const TURN_MS: u64 = 10_000;

/// A source that sends nothing for so long has nothing more, in milliseconds.
pub(crate) const QUIET_MS: u64 = 1_000;

/// Pause between two tries, in milliseconds.
pub(crate) const RETRY_MS: u64 = 1_000;

/// Tries in a row after which a migration gives up, unless it follows.
pub(crate) const TRIES_MAX: u32 = 30;

/// Definitions that one request imports.
pub(crate) const DEFINITIONS_AT_ONCE_MAX: usize = 100;

/// Bytes of the retained messages of one broker, which are compared in memory.
pub(crate) const RETAINED_BYTES_MAX: usize = 2 * 1024 * 1024 * 1024;

/// Time for which an MQTT broker keeps messages for a bridge that was stopped, in seconds.
pub(crate) const SESSION_EXPIRY_S: u32 = 86_400;

/// Lines of each kind in a report; further ones are counted.
pub(crate) const REPORT_LINES_MAX: usize = 1_000;
