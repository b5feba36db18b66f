//! What waits for the disk is told: some of it when the log is written, the rest when it is synced.

use std::sync::Arc;

use braid_machine::{Effect, Refused, Reply};
use braid_types::{ConnectionId, DeliveryId, GroupId, LogIndex};

use super::Groups;
use crate::partition::withheld::News;
use crate::{Answer, Mailbox};

impl Groups {
    /// Tells what became of a command, now or when the disk has it.
    pub(super) fn reply(&mut self, from: &Arc<Mailbox>, answer: Answer, group: GroupId, reply: Reply) {
        if self.withheld.keeps_answer(&answer, &reply, !self.effects.is_empty()) {
            let from = Arc::clone(from);
            self.withheld.keep(self.index, News::Answer { from, answer, group, reply });
        } else {
            self.answer(from, answer, group, reply);
        }
    }

    /// This is carried out when the disk has what it follows from.
    pub(super) fn keep_effect(&mut self, effect: Effect) {
        self.withheld.keep(self.index, News::Effect(effect));
    }

    /// Deliveries of a connection that were not sent yet, by attachment.
    pub(in crate::partition) fn unsent(&self, connection: ConnectionId) -> impl Iterator<Item = (u32, DeliveryId)> {
        self.unwritten.of(connection).chain(self.withheld.of(connection))
    }

    /// Somebody is told something when the disk has this entry.
    pub(in crate::partition) fn waits_for_disk(&self) -> Option<LogIndex> {
        self.withheld.waits_until().max(self.unwritten.waits_until())
    }

    /// The log outlives this process up to there.
    pub(in crate::partition) fn written(&mut self, index: LogIndex) {
        self.unwritten.note_written(index);
        while let Some((connection, items)) = self.unwritten.take_due() {
            for item in items {
                self.push_to(connection, item);
            }
        }
    }

    /// The log is synced up to there.
    pub(in crate::partition) fn synced(&mut self, index: LogIndex) {
        self.written(index);
        self.withheld.note_synced(index);
        while let Some(news) = self.withheld.take_due() {
            match news {
                News::Answer { from, answer, group, reply } => self.answer(&from, answer, group, reply),
                News::Effect(effect) => self.carry_out(effect, true),
            }
        }
    }

    /// The log will never be synced: nothing that waits for it is done.
    pub(super) fn refuse_withheld(&mut self) {
        while let Some(news) = self.withheld.take_next() {
            match news {
                News::Answer { from, answer, group, .. } => {
                    self.answer(&from, answer, group, Reply::Refused(Refused::Faulted));
                }
                News::Effect(effect @ Effect::Cancelled { .. }) => self.carry_out(effect, true),
                News::Effect(_) => {}
            }
        }
    }
}
