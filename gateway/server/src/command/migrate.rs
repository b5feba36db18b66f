//! `braidmq migrate`: runs a migration, shows how far it is, stops it in order at a signal, and prints its report.

use std::collections::BTreeMap;
use std::io::{self, Write};

use braid_client::{ClientError, Destination, Login};
use braid_migrate::{Migration, Mode, Report, Row, Side, mosquitto, nats, rabbitmq};
use tokio::signal::unix::{SignalKind, signal};

use super::{
    error::CommandError,
    note::note,
    printable::{self, table},
    progress,
};
use crate::cli::{Brokers, MigrateCommand};

/// Fails unless all is at the target.
pub(super) async fn run(command: &MigrateCommand, output: &mut impl Write) -> Result<(), CommandError> {
    let (brokers, their_http, follow) = match command {
        MigrateCommand::Rabbitmq { brokers, their_http, follow, .. } => (brokers, their_http.clone(), *follow),
        MigrateCommand::Mosquitto { brokers, follow, .. } => (brokers, None, *follow),
        MigrateCommand::Nats { brokers, .. } => (brokers, None, true),
    };
    let (source, target) = sides(brokers, their_http);
    let mode = if follow { Mode::Follow } else { Mode::Once };
    let migration = Migration::new(source, target, if brokers.dry_run { Mode::DryRun } else { mode });
    let ended = tokio::select! {
        ended = work(command, &migration) => ended.map_err(CommandError::from),
        watched = watch(&migration) => {
            Err(watched.map_or_else(CommandError::from, |()| CommandError::Outcome("broken off".to_owned())))
        }
    };
    let report = migration.report();
    if brokers.json {
        let mut document = serde_json::json!(*report);
        document["complete"] = (ended.is_ok() && report.is_complete() && !brokers.dry_run).into();
        writeln!(output, "{document}")?;
    } else {
        output.write_all(show(&report, brokers.dry_run).as_bytes())?;
    }
    ended?;
    if !report.is_complete() {
        return Err(CommandError::Outcome(
            "not everything is at the target; the same command goes on from here".to_owned(),
        ));
    }
    note(if brokers.dry_run { "nothing was changed" } else { "done" });
    Ok(())
}

/// Source and target.
fn sides(brokers: &Brokers, their_http: Option<String>) -> (Side, Side) {
    let login = |login: Option<&str>| {
        let (user, password) = login.map(|login| login.split_once(':').unwrap_or((login, ""))).unzip();
        Login { user: user.map(str::to_owned), password: password.map(str::to_owned) }
    };
    let there = |address| Destination { address, authority: brokers.their_ca.clone() };
    let http = their_http.unwrap_or_else(|| format!("{}:15672", brokers.theirs.rsplit_once(':').unwrap_or_default().0));
    let theirs =
        Side { server: there(brokers.theirs.clone()), http: there(http), login: login(brokers.their_login.as_deref()) };
    let here = brokers.authority.at(&brokers.server);
    let ours = Side { server: here.clone(), http: here, login: login(brokers.login.as_deref()) };
    if brokers.back { (ours, theirs) } else { (theirs, ours) }
}

async fn work(command: &MigrateCommand, migration: &Migration) -> Result<(), ClientError> {
    match command {
        MigrateCommand::Rabbitmq { vhost, queues, definitions_only, .. } => {
            let is_wanted =
                |name: &str| !definitions_only && queues.as_ref().is_none_or(|pattern| pattern.is_match(name));
            rabbitmq::run(migration, vhost.as_deref(), is_wanted).await
        }
        MigrateCommand::Mosquitto { topic, .. } => Box::pin(mosquitto::run(migration, topic)).await,
        MigrateCommand::Nats { brokers, subject, queue } => {
            if let Some(queue) = queue.as_ref().filter(|_| !brokers.back) {
                nats::declare(migration, subject, queue).await?;
            }
            Box::pin(nats::run(migration, subject, queue.as_deref())).await
        }
    }
}

/// Shows progress and troubles. The first signal stops the migration in order; this ends at the second.
async fn watch(migration: &Migration) -> io::Result<()> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let (bar, mut told, mut left_out, mut is_stopping) = (progress::bar(0), BTreeMap::new(), 0, false);
    loop {
        let is_signal = tokio::select! {
            _ = interrupt.recv() => true,
            _ = terminate.recv() => true,
            () = tokio::time::sleep(progress::TICK) => false,
        };
        if is_signal {
            if std::mem::replace(&mut is_stopping, true) {
                return Ok(());
            }
            bar.suspend(|| note("stopping when what is under way has arrived; a second signal does not wait"));
            migration.stop();
        }
        let report = migration.report();
        bar.set_length(report.rows.values().map(|row| row.moved.max(row.found.unwrap_or(0))).sum());
        bar.set_position(report.rows.values().map(|row| row.moved).sum());
        report.left_out.iter().skip(left_out).for_each(|line| bar.suspend(|| note(&format!("left out: {line}"))));
        left_out = report.left_out.len();
        for (name, row) in &report.rows {
            if told.insert(name.clone(), row.trouble.clone()).as_ref() != Some(&row.trouble) {
                bar.suspend(|| note(&format!("{name}: {}", row.trouble.as_deref().unwrap_or("under way"))));
            }
        }
    }
}

fn show(report: &Report, is_dry_run: bool) -> String {
    let made: Vec<String> = report.definitions.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
    let mut lines = Vec::from_iter(
        (!made.is_empty()).then(|| format!("{}: {}", if is_dry_run { "to be made" } else { "made" }, made.join(", "))),
    );
    lines.extend(report.notes.iter().map(|line| format!("note: {line}")));
    lines.extend(report.left_out.iter().map(|line| format!("left out: {line}")));
    let more = report.left_out_count - report.left_out.len() as u64;
    lines.extend((more > 0).then(|| format!("left out: {more} more")));
    let row = |(name, row): (&String, &Row)| {
        let counts = [row.found, Some(row.moved), Some(row.flagged), row.left, row.at_target];
        let counts = counts.map(|count| count.map_or_else(|| "-".to_owned(), |count| count.to_string()));
        [name.clone()].into_iter().chain(counts).chain(row.trouble.clone()).collect()
    };
    let rows: Vec<Vec<String>> = report.rows.iter().map(row).collect();
    let table = table(&["WHAT", "FOUND", "MOVED", "FLAGGED", "LEFT", "AT TARGET", ""], &rows);
    printable::lines(&lines) + if rows.is_empty() { "" } else { &table }
}
