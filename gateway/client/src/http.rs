//! One request over HTTP. Version 1.0, so that the answer has no chunks and ends with the connection.

use base64::{Engine, engine::general_purpose::STANDARD};
use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::{ClientError, Destination, limits};

/// Status and body of an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// 200: it is what was asked for.
    pub status: u16,
    /// The body.
    pub body: Bytes,
}

impl Answer {
    /// The body of a good answer.
    ///
    /// # Errors
    /// The status is no success: the reason, as BraidMQ or RabbitMQ words it.
    pub fn into_body(self) -> Result<Bytes, ClientError> {
        if matches!(self.status, 200..=299) {
            return Ok(self.body);
        }
        let document: serde_json::Value = serde_json::from_slice(&self.body).unwrap_or_default();
        let reason = ["/error/message", "/reason"].into_iter().find_map(|place| document.pointer(place)?.as_str());
        // A node that starts says so in plain text; the page of a proxy says no more than its status.
        let plain = str::from_utf8(&self.body).ok().filter(|text| !text.contains('<')).unwrap_or_default();
        let status = format!("the node answers {} {plain:.200}", self.status);
        let reason = reason.unwrap_or_else(|| status.trim_end()).to_owned();
        Err(ClientError::Refused { code: Some(self.status), reason })
    }
}

/// What a server is asked.
#[derive(Clone, Copy)]
pub struct Request<'a> {
    /// `GET` and others.
    pub method: &'a str,
    /// Escaped already.
    pub path: &'a str,
    /// JSON, or nothing.
    pub body: &'a str,
    /// Who asks: `USER:PASSWORD`.
    pub login: Option<&'a str>,
}

impl std::fmt::Debug for Request<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.method, self.path)
    }
}

/// Asks, and returns the answer.
///
/// # Errors
/// Nothing answers there in time, or not with HTTP.
pub async fn send(server: &Destination, request: Request<'_>) -> Result<Answer, ClientError> {
    let Request { method, path, body, login } = request;
    let stream = super::connect(server).await?;
    let host = &server.address;
    let mut request = format!("{method} {path} HTTP/1.0\r\nHost: {host}\r\nAccept: application/json\r\n");
    if let Some(login) = login {
        request.push_str(&format!("Authorization: Basic {}\r\n", STANDARD.encode(login)));
    }
    if !body.is_empty() {
        request.push_str(&format!("Content-Type: application/json\r\nContent-Length: {}\r\n", body.len()));
    }
    let request = format!("{request}\r\n{body}");
    super::in_time("answer over HTTP", limits::ANSWER_TIMEOUT_MS, exchange(stream, &request)).await
}

async fn exchange<S: AsyncRead + AsyncWrite + Unpin>(mut stream: S, request: &str) -> Result<Answer, ClientError> {
    stream.write_all(request.as_bytes()).await?;
    let mut answer = BytesMut::new();
    let mut stream = stream.take(limits::HTTP_ANSWER_BYTES_MAX);
    while stream.read_buf(&mut answer).await? > 0 {}
    parse(answer.freeze()).ok_or(ClientError::Protocol("the server does not speak HTTP, or its answer was cut off"))
}

/// `None`: this is no whole answer.
fn parse(mut answer: Bytes) -> Option<Answer> {
    let head_bytes = answer.windows(4).position(|window| window == b"\r\n\r\n")?;
    let head = answer.split_to(head_bytes);
    let mut body = answer.split_off(4);
    let head = str::from_utf8(&head).ok()?;
    let mut lines = head.split("\r\n");
    let status = lines.next()?.strip_prefix("HTTP/1.")?.split(' ').nth(1)?.parse().ok()?;
    for (name, value) in lines.filter_map(|line| line.split_once(':')) {
        if name.eq_ignore_ascii_case("content-length") {
            let body_bytes = value.trim().parse().ok()?;
            if body.len() < body_bytes {
                return None;
            }
            body.truncate(body_bytes);
        } else if name.eq_ignore_ascii_case("transfer-encoding") {
            return None;
        }
    }
    Some(Answer { status, body })
}

#[cfg(test)]
mod tests {
    use super::{
        super::scripted::{self, Step},
        *,
    };

    #[tokio::test]
    async fn an_answer_is_read_whole() {
        let (stream, script) = scripted::start(vec![
            Step::Expect(b"GET / HTTP/1.0\r\n\r\n".to_vec()),
            Step::SendSplit(b"HTTP/1.0 404 Not Found\r\nContent-Length: 3\r\n\r\n{}\n".to_vec()),
        ]);
        let answer = exchange(stream, "GET / HTTP/1.0\r\n\r\n").await.unwrap();
        script.await.unwrap();
        assert_eq!(answer, Answer { status: 404, body: Bytes::from_static(b"{}\n") });
    }

    #[test]
    fn what_is_no_whole_answer_is_none() {
        for wrong in ["", "INFO {}\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n{}", "HTTP/1.1 x\r\n\r\n"] {
            assert_eq!(parse(Bytes::from(wrong)), None, "{wrong}");
        }
        assert_eq!(parse(Bytes::from("HTTP/1.1 200 OK\r\n\r\nrest")).unwrap().body, "rest");
    }
}
