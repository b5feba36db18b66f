//! The handle on the replicated catalog.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use braid_catalog::{Catalog, Command, Effect, NodeRow, Reply};
use braid_peer::{Caller, Own, Peers};
use braid_proto::peer::declined::Reason;
use braid_proto::peer::{Join, Joined, Place, answer, question};
use braid_replica::{EffectSink, Members, Nobody, Replaced, Replica};
use bytes::Bytes;
use parking_lot::RwLockReadGuard;
use tokio::sync::watch;
use tokio::task::AbortHandle;

use crate::catalog_log::{ByPeers, CatalogLog, declined, too_old};
use crate::limits::{JOIN_TIMEOUT_MS, LAST_WORD_MS, WAITING_TOLD_MS};
use crate::{
    Error, Identity, Options,
    identity::{self, Found},
    joining,
    last_run::LastRun,
    lease::{self, Standing},
    steward,
};

/// The vhost that is there from the first start.
const FIRST_VHOST: &[u8] = b"/";

/// Hears of what is committed: under the catalog's lock, in order, each before anybody can see the change.
pub struct Listener {
    /// An effect.
    pub effect: Box<dyn FnMut(&Effect) + Send>,
    /// The whole catalog was replaced, because this node had missed too much.
    pub replaced: Box<dyn FnMut(&Catalog) + Send>,
}

/// The meta cluster, as this node sees it. Clones are handles on the same one.
#[derive(Clone, Debug)]
pub struct Meta {
    log: Arc<CatalogLog>,
    peers: Arc<Peers>,
    identity: Identity,
    /// Its data.
    directory: Arc<Path>,
    partitions: u32,
    address: Bytes,
    standing: watch::Receiver<Standing>,
    _tasks: Arc<Tasks>,
}

/// The catalog in the files of a node that does not run.
#[derive(Debug)]
pub struct CatalogFiles {
    replica: Replica<Catalog>,
    identity: Identity,
}

impl CatalogFiles {
    /// Opens them.
    ///
    /// # Errors
    /// They are damaged, incomplete or in use.
    pub async fn open(data_dir: PathBuf) -> Result<Self, Error> {
        let catalog = data_dir.join("meta.redb");
        let found = {
            let catalog = catalog.clone();
            on_disk(move || identity::look(&data_dir, &catalog)).await?
        };
        let Found::Known(identity) = found else {
            return Err(Error::NotPrepared(String::from("no node ever started with these files")));
        };
        let options = braid_replica::Options {
            identity: identity.id,
            create: false,
            begin: false,
            ..braid_replica::Options::new(catalog, identity.node_id)
        };
        let replica = Replica::start(options, Arc::new(Nobody), Box::new(|_| {}), Box::new(|_| {})).await?;
        replica.recover_alone().await?;
        Ok(Self { replica, identity })
    }

    /// The catalog, as far as this node knew that it was committed.
    pub fn catalog(&self) -> RwLockReadGuard<'_, Catalog> {
        self.replica.read()
    }

    /// Whose files they are.
    #[must_use]
    pub fn identity(&self) -> Identity {
        self.identity
    }

    /// Whether this node decided about the catalog.
    #[must_use]
    pub fn votes(&self) -> bool {
        self.replica.members().voters.contains(&self.identity.node_id)
    }

    /// All other nodes are gone for good: the catalog is this node's alone, and it begins a cluster of its own, so that they cannot come
    /// back into it. Begun again after an interruption, it is finished.
    ///
    /// # Errors
    /// The files could not be written to.
    pub async fn go_on_alone(&self, data_dir: &Path) -> Result<(), Error> {
        let (directory, identity) = (data_dir.to_path_buf(), self.identity);
        on_disk(move || identity::begin_cluster(&directory, identity)).await?;
        self.replica.decide_alone().await?;
        self.replica.recover(Duration::from_millis(WAITING_TOLD_MS)).await?;
        let others: Vec<(u64, u64)> = {
            let catalog = self.catalog();
            let others = catalog.members().filter(|(node, _)| *node != self.identity.node_id);
            others.map(|(node, row)| (node, row.incarnation)).collect()
        };
        for (node, incarnation) in others {
            let forget = Command::ForgetNode { node, incarnation, with_groups: true };
            if let Reply::Refused(refusal) = self.replica.propose(forget).await? {
                return Err(Error::NotPrepared(refusal.text));
            }
        }
        Ok(())
    }

    /// Lets go of them.
    ///
    /// # Errors
    /// They could not be written to.
    pub async fn close(self) -> Result<(), Error> {
        Ok(self.replica.shutdown().await?)
    }
}

