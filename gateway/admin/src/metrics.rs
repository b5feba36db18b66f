//! `/metrics`: what the node counts, in the text format of Prometheus (version 0.0.4).
//!
//! Names of ours begin with `braidmq_`, those that Prometheus gives to every process with `process_`; those of RabbitMQ follow.

use std::sync::Arc;

use axum::{
    extract::State,
    http::header::CONTENT_TYPE,
    response::{IntoResponse, Response},
};

use super::inspect::Inspect;
use super::page::{FORMAT, Page, escaped_label};
use super::process::{open_files, resident_bytes};

/// All metrics.
pub(super) async fn show(State(inspect): State<Arc<dyn Inspect>>) -> Response {
    ([(CONTENT_TYPE, FORMAT)], page(inspect.as_ref()).await).into_response()
}

async fn page(inspect: &dyn Inspect) -> String {
    let mut page = Page::default();
    let samples = inspect.samples().await;
    for (name, kind, help, value) in samples.iter().copied() {
        page.metric(&format!("braidmq_{name}"), kind, help, value);
    }
    let health = inspect.health().await;
    let is_serving = health.is_ready && health.failures.is_empty();
    page.metric("braidmq_ready", "gauge", "The node takes clients and has not failed.", u64::from(is_serving));
    let is_degraded = !health.troubles.is_empty();
    page.metric("braidmq_degraded", "gauge", "Something does not work: /healthz says what.", u64::from(is_degraded));
    let build = format!("braidmq_build_info{{version=\"{}\"}}", escaped_label(env!("CARGO_PKG_VERSION")));
    page.head("braidmq_build_info", "gauge", "The version of this node; always 1.");
    page.sample(&build, 1_u8);
    if let Some(bytes) = resident_bytes() {
        page.metric("process_resident_memory_bytes", "gauge", "Resident memory size in bytes.", bytes);
    }
    if let Some(count) = open_files() {
        page.metric("process_open_fds", "gauge", "Number of open file descriptors.", count);
    }
    page.into_text() + &inspect.rabbit_metrics(&samples)
}
