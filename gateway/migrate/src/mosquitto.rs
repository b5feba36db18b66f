//! From a broker of MQTT 5 to another: the retained messages, compared afterwards; then, to follow, all that is published.
//!
//! The bridge has a session at the source, which keeps messages for it while it is stopped. It subscribes before the retained
//! messages are read, so no change falls in between.

use std::collections::BTreeMap;
use std::time::Duration;

use braid_client::{ClientError, Received, Stream, Subscription, connect, mqtt::MqttClient};
use braid_mqtt::properties::put_user;
use braid_types::Message;
use bytes::{Bytes, BytesMut};
use tokio::time::{Instant, timeout_at};

use crate::limits::{BATCH_MESSAGES_MAX, QUIET_MS, RETAINED_BYTES_MAX, SESSION_EXPIRY_S};
use crate::migration::{CARRIED, FLAG, Migration, Mode, gather, was_carried};
use crate::side::Side;

/// The bridge's subscription: `QoS` 1, with the retain flag as it was published, and without what is retained now.
const OPTIONS: u8 = 1 | 1 << 3 | 2 << 4;

/// Where Mosquitto says how many retained messages it has, its own below `$SYS` included.
const RETAINED_COUNT: &[u8] = b"$SYS/broker/retained messages/count";

type Retained = BTreeMap<Bytes, Message>;

/// Moves what `filter` matches.
///
/// # Errors
/// A broker does not answer or refuses, before the bridge stands. What goes wrong later is in the report.
pub async fn run(migration: &Migration, filter: &str) -> Result<(), ClientError> {
    let follows = migration.mode == Mode::Follow;
    if follows {
        subscribe(migration, filter).await?.close().await?;
    }
    copy_retained(migration, filter).await?;
    let (title, mut tries) = (format!("published to {filter}"), 0);
    while follows
        && let Err(error) = bridge(migration, filter, &title).await
        && migration.before_retry(&title, error, &mut tries).await.is_ok()
    {}
    Ok(())
}

async fn copy_retained(migration: &Migration, filter: &str) -> Result<(), ClientError> {
    let (Migration { source, target, .. }, title) = (migration, format!("retained in {filter}"));
    let (wanted, present) = tokio::try_join!(retained(source, filter), retained(target, filter))?;
    migration.row(&title).found = Some(wanted.len() as u64);
    if filter == "#"
        && let Ok(own) = retained(source, "$SYS/#").await
        && let Some(count) =
            own.get(RETAINED_COUNT).and_then(|count| str::from_utf8(&count.body).ok()?.parse::<usize>().ok())
        && count > wanted.len() + own.len()
    {
        migration.report().leave_out(format!(
            "the source counts {} retained messages more than it sent: they have just ended, begin with $, are hidden from this user, \
             or are beyond its max_queued_messages (set that to 0)", count - wanted.len() - own.len()));
    }
    if migration.mode == Mode::DryRun {
        return Ok(());
    }
    let lacking = |present: &Retained| -> Vec<Message> {
        wanted
            .values()
            .filter(|one| present.get(&one.key).is_none_or(|other| other.body != one.body))
            .cloned()
            .collect()
    };
    let mut client = open(target, ("", 0)).await?;
    for batch in lacking(&present).chunks(BATCH_MESSAGES_MAX.into()).take_while(|_| !migration.is_stopped()) {
        migration.count_relayed(&title, (batch.len(), 0), client.relay(batch).await?);
    }
    client.close().await?;
    let present = retained(target, filter).await?;
    let mut row = migration.row(&title);
    (row.left, row.at_target) = (Some(lacking(&present).len() as u64), Some(present.len() as u64));
    Ok(())
}

/// MQTT does not say which retained message is the last one: they have ended when none has come for a while.
async fn retained(side: &Side, filter: &str) -> Result<Retained, ClientError> {
    let mut client = open(side, ("", 0)).await?;
    client.subscribe(filter, 1).await.map_err(|error| side.named(error))?;
    let (mut all, mut size_bytes, mut last) = (Retained::new(), 0, Instant::now());
    while let Ok(received) = timeout_at(last + Duration::from_millis(QUIET_MS), client.next()).await {
        let received = received?;
        client.settle(&received).await?;
        if received.verbatim.retain {
            let message = received.verbatim.compacted();
            (size_bytes, last) =
                (size_bytes + message.size_bytes() + message.key.len() + size_of::<Message>(), Instant::now());
            all.insert(message.key.clone(), message);
        }
        if size_bytes > RETAINED_BYTES_MAX {
            return Err(ClientError::Input(
                "there are too many retained messages for one run: narrow it with --topic".into(),
            ));
        }
    }
    client.close().await.map(|()| all)
}

async fn bridge(migration: &Migration, filter: &str, title: &str) -> Result<(), ClientError> {
    let mut target = open(&migration.target, ("", 0)).await?;
    let mut source = subscribe(migration, filter).await?;
    migration.count(title, 0, 0);
    loop {
        let mut batch = tokio::select! {
            biased;
            () = migration.stopped() => break,
            Err(error) = target.next() => return Err(error),
            received = source.next() => vec![received?],
        };
        gather(&mut source, &mut batch)?;
        let new = batch.iter().filter(|received| !was_carried(received));
        let (flagged, messages) =
            (new.clone().filter(|one| one.redelivered).count(), new.map(marked).collect::<Vec<_>>());
        migration.count_relayed(title, (messages.len(), flagged), target.relay(&messages).await?);
        for received in &batch {
            source.settle(received).await?;
        }
    }
    source.close().await?;
    target.close().await
}

async fn subscribe(migration: &Migration, filter: &str) -> Result<MqttClient<Stream>, ClientError> {
    let name = format!("braidmq-migrate-{:08x}", crc32c::crc32c(filter.as_bytes()));
    let mut client = open(&migration.source, (&name, SESSION_EXPIRY_S)).await?;
    client.subscribe(filter, OPTIONS).await.map(|()| client).map_err(|error| migration.source.named(error))
}

/// With the largest window: Mosquitto drops what waits behind it.
async fn open(side: &Side, session: (&str, u32)) -> Result<MqttClient<Stream>, ClientError> {
    MqttClient::resume(connect(&side.server).await?, &side.login, session, u16::MAX)
        .await
        .map_err(|error| side.named(error))
}

fn marked(received: &Received) -> Message {
    let mut block = BytesMut::from(&received.verbatim.header[..]);
    for name in [CARRIED].into_iter().chain(received.redelivered.then_some(FLAG)) {
        put_user(&mut block, name.as_bytes(), Some(b"true"));
    }
    Message { header: block.freeze(), ..received.verbatim.clone() }
}
