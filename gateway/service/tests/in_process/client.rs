//! A client without a protocol: it asks a node in the node's own words, as endpoints do.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use braid_broker::Mailbox;
use braid_service::{Node, Service, Stranger};
use braid_types::{
    Authenticate, Bind, BindTarget, Credentials, DeclareGroup, Delivery, Event, Message, Outcome, Protocol, Publish,
    PublishResult, Request, RetainedDelivery, Settlement, Source, Subscribe, SubscriptionId, Ticket, Timestamp,
};
use bytes::Bytes;
use tokio::sync::watch;

/// An answer that takes longer does not come.
const PATIENCE: Duration = Duration::from_secs(30);

/// A client of `protocol`.
pub(crate) struct Client {
    protocol: Protocol,
    service: Service,
    mailbox: Arc<Mailbox>,
    memory: watch::Receiver<bool>,
    /// What the node has said and nobody has asked for yet.
    events: Vec<Event>,
    last_ticket: u64,
}

impl Client {
    pub(crate) async fn connect(node: &Node, protocol: Protocol) -> Self {
        let peer = SocketAddr::from((Ipv4Addr::LOCALHOST, 50_000));
        let connected = node.connect(node.allocate_connection(), protocol, Stranger::at(peer));
        let (service, mailbox) = (connected.service, connected.mailbox);
        let memory = node.broker().memory.watch();
        let mut client = Self { protocol, service, mailbox, memory, events: Vec::new(), last_ticket: 0 };
        let (ticket, credentials) = (client.ticket(), Credentials::Anonymous);
        let login = Authenticate { ticket, credentials, client_name: Bytes::new(), about: Vec::new() };
        client.request(Request::Authenticate(Box::new(login)));
        client.event(|event| matches!(event, Event::Authenticated { result: Ok(_), .. })).await;
        client
    }

    /// Declares a durable queue and binds it to `key` of `amq.topic`.
    pub(crate) async fn declare(&mut self, name: &'static str, key: &'static str) {
        let (ticket, name) = (self.ticket(), Bytes::from_static(name.as_bytes()));
        let (passive, exclusive, auto_delete, arguments) = (false, false, false, Vec::new());
        let declare =
            DeclareGroup { ticket, name: name.clone(), passive, durable: true, exclusive, auto_delete, arguments };
        self.completed(Request::DeclareGroup(Box::new(declare)), ticket).await;
        let (ticket, exchange) = (self.ticket(), Bytes::from_static(b"amq.topic"));
        let key = Bytes::from_static(key.as_bytes());
        let bind = Bind { ticket, target: BindTarget::Group(name), exchange, key, arguments: Vec::new() };
        self.completed(Request::Bind(Box::new(bind)), ticket).await;
    }

    /// Declares a queue that is kept in memory.
    pub(crate) async fn declare_in_memory(&mut self, name: &'static str) {
        let (ticket, name) = (self.ticket(), Bytes::from_static(name.as_bytes()));
        let (passive, exclusive, auto_delete, arguments) = (false, false, false, Vec::new());
        let declare = DeclareGroup { ticket, name, passive, durable: false, exclusive, auto_delete, arguments };
        self.completed(Request::DeclareGroup(Box::new(declare)), ticket).await;
    }

    /// Publishes so many bytes to a queue, and waits for nothing.
    pub(crate) fn offer(&mut self, queue: &'static str, size_bytes: usize) -> Ticket {
        let ticket = self.ticket();
        let (key, body) = (Bytes::from_static(queue.as_bytes()), Bytes::from(vec![b'x'; size_bytes]));
        let message = Arc::new(Message { key, body, ..Message::empty(self.protocol) });
        let publish = Publish { ticket: Some(ticket), mandatory: false, channel: 0, message, once: None, copies: None };
        self.request(Request::Publish(publish));
        self.service.note_unfinished(Timestamp(0), 0);
        ticket
    }

    /// Waits until a publish is safe.
    pub(crate) async fn published(&mut self, ticket: Ticket) {
        let answer = self.event(|event| matches!(event, Event::Published { ticket: of, .. } if *of == ticket)).await;
        assert!(matches!(answer, Event::Published { result: PublishResult::Accepted, .. }), "{answer:?}");
    }

