//! What waits until the log is synced. In a partition with one replica an entry is applied as soon as it has its place in the log,
//! and most of what follows from it is told at once. What promises something is told when the disk has it, and so is what a
//! loss of the log's end would turn into a lie: see [`Withheld::keeps_answer`] and [`Withheld::keeps`].
//!
//! Invariant: what waits is told in the order in which it came about; no delivery overtakes another one to its connection.

use std::collections::VecDeque;
use std::sync::Arc;

use braid_machine::{Command, Effect, Reply};
use braid_types::{ConnectionId, DeliveryId, GroupId, LogIndex, MemberId, MessageId};
use hashbrown::HashMap;

use crate::limits::ADVANCE_OF_MEMBER_MAX;
use crate::{Answer, Mailbox};

/// Something that waits.
#[derive(Debug)]
pub(super) enum News {
    /// An answer to a command.
    Answer { from: Arc<Mailbox>, answer: Answer, group: GroupId, reply: Reply },
    /// A consequence of one.
    Effect(Effect),
}

impl News {
    /// Whose deliveries must not overtake it.
    fn holds_up(&self) -> Option<ConnectionId> {
        match self {
            Self::Answer { from, answer: Answer::Attach { .. } | Answer::AttachSession(_), .. } => {
                Some(from.connection())
            }
            Self::Effect(Effect::Deliver { receiver, .. }) => Some(receiver.connection),
            Self::Answer { .. } | Self::Effect(_) => None,
        }
    }
}

/// What waits for the disk.
#[derive(Debug, Default)]
pub(super) struct Withheld {
    /// The log is synced up to here. `None`: an entry is applied when it counts, and nothing waits.
    synced: Option<LogIndex>,
    /// The last rest (`log/rest.rs`). If the disk's log ends with it, nothing is in doubt after a crash: so until the disk has an entry
    /// behind it, no message that had waited is handed out for an acknowledgement that only memory has.
    rested_in: LogIndex,
    waiting: VecDeque<(LogIndex, News)>,
    /// Messages that members were handed before the disk had what gave them the credit: by which entry, and how many each.
    advanced: VecDeque<(LogIndex, MemberId)>,
    advances: HashMap<MemberId, u32>,
    /// Connections whose deliveries wait because of what waits before them, and how much that is.
    held_up: HashMap<ConnectionId, usize>,
    /// The last entry that settled something.
    settled_in: LogIndex,
    /// Messages that are taken once: sent again after a loss of the log's end, they would be new. Those that are not synced.
    once: VecDeque<MessageId>,
}

impl Withheld {
    /// From now on entries are applied before they are synced; all up to `index` are.
    pub(super) fn begin(&mut self, index: LogIndex) {
        (self.synced, self.rested_in) = (Some(index), index);
    }

    /// The entry `index` says that nothing is missing behind it.
    pub(super) fn note_rest(&mut self, index: LogIndex) {
        self.rested_in = index;
    }

    /// A command is applied next, whose place is `at`.
    pub(super) fn note(&mut self, at: MessageId, command: &Command) {
        if self.synced.is_none() {
            return;
        }
        match command {
            Command::Settle { .. } | Command::Detach { .. } => self.settled_in = at.index,
            Command::EnqueueOnce { .. } => self.once.push_back(at),
            _ => {}
        }
    }

    /// An answer waits when it is a proof: a confirm, or that something is done. One that proves nothing waits if an
    /// acknowledgement is not synced yet, for it may be on the same channel (promise P7). A new member whose first deliveries
    /// wait (`has_effects`) is told with them: clients look for messages as soon as they have the answer.
    pub(super) fn keeps_answer(&self, answer: &Answer, reply: &Reply, has_effects: bool) -> bool {
        let Some(synced) = self.synced else { return false };
        match answer {
            Answer::Silent => false,
            Answer::Attach { .. } => has_effects || self.settled_in > synced,
            Answer::SetWindow { .. } => self.settled_in > synced,
            Answer::Get { .. } => self.settled_in > synced || !matches!(reply, Reply::Got { taken: None }),
            Answer::Confirm { .. }
            | Answer::ConfirmPart { .. }
            | Answer::Detach { .. }
            | Answer::AttachSession(_)
            | Answer::Once(_) => true,
        }
    }

