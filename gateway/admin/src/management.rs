//! `/api`: the paths and fields of RabbitMQ's management plugin (4.3), for tools that know them: rabbitmqadmin, KEDA, Terraform, and the
//! test suites of clients.
//!
//! What changes a queue, an exchange or a binding, or touches messages, is asked as an AMQP client of the same user would ask it
//! ([`agent`]): with its rights, and the same refusals. What this broker does not have (federation, shovels, tracing) is
//! refused by name.

mod agent;
mod bindings;
mod body;
mod caller;
mod checks;
mod client_document;
mod clients;
mod exchanges;
mod figures;
mod groups;
mod inquiry;
mod listing;
mod messages;
mod moves;
mod oversight;
mod overview;
mod people;
mod policies;
mod queues;
mod scope;
mod settings;
mod trouble;
mod vhosts;
mod view;

use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::{
    Router,
    http::Uri,
    middleware,
    routing::{delete, get, post},
};
use braid_catalog::PolicyKind;
use braid_service::Node;
use braid_types::Traffic;

use self::view::Management;
use crate::{Inspection, admission, users::Users};

/// All pages below `/api`, and those of `/v1` that ask all nodes.
pub(crate) fn routes(node: &Arc<Node>, inspection: &Arc<Inspection>) -> Router {
    let management = Management::new(node, inspection);
    management.answer_others();
    tokio::spawn(beat(Arc::downgrade(inspection), Arc::clone(&node.broker().counters)));
    let admit = middleware::from_fn_with_state(management.clone(), caller::admit);
    let pages = Router::new()
        .merge(clients::routes())
        .merge(vhosts::routes())
        .merge(settings::routes())
        .merge(policies::routes("/policies", PolicyKind::Ordinary))
        .merge(policies::routes("/operator-policies", PolicyKind::Operator))
        .merge(of_broker())
        .merge(of_queues())
        .merge(of_people())
        .fallback(trouble::no_page)
        .method_not_allowed_fallback(trouble::no_method)
        .layer(middleware::map_response(trouble::in_json))
        .layer(admit.clone());
    let admit_overseers = middleware::from_fn_with_state(Arc::clone(inspection) as Arc<dyn Users>, admission::admit);
    Router::new()
        .nest("/api", pages)
        .merge(oversight::routes().route_layer(admit_overseers))
        .route("/metrics/{endpoint}", get(overview::metrics).layer((admit, middleware::map_response(trouble::in_json))))
        .with_state(management)
}

/// Tools write paths below `/api` with a slash at the end, and the default exchange as nothing between two.
pub(crate) fn tidy_path(uri: &mut Uri) {
    let path = uri.path();
    if path.starts_with("/api/") && (path.ends_with('/') || path.ends_with("//publish")) {
        let path = path.trim_end_matches('/').replace("//publish", "/amq.default/publish");
        if let Ok(tidy) = format!("{path}?{}", uri.query().unwrap_or_default()).parse() {
            *uri = tidy;
        }
    }
}

/// Has the counters of the node looked at after each stretch of time, for their rates.
async fn beat(inspection: Weak<Inspection>, counters: Arc<braid_broker::Counters>) {
    while inspection.upgrade().map(|inspection| inspection.pulse().beat(&counters)).is_some() {
        tokio::time::sleep(Duration::from_millis(Traffic::STRETCH_MS)).await;
    }
}

