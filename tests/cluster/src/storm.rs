//! Clients of a replicated queue on all nodes, which know what they were promised, while something happens to the nodes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use braid_conformance::{Failure, Fleet, Outcome, Port, amqp, group};
use lapin::options::{BasicAckOptions, BasicNackOptions, BasicQosOptions, QueueDeclareOptions};
use lapin::types::FieldTable;
use tokio::task::JoinSet;

const QUEUE: &str = "storm";

/// Between two tries to connect to a node that is away.
const RETRY: Duration = Duration::from_millis(50);

/// Between two publishes of a client: its clients are not to have all of the machine.
const PAUSE: Duration = Duration::from_millis(3);

/// Deliveries that are acknowledged before a consumer asks whether that counts.
const ACKNOWLEDGED_AT_ONCE: usize = 20;

const WINDOW: u16 = 50;

/// Of so many deliveries one is put back.
const PUT_BACK: u64 = 40;

/// So long after all is whole again everything has come to an end.
const DRAIN: Duration = Duration::from_secs(60);

/// What is known of a message.
#[derive(Clone, Copy, Debug, Default)]
struct Message {
    is_confirmed: bool,
    seen: u32,
    /// Its acknowledgement is safe.
    is_gone: bool,
}

/// What clients know.
#[derive(Debug, Default)]
struct Known {
    /// By publisher and number.
    messages: BTreeMap<u64, Message>,
    /// When a confirm came, at which node, and how long it took.
    confirms: Vec<(Instant, usize, Duration)>,
    findings: Findings,
}

/// What came of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Confirmed messages.
    pub confirmed: u64,
    /// Of these, how many never came.
    pub lost: u64,
    /// Messages that came again after their acknowledgement was safe.
    pub after_ack: u64,
    /// Messages that came again without saying so.
    pub unflagged: u64,
    /// Messages of one publisher that came before earlier ones.
    pub unordered: u64,
    /// Messages that came and nobody has published.
    pub forged: u64,
    /// Publishes that were never answered, on a connection that stayed.
    pub unanswered: u64,
    /// Messages that were left on some node at the end.
    pub left: u64,
}

impl Findings {
    /// All promises were kept.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        Self { confirmed: 0, ..*self } == Self::default()
    }
}

/// Clients at work.
#[derive(Debug)]
pub struct Storm {
    known: Arc<Mutex<Known>>,
    is_over: Arc<AtomicBool>,
    publishers: JoinSet<()>,
    consumers: JoinSet<()>,
}

/// One client.
#[derive(Clone, Debug)]
struct Client {
    body_bytes: usize,
    position: usize,
    address: std::net::SocketAddr,
    known: Arc<Mutex<Known>>,
    is_over: Arc<AtomicBool>,
}

impl Storm {
    /// Makes the queue, with a publisher and a consumer on each node. Messages have `body_bytes`, a multiple of 8.
    ///
    /// # Errors
    /// When the queue cannot be declared.
    pub async fn begin(fleet: &Fleet, body_bytes: usize) -> Result<Self, Failure> {
        let connection = amqp::connect(fleet.address(0, Port::Amqp)?).await?;
        amqp::declare_quorum(&amqp::confirming_channel(&connection).await?, QUEUE).await?;
        let (known, is_over) = (Arc::default(), Arc::default());
        let (mut publishers, mut consumers) = (JoinSet::new(), JoinSet::new());
        for position in 0..fleet.nodes.len() {
            let address = fleet.address(position, Port::Amqp)?;
            let client =
                Client { body_bytes, position, address, known: Arc::clone(&known), is_over: Arc::clone(&is_over) };
            publishers.spawn(client.clone().keep_publishing());
            consumers.spawn(client.keep_consuming());
        }
        Ok(Self { known, is_over, publishers, consumers })
    }

    /// The longest that a publisher of these nodes waited for a confirm that came after `since`.
    #[must_use]
    pub fn longest_wait(&self, since: Instant, positions: &[usize]) -> Duration {
        let known = lock(&self.known);
        let after = known.confirms.iter().filter(|(at, position, _)| *at > since && positions.contains(position));
        after.map(|(.., took)| *took).max().unwrap_or_default()
    }

    /// How many messages are confirmed so far.
    #[must_use]
    pub fn confirmed(&self) -> u64 {
        lock(&self.known).messages.values().filter(|message| message.is_confirmed).count() as u64
    }

