//! The members that a connection has in groups: deliveries come by them, settles go by them. No IO: what is to be done is
//! in the [`Output`], and time is an argument.
//!
//! Invariants: no client has more than its window, however quick it is; what it was not sent when its connection ended goes
//! back as never tried.

use std::sync::Arc;

use braid_broker::{Answer, GroupDelivery};
use braid_catalog::refusals;
use braid_machine::limits::DELIVERIES_PER_SETTLE_MAX;
use braid_machine::{Command, MemberSettings, Receiver, Refused, Taken};
use braid_types::{
    Completion, Delivery, DeliveryId, DeliveryKey, Event, GroupId, MemberId, Message, Outcome, Protocol,
    SubscriptionId, Ticket, Timestamp, UnackedOnEnd,
};
use hashbrown::HashMap;
use smallvec::SmallVec;

use crate::conversion;
use crate::membership::{End, Membership, State, Used};
use crate::output::Output;
use crate::place::Place;
use crate::refusals::refusal_of;
use crate::second_window::{Admitted, Reason};
use crate::session_link::{OF_SESSION, SessionGroup, SessionLink};

/// A member that its group refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Gone {
    pub(crate) subscription: SubscriptionId,
    /// The client was told that the subscription is there.
    pub(crate) was_told: bool,
    /// Only its node is away.
    pub(crate) is_away: bool,
}

/// The members of one connection.
#[derive(Debug)]
pub(crate) struct Memberships {
    protocol: Protocol,
    /// By the connection's number for them.
    members: HashMap<u32, Membership>,
    /// Members that settle at hand-off and have used up half of their grant.
    hungry: Vec<u32>,
    /// Members that are handed a second window, and when they are looked at.
    opened: Vec<u32>,
    look_at: Option<Timestamp>,
    look_every_ms: u64,
    /// Members of which deliveries may still be on their way back.
    closing: usize,
    /// Auto-delete groups that members have left: what the client asks next must find them gone.
    left: Vec<GroupId>,
    /// Set when the connection ends: the client is sent nothing more. Holds what it was not sent.
    unsent: Option<Vec<(u32, DeliveryId)>>,
}

impl Memberships {
    /// Who has a second window is looked at every `look_every_ms`.
    pub(crate) fn new(protocol: Protocol, look_every_ms: u64) -> Self {
        let (members, hungry, opened) = (HashMap::new(), Vec::new(), Vec::new());
        Self {
            protocol,
            members,
            hungry,
            opened,
            look_at: None,
            look_every_ms,
            closing: 0,
            left: Vec::new(),
            unsent: None,
        }
    }

    /// The partition of a member.
    pub(crate) fn place(&self, attachment: u32) -> Option<Place> {
        self.members.get(&attachment).map(|membership| membership.place)
    }

    /// The client has deliveries that it has not settled.
    pub(crate) fn has_unsettled(&self) -> bool {
        self.members.values().any(|membership| membership.unacked > 0)
    }

    /// Adds a member that somebody else attaches, or has attached.
    pub(crate) fn insert(&mut self, attachment: u32, membership: Membership) {
        self.members.insert(attachment, membership);
    }

    /// Has a member attached to its group; the answer comes with the member.
    pub(crate) fn attach(
        &mut self,
        attachment: u32,
        membership: Membership,
        member: MemberSettings,
        answer: Answer,
        output: &mut Output,
    ) {
        let Place { partition, group } = membership.place;
        self.members.insert(attachment, membership);
        let command = Command::Attach { group, member: Box::new(member) };
        output.submissions.command(partition, command, answer);
    }

    /// The client is back in its session, whose group knows the member already.
    pub(crate) fn resume_session(&mut self, session: &SessionLink, receiver: Receiver, output: &mut Output) {
        let Some(SessionGroup { place, member: Some(member) }) = session.group else { return };
        let mut membership = Membership::known(place, SubscriptionId::SESSION, member);
        membership.was_sent = session.sends_again;
        self.members.insert(OF_SESSION, membership);
        let (Place { partition, group }, messages) = (place, u32::from(session.window));
        let command = if session.sends_again {
            Command::ResumeAnew { group, member, receiver, messages }
        } else {
            Command::Resume { group, member, receiver, messages }
        };
        output.submissions.command(partition, command, Answer::Silent);
    }

