//! Declaring and deleting exchanges.

use alloc::{format, sync::Arc};

use braid_types::{Epoch, ExchangeKind, GroupId, HeaderValue, Headers, PartitionId, Refusal, RefusalKind};
use bytes::Bytes;

use crate::{
    Catalog, ExchangeRow, GroupKind, GroupOptions, GroupRow, Reply, StorageClass, arguments,
    changes::Changes,
    exchange::{DELAYING, kind_of, postponed_name},
    limits::{EXCHANGES_PER_VHOST_MAX, NAME_BYTES_MAX},
    refusals,
};

/// An exchange as somebody declares it.
pub(super) struct Wanted {
    pub(super) vhost: Bytes,
    pub(super) name: Bytes,
    pub(super) kind: Bytes,
    pub(super) durable: bool,
    pub(super) auto_delete: bool,
    pub(super) internal: bool,
    pub(super) arguments: Headers,
}

impl Catalog {
    /// The group in which the messages of a delaying exchange wait.
    #[must_use]
    pub fn postponed(&self, vhost: &[u8], exchange: &[u8]) -> Option<&Arc<GroupRow>> {
        self.vhosts.get(vhost)?.postponed(exchange)
    }

    pub(super) fn declare_exchange(&mut self, wanted: Wanted, changes: &mut Changes<'_>) -> Result<Reply, Refusal> {
        let vhost = self.vhost_mut(&wanted.vhost)?;
        let kind = kind(&wanted)?;
        if wanted.name.is_empty() {
            return Err(refusals::default_exchange());
        }

        let which = refusals::exchange_text(&wanted.name, &wanted.vhost);
        if let Some(existing) = vhost.exchanges.get(&wanted.name) {
            let row = Arc::clone(&existing.row);
            check_equivalent(&row, &wanted)?;
            return self.make_postponed(&row, changes).map(|()| Reply::Done);
        }
        if wanted.name.starts_with(b"amq.") {
            return Err(refusals::reserved("exchange", &wanted.name, "amq.*"));
        }
        if wanted.name.len() > NAME_BYTES_MAX {
            return Err(refusals::limit("exchange name length"));
        }
        arguments::check_names_exchange("alternate-exchange", &wanted.arguments, &which)?;
        arguments::check_size(&wanted.arguments)?;
        if vhost.exchanges.len() >= EXCHANGES_PER_VHOST_MAX {
            return Err(refusals::limit("exchanges"));
        }
        let row = ExchangeRow {
            vhost: wanted.vhost,
            name: wanted.name,
            kind,
            delays: wanted.kind == DELAYING,
            durable: wanted.durable,
            auto_delete: wanted.auto_delete,
            internal: wanted.internal,
            arguments: wanted.arguments,
        };
        if kind == ExchangeKind::ConsistentHash
            && let Some(property) = arguments::find(&row.arguments, "hash-property")
            && row.hashed_header().is_none()
        {
            let text = match (arguments::find(&row.arguments, "hash-header"), property) {
                (Some(_), _) => "hash-header and hash-property are mutually exclusive".into(),
                (None, HeaderValue::Text(name)) => format!("Unsupported property: {}", refusals::text(name)),
                (None, _) => "Unsupported property: it is no text".into(),
            };
            return Err(Refusal::new(RefusalKind::PreconditionFailed, text));
        }
        self.make_postponed(&row, changes)?;
        self.vhost_mut(&row.vhost)?.insert_exchange(row);
        changes.routes_changed();
        Ok(Reply::Done)
    }

    /// Makes the group in which the messages of a delaying exchange wait. It is a quorum group also on one node, so that nodes that
    /// join later have it too.
    fn make_postponed(&mut self, exchange: &ExchangeRow, changes: &mut Changes<'_>) -> Result<(), Refusal> {
        let name = postponed_name(&exchange.name);
        if !exchange.delays || self.group(&exchange.vhost, &name).is_some() {
            return Ok(());
        }
        self.vhost_mut(&exchange.vhost)?.check_room()?;
        let row = self.place(GroupRow {
            id: GroupId(0),
            vhost: exchange.vhost.clone(),
            name,
            kind: GroupKind::Postponed { exchange: exchange.name.clone() },
            class: StorageClass::Quorum,
            durable: true,
            auto_delete: false,
            exclusive: None,
            arguments: Headers::new(),
            options: GroupOptions::default(),
            partition: PartitionId(0),
            leader: 0,
            epoch: Epoch(1),
        })?;
        self.insert_group(row, changes).map(drop)
    }

    pub(super) fn delete_exchange(
        &mut self,
        vhost: &Bytes,
        name: &Bytes,
        if_unused: bool,
        changes: &mut Changes<'_>,
    ) -> Result<Reply, Refusal> {
        let vhost = self.vhost_mut(vhost)?;
        if name.is_empty() {
            return Err(refusals::default_exchange());
        }
        if name.starts_with(b"amq.") {
            return Err(refusals::system_exchange(name, &vhost.name));
        }
        if !vhost.exchanges.contains_key(name) {
            return Ok(Reply::Done);
        }
        if if_unused && vhost.bindings.of_exchange(name).next().is_some() {
            return Err(refusals::exchange_in_use(name, &vhost.name));
        }
        vhost.remove_exchange(name, changes);
        Ok(Reply::Done)
    }
}

fn kind(wanted: &Wanted) -> Result<ExchangeKind, Refusal> {
    kind_of(&wanted.kind, &wanted.arguments).ok_or_else(|| {
        let text = if wanted.kind == DELAYING {
            "Invalid argument, 'x-delayed-type' must be an existing exchange type".into()
        } else {
            format!("unknown exchange type '{}'", refusals::text(&wanted.kind))
        };
        Refusal::new(RefusalKind::PreconditionFailed, text)
    })
}

pub(super) fn check_equivalent(row: &ExchangeRow, wanted: &Wanted) -> Result<(), Refusal> {
    let which = &refusals::exchange_text(&row.name, &row.vhost);
    if wanted.kind != row.type_name() {
        let (received, current) = (format!("'{}'", refusals::text(&wanted.kind)), format!("'{}'", row.type_name()));
        return Err(refusals::inequivalent("type", which, &received, &current));
    }
    for (name, current, received) in [
        ("durable", row.durable, wanted.durable),
        ("auto_delete", row.auto_delete, wanted.auto_delete),
        ("internal", row.internal, wanted.internal),
    ] {
        super::groups::check_flag(name, current, received, which)?;
    }
    if row.delays {
        arguments::check_equivalent("x-delayed-type", &row.arguments, &wanted.arguments, which)?;
    }
    arguments::check_equivalent("alternate-exchange", &row.arguments, &wanted.arguments, which)
}
