//! What goes to a Raft group, without waiting for it: in order, each taken up as soon as there is room.

use std::{
    collections::VecDeque,
    fmt,
    sync::Arc,
    task::{Context, Poll, Waker},
    time::Duration,
};

use futures_util::future::BoxFuture;
use openraft::raft::ClientWriteResult;

use super::{
    Seats,
    group::Group,
    refusals::OnRefusal,
    types::{Proposed, QuorumTypes},
};
use crate::{limits::SNAPSHOT_KNOWN_MS, types::LogId};

/// Something for the group.
pub(super) enum Call {
    Propose(Proposed, OnRefusal<ClientWriteResult<QuorumTypes>>),
    /// Another replica is to lead.
    HandOver(u64),
    /// There is a new durable snapshot: what it holds may be purged. When the group is just looking at the one before it
    /// misses this one; then it learns of it with the next.
    ///
    /// With it comes the last entry that keeps an old file of the log. Up to there nothing is kept for other replicas: the last
    /// thousand entries of a quiet partition could keep a thousand files that busy ones have filled.
    Snapshot(Option<LogId>, Option<braid_types::LogIndex>),
}

/// Calls on their way to a Raft group.
#[derive(Default)]
pub(super) struct Outbox {
    /// The oldest call, on its way. Dropping it would lose the call.
    going: Option<BoxFuture<'static, ()>>,
    waiting: VecDeque<Call>,
}

impl fmt::Debug for Outbox {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { going, waiting } = self;
        f.debug_struct("Outbox").field("going", &going.is_some()).field("waiting", &waiting.len()).finish()
    }
}

impl Outbox {
    /// Takes a call on. It is usually gone when this returns.
    pub(super) fn send(&mut self, group: Option<&Arc<Group>>, call: Call) {
        self.waiting.push_back(call);
        if let Some(group) = group {
            // Who waits for it, if it has to wait, is whoever flushes.
            let _is_flushed = self.poll_flush(group, &mut Context::from_waker(Waker::noop()));
        }
    }

    /// Proposals that are not on their way yet never will be.
    pub(super) fn drop_proposals(&mut self) {
        self.waiting.retain(|call| !matches!(call, Call::Propose(..)));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.going.is_none() && self.waiting.is_empty()
    }

    /// Ready when all calls are gone.
    pub(super) fn poll_flush(&mut self, group: &Arc<Group>, context: &mut Context<'_>) -> Poll<()> {
        loop {
            let going = match &mut self.going {
                Some(going) => going,
                None => match self.waiting.pop_front() {
                    Some(call) => self.going.insert(Box::pin(make(Arc::clone(group), call))),
                    None => return Poll::Ready(()),
                },
            };
            if going.as_mut().poll(context).is_pending() {
                return Poll::Pending;
            }
            self.going = None;
        }
    }
}

/// Gives up what the group keeps for others beside its snapshot, as far as `upto`.
async fn purge(group: Arc<Group>, last: Option<LogId>, upto: u64) {
    let waiting = group.wait(Some(Duration::from_millis(SNAPSHOT_KNOWN_MS)));
    let known = waiting.metrics(|metrics| metrics.snapshot >= last, "a snapshot is known").await;
    if let Ok(Some(snapshot)) = known.map(|metrics| metrics.snapshot) {
        drop(group.trigger().purge_log(snapshot.index.min(upto)).await);
    }
}

/// A group that does not take it has stopped, which its owner is told otherwise.
async fn make(group: Arc<Group>, call: Call) {
    match call {
        Call::Propose(proposed, responder) => drop(group.client_write_ff(proposed, Some(responder)).await),
        Call::HandOver(to) => drop(group.trigger().transfer_leader(to).await),
        Call::Snapshot(last, last_old) => {
            let upto = if Seats::of(&group).is_alone() { Some(u64::MAX) } else { last_old.map(|index| index.0) };
            if group.trigger().snapshot().await.is_ok()
                && let Some(upto) = upto
            {
                tokio::spawn(purge(group, last, upto));
            }
        }
    }
}
