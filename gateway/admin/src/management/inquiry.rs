//! What only each node knows of itself: its figures and its clients. A page asks all nodes that run; one that does not answer in time
//! is left out.

use std::sync::Arc;
use std::time::Duration;

use braid_catalog::NodeState;
use braid_service::Node;
use braid_types::{CloseReason, Event};
use bytes::Bytes;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use super::{client_document::ClientDocument, view::Management};
use crate::{Inspection, diagnosis::Checkup, far_members, limits::REPORT_MS};

/// What a node is asked. It answers with a list.
#[derive(Debug, Deserialize, Serialize)]
pub(super) enum Inquiry {
    /// Its vitals.
    Vitals,
    /// Who its members of these replicated groups are; `far_members.rs` asks it.
    Members(far_members::Wanted),
    /// All that a diagnosis needs of it.
    Checkup,
    /// The newest lines of its chronicle that have these words.
    Chronicle { search: String, count_max: usize },
    /// Its clients: those with these numbers, which are sorted, or all.
    Clients(Option<Vec<u64>>),
    /// It disconnects those of these clients that it has, and says their numbers.
    Close { clients: Vec<u64>, reason: String },
}

impl Management {
    /// From now on other nodes get answers. The node must not keep itself alive by that.
    pub(super) fn answer_others(&self) {
        let (node, inspection) = (Arc::downgrade(&self.node), Arc::downgrade(&self.inspection));
        self.node.cluster().inquiries().answer_by(move |inquiry| {
            let both = node.upgrade().zip(inspection.upgrade());
            Box::pin(async move {
                let ((node, inspection), inquiry) = (both?, serde_json::from_slice(&inquiry).ok()?);
                Some(answer(&node, &inspection, &inquiry).await.to_string().into())
            })
        });
    }

    /// The answers of all nodes in one list, this node's first.
    pub(super) async fn ask_all<T: DeserializeOwned>(&self, inquiry: &Inquiry) -> Vec<T> {
        let running: Vec<u64> = self
            .node
            .catalog()
            .members()
            .filter(|(_, row)| row.state == NodeState::Running)
            .map(|(node, _)| node)
            .collect();
        let text = Bytes::from(json!(inquiry).to_string());
        let others = running.into_iter().filter(|node| *node != self.node.broker().node());
        let others = join_all(others.map(|node| self.node.cluster().inquiries().ask(node, text.clone())));
        let (own, others) = tokio::join!(answer(&self.node, &self.inspection, inquiry), others);
        let others = others.into_iter().flatten().map(|answer| serde_json::from_slice::<Vec<T>>(&answer));
        [serde_json::from_value(own)].into_iter().chain(others).flatten().flatten().collect()
    }
}

async fn answer(node: &Node, inspection: &Inspection, inquiry: &Inquiry) -> Value {
    match inquiry {
        Inquiry::Vitals => json!([inspection.pulse().vitals(node)]),
        Inquiry::Members(wanted) => json!(far_members::tell(node, wanted).await),
        Inquiry::Checkup => json!([Checkup::of(node, inspection).await]),
        Inquiry::Chronicle { search, count_max } => {
            json!([(node.broker().node(), node.chronicle().find(search.clone(), *count_max).await)])
        }
        Inquiry::Clients(wanted) => {
            let mut clients = node.clients();
            clients.retain(|client| {
                wanted.as_ref().is_none_or(|wanted| wanted.binary_search(&client.connection().0).is_ok())
            });

            let until = Instant::now() + Duration::from_millis(REPORT_MS);
            let reports = join_all(clients.iter().map(|client| timeout_at(until, client.request_report()))).await;
            // One that does not report is ending, or is an agent of this API.
            let reported =
                clients.iter().zip(reports).filter_map(|(client, report)| Some((client, report.ok()?.ok()?)));
            reported.map(|(client, report)| json!(ClientDocument::of(node.broker().node(), client, &report))).collect()
        }
        Inquiry::Close { clients, reason } => {
            let mut meant = node.clients();
            meant.retain(|client| clients.binary_search(&client.connection().0).is_ok());
            for client in &meant {
                client.request_close(Event::Close { reason: CloseReason::Administrative, text: reason.clone() });
            }
            meant.iter().map(|client| client.connection().0).collect()
        }
    }
}
