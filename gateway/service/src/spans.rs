//! The spans of one connection, for OpenTelemetry: from a publish to its confirm, and from a delivery to its outcome.
//!
//! Only a message whose `traceparent` is sampled gets them, as children of that parent. The message itself is never changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use braid_broker::{Broker, Mailbox};
use braid_types::{Delivery, DeliveryKey, Event, HeaderValue, Message, Outcome, PublishResult, Request};
use opentelemetry::global::{self, BoxedSpan};
use opentelemetry::trace::{Span, SpanBuilder, SpanKind, Status, TraceContextExt};
use opentelemetry::{Context, KeyValue};

use crate::conversion;
use crate::groups::Groups;
use crate::limits::OPEN_SPANS_MAX;
use crate::memberships::Memberships;
use crate::names::show;

const PARENT: &[u8] = b"traceparent";
const OUTCOME: &str = "messaging.braidmq.outcome";

/// The open spans of a connection. A span ends when it is dropped: those without an outcome end with the connection.
pub(crate) struct Spans {
    broker: Arc<Broker>,
    groups: Arc<Groups>,
    mailbox: Arc<Mailbox>,
    /// By their tickets.
    publishes: BTreeMap<u64, BoxedSpan>,
    deliveries: BTreeMap<DeliveryKey, BoxedSpan>,
}

impl Spans {
    pub(crate) fn new(broker: &Arc<Broker>, groups: &Arc<Groups>, mailbox: &Arc<Mailbox>) -> Box<Self> {
        let (broker, groups, mailbox) = (Arc::clone(broker), Arc::clone(groups), Arc::clone(mailbox));
        Box::new(Self { broker, groups, mailbox, publishes: BTreeMap::new(), deliveries: BTreeMap::new() })
    }

    /// The client asks for something.
    pub(crate) fn request(&mut self, request: &Request) {
        if let Request::Publish(publish) = request
            && let Some(parent) = parent(&publish.message)
        {
            let span =
                self.begin(("publish", SpanKind::Consumer), &publish.message.exchange, &publish.message, &parent);
            keep(&mut self.publishes, publish.ticket.map(|ticket| ticket.0), span);
        } else if let Request::Settle { key, outcome } = request
            && let Some(span) = self.deliveries.remove(key)
        {
            end(span, outcome, matches!(outcome, Outcome::Accepted | Outcome::Released));
        }
    }

    /// The client is told something.
    pub(crate) fn event(&mut self, event: &Event, members: &Memberships) {
        let (ticket, result) = match event {
            Event::Deliver(delivery) => return self.deliver(delivery, members),
            Event::Got { delivery: Some(delivery), .. } => return self.deliver(delivery, members),
            Event::Published { ticket, result } => (ticket, *result),
            Event::Returned { ticket: Some(ticket), refusal: Some(refusal), .. } => {
                (ticket, PublishResult::Refused(refusal.kind))
            }
            _ => return,
        };
        if let Some(span) = self.publishes.remove(&ticket.0) {
            end(span, &result, !matches!(result, PublishResult::Refused(_)));
        }
    }

    fn deliver(&mut self, delivery: &Delivery, members: &Memberships) {
        let message = &delivery.message;
        let Some(parent) = parent(message) else { return };
        let place = delivery.key.and_then(|key| members.place(key.attachment));
        let group = place.and_then(|place| self.groups.catalog().group_by_id(place.group).map(|row| row.name.clone()));
        let mut span =
            self.begin(("deliver", SpanKind::Producer), group.as_ref().unwrap_or(&message.exchange), message, &parent);
        span.set_attributes([
            KeyValue::new(
                "messaging.braidmq.waited_ms",
                self.broker.clock.now().since_ms(message.received_at).cast_signed(),
            ),
            KeyValue::new("messaging.braidmq.redelivered", delivery.redelivered),
        ]);
        keep(&mut self.deliveries, delivery.key, span);
    }

    fn begin(
        &self,
        (step, kind): (&'static str, SpanKind),
        place: &[u8],
        message: &Message,
        parent: &Context,
    ) -> BoxedSpan {
        let (client, place) = (self.mailbox.info(), show(if place.is_empty() { b"amq.default" } else { place }));
        let attributes = [
            KeyValue::new("messaging.system", "braidmq"),
            KeyValue::new("messaging.operation.name", step),
            KeyValue::new("messaging.destination.name", place.to_string()),
            KeyValue::new("messaging.message.body.size", i64::try_from(message.body.len()).unwrap_or(i64::MAX)),
            KeyValue::new("messaging.braidmq.key", show(&message.key).into_owned()),
            KeyValue::new("messaging.braidmq.node", self.broker.node().cast_signed()),
            KeyValue::new("network.protocol.name", client.protocol.name()),
            KeyValue::new("network.peer.address", client.peer.clone()),
        ];
        let span = SpanBuilder::from_name(format!("{step} {place}")).with_kind(kind).with_attributes(attributes);
        span.start_with_context(&global::tracer("braidmq"), parent)
    }
}

/// The trace that a message belongs to, if that is sampled. Clients of NATS write the header's name with a capital.
fn parent(message: &Message) -> Option<Context> {
    message.header.windows(PARENT.len()).find(|bytes| bytes.eq_ignore_ascii_case(PARENT))?;
    let texts = conversion::neutral(message).headers.into_iter().filter_map(|(name, value)| match value {
        HeaderValue::Text(text) | HeaderValue::Binary(text) => {
            Some((show(&name).to_lowercase(), show(&text).into_owned()))
        }
        _ => None,
    });
    let texts: std::collections::HashMap<String, String> = texts.collect();
    let context = global::get_text_map_propagator(|propagator| propagator.extract(&texts));
    let is_sampled = context.span().span_context().is_sampled();
    is_sampled.then_some(context)
}

/// Keeps a span open, if an answer is to come.
fn keep<K: Ord>(open: &mut BTreeMap<K, BoxedSpan>, key: Option<K>, span: BoxedSpan) {
    open.extend(key.zip(Some(span)));
    if open.len() > OPEN_SPANS_MAX {
        open.pop_first();
    }
}

fn end(mut span: BoxedSpan, outcome: &dyn std::fmt::Debug, is_good: bool) {
    let outcome = format!("{outcome:?}").to_lowercase();
    if !is_good {
        span.set_status(Status::error(outcome.clone()));
    }
    span.set_attribute(KeyValue::new(OUTCOME, outcome));
}
