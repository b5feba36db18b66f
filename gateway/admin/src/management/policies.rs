//! `/api/policies` and `/api/operator-policies`.

use axum::{
    Extension, Router,
    extract::{Path, State},
    routing::get,
};
use braid_catalog::PolicyKind;

use super::{
    body::Body,
    caller::Caller,
    scope::Scope,
    trouble::{Answer, Trouble, done},
    view::Management,
};
use crate::parameters::{PolicyDocument, set_policy};

pub(super) fn routes(path: &str, kind: PolicyKind) -> Router<Management> {
    Router::new()
        .route(path, get(show))
        .route(&format!("{path}/{{vhost}}"), get(show))
        .route(&format!("{path}/{{vhost}}/{{name}}"), get(show).put(put).delete(delete))
        .layer(Extension(kind))
}

async fn show(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Extension(kind): Extension<PolicyKind>,
    Path(scope): Path<Scope>,
) -> Answer {
    let vhosts = scope.vhosts(&management, &caller)?;
    scope.show(vhosts.iter().flat_map(|vhost| PolicyDocument::all(&management.node.catalog(), vhost, kind)))
}

async fn put(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Extension(kind): Extension<PolicyKind>,
    Path(which): Path<(String, String)>,
    Body(mut policy): Body<PolicyDocument>,
) -> Answer {
    let is_there = look_for_change(&management, &caller, kind, &which)?;
    (policy.vhost, policy.name) = which;
    management.node.define(policy.command(kind)).await?;
    Ok(done(!is_there))
}

async fn delete(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Extension(kind): Extension<PolicyKind>,
    Path(which): Path<(String, String)>,
) -> Answer {
    if !look_for_change(&management, &caller, kind, &which)? {
        return Err(Trouble::not_found());
    }
    management.node.define(set_policy(which, kind, None)).await?;
    Ok(done(false))
}

/// Whether the policy is there, for a caller who may change it.
fn look_for_change(
    management: &Management,
    caller: &Caller,
    kind: PolicyKind,
    (vhost, name): &(String, String),
) -> Result<bool, Trouble> {
    management.check_vhost(caller, vhost)?;
    if kind == PolicyKind::Operator || !caller.makes_policies(management, vhost.as_bytes()) {
        caller.check_administers()?;
    }
    Ok(management.node.catalog().policies(vhost.as_bytes()).any(|(of, known, _)| of == kind && known == name))
}
