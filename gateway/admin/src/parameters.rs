//! Policies, limits and global parameters as RabbitMQ's definitions and pages have them, and the commands that they come to.

use std::collections::BTreeMap;

use braid_catalog::{Catalog, Command, Parameter, Policy, PolicyKind, Quota, QuotaOf};
use braid_service::show;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::json::{from_json, to_json, value_from_json, value_to_json};

/// Limits by RabbitMQ's names; a negative one is none.
pub(crate) type Limits = BTreeMap<String, i64>;

const CONNECTIONS: &str = "max-connections";
const QUEUES: &str = "max-queues";

/// The components that have parameters here.
const OPERATOR_POLICY: &str = "operator_policy";
const VHOST_LIMITS: &str = "vhost-limits";

/// A policy.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct PolicyDocument {
    #[serde(default)]
    pub(crate) vhost: String,
    #[serde(default)]
    pub(crate) name: String,
    pattern: String,
    #[serde(rename = "apply-to")]
    apply_to: Option<String>,
    definition: Map<String, Value>,
    priority: Option<i64>,
}

/// An operator's policy or the limits of a vhost, in the form in which definitions have them.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct ParameterDocument {
    pub(crate) vhost: String,
    pub(crate) component: String,
    pub(crate) name: String,
    /// Null: the parameter is removed.
    pub(crate) value: Value,
}

/// A global parameter.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct GlobalDocument {
    #[serde(default)]
    pub(crate) name: String,
    /// Null: the parameter is removed.
    pub(crate) value: Value,
}

impl PolicyDocument {
    pub(crate) fn all(catalog: &Catalog, vhost: &[u8], wanted: PolicyKind) -> Vec<Self> {
        let of_kind = catalog.policies(vhost).filter(|(kind, ..)| *kind == wanted);
        of_kind
            .map(|(_, name, policy)| Self {
                vhost: show(vhost).into_owned(),
                name: show(name).into_owned(),
                pattern: policy.pattern.clone(),
                apply_to: Some(policy.apply_to.clone()),
                definition: to_json(&policy.definition),
                priority: Some(policy.priority),
            })
            .collect()
    }

    pub(crate) fn command(self, kind: PolicyKind) -> Command {
        let policy = Policy {
            pattern: self.pattern,
            apply_to: self.apply_to.filter(|word| !word.is_empty()).unwrap_or_else(|| String::from("all")),
            priority: self.priority.unwrap_or(0),
            definition: from_json(self.definition),
        };
        set_policy((self.vhost, self.name), kind, Some(policy))
    }
}

impl ParameterDocument {
    pub(crate) fn all(catalog: &Catalog, vhost: &Bytes) -> Vec<Self> {
        let one = |component: &str, name, value| Self {
            vhost: show(vhost).into_owned(),
            component: component.to_owned(),
            name,
            value,
        };
        let limits = limits_of(catalog.quota(&QuotaOf::Vhost(vhost.clone())));
        let mut all =
            Vec::from_iter((!limits.is_empty()).then(|| one(VHOST_LIMITS, String::from("limits"), json!(limits))));
        for policy in PolicyDocument::all(catalog, vhost, PolicyKind::Operator) {
            let PolicyDocument { name, pattern, apply_to, definition, priority, .. } = policy;
            let value =
                json!({ "pattern": pattern, "apply-to": apply_to, "definition": definition, "priority": priority });
            all.push(one(OPERATOR_POLICY, name, value));
        }
        all
    }

    pub(crate) fn command(self, catalog: &Catalog) -> Result<Command, String> {
        let Self { vhost, component, name, value } = self;
        let which = format!("parameter {name} of {component} in {vhost}");
        let unreadable = |error| format!("{which}: {error}");
        match component.as_str() {
            OPERATOR_POLICY => Ok(match serde_json::from_value(value).map_err(unreadable)? {
                Some(policy) => PolicyDocument { vhost, name, ..policy }.command(PolicyKind::Operator),
                None => set_policy((vhost, name), PolicyKind::Operator, None),
            }),
            VHOST_LIMITS => {
                let mut limits = Limits::from([CONNECTIONS, QUEUES].map(|name| (name.to_owned(), -1)));
                limits.extend(serde_json::from_value::<Option<Limits>>(value).map_err(unreadable)?.unwrap_or_default());
                set_limits(catalog, QuotaOf::Vhost(vhost.into()), &limits)
            }
            _ => Err(format!("{which}: there is no such component here")),
        }
    }
}

impl GlobalDocument {
    pub(crate) fn all(catalog: &Catalog) -> Vec<Self> {
        catalog
            .globals()
            .map(|(name, value)| Self { name: show(name).into_owned(), value: value_to_json(value) })
            .collect()
    }

    pub(crate) fn command(self) -> Command {
        let value = (!self.value.is_null()).then(|| value_from_json(self.value));
        Command::SetParameter(Box::new(Parameter::Global { name: self.name.into(), value }))
    }
}

/// The command that sets a policy, or removes it.
pub(crate) fn set_policy((vhost, name): (String, String), kind: PolicyKind, policy: Option<Policy>) -> Command {
    Command::SetParameter(Box::new(Parameter::Policy { vhost: vhost.into(), kind, name: name.into(), policy }))
}

/// The part of a quota that RabbitMQ has names for.
pub(crate) fn limits_of(quota: Quota) -> Limits {
    let set = [(CONNECTIONS, quota.connections), (QUEUES, quota.groups)].into_iter().filter(|(_, most)| *most > 0);
    set.map(|(name, most)| (name.to_owned(), most.into())).collect()
}

/// The command that changes these limits, and leaves the rest of the quota.
pub(crate) fn set_limits(catalog: &Catalog, of: QuotaOf, limits: &Limits) -> Result<Command, String> {
    let mut quota = catalog.quota(&of);
    let (QuotaOf::User(whose) | QuotaOf::Vhost(whose)) = &of;
    for (name, most) in limits {
        let limit = match (name.as_str(), &of) {
            _ if *most == 0 => return Err(format!("limits of {}: {name} cannot be 0 here", show(whose))),
            (CONNECTIONS, _) => &mut quota.connections,
            (QUEUES, QuotaOf::Vhost(_)) => &mut quota.groups,
            _ if *most < 0 => continue,
            _ => return Err(format!("limits of {}: {name} is not known here", show(whose))),
        };
        *limit = u32::try_from(*most).unwrap_or(0);
    }
    Ok(Command::SetQuota { of, quota })
}
