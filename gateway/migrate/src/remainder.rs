//! The last look at the source's queues, for what no bridge sees: messages that a client holds or that came after a
//! queue's last turn, queues that were made meanwhile, and those that stay.

use std::time::Duration;

use braid_client::ClientError;
use serde_json::Value;
use tokio::time::sleep;

use crate::limits::{RECOUNTS_MAX, RETRY_MS, STATISTICS_LAG_MS};
use crate::migration::{Migration, Mode};
use crate::queue::Queue;

/// Reports what the source still has in the queues that are `wanted`.
pub(crate) async fn report(migration: &Migration, wanted: impl Fn(&Queue) -> bool) -> Result<(), ClientError> {
    let list = || Queue::list(&migration.source, &wanted);
    let is_surprise = |queue: &Queue| {
        let report = migration.report();
        let row = report.rows.get(&queue.title());
        queue.messages > 0 && row.is_some_and(|row| row.left == Some(0) && row.trouble.is_none())
    };
    let mut queues = list().await?;
    if migration.mode != Mode::DryRun && !queues.is_empty() {
        if migration.source.get::<Value>("/api/overview").await?["product_name"] != "BraidMQ" {
            sleep(Duration::from_millis(STATISTICS_LAG_MS)).await;
            queues = list().await?;
        }
        for _ in 0..RECOUNTS_MAX {
            if !queues.iter().any(is_surprise) {
                break;
            }
            sleep(Duration::from_millis(RETRY_MS)).await;
            queues = list().await?;
        }
    }
    for queue in &queues {
        if is_surprise(queue) {
            let mut row = migration.row(&queue.title());
            row.left = Some(queue.messages);
            row.trouble = Some("a client of the source holds messages, or new ones have come".to_owned());
        } else if !migration.report().rows.contains_key(&queue.title()) {
            report_unmoved(migration, queue);
        }
    }
    Ok(())
}

fn report_unmoved(migration: &Migration, queue: &Queue) {
    let (mut report, title, messages) = (migration.report(), queue.title(), queue.messages);
    match queue.why_it_stays() {
        Some(why) if messages > 0 => report.leave_out(format!("{messages} messages of queue {title}: {why}")),
        Some(_) if queue.exclusive => {}
        Some(why) => report.note(format!("queue {title} stays: {why}")),
        None => report.leave_out(format!("queue {title}: it was made after this run began")),
    }
}
