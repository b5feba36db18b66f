//! Named limits of the broker.

/// Bytes of direct deliveries that may wait in one mailbox. Beyond it the subscriber is slow: NATS clients are
/// disconnected (as nats-server does at its 64 MiB `max_pending`), MQTT clients lose the message (as Mosquitto does).
pub const MAILBOX_DIRECT_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Direct deliveries that may wait in one mailbox, whatever their size (bounds the list itself).
pub const MAILBOX_DIRECT_COUNT_MAX: usize = 1_000_000;

/// Bytes of direct deliveries in a mailbox from which on its publishers pause, so that a fast one does not outrun a
/// subscriber that does read (nats-server stalls producers for the same reason).
pub const MAILBOX_CROWDED_BYTES: usize = 2 * 1024 * 1024;

/// Direct deliveries in a mailbox from which on its publishers pause.
pub const MAILBOX_CROWDED_COUNT: usize = 16_384;

/// The longest pause of a publisher after each piece that it is read, in milliseconds: with 64 KiB a piece it is held to what
/// any ordinary subscriber reads.
pub const PUBLISHER_PAUSE_MS: u64 = 10;

/// How long publishers pause for a subscriber that reads nothing at all, in milliseconds: programs stand still for that long
/// now and then. After it messages are dropped, or it is disconnected.
pub const PUBLISHER_PATIENCE_MS: u64 = 500;

/// Bodies up to this size are copied out of the read buffer when they stay in a group, so that one small message does
/// not keep a 64 KiB buffer alive.
pub const BODY_COMPACTED_BYTES_MAX: usize = 4 * 1024;

/// Deliveries of a lost connection that do not count as tried because they were never sent: they go into one command.
pub const UNSENT_DELIVERIES_MAX: usize = 32_768;

/// Submissions that a partition takes from its inbox before it hands out what came of them: bounds the latency that
/// one busy partition adds, and makes one wake-up per connection and round.
pub const ROUND_SUBMISSIONS_MAX: usize = 128;

/// Messages granted to a member that settles at hand-off.
pub const HAND_OFF_CREDIT_MESSAGES: u32 = 1_000;

/// Bytes granted to a member that settles at hand-off.
pub const HAND_OFF_CREDIT_BYTES: u64 = 1024 * 1024;

/// Nodes that a cluster may ever have had: as many slots as the catalog gives.
pub(crate) const NODES_MAX: usize = 4_096;

/// Bytes on their way to another node from which on publishers to its plain subscribers pause.
pub const FAR_CROWDED_BYTES: usize = 4 * 1024 * 1024;

/// Bytes on their way to another node above which messages for its plain subscribers are dropped, and counted: it cannot be
/// reached, or its clients do not read.
pub const FAR_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Retained messages of a node.
pub const RETAINED_MESSAGES_MAX: usize = 1_000_000;

/// Retained messages may take this part of what groups may hold in memory, beside that.
pub const RETAINED_OF_MEMORY: usize = 4;

/// What a retained message takes beside its bytes: its place, and the levels of its address.
pub const RETAINED_OVERHEAD_BYTES: usize = 256;

/// Bytes of one retained message.
pub const RETAINED_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Bytes of messages that a partition with a log keeps in memory although the log has them, because they wait and are
/// likely to go out soon.
pub const RECENT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Entries after which such messages give way to later ones.
pub const RECENT_ENTRIES_MAX: u64 = 8_192;

/// What one submission of small messages may keep from being given back: the buffer that they were read into.
pub const READ_BUFFER_BYTES: usize = 64 * 1024;

/// Messages of a group that are read ahead when one of them was needed and only the log had it.
pub const READ_AHEAD_MESSAGES: usize = 2_048;

/// Bytes that such a read is to have at most, as far as sizes are known.
pub const READ_AHEAD_BYTES: usize = 1024 * 1024;

/// Entries of a replicated partition that wait for the disks at a time. What comes meanwhile is gathered for the next one: so
/// entries grow with the load, and none waits for a timer.
///
/// No more than these can be left over from a leader that is gone. The next one's first two entries
/// have no bodies: so no body that a replica has is ever another one of the same name.
pub const ENTRIES_IN_FLIGHT_MAX: usize = 2;

/// Entries of a partition with one replica that are applied and not on the disk yet.
pub const ENTRIES_UNSYNCED_MAX: usize = 1_024;

/// Bytes of them: some milliseconds' work for a disk, and what publishers wait for when they wait for a confirm.
pub const UNSYNCED_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Messages that had waited and that a member is handed before the disk has what gave it the credit: after a crash as many that it had
/// acknowledged may come again, beside those that it held. With fewer the quickest consumers wait for the disk.
pub const ADVANCE_OF_MEMBER_MAX: u32 = 4_096;

