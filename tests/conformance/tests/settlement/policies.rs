//! Policies change queues that are at work, outlive a kill, and cross to another broker with the definitions.

use braid_conformance::{Outcome, Port, amqp, http};
use serde_json::json;

use crate::kind::{Kind, number};
use crate::stage::{Stage, body};

#[tokio::test]
async fn a_policy_holds_for_what_is_there_after_a_kill_and_until_it_is_removed() -> Outcome {
    let mut stage = Stage::start().await?;
    stage.declare(Kind::Classic, "grave", &[]).await?;
    let definition = json!({ "max-length": 1, "dead-letter-exchange": "", "dead-letter-routing-key": "grave" });
    for kind in Kind::DURABLE {
        let queue = kind.name();
        stage.declare(kind, queue, &[("x-max-length", number(2))]).await?;
        stage.put(queue, "a").await?;
        stage.put(queue, "b").await?;
        stage
            .api("PUT /policies/%2F/short", &json!({ "pattern": queue, "definition": definition }).to_string())
            .await?;
        assert_eq!(body(&stage.take("grave").await?), "a");
        stage.restart().await?;
        stage.put(queue, "c").await?;
        // The kill may have come before "a" was known to be safe: then it comes again.
        while body(&stage.take("grave").await?) != "b" {}
        stage.api("DELETE /policies/%2F/short", "").await?;
        assert_eq!(stage.drain(queue).await?, ["c"]);
        for content in ["d", "e", "f"] {
            stage.put(queue, content).await?;
        }
        assert_eq!(stage.drain(queue).await?, ["e", "f"], "its own limit holds again");
    }
    Ok(())
}

#[tokio::test]
async fn definitions_carry_policies_limits_and_the_default_queue_type() -> Outcome {
    let (from, to) = (Stage::start().await?, Stage::start().await?);
    from.api("PUT /vhosts/%2F", r#"{"default_queue_type": "quorum", "tags": "a, b"}"#).await?;
    from.api("PUT /vhost-limits/%2F/max-queues", r#"{"value": 1}"#).await?;
    from.api("PUT /policies/%2F/p", r#"{"pattern": "", "definition": {"alternate-exchange": "amq.fanout"}}"#).await?;
    from.api("PUT /operator-policies/%2F/o", r#"{"pattern": "q", "definition": {"max-length": 7}}"#).await?;
    let definitions = from.api("GET /definitions", "").await?;
    to.api("POST /definitions", &definitions.to_string()).await?;
    assert_eq!(to.api("GET /definitions", "").await?, definitions);
    to.api("PUT /queues/%2F/q", "").await?;
    let queue = to.api("GET /queues/%2F/q?columns=type,policy,operator_policy", "").await?;
    assert_eq!(queue, json!({ "type": "quorum", "policy": "p", "operator_policy": "o" }));
    assert!(to.api("PUT /queues/%2F/second", "").await.is_err_and(|why| why.to_string().contains("queue limit")));
    to.bind("q", "amq.fanout", "").await?;
    amqp::publish(&to.channel, "amq.direct", "nobody", b"stray").await?;
    assert_eq!(to.drain("q").await?, ["stray"]);
    Ok(())
}

#[tokio::test]
async fn a_policymaker_makes_ordinary_policies_in_its_own_vhosts() -> Outcome {
    let stage = Stage::start().await?;
    stage.api("PUT /vhosts/own", "").await?;
    let policy = r#"{"pattern": "", "definition": {"max-length": 1}}"#;
    for (tags, path, may) in [
        ("management", "policies/own", false),
        ("policymaker", "policies/own", true),
        ("policymaker", "operator-policies/own", false),
        ("policymaker,monitoring", "policies/%2F", false),
    ] {
        stage.api("PUT /users/u", &json!({ "password": "p", "tags": tags }).to_string()).await?;
        stage.api("PUT /permissions/own/u", r#"{"configure": "", "write": "", "read": ""}"#).await?;
        let put = http::api_as(stage.broker.address(Port::Http)?, "dTpw", &format!("PUT /{path}/p"), policy).await;
        assert_eq!(
            put.err().map(|why| why.to_string().contains("status 401")),
            (!may).then_some(true),
            "{tags} {path}"
        );
    }
    Ok(())
}
