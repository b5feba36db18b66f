//! The byte form of the whole catalog: a version, counters, nodes, users, then each vhost with its exchanges, groups and
//! bindings. Only rows are written; every index is made again from them.
//!
//! Predeclared exchanges are not written. Groups are written in the order of their names.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};

use braid_types::{CorruptBytes, Epoch, Filter, GroupId, PartitionId, Wire};
use bytes::{BufMut, Bytes, BytesMut};

use crate::{
    Binding, Catalog, ExchangeRow, GroupKind, GroupOptions, GroupRow, Node, NodeRow, NodeState, Parameter, Quota,
    Rights, StorageClass, Target, UserRow,
    changes::Changes,
    codec::{
        get_bool, get_bytes, get_connection, get_count, get_headers, get_list, get_string, get_u8, get_u32, get_u64,
        get_u128, put_bool, put_bytes, put_connection, put_count, put_headers,
    },
    exchange::{DELAYING, kind_of},
    limits::PARTITIONS_PER_KIND_MAX,
    replicas::Replicas,
    replicated::Replicated,
    vhost::Vhost,
};

/// The version of this form.
const VERSION: u8 = 10;

/// The one before, without parameters. It is still read, and written at level 1.
const NO_PARAMETERS: u8 = 9;

/// The one before that, without a level, in which no replica had begun anew. It is still read, and written as long as there are nodes
/// that read no other.
const NO_LEVEL: u8 = 8;

/// The one before that, in which every user could do everything. It is still read.
const ALL_RIGHTS: u8 = 7;

/// The one before that, in which vhosts had no numbers. It is still read.
const NAMED_VHOSTS: u8 = 6;

/// The one before that, in which each partition was on one node. It is still read.
const ONE_REPLICA: u8 = 5;

/// The one before that, of a cluster that knew one node. It is still read.
const ONE_NODE: u8 = 4;

/// The one before that, without partitions that are out of service. It is still read.
const ALL_IN_SERVICE: u8 = 3;

/// The oldest that is still read: in it only groups were bound to exchanges.
const GROUPS_BOUND_ONLY: u8 = 2;

const CORRUPT: CorruptBytes = CorruptBytes { what: "catalog snapshot" };

pub(crate) fn write(catalog: &Catalog, out: &mut BytesMut) {
    let has_level = catalog.level > 0;
    let version = match catalog.level {
        0 => NO_LEVEL,
        1 => NO_PARAMETERS,
        _ => VERSION,
    };
    out.put_u8(version);
    if has_level {
        out.put_u32_le(catalog.level);
    }
    out.put_u64_le(catalog.last_group);
    put_count(out, catalog.placement.nodes.len());
    for (id, node) in &catalog.placement.nodes {
        out.put_u64_le(*id);
        out.put_u32_le(node.slot);
        out.put_u32_le(node.per_kind);
        put_count(out, node.out.len());
        node.out.iter().for_each(|partition| out.put_u32_le(partition.0));
        out.put_u8(node.busy);
        put_bool(out, node.has_started);
        if has_level {
            put_bool(out, node.is_leaving);
        }
    }
    put_count(out, catalog.placement.replicated.0.len());
    for (id, replicas) in &catalog.placement.replicated.0 {
        out.put_u32_le(id.0);
        put_bool(out, replicas.has_begun);
        put_count(out, replicas.size);
        for nodes in [&replicas.voters, &replicas.learners] {
            put_count(out, nodes.len());
            nodes.iter().for_each(|node| out.put_u64_le(*node));
        }
        if has_level {
            put_count(out, replicas.renewals.len());
            for (node, renewals) in &replicas.renewals {
                out.put_u64_le(*node);
                out.put_u32_le(*renewals);
            }
        }
    }
    put_count(out, catalog.users.len());
    for user in catalog.users.values() {
        put_bytes(out, &user.name);
        put_bytes(out, user.password_hash.as_bytes());
        put_count(out, user.tags.len());
        for tag in &user.tags {
            put_bytes(out, tag.as_bytes());
        }
        user.quota.put(out);
        put_count(out, user.rights.len());
        for (vhost, rights) in &user.rights {
            put_bytes(out, vhost);
            rights.put(out);
        }
    }
    out.put_u32_le(catalog.last_vhost);
    put_count(out, catalog.vhosts.len());
    for vhost in catalog.vhosts.values() {
        write_vhost(vhost, out);
    }
    write_members(catalog, out);
    if version > NO_PARAMETERS {
        let parameters = catalog.parameters();
        put_count(out, parameters.len());
        parameters.iter().for_each(|parameter| parameter.put(out));
    }
}

