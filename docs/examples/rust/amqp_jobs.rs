//! `amqp_jobs publish | work`: a work queue over AMQP that survives a broker restart.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a program for the terminal")]

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use futures_util::TryStreamExt;
use lapin::options::{BasicPublishOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection};

type Outcome = Result<(), Box<dyn std::error::Error>>;

async fn publish(channel: &Channel, publisher_id: &str, next: &mut i64) -> Outcome {
    channel.confirm_select(Default::default()).await?;
    let options = BasicPublishOptions { mandatory: true, immediate: false };
    while *next <= 20 {
        let mut headers = FieldTable::default();
        headers.insert("x-publisher-id".into(), AMQPValue::LongString(publisher_id.into()));
        headers.insert("x-publisher-seq".into(), AMQPValue::LongLongInt(*next));
        let properties = BasicProperties::default().with_delivery_mode(2).with_headers(headers);
        let body = format!("job {next}").into_bytes();
        let confirm = channel.basic_publish("amq.topic".into(), "jobs.new".into(), options, &body, properties).await?;
        match confirm.await? {
            Confirmation::Ack(None) => *next += 1,
            _ => return Err("the job was refused or returned".into()),
        }
    }
    Ok(())
}

async fn work(channel: &Channel) -> Outcome {
    channel.basic_qos(10, Default::default()).await?;
    let mut messages = channel.basic_consume("work".into(), "".into(), Default::default(), Default::default()).await?;
    while let Some(message) = messages.try_next().await? {
        println!("done: {}", String::from_utf8_lossy(&message.data)); // Your work goes here, before the ack.
        message.ack(Default::default()).await?;
    }
    Err("the consumer was cancelled".into())
}

async fn connect_and_run(publisher_id: &str, next: &mut i64) -> Outcome {
    let connection = Connection::connect("amqp://guest:guest@127.0.0.1:5672/%2f", Default::default()).await?;
    let channel = connection.create_channel().await?;
    let durable = QueueDeclareOptions { durable: true, ..Default::default() };
    channel.queue_declare("work".into(), durable, Default::default()).await?;
    let (exchange, key) = ("amq.topic".into(), "jobs.*".into());
    channel.queue_bind("work".into(), exchange, key, Default::default(), Default::default()).await?;
    match std::env::args().nth(1).as_deref() {
        Some("publish") => publish(&channel, publisher_id, next).await,
        _ => work(&channel).await,
    }
}

#[tokio::main]
async fn main() {
    // Random and new for each run, because the numbers start at 1 again.
    let publisher_id = RandomState::new().hash_one(0).to_string();
    let mut next = 1; // The first job without a confirm.
    while let Err(error) = connect_and_run(&publisher_id, &mut next).await {
        eprintln!("trying again: {error}");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