impl Meta {
    /// Starts this node's part: opens the catalog of a data directory, or begins one, for which a new node may have to be let
    /// in. Other nodes must reach it from now on, by [`Meta::answer`]. What was there before, the owner reads from
    /// [`Meta::catalog`] when [`Meta::recover`] has ended; `listener` hears of what comes then.
    ///
    /// # Errors
    /// The directory is damaged, incomplete, in use, or another node's; then nothing was changed in it.
    pub async fn start(options: Options, peers: Arc<Peers>, listener: Listener) -> Result<Self, Error> {
        let (directory, catalog) = (options.data_dir.clone(), options.data_dir.join("meta.redb"));
        let found = {
            let (directory, catalog) = (directory.clone(), catalog.clone());
            on_disk(move || identity::look(&directory, &catalog)).await?
        };
        let (identity, is_first) = match found {
            Found::Known(identity) => (identity, false),
            Found::First(identity) => (identity, true),
            Found::Blank(blank) => {
                let write = |identity| {
                    let directory = directory.clone();
                    on_disk(move || identity::write(&directory, identity))
                };
                if !options.finding.join.is_empty() {
                    write(blank).await?;
                }
                let identity = joining::find(&peers, &options, blank).await?;
                write(identity).await?;
                (identity, true)
            }
        };
        peers.introduce(Own { cluster: identity.cluster, node: identity.node_id, address: options.address.clone() });
        if !is_first {
            joining::check_same(&peers, &options.finding, &options.address).await?;
        }
        let of_replica = braid_replica::Options {
            identity: identity.id,
            create: is_first,
            begin: identity.cluster == identity.id,
            ..braid_replica::Options::new(catalog, identity.node_id)
        };
        let transport = Arc::new(ByPeers(Arc::clone(&peers)));
        let (effect, replaced) = listener.with_addresses(&peers);
        let replica = Replica::start(of_replica, transport, effect, replaced).await?;
        if is_first {
            on_disk(move || identity::confirm(&directory)).await?;
        }
        let log = Arc::new(CatalogLog::new(replica, Arc::clone(&peers), options.level));
        know_addresses(&peers, &log.catalog());
        if !is_first {
            let former = log.catalog().member(identity.node_id).map(|row| row.address.clone());
            let former = String::from_utf8_lossy(&former.unwrap_or_default()).into_owned();
            joining::check_place(&peers, &former, log.replica().last_index()).await?;
        }
        peers.set_applied(log.applied());
        let (sender, standing) = watch::channel(Standing::Alone);
        let tasks = [
            tokio::spawn(lease::renew(Arc::clone(&log), Arc::clone(&peers), sender)).abort_handle(),
            tokio::spawn(steward::run(Arc::clone(&log), identity.node_id)).abort_handle(),
            tokio::spawn(Arc::clone(&log).watch_reach()).abort_handle(),
        ];
        let (partitions, address) = (options.partitions, Bytes::from(options.address));
        let directory = Arc::from(options.data_dir);
        Ok(Self { log, peers, identity, directory, partitions, address, standing, _tasks: Arc::new(Tasks(tasks)) })
    }

    /// Waits until all that was committed before is applied here: as long as it takes, for a majority has to be there.
    ///
    /// # Errors
    /// The replica has stopped.
    pub async fn recover(&self) -> Result<(), Error> {
        loop {
            match self.log.replica().recover(Duration::from_millis(WAITING_TOLD_MS)).await {
                Ok(()) => break,
                Err(braid_replica::Error::NotRecovered(_)) => {
                    let voters = self.members().voters;
                    tracing::warn!(?voters, "this node waits for a majority of those that vote");
                }
                Err(error) => return Err(error.into()),
            }
        }
        self.prepare().await
    }

    /// Has a command committed, and gives the catalog's reply, which may be a refusal. Every node that serves clients has
    /// applied it then.
    ///
    /// # Errors
    /// It was not committed, or nobody knows.
    pub async fn propose(&self, command: Command) -> Result<Reply, Error> {
        self.log.propose(command).await
    }

    /// As [`Meta::propose`], for a node that starts: it waits for a majority, however long that takes.
    async fn agree_on(&self, command: impl Fn() -> Command) -> Result<Reply, Error> {
        loop {
            match self.propose(command()).await {
                Err(error @ Error::Unavailable(_)) => tracing::warn!(%error, "this node waits for the others"),
                agreed => return agreed,
            }
        }
    }

