//! From a broker with AMQP 0-9-1 and RabbitMQ's management API to another: the definitions, then the messages of each
//! queue.

use std::collections::BTreeMap;

use braid_client::ClientError;
use futures_util::future::join_all;
use tokio::sync::Semaphore;

use crate::limits::QUEUES_AT_ONCE_MAX;
use crate::migration::{Migration, Mode};
use crate::{definitions, queue::Queue, queue_bridge::QueueBridge, remainder};

/// Copies the definitions of `vhost`, or of all, and moves the messages of the queues whose names are `wanted`.
///
/// # Errors
/// A management API does not answer. What goes wrong with a queue is in the report.
pub async fn run(migration: &Migration, vhost: Option<&str>, wanted: impl Fn(&str) -> bool) -> Result<(), ClientError> {
    let wanted = |queue: &Queue| vhost.is_none_or(|vhost| vhost == queue.vhost) && wanted(&queue.name);
    let queues = Queue::list(&migration.source, &wanted).await?;
    definitions::copy(migration, vhost).await?;
    let there = Queue::list(&migration.target, &wanted).await?;
    let there: BTreeMap<_, _> = there.iter().map(|queue| ((&queue.vhost, &queue.name), queue)).collect();
    let mut moving = Vec::new();
    for queue in queues.iter().filter(|queue| queue.why_it_stays().is_none()) {
        let mut row = migration.row(&queue.title());
        row.found = Some(queue.messages);
        match there.get(&(&queue.vhost, &queue.name)) {
            Some(there) => moving.push((queue, *there)),
            None if migration.mode == Mode::DryRun => {}
            None => row.trouble = Some("the target does not have this queue".to_owned()),
        }
    }
    if migration.mode != Mode::DryRun {
        let (turns, gives_way) =
            (Semaphore::new(QUEUES_AT_ONCE_MAX), migration.mode == Mode::Once || moving.len() > QUEUES_AT_ONCE_MAX);
        join_all(moving.into_iter().map(|(queue, there)| move_queue(migration, queue, there, (&turns, gives_way))))
            .await;
    }
    remainder::report(migration, wanted).await
}

/// Gives a queue turns until it is empty, or the migration ends.
async fn move_queue(migration: &Migration, queue: &Queue, there: &Queue, (turns, gives_way): (&Semaphore, bool)) {
    let (title, mut tries) = (queue.title(), 0);
    loop {
        let (turn, moved) = (turns.acquire().await, migration.row(&title).moved);
        // A turn that begins after a stop still counts what is left.
        let ended = Box::pin(async { QueueBridge::open(migration, queue, there).await?.run(gives_way).await }).await;
        drop(turn);
        let has_moved = migration.row(&title).moved > moved;
        tries = if has_moved { 0 } else { tries };
        let error = match ended {
            Ok((left, consumers)) if migration.is_stopped() || (migration.mode == Mode::Once && left == 0) => {
                let why = || format!("the source still has {consumers} consumers, and what they give back stays there");
                migration.row(&title).trouble = (consumers > 0).then(why);
                return;
            }
            Ok((left, _)) if has_moved || left == 0 => continue,
            Ok(_) => ClientError::Refused {
                code: None,
                reason: "the source gives this queue's messages to another consumer".into(),
            },
            Err(error) => error,
        };
        if migration.before_retry(&title, error, &mut tries).await.is_err() {
            return;
        }
    }
}
