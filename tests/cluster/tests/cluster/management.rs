//! The management API of any node speaks for the whole cluster.

use braid_cluster_tests::until_voters;
use braid_conformance::{Fleet, Outcome, Port, amqp, http::api};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn clients_and_policies_are_those_of_all_nodes() -> Outcome {
    let mut fleet = Fleet::start(3).await?;
    until_voters(fleet.node(1), 3).await?;
    let asked = fleet.address(0, Port::Http)?;
    let connection = amqp::connect(fleet.address(2, Port::Amqp)?).await?;
    let channel = amqp::confirming_channel(&connection).await?;
    amqp::declare_classic(&channel, "far").await?;
    let home = api(asked, "GET /queues/%2F/far", "").await?["node"].clone();
    for content in [b"a", b"b", b"c"] {
        amqp::publish(&channel, "", "far", content).await?;
    }
    amqp::declare_quorum(&channel, "work").await?;
    let mut consumer = amqp::consume(&channel, "work").await?;
    let channels = api(asked, "GET /channels?columns=node,confirm,consumer_count", "").await?;
    assert_eq!(channels, json!([{ "node": "braidmq@node3", "confirm": true, "consumer_count": 1 }]));
    assert_eq!(api(asked, "GET /consumers", "").await?[0]["consumer_tag"], consumer.tag().as_str());
    api(asked, "DELETE /connections/username/guest", "").await?;
    assert!(amqp::next(&mut consumer).await.is_err_and(|why| !why.to_string().contains("no delivery")));

    // A policy that is made while the node of a queue is down holds when it is back.
    let home = (0..3).find(|position| home == format!("braidmq@node{}", position + 1)).unwrap();
    let asked = fleet.address(home + 1, Port::Http)?;
    assert_eq!(api(asked, "GET /queues/%2F/far", "").await?["message_stats"]["publish"], 3);
    fleet.nodes[home].terminate().await?;
    api(asked, "PUT /policies/%2F/p", r#"{"pattern": "far", "definition": {"max-length": 1}}"#).await?;
    fleet.nodes[home].start_again().await?;
    assert_eq!(api(fleet.address(home, Port::Http)?, "GET /queues/%2F/far", "").await?["messages"], 1);
    Ok(())
}
