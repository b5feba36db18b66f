//! The byte form of commands: a version, the kind of the command, then its fields in the order of their declaration.
//!
//! The upgrade rule: a kind is never changed or reused, only new ones are added, and a new one is proposed only when
//! every node reads it: it raises [`crate::LEVEL`], and has that in [`Command::level`].

use alloc::{boxed::Box, string::String};

use braid_types::{BindTarget, ConnectionId, CorruptBytes, Filter, GroupId, Headers, PartitionId, Wire};
use bytes::{BufMut, Bytes, BytesMut};

use crate::{
    Command, Parameter, Quota, QuotaOf, Rights,
    codec::{
        get_bool, get_bytes, get_connection, get_headers, get_list, get_string, get_u8, get_u32, get_u64, get_u128,
        put_bool, put_bytes, put_connection, put_count, put_headers,
    },
};

/// The version of all commands so far.
const VERSION: u8 = 1;

const CORRUPT: CorruptBytes = CorruptBytes { what: "catalog command" };

impl Wire for Command {
    fn encode(&self, out: &mut BytesMut) {
        out.put_u8(VERSION);
        match self {
            Self::CreateVhost { name } => put_named(out, 1, name),
            Self::DeleteVhost { name } => put_named(out, 2, name),
            Self::PutUser { name, password_hash, tags, may_all } => {
                put_named(out, if *may_all { 3 } else { 28 }, name);
                put_bytes(out, password_hash.as_bytes());
                put_tags(out, tags);
            }
            Self::SetQuota { of, quota } => put_quota(out, of, quota),
            Self::SetRights { user, vhost, rights } => put_rights(out, user, vhost, rights.as_deref()),
            Self::SetParameter(parameter) => put_parameter(out, parameter),
            Self::DeleteUser { name } => put_named(out, 4, name),
            Self::NodeStarted { node, partitions } => put_of_node(out, 5, *node, *partitions),
            Self::DeclareExchange { vhost, name, kind, durable, auto_delete, internal, arguments } => {
                put_named(out, 6, vhost);
                [name, kind].into_iter().for_each(|value| put_bytes(out, value));
                [durable, auto_delete, internal].into_iter().for_each(|value| put_bool(out, *value));
                put_headers(out, arguments);
            }
            Self::DeleteExchange { vhost, name, if_unused } => {
                put_named(out, 7, vhost);
                put_bytes(out, name);
                put_bool(out, *if_unused);
            }
            Self::DeclareGroup { vhost, name, durable, exclusive, auto_delete, arguments, suffix, node } => {
                put_named(out, 18, vhost);
                put_bytes(out, name);
                put_bool(out, *durable);
                put_connection(out, *exclusive);
                put_bool(out, *auto_delete);
                put_headers(out, arguments);
                [suffix, node].into_iter().for_each(|number| out.put_u64_le(*number));
            }
            Self::DeleteGroup { group } => put_numbers(out, 9, &[group.0]),
            Self::Bind { vhost, target, exchange, key, arguments, connection }
            | Self::Unbind { vhost, target, exchange, key, arguments, connection } => {
                let kinds = if matches!(self, Self::Bind { .. }) { (10, 14) } else { (11, 15) };
                let (kind, target) = of_target(target, kinds);
                out.put_u8(kind);
                put_binding(out, [vhost, target, exchange, key], arguments, *connection);
            }
            Self::OpenShared { vhost, share, filter, filter_text, logged, node } => {
                put_named(out, 19, vhost);
                put_bytes(out, share);
                filter.encode(out);
                put_bytes(out, filter_text);
                put_bool(out, *logged);
                out.put_u64_le(*node);
            }
            Self::ReleaseShared { group, node } => put_numbers(out, 20, &[group.0, *node]),
            Self::PutNode { node, identity, address } => put_node(out, *node, *identity, address),
            Self::LoseNode { node, incarnation } => put_numbers(out, 22, &[*node, *incarnation]),
            Self::ForgetNode { node, incarnation, with_groups } => {
                put_numbers(out, 23, &[*node, *incarnation, (*with_groups).into()]);
            }
            Self::NodeBusy { node, busy } => put_numbers(out, 24, &[*node, (*busy).into()]),
            Self::PartitionsBegun { node } => put_numbers(out, 25, &[*node]),
            Self::DropShared { group } => put_numbers(out, 13, &[group.0]),
            Self::RaiseLevel { level } => put_numbers(out, 30, &[(*level).into()]),
            Self::VacateNode { node } => put_numbers(out, 31, &[*node]),
            Self::PartitionOut { node, partition } => put_of_node(out, 16, *node, partition.0),
            Self::RenewReplica { node, partition: PartitionId(partition), renewals } => {
                put_numbers(out, 29, &[*node, (*partition).into(), (*renewals).into()]);
            }
        }
    }

