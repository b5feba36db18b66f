//! What the node itself holds as a member of groups: each replica tells the keeper of its own node.

use std::sync::Arc;

use braid_machine::Effect;
use braid_types::{ConnectionId, DeliveryId, GroupId};

use super::Groups;
use crate::Mailbox;
use crate::limits::HELD_AT_ONCE_MAX;

impl Groups {
    /// The deliveries from `first` on that the node's own member in a group holds. `keeper` is sent them, and is known from then
    /// on.
    pub(in crate::partition) fn held(
        &mut self,
        group: GroupId,
        first: DeliveryId,
        keeper: Option<&Arc<Mailbox>>,
    ) -> Vec<DeliveryId> {
        keeper.into_iter().for_each(|keeper| self.members.know(keeper));
        let view = self.machine.group(group);
        let keeping = view.and_then(|group| {
            let member = group.members().find(|member| member.receiver.connection == ConnectionId::KEEPER)?;
            Some((member.receiver, member.id, member.held(first).take(HELD_AT_ONCE_MAX).collect::<Vec<_>>()))
        });
        let Some((receiver, member, held)) = keeping else { return Vec::new() };
        if keeper.is_some() {
            for (delivery, message) in &held {
                let (delivery, message) = (*delivery, *message);
                let (redelivered, delivery_count, settled) = (true, 0, false);
                self.deliver(
                    Effect::Deliver {
                        receiver,
                        group,
                        member,
                        delivery,
                        message,
                        redelivered,
                        delivery_count,
                        acquired_count: 0,
                        settled,
                    },
                    true,
                );
            }
        }
        held.into_iter().map(|(delivery, _)| delivery).collect()
    }
}
