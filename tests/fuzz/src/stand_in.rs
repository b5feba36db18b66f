//! Stands in for the broker behind an endpoint: answers at once, refuses now and then, and delivers what was published last.

use std::sync::Arc;

use braid_amqp::{Connection, Options, properties};
use braid_types::{
    Completion, ConnectionId, Death, Delivery, DeliveryKey, Endpoint, Event, Identity, Message, Protocol, Publish,
    PublishResult, Refusal, RefusalKind, Request, SubscriptionId, Timestamp,
};
use bytes::{Bytes, BytesMut};

/// An endpoint, and what answers it.
pub(crate) struct StandIn {
    endpoint: Connection,
    input: BytesMut,
    now: Timestamp,
    requests: u64,
    /// The number of the request that is refused.
    refused: u64,
    published: u64,
    last: Arc<Message>,
}

impl StandIn {
    pub(crate) fn new(refused: u8) -> Self {
        let (now, last) = (Timestamp(0), Arc::new(Message::empty(Protocol::Amqp)));
        let endpoint = Connection::new(now, Options::new(ConnectionId(1), 1));
        Self { endpoint, input: BytesMut::new(), now, requests: 0, refused: refused.into(), published: 0, last }
    }

    /// Bytes come from the client, a millisecond after those before.
    pub(crate) fn receive(&mut self, bytes: &[u8]) {
        self.now = self.now.plus_ms(1);
        self.input.extend_from_slice(bytes);
        self.endpoint.receive(self.now, &mut self.input);
        self.endpoint.handle_timeout(self.now);
        while let Some(request) = self.endpoint.poll_request() {
            for event in self.answer(request) {
                self.endpoint.handle(self.now, event);
            }
        }
        drop(self.endpoint.transmit().take());
        self.endpoint.take_activity();
    }

    /// The socket is gone. Returns how many messages were published.
    pub(crate) fn end(mut self) -> u64 {
        drop(self.endpoint.report());
        self.endpoint.handle(self.now, Event::ConnectionLost);
        assert!(self.endpoint.is_closing());
        self.published
    }

    fn answer(&mut self, request: Request) -> Vec<Event> {
        self.requests += 1;
        let refusal = (self.requests == self.refused).then(|| Refusal::new(RefusalKind::NotFound, "no"));
        let done = |ticket| Event::Completed { ticket, result: refusal.clone().map_or(Ok(Completion::Done), Err) };
        match request {
            Request::Authenticate(login) => {
                let identity = Identity { user: "u".into(), vhost: "/".into() };
                vec![Event::Authenticated { ticket: login.ticket, result: Ok(identity) }]
            }
            Request::Publish(publish) => self.publish(publish, refusal),
            Request::Subscribe(asked) => vec![done(asked.ticket), Event::Deliver(self.delivery(asked.subscription))],
            Request::Get { ticket, .. } => {
                vec![Event::Got { ticket, delivery: Some(Box::new(self.delivery(SubscriptionId(0)))), remaining: 0 }]
            }
            Request::DeclareGroup(asked) => vec![done(asked.ticket)],
            Request::DeclareExchange(asked) => vec![done(asked.ticket)],
            Request::Bind(asked) | Request::Unbind(asked) => vec![done(asked.ticket)],
            Request::DeleteGroup { ticket, .. } => {
                vec![Event::Cancelled { subscription: SubscriptionId(1) }, done(ticket)]
            }
            Request::OpenVhost { ticket, .. }
            | Request::PurgeGroup { ticket, .. }
            | Request::DeleteExchange { ticket, .. }
            | Request::CheckExchange { ticket, .. }
            | Request::Sync { ticket }
            | Request::Unsubscribe { ticket: Some(ticket), .. } => vec![done(ticket)],
            _ => Vec::new(),
        }
    }

    /// Does with a message all that a broker may do with its properties; what it writes must be readable.
    fn publish(&mut self, publish: Publish, refusal: Option<Refusal>) -> Vec<Event> {
        let Publish { ticket, mandatory, channel, message, .. } = publish;
        self.published += 1;
        drop(braid_amqp::publish_identity(&message));
        let mut crossed = BytesMut::new();
        if properties::encode(&properties::neutral(&message), self.now, &mut crossed).is_ok() {
            assert!(properties::View::parse(&crossed).is_ok());
        }
        let death = Death {
            reason: "rejected",
            queue: "q".into(),
            time_s: 1,
            exchange: Bytes::new(),
            routing_keys: Vec::new(),
        };
        let dead = braid_amqp::dead_letter(&message, &death).message;
        assert_eq!(braid_amqp::deaths(&dead).len(), 1);
        self.last = Arc::clone(&message);
        let returned =
            (mandatory || refusal.is_some()).then_some(Event::Returned { ticket, channel, message, refusal });
        returned
            .into_iter()
            .chain(ticket.map(|ticket| Event::Published { ticket, result: PublishResult::Accepted }))
            .collect()
    }

    fn delivery(&self, subscription: SubscriptionId) -> Delivery {
        let (key, message) = (Some(DeliveryKey { attachment: 1, delivery: self.requests }), Arc::clone(&self.last));
        Delivery {
            subscription,
            others: None,
            key,
            message,
            properties: None,
            redelivered: true,
            retained: false,
            delivery_count: 1,
            acquired_count: 1,
        }
    }
}
