//! What the node furnishes a service with.

use std::sync::Arc;

use braid_broker::Broker;

use crate::access::Access;
use crate::client_session::ClientSession;
use crate::groups::Groups;
use crate::publisher::Publisher;
use crate::settings::Settings;
use crate::spans::Spans;
use crate::subscriptions::Subscriptions;

/// The rooms of a service, as the node furnishes them.
pub(crate) struct Rooms {
    pub(crate) broker: Arc<Broker>,
    pub(crate) groups: Arc<Groups>,
    pub(crate) access: Arc<Access>,
    pub(crate) publisher: Publisher,
    pub(crate) subscriptions: Subscriptions,
    pub(crate) session: ClientSession,
    pub(crate) settings: Settings,
    pub(crate) spans: Option<Box<Spans>>,
}
