//! A journal that is a Raft group on the write-ahead log.
//!
//! The owner's proposals go to openraft in order and without an answer; what is committed comes back through the
//! forwarder. The leader's id, which no two runs have in common, and a number tell own proposals from others. When one is
//! refused, or another leads, nobody knows what becomes of those on their way: the owner is told that it does not lead, and
//! what is committed of them comes to it as to any other replica.

mod forwarder;
mod gate;
mod group;
mod in_flight;
mod leading;
mod mending;
mod outbox;
mod quorums;
mod reader;
mod record;
mod refusals;
mod replica_id;
mod resuming;
mod seat;
mod snapshots;
mod start;
mod storage;
#[cfg(test)]
mod suite;
mod transfer;
mod types;

use std::{
    future::{pending, poll_fn},
    sync::Arc,
};

use braid_log::Wal;
use braid_types::{CorruptBytes, LogIndex, PartitionId, Term};
use bytes::Bytes;
use openraft::{
    alias::WatchReceiverOf, async_runtime::watch::WatchReceiver, metrics::RaftMetrics, metrics::RaftServerMetrics,
};
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::JoinHandle,
};

use self::{
    forwarder::{Forwarded, Forwarder, advance},
    gate::Gate,
    group::Group,
    in_flight::InFlight,
    outbox::{Call, Outbox},
    record::{installed_note, read_note},
    refusals::Refusals,
    resuming::{Resuming, is_mark},
    seat::Changing,
    snapshots::{Made, Snapshots},
    start::{Identity, end_of},
    storage::{Failure, Storage},
    types::{Entry, Payload, Proposed},
};
use super::{
    Committed, EntryBytes, JournalEvent, SnapshotRequest,
    standing::{Standing, check_has_snapshot},
};
use crate::{
    Error, alone,
    limits::ENTRIES_FORWARDED_MAX,
    store::record::{read_vote, snapshot_meta},
    types::{LeaderId, SnapshotMeta},
};
pub use mending::Unmended;
pub(crate) use quorums::put_addressee;
pub use quorums::{Quorums, Seat};
pub(super) use reader::QuorumReader;
pub use replica_id::ReplicaId;
pub use seat::{Places, Seats};
pub use transfer::{SnapshotOffer, Source};
pub(crate) use types::QuorumTypes;

type Watch<T> = WatchReceiverOf<QuorumTypes, T>;

/// The journal of a partition that is a Raft group.
pub(super) struct QuorumJournal {
    wal: Wal,
    identity: Identity,
    /// The highest term that a former run may have led in.
    former_term: u64,
    stage: Stage,
    forwarded: mpsc::Receiver<Forwarded>,
    /// What the leader wants this replica to go on from.
    offers: mpsc::Receiver<SnapshotOffer>,
    /// What a snapshot is of that is made now.
    handed_out: SnapshotMeta,
    /// As whom this replica leads, once all that was committed before is handed out.
    leads: Option<LeaderId>,
    /// What the owner knows.
    told: Told,
    /// The replicas that are to decide, while this one leads.
    wanted: watch::Sender<Option<Places>>,
    changing: Changing,
    refusals: Arc<Refusals>,
    /// This one may still lead, and finds out.
    resuming: Option<Resuming>,
    snapshots: Snapshots,
    outbox: Outbox,
    in_flight: InFlight,
    gate: Gate,
    /// Comes after what was just told.
    stashed: Option<JournalEvent>,
    /// Ends when nothing of the group runs any more.
    ending: Option<JoinHandle<()>>,
}

/// What the owner knows of who leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Told {
    Nothing,
    Leads,
    Follows { leader: Option<u64>, term: u64 },
}

enum Stage {
    /// What a former run committed may already come.
    Starting(JoinHandle<Result<Arc<Group>, Error>>),
    Running(Arc<Group>, Watch<RaftServerMetrics<QuorumTypes>>),
    /// It ends; why is not known yet.
    Ending(Watch<RaftMetrics<QuorumTypes>>),
    Stopped(Error),
}

/// What the owner's task is woken for.
enum News {
    Forwarded(Forwarded),
    Offered(SnapshotOffer),
    Started(Result<Arc<Group>, Error>),
    /// Nothing more is forwarded.
    Ended,
    /// The owner has answered the request for a snapshot.
    Snapshot(Made),
    /// The role in the group may have changed, or calls have gone.
    Changed,
    /// A proposal was refused.
    Refused,
    Stopped(Error),
}

