//! Who the client of a connection is, and what it may do.

use std::sync::Arc;

use braid_broker::{Broker, Introduction, Mailbox};
use braid_types::{
    Authenticate, CloseReason, Completion, Delivery, Event, HeaderValue, Headers, Identity, Outcome, Protocol, Refusal,
    Request, SubscriptionId, Ticket, Timestamp,
};
use bytes::Bytes;
use hashbrown::HashMap;
use tokio::sync::oneshot;

use crate::access::Access;
use crate::actor::Actor;
use crate::groups::{Caller, Groups};
use crate::memberships::Memberships;
use crate::names::{DEFAULT_VHOST, show};
use crate::needs;
use crate::output::Output;
use crate::permits::Permits;
use crate::quotas::{Device, Pace};
use crate::session_link::OF_SESSION;
use crate::stranger::Stranger;
use crate::subscription::Subscription;

/// The login of one connection.
pub(crate) struct Login {
    access: Arc<Access>,
    groups: Arc<Groups>,
    mailbox: Arc<Mailbox>,
    stranger: Stranger,
    /// What the client calls itself.
    client_name: Bytes,
    /// What else it says of itself, until it is in.
    about: Headers,
    identity: Identity,
    permits: Arc<Permits>,
    pace: Pace,
    /// Dropped when nobody waits for the answer any more.
    asked: Option<oneshot::Sender<()>>,
}

impl Login {
    pub(crate) fn new(access: Arc<Access>, groups: Arc<Groups>, mailbox: Arc<Mailbox>, stranger: Stranger) -> Self {
        let identity = Identity { user: Bytes::new(), vhost: Bytes::from_static(DEFAULT_VHOST) };
        let permits = access.nothing();
        Self {
            access,
            groups,
            mailbox,
            stranger,
            client_name: Bytes::new(),
            about: Headers::new(),
            identity,
            permits,
            pace: Pace::default(),
            asked: None,
        }
    }

    pub(crate) fn identity(&self) -> &Identity {
        &self.identity
    }

    pub(crate) fn vhost(&self) -> &Bytes {
        &self.identity.vhost
    }

    pub(crate) fn caller(&self) -> Caller {
        Caller { connection: self.mailbox.connection(), vhost: self.vhost().clone() }
    }

    pub(crate) fn actor(&self) -> Actor {
        Actor { user: show(&self.identity.user).into_owned(), peer: self.mailbox.info().peer.clone() }
    }

    pub(crate) fn permits(&self) -> &Permits {
        &self.permits
    }

    /// Has the client's credentials checked; the answer comes as an item.
    pub(crate) fn ask(&mut self, asked: Authenticate) {
        (self.client_name, self.about) = (asked.client_name.clone(), asked.about.clone());
        let (stranger, mailbox) = (self.stranger.clone(), Arc::clone(&self.mailbox));
        self.asked = Some(Arc::clone(&self.access).log_in(asked, stranger, mailbox));
    }

    /// The client shows another secret: a new token, before the old one expires.
    pub(crate) fn renew(&self, secret: Bytes) {
        let (access, mailbox) = (Arc::clone(&self.access), Arc::clone(&self.mailbox));
        tokio::spawn(access.renew(mailbox, self.identity.user.clone(), secret));
    }

    /// Nobody waits for the answer any more.
    pub(crate) fn give_up(&mut self) {
        self.asked = None;
    }

    /// The client is let in. An MQTT client that proves once more who it is stays where it is; as somebody else it does not stay at all,
    /// and nothing is changed.
    pub(crate) fn succeed(&mut self, identity: &mut Identity) {
        if self.protocol() == Protocol::Mqtt && !self.identity.user.is_empty() {
            if identity.user == self.identity.user {
                *identity = self.identity.clone();
            }
            return;
        }
        self.identity = identity.clone();
        self.permits = self.find().unwrap_or_else(|_| self.access.nothing());
        self.pace = self.access.pace(&self.identity);
        // AMQP clients say later where they want to work.
        if self.protocol() != Protocol::Amqp {
            self.introduce();
        }
    }

    /// The client publishes so many bytes. Returns until when it is not to be read, if it is too fast.
    pub(crate) fn publish(&self, now: Timestamp, size_bytes: usize) -> Option<Timestamp> {
        self.pace.publish(now, size_bytes)
    }

    /// The client works in another vhost from now on, if it may.
    pub(crate) fn open_vhost(&mut self, name: Bytes) -> Result<(), Refusal> {
        let former = std::mem::replace(&mut self.identity.vhost, name);
        let entered = self.find().and_then(|permits| {
            self.access.enter(self.mailbox.connection(), &self.identity, self.device().as_ref())?;
            Ok(permits)
        });
        match entered {
            Ok(permits) => {
                (self.permits, self.pace) = (permits, self.access.pace(&self.identity));
                self.introduce();
                Ok(())
            }
            Err(refusal) => {
                self.identity.vhost = former;
                Err(refusal)
            }
        }
    }

