//! What RabbitMQ's tools read of queues, and what polling costs.

use braid_conformance::{Outcome, Port, amqp, http, within};
use serde_json::json;

use crate::kind::Kind;
use crate::stage::Stage;

#[tokio::test]
async fn scalers_and_dashboards_find_lengths_counts_and_rates() -> Outcome {
    let stage = Stage::start().await?;
    stage.declare(Kind::Quorum, "work", &[]).await?;
    for content in ["a", "b", "c"] {
        stage.put("work", content).await?;
    }
    stage.take("work").await?;
    let (_channel, mut consumer) = stage.consume("work", 1).await?;
    amqp::next(&mut consumer).await?;
    let page = stage.api("GET /queues/%2F?page=1&use_regex=true&pagination=false&name=wo.*&page_size=100", "").await?;
    let (queue, counts) = (&page["items"][0], &page["items"][0]["message_stats"]);
    assert_eq!(json!([queue["messages"], queue["messages_unacknowledged"], queue["consumers"]]), json!([2, 1, 1]));
    assert_eq!(json!([counts["publish"], counts["deliver_get"], counts["ack"]]), json!([3, 2, 1]));
    for (name, value) in
        [("queue_messages_ready", 1), ("channels", 2), ("consumers", 1), ("global_messages_confirmed_total", 3)]
    {
        assert_eq!(stage.metric(&format!("rabbitmq_{name}")).await?, value, "{name}");
    }
    assert_eq!(http::get(stage.broker.address(Port::Http)?, "/metrics/per-object").await?.status, 401);
    let until_a_rate = async {
        for path in ["GET /queues/%2F/work", "GET /overview"] {
            while stage.api(path, "").await?["message_stats"]["publish_details"]["rate"].as_f64() <= Some(0.0) {
                stage.put("work", "more").await?;
                tokio::time::sleep(std::time::Duration::from_millis(200)).await;
            }
        }
        Ok(())
    };
    within("rate", until_a_rate).await?
}

#[tokio::test]
async fn polling_and_redeclaring_an_empty_queue_write_nothing() -> Outcome {
    let stage = Stage::start().await?;
    for kind in Kind::DURABLE {
        stage.declare(kind, kind.name(), &[]).await?;
        let before = stage.metric("braidmq_log_records_total").await?;
        for _ in 0..300 {
            assert!(stage.look(kind.name()).await?.is_none());
            stage.declare(kind, kind.name(), &[]).await?;
        }
        let written = stage.metric("braidmq_log_records_total").await? - before;
        assert!(written < 100, "{kind:?}: {written} records, more than an idle node writes");
    }
    Ok(())
}
