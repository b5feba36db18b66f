//! The end of a queue's bridge at the target. It connects again by itself while the bridge holds on to its messages:
//! each return to a quorum queue would count towards their delivery limit.

use braid_amqp::method::{exchange, queue};
use braid_client::{ClientError, Received, Stream, Subscription, amqp::AmqpClient};

use crate::{migration::Migration, queue::Queue, rewriting};

/// The way into one queue of the target.
pub(crate) struct QueueTarget<'a> {
    migration: &'a Migration,
    queue: &'a Queue,
    client: Option<AmqpClient<Stream>>,
}

impl<'a> QueueTarget<'a> {
    pub(crate) async fn open(migration: &'a Migration, queue: &'a Queue) -> Result<Self, ClientError> {
        let mut target = Self { migration, queue, client: None };
        target.client = Some(target.take_client().await?);
        Ok(target)
    }

    /// Returns when the target has confirmed all of `batch`.
    pub(crate) async fn put(&mut self, mut batch: &mut [Received]) -> Result<(), ClientError> {
        let (title, mut tries) = (self.queue.title(), 0);
        loop {
            let error = match self.try_to_put(batch).await {
                Ok(taken) if taken == batch.len() => return Ok(()),
                Ok(taken) => {
                    batch = batch.get_mut(taken..).unwrap_or_default();
                    ClientError::Refused {
                        code: None,
                        reason: "the target's queue is full or down (basic.nack)".to_owned(),
                    }
                }
                Err(error) => error,
            };
            self.migration.before_retry(&title, error, &mut tries).await?;
        }
    }

    /// Answers heartbeats, and never ends.
    pub(crate) async fn idle(&mut self) {
        if let Some(client) = &mut self.client {
            while client.next().await.is_ok() {}
        }
        self.client = None;
        std::future::pending::<()>().await;
    }

    /// Leaves nothing behind, and says how many messages wait in the queue.
    pub(crate) async fn close(mut self) -> Result<u64, ClientError> {
        let mut client = self.take_client().await?;
        client
            .call::<exchange::DeleteOk>(&exchange::Delete {
                exchange: self.queue.companion(),
                ..exchange::Delete::default()
            })
            .await?;
        let (ready, _) = self.queue.count(&mut client).await?;
        client.close().await.map(|()| ready)
    }

    /// Closes after an error, if the target is still there. Otherwise the next turn takes away what is left.
    pub(crate) async fn abandon(self) {
        if self.client.is_some() {
            drop(self.close().await);
        }
    }

    /// Returns how many of the first messages were taken. All are flagged for the next try: the target may have them.
    async fn try_to_put(&mut self, batch: &mut [Received]) -> Result<usize, ClientError> {
        let mut client = self.take_client().await?;
        let messages: Vec<_> = batch.iter().map(|received| rewriting::for_target(received, self.queue)).collect();
        let flags: Vec<bool> =
            batch.iter_mut().map(|received| std::mem::replace(&mut received.redelivered, true)).collect();
        let taken = client.relay(&messages).await.map_err(|error| self.migration.target.named(error))?;
        self.client = Some(client);
        self.migration.count(&self.queue.title(), taken, flags.into_iter().take(taken).filter(|flag| *flag).count());
        Ok(taken)
    }

    async fn take_client(&mut self) -> Result<AmqpClient<Stream>, ClientError> {
        if let Some(client) = self.client.take() {
            return Ok(client);
        }
        let (mut client, exchange) = (self.queue.lock(&self.migration.target).await?, self.queue.companion());
        let declare = exchange::Declare {
            exchange: exchange.clone(),
            kind: "fanout".into(),
            durable: true,
            auto_delete: true,
            ..exchange::Declare::default()
        };
        self.queue.count(&mut client).await.map_err(|error| self.migration.target.named(error))?;
        client.call::<exchange::DeclareOk>(&declare).await?;
        client
            .call::<queue::BindOk>(&queue::Bind {
                queue: self.queue.name.clone().into(),
                exchange,
                ..queue::Bind::default()
            })
            .await?;
        Ok(client)
    }
}
