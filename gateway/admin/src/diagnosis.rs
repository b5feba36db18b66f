//! What is wrong, and what to do: for `braidmq doctor`, `braidmq status` and the console's first page.
//!
//! Each node tells of itself in a [`Checkup`]. The checks in this folder are functions of those and of the groups: they ask nobody.

mod checkup;
mod finding;
pub(crate) mod groups;
pub(crate) mod nodes;
pub(crate) mod typos;

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

pub(crate) use self::checkup::{Checkup, Key, wall_clock_ms};
pub use self::finding::{Finding, Severity};
use crate::limits::FINDINGS_PER_CHECK_MAX;
use crate::{document::GroupDocument, vitals::per_s};

/// All checks, those first whose findings cause others.
const CHECKS: [&str; 12] = [
    "disk",
    "memory",
    "health",
    "lag",
    "limits",
    "clock",
    "ports",
    "certificates",
    "acknowledgements",
    "filters",
    "readers",
    "backlog",
];

/// The JSON of `/v1/findings`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Diagnosis {
    /// The worst first.
    pub findings: Vec<Finding>,
    /// What was looked at.
    pub checks: Vec<String>,
    /// The cluster in figures.
    pub summary: Summary,
}

/// The cluster in figures.
#[derive(Debug, Default, Deserialize, Serialize)]
pub struct Summary {
    /// Of the node that tells this.
    pub version: String,
    /// Its clock, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// Where it listens, by protocol.
    pub listeners: Vec<(String, SocketAddr)>,
    /// Nodes of the cluster.
    pub nodes: usize,
    /// Those that have answered.
    pub nodes_answering: usize,
    /// Their clients.
    pub connections: u64,
    /// Groups of all vhosts.
    pub groups: usize,
    /// Messages that wait.
    pub ready: u64,
    /// Messages that members hold.
    pub unacked: u64,
    /// Over the last five seconds.
    pub published_per_s: f64,
    /// Likewise.
    pub delivered_per_s: f64,
}

impl Diagnosis {
    /// Puts findings in order, and counts those that are too many to be read.
    pub(crate) fn new(mut all: Vec<Finding>, summary: Summary) -> Self {
        all.sort_by_key(|finding| (finding.severity, CHECKS.iter().position(|check| *check == finding.check)));
        let mut findings = Vec::new();
        for alike in all.chunk_by(|one, other| (one.severity, &one.check) == (other.severity, &other.check)) {
            findings.extend(alike.iter().take(FINDINGS_PER_CHECK_MAX).cloned());
            if let Some(next) = alike.get(FINDINGS_PER_CHECK_MAX) {
                let what = format!("{} more of this kind", alike.len() - FINDINGS_PER_CHECK_MAX);
                findings.push(Finding::new(
                    next.severity,
                    &next.check,
                    what,
                    "They are named when those above are mended.",
                ));
            }
        }
        Self { findings, checks: CHECKS.map(String::from).into(), summary }
    }
}

impl Summary {
    /// The first of `checkups` is this node's.
    pub(crate) fn of(nodes: usize, checkups: &[Checkup], groups: &[GroupDocument]) -> Self {
        let rate = |name| per_s(checkups.iter().map(|checkup| checkup.vitals.lately(name)).sum());
        Self {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            at_ms: wall_clock_ms(),
            listeners: checkups.first().map(|own| own.vitals.listeners.clone()).unwrap_or_default(),
            nodes,
            nodes_answering: checkups.len(),
            connections: checkups.iter().map(|checkup| checkup.vitals.connections).sum(),
            groups: groups.len(),
            ready: groups.iter().map(|group| group.ready).sum(),
            unacked: groups.iter().map(|group| group.unacked).sum(),
            published_per_s: rate("publish"),
            delivered_per_s: rate("deliver_get"),
        }
    }
}
