//! A queue as a management API lists it, and what both ends of its bridge ask about it.

use braid_amqp::method::queue::{Declare, DeclareOk};
use braid_client::{ClientError, Stream, amqp::AmqpClient};
use bytes::Bytes;
use serde::Deserialize;
use serde_json::Value;

use crate::limits::{BATCH_BYTES_MAX, BATCH_MESSAGES_MAX};
use crate::side::Side;

/// What the names of a migration's own queues and exchanges begin with.
const PREFIX: &str = "braidmq.migrate.";

/// The fields of `/api/queues` that matter here.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Queue {
    pub(crate) vhost: String,
    pub(crate) name: String,
    pub(crate) messages: u64,
    pub(crate) exclusive: bool,
    #[serde(rename = "type")]
    kind: String,
    auto_delete: bool,
    message_bytes_ready: u64,
    arguments: Value,
    effective_policy_definition: Value,
}

impl Queue {
    /// The queues of a broker that are `wanted`.
    pub(crate) async fn list(side: &Side, wanted: impl Fn(&Self) -> bool) -> Result<Vec<Self>, ClientError> {
        Ok(side.get::<Vec<Self>>("/api/queues").await?.into_iter().filter(wanted).collect())
    }

    /// Its name in the report.
    pub(crate) fn title(&self) -> String {
        if self.vhost == "/" { self.name.clone() } else { format!("{} in {}", self.name, self.vhost) }
    }

    /// Why its messages are not moved, if so.
    pub(crate) fn why_it_stays(&self) -> Option<&'static str> {
        if self.kind == "stream" {
            return Some("it is a stream");
        }
        (self.exclusive || self.auto_delete || is_of_one_client(&self.name))
            .then_some("it goes with its clients, who make it anew")
    }

    /// Messages that are sent to `target` together. One at a time where it refuses when it is full: it could refuse one
    /// and take the next.
    pub(crate) fn batch_messages(&self, target: &Self) -> u16 {
        let fitting = BATCH_BYTES_MAX / (self.message_bytes_ready / self.messages.max(1)).max(1);
        if self.refuses_when_full() || target.refuses_when_full() {
            1
        } else {
            u16::try_from(fitting).unwrap_or(u16::MAX).clamp(1, BATCH_MESSAGES_MAX)
        }
    }

    /// The limit, lower at `target` than here, for which that would confirm these `ready` messages and drop some.
    pub(crate) fn limit_that_drops(&self, ready: u64, target: &Self) -> Option<&'static str> {
        let size_bytes = self.message_bytes_ready.saturating_add(target.message_bytes_ready);
        let needs = [("max-length", ready.saturating_add(target.messages)), ("max-length-bytes", size_bytes)];
        let exceeded = needs.into_iter().find(|&(key, need)| target.limit(key) < self.limit(key).min(need));
        exceeded.filter(|_| !target.refuses_when_full()).map(|(key, _)| key)
    }

    /// RabbitMQ 3 puts what a cancel overtakes at the end of a quorum queue without a delivery limit. What a closed
    /// connection had keeps its place.
    pub(crate) fn may_reorder_at_cancel(&self) -> bool {
        self.kind == "quorum" && self.limit("delivery-limit") == u64::MAX
    }

    fn limit(&self, key: &str) -> u64 {
        self.settings(key).into_iter().filter_map(Value::as_u64).min().unwrap_or(u64::MAX)
    }

    fn refuses_when_full(&self) -> bool {
        self.settings("overflow").into_iter().filter_map(Value::as_str).any(|way| way.starts_with("reject"))
    }

    /// What its arguments and its policies say.
    fn settings(&self, key: &str) -> [&Value; 2] {
        [&self.arguments[format!("x-{key}")], &self.effective_policy_definition[key]]
    }

    /// The name of its lock, and of the exchange that leads to it.
    pub(crate) fn companion(&self) -> Bytes {
        format!("{PREFIX}{:.50}.{:08x}", self.name, crc32c::crc32c(self.name.as_bytes())).into()
    }

    /// Connects, and takes the lock: an exclusive queue. A second bridge would spoil the order; so would a new one
    /// while the broker still keeps messages for the last one.
    pub(crate) async fn lock(&self, side: &Side) -> Result<AmqpClient<Stream>, ClientError> {
        let mut client = side.amqp(&self.vhost).await?;
        match client
            .call::<DeclareOk>(&Declare { queue: self.companion(), exclusive: true, ..Declare::default() })
            .await
        {
            Ok(_) => Ok(client),
            Err(ClientError::Refused { code: code @ Some(405), .. }) => {
                let reason = "another migration has this queue, or source and target are one broker".to_owned();
                Err(side.named(ClientError::Refused { code, reason }))
            }
            Err(error) => Err(side.named(error)),
        }
    }

    /// Its ready messages and its consumers, just now.
    pub(crate) async fn count(&self, client: &mut AmqpClient<Stream>) -> Result<(u64, u32), ClientError> {
        let found: DeclareOk =
            client.call(&Declare { queue: self.name.clone().into(), passive: true, ..Declare::default() }).await?;
        Ok((found.message_count.into(), found.consumer_count))
    }
}

/// Whether a name is one that a broker or a migration has made up for a client.
pub(crate) fn is_of_one_client(name: &str) -> bool {
    [PREFIX, "amq.gen-", "mqtt-subscription-", "stomp-subscription-"].iter().any(|prefix| name.starts_with(prefix))
}
