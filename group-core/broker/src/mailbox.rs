//! A connection's mailbox: what partitions, publishers and operations have for it, in order, taken in batches.
//!
//! Invariants: one wake-up per batch, not per item; direct deliveries are bounded by bytes and count, all else is
//! bounded by windows, grants and outstanding requests.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use braid_types::{CloseReason, ConnectionId, EndpointReport, Event, Headers, Protocol, Timestamp};
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::limits::{
    MAILBOX_CROWDED_BYTES, MAILBOX_CROWDED_COUNT, MAILBOX_DIRECT_BYTES_MAX, MAILBOX_DIRECT_COUNT_MAX,
    PUBLISHER_PATIENCE_MS, PUBLISHER_PAUSE_MS,
};
use crate::remote::Relay;
use crate::{Inflow, Item};

/// What happens to a direct delivery for which the mailbox has no room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WhenFull {
    /// The client is disconnected as a slow consumer (NATS).
    Disconnect,
    /// The message is dropped and counted (MQTT).
    Drop,
}

/// How the client is with its acknowledgements, where publishers wait for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pace {
    KeepsUp,
    /// Publishers wait.
    IsBehind,
    /// It was waited for long enough.
    GivenUp,
}

/// Who the connection is, for listings.
#[derive(Clone, Debug)]
pub struct ConnectionInfo {
    /// Its number.
    pub id: ConnectionId,
    /// Its protocol.
    pub protocol: Protocol,
    /// The peer's address.
    pub peer: String,
}

/// A client that has logged in, for listings.
#[derive(Clone, Debug, Default)]
pub struct Introduction {
    /// Its user.
    pub user: Bytes,
    /// Where it works.
    pub vhost: Bytes,
    /// MQTT's client id, or the name in NATS's CONNECT.
    pub name: Bytes,
    /// What else it says of itself.
    pub about: Headers,
}

/// What the task of a connection tells when a listing asks.
#[derive(Clone, Debug, Default)]
pub struct ConnectionReport {
    /// When the client connected.
    pub connected_at: Timestamp,
    /// The address that it connected to.
    pub local: Option<SocketAddr>,
    /// It speaks TLS.
    pub is_secured: bool,
    /// Its publishes wait for room.
    pub is_held_back: bool,
    /// Bytes that came from it.
    pub read_bytes: u64,
    /// Bytes that went to it.
    pub written_bytes: u64,
    /// What its protocol has to tell.
    pub endpoint: EndpointReport,
}

/// What became of a batch of direct deliveries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pushed {
    /// Dropped because the client does not read.
    pub dropped: usize,
    /// Dropped because the connection has ended.
    pub deserted: usize,
    /// So much waits that the publisher should pause ([`Mailbox::pause_for`]).
    pub pauses: bool,
}

#[derive(Debug, Default)]
struct Queue {
    items: Vec<Item>,
    direct_bytes: usize,
    direct_count: usize,
    is_closed: bool,
    /// It was crowded when a publisher pushed; nobody has taken since.
    is_crowded: bool,
    /// Since when publishers have paused for a client that reads nothing.
    stuck_since: Option<Instant>,
}

/// The mailbox. Many write, the connection's task reads.
#[derive(Debug)]
pub struct Mailbox {
    info: ConnectionInfo,
    /// Whose it is, once that is known.
    client: OnceLock<Introduction>,
    overflow: WhenFull,
    queue: Mutex<Queue>,
    notify: Notify,
    taken: Notify,
    /// The client's socket has taken something since a publisher last looked.
    has_written: AtomicBool,
    pace: Mutex<Pace>,
    /// Whether publishers wait for it, to be looked at without the lock.
    is_waited_for: AtomicBool,
    /// Apart from the queue, so that a connection which cannot write, and takes nothing, still hears it.
    close: Mutex<Option<Event>>,
    /// Who waits for a report; apart from the queue as well. `None`: there are no reports.
    asking: Mutex<Option<Vec<oneshot::Sender<ConnectionReport>>>>,
    called: Notify,
    in_flight_bytes: AtomicUsize,
    is_waiting_for_room: AtomicBool,
    next_attachment: std::sync::atomic::AtomicU32,
    /// The connection is on another node: which, and the way there.
    away: Option<(u64, Arc<dyn Relay>)>,
}

