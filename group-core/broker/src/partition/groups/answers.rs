//! What whoever asked hears of a command.

use std::sync::Arc;

use braid_machine::{Command, Refused, Reply};
use braid_types::{GroupId, MemberId, Ticket};

use super::Groups;
use crate::partition::bodies::Body;
use crate::partition::round::Holder;
use crate::{Answer, Item, Mailbox, Submission, Submitted};

impl Groups {
    pub(super) fn answer(&mut self, from: &Arc<Mailbox>, answer: Answer, group: GroupId, reply: Reply) {
        let refused = if let Reply::Refused(refused) = reply { Some(refused) } else { None };
        let item = match answer {
            Answer::Silent => return,
            Answer::Confirm { ticket } => Item::Confirmed { ticket, refused },
            Answer::ConfirmPart { join } => Item::ConfirmedPart { join, refused },
            Answer::Attach { attachment, label } => {
                let result = attached(reply);
                if let Ok(member) = result {
                    self.members.name(from, member, label);
                }
                Item::Attached { attachment, result }
            }
            Answer::AttachSession(waiting) => {
                let result = attached(reply);
                if waiting.send(result).is_err() {
                    tracing::debug!("nobody waits for the session's member any more");
                }
                // The connection must know the member before its first deliveries, which follow now.
                Item::Attached { attachment: 0, result }
            }
            Answer::SetWindow { attachment } => Item::WindowSet { attachment },
            Answer::Detach { attachment } => Item::Detached { attachment },
            Answer::Get { ticket, attachment } => return self.answer_get(from, (ticket, attachment), group, reply),
            Answer::Once(waiting) => {
                if waiting.send(reply).is_err() {
                    tracing::debug!("nobody waits for the reply any more");
                }
                return;
            }
        };
        self.round.push(from, item);
    }

    /// Answers a submission that is one get from an empty group, so that polling writes nothing to the log. `false`: it is
    /// something else. All that came before it has to be applied and on the disk.
    pub(in crate::partition) fn answer_empty_get(&mut self, submission: &Submission) -> bool {
        let [Submitted { command: Command::Get { group, .. }, answer: Answer::Get { ticket, attachment }, .. }] =
            submission.commands[..]
        else {
            return false;
        };
        let is_empty = self.machine.group(group).is_some_and(|group| group.has_nothing_to_get());
        if is_empty {
            self.round.push(&submission.from, Item::Got { ticket, attachment, taken: Ok(None) });
        }
        is_empty
    }

    fn answer_get(
        &mut self,
        from: &Arc<Mailbox>,
        (ticket, attachment): (Ticket, u32),
        group: GroupId,
        mut reply: Reply,
    ) {
        if let Reply::Got { taken: Some(taken) } = &mut reply {
            taken.acquired_count = self.told_acquired(taken.acquired_count);
        }
        let mut unread = None;
        let taken = match reply {
            Reply::Got { taken: Some(taken) } => Ok(match self.bodies.get(taken.message) {
                Body::Here(message) => Some((taken, message)),
                Body::InLog => {
                    unread = Some(taken);
                    Some((taken, self.round.blank()))
                }
                Body::Gone => None,
            }),
            Reply::Got { taken: None } => Ok(None),
            other => Err(refusal_of(other)),
        };
        let place = self.round.push(from, Item::Got { ticket, attachment, taken });
        if let (Some(place), Some(taken)) = (place, unread) {
            let holder = Holder { member: taken.member, delivery: taken.delivery, is_settled: false };
            self.round.lacks(place, group, taken.message, holder);
        }
    }
}

fn attached(reply: Reply) -> Result<MemberId, Refused> {
    if let Reply::Attached { member } = reply { Ok(member) } else { Err(refusal_of(reply)) }
}

fn refusal_of(reply: Reply) -> Refused {
    if let Reply::Refused(refused) = reply { refused } else { Refused::Faulted }
}
