//! A node: makes the rooms that services need, and hands each connection's service its own. Nobody else gets the node.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use braid_broker::{Broker, ConnectionInfo, Mailbox, MemberListing, PartitionNote};
use braid_catalog::{Catalog, Command, refusals};
use braid_cluster::{Meta, Standing};
use braid_types::{ConnectionId, Filter, GroupId, PartitionId, Protocol, Refusal, RefusalKind};
use bytes::Bytes;
use parking_lot::RwLockReadGuard;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;

use crate::access::Access;
use crate::busyness;
use crate::chronicle::Chronicle;
use crate::client_session::ClientSession;
use crate::cluster_duties::ClusterDuties;
use crate::effects;
use crate::entrusted_wills::EntrustedWills;
use crate::groups::Groups;
use crate::guests::Hosts;
use crate::leadership;
use crate::letters::Letters;
use crate::limits::{FIRST_REPLICAS_MS, LOG_CHECK_MS, LOG_CHECKS_PER_TIDYING};
use crate::lost_replicas;
use crate::memory_watch;
use crate::names::DEFAULT_VHOST;
use crate::node_publisher::NodePublisher;
use crate::publisher::Publisher;
use crate::replicas;
use crate::retained_keeper::RetainedKeeper;
use crate::roaming::RoamingSessions;
use crate::rooms::Rooms;
use crate::routes::RouteFinder;
use crate::seen_keys::SeenKey;
use crate::service::Service;
use crate::session_groups::SessionGroups;
use crate::session_owner::is_orphaned;
use crate::sessions::Sessions;
use crate::settings::Settings;
use crate::shares::Shares;
use crate::spans::Spans;
use crate::standing::{self, Clients};
use crate::start::{Opened, Options, Port, StartError, open};
use crate::stranger::Stranger;
use crate::subscriptions::Subscriptions;
use crate::survivors;
use crate::transfer::Transfer;
use crate::users::Users;

/// A running node.
pub struct Node {
    broker: Arc<Broker>,
    meta: Meta,
    groups: Arc<Groups>,
    shares: Arc<Shares>,
    sessions: Arc<Sessions>,
    access: Arc<Access>,
    users: Users,
    finder: Arc<RouteFinder>,
    keeper: Arc<RetainedKeeper>,
    settings: Settings,
    clients: Arc<Clients>,
    cluster: ClusterDuties,
    chronicle: Arc<Chronicle>,
    transfer: Transfer,
    port: Option<Port>,
    /// Begins another run when this one was given up.
    standing: Option<AbortHandle>,
}

/// What a new connection works with.
pub struct Connected {
    /// What others have for it.
    pub mailbox: Arc<Mailbox>,
    /// What carries out its requests.
    pub service: Service,
}

