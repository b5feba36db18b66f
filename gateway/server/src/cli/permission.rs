//! `braidmq permission`, `braidmq vhost`.

use clap::{Args, Subcommand};

use super::http_server::{HttpServer, View};

/// Say what users may do.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum PermissionCommand {
    /// Say what a user may do in a vhost. What is not given stays as it is.
    Set(PermissionSet),
    /// Say which topics of an exchange a user may use.
    Topic(PermissionTopic),
    /// Take all rights in a vhost from a user.
    Clear(PermissionOf),
    /// What all users may do.
    List(View),
}

/// Regular expressions that find the names of what is allowed; `.*` is everything, an empty one nothing
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct Patterns {
    /// Queues and exchanges that it may declare and delete
    #[arg(long, value_name = "PATTERN")]
    pub(crate) configure: Option<String>,
    /// Queues that it may bind, exchanges that it may publish to; the default exchange is amq.default, that of MQTT and NATS amq.topic
    #[arg(long, value_name = "PATTERN")]
    pub(crate) write: Option<String>,
    /// Queues that it may consume, exchanges that it may bind to and subscribe to
    #[arg(long, value_name = "PATTERN")]
    pub(crate) read: Option<String>,
}

/// `braidmq permission set`
#[derive(Clone, Debug, Args)]
pub(crate) struct PermissionSet {
    #[command(flatten)]
    pub(crate) patterns: Patterns,
    #[command(flatten)]
    pub(crate) of: PermissionOf,
}

/// `braidmq permission topic`
#[derive(Clone, Debug, Args)]
pub(crate) struct PermissionTopic {
    /// Topics that it may publish to, with points between their levels: `^plant\.%u\.`. %u is the user, %c the client id
    #[arg(long, value_name = "PATTERN", required_unless_present = "all")]
    pub(crate) write: Option<String>,
    /// Topics that it may receive
    #[arg(long, value_name = "PATTERN", required_unless_present = "all")]
    pub(crate) read: Option<String>,
    /// All of them, as if nothing had been said
    #[arg(long, conflicts_with_all = ["write", "read"])]
    pub(crate) all: bool,
    /// The exchange; that of MQTT and NATS is amq.topic
    #[arg(long, value_name = "NAME", default_value = "amq.topic")]
    pub(crate) exchange: String,
    #[command(flatten)]
    pub(crate) of: PermissionOf,
}

/// Whose rights.
#[derive(Clone, Debug, Args)]
pub(crate) struct PermissionOf {
    /// The user
    #[arg(value_name = "USER")]
    pub(crate) user: String,
    /// The vhost
    #[arg(long, value_name = "NAME", default_value = "/")]
    pub(crate) vhost: String,
    /// The broker
    #[command(flatten)]
    pub(crate) server: HttpServer,
}

/// Say how much users, or all in a vhost, may have.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum LimitCommand {
    /// Of a user. What is not given has no limit.
    User(LimitOf),
    /// Of all in a vhost. What is not given has no limit.
    Vhost(LimitOf),
    /// All limits.
    List(View),
}

/// `braidmq limit user`, `braidmq limit vhost`
#[derive(Clone, Debug, Args)]
pub(crate) struct LimitOf {
    /// The name
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// Connections to one node
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    pub(crate) connections: u32,
    /// Declared queues, of a vhost
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    pub(crate) queues: u32,
    /// Messages published to one node in a second; who is faster is read more slowly
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    pub(crate) messages_per_s: u32,
    /// Bytes of them
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    pub(crate) bytes_per_s: u64,
    /// The broker
    #[command(flatten)]
    pub(crate) server: HttpServer,
}

/// `braidmq import`
#[derive(Clone, Debug, Args)]
pub(crate) struct ImportFile {
    /// The file; `-` is standard input
    #[arg(value_name = "FILE")]
    pub(crate) file: std::path::PathBuf,
    /// The broker
    #[command(flatten)]
    pub(crate) server: HttpServer,
}

/// Vhosts: each has queues and exchanges of its own.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum VhostCommand {
    /// Make a vhost. Users need rights in it: `braidmq permission set`.
    Add(VhostName),
    /// Remove a vhost with its queues and messages.
    Remove(VhostName),
    /// All vhosts.
    List(View),
}

/// `braidmq vhost add`, `braidmq vhost remove`
#[derive(Clone, Debug, Args)]
pub(crate) struct VhostName {
    /// Its name
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// The broker
    #[command(flatten)]
    pub(crate) server: HttpServer,
}
