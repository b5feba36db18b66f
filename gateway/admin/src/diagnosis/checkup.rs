//! What one node tells of itself for a diagnosis.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use braid_service::{Node, SeenKey, show};
use braid_types::{Filter, FilterLevel, Protocol};
use serde::{Deserialize, Serialize};

use crate::limits::{COMPARED_FILTER_BYTES_MAX, COMPARED_FILTERS_MAX, HEALTH_ANSWER_MS};
use crate::{explanation::text, inspect::Inspect, inspection::Inspection, vitals::Vitals};

/// A node as it is now.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Checkup {
    pub(crate) vitals: Vitals,
    pub(crate) at_ms: u64,
    pub(crate) disk_bytes: u64,
    /// Memory that messages take.
    pub(crate) held_bytes: u64,
    /// What only a restart mends.
    pub(crate) failures: Vec<String>,
    /// What else `/healthz` says.
    pub(crate) troubles: Vec<String>,
    /// The most entries that other nodes are behind, in the partitions that this one leads.
    pub(crate) lags: BTreeMap<u64, u64>,
    /// Samples of what its clients publish with, newest first, and whether something matched.
    pub(crate) published: Vec<(Key, bool)>,
    /// Some of the filters of its clients that are in no group.
    pub(crate) filters: Vec<Key>,
}

/// The key of a publish or of a binding, or a filter.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Key {
    pub(crate) vhost: String,
    pub(crate) exchange: String,
    pub(crate) text: String,
    /// The name of the protocol in whose notation it is.
    pub(crate) protocol: String,
}

impl Checkup {
    pub(crate) async fn of(node: &Node, inspection: &Inspection) -> Self {
        let seats = tokio::time::timeout(Duration::from_millis(HEALTH_ANSWER_MS), node.cluster().seats());
        let (health, seats) = tokio::join!(inspection.health(), seats);
        let mut lags = BTreeMap::new();
        for (other, lag) in seats.unwrap_or_default().into_iter().flat_map(|seats| seats.lags) {
            let most = lags.entry(other).or_insert(0);
            *most = lag.unwrap_or(0).max(*most);
        }
        let mut seen = node.seen_keys();
        seen.sort_by_key(|seen| std::cmp::Reverse(seen.at));
        let key = |seen: &SeenKey| (Key::new(&seen.vhost, &seen.exchange, &seen.key, seen.origin), seen.is_routed);
        let filters = node.broker().interest.filters(COMPARED_FILTERS_MAX);
        Self {
            vitals: inspection.pulse().vitals(node),
            at_ms: wall_clock_ms(),
            disk_bytes: node.cluster().disk_size_and_free_bytes().unwrap_or_default().0,
            held_bytes: node.broker().memory.held_bytes() as u64,
            failures: health.failures,
            troubles: health.troubles,
            lags,
            published: seen.iter().map(key).collect(),
            filters: filters.iter().filter_map(|(vhost, filter)| Key::of_filter(vhost, filter)).collect(),
        }
    }
}

impl Key {
    pub(crate) fn new(vhost: &[u8], exchange: &[u8], text: &[u8], protocol: Protocol) -> Self {
        let [vhost, exchange, text] = [vhost, exchange, text].map(|name| show(name).into_owned());
        Self { vhost, exchange, text, protocol: protocol.name().to_owned() }
    }

    /// `None`: it is too long to be compared.
    pub(crate) fn of_filter(vhost: &[u8], filter: &Filter) -> Option<Self> {
        let size_bytes =
            filter.levels().iter().map(|level| if let FilterLevel::Literal(word) = level { word.len() + 1 } else { 2 });
        (size_bytes.sum::<usize>() <= COMPARED_FILTER_BYTES_MAX)
            .then(|| Self::new(vhost, b"amq.topic", text(filter).as_bytes(), filter.dialect()))
    }

    pub(crate) fn notation(&self) -> Protocol {
        [Protocol::Mqtt, Protocol::Nats].into_iter().find(|one| one.name() == self.protocol).unwrap_or(Protocol::Amqp)
    }
}

/// The machine's time, which may step; the broker's own never does.
pub(crate) fn wall_clock_ms() -> u64 {
    u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis()).unwrap_or(u64::MAX)
}
