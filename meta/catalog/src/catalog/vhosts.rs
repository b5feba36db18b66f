//! Vhosts and users.

use alloc::{string::String, sync::Arc, vec::Vec};

use braid_types::Refusal;
use bytes::Bytes;

use crate::{
    Catalog, Quota, QuotaOf, Reply, Rights, UserRow,
    changes::Changes,
    limits::{
        NAME_BYTES_MAX, PASSWORD_HASH_BYTES_MAX, RIGHTS_BYTES_MAX, USER_TAGS_MAX, USERS_MAX, VHOSTS_MAX,
        VHOSTS_PER_USER_MAX,
    },
    refusals,
    vhost::Vhost,
};

impl Catalog {
    pub(super) fn create_vhost(&mut self, name: Bytes) -> Result<Reply, Refusal> {
        if self.vhosts.contains_key(&name) {
            return Ok(Reply::Vhost { name, created: false });
        }
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return Err(refusals::limit("vhost name length"));
        }
        if self.vhosts.len() >= VHOSTS_MAX {
            return Err(refusals::limit("vhosts"));
        }
        self.last_vhost += 1;
        self.vhosts.insert(name.clone(), Vhost::new(name.clone(), self.last_vhost));
        Ok(Reply::Vhost { name, created: true })
    }

    pub(super) fn delete_vhost(&mut self, name: &Bytes, changes: &mut Changes<'_>) -> Result<Reply, Refusal> {
        let Some(vhost) = self.vhosts.get(name) else { return Ok(Reply::Done) };
        if vhost.profile.is_protected {
            return Err(refusals::protected(name));
        }
        let groups: Vec<_> = vhost.groups.values().map(|row| row.id).collect();
        for group in groups {
            self.delete_group(group, changes);
        }
        self.vhosts.remove(name);
        changes.routes_changed();
        for user in self.users.values_mut().filter(|user| user.rights.contains_key(name)) {
            Arc::make_mut(user).rights.remove(name);
            changes.rights_changed();
        }
        Ok(Reply::Done)
    }

    pub(super) fn put_user(
        &mut self,
        name: Bytes,
        password_hash: String,
        tags: Vec<String>,
        may_all: bool,
        changes: &mut Changes<'_>,
    ) -> Result<Reply, Refusal> {
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return Err(refusals::limit("user name length"));
        }
        let is_too_large = password_hash.len() > PASSWORD_HASH_BYTES_MAX
            || tags.len() > USER_TAGS_MAX
            || tags.iter().any(|tag| tag.len() > NAME_BYTES_MAX);
        if is_too_large {
            return Err(refusals::limit("user size"));
        }
        if self.users.len() >= USERS_MAX && !self.users.contains_key(&name) {
            return Err(refusals::limit("users"));
        }
        let former = self.users.get(&name).map(|user| (user.rights.clone(), user.quota));
        let (rights, quota) = former.unwrap_or_else(|| {
            changes.rights_changed();
            let all = self.vhosts.keys().filter(|_| may_all).map(|vhost| (vhost.clone(), Rights::all()));
            (all.take(VHOSTS_PER_USER_MAX).collect(), Quota::default())
        });
        self.users.insert(name.clone(), Arc::new(UserRow { name, password_hash, tags, rights, quota }));
        Ok(Reply::Done)
    }

    pub(super) fn delete_user(&mut self, name: &Bytes, changes: &mut Changes<'_>) -> Reply {
        if self.users.remove(name).is_some() {
            changes.rights_changed();
        }
        Reply::Done
    }

    pub(super) fn set_quota(
        &mut self,
        of: &QuotaOf,
        quota: Quota,
        changes: &mut Changes<'_>,
    ) -> Result<Reply, Refusal> {
        match of {
            QuotaOf::User(name) => {
                let row = self.users.get_mut(name).ok_or_else(|| refusals::no_user(name))?;
                Arc::make_mut(row).quota = quota;
            }
            QuotaOf::Vhost(name) => {
                self.vhosts.get_mut(name).ok_or_else(|| refusals::no_vhost(name))?.quota = quota;
            }
        }
        changes.rights_changed();
        Ok(Reply::Done)
    }

    pub(super) fn set_rights(
        &mut self,
        user: &Bytes,
        vhost: Bytes,
        rights: Option<Rights>,
        changes: &mut Changes<'_>,
    ) -> Result<Reply, Refusal> {
        if !self.vhosts.contains_key(&vhost) {
            return Err(refusals::no_vhost(&vhost));
        }
        let Some(row) = self.users.get_mut(user) else { return Err(refusals::no_user(user)) };
        let is_new = !row.rights.contains_key(&vhost);
        if rights.as_ref().is_some_and(|rights| {
            rights.size_bytes() > RIGHTS_BYTES_MAX || (is_new && row.rights.len() >= VHOSTS_PER_USER_MAX)
        }) {
            return Err(refusals::limit("rights size"));
        }
        match rights {
            Some(rights) => drop(Arc::make_mut(row).rights.insert(vhost, rights)),
            None => drop(Arc::make_mut(row).rights.remove(&vhost)),
        }
        changes.rights_changed();
        Ok(Reply::Done)
    }
}
