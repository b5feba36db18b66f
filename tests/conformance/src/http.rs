//! The smallest HTTP client that can read what the broker shows.

use std::net::SocketAddr;

use crate::{Failure, raw::Raw};

/// An answer.
#[derive(Clone, Debug)]
pub struct Answer {
    /// Status code.
    pub status: u16,
    /// Head, with the status line.
    pub head: String,
    /// Body.
    pub body: String,
}

/// Gets `path` from `address`.
///
/// # Errors
/// When there is no answer that is HTTP.
pub async fn get(address: SocketAddr, path: &str) -> Result<Answer, Failure> {
    exchange(address, &format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")).await
}

/// Asks the management API as `guest`: `call` is a method and a path below `/api`, such as `PUT /vhosts/v`.
///
/// # Errors
/// When the answer is not a good one.
pub async fn api(address: SocketAddr, call: &str, body: &str) -> Result<serde_json::Value, Failure> {
    api_as(address, "Z3Vlc3Q6Z3Vlc3Q=", call, body).await
}

/// The same with a `login`: `USER:PASSWORD` in base64.
///
/// # Errors
/// When the answer is not a good one; the text has `status` and its code.
pub async fn api_as(address: SocketAddr, login: &str, call: &str, body: &str) -> Result<serde_json::Value, Failure> {
    let (line, length) = (call.replacen(' ', " /api", 1), body.len());
    let head =
        format!("Host: {address}\r\nAuthorization: Basic {login}\r\nContent-Length: {length}\r\nConnection: close");
    let Answer { status, body, .. } = exchange(address, &format!("{line} HTTP/1.1\r\n{head}\r\n\r\n{body}")).await?;
    match status {
        200 => Ok(serde_json::from_str(&body)?),
        201 | 204 => Ok(serde_json::Value::Null),
        _ => Err(Failure::new(format!("{call}: status {status}: {body}"))),
    }
}

async fn exchange(address: SocketAddr, request: &str) -> Result<Answer, Failure> {
    let mut connection = Raw::connect(address).await?;
    connection.send(request.as_bytes()).await?;
    let text = String::from_utf8(connection.read_to_close().await?)?;
    let (head, body) = text.split_once("\r\n\r\n").ok_or_else(|| Failure::new(format!("no HTTP: {text}")))?;
    let status = head.split(' ').nth(1).ok_or_else(|| Failure::new(format!("no status: {head}")))?.parse()?;
    Ok(Answer { status, head: head.to_owned(), body: body.to_owned() })
}
