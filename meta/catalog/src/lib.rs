//! The catalog: what all nodes agree on about vhosts, users, exchanges, bindings, groups and where they live, as one
//! pure state machine.
//!
//! [`Catalog`] takes [`Command`]s in the order of the meta log, gives each a [`Reply`] and says in [`Effect`]s what
//! changed. It never waits, never reads a clock, never touches a disk or a socket, and knows no messages. Maps are
//! ordered, so the same log gives the same state, replies and snapshot bytes on every node.
//!
//! Invariants, checked by [`Catalog::check_invariants`] and the property tests:
//! 1. both ends of every binding exist, and a shared group has none;
//! 2. a name names one group in its vhost, whatever made it; a group is found by name and by id as the same row;
//! 3. a [`braid_types::GroupId`] is never used twice, not even after its group is gone;
//! 4. the load counted per partition is the number of groups placed there;
//! 5. every index is a consequence of the rows: a restored snapshot answers as the original does;
//! 6. a shared group gets messages exactly while a `$share` of its name and filter would resolve to it.
#![no_std]
#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm, clippy::float_arithmetic)]

extern crate alloc;

mod arguments;
mod binding;
mod catalog;
mod changes;
mod codec;
mod command;
mod effect;
mod exchange;
mod group;
mod invariants;
pub mod limits;
mod node_row;
mod options;
mod parameter;
mod pattern;
mod placement;
mod policies;
mod policy;
mod profile;
mod quota;
pub mod refusals;
mod replicas;
mod replicated;
mod reply;
mod reply_wire;
mod rights;
mod snapshot;
mod storage_class;
mod user;
mod vhost;
mod wire;

pub use arguments::{QueueType, retired_arguments};
pub use binding::{Binding, Target};
pub use catalog::{Catalog, Publish, RouteError};
pub use command::{Command, LEVEL};
pub use effect::Effect;
pub use exchange::{DELAY_HEADER, ExchangeRow, HASH_PROPERTIES, delay_ms};
pub use group::{GroupKind, GroupRow};
pub use node_row::{NodeRow, NodeState};
pub use options::{DeadLetterStrategy, DeadLetterTarget, GroupOptions};
pub use parameter::Parameter;
pub use pattern::Pattern;
pub use placement::Node;
pub use policies::Applied;
pub use policy::{Policy, PolicyKind};
pub use profile::Profile;
pub use quota::{Quota, QuotaOf};
pub use replicas::Replicas;
pub use reply::Reply;
pub use rights::{Rights, TopicRights};
pub use storage_class::StorageClass;
pub use user::UserRow;
