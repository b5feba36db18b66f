//! The subscriptions of a connection, by the client's own numbers: what is behind each is a member of a group, a plain
//! interest, a place in a share, or a filter that feeds the session's own group.

use std::sync::Arc;

use braid_broker::{Answer, Broker, Interest, InterestKey, Mailbox, OnLoss, Subscriber};
use braid_machine::{MemberSettings, Receiver};
use braid_types::{
    Completion, Event, Filter, Outcome, PartitionId, Protocol, Refusal, RefusalKind, RetainedDelivery, Settlement,
    Source, Subscribe, SubscriptionId, UnackedOnEnd,
};
use bytes::Bytes;
use hashbrown::HashMap;
use tokio::sync::oneshot;

use crate::direct_reply;
use crate::groups::{Caller, Groups};
use crate::membership::{End, Membership, member_settings};
use crate::memberships::{Gone, Memberships};
use crate::names::show;
use crate::operation::{Operation, Then};
use crate::output::Output;
use crate::place::Place;
use crate::refusals::interest_is_full;
use crate::retained_copies::RetainedCopies;
use crate::retained_keeper::RetainedKeeper;
use crate::second_window::SecondWindow;
use crate::session_link::{OF_SESSION, SessionLink};
use crate::sessions::Sessions;
use crate::settings::SecondWindowSettings;
use crate::shares::{Share, Sharer, Shares, UNACKED_ON_MOVE};
use crate::subscription::{Subscribing, Subscription};
use crate::told;

/// The subscriptions of one connection.
pub(crate) struct Subscriptions {
    broker: Arc<Broker>,
    groups: Arc<Groups>,
    shares: Arc<Shares>,
    sessions: Arc<Sessions>,
    keeper: Arc<RetainedKeeper>,
    second_window: SecondWindowSettings,
    mailbox: Arc<Mailbox>,
    by_id: HashMap<SubscriptionId, Subscription>,
}

impl Subscriptions {
    pub(crate) fn new(
        broker: Arc<Broker>,
        groups: Arc<Groups>,
        shares: Arc<Shares>,
        sessions: Arc<Sessions>,
        keeper: Arc<RetainedKeeper>,
        second_window: SecondWindowSettings,
        mailbox: Arc<Mailbox>,
    ) -> Self {
        Self { broker, groups, shares, sessions, keeper, second_window, mailbox, by_id: HashMap::new() }
    }

    /// The member behind a subscription.
    pub(crate) fn attachment(&self, subscription: SubscriptionId) -> Option<u32> {
        self.by_id.get(&subscription).and_then(Subscription::attachment)
    }

    /// The partition of that member.
    pub(crate) fn partition(&self, subscription: SubscriptionId, members: &Memberships) -> Option<PartitionId> {
        self.attachment(subscription).and_then(|attachment| members.place(attachment)).map(|place| place.partition)
    }

    pub(crate) fn all(&self) -> &HashMap<SubscriptionId, Subscription> {
        &self.by_id
    }

    /// A client wants another window for a subscription.
    pub(crate) fn set_window(
        &mut self,
        subscription: SubscriptionId,
        messages: u32,
        members: &mut Memberships,
        output: &mut Output,
    ) {
        if let Some(Subscription::Shared { window, .. }) = self.by_id.get_mut(&subscription) {
            *window = Some(messages);
        }
        if let Some(attachment) = self.attachment(subscription) {
            members.set_window(attachment, messages, output);
        }
    }

    /// A client subscribes. What it has to wait for is given back, to run beside the connection.
    pub(crate) fn subscribe(
        &mut self,
        client: Subscribing<'_>,
        request: &Subscribe,
        members: &mut Memberships,
        output: &mut Output,
    ) -> Option<Operation> {
        let (filter, share) = match &request.source {
            Source::Group { name } => {
                self.subscribe_by_name(client, request, name, members, output);
                return None;
            }
            Source::Filter { filter, share } => (filter, share),
        };
        let filter = match Filter::from_notation(self.protocol(), filter) {
            Ok(filter) => filter,
            Err(error) => {
                let text = format!("filter '{}': {error}", show(filter));
                output.complete(request.ticket, Err(Refusal::new(RefusalKind::NotAllowed, text)));
                return None;
            }
        };
        match share {
            Some(name) => {
                let share = Share { vhost: client.vhost.clone(), name: name.clone(), filter };
                self.subscribe_shared(client, request, share, members, output)
            }
            None => self.subscribe_alone(client, request, filter, members, output),
        }
    }

