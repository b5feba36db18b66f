//! Asks the service what an AMQP client of the caller would ask, without a socket.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use braid_broker::Mailbox;
use braid_service::{Connected, Node, Service};
use braid_types::{
    Authenticate, Completion, Credentials, Delivery, DeliveryKey, Event, Message, Outcome, Protocol, Publish,
    PublishResult, Refusal, RefusalKind, Request, Settlement, Ticket,
};
use bytes::Bytes;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::caller::Caller;
use crate::limits::AGENT_MS;

/// A client in the service of a request.
pub(super) struct Agent {
    node: Arc<Node>,
    service: Service,
    mailbox: Arc<Mailbox>,
    memory: watch::Receiver<bool>,
    last_ticket: u64,
    until: Instant,
}

/// What is to be asked, and what comes of it.
pub(super) type Errand<'a, T> = Pin<Box<dyn Future<Output = Result<T, Refusal>> + Send + 'a>>;

impl Agent {
    /// Logs in as the caller, has `errand` run, and leaves again: also when nobody waits for the answer any more.
    pub(super) async fn send<T: Send + 'static>(
        node: &Arc<Node>,
        caller: &Caller,
        vhost: String,
        errand: impl for<'a> FnOnce(&'a mut Self) -> Errand<'a, T> + Send + 'static,
    ) -> Result<T, Refusal> {
        let (node, caller) = (Arc::clone(node), caller.clone());
        let run = tokio::spawn(async move {
            let mut agent = Self::new(node, &caller);
            let result = match agent.log_in(caller, vhost).await {
                Ok(()) => errand(&mut agent).await,
                Err(refusal) => Err(refusal),
            };
            agent.leave().await;
            result
        });
        run.await.map_err(|error| Refusal::new(RefusalKind::Internal, error.to_string()))?
    }

    /// The same for one thing that is completed or refused.
    pub(super) async fn send_for(
        node: &Arc<Node>,
        caller: &Caller,
        vhost: String,
        request: impl FnOnce(Ticket) -> Request + Send + 'static,
    ) -> Result<Completion, Refusal> {
        Self::send(node, caller, vhost, move |agent| Box::pin(agent.ask(request))).await
    }

    fn new(node: Arc<Node>, caller: &Caller) -> Self {
        let connection = node.allocate_connection();
        let Connected { service, mailbox } = node.connect(connection, Protocol::Amqp, caller.stranger.clone());
        mailbox.end_reports();
        let memory = node.broker().memory.watch();
        let until = Instant::now() + Duration::from_millis(AGENT_MS);
        Self { node, service, mailbox, memory, last_ticket: 0, until }
    }

    async fn log_in(&mut self, caller: Caller, vhost: String) -> Result<(), Refusal> {
        let ticket = self.ticket();
        let credentials = Credentials::Password { user: caller.name.into(), password: caller.password.into() };
        let login = Authenticate { ticket, credentials, client_name: Bytes::from_static(b"HTTP"), about: Vec::new() };
        self.request(Request::Authenticate(Box::new(login)));
        if let Event::Authenticated { result: Err(refusal), .. } =
            self.event(|event| matches!(event, Event::Authenticated { .. })).await?
        {
            return Err(refusal);
        }
        self.ask(|ticket| Request::OpenVhost { ticket, name: vhost.into() }).await.map(drop)
    }

    /// Asks for something that is completed or refused.
    pub(super) async fn ask(&mut self, request: impl FnOnce(Ticket) -> Request) -> Result<Completion, Refusal> {
        let ticket = self.ticket();
        self.request(request(ticket));
        match self.event(|event| matches!(event, Event::Completed { ticket: of, .. } if *of == ticket)).await? {
            Event::Completed { result, .. } => result,
            _ => Ok(Completion::Done),
        }
    }

    /// Publishes, and waits until the message is safe. Returns whether it went anywhere.
    pub(super) async fn publish(&mut self, message: Message) -> Result<bool, Refusal> {
        let ticket = self.ticket();
        let message = Arc::new(message);
        let publish = Publish { ticket: Some(ticket), mandatory: false, channel: 1, message, once: None, copies: None };
        self.request(Request::Publish(publish));
        let is_answer = |event: &Event| match event {
            Event::Published { ticket: of, .. } => *of == ticket,
            Event::Returned { refusal, .. } => refusal.is_some(),
            _ => false,
        };
        match self.event(is_answer).await? {
            Event::Returned { refusal: Some(refusal), .. } => Err(refusal),
            Event::Published { result: PublishResult::Refused(kind), .. } => {
                Err(Refusal::new(kind, "the message was not taken"))
            }
            Event::Published { result, .. } => Ok(result == PublishResult::Accepted),
            _ => Ok(false),
        }
    }

    /// Takes a message, and says how many wait behind it.
    pub(super) async fn get(&mut self, queue: &str) -> Result<Option<(Delivery, u64)>, Refusal> {
        let (ticket, group) = (self.ticket(), Bytes::from(queue.to_owned()));
        let settlement = Settlement::Acknowledged { messages: 0 };
        self.request(Request::Get { ticket, group, settlement, on_loss: Outcome::Modified });
        let is_answer = |event: &Event| match event {
            Event::Got { ticket: of, .. } | Event::Completed { ticket: of, .. } => *of == ticket,
            _ => false,
        };
        match self.event(is_answer).await? {
            Event::Got { delivery, remaining, .. } => Ok(delivery.map(|delivery| (*delivery, remaining))),
            Event::Completed { result: Err(refusal), .. } => Err(refusal),
            _ => Ok(None),
        }
    }

    /// Ends deliveries.
    pub(super) fn settle(&mut self, keys: impl IntoIterator<Item = DeliveryKey>, outcome: Outcome) {
        keys.into_iter().for_each(|key| self.request(Request::Settle { key, outcome }));
    }

    /// Waits until what was settled is gone for good.
    pub(super) async fn sync(&mut self) -> Result<(), Refusal> {
        self.ask(|ticket| Request::Sync { ticket }).await.map(drop)
    }

    fn ticket(&mut self) -> Ticket {
        self.last_ticket += 1;
        Ticket(self.last_ticket)
    }

    fn request(&mut self, request: Request) {
        self.service.request(self.node.broker().clock.now(), request);
        self.service.end_round();
    }

    /// The first event that is `wanted`; others are of no interest.
    async fn event(&mut self, wanted: impl Fn(&Event) -> bool) -> Result<Event, Refusal> {
        loop {
            while let Some(event) = self.service.next_event() {
                if wanted(&event) {
                    return Ok(event);
                }
            }
            if let Some(Event::Close { text, .. }) = self.mailbox.take_close() {
                return Err(Refusal::new(RefusalKind::Unavailable, text));
            }
            if self.service.waits_for_room() {
                self.mailbox.wait_for_room();
                self.service.resume();
                self.service.end_round();
                if !self.service.waits_for_room() {
                    continue;
                }
            }
            let news = async {
                tokio::select! {
                    () = self.mailbox.notified() => {}
                    _ = self.memory.changed() => {}
                }
            };
            if timeout_at(self.until, news).await.is_err() {
                return Err(Refusal::new(RefusalKind::Unavailable, "the broker does not answer in time"));
            }
            self.mailbox.take().into_iter().for_each(|item| self.service.item(item));
            self.service.end_round();
        }
    }

    async fn leave(self) {
        let connection = self.mailbox.connection();
        self.service.end(std::iter::empty()).await;
        self.node.disconnected(connection);
    }
}
