//! The door: lets clients in, counts them, and ends connections whose time is over. Who somebody is, `recognition.rs` says.

use std::sync::{Arc, Weak};
use std::time::Duration;

use braid_broker::{Counters, Item, Mailbox};
use braid_catalog::UserRow;
use braid_types::{
    Authenticate, CloseReason, ConnectionId, Credentials, Event, Identity, Protocol, Refusal, RefusalKind,
};
use bytes::Bytes;
use dashmap::DashMap;
use tokio::sync::oneshot::{self, error::TryRecvError};
use tokio::task::AbortHandle;

use crate::groups::Groups;
use crate::known::Known;
use crate::known_permits::KnownPermits;
use crate::names::show;
use crate::permits::Permits;
use crate::quotas::{Device, Pace, Quotas};
use crate::recognition::{Recognition, Recognized, note_refused};
use crate::settings::AccessSettings;
use crate::standing::{Clients, SERVES_NOBODY};
use crate::stranger::Stranger;

/// Who may come in.
pub(crate) struct Access {
    groups: Arc<Groups>,
    clients: Arc<Clients>,
    counters: Arc<Counters>,
    recognition: Recognition,
    permits: KnownPermits,
    quotas: Quotas,
    /// Connections whose users are not there for ever.
    visits: DashMap<ConnectionId, Visit>,
}

/// What goes with a connection.
#[derive(Debug, Default)]
struct Visit {
    /// Ends it when its token expires.
    ending: Option<AbortHandle>,
    /// Its user, where the catalog has none.
    row: Option<Arc<UserRow>>,
}

impl Access {
    pub(crate) fn new(
        groups: Arc<Groups>,
        clients: Arc<Clients>,
        counters: Arc<Counters>,
        settings: AccessSettings,
    ) -> Self {
        let recognition = Recognition::new(Arc::clone(&groups), settings);
        let (permits, quotas, visits) = (KnownPermits::default(), Quotas::default(), DashMap::new());
        Self { groups, clients, counters, recognition, permits, quotas, visits }
    }

    /// Looks whether those who are to come in by a token can.
    pub(crate) async fn look_at_keys(self: Arc<Self>) {
        self.recognition.look_at_keys().await;
    }

    /// What a user may do in a vhost. `client` is what its client calls itself.
    ///
    /// # Errors
    /// Nothing at all; or there is no such vhost.
    pub(crate) fn permits(
        &self,
        connection: ConnectionId,
        identity: &Identity,
        protocol: Protocol,
        client: &Bytes,
    ) -> Result<Arc<Permits>, Refusal> {
        let own = self.visits.get(&connection).and_then(|visit| visit.row.clone());
        self.permits.find(self.groups.catalog(), identity, protocol, client, own)
    }

    /// A client is in a vhost, and counts there.
    ///
    /// # Errors
    /// There are as many as there may be.
    pub(crate) fn enter(
        &self,
        connection: ConnectionId,
        identity: &Identity,
        device: Option<&Device>,
    ) -> Result<(), Refusal> {
        self.quotas.enter(&self.groups.catalog(), connection, identity, device)
    }

    /// A client that is there counts where there are quotas now, also if it is one too many.
    pub(crate) fn stay(&self, connection: ConnectionId, identity: &Identity, device: Option<&Device>) {
        self.quotas.stay(&self.groups.catalog(), connection, identity, device);
    }

    /// A client whose token expires shows another one. With a wrong one it is disconnected.
    pub(crate) async fn renew(self: Arc<Self>, mailbox: Arc<Mailbox>, user: Bytes, secret: Bytes) {
        if self.visits.get(&mailbox.connection()).is_none_or(|visit| visit.ending.is_none()) {
            return;
        }
        match self.recognition.renew(&user, &secret).await {
            Ok(lasts) => self.end_later(&mailbox, lasts),
            Err(why) => {
                tracing::info!(user = ?show(&user), why, "a client's new token is refused");
                let text = String::from("the new secret is refused");
                mailbox.request_close(Event::Close { reason: CloseReason::Administrative, text });
            }
        }
    }

    fn end_later(&self, mailbox: &Arc<Mailbox>, lasts: Duration) {
        let ending = tokio::spawn(end_after(lasts, Arc::downgrade(mailbox)));
        let Some(mut visit) = self.visits.get_mut(&mailbox.connection()) else { return };
        if let Some(former) = visit.ending.replace(ending.abort_handle()) {
            former.abort();
        }
    }

