//! The body of a request, as tools write it: numbers and truths may stand in quotes, and what is no such body is answered in JSON.

use axum::{
    body::to_bytes,
    extract::{FromRequest, Request},
};
use serde::{Deserialize, Deserializer, de::DeserializeOwned, de::Error};
use serde_json::Value;

use super::{caller::Caller, trouble::Trouble};
use crate::json::read_object;
use crate::limits::{API_BODY_BYTES_MAX, DEFINITIONS_BYTES_MAX};

/// What the body says; an empty one says nothing.
pub(super) struct Body<T>(pub(super) T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequest<S> for Body<T> {
    type Rejection = Trouble;

    async fn from_request(request: Request, _: &S) -> Result<Self, Trouble> {
        let is_trusted = request.extensions().get::<Caller>().is_some_and(|caller| caller.check_administers().is_ok());
        let most = if is_trusted { DEFINITIONS_BYTES_MAX } else { API_BODY_BYTES_MAX };
        let bytes = to_bytes(request.into_body(), usize::try_from(most).unwrap_or(usize::MAX))
            .await
            .map_err(|error| Trouble::bad_request(error.to_string()))?;
        let text = if bytes.is_empty() { b"{}" } else { &bytes[..] };
        read_object(text).map(Self).map_err(|error| Trouble::bad_request(format!("json: {error}")))
    }
}

/// `true` or `"true"`.
pub(super) fn truth<'de, D: Deserializer<'de>>(input: D) -> Result<bool, D::Error> {
    match Value::deserialize(input)? {
        Value::Bool(value) => Ok(value),
        Value::String(text) => text.parse().map_err(D::Error::custom),
        other => Err(D::Error::custom(format!("expected true or false, got {other}"))),
    }
}

/// The same, where nothing may be said.
pub(super) fn maybe_truth<'de, D: Deserializer<'de>>(input: D) -> Result<Option<bool>, D::Error> {
    truth(input).map(Some)
}

/// `7` or `"7"`.
pub(super) fn number<'de, D: Deserializer<'de>, N: DeserializeOwned>(input: D) -> Result<N, D::Error> {
    match Value::deserialize(input)? {
        Value::String(text) => serde_json::from_str(&text),
        number => N::deserialize(number),
    }
    .map_err(D::Error::custom)
}
