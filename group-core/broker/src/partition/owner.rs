//! The owner of a partition: jobs in, entries to the log, committed entries applied, results out.
//!
//! It never waits for the disk while it could do something else: what comes while entries are being written is gathered
//! for the next one. Without a log an entry is applied as soon as it is made.

mod installing;
mod questions;
mod replicated;

use std::sync::Arc;
use std::time::Instant;

use braid_machine::{Command, Refused};
use braid_replica::{Error, ReplicaId, SnapshotRequest};
use braid_types::{LogIndex, PartitionId, Term};
use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};

use super::bodies::Failure;
use super::entry::Decoded;
use super::following::Following;
use super::gathering::{EntryLimits, Gathering, Measure};
use super::groups::Groups;
use super::job::{Job, Question};
use super::log::{LogEvent, PartitionLog, Waiting};
use super::spoken::Spoken;
use super::surroundings::Surroundings;
use crate::limits::{ROUND_SUBMISSIONS_MAX, TIME_MARK_MS, UNSENT_DELIVERIES_MAX};
use crate::{Mailbox, Submission};

/// Events of the log that are looked at before results are handed out.
const EVENTS_PER_ROUND_MAX: usize = 64;

/// What a partition does.
#[derive(Debug)]
pub(super) enum Role {
    /// What former runs left is applied; jobs wait. Somebody waits to hear that it serves, or why it does not.
    Replaying(oneshot::Sender<Result<(), Error>>),
    /// Another replica leads, or none does: what is asked goes there.
    Following,
    /// This replica is to lead, as soon as its groups agree with the catalog.
    Agreeing,
    /// Jobs are taken, and have effects.
    Leading,
    /// Out of service: everything is refused.
    Stopped,
}

/// Why an owner has ended.
#[derive(Debug)]
pub(super) enum End {
    /// Nobody has a handle on the partition any more.
    Unneeded,
    /// This replica is out of service, and that one takes its place, with nothing. Somebody waits for it.
    BeginsAnew(ReplicaId, oneshot::Sender<()>),
}

/// The owner of one partition.
pub(super) struct Owner {
    id: PartitionId,
    role: Role,
    gathering: Gathering,
    /// `None`: nothing is kept, an entry counts as soon as it is made.
    log: Option<Box<PartitionLog>>,
    groups: Groups,
    /// Of a replicated partition.
    following: Option<Box<Following>>,
    /// A state that was fetched is to take the place of this one.
    installing: Option<(LogIndex, Term, SnapshotRequest)>,
    successor: Option<(ReplicaId, oneshot::Sender<()>)>,
    node: Surroundings,
}

impl Owner {
    /// `internal`: on whose behalf the partition's own commands are.
    pub(super) fn new(
        (id, internal): (PartitionId, Arc<Mailbox>),
        role: Role,
        log: Option<Box<PartitionLog>>,
        groups: Groups,
        following: Option<Box<Following>>,
        node: Surroundings,
    ) -> Self {
        let limits = log.as_ref().map_or(EntryLimits::IN_MEMORY, |log| log.entry_limits());
        let (gathering, installing) = (Gathering::new(limits, internal), None);
        Self { id, role, gathering, log, groups, following, installing, successor: None, node }
    }

    /// Works until all handles are gone, or this replica begins anew.
    pub(super) async fn run(&mut self, jobs: &mut mpsc::UnboundedReceiver<Job>) -> End {
        let mut taken = Vec::with_capacity(ROUND_SUBMISSIONS_MAX);
        loop {
            self.catch_up();
            self.end_round().await;
            let takes_jobs = self.takes_jobs();
            let deadline = if takes_jobs { self.deadline() } else { None };
            let due = tokio::time::sleep_until(deadline.unwrap_or_else(Instant::now).into());
            let retry = self.log.as_ref().and_then(|log| log.retry_at());
            let retry_due = tokio::time::sleep_until(retry.unwrap_or_else(Instant::now).into());
            let again = self.following.as_mut().and_then(|following| following.patience());
            let again_due = tokio::time::sleep_until(again.unwrap_or_else(Instant::now).into());
            tokio::select! {
                biased;
                event = next_event(self.log.as_mut()) => self.event(event),
                count = jobs.recv_many(&mut taken, ROUND_SUBMISSIONS_MAX), if takes_jobs => {
                    if count == 0 {
                        self.finish().await;
                        return End::Unneeded;
                    }
                    self.take(&mut taken);
                    if let Some((replica, begun)) = self.successor.take() {
                        return End::BeginsAnew(replica, begun);
                    }
                }
                () = due, if deadline.is_some() => self.tick(),
                () = retry_due, if retry.is_some() => self.retry(),
                () = again_due, if again.is_some() => {
                    self.following.iter_mut().for_each(|following| following.lose_patience());
                }
            }
        }
    }

