//! Publishes a message, and takes some from a queue: for trying things out.

use axum::{
    Extension, Json,
    extract::{Path, State},
    response::IntoResponse,
};
use base64::{Engine, engine::general_purpose::STANDARD};
use braid_amqp::{field_table, properties};
use braid_service::show;
use braid_types::{Delivery, Message, Outcome, Properties, Protocol, ReplyAddress, Timestamp};
use bytes::{Bytes, BytesMut};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{
    agent::Agent,
    body::{Body, number},
    caller::Caller,
    exchanges::DEFAULT,
    trouble::{Answer, Trouble},
    view::Management,
};
use crate::{
    json::{from_json, object, to_json},
    limits::MESSAGES_AT_ONCE_MAX,
};

/// A message to be published.
#[derive(Debug, Deserialize)]
pub(super) struct Wanted {
    #[serde(default, deserialize_with = "object")]
    properties: Given,
    routing_key: String,
    payload: String,
    #[serde(default)]
    payload_encoding: String,
}

/// Its properties, under RabbitMQ's names. An empty list, as PHP writes an empty object, has none.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Given {
    content_type: Option<String>,
    content_encoding: Option<String>,
    headers: Map<String, Value>,
    delivery_mode: Option<u8>,
    priority: Option<u8>,
    correlation_id: Option<String>,
    reply_to: Option<String>,
    expiration: Option<String>,
    message_id: Option<String>,
    timestamp: Option<u64>,
    #[serde(rename = "type")]
    kind: Option<String>,
    user_id: Option<String>,
    app_id: Option<String>,
}

/// Which messages are to be taken, and what becomes of them.
#[derive(Debug, Deserialize)]
pub(super) struct Taking {
    #[serde(deserialize_with = "number")]
    count: usize,
    ackmode: String,
    #[serde(default)]
    encoding: String,
    truncate: Option<usize>,
}

pub(super) async fn publish(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, exchange)): Path<(String, String)>,
    Body(wanted): Body<Wanted>,
) -> Answer {
    let Wanted { properties, routing_key, payload, payload_encoding } = wanted;
    if let Some(claimed) = properties.user_id.as_ref().filter(|claimed| **claimed != caller.name) {
        let text = format!("user_id property set to '{claimed}' but authenticated user was '{}'", caller.name);
        return Err(Trouble::bad_request(text));
    }
    let body = match payload_encoding.as_str() {
        "base64" => STANDARD.decode(payload).map_err(|error| Trouble::bad_request(format!("payload: {error}")))?,
        "string" | "" => payload.into_bytes(),
        other => return Err(Trouble::bad_request(format!("unsupported payload encoding {other}"))),
    };
    let now = management.node.broker().clock.now();
    let exchange = if exchange == DEFAULT { String::new() } else { exchange };
    let (header, expires_at) = properties.block(now)?;
    let message = Message {
        exchange: exchange.into(),
        key: routing_key.into(),
        header,
        body: body.into(),
        priority: properties.priority.unwrap_or_default(),
        expires_at,
        received_at: now,
        ..Message::empty(Protocol::Amqp)
    };
    let routed = Agent::send(&management.node, &caller, vhost, move |agent| Box::pin(agent.publish(message))).await?;
    Ok(Json(json!({ "routed": routed })).into_response())
}

pub(super) async fn get(
    State(management): State<Management>,
    Extension(caller): Extension<Caller>,
    Path((vhost, queue)): Path<(String, String)>,
    Body(taking): Body<Taking>,
) -> Answer {
    management.check_queue(&vhost, &queue)?;
    let outcome = match taking.ackmode.as_str() {
        "ack_requeue_false" => Outcome::Accepted,
        "reject_requeue_false" => Outcome::Rejected,
        // Looking at a message is no failed try: a delivery limit would drop it.
        "ack_requeue_true" => Outcome::Released,
        "reject_requeue_true" => Outcome::Modified,
        other => return Err(Trouble::bad_request(format!("unknown ackmode {other}"))),
    };
    let now = management.node.broker().clock.now();
    let messages = Agent::send(&management.node, &caller, vhost, move |agent| {
        Box::pin(async move {
            let (mut messages, mut keys) = (Vec::new(), Vec::new());
            while messages.len() < taking.count.min(MESSAGES_AT_ONCE_MAX)
                && let Some((delivery, remaining)) = agent.get(&queue).await?
            {
                keys.extend(delivery.key);
                messages.push(describe(&delivery, remaining, &taking, now));
            }
            agent.settle(keys, outcome);
            agent.sync().await?;
            Ok(messages)
        })
    });
    Ok(Json(messages.await?).into_response())
}

