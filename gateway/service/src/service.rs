//! What one connection asks for: the part between its endpoint and the node. It never touches a socket.
//!
//! ```text
//! request, item        what the endpoint and the mailbox have, each as it comes
//! next_event           what the endpoint is to be told, until there is nothing more
//! end_round            partitions and direct subscribers get what came of it
//! grant                the socket has taken what was delivered: more may come
//! handle_timeout       at the time of poll_timeout
//! close, end           the client is disconnected; the connection is gone
//! ```
//!
//! Requests are carried out in order. Two things make later ones wait: a publish for which there is no room, and an
//! operation that runs beside the connection. Settles, window changes and unsubscribes never wait: they are what makes
//! room.

use std::sync::Arc;
use std::time::Duration;

use braid_broker::{Broker, Item, Mailbox};
use braid_types::{
    Completion, Delivery, Event, Outcome, Publish, Request, Settlement, SubscriptionId, Ticket, Timestamp, UnackedOnEnd,
};
use bytes::Bytes;

use crate::client_session::ClientSession;
use crate::conversion;
use crate::groups::Groups;
use crate::hold::Hold;
use crate::intake_share::IntakeShare;
use crate::limits::LAST_OPERATION_TIMEOUT_MS;
use crate::login::Login;
use crate::membership::End;
use crate::memberships::Memberships;
use crate::operation::{Operation, Then};
use crate::output::Output;
use crate::parked_requests::ParkedRequests;
use crate::place::Place;
use crate::publisher::Publisher;
use crate::refusals::publish_result;
use crate::rooms::Rooms;
use crate::session_link::OF_SESSION;
use crate::session_owner::session_of;
use crate::spans::Spans;
use crate::stranger::Stranger;
use crate::submissions::push_when_synced;
use crate::subscription::Subscribing;
use crate::subscriptions::Subscriptions;
use crate::told;

/// One connection's requests and what they left behind.
pub struct Service {
    broker: Arc<Broker>,
    groups: Arc<Groups>,
    mailbox: Arc<Mailbox>,
    login: Login,
    publisher: Publisher,
    members: Memberships,
    subscriptions: Subscriptions,
    session: ClientSession,
    parked: ParkedRequests,
    intake: IntakeShare,
    hold: Option<Hold>,
    output: Output,
    spans: Option<Box<Spans>>,
    /// The client is sent nothing more.
    is_ending: bool,
}

impl Service {
    /// The service of a connection whose client is a `stranger` yet.
    pub(crate) fn new(rooms: Rooms, mailbox: Arc<Mailbox>, stranger: Stranger) -> Self {
        let Rooms { broker, groups, access, publisher, subscriptions, session, settings, spans } = rooms;
        let login = Login::new(access, Arc::clone(&groups), Arc::clone(&mailbox), stranger);
        let members = Memberships::new(mailbox.info().protocol, settings.second_window.quick_ms);
        Self {
            intake: IntakeShare::new(Arc::clone(&broker), mailbox.connection()),
            output: Output::new(Arc::clone(&mailbox)),
            broker,
            groups,
            mailbox,
            login,
            publisher,
            members,
            subscriptions,
            session,
            parked: ParkedRequests::default(),
            hold: None,
            spans,
            is_ending: false,
        }
    }

    /// Takes a request of the endpoint.
    pub fn request(&mut self, now: Timestamp, request: Request) {
        self.spans.iter_mut().for_each(|spans| spans.request(&request));
        if let Request::Publish(publish) = &request {
            if let Some(until) = self.login.publish(now, publish.message.size_bytes()) {
                self.hold = Some(Hold::until(until));
            }
            self.session.number(publish, &mut self.output);
        }
        let must_sync = self.must_sync_before(&request);
        match request {
            Request::Settle { key, outcome } => self.members.settle(now, key, outcome, &mut self.output),
            Request::SetWindow { subscription, messages } => {
                self.subscriptions.set_window(subscription, messages, &mut self.members, &mut self.output);
            }
            Request::PassOn { queue, message } => self.publisher.pass_on(self.login.vhost(), &queue, &message),
            Request::Renew { secret } => self.login.renew(secret),
            Request::DiscardWill => self.session.discard_will(),
            Request::EndSession { state, expiry_s } => self.session.keep(state, expiry_s),
            Request::Keep { ticket, note } => self.session.write(ticket, &note, &mut self.output),
            Request::Unsubscribe { ticket, subscription, unacked } if self.may_end(subscription, must_sync) => {
                self.unsubscribe(ticket, subscription, unacked);
            }
            ordered if self.parked.is_any() => self.parked.push(ordered),
            ordered if must_sync => {
                self.parked.push(ordered);
                self.sync_first();
            }
            Request::Publish(ref publish) if !self.has_room(publish) => self.parked.push(request),
            ordered => self.carry_out(ordered),
        }
    }

