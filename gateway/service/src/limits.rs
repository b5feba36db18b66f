//! Named limits of services that are not settings. (Settings with their defaults are in the server's configuration.)

/// Pause before a node that was given up tries to begin again, in milliseconds.
pub(crate) const STANDING_RETRY_MS: u64 = 500;

/// How often a node looks after the replicated partitions that it leads.
pub(crate) const LEADERSHIP_LOOK_MS: u64 = 1_000;

/// So many looks in a row the node that a partition began on could lead it, before it is asked to: ten seconds.
pub(crate) const HOME_LOOKS: u32 = 10;

/// It may be behind by so many entries then.
pub(crate) const HOME_LAG_MAX: u64 = 100;

/// Bytes of publishes that wait for room before the socket is not read any more. Settles, cancels and closes are
/// taken and acted on until then.
pub(crate) const PARKED_BYTES_MAX: usize = 1024 * 1024;

/// The same for a client that has something to settle: more than any client library sends ahead.
pub(crate) const PARKED_TO_SETTLE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Requests that wait for room or for an operation before the socket is not read any more.
pub(crate) const PARKED_REQUESTS_MAX: usize = 10_000;

/// What a request that waits counts besides its body.
pub(crate) const REQUEST_OVERHEAD_BYTES: usize = 128;

/// Keys whose routes a connection remembers; over it the memory is emptied.
pub(crate) const ROUTES_CACHED_MAX: usize = 1_024;

/// Time that a lost connection waits for its running operation, in milliseconds.
pub(crate) const LAST_OPERATION_TIMEOUT_MS: u64 = 30_000;

/// MQTT sessions of a node, connected or kept.
pub(crate) const SESSIONS_MAX: usize = 1_000_000;

/// After a start of the node wills are sent after so many seconds at the earliest: clients have to come back first.
pub(crate) const WILL_AFTER_START_S: u32 = 5;

/// How long a client waits for its session, which another connection, perhaps of a node that is down, has to let go of first, in
/// milliseconds: longer than it takes to give up a node.
pub(crate) const SESSION_WAIT_MS: u64 = 20_000;

/// How often it is looked then whether it has, in milliseconds.
pub(crate) const SESSION_LOOK_MS: u64 = 100;

/// How often it is looked whether nodes are gone that sessions had connections to, in milliseconds.
pub(crate) const LOST_CONNECTION_LOOK_MS: u64 = 1_000;

/// How long a node that begins waits for its replicas to have what the others have, in milliseconds.
pub(crate) const LEFT_BEHIND_MS: u64 = 10_000;

/// Password checks at a time, if there are as many cores: each takes 7 MiB and a core for some 20 ms.
pub(crate) const PASSWORD_CHECKS_MAX: usize = 8;

/// Logins of one address, under different names, that stand before the login of another one.
pub(crate) const LOGINS_OF_ADDRESS_PER_ROUND: u64 = 16;

/// Users whose last right password is remembered; over it the memory is emptied.
pub(crate) const KNOWN_PASSWORDS_MAX: usize = 1_000_000;

/// How long a dead letter that must not be lost waits for its targets before it is tried again, in milliseconds.
pub(crate) const DEAD_LETTER_CONFIRM_TIMEOUT_MS: u64 = 180_000;

/// Pause before a dead letter that no target took is tried again, in milliseconds.
pub(crate) const DEAD_LETTER_RETRY_MS: u64 = 5_000;

/// How long a shared group that a restart found waits for a subscriber before it goes, in milliseconds: an hour.
pub(crate) const RESTORED_SHARE_WAITS_MS: u64 = 3_600_000;

/// How often the node looks whether its log still runs, in milliseconds.
pub(crate) const LOG_CHECK_MS: u64 = 1_000;

/// After so many looks idle partitions are asked to give up what they keep of old files: a minute.
pub(crate) const LOG_CHECKS_PER_TIDYING: u64 = 60;

/// A member is quick when it settles so many windows in the time that the settings say.
pub(crate) const QUICK_WINDOWS: u32 = 4;

/// So many times as long may it take at a replicated queue: a write has two disks and two ways between nodes in it.
pub(crate) const REPLICATED_PACE: u64 = 5;

/// The longest that a publisher waits for a subscriber who is behind with its acknowledgements, in milliseconds: clients with
/// a short keepalive must not take the broker for dead.
pub(crate) const HOLD_MS_MAX: u64 = 5_000;

/// Time between two looks whether that subscriber has caught up, in milliseconds.
pub(crate) const HOLD_LOOK_MS: u64 = 5;

/// Bytes of a refused user's name that are logged.
pub(crate) const LOGGED_NAME_BYTES_MAX: usize = 255;

/// Bytes of one file of the log on the smallest disks: a large message is cut into pieces of an eighth of it.
pub(crate) const SEGMENT_BYTES_LEAST: u32 = 4 * 1024 * 1024;

/// Bytes that each connection may have sent of messages that are not complete, or wait, beside the node's intake.
pub(crate) const INTAKE_OWN_BYTES: usize = 64 * 1024;

/// How long others wait for a connection to complete what it has begun, in milliseconds; then it is closed.
pub(crate) const INTAKE_FIRST_MS: u64 = 30_000;

/// How long they wait for a sign of it, in milliseconds: everybody else has to until then.
pub(crate) const INTAKE_FIRST_STALL_MS: u64 = 2_000;

