//! What the HTTP side wants to know from the broker.

use std::{future::Future, pin::Pin};

use braid_broker::GroupListing;
use braid_types::Filter;

use crate::document::GroupDocument;
use crate::health::Health;

/// Name, kind, help text and value.
pub type Sample = (&'static str, &'static str, &'static str, u64);

/// A group that a name means.
#[derive(Clone, Debug)]
pub struct Named {
    /// The group.
    pub group: GroupDocument,
    /// What is bound for it.
    pub bindings: Vec<String>,
    /// The filter of a shared group.
    pub filter: Option<Filter>,
    /// A declared group stands for it now: it gets nothing.
    pub is_replaced: bool,
}

/// A broker that can be looked at.
pub trait Inspect: Send + Sync {
    /// All groups, or those of one vhost.
    fn list_groups(&self, vhost: Option<String>) -> Pin<Box<dyn Future<Output = Vec<GroupListing>> + Send + '_>>;

    /// All groups that a name means.
    fn groups_named(&self, vhost: String, name: String) -> Pin<Box<dyn Future<Output = Vec<Named>> + Send + '_>>;

    /// Name, kind (`counter` or `gauge`), help text and value of each counter.
    fn samples(&self) -> Pin<Box<dyn Future<Output = Vec<Sample>> + Send + '_>>;

    /// Lines for `/metrics` that say the same, and more, under RabbitMQ's names.
    fn rabbit_metrics(&self, _samples: &[Sample]) -> String {
        String::new()
    }

    /// How the node is.
    fn health(&self) -> Pin<Box<dyn Future<Output = Health> + Send + '_>>;
}
