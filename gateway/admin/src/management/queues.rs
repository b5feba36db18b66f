//! `/api/queues`.

use std::sync::Arc;

use axum::{
    Extension,
    extract::{Path, Query, State},
    http::StatusCode,
    response::IntoResponse,
};
use braid_broker::GroupListing;
use braid_catalog::{Catalog, GroupRow, NodeState, QueueType};
use braid_service::show;
use braid_types::{DeclareGroup, Request};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{
    agent::Agent,
    body::{Body, maybe_truth, truth},
    caller::Caller,
    figures::{add_lengths, message_stats},
    listing::Wish,
    trouble::{Answer, Trouble, done},
    view::Management,
};
use crate::{
    definitions::arguments_of,
    json::{from_json, to_json},
    vitals::node_name,
};

/// A queue as it is to be.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Wanted {
    #[serde(deserialize_with = "maybe_truth")]
    durable: Option<bool>,
    #[serde(deserialize_with = "truth")]
    auto_delete: bool,
    arguments: Map<String, Value>,
}

pub(super) async fn all(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Query(wish): Query<Wish>,
) -> Answer {
    wish.list(management.queues(&caller, None).await)
}

pub(super) async fn of_vhost(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(vhost): Path<String>,
    Query(wish): Query<Wish>,
) -> Answer {
    management.check_vhost(&caller, &vhost)?;
    wish.list(management.queues(&caller, Some(&vhost)).await)
}

pub(super) async fn one(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
    Query(wish): Query<Wish>,
) -> Answer {
    management.check_vhost(&caller, &vhost)?;
    let row = management.node.catalog().group(vhost.as_bytes(), name.as_bytes()).cloned();
    let row = row.ok_or_else(Trouble::not_found)?;
    let found = management.inspection.of_rows(std::slice::from_ref(&row)).await.pop();
    let listing = found.ok_or_else(Trouble::not_found)?;
    let consumers = management.consumers_of(std::slice::from_ref(&listing)).await;
    let mut document = describe(&management.node.catalog(), &row, &listing);
    document["consumer_details"] = consumers.into();
    Ok(wish.show(document))
}

pub(super) async fn declare(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
    Body(wanted): Body<Wanted>,
) -> Answer {
    let is_new = management.node.catalog().group(vhost.as_bytes(), name.as_bytes()).is_none();
    let Wanted { durable, auto_delete, arguments } = wanted;
    let (durable, arguments) = (durable.unwrap_or(true), from_json(arguments));
    let declare = move |ticket| {
        let (name, passive, exclusive) = (name.into(), false, false);
        Request::DeclareGroup(Box::new(DeclareGroup {
            ticket,
            name,
            passive,
            durable,
            exclusive,
            auto_delete,
            arguments,
        }))
    };
    Agent::send_for(&management.node, &caller, vhost, declare).await?;
    Ok(done(is_new))
}

pub(super) async fn delete(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
    Query(wish): Query<Wish>,
) -> Answer {
    management.check_queue(&vhost, &name)?;
    let (if_unused, if_empty) = (wish.says("if-unused")?, wish.says("if-empty")?);
    let delete = move |ticket| Request::DeleteGroup { ticket, name: name.into(), if_unused, if_empty };
    Agent::send_for(&management.node, &caller, vhost, delete).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

pub(super) async fn purge(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
) -> Answer {
    management.check_queue(&vhost, &name)?;
    let purge = move |ticket| Request::PurgeGroup { ticket, name: name.into() };
    Agent::send_for(&management.node, &caller, vhost, purge).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

impl Management {
    /// There is such a vhost, and the caller sees it.
    pub(super) fn check_vhost(&self, caller: &Caller, vhost: &str) -> Result<(), Trouble> {
        let is_there = self.node.catalog().has_vhost(vhost.as_bytes());
        if !is_there {
            return Err(Trouble::not_found());
        }
        if caller.sees(self, vhost.as_bytes()) {
            Ok(())
        } else {
            Err(Trouble::not_authorized("User not authorised to access virtual host"))
        }
    }

    /// To delete what is not there is fine in AMQP, and an error here.
    pub(super) fn check_queue(&self, vhost: &str, name: &str) -> Result<(), Trouble> {
        let is_there = self.node.catalog().group(vhost.as_bytes(), name.as_bytes()).is_some();
        if is_there { Ok(()) } else { Err(Trouble::not_found()) }
    }

    async fn queues(&self, caller: &Caller, vhost: Option<&str>) -> Vec<Value> {
        let listings = self.listings(caller, vhost).await;
        listings.iter().map(|(row, listing)| describe(&self.node.catalog(), row, listing)).collect()
    }

    /// The queues that the caller sees, by vhost and name; not what subscriptions made.
    pub(super) async fn listings(&self, caller: &Caller, vhost: Option<&str>) -> Vec<(Arc<GroupRow>, GroupListing)> {
        let rows: Vec<_> = {
            let catalog = self.node.catalog();
            let vhosts = catalog.vhosts().filter(|known| vhost.is_none_or(|vhost| *known == vhost));
            vhosts.flat_map(|vhost| catalog.groups(vhost)).filter(|row| !row.is_shared()).cloned().collect()
        };
        let rows: Vec<_> = rows.into_iter().filter(|row| caller.sees(self, &row.vhost)).collect();
        let listings = self.inspection.of_rows(&rows).await;
        rows.into_iter().zip(listings).collect()
    }
}

fn describe(catalog: &Catalog, row: &GroupRow, listing: &GroupListing) -> Value {
    let applied = catalog.policies_of_group(row);
    let mut document = json!({
        "name": show(&row.name), "vhost": show(&row.vhost), "type": QueueType::of(row.class).name(),
        "durable": row.durable, "auto_delete": row.auto_delete, "exclusive": row.exclusive.is_some(),
        "arguments": arguments_of(row), "node": node_name(listing.leader),
        "state": if listing.is_away { "down" } else { "running" }, "consumers": listing.figures.present_members,
        "messages_delayed": listing.delayed, "message_bytes_ready": listing.figures.ready_bytes,
        "message_stats": message_stats(listing.figures), "policy": applied.policy.as_deref().map(show),
        "operator_policy": applied.operator_policy.as_deref().map(show),
        "effective_policy_definition": to_json(&applied.definition),
    });
    // Nobody knows the length of a queue that is down, and 0 would say that there is no work.
    if !listing.is_away {
        add_lengths(&mut document, [listing]);
    }
    if let Some(replicas) = catalog.replicas(row.partition) {
        let runs = |node: &u64| catalog.member(*node).is_some_and(|row| row.state == NodeState::Running);
        document["leader"] = node_name(listing.leader).into();
        document["members"] = replicas.voters.iter().copied().map(node_name).collect();
        document["online"] = replicas.voters.iter().copied().filter(runs).map(node_name).collect();
    }
    document
}
