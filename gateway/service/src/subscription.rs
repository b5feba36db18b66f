//! What is behind a subscription of a client.

use braid_types::{Filter, SubscriptionId};
use bytes::Bytes;

use crate::session_link::SessionLink;
use crate::shares::Share;

/// What a subscription is.
#[derive(Debug)]
pub(crate) enum Subscription {
    /// A consumer of a group by name.
    ByName { attachment: u32 },
    /// Gets each message that matches.
    Plain { filter: Filter },
    /// Shares with others: as a member of a group, or directly. Its next member gets the `window`, if the client has asked for
    /// one.
    Shared { share: Share, attachment: Option<u32>, window: Option<u32> },
    /// Feeds the session's own group.
    OfSession,
}

impl Subscription {
    pub(crate) fn attachment(&self) -> Option<u32> {
        match self {
            Self::ByName { attachment } => Some(*attachment),
            Self::Shared { attachment, .. } => *attachment,
            Self::Plain { .. } | Self::OfSession => None,
        }
    }
}

/// Who subscribes, as it stands.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Subscribing<'a> {
    pub(crate) vhost: &'a Bytes,
    /// The client's MQTT session.
    pub(crate) session: Option<&'a SessionLink>,
}

impl Subscribing<'_> {
    /// The client's session holds the share of this subscription.
    pub(crate) fn session_holds(self, subscription: SubscriptionId) -> bool {
        self.session.is_some_and(|session| session.holdings.holds(subscription))
    }
}
