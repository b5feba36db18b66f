//! The command line: what can be said to `braidmq`, and what it means. It decides nothing and does nothing.
//!
//! `braidmq` alone is `braidmq serve`. Errors of usage end with code 2, failures with 1.

mod authority;
mod bench;
mod cert;
mod cluster;
mod group;
mod http_server;
mod log;
mod migrate;
mod oversight;
mod pair;
mod permission;
mod policy;
mod publish;
mod serve;
mod server;
mod subscribe;
mod user;

use clap::{Parser, Subcommand};

pub(crate) use bench::Bench;
pub(crate) use cert::CertCommand;
pub(crate) use cluster::{ClusterCommand, ClusterForget, ClusterShrink, ClusterStatus};
pub(crate) use group::{GroupCommand, GroupDeclare, GroupList, GroupMove, GroupShow};
pub(crate) use http_server::{HttpServer, View};
pub(crate) use log::LogCommand;
pub(crate) use migrate::{Brokers, MigrateCommand};
pub(crate) use oversight::{ConnectionCommand, Doctor, Events, Top};
pub(crate) use permission::{
    ImportFile, LimitCommand, LimitOf, Patterns, PermissionCommand, PermissionOf, PermissionSet, PermissionTopic,
    VhostCommand, VhostName,
};
pub(crate) use policy::{PolicyCommand, PolicyName};
pub(crate) use publish::{PublishAmqp, PublishCommand, PublishMessage, PublishMqtt, PublishNats};
pub(crate) use serve::ServeFlags;
pub(crate) use user::{UserAdd, UserCommand, UserName, UserPassword, UserTags};

pub(crate) use subscribe::{SubscribeAmqp, SubscribeCommand, SubscribeMessages, SubscribeMqtt, SubscribeNats};

/// One broker for AMQP 0-9-1, MQTT and NATS.
#[derive(Debug, Parser)]
#[command(name = "braidmq", version, args_conflicts_with_subcommands = true)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    serve: ServeFlags,
}

/// What is to be done.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run the broker (the default command).
    Serve(ServeFlags),
    /// Look for damage in the files of a broker that does not run, and mend it.
    #[command(subcommand)]
    Log(LogCommand),
    /// Make certificates for TLS: an authority of your own the first time, then one for the broker or for a client.
    Cert(CertCommand),
    /// Everything that talks to a broker.
    #[command(flatten)]
    Client(ClientCommand),
}

/// What is to be done with a broker that runs.
#[derive(Debug, Subcommand)]
pub(crate) enum ClientCommand {
    /// Publish a message.
    #[command(name = "pub", subcommand)]
    Publish(PublishCommand),
    /// Subscribe and print what comes, one line per message.
    #[command(name = "sub", subcommand)]
    Subscribe(SubscribeCommand),
    /// How the broker is, in a few lines.
    Status(View),
    /// The longest or busiest groups, live.
    Top(Top),
    /// What is wrong, and what to do.
    Doctor(Doctor),
    /// Who changed what, and when.
    Events(Events),
    /// List clients, and disconnect them.
    #[command(subcommand)]
    Connection(ConnectionCommand),
    /// Give arguments to all queues whose names match.
    #[command(subcommand)]
    Policy(PolicyCommand),
    /// Look at groups, and change them: queues and shared subscriptions.
    #[command(subcommand)]
    Group(GroupCommand),
    /// Look at the nodes of a cluster, and have one go.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Add and remove users.
    #[command(subcommand)]
    User(UserCommand),
    /// Say what users may do.
    #[command(subcommand)]
    Permission(PermissionCommand),
    /// Say how much users, or all in a vhost, may have.
    #[command(subcommand)]
    Limit(LimitCommand),
    /// Write down users, rights, vhosts, exchanges, queues and bindings, as RabbitMQ does.
    Export(HttpServer),
    /// Declare what a file of `export`, or of RabbitMQ, has.
    Import(ImportFile),
    /// Vhosts: each has queues and exchanges of its own.
    #[command(subcommand)]
    Vhost(VhostCommand),
    /// Move in from a running RabbitMQ, Mosquitto or nats-server, or back.
    #[command(subcommand)]
    Migrate(MigrateCommand),
    /// Measure this broker, or any other.
    Bench(Bench),
    /// Print the script that completes these commands in a shell.
    Completion {
        /// Which
        shell: clap_complete::Shell,
    },
}

impl Cli {
    /// The command that was given, or `serve`.
    #[must_use]
    pub(crate) fn into_command(self) -> Command {
        self.command.unwrap_or(Command::Serve(self.serve))
    }
}

#[cfg(test)]
mod tests;
