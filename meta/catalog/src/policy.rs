//! A policy: arguments for all groups and exchanges whose names match a pattern. Here is what one may say, and whom it is for.

use alloc::{format, string::String};

use braid_types::{HeaderValue, Headers};

use crate::{QueueType, arguments, refusals};

/// Whose word a policy is. Of each kind at most one applies to a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PolicyKind {
    /// Of those who work in the vhost.
    Ordinary,
    /// Of whoever runs the broker: limits that nobody can raise.
    Operator,
}

/// A policy, in RabbitMQ's terms.
#[derive(Clone, Debug, PartialEq)]
pub struct Policy {
    /// A regular expression that is looked for in names.
    pub pattern: String,
    /// `all`, `exchanges`, `queues`, `classic_queues`, `quorum_queues` or `streams`.
    pub apply_to: String,
    /// Of those that match, the highest applies.
    pub priority: i64,
    /// Arguments, without their `x-`.
    pub definition: Headers,
}

/// What a policy may be for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    Exchange,
    Queue(QueueType),
    Share,
}

/// Limits: where several say one, the lowest holds.
pub(crate) const LIMITS: [&str; 5] = ["expires", "message-ttl", "max-length", "max-length-bytes", "delivery-limit"];

/// What an operator's policy may say beside the limits.
const OF_OPERATORS: [&str; 4] = ["overflow", "queue-version", "max-in-memory-length", "max-in-memory-bytes"];

/// What other policies may say beside all that.
const OF_OTHERS: [&str; 13] = [
    "alternate-exchange",
    "dead-letter-exchange",
    "dead-letter-routing-key",
    "dead-letter-strategy",
    "consumer-timeout",
    "delayed-retry-type",
    "delayed-retry-min",
    "delayed-retry-max",
    "dispatch-strategy",
    "deduplication-window",
    "queue-leader-locator",
    "queue-master-locator",
    "queue-mode",
];

/// A policy that says one of these is not for classic queues, with all else that it says, as in RabbitMQ.
const NOT_FOR_CLASSIC: [&str; 4] =
    ["delivery-limit", "dead-letter-strategy", "max-in-memory-length", "max-in-memory-bytes"];

/// The same for quorum queues.
const NOT_FOR_QUORUM: [&str; 2] = ["queue-mode", "queue-master-locator"];

impl Policy {
    /// Says what is wrong with it, apart from its pattern.
    pub(crate) fn check(&self, kind: PolicyKind) -> Result<(), String> {
        let subjects = ["all", "exchanges", "queues", "classic_queues", "quorum_queues", "streams"];
        if !subjects.contains(&self.apply_to.as_str()) {
            return Err(format!(
                "apply-to '{}' unrecognised; should be one of: {}",
                self.apply_to,
                subjects.join(", ")
            ));
        }
        if self.definition.is_empty() {
            return Err(String::from("no policy provided"));
        }
        let others = OF_OTHERS.iter().filter(|_| kind == PolicyKind::Ordinary);
        let known = LIMITS.iter().chain(&OF_OPERATORS).chain(others);
        let as_arguments = as_arguments(&self.definition);
        for (key, value) in &self.definition {
            let key = refusals::text(key);
            if !known.clone().any(|known| *known == key) {
                return Err(format!("{key} is not among the recognised policy settings"));
            }
            // The exchange for a key may stand in the arguments of the queue.
            let why = if matches!(value, HeaderValue::Text(text) if text.len() > u8::MAX.into()) {
                Some(String::from("it is longer than a name of AMQP"))
            } else if key == "alternate-exchange" || key == "dead-letter-routing-key" {
                (!matches!(value, HeaderValue::Text(_))).then(|| String::from("a text is expected"))
            } else {
                arguments::fault_of(&format!("x-{key}"), value, &as_arguments)
            };
            if let Some(why) = why {
                return Err(format!("{key} is not valid: {why}"));
            }
        }
        Ok(())
    }

    /// Whether it is for such a thing, if the name matches.
    pub(crate) fn is_for(&self, subject: Subject) -> bool {
        let (words, foreign): (&[&str], &[&str]) = match subject {
            Subject::Exchange => (&["all", "exchanges"], &[]),
            Subject::Queue(QueueType::Classic) => (&["all", "queues", "classic_queues"], &NOT_FOR_CLASSIC),
            Subject::Queue(QueueType::Quorum) => (&["all", "queues", "quorum_queues"], &NOT_FOR_QUORUM),
            Subject::Share => (&["all", "queues"], &[]),
        };
        words.contains(&self.apply_to.as_str())
            && foreign.iter().all(|key| arguments::find(&self.definition, key).is_none())
    }
}

/// A definition with the names that a declare would give.
pub(crate) fn as_arguments(definition: &Headers) -> Headers {
    definition.iter().map(|(key, value)| ([b"x-", &key[..]].concat().into(), value.clone())).collect()
}
