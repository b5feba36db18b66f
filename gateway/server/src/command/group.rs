//! `braidmq group`: asks a node over HTTP what groups it has, and prints it for people or programs.

use std::io::Write;

use braid_admin::{ExplainedDocument, ExplanationDocument, GroupDocument, GroupsDocument, MemberDocument, escaped};

use super::{
    error::CommandError,
    group_change,
    node_api::print,
    printable::{self, table},
};
use crate::cli::{GroupCommand, GroupList};

/// Asks and prints.
///
/// # Errors
/// The node does not answer, or there is no such group.
pub(crate) async fn run(command: &GroupCommand, output: &mut impl Write) -> Result<(), CommandError> {
    match command {
        GroupCommand::List(GroupList { vhost, view }) => {
            let query = vhost.as_ref().map(|vhost| format!("?vhost={}", escaped(vhost))).unwrap_or_default();
            print(view, &format!("/v1/groups{query}"), output, list).await
        }
        GroupCommand::Show(group) => print(&group.view, &group_change::path("/v1/groups", group), output, show).await,
        GroupCommand::Explain(group) => {
            print(&group.view, &(group_change::path("/v1/groups", group) + "/explanation"), output, explain).await
        }
        GroupCommand::Declare(declare) => group_change::declare(declare, output).await,
        GroupCommand::Purge(group) => group_change::purge(group, output).await,
        GroupCommand::Delete { group, force } => group_change::delete(group, *force, output).await,
        GroupCommand::Move(wanted) => group_change::move_messages(wanted, output).await,
    }
}

fn list(document: &GroupsDocument) -> String {
    let rows: Vec<Vec<String>> = document.groups.iter().map(row).collect();
    if rows.is_empty() {
        return "no groups\n".to_owned();
    }
    table(&["VHOST", "NAME", "KIND", "CLASS", "READY", "UNACKED", "MEMBERS", "PROTOCOLS"], &rows)
}

fn row(group: &GroupDocument) -> Vec<String> {
    vec![
        group.vhost.clone(),
        group.name.clone(),
        group.kind.clone(),
        group.class.clone(),
        match group.class.as_str() {
            _ if !group.is_away => group.ready.to_string(),
            "quorum" => "nobody leads it".to_owned(),
            _ => format!("node {} is down", group.leader),
        },
        group.unacked.to_string(),
        group.members.len().to_string(),
        protocols(group),
    ]
}

/// How many members speak what: `amqp 3, nats 1`.
pub(super) fn protocols(group: &GroupDocument) -> String {
    let count = |protocol: &str| group.members.iter().filter(|member| member.protocol == protocol).count();
    let counts = ["amqp", "mqtt", "nats"].map(|protocol| (protocol, count(protocol)));
    let present = counts.iter().filter(|(_, count)| *count > 0).map(|(protocol, count)| format!("{protocol} {count}"));
    present.collect::<Vec<_>>().join(", ")
}

fn show(group: &GroupDocument) -> String {
    let facts = [
        ("name", group.name.clone()),
        ("vhost", group.vhost.clone()),
        ("kind", group.kind.clone()),
        ("class", group.class.clone()),
        ("partition", format!("{} (led by node {}, epoch {})", group.partition, group.leader, group.epoch)),
        ("ready", group.ready.to_string()),
        ("unacked", group.unacked.to_string()),
        ("members", group.members.len().to_string()),
    ];
    let mut text: String =
        facts.iter().map(|(name, value)| format!("{name:9}  {}\n", printable::line(value))).collect();
    if !group.members.is_empty() {
        let rows: Vec<Vec<String>> = group.members.iter().map(member_row).collect();
        text.push('\n');
        text.push_str(&table(&MEMBER_HEADINGS, &rows));
    }
    text
}

fn explain(document: &ExplanationDocument) -> String {
    let mut text = String::new();
    let line = |finding: &String| format!("* {}\n", printable::line(finding));
    for ExplainedDocument { group, bindings, findings } in &document.groups {
        text.push_str(&show(group));
        for binding in bindings {
            text.push_str(&format!("bound to   {}\n", printable::line(binding)));
        }
        text.extend(findings.iter().map(line));
        text.push('\n');
    }
    text.extend(document.findings.iter().map(line));
    text
}

const MEMBER_HEADINGS: [&str; 9] =
    ["PROTOCOL", "NODE", "LABEL", "PEER", "CREDIT", "UNACKED", "PRIORITY", "FILTER", "SKIPPED"];

fn member_row(member: &MemberDocument) -> Vec<String> {
    let or_dash = |text: &Option<String>| text.clone().unwrap_or_else(|| "-".to_owned());
    vec![
        member.protocol.clone(),
        member.node.to_string(),
        member.label.clone(),
        member.peer.clone(),
        member.credit_messages.map_or_else(|| "unlimited".to_owned(), |credit| credit.to_string()),
        member.unacked.to_string(),
        member.priority.to_string(),
        or_dash(&member.filter),
        or_dash(&member.skipped),
    ]
}

#[cfg(test)]
mod tests;
