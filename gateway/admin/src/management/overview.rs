//! `/api/overview`, `/api/nodes`, and the metrics of each queue.

use axum::{
    Extension, Json,
    extract::{Path, Query, State},
    http::header::CONTENT_TYPE,
    response::IntoResponse,
};
use braid_catalog::NodeState;
use serde_json::{Value, json};

use super::{
    caller::Caller,
    figures::{add_count, add_lengths},
    inquiry::Inquiry,
    listing::Wish,
    scope::Scope,
    trouble::{Answer, Trouble},
    view::Management,
};
use crate::{
    page::FORMAT,
    rabbit_metrics,
    vitals::{Counts, RABBITMQ_VERSION, Resources, Vitals, cluster_name, node_name},
};

pub(super) async fn version() -> Answer {
    Ok(Json(RABBITMQ_VERSION).into_response())
}

/// Feature flags, deprecated features and extensions: there are none.
pub(super) async fn none() -> Answer {
    Ok(Json(json!([])).into_response())
}

/// Who does not monitor is told of its own vhosts and connections alone.
pub(super) async fn overview(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
    Query(wish): Query<Wish>,
) -> Answer {
    let (vhosts, queues) = (scope.vhosts(&management, &caller)?, management.listings(&caller, None).await);
    let (nodes, connections, channels): (Vec<Vitals>, u64, u64) = if caller.check_monitors().is_ok() {
        let nodes: Vec<Vitals> = management.ask_all(&Inquiry::Vitals).await;
        let (connections, channels) =
            (nodes.iter().map(|node| node.connections).sum(), nodes.iter().map(|node| node.channels).sum());
        (nodes, connections, channels)
    } else {
        let own = management.clients(&caller, &scope).await?;
        (Vec::new(), own.len() as u64, own.iter().map(|client| client.channels.len() as u64).sum())
    };
    let catalog = management.node.catalog();
    let exchanges: usize = vhosts.iter().map(|vhost| 1 + catalog.exchanges(vhost).count()).sum();
    let consumers: u64 = queues.iter().map(|(_, queue)| queue.figures.present_members).sum();
    let node = node_name(management.node.broker().node());
    let mut document = json!({
        "management_version": RABBITMQ_VERSION, "rabbitmq_version": RABBITMQ_VERSION, "product_name": "BraidMQ",
        "product_version": env!("CARGO_PKG_VERSION"), "cluster_name": cluster_name(&catalog), "node": node,
        "rates_mode": "basic", "disable_stats": false, "enable_queue_totals": false, "exchange_types": exchange_types(),
        "erlang_version": "none", "erlang_full_version": "none", "statistics_db_event_queue": 0,
        "listeners": nodes.iter().flat_map(listeners).collect::<Value>(),
        "contexts": [{ "node": node, "description": "BraidMQ", "path": "/" }],
        "message_stats": sum(nodes.iter().map(|node| &node.messages)),
        "churn_rates": sum(nodes.iter().map(|node| &node.churn)),
        "object_totals": {
            "channels": channels, "connections": connections, "consumers": consumers, "exchanges": exchanges,
            "queues": queues.len(),
        },
    });
    add_lengths(&mut document["queue_totals"], queues.iter().map(|(_, queue)| queue));
    Ok(wish.show(document))
}

pub(super) async fn nodes(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
) -> Answer {
    caller.check_monitors()?;
    let all: Vec<Vitals> = management.ask_all(&Inquiry::Vitals).await;
    scope.show(management.node.catalog().members().map(|(node, row)| {
        let mut document = json!({
            "name": node_name(node), "type": "disc", "running": row.state == NodeState::Running, "partitions": [],
            "rabbitmq_version": RABBITMQ_VERSION, "rates_mode": "basic", "enabled_plugins": [], "applications": [],
            "exchange_types": exchange_types(), "auth_mechanisms": enabled(&["PLAIN", "AMQPLAIN", "EXTERNAL"]),
            // Tools want numbers for what only Erlang has.
            "run_queue": 0, "disk_free_limit": 0, "sockets_used": 0, "sockets_total": 0, "proc_used": 0, "proc_total": 0,
        });
let resources = all.iter().find(|vitals| vitals.node == node).map_or_else(|| json!(Resources::default()), |vitals| json!(vitals.resources));
resources.as_object().into_iter().flatten().for_each(|(field, value)| document[field] = value.clone());
document
}))
}

/// `/metrics/per-object` and `/metrics/detailed`. They name queues, so they are not for everybody, as `/metrics` is.
pub(super) async fn metrics(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(endpoint): Path<String>,
) -> Answer {
    caller.check_monitors()?;
    if endpoint != "per-object" && endpoint != "detailed" {
        return Err(Trouble::not_found());
    }
    let rows: Vec<_> = management.node.catalog().all_groups().cloned().collect();
    let queues = management.inspection.of_rows(&rows).await;
    Ok(([(CONTENT_TYPE, FORMAT)], rabbit_metrics::of_queues(&management.node, &queues, &endpoint)).into_response())
}

fn listeners(vitals: &Vitals) -> impl Iterator<Item = Value> {
    vitals.listeners.iter().map(|(protocol, address)| {
        json!({ "node": node_name(vitals.node), "protocol": protocol, "ip_address": address.ip(), "port": address.port() })
    })
}

/// The counts of all nodes, with their rates.
fn sum<'a>(all: impl Iterator<Item = &'a Counts>) -> Value {
    let mut sums = Counts::new();
    for (name, (total, lately)) in all.flatten() {
        let sum = sums.entry(name.clone()).or_default();
        *sum = (sum.0 + total, sum.1 + lately);
    }
    let mut document = json!({});
    sums.into_iter().for_each(|(name, (total, lately))| add_count(&mut document, &name, total, lately));
    document
}

fn exchange_types() -> Value {
    enabled(&["direct", "fanout", "topic", "headers", "x-consistent-hash", "x-delayed-message"])
}

fn enabled(names: &[&str]) -> Value {
    names.iter().map(|name| json!({ "name": name, "description": "", "enabled": true })).collect()
}
