//! Who there is: makes and changes users in the catalog. Whether a client is one of them, `recognition.rs` says.

use std::sync::Arc;

use braid_catalog::{Command, Rights};
use braid_types::{Refusal, RefusalKind};
use bytes::Bytes;
use tokio::sync::Mutex;

use crate::groups::Groups;
use crate::names::{DEFAULT_VHOST, show};
use crate::password_hashes::{self, Secret};
use crate::permits::check_pattern;

/// The user that exists from the first start on.
pub(crate) const DEFAULT_USER: &str = "guest";

/// Changes who there is.
pub struct Users {
    groups: Arc<Groups>,
    /// A change writes the whole user: nobody may change it between the look and the write.
    changing: Mutex<()>,
}

impl Users {
    pub(crate) fn new(groups: Arc<Groups>) -> Self {
        Self { groups, changing: Mutex::default() }
    }

    /// Adds a user, who may log in from everywhere.
    ///
    /// # Errors
    /// There is one of that name, a pattern is none, or a limit is reached.
    pub async fn add(&self, name: String, secret: Secret, rights: Rights) -> Result<(), Refusal> {
        if self.has(&name) {
            let text = format!("there is a user {name} already; `braidmq user password` changes its password");
            return Err(Refusal::new(RefusalKind::PreconditionFailed, text));
        }
        // A user without the rights that it was to have would be half of one.
        check_patterns(&rights)?;
        self.put(name.clone(), secret, Vec::new()).await?;
        self.set_rights(name, show(DEFAULT_VHOST).into_owned(), Some(rights)).await
    }

    /// Adds a user who has tags, and no rights yet.
    ///
    /// # Errors
    /// A limit is reached.
    pub async fn add_tagged(&self, name: String, secret: Secret, tags: Vec<String>) -> Result<(), Refusal> {
        self.put(name, secret, tags).await
    }

    /// Says what a user may do in a vhost; `None`: nothing. Who is connected and has more is disconnected.
    ///
    /// # Errors
    /// There is no such user or vhost, or a pattern is none.
    pub async fn set_rights(&self, user: String, vhost: String, rights: Option<Rights>) -> Result<(), Refusal> {
        rights.as_ref().map_or(Ok(()), check_patterns)?;
        tracing::info!(user, vhost, ?rights, "a user is given rights");
        let (user, vhost, rights) = (Bytes::from(user), Bytes::from(vhost), rights.map(Box::new));
        self.groups.commit(Command::SetRights { user, vhost, rights }).await.map(drop)
    }

    /// Gives a user another password. Who is logged in stays so.
    ///
    /// # Errors
    /// There is no such user.
    pub async fn set_secret(&self, name: String, secret: Secret) -> Result<(), Refusal> {
        let _changing = self.changing.lock().await;
        let row = self.groups.catalog().user(name.as_bytes()).cloned();
        let Some(row) = row else { return Err(no_user(&name)) };
        let secret = match secret {
            // Its clients may prove it only.
            Secret::Password(password) if password_hashes::is_scram(&row.password_hash) => Secret::Scram(password),
            secret => secret,
        };
        self.put(name, secret, row.tags.clone()).await
    }

    /// Says what a user may do in administration.
    ///
    /// # Errors
    /// There is no such user.
    pub async fn set_tags(&self, name: String, tags: Vec<String>) -> Result<(), Refusal> {
        let _changing = self.changing.lock().await;
        let hash = self.groups.catalog().user(name.as_bytes()).map(|user| user.password_hash.clone());
        let Some(password_hash) = hash else { return Err(no_user(&name)) };
        let command = Command::PutUser { name: Bytes::from(name), password_hash, tags, may_all: false };
        self.groups.commit(command).await.map(drop)
    }

    /// Makes sure that there is a user with this name, secret and, if any are given, just these rights in one vhost. One without any may do everything
    /// in `/` if nothing else is said.
    ///
    /// # Errors
    /// A pattern is none, or a limit is reached.
    pub async fn ensure(&self, name: String, secret: Secret, rights: Option<(String, Rights)>) -> Result<(), Refusal> {
        // One that was being made when the node was killed has none yet.
        let has_rights = self.groups.catalog().user(name.as_bytes()).is_some_and(|user| !user.rights.is_empty());
        if !self.has(&name) {
            self.put(name.clone(), secret, Vec::new()).await?;
        } else {
            self.set_secret(name.clone(), secret).await?;
        }
        match rights {
            Some((vhost, rights)) => {
                let row = self.groups.catalog().user(name.as_bytes()).cloned();
                let others = row.iter().flat_map(|row| row.rights.keys()).filter(|other| **other != vhost);
                for other in others {
                    self.set_rights(name.clone(), show(other).into_owned(), None).await?;
                }
                self.set_rights(name, vhost, Some(rights)).await
            }
            None if !has_rights => self.set_rights(name, show(DEFAULT_VHOST).into_owned(), Some(Rights::all())).await,
            None => Ok(()),
        }
    }

    /// Removes a user. Who is logged in is disconnected.
    ///
    /// # Errors
    /// There is no such user.
    pub async fn remove(&self, name: String) -> Result<(), Refusal> {
        if !self.has(&name) {
            return Err(no_user(&name));
        }
        tracing::info!(user = ?name, "a user is removed");
        self.groups.commit(Command::DeleteUser { name: Bytes::from(name) }).await.map(drop)
    }

    /// Makes sure that the default user is gone.
    ///
    /// # Errors
    /// The catalog takes no changes.
    pub async fn remove_default(&self) -> Result<(), Refusal> {
        if self.has(DEFAULT_USER) { self.remove(DEFAULT_USER.to_owned()).await } else { Ok(()) }
    }

    /// Makes the default user.
    pub(crate) async fn make_default(&self) -> Result<(), Refusal> {
        let (name, secret) = (String::from(DEFAULT_USER), Secret::password(DEFAULT_USER));
        self.put(name.clone(), secret, vec![String::from("administrator")]).await?;
        self.set_rights(name, show(DEFAULT_VHOST).into_owned(), Some(Rights::all())).await
    }

    fn has(&self, name: &str) -> bool {
        self.groups.catalog().user(name.as_bytes()).is_some()
    }

    async fn put(&self, name: String, secret: Secret, tags: Vec<String>) -> Result<(), Refusal> {
        tracing::info!(user = ?name, ?secret, "a user is given a password, or none");
        let hashed = braid_broker::run_beside(move || password_hashes::hash(&secret)).await;
        let internal = |why: String| Refusal::new(RefusalKind::Internal, format!("cannot hash a password: {why}"));
        let hash = hashed.map_err(|error| internal(error.to_string()))?;
        let password_hash = hash.map_err(|error| internal(error.to_string()))?;
        let command = Command::PutUser { name: Bytes::from(name), password_hash, tags, may_all: false };
        self.groups.commit(command).await.map(drop)
    }
}

impl std::fmt::Debug for Users {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Users").finish_non_exhaustive()
    }
}

fn check_patterns(rights: &Rights) -> Result<(), Refusal> {
    let topics = rights.topics.values().flat_map(|topics| [&topics.write, &topics.read]);
    let mut all = [&rights.configure, &rights.write, &rights.read].into_iter().chain(topics);
    all.try_for_each(|pattern| check_pattern(pattern))
}

fn no_user(name: &str) -> Refusal {
    Refusal::new(RefusalKind::NotFound, format!("there is no user {name}"))
}
