//! One thing that is wrong, and what to do about it.

use serde::{Deserialize, Serialize};

/// How bad it is; the worst is the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// The broker does not do all of its work.
    Failure,
    /// It may be meant so, or will be a failure later.
    Warning,
}

/// One thing that is wrong.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Finding {
    /// How bad it is.
    pub severity: Severity,
    /// Which check found it.
    pub check: String,
    /// What is wrong.
    pub what: String,
    /// What to do.
    pub remedy: String,
    node: Option<u64>,
    group: Option<GroupName>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
struct GroupName {
    vhost: String,
    name: String,
}

impl Finding {
    /// A finding that concerns no node and no group in particular.
    #[must_use]
    pub fn new(severity: Severity, check: &str, what: String, remedy: &str) -> Self {
        Self { severity, check: check.to_owned(), what, remedy: remedy.to_owned(), node: None, group: None }
    }

    pub(super) fn of_node(self, node: u64) -> Self {
        Self { what: format!("node {node}: {}", self.what), node: Some(node), ..self }
    }

    pub(super) fn of_group(self, vhost: &str, name: &str) -> Self {
        let place = if vhost == "/" { String::new() } else { format!(" in vhost {vhost}") };
        let group = Some(GroupName { vhost: vhost.to_owned(), name: name.to_owned() });
        Self { what: format!("group {name}{place}: {}", self.what), group, ..self }
    }
}
