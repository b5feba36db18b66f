//! `braidmq`: the server, and the command line that talks to one.
#![forbid(unsafe_code)]

mod account;
mod arrival;
mod cli;
mod cluster;
mod command;
mod config;
mod connection;
mod detect;
mod endpoints;
mod greeted;
mod herald;
mod idle;
mod limits;
mod listener;
mod logging;
mod nats_conf;
mod nats_server;
mod open_files;
mod proxied;
mod server;
mod signals;
mod socket;
mod stage;
mod timer;
mod tls;
mod traces;
mod upgrade;

use std::process::ExitCode;

use clap::Parser;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    let mut words = std::env::args_os();
    if words.next().is_some_and(|called| nats_server::is_meant(&called)) {
        return nats_server::main(words.map(|word| word.to_string_lossy().into_owned()));
    }
    match cli::Cli::parse().into_command() {
        cli::Command::Serve(flags) => serve(&flags),
        cli::Command::Log(command) => command::run_on_files(&command),
        cli::Command::Cert(command) => command::make_certificates(&command),
        cli::Command::Client(command) => command::run(&command),
    }
}

/// Runs the broker; errors go to standard error, code 2 when the configuration is to blame.
fn serve(flags: &cli::ServeFlags) -> ExitCode {
    let loaded = match config::Config::load(&flags.sources()) {
        Ok(loaded) => loaded,
        Err(error) => return fail(&error.to_string(), 2),
    };
    if let Err(error) = logging::install(&loaded.config.log) {
        return fail(&error.to_string(), 2);
    }
    for warning in &loaded.warnings {
        tracing::warn!("{warning}");
    }
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return fail(&format!("the runtime cannot start: {error}"), 1),
    };
    match runtime.block_on(server::serve(loaded, herald::Herald::Lines)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => fail(&error.to_string(), 1),
    }
}

fn fail(text: &str, code: u8) -> ExitCode {
    use std::io::Write;
    // Without standard error there is nobody to tell.
    drop(writeln!(std::io::stderr(), "braidmq: error: {text}"));
    ExitCode::from(code)
}
