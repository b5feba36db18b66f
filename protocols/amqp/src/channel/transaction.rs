//! Transactions: what a channel publishes and settles after `tx.select` waits here for `tx.commit`.
//!
//! A commit asks whether all exchanges are there; if not, nothing of it happens. Then it publishes in order, settles, and is
//! answered when all of it is safe. As in RabbitMQ it is no unit over a crash: what was carried out before the crash stays.
//!
//! Invariant: a delivery that was settled here is in nobody's hands but the transaction's; a rollback gives it back under
//! its old tag.

use alloc::{boxed::Box, collections::BTreeSet, vec::Vec};

use braid_types::{Outcome, Publish, PublishResult, Request, Timestamp};
use bytes::Bytes;

use super::{Channel, unacked::UnackedDelivery};
use crate::{
    Exception, ReplyCode,
    connection::{Answer, Outlet, publish_ticket},
    limits::{UNCOMMITTED_BYTES_MAX, UNCOMMITTED_OVERHEAD_BYTES},
    method::{Method, basic, tx},
};

/// What waits for the next commit, and a commit that waits for its publishes.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    publishes: Vec<Publish>,
    size_bytes: usize,
    settles: Vec<(u64, UnackedDelivery, Outcome)>,
    /// Those of `settles` that went to consumers: they still count against the channel's prefetch.
    open_of_consumers: usize,
    /// Those that `publishes` name.
    exchanges: BTreeSet<Bytes>,
    stage: Stage,
}

/// Where a transaction is.
#[derive(Clone, Copy, Debug, Default)]
enum Stage {
    /// It gathers.
    #[default]
    Open,
    /// So many exchanges are asked for.
    Checking { remaining: usize },
    /// So many publishes have no answer; whether one of them was refused.
    Publishing { remaining: usize, is_partial: bool },
}

impl Transaction {
    /// A delivery is to be settled with the next commit.
    pub(super) fn settle(&mut self, tag: u64, delivery: UnackedDelivery, outcome: Outcome) {
        self.open_of_consumers += usize::from(delivery.subscription.is_some());
        self.settles.push((tag, delivery, outcome));
    }

    pub(super) const fn open_of_consumers(&self) -> usize {
        self.open_of_consumers
    }

    /// Publishes and settles that wait for the commit.
    pub(super) fn uncommitted(&self) -> (usize, usize) {
        (self.publishes.len(), self.settles.len())
    }

    pub(super) const fn is_committing(&self) -> bool {
        !matches!(self.stage, Stage::Open)
    }
}

impl Channel {
    pub(super) fn select_transactions(&mut self, outlet: &mut Outlet) -> Result<(), Exception> {
        if self.confirms.is_some() {
            return Err(Exception::new(ReplyCode::PreconditionFailed, "cannot switch from confirm to tx mode"));
        }
        self.transaction.get_or_insert_default();
        self.reply(outlet, tx::SelectOk::ID)
    }

    /// Keeps a publish for the next commit.
    pub(super) fn publish_later(&mut self, outlet: &mut Outlet, publish: Publish) -> Result<(), Exception> {
        let Some(transaction) = &mut self.transaction else { return Ok(()) };
        let size_bytes = publish.message.size_bytes() + UNCOMMITTED_OVERHEAD_BYTES;
        if outlet.uncommitted_bytes > 0 && outlet.uncommitted_bytes + size_bytes > UNCOMMITTED_BYTES_MAX {
            return Err(Exception::new(ReplyCode::PreconditionFailed, "too much waits for a commit"));
        }
        outlet.uncommitted_bytes += size_bytes;
        transaction.size_bytes += size_bytes;
        if !transaction.exchanges.contains(&publish.message.exchange) {
            transaction.exchanges.insert(publish.message.exchange.clone());
        }
        transaction.publishes.push(publish);
        Ok(())
    }

