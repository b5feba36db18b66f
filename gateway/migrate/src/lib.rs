//! `braidmq migrate`: a client of two brokers that moves what one has to the other, while both serve their own clients.
//!
//! It speaks the public protocols alone, so the way back is the same code with source and target swapped. It keeps
//! nothing itself: what is still to do is what the source still has, and to resume is to run it again.
//!
//! Invariant: a message is acknowledged at the source only after the target has confirmed it, where the protocol has
//! both.

#![forbid(unsafe_code)]

mod definitions;
mod drop_count;
mod limits;
mod migration;
pub mod mosquitto;
pub mod nats;
mod queue;
mod queue_bridge;
mod queue_target;
pub mod rabbitmq;
mod remainder;
mod report;
mod retained;
mod rewriting;
mod side;
mod topic_bridge;

pub use migration::{Migration, Mode};
pub use report::{Report, Row};
pub use side::Side;
