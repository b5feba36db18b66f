//! `/v1/findings` and `/v1/events`: what is wrong, and who changed what. Both ask all nodes.

use axum::{
    Router,
    extract::{Query, State, rejection::QueryRejection},
    response::Response,
    routing::get,
};
use braid_catalog::{Catalog, GroupKind};
use braid_service::ChronicleLine;
use braid_types::Protocol;
use serde::Deserialize;

use super::{inquiry::Inquiry, view::Management};
use crate::diagnosis::{
    Checkup, Diagnosis, Key, Summary, groups, nodes,
    typos::{self, Suspect},
    wall_clock_ms,
};
use crate::limits::{COMPARED_FILTERS_MAX, EVENTS_MAX};
use crate::{dead_letters::Origins, document::GroupDocument, failure::Failure, groups::json, inspect::Inspect};

#[derive(Debug, Deserialize)]
struct Search {
    #[serde(default)]
    search: String,
    limit: Option<usize>,
}

pub(super) fn routes() -> Router<Management> {
    Router::new()
        .route("/v1/findings", get(findings))
        .route("/v1/events", get(events))
        .method_not_allowed_fallback(|| async { Failure::method_not_allowed() })
}

async fn findings(State(management): State<Management>) -> Result<Response, Failure> {
    let asked_at_ms = wall_clock_ms();
    let (checkups, listings) =
        tokio::join!(management.ask_all::<Checkup>(&Inquiry::Checkup), management.inspection.list_groups(None));
    let asked_ms = asked_at_ms..=wall_clock_ms();
    let diagnosis = tokio::task::spawn_blocking(move || {
        let all: Vec<GroupDocument> = listings.into_iter().map(GroupDocument::from).collect();
        let catalog = management.node.catalog();
        let members: Vec<u64> = catalog.members().map(|(node, _)| node).collect();
        let (origins, suspects) = (Origins::new(&catalog), suspects(&catalog, &all));
        let full = groups::full(&all, &catalog);
        drop(catalog);
        let found = [
            nodes::check(&members, &checkups, &asked_ms),
            groups::check(&all, &origins),
            full,
            typos::check(suspects, &checkups),
        ];
        Diagnosis::new(found.concat(), Summary::of(members.len(), &checkups, &all))
    });
    Ok(json(&diagnosis.await.map_err(|error| Failure::refused(error.to_string()))?))
}

/// The bindings and filters of groups, first of those that have members and got the fewest messages.
fn suspects(catalog: &Catalog, groups: &[GroupDocument]) -> Vec<Suspect> {
    let mut groups: Vec<_> = groups.iter().filter(|group| group.class != "direct").collect();
    groups.sort_by_key(|group| (group.members.is_empty(), group.published_total));
    let rows = groups
        .into_iter()
        .filter_map(|group| Some((group, catalog.group(group.vhost.as_bytes(), group.name.as_bytes())?)));
    let suspects = rows.flat_map(|(group, row)| {
        let reads_keys = |name: &[u8]| {
            catalog.exchange(&row.vhost, name).is_some_and(|one| ["direct", "topic"].contains(&one.type_name()))
        };
        let bound = catalog.bindings_of_group(row).filter(move |binding| reads_keys(&binding.exchange));
        let bound = bound.map(|binding| Key::new(&row.vhost, &binding.exchange, &binding.key, Protocol::Amqp));
        let shared =
            if let GroupKind::Shared { filter, .. } = &row.kind { Key::of_filter(&row.vhost, filter) } else { None };
        bound.chain(shared).map(|key| Suspect { key, group: Some(group.name.clone()) })
    });
    suspects.take(COMPARED_FILTERS_MAX).collect()
}

async fn events(
    State(management): State<Management>,
    query: Result<Query<Search>, QueryRejection>,
) -> Result<Response, Failure> {
    let Query(Search { search, limit }) = query.map_err(|error| Failure::bad_request(error.body_text()))?;
    let count_max = limit.unwrap_or(EVENTS_MAX).min(EVENTS_MAX);
    let answers: Vec<(u64, Vec<ChronicleLine>)> = management.ask_all(&Inquiry::Chronicle { search, count_max }).await;
    let is_silent = |node: &u64| answers.iter().all(|(other, _)| other != node);
    let silent: Vec<u64> = management.node.catalog().members().map(|(node, _)| node).filter(is_silent).collect();
    let mut lines: Vec<ChronicleLine> = answers.into_iter().flat_map(|(_, lines)| lines).collect();
    lines.sort_by_key(|line| std::cmp::Reverse(line.at_ms));
    lines.truncate(count_max);
    Ok(json(&serde_json::json!({ "events": lines, "silent_nodes": silent })))
}