    /// What leaves the partition waits. So do deliveries to members that the disk does not have yet, for after a crash nobody would
    /// know to flag them; to sessions and of messages that are taken once, for those must not come twice. `now` is the entry that it
    /// follows from.
    pub(super) fn keeps(&mut self, effect: &Effect, now: LogIndex) -> bool {
        let Some(synced) = self.synced else { return false };
        match effect {
            Effect::Deliver { receiver, member, message, .. } => {
                receiver.attachment == 0
                    || member.index > synced
                    || (!self.held_up.is_empty() && self.held_up.contains_key(&receiver.connection))
                    || (!self.once.is_empty() && self.once.binary_search(message).is_ok())
                    || (message.index < now && !self.advance(*member, now))
            }
            Effect::Dropped { kept, .. } => *kept,
            Effect::Cancelled { .. } | Effect::GroupExpired { .. } | Effect::Unused { .. } => true,
            Effect::Forget { .. } | Effect::MemberOverdue { .. } => false,
        }
    }

    /// A message that had waited is handed out by what only memory knows. `false`: it has to wait.
    fn advance(&mut self, member: MemberId, now: LogIndex) -> bool {
        if self.synced <= Some(self.rested_in) {
            return false;
        }
        let advance = self.advances.entry(member).or_default();
        let has_room = *advance < ADVANCE_OF_MEMBER_MAX;
        if has_room {
            *advance += 1;
            self.advanced.push_back((now, member));
        }
        has_room
    }

    /// Entries are applied before they are synced.
    pub(super) fn is_ahead(&self) -> bool {
        self.synced.is_some()
    }

    /// Deliveries that wait for a connection, by attachment.
    pub(super) fn of(&self, connection: ConnectionId) -> impl Iterator<Item = (u32, DeliveryId)> {
        self.waiting.iter().filter_map(move |(_, news)| match news {
            News::Effect(Effect::Deliver { receiver, delivery, .. }) if receiver.connection == connection => {
                Some((receiver.attachment, *delivery))
            }
            _ => None,
        })
    }

    /// The last entry that something waits for.
    pub(super) fn waits_until(&self) -> Option<LogIndex> {
        self.waiting.back().map(|(index, _)| *index)
    }

    /// This waits until the entry `index` is synced.
    pub(super) fn keep(&mut self, index: LogIndex, news: News) {
        if let Some(connection) = news.holds_up() {
            *self.held_up.entry(connection).or_default() += 1;
        }
        if matches!(news, News::Answer { answer: Answer::Get { .. }, .. }) {
            // The answer to the next one must not overtake it.
            self.settled_in = index;
        }
        self.waiting.push_back((index, news));
    }

    /// The log is synced up to there.
    pub(super) fn note_synced(&mut self, index: LogIndex) {
        self.synced = self.synced.map(|synced| synced.max(index));
        while self.once.front().is_some_and(|message| message.index <= index) {
            self.once.pop_front();
        }
        while let Some((_, member)) = self.advanced.pop_front_if(|(at, _)| *at <= index) {
            if let Some(advance) = self.advances.get_mut(&member) {
                *advance -= 1;
                if *advance == 0 {
                    self.advances.remove(&member);
                }
            }
        }
    }

    /// The next that waits for nothing any more.
    pub(super) fn take_due(&mut self) -> Option<News> {
        let is_due = self.waiting.front().is_some_and(|(index, _)| Some(*index) <= self.synced);
        if is_due { self.take_next() } else { None }
    }

    /// The next that waits, whether it may be told or not.
    pub(super) fn take_next(&mut self) -> Option<News> {
        let (_, news) = self.waiting.pop_front()?;
        if let Some(connection) = news.holds_up()
            && let Some(count) = self.held_up.get_mut(&connection)
        {
            *count -= 1;
            if *count == 0 {
                self.held_up.remove(&connection);
            }
        }
        Some(news)
    }
}
