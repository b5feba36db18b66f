//! What connections ask for, and what stays when they are gone.
//!
//! ```text
//! node              makes the rooms, hands each service its own
//! service           one connection: requests in order, events out
//!   publisher         routed, stored, delivered, confirmed
//!   subscriptions     by the client's own numbers: a member, an interest, a place in a share, a session's filter
//!   memberships       the members that a connection has: deliveries, settles, windows. No IO
//!   client_session    its MQTT session
//!   parked_requests, operation, submissions, output
//! shares, sessions, letters, access                     what a node has for all connections
//!   roaming                                             sessions that all nodes have
//!   login_turns, known_passwords                        whose password is checked next, and whose need not be
//! groups            declare, bind, purge, delete: the catalog and the partitions in the right order
//! routes            where a publish goes
//! ```
//!
//! Each line may use those below it, never those above. This crate speaks no protocol and opens no socket: endpoints and
//! sockets are the server's, listings the administration's.
#![forbid(unsafe_code)]

mod access;
mod actor;
mod alarms;
mod busyness;
mod chronicle;
mod claims;
mod client_session;
mod cluster_duties;
mod cluster_options;
mod conversion;
mod coverage;
mod damage;
mod deed;
mod direct_reply;
mod doorway;
mod effects;
mod entrusted_wills;
mod former_life;
mod groups;
mod guests;
mod handed;
mod hold;
mod inquiries;
mod intake_share;
mod known;
mod known_passwords;
mod known_permits;
mod leadership;
mod letters;
mod limits;
mod login;
mod login_turns;
mod lost_replicas;
mod membership;
mod memberships;
mod memory_watch;
mod names;
mod nats_accounts;
mod nats_keys;
mod nats_rights;
mod needs;
mod node;
mod node_publisher;
mod operation;
mod output;
mod parked_requests;
mod password_hashes;
mod permits;
mod place;
mod publisher;
mod quotas;
mod rabbit_hashes;
mod random;
mod recognition;
mod recovery;
mod refusals;
mod replicas;
mod retained_copies;
mod retained_keeper;
mod roaming;
mod rooms;
mod route_terms;
mod routes;
mod scram;
mod second_window;
mod seen_keys;
mod service;
mod session_events;
mod session_groups;
mod session_holdings;
mod session_link;
mod session_memos;
mod session_owner;
mod session_wish;
mod sessions;
mod settings;
mod shares;
mod simulated;
mod spans;
mod standing;
mod start;
mod stranger;
mod submissions;
mod subscription;
mod subscriptions;
mod survivors;
mod token_keys;
mod tokens;
mod told;
mod transfer;
mod users;

pub use actor::Actor;
pub use chronicle::{Chronicle, ChronicleLine};
pub use cluster_duties::ClusterDuties;
pub use cluster_options::{ClusterOptions, Finding};
pub use damage::{DamageReport, inspect_files};
pub use deed::Deed;
pub use inquiries::Inquiries;
pub use names::show;
pub use nats_accounts::NatsAccounts;
pub use nats_rights::{Subjects, rights_for};
pub use node::{Connected, Node};
pub use password_hashes::Secret;
pub use random::random;
pub use recovery::{Recovery, recover_cluster};
pub use seen_keys::SeenKey;
pub use service::Service;
pub use session_owner::shown_session;
pub use settings::{AccessSettings, Doors, SecondWindowSettings, SessionQueueSettings, Settings};
pub use simulated::Simulated;
pub use start::{Options, StartError};
pub use stranger::Stranger;
pub use token_keys::KeySource;
pub use tokens::TokenSettings;
pub use transfer::Transfer;
pub use users::Users;
