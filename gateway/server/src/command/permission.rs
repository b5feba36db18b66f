//! `braidmq permission`, `braidmq vhost`: asks a node over HTTP what users may do, and changes it.

use std::io::Write;

use braid_admin::{
    AllRightsDocument, QuotaDocument, QuotaHolder, QuotasDocument, RightsDocument, RightsWish, TopicsDocument, escaped,
};

use serde::Deserialize;

use super::{
    error::CommandError,
    node_api::{ask, print, read, tell},
    printable, progress,
};
use crate::cli::{
    HttpServer, ImportFile, LimitCommand, LimitOf, Patterns, PermissionCommand, PermissionOf, PermissionSet,
    PermissionTopic, VhostCommand, VhostName,
};

#[derive(Deserialize)]
struct ImportedDocument {
    left_out: Vec<String>,
}

#[derive(Deserialize)]
struct VhostsDocument {
    vhosts: Vec<String>,
}

/// Asks, and says what was done.
///
/// # Errors
/// The node does not answer, or refuses.
pub(crate) async fn run(command: &PermissionCommand, output: &mut impl Write) -> Result<(), CommandError> {
    match command {
        PermissionCommand::Set(PermissionSet { patterns, of }) => change(of, &wish(patterns), output).await?,
        PermissionCommand::Topic(PermissionTopic { write, read, exchange, of, .. }) => {
            let topics = write.clone().zip(read.clone()).map(|(write, read)| TopicsDocument { write, read });
            let wanted = RightsWish { topics: [(exchange.clone(), topics)].into(), ..RightsWish::default() };
            change(of, &wanted, output).await?;
        }
        PermissionCommand::Clear(of) => {
            tell(&of.server, "DELETE", &path(of), "").await?;
            writeln!(output, "{} may do nothing in {}", printable::line(&of.user), printable::line(&of.vhost))?;
        }
        PermissionCommand::List(view) => {
            print(view, "/v1/rights", output, |all: &AllRightsDocument| all.rights.iter().map(show).collect()).await?;
        }
    }
    Ok(())
}

/// The same for vhosts.
///
/// # Errors
/// The node does not answer, or refuses.
pub(crate) async fn run_on_vhosts(command: &VhostCommand, output: &mut impl Write) -> Result<(), CommandError> {
    let path = |name: &str| format!("/v1/vhosts/{}", escaped(name));
    match command {
        VhostCommand::Add(VhostName { name, server }) => {
            tell(server, "PUT", &path(name), "{}").await?;
            writeln!(output, "added {}", printable::line(name))?;
        }
        VhostCommand::Remove(VhostName { name, server }) => {
            tell(server, "DELETE", &path(name), "").await?;
            writeln!(output, "removed {}", printable::line(name))?;
        }
        VhostCommand::List(view) => {
            print(view, "/v1/vhosts", output, |all: &VhostsDocument| printable::lines(&all.vhosts)).await?;
        }
    }
    Ok(())
}

/// Says how much users and vhosts may have, or changes it.
///
/// # Errors
/// The node does not answer, or refuses.
pub(crate) async fn limit(command: &LimitCommand, output: &mut impl Write) -> Result<(), CommandError> {
    let (of, wanted) = match command {
        LimitCommand::User(wanted) => (QuotaHolder::User, wanted),
        LimitCommand::Vhost(wanted) => (QuotaHolder::Vhost, wanted),
        LimitCommand::List(view) => {
            return print(view, "/v1/quotas", output, |all: &QuotasDocument| {
                all.quotas.iter().map(show_quota).collect()
            })
            .await;
        }
    };
    let LimitOf { name, connections, queues, messages_per_s, bytes_per_s, server } = wanted;
    let (connections, queues, messages_per_s, bytes_per_s) = (*connections, *queues, *messages_per_s, *bytes_per_s);
    let quota = QuotaDocument { of, name: name.clone(), connections, queues, messages_per_s, bytes_per_s };
    let body = serde_json::to_string(&quota).map_err(std::io::Error::from)?;
    tell(server, "PUT", "/v1/quotas", &body).await?;
    writeln!(output, "changed {}", printable::line(name))?;
    Ok(())
}

/// Writes down all that was declared.
///
/// # Errors
/// The node does not answer.
pub(crate) async fn export(server: &HttpServer, output: &mut impl Write) -> Result<(), CommandError> {
    output.write_all(ask(server, "/v1/definitions").await?.as_bytes())?;
    Ok(())
}

/// Has all that a file names declared.
///
/// # Errors
/// The node does not answer, or some of it cannot be.
pub(crate) async fn import(
    ImportFile { file, server }: &ImportFile,
    output: &mut impl Write,
) -> Result<(), CommandError> {
    let text = if file.as_os_str() == "-" {
        std::io::read_to_string(std::io::stdin())?
    } else {
        std::fs::read_to_string(file)?
    };
    let waiting = progress::spinner("importing");
    let body = tell(server, "POST", "/v1/definitions", &text).await?;
    drop(waiting);
    let ImportedDocument { left_out } = read(&body)?;
    if left_out.is_empty() {
        writeln!(output, "everything is there")?;
        return Ok(());
    }
    for line in &left_out {
        writeln!(output, "left out: {}", printable::line(line))?;
    }
    Err(CommandError::Outcome(format!("{} were left out; the rest is there", left_out.len())))
}

/// The rights that the flags name.
pub(crate) fn wish(Patterns { configure, write, read }: &Patterns) -> RightsWish {
    let (configure, write, read) = (configure.clone(), write.clone(), read.clone());
    RightsWish { configure, write, read, ..RightsWish::default() }
}

async fn change(of: &PermissionOf, wanted: &RightsWish, output: &mut impl Write) -> Result<(), CommandError> {
    let body = serde_json::to_string(wanted).map_err(std::io::Error::from)?;
    tell(&of.server, "PUT", &path(of), &body).await?;
    writeln!(output, "changed {} in {}", printable::line(&of.user), printable::line(&of.vhost))?;
    Ok(())
}

fn path(PermissionOf { user, vhost, .. }: &PermissionOf) -> String {
    format!("/v1/rights/{}/{}", escaped(user), escaped(vhost))
}

/// One line for a user in a vhost, and one for each exchange whose topics it may not use all.
fn show(rights: &RightsDocument) -> String {
    let RightsDocument { user, vhost, configure, write, read, topics } = rights;
    let mut lines = vec![format!("{user} in {vhost}: configure '{configure}', write '{write}', read '{read}'")];
    for (exchange, TopicsDocument { write, read }) in topics {
        lines.push(format!("{user} in {vhost}, topics of {exchange}: write '{write}', read '{read}'"));
    }
    printable::lines(&lines)
}

fn show_quota(quota: &QuotaDocument) -> String {
    let kind = if quota.of == QuotaHolder::User { "user" } else { "vhost" };
    let all = [
        ("connections", quota.connections.into()),
        ("queues", quota.queues.into()),
        ("messages/s", quota.messages_per_s.into()),
        ("bytes/s", quota.bytes_per_s),
    ];
    let said: Vec<String> =
        all.iter().filter(|(_, most)| *most > 0).map(|(what, most)| format!("{most} {what}")).collect();
    printable::lines(&[format!("{kind} {}: {}", quota.name, said.join(", "))])
}
