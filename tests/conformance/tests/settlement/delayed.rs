//! Exchanges of the type `x-delayed-message`.

use std::time::{Duration, Instant};

use braid_conformance::{Outcome, amqp};

use crate::kind::{Kind, number, text};
use crate::stage::{Stage, body, header, headers};

const EXCHANGE: &str = r#"{"type": "x-delayed-message", "arguments": {"x-delayed-type": "direct"}}"#;

async fn put(stage: &Stage, exchange: &str, content: &str, delay_ms: i64) -> Outcome {
    amqp::publish_with(&stage.channel, exchange, "k", content.as_bytes(), headers(&[("x-delay", number(delay_ms))]))
        .await
}

#[tokio::test]
async fn a_delayed_message_outlives_a_kill_and_waits_behind_no_other() -> Outcome {
    let mut stage = Stage::start().await?;
    stage.api("PUT /exchanges/%2F/later", EXCHANGE).await?;
    stage.declare(Kind::Classic, "work", &[]).await?;
    stage.bind("work", "later", "k").await?;
    put(&stage, "later", "in an hour", 3_600_000).await?;
    put(&stage, "later", "now", 0).await?;
    let since = Instant::now();
    put(&stage, "later", "soon", 2_000).await?;
    stage.restart().await?;
    assert_eq!(body(&stage.take("work").await?), "now");
    let soon = stage.take("work").await?;
    assert!(since.elapsed() >= Duration::from_millis(1_900), "never early");
    assert_eq!((body(&soon).as_str(), soon.exchange.as_str()), ("soon", "later"));
    assert_eq!(header(&soon, "x-delay"), Some(&number(-2_000)));
    assert_eq!(stage.ready("work").await?, 0);
    assert_eq!(stage.api("GET /queues/%2F/amq.delayed.later", "").await?["messages"], 1);
    assert_eq!(stage.metric("braidmq_messages_dropped_expired_total").await?, 0);
    stage.api("DELETE /exchanges/%2F/later", "").await?;
    assert_eq!(stage.api("GET /queues?columns=name", "").await?, serde_json::json!([{ "name": "work" }]));
    stage.until_metric("braidmq_messages_dropped_removed_total", 1).await
}

#[tokio::test]
async fn a_full_queue_is_waited_for_and_the_others_get_no_second_copy() -> Outcome {
    let stage = Stage::start().await?;
    stage.api("PUT /exchanges/%2F/later", EXCHANGE).await?;
    stage
        .declare(Kind::Classic, "full", &[("x-max-length", number(1)), ("x-overflow", text("reject-publish"))])
        .await?;
    stage.declare(Kind::Quorum, "forgetful", &[("x-deduplication-window", number(1))]).await?;
    for queue in ["full", "forgetful"] {
        stage.bind(queue, "later", "k").await?;
    }
    stage.put("full", "first").await?;
    put(&stage, "later", "due", 1).await?;
    stage.until_ready("forgetful", 1).await?;
    assert_eq!(stage.api("GET /queues/%2F/amq.delayed.later", "").await?["messages"], 1);
    for expected in ["first", "due"] {
        assert_eq!(body(&stage.take("full").await?), expected);
    }
    assert_eq!(stage.drain("forgetful").await?, ["due"]);
    Ok(())
}

#[tokio::test]
async fn behind_another_exchange_only_its_own_copy_waits() -> Outcome {
    let stage = Stage::start().await?;
    stage.api("PUT /exchanges/%2F/later", EXCHANGE).await?;
    stage.api("POST /bindings/%2F/e/amq.fanout/e/later", "").await?;
    for (queue, exchange) in [("at once", "amq.fanout"), ("afterwards", "later")] {
        stage.declare(Kind::Quorum, queue, &[]).await?;
        stage.bind(queue, exchange, "k").await?;
    }
    put(&stage, "amq.fanout", "long", 3_600_000).await?;
    put(&stage, "amq.fanout", "short", 50).await?;
    assert_eq!(body(&stage.take("afterwards").await?), "short");
    assert_eq!(stage.drain("at once").await?, ["long", "short"]);
    Ok(())
}
