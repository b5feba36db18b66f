//! Consumers that end: by a timeout, or with their channel.

use braid_conformance::{Outcome, amqp, within};
use futures_util::StreamExt;
use lapin::options::{BasicAckOptions, BasicConsumeOptions};
use lapin::types::FieldTable;

use crate::kind::{Kind, number, text};
use crate::stage::{Stage, body, header};

#[tokio::test]
async fn a_consumer_that_times_out_is_cancelled_and_its_channel_stays() -> Outcome {
    let stage = Stage::start().await?;
    stage.declare(Kind::Quorum, "by queue", &[("x-consumer-timeout", number(300))]).await?;
    stage.declare(Kind::Quorum, "by consumer", &[]).await?;
    for queue in ["by queue", "by consumer"] {
        let (channel, mut arguments) = (stage.channel(1).await?, FieldTable::default());
        if queue == "by consumer" {
            arguments.insert("x-consumer-timeout".into(), number(300));
        }
        let mut slow =
            channel.basic_consume(queue.into(), "".into(), BasicConsumeOptions::default(), arguments).await?;
        stage.put(queue, "m").await?;
        let held = amqp::next(&mut slow).await?;
        assert!(within("basic.cancel", slow.next()).await?.is_none());
        held.ack(BasicAckOptions::default()).await?;
        let again = amqp::next(&mut amqp::consume(&channel, queue).await?).await?;
        assert_eq!((header(&again, "x-acquired-count"), header(&again, "x-delivery-count")), (Some(&number(1)), None));
    }
    Ok(())
}

#[tokio::test]
async fn a_consumer_whose_priority_is_no_number_is_refused() -> Outcome {
    let stage = Stage::start().await?;
    stage.declare(Kind::Quorum, "q", &[]).await?;
    let (channel, mut arguments) = (stage.channel(1).await?, FieldTable::default());
    arguments.insert("x-priority".into(), text("high"));
    let answer = channel.basic_consume("q".into(), "".into(), BasicConsumeOptions::default(), arguments).await;
    assert!(answer.is_err_and(|error| error.to_string().contains("invalid arg 'x-priority'")));
    Ok(())
}

#[tokio::test]
async fn a_closing_channel_hands_nothing_from_one_of_its_consumers_to_another() -> Outcome {
    let stage = Stage::start().await?;
    for kind in Kind::ALL {
        stage.declare(kind, kind.name(), &[]).await?;
        let (channel, mut holder) = stage.consume(kind.name(), 1).await?;
        stage.put(kind.name(), "held").await?;
        amqp::next(&mut holder).await?;
        let no_ack = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
        let _other = amqp::consume_with(&channel, kind.name(), no_ack).await?;
        channel.close(200, "".into()).await?;
        assert_eq!(body(&stage.take(kind.name()).await?), "held");
    }
    Ok(())
}
