//! What commands ask a node over HTTP, and how its answers are printed.

use std::io::Write;

use braid_client::{
    ClientError,
    http::{self, Request},
};
use serde::de::DeserializeOwned;

use super::error::CommandError;
use crate::cli::{HttpServer, View};

/// Asks a node for what is at `path`.
pub(super) async fn ask(server: &HttpServer, path: &str) -> Result<String, CommandError> {
    tell(server, "GET", path, "").await
}

/// Sends a node something, JSON or nothing. Returns the body of a good answer; an error of the node is one here.
pub(super) async fn tell(server: &HttpServer, method: &str, path: &str, body: &str) -> Result<String, CommandError> {
    if server.http.contains("://") {
        return Err(CommandError::Outcome("--http takes HOST:PORT, not a URL; --ca turns TLS on".to_owned()));
    }
    // Below `/api` everything is done in the name of a user, also on the node's own machine.
    let needs_user = path.starts_with("/api/");
    let login = server.login.as_deref().or_else(|| needs_user.then_some("guest:guest"));
    match http::send(&server.destination(), Request { method, path, body, login }).await?.into_body() {
        Ok(body) => Ok(String::from_utf8_lossy(&body).into_owned()),
        Err(ClientError::Refused { code, reason }) => Err(CommandError::Outcome(match code {
            Some(401) if server.login.is_none() => format!("{reason}; say who you are with --login or BRAIDMQ_LOGIN"),
            Some(401) if !needs_user => format!("the login is wrong, or its user may not do that: {reason}"),
            Some(404) if needs_user => "there is nothing of that name in that vhost".to_owned(),
            _ => reason,
        })),
        Err(error) => Err(error.into()),
    }
}

/// The document in an answer.
pub(super) fn read<D: DeserializeOwned>(body: &str) -> Result<D, ClientError> {
    serde_json::from_str(body).map_err(|_| ClientError::Protocol("the server there is no BraidMQ, or another version"))
}

/// Prints what is at `path`: as it is for programs, or as `for_people` words it.
pub(super) async fn print<D: DeserializeOwned>(
    view: &View,
    path: &str,
    output: &mut impl Write,
    for_people: impl FnOnce(&D) -> String,
) -> Result<(), CommandError> {
    let body = ask(&view.server, path).await?;
    let text = if view.json { format!("{}\n", body.trim_end()) } else { for_people(&read(&body)?) };
    Ok(output.write_all(text.as_bytes())?)
}
