//! Named limits of a migration.

/// Messages that are sent to the target together. At most twice as many of a queue come again after a crash.
pub(crate) const BATCH_MESSAGES_MAX: u16 = 250;

/// Batches that the source sends ahead: one is carried while the next comes.
pub(crate) const BATCHES_AHEAD_MAX: u16 = 2;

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

/// Time for which a bridge of MQTT or NATS goes on after a stop, for messages and replies under way, in milliseconds.
pub(crate) const LINGER_MS: u64 = 10_000;

/// Time after which RabbitMQ's API shows a change, in milliseconds: it counts every five seconds.
pub(crate) const STATISTICS_LAG_MS: u64 = 6_000;

/// Further looks at a queue that was emptied and is still listed with messages.
pub(crate) const RECOUNTS_MAX: u32 = 8;

/// Time for Mosquitto to renew its counts, in milliseconds: it does so every ten seconds, unless it is busy.
pub(crate) const DROP_COUNT_WAIT_MS: u64 = 35_000;