impl Node {
    /// Opens what former runs left, and starts.
    ///
    /// # Errors
    /// Something of it is damaged, lost, in use, or another node's; then nothing was changed in it.
    pub async fn start(options: Options) -> Result<Self, StartError> {
        let Opened { broker, meta, notes, changes, changed, sink, doorway, port } = open(&options).await?;
        sink.connect(&broker);
        let agreeing = effects::reconcile(&meta.catalog(), &broker);
        agreeing.await;
        let settings = options.settings;
        let chronicle = Arc::new(Chronicle::new(Arc::clone(&broker), &options.data_dir));
        let groups = Arc::new(Groups::new(Arc::clone(&broker), meta.clone(), Arc::clone(&chronicle), changes));
        let keeper = RetainedKeeper::new(Arc::clone(&broker), meta.clone());
        let finder = Arc::new(RouteFinder::new(Arc::clone(&broker), meta.clone(), settings, Arc::clone(&keeper)));
        let publisher = Arc::new(NodePublisher::new(Arc::clone(&broker), Arc::clone(&finder), meta.clone()));
        let shares = Shares::new(Arc::clone(&broker), Arc::clone(&groups), settings);
        let of_sessions = (Arc::clone(&broker), Arc::clone(&shares), Arc::clone(&publisher));
        let session_groups = Arc::new(SessionGroups::new(Arc::clone(&broker), settings.session_queue));
        let roaming = RoamingSessions::start(of_sessions.clone(), meta.clone());
        let sessions = Sessions::new(of_sessions, Arc::clone(&session_groups), roaming);
        let clients: Arc<Clients> = Arc::default();
        let counters = Arc::clone(&broker.counters);
        let access = Arc::new(Access::new(Arc::clone(&groups), Arc::clone(&clients), counters, options.access.clone()));
        let users = Users::new(Arc::clone(&groups));
        let wills = EntrustedWills::new(&broker, meta.clone(), &publisher);
        let transfer = Transfer::new(Arc::clone(&broker), Arc::clone(&publisher));
        let letters = Letters::start(Arc::clone(&broker), Arc::clone(&groups), publisher);
        let guests = Hosts::new(&broker, &finder, &shares, &sessions, wills);
        broker.others.set_guests(Arc::new(guests));
        doorway.open_broker(&broker);
        let (inquiries, folder) = (doorway.inquiries(), &options.data_dir);
        let cluster = ClusterDuties::new(meta.clone(), Arc::clone(&broker), Arc::clone(&clients), inquiries, folder);
        let mut node = Self {
            broker,
            meta,
            groups,
            shares,
            sessions,
            access,
            users,
            finder,
            keeper,
            settings,
            clients,
            cluster,
            chronicle,
            transfer,
            port,
            standing: None,
        };
        node.prepare().await.map_err(|refusal| options.catalog_error(refusal.text))?;
        sink.meet(&node.meta.catalog(), &node.broker);
        node.broker.others.acquainted().await;
        tokio::spawn(Arc::clone(&node.sessions).keep_time());
        node.shares.restore();
        tokio::spawn(Arc::clone(&node.groups).follow(changed));
        let (sessions, catalog) = (Arc::clone(&node.sessions), node.meta.clone());
        // A session of nobody would go on taking messages.
        let end_orphans = move || sessions.end_all(|(vhost, name)| is_orphaned(&catalog.catalog(), vhost, name));
        tokio::spawn(Arc::clone(&node.clients).follow_rights(sink.rights(), end_orphans));
        let keeping =
            tokio::spawn(standing::keep(Arc::clone(&node.clients), node.meta.clone(), Arc::clone(&node.broker)));
        node.standing = Some(keeping.abort_handle());
        node.start_watches();
        let of_clients = (Arc::clone(&node.shares), session_groups);
        let of_node = (Arc::clone(&node.broker), node.meta.clone());
        tokio::spawn(hear_partitions(notes, of_clients, letters, Arc::clone(&node.groups), of_node));
        replicas::catch_up(&node.broker, &node.meta).await;
        node.keeper.restore().await;
        tokio::spawn(Arc::clone(&node.keeper).run());
        Ok(node)
    }

    /// A number for a new connection, never used before in the cluster.
    pub fn allocate_connection(&self) -> ConnectionId {
        self.clients.allocate()
    }

    /// Clients may be let in: this node belongs to the majority of its cluster.
    pub fn is_serving(&self) -> bool {
        self.clients.is_serving()
    }

    /// An operator has drained this node: it lets no clients in until it starts again.
    pub fn is_drained(&self) -> bool {
        self.clients.is_drained()
    }

    /// A connection has ended.
    pub fn disconnected(&self, id: ConnectionId) {
        self.access.leave(id);
        self.clients.disconnected(id);
    }

    /// A client at `peer` is connected.
    #[must_use]
    pub fn connect(&self, id: ConnectionId, protocol: Protocol, stranger: Stranger) -> Connected {
        let mailbox = Arc::new(Mailbox::new(ConnectionInfo { id, protocol, peer: stranger.peer.to_string() }));
        self.clients.connected(&mailbox);
        let subscriptions = Subscriptions::new(
            Arc::clone(&self.broker),
            Arc::clone(&self.groups),
            Arc::clone(&self.shares),
            Arc::clone(&self.sessions),
            Arc::clone(&self.keeper),
            self.settings.second_window,
            Arc::clone(&mailbox),
        );
        let rooms = Rooms {
            broker: Arc::clone(&self.broker),
            groups: Arc::clone(&self.groups),
            access: Arc::clone(&self.access),
            publisher: Publisher::new(Arc::clone(&self.broker), Arc::clone(&self.finder)),
            subscriptions,
            session: ClientSession::new(Arc::clone(&self.sessions), Arc::clone(&mailbox)),
            settings: self.settings,
            spans: self.settings.is_traced.then(|| Spans::new(&self.broker, &self.groups, &mailbox)),
        };
        Connected { service: Service::new(rooms, Arc::clone(&mailbox), stranger), mailbox }
    }

    /// Time, counts, memory and partitions.
    #[must_use]
    pub fn broker(&self) -> &Arc<Broker> {
        &self.broker
    }

