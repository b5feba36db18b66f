//! Makes at the target the users, vhosts, policies, exchanges, queues and bindings that it lacks. What it has under the
//! same name stays as it is: a second run undoes no change, and no password changes under a client that uses it.

use std::collections::BTreeMap;

use braid_client::ClientError;
use serde_json::{Value, json};

use crate::limits::DEFINITIONS_AT_ONCE_MAX;
use crate::migration::{Migration, Mode};
use crate::queue::is_of_one_client;

const PATH: &str = "/api/definitions";

/// The kinds of definitions, each behind those that it needs, and the fields that tell one from another.
const KINDS: [(&str, &[&str]); 9] = [
    ("vhosts", &["name"]),
    ("users", &["name"]),
    ("permissions", &["user", "vhost"]),
    ("topic_permissions", &["user", "vhost", "exchange"]),
    ("parameters", &["component", "name", "vhost"]),
    ("policies", &["name", "vhost"]),
    ("exchanges", &["name", "vhost"]),
    ("queues", &["name", "vhost"]),
    ("bindings", &["source", "destination_type", "destination", "routing_key", "arguments", "vhost"]),
];

/// Copies the definitions of one vhost, or of all.
pub(crate) async fn copy(migration: &Migration, vhost: Option<&str>) -> Result<(), ClientError> {
    let mut wanted: Value = migration.source.get(PATH).await?;
    let present: Value = migration.target.get(PATH).await?;
    narrow(&mut wanted, vhost);
    if let Some(vhost) = vhost.filter(|_| list(&wanted, "vhosts").is_empty()) {
        return Err(ClientError::Input(format!("the source has no vhost {vhost}")));
    }
    adapt(migration, &mut wanted, &present);
    for (kind, fields) in KINDS {
        let name =
            |one: &Value| fields.iter().map(|field| format!("{field} {}", one[field])).collect::<Vec<_>>().join(", ");
        let known: BTreeMap<String, &Value> = list(&present, kind).iter().map(|one| (name(one), one)).collect();
        let mut missing = Vec::new();
        for one in list(&wanted, kind) {
            match known.get(&name(one)) {
                None => missing.push(one),
                Some(other) if differs(one, other) => {
                    migration.report().note(format!("{kind}: {} stays as the target has it", name(one)));
                }
                Some(_) => {}
            }
        }
        for some in missing.chunks(DEFINITIONS_AT_ONCE_MAX) {
            if import(migration, kind, some).await?.is_none() {
                continue;
            }
            for one in some {
                if let Some(why) = import(migration, kind, &[one]).await? {
                    migration.report().leave_out(format!("{kind}: {}: {why}", name(one)));
                }
            }
        }
    }
    Ok(())
}

/// Returns why the target refuses, if it does.
async fn import(migration: &Migration, kind: &'static str, some: &[&Value]) -> Result<Option<String>, ClientError> {
    if migration.mode != Mode::DryRun {
        match migration.target.send("POST", PATH, &json!({ kind: some }).to_string()).await {
            Err(ClientError::Refused { reason, .. }) => {
                return Ok(Some(reason.replace("all was taken over but for: ", "")));
            }
            other => drop(other?),
        }
    }
    *migration.report().definitions.entry(kind).or_default() += some.len();
    Ok(None)
}

/// Takes out what is of other vhosts, and what belongs to one client or to the broker.
fn narrow(all: &mut Value, vhost: Option<&str>) {
    let is_own = |name: &Value| name.as_str().is_some_and(is_of_one_client);
    let passing: Vec<Value> =
        list(all, "queues").iter().filter(|queue| queue["auto_delete"] == true).cloned().collect();
    retain(all, "queues", |queue| queue["auto_delete"] != true && !is_own(&queue["name"]));
    let is_built_in = |name: &Value| name.as_str().is_some_and(|name| name.starts_with("amq."));
    retain(all, "exchanges", |exchange| !is_own(&exchange["name"]) && !is_built_in(&exchange["name"]));
    retain(all, "bindings", |one| {
        let leads_to = |queue: &Value| {
            queue["name"] == one["destination"] && queue["vhost"] == one["vhost"] && one["destination_type"] == "queue"
        };
        !is_own(&one["source"]) && !is_own(&one["destination"]) && !passing.iter().any(leads_to)
    });
    let Some(vhost) = vhost else { return };
    KINDS.into_iter().for_each(|(kind, _)| retain(all, kind, |one| one.get("vhost").is_none_or(|of| of == vhost)));
    retain(all, "vhosts", |one| one["name"] == vhost);
    let users: Vec<Value> = list(all, "permissions").iter().map(|one| one["user"].clone()).collect();
    retain(all, "users", |user| users.contains(&user["name"]));
}