    /// Another entry may be made.
    fn takes_jobs(&self) -> bool {
        match self.role {
            Role::Replaying(_) => false,
            Role::Leading => self.log.as_ref().is_none_or(|log| log.takes_entries()),
            Role::Following | Role::Agreeing | Role::Stopped => true,
        }
    }

    /// When something is due: it expires, times out, or is to be tried again.
    fn deadline(&mut self) -> Option<Instant> {
        if !matches!(self.role, Role::Leading) {
            return None;
        }
        let time = self.groups.machine().next_deadline()?.plus_ms(1);
        match &mut self.log {
            None => Some(self.node.clock.instant_of(time)),
            Some(log) => log.instant_of(time.min(self.groups.machine().time().plus_ms(TIME_MARK_MS))),
        }
    }

    /// Takes what came as one entry, or several where it is too much for one.
    fn take(&mut self, jobs: &mut Vec<Job>) {
        let _step = tracing::trace_span!("gather", jobs = jobs.len()).entered();
        for job in jobs.drain(..) {
            match job {
                Job::Submit(submission) => self.gather(submission),
                Job::ConnectionClosed { node, connection, kept, mut unsent } => {
                    let room = UNSENT_DELIVERIES_MAX.saturating_sub(unsent.len());
                    unsent.extend(self.groups.unsent(connection).take(room));
                    // A connection without members here needs no log entry.
                    if self.groups.concerns(node, connection) {
                        let kept = kept.into_iter().collect();
                        self.say(Command::ConnectionLost { node, connection, kept, unsent });
                    } else {
                        self.groups.forget_connection(connection);
                    }
                }
                Job::NodeLost { node } => self.gathering.add_own(Command::NodeLost { node }),
                Job::Answer(question) => {
                    self.close_entry();
                    self.answer_in_turn(question);
                }
                Job::CheckLog => self.check_log(),
                Job::Snapshot => self.begin_snapshot(),
                Job::Leads(far) => self.following.iter_mut().for_each(|following| following.found(Arc::clone(&far))),
                Job::Replicated(job) => self.replica_job(job),
                Job::Fetched(offer, fetched) => self.fetched(offer, fetched),
            }
        }
        self.close_entry();
    }

    fn gather(&mut self, submission: Submission) {
        if matches!(self.role, Role::Stopped) {
            return self.groups.refuse(submission, Refused::Faulted);
        }
        let is_idle = self.gathering.is_empty() && self.log.as_ref().is_none_or(|log| !log.has_waiting());
        if is_idle && matches!(self.role, Role::Leading) && self.groups.answer_empty_get(&submission) {
            return;
        }
        for _ in 0..submission.commands.iter().filter(|submitted| submitted.attaches()).count() {
            self.groups.expect_member(&submission.from);
        }
        match &mut self.following {
            None => self.admit(submission.into()),
            Some(following) => {
                let spoken = following.asked().number(submission);
                if matches!(self.role, Role::Leading) { self.admit(spoken) } else { following.ask(spoken) }
            }
        }
    }

    /// Takes commands on for the log, where there is one.
    fn admit(&mut self, spoken: Spoken) {
        let measure = Measure::of(&spoken.submission);
        let going = match &mut self.log {
            Some(log) if measure.has_messages => log.hold_back(spoken),
            _ => Some(spoken),
        };
        if let Some(spoken) = going {
            self.gathering.add(spoken, measure.bytes);
        }
    }