impl QuorumJournal {
    pub(super) fn open(wal: Wal, partition: PartitionId, seat: Seat) -> Result<Self, Error> {
        let standing = Standing::of(&wal, partition)?;
        let damaged = |error: CorruptBytes| Error::LogDamaged { partition, why: error.to_string() };
        let vote = standing.vote().map(read_vote).transpose().map_err(damaged)?;
        // Before its first vote a group writes its first membership and nothing else.
        if vote.is_none() && (standing.last().is_some_and(|last| last > LogIndex(0)) || standing.snapshot.is_some()) {
            return Err(Error::OtherKind { partition });
        }
        let note = standing.snapshot.as_ref().map(|snapshot| snapshot.note.clone());
        let (handed_out, is_installed) = note.map(read_note).transpose().map_err(damaged)?.unwrap_or_default();
        let next = handed_out.last_log_id.map_or(0, |last| last.index + 1);
        // What came from another replica is there before the log is told to go on behind it.
        if !is_installed {
            standing.check_reaches(LogIndex(0), LogIndex(next))?;
        }
        let identity = Identity { partition, replica: seat.replica, failure: Failure::default() };
        let storage = Storage::new(wal.clone(), partition, identity.failure.clone(), Arc::clone(&seat.quorums));
        let (owner, forwarded) = mpsc::channel(ENTRIES_FORWARDED_MAX);
        let (to_offer, offers) = mpsc::channel(1);
        let snapshot = Arc::new(Mutex::new(handed_out.clone()));
        let forwarder = Forwarder::new(owner, Arc::clone(&snapshot));
        let stage = Stage::Starting(tokio::spawn(start::start(identity.clone(), seat, storage, forwarder, to_offer)));
        Ok(Self {
            wal,
            identity,
            former_term: vote.map_or(0, |vote| vote.leader_id.term),
            stage,
            forwarded,
            offers,
            handed_out,
            leads: None,
            told: Told::Nothing,
            wanted: watch::Sender::default(),
            changing: Changing::default(),
            refusals: Arc::default(),
            resuming: None,
            snapshots: Snapshots::new(snapshot),
            outbox: Outbox::default(),
            in_flight: InFlight::default(),
            gate: Gate::default(),
            stashed: None,
            ending: None,
        })
    }

    pub(super) fn offer(&mut self, entry: &mut EntryBytes) -> Result<(), Error> {
        let group = match &self.stage {
            Stage::Running(group, _) if self.told == Told::Leads => group,
            Stage::Starting(_) | Stage::Running(..) => return Err(Error::NotLeader { leader: None }),
            Stage::Ending(_) => return Err(Error::ShutDown),
            Stage::Stopped(error) => return Err(error.clone()),
        };
        entry.check()?;
        if !self.in_flight.has_room(entry.size_bytes()) || !self.gate.pass(entry.payload.is_empty()) {
            return Err(Error::Busy);
        }
        let number = self.in_flight.add(entry.size_bytes());
        let EntryBytes { payload, bodies, .. } = std::mem::take(entry);
        let proposed = Proposed { number, payload, bodies };
        self.outbox.send(Some(group), Call::Propose(proposed, self.refusals.watch(number)));
        Ok(())
    }

    pub(super) async fn next(&mut self) -> JournalEvent {
        if let Some(event) = self.stashed.take() {
            return event;
        }
        loop {
            if let Some(event) = self.announce() {
                return event;
            }
            if matches!(self.stage, Stage::Running(..))
                && let Some(request) = self.snapshots.request(&self.handed_out)
            {
                return JournalEvent::Snapshot(request);
            }
            let event = match self.news().await {
                News::Forwarded(Forwarded::Entry(entry)) => self.take(entry),
                News::Forwarded(Forwarded::Install(meta, answer)) => Some(self.install(meta, answer)),
                News::Offered(offer) => Some(JournalEvent::Offered(offer)),
                News::Started(Ok(group)) => {
                    let metrics = group.server_metrics();
                    self.stage = Stage::Running(group, metrics);
                    self.announce().or_else(|| self.look())
                }
                News::Started(Err(error)) | News::Stopped(error) => Some(self.stop(error)),
                News::Ended => {
                    self.end();
                    None
                }
                News::Snapshot(made) => {
                    self.end_snapshot(&made);
                    None
                }
                News::Changed => self.look(),
                News::Refused => Some(self.doubt()),
            };
            if let Some(event) = event {
                return event;
            }
        }
    }

    pub(super) fn pending(&self) -> usize {
        self.in_flight.len()
    }

    /// These replicas are to decide. It is seen to while this one leads.
    pub(super) fn set_replicas(&mut self, wanted: Places) {
        self.wanted.send_replace(Some(wanted));
        self.change_replicas();
    }

    /// The replicas, as this one knows them.
    pub(super) fn seats(&self) -> Seats {
        if let Stage::Running(group, _) = &self.stage { Seats::of(group) } else { Seats::default() }
    }