    /// Tells the others where this node is. Returns its slot, which the numbers of its partitions depend on.
    ///
    /// # Errors
    /// As [`Meta::propose`], or the cluster does not want this node.
    pub async fn introduce(&self) -> Result<u32, Error> {
        let Identity { node_id: node, id: identity, .. } = self.identity;
        if let Reply::Refused(refusal) =
            self.agree_on(|| Command::PutNode { node, identity, address: self.address.clone() }).await?
        {
            return Err(Error::NotLetIn(refusal.text));
        }
        let known = self.catalog().member(node).map(|row| (row.slot, row.incarnation));
        let (slot, incarnation) = known.ok_or_else(|| Error::NotLetIn(String::from("it was forgotten")))?;
        let directory = Arc::clone(&self.directory);
        let last = on_disk(move || LastRun::read(&directory)).await?;
        if last.is_some_and(|last| !last.has_seen(incarnation)) {
            return Err(Error::NotLetIn(joining::outdated(node)));
        }
        Ok(slot)
    }

    /// Proposes that this node started, with its partitions: what it had in memory is gone. Returns the number of this run.
    ///
    /// # Errors
    /// As [`Meta::propose`].
    pub async fn node_started(&self) -> Result<u64, Error> {
        let node = self.identity.node_id;
        self.end_run();
        self.log.reaches_all().await;
        let former = self.catalog().member(node).map_or(0, |row| row.incarnation);
        self.write_down(LastRun::Beginning(former)).await?;
        if let Reply::Refused(refusal) =
            self.agree_on(|| Command::NodeStarted { node, partitions: self.partitions }).await?
        {
            return Err(Error::NotLetIn(refusal.text));
        }
        let incarnation = self.catalog().member(node).map_or(0, |row| row.incarnation);
        self.write_down(LastRun::Begun(incarnation)).await?;
        self.peers.set_incarnation(incarnation);
        Ok(incarnation)
    }

    async fn write_down(&self, run: LastRun) -> Result<(), Error> {
        let directory = Arc::clone(&self.directory);
        on_disk(move || run.write(&directory)).await
    }

    /// This node has so much to do, in steps of four times as much: new groups go where it is least.
    pub fn set_busy(&self, busy: u8) {
        self.log.set_busy(busy);
    }

    /// The run of this node is over: until it has the number of the next one it speaks for none, and has no links.
    pub fn end_run(&self) {
        self.peers.set_incarnation(0);
    }

    /// Says that this run serves no clients any more, so that nobody waits for it.
    pub async fn node_stopped(&self) {
        let command = Command::LoseNode { node: self.identity.node_id, incarnation: self.peers.incarnation() };
        let members = self.members();
        let others = || members.voters.iter().copied().find(|node| *node != self.identity.node_id);
        if self.peers.incarnation() == 0 || (members.voters.len() + members.learners.len()) < 2 {
            return;
        }
        // When all stop at once, the last ones have nobody to tell.
        let told = tokio::time::timeout(Duration::from_millis(LAST_WORD_MS), self.propose(command)).await;
        if !told.is_ok_and(|told| told.is_ok()) {
            tracing::warn!("the others will find out by themselves that this node stops");
        }
        if members.is_leader
            && let Some(other) = others()
            && let Err(error) = self.log.replica().hand_over(other).await
        {
            tracing::warn!(%error, "no other node was asked to lead the catalog");
        }
    }

    /// Answers another node.
    pub async fn answer(&self, from: Caller, about: question::About) -> answer::About {
        if self.catalog().was_forgotten(from.node) {
            return declined(Reason::Forgotten, None, String::new());
        }
        match about {
            question::About::Raft(message) => match self.log.replica().answer(message).await {
                Ok(answer) => answer::About::Raft(answer),
                Err(error) => declined(Reason::Unavailable, None, error.to_string()),
            },
            question::About::Propose(command) => self.log.propose_for_other(command).await,
            question::About::Renewal(renewal) => self.log.grant(from, &renewal),
            question::About::Returning(returning) => self.log.has_place(from.node, returning.last_index),
            question::About::Join(join) => self.let_in(join).await,
            question::About::Replica(_) | question::About::Inquiry(_) => {
                declined(Reason::Unavailable, None, String::from("the catalog is no partition"))
            }
        }
    }

