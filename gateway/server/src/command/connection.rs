//! `braidmq connection`: lists the clients of all nodes, and disconnects some.

use std::io::Write;

use braid_admin::escaped;
use serde_json::Value;

use super::{
    error::CommandError,
    node_api::{ask, print, read, tell},
    printable::{cell, table, time},
};
use crate::cli::ConnectionCommand;

const PATH: &str = "/api/connections";

pub(super) async fn run(command: &ConnectionCommand, output: &mut impl Write) -> Result<(), CommandError> {
    let (peer, user, server) = match command {
        ConnectionCommand::List(view) => return print(view, PATH, output, |all: &Vec<Value>| list(all)).await,
        ConnectionCommand::Close { peer, user, server } => (peer.as_deref(), user.as_deref(), server),
    };
    let mut meant: Vec<Value> = read(&ask(server, PATH).await?)?;
    meant.retain(|one| peer == Some(address(one)) || user.is_some_and(|user| one["user"] == user));
    let path = match (user, meant.as_slice()) {
        (_, []) => {
            return Err(CommandError::Outcome(
                "there is no such client; `braidmq connection list` has them".to_owned(),
            ));
        }
        (Some(user), _) => format!("{PATH}/username/{}", escaped(user)),
        (None, [one]) => format!("{PATH}/{}", escaped(&cell(&one["name"]))),
        (None, _) => {
            return Err(CommandError::Outcome(
                "several clients have that address; the console tells them apart".to_owned(),
            ));
        }
    };
    tell(server, "DELETE", &path, "").await?;
    Ok(writeln!(output, "closed {}", meant.len())?)
}

fn list(all: &[Value]) -> String {
    let row = |one: &Value| {
        let mut row = vec![address(one).to_owned(), time(one["connected_at"].as_u64().unwrap_or(0))];
        row.extend(
            ["protocol", "user", "vhost", "node", "state", "ssl", "user_provided_name"].map(|field| cell(&one[field])),
        );
        row
    };
    let headings = ["ADDRESS", "SINCE", "PROTOCOL", "USER", "VHOST", "NODE", "STATE", "TLS", "NAME"];
    if all.is_empty() {
        "no connections\n".to_owned()
    } else {
        table(&headings, &all.iter().map(row).collect::<Vec<_>>())
    }
}

/// The name of a connection is `CLIENT -> LISTENER`.
fn address(connection: &Value) -> &str {
    connection["name"].as_str().and_then(|name| name.split(' ').next()).unwrap_or_default()
}
