//! The row of an exchange, and those that every vhost has from birth.

use braid_types::{ExchangeKind, HeaderValue, Headers};
use bytes::Bytes;

use crate::{arguments::find, limits::EXPIRY_MS_MAX};

/// The exchange that MQTT and NATS publish to, and whose bindings `$share` looks at.
pub(crate) const TOPIC: &[u8] = b"amq.topic";

/// Exchanges that each vhost has and nobody can delete. The default exchange, named by the empty string, is not a row:
/// it routes by group name.
pub(crate) const PREDECLARED: [(&[u8], ExchangeKind); 5] = [
    (b"amq.direct", ExchangeKind::Direct),
    (b"amq.fanout", ExchangeKind::Fanout),
    (TOPIC, ExchangeKind::Topic),
    (b"amq.headers", ExchangeKind::Headers),
    (b"amq.match", ExchangeKind::Headers),
];

/// The type of exchanges that delay; how they route says their argument `x-delayed-type`.
pub(crate) const DELAYING: &str = "x-delayed-message";

/// The header that says how many milliseconds a message waits at such an exchange.
pub const DELAY_HEADER: &str = "x-delay";

/// What `hash-property` may name, each with the header that stands for it when a message is routed.
pub const HASH_PROPERTIES: [(&str, &str); 3] =
    [("message_id", "\0message_id"), ("correlation_id", "\0correlation_id"), ("timestamp", "\0timestamp")];

/// An exchange as the catalog knows it.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "they are what a declare says, one by one")]
pub struct ExchangeRow {
    /// Its vhost.
    pub vhost: Bytes,
    /// Its name, unique in the vhost.
    pub name: Bytes,
    /// How it routes.
    pub kind: ExchangeKind,
    /// Its type is `x-delayed-message`: a message with the header `x-delay` is routed so many milliseconds later.
    pub delays: bool,
    /// Outlives a restart.
    pub durable: bool,
    /// Goes with its last binding.
    pub auto_delete: bool,
    /// Cannot be published to.
    pub internal: bool,
    /// Arguments, as declared.
    pub arguments: Headers,
}

impl ExchangeRow {
    /// The type that it was declared with.
    #[must_use]
    pub fn type_name(&self) -> &'static str {
        if self.delays { DELAYING } else { self.kind.name() }
    }

    /// The header that an `x-consistent-hash` exchange looks at in the place of the key.
    pub(crate) fn hashed_header(&self) -> Option<Bytes> {
        match (find(&self.arguments, "hash-header"), find(&self.arguments, "hash-property")) {
            (Some(HeaderValue::Text(header)), None) => Some(header.clone()),
            (None, Some(HeaderValue::Text(property))) => {
                HASH_PROPERTIES.iter().find(|(name, _)| property == name).map(|(_, header)| Bytes::from(*header))
            }
            _ => None,
        }
    }

    /// It was there from the vhost's birth.
    #[must_use]
    pub fn is_predeclared(&self) -> bool {
        PREDECLARED.iter().any(|(name, _)| *name == self.name.as_ref())
    }
}

/// How an exchange of this type and with these arguments routes.
pub(crate) fn kind_of(type_name: &[u8], arguments: &Headers) -> Option<ExchangeKind> {
    match find(arguments, "x-delayed-type") {
        Some(HeaderValue::Text(name)) if type_name == DELAYING.as_bytes() => ExchangeKind::from_name(name),
        _ => ExchangeKind::from_name(type_name),
    }
}

/// The name of the group in which the messages of a delaying exchange wait. Nobody can declare such a name.
pub(crate) fn postponed_name(exchange: &[u8]) -> Bytes {
    [b"amq.delayed.", exchange].concat().into()
}

/// How long a message with these headers is to wait at a delaying exchange; `None`: not at all.
#[must_use]
#[expect(clippy::cast_possible_truncation, reason = "parts of a millisecond do not count")]
#[expect(clippy::wildcard_enum_match_arm, reason = "no other type is a number")]
pub fn delay_ms(headers: &Headers) -> Option<u64> {
    let delay_ms = match find(headers, DELAY_HEADER)? {
        HeaderValue::Integer(number) => *number,
        HeaderValue::Float(number) => *number as i64,
        HeaderValue::Text(digits) => core::str::from_utf8(digits).ok()?.parse().ok()?,
        _ => return None,
    };
    (delay_ms > 0).then(|| delay_ms.min(EXPIRY_MS_MAX).cast_unsigned())
}