pub(crate) fn read(input: &mut Bytes) -> Result<Catalog, CorruptBytes> {
    let version = get_u8(input)?;
    if version > VERSION {
        return Err(CorruptBytes { what: "catalog snapshot (or it is of a later version of the program)" });
    }
    if version < GROUPS_BOUND_ONLY {
        return Err(CORRUPT);
    }
    let level = if version > NO_LEVEL { get_u32(input)? } else { 0 };
    let mut catalog = Catalog { level, last_group: get_u64(input)?, ..Catalog::default() };
    for (id, node) in get_list(input, |input| read_node(version, input))? {
        catalog.placement.nodes.insert(id, node);
    }
    if version > ONE_REPLICA {
        catalog.placement.replicated =
            Replicated(get_list(input, |input| read_replicas(version, input))?.into_iter().collect());
    } else {
        catalog.know_first_replicas();
    }
    for user in get_list(input, |input| read_user(version, input))? {
        catalog.users.insert(user.name.clone(), Arc::new(user));
    }
    if version > NAMED_VHOSTS {
        catalog.last_vhost = get_u32(input)?;
    }
    for _ in 0..get_count(input)? {
        read_vhost(&mut catalog, version, input)?;
    }
    if version <= ALL_RIGHTS {
        catalog.give_all_rights();
    }
    if version > ONE_NODE {
        read_members(&mut catalog, input)?;
    } else {
        catalog.know_the_one_node();
    }
    let parameters = if version > NO_PARAMETERS { get_list(input, Parameter::get)? } else { Vec::new() };
    catalog.restore_parameters(parameters).map_err(|_| CORRUPT)?;
    catalog.check_invariants().map_err(|_| CORRUPT)?;
    Ok(catalog)
}

fn write_members(catalog: &Catalog, out: &mut BytesMut) {
    out.put_u64_le(catalog.last_node);
    out.put_u64_le(catalog.last_incarnation);
    out.put_u32_le(catalog.placement.next_slot);
    put_count(out, catalog.members.len());
    for (node, row) in &catalog.members {
        out.put_u64_le(*node);
        out.put_u128_le(row.identity);
        put_bytes(out, &row.address);
        out.put_u64_le(row.incarnation);
        out.put_u8(match row.state {
            NodeState::New => 0,
            NodeState::Running => 1,
            NodeState::Lost => 2,
        });
    }
    put_count(out, catalog.holders.len());
    for (group, holders) in &catalog.holders {
        out.put_u64_le(group.0);
        put_count(out, holders.len());
        holders.iter().for_each(|node| out.put_u64_le(*node));
    }
}

fn read_members(catalog: &mut Catalog, input: &mut Bytes) -> Result<(), CorruptBytes> {
    (catalog.last_node, catalog.last_incarnation) = (get_u64(input)?, get_u64(input)?);
    catalog.placement.next_slot = get_u32(input)?;
    for (node, mut row) in get_list(input, read_member)? {
        row.slot = catalog.placement.nodes.get(&node).map_or(0, |offered| offered.slot);
        if row.state != NodeState::Running {
            catalog.placement.stop(node);
        }
        catalog.members.insert(node, row);
    }
    let holders = get_list(input, |input| Ok((GroupId(get_u64(input)?), get_list(input, get_u64)?)))?;
    catalog.holders = holders.into_iter().map(|(group, nodes)| (group, nodes.into_iter().collect())).collect();
    Ok(())
}

fn read_member(input: &mut Bytes) -> Result<(u64, NodeRow), CorruptBytes> {
    let (node, identity, address, incarnation) =
        (get_u64(input)?, get_u128(input)?, get_bytes(input)?, get_u64(input)?);
    let state = match get_u8(input)? {
        0 => NodeState::New,
        1 => NodeState::Running,
        2 => NodeState::Lost,
        _ => return Err(CORRUPT),
    };
    Ok((node, NodeRow { identity, address, incarnation, state, slot: 0 }))
}

fn read_replicas(version: u8, input: &mut Bytes) -> Result<(PartitionId, Replicas), CorruptBytes> {
    let (id, has_begun, size) = (PartitionId(get_u32(input)?), get_bool(input)?, get_count(input)?);
    let (voters, learners) = (get_list(input, get_u64)?, get_list(input, get_u64)?);
    let (voters, learners) = (voters.into_iter().collect(), learners.into_iter().collect());
    let mut renewals = BTreeMap::new();
    if version > NO_LEVEL {
        renewals.extend(get_list(input, |input| Ok((get_u64(input)?, get_u32(input)?)))?);
    }
    Ok((id, Replicas { voters, learners, has_begun, renewals, size, groups: 0 }))
}

