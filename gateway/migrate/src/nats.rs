//! From a server of NATS to another: the bridge subscribes at the source, as one more member of a queue group if one is
//! named, publishes what it gets at the target, and carries replies back.
//!
//! NATS keeps nothing and acknowledges nothing. What the bridge holds outlives a broken connection and a stop, but not
//! a kill.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use braid_amqp::method::queue::{Bind, BindOk};
use braid_client::{ClientError, Received, Stream, Subscription, connect, nats::NatsClient};
use braid_types::{Filter, Message, Protocol};
use bytes::Bytes;
use tokio::time::{Instant, timeout_at};

use crate::limits::LINGER_MS;
use crate::migration::{CARRIED, FLAG, Migration, Mode, gather, was_carried};
use crate::side::Side;

/// What is bridged, and what was taken and is not at the target yet.
struct Bridge<'a> {
    migration: &'a Migration,
    subject: &'a str,
    queue: Option<&'a str>,
    /// At the target a reply subject is this, and behind it the one of the source.
    inbox: String,
    held: Vec<Received>,
    /// Requests that were carried, less the replies.
    unanswered: usize,
}

/// Makes the durable group that a queue group is at a BraidMQ, so that messages wait there until its workers come.
///
/// # Errors
/// The subject is none, or the target refuses.
pub async fn declare(migration: &Migration, subject: &str, queue: &str) -> Result<(), ClientError> {
    let key =
        Filter::from_notation(Protocol::Nats, subject.as_bytes()).and_then(|filter| filter.to_notation(Protocol::Amqp));
    let routing_key = key.map_err(|error| ClientError::Input(format!("subject {subject}: {error}")))?;
    let (mut client, queue) = (migration.target.amqp("/").await?, Bytes::from(queue.to_owned()));
    if migration.mode != Mode::DryRun {
        client.declare(&queue, None).await?;
        client.call::<BindOk>(&Bind { queue, exchange: "amq.topic".into(), routing_key, ..Bind::default() }).await?;
    }
    client.close().await
}

/// Bridges `subject` until the migration is stopped.
///
/// # Errors
/// A server does not answer or refuses, at the start. What goes wrong later is in the report.
pub async fn run(migration: &Migration, subject: &str, queue: Option<&str>) -> Result<(), ClientError> {
    tokio::try_join!(open(&migration.source), open(&migration.target))?;
    let inbox = format!("_INBOX.migrate{:016x}.", RandomState::new().hash_one(subject));
    let (mut bridge, mut tries) = (Bridge { migration, subject, queue, inbox, held: Vec::new(), unanswered: 0 }, 0);
    while migration.mode != Mode::DryRun
        && let Err(error) = bridge.stand().await
    {
        if migration.row(subject).trouble.is_none() {
            migration.report().leave_out(format!("what was on its way to the bridge when it broke: {error}"));
        }
        if migration.before_retry(subject, error, &mut tries).await.is_err() {
            break;
        }
    }
    Ok(())
}

impl Bridge<'_> {
    /// Works with one pair of connections.
    async fn stand(&mut self) -> Result<(), ClientError> {
        let mut target = open(&self.migration.target).await?;
        target.subscribe(&format!("{}>", self.inbox), None, None).await?;
        self.carry(&mut target).await?;
        let mut source = open(&self.migration.source).await?;
        source.subscribe(self.subject, self.queue, None).await?;
        self.migration.count(self.subject, 0, 0);
        let ended = self.pass(&mut source, &mut target).await;
        // Also when the target is gone: other members of the queue group get the next messages then.
        self.held.extend(source.finish().await?);
        ended?;
        self.carry(&mut target).await?;
        let (mut source, until) =
            (open(&self.migration.source).await?, Instant::now() + Duration::from_millis(LINGER_MS));
        while self.unanswered > 0
            && let Ok(reply) = timeout_at(until, target.next()).await
        {
            self.carry_back(&[reply?], &mut source).await?;
        }
        Ok(())
    }

    async fn pass(
        &mut self,
        source: &mut NatsClient<Stream>,
        target: &mut NatsClient<Stream>,
    ) -> Result<(), ClientError> {
        loop {
            tokio::select! {
                () = self.migration.stopped() => return Ok(()),
                received = source.next() => {
                    self.held.push(received?);
                    gather(source, &mut self.held)?;
                    self.carry(target).await?;
                }
                reply = target.next() => {
                    let mut replies = vec![reply?];
                    gather(target, &mut replies)?;
                    self.carry_back(&replies, source).await?;
                }
            }
        }
    }

    async fn carry(&mut self, target: &mut NatsClient<Stream>) -> Result<(), ClientError> {
        // What a member of a queue group drops, nobody else gets.
        self.held.retain(|received| self.queue.is_some() || !was_carried(received));
        if self.held.is_empty() {
            return Ok(());
        }
        let messages: Vec<Message> = self.held.iter().map(|received| self.for_target(received)).collect();
        let flagged =
            self.held.iter_mut().map(|one| std::mem::replace(&mut one.redelivered, true)).filter(|was| *was).count();
        self.migration.count_relayed(self.subject, (messages.len(), flagged), target.relay(&messages).await?);
        self.unanswered += self.held.drain(..).filter(|one| !one.verbatim.reply.is_empty()).count();
        Ok(())
    }

    async fn carry_back(&mut self, replies: &[Received], source: &mut NatsClient<Stream>) -> Result<(), ClientError> {
        self.unanswered = self.unanswered.saturating_sub(replies.len());
        let replies: Vec<Message> = replies.iter().filter_map(|reply| self.for_source(reply)).collect();
        self.migration.count_relayed("replies", (replies.len(), 0), source.relay(&replies).await?);
        Ok(())
    }

    fn for_target(&self, received: &Received) -> Message {
        let reply = &received.verbatim.reply;
        let reply = if reply.is_empty() { Bytes::new() } else { [self.inbox.as_bytes(), reply].concat().into() };
        Message { reply, ..marked(received) }
    }

    /// That the target has no responders does not go back: the source may have one.
    fn for_source(&self, reply: &Received) -> Option<Message> {
        let key = reply.verbatim.key.strip_prefix(self.inbox.as_bytes())?;
        let is_status = reply.verbatim.header.starts_with(b"NATS/1.0 503");
        (!is_status).then(|| Message { key: Bytes::copy_from_slice(key), ..marked(reply) })
    }
}

async fn open(side: &Side) -> Result<NatsClient<Stream>, ClientError> {
    NatsClient::connect(connect(&side.server).await?, &side.login).await.map_err(|error| side.named(error))
}

fn marked(received: &Received) -> Message {
    let mut block = received.verbatim.header.strip_suffix(b"\r\n").unwrap_or(b"NATS/1.0\r\n").to_vec();
    for name in
        [(!was_carried(received)).then_some(CARRIED), received.redelivered.then_some(FLAG)].into_iter().flatten()
    {
        block.extend_from_slice(format!("{name}: true\r\n").as_bytes());
    }
    block.extend_from_slice(b"\r\n");
    Message { header: block.into(), ..received.verbatim.clone() }
}
