//! `braidmq top`, `doctor`, `events` and `connection`.

use clap::{Args, Subcommand, value_parser};

use super::http_server::{HttpServer, View};

/// `braidmq top`
#[derive(Clone, Debug, Args)]
pub(crate) struct Top {
    /// Groups that are shown
    #[arg(long, default_value_t = 20)]
    pub(crate) rows: usize,
    /// Which come first
    #[arg(long, default_value = "length", value_parser = ["length", "rate"])]
    pub(crate) by: String,
    /// Seconds between two looks
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u64).range(1..=3_600))]
    pub(crate) every: u64,
    /// End after so many looks [default: never on a terminal, else 1]
    #[arg(long)]
    pub(crate) count: Option<u64>,
    #[command(flatten)]
    pub(crate) view: View,
}

/// `braidmq doctor`
#[derive(Clone, Debug, Args)]
pub(crate) struct Doctor {
    /// End with 1 after a warning too, not only after a failure
    #[arg(long)]
    pub(crate) strict: bool,
    #[command(flatten)]
    pub(crate) view: View,
}

/// `braidmq events`
#[derive(Clone, Debug, Args)]
pub(crate) struct Events {
    /// Only events with all of these words: 'deleted orders'
    pub(crate) words: Vec<String>,
    /// So many of the newest
    #[arg(long, default_value_t = 50, value_parser = value_parser!(u64).range(1..=1_000))]
    pub(crate) limit: u64,
    #[command(flatten)]
    pub(crate) view: View,
}

/// `braidmq connection`
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ConnectionCommand {
    /// The clients of all nodes.
    List(View),
    /// Disconnect a client; what it has not acknowledged goes to others.
    Close {
        /// Its address, as `connection list` and `group show` have it
        #[arg(value_name = "HOST:PORT", required_unless_present = "user", conflicts_with = "user")]
        peer: Option<String>,
        /// All clients of this user
        #[arg(long)]
        user: Option<String>,
        #[command(flatten)]
        server: HttpServer,
    },
}
