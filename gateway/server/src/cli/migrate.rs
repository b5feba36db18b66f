//! `braidmq migrate`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use regex::Regex;

use super::authority::Authority;

/// Which kind of broker the other one is.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum MigrateCommand {
    /// Copy the definitions of a RabbitMQ, and move the messages of its queues.
    Rabbitmq {
        #[command(flatten)]
        brokers: Brokers,
        /// Its management API [default: port 15672 of the same host]
        #[arg(long, value_name = "HOST:PORT")]
        their_http: Option<String>,
        /// This vhost only
        #[arg(long)]
        vhost: Option<String>,
        /// The messages of these queues only: a regular expression
        #[arg(long, value_name = "PATTERN")]
        queues: Option<Regex>,
        /// Move no messages
        #[arg(long, conflicts_with_all = ["queues", "follow"])]
        definitions_only: bool,
        /// Go on with what is published there, until Ctrl-C
        #[arg(long)]
        follow: bool,
    },
    /// Copy the retained messages of a Mosquitto, or of another broker of MQTT 5.
    Mosquitto {
        #[command(flatten)]
        brokers: Brokers,
        /// These topics only
        #[arg(long, value_name = "FILTER", default_value = "#")]
        topic: String,
        /// Then bridge what is published there, until Ctrl-C
        #[arg(long)]
        follow: bool,
    },
    /// Bridge a subject or a queue group of a nats-server, with the replies, until Ctrl-C.
    Nats {
        #[command(flatten)]
        brokers: Brokers,
        /// Such as 'jobs.>'
        #[arg(long)]
        subject: String,
        /// Take a share of this queue group, which becomes a durable group here
        #[arg(long, value_name = "NAME")]
        queue: Option<String>,
    },
}

/// The two brokers, and the direction.
#[derive(Clone, Debug, Args)]
pub(crate) struct Brokers {
    /// Where clients connect to the other broker
    #[arg(value_name = "HOST:PORT")]
    pub(crate) theirs: String,
    /// Who to be there [default: guest for RabbitMQ, else nobody]
    #[arg(long, value_name = "USER:PASSWORD", env = "BRAIDMQ_THEIR_LOGIN", hide_env_values = true)]
    pub(crate) their_login: Option<String>,
    /// Use TLS there, with this authority
    #[arg(long, value_name = "FILE")]
    pub(crate) their_ca: Option<PathBuf>,
    /// The port of BraidMQ that takes every protocol
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:6720")]
    pub(crate) server: String,
    /// Who to be at BraidMQ
    #[arg(long, value_name = "USER:PASSWORD", env = "BRAIDMQ_LOGIN", hide_env_values = true)]
    pub(crate) login: Option<String>,
    #[command(flatten)]
    pub(crate) authority: Authority,
    /// From BraidMQ to the other broker
    #[arg(long)]
    pub(crate) back: bool,
    /// Say what there is to move, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// The report as JSON
    #[arg(long)]
    pub(crate) json: bool,
}