    /// All is whole again: publishers end, everything that was published is consumed, and all nodes must agree on that.
    ///
    /// # Errors
    /// When a node cannot be asked.
    pub async fn end(mut self, fleet: &Fleet) -> Result<Findings, Failure> {
        self.is_over.store(true, Ordering::Relaxed);
        while self.publishers.join_next().await.is_some() {}
        let until = Instant::now() + DRAIN;
        let mut left = self.left(fleet).await?;
        while (left > 0 || self.missing() > 0) && Instant::now() < until {
            tokio::time::sleep(RETRY).await;
            left = self.left(fleet).await?;
        }
        self.consumers.shutdown().await;
        let lost = self.missing();
        let known = lock(&self.known);
        let confirmed = known.messages.values().filter(|message| message.is_confirmed).count() as u64;
        Ok(Findings { confirmed, lost, left, ..known.findings })
    }

    /// Confirmed messages that never came.
    fn missing(&self) -> u64 {
        let known = lock(&self.known);
        known.messages.values().filter(|message| message.is_confirmed && message.seen == 0).count() as u64
    }

    /// What is in the queue, as that node knows it that knows of most.
    async fn left(&self, fleet: &Fleet) -> Result<u64, Failure> {
        let mut most = 0;
        for node in &fleet.nodes {
            let shown = group::show(node, QUEUE).await?;
            most = most.max(shown.ready + shown.unacked);
        }
        Ok(most)
    }
}

impl Client {
    /// Publishes one message after the other, until it is over.
    async fn keep_publishing(self) {
        let mut number = (self.position as u64 + 1) << 32;
        while !self.is_over.load(Ordering::Relaxed) {
            if let Err(why) = self.publish(&mut number).await {
                lock(&self.known).findings.unanswered += u64::from(why.to_string().contains("no confirm within"));
                tokio::time::sleep(RETRY).await;
            }
        }
    }

    async fn publish(&self, number: &mut u64) -> Outcome {
        let connection = amqp::connect(self.address).await?;
        let channel = amqp::confirming_channel(&connection).await?;
        while !self.is_over.load(Ordering::Relaxed) {
            *number += 1;
            lock(&self.known).messages.insert(*number, Message::default());
            let since = Instant::now();
            amqp::publish(&channel, "", QUEUE, &number.to_be_bytes().repeat(self.body_bytes / 8)).await?;
            {
                let mut known = lock(&self.known);
                known.confirms.push((Instant::now(), self.position, since.elapsed()));
                known.messages.entry(*number).or_default().is_confirmed = true;
            }
            tokio::time::sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Consumes until this is dropped.
    async fn keep_consuming(self) {
        loop {
            // It ends when its node goes.
            drop(self.consume().await);
            tokio::time::sleep(RETRY).await;
        }
    }

    async fn consume(&self) -> Outcome {
        let connection = amqp::connect(self.address).await?;
        let channel = connection.create_channel().await?;
        channel.basic_qos(WINDOW, BasicQosOptions::default()).await?;
        let mut consumer = amqp::consume(&channel, QUEUE).await?;
        let (mut acknowledged, mut last) = (Vec::new(), BTreeMap::new());
        loop {
            let next = tokio::time::timeout(4 * RETRY, amqp::next(&mut consumer)).await;
            if let Ok(delivery) = next {
                let delivery = delivery?;
                let number = u64::from_be_bytes(delivery.data.get(..8).unwrap_or_default().try_into()?);
                lock(&self.known).findings.forged +=
                    u64::from(delivery.data != number.to_be_bytes().repeat(self.body_bytes / 8));
                self.receive(number, delivery.redelivered, &mut last);
                if number.is_multiple_of(PUT_BACK) && !delivery.redelivered {
                    delivery.nack(BasicNackOptions { requeue: true, multiple: false }).await?;
                    continue;
                }
                delivery.ack(BasicAckOptions::default()).await?;
                acknowledged.push(number);
                if acknowledged.len() < ACKNOWLEDGED_AT_ONCE {
                    continue;
                }
            }
            if !acknowledged.is_empty() {
                // When this is answered, what was acknowledged before is gone for good.
                let options = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
                channel.queue_declare(QUEUE.into(), options, FieldTable::default()).await?;
                let mut known = lock(&self.known);
                acknowledged.drain(..).for_each(|number| known.messages.entry(number).or_default().is_gone = true);
            }
        }
    }

    /// `last` is the last message of each publisher that came here for the first time.
    fn receive(&self, number: u64, is_flagged: bool, last: &mut BTreeMap<u64, u64>) {
        let mut known = lock(&self.known);
        let Known { messages, findings, .. } = &mut *known;
        let Some(message) = messages.get_mut(&number) else {
            findings.forged += 1;
            return;
        };
        findings.after_ack += u64::from(message.is_gone);
        if !is_flagged {
            findings.unflagged += u64::from(message.seen > 0);
            let before = last.insert(number >> 32, number);
            findings.unordered += u64::from(before.is_some_and(|before| before > number));
        }
        message.seen += 1;
    }
}

fn lock(known: &Mutex<Known>) -> MutexGuard<'_, Known> {
    known.lock().unwrap_or_else(PoisonError::into_inner)
}
