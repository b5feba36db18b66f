//! What `group list` and `group show` tell: plain data, gathered from catalog and partitions on request.

use std::borrow::Cow;

use braid_machine::Skipped;
use braid_types::{GroupId, MemberId, Traffic};
use bytes::Bytes;

/// One attached member.
#[derive(Clone, Debug)]
pub struct MemberListing {
    /// `amqp`, `mqtt` or `nats`.
    pub protocol: Cow<'static, str>,
    /// The node that it is connected to.
    pub node: u64,
    /// The node's number of the connection.
    pub connection: u64,
    /// Peer address of the connection.
    pub peer: String,
    /// Consumer tag, client id or sid.
    pub label: String,
    /// Messages it may still be sent; `None`: unlimited.
    pub credit_messages: Option<u64>,
    /// Deliveries that it has not settled.
    pub unacked: u64,
    /// For how long it has held the oldest of them, in milliseconds.
    pub held_ms: u64,
    /// Consumer priority.
    pub priority: i32,
    /// Its filter in MQTT's notation, if it came by one and the group has other bindings too.
    pub filter: Option<String>,
    /// Why it is sent nothing just now; `None` when it would be.
    pub skipped: Option<Cow<'static, str>>,
}

impl MemberListing {
    /// It is there only for what it has not settled: it was cancelled, or is a get.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.skipped.as_deref() == Some(Skipped::Leaving.text())
    }

    /// Another member is the single active one.
    #[must_use]
    pub fn stands_by(&self) -> bool {
        self.skipped.as_deref() == Some(Skipped::Standby.text())
    }
}

/// One group.
#[derive(Clone, Debug)]
pub struct GroupListing {
    /// Its vhost.
    pub vhost: String,
    /// Its name.
    pub name: String,
    /// `declared`, `shared` or `session`.
    pub kind: &'static str,
    /// `direct`, `memory`, `disk`, `quorum`: as declared. (The README says what holds today.)
    pub class: &'static str,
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
    /// Its members.
    pub members: Vec<MemberListing>,
    /// Further figures.
    pub figures: Figures,
}

/// What RabbitMQ's tools want to know of a group beyond its length.
#[derive(Clone, Copy, Debug, Default)]
pub struct Figures {
    /// Members that have not ended: without those that only hold deliveries, and without gets.
    pub present_members: u64,
    /// Bytes of the messages that wait.
    pub ready_bytes: u64,
    /// What has passed since the partition started.
    pub total: Traffic,
    /// What has passed in the last [`Traffic::STRETCH_MS`].
    pub lately: Traffic,
}

/// What a partition tells of a group.
#[derive(Clone, Debug, Default)]
pub struct Inspected {
    /// Messages that wait.
    pub ready: u64,
    /// Messages that wait for their next try.
    pub delayed: u64,
    /// Messages handed out.
    pub unacked: u64,
    /// Its members.
    pub members: Vec<MemberListing>,
    /// Further figures.
    pub figures: Figures,
}

impl Inspected {
    /// Puts the partition's part of a listing into `listing`.
    pub fn fill(self, listing: &mut GroupListing) {
        listing.ready = self.ready;
        listing.delayed = self.delayed;
        listing.unacked = self.unacked;
        listing.members = self.members;
        listing.figures = self.figures;
    }
}

/// What a group keeps for whoever made it.
#[derive(Clone, Debug)]
pub struct Remembered {
    /// The group.
    pub group: GroupId,
    /// Its oldest member.
    pub member: Option<MemberId>,
    /// The memos, by number.
    pub memos: Vec<(u64, Bytes)>,
}

/// What a partition has in all its groups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Messages that wait, delayed ones included.
    pub ready: u64,
    /// Messages that members hold.
    pub unacked: u64,
    /// Members that have not ended.
    pub members: u64,
    /// The partition serves. If not, its log has failed or is damaged.
    pub is_serving: bool,
}
