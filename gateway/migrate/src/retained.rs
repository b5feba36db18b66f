//! Copies the retained messages that the target lacks or has with another body, and reads them there again. It deletes
//! none.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use braid_client::{ClientError, Subscription};
use braid_types::Message;
use bytes::Bytes;
use tokio::time::{Instant, sleep_until};

use crate::limits::{BATCH_MESSAGES_MAX, QUIET_MS, RETAINED_BYTES_MAX};
use crate::migration::{Migration, Mode};
use crate::side::Side;
use crate::topic_bridge::{Overtaken, marked};

type Retained = BTreeMap<Bytes, Message>;

pub(crate) async fn copy(migration: &Migration, filter: &str, overtaken: &Overtaken) -> Result<(), ClientError> {
    let (Migration { source, target, mode, .. }, title) = (migration, format!("retained in {filter}"));
    *overtaken.lock().await = Some(BTreeSet::new());
    let (wanted, present) = tokio::try_join!(read(source, filter), read(target, filter))?;
    migration.row(&title).found = Some(wanted.len() as u64);
    if *mode == Mode::DryRun {
        return Ok(());
    }
    let mut client = target.mqtt(None).await?;
    for batch in lacking(&wanted, &present).chunks(BATCH_MESSAGES_MAX.into()).take_while(|_| !migration.is_stopped()) {
        let overtaken = overtaken.lock().await;
        let batch: Vec<Message> = batch
            .iter()
            .filter(|one| overtaken.as_ref().is_none_or(|topics| !topics.contains(&one.key)))
            .map(|&one| if *mode == Mode::Follow { marked(one, false) } else { one.clone() })
            .collect();
        migration.count_relayed(&title, (batch.len(), 0), client.relay(&batch).await?);
    }
    client.close().await?;
    let present = read(target, filter).await?;
    let overtaken = overtaken.lock().await.take().unwrap_or_default();
    let left = lacking(&wanted, &present).iter().filter(|one| !overtaken.contains(&one.key)).count();
    let mut row = migration.row(&title);
    (row.left, row.at_target) = (Some(left as u64), Some(present.len() as u64));
    Ok(())
}

fn lacking<'a>(wanted: &'a Retained, present: &Retained) -> Vec<&'a Message> {
    wanted.values().filter(|one| present.get(&one.key).is_none_or(|other| other.body != one.body)).collect()
}

/// MQTT does not say which retained message is the last one: they have ended when none has come for a while, and none
/// before the answer to a ping, which tells a quiet broker from one that stands still.
async fn read(side: &Side, filter: &str) -> Result<Retained, ClientError> {
    let mut client = side.mqtt(None).await?;
    client.subscribe(filter, 1).await.map_err(|error| side.named(error))?;
    let (mut all, mut size_bytes, mut last) = (Retained::new(), 0, Instant::now());
    loop {
        let (batch, is_quiet) = tokio::select! {
            received = client.next() => (vec![received?], false),
            () = sleep_until(last + Duration::from_millis(QUIET_MS)) => (client.catch_up().await?, true),
        };
        if is_quiet && !batch.iter().any(|received| received.verbatim.retain) {
            return client.close().await.map(|()| all);
        }
        for received in batch {
            client.settle(&received).await?;
            if received.verbatim.retain {
                let message = received.verbatim.compacted();
                size_bytes += message.size_bytes() + message.key.len() + size_of::<Message>();
                last = Instant::now();
                all.insert(message.key.clone(), message);
            }
        }
        if size_bytes > RETAINED_BYTES_MAX {
            return Err(ClientError::Input("too many retained messages for one run: narrow it with --topic".into()));
        }
    }
}