    /// Says something on behalf of the node.
    fn say(&mut self, command: Command) {
        match self.gathering.of_node(command) {
            submission if self.following.is_some() => self.gather(submission),
            submission => self.gathering.add_own_submission(submission),
        }
    }

    /// An entry that says only what time it is.
    fn tick(&mut self) {
        self.gathering.add_own(Command::Tick);
        self.close_entry();
    }

    /// What the log could not take is tried again.
    fn retry(&mut self) {
        let held = self.log.as_mut().map(|log| log.retry()).unwrap_or_default();
        for spoken in held {
            let measure = Measure::of(&spoken.submission);
            self.gathering.add(spoken, measure.bytes);
        }
        self.close_entry();
    }

    /// Ends the entry that is being gathered. All that are complete go their way: to the log, or applied at once.
    fn close_entry(&mut self) {
        self.gathering.close();
        while let Some(mut entry) = self.gathering.next() {
            match &mut self.log {
                _ if matches!(self.role, Role::Stopped) => self.groups.refuse_entry(entry, Refused::Faulted),
                Some(log) => {
                    let now = self.node.clock.now();
                    if let Err(entry) = log.propose(entry, now) {
                        // It is small, so the log takes it.
                        drop(entry.stand_in().map(|stand_in| log.propose(stand_in, now)));
                        self.groups.refuse_entry(entry, Refused::LimitReached);
                    }
                }
                None => {
                    entry.set_time(self.node.clock.now());
                    let (index, term) = self.groups.position();
                    self.groups.advance(LogIndex(index.0 + 1), term);
                    self.groups.apply(entry);
                }
            }
        }
    }

    /// Takes what the log has to say now.
    fn catch_up(&mut self) {
        for _ in 0..EVENTS_PER_ROUND_MAX {
            let Some(event) = self.log.as_mut().and_then(|log| log.try_next()) else { break };
            self.event(event);
        }
    }

    fn event(&mut self, event: LogEvent) {
        match event {
            LogEvent::Committed { index, term, entry } => {
                self.groups.advance(index, term);
                if let Some(entry) = entry {
                    self.groups.apply(entry);
                }
            }
            LogEvent::Written { index } => self.groups.written(index),
            LogEvent::Synced { index } => self.groups.synced(index),
            LogEvent::Former { index, term, payload } => {
                self.groups.advance(index, term);
                self.replay(index, payload);
            }
            LogEvent::Due(question) => self.answer(question),
            LogEvent::Leads { term } if self.following.is_some() => self.begin_to_agree(term),
            LogEvent::Leads { term } => self.lead(term),
            LogEvent::Follows { leader } => self.follow(leader),
            LogEvent::SnapshotWanted(request) => self.take_snapshot(Some(request)),
            LogEvent::SnapshotEnded => {}
            LogEvent::Offered(offer) => self.fetch(offer),
            LogEvent::Install { index, term, request } => self.installing = Some((index, term, request)),
            LogEvent::Stopped(error) => self.stop(&error),
        }
    }

    fn replay(&mut self, index: LogIndex, payload: Bytes) {
        match Decoded::read(payload) {
            Ok(Some(entry)) => match &mut self.following {
                Some(following) => {
                    self.groups.follow(entry, following.asked());
                    self.answer_due();
                }
                None => self.groups.replay(entry),
            },
            Ok(None) => {}
            Err(error) => {
                let why = format!("entry {} cannot be read: {error}", index.0);
                self.stop(&Error::LogDamaged { partition: self.id, why });
            }
        }
    }

