//! `braidmq cluster`: asks a node over HTTP about its cluster, or to change it.

use std::cmp::Reverse;
use std::io::Write;

use braid_admin::{ClusterDocument, NodeDocument};

use braid_service::{AccessSettings, Recovery, recover_cluster};

use super::{
    error::CommandError,
    node_api::{ask, read, tell},
    printable::{self, table},
};
use crate::cli::{ClusterCommand, ClusterForget, ClusterShrink, ClusterStatus, HttpServer};
use crate::config::Config;
use crate::server;

/// Asks, and says what was done.
///
/// # Errors
/// The node does not answer, or refuses.
pub(crate) async fn run(command: &ClusterCommand, output: &mut impl Write) -> Result<(), CommandError> {
    match command {
        ClusterCommand::Status(ClusterStatus { json, server }) => {
            let body = ask(server, "/v1/cluster").await?;
            if *json {
                writeln!(output, "{body}")?;
                return Ok(());
            }
            output.write_all(show(&read(&body)?).as_bytes())?;
        }
        ClusterCommand::Drain(server) => {
            tell(server, "POST", "/v1/cluster/drain", "{}").await?;
            writeln!(output, "the node serves no clients any more")?;
        }
        ClusterCommand::Leave(server) => {
            tell(server, "POST", "/v1/cluster/leave", "{}").await?;
            writeln!(output, "the node has left its cluster, and stops")?;
        }
        ClusterCommand::Forget(ClusterForget { node, with_queues, server }) => {
            let path = format!("/v1/cluster/nodes/{node}?with_queues={with_queues}");
            tell(server, "DELETE", &path, "").await?;
            writeln!(output, "forgot node {node}")?;
        }
        ClusterCommand::Recover { files, yes } => {
            let loaded = Config::load(&files.flags().sources());
            let loaded = loaded.map_err(|error| CommandError::Outcome(error.to_string()))?;
            let recovered = recover_cluster(&server::options(&loaded, AccessSettings::default()), *yes).await;
            let recovery = recovered.map_err(|error| CommandError::Outcome(error.to_string()))?;
            output.write_all(describe(&recovery, *yes).as_bytes())?;
        }
        ClusterCommand::Shrink(ClusterShrink { count, server }) => shrink(*count, server, output).await?,
    }
    Ok(())
}

/// Has the nodes leave whose names end in `count` or a higher number, the highest first. One that does not run is forgotten.
async fn shrink(count: u64, server: &HttpServer, output: &mut impl Write) -> Result<(), CommandError> {
    let cluster: ClusterDocument = read(&ask(server, "/v1/cluster").await?)?;
    if cluster.nodes.len() as u64 > count && cluster.nodes.iter().any(|node| place(&node.address).is_none()) {
        let text = "nodes have names without numbers: have each leave by itself (`cluster leave`)";
        return Err(CommandError::Outcome(text.to_owned()));
    }
    let numbered = cluster.nodes.iter().filter_map(|node| Some((place(&node.address)?, node)));
    let mut leaving: Vec<(u64, &NodeDocument)> = numbered.filter(|(place, _)| *place >= count).collect();
    // Nobody leaves while another one is down.
    leaving.sort_by_key(|(place, node)| (node.state == "running", Reverse(*place)));
    if leaving.is_empty() {
        writeln!(output, "no node has to leave")?;
    }
    for (_, node) in leaving {
        if node.state == "running" {
            let (host, _) = node.address.rsplit_once(':').unwrap_or_default();
            let port = server.http.rsplit_once(':').map_or("6720", |(_, port)| port);
            let there = HttpServer { http: format!("{host}:{port}"), ..server.clone() };
            tell(&there, "POST", "/v1/cluster/leave?stopped_later=true", "{}").await?;
        } else {
            tell(server, "DELETE", &format!("/v1/cluster/nodes/{}?with_queues=false", node.node), "").await?;
        }
        writeln!(output, "{} has left the cluster", printable::line(&node.address))?;
    }
    Ok(())
}

/// 4 for `mq-4.mq-nodes.default.svc:6730`.
fn place(address: &str) -> Option<u64> {
    let (host, _) = address.rsplit_once(':')?;
    host.split('.').next()?.rsplit_once('-')?.1.parse().ok()
}

/// What a recovery costs, or has cost.
fn describe(recovery: &Recovery, is_done: bool) -> String {
    let Recovery { node, votes, given_up, lost, kept } = recovery;
    if given_up.is_empty() {
        return format!("Node {node} is the only one of its cluster: there is nothing to recover from.\n");
    }
    let others: Vec<String> =
        given_up.iter().map(|(node, address)| format!("{node} ({})", printable::line(address))).collect();
    let mut text = format!("Node {node} goes on alone. These are given up for good: {}.\n", others.join(", "));
    if !votes {
        text.push_str(
            "It did not vote: a node that did may know of more queues and users. Recover from that one if you can.\n",
        );
    }
    if !lost.is_empty() {
        let names: Vec<String> = lost.iter().map(|name| printable::line(name)).collect();
        text.push_str(&format!("Queues that were nowhere else are lost: {}.\n", names.join(", ")));
    }
    text.push_str(&format!(
        "{kept} replicated queues, or a few more, go on with what this node has. What the others confirmed without it is lost, and what was \
         acknowledged there comes again.\n"
    ));
    text.push_str(if is_done {
        "Done. Start it, and have new nodes join it, with empty data directories.\n"
    } else {
        "Nothing was changed. Make sure that no other node runs, then `--yes` does it.\n"
    });
    text
}

fn show(cluster: &ClusterDocument) -> String {
    let row = |node: &NodeDocument| {
        let role = match (cluster.leader == Some(node.node), node.votes) {
            (true, _) => "leads",
            (false, true) => "votes",
            (false, false) => "follows",
        };
        let number = if node.node == cluster.node { format!("{} (this)", node.node) } else { node.node.to_string() };
        vec![
            number,
            printable::line(&node.address),
            printable::line(&node.state),
            role.to_owned(),
            node.groups.to_string(),
            format!("{} of {}", node.leads, node.decides_in),
            node.behind.map_or_else(String::new, |entries| entries.to_string()),
        ]
    };
    let rows: Vec<Vec<String>> = cluster.nodes.iter().map(row).collect();
    let mut text = table(&["NODE", "ADDRESS", "STATE", "CATALOG", "QUEUES", "LEADS", "BEHIND"], &rows);
    text.push_str(match (cluster.is_serving, cluster.leader) {
        (true, _) => "",
        (false, None) => {
            "this node does not reach a majority of its cluster: it serves no clients, and the states may be old ones\n"
        }
        (false, Some(_)) => "this node serves no clients: it was drained, or has just come back to its cluster\n",
    });
    text
}

#[cfg(test)]
mod tests {
    use super::place;

    #[test]
    fn only_names_with_a_number_have_a_place() {
        let table = [
            ("mq-4.mq-nodes.default.svc:6730", Some(4)),
            ("a-b-11:6730", Some(11)),
            ("mq-nodes.default.svc:6730", None),
            ("10.0.0.4:6730", None),
            ("", None),
        ];
        for (address, expected) in table {
            assert_eq!(place(address), expected, "{address}");
        }
    }
}
