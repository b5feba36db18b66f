//! `mqtt_jobs publish | work`: a work queue over MQTT 5 that survives a broker restart.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a program for the terminal")]

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use rumqttc::v5::mqttbytes::QoS;
use rumqttc::v5::mqttbytes::v5::{Packet, PubAckReason, PublishProperties};
use rumqttc::v5::{AsyncClient, Event, MqttOptions};

type Outcome = Result<(), Box<dyn std::error::Error>>;

async fn publish(publisher_id: &str, next: &mut u64) -> Outcome {
    let (client, mut events) = AsyncClient::new(MqttOptions::new(publisher_id, "127.0.0.1", 1883), 16);
    while *next <= 20 {
        let user_properties =
            vec![("x-publisher-id".into(), publisher_id.into()), ("x-publisher-seq".into(), next.to_string())];
        let properties = PublishProperties { user_properties, ..Default::default() };
        client.publish_with_properties("jobs/new", QoS::AtLeastOnce, false, format!("job {next}"), properties).await?;
        // That only queued the message. Polling sends it and brings the PUBACK.
        let reason = loop {
            if let Event::Incoming(Packet::PubAck(answer)) = events.poll().await? {
                break answer.reason;
            }
        };
        if reason != PubAckReason::Success {
            return Err(format!("{reason:?}").into()); // "Refused" or "no subscribers".
        }
        *next += 1;
    }
    Ok(())
}

async fn work() -> Outcome {
    let client_id = std::env::var("WORKER").unwrap_or_else(|_| "worker-1".into());
    let mut options = MqttOptions::new(client_id, "127.0.0.1", 1883);
    options.set_clean_start(false).set_session_expiry_interval(Some(3600));
    options.set_manual_acks(true).set_receive_maximum(Some(10));
    let (client, mut events) = AsyncClient::new(options, 16);
    client.subscribe("$share/work/jobs/+", QoS::AtLeastOnce).await?;
    loop {
        if let Event::Incoming(Packet::Publish(message)) = events.poll().await? {
            println!("done: {}", String::from_utf8_lossy(&message.payload)); // Your work goes here, before the ack.
            client.ack(&message).await?;
        }
    }
}

#[tokio::main]
async fn main() {
    let publishes = std::env::args().nth(1).as_deref() == Some("publish");
    // Random and new for each run, because the numbers start at 1 again.
    let publisher_id = RandomState::new().hash_one(0).to_string();
    let mut next = 1; // The first job without a PUBACK.
    while let Err(error) = if publishes { publish(&publisher_id, &mut next).await } else { work().await } {
        eprintln!("trying again: {error}");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
