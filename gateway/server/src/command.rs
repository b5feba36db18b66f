//! What the commands that talk to a running broker do. Each has a file; [`run`] is their way from `main` and back.
//!
//! What was asked for goes to standard output, everything else to standard error. A reader that closes the output
//! early (`| head`) ends the command without a complaint.

mod bench;
pub(crate) mod cert;
pub(crate) mod cluster;
mod connection;
mod diagnosis;
mod error;
mod events;
pub(crate) mod group;
mod group_change;
pub(crate) mod log;
mod migrate;
mod node_api;
mod note;
pub(crate) mod permission;
mod policy;
mod printable;
mod progress;
pub(crate) mod publish;
pub(crate) mod subscribe;
mod top;
pub(crate) mod user;

use std::{
    fmt,
    io::{self, Write},
    process::ExitCode,
};

use clap::CommandFactory;

use crate::cli::{CertCommand, Cli, ClientCommand, LogCommand};

use error::CommandError;
use note::note;

/// Runs `command` to its end in a runtime of its own; the code is 0 for success and 1 for failure.
#[must_use]
pub(crate) fn run(command: &ClientCommand) -> ExitCode {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let result = match runtime {
        Ok(runtime) => runtime.block_on(dispatch(command, &mut io::stdout())),
        Err(error) => Err(error.into()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(CommandError::Stream(error)) if error.kind() == io::ErrorKind::BrokenPipe => ExitCode::SUCCESS,
        Err(error) => failure(&error),
    }
}

/// Looks for damage in the files of a node; the code is 1 while there is some.
#[must_use]
pub(crate) fn run_on_files(command: &LogCommand) -> ExitCode {
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return failure(&error),
    };
    match runtime.block_on(log::run(command)) {
        Err(error) => failure(&error),
        Ok((text, is_well)) => match io::stdout().write_all(text.as_bytes()) {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => failure(&error),
            _ if is_well => ExitCode::SUCCESS,
            _ => ExitCode::FAILURE,
        },
    }
}

/// Makes certificates.
#[must_use]
pub(crate) fn make_certificates(command: &CertCommand) -> ExitCode {
    match cert::run(command, &mut io::stdout()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => failure(&error),
    }
}

/// Tells the user why nothing came of it; the exit code for that.
#[must_use]
pub(crate) fn failure(error: &dyn fmt::Display) -> ExitCode {
    note(&format!("error: {error}"));
    ExitCode::FAILURE
}

async fn dispatch(command: &ClientCommand, output: &mut impl Write) -> Result<(), CommandError> {
    match command {
        ClientCommand::Publish(publish) => publish::run(publish, output).await,
        ClientCommand::Subscribe(subscribe) => subscribe::run(subscribe, output).await,
        ClientCommand::Status(view) => diagnosis::status(view, output).await,
        ClientCommand::Doctor(doctor) => diagnosis::doctor(doctor, output).await,
        ClientCommand::Top(top) => top::run(top, output).await,
        ClientCommand::Events(events) => events::run(events, output).await,
        ClientCommand::Connection(connection) => connection::run(connection, output).await,
        ClientCommand::Policy(policy) => policy::run(policy, output).await,
        ClientCommand::Migrate(migrate) => Box::pin(migrate::run(migrate, output)).await,
        ClientCommand::Bench(bench) => bench::run(bench, output),
        ClientCommand::Completion { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Cli::command(), "braidmq", &mut script);
            Ok(output.write_all(&script)?)
        }
        ClientCommand::Group(group) => group::run(group, output).await,
        ClientCommand::Cluster(cluster) => cluster::run(cluster, output).await,
        ClientCommand::User(user) => user::run(user, output).await,
        ClientCommand::Permission(permission) => permission::run(permission, output).await,
        ClientCommand::Limit(limit) => permission::limit(limit, output).await,
        ClientCommand::Export(server) => permission::export(server, output).await,
        ClientCommand::Import(file) => permission::import(file, output).await,
        ClientCommand::Vhost(vhost) => permission::run_on_vhosts(vhost, output).await,
    }
}
