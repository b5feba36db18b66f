//! The HTTP side of a node: `/healthz`, `/metrics`, our own API under `/v1`, RabbitMQ's under `/api`, and the console.
//!
//! Connections come from a listener of their own or, already accepted
//! and partly read, from the one port; both count against the same limit.
//!
//! Invariants: (1) what `/v1` tells is told to this machine, and to users with a tag for it; (2) every error
//! is a JSON object `{"error": {"code", "message"}}`; (3) no request's size or slowness can hold more than the named
//! limits below.
#![forbid(unsafe_code)]

mod admission;
mod cluster;
mod console;
mod dead_letters;
mod definitions;
mod diagnosis;
mod document;
mod explanation;
mod failure;
mod far_members;
mod grant_documents;
mod grantor;
mod groups;
mod health;
mod inspect;
mod inspection;
mod json;
mod limits;
mod management;
mod metrics;
mod page;
mod parameters;
mod process;
mod query;
mod rabbit_metrics;
mod rewound;
mod rights;
mod users;
mod varz;
mod vhost_document;
mod vitals;

use std::{borrow::Borrow, future::Future, net::SocketAddr, pin::pin, sync::Arc, time::Duration};

use axum::{
    Router,
    extract::{DefaultBodyLimit, State},
    http::StatusCode,
    middleware,
    routing::{delete, get, post, put},
};
use braid_service::{Node, Stranger};
use bytes::Bytes;
use hyper::service::Service;
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpListener,
    sync::{OwnedSemaphorePermit, Semaphore, watch},
    task::JoinSet,
};

pub use admission::names_this_machine;
pub use cluster::{Cluster, ClusterDocument, NodeDocument};
pub use definitions::Definitions;
pub use diagnosis::{Diagnosis, Finding, Severity, Summary};
pub use document::{GroupDocument, GroupsDocument, MemberDocument};
pub use explanation::{ExplainedDocument, ExplanationDocument};
pub use grant_documents::{
    AllRightsDocument, QuotaDocument, QuotaHolder, QuotasDocument, RightsDocument, RightsWish, TopicsDocument,
};
pub use grantor::Grantor;
pub use health::Health;
pub use inspect::{Inspect, Named, Sample};
pub use inspection::Inspection;
pub use query::escaped;
pub use rights::Grants;
pub use users::{Change, Users, UsersDocument};

use failure::Failure;
use rewound::Rewound;

/// Answers HTTP. Cheap to clone; clones share the limit of connections.
#[derive(Clone, Debug)]
pub struct HttpService {
    routes: Router,
    connections: Arc<Semaphore>,
    header_timeout: Duration,
}

impl HttpService {
    /// Answers from what `inspect` tells, and has users, their rights and the cluster changed.
    #[must_use]
    pub fn new(
        inspect: Arc<dyn Inspect>,
        (users, grants): (Arc<dyn Users>, Arc<dyn Grants>),
        cluster: Arc<dyn Cluster>,
    ) -> Self {
        let of_grants = Router::new()
            .route("/v1/rights", get(rights::list))
            .route("/v1/rights/{user}/{vhost}", put(rights::change).delete(rights::clear))
            .route("/v1/definitions", get(rights::export).post(rights::import))
            .layer(DefaultBodyLimit::max(usize::try_from(limits::DEFINITIONS_BYTES_MAX).unwrap_or(usize::MAX)))
            .route("/v1/quotas", get(rights::quotas).put(rights::set_quota))
            .route("/v1/vhosts", get(rights::vhosts))
            .route("/v1/vhosts/{name}", put(rights::add_vhost).delete(rights::remove_vhost))
            .with_state(grants);
        let of_cluster = Router::new()
            .route("/v1/cluster", get(cluster::show))
            .route("/v1/cluster/drain", post(cluster::drain))
            .route("/v1/cluster/leave", post(cluster::leave))
            .route("/v1/cluster/nodes/{node}", delete(cluster::forget))
            .with_state(cluster);
        let of_users = Router::new()
            .route("/v1/users", get(users::list))
            .route("/v1/users/{name}", post(users::add).put(users::change).delete(users::remove))
            .route("/v1/users/{name}/tags", put(users::tag))
            .with_state(Arc::clone(&users));
        let routes = Router::new()
            .route("/healthz", get(healthz))
            .route("/healthz/live", get(healthz_live))
            .route("/metrics", get(metrics::show))
            .route("/varz", get(varz::show))
            .route("/v1/groups", get(groups::list))
            .route("/v1/groups/{vhost}/{name}", get(groups::show))
            .route("/v1/groups/{vhost}/{name}/explanation", get(explanation::show))
            .with_state(inspect)
            .merge(of_users)
            .merge(of_grants)
            .merge(of_cluster)
            .merge(console::routes())
            .fallback(|| async { Failure::not_found("there is no such page") })
            .method_not_allowed_fallback(|| async { Failure::method_not_allowed() })
            .layer(DefaultBodyLimit::max(usize::try_from(limits::BODY_BYTES_MAX).unwrap_or(usize::MAX)))
            .layer(middleware::from_fn_with_state(users, admission::admit));
        Self::of(routes)
    }

