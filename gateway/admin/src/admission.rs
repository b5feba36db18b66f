//! Which requests are answered at all.
//!
//! `/v1` is for this machine, and for users with a tag for it: `administrator`, or `monitoring`, which only looks. A browser on this
//! machine is on it too, whatever page it shows, so the name that it was told to connect to must be one of this machine
//! (otherwise a page could have its own name point to 127.0.0.1 and read the answer: DNS rebinding).

use std::{net::IpAddr, sync::Arc};

use axum::{
    body::HttpBody,
    extract::{Request, State},
    http::{
        HeaderValue,
        header::{AUTHORIZATION, HOST, X_CONTENT_TYPE_OPTIONS},
    },
    middleware::Next,
    response::{IntoResponse, Response},
};

use base64::{Engine, engine::general_purpose::STANDARD};
use braid_service::{Actor, Stranger};

use super::{failure::Failure, limits, users::Users};

/// Somebody who may be allowed to ask.
struct Login {
    user: String,
    password: String,
    stranger: Stranger,
    /// Nothing would change.
    only_looks: bool,
}

/// Lets the request through, or says why not.
pub(super) async fn admit(State(users): State<Arc<dyn Users>>, request: Request, next: Next) -> Response {
    let is_let_in = match look_at(&request) {
        Ok(None) => Ok(String::from("(this machine)")),
        Ok(Some(Login { user, password, stranger, only_looks })) => {
            let may = users.may_administer(user.clone(), password, stranger, only_looks).await;
            if may { Ok(user) } else { Err(Failure::unauthorized()) }
        }
        Err(failure) => Err(failure),
    };
    let mut response = match is_let_in {
        Err(failure) => failure.into_response(),
        Ok(user) => {
            let peer =
                request.extensions().get::<Stranger>().map(|stranger| stranger.peer.to_string()).unwrap_or_default();
            Actor { user, peer }.does(next.run(request)).await
        }
    };
    response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

/// What is to be looked at before the request is answered; `None`: nothing.
fn look_at(request: &Request) -> Result<Option<Login>, Failure> {
    let is_definitions = request.uri().path() == "/v1/definitions";
    let bytes_max = if is_definitions { limits::DEFINITIONS_BYTES_MAX } else { limits::BODY_BYTES_MAX };
    if request.body().size_hint().lower() > bytes_max {
        return Err(Failure::too_large());
    }
    if !request.uri().path().starts_with("/v1/") {
        return Ok(None);
    }
    // Who is at the other end of its connection.
    let Some(stranger) = request.extensions().get::<Stranger>() else { return Err(Failure::unauthorized()) };
    if let Some((user, password)) = shown(request) {
        check_browser(request, &user).map_err(Failure::forbidden)?;
        // Definitions have the hashes of all passwords.
        let only_looks = request.method().is_safe() && !is_definitions;
        return Ok(Some(Login { user, password, stranger: stranger.clone(), only_looks }));
    }
    if !stranger.is_here() {
        return Err(Failure::unauthorized());
    }
    if names_here(request) {
        Ok(None)
    } else {
        Err(Failure::forbidden("the Host header must be localhost or an IP address"))
    }
}

/// A page of another site must not use a password that the browser remembers, nor that of `guest`, which everybody knows.
pub(super) fn check_browser(request: &Request, user: &str) -> Result<(), &'static str> {
    let header = |name| request.headers().get(name).and_then(|value| value.to_str().ok());
    let is_foreign = match header("sec-fetch-site") {
        Some(site) => site != "same-origin",
        None => header("origin").is_some_and(|origin| origin.split_once("://").map(|(_, host)| host) != header("host")),
    };
    if is_foreign && !request.method().is_safe() {
        return Err("pages of other sites change nothing here");
    }
    let is_here = request.extensions().get::<Stranger>().is_some_and(Stranger::is_here);
    let is_browser =
        header("user-agent").is_some_and(|agent| agent.starts_with("Mozilla/")) || header("accept-language").is_some();
    if user == "guest" && is_here && is_browser && !names_here(request) {
        return Err("as guest, name this machine localhost or by its IP address");
    }
    Ok(())
}

fn names_here(request: &Request) -> bool {
    request.headers().get(HOST).is_none_or(|host| host.to_str().is_ok_and(names_this_machine))
}

/// User and password, if the request has them.
pub(super) fn shown(request: &Request) -> Option<(String, String)> {
    let encoded = request.headers().get(AUTHORIZATION)?.to_str().ok()?.strip_prefix("Basic ")?;
    let shown = String::from_utf8(STANDARD.decode(encoded.trim()).ok()?).ok()?;
    shown.split_once(':').map(|(user, password)| (user.to_owned(), password.to_owned()))
}

/// `localhost` or an IP address, with or without a port.
#[must_use]
pub fn names_this_machine(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    };
    let address = name.strip_prefix('[').and_then(|name| name.strip_suffix(']')).unwrap_or(name);
    name.eq_ignore_ascii_case("localhost") || address.parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::names_this_machine;

    #[test]
    fn names_of_others_are_told_from_this_machines() {
        for host in
            ["localhost", "LOCALHOST:15672", "127.0.0.1", "127.0.0.1:15672", "[::1]:15672", "[::1]", "192.168.1.2:1"]
        {
            assert!(names_this_machine(host), "{host}");
        }
        for host in ["evil.example", "evil.example:15672", "localhost.evil.example", "", "127.0.0.1.evil.example:80"] {
            assert!(!names_this_machine(host), "{host}");
        }
    }
}