impl Given {
    /// AMQP's header block, and when the message expires.
    fn block(&self, now: Timestamp) -> Result<(Bytes, Option<Timestamp>), Trouble> {
        let own = |text: &Option<String>| text.clone().map(Bytes::from);
        let lives_ms = self.expiration.as_deref().map(str::parse::<u64>).transpose();
        let lives_ms = lives_ms.map_err(|_| Trouble::bad_request("expiration must be a number of milliseconds"))?;
        let expires_at = lives_ms.map(|lives_ms| now.plus_ms(lives_ms));
        let properties = Properties {
            content_type: own(&self.content_type),
            content_encoding: own(&self.content_encoding),
            correlation: own(&self.correlation_id),
            reply: own(&self.reply_to).map(ReplyAddress::Group),
            message_id: own(&self.message_id),
            timestamp_s: self.timestamp,
            expires_at,
            priority: self.priority,
            kind: own(&self.kind),
            application: own(&self.app_id),
            user: own(&self.user_id),
            headers: from_json(self.headers.clone()),
            is_text: false,
        };
        let mut block = BytesMut::new();
        let encoded = properties::encode(&properties, now, &mut block);
        encoded.map_err(|_| Trouble::bad_request("a header's name is too long"))?;
        let block = match self.delivery_mode {
            Some(mode) => properties::with_delivery_mode(&block, mode).unwrap_or(block),
            None => block,
        };
        Ok((block.freeze(), expires_at))
    }
}

fn describe(delivery: &Delivery, remaining: u64, taking: &Taking, now: Timestamp) -> Value {
    let message = &delivery.message;
    let body = message.body.get(..taking.truncate.unwrap_or(usize::MAX)).unwrap_or(&message.body);
    let text = std::str::from_utf8(body).ok().filter(|_| taking.encoding != "base64");
    let (payload, encoding) = match text {
        Some(text) => (text.to_owned(), "string"),
        None => (STANDARD.encode(body), "base64"),
    };
    json!({
        "payload_bytes": message.body.len(), "redelivered": delivery.redelivered, "exchange": show(&message.exchange),
        "routing_key": show(&message.key), "message_count": remaining, "properties": properties_of(delivery, now),
        "payload": payload, "payload_encoding": encoding,
    })
}

/// The properties as an AMQP consumer would get them.
fn properties_of(delivery: &Delivery, now: Timestamp) -> Map<String, Value> {
    let mut block = BytesMut::from(&delivery.message.header[..]);
    if let Some(neutral) = &delivery.properties {
        block.clear();
        if properties::encode(neutral, now, &mut block).is_err() {
            return Map::new();
        }
    }
    let block = block.freeze();
    let Ok(view) = properties::View::parse(&block) else { return Map::new() };
    let text = |value: Option<&[u8]>| value.map(|value| Value::from(show(value)));
    let headers = view.headers.and_then(|table| field_table::decode(table, &block).ok());
    let all = [
        ("content_type", text(view.content_type)),
        ("content_encoding", text(view.content_encoding)),
        ("headers", headers.map(|headers| Value::Object(to_json(&headers)))),
        ("delivery_mode", view.delivery_mode.map(Value::from)),
        ("priority", view.priority.map(Value::from)),
        ("correlation_id", text(view.correlation_id)),
        ("reply_to", text(view.reply_to)),
        ("expiration", text(view.expiration)),
        ("message_id", text(view.message_id)),
        ("timestamp", view.timestamp_s.map(Value::from)),
        ("type", text(view.kind)),
        ("user_id", text(view.user_id)),
        ("app_id", text(view.app_id)),
    ];
    all.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}