/// Changes what the target would not take as it is.
fn adapt(migration: &Migration, wanted: &mut Value, present: &Value) {
    let mut report = migration.report();
    let is_new = |kind, one: &Value| list(present, kind).iter().all(|known| known["name"] != one["name"]);
    // Everybody knows its password: whoever has removed it does not want it back.
    if is_new("users", &json!({ "name": "guest" })) {
        retain(wanted, "users", |user| user["name"] != "guest");
        ["permissions", "topic_permissions"]
            .into_iter()
            .for_each(|kind| retain(wanted, kind, |one| one["user"] != "guest"));
    }
    retain(wanted, "policies", |policy| {
        let name = policy["name"].clone();
        let Some(keys) = policy.get_mut("definition").and_then(Value::as_object_mut) else { return true };
        if keys.contains_key("ha-mode") {
            report.note(format!(
                "policy {name}: no mirroring; in a cluster a durable queue is replicated unless its type is classic"
            ));
        }
        keys.retain(|key, _| !key.starts_with("ha-") && key != "queue-master-locator");
        if keys.is_empty() {
            // It still keeps policies of a lower priority from its queues; this key changes nothing.
            keys.insert("queue-leader-locator".to_owned(), "client-local".into());
        }
        true
    });
    retain(wanted, "users", |user| {
        if user["hashing_algorithm"] == "argon2id" && present["product_name"] != "BraidMQ" && is_new("users", user) {
            report.leave_out(format!(
                "the password of user {}: RabbitMQ cannot read its hash; set one there",
                user["name"]
            ));
            (user["password_hash"], user["hashing_algorithm"]) = ("".into(), "rabbit_password_hashing_sha256".into());
        }
        true
    });
    // Whoever makes a vhost may use it, as with either broker's API.
    let (user, given) = (migration.target.user(), list(wanted, "permissions"));
    let lacks = |vhost: &&Value| {
        is_new("vhosts", vhost) && !given.iter().any(|one| one["user"] == user && one["vhost"] == vhost["name"])
    };
    let all =
        |vhost: &Value| json!({ "user": user, "vhost": vhost["name"], "configure": ".*", "write": ".*", "read": ".*" });
    let more: Vec<Value> = list(wanted, "vhosts").iter().filter(lacks).map(all).collect();
    if let Some(given) = wanted.get_mut("permissions").and_then(Value::as_array_mut) {
        given.extend(more);
    }
}

/// Whether two of the same name mean something else. The brokers name the type of a queue or leave it out, as they
/// like.
fn differs(one: &Value, other: &Value) -> bool {
    let arguments = |of: &Value| {
        let mut arguments = of["arguments"].as_object().cloned().unwrap_or_default();
        arguments.remove("x-queue-type");
        arguments
    };
    let fields = ["password_hash", "configure", "write", "read", "pattern", "definition", "durable"];
    arguments(one) != arguments(other)
        || (one["name"] != "guest" && fields.iter().any(|field| one[field] != other[field]))
}

fn list<'a>(all: &'a Value, kind: &str) -> &'a [Value] {
    all[kind].as_array().map_or(&[], Vec::as_slice)
}

fn retain(all: &mut Value, kind: &str, stays: impl FnMut(&mut Value) -> bool) {
    if let Some(list) = all.get_mut(kind).and_then(Value::as_array_mut) {
        list.retain_mut(stays);
    }
}