impl Mailbox {
    /// An empty mailbox.
    #[must_use]
    pub fn new(info: ConnectionInfo) -> Self {
        let overflow = if info.protocol == Protocol::Nats { WhenFull::Disconnect } else { WhenFull::Drop };
        Self {
            info,
            client: OnceLock::new(),
            overflow,
            queue: Mutex::default(),
            notify: Notify::new(),
            taken: Notify::new(),
            has_written: AtomicBool::new(false),
            pace: Mutex::new(Pace::KeepsUp),
            is_waited_for: AtomicBool::new(false),
            close: Mutex::new(None),
            asking: Mutex::new(Some(Vec::new())),
            called: Notify::new(),
            in_flight_bytes: AtomicUsize::new(0),
            is_waiting_for_room: AtomicBool::new(false),
            next_attachment: std::sync::atomic::AtomicU32::new(1),
            away: None,
        }
    }

    /// Stands in for the mailbox of a connection to `node`: everything goes there.
    pub(crate) fn away(info: ConnectionInfo, node: u64, relay: Arc<dyn Relay>) -> Self {
        Self { away: Some((node, relay)), ..Self::new(info) }
    }

    /// The node that the connection is on, if it is another.
    pub(crate) fn other_node(&self) -> Option<u64> {
        self.away.as_ref().map(|(node, _)| *node)
    }

    /// Whose it is.
    #[must_use]
    pub fn info(&self) -> &ConnectionInfo {
        &self.info
    }

    /// The client has logged in. That stays.
    pub fn introduce(&self, client: Introduction) {
        self.client.get_or_init(|| client);
    }

    /// Whose connection it is, if the client has logged in.
    #[must_use]
    pub fn client(&self) -> Option<&Introduction> {
        self.client.get()
    }

    /// The connection's number.
    #[must_use]
    pub fn connection(&self) -> ConnectionId {
        self.info.id
    }

    /// A number for a new attachment of this connection; 0 is left for a persistent session's own group.
    pub fn allocate_attachment(&self) -> u32 {
        self.next_attachment.fetch_add(1, Ordering::Relaxed)
    }

    /// It has had such a number: partitions may have members of this connection, beside that of its session.
    pub(crate) fn was_attached(&self) -> bool {
        self.next_attachment.load(Ordering::Relaxed) > 1
    }

    /// Appends one item.
    pub fn push(&self, item: Item) {
        if let Some((_, relay)) = &self.away {
            return relay.items(self.info.id, &mut vec![item]);
        }
        let mut queue = self.queue.lock();
        if queue.is_closed {
            return;
        }
        queue.items.push(item);
        drop(queue);
        self.notify.notify_one();
    }

    /// Appends a batch, emptying it, with one wake-up. Returns how many messages that no group keeps came too late: the
    /// connection has ended.
    pub fn push_batch(&self, batch: &mut Vec<Item>) -> u64 {
        if let Some((_, relay)) = &self.away {
            relay.items(self.info.id, batch);
            return 0;
        }
        let mut queue = self.queue.lock();
        if queue.is_closed {
            return lost(&std::mem::take(batch));
        }
        if queue.items.is_empty() {
            std::mem::swap(&mut queue.items, batch);
        } else {
            queue.items.append(batch);
        }
        drop(queue);
        self.notify.notify_one();
        0
    }

