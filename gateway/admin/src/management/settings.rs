//! `/api/parameters`, `/api/global-parameters`, `/api/cluster-name`, `/api/vhost-limits` and `/api/user-limits`.

use axum::{
    Extension, Json, Router,
    extract::{Path, State},
    response::IntoResponse,
    routing::{get, put},
};
use braid_catalog::QuotaOf;
use braid_service::show;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    body::{Body, number},
    caller::Caller,
    scope::Scope,
    trouble::{Answer, Trouble, done},
    view::Management,
};
use crate::parameters::{GlobalDocument, ParameterDocument, limits_of, set_limits};
use crate::vitals::{CLUSTER_NAME, cluster_name};

#[derive(Debug, Deserialize)]
struct Limit {
    #[serde(deserialize_with = "number")]
    value: i64,
}

#[derive(Debug, Deserialize)]
struct Name {
    name: String,
}

pub(super) fn routes() -> Router<Management> {
    Router::new()
        .route("/parameters", get(parameters))
        .route("/parameters/{component}", get(parameters))
        .route("/parameters/{component}/{vhost}", get(parameters))
        .route("/parameters/{component}/{vhost}/{name}", get(parameters).put(set_parameter).delete(set_parameter))
        .route("/global-parameters", get(globals))
        .route("/global-parameters/{name}", get(globals).put(put_global).delete(delete_global))
        .route("/cluster-name", get(name_of_cluster).put(name_cluster))
        .route("/vhost-limits", get(vhost_limits))
        .route("/vhost-limits/{vhost}", get(vhost_limits))
        .route("/vhost-limits/{vhost}/{name}", put(put_limit).delete(delete_limit))
        .route("/user-limits", get(user_limits))
        .route("/user-limits/{user}", get(user_limits))
        .route("/user-limits/{user}/{name}", put(put_limit).delete(delete_limit))
}

async fn parameters(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
) -> Answer {
    let vhosts = scope.vhosts(&management, &caller)?;
    scope.show(vhosts.iter().flat_map(|vhost| ParameterDocument::all(&management.node.catalog(), vhost)))
}

/// `PUT`, and `DELETE`, which has no value.
async fn set_parameter(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((component, vhost, name)): Path<(String, String, String)>,
    Body(ParameterDocument { value, .. }): Body<ParameterDocument>,
) -> Answer {
    caller.check_administers()?;
    let known = ParameterDocument::all(&management.node.catalog(), &vhost.clone().into());
    let is_new = !known.iter().any(|one| one.component == component && one.name == name);
    if is_new && value.is_null() {
        return Err(Trouble::not_found());
    }
    let command = ParameterDocument { vhost, component, name, value }.command(&management.node.catalog());
    management.node.define(command.map_err(Trouble::bad_request)?).await?;
    Ok(done(is_new))
}

async fn globals(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
) -> Answer {
    caller.check_monitors()?;
    scope.show(GlobalDocument::all(&management.node.catalog()))
}

async fn put_global(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    Body(GlobalDocument { value, .. }): Body<GlobalDocument>,
) -> Answer {
    caller.check_administers()?;
    let is_new = !management.node.catalog().globals().any(|(known, _)| *known == name);
    if is_new && value.is_null() {
        return Err(Trouble::not_found());
    }
    management.node.define(GlobalDocument { name, value }.command()).await?;
    Ok(done(is_new))
}

async fn delete_global(management: State<Management>, caller: Extension<Caller>, name: Path<String>) -> Answer {
    put_global(management, caller, name, Body(GlobalDocument { name: String::new(), value: Value::Null })).await
}

async fn name_of_cluster(State(management): State<Management>) -> Answer {
    Ok(Json(json!({ "name": cluster_name(&management.node.catalog()) })).into_response())
}

async fn name_cluster(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Body(Name { name }): Body<Name>,
) -> Answer {
    caller.check_administers()?;
    management.node.define(GlobalDocument { name: CLUSTER_NAME.to_owned(), value: name.into() }.command()).await?;
    Ok(done(false))
}

async fn vhost_limits(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
) -> Answer {
    let vhosts = scope.vhosts(&management, &caller)?;
    let catalog = management.node.catalog();
    let all = vhosts.iter().map(|vhost| (vhost, limits_of(catalog.quota(&QuotaOf::Vhost(vhost.clone())))));
    let limited = all.filter(|(_, limits)| !limits.is_empty());
    scope.show(limited.map(|(vhost, limits)| json!({ "vhost": show(vhost), "value": limits })))
}

async fn user_limits(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
) -> Answer {
    caller.check_administers()?;
    let catalog = management.node.catalog();
    let limited = catalog.users().map(|user| (user, limits_of(user.quota))).filter(|(_, limits)| !limits.is_empty());
    scope.show(limited.map(|(user, limits)| json!({ "user": show(&user.name), "value": limits })))
}

async fn put_limit(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(Scope { vhost, user, name, .. }): Path<Scope>,
    Body(Limit { value }): Body<Limit>,
) -> Answer {
    caller.check_administers()?;
    let of = vhost.map_or_else(|| QuotaOf::User(user.unwrap_or_default().into()), |vhost| QuotaOf::Vhost(vhost.into()));
    // Tools set several limits at the same moment, and each command has the whole quota.
    let _changing = management.changing.lock().await;
    let command = set_limits(&management.node.catalog(), of, &[(name.unwrap_or_default(), value)].into());
    management.node.define(command.map_err(Trouble::bad_request)?).await?;
    Ok(done(false))
}

async fn delete_limit(management: State<Management>, caller: Extension<Caller>, scope: Path<Scope>) -> Answer {
    put_limit(management, caller, scope, Body(Limit { value: -1 })).await
}
