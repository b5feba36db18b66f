//! The connections that have members in a partition: where deliveries go, and what listings call the members. Which
//! members there are, and what becomes of them when a connection is lost, the machine knows.
//!
//! Invariant: an ended member does not stay listed, so a connection that consumes and cancels, or gets, for ever does
//! not grow.

use std::sync::Arc;

use braid_machine::MemberView;
use braid_types::{CloseReason, ConnectionId, Event, MemberId, Protocol, Timestamp};
use bytes::Bytes;
use hashbrown::HashMap;

use crate::listing::MemberListing;
use crate::mailbox::Mailbox;

/// A connection with members here, or soon.
#[derive(Debug)]
struct Connection {
    mailbox: Arc<Mailbox>,
    /// What listings call its members.
    labels: HashMap<MemberId, Bytes>,
    /// Commands that may make it a member, on their way to the log.
    attaching: usize,
}

/// All connections with members here.
#[derive(Debug, Default)]
pub(super) struct Members {
    connections: HashMap<ConnectionId, Connection>,
}

impl Members {
    /// A command that may make the connection a member is on its way.
    pub(super) fn expect(&mut self, mailbox: &Arc<Mailbox>) {
        self.connection(mailbox).attaching += 1;
    }

    /// Such a command is applied next: its first deliveries must find the mailbox.
    pub(super) fn arrive(&mut self, mailbox: &Arc<Mailbox>) {
        let connection = self.connection(mailbox);
        connection.attaching = connection.attaching.saturating_sub(1);
    }

    /// Such a command is on its way: the connection may have members here before anybody hears that it is lost.
    pub(super) fn is_expected(&self, connection: ConnectionId) -> bool {
        self.connections.get(&connection).is_some_and(|connection| connection.attaching > 0)
    }

    /// Where items for a connection go.
    pub(super) fn mailbox(&self, connection: ConnectionId) -> Option<&Arc<Mailbox>> {
        self.connections.get(&connection).map(|connection| &connection.mailbox)
    }

    /// Says what listings call a member.
    pub(super) fn name(&mut self, mailbox: &Arc<Mailbox>, member: MemberId, label: Bytes) {
        // It may be lost by now: an answer can wait for the disk.
        if let Some(connection) = self.connections.get_mut(&mailbox.connection()) {
            connection.labels.insert(member, label);
        }
    }

    /// A member has ended.
    pub(super) fn forget_member(&mut self, connection: ConnectionId, member: MemberId) {
        if let Some(connection) = self.connections.get_mut(&connection) {
            connection.labels.remove(&member);
        }
    }

    /// A connection is gone, and all its members with it.
    pub(super) fn forget(&mut self, connection: ConnectionId) {
        self.connections.remove(&connection);
    }

    /// The node itself is a member.
    pub(super) fn know(&mut self, keeper: &Arc<Mailbox>) {
        self.connection(keeper);
    }

    /// All connections of clients are gone.
    pub(super) fn forget_clients(&mut self) {
        self.connections.retain(|connection, _| *connection == ConnectionId::KEEPER);
    }

    /// Another node is gone, and all its connections with it.
    pub(super) fn forget_node(&mut self, node: u64) {
        self.connections.retain(|_, connection| connection.mailbox.other_node() != Some(node));
    }

    /// All connections with members here are closed: they are to come again.
    pub(super) fn close_all(&self) {
        for connection in self.connections.values() {
            let text = String::from("this node has missed too much of a queue; connect again");
            connection.mailbox.request_close(Event::Close { reason: CloseReason::ShuttingDown, text });
        }
    }

    /// A member as listings show it.
    pub(super) fn listing(&self, member: &MemberView<'_>, now: Timestamp) -> MemberListing {
        let connection = self.connections.get(&member.receiver.connection);
        let info = connection.map(|connection| connection.mailbox.info());
        let label = connection.and_then(|connection| connection.labels.get(&member.id));
        MemberListing {
            protocol: info.map_or("away", |info| info.protocol.name()).into(),
            node: member.receiver.node,
            connection: member.receiver.connection.0,
            peer: info.map(|info| info.peer.clone()).unwrap_or_default(),
            label: label.map(|label| String::from_utf8_lossy(label).into_owned()).unwrap_or_default(),
            credit_messages: member.credit_messages,
            unacked: member.unacked,
            held_ms: member.unacked_since.map_or(0, |since| now.since_ms(since)),
            priority: member.priority,
            filter: member.filter.map(|filter| {
                filter
                    .to_notation(Protocol::Mqtt)
                    .map_or_else(|_| String::from("?"), |text| String::from_utf8_lossy(&text).into_owned())
            }),
            skipped: member.skipped.map(|reason| reason.text().into()),
        }
    }

    fn connection(&mut self, mailbox: &Arc<Mailbox>) -> &mut Connection {
        self.connections.entry(mailbox.connection()).or_insert_with(|| Connection {
            mailbox: Arc::clone(mailbox),
            labels: HashMap::new(),
            attaching: 0,
        })
    }
}
