//! The log of a partition as its owner uses it: entries are proposed in the order in which they were made, and what waits
//! for them is answered after they were applied, in order. It applies nothing.
//!
//! Publishes for which the disk has no room are held back here. Settles, detaches and deletes never are: they are what
//! makes room.

mod event;
mod group_sets;
mod rest;
mod snapshots;
mod under_way;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use braid_log::{Space, Wal};
use braid_machine::{Command, GroupSetId, Partition, Targets};
use braid_replica::{Committed, EntryBytes, EntryClock, Error, Journal, JournalEvent, Places, Seats, SnapshotRequest};
use braid_types::{GroupId, LogIndex, PartitionId, PartitionKind, Term, Timestamp};

use self::group_sets::{GroupSets, Names};
use self::rest::{Rest, rest_note};
use self::snapshots::Snapshots;
use self::under_way::UnderWay;
use super::entry::Entry;
use super::gathering::EntryLimits;
use super::job::Question;
use super::spoken::Spoken;
use crate::limits::{CHUNK_BYTES, ENTRY_BYTES_MAX, GROUP_SET_MIN, PROPOSE_RETRY_MS, SPACE_CHECK_MS};
use crate::{Mailbox, MemoryGauge, Submission};

pub(super) use event::LogEvent;
pub(super) use rest::is_rest;
pub(super) use snapshots::{HEAD, Parts, all_parts, parts, write as write_parts};
pub(super) use under_way::Waiting;

/// The log of one partition.
#[derive(Debug)]
pub(super) struct PartitionLog {
    partition: PartitionId,
    wal: Wal,
    journal: Journal,
    memory: Arc<MemoryGauge>,
    /// On whose behalf the partition's own commands are.
    internal: Arc<Mailbox>,
    sets: GroupSets,
    snapshots: Snapshots,
    clock: EntryClock,
    chunk_bytes: usize,
    /// Bytes of the largest entry that the log takes.
    record_bytes_max: usize,
    under_way: UnderWay,
    rest: Rest,
    term: Term,
    /// Publishes that wait for room on the disk.
    held: VecDeque<Spoken>,
    retry_at: Option<Instant>,
    /// Why nothing more can be proposed.
    failure: Option<Error>,
    /// An entry found the disk full, and the reserve too.
    waits_for_room: bool,
    /// It is replicated: entries say who says what.
    is_counted: bool,
}

impl PartitionLog {
    /// `has_snapshot`: the partition was restored from one.
    pub(super) fn new(
        (partition, internal): (PartitionId, Arc<Mailbox>),
        (wal, record_bytes_max): (Wal, usize),
        journal: Journal,
        memory: Arc<MemoryGauge>,
        has_snapshot: bool,
    ) -> Self {
        let record_bytes_max = record_bytes_max.min(braid_replica::limits::ENTRY_BYTES_MAX);
        let is_replicated = partition.kind() == Some(PartitionKind::Quorum);
        let past = (has_snapshot, !is_replicated);
        let snapshots = Snapshots::new(wal.clone(), partition, Arc::clone(&memory), record_bytes_max, past);
        Self {
            partition,
            wal,
            journal,
            memory,
            internal,
            sets: GroupSets::default(),
            snapshots,
            clock: EntryClock::new(Timestamp(0)),
            chunk_bytes: CHUNK_BYTES.min(record_bytes_max / 2),
            record_bytes_max,
            under_way: UnderWay::new(!is_replicated),
            rest: Rest::default(),
            term: Term(0),
            held: VecDeque::new(),
            retry_at: None,
            failure: None,
            waits_for_room: false,
            is_counted: is_replicated,
        }
    }

    /// How large an entry may become.
    pub(super) fn entry_limits(&self) -> EntryLimits {
        EntryLimits { bytes_max: ENTRY_BYTES_MAX.min(self.record_bytes_max / 2), chunk_bytes: self.chunk_bytes }
    }