    /// Says of a node that starts that it does, and nothing else.
    #[must_use]
    pub fn starting() -> Self {
        let health = || async {
            let why = String::from("it starts: it brings back what it kept, or waits for a majority of its cluster");
            Health { troubles: vec![why], ..Health::default() }.answer()
        };
        Self::of(Router::new().route("/healthz/live", get(|| async { "ok\n" })).fallback(health))
    }

    /// The same, with a limit of connections of its own.
    #[must_use]
    pub fn with_own_places(&self) -> Self {
        Self { connections: Arc::new(Semaphore::new(limits::CONNECTIONS_MAX)), ..self.clone() }
    }

    /// The same, with the pages that RabbitMQ's tools know.
    #[must_use]
    pub fn with_management(self, node: &Arc<Node>, inspection: &Arc<Inspection>) -> Self {
        Self { routes: self.routes.merge(management::routes(node, inspection)), ..self }
    }

    fn of(routes: Router) -> Self {
        Self {
            routes,
            connections: Arc::new(Semaphore::new(limits::CONNECTIONS_MAX)),
            header_timeout: Duration::from_millis(limits::HEADER_TIMEOUT_MS),
        }
    }

    /// Accepts and answers until `shutdown` is there, then lets requests that have begun end.
    pub async fn serve(self, listener: impl Borrow<TcpListener>, shutdown: impl Future<Output = ()>) {
        let (stop, stopped) = watch::channel(());
        let mut tasks = JoinSet::new();
        let mut shutdown = pin!(shutdown);
        loop {
            tokio::select! {
                biased;
                () = &mut shutdown => break,
                Some(_) = tasks.join_next() => {}
                accepted = listener.borrow().accept() => match accepted {
                    Ok((stream, peer)) => {
                        let service = self.clone();
                        let mut stopped = stopped.clone();
                        tasks.spawn(async move {
                            // The sender is gone or has spoken: both mean stop.
                            let stop = async move { drop(stopped.changed().await) };
                            service.serve_connection(stream, Bytes::new(), Stranger::at(peer), stop).await;
                        });
                    }
                    Err(error) => {
                        tracing::warn!(%error, "cannot accept an HTTP connection");
                        tokio::time::sleep(Duration::from_millis(limits::ACCEPT_PAUSE_MS)).await;
                    }
                },
            }
        }
        drop(listener);
        drop(stop);
        while tasks.join_next().await.is_some() {}
    }

    /// Answers one connection until it ends, is idle for too long, or `shutdown` is there. `already_read` are the bytes
    /// that were read from it to tell what it speaks; `stranger` is who asks.
    pub async fn serve_connection<S>(
        &self,
        stream: S,
        already_read: Bytes,
        stranger: Stranger,
        shutdown: impl Future<Output = ()>,
    ) where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let peer = stranger.peer;
        let Some(_permit) = self.permit() else {
            tracing::debug!(%peer, "HTTP connection refused: {} are open", limits::CONNECTIONS_MAX);
            return;
        };
        let routes = TowerToHyperService::new(self.routes.clone());
        let service = hyper::service::service_fn(move |mut request: hyper::Request<hyper::body::Incoming>| {
            request.extensions_mut().insert(stranger.clone());
            management::tidy_path(request.uri_mut());
            routes.call(request)
        });
        let connection = hyper::server::conn::http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(self.header_timeout)
            .max_headers(limits::HEADERS_MAX)
            .max_buf_size(limits::HEAD_BYTES_MAX)
            .serve_connection(TokioIo::new(Rewound::new(already_read, stream)), service);
        let mut connection = pin!(connection);
        let lifetime = tokio::time::sleep(Duration::from_millis(limits::LIFETIME_MS));
        tokio::select! {
            result = connection.as_mut() => return log_end(peer, result),
            () = shutdown => {}
            () = lifetime => {}
        }
        connection.as_mut().graceful_shutdown();
        let grace = Duration::from_millis(limits::GRACE_MS);
        if let Ok(result) = tokio::time::timeout(grace, connection).await {
            log_end(peer, result);
        }
    }

    fn permit(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.connections).try_acquire_owned().ok()
    }
}

/// A peer that goes away or sends rubbish is its own affair: it is told, and nobody is woken.
fn log_end(peer: SocketAddr, result: hyper::Result<()>) {
    if let Err(error) = result {
        tracing::debug!(%peer, %error, "HTTP connection ended");
    }
}

async fn healthz(State(inspect): State<Arc<dyn Inspect>>) -> (StatusCode, String) {
    inspect.health().await.answer()
}

/// A node that starts or stops is alive.
async fn healthz_live(State(inspect): State<Arc<dyn Inspect>>) -> (StatusCode, String) {
    Health { is_ready: true, ..inspect.health().await }.answer()
}

#[cfg(test)]
mod tests;
