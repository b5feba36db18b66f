//! One turn of one queue: consumes it at the source, and has the target confirm each batch before it is acknowledged.
//!
//! A turn ends with a cancel, after which all that was on its way is still carried. Where a cancel could spoil the
//! order there is none, and the newest messages may go back. Either way the target gets nothing twice.

use std::time::Duration;

use braid_client::amqp::{AmqpClient, Consume};
use braid_client::{ClientError, Received, Stream, Subscription, limits::ANSWER_TIMEOUT_MS};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::limits::{BATCHES_AHEAD_MAX, QUIET_MS, TURN_MS};
use crate::migration::{Migration, gather};
use crate::{queue::Queue, queue_target::QueueTarget};

/// Both ends of a queue.
pub(crate) struct QueueBridge<'a> {
    migration: &'a Migration,
    queue: &'a Queue,
    batch_messages: u16,
    source: AmqpClient<Stream>,
    target: QueueTarget<'a>,
    /// Taken from the source, and not sent yet: a prefetch at most.
    held: Vec<Received>,
}

impl<'a> QueueBridge<'a> {
    /// Connects both ends; without the target no message is touched. `there` is the queue as the target has it.
    pub(crate) async fn open(migration: &'a Migration, queue: &'a Queue, there: &Queue) -> Result<Self, ClientError> {
        let mut source = queue.lock(&migration.source).await?;
        let (ready, _) = queue.count(&mut source).await?;
        if let Some(limit) = queue.limit_that_drops(ready, there) {
            return Err(ClientError::Input(format!("the target would drop messages: its {limit} is too low")));
        }
        let (target, batch_messages) = (QueueTarget::open(migration, queue).await?, queue.batch_messages(there));
        let mut row = migration.row(&queue.title());
        if row.moved == 0 {
            row.found = Some(ready);
        }
        row.trouble = None;
        Ok(Self { migration, queue, batch_messages, source, target, held: Vec::new() })
    }

    /// Carries messages until the migration is stopped. One that `gives_way` also ends when the queue is quiet, or has
    /// had its time. Returns the ready messages and the consumers that the source has then.
    pub(crate) async fn run(mut self, gives_way: bool) -> Result<(u64, u32), ClientError> {
        if let Err(error) = self.carry_all(gives_way).await {
            self.target.abandon().await;
            return Err(error);
        }
        self.finish().await
    }

    async fn carry_all(&mut self, gives_way: bool) -> Result<(), ClientError> {
        if self.migration.is_stopped() {
            return Ok(());
        }
        let prefetch = BATCHES_AHEAD_MAX * self.batch_messages;
        self.source.consume(Consume { queue: &self.queue.name, queue_type: None, binding: None, prefetch }).await?;
        let until = Instant::now() + Duration::from_millis(TURN_MS);
        while !(self.migration.is_stopped() || gives_way && Instant::now() > until) {
            if self.held.is_empty() {
                tokio::select! {
                    received = self.source.next() => self.held.push(received?),
                    () = self.target.idle() => {}
                    () = self.migration.stopped() => break,
                    () = sleep(Duration::from_millis(QUIET_MS)), if gives_way => break,
                }
            }
            gather(&mut self.source, &mut self.held)?;
            self.carry_batch().await?;
        }
        if !self.queue.may_reorder_at_cancel() || self.fill_window(prefetch.into()).await? {
            self.cancel().await?;
        }
        for _ in 0..BATCHES_AHEAD_MAX {
            self.carry_batch().await?;
        }
        Ok(())
    }

    /// Returns whether the source has sent all that it may, so that nothing is on its way.
    async fn fill_window(&mut self, prefetch: usize) -> Result<bool, ClientError> {
        let until = Instant::now() + Duration::from_millis(QUIET_MS);
        while self.held.len() < prefetch
            && let Ok(received) = timeout_at(until, self.source.next()).await
        {
            self.held.push(received?);
        }
        Ok(self.held.len() >= prefetch)
    }

    async fn cancel(&mut self) -> Result<(), ClientError> {
        self.source.cancel().await?;
        let late = |_| ClientError::TimedOut { what: "basic.cancel", timeout_ms: ANSWER_TIMEOUT_MS };
        while let Some(received) = timeout(Duration::from_millis(ANSWER_TIMEOUT_MS), self.source.next_until_cancelled())
            .await
            .map_err(late)??
        {
            self.held.push(received);
        }
        Ok(())
    }

    async fn finish(self) -> Result<(u64, u32), ClientError> {
        self.source.close().await?;
        let at_target = self.target.close().await?;
        // By another connection: what was still on its way goes back only when this one is gone.
        let mut source = self.migration.source.amqp(&self.queue.vhost).await?;
        let (left, consumers) = self.queue.count(&mut source).await?;
        source.close().await?;
        let mut row = self.migration.row(&self.queue.title());
        (row.left, row.at_target) = (Some(left), Some(at_target));
        Ok((left, consumers))
    }

    /// The source is read meanwhile, so that it hears heartbeats however long the target takes.
    async fn carry_batch(&mut self) -> Result<(), ClientError> {
        let mut batch: Vec<Received> = self.held.drain(..self.held.len().min(self.batch_messages.into())).collect();
        let Some(last) = batch.last().cloned() else { return Ok(()) };
        let mut putting = std::pin::pin!(self.target.put(&mut batch));
        let put = loop {
            tokio::select! {
                put = &mut putting => break put,
                received = self.source.next() => self.held.push(received?),
            }
        };
        // The target was tried as often as it is to be: a new turn must not begin that again.
        put.map_err(|error| ClientError::Input(error.to_string()))?;
        self.source.settle_up_to(&last).await
    }
}