    /// This node leads: entries go on from the time and with the group sets that the machine has.
    pub(super) fn lead(&mut self, machine: &Partition) {
        self.clock = EntryClock::new(machine.time());
        self.sets = GroupSets::of(machine);
    }

    /// The next event. Cancel safe.
    pub(super) async fn next(&mut self) -> LogEvent {
        if let Some(event) = self.next_known() {
            return event;
        }
        tokio::select! {
            biased;
            event = self.journal.next() => self.event(event),
            written = self.snapshots.written() => {
                self.snapshots.end(*written);
                self.pump();
                LogEvent::SnapshotEnded
            }
        }
    }

    /// The next event of the journal, if there is one now.
    pub(super) fn try_next(&mut self) -> Option<LogEvent> {
        let known = self.next_known();
        known.or_else(|| self.journal.try_next().map(|event| self.event(event)))
    }

    /// What need not be asked of the journal.
    fn next_known(&mut self) -> Option<LogEvent> {
        if let Some(question) = self.under_way.due_question() {
            return Some(LogEvent::Due(question));
        }
        let (index, entry) = self.under_way.next_placed()?;
        self.snapshots.note_applied(index, entry.payload_bytes());
        Some(LogEvent::Committed { index, term: self.term, entry: Some(entry) })
    }

    /// When [`PartitionLog::retry`] is to be called.
    pub(super) fn retry_at(&self) -> Option<Instant> {
        self.retry_at.into_iter().chain(self.rest.due_at()).min()
    }

    /// The partition's time, where this replica leads.
    pub(super) fn now(&mut self) -> Timestamp {
        self.clock.now()
    }

    /// The instant at which the partition's clock shows about `time`; `None`: an entry that is on its way will see to
    /// what is due then.
    pub(super) fn instant_of(&mut self, time: Timestamp) -> Option<Instant> {
        let wait_ms = time.since_ms(self.clock.now());
        (!self.under_way.has_tick()).then(|| Instant::now() + Duration::from_millis(wait_ms))
    }

    /// Another entry may be made: not too many are on their way.
    pub(super) fn takes_entries(&self) -> bool {
        self.under_way.takes_entries(self.journal.pending())
    }

    /// Something waits for an entry to be committed.
    pub(super) fn has_waiting(&self) -> bool {
        !self.under_way.is_empty()
    }

    /// Sends an entry on its way. Times of the wall clock are translated into the partition's, and large sets of groups
    /// named. One that is too large for the log is given back.
    pub(super) fn propose(&mut self, mut entry: Entry, wall: Timestamp) -> Result<(), Entry> {
        let _step = tracing::trace_span!("propose", commands = entry.commands()).entered();
        let now = self.clock.now();
        let set_groups_max = self.entry_limits().bytes_max / SET_GROUP_BYTES;
        let (sets, mut names, mut defined) = (&mut self.sets, Names::default(), Vec::new());
        let is_counted = self.is_counted;
        let encoded = entry.encode(now, self.chunk_bytes, is_counted, |command| {
            let (Command::Enqueue { groups, message } | Command::EnqueueOnce { groups, message, .. }) = command else {
                return;
            };
            if let Some(time) = message.expires_at {
                message.expires_at = Some(of_wall(time, wall, now));
            }
            // Another leader would not know the names of sets that it may have to be asked with again.
            if !is_counted
                && let Targets::These(these) = &*groups
                && (GROUP_SET_MIN..=set_groups_max).contains(&these.len())
                && let Some((set, is_new)) = sets.name(these, &mut names)
            {
                if is_new {
                    defined.push((set, these.to_vec()));
                }
                *groups = Targets::Set(set);
            }
        });
        self.define(defined, now);
        let may_be_too_large = entry.bytes() > self.entry_limits().bytes_max;
        if may_be_too_large && !encoded.iter().all(|entry| self.fits(entry)) {
            tracing::warn!(partition = self.partition.0, bytes = entry.bytes(), "a command is too large for the log");
            return Err(entry);
        }
        self.submit(entry, encoded);
        Ok(())
    }