    /// Takes an item of the mailbox.
    pub fn item(&mut self, item: Item) {
        let output = &mut self.output;
        match item {
            Item::Deliver(delivery) => self.members.deliver(delivery, output),
            Item::Direct { subscription, others, retained, message } => {
                let delivery = conversion::delivery(message, subscription, self.mailbox.info().protocol);
                let others = others.map(|others| Box::from(&others[..]));
                output.events.push_back(Event::Deliver(Delivery { others, retained, ..delivery }));
            }
            Item::Confirmed { ticket, refused } => {
                output.events.push_back(Event::Published { ticket, result: publish_result(refused) });
            }
            Item::ConfirmedPart { join, refused } => self.publisher.confirmed_part(join, refused, output),
            Item::Attached { attachment, result } => {
                if let Some(gone) = self.members.attached(attachment, result, output) {
                    let client = Subscribing { vhost: self.login.vhost(), session: self.session.link() };
                    self.subscriptions.refused(client, attachment, gone, output);
                }
            }
            Item::Got { ticket, attachment, taken } => self.members.got(ticket, attachment, taken, output),
            Item::WindowSet { attachment } => self.members.second_window_closed(attachment, output),
            Item::Detached { attachment } => self.members.ended(attachment, output),
            Item::Overdue { attachment } => self.members.overdue(attachment, output),
            Item::Cancelled { attachment } => {
                if let Some(subscription) = self.members.cancelled(attachment) {
                    self.subscriptions.cancelled(attachment, subscription, output);
                }
            }
            Item::Moved { subscription, attachment } => {
                let new = attachment.map(|(number, partition, group)| (number, Place { partition, group }));
                self.subscriptions.moved(subscription, new, &mut self.members, output);
            }
            Item::Done(event) => self.operation_ended(*event),
            Item::RightsChanged => {
                self.login.look_again(self.subscriptions.all(), &self.members);
                self.publisher.forget_routes();
            }
            Item::Synced => {
                self.parked.end();
                self.resume();
            }
            Item::Event(event) => {
                // One that came too late was never the client's.
                if matches!(&*event, Event::SessionOpened { result: Ok(_), .. }) && !self.is_ending {
                    let receiver = self.subscriptions.receiver(OF_SESSION);
                    let session = self.session.opened().into_iter();
                    session.for_each(|session| self.members.resume_session(session, receiver, &mut self.output));
                }
                self.output.events.push_back(*event);
            }
        }
    }

    /// A publish was refused: the endpoint is to hear of it before it is asked for more, as that may be void.
    pub fn take_refused(&mut self) -> bool {
        std::mem::take(&mut self.output.has_refused)
    }

    /// Something for the endpoint.
    pub fn next_event(&mut self) -> Option<Event> {
        let event = self.login.next_event(&self.broker, &mut self.members, &mut self.output)?;
        self.spans.iter_mut().for_each(|spans| spans.event(&event, &self.members));
        Some(event)
    }

    /// Carries out what waited, as far as there is room now.
    pub fn resume(&mut self) {
        while let Some(request) = self.next_parked() {
            if self.must_sync_before(&request) {
                self.parked.put_back(request);
                return self.sync_first();
            }
            self.carry_out(request);
        }
    }

