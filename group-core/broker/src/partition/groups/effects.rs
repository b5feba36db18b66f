//! What follows from a command, as far as it is this node's to carry out.

use std::sync::Arc;

use braid_machine::{DropReason, Effect};
use braid_types::{ConnectionId, Message, Protocol};

use super::{Duty, Groups};
use crate::partition::bodies::Body;
use crate::partition::letters::Letter;
use crate::partition::round::{Holder, Place};
use crate::partition::surroundings::PartitionNote;
use crate::{GroupDelivery, Item, Mailbox};

impl Groups {
    pub(super) fn run_effects(&mut self) {
        let mut effects = std::mem::take(&mut self.effects);
        for effect in effects.drain(..) {
            if self.withheld.keeps(&effect, self.index) {
                self.keep_effect(effect);
            } else {
                self.carry_out(effect, false);
            }
        }
        // The list keeps its room.
        self.effects = effects;
    }

    /// `is_synced`: the disk has what it follows from.
    pub(super) fn carry_out(&mut self, effect: Effect, is_synced: bool) {
        match effect {
            Effect::Deliver { .. } => self.deliver(effect, is_synced),
            Effect::Forget { message } => self.round.let_go(self.bodies.forget(message)),
            Effect::Cancelled { receiver, member, .. } => {
                let item = Item::Cancelled { attachment: receiver.attachment };
                self.push_to(receiver.connection, item);
                self.members.forget_member(receiver.connection, member);
            }
            Effect::MemberOverdue { receiver, group, deliveries, .. } => {
                if self.push_to(receiver.connection, Item::Overdue { attachment: receiver.attachment }).is_some() {
                    tracing::warn!(?group, deliveries, "a member held deliveries for too long; they went back");
                }
            }
            // Whoever leads sees to the rest.
            _ if self.duty == Duty::Follows => {}
            Effect::Dropped { group, message: id, reason, delivery_count, kept } => {
                // A postponed message whose time has come goes on its way: it is not dropped.
                if !kept || !self.machine.group(group).is_some_and(|group| group.settings().postpones) {
                    self.count_dropped(reason);
                }
                if kept {
                    self.letters.push(Letter { group, id, reason, delivery_count });
                }
            }
            Effect::GroupExpired { group } => self.node.note(PartitionNote::Expired(group)),

            Effect::Unused { group } => self.node.note(PartitionNote::Unused(group)),
        }
    }

    pub(super) fn deliver(&mut self, effect: Effect, is_synced: bool) {
        let Effect::Deliver {
            receiver,
            group,
            member,
            delivery,
            message: id,
            redelivered,
            delivery_count,
            acquired_count,
            settled,
        } = effect
        else {
            return;
        };
        if self.duty != Duty::All && self.members.mailbox(receiver.connection).is_none() {
            return;
        }
        let (message, is_read) = match self.bodies.get(id) {
            Body::Here(message) => (message, true),
            Body::InLog => (self.round.blank(), false),
            Body::Gone => {
                tracing::error!(message = ?id, "a delivered message has no body; the delivery is skipped");
                self.node.counters.groups_faulted_total.add(1);
                return;
            }
        };
        let is_ahead = !is_synced && self.withheld.is_ahead();
        if is_ahead && self.may_be_exact(receiver.connection, is_read.then_some(&*message)) {
            return self.keep_effect(effect);
        }
        let is_kept = is_ahead && self.unwritten.keeps(id.index, receiver.connection);
        if is_kept && !is_read {
            return self.keep_effect(effect);
        }
        self.round.count_delivered(settled);
        let (attachment, acquired_count) = (receiver.attachment, self.told_acquired(acquired_count));
        let item =
            GroupDelivery { attachment, delivery, settled, redelivered, delivery_count, acquired_count, message };
        if is_kept {
            return self.unwritten.keep(self.index, receiver.connection, Item::Deliver(item));
        }
        let place = self.push_to(receiver.connection, Item::Deliver(item));
        if let Some(place) = place.filter(|_| !is_read) {
            self.round.lacks(place, group, id, Holder { member, delivery, is_settled: settled });
        }
    }

    /// Only quorum groups tell how often a message was handed out, as in RabbitMQ.
    pub(super) fn told_acquired(&self, count: u32) -> u32 {
        if self.duty == Duty::All { 0 } else { count }
    }

    /// Somebody may have been promised to get this message exactly once. `None`: it is not read yet.
    fn may_be_exact(&self, to: ConnectionId, message: Option<&Message>) -> bool {
        let speaks_mqtt = |mailbox: &Arc<Mailbox>| mailbox.info().protocol == Protocol::Mqtt;
        message.is_none_or(|message| message.qos == 2) && self.members.mailbox(to).is_some_and(speaks_mqtt)
    }

    pub(super) fn push_to(&mut self, connection: ConnectionId, item: Item) -> Option<Place> {
        let members = &self.members;
        let is_settled = matches!(&item, Item::Deliver(delivery) if delivery.settled);
        let place = self.round.push_to(connection, item, || members.mailbox(connection));
        if place.is_none() && is_settled {
            // The connection was lost while it waited for the disk.
            self.node.counters.messages_dropped_deserted_total.add(1);
        }
        place
    }

    fn count_dropped(&self, reason: DropReason) {
        let counters = &self.node.counters;
        match reason {
            DropReason::Rejected => counters.messages_dropped_rejected_total.add(1),
            DropReason::DeliveryLimit => counters.messages_dropped_limit_total.add(1),
            DropReason::Expired => counters.messages_dropped_expired_total.add(1),
            DropReason::MaxLength => counters.messages_dropped_overflow_total.add(1),
            DropReason::Purged | DropReason::GroupDeleted => counters.messages_dropped_removed_total.add(1),
            DropReason::Duplicate => counters.messages_dropped_duplicate_total.add(1),
            DropReason::Refused => counters.messages_refused_total.add(1),
        }
    }
}
