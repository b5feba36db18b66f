//! Setting policies, profiles of vhosts and global parameters, and asking for them.

use alloc::{string::String, vec, vec::Vec};

use braid_types::{HeaderValue, Refusal};
use bytes::Bytes;

use crate::{
    Applied, Catalog, ExchangeRow, GroupRow, Parameter, Policy, PolicyKind, Profile, Reply, arguments,
    changes::Changes,
    limits::{GLOBALS_MAX, NAME_BYTES_MAX, PROFILE_BYTES_MAX},
    refusals,
};

impl Catalog {
    /// The policies of a vhost, by kind and name.
    pub fn policies(&self, vhost: &[u8]) -> impl Iterator<Item = (PolicyKind, &Bytes, &Policy)> {
        self.vhosts.get(vhost).into_iter().flat_map(|vhost| vhost.policies.iter())
    }

    /// The policies that apply to a group.
    #[must_use]
    pub fn policies_of_group(&self, row: &GroupRow) -> Applied {
        self.vhosts.get(&row.vhost).map(|vhost| vhost.policies.of_group(row)).unwrap_or_default()
    }

    /// The policies that apply to an exchange.
    #[must_use]
    pub fn policies_of_exchange(&self, row: &ExchangeRow) -> Applied {
        self.vhosts.get(&row.vhost).map(|vhost| vhost.policies.of_exchange(&row.name)).unwrap_or_default()
    }

    /// What is said about a vhost.
    #[must_use]
    pub fn profile(&self, vhost: &[u8]) -> Option<&Profile> {
        self.vhosts.get(vhost).map(|vhost| &vhost.profile)
    }

    /// The global parameters, by name.
    pub fn globals(&self) -> impl Iterator<Item = (&Bytes, &HeaderValue)> {
        self.globals.iter()
    }

    /// All parameters, for a snapshot.
    pub(crate) fn parameters(&self) -> Vec<Parameter> {
        let mut all = Vec::new();
        for (vhost, state) in &self.vhosts {
            all.push(Parameter::Profile { vhost: vhost.clone(), profile: state.profile.clone() });
            for (kind, name, policy) in state.policies.iter() {
                all.push(Parameter::Policy {
                    vhost: vhost.clone(),
                    kind,
                    name: name.clone(),
                    policy: Some(policy.clone()),
                });
            }
        }
        all.extend(
            self.globals().map(|(name, value)| Parameter::Global { name: name.clone(), value: Some(value.clone()) }),
        );
        all
    }

    /// Takes the parameters of a snapshot. What follows from them was told when they were set.
    pub(crate) fn restore_parameters(&mut self, all: Vec<Parameter>) -> Result<(), Refusal> {
        all.into_iter().try_for_each(|parameter| self.keep_parameter(parameter))?;
        self.apply_all_policies(&mut Changes::new(&mut Vec::new()))
    }

    /// Works out the options of all groups anew.
    pub(super) fn apply_all_policies(&mut self, changes: &mut Changes<'_>) -> Result<(), Refusal> {
        let vhosts: Vec<Bytes> = self.vhosts().cloned().collect();
        vhosts.iter().try_for_each(|vhost| self.apply_policies(vhost, changes))
    }

    pub(super) fn set_parameter(&mut self, parameter: Parameter, changes: &mut Changes<'_>) -> Result<Reply, Refusal> {
        self.keep_parameter(parameter.clone())?;
        if let Parameter::Policy { vhost, .. } = parameter {
            self.apply_policies(&vhost, changes)?;
        }
        Ok(Reply::Done)
    }

    fn keep_parameter(&mut self, parameter: Parameter) -> Result<(), Refusal> {
        match parameter {
            Parameter::Policy { vhost, kind, name, policy } => {
                self.vhost_mut(&vhost)?.policies.set(kind, name, policy)?;
            }
            Parameter::Profile { vhost, profile } => {
                let tags_bytes: usize = profile.tags.iter().map(String::len).sum();
                if profile.description.len() + profile.tags.len() + tags_bytes > PROFILE_BYTES_MAX {
                    return Err(refusals::limit("description size"));
                }
                self.vhost_mut(&vhost)?.profile = profile;
            }
            Parameter::Global { name, value: None } => drop(self.globals.remove(&name)),
            Parameter::Global { name, value: Some(value) } => {
                if name.len() > NAME_BYTES_MAX
                    || (self.globals.len() >= GLOBALS_MAX && !self.globals.contains_key(&name))
                {
                    return Err(refusals::limit("global parameters"));
                }
                arguments::check_size(&vec![(name.clone(), value.clone())])?;
                self.globals.insert(name, value);
            }
        }
        Ok(())
    }

    /// Gives all groups and exchanges of a vhost what its policies say now.
    fn apply_policies(&mut self, vhost: &[u8], changes: &mut Changes<'_>) -> Result<(), Refusal> {
        let (level, vhost) = (self.level, self.vhost_mut(vhost)?);
        for exchange in vhost.exchanges.values_mut() {
            exchange.alternate = vhost.policies.alternate(&exchange.row);
        }
        changes.routes_changed();
        let changed = vhost.groups.values().filter(|row| row.options != vhost.policies.options(row, level));
        for row in changed.map(|row| GroupRow::clone(row)).collect::<Vec<_>>() {
            self.replace_group(row, changes)?;
        }
        Ok(())
    }
}
