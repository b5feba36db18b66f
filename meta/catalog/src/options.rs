//! What a group's arguments mean, with those that policies add: parsed when it is declared, and when a policy changes.

use braid_types::{GroupSettings, HeaderValue, Headers, Overflow, RetryAfter, RetryDelay, Strategy};
use bytes::Bytes;

use crate::{
    StorageClass,
    arguments::find,
    limits::{
        DELAYED_RETRY_LONGEST_DEFAULT_MS, DELAYED_RETRY_SHORTEST_DEFAULT_MS, QUORUM_DELIVERY_LIMIT, VOTERS_DEFAULT,
        VOTERS_MAX,
    },
};

/// The arguments for which classic queues have rules of their own.
const OF_CLASSIC_RULES: [&str; 3] = ["x-max-length", "x-max-length-bytes", "x-single-active-consumer"];

/// How surely a message is dead-lettered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DeadLetterStrategy {
    /// It may be lost on the way.
    #[default]
    AtMostOnce,
    /// It leaves the group when its target has confirmed.
    AtLeastOnce,
}

/// Where the dead letters of a group go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetterTarget {
    /// The exchange (`x-dead-letter-exchange`); the empty name is the default exchange.
    pub exchange: Bytes,
    /// With which key (`x-dead-letter-routing-key`); absent: the message's own.
    pub routing_key: Option<Bytes>,
    /// How surely (`x-dead-letter-strategy`): at least once only on a group that refuses publishes when it is full, as in
    /// RabbitMQ, for otherwise nothing bounds what waits.
    pub strategy: DeadLetterStrategy,
}

/// What a group's arguments come to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupOptions {
    /// What its partition is told.
    pub settings: GroupSettings,
    /// Where its dead letters go; `None`: nowhere.
    pub dead_letters: Option<DeadLetterTarget>,
    /// Replicas at birth (`x-quorum-initial-group-size`).
    pub initial_group_size: Option<u32>,
}

impl GroupOptions {
    /// Reads arguments that were checked. A value that does not fit its meaning counts as absent.
    pub(crate) fn from_arguments(arguments: &Headers, class: StorageClass) -> Self {
        let number = |name: &str| integer(arguments, name).and_then(|value| u64::try_from(value).ok());
        let delivery_limit = match integer(arguments, "x-delivery-limit") {
            Some(limit) => u32::try_from(limit).ok(),
            // 20 by default on AMQP-declared quorum groups.
            None if class == StorageClass::Quorum => Some(QUORUM_DELIVERY_LIMIT),
            None => None,
        };
        let overflow = match text(arguments, "x-overflow").as_deref() {
            Some(b"reject-publish") => Overflow::RejectPublish,
            Some(b"reject-publish-dlx") => Overflow::RejectPublishDeadLetter,
            _ => Overflow::DropHead,
        };
        let dead_letters = dead_letters(arguments, overflow);
        let settings = GroupSettings {
            delivery_limit,
            strategy: strategy(arguments),
            priority_max: priority_max(arguments, class),
            single_active: find(arguments, "x-single-active-consumer") == Some(&HeaderValue::Boolean(true)),
            messages_max: number("x-max-length"),
            size_bytes_max: number("x-max-length-bytes"),
            overflow,
            message_ttl_ms: number("x-message-ttl"),
            expires_ms: number("x-expires"),
            retry: retry(arguments),
            member_timeout_ms: number("x-consumer-timeout").map(|timeout_ms| timeout_ms.max(1)),
            token_window_ms: number("x-deduplication-window"),
            keeps_dead_letters: dead_letters.is_some(),
            retry_after: retry_after(arguments),
            postpones: false,
            has_classic_rules: class != StorageClass::Quorum
                && OF_CLASSIC_RULES.iter().any(|name| find(arguments, name).is_some()),
        };
        let initial_group_size =
            integer(arguments, "x-quorum-initial-group-size").and_then(|value| u32::try_from(value).ok());
        Self { settings, dead_letters, initial_group_size }
    }

    /// How many replicas are to decide: an odd number.
    pub(crate) fn voters(&self) -> usize {
        let asked = self.initial_group_size.and_then(|size| usize::try_from(size).ok()).unwrap_or(VOTERS_DEFAULT);
        asked.min(VOTERS_MAX) | 1
    }

    /// Those of a group in which messages wait for their time at an exchange.
    pub(crate) fn of_postponed() -> Self {
        let settings = GroupSettings { postpones: true, keeps_dead_letters: true, ..GroupSettings::default() };
        Self { settings, ..Self::default() }
    }
}

/// Quorum groups have 32 priorities without being asked, others as many as they declare (`x-max-priority`).
fn priority_max(arguments: &Headers, class: StorageClass) -> Option<u8> {
    let declared = integer(arguments, "x-max-priority").and_then(|value| u8::try_from(value).ok());
    (class != StorageClass::Quorum).then(|| declared.unwrap_or(0))
}

fn dead_letters(arguments: &Headers, overflow: Overflow) -> Option<DeadLetterTarget> {
    let strategy = match text(arguments, "x-dead-letter-strategy").as_deref() {
        Some(b"at-least-once") if overflow == Overflow::RejectPublish => DeadLetterStrategy::AtLeastOnce,
        _ => DeadLetterStrategy::AtMostOnce,
    };
    let exchange = text(arguments, "x-dead-letter-exchange")?;
    Some(DeadLetterTarget { exchange, routing_key: text(arguments, "x-dead-letter-routing-key"), strategy })
}

fn strategy(arguments: &Headers) -> Strategy {
    match text(arguments, "x-dispatch-strategy").as_deref() {
        Some(b"least_unacked") => Strategy::LeastUnacked,
        Some(b"random") => Strategy::Random,
        Some(b"local_first") => Strategy::LocalFirst,
        Some(b"key") => Strategy::Key,
        _ => Strategy::RoundRobin,
    }
}

/// How long failed messages wait. A delay without a type is meant: who names one wants it.
fn retry(arguments: &Headers) -> Option<RetryDelay> {
    let number = |name: &str| integer(arguments, name).and_then(|value| u64::try_from(value).ok());
    let (shortest, longest) = (number("x-delayed-retry-min"), number("x-delayed-retry-max"));
    let is_wanted = match text(arguments, "x-delayed-retry-type").as_deref() {
        Some(kind) => kind != b"disabled",
        None => shortest.is_some() || longest.is_some(),
    };
    if !is_wanted {
        return None;
    }
    let delay_ms_max = longest.unwrap_or_else(|| shortest.unwrap_or(0).max(DELAYED_RETRY_LONGEST_DEFAULT_MS));
    let delay_ms_min = shortest.unwrap_or_else(|| delay_ms_max.min(DELAYED_RETRY_SHORTEST_DEFAULT_MS));
    Some(RetryDelay { delay_ms_min, delay_ms_max })
}

pub(crate) fn retry_after(arguments: &Headers) -> RetryAfter {
    match text(arguments, "x-delayed-retry-type").as_deref() {
        Some(b"returned") => RetryAfter::Release,
        Some(b"all") => RetryAfter::Either,
        _ => RetryAfter::Failure,
    }
}

fn integer(arguments: &Headers, name: &str) -> Option<i64> {
    match find(arguments, name) {
        Some(HeaderValue::Integer(value)) => Some(*value),
        _ => None,
    }
}

fn text(arguments: &Headers, name: &str) -> Option<Bytes> {
    match find(arguments, name) {
        Some(HeaderValue::Text(value)) => Some(value.clone()),
        _ => None,
    }
}
