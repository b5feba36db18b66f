//! The owner answers questions, each when all that came before it is applied.

use braid_machine::Command;
use braid_types::{GroupId, GroupSettings};
use hashbrown::HashMap;

use super::{Owner, Role};
use crate::Totals;
use crate::partition::job::Question;

impl Owner {
    /// Answers when what came before is applied.
    pub(super) fn answer_in_turn(&mut self, question: Question) {
        if let (Role::Leading, Question::Reconcile { wanted, .. }) = (&self.role, &question) {
            // At once: in its turn it would undo what the catalog says meanwhile.
            self.configure(wanted);
        }
        let due = match (&mut self.log, question) {
            (_, question) if question.is_for_now() => Some(question),
            // Whoever asks a replica has waited before, and not longer than it wants to.
            (_, question @ Question::Inspect { .. }) if self.following.is_some() => Some(question),
            (None, question) => Some(question),
            (Some(_), question) if matches!(self.role, Role::Following | Role::Agreeing) => {
                return self.ask_in_turn(question);
            }
            (Some(log), question) => log.ask(question),
        };
        if let Some(question) = due {
            self.answer(question);
        }
    }

    pub(super) fn answer(&mut self, question: Question) {
        let is_heard = match question {
            Question::Inspect { groups, answer } => {
                let now = match &mut self.log {
                    None => self.node.clock.now(),
                    Some(log) if matches!(self.role, Role::Leading) => log.now(),
                    // Whoever asks a follower has had an entry made just before.
                    Some(_) => self.groups.machine().time(),
                };
                answer.send(self.groups.inspect(groups, now)).is_ok()
            }
            Question::Totals { answer } => {
                let is_serving = !matches!(self.role, Role::Stopped | Role::Replaying(_));
                // Of replicas one is counted.
                let totals =
                    if matches!(self.role, Role::Following) { Totals::default() } else { self.groups.totals() };
                answer.send(Totals { is_serving, ..totals }).is_ok()
            }
            Question::Memos { group, answer } => answer.send(self.groups.memos(group)).is_ok(),
            Question::Held { group, first, keeper, answer } => {
                answer.send(self.groups.held(group, first, keeper.as_ref())).is_ok()
            }
            Question::Large { size_bytes_min, answer } => answer.send(self.groups.large(size_bytes_min)).is_ok(),
            // Nobody is told that something is done of which that is not known.
            Question::Barrier { .. } | Question::Serves { .. } if matches!(self.role, Role::Stopped) => true,
            Question::Barrier { answer } => answer.send(()).is_ok(),
            Question::Serves { answer } => answer.send(Ok(())).is_ok(),
            Question::Leads { answer } => answer.send(()).is_ok(),
            Question::Seats { answer } => answer.send(self.seats()).is_ok(),
            Question::Reconcile { wanted, upto, answer } => {
                self.reconcile(wanted, upto);
                self.answer_in_turn(Question::Barrier { answer });
                true
            }
        };
        if !is_heard {
            tracing::debug!("nobody waits for the answer any more");
        }
    }

    /// Makes the groups that are wanted and not here, and deletes those that are here, were made by the catalog (their
    /// ids are at most `upto`) and are not wanted: their deletion was committed and did not get here (promise P3).
    pub(super) fn reconcile(&mut self, wanted: Vec<(GroupId, GroupSettings)>, upto: GroupId) {
        let mut wanted: HashMap<GroupId, GroupSettings> = wanted.into_iter().collect();
        for group in self.groups.machine().group_ids() {
            if wanted.remove(&group).is_none() && group <= upto {
                self.gathering.add_own(Command::DeleteGroup { group, if_unused: false, if_empty: false });
            }
        }
        let mut missing: Vec<(GroupId, GroupSettings)> = wanted.into_iter().collect();
        missing.sort_unstable_by_key(|(group, _)| *group);
        for (group, settings) in missing {
            self.gathering.add_own(Command::CreateGroup { group, settings: Box::new(settings) });
        }
        self.close_entry();
    }

    /// Gives groups the settings that the catalog has for them: a policy may have changed while nobody led.
    pub(super) fn configure(&mut self, wanted: &[(GroupId, GroupSettings)]) {
        for (group, settings) in wanted {
            if self.groups.machine().group(*group).is_some_and(|known| known.settings() != settings) {
                self.gathering.add_own(Command::Configure { group: *group, settings: Box::new(settings.clone()) });
            }
        }
        self.close_entry();
    }
}
