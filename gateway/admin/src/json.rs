//! Arguments and headers as JSON, and back.

use braid_service::show;
use braid_types::{HeaderValue, Headers};
use bytes::Bytes;
use serde::{
    Deserialize, Deserializer,
    de::{DeserializeOwned, Error},
};
use serde_json::{Map, Value};

pub(super) fn to_json(headers: &Headers) -> Map<String, Value> {
    headers.iter().map(|(name, value)| (show(name).into_owned(), value_to_json(value))).collect()
}

pub(super) fn value_to_json(value: &HeaderValue) -> Value {
    match value {
        HeaderValue::Void => Value::Null,
        HeaderValue::Boolean(value) => (*value).into(),
        HeaderValue::Integer(value) => (*value).into(),
        HeaderValue::Float(value) => (*value).into(),
        HeaderValue::Decimal { scale, value } => (f64::from(*value) / 10_f64.powi((*scale).into())).into(),
        HeaderValue::Text(text) | HeaderValue::Binary(text) => show(text).into(),
        HeaderValue::TimestampS(value) => (*value).into(),
        HeaderValue::List(values) => values.iter().map(value_to_json).collect(),
        HeaderValue::Table(headers) => Value::Object(to_json(headers)),
    }
}

pub(super) fn from_json(fields: Map<String, Value>) -> Headers {
    fields.into_iter().map(|(name, value)| (Bytes::from(name), value_from_json(value))).collect()
}

pub(super) fn value_from_json(value: Value) -> HeaderValue {
    match value {
        Value::Null => HeaderValue::Void,
        Value::Bool(value) => HeaderValue::Boolean(value),
        Value::Number(number) => match number.as_i64() {
            Some(number) => HeaderValue::Integer(number),
            None => HeaderValue::Float(number.as_f64().unwrap_or_default()),
        },
        Value::String(text) => HeaderValue::Text(text.into()),
        Value::Array(values) => HeaderValue::List(values.into_iter().map(value_from_json).collect()),
        Value::Object(fields) => HeaderValue::Table(from_json(fields)),
    }
}

/// Reads what has named fields. serde alone takes a list too, field by field: `[".*"]` would be a right. PHP writes an empty object as
/// an empty list.
pub(super) fn object<'de, D: Deserializer<'de>, T: DeserializeOwned>(input: D) -> Result<T, D::Error> {
    match Value::deserialize(input)? {
        Value::Array(list) if !list.is_empty() => Err(D::Error::custom("expected an object, not a list")),
        other => T::deserialize(other).map_err(D::Error::custom),
    }
}

/// The same, of a whole body.
pub(super) fn read_object<T: DeserializeOwned>(body: &[u8]) -> serde_json::Result<T> {
    if body.trim_ascii_start().starts_with(b"[") {
        object(serde_json::from_slice::<Value>(body)?)
    } else {
        serde_json::from_slice(body)
    }
}
