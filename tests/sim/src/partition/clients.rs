//! The clients of a node: one publishes, one consumes; each for itself as a connection that the partition knows.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use braid_broker::{
    Answer, Broker, ConnectionInfo, GroupDelivery, Item, Mailbox, OnLoss, PartitionHandle, Submission, Submitted,
};
use braid_machine::{Command, Credit, MemberSettings, MessageHeader, Receiver};
use braid_types::{ConnectionId, DeliveryId, MemberId, Message, Outcome, Protocol, Ticket};
use bytes::Bytes;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tokio::time::{sleep, timeout};

use super::ledger::Ledger;
use super::registry::{GROUP, PARTITION};

/// Publishes that may wait for their confirm.
const UNCONFIRMED_MAX: usize = 8;

/// Messages that a member may have.
const WINDOW: u32 = 6;

const REFUSED_PAUSE: Duration = Duration::from_millis(20);

/// A large message is in pieces.
const LARGE_BYTES: usize = 40_000;

/// A client of a node.
pub(crate) struct Client {
    broker: Arc<Broker>,
    ledger: Ledger,
    /// Of the node, and among its clients.
    run: (u64, u64),
    random: SmallRng,
    publishes_until: Duration,
    connections: u64,
}

/// What a member has.
struct Member {
    mailbox: Arc<Mailbox>,
    /// Its number in the ledger.
    number: u64,
    id: Option<MemberId>,
    held: VecDeque<(DeliveryId, u64)>,
    /// Acknowledged, and not known to be safe.
    settled: Vec<u64>,
}

impl Client {
    pub(crate) fn new(
        broker: &Arc<Broker>,
        ledger: &Ledger,
        run: (u64, u64),
        seed: u64,
        publishes_until: Duration,
    ) -> Self {
        let (broker, ledger, random) = (Arc::clone(broker), ledger.clone(), SmallRng::seed_from_u64(seed));
        Self { broker, ledger, run, random, publishes_until, connections: 0 }
    }

    /// The replica of this node. Waits until there is one: before that it is another node's to this one.
    async fn partition(&self) -> PartitionHandle {
        loop {
            if let Some(partition) = self.broker.partition(PARTITION)
                && !partition.seats().await.voters.is_empty()
            {
                return partition.clone();
            }
            sleep(Duration::from_millis(20)).await;
        }
    }

    fn connect(&mut self) -> Arc<Mailbox> {
        self.connections += 1;
        let id = ConnectionId(self.run.0 << 36 | self.run.1 << 20 | self.connections);
        Arc::new(Mailbox::new(ConnectionInfo { id, protocol: Protocol::Amqp, peer: String::new() }))
    }

    /// Publishes, some at a time, until it is time to end.
    pub(crate) async fn publish(mut self) {
        let (partition, mailbox) = (self.partition().await, self.connect());
        let (mut open, mut ticket): (BTreeMap<u64, u64>, u64) = (BTreeMap::new(), 0);
        loop {
            let goes_on = turmoil::sim_elapsed().is_some_and(|now| now < self.publishes_until);
            if goes_on && open.len() < UNCONFIRMED_MAX {
                let mut commands = Vec::new();
                for _ in 0..self.random.random_range(1..4) {
                    ticket += 1;
                    let number = self.ledger.begin(self.run.0);
                    open.insert(ticket, number);
                    commands.push(self.enqueue(number, ticket));
                }
                partition.submit(Submission { from: Arc::clone(&mailbox), commands, in_flight_bytes: 0 });
            }
            for item in mailbox.take() {
                if let Item::Confirmed { ticket, refused } = item
                    && let Some(number) = open.remove(&ticket.0)
                {
                    if refused.is_some() {
                        // It would be refused again at once.
                        sleep(REFUSED_PAUSE).await;
                    } else {
                        self.ledger.confirm(number);
                    }
                }
            }
            // Members have to keep up.
            sleep(Duration::from_millis(self.random.random_range(20..150))).await;
        }
    }