    /// The group has answered. A member that it refused is gone.
    pub(crate) fn attached(
        &mut self,
        attachment: u32,
        result: Result<MemberId, Refused>,
        output: &mut Output,
    ) -> Option<Gone> {
        let membership = self.members.get_mut(&attachment)?;
        let State::Attaching { ticket, is_window_due, end } = &mut membership.state else { return None };
        let (ticket, is_window_due, end) = (*ticket, *is_window_due, end.take());
        match result {
            Ok(member) => {
                membership.state = State::Attached(member);
                if let Some(ticket) = ticket {
                    output.complete(ticket, Ok(Completion::Done));
                }
                if is_window_due {
                    self.tell_window(attachment, output);
                }
                if let Some(end) = end {
                    self.end(attachment, end, output);
                }
                None
            }
            Err(refused) => {
                let is_away = matches!(refused, Refused::Away);
                let gone = Gone { subscription: membership.subscription, was_told: ticket.is_none(), is_away };
                let refusal = match (self.members.remove(&attachment).and_then(|gone| gone.named), refused) {
                    (Some(row), Refused::InUse | Refused::Exclusive) => {
                        refusals::in_exclusive_use(&row.name, &row.vhost)
                    }
                    _ => refusal_of(refused),
                };
                if let Some(ticket) = ticket {
                    output.complete(ticket, Err(refusal));
                }
                if let Some(ticket) = end.and_then(|end| end.ticket) {
                    output.complete(ticket, Ok(Completion::Unsubscribed { existed: false }));
                }
                Some(gone)
            }
        }
    }

    /// The client ends a member. The answer comes after its last delivery.
    pub(crate) fn end(&mut self, attachment: u32, end: End, output: &mut Output) {
        self.close_second_window(attachment, Reason::Slow, output);
        let Some(membership) = self.members.get_mut(&attachment) else {
            // Its group was deleted meanwhile.
            if let Some(ticket) = end.ticket {
                output.complete(ticket, Ok(Completion::Unsubscribed { existed: true }));
            }
            return;
        };
        if let State::Attaching { end: asked, .. } = &mut membership.state {
            *asked = Some(end);
            return;
        }
        let Some(member) = membership.member() else { return };
        if end.unacked != UnackedOnEnd::Keep {
            // They end with the member; the client settles nothing of it any more.
            membership.unacked = 0;
        }
        membership.state = State::Ending(member, end.ticket);
        let Place { partition, group } = membership.place;
        if membership.named.as_ref().is_some_and(|row| row.auto_delete && !row.is_shared()) {
            self.left.push(group);
        }
        if end.ticket.is_none() && self.protocol == Protocol::Amqp {
            output.submissions.note_unsynced(partition);
        }
        let command = Command::Detach { group, member, unacked: end.unacked };
        output.submissions.command(partition, command, Answer::Detach { attachment });
    }

    /// Members have left auto-delete groups since those were last taken.
    pub(crate) fn has_left(&self) -> bool {
        !self.left.is_empty()
    }

    pub(crate) fn take_left(&mut self) -> Vec<GroupId> {
        std::mem::take(&mut self.left)
    }

    /// Nothing more comes for a member.
    pub(crate) fn ended(&mut self, attachment: u32, output: &mut Output) {
        let Some(membership) = self.members.get_mut(&attachment) else { return };
        let State::Ending(member, ticket) = membership.state else { return };
        membership.state = State::Ended(member);
        if membership.is_over() {
            self.members.remove(&attachment);
        }
        if let Some(ticket) = ticket {
            output.complete(ticket, Ok(Completion::Unsubscribed { existed: true }));
        }
    }

    /// A member is gone because its group is.
    pub(crate) fn cancelled(&mut self, attachment: u32) -> Option<SubscriptionId> {
        self.members.remove(&attachment).map(|membership| membership.subscription)
    }

    /// A member has held deliveries for too long.
    pub(crate) fn overdue(&self, attachment: u32, output: &mut Output) {
        let attached =
            self.members.get(&attachment).filter(|membership| matches!(membership.state, State::Attached(_)));
        output.events.extend(attached.map(|membership| Event::Overdue { subscription: membership.subscription }));
    }

    /// Takes a message from a group.
    pub(crate) fn deliver(&mut self, delivery: GroupDelivery, output: &mut Output) {
        let attachment = delivery.attachment;
        let Some(membership) = self.members.get_mut(&attachment) else { return };
        if delivery.settled {
            if membership.hand_off(delivery.message.size_bytes()) {
                self.hungry.push(attachment);
            }
            return output.events.push_back(event(membership, delivery, self.protocol));
        }
        if let Some(unsent) = &mut self.unsent {
            return unsent.push((attachment, delivery.delivery));
        }
        match membership.window.admit(delivery, membership.unacked) {
            Admitted::Now(delivery) => {
                membership.unacked += 1;
                output.events.push_back(event(membership, delivery, self.protocol));
            }
            Admitted::Later => {}
            Admitted::Never(delivery) => {
                if let Some(member) = membership.member() {
                    output.submissions.settle(membership.place, member, delivery, Outcome::Released);
                }
            }
        }
    }

