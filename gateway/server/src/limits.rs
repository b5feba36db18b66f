//! Named limits of the server that are not settings. (Settings with their defaults are in `config`.)

/// Bytes read from a socket at a time.
pub(crate) const READ_BYTES: usize = 64 * 1024;

/// Time that a closing connection has to take its last bytes, in milliseconds.
pub(crate) const LAST_WRITE_TIMEOUT_MS: u64 = 2_000;

/// Items that a connection hands to its endpoint before it writes to the socket.
pub(crate) const ITEMS_PER_ROUND_MAX: usize = 4_096;

/// Reads of what a client said before the node ends its connection.
pub(crate) const LAST_READS_MAX: usize = 16;

/// Items after which the size of the output is looked at.
pub(crate) const ITEMS_PER_OUTPUT_CHECK: usize = 256;

/// Pieces given to one `writev`.
pub(crate) const WRITE_PIECES_MAX: usize = 64;

/// First bytes that are read to tell protocols apart.
pub(crate) const DETECT_BYTES_MAX: usize = 8;

/// Pause after a failed accept, in milliseconds.
pub(crate) const ACCEPT_PAUSE_MS: u64 = 100;

/// Time that clients have to answer that the node stops, in milliseconds; then their connections end without it.
pub(crate) const STOP_GRACE_MS: u64 = 1_500;

/// Time that clients have to go elsewhere before a node stops that was told to have them go, in milliseconds.
pub(crate) const LEAVING_MS: u64 = 10_000;

/// Time that stopping waits for connections to end, in milliseconds.
pub(crate) const STOP_TIMEOUT_MS: u64 = 10_000;

/// Time for which a connection's requests may keep a worker, in milliseconds; then others on it get their turn. Looked at every
/// [`REQUESTS_PER_LOOK`] requests.
pub(crate) const SLICE_MS: u64 = 10;

/// Requests between two looks at the clock: a publish through very many exchanges takes a millisecond.
pub(crate) const REQUESTS_PER_LOOK: u32 = 16;

/// Files that the node itself may have open: segments that are read (256) and written, snapshots of each partition, catalog,
/// listeners.
pub(crate) const FILES_OF_NODE_MAX: usize = 400;

/// Connections for which a node must have files, or it does not start.
pub(crate) const CONNECTIONS_LEAST: usize = 16;

/// Of the memory for messages, what waits for the client of one MQTT session may have this part at most.
pub(crate) const SESSION_OF_MEMORY: u64 = 8;

/// How often it is looked whether a connection is idle, while it is not, in milliseconds.
pub(crate) const REST_LOOK_MS: u64 = 1_000;

/// Connections that may wait until they are accepted. The system may allow less (`net.core.somaxconn`).
pub(crate) const ACCEPT_QUEUE_MAX: u32 = 4_096;

/// How often it is looked whether certificates have changed, in milliseconds.
pub(crate) const CERTIFICATES_LOOK_MS: u64 = 2_000;

/// Bytes of the head of an HTTP request that is read to see whether it asks for a WebSocket, and headers in it.
pub(crate) const HTTP_HEAD_BYTES_MAX: usize = 16 * 1024;
pub(crate) const HTTP_HEADERS_MAX: usize = 64;

/// Bytes of what a load balancer says of a client.
pub(crate) const PROXY_HEADER_BYTES_MAX: usize = 1_024;

/// How often it is looked whether the rest of that has come, in milliseconds.
pub(crate) const PROXY_LOOK_MS: u64 = 10;

/// Addresses that are remembered because they spoke NATS last on the one port.
pub(crate) const GREETED_MAX: usize = 10_000;

/// Time that a collector of spans has to answer, in milliseconds.
pub(crate) const COLLECTOR_TIMEOUT_MS: u64 = 5_000;

/// Bytes of its answer.
pub(crate) const COLLECTOR_ANSWER_BYTES_MAX: u64 = 64 * 1024;

/// Time that a port has to take a connection of `braidmq doctor`, in milliseconds.
pub(crate) const PORT_PROBE_MS: u64 = 2_000;

/// `braidmq doctor` names a clock that is so far from the node's, in milliseconds.
pub(crate) const CLOCK_APART_MS: u64 = 10_000;

/// Letters that a column of a table is padded to, at most: one long name must not widen all rows.
pub(crate) const COLUMN_LETTERS_MAX: usize = 64;

/// Letters of a cell or a line for people; `--json` has the rest.
pub(crate) const SHOWN_LETTERS_MAX: usize = 600;