fn of_broker() -> Router<Management> {
    Router::new()
        .route("/overview", get(overview::overview))
        .route("/version", get(overview::version))
        .route("/feature-flags", get(overview::none))
        .route("/deprecated-features", get(overview::none))
        .route("/deprecated-features/used", get(overview::none))
        .route("/extensions", get(overview::none))
        .route("/nodes", get(overview::nodes))
        .route("/nodes/{name}", get(overview::nodes))
        .route("/aliveness-test/{vhost}", get(checks::ready))
        .route("/healthchecks/node", get(checks::ready))
        .route("/healthchecks/node/{name}", get(checks::ready))
        .route("/health/checks/alarms", get(checks::alarms))
        .route("/health/checks/local-alarms", get(checks::local_alarms))
        .route("/health/checks/is-in-service", get(checks::ready))
        .route("/health/checks/port-listener/{port}", get(checks::port))
        .route("/health/checks/protocol-listener/{protocols}", get(checks::protocols))
        .route("/health/checks/ready-to-serve-clients", get(checks::ready))
        .route("/health/checks/metadata-store/initialized", get(checks::ready))
        .route("/health/checks/virtual-hosts", get(checks::ready))
        .route("/health/checks/node-is-quorum-critical", get(checks::quorum))
}

fn of_queues() -> Router<Management> {
    let (to_queue, to_exchange) = ("/bindings/{vhost}/e/{source}/q/{name}", "/bindings/{vhost}/e/{source}/e/{name}");
    Router::new()
        .route("/braidmq/groups", get(groups::page))
        .route("/braidmq/groups/{vhost}/{name}", get(groups::one))
        .route("/braidmq/groups/{vhost}/{name}/move", post(moves::run))
        .route("/queues", get(queues::all))
        .route("/queues/detailed", get(queues::all))
        .route("/queues/{vhost}", get(queues::of_vhost))
        .route("/queues/{vhost}/{name}", get(queues::one).put(queues::declare).delete(queues::delete))
        .route("/queues/{vhost}/{name}/contents", delete(queues::purge))
        .route("/queues/{vhost}/{name}/get", post(messages::get))
        .route("/queues/{vhost}/{name}/bindings", get(bindings::of_queue))
        .route("/exchanges", get(exchanges::all))
        .route("/exchanges/{vhost}", get(exchanges::of_vhost))
        .route("/exchanges/{vhost}/{name}", get(exchanges::one).put(exchanges::declare).delete(exchanges::delete))
        .route("/exchanges/{vhost}/{name}/publish", post(messages::publish))
        .route("/exchanges/{vhost}/{name}/bindings/source", get(bindings::from_exchange))
        .route("/exchanges/{vhost}/{name}/bindings/destination", get(bindings::to_exchange))
        .route("/bindings", get(bindings::all))
        .route("/bindings/{vhost}", get(bindings::of_vhost))
        .route(to_queue, get(bindings::between_queue).post(bindings::bind_queue))
        .route(to_exchange, get(bindings::between_exchanges).post(bindings::bind_exchange))
        .route(&format!("{to_queue}/{{properties}}"), get(bindings::one_to_queue).delete(bindings::unbind_queue))
        .route(
            &format!("{to_exchange}/{{properties}}"),
            get(bindings::one_to_exchange).delete(bindings::unbind_exchange),
        )
}

fn of_people() -> Router<Management> {
    Router::new()
        .route("/whoami", get(people::whoami))
        .route("/users", get(people::users))
        .route("/users/bulk-delete", post(people::delete_users))
        .route("/users/{name}", get(people::user).put(people::put_user).delete(people::delete_user))
        .route("/users/without-permissions", get(people::users_without_permissions))
        .route("/users/{user}/permissions", get(people::permissions))
        .route("/users/{user}/topic-permissions", get(people::topic_permissions))
        .route("/vhosts/{vhost}/permissions", get(people::permissions))
        .route("/vhosts/{vhost}/topic-permissions", get(people::topic_permissions))
        .route("/permissions", get(people::permissions))
        .route("/permissions/{vhost}/{name}", get(people::permission).put(people::permit).delete(people::forbid))
        .route("/topic-permissions", get(people::topic_permissions))
        .route(
            "/topic-permissions/{vhost}/{user}",
            get(people::topic_permissions).put(people::permit_topics).delete(people::forbid_topics),
        )
        .route("/topic-permissions/{vhost}/{user}/{name}", delete(people::forbid_topics))
}