/// The same where the client is not read, and might have sent more, in milliseconds.
pub(crate) const INTAKE_STALL_MS: u64 = 5_000;

/// How often it is looked which groups fill the memory, while it is full, in milliseconds.
pub(crate) const MEMORY_LOOK_MS: u64 = 100;

/// Bytes that the catalog takes on an empty disk, with the room that it keeps.
pub(crate) const CATALOG_BYTES: u64 = 18 * 1024 * 1024;

/// How long a subscriber waits until its node has what others have retained, in milliseconds.
pub(crate) const RETAINED_PATIENCE_MS: u64 = 5_000;

/// How often retained messages are looked for that have expired, in milliseconds. (Nobody is sent one in between.)
pub(crate) const RETAINED_EXPIRY_LOOK_MS: u64 = 60_000;

/// How often it is looked how much the node has to do, in seconds.
pub(crate) const BUSY_LOOK_S: u64 = 5;

/// A node with fewer messages a second counts as idle when a new group is placed.
pub(crate) const BUSY_MESSAGES_MIN: u64 = 10_000;

/// A login costs about as much as so many messages.
pub(crate) const MESSAGES_PER_LOGIN: u64 = 100;

/// How long a declaration waits for new replicas to take part, and how often it looks, in milliseconds.
pub(crate) const REPLICAS_WAIT_MS: u64 = 5_000;
/// See [`REPLICAS_WAIT_MS`].
pub(crate) const REPLICAS_LOOK_MS: u64 = 10;

/// How often it is looked then whether they have, in milliseconds: that takes less than a tenth of a second.
pub(crate) const BEGUN_LOOK_MS: u64 = 10;

/// How long a new node waits for its replicated partitions to begin, in milliseconds.
pub(crate) const FIRST_REPLICAS_MS: u64 = 5_000;

/// Bytes that one pattern of a user's rights may take when it is read.
pub(crate) const PATTERN_BYTES_MAX: usize = 1024 * 1024;

/// Steps back that looking for a pattern may take, where it looks ahead or behind: some 100 µs.
pub(crate) const PATTERN_STEPS_MAX: usize = 10_000;

/// Bytes of a name that such patterns look at: their work grows with the square of it.
pub(crate) const LOOKED_AT_BYTES_MAX: usize = 1_024;

/// Bytes that the automaton of a client's filter may take: hundreds of levels. Clients choose it, so it must not cost them little and us
/// much.
pub(crate) const FILTER_AUTOMATON_BYTES_MAX: usize = 64 * 1024;

/// Bytes that the automaton of an operator's pattern may take.
pub(crate) const AUTOMATON_BYTES_MAX: usize = 1024 * 1024;

/// Pairs of states that are looked at to know whether a pattern covers a filter: some 10 ms.
pub(crate) const COVERAGE_STEPS_MAX: usize = 10_000;

/// Users whose permits are kept ready.
pub(crate) const PERMITS_KEPT_MAX: usize = 10_000;

/// Pause between two looks of all clients at their rights, in milliseconds.
pub(crate) const RIGHTS_PAUSE_MS: u64 = 500;

/// How far publishers may be ahead of the rate that they are allowed, in microseconds.
pub(crate) const RATE_AHEAD_US: u64 = 1_000_000;

/// How long the keys of tokens are good before the server that publishes them is asked again, in seconds.
pub(crate) const KEYS_LAST_S: u64 = 300;

/// The same where a token names a key that is not among them.
pub(crate) const KEYS_PAUSE_S: u64 = 10;

/// How long that server may take, in milliseconds.
pub(crate) const KEYS_TIMEOUT_MS: u64 = 5_000;

/// Bytes of its answer.
pub(crate) const KEYS_BYTES_MAX: u64 = 1024 * 1024;

/// Seconds that clocks may differ by when a token is looked at.
pub(crate) const TOKEN_LEEWAY_S: u64 = 5;

/// How long a node that leaves waits until others decide in its place, in milliseconds: whoever asked waits as well.
pub(crate) const LEAVING_MS: u64 = 20_000;

/// How often it looks, in milliseconds.
pub(crate) const LEAVING_LOOK_MS: u64 = 100;

/// How long a node that is to be given up has for showing that it is there, in milliseconds.
pub(crate) const GONE_MS: u64 = 1_000;

/// How long the administration waits for that of another node, in milliseconds.
pub(crate) const INQUIRY_MS: u64 = 3_000;

/// Bytes of one file of the chronicle: some 12,000 lines. It has six.
pub(crate) const CHRONICLE_FILE_BYTES_MAX: u64 = 2 * 1024 * 1024;

/// Letters of a name in the chronicle; the rest is cut off.
pub(crate) const CHRONICLE_NAME_LETTERS_MAX: usize = 800;

/// Keys of publishes that a node remembers as samples.
pub(crate) const SEEN_KEYS_MAX: usize = 256;

/// Bytes of one of them: longer keys are passed over.
pub(crate) const SEEN_KEY_BYTES_MAX: usize = 255;

/// Spans of publishes that one connection may have open, and of deliveries; beyond that the oldest is ended.
pub(crate) const OPEN_SPANS_MAX: usize = 1_024;

/// Time in which a group has to confirm a message that an operator moves there, in milliseconds.
pub(crate) const TRANSFER_CONFIRM_MS: u64 = 10_000;
