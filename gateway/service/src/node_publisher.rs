//! Publishes on behalf of the node: wills and dead letters. They are routed and stored like a client's.

use std::sync::Arc;

use braid_broker::{Answer, Broker, ConnectionInfo, Mailbox, Outbox};
use braid_cluster::Meta;
use braid_machine::PublishIdentity;
use braid_types::{ConnectionId, Message, Protocol, Refusal, Will};
use bytes::Bytes;

use crate::known_permits::KnownPermits;
use crate::retained_keeper::Keeping;
use crate::routes::{InPartition, RouteFinder, Routes};
use crate::session_link::SessionName;
use crate::session_owner::owner;
use crate::submissions::Submissions;

/// Publishes on behalf of the node.
pub(crate) struct NodePublisher {
    broker: Arc<Broker>,
    finder: Arc<RouteFinder>,
    mailbox: Arc<Mailbox>,
    permits: KnownPermits,
    meta: Meta,
}

impl NodePublisher {
    pub(crate) fn new(broker: Arc<Broker>, finder: Arc<RouteFinder>, meta: Meta) -> Self {
        let info = ConnectionInfo { id: ConnectionId(0), protocol: Protocol::Mqtt, peer: String::new() };
        Self { broker, finder, mailbox: Arc::new(Mailbox::new(info)), permits: KnownPermits::default(), meta }
    }

    /// Publishes a message; nobody waits for it. One with the same `identity` is stored once.
    pub(crate) fn publish(&self, vhost: &Bytes, message: &Arc<Message>, identity: &PublishIdentity) {
        self.broker.counters.messages_published_total.add(1);
        let routes = match self.find(vhost, message, None) {
            Ok(routes) => routes,
            Err(refusal) => {
                self.broker.counters.messages_refused_total.add(1);
                tracing::warn!(%refusal, "a message of the node could not be routed");
                return;
            }
        };
        if routes.is_empty() {
            self.broker.counters.messages_unroutable_total.add(1);
        }
        let mut kept_in = None;
        match routes.retain(message) {
            Keeping::No => {}
            Keeping::Refused => tracing::warn!("a message of the node could not be retained: there is no room"),
            Keeping::Stores(place) => kept_in = Some(place),
            Keeping::Ends(partition, command) => {
                self.broker.partition(partition).into_iter().for_each(|partition| partition.command(command.clone()));
            }
        }
        let groups = routes.kept_in(message.publisher, kept_in);
        self.hand_out(&routes, &groups, message, Some(identity), || Answer::Silent);
    }

    /// Publishes the will of a session, whose expiry counts from now, if its owner may still do that. It is known by its connection,
    /// so that it is stored once even if whoever sends it is gone before that is written down.
    pub(crate) fn send_will(&self, (vhost, session): &SessionName, will: &Will) {
        let (owner, client) = owner(vhost, session);
        let permits = self.permits.find(self.meta.catalog(), &owner, Protocol::Mqtt, &client, None);
        if let Err(refusal) = permits.and_then(|permits| permits.check_publish(&will.message)) {
            self.broker.counters.messages_refused_total.add(1);
            return tracing::info!(%refusal, "a will is not sent");
        }
        let token = Bytes::from([b"will", &will.message.publisher.0.to_le_bytes()[..]].concat());
        let message = Arc::new(braid_mqtt::due_will(will, self.broker.clock.now()));
        self.publish(vhost, &message, &PublishIdentity::Token { token });
    }

    /// Where a message goes; from the exchange `waited_at` on, if it has waited at one.
    ///
    /// # Errors
    /// The exchange does not exist or cannot be published to.
    pub(crate) fn find(&self, vhost: &Bytes, message: &Message, waited_at: Option<&Bytes>) -> Result<Routes, Refusal> {
        self.finder.find_after(vhost, message, waited_at)
    }

    /// Gives a message to these groups and to the plain subscriptions that match. `answer` says what each partition is to
    /// answer.
    pub(crate) fn hand_out(
        &self,
        routes: &Routes,
        groups: &[InPartition],
        message: &Arc<Message>,
        identity: Option<&PublishIdentity>,
        answer: impl FnMut() -> Answer,
    ) {
        self.store(routes, groups, message, identity, answer);
        let mut outbox = Outbox::default();
        let handed = routes.deliver_directly(message, &mut outbox, 0);
        outbox.flush(&self.broker.counters);
        self.broker.counters.messages_dropped_slow_total.add(handed.untaken);
    }

    /// Hands a message to these groups alone.
    pub(crate) fn store(
        &self,
        routes: &Routes,
        groups: &[InPartition],
        message: &Arc<Message>,
        identity: Option<&PublishIdentity>,
        answer: impl FnMut() -> Answer,
    ) {
        let mut submissions = Submissions::new(Arc::clone(&self.mailbox));
        routes.store(groups, Arc::clone(message), identity, &mut submissions, answer);
        submissions.send(&self.broker);
    }
}