    /// Publishes as [`Client::offer`] and asks for a queue, all at once, and is gone.
    pub(crate) async fn ask_and_leave(mut self, queue: &'static str, size_bytes: usize) {
        self.offer(queue, size_bytes);
        let (ticket, name) = (self.ticket(), Bytes::from_static(b"asked for"));
        let (passive, exclusive, auto_delete, arguments) = (false, false, false, Vec::new());
        let declare = DeclareGroup { ticket, name, passive, durable: false, exclusive, auto_delete, arguments };
        self.request(Request::DeclareGroup(Box::new(declare)));
        let ended = self.service.end(std::iter::empty());
        tokio::time::timeout(PATIENCE / 3, ended).await.expect("the node holds on to a client that is gone");
    }

    /// What the node says when it ends the connection; once.
    pub(crate) fn take_close(&self) -> Option<Event> {
        self.mailbox.take_close()
    }

    pub(crate) fn service(&mut self) -> &mut Service {
        &mut self.service
    }

    /// Publishes, and waits until the message is safe.
    pub(crate) async fn publish(&mut self, key: &'static str, body: &'static str) {
        let ticket = self.ticket();
        let message = Message {
            exchange: Bytes::from_static(b"amq.topic"),
            key: Bytes::from_static(key.as_bytes()),
            body: Bytes::from_static(body.as_bytes()),
            ..Message::empty(self.protocol)
        };
        let (message, copies) = (Arc::new(message), None);
        let publish = Publish { ticket: Some(ticket), mandatory: false, channel: 0, message, once: None, copies };
        self.request(Request::Publish(publish));
        self.published(ticket).await;
    }

    /// Subscribes; at most `window` deliveries are open at a time.
    pub(crate) async fn subscribe(&mut self, source: Source, window: u32) {
        self.subscribe_as(source, Settlement::Acknowledged { messages: window }).await;
    }

    pub(crate) async fn subscribe_as(&mut self, source: Source, settlement: Settlement) {
        let ticket = self.ticket();
        let subscribe = Subscribe {
            ticket,
            subscription: SubscriptionId(1),
            source,
            settlement,
            qos: 1,
            exclusive: false,
            priority: 0,
            no_local: false,
            retained: RetainedDelivery::Skip,
            on_loss: Outcome::Modified,
            label: Bytes::from_static(b"test"),
            arguments: braid_types::Headers::new(),
        };
        self.completed(Request::Subscribe(Box::new(subscribe)), ticket).await;
    }

    /// The next message, as text.
    pub(crate) async fn next(&mut self) -> (Delivery, String) {
        let Event::Deliver(delivery) = self.event(|event| matches!(event, Event::Deliver(_))).await else { panic!() };
        let body = String::from_utf8(delivery.message.body.to_vec()).unwrap();
        (delivery, body)
    }

    /// Accepts a delivery, and waits until that is on disk.
    pub(crate) async fn accept(&mut self, delivery: &Delivery) {
        self.request(Request::Settle { key: delivery.key.unwrap(), outcome: Outcome::Accepted });
        let ticket = self.ticket();
        self.completed(Request::Sync { ticket }, ticket).await;
    }

    fn ticket(&mut self) -> Ticket {
        self.last_ticket += 1;
        Ticket(self.last_ticket)
    }

    fn request(&mut self, request: Request) {
        self.service.request(Timestamp(0), request);
        self.service.end_round();
    }

    async fn completed(&mut self, request: Request, ticket: Ticket) {
        self.request(request);
        let answer = self.event(|event| matches!(event, Event::Completed { ticket: of, .. } if *of == ticket)).await;
        assert!(matches!(answer, Event::Completed { result: Ok(_), .. }), "{answer:?}");
    }

    /// The first event that is `wanted`. Others are kept for who asks for them.
    async fn event(&mut self, wanted: impl Fn(&Event) -> bool) -> Event {
        loop {
            self.events.extend(std::iter::from_fn(|| self.service.next_event()));
            if let Some(position) = self.events.iter().position(&wanted) {
                return self.events.remove(position);
            }
            if self.service.waits_for_room() {
                self.mailbox.wait_for_room();
                self.service.resume();
                self.service.end_round();
                if !self.service.waits_for_room() {
                    continue;
                }
            }
            // Room is told of there, like to the server's connections.
            let news = async {
                tokio::select! {
                    () = self.mailbox.notified() => {}
                    _ = self.memory.changed() => {}
                }
            };
            tokio::time::timeout(PATIENCE, news).await.expect("the node says nothing");
            for item in self.mailbox.take() {
                self.service.item(item);
            }
            self.service.end_round();
        }
    }
}
