//! A change that somebody may ask about later, in the words of the chronicle.

use braid_catalog::{Catalog, Command, GroupRow, Parameter, QuotaOf};
use braid_types::BindTarget;
use serde::{Deserialize, Serialize};

use crate::actor::Actor;
use crate::limits::CHRONICLE_NAME_LETTERS_MAX;
use crate::names::show;

/// What was done, to what.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Deed {
    /// Such as `group.deleted`.
    pub action: String,
    /// Empty for what concerns all vhosts.
    pub vhost: String,
    /// The name of what was changed.
    pub subject: String,
}

impl Deed {
    /// A deed of any kind.
    #[must_use]
    pub fn new(action: &str, vhost: &[u8], subject: &[u8]) -> Self {
        let cut = |name| show(name).chars().take(CHRONICLE_NAME_LETTERS_MAX).collect();
        Self { action: action.to_owned(), vhost: cut(vhost), subject: cut(subject) }
    }

    /// Programs do such things each time that they start.
    pub(crate) fn is_routine(&self) -> bool {
        self.action.ends_with(".declared") || self.action.starts_with("binding.") || self.action == "group.auto-deleted"
    }

    /// Clients can do such things without being administrators.
    pub(crate) fn is_of_clients(&self) -> bool {
        ["group.", "exchange.", "connection."].iter().any(|kind| self.action.starts_with(kind))
    }

    /// What `command` does to the catalog as it is now. `None`: nothing, or it is the node's housekeeping, or it concerns a queue
    /// that goes with its connection.
    pub(crate) fn of(command: &Command, catalog: &Catalog) -> Option<Self> {
        let deed = |action, vhost: &[u8], subject: &[u8]| Some(Self::new(action, vhost, subject));
        if catalog.foresee(command).is_some() {
            return None;
        }
        match command {
            Command::CreateVhost { name } if !catalog.has_vhost(name) => deed("vhost.added", name, name),
            Command::DeleteVhost { name } => deed("vhost.deleted", name, name),
            Command::PutUser { name, .. } if catalog.user(name).is_none() => deed("user.added", b"", name),
            Command::PutUser { name, .. } => deed("user.changed", b"", name),
            Command::DeleteUser { name } => deed("user.deleted", b"", name),
            Command::SetRights { user, vhost, rights: None } => deed("permission.cleared", vhost, user),
            Command::SetRights { user, vhost, .. } => deed("permission.set", vhost, user),
            Command::SetQuota { of: QuotaOf::User(name), .. } => deed("limit.set", b"", name),
            Command::SetQuota { of: QuotaOf::Vhost(name), .. } => deed("limit.set", name, name),
            Command::SetParameter(parameter) => match &**parameter {
                Parameter::Policy { vhost, name, policy: None, .. } => deed("policy.cleared", vhost, name),
                Parameter::Policy { vhost, name, .. } => deed("policy.set", vhost, name),
                Parameter::Profile { vhost, .. } => deed("vhost.changed", vhost, vhost),
                Parameter::Global { name, .. } => deed("parameter.changed", b"", name),
            },
            Command::DeclareExchange { vhost, name, .. } => deed("exchange.declared", vhost, name),
            Command::DeleteExchange { vhost, name, .. } if catalog.exchange(vhost, name).is_some() => {
                deed("exchange.deleted", vhost, name)
            }
            Command::DeclareGroup { vhost, name, exclusive: None, .. } if !name.is_empty() => {
                deed("group.declared", vhost, name)
            }
            Command::DeleteGroup { group } => {
                let row = catalog.group_by_id(*group).filter(|row| is_lasting(row))?;
                deed(
                    if row.auto_delete && !Actor::is_somebody() { "group.auto-deleted" } else { "group.deleted" },
                    &row.vhost,
                    &row.name,
                )
            }
            Command::Bind { vhost, target, exchange, key, .. }
            | Command::Unbind { vhost, target, exchange, key, .. } => {
                let name = match target {
                    BindTarget::Group(name) => &catalog.group(vhost, name).filter(|row| is_lasting(row))?.name,
                    BindTarget::Exchange(name) => name,
                };
                let action =
                    if matches!(command, Command::Bind { .. }) { "binding.declared" } else { "binding.deleted" };
                deed(action, vhost, format!("{} from {} by '{}'", show(name), show(exchange), show(key)).as_bytes())
            }
            _ => None,
        }
    }
}

fn is_lasting(row: &GroupRow) -> bool {
    row.exclusive.is_none()
}
