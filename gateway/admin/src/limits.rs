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
