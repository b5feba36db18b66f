//! The policies of a vhost: which of them apply to a group or an exchange, and what comes of that.
//!
//! Precedence: of a limit the lowest value holds, wherever it is said. Of all else the argument of the declare comes first, then
//! the operator's policy, then the other one. Only about the overflow of a quorum group do policies come first, as in RabbitMQ.

use alloc::{collections::BTreeMap, format, string::String};
use core::cmp::Reverse;

use braid_types::{HeaderValue, Headers, Refusal, RefusalKind};
use bytes::Bytes;

use crate::{
    ExchangeRow, GroupKind, GroupOptions, GroupRow, Pattern, Policy, PolicyKind, QueueType, arguments,
    limits::{NAME_BYTES_MAX, POLICIES_PER_VHOST_MAX},
    policy::{LIMITS, Subject, as_arguments},
    refusals,
};

/// The policies that apply to something.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Applied {
    /// The name of the ordinary one.
    pub policy: Option<Bytes>,
    /// The name of the operator's.
    pub operator_policy: Option<Bytes>,
    /// What they say together.
    pub definition: Headers,
}

/// All policies of a vhost, by kind and name.
#[derive(Debug, Default)]
pub(crate) struct Policies(BTreeMap<(PolicyKind, Bytes), (Policy, Pattern)>);

impl Policies {
    /// Adds a policy, replaces it, or removes it.
    pub(crate) fn set(&mut self, kind: PolicyKind, name: Bytes, policy: Option<Policy>) -> Result<(), Refusal> {
        let key = (kind, name);
        let Some(policy) = policy else {
            self.0.remove(&key);
            return Ok(());
        };
        if key.1.len() > NAME_BYTES_MAX {
            return Err(refusals::limit("policy size"));
        }
        if self.0.len() >= POLICIES_PER_VHOST_MAX && !self.0.contains_key(&key) {
            return Err(refusals::limit("policies"));
        }
        arguments::check_size(&policy.definition)?;
        let invalid = |why| Refusal::new(RefusalKind::PreconditionFailed, format!("Validation failed: {why}"));
        policy.check(kind).map_err(invalid)?;
        let pattern = Pattern::new(&policy.pattern)
            .map_err(|error| invalid(format!("pattern should be a regular expression: {error}")))?;
        self.0.insert(key, (policy, pattern));
        Ok(())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (PolicyKind, &Bytes, &Policy)> {
        self.0.iter().map(|((kind, name), (policy, _))| (*kind, name, policy))
    }

    pub(crate) fn of_group(&self, row: &GroupRow) -> Applied {
        match row.kind {
            GroupKind::Declared => self.applied(Subject::Queue(QueueType::of(row.class)), &row.name),
            GroupKind::Shared { .. } => {
                let mut applied = self.applied(Subject::Share, &row.name);
                // A share lives as long as somebody holds it.
                applied.definition.retain(|(key, _)| key != "expires");
                applied
            }
            GroupKind::Postponed { .. } => Applied::default(),
        }
    }

    pub(crate) fn of_exchange(&self, name: &[u8]) -> Applied {
        self.applied(Subject::Exchange, name)
    }

    /// What the arguments and the policies of a group come to, in a cluster of this level.
    pub(crate) fn options(&self, row: &GroupRow, level: u32) -> GroupOptions {
        let (mut own, said) = (row.arguments.clone(), as_arguments(&self.of_group(row).definition));
        if QueueType::of(row.class) == QueueType::Quorum && arguments::find(&said, "x-overflow").is_some() {
            own.retain(|(name, _)| name != "x-overflow");
        }
        let mut options = row.options_by(&merged(own, said));
        // The program of level 1 cannot read this setting in a log, and a node may still go back to that program.
        options.settings.has_classic_rules &= level != 1;
        options
    }

    /// The exchange that gets what this one routes to nobody.
    pub(crate) fn alternate(&self, row: &ExchangeRow) -> Option<Bytes> {
        let all = merged(row.arguments.clone(), self.of_exchange(&row.name).definition);
        let HeaderValue::Text(name) = arguments::find(&all, "alternate-exchange")? else { return None };
        Some(name.clone())
    }

    fn applied(&self, subject: Subject, name: &[u8]) -> Applied {
        let name = String::from_utf8_lossy(name);
        let best = |wanted| {
            let of_kind = self.0.iter().filter(|((kind, _), (policy, _))| *kind == wanted && policy.is_for(subject));
            let matching = of_kind.filter(|(_, (_, pattern))| pattern.is_in(&name).unwrap_or(false));
            // Among equals the first by name.
            let best = matching.min_by_key(|(_, (policy, _))| Reverse(policy.priority));
            best.map(|((_, name), (policy, _))| (Some(name.clone()), policy.definition.clone())).unwrap_or_default()
        };
        let ((policy, ordinary), (operator_policy, of_operator)) =
            (best(PolicyKind::Ordinary), best(PolicyKind::Operator));
        Applied { policy, operator_policy, definition: merged(of_operator, ordinary) }
    }
}

/// `first`, with what only `second` says and with the lower of two limits.
fn merged(mut first: Headers, second: Headers) -> Headers {
    for (key, value) in second {
        let is_limit = LIMITS.iter().any(|limit| limit.as_bytes() == key.strip_prefix(b"x-").unwrap_or(&key));
        match (first.iter_mut().find(|(known, _)| *known == key), value) {
            (None, value) => first.push((key, value)),
            // A negative limit is none: without its sign it is the highest.
            (Some((_, HeaderValue::Integer(known))), HeaderValue::Integer(other)) if is_limit => {
                *known = known.cast_unsigned().min(other.cast_unsigned()).cast_signed();
            }
            (Some(_), _) => {}
        }
    }
    first
}
