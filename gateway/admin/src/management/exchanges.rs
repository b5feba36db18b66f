//! `/api/exchanges`.

use axum::{
    Extension,
    extract::{Path, Query, State},
    http::StatusCode,
    response::IntoResponse,
};
use braid_catalog::ExchangeRow;
use braid_service::show;
use braid_types::{DeclareExchange, Request};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{
    agent::Agent,
    body::{Body, maybe_truth, truth},
    caller::Caller,
    listing::Wish,
    trouble::{Answer, Trouble, done},
    view::Management,
};
use crate::json::{from_json, to_json};

/// An exchange as it is to be.
#[derive(Debug, Deserialize)]
pub(super) struct Wanted {
    #[serde(rename = "type")]
    kind: Option<String>,
    #[serde(default, deserialize_with = "maybe_truth")]
    durable: Option<bool>,
    #[serde(default, deserialize_with = "truth")]
    auto_delete: bool,
    #[serde(default, deserialize_with = "truth")]
    internal: bool,
    #[serde(default)]
    arguments: Map<String, Value>,
}

pub(super) async fn all(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Query(wish): Query<Wish>,
) -> Answer {
    let vhosts: Vec<String> = management.node.catalog().vhosts().map(|vhost| show(vhost).into_owned()).collect();
    let seen = vhosts.into_iter().filter(|vhost| caller.sees(&management, vhost.as_bytes()));
    wish.list(seen.flat_map(|vhost| management.exchanges(&vhost)).collect())
}

pub(super) async fn of_vhost(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(vhost): Path<String>,
    Query(wish): Query<Wish>,
) -> Answer {
    management.check_vhost(&caller, &vhost)?;
    wish.list(management.exchanges(&vhost))
}

pub(super) async fn one(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
    Query(wish): Query<Wish>,
) -> Answer {
    management.check_vhost(&caller, &vhost)?;
    let name = if name == DEFAULT { "" } else { &name };
    let found = management.exchanges(&vhost).into_iter().find(|exchange| exchange["name"] == name);
    found.map(|exchange| wish.show(exchange)).ok_or_else(Trouble::not_found)
}

pub(super) async fn declare(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
    Body(wanted): Body<Wanted>,
) -> Answer {
    let is_new = management.node.catalog().exchange(vhost.as_bytes(), name.as_bytes()).is_none();
    let Wanted { kind, durable, auto_delete, internal, arguments } = wanted;
    let kind = kind.ok_or_else(|| Trouble::bad_request("[{key_missing,type}]"))?;
    let declare = move |ticket| {
        let (name, kind, passive, durable) = (name.into(), kind.into(), false, durable.unwrap_or(true));
        let arguments = from_json(arguments);
        Request::DeclareExchange(Box::new(DeclareExchange {
            ticket,
            name,
            kind,
            passive,
            durable,
            auto_delete,
            internal,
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
    management.check_exchange(&vhost, &name)?;
    let if_unused = wish.says("if-unused")?;
    let delete = move |ticket| Request::DeleteExchange { ticket, name: name.into(), if_unused };
    Agent::send_for(&management.node, &caller, vhost, delete).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// What the default exchange is called here, which has no name.
pub(super) const DEFAULT: &str = "amq.default";

impl Management {
    pub(super) fn check_exchange(&self, vhost: &str, name: &str) -> Result<(), Trouble> {
        let is_there = self.node.catalog().exchange(vhost.as_bytes(), name.as_bytes()).is_some();
        if is_there { Ok(()) } else { Err(Trouble::not_found()) }
    }

    fn exchanges(&self, vhost: &str) -> Vec<Value> {
        let default = json!({
            "name": "", "vhost": vhost, "type": "direct", "durable": true, "auto_delete": false, "internal": false,
            "arguments": {},
        });
        let catalog = self.node.catalog();
        let describe = |row: &ExchangeRow| {
            json!({
                "name": show(&row.name), "vhost": vhost, "type": row.type_name(), "durable": row.durable,
                "auto_delete": row.auto_delete, "internal": row.internal, "arguments": to_json(&row.arguments),
                "policy": catalog.policies_of_exchange(row).policy.as_deref().map(show),
            })
        };
        std::iter::once(default).chain(catalog.exchanges(vhost.as_bytes()).map(|row| describe(row))).collect()
    }
}
