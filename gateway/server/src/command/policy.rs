//! `braidmq policy`: lists, sets and clears policies and operator policies.

use std::io::Write;

use braid_admin::escaped;
use serde_json::{Value, json};

use super::{
    error::CommandError,
    node_api::{ask, read, tell},
    printable::{self, cell, table},
};
use crate::cli::{PolicyCommand, PolicyName, View};

const ORDINARY: &str = "/api/policies";
const OF_OPERATORS: &str = "/api/operator-policies";

pub(super) async fn run(command: &PolicyCommand, output: &mut impl Write) -> Result<(), CommandError> {
    let (PolicyName { name, vhost, operator, server }, method, body, done) = match command {
        PolicyCommand::List(view) => return list(view, output).await,
        PolicyCommand::Set { policy, pattern, definition, priority, apply_to } => {
            let definition: Value = definition.iter().cloned().collect();
            let body =
                json!({ "pattern": pattern, "definition": definition, "priority": priority, "apply-to": apply_to });
            (policy, "PUT", body.to_string(), "set")
        }
        PolicyCommand::Clear(policy) => (policy, "DELETE", String::new(), "cleared"),
    };
    let root = if *operator { OF_OPERATORS } else { ORDINARY };
    tell(server, method, &format!("{root}/{}/{}", escaped(vhost), escaped(name)), &body).await?;
    Ok(writeln!(output, "{done} {}", printable::line(name))?)
}

async fn list(view: &View, output: &mut impl Write) -> Result<(), CommandError> {
    let ordinary: Vec<Value> = read(&ask(&view.server, ORDINARY).await?)?;
    let of_operators: Vec<Value> = read(&ask(&view.server, OF_OPERATORS).await?)?;
    if view.json {
        return Ok(writeln!(output, "{}", json!({ "policies": ordinary, "operator_policies": of_operators }))?);
    }
    let mut rows = Vec::new();
    for (kind, policy) in
        ordinary.iter().map(|one| ("policy", one)).chain(of_operators.iter().map(|one| ("operator", one)))
    {
        let cells =
            ["vhost", "name", "pattern", "apply-to", "priority", "definition"].map(|field| cell(&policy[field]));
        rows.push([kind.to_owned()].into_iter().chain(cells).collect());
    }
    let headings = ["KIND", "VHOST", "NAME", "PATTERN", "APPLIES TO", "PRIORITY", "DEFINITION"];
    Ok(write!(output, "{}", if rows.is_empty() { "no policies\n".to_owned() } else { table(&headings, &rows) })?)
}