    /// The client has settled a delivery.
    pub(crate) fn settle(&mut self, now: Timestamp, key: DeliveryKey, outcome: Outcome, output: &mut Output) {
        if matches!(outcome, Outcome::Released | Outcome::Modified) {
            // It comes again before what never came.
            self.close_second_window(key.attachment, Reason::PutBack, output);
        }
        let Some(membership) = self.members.get_mut(&key.attachment) else { return };
        let Some(member) = membership.member() else { return };
        membership.unacked = membership.unacked.saturating_sub(1);
        output.submissions.settle(membership.place, member, DeliveryId(key.delivery), outcome);
        if let Some(next) = membership.window.next(membership.unacked) {
            membership.unacked += 1;
            output.events.push_back(event(membership, next, self.protocol));
        }
        let is_quick = membership.window.settled(now);
        if membership.is_over() {
            self.members.remove(&key.attachment);
        } else if is_quick {
            self.open_second_window(now, key.attachment, output);
        }
    }

    /// The client takes one message of a group, by a member of its own that ends with it.
    pub(crate) fn get(
        &mut self,
        ticket: Ticket,
        place: Place,
        (receiver, settled, on_loss): (Receiver, bool, Outcome),
        output: &mut Output,
    ) {
        let attachment = receiver.attachment;
        if !settled {
            self.members.insert(attachment, Membership::new(place, NO_SUBSCRIPTION, None));
        }
        let command = Command::Get { group: place.group, receiver, settled, on_loss };
        output.submissions.command(place.partition, command, Answer::Get { ticket, attachment });
    }

    /// The group has answered.
    pub(crate) fn got(
        &mut self,
        ticket: Ticket,
        attachment: u32,
        taken: Result<Option<(Taken, Arc<Message>)>, Refused>,
        output: &mut Output,
    ) {
        let (taken, message) = match taken {
            Ok(Some(taken)) => taken,
            Ok(None) => {
                self.members.remove(&attachment);
                return output.events.push_back(Event::Got { ticket, delivery: None, remaining: 0 });
            }
            Err(refused) => {
                self.members.remove(&attachment);
                return output.complete(ticket, Err(refusal_of(refused)));
            }
        };
        let key = self.members.get_mut(&attachment).map(|membership| {
            membership.state = State::Ended(taken.member);
            membership.unacked = 1;
            DeliveryKey { attachment, delivery: taken.delivery.0 }
        });
        let delivery = Delivery {
            key,
            redelivered: taken.redelivered,
            delivery_count: taken.delivery_count,
            acquired_count: taken.acquired_count,
            ..conversion::delivery(message, NO_SUBSCRIPTION, self.protocol)
        };
        let event = Event::Got { ticket, delivery: Some(Box::new(delivery)), remaining: taken.remaining };
        output.events.push_back(event);
    }

    /// The socket has taken what was delivered: members that settle at hand-off may be sent more.
    pub(crate) fn grant(&mut self, output: &mut Output) {
        for attachment in self.hungry.drain(..) {
            let Some(membership) = self.members.get_mut(&attachment) else { continue };
            let Used { messages, bytes } = membership.take_used();
            if let Some(member) = membership.member() {
                let Place { partition, group } = membership.place;
                output.submissions.command(
                    partition,
                    Command::Grant { group, member, messages, bytes },
                    Answer::Silent,
                );
            }
        }
    }

    /// The client asks for another window.
    pub(crate) fn set_window(&mut self, attachment: u32, messages: u32, output: &mut Output) {
        let Some(membership) = self.members.get_mut(&attachment) else { return };
        membership.window.set_window(messages);
        if membership.window.is_open() {
            self.close_second_window(attachment, Reason::Slow, output);
        } else if membership.window.is_closed() {
            self.tell_window(attachment, output);
        }
    }

    /// Nothing of a second window is on its way any more, and what went back is before this.
    pub(crate) fn second_window_closed(&mut self, attachment: u32, output: &mut Output) {
        self.closing = self.closing.saturating_sub(1);
        if let Some(membership) = self.members.get_mut(&attachment) {
            membership.window.closed();
            self.tell_window(attachment, output);
        }
    }

    /// Something of a second window is on its way back: items are taken although the client does not read.
    pub(crate) fn is_closing_second_window(&self) -> bool {
        self.closing > 0
    }

    /// When [`Memberships::handle_timeout`] is to be called.
    pub(crate) fn poll_timeout(&self) -> Option<Timestamp> {
        self.look_at
    }

