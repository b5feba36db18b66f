//! The administration of one node asks that of all others: for their connections, their figures. What is asked and answered is its
//! own business; here it is bytes.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use braid_peer::{Lane, Peers};
use braid_proto::peer::{answer, question};
use bytes::Bytes;
use futures_util::future::BoxFuture;

use crate::limits::INQUIRY_MS;

type Answering = Box<dyn Fn(Bytes) -> BoxFuture<'static, Option<Bytes>> + Send + Sync>;

/// The way of inquiries to other nodes, and from them.
pub struct Inquiries {
    peers: Arc<Peers>,
    answering: OnceLock<Answering>,
}

impl Inquiries {
    pub(crate) fn new(peers: Arc<Peers>) -> Self {
        Self { peers, answering: OnceLock::new() }
    }

    /// Says who answers on this node.
    pub fn answer_by(&self, answering: impl Fn(Bytes) -> BoxFuture<'static, Option<Bytes>> + Send + Sync + 'static) {
        self.answering.get_or_init(|| Box::new(answering));
    }

    /// Asks another node. `None`: it does not answer in time, or is of a version that does not know the inquiry.
    pub async fn ask(&self, node: u64, inquiry: Bytes) -> Option<Bytes> {
        // Answers may be large: leases must not wait behind them.
        let (about, patience) = (question::About::Inquiry(inquiry), Duration::from_millis(INQUIRY_MS));
        match self.peers.ask(node, Lane::Snapshots, about, patience).await {
            Ok(answer::About::Inquiry(answer)) => Some(answer),
            _ => None,
        }
    }

    pub(crate) async fn answer(&self, inquiry: Bytes) -> Option<Bytes> {
        self.answering.get()?(inquiry).await
    }
}

impl std::fmt::Debug for Inquiries {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Inquiries").finish_non_exhaustive()
    }
}
