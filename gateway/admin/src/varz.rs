//! `/varz`: what the node counts, under the names that nats-server has for it, for those who wait until a server answers there, and for
//! who graphs it. What this node does not count is left out.

use std::sync::Arc;

use axum::{
    extract::State,
    response::{IntoResponse, Response},
};
use serde_json::{Map, Value};

use super::{groups::json, health::Health, inspect::Inspect, process::resident_bytes};

/// Names there, and those of our counters.
const NAMES: [(&str, &str); 4] = [
    ("connections", "connections_open"),
    ("total_connections", "connections_opened_total"),
    ("in_msgs", "messages_published_total"),
    ("out_msgs", "messages_taken_total"),
];

pub(super) async fn show(State(inspect): State<Arc<dyn Inspect>>) -> Response {
    let health = Health { troubles: Vec::new(), ..inspect.health().await };
    if !health.is_ready {
        return health.answer().into_response();
    }
    let samples = inspect.samples().await;
    let value = |ours| samples.iter().find(|sample| sample.0 == ours).map(|sample| Value::from(sample.3));
    let mut page: Map<String, Value> =
        NAMES.into_iter().filter_map(|(name, ours)| Some((name.to_owned(), value(ours)?))).collect();
    page.insert("version".to_owned(), env!("CARGO_PKG_VERSION").into());
    page.extend(resident_bytes().map(|bytes| ("mem".to_owned(), bytes.into())));
    json(&page)
}
