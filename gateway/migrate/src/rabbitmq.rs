//! From a broker with AMQP 0-9-1 and RabbitMQ's management API to another: the definitions, then the messages of each queue.

use std::collections::BTreeMap;

use braid_client::ClientError;
use futures_util::future::join_all;
use tokio::sync::Semaphore;

use crate::limits::QUEUES_AT_ONCE_MAX;
use crate::migration::{Migration, Mode};
use crate::{definitions, queue::Queue, queue_bridge::QueueBridge};

const QUEUES: &str = "/api/queues";

/// Copies the definitions of `vhost`, or of all, and moves the messages of the queues whose names are `wanted`.
///
/// # Errors
/// A management API does not answer. What goes wrong with a queue is in the report.
pub async fn run(migration: &Migration, vhost: Option<&str>, wanted: impl Fn(&str) -> bool) -> Result<(), ClientError> {
    let mut queues: Vec<Queue> = migration.source.get(QUEUES).await?;
    definitions::copy(migration, vhost).await?;
    queues.retain(|queue| vhost.is_none_or(|vhost| vhost == queue.vhost) && wanted(&queue.name));
    let there: Vec<Queue> = migration.target.get(QUEUES).await?;
    let there: BTreeMap<_, _> = there.iter().map(|queue| ((&queue.vhost, &queue.name), queue)).collect();
    let mut moving = Vec::new();
    for queue in &queues {
        let (title, messages) = (queue.title(), queue.messages);
        match (queue.why_it_stays(), there.get(&(&queue.vhost, &queue.name))) {
            (Some(why), _) if messages > 0 => {
                migration.report().leave_out(format!("{messages} messages of queue {title}: {why}"));
            }
            (Some(_), _) if queue.exclusive => {}
            (Some(why), _) => migration.report().note(format!("queue {title} stays: {why}")),
            (None, None) if migration.mode != Mode::DryRun => {
                migration.report().leave_out(format!("the messages of queue {title}: the target does not have it"));
            }
            (None, target) => {
                migration.row(&title).found = Some(messages);
                moving.extend(target.map(|target| (queue, queue.batch_messages(target))));
            }
        }
    }
    if migration.mode != Mode::DryRun {
        let (turns, gives_way) =
            (Semaphore::new(QUEUES_AT_ONCE_MAX), migration.mode == Mode::Once || moving.len() > QUEUES_AT_ONCE_MAX);
        join_all(moving.into_iter().map(|(queue, batch)| move_queue(migration, queue, batch, (&turns, gives_way))))
            .await;
    }
    Ok(())
}

/// Gives a queue turns until it is empty, or the migration ends.
async fn move_queue(migration: &Migration, queue: &Queue, batch_messages: u16, (turns, gives_way): (&Semaphore, bool)) {
    let (title, mut tries) = (queue.title(), 0);
    loop {
        let (turn, moved) = (turns.acquire().await, migration.row(&title).moved);
        // A turn that begins after a stop still counts what is left.
        let ended =
            Box::pin(async { QueueBridge::open(migration, queue, batch_messages).await?.run(gives_way).await }).await;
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