    /// Asks another replica to lead; nothing may be on its way.
    pub(super) fn hand_over(&mut self, to: u64) {
        if let Stage::Running(group, _) = &self.stage
            && let Some(to) = Places::of(group).of_node(to).filter(|to| Places::of(group).voters.contains(to))
        {
            self.outbox.send(Some(group), Call::HandOver(to.number()));
        }
    }

    /// The other replicas are gone for good: this one goes on without them.
    pub(super) fn decide_alone(&self) {
        if let Stage::Running(group, _) = &self.stage {
            let group = Arc::clone(group);
            tokio::spawn(async move { alone::decide_alone(&group).await.inspect_err(|error| tracing::warn!(%error)) });
        }
    }

    pub(super) fn snapshot_note(&self) -> Bytes {
        snapshot_meta(&self.handed_out)
    }

    pub(super) fn begin_snapshot(&mut self) {
        self.collect_answer();
        self.snapshots.want();
    }

    /// openraft purges by itself when it learns that there is a snapshot, which is when the owner has answered the
    /// request; that is as far as it goes.
    pub(super) fn purge(&mut self, index: LogIndex) -> Result<(), Error> {
        if let Stage::Stopped(error) = &self.stage {
            return Err(error.clone());
        }
        self.collect_answer();
        check_has_snapshot(&self.wal, self.identity.partition, index)
    }

    pub(super) async fn close(mut self) {
        self.forwarded.close();
        self.outbox = Outbox::default();
        let group = match std::mem::replace(&mut self.stage, Stage::Stopped(Error::ShutDown)) {
            Stage::Starting(starting) => starting.await.ok().and_then(Result::ok),
            Stage::Running(group, _) => Some(group),
            Stage::Ending(_) | Stage::Stopped(_) => None,
        };
        if let Some(group) = group {
            // Why it ended is of no interest any more.
            drop(group.shutdown().await);
        }
        if let Some(ending) = self.ending.take() {
            drop(ending.await);
        }
    }

    /// Waits for something to happen. Cancel safe: nothing is taken that is not returned.
    async fn news(&mut self) -> News {
        let Self { stage, forwarded, offers, outbox, identity, snapshots, refusals, .. } = self;
        let first = self.in_flight.first();
        match stage {
            Stage::Starting(starting) => tokio::select! {
                biased;
                Some(forwarded) = forwarded.recv() => News::Forwarded(forwarded),
                started = starting => News::Started(started.unwrap_or_else(|error| Err(identity.reason(&error)))),
            },
            Stage::Running(group, metrics) => tokio::select! {
                biased;
                () = refusals.any_from(first) => News::Refused,
                forwarded = forwarded.recv() => forwarded.map_or(News::Ended, News::Forwarded),
                Some(offer) = offers.recv() => News::Offered(offer),
                () = poll_fn(|context| outbox.poll_flush(group, context)), if !outbox.is_empty() => News::Changed,
                made = snapshots.answer() => News::Snapshot(made),
                // It fails when the group has ended, which the other side of the channel says too.
                Ok(()) = metrics.changed() => News::Changed,
            },
            Stage::Ending(metrics) => News::Stopped(identity.reason(&end_of(metrics).await)),
            Stage::Stopped(_) => pending().await,
        }
    }

    fn take(&mut self, entry: Entry) -> Option<JournalEvent> {
        let leader_id = entry.log_id.leader_id;
        let (index, term) = (LogIndex(entry.log_id.index), Term(leader_id.term));
        advance(&mut self.handed_out, entry.log_id, &entry.payload);
        match entry.payload {
            Payload::Blank => {
                // A leader's first entry: when it is committed, all before it is.
                let led = self.leads.map_or(self.former_term, |led| led.term);
                if leader_id.node_id != self.identity.replica.number() || leader_id.term <= led {
                    return None;
                }
                // It may have led before, and lost that without anybody's noticing.
                let lost = (self.told == Told::Leads).then(|| self.follow(None, leader_id.term));
                self.leads = Some(leader_id);
                lost.or_else(|| self.announce())
            }
            Payload::Membership(_) => None,
            Payload::Normal(proposed) if is_mark(&proposed) => {
                let is_own = leader_id.node_id == self.identity.replica.number();
                if self.leads.is_some() || !is_own || self.resuming.is_none() {
                    return None;
                }
                self.leads = Some(leader_id);
                self.announce()
            }
            Payload::Normal(proposed) if self.leads != Some(leader_id) => {
                let event = JournalEvent::Committed { index, term, entry: Committed::Other(proposed.payload) };
                if self.told != Told::Leads {
                    return Some(event);
                }
                // Another one leads, which the owner has to know first.
                self.stashed = Some(event);
                Some(self.follow(None, leader_id.term))
            }
            Payload::Normal(proposed) if self.in_flight.end(proposed.number) => {
                if self.in_flight.len() == 0 {
                    self.gate.settle();
                }
                Some(JournalEvent::Committed { index, term, entry: Committed::Own })
            }
            Payload::Normal(proposed) => {
                // One before it was lost on its way to the log.
                self.stashed = Some(JournalEvent::Committed { index, term, entry: Committed::Other(proposed.payload) });
                Some(self.doubt())
            }
        }
    }