    /// Where other nodes reach this one, if they do.
    #[must_use]
    pub fn peer_address(&self) -> Option<SocketAddr> {
        self.port.as_ref().map(|port| port.address)
    }

    /// The node's part in its cluster, for operators.
    #[must_use]
    pub fn cluster(&self) -> &ClusterDuties {
        &self.cluster
    }

    /// Why the catalog takes no changes any more, if that is so.
    #[must_use]
    pub fn catalog_failure(&self) -> Option<String> {
        self.meta.check().err().map(|error| error.to_string())
    }

    /// The catalog. Hold it briefly, never across an await.
    pub fn catalog(&self) -> RwLockReadGuard<'_, Catalog> {
        self.meta.catalog()
    }

    /// Who changed what through this node.
    #[must_use]
    pub fn chronicle(&self) -> &Chronicle {
        &self.chronicle
    }

    /// The way of an operator's messages into groups.
    #[must_use]
    pub fn transfer(&self) -> &Transfer {
        &self.transfer
    }

    /// Samples of what clients of this node have published with.
    #[must_use]
    pub fn seen_keys(&self) -> Vec<SeenKey> {
        self.finder.seen_keys.all()
    }

    /// Who there is.
    #[must_use]
    pub fn users(&self) -> &Users {
        &self.users
    }

    /// Declares something; an equal one stays as it is.
    ///
    /// # Errors
    /// It cannot be, or there is another one of that name.
    pub async fn define(&self, command: Command) -> Result<(), Refusal> {
        self.groups.commit(command).await.map(drop)
    }

    /// Makes a vhost.
    ///
    /// # Errors
    /// A limit is reached.
    pub async fn add_vhost(&self, name: String) -> Result<(), Refusal> {
        self.groups.commit(Command::CreateVhost { name: name.into() }).await.map(drop)
    }

    /// Removes a vhost with all that is in it.
    ///
    /// # Errors
    /// There is no such vhost, or it is the first one, which MQTT and NATS clients are in.
    pub async fn remove_vhost(&self, name: String) -> Result<(), Refusal> {
        if name.as_bytes() == DEFAULT_VHOST {
            let text = "the vhost / stays: clients that name none are in it";
            return Err(Refusal::new(RefusalKind::PreconditionFailed, text));
        }
        if !self.catalog().has_vhost(name.as_bytes()) {
            return Err(refusals::no_vhost(name.as_bytes()));
        }
        self.groups.commit(Command::DeleteVhost { name: name.into() }).await.map(drop)
    }

    /// What somebody at `peer` with that name and password may do in administration.
    ///
    /// # Errors
    /// It is not let in.
    pub async fn tags_of(&self, name: String, password: String, stranger: Stranger) -> Result<Vec<String>, Refusal> {
        self.access.tags_of(name, password, stranger).await
    }

    /// The mailboxes of the clients that are logged in to this node.
    #[must_use]
    pub fn clients(&self) -> Vec<Arc<Mailbox>> {
        self.clients.all()
    }

    /// Subscriptions that share by this name and are in no group that keeps messages: the group that the catalog has for
    /// them, if it has one, their filter, and how listings show them.
    #[must_use]
    pub fn direct_members(&self, vhost: &Bytes, name: &Bytes) -> Vec<(Option<GroupId>, Filter, MemberListing)> {
        self.shares.direct_members(vhost, name)
    }

    /// The groups of MQTT sessions: vhost, client id, partition, group. The catalog does not have them.
    #[must_use]
    pub fn session_groups(&self) -> Vec<(Bytes, Bytes, PartitionId, GroupId)> {
        let groups = self.sessions.groups().into_iter();
        groups.map(|((vhost, client), place)| (vhost, client, place.partition, place.group)).collect()
    }

    /// MQTT sessions that wait for their client.
    #[must_use]
    pub fn sessions_kept(&self) -> usize {
        self.sessions.kept_count()
    }

    /// Stops the catalog; to be called when all connections have ended.
    pub async fn stop(&self) {
        // Its end is wanted.
        self.standing.iter().for_each(AbortHandle::abort);
        self.broker.hand_over().await;
        self.meta.node_stopped().await;
        self.broker.others.close();
        if let Err(error) = self.meta.shutdown().await {
            tracing::warn!(%error, "the catalog did not stop cleanly");
        }
    }

    /// Starts the tasks that look after the node for as long as it runs.
    fn start_watches(&self) {
        tokio::spawn(Arc::clone(&self.access).look_at_keys());
        tokio::spawn(watch_log(Arc::clone(&self.broker)));
        tokio::spawn(busyness::watch(Arc::clone(&self.broker), self.meta.clone()));
        tokio::spawn(memory_watch::run(Arc::clone(&self.broker)));
        tokio::spawn(leadership::watch(Arc::clone(&self.broker), self.meta.clone()));
        tokio::spawn(survivors::watch(Arc::clone(&self.broker), self.meta.clone()));
    }

    /// Tells the catalog that this node has started, and makes what every node has.
    async fn prepare(&self) -> Result<(), Refusal> {
        // Once: who removes it does not want it back.
        if self.catalog().is_new() {
            self.users.make_default().await?;
        }
        let started = self.meta.node_started().await;
        let incarnation = started.map_err(|error| Refusal::new(RefusalKind::Unavailable, error.to_string()))?;
        // It has one as soon as it has heard from the majority once.
        let mut standing = self.meta.standing();
        if standing.wait_for(|standing| *standing == Standing::Serving).await.is_err() {
            return Err(Refusal::new(RefusalKind::Unavailable, "the catalog has stopped"));
        }
        self.broker.begin_run(incarnation);
        // Before that there is no place for replicated groups. What does not come soon has failed, and said so.
        let announcing = tokio::spawn(replicas::announce(Arc::clone(&self.broker), self.meta.clone()));
        if tokio::time::timeout(Duration::from_millis(FIRST_REPLICAS_MS), announcing).await.is_err() {
            tracing::warn!("replicated partitions have not begun yet; the node starts without them");
        }
        self.clients.begin(incarnation);
        self.sessions.restore(incarnation).await;
        self.groups.commit(Command::CreateVhost { name: Bytes::from_static(DEFAULT_VHOST) }).await.map(drop)
    }
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node").field("id", &self.broker.node()).finish_non_exhaustive()
    }
}

