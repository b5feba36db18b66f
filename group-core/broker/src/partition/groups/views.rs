//! What groups look like from outside.

use braid_types::{ConnectionId, GroupId, Timestamp};
use bytes::Bytes;

use super::Groups;
use crate::listing::{Figures, Inspected, Remembered, Totals};

impl Groups {
    /// What `groups` look like at the partition's time `now`; all, when `None`.
    pub(in crate::partition) fn inspect(
        &self,
        groups: Option<Vec<GroupId>>,
        now: Timestamp,
    ) -> Vec<(GroupId, Inspected)> {
        let groups = groups.unwrap_or_else(|| self.machine.group_ids());
        let inspect = |group| {
            let view = self.machine.group(group)?;
            let members = view.members().map(|member| self.members.listing(&member, now)).collect();
            // A postponed message that is due still waits until its targets have it.
            let due = if view.settings().postpones { view.dead_letters() } else { 0 };
            let (ready, delayed, unacked) = (view.ready(), view.delayed() + due, view.unacked());
            let (total, lately) = view.traffic(now);
            let figures =
                Figures { present_members: view.member_count() as u64, ready_bytes: view.ready_bytes(), total, lately };
            Some((group, Inspected { ready, delayed, unacked, members, figures }))
        };
        groups.into_iter().filter_map(inspect).collect()
    }

    /// The groups with memos; of all, when `None`.
    pub(in crate::partition) fn memos(&self, group: Option<GroupId>) -> Vec<Remembered> {
        let remembered = |group| {
            let view = self.machine.group(group)?;
            let memos: Vec<(u64, Bytes)> = view.memos().map(|(memo, text)| (memo, text.clone())).collect();
            let member = view.members().next().map(|member| member.id);
            (!memos.is_empty()).then_some(Remembered { group, member, memos })
        };
        let groups = group.map_or_else(|| self.machine.group_ids(), |group| vec![group]);
        groups.into_iter().filter_map(remembered).collect()
    }

    /// The groups that have so many bytes of ready messages, or more.
    pub(in crate::partition) fn large(&self, size_bytes_min: u64) -> Vec<GroupId> {
        let has_many =
            |group: &GroupId| self.machine.group(*group).is_some_and(|view| view.ready_bytes() >= size_bytes_min);
        self.machine.group_ids().into_iter().filter(has_many).collect()
    }

    /// Messages and members of all groups.
    pub(in crate::partition) fn totals(&self) -> Totals {
        let mut totals = Totals::default();
        for view in self.machine.group_ids().into_iter().filter_map(|group| self.machine.group(group)) {
            totals.ready += view.ready() + view.delayed();
            totals.unacked += view.unacked();
            // The node itself is the member of a group of retained messages.
            let is_clients =
                view.members().next().is_some_and(|first| first.receiver.connection != ConnectionId::KEEPER);
            totals.members += if is_clients { view.member_count() as u64 } else { 0 };
        }
        totals
    }
}