    /// Somebody may do more or less than before. If it is this client, and it has something that it may not have any more, it is
    /// disconnected.
    pub(crate) fn look_again(&mut self, all: &HashMap<SubscriptionId, Subscription>, members: &Memberships) {
        // It has not come so far yet.
        if self.identity.user.is_empty() {
            return;
        }
        self.pace = self.access.pace(&self.identity);
        self.access.stay(self.mailbox.connection(), &self.identity, self.device().as_ref());
        let now = self.find();
        let is_in = now.is_ok();
        let now = now.unwrap_or_else(|_| self.access.nothing());
        let is_same = Arc::ptr_eq(&now, &std::mem::replace(&mut self.permits, Arc::clone(&now)));
        if is_same || (is_in && all.values().all(|subscription| self.allows(subscription, members))) {
            return;
        }
        let text = String::from("its rights were taken away");
        tracing::info!(connection = self.mailbox.connection().0, "a client is disconnected: {text}");
        self.mailbox.request_close(Event::Close { reason: CloseReason::Administrative, text });
    }

    /// Looks whether the client may ask that. If not, gives the answer.
    pub(crate) fn check(&self, request: &Request) -> Result<(), Box<Event>> {
        let checked = needs::check(&self.permits, request, self.protocol());
        checked.map_err(|refusal| Box::new(answer(request, refusal)))
    }

    /// The next event for the endpoint. A message that matches what the client subscribes to, and that it may not see, is left out.
    pub(crate) fn next_event(&self, broker: &Broker, members: &mut Memberships, output: &mut Output) -> Option<Event> {
        loop {
            match output.events.pop_front()? {
                Event::Deliver(delivery) if !self.may_see(&delivery) => match delivery.key {
                    Some(key) => members.settle(broker.clock.now(), key, Outcome::Rejected, output),
                    None => broker.counters.messages_dropped_forbidden_total.add(1),
                },
                event => return Some(event),
            }
        }
    }

    /// What a client consumes from a group by name, or shares, it may see all of.
    fn may_see(&self, delivery: &Delivery) -> bool {
        !self.permits.hide_topics()
            || delivery.key.is_some_and(|key| key.attachment != OF_SESSION)
            || self.permits.may_see(&delivery.message)
    }

    /// Whether the client may keep a subscription.
    fn allows(&self, subscription: &Subscription, members: &Memberships) -> bool {
        let place = subscription.attachment().and_then(|attachment| members.place(attachment));
        let (group, catalog) = (place.map(|place| place.group), self.groups.catalog());
        needs::check_subscription(&self.permits, subscription, group, &catalog).is_ok()
    }

    /// The client is in.
    fn introduce(&mut self) {
        let Identity { user, vhost, .. } = self.identity.clone();
        self.mailbox.introduce(Introduction {
            user,
            vhost,
            name: self.client_name.clone(),
            about: copied(&std::mem::take(&mut self.about)),
        });
    }

    fn device(&self) -> Option<Device> {
        Device::of(self.protocol(), &self.identity, &self.client_name)
    }

    fn protocol(&self) -> Protocol {
        self.mailbox.info().protocol
    }

    fn find(&self) -> Result<Arc<Permits>, Refusal> {
        self.access.permits(self.mailbox.connection(), &self.identity, self.protocol(), &self.client_name)
    }
}

/// The refusal of a request, as its endpoint waits for it.
fn answer(request: &Request, refusal: Refusal) -> Event {
    let completed =
        |ticket: &Ticket, refusal| Event::Completed { ticket: *ticket, result: Err::<Completion, _>(refusal) };
    match request {
        Request::OpenSession(asked) => Event::SessionOpened { ticket: asked.ticket, result: Err(refusal) },
        Request::DeclareExchange(asked) => completed(&asked.ticket, refusal),
        Request::DeclareGroup(asked) => completed(&asked.ticket, refusal),
        Request::Bind(asked) | Request::Unbind(asked) => completed(&asked.ticket, refusal),
        Request::Subscribe(asked) => completed(&asked.ticket, refusal),
        Request::DeleteExchange { ticket, .. }
        | Request::CheckExchange { ticket, .. }
        | Request::DeleteGroup { ticket, .. }
        | Request::PurgeGroup { ticket, .. }
        | Request::Get { ticket, .. } => completed(ticket, refusal),
        other => {
            tracing::error!(?other, "a request was refused that needs no rights");
            Event::Close { reason: CloseReason::Internal, text: refusal.text }
        }
    }
}

/// The same in memory of its own: what was read holds on to the buffer that it was read into.
fn copied(headers: &Headers) -> Headers {
    headers.iter().map(|(name, value)| (Bytes::copy_from_slice(name), copied_value(value))).collect()
}

fn copied_value(value: &HeaderValue) -> HeaderValue {
    match value {
        HeaderValue::Text(text) => HeaderValue::Text(Bytes::copy_from_slice(text)),
        HeaderValue::Binary(bytes) => HeaderValue::Binary(Bytes::copy_from_slice(bytes)),
        HeaderValue::List(values) => HeaderValue::List(values.iter().map(copied_value).collect()),
        HeaderValue::Table(headers) => HeaderValue::Table(copied(headers)),
        plain => plain.clone(),
    }
}