impl Catalog {
    /// What earlier versions let every user do.
    fn give_all_rights(&mut self) {
        for user in self.users.values_mut() {
            Arc::make_mut(user).rights = self.vhosts.keys().map(|vhost| (vhost.clone(), Rights::all())).collect();
        }
    }

    /// What earlier versions did not write down of partitions that were on one node: each had begun there.
    fn know_first_replicas(&mut self) {
        for (node, offered) in &self.placement.nodes {
            let mut untold = Vec::new();
            self.placement.replicated.offer(*node, offered.slot, offered.per_kind, &mut Changes::new(&mut untold));
            self.placement.replicated.begun(offered.slot);
        }
    }

    /// What earlier versions did not write down of the one node that they had.
    fn know_the_one_node(&mut self) {
        self.last_incarnation = self.placement.nodes.len() as u64;
        for (node, offered) in &self.placement.nodes {
            let row = NodeRow { state: NodeState::Running, slot: offered.slot, ..NodeRow::default() };
            self.members.insert(*node, row);
            self.last_node = self.last_node.max(*node);
            self.placement.next_slot = self.placement.next_slot.max(offered.slot + 1);
        }
    }
}

fn write_vhost(vhost: &Vhost, out: &mut BytesMut) {
    put_bytes(out, &vhost.name);
    out.put_u32_le(vhost.number);
    vhost.quota.put(out);
    let exchanges: Vec<&Arc<ExchangeRow>> =
        vhost.exchanges.values().map(|state| &state.row).filter(|row| !row.is_predeclared()).collect();
    put_count(out, exchanges.len());
    for row in exchanges {
        write_exchange(row, out);
    }
    put_count(out, vhost.groups.len());
    for row in vhost.groups.values() {
        write_group(row, out);
    }
    put_count(out, vhost.bindings.len());
    for binding in vhost.bindings.iter() {
        put_bool(out, matches!(binding.target, Target::Exchange(_)));
        put_bytes(out, &binding.exchange);
        put_bytes(out, &binding.target_name);
        put_bytes(out, &binding.key);
        put_headers(out, &binding.arguments);
    }
}

fn read_vhost(catalog: &mut Catalog, version: u8, input: &mut Bytes) -> Result<(), CorruptBytes> {
    // What changes here was told when it happened.
    let mut untold = Vec::new();
    let mut changes = Changes::new(&mut untold);
    let name = get_bytes(input)?;
    let number = if version > NAMED_VHOSTS {
        get_u32(input)?
    } else {
        catalog.last_vhost += 1;
        catalog.last_vhost
    };
    let mut vhost = Vhost::new(name, number);
    if version > ALL_RIGHTS {
        vhost.quota = Quota::get(input)?;
    }
    for _ in 0..get_count(input)? {
        let row = read_exchange(&vhost.name, input)?;
        vhost.insert_exchange(row);
    }
    for _ in 0..get_count(input)? {
        let row = Arc::new(read_group(&vhost.name, input)?);
        catalog.placement.add(row.leader, row.partition);
        catalog.by_id.insert(row.id, Arc::clone(&row));
        vhost.put_group(&row, &mut changes).map_err(|_| CORRUPT)?;
    }
    for _ in 0..get_count(input)? {
        let is_to_exchange = version != GROUPS_BOUND_ONLY && get_bool(input)?;
        let (exchange, target_name, key) = (get_bytes(input)?, get_bytes(input)?, get_bytes(input)?);
        let arguments = get_headers(input)?;
        let target = if is_to_exchange {
            Target::Exchange(target_name.clone())
        } else {
            Target::Group(vhost.groups.get(&target_name).ok_or(CORRUPT)?.id)
        };
        let binding = Binding { exchange, target, target_name, key, arguments };
        vhost.add_binding(binding, &mut changes).map_err(|_| CORRUPT)?;
    }
    catalog.vhosts.insert(vhost.name.clone(), vhost);
    Ok(())
}

