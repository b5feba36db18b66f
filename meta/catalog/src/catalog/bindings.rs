//! Binding groups and exchanges to exchanges, and undoing it.

use alloc::{sync::Arc, vec};

use braid_types::{BindTarget, ConnectionId, Headers, Refusal, RefusalKind};
use bytes::Bytes;

use crate::{
    Binding, Catalog, Reply, Target, arguments,
    changes::Changes,
    limits::{BINDINGS_PER_VHOST_MAX, NAME_BYTES_MAX},
    refusals,
    vhost::Vhost,
};

/// A binding as somebody asks for it.
pub(super) struct Ends {
    pub(super) vhost: Bytes,
    pub(super) target: BindTarget,
    pub(super) exchange: Bytes,
    pub(super) key: Bytes,
    pub(super) arguments: Headers,
    pub(super) connection: ConnectionId,
}

impl Catalog {
    pub(super) fn bind(&mut self, ends: Ends, changes: &mut Changes<'_>) -> Result<Reply, Refusal> {
        let vhost = self.vhost_mut(&ends.vhost)?;
        if ends.exchange.is_empty() || ends.target == BindTarget::Exchange(Bytes::new()) {
            return Err(refusals::default_exchange());
        }
        if !vhost.exchanges.contains_key(&ends.exchange) {
            return Err(refusals::no_exchange(&ends.exchange, &vhost.name));
        }
        let (target, target_name) = find(vhost, ends.target, ends.connection)?;
        if ends.key.len() > NAME_BYTES_MAX {
            return Err(refusals::limit("routing key length"));
        }
        arguments::check_size(&ends.arguments)?;
        if vhost.bindings.len() >= BINDINGS_PER_VHOST_MAX {
            return Err(refusals::limit("bindings"));
        }
        let (exchange, key, arguments) = (ends.exchange, ends.key, ends.arguments);
        vhost.add_binding(Binding { exchange, target, target_name, key, arguments }, changes)?;
        Ok(Reply::Done)
    }

    /// What is not there needs no undoing: only the vhost must exist, and the group's owner may not be another.
    pub(super) fn unbind(&mut self, ends: Ends, changes: &mut Changes<'_>) -> Result<Reply, Refusal> {
        let vhost = self.vhost_mut(&ends.vhost)?;
        if ends.exchange.is_empty() {
            return Err(refusals::default_exchange());
        }
        let is_bound = |name: &Bytes| {
            let Some(row) = vhost.groups.get(name) else { return false };
            let (exchange, key, arguments) = (ends.exchange.clone(), ends.key.clone(), ends.arguments.clone());
            vhost.bindings.contains(&Binding {
                exchange,
                target: Target::Group(row.id),
                target_name: name.clone(),
                key,
                arguments,
            })
        };
        let is_there = matches!(&ends.target, BindTarget::Group(name) if is_bound(name));
        let (target, target_name) = match find(vhost, ends.target, ends.connection) {
            Err(refusal) if refusal.kind == RefusalKind::NotFound => return Ok(Reply::Done),
            Err(refusal) if refusal.kind == RefusalKind::ResourceLocked && !is_there => return Ok(Reply::Done),
            found => found?,
        };
        let (exchange, key, arguments) = (ends.exchange, ends.key, ends.arguments);
        let binding = Binding { exchange, target, target_name, key, arguments };
        vhost.remove_bindings(vec![Arc::new(binding)], changes);
        Ok(Reply::Done)
    }
}

/// What `connection` means to bind.
fn find(vhost: &Vhost, target: BindTarget, connection: ConnectionId) -> Result<(Target, Bytes), Refusal> {
    match target {
        BindTarget::Group(name) => {
            let row = vhost.groups.get(&name).ok_or_else(|| refusals::no_group(&name, &vhost.name))?;
            if row.is_shared() {
                return Err(refusals::shared_group(&row.name, &vhost.name));
            }
            if row.is_postponed() {
                return Err(refusals::postponed_group(&row.name, &vhost.name));
            }
            Catalog::may_use(row, connection)?;
            Ok((Target::Group(row.id), name))
        }
        BindTarget::Exchange(name) if name.is_empty() => Err(refusals::default_exchange()),
        BindTarget::Exchange(name) if !vhost.exchanges.contains_key(&name) => {
            Err(refusals::no_exchange(&name, &vhost.name))
        }
        BindTarget::Exchange(name) => Ok((Target::Exchange(name.clone()), name)),
    }
}
