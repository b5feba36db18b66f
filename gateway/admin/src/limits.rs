//! Named limits of the HTTP side. It serves operators and scrapers, not message traffic, so all are small.

/// Connections at once. A few scrapers, probes and people; more is a mistake or an attack.
pub(crate) const CONNECTIONS_MAX: usize = 256;

/// Time for the head of a request to arrive, and for which a kept connection may be idle, in milliseconds.
pub(crate) const HEADER_TIMEOUT_MS: u64 = 10_000;

/// Bytes of a request's head. The longest path names a vhost and a group: 255 bytes each, thrice as long when escaped.
pub(crate) const HEAD_BYTES_MAX: usize = 16 * 1024;

/// Header lines of a request.
pub(crate) const HEADERS_MAX: usize = 64;

/// Bytes of a request's body. The largest is a password.
pub(crate) const BODY_BYTES_MAX: u64 = 64 * 1024;

/// Bytes of a body below `/api`, unless an administrator sends it. Read as JSON it can take ninety times as much.
pub(crate) const API_BODY_BYTES_MAX: u64 = 512 * 1024;

/// Bytes of definitions from another broker: some 50,000 queues with their bindings.
pub(crate) const DEFINITIONS_BYTES_MAX: u64 = 32 * 1024 * 1024;

/// Time after which even a busy connection is closed (a slow reader holds its answer in memory), in milliseconds.
pub(crate) const LIFETIME_MS: u64 = 10 * 60 * 1000;

/// Time that a request which has begun is given when its connection is to close, in milliseconds.
pub(crate) const GRACE_MS: u64 = 2_000;

/// Pause after a failed accept (out of file descriptors), so that it does not spin, in milliseconds.
pub(crate) const ACCEPT_PAUSE_MS: u64 = 100;

/// Time in which a partition says that it serves, in milliseconds. Probes wait a second, mostly.
pub(crate) const HEALTH_ANSWER_MS: u64 = 500;

/// How long a listing waits for partitions that do not answer, in milliseconds: all together.
pub(crate) const LISTING_MS: u64 = 3_000;

/// Time in which something is committed in a replicated partition that has a leader: less than [`HEALTH_ANSWER_MS`].
pub(crate) const HEALTH_COMMIT_MS: u64 = 400;

/// How long a request may take that is carried out as an AMQP client would have it, in milliseconds.
pub(crate) const AGENT_MS: u64 = 20_000;

/// Messages that one request takes from a queue, at most.
pub(crate) const MESSAGES_AT_ONCE_MAX: usize = 1_000;

/// How long a listing waits for the tasks of connections, in milliseconds: less than other nodes wait for the listing.
pub(crate) const REPORT_MS: u64 = 1_500;

/// Time after which one request moves no further message, in milliseconds: its caller shows progress, and asks again.
pub(crate) const MOVE_MS: u64 = 1_000;

/// Lines of the chronicle that one request gets, at most.
pub(crate) const EVENTS_MAX: usize = 1_000;

/// Groups that are named as the origins of one group's dead letters.
pub(crate) const DEAD_LETTER_ORIGINS_MAX: usize = 20;

/// A member that holds a message for so long is named, in milliseconds.
pub(crate) const HELD_LONG_MS: u64 = 10_000;

/// Findings of one check that are told; the others are counted.
pub(crate) const FINDINGS_PER_CHECK_MAX: usize = 5;

/// Bindings that are compared with what was published, and filters of each node.
pub(crate) const COMPARED_FILTERS_MAX: usize = 1_000;

/// Bytes of such a filter: longer ones are passed over.
pub(crate) const COMPARED_FILTER_BYTES_MAX: usize = 255;

/// Disk, memory and open files are nearly used up at so many percent.
pub(crate) const NEARLY_FULL_PERCENT: u64 = 90;

/// A disk with so many free bytes is not nearly full, however large it is.
pub(crate) const DISK_PLENTY_BYTES: u64 = 20 << 30;

/// Clocks that differ by more are named, in milliseconds.
pub(crate) const CLOCKS_APART_MS: u64 = 2_000;

/// A certificate that ends in so many days is named.
pub(crate) const CERTIFICATE_ENDS_SOON_DAYS: u64 = 14;

/// A replica lags that is so many entries behind. A healthy one under full load is some dozens behind.
pub(crate) const LAG_ENTRIES_MIN: u64 = 200;

/// A group grows that has so many messages, and takes in more than it hands out.
pub(crate) const BACKLOG_MESSAGES_MIN: u64 = 10_000;

/// How long a listing waits for other nodes to say who their members are, in milliseconds.
pub(crate) const FAR_MEMBERS_MS: u64 = 1_000;