    fn decode(input: &mut Bytes) -> Result<Self, CorruptBytes> {
        if get_u8(input)? != VERSION {
            return Err(CORRUPT);
        }
        Ok(match get_u8(input)? {
            1 => Self::CreateVhost { name: get_bytes(input)? },
            2 => Self::DeleteVhost { name: get_bytes(input)? },
            kind @ (3 | 28) => Self::PutUser {
                name: get_bytes(input)?,
                password_hash: get_string(input)?,
                tags: get_list(input, get_string)?,
                may_all: kind == 3,
            },
            4 => Self::DeleteUser { name: get_bytes(input)? },
            5 => Self::NodeStarted { node: get_u64(input)?, partitions: get_u32(input)? },
            6 => get_declare_exchange(input)?,
            7 => {
                Self::DeleteExchange { vhost: get_bytes(input)?, name: get_bytes(input)?, if_unused: get_bool(input)? }
            }
            kind @ (8 | 18) => get_declare_group(input, kind == 18)?,
            9 => Self::DeleteGroup { group: GroupId(get_u64(input)?) },
            kind @ (10 | 14) => {
                let ([vhost, target, exchange, key], arguments, connection) = get_binding(input)?;
                let target = if kind == 10 { BindTarget::Group(target) } else { BindTarget::Exchange(target) };
                Self::Bind { vhost, target, exchange, key, arguments, connection }
            }
            kind @ (11 | 15) => {
                let ([vhost, target, exchange, key], arguments, connection) = get_binding(input)?;
                let target = if kind == 11 { BindTarget::Group(target) } else { BindTarget::Exchange(target) };
                Self::Unbind { vhost, target, exchange, key, arguments, connection }
            }
            kind @ (12 | 19) => Self::OpenShared {
                vhost: get_bytes(input)?,
                share: get_bytes(input)?,
                filter: Filter::decode(input)?,
                filter_text: get_bytes(input)?,
                logged: get_bool(input)?,
                node: if kind == 19 { get_u64(input)? } else { 0 },
            },
            20 => Self::ReleaseShared { group: GroupId(get_u64(input)?), node: get_u64(input)? },
            21 => Self::PutNode { node: get_u64(input)?, identity: get_u128(input)?, address: get_bytes(input)? },
            22 => Self::LoseNode { node: get_u64(input)?, incarnation: get_u64(input)? },
            23 => {
                let (node, incarnation) = (get_u64(input)?, get_u64(input)?);
                Self::ForgetNode { node, incarnation, with_groups: get_u64(input)? != 0 }
            }
            24 => Self::NodeBusy { node: get_u64(input)?, busy: u8::try_from(get_u64(input)?).map_err(|_| CORRUPT)? },
            25 => Self::PartitionsBegun { node: get_u64(input)? },
            26 => {
                let (user, vhost) = (get_bytes(input)?, get_bytes(input)?);
                let rights = if get_bool(input)? { Some(Box::new(Rights::get(input)?)) } else { None };
                Self::SetRights { user, vhost, rights }
            }
            27 => get_set_quota(input)?,
            13 => Self::DropShared { group: GroupId(get_u64(input)?) },
            16 => Self::PartitionOut { node: get_u64(input)?, partition: PartitionId(get_u32(input)?) },
            29 => {
                let node = get_u64(input)?;
                let mut number = || u32::try_from(get_u64(input)?).map_err(|_| CORRUPT);
                Self::RenewReplica { node, partition: PartitionId(number()?), renewals: number()? }
            }
            30 => Self::RaiseLevel { level: u32::try_from(get_u64(input)?).map_err(|_| CORRUPT)? },
            31 => Self::VacateNode { node: get_u64(input)? },
            32 => Self::SetParameter(Box::new(Parameter::get(input)?)),
            _ => return Err(CORRUPT),
        })
    }
}

fn put_named(out: &mut BytesMut, kind: u8, name: &[u8]) {
    out.put_u8(kind);
    put_bytes(out, name);
}

fn put_numbers(out: &mut BytesMut, kind: u8, numbers: &[u64]) {
    out.put_u8(kind);
    numbers.iter().for_each(|number| out.put_u64_le(*number));
}

fn put_of_node(out: &mut BytesMut, kind: u8, node: u64, number: u32) {
    put_numbers(out, kind, &[node]);
    out.put_u32_le(number);
}

fn put_node(out: &mut BytesMut, node: u64, identity: u128, address: &[u8]) {
    put_numbers(out, 21, &[node]);
    out.put_u128_le(identity);
    put_bytes(out, address);
}

