//! Puts a message that an operator has taken from one group into another one, past all exchanges.
//!
//! The message keeps its key, so members with filters may take it. Its `x-publisher-seq` or `Nats-Msg-Id` does not count: the group
//! that a dead letter goes back to has seen them, and would drop it.

use std::sync::Arc;
use std::time::Duration;

use braid_broker::{Answer, Broker};
use braid_catalog::{GroupRow, StorageClass};
use braid_machine::Reply;
use braid_types::{Address, ConnectionId, Message, Protocol, Refusal, RefusalKind};
use bytes::Bytes;
use smallvec::smallvec;
use tokio::sync::oneshot;

use crate::conversion;
use crate::limits::TRANSFER_CONFIRM_MS;
use crate::names::show;
use crate::node_publisher::NodePublisher;
use crate::routes::Routes;

/// Puts messages into groups. Whoever calls has looked at the operator's rights.
pub struct Transfer {
    broker: Arc<Broker>,
    publisher: Arc<NodePublisher>,
}

impl Transfer {
    pub(crate) fn new(broker: Arc<Broker>, publisher: Arc<NodePublisher>) -> Self {
        Self { broker, publisher }
    }

    /// The group that a dead letter last died in, and the letter with the exchange and the key that it had there.
    #[must_use]
    pub fn way_back(letter: &Message) -> Option<(Bytes, Message)> {
        // What a client says of deaths would choose the group, with the rights of the operator.
        let death =
            conversion::deaths(letter).into_iter().next().filter(|_| letter.publisher == ConnectionId::BROKER)?;
        let key = death.routing_keys.first().and_then(|key| {
            if letter.origin == Protocol::Amqp || death.exchange.is_empty() {
                return Some(key.clone());
            }
            Address::from_notation(Protocol::Amqp, key).and_then(|address| address.to_notation(letter.origin)).ok()
        });
        let (exchange, key) =
            key.map_or_else(|| (letter.exchange.clone(), letter.key.clone()), |key| (death.exchange, key));
        Some((death.queue, Message { exchange, key, ..letter.clone() }))
    }

    /// Returns when the group has the message, as safely as a confirm says.
    ///
    /// # Errors
    /// The group does not take it, or does not say so in time.
    pub async fn put(&self, row: &GroupRow, message: &Arc<Message>) -> Result<(), Refusal> {
        let refusal =
            |why: &str| Refusal::new(RefusalKind::PreconditionFailed, format!("queue '{}' {why}", show(&row.name)));
        if row.class == StorageClass::Direct || row.is_postponed() || row.exclusive.is_some() {
            return Err(refusal("keeps no messages for others"));
        }
        if self.broker.memory.is_disk_full() {
            return Err(refusal("takes nothing while the disk is full"));
        }
        if self.is_full(row, message).await {
            return Err(refusal("is at its length limit"));
        }
        let (answer, reply) = oneshot::channel();
        let (groups, mut answer) = ([(row.partition, smallvec![row.id])], Some(Answer::Once(answer)));
        self.broker.counters.messages_published_total.add(1);
        self.publisher
            .store(&Routes::unrouted(row, message), &groups, message, None, || answer.take().unwrap_or(Answer::Silent));
        match tokio::time::timeout(Duration::from_millis(TRANSFER_CONFIRM_MS), reply).await {
            Ok(Ok(Reply::Enqueued { groups: 1.. })) => Ok(()),
            Ok(Ok(_)) => Err(refusal("does not take the message: it is full, down or gone")),
            _ => Err(refusal("does not answer: the last message may be in both queues")),
        }
    }

    /// A full group would confirm the message, and drop its oldest one for it.
    async fn is_full(&self, row: &GroupRow, message: &Message) -> bool {
        let (messages_max, bytes_max) = (row.options.settings.messages_max, row.options.settings.size_bytes_max);
        let Some(partition) = self.broker.partition(row.partition).filter(|_| messages_max.or(bytes_max).is_some())
        else {
            return false;
        };
        partition.inspect(Some(vec![row.id])).await.iter().any(|(_, has)| {
            messages_max.is_some_and(|most| has.ready >= most)
                || bytes_max.is_some_and(|most| has.figures.ready_bytes + message.body.len() as u64 > most)
        })
    }
}

impl std::fmt::Debug for Transfer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Transfer").finish_non_exhaustive()
    }
}
