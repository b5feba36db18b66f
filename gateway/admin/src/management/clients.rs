//! `/api/connections`, `/api/channels` and `/api/consumers`, of all nodes.

use std::collections::BTreeMap;

use axum::{
    Extension, Router,
    extract::{Path, Query, State},
    http::HeaderMap,
    routing::get,
};
use braid_broker::{GroupListing, MemberListing};
use braid_service::Deed;
use braid_types::{ConsumerReport, Refusal, RefusalKind, SubscriptionId};
use serde_json::Value;

use super::{
    caller::Caller,
    client_document::ClientDocument,
    inquiry::Inquiry,
    listing::Wish,
    scope::Scope,
    trouble::{Answer, Trouble, done},
    view::Management,
};

pub(super) fn routes() -> Router<Management> {
    Router::new()
        .route("/connections", get(connections))
        .route("/connections/{name}", get(connections).delete(close))
        .route("/connections/username/{user}", get(connections).delete(close))
        .route("/vhosts/{vhost}/connections", get(connections))
        .route("/channels", get(channels))
        .route("/channels/{name}", get(channel))
        .route("/connections/{name}/channels", get(channels))
        .route("/vhosts/{vhost}/channels", get(channels))
        .route("/consumers", get(consumers))
        .route("/consumers/{vhost}", get(consumers))
}

async fn connections(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
    Query(wish): Query<Wish>,
) -> Answer {
    let all = management.clients(&caller, &scope).await?.into_iter().map(|client| client.connection);
    if scope.name.is_some() { scope.show(all) } else { wish.list(all.collect()) }
}

/// Ends connections, with the reason that the header `X-Reason` gives.
async fn close(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
    head: HeaderMap,
) -> Answer {
    let found = management.clients(&caller, &scope).await?;
    if found.iter().any(|client| client.connection["user"] != caller.name) {
        caller.check_administers()?;
    }
    let reason = head.get("X-Reason").and_then(|reason| reason.to_str().ok()).unwrap_or("Closed via management plugin");
    let inquiry =
        Inquiry::Close { clients: found.iter().map(|client| client.number).collect(), reason: reason.to_owned() };
    if management.ask_all::<u64>(&inquiry).await.is_empty() && scope.name.is_some() {
        return Err(
            Refusal::new(RefusalKind::Unavailable, "the connection has ended, or its node does not answer").into()
        );
    }
    let subject = scope.name.unwrap_or_else(|| format!("all of user {}", scope.user.unwrap_or_default()));
    if !found.is_empty() {
        management.node.chronicle().note(Deed::new("connection.closed", b"", subject.as_bytes())).await;
    }
    Ok(done(false))
}

async fn channels(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
    Query(wish): Query<Wish>,
) -> Answer {
    wish.list(management.clients(&caller, &scope).await?.into_iter().flat_map(|client| client.channels).collect())
}

async fn channel(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(mut scope): Path<Scope>,
    Query(wish): Query<Wish>,
) -> Answer {
    let name = scope.name.take().unwrap_or_default();
    for client in management.clients(&caller, &scope).await? {
        if let Some(mut channel) = client.channels.into_iter().find(|channel| channel["name"] == name) {
            channel["consumer_details"] =
                client.consumers.into_iter().filter(|one| one["channel_details"]["name"] == name).collect();
            return Ok(wish.show(channel));
        }
    }
    Err(Trouble::not_found())
}

async fn consumers(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path(scope): Path<Scope>,
    Query(wish): Query<Wish>,
) -> Answer {
    scope.vhosts(&management, &caller)?;
    let (_, queues): (Vec<_>, Vec<_>) = management.listings(&caller, scope.vhost.as_deref()).await.into_iter().unzip();
    wish.list(management.consumers_of(&queues).await)
}

impl Management {
    /// The clients that a path means, by their numbers: of all users, or the caller's own.
    pub(super) async fn clients(&self, caller: &Caller, scope: &Scope) -> Result<Vec<ClientDocument>, Trouble> {
        scope.vhosts(self, caller)?;
        let mut all: Vec<ClientDocument> = self.ask_all(&Inquiry::Clients(None)).await;
        let sees_all = caller.check_monitors().is_ok();
        all.retain(|client| scope.has(&client.connection) && (sees_all || client.connection["user"] == caller.name));
        all.sort_unstable_by_key(|client| client.number);
        if all.is_empty() && scope.name.is_some() { Err(Trouble::not_found()) } else { Ok(all) }
    }

    /// The members of these groups, as their connections describe them.
    pub(super) async fn consumers_of(&self, queues: &[GroupListing]) -> Vec<Value> {
        let mut members: BTreeMap<u64, BTreeMap<&str, Vec<&MemberListing>>> = BTreeMap::new();
        for queue in queues {
            for member in &queue.members {
                members.entry(member.connection).or_default().entry(&queue.name).or_default().push(member);
            }
        }
        if members.is_empty() {
            return Vec::new();
        }
        let mut found = Vec::new();
        for client in self.ask_all::<ClientDocument>(&Inquiry::Clients(Some(members.keys().copied().collect()))).await {
            for (queue, members) in members.remove(&client.number).unwrap_or_default() {
                // A connection has its consumers of a queue in the order in which the group has them.
                let mut of_amqp = client.consumers.iter().filter(|one| one["queue"]["name"] == queue).cloned();
                for member in members.into_iter().filter(|member| !member.has_ended()) {
                    let consumer = if client.speaks_amqp {
                        of_amqp.next()
                    } else {
                        Some(client.consumer(0, &report(queue, member)))
                    };
                    found.extend(consumer.map(|consumer| with_activity(consumer, member)));
                }
            }
        }
        found
    }
}

/// A member of MQTT or NATS, in the terms of AMQP.
fn report(queue: &str, member: &MemberListing) -> ConsumerReport {
    let window = member.credit_messages.map_or(0, |credit| credit + member.unacked);
    ConsumerReport {
        subscription: SubscriptionId(0),
        tag: member.label.clone().into(),
        group: queue.to_owned().into(),
        no_ack: false,
        exclusive: false,
        prefetch: u16::try_from(window).unwrap_or(u16::MAX),
        arguments: Vec::new(),
    }
}

fn with_activity(mut consumer: Value, member: &MemberListing) -> Value {
    if member.stands_by() {
        consumer["active"] = false.into();
        consumer["activity_status"] = "waiting".into();
    }
    consumer
}