    /// Somebody waits for the disk to have what was proposed up to there.
    pub(super) fn hurry(&mut self, upto: LogIndex) {
        if self.under_way.hurry(upto) {
            self.wal.hurry();
        }
    }

    /// Says that nothing is missing behind this, where that is not known of itself.
    pub(super) fn rest(&mut self) {
        if self.rest.is_missing() {
            let (mut entry, now) = (Entry::default(), self.clock.now());
            let encoded = entry.encode(now, self.chunk_bytes, self.is_counted, |_| {});
            self.submit(entry, encoded);
        }
    }

    /// Has a question wait for the entries before it; given back when there are none.
    pub(super) fn ask(&mut self, question: Question) -> Option<Question> {
        if matches!(question, Question::Inspect { .. }) {
            self.rest();
        }
        let due = self.under_way.ask(question);
        if due.is_none() {
            self.hurry(LogIndex(u64::MAX));
        }
        due
    }

    /// Takes the publishes out of a submission while there is no room for them on the disk; they wait in order. Gives
    /// back what goes on.
    pub(super) fn hold_back(&mut self, spoken: Spoken) -> Option<Spoken> {
        if self.held.is_empty() && self.wal.space() == Space::Ample {
            return Some(spoken);
        }
        self.memory.set_disk_full(true);
        let Spoken { said, submission: Submission { from, commands, in_flight_bytes } } = spoken;
        let (held, going): (Vec<_>, Vec<_>) = commands.into_iter().partition(|submitted| submitted.message.is_some());
        let submission = Submission { from: Arc::clone(&from), commands: held, in_flight_bytes };
        self.held.push_back(Spoken { said, submission });
        self.pump();
        let submission = Submission { from, commands: going, in_flight_bytes: 0 };
        (!submission.commands.is_empty()).then_some(Spoken { said, submission })
    }

    /// What could not be taken is tried again. Gives the publishes that were held back, when there is room for them.
    pub(super) fn retry(&mut self) -> VecDeque<Spoken> {
        self.retry_at = None;
        if self.rest.due_at().is_some_and(|at| at <= Instant::now()) {
            self.rest();
        }
        self.pump();
        if self.held.is_empty() || self.wal.space() != Space::Ample || !self.takes_entries() {
            return VecDeque::new();
        }
        self.memory.set_disk_full(false);
        std::mem::take(&mut self.held)
    }

    /// Gives the journal what it can take. What stops it is told by [`PartitionLog::take_failure`].
    pub(super) fn pump(&mut self) {
        let former = self.retry_at.take();
        self.retry_at = self.give().map(|pause_ms| {
            let at = Instant::now() + Duration::from_millis(pause_ms);
            // Not put off again and again by what comes meanwhile.
            former.map_or(at, |former| former.min(at))
        });
    }

    /// Gives the journal what it can take; returns after how many milliseconds that is to be tried again.
    fn give(&mut self) -> Option<u64> {
        let is_purged = self.purge();
        while let Some(mut entry) = self.under_way.next_outgoing(self.journal.pending()) {
            let (bytes, may_wait) = (entry.size_bytes(), entry.may_wait);
            match self.journal.offer(&mut entry) {
                Ok(index) => {
                    self.waits_for_room = false;
                    index.into_iter().for_each(|index| self.under_way.note_taken(index, bytes, may_wait));
                }
                Err(error @ (Error::Busy | Error::DiskFull)) => {
                    self.under_way.put_back(entry);
                    self.waits_for_room = error == Error::DiskFull;
                    return Some(if error == Error::Busy { PROPOSE_RETRY_MS } else { SPACE_CHECK_MS });
                }
                Err(error) => {
                    self.under_way.put_back(entry);
                    self.failure.get_or_insert(error);
                    return None;
                }
            }
        }
        (!is_purged || !self.held.is_empty()).then_some(SPACE_CHECK_MS)
    }

