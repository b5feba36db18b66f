//! `/api/bindings`.

use std::hash::{DefaultHasher, Hash, Hasher};

use axum::{
    Extension, Json,
    extract::{Path, Query, State},
    http::{StatusCode, header::LOCATION},
    response::IntoResponse,
};
use braid_catalog::{GroupKind, Target};
use braid_service::show;
use braid_types::{Bind, BindTarget, Request, Ticket};
use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{
    agent::Agent,
    body::Body,
    caller::Caller,
    exchanges::DEFAULT,
    listing::Wish,
    trouble::{Answer, Trouble},
    view::Management,
};
use crate::{
    json::{from_json, to_json},
    query::escaped,
};

/// A binding as it is to be.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Wanted {
    routing_key: String,
    arguments: Map<String, Value>,
}

type Ends = (String, String, String);

pub(super) async fn all(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Query(wish): Query<Wish>,
) -> Answer {
    let vhosts: Vec<String> = management.node.catalog().vhosts().map(|vhost| show(vhost).into_owned()).collect();
    let seen = vhosts.into_iter().filter(|vhost| caller.sees(&management, vhost.as_bytes()));
    wish.list(seen.flat_map(|vhost| management.bindings(&vhost)).collect())
}

pub(super) async fn of_vhost(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(vhost): Path<String>,
    Query(wish): Query<Wish>,
) -> Answer {
    management.check_vhost(&caller, &vhost)?;
    wish.list(management.bindings(&vhost))
}

pub(super) async fn of_queue(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
) -> Answer {
    management.check_queue(&vhost, &name)?;
    management.bindings_where(&caller, &vhost, |one| one["destination"] == name && one["destination_type"] == "queue")
}

pub(super) async fn from_exchange(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
) -> Answer {
    let name = if name == DEFAULT { "" } else { &name };
    management.bindings_where(&caller, &vhost, |one| one["source"] == name)
}

pub(super) async fn to_exchange(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
) -> Answer {
    let is_to = |one: &Value| one["destination"] == name && one["destination_type"] == "exchange";
    management.bindings_where(&caller, &vhost, is_to)
}

pub(super) async fn between_queue(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(ends): Path<Ends>,
) -> Answer {
    management.bindings_where(&caller, &ends.0, |one| is_between(one, &ends, "queue"))
}

pub(super) async fn between_exchanges(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(ends): Path<Ends>,
) -> Answer {
    management.bindings_where(&caller, &ends.0, |one| is_between(one, &ends, "exchange"))
}

pub(super) async fn bind_queue(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, source, name)): Path<Ends>,
    Body(wanted): Body<Wanted>,
) -> Answer {
    let target = BindTarget::Group(name.clone().into());
    management.bind(&caller, (vhost, source, name), target, wanted).await
}

pub(super) async fn bind_exchange(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, source, name)): Path<Ends>,
    Body(wanted): Body<Wanted>,
) -> Answer {
    let target = BindTarget::Exchange(name.clone().into());
    management.bind(&caller, (vhost, source, name), target, wanted).await
}

pub(super) async fn one_to_queue(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, source, name, key)): Path<(String, String, String, String)>,
) -> Answer {
    Ok(Json(management.binding(&caller, &(vhost, source, name), "queue", &key)?).into_response())
}

pub(super) async fn one_to_exchange(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, source, name, key)): Path<(String, String, String, String)>,
) -> Answer {
    Ok(Json(management.binding(&caller, &(vhost, source, name), "exchange", &key)?).into_response())
}

pub(super) async fn unbind_queue(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, source, name, key)): Path<(String, String, String, String)>,
) -> Answer {
    management.unbind(&caller, &(vhost, source, name), "queue", &key).await
}

pub(super) async fn unbind_exchange(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, source, name, key)): Path<(String, String, String, String)>,
) -> Answer {
    management.unbind(&caller, &(vhost, source, name), "exchange", &key).await
}

fn is_between(one: &Value, (_, source, name): &Ends, kind: &str) -> bool {
    one["source"] == *source && one["destination"] == *name && one["destination_type"] == kind
}