    /// Appends a batch of direct deliveries of `bytes` in all, emptying it.
    pub fn push_direct(&self, batch: &mut Vec<Item>, bytes: usize) -> Pushed {
        let count = batch.len();
        let mut queue = self.queue.lock();
        if queue.is_closed {
            batch.clear();
            return Pushed { deserted: count, ..Pushed::default() };
        }
        let has_room = queue.direct_bytes.saturating_add(bytes) <= MAILBOX_DIRECT_BYTES_MAX
            && queue.direct_count.saturating_add(count) <= MAILBOX_DIRECT_COUNT_MAX;
        let dropped = if has_room {
            queue.direct_bytes += bytes;
            queue.direct_count += count;
            if queue.items.is_empty() {
                std::mem::swap(&mut queue.items, batch);
            } else {
                queue.items.append(batch);
            }
            0
        } else {
            batch.clear();
            if self.overflow == WhenFull::Disconnect {
                queue.is_closed = true;
                let text = String::from("the client does not read what it subscribed to");
                self.request_close(Event::Close { reason: CloseReason::SlowConsumer, text });
            }
            count
        };
        let is_crowded = queue.direct_bytes >= MAILBOX_CROWDED_BYTES || queue.direct_count >= MAILBOX_CROWDED_COUNT;
        queue.is_crowded |= is_crowded;
        let patience = Duration::from_millis(PUBLISHER_PATIENCE_MS);
        let is_stuck = queue.stuck_since.is_some_and(|since| since.elapsed() >= patience)
            && !self.has_written.load(Ordering::Relaxed);
        let pauses = (is_crowded && !is_stuck && !queue.is_closed) || self.is_waited_for();
        drop(queue);
        self.notify.notify_one();
        Pushed { dropped, deserted: 0, pauses }
    }

    /// Publishers are to wait for the client, which is behind with its acknowledgements, or has caught up.
    pub fn set_behind(&self, is_behind: bool) {
        let mut pace = self.pace.lock();
        *pace = match (*pace, is_behind) {
            (_, false) => Pace::KeepsUp,
            (Pace::KeepsUp, true) => Pace::IsBehind,
            (same, true) => same,
        };
        self.is_waited_for.store(*pace == Pace::IsBehind, Ordering::Relaxed);
    }

    /// The client is not waited for again until it has caught up.
    pub fn give_up(&self) {
        let mut pace = self.pace.lock();
        if *pace == Pace::IsBehind {
            *pace = Pace::GivenUp;
        }
        self.is_waited_for.store(false, Ordering::Relaxed);
    }

    /// Whether publishers are to wait for the client.
    #[must_use]
    pub fn is_waited_for(&self) -> bool {
        self.is_waited_for.load(Ordering::Relaxed)
    }

    /// The client's socket has taken something: it reads, however slowly.
    pub fn note_written(&self) {
        // Looked at first: a store would take the cache line from whoever pushes.
        if !self.has_written.load(Ordering::Relaxed) {
            self.has_written.store(true, Ordering::Relaxed);
        }
    }

    /// Waits until the connection has taken what waits, but not for long: at most [`PUBLISHER_PAUSE_MS`]. A client that has
    /// read nothing for [`PUBLISHER_PATIENCE_MS`] is not waited for again until it does.
    pub async fn pause_for(&self) {
        let taken = self.taken.notified();
        if !self.queue.lock().is_crowded {
            return;
        }
        let limit = Duration::from_millis(PUBLISHER_PAUSE_MS);
        if tokio::time::timeout(limit, taken).await.is_err() {
            let mut queue = self.queue.lock();
            if self.has_written.swap(false, Ordering::Relaxed) {
                queue.stuck_since = None;
            } else {
                queue.stuck_since.get_or_insert_with(Instant::now);
            }
        }
    }

    /// Has room for another direct delivery.
    #[must_use]
    pub fn has_room(&self) -> bool {
        let queue = self.queue.lock();
        !queue.is_closed
            && queue.direct_bytes < MAILBOX_DIRECT_BYTES_MAX
            && queue.direct_count < MAILBOX_DIRECT_COUNT_MAX
    }

