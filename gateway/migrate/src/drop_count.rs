//! Mosquitto drops what a subscriber does not take quickly enough, retained messages too, and does not tell it. It only
//! counts, for all clients together: a migration is complete if that count has stood still.

use std::time::Duration;

use braid_client::{ClientError, Subscription};
use tokio::time::timeout;

use crate::limits::DROP_COUNT_WAIT_MS;
use crate::migration::{Migration, Mode};
use crate::side::Side;

const DROPPED: &str = "$SYS/broker/publish/messages/dropped";

/// Published whenever the counts are renewed.
const UPTIME: &str = "$SYS/broker/uptime";

/// A subscription with `QoS` 0, and without what is retained.
const NEWS_ONLY: u8 = 2 << 4;

const UNKNOWN: &str = "the source does not say in $SYS whether it has dropped messages; a Mosquitto does drop them \
                       unless its max_queued_messages is 0";

/// The source's count when it was last read, if it has one.
pub(crate) struct DropCount(Option<u64>);

impl DropCount {
    pub(crate) async fn begin(migration: &Migration) -> Result<Self, ClientError> {
        let count = read(&migration.source).await?;
        match count {
            None => migration.report().note(UNKNOWN.to_owned()),
            Some(count @ 1..) if migration.mode == Mode::Follow => migration.report().note(format!(
                "the source had dropped {count} messages before this run, perhaps some for a bridge that was stopped \
                 (max_queued_messages)"
            )),
            Some(_) => {}
        }
        Ok(Self(count))
    }

    /// Waits for the next count, and reports what was dropped since the last one.
    pub(crate) async fn compare(&mut self, migration: &Migration) -> Result<(), ClientError> {
        let Some(before) = self.0 else { return Ok(()) };
        let mut client = migration.source.mqtt(None).await?;
        client.subscribe(UPTIME, NEWS_ONLY).await?;
        if timeout(Duration::from_millis(DROP_COUNT_WAIT_MS), client.next()).await.is_err() {
            migration.report().note(UNKNOWN.to_owned());
        }
        client.close().await?;
        self.0 = read(&migration.source).await?;
        if let Some(dropped @ 1..) = self.0.map(|now| now.saturating_sub(before)) {
            migration.report().leave_out(format!(
                "up to {dropped} messages, which the source has dropped for this or other clients: set its \
                 max_queued_messages to 0"
            ));
        }
        Ok(())
    }
}

async fn read(side: &Side) -> Result<Option<u64>, ClientError> {
    let mut client = side.mqtt(None).await?;
    match client.subscribe(DROPPED, 0).await {
        Err(ClientError::Refused { .. }) => return Ok(None),
        other => other?,
    }
    let count = client.catch_up().await?.last().and_then(|count| str::from_utf8(&count.body).ok()?.parse().ok());
    client.close().await.map(|()| count)
}