    /// Why nothing more can be proposed, if that is so: told once.
    pub(super) fn take_failure(&mut self) -> Option<Error> {
        self.failure.take()
    }

    /// Looks whether the node's log runs.
    pub(super) fn check(&self) -> Result<(), Error> {
        self.wal.check().map_err(|error| Error::Failed(error.to_string()))
    }

    /// Nothing goes to the log any more. Gives what waited for it.
    pub(super) fn stop(&mut self) -> (VecDeque<Waiting>, VecDeque<Spoken>) {
        self.retry_at = None;
        if !self.held.is_empty() {
            // Other partitions that have no room say so again.
            self.memory.set_disk_full(false);
        }
        self.rest = Rest::default();
        (self.under_way.stop(), std::mem::take(&mut self.held))
    }

    /// Another replica leads. Gives back what this one had for the log, in order, as its senders had it, and the questions that
    /// waited for it. Some of it may still be committed.
    pub(super) fn take_back(&mut self, wall: Timestamp) -> (Vec<Spoken>, Vec<Question>) {
        let now = self.clock.now();
        let (waiting, held) = self.stop();
        let (mut spoken, mut questions) = (Vec::new(), Vec::new());
        for waiting in waiting {
            match waiting {
                Waiting::Entry(entry) => spoken.extend(entry.into_submissions()),
                Waiting::Question(question) => questions.push(question),
                Waiting::Chunk | Waiting::Applied => {}
            }
        }
        for submitted in spoken.iter_mut().flat_map(|spoken| &mut spoken.submission.commands) {
            if let Command::Enqueue { message, .. } | Command::EnqueueOnce { message, .. } = &mut submitted.command {
                message.expires_at = message.expires_at.map(|time| of_wall(time, now, wall));
            }
        }
        spoken.extend(held);
        (spoken, questions)
    }

    /// These replicas are to decide.
    pub(super) fn set_replicas(&mut self, wanted: Places) {
        self.journal.set_replicas(wanted);
    }

    /// The node's log.
    pub(super) fn wal(&self) -> &Wal {
        &self.wal
    }

    /// The state was replaced by that of another replica, whose snapshot is this one's now.
    pub(super) fn replaced(&mut self, known_upto: LogIndex) {
        self.snapshots.replaced(known_upto);
    }

    /// Another replica than that of `node` is to lead: that of `to`, or the one that has most.
    pub(super) fn hand_over(&mut self, node: u64, to: Option<u64>) {
        let Seats { voters, lags, .. } = self.journal.seats();
        let others = voters.into_iter().filter(|voter| *voter != node && to.is_none_or(|to| to == *voter));
        let known = others.filter_map(|voter| Some((lags.get(&voter).copied().flatten()?, voter)));
        if let Some((_, to)) = known.min() {
            self.journal.hand_over(to);
        }
    }

    /// The other replicas are gone for good.
    pub(super) fn decide_alone(&mut self) {
        self.journal.decide_alone();
    }

    /// Ends the journal, and waits until nothing of it is on its way any more.
    pub(super) async fn close(self) {
        self.journal.close().await;
    }

    /// The replicas.
    pub(super) fn seats(&self) -> Seats {
        self.journal.seats()
    }

    /// A snapshot is worth it now.
    pub(super) fn wants_snapshot(&self) -> bool {
        self.snapshots.is_due(self.waits_for_room)
    }

    /// Begins a snapshot, unless one is being made. Whether the owner is to take it at once; else the journal asks for it.
    pub(super) fn begin_snapshot(&mut self) -> bool {
        self.snapshots.begin() && self.journal.begin_snapshot()
    }

    /// Has the state after the last applied entry written, as `parts` gives it.
    pub(super) fn take_snapshot(
        &mut self,
        (position, is_at_rest): ((LogIndex, Term), bool),
        request: Option<SnapshotRequest>,
        parts: impl FnOnce(bool, LogIndex) -> Parts,
    ) {
        let note = match &request {
            Some(request) => request.note(),
            None if self.under_way.is_ahead() => rest_note(is_at_rest),
            None => self.journal.snapshot_note(),
        };
        self.snapshots.take(position, note, request, parts);
    }