impl std::fmt::Debug for Connected {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connected").field("connection", &self.mailbox.connection()).finish_non_exhaustive()
    }
}

/// Hears what partitions have to say: dead letters are published, and a replica leads when it agrees with the catalog. What takes
/// longer is done in its turn beside that, for it may need a partition that is to lead.
async fn hear_partitions(
    mut notes: mpsc::UnboundedReceiver<PartitionNote>,
    (shares, sessions): (Arc<Shares>, Arc<SessionGroups>),
    letters: Arc<Letters>,
    groups: Arc<Groups>,
    (broker, meta): (Arc<Broker>, Meta),
) {
    let (sender, longer) = mpsc::unbounded_channel();
    tokio::spawn(clean_up(longer, shares, Arc::clone(&groups)));
    while let Some(note) = notes.recv().await {
        match note {
            PartitionNote::DeadLetter(letter) => letters.send(letter),
            PartitionNote::Leads(partition) => groups.agree(partition),
            PartitionNote::ReplicaLost { partition, has_served } => {
                tokio::spawn(lost_replicas::replace(Arc::clone(&broker), meta.clone(), partition, has_served));
            }
            PartitionNote::Unused(_) | PartitionNote::Expired(_) | PartitionNote::OutOfService(_) => {
                if let PartitionNote::OutOfService(partition) = note {
                    sessions.place_none_in(partition);
                }
                if sender.send(note).is_err() {
                    return;
                }
            }
        }
    }
}

/// Unused and expired groups go, and no new ones come to partitions that do not serve.
async fn clean_up(mut notes: mpsc::UnboundedReceiver<PartitionNote>, shares: Arc<Shares>, groups: Arc<Groups>) {
    while let Some(note) = notes.recv().await {
        match note {
            PartitionNote::Unused(group) => shares.unused(group).await,
            PartitionNote::Expired(group) => shares.expired(group).await,
            PartitionNote::OutOfService(partition) => groups.place_none_in(partition).await,
            PartitionNote::DeadLetter(_) | PartitionNote::Leads(_) | PartitionNote::ReplicaLost { .. } => {}
        }
    }
}

/// Looks now and then whether the log still runs; when it has failed, that was said once and for all. Partitions that are idle
/// give up what they need not keep: at once while the disk is full, and soon after the start.
async fn watch_log(broker: Arc<Broker>) {
    for look in 0_u64.. {
        tokio::time::sleep(Duration::from_millis(LOG_CHECK_MS)).await;
        if !broker.check_log() {
            return;
        }
        if broker.memory.is_disk_full() || look % LOG_CHECKS_PER_TIDYING == 0 {
            broker.tidy_log();
        }
    }
}