    fn enqueue(&mut self, number: u64, ticket: u64) -> Submitted {
        let size = if self.random.random_ratio(1, 60) { LARGE_BYTES } else { self.random.random_range(8..900) };
        let mut body = number.to_le_bytes().to_vec();
        body.resize(size, u8::try_from(number % 251).unwrap_or(0));
        let message = Message { body: Bytes::from(body), qos: 1, ..Message::empty(Protocol::Amqp) };
        let size_bytes = u32::try_from(message.size_bytes()).unwrap_or(u32::MAX);
        let header = MessageHeader { size_bytes, priority: 0, expires_at: None, address: None };
        let command = Command::Enqueue { groups: [GROUP].into_iter().collect(), message: header };
        Submitted { command, message: Some(Arc::new(message)), answer: Answer::Confirm { ticket: Ticket(ticket) } }
    }

    /// Is a member of the group, on one connection after the other.
    pub(crate) async fn consume(mut self) {
        let partition = self.partition().await;
        loop {
            let mailbox = self.connect();
            let attachment = mailbox.allocate_attachment();
            let receiver = Receiver { node: self.broker.node(), connection: mailbox.connection(), attachment };
            let member = MemberSettings {
                receiver,
                credit: Credit::Window { messages: WINDOW },
                priority: 0,
                exclusive: false,
                filter: None,
                on_loss: OnLoss::Detach(Outcome::Released),
            };
            let command = Command::Attach { group: GROUP, member: Box::new(member) };
            let answer = Answer::Attach { attachment, label: Bytes::new() };
            let commands = vec![Submitted { command, message: None, answer }];
            partition.submit(Submission { from: Arc::clone(&mailbox), commands, in_flight_bytes: 0 });
            let number = self.ledger.member();
            let mut member = Member { mailbox, number, id: None, held: VecDeque::new(), settled: Vec::new() };
            self.work(&partition, &mut member).await;
            self.ledger.end_member(member.number);
            member.mailbox.close();
            self.broker.connection_closed(&member.mailbox, None, &[], &[]);
            sleep(Duration::from_millis(self.random.random_range(1..50))).await;
        }
    }

    /// Takes messages and settles them, until the member is gone or has had enough.
    async fn work(&mut self, partition: &PartitionHandle, member: &mut Member) {
        // A replica that has missed too much closes its connections: what they hold goes back only then.
        while member.mailbox.take_close().is_none() {
            for item in member.mailbox.take() {
                match item {
                    Item::Attached { result: Ok(id), .. } => member.id = Some(id),
                    Item::Attached { result: Err(_), .. } | Item::Cancelled { .. } => return,
                    Item::Deliver(delivery) => self.receive(member, &delivery),
                    _ => {}
                }
            }
            if !self.settle(partition, member).await || self.random.random_ratio(1, 300) {
                return;
            }
            let pause = Duration::from_millis(self.random.random_range(5..80));
            drop(timeout(pause, member.mailbox.notified()).await);
        }
    }

    fn receive(&self, member: &mut Member, delivery: &GroupDelivery) {
        let body = &delivery.message.body;
        let number = body.get(..8).and_then(|number| number.try_into().ok()).map_or(u64::MAX, u64::from_le_bytes);
        let is_whole = body.iter().skip(8).all(|byte| u64::from(*byte) == number % 251);
        let number = if is_whole { number } else { u64::MAX };
        self.ledger.receive(number, (self.broker.node(), member.number), delivery.redelivered);
        member.held.push_back((delivery.delivery, number));
    }

    /// Ends some deliveries. `false`: the partition is out of service.
    async fn settle(&mut self, partition: &PartitionHandle, member: &mut Member) -> bool {
        let Some(id) = member.id else { return true };
        let count = self.random.random_range(0..=member.held.len());
        if count > 0 {
            let (deliveries, numbers): (Vec<_>, Vec<_>) = member.held.drain(..count).unzip();
            let outcome = if self.random.random_ratio(1, 12) { Outcome::Released } else { Outcome::Accepted };
            if outcome == Outcome::Released {
                numbers.iter().for_each(|number| self.ledger.release(*number));
            } else {
                member.settled.extend(numbers);
            }
            let deliveries = deliveries.into_iter().collect();
            let command = Command::Settle { group: GROUP, member: id, deliveries, outcome };
            partition.submit(Submission::of(&member.mailbox, command, Answer::Silent));
        }
        if member.settled.is_empty() || self.random.random_ratio(1, 2) {
            return true;
        }
        if !partition.barrier().await {
            return false;
        }
        member.settled.drain(..).for_each(|number| self.ledger.end(number));
        true
    }
}