    /// What former runs left is applied; now this one says that it begins: all members of before are gone.
    fn lead(&mut self, term: Term) {
        self.groups.lead(term);
        if let Some(log) = &mut self.log {
            log.lead(self.groups.machine());
        }
        let former = std::mem::replace(&mut self.role, Role::Leading);
        let node = self.node.node;
        let nodes = self.groups.machine().nodes_of_members();
        if !self.groups.is_at_rest() && !nodes.is_empty() {
            self.gathering.add_own(Command::Doubt);
        }
        for node in nodes {
            self.gathering.add_own(Command::NodeLost { node });
        }
        self.gathering.add_own(Command::Lead { node });
        self.close_entry();
        if let Role::Replaying(answer) = former {
            self.answer_in_turn(Question::Serves { answer });
        }
    }

    async fn end_round(&mut self) {
        if let Some(error) = self.log.as_mut().and_then(|log| log.take_failure()) {
            self.stop(&error);
        }
        if let Err(Failure { why, is_damage }) = self.groups.read_missing().await {
            let damaged = |why| Error::LogDamaged { partition: self.id, why };
            self.stop(&if is_damage { damaged(why) } else { Error::Failed(why) });
        }
        self.install().await;
        self.groups.send_letters().await;
        let losses = self.groups.take_losses();
        if !losses.is_empty() {
            losses.into_iter().for_each(|command| self.say(command));
            self.close_entry();
        }
        let freed = self.groups.end_round();
        let Some(log) = &mut self.log else { return };
        if let Some(index) = self.groups.waits_for_disk() {
            log.hurry(index);
        }
        log.note_forgotten(freed);
        if log.wants_snapshot() {
            self.begin_snapshot();
        }
    }

    /// Begins a snapshot, unless one is being made.
    fn begin_snapshot(&mut self) {
        let log = self.log.as_mut().filter(|_| !matches!(self.role, Role::Stopped | Role::Replaying(_)));
        if log.is_some_and(|log| log.begin_snapshot()) {
            self.take_snapshot(None);
        }
    }

    fn take_snapshot(&mut self, request: Option<SnapshotRequest>) {
        let Some(log) = &mut self.log else { return };
        log.note_forgotten(self.groups.forget_in_log());
        let position = (self.groups.position(), self.groups.is_at_rest());
        log.take_snapshot(position, request, |needs_all, known_upto| self.groups.parts(needs_all, known_upto));
    }

    /// Steps down if the node's log has failed.
    fn check_log(&mut self) {
        if let Some(Err(error)) = self.log.as_ref().map(|log| log.check()) {
            self.stop(&error);
        }
    }

    /// The log has stopped: what waited for it is refused, and members are told that they get nothing more.
    fn stop(&mut self, error: &Error) {
        let Some(log) = self.log.as_mut().filter(|_| !matches!(self.role, Role::Stopped)) else { return };
        self.node.lose(self.id, error, true);
        let (waiting, held) = log.stop();
        let former = std::mem::replace(&mut self.role, Role::Stopped);
        for waiting in waiting {
            match waiting {
                Waiting::Entry(entry) => self.groups.refuse_entry(entry, Refused::Faulted),
                Waiting::Chunk | Waiting::Applied => {}
                Waiting::Question(question) => self.answer(question),
            }
        }
        for spoken in held.into_iter().chain(self.take_asked()) {
            self.groups.refuse(spoken.submission, Refused::Faulted);
        }
        self.groups.stop();
        if let Role::Replaying(started) = former
            && started.send(Err(error.clone())).is_err()
        {
            tracing::debug!("nobody waits for the partition");
        }
    }

    /// Ends for good, with all that it has in the log.
    pub(super) async fn close(self) {
        if let Some(log) = self.log {
            log.close().await;
        }
    }

    /// All handles are gone: what was taken still goes to the log.
    async fn finish(&mut self) {
        if let Some(log) = self.log.as_mut().filter(|_| matches!(self.role, Role::Leading)) {
            log.rest();
        }
        while self.log.as_ref().is_some_and(|log| log.has_waiting()) {
            let event = next_event(self.log.as_mut()).await;
            self.event(event);
            self.catch_up();
            self.end_round().await;
        }
    }
}

/// The next event of the log; never, without one.
async fn next_event(log: Option<&mut Box<PartitionLog>>) -> LogEvent {
    match log {
        Some(log) => log.next().await,
        None => std::future::pending().await,
    }
}