/// After so long without an entry, in milliseconds, a partition with one replica says that nothing is missing in its log.
pub const REST_MS: u64 = 1_000;

/// Commands of one entry: bounds what is applied without looking at anything else, and the table of bodies.
pub const ENTRY_COMMANDS_MAX: usize = 16_384;

/// Bytes of messages in one entry, unless one alone has more.
pub const ENTRY_BYTES_MAX: usize = 1024 * 1024;

/// Bytes of a message that are stored in one piece. Larger ones are cut into chunks of this size, in entries of their own.
pub const CHUNK_BYTES: usize = 4 * 1024 * 1024;

/// From so many groups on, those of a message are named by a set.
pub const GROUP_SET_MIN: usize = 8;

/// Group sets that a partition has at a time; the oldest gives way.
pub const GROUP_SETS_MAX: u32 = 256;

/// Bytes of the log that a snapshot would free, from which on one is made.
pub const SNAPSHOT_RECLAIMS_BYTES: u64 = 128 * 1024 * 1024;

/// The same while the disk is full: publishers wait for it, and acks use up the reserve (promise P15).
pub const SNAPSHOT_RECLAIMS_FULL_BYTES: u64 = 1024 * 1024;

/// Pause before a node is asked again whether it leads a replicated partition, in milliseconds.
pub const LEADER_RETRY_MS: u64 = 20;

/// So long a partition waits for a damaged message that others may have, before it stops and leaves its work to them.
pub const MEND_PATIENCE_MS: u64 = 10_000;

/// Nodes are asked for so long whether a partition goes on without this one, before it is looked who is there.
pub const SERVED_PATIENCE_MS: u64 = 5_000;

/// How long a listing waits for the leader of a replicated partition, in milliseconds; then it shows what this node knows.
pub const LISTING_PATIENCE_MS: u64 = 5_000;

/// Pause before an entry that the log could not take is offered again, in milliseconds.
pub const PROPOSE_RETRY_MS: u64 = 2;

/// Pause before a state of another replica is written again that found the disk full, in milliseconds.
pub const FULL_DISK_RETRY_MS: u64 = 200;

/// How often a full disk is looked at again, in milliseconds.
pub const SPACE_CHECK_MS: u64 = 200;

/// Dead letters of a group that are under way at a time; the others wait in it. Of each group, because those that find
/// nobody to take them stay under way.
pub const DEAD_LETTERS_OF_GROUP_UNDER_WAY_MAX: usize = 64;

/// What each publishing connection may have under way, however many there are, in bytes: fewer would leave it idle between two
/// entries of the log.
pub const PUBLISHER_SHARE_BYTES_MIN: usize = 64 * 1024;

/// Bytes of a message that count fully as under way; of the rest an eighth does.
pub const WEIGHED_FULLY_BYTES: usize = 1024;

/// Of the memory for messages, this part may be of messages that are not complete, and of publishes that wait.
pub const INTAKE_OF_MEMORY: usize = 4;

/// What one connection may have of that when it is used up, in bytes: the largest message, with its headers.
pub const INTAKE_OF_ONE_BYTES_MAX: usize = braid_types::limits::BODY_BYTES_MAX + 1024 * 1024;

/// A group that has this part of the memory for messages is one of those that fill it.
pub const LARGE_GROUP_OF_MEMORY: usize = 16;

/// Bodies of another replica that are asked for at a time.
pub(crate) const FETCHED_AT_ONCE: usize = 1_024;

/// How long a replica waits for what it has asked before it says it again, in milliseconds: twice as long each time.
pub(crate) const AGAIN_MS_MIN: u64 = 500;
/// See [`AGAIN_MS_MIN`].
pub(crate) const AGAIN_MS_MAX: u64 = 30_000;

/// How long a node that stops waits for others to lead what it leads, and how often it looks, in milliseconds.
pub(crate) const HAND_OVER_MS: u64 = 500;
/// See [`HAND_OVER_MS`].
pub(crate) const HAND_OVER_LOOK_MS: u64 = 5;

/// How long a state that was fetched is kept for its installation, in milliseconds.
pub(crate) const INSTALL_MS: u64 = 10_000;

/// What the node itself holds as a member is read in pieces of so many deliveries.
pub const HELD_AT_ONCE_MAX: usize = 4_096;

/// While something waits for its time, a partition with a log writes down the time this often, in milliseconds. A restart or
/// another leader goes on from the last time in the log, so they lose no more than this.
pub const TIME_MARK_MS: u64 = 10_000;