    /// The owner goes on from the state that it has fetched.
    fn install(&mut self, meta: SnapshotMeta, answer: oneshot::Sender<Result<(), Error>>) -> JournalEvent {
        let last = meta.last_log_id.map(|last| (LogIndex(last.index), Term(last.leader_id.term)));
        let (index, term) = last.unwrap_or_default();
        let request = SnapshotRequest { note: installed_note(&meta), answer };
        self.handed_out = meta;
        JournalEvent::Install { index, term, request }
    }

    fn collect_answer(&mut self) {
        if let Some(made) = self.snapshots.try_answer() {
            self.end_snapshot(&made);
        }
    }

    /// Tells the group of the snapshot, if it was made; otherwise the one before still counts.
    fn end_snapshot(&mut self, made: &Made) {
        match made {
            Ok(()) => {
                let group = if let Stage::Running(group, _) = &self.stage { Some(group) } else { None };
                let last_old = self.wal.last_old_entry(self.identity.partition);
                self.outbox.send(group, Call::Snapshot(self.snapshots.last(), last_old));
            }
            Err(error) => tracing::warn!(partition = self.identity.partition.0, %error, "a snapshot was not made"),
        }
    }

    fn end(&mut self) {
        if let Stage::Running(group, _) = &self.stage {
            let (metrics, group) = (group.metrics(), Arc::clone(group));
            self.stage = Stage::Ending(metrics);
            // Something of it may still run, if it was not the group itself that failed.
            self.ending = Some(tokio::spawn(async move { drop(group.shutdown().await) }));
        }
    }

    fn stop(&mut self, error: Error) -> JournalEvent {
        self.end();
        self.outbox = Outbox::default();
        self.stage = Stage::Stopped(error.clone());
        JournalEvent::Stopped(error)
    }
}

impl Drop for QuorumJournal {
    /// A group that runs ends by itself when nobody has a handle on it.
    fn drop(&mut self) {
        if let Stage::Starting(starting) = &self.stage {
            starting.abort();
        }
    }
}

impl std::fmt::Debug for QuorumJournal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("QuorumJournal")
            .field("partition", &self.identity.partition)
            .field("stage", &self.stage)
            .field("leads", &self.leads)
            .field("in_flight", &self.in_flight.len())
            .field("outbox", &self.outbox)
            .finish_non_exhaustive()
    }
}

impl std::fmt::Debug for Stage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Starting(_) => f.write_str("Starting"),
            Self::Running(..) => f.write_str("Running"),
            Self::Ending(_) => f.write_str("Ending"),
            Self::Stopped(error) => write!(f, "Stopped({error})"),
        }
    }
}

#[cfg(test)]
mod tests {
    use braid_log::{Options, disk::SimulatedDisk};
    use openraft::{raft::AppendEntriesRequest, vote::RaftLeaderId};

    use super::*;
    use crate::types::Vote;

    #[tokio::test]
    async fn a_group_that_another_leads_takes_no_proposals() {
        let opened = Wal::open(Options::new(1, 2), Arc::new(SimulatedDisk::new())).unwrap();
        let _threads = (opened.writer.spawn().unwrap(), opened.maintenance.spawn().unwrap());
        let seat = Seat { quorums: Quorums::alone(3), replica: 3.into(), begins: true };
        let mut journal = QuorumJournal::open(opened.wal, PartitionId(1), seat).unwrap();
        let event = journal.next().await;
        assert!(matches!(event, JournalEvent::Leads { term: Term(1) }), "{event:?}");
        let Stage::Running(group, _) = &journal.stage else { panic!("it runs") };
        let group = Arc::clone(group);
        let vote = Vote { leader_id: LeaderId::new(7, 9), committed: true };
        let (prev_log_id, leader_commit) = (journal.handed_out.last_log_id, journal.handed_out.last_log_id);
        let request = AppendEntriesRequest { vote, prev_log_id, entries: Vec::new(), leader_commit };
        group.append_entries(request).await.unwrap();
        let event = journal.next().await;
        assert!(matches!(event, JournalEvent::Follows { leader: Some(9), term: Term(7) }), "{event:?}");
        let refused = journal.offer(&mut EntryBytes::default());
        assert_eq!(refused, Err(Error::NotLeader { leader: None }));
    }
}