    /// Sends this round's submissions and direct deliveries.
    pub fn end_round(&mut self) {
        let _step = tracing::trace_span!("submit").entered();
        self.output.submissions.send(&self.broker);
        self.publisher.end_round(&self.mailbox);
    }

    /// The socket has taken what was delivered: members that settle at hand-off may be sent more.
    pub fn grant(&mut self) {
        self.members.grant(&mut self.output);
        self.output.submissions.send(&self.broker);
    }

    /// Waits shortly for a subscriber that this publisher is about to outrun; one that is to be waited for is noted.
    pub async fn pause(&mut self) {
        self.publisher.pause_for_node().await;
        let Some(crowded) = self.publisher.take_crowded() else { return };
        if crowded.is_waited_for() {
            self.hold = Some(Hold::new(crowded, self.broker.clock.now()));
        } else {
            crowded.pause_for().await;
        }
    }

    /// The socket may be read: not too much waits, here or at a subscriber. A client that has something to settle is read on,
    /// because that may be what makes room.
    #[must_use]
    pub fn wants_input(&self) -> bool {
        let has_room = self.parked.has_room() || self.parked.has_room_to_settle() && self.members.has_unsettled();
        has_room && self.hold.is_none() && self.intake.takes_more()
    }

    /// The endpoint and the input have so many bytes of publishes that are not complete.
    pub fn note_unfinished(&mut self, now: Timestamp, unfinished_bytes: usize) {
        self.intake.note(now, unfinished_bytes, self.parked.size_bytes());
    }

