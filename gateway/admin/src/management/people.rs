//! Users and their permissions. They are an administrator's business.

use axum::{
    Extension, Json,
    extract::{Path, State},
    response::IntoResponse,
};
use base64::{Engine, engine::general_purpose::STANDARD};
use braid_service::Secret;
use braid_types::RefusalKind;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    body::Body,
    caller::Caller,
    scope::Scope,
    trouble::{Answer, Trouble, done},
    view::Management,
};
use crate::{
    definitions::Definitions,
    grant_documents::{RightsWish, TopicsDocument},
    rights::Grants,
    vhost_document::Tags,
};

/// A user as it is to be.
#[derive(Debug, Deserialize)]
pub(super) struct WantedUser {
    password: Option<String>,
    password_hash: Option<String>,
    hashing_algorithm: Option<String>,
    tags: Option<Tags>,
}

/// Users by their names.
#[derive(Debug, Deserialize)]
pub(super) struct Names {
    users: Vec<String>,
}

/// What a user may do.
#[derive(Debug, Deserialize)]
pub(super) struct Permission {
    configure: String,
    write: String,
    read: String,
}

/// The topics of an exchange that a user may use.
#[derive(Debug, Deserialize)]
pub(super) struct TopicPermission {
    exchange: String,
    write: String,
    read: String,
}

pub(super) async fn whoami(Extension(caller): Extension<Caller>) -> Answer {
    Ok(Json(json!({ "name": caller.name, "tags": caller.tags, "is_internal_user": true })).into_response())
}

pub(super) async fn users(State(management): State<Management>, Extension(caller): Extension<Caller>) -> Answer {
    caller.check_administers()?;
    Ok(Json(management.defined("users", |_| true)).into_response())
}

pub(super) async fn user(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> Answer {
    caller.check_administers()?;
    management.one_defined("users", |user| user["name"] == name)
}

pub(super) async fn put_user(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    Body(wanted): Body<WantedUser>,
) -> Answer {
    caller.check_administers()?;
    let is_new = management.node.catalog().user(name.as_bytes()).is_none();
    let tags = wanted.tags.ok_or_else(|| Trouble::bad_request("[{key_missing,tags}]"))?.into_list();
    let users = management.node.users();
    if let Some(hash) = wanted.password_hash.filter(|_| wanted.password.is_none()) {
        if STANDARD.decode(&hash).is_err()
            && wanted.hashing_algorithm.as_ref().is_none_or(|name| name.starts_with("rabbit_"))
        {
            return Err(Trouble::bad_request("password_hash is not base64"));
        }
        let algorithm = wanted.hashing_algorithm.unwrap_or_else(|| String::from("rabbit_password_hashing_sha256"));
        let user = json!({ "name": name, "password_hash": hash, "hashing_algorithm": algorithm, "tags": tags });
        let wanted = serde_json::from_value(json!({ "users": [user] }));
        let left_out = management.grantor.define(wanted.unwrap_or_default()).await;
        return if left_out.is_empty() { Ok(done(is_new)) } else { Err(Trouble::bad_request(left_out.join("; "))) };
    }
    // Without a password it comes in by other ways.
    let secret = Secret::password(wanted.password.as_deref().unwrap_or_default());
    if is_new {
        users.add_tagged(name, secret, tags).await?;
    } else {
        users.set_secret(name.clone(), secret).await?;
        users.set_tags(name, tags).await?;
    }
    Ok(done(is_new))
}

pub(super) async fn delete_user(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> Answer {
    caller.check_administers()?;
    management.node.users().remove(name).await?;
    Ok(done(false))
}

pub(super) async fn delete_users(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Body(Names { users }): Body<Names>,
) -> Answer {
    caller.check_administers()?;
    for name in users {
        match management.node.users().remove(name).await {
            // One that is not there is gone already.
            Err(refusal) if refusal.kind != RefusalKind::NotFound => return Err(refusal.into()),
            _ => {}
        }
    }
    Ok(done(false))
}

pub(super) async fn permissions(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
) -> Answer {
    caller.check_administers()?;
    scope.show(management.defined("permissions", |_| true))
}

pub(super) async fn users_without_permissions(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
) -> Answer {
    caller.check_administers()?;
    let permissions = management.defined("permissions", |_| true);
    let has_none = |user: &Value| permissions.iter().all(|one| one["user"] != user["name"]);
    Ok(Json(management.defined("users", has_none)).into_response())
}

pub(super) async fn permission(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
) -> Answer {
    caller.check_administers()?;
    management.one_defined("permissions", |one| one["user"] == name && one["vhost"] == vhost)
}

pub(super) async fn permit(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
    Body(Permission { configure, write, read }): Body<Permission>,
) -> Answer {
    caller.check_administers()?;
    let is_it = |one: &Value| one["user"] == name && one["vhost"] == vhost;
    let is_new = management.defined("permissions", is_it).is_empty();
    let (configure, write, read) = (Some(configure), Some(write), Some(read));
    management.grantor.change(name, vhost, RightsWish { configure, write, read, ..RightsWish::default() }).await?;
    Ok(done(is_new))
}

pub(super) async fn forbid(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
) -> Answer {
    caller.check_administers()?;
    management.grantor.clear(name, vhost).await?;
    Ok(done(false))
}

pub(super) async fn topic_permissions(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
) -> Answer {
    caller.check_administers()?;
    let given = management.defined("topic_permissions", |one| scope.has(one));
    if given.is_empty() && scope.user.is_some() && scope.vhost.is_some() {
        return Err(Trouble::not_found());
    }
    Ok(Json(given).into_response())
}

pub(super) async fn permit_topics(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, name)): Path<(String, String)>,
    Body(TopicPermission { exchange, write, read }): Body<TopicPermission>,
) -> Answer {
    caller.check_administers()?;
    let topics = [(exchange, Some(TopicsDocument { write, read }))].into();
    management.grantor.change(name, vhost, RightsWish { topics, ..RightsWish::default() }).await?;
    Ok(done(true))
}

/// Those of the exchange that the path names, or of all.
pub(super) async fn forbid_topics(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(mut scope): Path<Scope>,
) -> Answer {
    caller.check_administers()?;
    let exchange = scope.name.take();
    let is_meant = |one: &Value| scope.has(one) && exchange.as_ref().is_none_or(|name| one["exchange"] == *name);
    let given = management.defined("topic_permissions", is_meant);
    if given.is_empty() {
        return Err(Trouble::not_found());
    }
    let exchanges = given.iter().filter_map(|one| Some((one["exchange"].as_str()?.to_owned(), None)));
    let wish = RightsWish { topics: exchanges.collect(), ..RightsWish::default() };
    management.grantor.change(scope.user.unwrap_or_default(), scope.vhost.unwrap_or_default(), wish).await?;
    Ok(done(false))
}

impl Management {
    /// A part of the definitions, which have RabbitMQ's fields.
    fn defined(&self, part: &str, is_wanted: impl Fn(&Value) -> bool) -> Vec<Value> {
        let definitions = json!(Definitions::of_users(&self.node.catalog()));
        let all = definitions[part].as_array().cloned().unwrap_or_default();
        all.into_iter().filter(is_wanted).collect()
    }

    fn one_defined(&self, part: &str, is_it: impl Fn(&Value) -> bool) -> Answer {
        self.defined(part, is_it).pop().map(|one| Json(one).into_response()).ok_or_else(Trouble::not_found)
    }
}