    /// A connection is gone.
    pub(crate) fn leave(&self, connection: ConnectionId) {
        self.quotas.leave(connection);
        let visit = self.visits.remove(&connection);
        visit.iter().filter_map(|(_, visit)| visit.ending.as_ref()).for_each(AbortHandle::abort);
    }

    /// How fast a client may publish.
    pub(crate) fn pace(&self, identity: &Identity) -> Pace {
        self.quotas.pace(&self.groups.catalog(), identity)
    }

    /// What somebody may do who is not known yet.
    pub(crate) fn nothing(&self) -> Arc<Permits> {
        self.permits.nothing()
    }

    /// Looks at what a client shows, and tells its connection. The result is dropped when nobody waits for the answer any more.
    pub(crate) fn log_in(
        self: Arc<Self>,
        asked: Authenticate,
        stranger: Stranger,
        mailbox: Arc<Mailbox>,
    ) -> oneshot::Sender<()> {
        let (login, mut gone) = oneshot::channel();
        let ticket = asked.ticket;
        tokio::spawn(async move {
            let result = tokio::select! {
                result = self.admit(asked, stranger, &mailbox) => result,
                _ = &mut gone => Err(Refusal::new(RefusalKind::Unavailable, "the client has left")),
            };
            let event = match result {
                Ok(Recognized::Asked(word)) => Event::Asked { ticket, word },
                Ok(Recognized::Known(known)) => Event::Authenticated { ticket, result: Ok(known.identity) },
                Err(refusal) => {
                    self.counters.connections_refused_total.add(1);
                    Event::Authenticated { ticket, result: Err(refusal) }
                }
            };
            // Its connection may have ended, and taken leave, while it was let in.
            if gone.try_recv() == Err(TryRecvError::Closed) {
                self.leave(mailbox.connection());
            }
            mailbox.push(Item::Done(Box::new(event)));
        });
        login
    }

    /// AMQP clients say later where they want to work; others are there at once.
    async fn admit(
        &self,
        asked: Authenticate,
        stranger: Stranger,
        mailbox: &Arc<Mailbox>,
    ) -> Result<Recognized, Refusal> {
        let (connection, protocol) = (mailbox.connection(), mailbox.info().protocol);
        let recognized = self.recognize(asked.credentials, &stranger, protocol).await?;
        let Recognized::Known(Known { identity, lasts, row }) = &recognized else { return Ok(recognized) };
        if row.is_some() || lasts.is_some() {
            self.visits.entry(connection).or_default().row = row.clone();
        }
        if protocol != Protocol::Amqp {
            let entered = self.permits(connection, identity, protocol, &asked.client_name);
            let device = Device::of(protocol, identity, &asked.client_name);
            // Who has shown who it is may know why.
            entered.and_then(|_| self.enter(connection, identity, device.as_ref())).inspect_err(|refusal| {
                note_refused(&show(&identity.user), stranger.peer, &refusal.text);
            })?;
        }
        // Before the client hears of it: it may show a new token at once.
        lasts.iter().for_each(|lasts| self.end_later(mailbox, *lasts));
        Ok(recognized)
    }

    async fn recognize(
        &self,
        credentials: Credentials,
        stranger: &Stranger,
        protocol: Protocol,
    ) -> Result<Recognized, Refusal> {
        if !self.clients.is_serving() {
            return Err(Refusal::new(RefusalKind::Unavailable, SERVES_NOBODY));
        }
        self.recognition.recognize(credentials, stranger, protocol).await
    }

    /// What somebody with that name and password may do in administration.
    pub(crate) async fn tags_of(
        &self,
        name: String,
        password: String,
        stranger: Stranger,
    ) -> Result<Vec<String>, Refusal> {
        let credentials = Credentials::Password { user: name.into(), password: password.into() };
        // Also at a node that serves no clients: that is when operators have to look at it.
        let recognized = self.recognition.recognize(credentials, &stranger, Protocol::Amqp).await?;
        let Recognized::Known(Known { identity, .. }) = recognized else { return Ok(Vec::new()) };
        Ok(self.groups.catalog().user(&identity.user).map(|user| user.tags.clone()).unwrap_or_default())
    }
}

/// A token is good for so long, and so is the connection.
async fn end_after(lasts: Duration, mailbox: Weak<Mailbox>) {
    tokio::time::sleep(lasts).await;
    if let Some(mailbox) = mailbox.upgrade() {
        let text = String::from("the client's token has expired");
        mailbox.request_close(Event::Close { reason: CloseReason::Administrative, text });
    }
}
