//! What partitions, publishers and operations have for a connection.

use std::sync::Arc;

use braid_machine::{Refused, Taken};
use braid_types::{DeliveryId, Event, GroupId, MemberId, Message, PartitionId, SubscriptionId, Ticket};

/// A message that a group has handed out to one of its members.
#[derive(Clone, Debug)]
pub struct GroupDelivery {
    /// The connection's number for the member.
    pub attachment: u32,
    /// Which delivery of the member it is.
    pub delivery: DeliveryId,
    /// Settled by its dispatch.
    pub settled: bool,
    /// It may have been seen before.
    pub redelivered: bool,
    /// Failed tries so far.
    pub delivery_count: u32,
    /// Handings-out before this one; told by quorum groups only, which each node has a replica of.
    pub acquired_count: u32,
    /// The message.
    pub message: Arc<Message>,
}

/// Something for a connection.
#[derive(Debug)]
pub enum Item {
    /// A message from a group.
    Deliver(GroupDelivery),
    /// A message for plain subscriptions, or a retained one.
    Direct {
        /// The subscription.
        subscription: SubscriptionId,
        /// Others of the connection that matched too.
        others: Option<Arc<[SubscriptionId]>>,
        /// It is the retained message of its topic.
        retained: bool,
        /// The message.
        message: Arc<Message>,
    },
    /// A publish with a ticket is safe in its only partition, or was refused there.
    Confirmed {
        /// Of the publish.
        ticket: Ticket,
        /// Why it was refused, if it was.
        refused: Option<Refused>,
    },
    /// The same, for one of several partitions.
    ConfirmedPart {
        /// The connection's number for the publish.
        join: u64,
        /// Why it was refused, if it was.
        refused: Option<Refused>,
    },
    /// The answer to an attach.
    Attached {
        /// Which attachment.
        attachment: u32,
        /// The member, or why not.
        result: Result<MemberId, Refused>,
    },
    /// The answer to a get.
    Got {
        /// Of the request.
        ticket: Ticket,
        /// Which attachment.
        attachment: u32,
        /// The message, if there was one.
        taken: Result<Option<(Taken, Arc<Message>)>, Refused>,
    },
    /// An attachment has the window that it asked for: what was handed out by its former one came before.
    WindowSet {
        /// Which attachment.
        attachment: u32,
    },
    /// An attachment gets nothing more.
    Detached {
        /// Which attachment.
        attachment: u32,
    },
    /// A member is gone because its group was deleted.
    Cancelled {
        /// Which attachment.
        attachment: u32,
    },
    /// A member held deliveries for too long: they went back.
    Overdue {
        /// Which attachment.
        attachment: u32,
    },
    /// A filtered subscription was moved by a change of the catalog: this is its attachment from now on.
    Moved {
        /// The subscription.
        subscription: SubscriptionId,
        /// The new attachment; `None`: to plain interest.
        attachment: Option<(u32, PartitionId, GroupId)>,
    },
    /// An operation that ran beside the connection ended.
    Done(Box<Event>),
    /// Some user may do more or less than before.
    RightsChanged,
    /// What the connection settled before it asked is gone for good.
    Synced,
    /// Anything else for the endpoint.
    Event(Box<Event>),
}

impl Item {
    /// It is a message that no group keeps.
    #[must_use]
    pub fn is_only_copy(&self) -> bool {
        match self {
            Self::Deliver(delivery) => delivery.settled,
            Self::Direct { retained, .. } => !retained,
            _ => false,
        }
    }
}
