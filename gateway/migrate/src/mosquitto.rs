//! From a broker of MQTT 5 to another: the retained messages, compared afterwards; and, to follow, all that is
//! published.
//!
//! The bridge stands before the retained messages are read, and works meanwhile, so no change falls in between.

use std::time::Duration;

use braid_client::ClientError;

use crate::drop_count::DropCount;
use crate::limits::QUIET_MS;
use crate::migration::{Migration, Mode};
use crate::retained;
use crate::topic_bridge::{Overtaken, TopicBridge};

/// Moves what `filter` matches.
///
/// # Errors
/// A broker does not answer or refuses, at the start or while retained messages are copied. What goes wrong with the
/// bridge later is in the report.
pub async fn run(migration: &Migration, filter: &str) -> Result<(), ClientError> {
    let (mut drops, overtaken) = (DropCount::begin(migration).await?, Overtaken::default());
    if migration.mode == Mode::Follow {
        let bridge = TopicBridge::open(migration, filter).await?;
        let copying = async {
            // What has waited in the session is older than what is retained, and goes first.
            tokio::time::sleep(Duration::from_millis(QUIET_MS)).await;
            retained::copy(migration, filter, &overtaken).await?;
            drops.compare(migration).await
        };
        let copying = async { Box::pin(copying).await.inspect_err(|_| migration.stop()) };
        tokio::join!(copying, Box::pin(bridge.run(&overtaken))).0?;
    } else {
        Box::pin(retained::copy(migration, filter, &overtaken)).await?;
    }
    drops.compare(migration).await
}