    /// A client ends a subscription. What a member is behind is answered by its group; otherwise says whether there was one.
    pub(crate) fn unsubscribe(
        &mut self,
        client: Subscribing<'_>,
        subscription: SubscriptionId,
        end: End,
        members: &mut Memberships,
        output: &mut Output,
    ) -> Option<bool> {
        match self.by_id.remove(&subscription) {
            Some(Subscription::ByName { attachment }) => members.end(attachment, end, output),
            Some(Subscription::Shared { share, attachment, .. }) => {
                self.leave_share(client, subscription, share);
                match attachment {
                    Some(attachment) => members.end(attachment, end, output),
                    None => return Some(true),
                }
            }
            Some(Subscription::Plain { filter }) => return Some(self.leave_interest(client, subscription, &filter)),
            Some(Subscription::OfSession) => return Some(self.leave_session(client, subscription)),
            None => return Some(false),
        }
        None
    }

    /// An operation that a subscribe had to wait for has ended.
    pub(crate) fn go_on(
        &mut self,
        client: Subscribing<'_>,
        then: Then,
        is_good: bool,
        members: &mut Memberships,
        output: &mut Output,
    ) {
        match then {
            Then::JoinShare(join) if is_good => {
                let (request, share) = *join;
                self.join_share(client, &request, share, members, output);
            }
            Then::FeedSession(feed) => {
                let (request, filter, is_new) = *feed;
                if is_good {
                    let retained = self.retained(client, &request, &filter, is_new);
                    output.events.extend(retained.into_iter().flat_map(|retained| retained.events(&self.broker)));
                } else {
                    // The session's member could not be attached: the subscription is not there.
                    members.cancelled(OF_SESSION);
                    self.leave_session(client, request.subscription);
                    self.by_id.remove(&request.subscription);
                }
            }
            Then::Answer | Then::JoinShare(_) => {}
        }
    }

    /// A subscription of a share has a new place: the old member ends, what was handed out there is settled there.
    pub(crate) fn moved(
        &mut self,
        subscription: SubscriptionId,
        new: Option<(u32, Place)>,
        members: &mut Memberships,
        output: &mut Output,
    ) {
        if let Some((attachment, place)) = new {
            members.insert(attachment, Membership::new(place, subscription, None));
        }
        let new = new.map(|(attachment, _)| attachment);
        match self.by_id.get_mut(&subscription) {
            Some(Subscription::Shared { attachment, window, .. }) => {
                if let (Some(new), Some(messages)) = (new, *window) {
                    members.set_window(new, messages, output);
                }
                if let Some(old) = std::mem::replace(attachment, new) {
                    members.end(old, End { unacked: UNACKED_ON_MOVE, ticket: None }, output);
                }
            }
            // Unsubscribed meanwhile; the member that the move made must end.
            _ => {
                if let Some(attachment) = new {
                    let unacked = UnackedOnEnd::Settle(Outcome::Released);
                    members.end(attachment, End { unacked, ticket: None }, output);
                }
            }
        }
    }

    /// A group refused a member: its subscription is over. A client that was told that it is there (a share) is told.
    pub(crate) fn refused(&mut self, client: Subscribing<'_>, attachment: u32, gone: Gone, output: &mut Output) {
        let Gone { subscription, was_told, is_away } = gone;
        if self.attachment(subscription) != Some(attachment) {
            return;
        }
        // A share takes its place again when the node is back.
        if is_away && let Some(Subscription::Shared { attachment, .. }) = self.by_id.get_mut(&subscription) {
            *attachment = None;
            return;
        }
        if let Some(Subscription::Shared { share, .. }) = self.by_id.remove(&subscription) {
            self.leave_share(client, subscription, share);
        }
        if was_told {
            output.events.push_back(Event::Cancelled { subscription });
        }
    }

