//! What all kinds of migration share: the two brokers, the report, the wish to stop, and when to try again.

use std::cell::{RefCell, RefMut};
use std::time::Duration;

use braid_client::{ClientError, Received, Subscription};
use bytes::Bytes;
use futures_util::FutureExt;
use tokio::sync::watch;

use crate::limits::{BATCH_MESSAGES_MAX, RETRY_MS, TRIES_MAX};
use crate::report::{Report, Row};
use crate::side::Side;

/// The header of a message that the target may have twice.
pub(crate) const FLAG: &str = "x-migration-redelivered";

/// The header of what a bridge of MQTT or NATS has carried: a bridge in the other direction does not carry it back.
pub(crate) const CARRIED: &str = "x-migrated";

/// How long a migration goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// It says what it would do, and changes nothing.
    DryRun,
    /// Until the source has nothing more.
    Once,
    /// Until it is stopped.
    Follow,
}

/// A migration; all of its work runs in one task.
#[derive(Debug)]
pub struct Migration {
    pub(crate) source: Side,
    pub(crate) target: Side,
    pub(crate) mode: Mode,
    report: RefCell<Report>,
    is_stopped: watch::Sender<bool>,
}

impl Migration {
    /// Nothing is connected yet.
    #[must_use]
    pub fn new(source: Side, target: Side, mode: Mode) -> Self {
        Self { source, target, mode, report: RefCell::default(), is_stopped: watch::Sender::new(false) }
    }

    /// What was done so far. Hold it briefly, never across an await.
    pub fn report(&self) -> RefMut<'_, Report> {
        self.report.borrow_mut()
    }

    /// It takes no more messages, and ends when those that it has are at the target.
    pub fn stop(&self) {
        self.is_stopped.send_replace(true);
    }

    pub(crate) fn is_stopped(&self) -> bool {
        *self.is_stopped.borrow()
    }

    pub(crate) async fn stopped(&self) {
        // The sender is here, so this cannot fail.
        drop(self.is_stopped.subscribe().wait_for(|is_stopped| *is_stopped).await);
    }

    pub(crate) fn row(&self, name: &str) -> RefMut<'_, Row> {
        RefMut::map(self.report(), |report| report.rows.entry(name.to_owned()).or_default())
    }

    /// The target has taken messages of a row.
    pub(crate) fn count(&self, name: &str, moved: usize, flagged: usize) {
        let mut row = self.row(name);
        (row.moved, row.flagged, row.trouble) = (row.moved + moved as u64, row.flagged + flagged as u64, None);
    }

    /// The same, where it may have refused some, which are named by their keys.
    pub(crate) fn count_relayed(
        &self,
        name: &str,
        (sent, flagged): (usize, usize),
        refused: Vec<(Bytes, ClientError)>,
    ) {
        self.count(name, sent - refused.len(), flagged);
        for (key, why) in refused {
            self.report().leave_out(format!("a message to {}: {why}", String::from_utf8_lossy(&key)));
        }
    }

    /// Notes an error of a row, and waits for the next try. Gives the error back if there is to be none.
    pub(crate) async fn before_retry(
        &self,
        name: &str,
        error: ClientError,
        tries: &mut u32,
    ) -> Result<(), ClientError> {
        self.row(name).trouble = Some(error.to_string());
        *tries = tries.saturating_add(1);
        if self.is_stopped() || is_final(&error) || (self.mode != Mode::Follow && *tries >= TRIES_MAX) {
            return Err(error);
        }
        tokio::time::sleep(Duration::from_millis(RETRY_MS)).await;
        Ok(())
    }
}

/// Adds the messages that have come already, without waiting for any.
pub(crate) fn gather(source: &mut impl Subscription, batch: &mut Vec<Received>) -> Result<(), ClientError> {
    while batch.len() < BATCH_MESSAGES_MAX.into()
        && let Some(received) = source.next().now_or_never()
    {
        batch.push(received?);
    }
    Ok(())
}

pub(crate) fn was_carried(received: &Received) -> bool {
    received.headers.iter().any(|(name, _)| name == CARRIED)
}

/// Another try would end the same: no right, a wrong password, a message that cannot be taken, another bridge with this
/// session.
fn is_final(error: &ClientError) -> bool {
    match error {
        ClientError::Input(_) | ClientError::Protocol(_) => true,
        ClientError::Refused { code: Some(code), .. } => {
            matches!(code, 403 | 406 | 501 | 530 | 0x86 | 0x87 | 0x8E | 0x8F | 0x95)
        }
        ClientError::Refused { code: None, reason } => reason.contains("Violation") || reason.contains("Invalid"),
        ClientError::Unreachable { .. } | ClientError::TimedOut { .. } | ClientError::Lost(_) => false,
    }
}
