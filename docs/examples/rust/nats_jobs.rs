//! `nats_jobs publish | work`: jobs as NATS requests. The worker's reply is the only confirmation.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a program for the terminal")]

use std::time::Duration;

use async_nats::{Client, ConnectOptions, Error};
use futures_util::StreamExt;

async fn publish(client: &Client) {
    for number in 1..=20 {
        while let Err(error) = client.request("jobs.new", format!("job {number}").into()).await {
            eprintln!("trying again: {error}"); // No worker, no broker, or no reply in time.
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}

async fn work(client: &Client) -> Result<(), Error> {
    let mut messages = client.queue_subscribe("jobs.*", "work".into()).await?;
    while let Some(message) = messages.next().await {
        println!("done: {}", String::from_utf8_lossy(&message.payload)); // Your work goes here, before the reply.
        if let Some(reply) = message.reply {
            client.publish(reply, "done".into()).await?;
        }
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    // The client reconnects and subscribes again by itself.
    let options = ConnectOptions::new().retry_on_initial_connect().request_timeout(Some(Duration::from_secs(2)));
    let client = options.connect("nats://127.0.0.1:4222").await?;
    match std::env::args().nth(1).as_deref() {
        Some("publish") => publish(&client).await,
        _ => work(&client).await?,
    }
    Ok(())
}
