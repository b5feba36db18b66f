//! Clients are served only while this node has a lease from the majority of its cluster: without one it does not know where
//! messages go, and the others may have given away what its clients hold.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use braid_broker::{Broker, Item, Mailbox};
use braid_cluster::{Meta, Standing};
use braid_types::{CloseReason, ConnectionId, Event};
use dashmap::DashMap;
use tokio::sync::{Notify, watch};

use crate::limits::{RIGHTS_PAUSE_MS, STANDING_RETRY_MS};
use crate::replicas;

/// Of a connection's number, the part that counts within a run: enough for a thousand new connections a second for two
/// years.
const CONNECTION_BITS: u32 = 36;

/// What a client is told then.
pub(crate) const SERVES_NOBODY: &str = "this node serves no clients; another one of its cluster does";

/// The clients of this node, and whether there may be any.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    connected: DashMap<ConnectionId, Arc<Mailbox>>,
    is_serving: AtomicBool,
    /// An operator has asked for it: nobody is let in again.
    is_drained: AtomicBool,
    /// The number of this run, and of the last connection in it.
    incarnation: AtomicU64,
    last_connection: AtomicU64,
}

impl Clients {
    /// A run with this number begins.
    pub(crate) fn begin(&self, incarnation: u64) {
        self.incarnation.store(incarnation, Ordering::Relaxed);
        self.is_serving.store(true, Ordering::Relaxed);
    }

    /// Clients may be let in.
    pub(crate) fn is_serving(&self) -> bool {
        self.is_serving.load(Ordering::Relaxed)
    }

    /// Nobody is let in again.
    pub(crate) fn is_drained(&self) -> bool {
        self.is_drained.load(Ordering::Relaxed)
    }

    /// A number for a new connection, never used before in the cluster.
    pub(crate) fn allocate(&self) -> ConnectionId {
        let number = self.last_connection.fetch_add(1, Ordering::Relaxed) + 1;
        ConnectionId(self.incarnation.load(Ordering::Relaxed) << CONNECTION_BITS | number)
    }

    /// A client has connected. Whether it is let in is decided when it logs in: before that not every client takes a reason.
    pub(crate) fn connected(&self, mailbox: &Arc<Mailbox>) {
        self.connected.insert(mailbox.connection(), Arc::clone(mailbox));
    }

    pub(crate) fn disconnected(&self, connection: ConnectionId) {
        self.connected.remove(&connection);
    }

    /// Those that have logged in.
    pub(crate) fn all(&self) -> Vec<Arc<Mailbox>> {
        self.connected.iter().filter(|mailbox| mailbox.client().is_some()).map(|mailbox| Arc::clone(&mailbox)).collect()
    }

    /// Has all clients look at their rights whenever somebody's have changed, and `then` whoever else has to.
    pub(crate) async fn follow_rights(self: Arc<Self>, changed: Arc<Notify>, then: impl Fn()) {
        loop {
            changed.notified().await;
            self.connected.iter().for_each(|client| client.push(Item::RightsChanged));
            then();
            // Many changes at once are one.
            tokio::time::sleep(Duration::from_millis(RIGHTS_PAUSE_MS)).await;
        }
    }

    /// Ends all connections, and lets nobody in again.
    pub(crate) fn drain(&self) {
        self.is_drained.store(true, Ordering::Relaxed);
        self.close();
    }

    /// Ends all connections, and lets nobody in.
    fn close(&self) {
        self.is_serving.store(false, Ordering::Relaxed);
        self.connected.iter().for_each(|client| client.request_close(left_alone()));
    }
}

/// Sees to it that clients are served only while the node may do so, until it stops.
pub(crate) async fn keep(clients: Arc<Clients>, meta: Meta, broker: Arc<Broker>) {
    let mut standing = meta.standing();
    loop {
        let now = *standing.borrow_and_update();
        match now {
            Standing::Serving if clients.is_serving() || clients.is_drained() => {}
            Standing::Serving => {
                tracing::info!("this node has found the others again; it serves clients");
                clients.is_serving.store(true, Ordering::Relaxed);
            }
            Standing::Alone if clients.is_serving() => {
                tracing::error!("this node does not reach a majority of its cluster; its clients are disconnected");
                clients.close();
            }
            Standing::Alone => {}
            Standing::Lost => {
                clients.close();
                meta.end_run();
                broker.others.start_over().await;
                let incarnation = begin_again(&meta).await;
                broker.begin_run(incarnation);
                clients.incarnation.store(incarnation, Ordering::Relaxed);
                let mut later = standing.clone();
                later.mark_unchanged();
                // Clients may come in when this node knows again what those of others want.
                let knowing = async {
                    broker.others.acquainted().await;
                    replicas::catch_up(&broker, &meta).await;
                };
                tokio::select! {
                    () = knowing => {}
                    // This run was given up, too: it will never know.
                    () = until_lost(&mut later) => continue,
                }
            }
        }
        if standing.changed().await.is_err() {
            return;
        }
    }
}

/// Returns when the node is given up once more.
async fn until_lost(standing: &mut watch::Receiver<Standing>) {
    while standing.changed().await.is_ok() {
        if *standing.borrow_and_update() == Standing::Lost {
            return;
        }
    }
    std::future::pending::<()>().await;
}

/// The run of a node that a connection was made in.
pub(crate) fn run_of(connection: ConnectionId) -> u64 {
    connection.0 >> CONNECTION_BITS
}

/// Begins another run, as soon as the others take note of it.
async fn begin_again(meta: &Meta) -> u64 {
    loop {
        match meta.node_started().await {
            Ok(incarnation) => return incarnation,
            Err(error) => tracing::warn!(%error, "this node was given up and could not begin again yet"),
        }
        tokio::time::sleep(Duration::from_millis(STANDING_RETRY_MS)).await;
    }
}

fn left_alone() -> Event {
    Event::Close { reason: CloseReason::ShuttingDown, text: String::from(SERVES_NOBODY) }
}
