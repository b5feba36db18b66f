//! The groups as they are sent: the JSON of `/v1/groups`, written here and read by `braidmq group`.
//!
//! Fields are only ever added. Counts are messages.

use braid_broker::{Figures, GroupListing, MemberListing};
use serde::{Deserialize, Serialize};

use crate::vitals::per_s;

/// Several groups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GroupsDocument {
    /// Ordered by vhost and name.
    pub groups: Vec<GroupDocument>,
}

/// One group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupDocument {
    /// Its vhost.
    pub vhost: String,
    /// Its name.
    pub name: String,
    /// `declared`, `shared`, `session`, or `postponed`: that of a delaying exchange.
    pub kind: String,
    /// Storage class: `direct`, `memory`, `disk` or `quorum`.
    pub class: String,
    /// Its partition.
    pub partition: u32,
    /// The node that leads it.
    pub leader: u64,
    /// Fences the leader.
    pub epoch: u64,
    /// That node is down: nobody knows what is in it.
    pub is_away: bool,
    /// Messages that wait.
    pub ready: u64,
    /// Messages that wait for their next try.
    pub delayed: u64,
    /// Messages handed out and not settled.
    pub unacked: u64,
    /// Bytes of the messages that wait.
    pub ready_bytes: u64,
    /// Messages that it took in since its node started.
    pub published_total: u64,
    /// Messages that were acknowledged since then.
    pub acknowledged_total: u64,
    /// Messages taken in, over the last five seconds.
    pub published_per_s: f64,
    /// Messages handed out, likewise.
    pub delivered_per_s: f64,
    /// Messages acknowledged, likewise.
    pub acknowledged_per_s: f64,
    /// Some of the groups whose dead letters may arrive here; told below `/api/braidmq` only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dead_letters_of: Option<Vec<String>>,
    /// Its members, in the order in which the broker names them.
    pub members: Vec<MemberDocument>,
}

/// One member of a group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberDocument {
    /// `amqp`, `mqtt` or `nats`.
    pub protocol: String,
    /// The node that it is connected to.
    pub node: u64,
    /// The node's number of the connection.
    pub connection: u64,
    /// Address of the client.
    pub peer: String,
    /// Consumer tag, client id or sid.
    pub label: String,
    /// Messages it may still be sent; null: unlimited.
    pub credit_messages: Option<u64>,
    /// Deliveries that it has not settled.
    pub unacked: u64,
    /// For how long it has held the oldest of them, in milliseconds.
    pub held_ms: u64,
    /// Consumer priority.
    pub priority: i32,
    /// The filter it came by, in MQTT's notation; null: by the group's name.
    pub filter: Option<String>,
    /// Why it is sent nothing just now; null when it would be.
    pub skipped: Option<String>,
}

impl From<Vec<GroupListing>> for GroupsDocument {
    fn from(listings: Vec<GroupListing>) -> Self {
        let mut groups: Vec<GroupDocument> = listings.into_iter().map(GroupDocument::from).collect();
        groups.sort_by(|one, other| (&one.vhost, &one.name).cmp(&(&other.vhost, &other.name)));
        Self { groups }
    }
}

impl From<GroupListing> for GroupDocument {
    fn from(listing: GroupListing) -> Self {
        let Figures { ready_bytes, total, lately, .. } = listing.figures;
        Self {
            vhost: listing.vhost,
            name: listing.name,
            kind: listing.kind.to_owned(),
            class: listing.class.to_owned(),
            partition: listing.partition,
            leader: listing.leader,
            epoch: listing.epoch,
            is_away: listing.is_away,
            ready: listing.ready,
            delayed: listing.delayed,
            unacked: listing.unacked,
            ready_bytes,
            published_total: total.published,
            acknowledged_total: total.accepted,
            published_per_s: per_s(lately.published),
            delivered_per_s: per_s(lately.delivered),
            acknowledged_per_s: per_s(lately.accepted),
            dead_letters_of: None,
            members: listing.members.into_iter().map(MemberDocument::from).collect(),
        }
    }
}

impl From<MemberListing> for MemberDocument {
    fn from(listing: MemberListing) -> Self {
        Self {
            protocol: listing.protocol.into_owned(),
            node: listing.node,
            connection: listing.connection,
            peer: listing.peer,
            label: listing.label,
            credit_messages: listing.credit_messages,
            unacked: listing.unacked,
            held_ms: listing.held_ms,
            priority: listing.priority,
            filter: listing.filter,
            skipped: listing.skipped.map(std::borrow::Cow::into_owned),
        }
    }
}
