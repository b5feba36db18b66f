//! `/v1/rights`, `/v1/vhosts`: what users may do, and where. What changes them wants JSON, as in `users.rs`.

use std::{future::Future, pin::Pin, sync::Arc};

use axum::{
    body::Bytes,
    extract::{Path, State, rejection::PathRejection},
    http::HeaderMap,
    response::{IntoResponse, Response},
};

use super::{
    definitions::Definitions,
    failure::Failure,
    grant_documents::{AllRightsDocument, QuotaDocument, QuotasDocument, RightsDocument, RightsWish},
    groups::json,
    json::read_object,
    users::{Change, answer, is_json},
};

/// What users may do, and in which vhosts.
pub trait Grants: Send + Sync {
    /// All rights.
    fn rights(&self) -> Vec<RightsDocument>;

    /// Changes what is given, and leaves the rest.
    fn change(&self, user: String, vhost: String, wanted: RightsWish) -> Change<'_>;

    /// Takes all rights in a vhost.
    fn clear(&self, user: String, vhost: String) -> Change<'_>;

    /// Everything that was declared.
    fn definitions(&self) -> Definitions;

    /// Declares what is not there yet, and gives users the passwords and rights that are named. Returns what could not be, and why.
    fn define(&self, wanted: Definitions) -> Pin<Box<dyn Future<Output = Vec<String>> + Send + '_>>;

    /// All quotas.
    fn quotas(&self) -> Vec<QuotaDocument>;

    /// Says how much a user, or all in a vhost, may have.
    fn set_quota(&self, wanted: QuotaDocument) -> Change<'_>;

    /// The names of all vhosts.
    fn vhosts(&self) -> Vec<String>;

    /// Makes a vhost.
    fn add_vhost(&self, name: String) -> Change<'_>;

    /// Removes a vhost, with its queues and messages.
    fn remove_vhost(&self, name: String) -> Change<'_>;
}

type UserAndVhost = Result<Path<(String, String)>, PathRejection>;
type Name = Result<Path<String>, PathRejection>;

pub(super) async fn list(State(grants): State<Arc<dyn Grants>>) -> Response {
    json(&AllRightsDocument { rights: grants.rights() })
}

/// `PUT /v1/rights/{user}/{vhost}`
pub(super) async fn change(
    State(grants): State<Arc<dyn Grants>>,
    path: UserAndVhost,
    head: HeaderMap,
    body: Bytes,
) -> Response {
    let Ok(Path((user, vhost))) = path else { return not_text() };
    if !is_json(&head) {
        return Failure::bad_request("the body must be application/json").into_response();
    }
    match read_object(&body) {
        Ok(wanted) => answer(grants.change(user, vhost, wanted).await),
        Err(error) => Failure::bad_request(format!("the body says no rights: {error}")).into_response(),
    }
}

/// `DELETE /v1/rights/{user}/{vhost}`
pub(super) async fn clear(State(grants): State<Arc<dyn Grants>>, path: UserAndVhost) -> Response {
    match path {
        Ok(Path((user, vhost))) => answer(grants.clear(user, vhost).await),
        Err(_) => not_text(),
    }
}

pub(super) async fn export(State(grants): State<Arc<dyn Grants>>) -> Response {
    json(&grants.definitions())
}

/// `POST /v1/definitions`
pub(super) async fn import(State(grants): State<Arc<dyn Grants>>, head: HeaderMap, body: Bytes) -> Response {
    if !is_json(&head) {
        return Failure::bad_request("the body must be application/json").into_response();
    }
    match read_object(&body) {
        Ok(wanted) => json(&serde_json::json!({ "left_out": grants.define(wanted).await })),
        Err(error) => Failure::bad_request(format!("these are no definitions: {error}")).into_response(),
    }
}

pub(super) async fn quotas(State(grants): State<Arc<dyn Grants>>) -> Response {
    json(&QuotasDocument { quotas: grants.quotas() })
}

/// `PUT /v1/quotas`
pub(super) async fn set_quota(State(grants): State<Arc<dyn Grants>>, head: HeaderMap, body: Bytes) -> Response {
    if !is_json(&head) {
        return Failure::bad_request("the body must be application/json").into_response();
    }
    match read_object(&body) {
        Ok(wanted) => answer(grants.set_quota(wanted).await),
        Err(error) => Failure::bad_request(format!("the body is no quota: {error}")).into_response(),
    }
}

pub(super) async fn vhosts(State(grants): State<Arc<dyn Grants>>) -> Response {
    json(&serde_json::json!({ "vhosts": grants.vhosts() }))
}

/// `PUT /v1/vhosts/{name}`
pub(super) async fn add_vhost(State(grants): State<Arc<dyn Grants>>, name: Name, head: HeaderMap) -> Response {
    match name {
        Ok(_) if !is_json(&head) => Failure::bad_request("the body must be application/json").into_response(),
        Ok(Path(name)) => answer(grants.add_vhost(name).await),
        Err(_) => not_text(),
    }
}

/// `DELETE /v1/vhosts/{name}`
pub(super) async fn remove_vhost(State(grants): State<Arc<dyn Grants>>, name: Name) -> Response {
    match name {
        Ok(Path(name)) => answer(grants.remove_vhost(name).await),
        Err(_) => not_text(),
    }
}

fn not_text() -> Response {
    Failure::bad_request("names must be UTF-8").into_response()
}