fn put_rights(out: &mut BytesMut, user: &[u8], vhost: &[u8], rights: Option<&Rights>) {
    put_named(out, 26, user);
    put_bytes(out, vhost);
    put_bool(out, rights.is_some());
    rights.into_iter().for_each(|rights| rights.put(out));
}

fn put_quota(out: &mut BytesMut, of: &QuotaOf, quota: &Quota) {
    let (is_vhost, name) = match of {
        QuotaOf::User(name) => (false, name),
        QuotaOf::Vhost(name) => (true, name),
    };
    put_named(out, 27, name);
    put_bool(out, is_vhost);
    quota.put(out);
}

fn put_parameter(out: &mut BytesMut, parameter: &Parameter) {
    out.put_u8(32);
    parameter.put(out);
}

fn put_tags(out: &mut BytesMut, tags: &[String]) {
    put_count(out, tags.len());
    for tag in tags {
        put_bytes(out, tag.as_bytes());
    }
}

/// The kind of a command about a binding, which says what is bound, and the target's name.
fn of_target(target: &BindTarget, (group, exchange): (u8, u8)) -> (u8, &Bytes) {
    match target {
        BindTarget::Group(name) => (group, name),
        BindTarget::Exchange(name) => (exchange, name),
    }
}

fn put_binding(out: &mut BytesMut, names: [&Bytes; 4], arguments: &Headers, connection: ConnectionId) {
    for name in names {
        put_bytes(out, name);
    }
    put_headers(out, arguments);
    out.put_u64_le(connection.0);
}

fn get_binding(input: &mut Bytes) -> Result<([Bytes; 4], Headers, ConnectionId), CorruptBytes> {
    let names = [get_bytes(input)?, get_bytes(input)?, get_bytes(input)?, get_bytes(input)?];
    Ok((names, get_headers(input)?, ConnectionId(get_u64(input)?)))
}

fn get_set_quota(input: &mut Bytes) -> Result<Command, CorruptBytes> {
    let name = get_bytes(input)?;
    let of = if get_bool(input)? { QuotaOf::Vhost(name) } else { QuotaOf::User(name) };
    Ok(Command::SetQuota { of, quota: Quota::get(input)? })
}

fn get_declare_exchange(input: &mut Bytes) -> Result<Command, CorruptBytes> {
    Ok(Command::DeclareExchange {
        vhost: get_bytes(input)?,
        name: get_bytes(input)?,
        kind: get_bytes(input)?,
        durable: get_bool(input)?,
        auto_delete: get_bool(input)?,
        internal: get_bool(input)?,
        arguments: get_headers(input)?,
    })
}

/// `has_node`: it was written by a version that knows several.
fn get_declare_group(input: &mut Bytes, has_node: bool) -> Result<Command, CorruptBytes> {
    Ok(Command::DeclareGroup {
        vhost: get_bytes(input)?,
        name: get_bytes(input)?,
        durable: get_bool(input)?,
        exclusive: get_connection(input)?,
        auto_delete: get_bool(input)?,
        arguments: get_headers(input)?,
        suffix: get_u64(input)?,
        node: if has_node { get_u64(input)? } else { 0 },
    })
}

#[cfg(test)]
mod tests {
    use alloc::{vec, vec::Vec};

    use braid_types::{HeaderValue, Protocol};

    use super::*;
    use crate::TopicRights;

    fn samples() -> Vec<Command> {
        let name = || Bytes::from_static(b"name");
        let arguments: Headers = vec![
            (name(), HeaderValue::Integer(-5)),
            (name(), HeaderValue::Decimal { scale: 2, value: -100 }),
            (name(), HeaderValue::List(vec![HeaderValue::Void, HeaderValue::Float(1.5)])),
            (name(), HeaderValue::Table(vec![(name(), HeaderValue::TimestampS(9))])),
            (name(), HeaderValue::Binary(name())),
        ];
        vec![
            Command::CreateVhost { name: name() },
            Command::DeleteVhost { name: name() },
            Command::NodeStarted { node: 7, partitions: 3 },
            Command::DeclareExchange {
                vhost: name(),
                name: name(),
                kind: name(),
                durable: true,
                auto_delete: false,
                internal: true,
                arguments: arguments.clone(),
            },
            Command::DeleteExchange { vhost: name(), name: name(), if_unused: true },
            Command::DeclareGroup {
                vhost: name(),
                name: Bytes::new(),
                durable: false,
                exclusive: Some(ConnectionId(3)),
                auto_delete: true,
                arguments: arguments.clone(),
                suffix: u64::MAX,
                node: 3,
            },
            Command::DeleteGroup { group: GroupId(4) },
            Command::Bind {
                vhost: name(),
                target: BindTarget::Group(name()),
                exchange: name(),
                key: name(),
                arguments: arguments.clone(),
                connection: ConnectionId(1),
            },
            Command::Bind {
                vhost: name(),
                target: BindTarget::Exchange(name()),
                exchange: name(),
                key: name(),
                arguments: arguments.clone(),
                connection: ConnectionId(1),
            },
            Command::Unbind {
                vhost: name(),
                target: BindTarget::Group(name()),
                exchange: name(),
                key: name(),
                arguments: arguments.clone(),
                connection: ConnectionId(1),
            },
            Command::Unbind {
                vhost: name(),
                target: BindTarget::Exchange(name()),
                exchange: name(),
                key: name(),
                arguments,
                connection: ConnectionId(1),
            },
        ]
    }

