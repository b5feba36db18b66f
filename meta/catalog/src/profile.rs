//! What operators say about a vhost.

use alloc::{string::String, vec::Vec};

use crate::QueueType;

/// RabbitMQ's "metadata" of a vhost.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// For people.
    pub description: String,
    /// For people and their tools.
    pub tags: Vec<String>,
    /// What a durable queue becomes that names no type; `None`: quorum in a cluster, classic on one node.
    pub default_queue_type: Option<QueueType>,
    /// The vhost cannot be deleted.
    pub is_protected: bool,
}
