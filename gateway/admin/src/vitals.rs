//! What a node tells of itself to RabbitMQ's tools: names, listeners, resources, and how fast its counters grow.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use braid_broker::Counters;
use braid_catalog::Catalog;
use braid_service::{Node, show};
use braid_types::{Act, HeaderValue, Traffic};
use serde::{Deserialize, Serialize};

use crate::process::{open_files, open_files_max, resident_bytes};

/// Whose pages and fields these are: tools look at it to know what they may ask.
pub(crate) const RABBITMQ_VERSION: &str = "4.3.0";

/// The global parameter that names the cluster.
pub(crate) const CLUSTER_NAME: &str = "cluster_name";

/// Counts under RabbitMQ's names: each in all, and in the last stretch of time.
pub(crate) type Counts = BTreeMap<String, (u64, u64)>;

/// A node as it is now.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Vitals {
    pub(crate) node: u64,
    pub(crate) resources: Resources,
    /// By RabbitMQ's name for the protocol.
    pub(crate) listeners: Vec<(String, SocketAddr)>,
    pub(crate) connections: u64,
    pub(crate) connections_max: u64,
    pub(crate) channels: u64,
    pub(crate) messages: Counts,
    pub(crate) churn: Counts,
    /// Of the certificate that clients get, if there is one.
    pub(crate) certificate_ends_at_s: Option<u64>,
}

impl Vitals {
    /// How much one of the counts of messages grew in the last stretch of time.
    pub(crate) fn lately(&self, name: &str) -> u64 {
        self.messages.get(name).map_or(0, |(_, lately)| *lately)
    }
}

/// The fields of `/api/nodes`.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Resources {
    /// In milliseconds.
    pub(crate) uptime: u64,
    pub(crate) mem_used: u64,
    pub(crate) mem_limit: u64,
    pub(crate) mem_alarm: bool,
    pub(crate) disk_free: u64,
    pub(crate) disk_free_alarm: bool,
    pub(crate) fd_used: u64,
    pub(crate) fd_total: u64,
    being_drained: bool,
    processors: usize,
    os_pid: String,
}

/// What has to be remembered to tell a node's vitals.
#[derive(Debug)]
pub(crate) struct Pulse {
    started_at: Instant,
    connections_max: u64,
    listeners: Mutex<Vec<(String, SocketAddr)>>,
    /// Each counter at the last beat, and what it had grown by then.
    beaten: Mutex<Counts>,
    certificate_ends_at_s: Mutex<Option<u64>>,
}

impl Pulse {
    pub(crate) fn new(connections_max: u64) -> Self {
        Self {
            connections_max,
            started_at: Instant::now(),
            listeners: Mutex::default(),
            beaten: Mutex::default(),
            certificate_ends_at_s: Mutex::default(),
        }
    }

    /// The node listens at `address`; `name` is that of the setting.
    pub(crate) fn note_listener(&self, name: &str, address: SocketAddr) {
        let protocol = match name {
            "amqps" => "amqp/ssl",
            "mqtts" => "mqtt/ssl",
            "ws" => "http/web-mqtt",
            "wss" => "https/web-mqtt",
            "peers" => "clustering",
            same => same,
        };
        lock(&self.listeners).push((protocol.to_owned(), address));
    }

    pub(crate) fn note_certificate(&self, ends_at_s: u64) {
        *lock(&self.certificate_ends_at_s) = Some(ends_at_s);
    }

    /// A stretch of time has ended.
    pub(crate) fn beat(&self, counters: &Counters) {
        let mut beaten = lock(&self.beaten);
        for (name, total) in messages(counters).into_iter().chain(churn(counters)) {
            let last = beaten.entry(name.to_owned()).or_default();
            *last = (total, total.saturating_sub(last.0));
        }
    }

