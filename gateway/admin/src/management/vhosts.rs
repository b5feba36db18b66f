//! `/api/vhosts` and `/api/definitions`.

use axum::{
    Extension, Json, Router,
    extract::{Path, State},
    http::Method,
    response::IntoResponse,
    routing::{get, post},
};
use braid_catalog::{NodeState, Rights};
use serde_json::{Map, Value, json};

use super::{
    body::Body,
    caller::Caller,
    figures::add_lengths,
    scope::Scope,
    trouble::{Answer, Trouble, done},
    view::Management,
};
use crate::{
    definitions::Definitions,
    rights::Grants,
    vhost_document::VhostDocument,
    vitals::{RABBITMQ_VERSION, node_name},
};

/// The parts of definitions that belong to one vhost.
const PARTS: [&str; 5] = ["parameters", "policies", "exchanges", "queues", "bindings"];

pub(super) fn routes() -> Router<Management> {
    Router::new()
        .route("/vhosts", get(show))
        .route("/vhosts/{name}", get(show).put(put).delete(delete))
        .route("/vhosts/{name}/deletion/protection", post(protect).delete(protect))
        .route("/definitions", get(export).post(import).put(import))
        .route("/definitions/{vhost}", get(export_vhost).post(import_vhost).put(import_vhost))
}

async fn show(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
) -> Answer {
    let vhosts = scope.vhosts(&management, &caller)?;
    let queues = management.listings(&caller, scope.name.as_deref()).await;
    let catalog = management.node.catalog();
    let word = |state| if state == NodeState::Running { "running" } else { "nodedown" };
    let states: Map<_, _> = catalog.members().map(|(node, row)| (node_name(node), word(row.state).into())).collect();
    scope.show(vhosts.iter().map(|vhost| {
        let mut document = json!(VhostDocument::of(&catalog, vhost));
        document["default_queue_type"] = catalog.default_queue_type(vhost).name().into();
        document["cluster_state"] = states.clone().into();
        document["tracing"] = false.into();
        add_lengths(&mut document, queues.iter().filter(|(row, _)| row.vhost == vhost).map(|(_, listing)| listing));
        document
    }))
}

async fn put(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    Body(mut wanted): Body<VhostDocument>,
) -> Answer {
    caller.check_administers()?;
    wanted.name.clone_from(&name);
    let _changing = management.changing.lock().await;
    let is_new = !management.node.catalog().has_vhost(name.as_bytes());
    let profile = wanted.command(&management.node.catalog()).map_err(Trouble::bad_request)?;
    if is_new {
        management.node.add_vhost(name.clone()).await?;
        // Who makes one may use it.
        management.node.users().set_rights(caller.name.clone(), name, Some(Rights::all())).await?;
    }
    if let Some(command) = profile {
        management.node.define(command).await?;
    }
    Ok(done(is_new))
}

async fn protect(
    management: State<Management>,
    caller: Extension<Caller>,
    name: Path<String>,
    method: Method,
) -> Answer {
    management.check_vhost(&caller, &name)?;
    let wanted = VhostDocument::protecting(name.clone(), method == Method::POST);
    put(management, caller, name, Body(wanted)).await
}

async fn delete(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> Answer {
    caller.check_administers()?;
    management.node.remove_vhost(name).await.map_err(Trouble::of_precondition)?;
    Ok(done(false))
}

async fn export(State(management): State<Management>, Extension(caller): Extension<Caller>) -> Answer {
    caller.check_administers()?;
    Ok(Json(with_versions(json!(management.grantor.definitions()))).into_response())
}

async fn export_vhost(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(vhost): Path<String>,
) -> Answer {
    caller.check_administers()?;
    management.check_vhost(&caller, &vhost)?;
    let mut all = json!(management.grantor.definitions());
    let own = json!(VhostDocument::of(&management.node.catalog(), vhost.as_bytes()));
    let mut document = json!({ "original_vhost_name": vhost, "metadata": own["metadata"] });
    for part in PARTS {
        let rows = all[part].as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut);
        let own = rows.filter_map(|row| (row.remove("vhost")? == vhost).then(|| std::mem::take(row)));
        document[part] = own.collect();
    }
    Ok(Json(with_versions(document)).into_response())
}

/// What cannot be taken over is refused by name: the rest is there then.
async fn import(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Body(wanted): Body<Definitions>,
) -> Answer {
    caller.check_administers()?;
    let left_out = management.grantor.define(wanted).await;
    if left_out.is_empty() {
        return Ok(done(false));
    }
    Err(Trouble::bad_request(format!("all was taken over but for: {}", left_out.join("; "))))
}

async fn import_vhost(
    management: State<Management>,
    caller: Extension<Caller>,
    Path(vhost): Path<String>,
    Body(mut parts): Body<Map<String, Value>>,
) -> Answer {
    management.check_vhost(&caller, &vhost)?;
    parts.retain(|part, _| PARTS.contains(&part.as_str()));
    for row in parts.values_mut().filter_map(Value::as_array_mut).flatten().filter_map(Value::as_object_mut) {
        row.insert(String::from("vhost"), vhost.clone().into());
    }
    let wanted =
        serde_json::from_value(parts.into()).map_err(|error| Trouble::bad_request(format!("json: {error}")))?;
    import(management, caller, Body(wanted)).await
}

fn with_versions(mut definitions: Value) -> Value {
    definitions["rabbit_version"] = RABBITMQ_VERSION.into();
    definitions["rabbitmq_version"] = RABBITMQ_VERSION.into();
    definitions["product_name"] = "BraidMQ".into();
    definitions["product_version"] = env!("CARGO_PKG_VERSION").into();
    definitions
}
