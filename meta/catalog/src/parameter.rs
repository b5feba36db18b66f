//! What operators set while the broker runs, and its byte form in commands and snapshots.

use braid_types::{CorruptBytes, HeaderValue};
use bytes::{BufMut, Bytes, BytesMut};

use crate::{
    Policy, PolicyKind, Profile, QueueType,
    codec::{
        get_bool, get_bytes, get_headers, get_list, get_string, get_u8, get_u64, get_value, put_bool, put_bytes,
        put_count, put_headers, put_value,
    },
};

/// One of RabbitMQ's "runtime parameters".
#[derive(Clone, Debug, PartialEq)]
pub enum Parameter {
    /// A policy.
    Policy {
        /// In which vhost.
        vhost: Bytes,
        /// Whose.
        kind: PolicyKind,
        /// Its name.
        name: Bytes,
        /// `None`: it is removed.
        policy: Option<Policy>,
    },
    /// What is said about a vhost.
    Profile {
        /// Which.
        vhost: Bytes,
        /// All of it.
        profile: Profile,
    },
    /// A value that the cluster keeps for tools, such as `cluster_name`.
    Global {
        /// Its name.
        name: Bytes,
        /// `None`: it is removed.
        value: Option<HeaderValue>,
    },
}

impl Parameter {
    pub(crate) fn put(&self, out: &mut BytesMut) {
        match self {
            Self::Policy { vhost, kind, name, policy } => {
                out.put_u8(u8::from(*kind == PolicyKind::Operator));
                put_bytes(out, vhost);
                put_bytes(out, name);
                put_bool(out, policy.is_some());
                if let Some(Policy { pattern, apply_to, priority, definition }) = policy {
                    put_bytes(out, pattern.as_bytes());
                    put_bytes(out, apply_to.as_bytes());
                    out.put_i64_le(*priority);
                    put_headers(out, definition);
                }
            }
            Self::Profile { vhost, profile: Profile { description, tags, default_queue_type, is_protected } } => {
                out.put_u8(2);
                put_bytes(out, vhost);
                put_bytes(out, description.as_bytes());
                put_count(out, tags.len());
                tags.iter().for_each(|tag| put_bytes(out, tag.as_bytes()));
                put_bytes(out, default_queue_type.map_or("", QueueType::name).as_bytes());
                put_bool(out, *is_protected);
            }
            Self::Global { name, value } => {
                out.put_u8(3);
                put_bytes(out, name);
                put_bool(out, value.is_some());
                value.iter().for_each(|value| put_value(out, value));
            }
        }
    }

    pub(crate) fn get(input: &mut Bytes) -> Result<Self, CorruptBytes> {
        Ok(match get_u8(input)? {
            kind @ (0 | 1) => Self::Policy {
                vhost: get_bytes(input)?,
                kind: if kind == 0 { PolicyKind::Ordinary } else { PolicyKind::Operator },
                name: get_bytes(input)?,
                policy: get_bool(input)?.then(|| get_policy(input)).transpose()?,
            },
            2 => Self::Profile {
                vhost: get_bytes(input)?,
                profile: Profile {
                    description: get_string(input)?,
                    tags: get_list(input, get_string)?,
                    default_queue_type: QueueType::from_name(&get_string(input)?),
                    is_protected: get_bool(input)?,
                },
            },
            3 => {
                Self::Global { name: get_bytes(input)?, value: get_bool(input)?.then(|| get_value(input)).transpose()? }
            }
            _ => return Err(CorruptBytes { what: "parameter" }),
        })
    }
}

fn get_policy(input: &mut Bytes) -> Result<Policy, CorruptBytes> {
    let (pattern, apply_to) = (get_string(input)?, get_string(input)?);
    Ok(Policy { pattern, apply_to, priority: get_u64(input)?.cast_signed(), definition: get_headers(input)? })
}