    /// The catalog as it is after the last applied command. Hold it briefly, never across an await: applying waits.
    pub fn catalog(&self) -> RwLockReadGuard<'_, Catalog> {
        self.log.catalog()
    }

    /// A number that changes whenever the catalog may have. Read it before what is to be remembered under it.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.log.replica().generation()
    }

    /// Which node and directory this is.
    #[must_use]
    pub fn identity(&self) -> Identity {
        self.identity
    }

    /// Whether this node may serve clients, and whenever that changes.
    #[must_use]
    pub fn standing(&self) -> watch::Receiver<Standing> {
        self.standing.clone()
    }

    /// Who votes and who leads.
    #[must_use]
    pub fn members(&self) -> Members {
        self.log.members()
    }

    /// Whether it still runs.
    ///
    /// # Errors
    /// What ended it. The node has to be started again.
    pub fn check(&self) -> Result<(), Error> {
        Ok(self.log.replica().check()?)
    }

    /// Stops it, for all handles.
    ///
    /// # Errors
    /// It had failed before. It is stopped all the same.
    pub async fn shutdown(&self) -> Result<(), Error> {
        Ok(self.log.replica().shutdown().await?)
    }

    /// Lets a new node in, whoever leads.
    async fn let_in(&self, Join { identity, address, level }: Join) -> answer::About {
        let Ok(identity) = <[u8; 16]>::try_from(&identity[..]).map(u128::from_le_bytes) else {
            return declined(Reason::Refused, None, String::from("the identity is not one"));
        };
        // The node that begins a cluster is its first one, however early others ask.
        if self.catalog().member(self.identity.node_id).is_none() {
            return declined(Reason::NotNow, None, String::from("this node has no place in its cluster yet"));
        }
        if level < self.catalog().level() {
            return declined(Reason::Refused, None, too_old());
        }
        let put = Command::PutNode { node: 0, identity, address: Bytes::from(address) };
        // Whoever asks waits for less long than this node tries, and must hear that there is a cluster.
        let let_in = tokio::time::timeout(Duration::from_millis(JOIN_TIMEOUT_MS / 2), self.propose(put)).await;
        let late = || Err(Error::Unavailable(String::from("most nodes that decide do not answer")));
        match let_in.unwrap_or_else(|_| late()) {
            Err(error) => declined(Reason::NotNow, None, error.to_string()),
            Ok(Reply::Refused(refusal)) => declined(Reason::Refused, None, refusal.text),
            Ok(_) => {
                let catalog = self.catalog();
                let place = |(node, row): (u64, &NodeRow)| Place {
                    node,
                    address: String::from_utf8_lossy(&row.address).into_owned(),
                };
                let cluster = Bytes::copy_from_slice(&self.identity.cluster.to_le_bytes());
                let node = catalog.node_of_identity(identity).unwrap_or(0);
                answer::About::Joined(Joined { cluster, node, places: catalog.members().map(place).collect() })
            }
        }
    }

    /// What every cluster begins with. A catalog that no node ever worked with is new, or its first start was cut short.
    async fn prepare(&self) -> Result<(), Error> {
        let is_new = self.catalog().is_new();
        if !is_new {
            return Ok(());
        }
        match self.propose(Command::CreateVhost { name: Bytes::from_static(FIRST_VHOST) }).await? {
            Reply::Vhost { .. } => Ok(()),
            Reply::Refused(refusal) => Err(Error::NotPrepared(refusal.text)),
            Reply::Done | Reply::Declared { .. } => Err(Error::NotPrepared("a vhost was not answered".to_string())),
        }
    }
}

impl Listener {
    /// The same, and `peers` hear where nodes are.
    fn with_addresses(mut self, peers: &Arc<Peers>) -> (EffectSink<Catalog>, Replaced<Catalog>) {
        let (peers, of_all) = (Arc::clone(peers), Arc::clone(peers));
        let effect = move |effect: &Effect| {
            match effect {
                Effect::NodeChanged { node, row: Some(row) } => know(&peers, *node, row),
                Effect::NodeChanged { node, row: None } => peers.forget(*node),
                _ => {}
            }
            (self.effect)(effect);
        };
        let replaced = move |catalog: &Catalog| {
            know_addresses(&of_all, catalog);
            (self.replaced)(catalog);
        };
        (Box::new(effect), Box::new(replaced))
    }
}

fn know_addresses(peers: &Peers, catalog: &Catalog) {
    catalog.members().for_each(|(node, row)| know(peers, node, row));
}

fn know(peers: &Peers, node: u64, row: &NodeRow) {
    if node != peers.own().node {
        peers.set_address(node, &String::from_utf8_lossy(&row.address));
    }
}

impl std::fmt::Debug for Listener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Listener").finish_non_exhaustive()
    }
}

/// The tasks of the meta cluster; they end with the last handle.
#[derive(Debug)]
struct Tasks([AbortHandle; 3]);

impl Drop for Tasks {
    fn drop(&mut self) {
        self.0.iter().for_each(AbortHandle::abort);
    }
}

/// Runs `work`, which waits for the disk, where it does not hold up others.
async fn on_disk<T: Send + 'static>(work: impl FnOnce() -> Result<T, Error> + Send + 'static) -> Result<T, Error> {
    braid_replica::run_beside(work).await.map_err(|error| Error::NotPrepared(error.to_string()))?
}
