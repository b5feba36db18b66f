//! Pause and resume: a member whose connection goes and comes back, with what it holds.

use braid_types::MemberId;

use crate::context::Context;
use crate::fault::Sound;
use crate::group::Group;
use crate::member::Presence;
use crate::{Credit, Effect, Receiver, Refused, Reply};

impl Group {
    /// Sends a member nothing until it is resumed.
    pub(crate) fn pause(&mut self, context: &mut Context<'_>, id: MemberId) -> Sound<Reply> {
        self.change_present(context, id, |member| {
            member.presence = Presence::Paused;
            Reply::Done
        })
    }

    /// A member goes on under a new receiver with a new window. It need not be paused: a connection may be taken over
    /// before its loss was noticed. It has its time anew for what it holds.
    pub(crate) fn resume(
        &mut self,
        context: &mut Context<'_>,
        id: MemberId,
        receiver: Receiver,
        messages: u32,
    ) -> Sound<Reply> {
        let now = context.now();
        self.note_handing_out(now);
        if let Some(member) = self.members.get(id).filter(|member| member.is_present()) {
            context.attachments.remove(member.receiver, context.group, id);
            context.attachments.insert(receiver, context.group, id);
        }
        self.change_present(context, id, |member| {
            member.presence = Presence::Attached;
            member.unacked.restart(now);
            member.overdue.clear();
            member.receiver = receiver;
            member.credit = Credit::Window { messages };
            Reply::Done
        })
    }

    /// The same, and what the member holds is sent again, before anything new.
    pub(crate) fn resume_anew(
        &mut self,
        context: &mut Context<'_>,
        id: MemberId,
        receiver: Receiver,
        messages: u32,
    ) -> Sound<Reply> {
        let reply = self.resume(context, id, receiver, messages)?;
        let member = self.members.get(id).filter(|_| reply == Reply::Done);
        let held = member.into_iter().flat_map(|member| member.unacked.iter());
        context.effects.extend(held.map(|(delivery, handed_out)| Effect::Deliver {
            receiver,
            group: context.group,
            member: id,
            delivery,
            message: handed_out.message.id,
            redelivered: true,
            delivery_count: handed_out.message.delivery_count,
            acquired_count: handed_out.message.acquired_count,
            settled: false,
        }));
        Ok(reply)
    }

    /// Changes a member that has not ended.
    pub(super) fn change_present(
        &mut self,
        context: &mut Context<'_>,
        id: MemberId,
        change: impl FnOnce(&mut crate::member::Member) -> Reply,
    ) -> Sound<Reply> {
        let Some(member) = self.members.get_mut(id).filter(|member| member.is_present()) else {
            return Ok(Reply::Refused(Refused::NoSuchMember));
        };
        let reply = change(member);
        self.refresh(context, id)?;
        self.elect(context)?;
        Ok(reply)
    }
}
