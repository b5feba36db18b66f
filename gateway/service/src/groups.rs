//! Groups, exchanges and bindings: changes of the catalog and of partitions in the right order. A group is made by a
//! commit, which its partition hears of; it goes when its partition says that the conditions hold, and then the catalog
//! forgets it.
//!
//! Invariant: when a commit is answered, this node has applied it, and filtered subscriptions whose answer it changed have
//! moved (promise P4).

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use braid_broker::Broker;
use braid_catalog::{Catalog, Command, GroupRow, Reply, StorageClass, refusals, retired_arguments};
use braid_cluster::Meta;
use braid_machine::Refused;
use braid_types::{
    Bind, Completion, ConnectionId, DeclareExchange, DeclareGroup, GroupId, PartitionId, Protocol, Refusal, RefusalKind,
};
use bytes::Bytes;
use dashmap::DashMap;
use hashbrown::HashSet;
use parking_lot::{Mutex, RwLockReadGuard};
use tokio::sync::{Notify, mpsc};

use crate::chronicle::Chronicle;
use crate::deed::Deed;
use crate::direct_reply;
use crate::effects::{self, Change, ShareName, settings};
use crate::limits::{REPLICAS_LOOK_MS, REPLICAS_WAIT_MS};
use crate::names::show;
use crate::random;
use crate::refusals::refusal_of;

/// On whose behalf something is done.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) connection: ConnectionId,
    pub(crate) vhost: Bytes,
}

/// Who moves filtered subscriptions when a commit has changed where they belong.
pub(crate) trait Mover: Send + Sync {
    /// The answers for these shares may have changed; for all, when `None`.
    fn shares_changed(self: Arc<Self>, names: Option<&[ShareName]>);

    /// A node does not hold any more what it held.
    fn node_lost(self: Arc<Self>);
}

/// The groups of this node.
pub(crate) struct Groups {
    broker: Arc<Broker>,
    meta: Meta,
    chronicle: Arc<Chronicle>,
    /// What commits have changed.
    changes: Mutex<mpsc::UnboundedReceiver<Change>>,
    mover: OnceLock<Weak<dyn Mover>>,
    /// Groups that go with their connection.
    exclusive: DashMap<ConnectionId, HashSet<GroupId>>,
    /// All nodes know the groups with ids up to this one.
    known_everywhere: AtomicU64,
}

impl Groups {
    pub(crate) fn new(
        broker: Arc<Broker>,
        meta: Meta,
        chronicle: Arc<Chronicle>,
        changes: mpsc::UnboundedReceiver<Change>,
    ) -> Self {
        let (mover, exclusive) = (OnceLock::new(), DashMap::new());
        Self {
            broker,
            meta,
            chronicle,
            changes: Mutex::new(changes),
            mover,
            exclusive,
            known_everywhere: AtomicU64::new(0),
        }
    }

    /// Says who moves filtered subscriptions.
    pub(crate) fn set_mover(&self, mover: Weak<dyn Mover>) {
        if self.mover.set(mover).is_err() {
            tracing::error!("filtered subscriptions are moved by somebody already");
        }
    }