    fn samples_of_users() -> Vec<Command> {
        let name = || Bytes::from_static(b"name");
        let topics = TopicRights { write: "%u".into(), read: "b".into() };
        let rights = Rights { topics: [(name(), topics)].into(), ..Rights::all() };
        vec![
            Command::PutUser {
                name: name(),
                password_hash: "h".into(),
                tags: vec!["administrator".into()],
                may_all: true,
            },
            Command::PutUser { name: name(), password_hash: "h".into(), tags: Vec::new(), may_all: false },
            Command::DeleteUser { name: name() },
            Command::SetQuota { of: QuotaOf::User(name()), quota: Quota { groups: 7, ..Quota::default() } },
            Command::SetQuota { of: QuotaOf::Vhost(name()), quota: Quota { bytes_per_s: 7, ..Quota::default() } },
            Command::SetRights { user: name(), vhost: name(), rights: None },
            Command::SetRights { user: name(), vhost: name(), rights: Some(Box::new(rights)) },
        ]
    }

    fn samples_of_shares_and_places() -> Vec<Command> {
        let name = || Bytes::from_static(b"name");
        let filter = Filter::from_notation(Protocol::Mqtt, b"a/+/#").unwrap();
        vec![
            Command::OpenShared { vhost: name(), share: name(), filter, filter_text: name(), logged: true, node: 2 },
            Command::ReleaseShared { group: GroupId(5), node: 2 },
            Command::PutNode { node: 0, identity: u128::MAX, address: name() },
            Command::LoseNode { node: 3, incarnation: 9 },
            Command::ForgetNode { node: 3, incarnation: 7, with_groups: true },
            Command::NodeBusy { node: 3, busy: 2 },
            Command::PartitionsBegun { node: 3 },
            Command::RaiseLevel { level: 7 },
            Command::VacateNode { node: 7 },
            Command::RenewReplica { node: 3, partition: PartitionId(512), renewals: 2 },
            Command::DropShared { group: GroupId(5) },
            Command::PartitionOut { node: 7, partition: PartitionId(258) },
        ]
    }

    #[test]
    fn each_command_comes_back_and_each_cut_is_refused() {
        for command in samples().into_iter().chain(samples_of_users()).chain(samples_of_shares_and_places()) {
            let mut bytes = BytesMut::new();
            command.encode(&mut bytes);
            let bytes = bytes.freeze();
            let mut input = bytes.clone();
            assert_eq!(Command::decode(&mut input).as_ref(), Ok(&command));
            assert!(input.is_empty(), "{command:?} left bytes behind");
            for cut in 0..bytes.len() {
                assert!(Command::decode(&mut bytes.slice(..cut)).is_err(), "{command:?} cut at {cut}");
            }
        }
    }

    #[test]
    fn another_version_or_kind_is_refused() {
        assert!(Command::decode(&mut Bytes::from_static(&[VERSION + 1, 1, 0, 0, 0, 0])).is_err());
        assert!(Command::decode(&mut Bytes::from_static(&[VERSION, 200, 0, 0, 0, 0])).is_err());
    }

    #[test]
    fn a_hostile_count_or_depth_is_refused() {
        let mut count = BytesMut::from(&[VERSION, 1][..]);
        count.put_u32_le(u32::MAX);
        assert!(Command::decode(&mut count.freeze()).is_err());

        let mut value = HeaderValue::Void;
        for _ in 0..crate::limits::ARGUMENTS_DEPTH_MAX + 1 {
            value = HeaderValue::List(vec![value]);
        }
        let mut deep = BytesMut::new();
        let name = Bytes::from_static(b"n");
        let arguments = vec![(name.clone(), value)];
        Command::DeclareExchange {
            vhost: name.clone(),
            name: name.clone(),
            kind: name,
            durable: true,
            auto_delete: false,
            internal: false,
            arguments,
        }
        .encode(&mut deep);
        assert!(Command::decode(&mut deep.freeze()).is_err());
    }
}
