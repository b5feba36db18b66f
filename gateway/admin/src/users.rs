//! `/v1/users`: who may log in. The only pages that change something, so they want JSON: no form of a web page can send it.

use std::{future::Future, pin::Pin, sync::Arc};

use axum::{
    body::Bytes,
    extract::{Path, State, rejection::PathRejection},
    http::{HeaderMap, StatusCode, header::CONTENT_TYPE},
    response::{IntoResponse, Response},
};
use braid_service::{Secret, Stranger};
use braid_types::{Refusal, RefusalKind};
use serde::{Deserialize, Serialize};

use super::{
    failure::Failure,
    grant_documents::RightsWish,
    groups::json,
    json::{object, read_object},
};

/// What comes of a change.
pub type Change<'a> = Pin<Box<dyn Future<Output = Result<(), Refusal>> + Send + 'a>>;

/// Who may log in, and how that is changed.
pub trait Users: Send + Sync {
    /// Their names.
    fn names(&self) -> Vec<String>;

    /// Adds a user; refused if there is one of that name. It may do everything in `/`, unless something else is wanted.
    fn add(&self, name: String, secret: Secret, rights: Option<RightsWish>) -> Change<'_>;

    /// Gives a user another password.
    fn set_secret(&self, name: String, secret: Secret) -> Change<'_>;

    /// Whether somebody with that name and password may change things here, or look at them if it `only_looks`.
    fn may_administer(
        &self,
        name: String,
        password: String,
        stranger: Stranger,
        only_looks: bool,
    ) -> Pin<Box<dyn Future<Output = bool> + Send + '_>>;

    /// Says what a user may do here: `administrator`, `monitoring`.
    fn set_tags(&self, name: String, tags: Vec<String>) -> Change<'_>;

    /// Removes a user.
    fn remove(&self, name: String) -> Change<'_>;
}

/// All users.
#[derive(Debug, Deserialize, Serialize)]
pub struct UsersDocument {
    /// Their names.
    pub users: Vec<String>,
}

/// A password on its way.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PasswordDocument {
    #[serde(default)]
    password: String,
    /// The user shall not come in by a password.
    #[serde(default)]
    no_password: bool,
    /// It may also prove the password without showing it.
    #[serde(default)]
    scram: bool,
    /// Of a new user.
    #[serde(default, deserialize_with = "object")]
    rights: Option<RightsWish>,
}

impl PasswordDocument {
    fn secret(&self) -> Secret {
        if self.scram { Secret::Scram(self.password.clone()) } else { Secret::password(&self.password) }
    }
}

type Name = Result<Path<String>, PathRejection>;

pub(super) async fn list(State(users): State<Arc<dyn Users>>) -> Response {
    json(&UsersDocument { users: users.names() })
}

/// `POST /v1/users/{name}` adds.
pub(super) async fn add(State(users): State<Arc<dyn Users>>, name: Name, head: HeaderMap, body: Bytes) -> Response {
    match request(name, &head, &body) {
        Ok((name, asked)) => answer(users.add(name, asked.secret(), asked.rights).await),
        Err(failure) => failure.into_response(),
    }
}

/// `PUT /v1/users/{name}` changes the password.
pub(super) async fn change(State(users): State<Arc<dyn Users>>, name: Name, head: HeaderMap, body: Bytes) -> Response {
    match request(name, &head, &body) {
        Ok((name, asked)) => answer(users.set_secret(name, asked.secret()).await),
        Err(failure) => failure.into_response(),
    }
}

/// `PUT /v1/users/{name}/tags` says what a user may do here.
pub(super) async fn tag(State(users): State<Arc<dyn Users>>, name: Name, head: HeaderMap, body: Bytes) -> Response {
    match (name, serde_json::from_slice::<Vec<String>>(&body)) {
        _ if !is_json(&head) => Failure::bad_request("the body must be application/json").into_response(),
        (Ok(Path(name)), Ok(tags)) => answer(users.set_tags(name, tags).await),
        _ => Failure::bad_request("the body must be a list of tags, and the name UTF-8").into_response(),
    }
}

/// `DELETE /v1/users/{name}` removes.
pub(super) async fn remove(State(users): State<Arc<dyn Users>>, name: Name) -> Response {
    match name {
        Ok(Path(name)) => answer(users.remove(name).await),
        Err(_) => Failure::bad_request("the name must be UTF-8").into_response(),
    }
}

fn request(name: Name, head: &HeaderMap, body: &[u8]) -> Result<(String, PasswordDocument), Failure> {
    let Ok(Path(name)) = name else { return Err(Failure::bad_request("the name must be UTF-8")) };
    if !is_json(head) {
        return Err(Failure::bad_request("the body must be application/json"));
    }
    match read_object(body) {
        Ok(asked @ PasswordDocument { .. }) if asked.password.is_empty() == asked.no_password => Ok((name, asked)),
        // Its error could quote the password.
        _ => Err(Failure::bad_request("the body must be {\"password\": \"...\"}, and not empty")),
    }
}

/// No form of a web page can send that.
pub(super) fn is_json(head: &HeaderMap) -> bool {
    head.get(CONTENT_TYPE).is_some_and(|kind| kind == "application/json")
}

pub(super) fn answer(result: Result<(), Refusal>) -> Response {
    match result {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(refusal) if refusal.kind == RefusalKind::NotFound => Failure::not_found(refusal.text).into_response(),
        Err(refusal) => Failure::refused(refusal.text).into_response(),
    }
}
