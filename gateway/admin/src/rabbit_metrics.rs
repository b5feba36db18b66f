//! The metrics that dashboards for RabbitMQ ask for. Each node tells what it leads, so that sums over the nodes are right.

use braid_broker::GroupListing;
use braid_service::Node;

use crate::inspect::Sample;
use crate::page::{Page, escaped_label};
use crate::vitals::{RABBITMQ_VERSION, Vitals, cluster_name, node_name};

const HELP: &str = "As RabbitMQ's metric of this name.";

/// Counters, each with the name that the management API has for it.
const COUNTERS: [(&str, &str); 21] = [
    ("global_messages_received", "publish"),
    ("global_messages_received_confirm", "publish_confirm"),
    ("global_messages_routed", "route"),
    ("global_messages_confirmed", "confirm"),
    ("global_messages_delivered", "deliver_get"),
    ("global_messages_delivered_consume_manual_ack", "deliver"),
    ("global_messages_delivered_consume_auto_ack", "deliver_no_ack"),
    ("global_messages_delivered_get_manual_ack", "get"),
    ("global_messages_delivered_get_auto_ack", "get_no_ack"),
    ("global_messages_get_empty", "get_empty"),
    ("global_messages_redelivered", "redeliver"),
    ("global_messages_acknowledged", "ack"),
    ("global_messages_unroutable_returned", "return_unroutable"),
    ("global_messages_unroutable_dropped", "drop_unroutable"),
    ("connections_opened", "connection_created"),
    ("connections_closed", "connection_closed"),
    ("channels_opened", "channel_created"),
    ("channels_closed", "channel_closed"),
    ("queues_declared", "queue_declared"),
    ("queues_created", "queue_created"),
    ("queues_deleted", "queue_deleted"),
];

/// Name, kind and value of a metric of each queue.
type OfQueue = (&'static str, &'static str, fn(&GroupListing) -> u64);

const OF_QUEUES: [OfQueue; 9] = [
    ("messages", "gauge", |queue| queue.ready + queue.delayed + queue.unacked),
    ("messages_ready", "gauge", |queue| queue.ready),
    ("messages_unacked", "gauge", |queue| queue.unacked),
    ("messages_ready_bytes", "gauge", |queue| queue.figures.ready_bytes),
    ("consumers", "gauge", |queue| queue.figures.present_members),
    ("messages_published_total", "counter", |queue| queue.figures.total.published),
    ("messages_delivered_total", "counter", |queue| queue.figures.total.delivered),
    ("messages_redelivered_total", "counter", |queue| queue.figures.total.redelivered),
    ("messages_acked_total", "counter", |queue| queue.figures.total.accepted),
];

/// Those of the node as a whole.
pub(crate) fn aggregated(node: &Node, vitals: &Vitals, samples: &[Sample]) -> String {
    let mut page = identity(node, "aggregated");
    let own = |name: &str| samples.iter().find(|sample| sample.0 == name).map_or(0, |sample| sample.3);
    let (ready, unacked, members, has) =
        (own("messages_ready"), own("messages_unacked"), own("members"), &vitals.resources);
    let queues = node.catalog().all_groups().filter(|row| row.leader == vitals.node).count() as u64;
    for (name, value) in [
        ("queues", queues),
        ("connections", vitals.connections),
        ("channels", vitals.channels),
        ("consumers", members),
        ("global_consumers", members),
        ("queue_consumers", members),
        ("queue_messages", ready + unacked),
        ("queue_messages_ready", ready),
        ("queue_messages_unacked", unacked),
        ("process_resident_memory_bytes", has.mem_used),
        ("resident_memory_limit_bytes", has.mem_limit),
        ("disk_space_available_bytes", has.disk_free),
        ("process_open_fds", has.fd_used),
        ("process_max_fds", has.fd_total),
        ("alarms_memory_used_watermark", has.mem_alarm.into()),
        ("alarms_free_disk_space_watermark", has.disk_free_alarm.into()),
        ("erlang_uptime_seconds", has.uptime / 1_000),
    ] {
        page.metric(&format!("rabbitmq_{name}"), "gauge", HELP, value);
    }
    for (name, of_api) in COUNTERS {
        if let Some((total, _)) = vitals.messages.get(of_api).or_else(|| vitals.churn.get(of_api)) {
            page.metric(&format!("rabbitmq_{name}_total"), "counter", HELP, *total);
        }
    }
    page.into_text()
}

/// Those of each group that the node leads. `endpoint` is `per-object` or `detailed`.
pub(crate) fn of_queues(node: &Node, queues: &[GroupListing], endpoint: &str) -> String {
    let mut page = identity(node, endpoint);
    let prefix = if endpoint == "detailed" { "rabbitmq_detailed" } else { "rabbitmq" };
    for (name, kind, value) in OF_QUEUES {
        let name = format!("{prefix}_queue_{name}");
        page.head(&name, kind, HELP);
        for queue in queues.iter().filter(|queue| queue.leader == node.broker().node() && !queue.is_away) {
            page.sample(&labelled(&name, &[("vhost", &queue.vhost), ("queue", &queue.name)]), value(queue));
        }
    }
    page.into_text()
}

/// A page with what dashboards join all other metrics with.
fn identity(node: &Node, endpoint: &str) -> Page {
    let (name, cluster) = (node_name(node.broker().node()), cluster_name(&node.catalog()));
    let who = [("rabbitmq_node", name.as_str()), ("rabbitmq_cluster", &cluster), ("rabbitmq_endpoint", endpoint)];
    let mut page = Page::default();
    for (name, labels) in
        [("rabbitmq_identity_info", &who[..]), ("rabbitmq_build_info", &[("rabbitmq_version", RABBITMQ_VERSION)])]
    {
        page.head(name, "gauge", HELP);
        page.sample(&labelled(name, labels), 1);
    }
    page
}

fn labelled(name: &str, labels: &[(&str, &str)]) -> String {
    let labels: Vec<String> =
        labels.iter().map(|(label, value)| format!("{label}=\"{}\"", escaped_label(value))).collect();
    format!("{name}{{{}}}", labels.join(","))
}
