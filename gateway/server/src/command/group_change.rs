//! `braidmq group declare`, `purge`, `delete` and `move`: asked of the management API, with the rights of a user.

use std::io::Write;

use braid_admin::{GroupDocument, escaped};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{
    error::CommandError,
    node_api::{ask, read, tell},
    printable, progress,
};
use crate::cli::{GroupDeclare, GroupMove, GroupShow};

const QUEUES: &str = "/api/queues";
const GROUPS: &str = "/api/braidmq/groups";

#[derive(Deserialize)]
struct Moved {
    moved: u64,
    stopped: Option<String>,
}

/// Where a group is below `root`.
pub(super) fn path(root: &str, GroupShow { name, vhost, .. }: &GroupShow) -> String {
    format!("{root}/{}/{}", escaped(vhost), escaped(name))
}

pub(super) async fn declare(wanted: &GroupDeclare, output: &mut impl Write) -> Result<(), CommandError> {
    let GroupDeclare { group, class, bind, exchange, arguments } = wanted;
    let mut arguments: Map<String, Value> = arguments.iter().cloned().collect();
    if let Some(class) = class {
        arguments.insert("x-queue-type".to_owned(), if class == "quorum" { "quorum" } else { "classic" }.into());
    }
    let body = json!({ "durable": class.as_deref() != Some("memory"), "arguments": arguments });
    tell(&group.view.server, "PUT", &path(QUEUES, group), &body.to_string()).await?;
    let bindings =
        format!("/api/bindings/{}/e/{}/q/{}", escaped(&group.vhost), escaped(exchange), escaped(&group.name));
    for key in bind {
        tell(&group.view.server, "POST", &bindings, &json!({ "routing_key": key }).to_string()).await?;
    }
    say(group, "declared", None, output)
}

pub(super) async fn purge(group: &GroupShow, output: &mut impl Write) -> Result<(), CommandError> {
    let ready = find(group).await?.ready;
    tell(&group.view.server, "DELETE", &(path(QUEUES, group) + "/contents"), "").await?;
    say(group, "purged", Some(ready), output)
}

pub(super) async fn delete(group: &GroupShow, force: bool, output: &mut impl Write) -> Result<(), CommandError> {
    let found = find(group).await?;
    let (messages, members) = (found.ready + found.delayed + found.unacked, found.members.len());
    if !force && (messages > 0 || members > 0) {
        return Err(CommandError::Outcome(format!(
            "it has {messages} messages and {members} members; --force deletes it all the same"
        )));
    }
    tell(&group.view.server, "DELETE", &format!("{}?if-empty={1}&if-unused={1}", path(QUEUES, group), !force), "")
        .await?;
    say(group, "deleted", Some(messages), output)
}

/// Moves no more than waited at the start: dead letters that die again would come round for ever.
pub(super) async fn move_messages(
    GroupMove { group, to, back, count }: &GroupMove,
    output: &mut impl Write,
) -> Result<(), CommandError> {
    let wanted = find(group).await?.ready.min(count.unwrap_or(u64::MAX));
    let bar = progress::bar(wanted);
    let moving = async {
        while bar.position() < wanted {
            let body = json!({ "to": to, "back": back, "count": wanted - bar.position() }).to_string();
            let Moved { moved, stopped } =
                read(&tell(&group.view.server, "POST", &(path(GROUPS, group) + "/move"), &body).await?)?;
            bar.inc(moved);
            if stopped.is_some() || moved == 0 {
                return stopped.map_or(Ok(()), |why| Err(CommandError::Outcome(why)));
            }
        }
        Ok(())
    };
    let (ended, moved) = (moving.await, bar.position());
    bar.finish_and_clear();
    say(group, "moved", Some(moved), output).and(ended)
}

async fn find(group: &GroupShow) -> Result<GroupDocument, CommandError> {
    let named: braid_admin::ExplanationDocument = read(&ask(&group.view.server, &path(GROUPS, group)).await?)?;
    match named.groups.into_iter().map(|one| one.group).find(|one| one.name == group.name) {
        Some(found) if found.is_away => {
            Err(CommandError::Outcome("its node is down: nobody knows what is in it".to_owned()))
        }
        found => found.ok_or_else(|| {
            CommandError::Outcome("that is the name of a share; `group list` has those of its groups".to_owned())
        }),
    }
}

fn say(group: &GroupShow, done: &str, messages: Option<u64>, output: &mut impl Write) -> Result<(), CommandError> {
    let name = printable::line(&group.name);
    Ok(match messages {
        _ if group.view.json => writeln!(output, "{}", json!({ done: group.name, "messages": messages })),
        Some(messages) => writeln!(output, "{done} {name}: {messages} messages"),
        None => writeln!(output, "{done} {name}"),
    }?)
}