    pub(crate) fn vitals(&self, node: &Node) -> Vitals {
        let (memory, counters) = (&node.broker().memory, &node.broker().counters);
        let resources = Resources {
            uptime: u64::try_from(self.started_at.elapsed().as_millis()).unwrap_or(u64::MAX),
            mem_used: resident_bytes().unwrap_or(0),
            mem_limit: memory.limit_bytes() as u64,
            mem_alarm: memory.is_crowded(),
            disk_free: node.cluster().disk_size_and_free_bytes().unwrap_or_default().1,
            disk_free_alarm: memory.is_disk_full(),
            fd_used: open_files().unwrap_or(0),
            fd_total: open_files_max().unwrap_or(0),
            being_drained: node.is_drained(),
            processors: std::thread::available_parallelism().map_or(0, usize::from),
            os_pid: std::process::id().to_string(),
        };
        let beaten = lock(&self.beaten);
        let with_growth =
            |(name, total): (&str, u64)| (name.to_owned(), (total, beaten.get(name).map_or(0, |last| last.1)));
        Vitals {
            node: node.broker().node(),
            resources,
            listeners: lock(&self.listeners).clone(),
            certificate_ends_at_s: *lock(&self.certificate_ends_at_s),
            connections: counters.connections_open.get(),
            connections_max: self.connections_max,
            channels: counters.of(Act::ChannelOpened).saturating_sub(counters.of(Act::ChannelClosed)),
            messages: messages(counters).map(with_growth).into(),
            churn: churn(counters).map(with_growth).into(),
        }
    }
}

/// The rate of what came in the last stretch of time.
pub(crate) fn per_s(lately: u64) -> f64 {
    lately as f64 * 1_000.0 / Traffic::STRETCH_MS as f64
}

/// As RabbitMQ names its nodes: what stands before the `@` is the product, behind it the place.
pub(crate) fn node_name(node: u64) -> String {
    format!("braidmq@node{node}")
}

/// The name that an operator gave the cluster, or that of its first node.
pub(crate) fn cluster_name(catalog: &Catalog) -> String {
    match catalog.globals().find(|(name, _)| *name == CLUSTER_NAME) {
        Some((_, HeaderValue::Text(name))) => show(name).into_owned(),
        _ => node_name(1),
    }
}

fn messages(counters: &Counters) -> [(&'static str, u64); 15] {
    let (unroutable, returned) = (counters.messages_unroutable_total.get(), counters.of(Act::Returned));
    let gets = counters.of(Act::GotManualAck) + counters.of(Act::GotAutoAck);

    [
        ("publish", counters.messages_published_total.get()),
        ("publish_confirm", counters.of(Act::PublishedForConfirm)),
        ("route", counters.messages_enqueued_total.get()),
        ("confirm", counters.of(Act::Confirmed)),
        ("deliver_get", counters.messages_delivered_total.get() + gets),
        ("deliver", counters.of(Act::DeliveredManualAck)),
        ("deliver_no_ack", counters.of(Act::DeliveredAutoAck)),
        ("get", counters.of(Act::GotManualAck)),
        ("get_no_ack", counters.of(Act::GotAutoAck)),
        ("get_empty", counters.of(Act::GotEmpty)),
        ("redeliver", counters.of(Act::Redelivered)),
        ("ack", counters.of(Act::Acknowledged)),
        // Of all three protocols; RabbitMQ has no name for it.
        ("taken", counters.messages_taken_total.get()),
        ("return_unroutable", returned),
        ("drop_unroutable", unroutable.saturating_sub(returned)),
    ]
}

fn churn(counters: &Counters) -> [(&'static str, u64); 7] {
    let opened = counters.connections_opened_total.get();
    [
        ("connection_created", opened),
        ("connection_closed", opened.saturating_sub(counters.connections_open.get())),
        ("channel_created", counters.of(Act::ChannelOpened)),
        ("channel_closed", counters.of(Act::ChannelClosed)),
        ("queue_declared", counters.of(Act::QueueDeclared)),
        ("queue_created", counters.groups_created_total.get()),
        ("queue_deleted", counters.groups_deleted_total.get()),
    ]
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