    /// The group of a member was deleted. A subscription of a share finds its new place by a move; it is not cancelled.
    pub(crate) fn cancelled(&mut self, attachment: u32, subscription: SubscriptionId, output: &mut Output) {
        match self.by_id.get_mut(&subscription) {
            Some(Subscription::Shared { attachment: of_share, .. }) if *of_share == Some(attachment) => {
                *of_share = None;
            }
            Some(Subscription::ByName { attachment: by_name }) if *by_name == attachment => {
                self.by_id.remove(&subscription);
                output.events.push_back(Event::Cancelled { subscription });
            }
            _ => {}
        }
    }

    /// The connection has ended. What a session keeps, it keeps.
    pub(crate) fn end(&mut self, client: Subscribing<'_>) {
        for (id, subscription) in std::mem::take(&mut self.by_id) {
            match subscription {
                Subscription::Plain { filter } => {
                    self.leave_interest(client, id, &filter);
                }
                Subscription::Shared { share, .. } => {
                    self.shares.leave(&share, &self.mailbox, id);
                    // A session that stays holds its shared groups; one that ends lets go of them by itself.
                    if self.protocol() == Protocol::Mqtt && !client.session_holds(id) {
                        self.shares.release(share);
                    }
                }
                Subscription::ByName { .. } | Subscription::OfSession => {}
            }
        }
    }

    fn subscribe_by_name(
        &mut self,
        client: Subscribing<'_>,
        request: &Subscribe,
        name: &Bytes,
        members: &mut Memberships,
        output: &mut Output,
    ) {
        if self.by_id.contains_key(&request.subscription) {
            let end = End { unacked: UnackedOnEnd::Settle(request.on_loss), ticket: None };
            self.unsubscribe(client, request.subscription, end, members, output);
        }
        if let Some(filter) = direct_reply::filter(name) {
            return self.subscribe_plainly(client, request, filter, true, output);
        }
        let caller = Caller { connection: self.mailbox.connection(), vhost: client.vhost.clone() };
        let found = self.groups.find(&caller, name);
        let row = match found.and_then(|row| row.check_consumer(&request.arguments, request.exclusive).map(|()| row)) {
            Ok(row) => row,
            Err(refusal) => return output.complete(request.ticket, Err(refusal)),
        };
        let attachment = self.mailbox.allocate_attachment();
        let mut membership = Membership::new(Place::of(&row), request.subscription, Some(request.ticket));
        // What a second window gives back unsent must not wait for a retry.
        if let Settlement::Acknowledged { messages } = request.settlement
            && self.protocol() == Protocol::Amqp
            && row.options.settings.retry_after == braid_types::RetryAfter::Failure
        {
            membership.window = SecondWindow::new(messages, self.second_window.at(membership.place.partition));
        }
        let member = MemberSettings {
            priority: if row.ranks_consumers() { request.priority } else { 0 },
            exclusive: request.exclusive,
            ..member_settings(self.receiver(attachment), request.settlement, OnLoss::Detach(request.on_loss))
        };
        self.by_id.insert(request.subscription, Subscription::ByName { attachment });
        let answer = Answer::Attach { attachment, label: request.label.clone() };
        membership.named = Some(row);
        members.attach(attachment, membership, member, answer, output);
    }

