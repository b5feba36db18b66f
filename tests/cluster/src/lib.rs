//! Tests of a cluster of real processes; they stand under `tests`. Here is what several of them need.
#![forbid(unsafe_code)]

mod bystanders;
mod fault;
mod footprint;
mod storm;

use std::time::Duration;

use braid_conformance::{Broker, Failure, Fleet, Outcome, Port, http};
use serde_json::Value;

pub use bystanders::Bystanders;
pub use fault::Fault;
pub use footprint::Footprint;
pub use storm::{Findings, Storm};

/// How often something that has no event is looked at, and how many times.
const LOOK_EVERY: Duration = Duration::from_millis(50);
const LOOKS_MAX: u32 = 600;

/// How many times a repeated scene runs: `BRAIDMQ_TIMES`, or `usually`.
#[must_use]
pub fn times(usually: u32) -> u32 {
    std::env::var("BRAIDMQ_TIMES").ok().and_then(|times| times.parse().ok()).unwrap_or(usually)
}

/// What `cluster status` says of each node, in the order of their numbers.
async fn nodes(node: &Broker) -> Result<Vec<Value>, Failure> {
    let output = node.command(&["cluster", "status", "--json"]).await?;
    let status: Value = serde_json::from_slice(&output.stdout)?;
    let nodes = status.get("nodes").and_then(Value::as_array);
    nodes.cloned().ok_or_else(|| Failure::new(format!("{status}")))
}

/// Waits until the node knows that so many nodes vote: before that the first one can be missed by all.
///
/// # Errors
/// When it does not come to that.
pub async fn until_voters(node: &Broker, wanted: usize) -> Result<(), Failure> {
    for _ in 0..LOOKS_MAX {
        let votes = |node: &&Value| node.get("votes") == Some(&Value::Bool(true));
        if nodes(node).await?.iter().filter(votes).count() == wanted {
            return Ok(());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Err(Failure::new(format!("there are not {wanted} voters")))
}

/// Waits until the replicas of a node have nearly all that others have, as those that lead know it.
///
/// # Errors
/// When it does not come to that.
pub async fn until_caught_up(fleet: &Fleet, node: u64) -> Outcome {
    let mut seen = Vec::new();
    for _ in 0..LOOKS_MAX {
        seen.clear();
        for asked in &fleet.nodes {
            let nodes = nodes(asked).await.unwrap_or_default();
            let of_node = nodes.iter().find(|row| row.get("node").and_then(Value::as_u64) == Some(node));
            seen.extend(of_node.and_then(|row| row.get("behind")).and_then(Value::as_u64));
        }
        if !seen.is_empty() && seen.iter().all(|behind| *behind < 3) {
            return Ok(());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Err(Failure::new(format!("node {node} is behind by {seen:?}")))
}

/// The position of the node that leads the queue of a storm.
async fn leader_of_storm(fleet: &Fleet) -> Result<usize, Failure> {
    for _ in 0..LOOKS_MAX {
        for node in &fleet.nodes {
            let output = node.command(&["group", "show", "storm", "--json"]).await?;
            let shown: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
            let leader = shown.get("leader").and_then(Value::as_u64).unwrap_or(0);
            if let Some(position) = usize::try_from(leader).ok().and_then(|leader| leader.checked_sub(1)) {
                return Ok(position);
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Err(Failure::new("nobody leads the queue"))
}

/// Waits until everything works on that node.
///
/// # Errors
/// When it does not come to that.
pub async fn until_in_service(node: &Broker) -> Outcome {
    let mut page = String::new();
    for _ in 0..LOOKS_MAX {
        page = http::get(node.address(Port::Http)?, "/healthz").await?.body;
        if page == "ok\n" {
            return Ok(());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Err(Failure::new(page))
}

/// Waits until the node says so of all nodes.
///
/// # Errors
/// When it does not come to that.
pub async fn until_states(node: &Broker, wanted: &[&str]) -> Result<(), Failure> {
    let mut seen = Vec::new();
    for _ in 0..LOOKS_MAX {
        let state = |node: &Value| node.get("state").and_then(Value::as_str).unwrap_or("?").to_owned();
        seen = nodes(node).await?.iter().map(state).collect();
        if seen == wanted {
            return Ok(());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Err(Failure::new(format!("the nodes are {seen:?}, and not {wanted:?}")))
}