fn read_node(version: u8, input: &mut Bytes) -> Result<(u64, Node), CorruptBytes> {
    let (id, slot, partitions) = (get_u64(input)?, get_u32(input)?, get_u32(input)?);
    if partitions > PARTITIONS_PER_KIND_MAX {
        return Err(CORRUPT);
    }
    let mut node = Node::new(slot, partitions);
    if version > ALL_IN_SERVICE {
        node.out.extend(get_list(input, get_u32)?.into_iter().map(PartitionId));
    }
    if version > ONE_NODE {
        node.busy = get_u8(input)?;
    }
    if version > ONE_REPLICA {
        node.has_started = get_bool(input)?;
    }
    if version > NO_LEVEL {
        node.is_leaving = get_bool(input)?;
    }
    Ok((id, node))
}

fn read_user(version: u8, input: &mut Bytes) -> Result<UserRow, CorruptBytes> {
    let (name, password_hash, tags) = (get_bytes(input)?, get_string(input)?, get_list(input, get_string)?);
    let mut user = UserRow { name, password_hash, tags, rights: BTreeMap::new(), quota: Quota::default() };
    if version > ALL_RIGHTS {
        user.quota = Quota::get(input)?;
        let rights = get_list(input, |input| Ok((get_bytes(input)?, Rights::get(input)?)))?;
        user.rights = rights.into_iter().collect();
    }
    Ok(user)
}

fn write_exchange(row: &ExchangeRow, out: &mut BytesMut) {
    put_bytes(out, &row.name);
    put_bytes(out, row.type_name().as_bytes());
    put_bool(out, row.durable);
    put_bool(out, row.auto_delete);
    put_bool(out, row.internal);
    put_headers(out, &row.arguments);
}

fn read_exchange(vhost: &Bytes, input: &mut Bytes) -> Result<ExchangeRow, CorruptBytes> {
    let (name, type_name) = (get_bytes(input)?, get_bytes(input)?);
    let (durable, auto_delete, internal) = (get_bool(input)?, get_bool(input)?, get_bool(input)?);
    let arguments = get_headers(input)?;
    let (kind, delays) = (kind_of(&type_name, &arguments).ok_or(CORRUPT)?, type_name == DELAYING);
    Ok(ExchangeRow { vhost: vhost.clone(), name, kind, delays, durable, auto_delete, internal, arguments })
}

pub(crate) fn write_group(row: &GroupRow, out: &mut BytesMut) {
    out.put_u64_le(row.id.0);
    put_bytes(out, &row.name);
    match &row.kind {
        GroupKind::Declared => out.put_u8(0),
        GroupKind::Shared { share, filter } => {
            out.put_u8(1);
            put_bytes(out, share);
            filter.encode(out);
        }
        GroupKind::Postponed { exchange } => {
            out.put_u8(2);
            put_bytes(out, exchange);
        }
    }
    out.put_u8(match row.class {
        StorageClass::Direct => 0,
        StorageClass::Memory => 1,
        StorageClass::Disk => 2,
        StorageClass::Quorum => 3,
    });
    put_bool(out, row.durable);
    put_bool(out, row.auto_delete);
    put_connection(out, row.exclusive);
    put_headers(out, &row.arguments);
    out.put_u32_le(row.partition.0);
    out.put_u64_le(row.leader);
    out.put_u64_le(row.epoch.0);
}

pub(crate) fn read_group(vhost: &Bytes, input: &mut Bytes) -> Result<GroupRow, CorruptBytes> {
    let (id, name) = (GroupId(get_u64(input)?), get_bytes(input)?);
    let kind = match get_u8(input)? {
        0 => GroupKind::Declared,
        1 => GroupKind::Shared { share: get_bytes(input)?, filter: Filter::decode(input)? },
        2 => GroupKind::Postponed { exchange: get_bytes(input)? },
        _ => return Err(CORRUPT),
    };
    let class = match get_u8(input)? {
        0 => StorageClass::Direct,
        1 => StorageClass::Memory,
        2 => StorageClass::Disk,
        3 => StorageClass::Quorum,
        _ => return Err(CORRUPT),
    };
    let (durable, auto_delete, exclusive) = (get_bool(input)?, get_bool(input)?, get_connection(input)?);
    let arguments = get_headers(input)?;
    let row = GroupRow {
        id,
        vhost: vhost.clone(),
        name,
        kind,
        class,
        durable,
        auto_delete,
        exclusive,
        arguments,
        options: GroupOptions::default(),
        partition: PartitionId(get_u32(input)?),
        leader: get_u64(input)?,
        epoch: Epoch(get_u64(input)?),
    };
    Ok(GroupRow { options: row.options_by(&row.arguments), ..row })
}
