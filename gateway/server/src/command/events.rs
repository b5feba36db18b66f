//! `braidmq events`: the chronicles of all nodes, oldest line first.

use std::io::Write;

use braid_admin::escaped;
use braid_service::ChronicleLine;
use serde::Deserialize;

use super::{
    error::CommandError,
    node_api::print,
    note::note,
    printable::{table, time},
};
use crate::cli::Events;

#[derive(Deserialize)]
struct EventsDocument {
    events: Vec<ChronicleLine>,
    silent_nodes: Vec<u64>,
}

pub(super) async fn run(Events { words, limit, view }: &Events, output: &mut impl Write) -> Result<(), CommandError> {
    print(view, &format!("/v1/events?limit={limit}&search={}", escaped(&words.join(" "))), output, show).await
}

fn show(EventsDocument { events, silent_nodes }: &EventsDocument) -> String {
    silent_nodes
        .iter()
        .for_each(|node| note(&format!("node {node} does not answer: what was done through it is missing")));
    let row = |ChronicleLine { at_ms, node, deed, user, peer }| {
        vec![time(at_ms), node.to_string(), user, peer, deed.action, deed.vhost, deed.subject]
    };
    let rows: Vec<Vec<String>> = events.iter().rev().cloned().map(row).collect();
    if rows.is_empty() {
        "no events\n".to_owned()
    } else {
        table(&["TIME", "NODE", "USER", "FROM", "ACTION", "VHOST", "SUBJECT"], &rows)
    }
}
