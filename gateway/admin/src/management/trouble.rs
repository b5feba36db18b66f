//! An answer that is an error, as RabbitMQ words it.

use axum::{
    http::{
        HeaderValue, StatusCode,
        header::{CONTENT_TYPE, WWW_AUTHENTICATE},
    },
    response::{IntoResponse, Response},
};
use braid_types::{Refusal, RefusalKind};
use serde_json::json;

use crate::limits::HEAD_BYTES_MAX;

/// Why a request is not carried out: status, word, reason.
#[derive(Debug)]
pub(super) struct Trouble(StatusCode, &'static str, String);

/// What a page answers.
pub(super) type Answer = Result<Response, Trouble>;

impl Trouble {
    pub(super) fn not_found() -> Self {
        Self(StatusCode::NOT_FOUND, "Object Not Found", String::from("Not Found"))
    }

    pub(super) fn bad_request(reason: impl Into<String>) -> Self {
        Self(StatusCode::BAD_REQUEST, "bad_request", reason.into())
    }

    /// A refusal, where RabbitMQ answers a condition that does not hold with 412.
    pub(super) fn of_precondition(refusal: Refusal) -> Self {
        if refusal.kind == RefusalKind::PreconditionFailed {
            Self(StatusCode::PRECONDITION_FAILED, "precondition_failed", refusal.text)
        } else {
            refusal.into()
        }
    }

    /// Nobody has shown to be somebody who may ask that.
    pub(super) fn not_authorized(reason: impl Into<String>) -> Self {
        Self(StatusCode::UNAUTHORIZED, "not_authorized", reason.into())
    }
}

impl From<Refusal> for Trouble {
    fn from(refusal: Refusal) -> Self {
        match refusal.kind {
            RefusalKind::NotFound => Self::not_found(),
            RefusalKind::AccessRefused | RefusalKind::BadCredentials => Self::not_authorized(refusal.text),
            RefusalKind::Unavailable => Self(StatusCode::SERVICE_UNAVAILABLE, "unavailable", refusal.text),
            RefusalKind::Internal => Self(StatusCode::INTERNAL_SERVER_ERROR, "internal_error", refusal.text),
            _ => Self::bad_request(refusal.text),
        }
    }
}

impl IntoResponse for Trouble {
    fn into_response(self) -> Response {
        let Self(status, error, reason) = self;
        let mut response = (status, axum::Json(json!({ "error": error, "reason": reason }))).into_response();
        if status == StatusCode::UNAUTHORIZED {
            let realm = HeaderValue::from_static("Basic realm=\"RabbitMQ Management\"");
            response.headers_mut().insert(WWW_AUTHENTICATE, realm);
        }
        response
    }
}

/// The answer to a change.
pub(super) fn done(is_new: bool) -> Response {
    if is_new { StatusCode::CREATED } else { StatusCode::NO_CONTENT }.into_response()
}

/// There is no such page here. Some are there in RabbitMQ.
pub(super) async fn no_page() -> Trouble {
    Trouble(StatusCode::NOT_FOUND, "not_implemented", String::from("BraidMQ does not have this page"))
}

pub(super) async fn no_method() -> Trouble {
    Trouble(StatusCode::METHOD_NOT_ALLOWED, "not_implemented", String::from("this page does not take this method"))
}

/// axum refuses a path or a query that it cannot read in plain text; tools want JSON.
pub(super) async fn in_json(response: Response) -> Response {
    let is_json = response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    if is_json || response.status() != StatusCode::BAD_REQUEST {
        return response;
    }
    let reason = axum::body::to_bytes(response.into_body(), HEAD_BYTES_MAX).await.unwrap_or_default();
    Trouble::bad_request(String::from_utf8_lossy(&reason)).into_response()
}
