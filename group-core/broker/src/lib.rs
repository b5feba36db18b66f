//! The node's broker: partitions with their owner tasks, connections' mailboxes, the interest of plain subscribers, and
//! retained messages.
//!
//! It never speaks a client protocol or reads the catalog: the gateway wires those to it. Who owns
//! what: a partition task owns its machine and bodies; a connection task owns its mailbox's reading end; interest and
//! retained messages are behind one lock each, held for look-ups and changes only, never across an await.
#![forbid(unsafe_code)]

mod broker;
mod clock;
mod counters;
mod driving;
mod hosted;
mod inflow;
mod intake;
mod interest;
mod item;
pub mod limits;
mod listener;
mod listing;
mod mailbox;
mod memory;
mod others;
mod outbox;
mod partition;
mod remote;
mod repair;
mod retained;
mod stored;
mod submission;
mod wanted;

pub use braid_log::Statistics;
pub use braid_machine::OnLoss;
pub use braid_replica::{Nobody, Places, Quorums, ReplicaId, Seats, Transport, run_beside};
pub use broker::{Broker, LogOptions, Options, StartError};
pub use clock::Clock;
pub use counters::{Counter, Counters};
pub use driving::Drive;
pub use inflow::Inflow;
pub use intake::{Intake, Turn};
pub use interest::{Interest, InterestKey, InterestTable, Subscriber};
pub use item::{GroupDelivery, Item};
pub use listener::Listener;
pub use listing::{Figures, GroupListing, Inspected, MemberListing, Remembered, Totals};
pub use mailbox::{ConnectionInfo, ConnectionReport, Introduction, Mailbox, Pushed, WhenFull};
pub use memory::MemoryGauge;
pub use others::Others;
pub use outbox::Outbox;
pub use partition::{DeadLetter, PartitionHandle, PartitionNote};
pub use remote::{ClientName, DirectDelivery, FarNode, Guests};
pub use repair::{DamagedPartition, Findings, WantedGroups, look_for_damage};
pub use retained::{Ended, RetainedTable};
pub use stored::{message_from_bytes, message_to_bytes};
pub use submission::{Answer, Submission, Submitted};
pub use wanted::{QueueKey, Wanted};