    pub(super) fn commit(&mut self, outlet: &mut Outlet, now: Timestamp) -> Result<(), Exception> {
        let transaction = self.transaction.as_mut().ok_or_else(not_transactional)?;
        let exchanges = core::mem::take(&mut transaction.exchanges);
        if exchanges.is_empty() {
            return self.carry_out(outlet, now);
        }
        transaction.stage = Stage::Checking { remaining: exchanges.len() };
        for name in exchanges {
            let ticket = self.call(outlet, basic::Publish::ID, Answer::Checked)?;
            outlet.request(Request::CheckExchange { ticket, name });
        }
        Ok(())
    }

    /// One of the exchanges is there.
    pub(crate) fn checked(&mut self, outlet: &mut Outlet, now: Timestamp) -> Result<(), Exception> {
        let Some(transaction) = &mut self.transaction else { return Ok(()) };
        match &mut transaction.stage {
            Stage::Checking { remaining: 1 } => self.carry_out(outlet, now),
            Stage::Checking { remaining } => {
                *remaining -= 1;
                Ok(())
            }
            Stage::Open | Stage::Publishing { .. } => Ok(()),
        }
    }

    fn carry_out(&mut self, outlet: &mut Outlet, now: Timestamp) -> Result<(), Exception> {
        let Some(transaction) = &mut self.transaction else { return Ok(()) };
        outlet.uncommitted_bytes -= core::mem::take(&mut transaction.size_bytes);
        let publishes = core::mem::take(&mut transaction.publishes);
        transaction.stage = Stage::Publishing { remaining: publishes.len(), is_partial: false };
        self.has_unsynced |= !transaction.settles.is_empty();
        for (number, publish) in (1..).zip(publishes) {
            let ticket = Some(publish_ticket(self.number, self.incarnation, number));
            outlet.request(Request::Publish(Publish { ticket, ..publish }));
        }
        for (_, delivery, outcome) in transaction.settles.drain(..) {
            outlet.settle(delivery.key, outcome);
        }
        transaction.open_of_consumers = 0;
        self.send_waiting(outlet, now);
        self.finish_commit(outlet)
    }

    /// The broker's answer to a publish of the commit.
    pub(super) fn committed(&mut self, outlet: &mut Outlet, result: PublishResult) -> Result<(), Exception> {
        if let Some(Stage::Publishing { remaining, is_partial }) = self.transaction.as_mut().map(|one| &mut one.stage) {
            *remaining = remaining.saturating_sub(1);
            *is_partial |= matches!(result, PublishResult::Refused(_));
        }
        self.finish_commit(outlet)
    }

    fn finish_commit(&mut self, outlet: &mut Outlet) -> Result<(), Exception> {
        let Some(transaction) = &mut self.transaction else { return Ok(()) };
        let Stage::Publishing { remaining: 0, is_partial } = transaction.stage else { return Ok(()) };
        transaction.stage = Stage::Open;
        if is_partial {
            let failed = Exception::new(ReplyCode::PreconditionFailed, "partial tx completion");
            return Err(failed.about(tx::Commit::ID));
        }
        self.reply(outlet, tx::CommitOk::ID)
    }

    pub(super) fn rollback(&mut self, outlet: &mut Outlet) -> Result<(), Exception> {
        if self.transaction.is_none() {
            return Err(not_transactional());
        }
        self.forget_transaction(outlet);
        self.transaction = Some(Box::default());
        self.reply(outlet, tx::RollbackOk::ID)
    }

    /// Publishes that were not committed never were, and deliveries are open again.
    pub(super) fn forget_transaction(&mut self, outlet: &mut Outlet) {
        let Some(transaction) = self.transaction.take() else { return };
        outlet.uncommitted_bytes -= transaction.size_bytes;
        self.unacked.restore(transaction.settles.into_iter().map(|(tag, delivery, _)| (tag, delivery)));
    }
}

fn not_transactional() -> Exception {
    Exception::new(ReplyCode::PreconditionFailed, "channel is not transactional")
}
