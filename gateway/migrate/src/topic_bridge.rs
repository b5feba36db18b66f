//! Carries what is published to a filter of MQTT. Its session at the source keeps messages for it while it is stopped.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use braid_client::{ClientError, Received, Stream, Subscription, mqtt::MqttClient};
use braid_mqtt::properties::put_user;
use braid_types::Message;
use bytes::{Bytes, BytesMut};
use tokio::{sync::Mutex, time::timeout};

use crate::limits::{LINGER_MS, QUIET_MS};
use crate::migration::{CARRIED, FLAG, Migration, gather, was_carried};

/// The subscription: `QoS` 1, with the retain flag as it was published, and without what is retained now.
const OPTIONS: u8 = 1 | 1 << 3 | 2 << 4;

/// While retained messages are copied: the topics for which the bridge has seen a newer one. The copy holds the lock
/// while it publishes, so it never overwrites that.
pub(crate) type Overtaken = Mutex<Option<BTreeSet<Bytes>>>;

/// Both ends of a filter.
pub(crate) struct TopicBridge<'a> {
    migration: &'a Migration,
    filter: &'a str,
    title: String,
    source: MqttClient<Stream>,
    target: MqttClient<Stream>,
}

impl<'a> TopicBridge<'a> {
    pub(crate) async fn open(migration: &'a Migration, filter: &'a str) -> Result<Self, ClientError> {
        let target = migration.target.mqtt(None).await?;
        let session = format!("braidmq-migrate-{:08x}", crc32c::crc32c(filter.as_bytes()));
        let mut source = migration.source.mqtt(Some(&session)).await?;
        source.subscribe(filter, OPTIONS).await.map_err(|error| migration.source.named(error))?;
        let title = format!("published to {filter}");
        migration.count(&title, 0, 0);
        Ok(Self { migration, filter, title, source, target })
    }

    /// Works until the migration is stopped, with new connections when these break.
    pub(crate) async fn run(self, overtaken: &Overtaken) {
        let (migration, filter, title, mut tries) = (self.migration, self.filter, self.title.clone(), 0);
        let mut ended = self.stand(overtaken).await;
        while let Err(error) = ended
            && migration.before_retry(&title, error, &mut tries).await.is_ok()
        {
            ended = async { Self::open(migration, filter).await?.stand(overtaken).await }.await;
        }
    }

    async fn stand(mut self, overtaken: &Overtaken) -> Result<(), ClientError> {
        loop {
            let received = tokio::select! {
                biased;
                () = self.migration.stopped() => break,
                Err(error) = self.target.next() => return Err(error),
                received = self.source.next() => received?,
            };
            self.carry(vec![received], overtaken).await?;
        }
        if !self.drain(overtaken).await? {
            self.migration.row(&self.title).trouble = Some("messages still come from the source".to_owned());
        }
        self.source.close().await?;
        self.target.close().await
    }

    /// Carries what was under way at the stop. Returns whether that came to an end.
    async fn drain(&mut self, overtaken: &Overtaken) -> Result<bool, ClientError> {
        let until = Instant::now() + Duration::from_millis(LINGER_MS);
        while Instant::now() < until {
            let batch = match timeout(Duration::from_millis(QUIET_MS), self.source.next()).await {
                Ok(received) => vec![received?],
                Err(_) => self.source.catch_up().await?,
            };
            if batch.is_empty() {
                return Ok(true);
            }
            self.carry(batch, overtaken).await?;
        }
        Ok(false)
    }

    async fn carry(&mut self, mut batch: Vec<Received>, overtaken: &Overtaken) -> Result<(), ClientError> {
        gather(&mut self.source, &mut batch)?;
        if let Some(topics) = overtaken.lock().await.as_mut() {
            let retained = batch.iter().filter(|one| one.verbatim.retain);
            topics.extend(retained.map(|one| Bytes::copy_from_slice(&one.verbatim.key)));
        }
        let new = batch.iter().filter(|received| !was_carried(received));
        let flagged = new.clone().filter(|one| one.redelivered).count();
        let messages: Vec<Message> = new.map(|one| marked(&one.verbatim, one.redelivered)).collect();
        self.migration.count_relayed(&self.title, (messages.len(), flagged), self.target.relay(&messages).await?);
        for received in &batch {
            self.source.settle(received).await?;
        }
        Ok(())
    }
}

/// The message as a bridge in the other direction will let it be.
pub(crate) fn marked(message: &Message, is_flagged: bool) -> Message {
    let mut block = BytesMut::from(&message.header[..]);
    for name in [CARRIED].into_iter().chain(is_flagged.then_some(FLAG)) {
        put_user(&mut block, name.as_bytes(), Some(b"true"));
    }
    Message { header: block.freeze(), ..message.clone() }
}