    /// Bodies of so many bytes are not needed any more.
    pub(super) fn note_forgotten(&mut self, bytes: u64) {
        self.snapshots.note_forgotten(bytes);
    }

    /// Turns what the journal says into what the owner has to do: entries of this run come back as they were made.
    fn event(&mut self, event: JournalEvent) -> LogEvent {
        match event {
            JournalEvent::Committed { index, term, entry: Committed::Own } => {
                let entry = self.under_way.commit();
                if let Some(entry) = &entry {
                    self.snapshots.note_applied(index, entry.payload_bytes());
                }
                self.pump();
                if self.under_way.is_ahead() {
                    self.snapshots.note_synced(index);
                    return LogEvent::Synced { index };
                }
                LogEvent::Committed { index, term, entry }
            }
            JournalEvent::Committed { index, term, entry: Committed::Other(payload) } => {
                if !payload.is_empty() {
                    self.snapshots.note_applied(index, payload.len());
                }
                self.snapshots.note_synced(index);
                LogEvent::Former { index, term, payload }
            }
            JournalEvent::Written { index } => LogEvent::Written { index },
            JournalEvent::Leads { term } => {
                self.term = term;
                LogEvent::Leads { term }
            }
            JournalEvent::Follows { leader, .. } => LogEvent::Follows { leader },
            JournalEvent::Snapshot(request) => LogEvent::SnapshotWanted(request),
            JournalEvent::Offered(offer) => LogEvent::Offered(offer),
            JournalEvent::Install { index, term, request } => LogEvent::Install { index, term, request },
            JournalEvent::Stopped(error) => LogEvent::Stopped(error),
        }
    }

    fn submit(&mut self, entry: Entry, encoded: Vec<EntryBytes>) {
        if self.under_way.is_ahead() {
            self.rest.note_made(entry.is_rest());
        }
        self.under_way.push(entry, encoded);
        self.pump();
    }

    /// Defines the sets that the next entry names.
    fn define(&mut self, sets: Vec<(GroupSetId, Vec<GroupId>)>, now: Timestamp) {
        let mut entry = Entry::default();
        for (set, groups) in sets {
            entry.push_own(&self.internal, Command::DefineGroupSet { set, groups });
        }
        if !entry.is_empty() {
            let encoded = entry.encode(now, self.chunk_bytes, self.is_counted, |_| {});
            self.submit(entry, encoded);
        }
    }

    /// The log up to a snapshot that is there may go; tried again when there is no room to say so. Whether that is done.
    fn purge(&mut self) -> bool {
        let Some((index, term)) = self.snapshots.purge_due() else { return true };
        match self.journal.purge(index, term) {
            Err(Error::Busy | Error::DiskFull) => return false,
            Err(error) => tracing::warn!(partition = self.partition.0, %error, "the log could not be purged"),
            Ok(()) => {}
        }
        self.snapshots.purged();
        true
    }

    /// Whether the log can take an entry; else it would wait for ever.
    fn fits(&self, entry: &EntryBytes) -> bool {
        const ENTRY_OVERHEAD_BYTES: usize = 256;
        const BODY_OVERHEAD_BYTES: usize = 32;
        let bodies: usize = entry.bodies.iter().map(|body| body.size_bytes() + BODY_OVERHEAD_BYTES).sum();
        entry.payload.len() + bodies + ENTRY_OVERHEAD_BYTES <= self.record_bytes_max
    }
}

/// A group in the definition of a set, with room.
const SET_GROUP_BYTES: usize = 12;

/// Translates a wall clock's time into the partition's.
fn of_wall(time: Timestamp, wall: Timestamp, now: Timestamp) -> Timestamp {
    if time >= wall { now.plus_ms(time.since_ms(wall)) } else { Timestamp(now.0.saturating_sub(wall.since_ms(time))) }
}