    /// Why the client's publishes wait, if it is not because of what it has under way itself.
    #[must_use]
    pub fn held_back_by(&self) -> Option<&'static str> {
        self.publisher.held_back_by()
    }

    /// Requests wait for room, not for an operation: the task must be woken when there is some.
    #[must_use]
    pub fn waits_for_room(&self) -> bool {
        self.parked.is_for_room()
    }

    /// The client is not read because of what others have sent: the task must be woken when that is less.
    #[must_use]
    pub fn waits_for_intake(&self) -> bool {
        !self.intake.takes_more()
    }

    /// Items are to be taken although the client does not read: some of them go back.
    #[must_use]
    pub fn must_take_items(&self) -> bool {
        self.members.is_closing_second_window()
    }

    /// Nothing has happened for a while: what is empty is given back.
    pub fn rest(&mut self) {
        self.output.rest();
    }

    /// When [`Service::handle_timeout`] is to be called.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Timestamp> {
        [self.members.poll_timeout(), self.hold.as_ref().map(Hold::look_at), self.intake.until()]
            .into_iter()
            .flatten()
            .min()
    }

    /// To be called at any time, and at that of [`Service::poll_timeout`]. `is_sending` looks whether the client has sent what was
    /// not read yet.
    pub fn handle_timeout(&mut self, now: Timestamp, is_sending: impl FnOnce() -> bool) {
        self.members.handle_timeout(now, &mut self.output);
        self.hold.take_if(|hold| !hold.goes_on(now));
        if let Some(close) = self.intake.overdue(now, is_sending) {
            self.mailbox.request_close(close);
        }
    }

    /// The client is about to be disconnected: what was its own alone is gone when this returns.
    pub async fn close(&mut self) {
        self.groups.remove_exclusive(self.mailbox.connection()).await;
    }

    /// From now on the client is sent nothing; what it was not sent will go back, not counted as tried.
    pub fn stop_delivering(&mut self) {
        self.is_ending = true;
        self.members.stop(&mut self.output);
    }

    /// Ends the service. Publishes that were read before the connection was lost are still stored. `items` were taken from
    /// the mailbox and not looked at yet.
    pub async fn end(mut self, items: impl Iterator<Item = Item>) {
        self.stop_delivering();
        let mut deserted = 0;
        for item in items.chain(self.mailbox.take()) {
            deserted += u64::from(item.is_only_copy());
            self.item(item);
        }
        if !self.parked.has_requests() {
            self.login.give_up();
        }
        let deadline = Duration::from_millis(LAST_OPERATION_TIMEOUT_MS);
        if tokio::time::timeout(deadline, self.finish_waiting()).await.is_err() {
            tracing::warn!(connection = self.mailbox.connection().0, "a lost connection's last requests did not end");
        }
        self.end_round();
        deserted += self.mailbox.close();
        self.broker.counters.messages_dropped_deserted_total.add(deserted);
        self.subscriptions.end(Subscribing { vhost: self.login.vhost(), session: self.session.link() });
        let (kept, unsent) = (self.session.held_deliveries(), self.members.take_unsent());
        self.broker.connection_closed(&self.mailbox, self.session.partition(), &kept, &unsent);
        self.session.end();
        self.close().await;
    }

    /// Waits for the running operation and carries out what waits. Publishes to groups without room are refused: what the
    /// client had to acknowledge must go back soon.
    async fn finish_waiting(&mut self) {
        let mut memory = self.broker.memory.watch();
        self.resume();
        self.end_round();
        while self.parked.is_any() {
            self.mailbox.wait_for_room();
            self.resume();
            self.end_round();
            if self.publisher.give_up_waiting() {
                let refused = self.parked.refuse_publishes();
                self.broker.counters.messages_refused_total.add(refused);
                continue;
            }
            if !self.parked.is_any() {
                break;
            }
            tokio::select! {
                biased;
                () = self.mailbox.notified() => {}
                _ = memory.changed() => {}
            }
            self.mailbox.take().into_iter().for_each(|item| self.item(item));
            self.output.events.clear();
            self.resume();
            self.end_round();
        }
    }

    fn next_parked(&mut self) -> Option<Request> {
        let Self { parked, publisher, login, members, output, .. } = self;
        parked.next(|publish| publisher.has_room(login, publish, &output.submissions, members))
    }

    fn has_room(&mut self, publish: &Publish) -> bool {
        self.publisher.has_room(&self.login, publish, &self.output.submissions, &self.members)
    }

    fn carry_out(&mut self, request: Request) {
        if let Err(answer) = self.login.check(&request) {
            return self.output.events.push_back(*answer);
        }
        match request {
            Request::Publish(publish) => {
                let known_by = self.session.identity(&publish);
                self.publisher.publish(&self.login, publish, known_by, &mut self.output);
            }
            Request::Subscribe(subscribe) => {
                let client = Subscribing { vhost: self.login.vhost(), session: self.session.link() };
                let (members, output) = (&mut self.members, &mut self.output);
                if let Some(operation) = self.subscriptions.subscribe(client, &subscribe, members, output) {
                    self.run(operation);
                }
            }
            Request::Unsubscribe { ticket, subscription, unacked } => self.unsubscribe(ticket, subscription, unacked),
            Request::Get { ticket, group, settlement, on_loss } => self.get(ticket, &group, settlement, on_loss),
            Request::OpenSession(mut open) => {
                open.client_id = session_of(&open.client_id, &self.login.identity().user);
                self.session.open(self.login.vhost(), open);
            }
            Request::OpenVhost { ticket, name } => self.open_vhost(ticket, name),
            Request::CheckExchange { ticket, name } => {
                let result = self.groups.check_exchange(self.login.vhost(), &name);
                self.output.complete(ticket, result.map(|()| Completion::Done));
            }
            Request::Sync { ticket } if self.output.submissions.is_synced() => {
                self.output.complete(ticket, Ok(Completion::Done));
            }
            Request::Sync { ticket } => self.run(Operation::new(ticket, async { Ok(Completion::Done) })),
            Request::Authenticate(request) => {
                self.parked.begin(Then::Answer);
                self.login.ask(*request);
            }
            operation => match Operation::of(&self.groups, self.login.caller(), operation) {
                Ok(operation) => self.run(operation.by(self.login.actor())),
                Err(other) => tracing::error!(?other, "a request that never waits has waited"),
            },
        }
    }

    /// Whether a subscription can be ended now: ends never wait, except for what comes before them.
    fn may_end(&self, subscription: SubscriptionId, must_sync: bool) -> bool {
        if self.parked.is_any() {
            self.subscriptions.all().contains_key(&subscription) && !self.parked.is_subscribing(subscription)
        } else {
            !must_sync
        }
    }

    fn unsubscribe(&mut self, ticket: Option<Ticket>, subscription: SubscriptionId, unacked: UnackedOnEnd) {
        let client = Subscribing { vhost: self.login.vhost(), session: self.session.link() };
        let (end, members, output) = (End { unacked, ticket }, &mut self.members, &mut self.output);
        let existed = self.subscriptions.unsubscribe(client, subscription, end, members, output);
        if let (Some(existed), Some(ticket)) = (existed, ticket) {
            // By way of the mailbox, behind what this connection has been sent until now and what it sent itself.
            self.end_round();
            let result = Ok(Completion::Unsubscribed { existed });
            told::push(&self.broker, &self.mailbox, Event::Completed { ticket, result });
        }
    }

    fn get(&mut self, ticket: Ticket, group: &[u8], settlement: Settlement, on_loss: Outcome) {
        let row = match self.groups.find(&self.login.caller(), group).and_then(|row| row.check_get().map(|()| row)) {
            Ok(row) => row,
            Err(refusal) => return self.output.complete(ticket, Err(refusal)),
        };
        let attachment = self.mailbox.allocate_attachment();
        let how = (self.subscriptions.receiver(attachment), settlement == Settlement::HandOff, on_loss);
        self.members.get(ticket, Place::of(&row), how, &mut self.output);
    }

    fn open_vhost(&mut self, ticket: Ticket, name: Bytes) {
        self.output.complete(ticket, self.login.open_vhost(name).map(|()| Completion::Done));
        self.publisher.forget_routes();
    }

    /// Runs an operation beside the connection. Its answer waits until what was settled before is gone for good.
    fn run(&mut self, operation: Operation) {
        // What was published before it must be in its partition before the operation looks at it.
        self.end_round();
        self.parked.begin(operation.start(&self.mailbox, self.output.submissions.take_unsynced(&self.broker)));
    }

    fn operation_ended(&mut self, mut event: Event) {
        let then = self.parked.end();
        let is_good = matches!(&event, Event::Completed { result: Ok(_), .. });
        if let Event::Authenticated { result: Ok(identity), .. } = &mut event {
            self.login.succeed(identity);
            self.publisher.forget_routes();
        }
        // Where a share has no group, other nodes have to know of the place in it before the client hears that it has one.
        let is_told_later = matches!(then, Some(Then::JoinShare(_))) && !self.broker.others.is_alone();
        let (now, later) = if is_told_later { (None, Some(event)) } else { (Some(event), None) };
        self.output.events.extend(now);
        if let Some(then) = then {
            let client = Subscribing { vhost: self.login.vhost(), session: self.session.link() };
            self.subscriptions.go_on(client, then, is_good, &mut self.members, &mut self.output);
        }
        later.into_iter().for_each(|event| told::push(&self.broker, &self.mailbox, event));
        self.resume();
    }

    /// The request's answer would not wait for all that was settled before by itself.
    fn must_sync_before(&self, request: &Request) -> bool {
        let answered_by = match request {
            _ if self.members.has_left() && !matches!(request, Request::Unsubscribe { .. }) => return true,
            Request::Subscribe(_) | Request::Publish(Publish { once: Some(_), .. }) => None,
            Request::Unsubscribe { ticket: Some(_), subscription, .. } => {
                self.subscriptions.partition(*subscription, &self.members)
            }
            _ => return false,
        };
        !self.output.submissions.is_synced_beside(answered_by)
    }

    /// Has what waits go on when the settles before it are gone for good, and the auto-delete groups that were left.
    fn sync_first(&mut self) {
        self.parked.begin(Then::Answer);
        self.end_round();
        let unsynced = self.output.submissions.take_unsynced(&self.broker);
        let removing = Arc::clone(&self.groups).remove_unused(self.members.take_left());
        push_when_synced(&self.mailbox, unsynced, removing);
    }
}

impl std::fmt::Debug for Service {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Service").field("connection", &self.mailbox.connection()).finish_non_exhaustive()
    }
}