    /// Looks whether those who have a second window still settle it.
    pub(crate) fn handle_timeout(&mut self, now: Timestamp, output: &mut Output) {
        if self.look_at.is_none_or(|look_at| look_at > now) {
            return;
        }
        let members = &mut self.members;
        let is_slow =
            |attachment: &mut u32| members.get_mut(attachment).is_none_or(|member| member.window.is_slow(now));
        let slow: Vec<u32> = self.opened.extract_if(.., is_slow).collect();
        for attachment in slow {
            self.close_second_window(attachment, Reason::Slow, output);
        }
        self.look_at = (!self.opened.is_empty()).then(|| now.plus_ms(self.look_every_ms));
    }

    /// From now on the client is sent nothing; what it was not sent will go back, not counted as tried.
    pub(crate) fn stop(&mut self, output: &mut Output) {
        if self.unsent.is_some() {
            return;
        }
        let mut unsent = Vec::new();
        for event in output.events.drain(..) {
            if let Event::Deliver(Delivery { key: Some(key), .. }) = event {
                unsent.push((key.attachment, DeliveryId(key.delivery)));
            }
        }
        for (attachment, membership) in &mut self.members {
            unsent.extend(membership.window.take_held().map(|delivery| (*attachment, delivery)));
        }
        self.unsent = Some(unsent);
    }

    /// What the client was not sent, by the members' numbers.
    pub(crate) fn take_unsent(&mut self) -> Vec<(u32, DeliveryId)> {
        self.unsent.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// The client was quick: its group hands out a second window.
    fn open_second_window(&mut self, now: Timestamp, attachment: u32, output: &mut Output) {
        let Some(membership) = self.members.get_mut(&attachment).filter(|_| self.unsent.is_none()) else { return };
        let State::Attached(member) = membership.state else { return };
        let messages = membership.window.open();
        let Place { partition, group } = membership.place;
        output.submissions.command(partition, Command::SetWindow { group, member, messages }, Answer::Silent);
        self.opened.push(attachment);
        self.look_at.get_or_insert_with(|| now.plus_ms(self.look_every_ms));
    }

    /// What is held goes back to the group, which hands out nothing until that is through: what it would hand out now
    /// would overtake it.
    fn close_second_window(&mut self, attachment: u32, reason: Reason, output: &mut Output) {
        let membership = self.members.get_mut(&attachment).filter(|membership| membership.window.is_open());
        let Some(membership) = membership else { return };
        let Some(member) = membership.member() else { return };
        let Place { partition, group } = membership.place;
        let held = membership.window.close(reason);
        self.opened.retain(|opened| *opened != attachment);
        self.closing += 1;
        let stop = Command::SetWindow { group, member, messages: 1 };
        output.submissions.command(partition, stop, Answer::SetWindow { attachment });
        for deliveries in held.chunks(DELIVERIES_PER_SETTLE_MAX) {
            let deliveries = SmallVec::from_slice(deliveries);
            let settle = Command::Settle { group, member, deliveries, outcome: Outcome::Released };
            output.submissions.command(partition, settle, Answer::Silent);
        }
    }

    /// Tells the group the client's window, now or when the member is there.
    fn tell_window(&mut self, attachment: u32, output: &mut Output) {
        let Some(membership) = self.members.get_mut(&attachment) else { return };
        if let State::Attaching { is_window_due, .. } = &mut membership.state {
            *is_window_due = true;
            return;
        }
        let (Place { partition, group }, messages) = (membership.place, membership.window.window());
        if let Some(member) = membership.member() {
            output.submissions.command(partition, Command::SetWindow { group, member, messages }, Answer::Silent);
        }
    }
}

/// What a get belongs to, which is no subscription.
const NO_SUBSCRIPTION: SubscriptionId = SubscriptionId(u64::MAX);

/// A message from a group, for the client.
fn event(membership: &Membership, delivery: GroupDelivery, protocol: Protocol) -> Event {
    let GroupDelivery { attachment, delivery, settled, redelivered, delivery_count, acquired_count, message } =
        delivery;
    Event::Deliver(Delivery {
        key: (!settled).then_some(DeliveryKey { attachment, delivery: delivery.0 }),
        // What a persistent session was sent before, it has itself and sends again by itself; what its group sends again
        // was on its way to a connection that was lost, and never reached the client, unless the node has forgotten.
        redelivered: redelivered && (attachment != OF_SESSION || membership.was_sent),
        delivery_count,
        acquired_count,
        ..conversion::delivery(message, membership.subscription, protocol)
    })
}

#[cfg(test)]
mod tests;
