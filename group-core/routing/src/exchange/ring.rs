//! The buckets of an exchange that spreads its messages: a target has as many as its binding's key says, and each routing key has
//! one of them.
//!
//! When buckets are added, a key moves to a new one or stays (jump consistent hash: Lamping and Veach, 2014).

use alloc::vec::Vec;

use braid_types::{HeaderValue, Headers};
use bytes::Bytes;

use super::bind_error::BindError;
use crate::{hashing::Seed, limits::WEIGHT_MAX};

/// Numbers of targets, one a bucket.
#[derive(Clone, Debug, Default)]
pub(super) struct Ring {
    buckets: Vec<u32>,
    /// The header that is looked at instead of the routing key.
    header: Option<Bytes>,
}

impl Ring {
    pub(super) fn by_header(header: Option<Bytes>) -> Self {
        Self { buckets: Vec::new(), header }
    }

    /// Buckets are in the order of their targets, not of the bindings: a ring that is built again from a snapshot is the same.
    pub(super) fn add(&mut self, target: u32, weight: usize, is_before: impl Fn(u32) -> bool) {
        let at = self.buckets.partition_point(|other| is_before(*other));
        self.buckets.splice(at..at, core::iter::repeat_n(target, weight));
    }

    pub(super) fn remove(&mut self, target: u32, weight: usize) {
        let mut left = weight;
        self.buckets.retain(|bucket| {
            let goes = left > 0 && *bucket == target;
            left -= usize::from(goes);
            !goes
        });
    }

    /// Whose message it is.
    pub(super) fn pick(&self, key: &[u8], headers: &mut dyn FnMut() -> Headers) -> Option<u32> {
        let hash = match &self.header {
            None => Seed(0).hash_of(&key),
            Some(name) => match headers().into_iter().find(|(known, _)| known == name) {
                Some((_, HeaderValue::Text(text) | HeaderValue::Binary(text))) => Seed(0).hash_of(&&text[..]),
                Some((_, HeaderValue::Integer(number))) => Seed(0).hash_of(&number),
                _ => 0,
            },
        };
        self.buckets.get(bucket(hash, self.buckets.len())).copied()
    }
}

/// How many buckets a binding with this key is worth.
pub(super) fn weight(key: &[u8]) -> Result<usize, BindError> {
    let weight: Option<isize> = core::str::from_utf8(key).ok().and_then(|text| text.parse().ok());
    match weight {
        Some(..=0) => Err(BindError::NoWeight),
        Some(weight) if weight.cast_unsigned() <= WEIGHT_MAX => Ok(weight.cast_unsigned()),
        _ => Err(BindError::Weight),
    }
}

fn bucket(mut hash: u64, count: usize) -> usize {
    let (mut chosen, mut next, count) = (0, 0, count as u64);
    while next < count {
        chosen = next;
        hash = hash.wrapping_mul(2_862_933_555_777_941_757).wrapping_add(1);
        next = ((chosen + 1) << 31) / ((hash >> 33) + 1);
    }
    usize::try_from(chosen).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_buckets_take_their_share_and_nothing_else_moves() {
        let mut moved = 0;
        for hash in (0..10_000_u64).map(|number| Seed(0).hash_of(&number)) {
            let (before, after) = (bucket(hash, 9), bucket(hash, 10));
            assert!(before < 9 && (after == before || after == 9), "{before} {after}");
            moved += u32::from(before != after);
        }
        assert!((800..1_200).contains(&moved), "a tenth moves: {moved}");
    }
}
