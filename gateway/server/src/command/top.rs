//! `braidmq top`: the longest or the busiest groups, again and again.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use braid_admin::{GroupDocument, GroupsDocument};

use super::{
    error::CommandError,
    group::protocols,
    node_api::{ask, read},
    printable::table,
};
use crate::cli::Top;

const CLEAR_SCREEN: &str = "\x1b[H\x1b[J";

pub(super) async fn run(
    Top { rows, by, every, count, view }: &Top,
    output: &mut impl Write,
) -> Result<(), CommandError> {
    let is_watched = io::stdout().is_terminal() && !view.json;
    for look in 0..count.unwrap_or(if is_watched { u64::MAX } else { 1 }) {
        if look > 0 {
            tokio::time::sleep(Duration::from_secs(*every)).await;
        }
        let GroupsDocument { mut groups } = read(&ask(&view.server, "/v1/groups").await?)?;
        groups.sort_by(|one, other| {
            let rate = |group: &GroupDocument| group.published_per_s + group.delivered_per_s;
            let (longer, busier) =
                ((other.ready + other.unacked).cmp(&(one.ready + one.unacked)), rate(other).total_cmp(&rate(one)));
            if by == "rate" { busier.then(longer) } else { longer.then(busier) }
        });
        let (all, ready): (usize, u64) = (groups.len(), groups.iter().map(|group| group.ready).sum());
        groups.truncate(*rows);
        if view.json {
            writeln!(output, "{}", serde_json::json!(GroupsDocument { groups }))?;
            continue;
        }
        let rows: Vec<Vec<String>> = groups.iter().map(row).collect();
        let table = table(&["VHOST", "NAME", "READY", "UNACKED", "IN/S", "OUT/S", "ACK/S", "MEMBERS"], &rows);
        write!(
            output,
            "{}{all} groups, {ready} messages ready\n\n{table}",
            if is_watched { CLEAR_SCREEN } else { "" }
        )?;
    }
    Ok(())
}

fn row(group: &GroupDocument) -> Vec<String> {
    let ready = if group.is_away { "down".to_owned() } else { group.ready.to_string() };
    let mut row = vec![group.vhost.clone(), group.name.clone(), ready, group.unacked.to_string()];
    row.extend(
        [group.published_per_s, group.delivered_per_s, group.acknowledged_per_s].map(|rate| format!("{rate:.1}")),
    );
    row.push(if group.members.is_empty() { "none".to_owned() } else { protocols(group) });
    row
}