    fn subscribe_shared(
        &mut self,
        client: Subscribing<'_>,
        request: &Subscribe,
        share: Share,
        members: &mut Memberships,
        output: &mut Output,
    ) -> Option<Operation> {
        if self.protocol() == Protocol::Nats {
            self.join_share(client, request, share, members, output);
            told::complete(&self.broker, &self.mailbox, request.ticket, None, output);
            return None;
        }
        let is_holder = matches!(self.by_id.get(&request.subscription), Some(Subscription::Shared { .. }))
            || client.session_holds(request.subscription);
        let logged = request.settlement != Settlement::HandOff;
        let then = Then::JoinShare(Box::new((request.clone(), share.clone())));
        let shares = Arc::clone(&self.shares);
        let work = Box::pin(async move { shares.hold(&share, is_holder, logged).await.map(|()| Completion::Done) });
        Some(Operation { ticket: request.ticket, then, work })
    }

    /// The shared group is there: join it.
    fn join_share(
        &mut self,
        client: Subscribing<'_>,
        request: &Subscribe,
        share: Share,
        members: &mut Memberships,
        output: &mut Output,
    ) {
        let subscription = request.subscription;
        if let Some(Subscription::Shared { attachment, .. }) = self.by_id.get(&subscription) {
            // It is made again with other options: its old member ends, it still holds the shared group.
            let old = *attachment;
            self.shares.leave(&share, &self.mailbox, subscription);
            if let Some(old) = old {
                members.end(old, End { unacked: UNACKED_ON_MOVE, ticket: None }, output);
            }
        }
        if let Some(session) = client.session.filter(|session| session.expiry_s > 0) {
            session.holdings.hold(subscription, share.clone(), true);
        }
        let shared = Subscription::Shared { share: share.clone(), attachment: None, window: None };
        self.by_id.insert(subscription, shared);
        let sharer = Sharer {
            mailbox: Arc::clone(&self.mailbox),
            subscription,
            settlement: request.settlement,
            no_local: request.no_local,
            on_loss: request.on_loss,
            label: request.label.clone(),
        };
        self.shares.join(share, sharer);
    }

    fn subscribe_alone(
        &mut self,
        client: Subscribing<'_>,
        request: &Subscribe,
        filter: Filter,
        members: &mut Memberships,
        output: &mut Output,
    ) -> Option<Operation> {
        let subscription = request.subscription;
        let is_new = !self.by_id.contains_key(&subscription);
        // A session that outlives its connection has a group of its own for what is to be acknowledged.
        let feeding = client.session.filter(|session| {
            request.settlement != Settlement::HandOff && (session.expiry_s > 0 || session.group.is_some())
        });
        match (self.by_id.get(&subscription), feeding) {
            (Some(Subscription::Plain { .. }), Some(_)) => drop(self.leave_interest(client, subscription, &filter)),
            (Some(Subscription::OfSession), None) => drop(self.leave_session(client, subscription)),
            _ => {}
        }
        if let Some(session) = feeding {
            return self.feed_session(client, session, (request, filter, is_new), members, output);
        }
        self.subscribe_plainly(client, request, filter, is_new, output);
        None
    }

    /// The subscription gets each message that matches.
    fn subscribe_plainly(
        &mut self,
        client: Subscribing<'_>,
        request: &Subscribe,
        filter: Filter,
        is_new: bool,
        output: &mut Output,
    ) {
        let subscription = request.subscription;
        let key = InterestKey::Connection(self.mailbox.connection(), subscription);
        let mailbox = Arc::clone(&self.mailbox);
        let subscriber = Subscriber::Plain { mailbox, subscription, no_local: request.no_local };
        if !self.broker.interest.insert(client.vhost, &filter, Interest { key, subscriber }, !is_new) {
            return output.complete(request.ticket, Err(interest_is_full()));
        }
        let retained = self.retained(client, request, &filter, is_new);
        self.by_id.insert(subscription, Subscription::Plain { filter });
        told::complete(&self.broker, &self.mailbox, request.ticket, retained, output);
    }

