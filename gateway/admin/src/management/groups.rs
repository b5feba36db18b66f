//! `/api/braidmq/groups`: the groups of all three protocols page by page, for the console; RabbitMQ's pages know queues alone.

use axum::{
    Extension, Json,
    extract::{Path, Query, State},
    response::IntoResponse,
};
use braid_broker::GroupListing;
use serde::Deserialize;
use serde_json::json;

use super::listing::{PAGE_SIZE, PAGE_SIZE_MAX};
use super::{
    caller::Caller,
    trouble::{Answer, Trouble},
    view::Management,
};
use crate::{dead_letters::Origins, document::GroupDocument, explanation::explain, inspect::Inspect};

/// What is behind the question mark.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Selection {
    vhost: String,
    /// A part of the name.
    name: String,
    /// Only groups that get dead letters.
    dead_letters: bool,
    sort: Order,
    sort_reverse: bool,
    page: usize,
    page_size: Option<usize>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Order {
    #[default]
    Name,
    Ready,
    Unacked,
    Members,
    PublishedPerS,
    DeliveredPerS,
}

impl Order {
    fn rank(self, group: &GroupListing) -> (u64, &str, &str) {
        let figure = match self {
            Self::Name => 0,
            Self::Ready => group.ready,
            Self::Unacked => group.unacked,
            Self::Members => group.members.len() as u64,
            Self::PublishedPerS => group.figures.lately.published,
            Self::DeliveredPerS => group.figures.lately.delivered,
        };
        (figure, &group.name, &group.vhost)
    }
}

pub(super) async fn page(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Query(wanted): Query<Selection>,
) -> Answer {
    let mut all = management.inspection.list_groups(Some(wanted.vhost).filter(|vhost| !vhost.is_empty())).await;
    all.retain(|group| caller.sees(&management, group.vhost.as_bytes()));
    let (ready, unacked) =
        all.iter().fold((0, 0), |(ready, unacked), group| (ready + group.ready, unacked + group.unacked));
    let (total, part, origins) = (all.len(), wanted.name.to_lowercase(), Origins::new(&management.node.catalog()));
    all.retain(|group| part.is_empty() || group.name.to_lowercase().contains(&part));
    all.sort_by(|one, other| wanted.sort.rank(one).cmp(&wanted.sort.rank(other)));
    if wanted.sort_reverse {
        all.reverse();
    }
    let all = all.into_iter().map(GroupDocument::from);
    let all: Vec<_> = all.filter(|group| !wanted.dead_letters || !origins.of(group).is_empty()).collect();
    let (found, size) = (all.len(), wanted.page_size.unwrap_or(PAGE_SIZE).clamp(1, PAGE_SIZE_MAX));
    let pages = found.div_ceil(size).max(1);
    let page = wanted.page.clamp(1, pages);
    let mut items: Vec<_> = all.into_iter().skip((page - 1) * size).take(size).collect();
    items.iter_mut().for_each(|group| group.dead_letters_of = Some(origins.of(group).to_vec()));
    let document = json!({
        "items": items, "page": page, "page_count": pages, "filtered_count": found, "total_count": total,
        "totals": { "ready": ready, "unacked": unacked },
    });
    Ok(Json(document).into_response())
}

pub(super) async fn one(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
) -> Answer {
    management.check_vhost(&caller, &vhost)?;
    let mut named = management.inspection.groups_named(vhost, name).await;
    let origins = Origins::new(&management.node.catalog());
    named.iter_mut().for_each(|one| one.group.dead_letters_of = Some(origins.of(&one.group).to_vec()));
    if named.is_empty() { Err(Trouble::not_found()) } else { Ok(Json(explain(named)).into_response()) }
}