    /// Its connection has ended.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.queue.lock().is_closed
    }

    /// Takes all items.
    #[must_use]
    pub fn take(&self) -> Vec<Item> {
        let mut queue = self.queue.lock();
        queue.direct_bytes = 0;
        queue.direct_count = 0;
        queue.stuck_since = None;
        let was_crowded = std::mem::take(&mut queue.is_crowded);
        let items = std::mem::take(&mut queue.items);
        drop(queue);
        if was_crowded {
            self.taken.notify_waiters();
        }
        items
    }

    /// Gives back the room of what was taken.
    pub fn rest(&self) {
        let mut queue = self.queue.lock();
        if queue.items.is_empty() {
            queue.items = Vec::new();
        }
    }

    /// Asks the connection to end with `event`; the first one asked for stands.
    pub fn request_close(&self, event: Event) {
        self.close.lock().get_or_insert(event);
        self.called.notify_one();
    }

    /// Asks the connection's task for a report.
    pub fn request_report(&self) -> oneshot::Receiver<ConnectionReport> {
        let (answer, report) = oneshot::channel();
        if let Some(asking) = &mut *self.asking.lock() {
            asking.retain(|earlier| !earlier.is_closed());
            asking.push(answer);
            self.called.notify_one();
        }
        report
    }

    /// Answers all who have asked for a report.
    pub fn report(&self, make: impl Fn() -> ConnectionReport) {
        let asking = self.asking.lock().as_mut().map(std::mem::take).unwrap_or_default();
        asking.into_iter().for_each(|answer| drop(answer.send(make())));
    }

    /// No task reports for this mailbox: whoever asks is not kept waiting.
    pub fn end_reports(&self) {
        *self.asking.lock() = None;
    }

    /// Waits until the connection is asked to end, or for a report.
    pub async fn called(&self) {
        self.called.notified().await;
    }

    /// How the connection is asked to end, once.
    pub fn take_close(&self) -> Option<Event> {
        self.close.lock().take()
    }

    /// Waits until something was pushed or room was made.
    pub async fn notified(&self) {
        self.notify.notified().await;
    }

    /// Nothing is taken any more; what waits is dropped. Returns how many messages that no group keeps were among it.
    pub fn close(&self) -> u64 {
        let mut queue = self.queue.lock();
        queue.is_closed = true;
        let items = std::mem::take(&mut queue.items);
        drop(queue);
        self.give_up();
        self.taken.notify_waiters();
        lost(&items)
    }

    /// Counts bytes of publishes that are on their way to partitions.
    pub fn add_in_flight(&self, bytes: usize, inflow: &Inflow) {
        if bytes > 0 && self.in_flight_bytes.fetch_add(bytes, Ordering::Relaxed) == 0 {
            inflow.begin();
        }
    }

    /// Bytes of publishes that are on their way to partitions.
    #[must_use]
    pub fn in_flight_bytes(&self) -> usize {
        self.in_flight_bytes.load(Ordering::SeqCst)
    }

    /// The connection waits for room: it wants to be woken when publishes arrive.
    pub fn wait_for_room(&self) {
        self.is_waiting_for_room.store(true, Ordering::SeqCst);
    }

    /// Publishes of `bytes` have arrived at their partition.
    pub fn release_in_flight(&self, bytes: usize, inflow: &Inflow) {
        if bytes == 0 {
            return;
        }
        if let Some((_, relay)) = &self.away {
            return relay.arrived(self.info.id, bytes);
        }
        if self.in_flight_bytes.fetch_sub(bytes, Ordering::SeqCst) == bytes {
            inflow.end();
        }
        if self.is_waiting_for_room.swap(false, Ordering::SeqCst) {
            self.notify.notify_one();
        }
    }
}

/// How many messages are lost with these items: no group keeps them.
fn lost(items: &[Item]) -> u64 {
    items.iter().filter(|item| item.is_only_copy()).count() as u64
}
