//! The row of a group: its identity, properties and place. Never its messages or members.

use braid_types::{ConnectionId, Epoch, Filter, GroupId, Headers, PartitionId, Refusal, RefusalKind};
use bytes::Bytes;

use crate::{GroupOptions, QueueType, StorageClass, arguments, refusals};

/// What made a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupKind {
    /// Somebody declared it by name.
    Declared,
    /// The first `$share` subscriber of this pair.
    Shared {
        /// The share name.
        share: Bytes,
        /// The filter whose messages it gets.
        filter: Filter,
    },
    /// An `x-delayed-message` exchange, whose messages wait here for their time. It comes and goes with the exchange.
    Postponed {
        /// The exchange.
        exchange: Bytes,
    },
}

/// A group as the catalog knows it. Shared by reference count; a change makes a new row.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupRow {
    /// Its id.
    pub id: GroupId,
    /// Its vhost.
    pub vhost: Bytes,
    /// Its name, unique in the vhost; `$share/<share>/<filter>` for a shared group.
    pub name: Bytes,
    /// What made it.
    pub kind: GroupKind,
    /// Where its messages are kept, as resolved when it was declared.
    pub class: StorageClass,
    /// Outlives a restart.
    pub durable: bool,
    /// Goes with its last consumer.
    pub auto_delete: bool,
    /// The connection that it belongs to.
    pub exclusive: Option<ConnectionId>,
    /// Arguments, as declared.
    pub arguments: Headers,
    /// What the arguments and its policies mean.
    pub options: GroupOptions,
    /// The partition that carries it.
    pub partition: PartitionId,
    /// The node that leads it.
    pub leader: u64,
    /// Fences the leader.
    pub epoch: Epoch,
}

impl GroupRow {
    /// A `$share` subscription made it.
    #[must_use]
    pub fn is_shared(&self) -> bool {
        matches!(self.kind, GroupKind::Shared { .. })
    }

    /// Messages of a delaying exchange wait in it.
    #[must_use]
    pub fn is_postponed(&self) -> bool {
        matches!(self.kind, GroupKind::Postponed { .. })
    }

    /// Whether it takes such a consumer.
    ///
    /// # Errors
    /// The arguments are wrong, or the group is not one for it.
    pub fn check_consumer(&self, arguments: &Headers, is_exclusive: bool) -> Result<(), Refusal> {
        if self.is_postponed() {
            return Err(refusals::postponed_group(&self.name, &self.vhost));
        }
        arguments::check_consumer(
            arguments,
            QueueType::of(self.class),
            &refusals::group_text(&self.name, &self.vhost),
        )?;
        if is_exclusive && !self.ranks_consumers() {
            return Err(refusals::in_exclusive_use(&self.name, &self.vhost));
        }
        Ok(())
    }

    /// Priorities and exclusiveness of consumers count: not in a classic queue with a single active one, which is the oldest.
    #[must_use]
    pub fn ranks_consumers(&self) -> bool {
        !(self.options.settings.single_active && self.options.settings.has_classic_rules)
    }

    /// Whether single messages may be taken from it.
    ///
    /// # Errors
    /// It is a quorum queue with a single active consumer.
    pub fn check_get(&self) -> Result<(), Refusal> {
        if self.class != StorageClass::Quorum || !self.options.settings.single_active {
            return Ok(());
        }
        let which = refusals::group_text(&self.name, &self.vhost);
        let why = "basic.get operations are not supported by quorum queues with single active consumer";
        Err(Refusal::new(RefusalKind::ResourceLocked, alloc::format!("cannot obtain access to locked {which}. {why}")))
    }

    /// The options that it has with these arguments.
    pub(crate) fn options_by(&self, arguments: &Headers) -> GroupOptions {
        if self.is_postponed() {
            GroupOptions::of_postponed()
        } else {
            GroupOptions::from_arguments(arguments, self.class)
        }
    }

    /// Nothing of it is left when its leader's process ends.
    #[must_use]
    pub fn dies_with_leader(&self) -> bool {
        match self.kind {
            GroupKind::Declared => !self.durable || self.exclusive.is_some(),
            GroupKind::Shared { .. } => self.class <= StorageClass::Memory,
            GroupKind::Postponed { .. } => false,
        }
    }

    /// `$share` may resolve to it by its name. Not to an exclusive group: it takes no member of another connection, so
    /// its bare name must not take the share away from those who use it.
    #[must_use]
    pub fn is_joinable_by_share(&self) -> bool {
        matches!(self.kind, GroupKind::Declared) && self.exclusive.is_none()
    }
}