    /// A `QoS` ≥ 1 subscription of a session that outlives its connection: the session's group gets the messages.
    fn feed_session(
        &mut self,
        client: Subscribing<'_>,
        session: &SessionLink,
        (request, filter, is_new): (&Subscribe, Filter, bool),
        members: &mut Memberships,
        output: &mut Output,
    ) -> Option<Operation> {
        let group = session.group?;
        let is_replicated = group.place.is_replicated();
        let replaces = session.holdings.feed(request.subscription, filter.clone());
        let interest = group.interest(request.subscription, request.no_local, &session.connection);
        if !is_replicated && !self.broker.interest.insert(client.vhost, &filter, interest, replaces) {
            output.complete(request.ticket, Err(interest_is_full()));
            return None;
        }
        self.by_id.insert(request.subscription, Subscription::OfSession);
        // What a session is subscribed to when it is resumed, all nodes know.
        let is_to_be_told = is_replicated && (!replaces || request.retained != RetainedDelivery::Skip);
        let attached = members.place(OF_SESSION).is_none().then(|| {
            let window = Settlement::Acknowledged { messages: u32::from(session.window) };
            let member = member_settings(self.receiver(OF_SESSION), window, OnLoss::Pause);
            let (answer, attached) = oneshot::channel();
            let membership = Membership::new(group.place, SubscriptionId::SESSION, None);
            members.attach(OF_SESSION, membership, member, Answer::AttachSession(answer), output);
            attached
        });
        let retained = self.retained(client, request, &filter, is_new);
        if attached.is_none() && !is_to_be_told {
            told::complete(&self.broker, &self.mailbox, request.ticket, retained, output);
            return None;
        }
        let (sessions, name, connection) =
            (Arc::clone(&self.sessions), session.name.clone(), self.mailbox.connection());
        let broker = Arc::clone(&self.broker);
        let work = Box::pin(async move {
            told::of_session(&broker, group.place, retained).await;
            let Some(attached) = attached else { return Ok(Completion::Done) };
            let Ok(Ok(member)) = attached.await else {
                return Err(Refusal::new(RefusalKind::Unavailable, "the session's group does not answer"));
            };
            // When the connection is gone meanwhile, its partition has paused the member already.
            sessions.set_member(&name, connection, member);
            Ok(Completion::Done)
        });
        let then = Then::FeedSession(Box::new((request.clone(), filter, is_new)));
        Some(Operation { ticket: request.ticket, then, work })
    }

    /// Those that a new subscription is to get. Only MQTT has them.
    fn retained(
        &self,
        client: Subscribing<'_>,
        request: &Subscribe,
        filter: &Filter,
        is_new: bool,
    ) -> Option<RetainedCopies> {
        let is_mqtt = self.protocol() == Protocol::Mqtt;
        is_mqtt.then(|| RetainedCopies::wanted(&self.keeper, client.vhost, request, filter, is_new)).flatten()
    }

    /// The subscription leaves its share for good: it does not hold the shared group any more.
    fn leave_share(&self, client: Subscribing<'_>, subscription: SubscriptionId, share: Share) {
        self.shares.leave(&share, &self.mailbox, subscription);
        if self.protocol() != Protocol::Mqtt {
            return;
        }
        if client.session.is_none_or(|session| session.holdings.let_go(subscription)) {
            self.shares.release(share);
        }
    }

    fn leave_interest(&self, client: Subscribing<'_>, subscription: SubscriptionId, filter: &Filter) -> bool {
        let key = InterestKey::Connection(self.mailbox.connection(), subscription);
        self.broker.interest.remove(client.vhost, filter, &key)
    }

    fn leave_session(&self, client: Subscribing<'_>, subscription: SubscriptionId) -> bool {
        let Some(session) = client.session else { return false };
        let Some(group) = session.group else { return false };
        let Some(filter) = session.holdings.end_feed(subscription) else { return false };
        let key = InterestKey::Session(group.number(), subscription);
        group.place.is_replicated() || self.broker.interest.remove(client.vhost, &filter, &key)
    }

    fn protocol(&self) -> Protocol {
        self.mailbox.info().protocol
    }

    /// What a group is told of this connection.
    pub(crate) fn receiver(&self, attachment: u32) -> Receiver {
        Receiver { node: self.broker.node(), connection: self.mailbox.connection(), attachment }
    }
}