/// What names a binding beside its ends: its key, and a mark of its arguments where it has any.
fn properties_key(key: &str, arguments: &Map<String, Value>) -> String {
    if arguments.is_empty() {
        return if key.is_empty() { String::from("~") } else { escaped(key).replace('~', "%7E") };
    }
    let mut hasher = DefaultHasher::new();
    Value::Object(arguments.clone()).to_string().hash(&mut hasher);
    format!("{}~{:x}", escaped(key).replace('~', "%7E"), hasher.finish())
}

fn describe(vhost: &str, [source, name, key]: [&str; 3], kind: &str, arguments: &Map<String, Value>) -> Value {
    json!({
        "source": source, "vhost": vhost, "destination": name, "destination_type": kind, "routing_key": key,
        "properties_key": properties_key(key, arguments), "arguments": arguments,
    })
}

impl Management {
    fn bindings(&self, vhost: &str) -> Vec<Value> {
        let catalog = self.node.catalog();
        // Each queue is bound to the default exchange by its name.
        let queues = catalog.groups(vhost.as_bytes()).filter(|row| row.kind == GroupKind::Declared);
        let by_name = queues.map(|row| {
            let name = show(&row.name);
            describe(vhost, ["", &name, &name], "queue", &Map::new())
        });
        let bound = catalog.bindings(vhost.as_bytes()).map(|row| {
            let kind = if matches!(row.target, Target::Exchange(_)) { "exchange" } else { "queue" };
            let names = [show(&row.exchange), show(&row.target_name), show(&row.key)];
            describe(vhost, [&*names[0], &*names[1], &*names[2]], kind, &to_json(&row.arguments))
        });
        by_name.chain(bound).collect()
    }

    fn bindings_where(&self, caller: &Caller, vhost: &str, is_wanted: impl Fn(&Value) -> bool) -> Answer {
        self.check_vhost(caller, vhost)?;
        let found: Vec<Value> = self.bindings(vhost).into_iter().filter(is_wanted).collect();
        Ok(Json(found).into_response())
    }

    async fn bind(
        &self,
        caller: &Caller,
        (vhost, source, name): Ends,
        target: BindTarget,
        Wanted { routing_key, arguments }: Wanted,
    ) -> Answer {
        let location = format!("{}/{}", escaped(&name), escaped(&properties_key(&routing_key, &arguments)));
        let bind = move |ticket| Request::Bind(Box::new(binding(ticket, target, source, routing_key, arguments)));
        Agent::send_for(&self.node, caller, vhost, bind).await?;
        Ok((StatusCode::CREATED, [(LOCATION, location)]).into_response())
    }

    fn binding(&self, caller: &Caller, ends: &Ends, kind: &str, wanted: &str) -> Result<Value, Trouble> {
        self.check_vhost(caller, &ends.0)?;
        // Some tools escape the key once more for the path, some do not.
        let is_named = |one: &Value| one["properties_key"] == wanted || one["properties_key"] == escaped(wanted);
        self.bindings(&ends.0)
            .into_iter()
            .find(|one| is_between(one, ends, kind) && is_named(one))
            .ok_or_else(Trouble::not_found)
    }

    async fn unbind(&self, caller: &Caller, ends: &Ends, kind: &str, wanted: &str) -> Answer {
        let found = self.binding(caller, ends, kind, wanted)?;
        let (vhost, source, name) = ends.clone();
        let name = Bytes::from(name);
        let target = if kind == "queue" { BindTarget::Group(name) } else { BindTarget::Exchange(name) };
        let key = found["routing_key"].as_str().unwrap_or_default().to_owned();
        let arguments = found["arguments"].as_object().cloned().unwrap_or_default();
        let unbind = move |ticket| Request::Unbind(Box::new(binding(ticket, target, source, key, arguments)));
        Agent::send_for(&self.node, caller, vhost, unbind).await?;
        Ok(StatusCode::NO_CONTENT.into_response())
    }
}

fn binding(ticket: Ticket, target: BindTarget, source: String, key: String, arguments: Map<String, Value>) -> Bind {
    Bind { ticket, target, exchange: source.into(), key: key.into(), arguments: from_json(arguments) }
}
