//! `/api/health/checks`: 200 or 503, with a reason.

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use braid_broker::Seats;
use braid_catalog::NodeState;
use serde_json::json;

use super::{inquiry::Inquiry, trouble::Answer, view::Management};
use crate::{
    inspect::Inspect,
    vitals::{Vitals, node_name},
};

fn answer(failed: Option<String>) -> Response {
    match failed {
        None => Json(json!({ "status": "ok" })).into_response(),
        Some(reason) => {
            (StatusCode::SERVICE_UNAVAILABLE, Json(json!({ "status": "failed", "reason": reason }))).into_response()
        }
    }
}

/// No node holds publishers back.
pub(super) async fn alarms(State(management): State<Management>) -> Answer {
    let all: Vec<Vitals> = management.ask_all(&Inquiry::Vitals).await;
    let alarmed = all.iter().find(|node| node.resources.mem_alarm || node.resources.disk_free_alarm);
    Ok(answer(alarmed.map(|node| format!("publishers wait for memory or disk on {}", node_name(node.node)))))
}

/// This node listens on a port.
pub(super) async fn port(State(management): State<Management>, Path(port): Path<u16>) -> Answer {
    let listeners = management.inspection.pulse().vitals(&management.node).listeners;
    let ports: Vec<u16> = listeners.iter().map(|(_, address)| address.port()).collect();
    Ok(if ports.contains(&port) {
        Json(json!({ "status": "ok", "port": port })).into_response()
    } else {
        no_listener(json!({ "missing": port, "ports": ports }))
    })
}

/// This node listens for all of some protocols, with commas between them.
pub(super) async fn protocols(State(management): State<Management>, Path(wanted): Path<String>) -> Answer {
    let (known, _): (Vec<_>, Vec<_>) =
        management.inspection.pulse().vitals(&management.node).listeners.into_iter().unzip();
    let wanted: Vec<&str> = wanted.split(',').map(|name| if name == "amqp091" { "amqp" } else { name }).collect();
    let missing: Vec<_> = wanted.iter().filter(|name| !known.iter().any(|known| known == *name)).collect();
    Ok(if missing.is_empty() {
        Json(json!({ "status": "ok", "protocols": wanted })).into_response()
    } else {
        no_listener(json!({ "missing": missing, "protocols": known }))
    })
}

fn no_listener(mut document: serde_json::Value) -> Response {
    document["status"] = "failed".into();
    document["reason"] = "No active listener".into();
    (StatusCode::SERVICE_UNAVAILABLE, Json(document)).into_response()
}

/// This node does not hold publishers back.
pub(super) async fn local_alarms(State(management): State<Management>) -> Answer {
    let memory = &management.node.broker().memory;
    Ok(answer(memory.is_blocked().then(|| format!("publishers wait: {}", memory.reason()))))
}

/// The node serves clients.
pub(super) async fn ready(State(management): State<Management>) -> Answer {
    let health = management.inspection.health().await;
    let is_well = health.is_ready && health.failures.is_empty();
    Ok(answer(
        (!is_well).then(|| health.failures.iter().chain(&health.troubles).cloned().collect::<Vec<_>>().join("; ")),
    ))
}

/// Every replicated queue has its majority without this node.
pub(super) async fn quorum(State(management): State<Management>) -> Answer {
    let (node, seats) = (management.node.broker().node(), management.node.cluster().seats().await);
    let needed = {
        let catalog = management.node.catalog();
        let runs = |other: &u64| catalog.member(*other).is_some_and(|row| row.state == NodeState::Running);
        let needs = |seats: &&Seats| {
            let others = seats.voters.iter().filter(|other| **other != node && runs(other)).count();
            seats.voters.len() > 1 && seats.voters.contains(&node) && others <= seats.voters.len() / 2
        };
        seats.iter().filter(needs).count()
    };
    let why = || format!("{needed} partitions with replicated queues would lose their majority without this node");
    Ok(answer((needed > 0).then(why)))
}
