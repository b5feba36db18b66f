//! What came is gathered into entries of bounded size: submissions are put together, or cut where an entry would become
//! too large.

use std::collections::VecDeque;
use std::sync::Arc;

use braid_machine::Command;

use super::entry::{Entry, command_bytes, message_bytes};
use super::said::Said;
use super::spoken::Spoken;
use crate::limits::{ENTRY_BYTES_MAX, ENTRY_COMMANDS_MAX};
use crate::mailbox::Mailbox;
use crate::submission::{Submission, Submitted};

/// How large an entry may become.
#[derive(Clone, Copy, Debug)]
pub(super) struct EntryLimits {
    /// Bytes that an entry gathers. What one command alone has beyond that must fit into the log too.
    pub(super) bytes_max: usize,
    /// A message with more bytes is stored in pieces of this size.
    pub(super) chunk_bytes: usize,
}

impl EntryLimits {
    /// Without a log nothing is cut into pieces.
    pub(super) const IN_MEMORY: Self = Self { bytes_max: ENTRY_BYTES_MAX, chunk_bytes: usize::MAX };
}

/// What has to be known of a submission before it goes into an entry.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Measure {
    /// About what it takes in an entry.
    pub(super) bytes: usize,
    /// It brings messages, for which there may be no room.
    pub(super) has_messages: bool,
    /// Commands that may make its sender a member.
    pub(super) attaching: usize,
}

impl Measure {
    pub(super) fn of(submission: &Submission) -> Self {
        let mut measure = Self::default();
        for submitted in &submission.commands {
            measure.bytes += bytes_of(submitted);
            measure.has_messages |= submitted.message.is_some();
            measure.attaching += usize::from(submitted.attaches());
        }
        measure
    }
}

/// The entries that are being gathered.
#[derive(Debug)]
pub(super) struct Gathering {
    limits: EntryLimits,
    /// On whose behalf the partition's own commands are.
    partition: Arc<Mailbox>,
    open: Entry,
    closed: VecDeque<Entry>,
}

impl Gathering {
    pub(super) fn new(limits: EntryLimits, partition: Arc<Mailbox>) -> Self {
        Self { limits, partition, open: Entry::default(), closed: VecDeque::new() }
    }

    /// Adds a submission of at most so many bytes.
    pub(super) fn add(&mut self, spoken: Spoken, bytes: usize) {
        let fits = self.open.bytes() + bytes <= self.limits.bytes_max
            && self.open.commands() + spoken.submission.commands.len() <= ENTRY_COMMANDS_MAX
            && bytes <= self.limits.chunk_bytes;
        if fits {
            self.open.push(spoken, bytes);
        } else {
            self.divide(spoken);
        }
    }

    /// Adds a command of the partition's own. The entry ends where it would become too large.
    pub(super) fn add_own(&mut self, command: Command) {
        self.open.push_own(&self.partition, command);
        if self.open.commands() >= ENTRY_COMMANDS_MAX || self.open.bytes() >= self.limits.bytes_max {
            self.close();
        }
    }

    /// A command of the node, for its own partition.
    pub(super) fn of_node(&self, command: Command) -> Submission {
        Submission::of(&self.partition, command, crate::Answer::Silent)
    }

    /// Adds what nobody counts.
    pub(super) fn add_own_submission(&mut self, submission: Submission) {
        submission.commands.into_iter().for_each(|submitted| self.add_own(submitted.command));
    }

    /// Says who speaks, where that alone has consequences.
    pub(super) fn add_speaker(&mut self, said: Said) {
        let submission = Submission { from: Arc::clone(&self.partition), commands: Vec::new(), in_flight_bytes: 0 };
        self.open.push(Spoken { said, submission }, 0);
    }

    /// Ends the entry: what comes next is in another.
    pub(super) fn close(&mut self) {
        if !self.open.is_empty() {
            self.closed.push_back(std::mem::take(&mut self.open));
        }
    }

    /// Nothing is gathered.
    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty() && self.closed.is_empty()
    }

    /// Takes everything back.
    pub(super) fn take_all(&mut self) -> Vec<Spoken> {
        self.close();
        std::mem::take(&mut self.closed).into_iter().flat_map(Entry::into_submissions).collect()
    }

    /// The next entry that has ended.
    pub(super) fn next(&mut self) -> Option<Entry> {
        self.closed.pop_front()
    }

    /// Puts a submission into entries, cut where one would become too large. A message with chunks is alone in its entry.
    fn divide(&mut self, spoken: Spoken) {
        let alone_bytes = self.limits.chunk_bytes.min(self.limits.bytes_max);
        let mut rest = Some(spoken);
        while let Some(mut spoken) = rest.take() {
            let room = ENTRY_COMMANDS_MAX.saturating_sub(self.open.commands());
            let (mut count, mut bytes, mut is_alone) = (0, 0, false);
            for submitted in spoken.submission.commands.iter().take(room) {
                let size_bytes = bytes_of(submitted);
                let is_large = submitted.message.as_deref().is_some_and(|message| message_bytes(message) > alone_bytes);
                let is_full = is_large || self.open.bytes() + bytes + size_bytes > self.limits.bytes_max;
                if is_full && (count > 0 || !self.open.is_empty()) {
                    break;
                }
                bytes += size_bytes;
                count += 1;
                if is_large {
                    is_alone = true;
                    break;
                }
            }
            if count < spoken.submission.commands.len() {
                rest = Some(spoken.split_off(count));
            }
            // An empty one still gives back the bytes that it has in flight.
            if count > 0 || rest.is_none() {
                self.open.push(spoken, bytes);
            }
            if rest.is_some() || is_alone {
                self.close();
            }
        }
    }
}

/// What a command takes in an entry.
fn bytes_of(submitted: &Submitted) -> usize {
    command_bytes(&submitted.command) + submitted.message.as_deref().map_or(0, message_bytes)
}
