//! A client with its channels and consumers, under RabbitMQ's names.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use braid_broker::{ConnectionReport, Mailbox};
use braid_service::show;
use braid_types::{ChannelReport, ConsumerReport, Protocol};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{json::to_json, vitals::node_name};

/// What the pages show of one client.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct ClientDocument {
    /// The number of its connection, which no other one in the cluster has.
    pub(super) number: u64,
    pub(super) speaks_amqp: bool,
    pub(super) connection: Value,
    pub(super) channels: Vec<Value>,
    /// Oldest first.
    pub(super) consumers: Vec<Value>,
}

impl ClientDocument {
    pub(super) fn of(node: u64, mailbox: &Mailbox, report: &ConnectionReport) -> Self {
        let connection = connection(node, mailbox, report);
        let mut client = Self {
            number: mailbox.connection().0,
            speaks_amqp: mailbox.info().protocol == Protocol::Amqp,
            connection,
            channels: Vec::new(),
            consumers: Vec::new(),
        };
        let mut consumers = BTreeMap::new();
        for channel in &report.endpoint.channels {
            client.channels.push(client.channel(channel));
            consumers
                .extend(channel.consumers.iter().map(|one| (one.subscription, client.consumer(channel.number, one))));
        }
        Self { consumers: consumers.into_values().collect(), ..client }
    }

    /// A consumer on one of its channels; 0 stands for the channel that MQTT and NATS do not have.
    pub(super) fn consumer(&self, channel: u16, consumer: &ConsumerReport) -> Value {
        let of = &self.connection;
        json!({
            "consumer_tag": show(&consumer.tag), "queue": { "name": show(&consumer.group), "vhost": of["vhost"] },
            "exclusive": consumer.exclusive, "ack_required": !consumer.no_ack, "prefetch_count": consumer.prefetch,
            "arguments": to_json(&consumer.arguments), "active": true, "activity_status": "up", "consumer_timeout": 0,
            "channel_details": {
                "connection_name": of["name"], "name": self.channel_name(channel), "number": channel,
                "node": of["node"], "user": of["user"], "peer_host": of["peer_host"], "peer_port": of["peer_port"],
            },
        })
    }

    fn channel(&self, channel: &ChannelReport) -> Value {
        let (of, (publishes, settles)) = (&self.connection, channel.uncommitted.unwrap_or_default());
        json!({
            "name": self.channel_name(channel.number), "number": channel.number, "node": of["node"], "user": of["user"],
            "vhost": of["vhost"], "state": "running", "consumer_count": channel.consumers.len(),
            "prefetch_count": channel.consumer_prefetch, "global_prefetch_count": channel.channel_prefetch,
            "confirm": channel.unconfirmed.is_some(), "transactional": channel.uncommitted.is_some(),
            "messages_unacknowledged": channel.unacked, "messages_unconfirmed": channel.unconfirmed.unwrap_or(0),
            "messages_uncommitted": publishes, "acks_uncommitted": settles,
            "connection_details": { "name": of["name"], "peer_host": of["peer_host"], "peer_port": of["peer_port"] },
        })
    }

    fn channel_name(&self, channel: u16) -> String {
        format!("{} ({channel})", self.connection["name"].as_str().unwrap_or_default())
    }
}

fn connection(node: u64, mailbox: &Mailbox, report: &ConnectionReport) -> Value {
    let (info, client, agreed) = (mailbox.info(), mailbox.client().cloned().unwrap_or_default(), &report.endpoint);
    let unknown = SocketAddr::from(([0; 4], 0));
    let (peer, local) = (info.peer.parse().unwrap_or(unknown), report.local.unwrap_or(unknown));
    let mut properties = to_json(&client.about);
    let field = match info.protocol {
        Protocol::Amqp => "connection_name",
        Protocol::Mqtt => "client_id",
        Protocol::Nats => "name",
    };
    if info.protocol != Protocol::Amqp && !client.name.is_empty() {
        properties.insert(field.to_owned(), show(&client.name).into());
    }
    json!({
        "name": format!("{peer} -> {local}"), "node": node_name(node), "user": show(&client.user),
        "vhost": show(&client.vhost), "user_provided_name": properties.get(field),
        "client_properties": properties, "peer_host": peer.ip(), "peer_port": peer.port(), "host": local.ip(),
        "port": local.port(), "type": "network", "state": if report.is_held_back { "blocked" } else { "running" },
        "connected_at": report.connected_at.0, "ssl": report.is_secured, "auth_mechanism": agreed.mechanism,
        "channels": agreed.channels.len(), "channel_max": agreed.channels_max, "frame_max": agreed.frame_bytes_max,
        "timeout": agreed.heartbeat_s, "recv_oct": report.read_bytes, "send_oct": report.written_bytes,
        "protocol": match info.protocol {
            Protocol::Amqp => "AMQP 0-9-1",
            Protocol::Mqtt => "MQTT",
            Protocol::Nats => "NATS",
        },
    })
}