    /// The catalog. Hold it briefly, never across an await.
    pub(crate) fn catalog(&self) -> RwLockReadGuard<'_, Catalog> {
        self.meta.catalog()
    }

    /// A group that the caller may use.
    pub(crate) fn find(&self, caller: &Caller, name: &[u8]) -> Result<Arc<GroupRow>, Refusal> {
        let catalog = self.meta.catalog();
        let row = catalog.group(&caller.vhost, name).cloned();
        let row = row.ok_or_else(|| refusals::no_group(name, &caller.vhost))?;
        Catalog::may_use(&row, caller.connection)?;
        Ok(row)
    }

    /// Commits a change of the catalog.
    pub(crate) async fn commit(&self, command: Command) -> Result<Reply, Refusal> {
        match self.foresee(&command) {
            Some(Reply::Refused(refusal)) => return Err(refusal),
            Some(reply) => return Ok(reply),
            None => {}
        }
        let deed = Deed::of(&command, &self.catalog());
        let reply = self.meta.propose(command).await.map_err(|error| {
            tracing::error!(%error, "the catalog did not take a command");
            Refusal::new(RefusalKind::Unavailable, format!("the catalog is not available: {error}"))
        })?;
        self.move_shares();
        if let Reply::Declared { row, created } = &reply {
            self.known_everywhere.fetch_max(row.id.0, Ordering::Relaxed);
            for argument in retired_arguments(&row.arguments).filter(|_| *created) {
                tracing::info!(group = ?show(&row.name), argument, "an argument of a new queue has no effect here");
            }
        }
        if let Reply::Refused(refusal) = reply {
            return Err(refusal);
        }
        if let Some(deed) = deed {
            self.chronicle.note(deed).await;
        }
        Ok(reply)
    }

    /// Declaring again what is there needs no commit, if all nodes are known to have it (promise P4).
    fn foresee(&self, command: &Command) -> Option<Reply> {
        let catalog = self.meta.catalog();
        catalog.foresee(command).filter(|reply| match reply {
            Reply::Declared { row, .. } => row.id.0 <= self.known_everywhere.load(Ordering::Relaxed),
            Reply::Refused(_) => true,
            _ => catalog.members().count() == 1,
        })
    }

    /// A group that expires counts as used when it is declared again, once all nodes know the command for that.
    fn renew(&self, row: &GroupRow) {
        if row.options.settings.expires_ms.is_some()
            && self.meta.catalog().level() >= 2
            && let Some(partition) = self.broker.partition(row.partition)
        {
            partition.command(braid_machine::Command::RenewGroup { group: row.id });
        }
    }

    /// Declares a group, or asks for it.
    pub(crate) async fn declare(&self, caller: &Caller, request: DeclareGroup) -> Result<Completion, Refusal> {
        if let Some(requester) = direct_reply::address(&request.name) {
            // Responders ask whether the requester is still there.
            let mut is_there = false;
            self.broker.interest.for_each_match(&caller.vhost, &requester, Protocol::Amqp, |_| is_there = true);
            let declared = Completion::Declared { name: request.name.clone(), message_count: 0, consumer_count: 1 };
            return if is_there { Ok(declared) } else { Err(refusals::no_group(&request.name, &caller.vhost)) };
        }
        let row = if request.passive {
            self.find(caller, &request.name)?
        } else {
            let command = Command::DeclareGroup {
                vhost: caller.vhost.clone(),
                name: request.name,
                durable: request.durable,
                exclusive: request.exclusive.then_some(caller.connection),
                auto_delete: request.auto_delete,
                arguments: request.arguments,
                suffix: random(),
                node: self.broker.node(),
            };
            self.make(command).await.inspect(|row| self.renew(row))?
        };
        self.check_there(&row)?;
        if row.class == StorageClass::Quorum {
            self.replicated(row.partition).await;
        }
        if row.exclusive == Some(caller.connection) {
            self.exclusive.entry(caller.connection).or_default().insert(row.id);
        }
        let inspected = match self.broker.partition(row.partition) {
            Some(partition) => partition.inspect(Some(vec![row.id])).await,
            None => Vec::new(),
        };
        let (message_count, consumer_count) =
            inspected.first().map_or((0, 0), |(_, inspected)| (inspected.ready, inspected.figures.present_members));
        let consumer_count = u32::try_from(consumer_count).unwrap_or(u32::MAX);
        Ok(Completion::Declared { name: row.name.clone(), message_count, consumer_count })
    }

    /// Waits until most of the replicas take part that are to decide, so that what is confirmed from now on is on several disks.
    async fn replicated(&self, partition: PartitionId) {
        let until = Instant::now() + Duration::from_millis(REPLICAS_WAIT_MS);
        let wanted = self.catalog().replicas(partition).map_or(0, |replicas| replicas.voters.len());
        while let Some(replica) = self.broker.partition(partition)
            && replica.seats().await.voters.len() <= wanted / 2
            && Instant::now() < until
        {
            tokio::time::sleep(Duration::from_millis(REPLICAS_LOOK_MS)).await;
        }
    }

    /// Commits the declaration of a group. One that was placed on a node that has just died is placed once more.
    async fn make(&self, command: Command) -> Result<Arc<GroupRow>, Refusal> {
        loop {
            match self.commit(command.clone()).await? {
                Reply::Declared { row, created: true } if self.check_there(&row).is_err() => {
                    tracing::info!(
                        group = row.id.0,
                        node = row.leader,
                        "a new group is placed again: its node is down"
                    );
                    self.commit(Command::DeleteGroup { group: row.id }).await?;
                }
                Reply::Declared { row, .. } => return Ok(row),
                other => return Err(unexpected(&other)),
            }
        }
    }

    /// A group is not there while its node is down.
    fn check_there(&self, row: &GroupRow) -> Result<(), Refusal> {
        if self.broker.partition(row.partition).is_none_or(|partition| partition.is_there()) {
            return Ok(());
        }
        let (name, vhost, node) = (show(&row.name), show(&row.vhost), row.leader);
        let text =
            format!("queue '{name}' in vhost '{vhost}' is on node {node}, which is down; it is back when the node is");
        Err(Refusal::new(refusal_of(Refused::Away).kind, text))
    }

    /// Deletes a group; one that does not exist is fine, as in RabbitMQ.
    pub(crate) async fn delete(
        &self,
        caller: &Caller,
        name: &Bytes,
        if_unused: bool,
        if_empty: bool,
    ) -> Result<Completion, Refusal> {
        let message_count = match self.find(caller, name) {
            Ok(row) if row.is_postponed() => return Err(refusals::postponed_group(name, &caller.vhost)),
            Ok(row) => self.remove(row.id, if_unused, if_empty).await?,
            Err(refusal) if refusal.kind == RefusalKind::NotFound => 0,
            Err(refusal) => return Err(refusal),
        };
        Ok(Completion::Removed { message_count })
    }

    /// Deletes a group by its id. Returns how many ready messages went.
    pub(crate) async fn remove(&self, group: GroupId, if_unused: bool, if_empty: bool) -> Result<u64, Refusal> {
        let Some(row) = self.meta.catalog().group_by_id(group).cloned() else { return Ok(0) };
        let command = braid_machine::Command::DeleteGroup { group, if_unused, if_empty };
        let message_count = match self.ask(row.partition, command).await {
            Some(braid_machine::Reply::Removed { message_count }) => message_count,
            None | Some(braid_machine::Reply::Refused(Refused::Faulted)) if if_unused || if_empty => {
                let (name, vhost) = (show(&row.name), show(&row.vhost));
                let text = format!("queue '{name}' in vhost '{vhost}' is out of service: nobody knows what is in it");
                return Err(Refusal::new(RefusalKind::PreconditionFailed, text));
            }
            Some(braid_machine::Reply::Refused(why @ (Refused::InUse | Refused::NotEmpty))) => {
                let why = if why == Refused::InUse { "in use" } else { "not empty" };
                let text = format!("queue '{}' in vhost '{}' {why}", show(&row.name), show(&row.vhost));
                return Err(Refusal::new(RefusalKind::PreconditionFailed, text));
            }
            _ => 0,
        };
        let committed = self.commit(Command::DeleteGroup { group }).await;
        if committed.is_err()
            && let (Some(partition), Some(settings)) = (self.broker.partition(row.partition), settings(&row))
        {
            // It stays, without its messages: what is published to it from now on must be kept.
            partition.follow_catalog(braid_machine::Command::CreateGroup { group, settings: Box::new(settings) });
        }
        committed.map(|_| message_count)
    }

    /// Deletes those of these auto-delete groups that have no member left.
    pub(crate) async fn remove_unused(self: Arc<Self>, groups: Vec<GroupId>) {
        for group in groups {
            if let Err(refusal) = self.remove(group, true, false).await {
                tracing::debug!(%refusal, "an auto-delete group stays");
            }
        }
    }

    /// A replicated partition is to be led here.
    pub(crate) fn agree(&self, partition: PartitionId) {
        effects::agree(&self.meta.catalog(), &self.broker, partition);
    }

    /// A partition is out of service: new groups go elsewhere.
    pub(crate) async fn place_none_in(&self, partition: PartitionId) {
        let command = Command::PartitionOut { node: self.broker.node(), partition };
        if let Err(refusal) = self.commit(command).await {
            tracing::warn!(%refusal, partition = partition.0, "new groups may be placed in a partition that does not serve");
        }
    }

    /// Deletes the groups that belong to this connection alone.
    pub(crate) async fn remove_exclusive(&self, connection: ConnectionId) {
        let Some((_, groups)) = self.exclusive.remove(&connection) else { return };
        for group in groups {
            if let Err(refusal) = self.remove(group, false, false).await {
                tracing::warn!(%refusal, ?group, "an exclusive group could not be deleted");
            }
        }
    }

    /// Drops the ready messages of a group.
    pub(crate) async fn purge(&self, caller: &Caller, name: &Bytes) -> Result<Completion, Refusal> {
        let row = self.find(caller, name)?;
        self.check_there(&row)?;
        match self.ask(row.partition, braid_machine::Command::PurgeGroup { group: row.id }).await {
            Some(braid_machine::Reply::Removed { message_count }) => {
                if message_count > 0 {
                    self.chronicle.note(Deed::new("group.purged", &row.vhost, name)).await;
                }
                Ok(Completion::Removed { message_count })
            }
            Some(braid_machine::Reply::Refused(why)) => Err(refusal_of(why)),
            _ => Err(refusal_of(Refused::Away)),
        }
    }

    /// Declares an exchange, or asks for it.
    pub(crate) async fn declare_exchange(
        &self,
        caller: &Caller,
        request: DeclareExchange,
    ) -> Result<Completion, Refusal> {
        if request.passive {
            if request.name.is_empty() {
                return Err(refusals::default_exchange());
            }
            let exists = self.meta.catalog().exchange(&caller.vhost, &request.name).is_some();
            return if exists {
                Ok(Completion::Done)
            } else {
                Err(refusals::no_exchange(&request.name, &caller.vhost))
            };
        }
        let command = Command::DeclareExchange {
            vhost: caller.vhost.clone(),
            name: request.name.clone(),
            kind: request.kind,
            durable: request.durable,
            auto_delete: request.auto_delete,
            internal: request.internal,
            arguments: request.arguments,
        };
        self.commit(command).await?;
        let postponed = self.catalog().postponed(&caller.vhost, &request.name).map(|row| row.partition);
        if let Some(partition) = postponed {
            self.replicated(partition).await;
        }
        Ok(Completion::Done)
    }

    /// Whether an exchange may be published to.
    pub(crate) fn check_exchange(&self, vhost: &Bytes, name: &Bytes) -> Result<(), Refusal> {
        match self.meta.catalog().exchange(vhost, name) {
            _ if name.is_empty() => Ok(()),
            None => Err(refusals::no_exchange(name, vhost)),
            Some(row) if row.internal => Err(refusals::internal_exchange(name, vhost)),
            Some(_) => Ok(()),
        }
    }

    /// Deletes an exchange; one that does not exist is fine.
    pub(crate) async fn delete_exchange(
        &self,
        caller: &Caller,
        name: Bytes,
        if_unused: bool,
    ) -> Result<Completion, Refusal> {
        let command = Command::DeleteExchange { vhost: caller.vhost.clone(), name, if_unused };
        self.commit(command).await.map(|_| Completion::Done)
    }

    /// Binds a group or an exchange, or undoes that.
    pub(crate) async fn bind(&self, caller: &Caller, request: Bind, binds: bool) -> Result<Completion, Refusal> {
        let Bind { target, exchange, key, arguments, .. } = request;
        let (vhost, connection) = (caller.vhost.clone(), caller.connection);
        let command = if binds {
            Command::Bind { vhost, target, exchange, key, arguments, connection }
        } else {
            Command::Unbind { vhost, target, exchange, key, arguments, connection }
        };
        self.commit(command).await.map(|_| Completion::Done)
    }

    async fn ask(&self, partition: PartitionId, command: braid_machine::Command) -> Option<braid_machine::Reply> {
        self.broker.partition(partition)?.request(command).await
    }

    /// Has filtered subscriptions moved whose answer a commit of another node has changed.
    pub(crate) async fn follow(self: Arc<Self>, changed: Arc<Notify>) {
        loop {
            changed.notified().await;
            self.move_shares();
        }
    }

    /// Has filtered subscriptions moved whose answer has changed.
    fn move_shares(&self) {
        // Held throughout: whoever commits next waits until these have moved.
        let mut changes = self.changes.lock();
        let (mut names, mut all, mut is_node_lost) = (Vec::new(), false, false);
        while let Ok(change) = changes.try_recv() {
            match change {
                Change::Share(name) => names.push(name),
                Change::NodeLost => is_node_lost = true,
                Change::All => all = true,
            }
        }
        let Some(mover) = self.mover.get().and_then(Weak::upgrade) else { return };
        if all || !names.is_empty() {
            names.sort_unstable();
            names.dedup();
            Arc::clone(&mover).shares_changed((!all).then_some(&names[..]));
        }
        if all || is_node_lost {
            mover.node_lost();
        }
    }
}

fn unexpected(reply: &Reply) -> Refusal {
    tracing::error!(?reply, "the catalog answered something else than was asked");
    Refusal::new(RefusalKind::Internal, "the catalog gave an unexpected answer")
}
