//! What other nodes reach of this one, as soon as it is there: the catalog first, then the replicas of partitions, the broker
//! when clients are served.

use std::sync::{Arc, OnceLock};

use braid_broker::{Broker, Quorums};
use braid_cluster::Meta;
use braid_peer::{Caller, Host, Inlet, Outlet};
use braid_proto::peer::declined::Reason;
use braid_proto::peer::{Declined, answer, question};
use futures_util::future::BoxFuture;

use crate::inquiries::Inquiries;

/// The way in for other nodes.
#[derive(Debug)]
pub(crate) struct Doorway {
    meta: OnceLock<Meta>,
    quorums: OnceLock<Arc<Quorums>>,
    broker: OnceLock<Arc<Broker>>,
    inquiries: Arc<Inquiries>,
}

impl Doorway {
    pub(crate) fn new(inquiries: Inquiries) -> Self {
        let (meta, quorums, broker) = Default::default();
        Self { meta, quorums, broker, inquiries: Arc::new(inquiries) }
    }

    pub(crate) fn inquiries(&self) -> Arc<Inquiries> {
        Arc::clone(&self.inquiries)
    }

    /// Questions about the catalog are answered from now on.
    pub(crate) fn open_catalog(&self, meta: &Meta) {
        if self.meta.set(meta.clone()).is_err() {
            tracing::error!("the catalog is open to other nodes already");
        }
    }

    /// Replicas of partitions are reached from now on.
    pub(crate) fn open_replicas(&self, quorums: &Arc<Quorums>) {
        if self.quorums.set(Arc::clone(quorums)).is_err() {
            tracing::error!("the replicas are open to other nodes already");
        }
    }

    /// Links are taken from now on.
    pub(crate) fn open_broker(&self, broker: &Arc<Broker>) {
        if self.broker.set(Arc::clone(broker)).is_err() {
            tracing::error!("the broker is open to other nodes already");
        }
    }
}

impl Host for Doorway {
    fn answer(self: Arc<Self>, from: Caller, about: question::About) -> BoxFuture<'static, answer::About> {
        Box::pin(async move {
            let Some(meta) = self.meta.get() else { return unavailable(String::from("the node starts")) };
            match about {
                question::About::Replica(message) if !meta.catalog().was_forgotten(from.node) => {
                    let Some(quorums) = self.quorums.get() else { return unavailable(String::from("the node starts")) };
                    let answer = quorums.answer(message).await;
                    answer.map_or_else(|error| unavailable(error.to_string()), answer::About::Raft)
                }
                question::About::Inquiry(inquiry) if !meta.catalog().was_forgotten(from.node) => {
                    let answer = self.inquiries.answer(inquiry).await;
                    answer.map_or_else(|| unavailable(String::from("nobody answers that")), answer::About::Inquiry)
                }
                about => meta.answer(from, about).await,
            }
        })
    }

    fn link(&self, from: Caller, outlet: &Arc<Outlet>) -> Option<Arc<dyn Inlet>> {
        self.broker.get()?.others.visit(from, outlet)
    }
}

fn unavailable(text: String) -> answer::About {
    answer::About::Declined(Declined { reason: Reason::Unavailable as i32, leader: 0, text })
}
