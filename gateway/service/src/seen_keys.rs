//! Samples of the keys that clients publish with, so that `braidmq doctor` can tell a filter with a typing error from a quiet one.
//!
//! A key is noted when its route is looked up, not with each message, and a publisher never waits here.

use std::hash::BuildHasher;

use braid_types::{Message, Protocol, Timestamp, Traffic};
use bytes::Bytes;
use hashbrown::DefaultHashBuilder;
use parking_lot::Mutex;

use crate::limits::{SEEN_KEY_BYTES_MAX, SEEN_KEYS_MAX};

/// What a client has published with.
#[derive(Clone, Debug)]
pub struct SeenKey {
    /// In which vhost.
    pub vhost: Bytes,
    /// To which exchange.
    pub exchange: Bytes,
    /// Routing key, topic or subject.
    pub key: Bytes,
    /// In whose notation.
    pub origin: Protocol,
    /// Something matched.
    pub is_routed: bool,
    /// When its route was looked up.
    pub at: Timestamp,
}

/// A fixed number of places, each for the keys of one hash.
#[derive(Debug)]
pub(crate) struct SeenKeys {
    places: Vec<Mutex<Option<SeenKey>>>,
    hasher: DefaultHashBuilder,
}

impl SeenKeys {
    pub(crate) fn new() -> Self {
        Self { places: (0..SEEN_KEYS_MAX).map(|_| Mutex::default()).collect(), hasher: DefaultHashBuilder::default() }
    }

    /// A key keeps its place for some seconds at least: a million different ones cost few copies.
    pub(crate) fn note(&self, vhost: &Bytes, message: &Message, is_routed: bool) {
        let Message { exchange, key, origin, received_at: at, .. } = message;
        let number = usize::try_from(self.hasher.hash_one(key) % SEEN_KEYS_MAX as u64).unwrap_or(0);
        let Some(mut place) = self.places.get(number).and_then(Mutex::try_lock) else { return };
        let gives_way = |known: &SeenKey| {
            at.since_ms(known.at) > Traffic::STRETCH_MS || (known.key == key && known.is_routed != is_routed)
        };
        if key.len() <= SEEN_KEY_BYTES_MAX && place.as_ref().is_none_or(gives_way) {
            let [vhost, exchange, key] = [vhost, exchange, key].map(|text| Bytes::copy_from_slice(text));
            *place = Some(SeenKey { vhost, exchange, key, origin: *origin, is_routed, at: *at });
        }
    }

    pub(crate) fn all(&self) -> Vec<SeenKey> {
        self.places.iter().filter_map(|place| place.lock().clone()).collect()
    }
}
