//! Messages that wait before they may be tried again. They are neither ready nor held
//! by a member.
//!
//! Invariant: ordered by the time at which they are due, then by age.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;

use braid_types::{MessageId, Timestamp};

use crate::message::HeldMessage;

/// Messages by the time at which they are due.
#[derive(Debug, Default)]
pub(crate) struct Delayed {
    #[expect(clippy::box_collection, reason = "made on first use: most groups delay nothing, and stay smaller")]
    by_time: Option<Box<BTreeMap<(Timestamp, MessageId), HeldMessage>>>,
}

impl Delayed {
    /// Messages.
    pub(crate) fn count(&self) -> u64 {
        u64::try_from(self.by_time.as_deref().map_or(0, BTreeMap::len)).unwrap_or(u64::MAX)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.count() == 0
    }

    /// A message that may be tried again at `due`.
    pub(crate) fn insert(&mut self, due: Timestamp, message: HeldMessage) {
        self.by_time.get_or_insert_default().insert((due, message.id), message);
    }

    /// When the first is due.
    pub(crate) fn first_due(&self) -> Option<Timestamp> {
        self.by_time.as_ref()?.first_key_value().map(|((due, _), _)| *due)
    }

    /// Takes the first message if it is due.
    pub(crate) fn take_due(&mut self, now: Timestamp) -> Option<HeldMessage> {
        let first = self.by_time.as_mut()?.first_entry()?;
        (first.key().0 <= now).then(|| first.remove())
    }

    /// All messages with their times.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Timestamp, &HeldMessage)> {
        self.by_time.as_deref().into_iter().flatten().map(|((due, _), message)| (*due, message))
    }

    pub(crate) fn into_messages(self) -> impl Iterator<Item = HeldMessage> {
        self.by_time.into_iter().flat_map(|by_time| by_time.into_values())
    }
}
