//! What the HTTP side has of a node: groups with their members, counters, and users.

use std::collections::{BTreeMap, HashMap};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use braid_broker::{Figures, GroupListing, PartitionHandle, Seats, Statistics};
use braid_catalog::{GroupKind, GroupRow, NodeState, Replicas, Rights, StorageClass};
use braid_service::{Deed, Node, Secret, Stranger, show, shown_session};
use braid_types::{Filter, GroupId, PartitionId, PartitionKind};
use bytes::Bytes;

use crate::cluster::{Cluster, ClusterDocument, NodeDocument};
use crate::document::{GroupDocument, MemberDocument};
use crate::explanation::text;
use crate::far_members;
use crate::grant_documents::RightsWish;
use crate::health::{Health, NO_ANSWER, NO_LEADER};
use crate::inspect::{Inspect, Named, Sample};
use crate::limits::{HEALTH_ANSWER_MS, HEALTH_COMMIT_MS, LISTING_MS};
use crate::rabbit_metrics;
use crate::users::{Change, Users};
use crate::vitals::Pulse;

/// A view of a node.
#[derive(Debug)]
pub struct Inspection {
    node: Arc<Node>,
    is_ready: AtomicBool,
    pulse: Pulse,
}

impl Inspection {
    /// A view of a node that takes no clients yet.
    #[must_use]
    pub fn new(node: Arc<Node>, connections_max: usize) -> Self {
        Self { node, is_ready: AtomicBool::new(false), pulse: Pulse::new(connections_max as u64) }
    }

    /// The node listens at `address`; `name` is that of the setting.
    pub fn note_listener(&self, name: &str, address: std::net::SocketAddr) {
        self.pulse.note_listener(name, address);
    }

    /// The certificate that clients get from now on ends at that time, in seconds since the Unix epoch.
    pub fn note_certificate(&self, ends_at_s: u64) {
        self.pulse.note_certificate(ends_at_s);
    }

    pub(crate) fn pulse(&self) -> &Pulse {
        &self.pulse
    }

    /// The node takes clients from now on, or does not any more.
    pub fn set_ready(&self, is_ready: bool) {
        self.is_ready.store(is_ready, Ordering::Relaxed);
    }

    async fn groups(&self, vhost: Option<String>) -> Vec<GroupListing> {
        let rows: Vec<Arc<GroupRow>> = match &vhost {
            Some(vhost) => self.node.catalog().groups(vhost.as_bytes()).cloned().collect(),
            None => self.node.catalog().all_groups().cloned().collect(),
        };
        let mut listings = self.of_rows(&rows).await;
        listings.extend(self.sessions(vhost.as_deref()).await);
        listings
    }

    /// The groups of MQTT sessions, by their clients.
    async fn sessions(&self, vhost: Option<&str>) -> Vec<GroupListing> {
        let mut by_partition: BTreeMap<PartitionId, HashMap<GroupId, GroupListing>> = BTreeMap::new();
        for (of, client, partition, group) in self.node.session_groups() {
            if vhost.is_none_or(|vhost| vhost.as_bytes() == of) {
                let listing = session(&of, &client, partition, self.node.broker().node());
                by_partition.entry(partition).or_default().insert(group, listing);
            }
        }
        let mut listings = Vec::new();
        for (partition, mut groups) in by_partition {
            let Some(partition) = self.node.broker().partition(partition) else { continue };
            for (group, inspected) in partition.inspect(Some(groups.keys().copied().collect())).await {
                if let Some(mut listing) = groups.remove(&group) {
                    inspected.fill(&mut listing);
                    listings.push(listing);
                }
            }
        }
        listings
    }

    /// What the partitions have of these groups, in their order, and the members of those that keep nothing.
    pub(crate) async fn of_rows(&self, rows: &[Arc<GroupRow>]) -> Vec<GroupListing> {
        let mut listings: Vec<GroupListing> = rows.iter().map(|row| listing(row)).collect();
        let mut by_partition: BTreeMap<PartitionId, HashMap<GroupId, usize>> = BTreeMap::new();
        for (at, row) in rows.iter().enumerate() {
            by_partition.entry(row.partition).or_default().insert(row.id, at);
        }
        let until = tokio::time::Instant::now() + Duration::from_millis(LISTING_MS);
        // All are asked at once: one that does not answer must not use up the time of the others.
        let mut questions = Vec::new();
        for (partition, here) in by_partition {
            let Some(partition) = self.node.broker().partition(partition) else { continue };
            if !partition.is_there() {
                for at in here.into_values() {
                    listings[at].is_away = true;
                }
                continue;
            }
            let (partition, groups) = (partition.clone(), here.keys().copied().collect());
            let asked = async move { (partition.inspect(Some(groups)).await, partition.seats().await.leader) };
            questions.push((here, tokio::spawn(tokio::time::timeout_at(until, asked))));
        }
        for (mut here, asked) in questions {
            // A node that is cut off does not know whether the others are down.
            let Ok(Ok((found, leader))) = asked.await else {
                here.into_values().for_each(|at| listings[at].is_away = true);
                continue;
            };
            for (group, inspected) in found {
                if let Some(listing) = here.remove(&group).and_then(|at| listings.get_mut(at)) {
                    inspected.fill(listing);
                    listing.leader = leader.unwrap_or(listing.leader);
                }
            }
            // A node that went while it was asked has told nothing.
            for at in here.into_values() {
                listings[at].is_away =
                    rows[at].class != StorageClass::Direct && rows[at].leader != self.node.broker().node();
            }
        }
        far_members::name(&self.node, rows, &mut listings).await;
        for (listing, row) in listings.iter_mut().zip(rows) {
            if let (StorageClass::Direct, GroupKind::Shared { share, .. }) = (row.class, &row.kind) {
                let members = self.node.direct_members(&row.vhost, share).into_iter();
                listing.members =
                    members.filter(|(group, ..)| *group == Some(row.id)).map(|(.., member)| member).collect();
            }
        }
        listings
    }

    /// The declared group of that name, and the shared ones of that share name or of that of the group with this name.
    async fn named(&self, vhost: String, name: String) -> Vec<Named> {
        let (vhost, mut name) = (Bytes::from(vhost), Bytes::from(name));
        let (rows, bindings): (Vec<Arc<GroupRow>>, Vec<Vec<String>>) = {
            let catalog = self.node.catalog();
            if let Some(GroupKind::Shared { share, .. }) = catalog.group(&vhost, &name).map(|row| &row.kind) {
                name = share.clone();
            }
            let is_meant = |row: &&Arc<GroupRow>| match &row.kind {
                GroupKind::Declared | GroupKind::Postponed { .. } => row.name == name,
                GroupKind::Shared { share, .. } => *share == name,
            };
            let bound = |row: &Arc<GroupRow>| {
                let bindings = catalog.bindings_of_group(row);
                bindings.map(|binding| format!("{} {}", show(&binding.exchange), show(&binding.key))).collect()
            };
            catalog.groups(&vhost).filter(is_meant).map(|row| (Arc::clone(row), bound(row))).unzip()
        };
        let listings = self.of_rows(&rows).await;
        let mut named: Vec<Named> = Vec::new();
        for ((row, mut bindings), listing) in rows.iter().zip(bindings).zip(listings) {
            let filter = if let GroupKind::Shared { filter, .. } = &row.kind { Some(filter.clone()) } else { None };
            bindings.extend(filter.as_ref().map(text));
            // A declared group may stand for the share now.
            let is_replaced = filter.as_ref().is_some_and(|filter| {
                let catalog = self.node.catalog();
                catalog.resolve(&vhost, &name, filter, true).is_some_and(|other| other.id != row.id)
            });
            named.push(Named { group: GroupDocument::from(listing), bindings, filter, is_replaced });
        }
        for listing in self.sessions(std::str::from_utf8(&vhost).ok()).await {
            if listing.name == show(&name) {
                let group = GroupDocument::from(listing);
                named.push(Named { group, bindings: Vec::new(), filter: None, is_replaced: false });
            }
        }
        // NATS clients share by name where nobody asked for a group.
        for (group, filter, member) in self.node.direct_members(&vhost, &name) {
            if group.is_some() {
                continue;
            }
            let member = MemberDocument::from(member);
            match named.iter_mut().find(|one| one.group.kind == "queue" && one.filter.as_ref() == Some(&filter)) {
                Some(one) => one.group.members.push(member),
                None => named.push(queue(&vhost, &name, self.node.broker().node(), filter, member)),
            }
        }
        named
    }
}

/// What is wrong with a partition.
async fn trouble_of(partition: &PartitionHandle) -> Option<&'static str> {
    if !partition.totals().await.is_serving {
        return Some("is out of service");
    }
    if partition.id().kind() != Some(PartitionKind::Quorum) {
        return None;
    }
    // Replicas that are left alone go on naming the last leader: whether there is one shows when something is committed.
    let committed = tokio::time::timeout(Duration::from_millis(HEALTH_COMMIT_MS), partition.caught_up()).await;
    let waits = !committed.unwrap_or(false);
    waits.then_some(NO_LEADER)
}

/// A NATS queue group that no group of the catalog stands for.
fn queue(vhost: &[u8], name: &[u8], node: u64, filter: Filter, member: MemberDocument) -> Named {
    let group = GroupDocument {
        vhost: show(vhost).into_owned(),
        name: show(name).into_owned(),
        kind: "queue".to_owned(),
        class: "direct".to_owned(),
        leader: node,
        members: vec![member],
        ..GroupDocument::default()
    };
    Named { group, bindings: vec![text(&filter)], filter: Some(filter), is_replaced: false }
}

impl Inspect for Inspection {
    fn list_groups(&self, vhost: Option<String>) -> Pin<Box<dyn Future<Output = Vec<GroupListing>> + Send + '_>> {
        Box::pin(self.groups(vhost))
    }

    fn groups_named(&self, vhost: String, name: String) -> Pin<Box<dyn Future<Output = Vec<Named>> + Send + '_>> {
        Box::pin(self.named(vhost, name))
    }

    fn samples(&self) -> Pin<Box<dyn Future<Output = Vec<Sample>> + Send + '_>> {
        Box::pin(self.all_samples())
    }

    fn rabbit_metrics(&self, samples: &[Sample]) -> String {
        rabbit_metrics::aggregated(&self.node, &self.pulse.vitals(&self.node), samples)
    }

    fn health(&self) -> Pin<Box<dyn Future<Output = Health> + Send + '_>> {
        Box::pin(self.look_at_health())
    }
}

impl Inspection {
    /// A change of a node, which the chronicle hears of when it is made.
    fn noted<'a>(&'a self, action: &'static str, node: u64, change: Change<'a>) -> Change<'a> {
        Box::pin(async move {
            change.await?;
            self.node.chronicle().note(Deed::new(action, b"", format!("node {node}").as_bytes())).await;
            Ok(())
        })
    }

    async fn cluster_document(&self) -> ClusterDocument {
        let (nodes, members) = self.node.cluster().nodes();
        let seats = self.node.cluster().seats().await;
        let count = |is_so: &dyn Fn(&Seats) -> bool| seats.iter().filter(|seats| is_so(seats)).count() as u64;
        let behind = |node| {
            let lags = seats.iter().filter_map(|seats| seats.lags.get(&node));
            lags.copied().reduce(|one, other| Some(one?.max(other?))).flatten()
        };
        let nodes = nodes.into_iter().map(|(node, row, groups)| NodeDocument {
            node,
            address: show(&row.address).into_owned(),
            state: row.state.name().to_owned(),
            votes: members.voters.contains(&node),
            groups,
            leads: count(&|seats| seats.leader == Some(node)),
            decides_in: count(&|seats| seats.voters.contains(&node)),
            behind: behind(node),
            incarnation: row.incarnation,
        });
        ClusterDocument {
            node: self.node.broker().node(),
            is_serving: self.node.is_serving(),
            // Without a majority nobody knows.
            leader: members.leader.filter(|_| self.node.is_serving() || self.node.is_drained()),
            nodes: nodes.collect(),
        }
    }

    async fn look_at_health(&self) -> Health {
        let broker = self.node.broker();
        let log = broker.log_failure().map(|why| format!("the log takes nothing any more: {why}"));
        let catalog = self.node.catalog_failure().map(|why| format!("the catalog takes no changes any more: {why}"));
        let mut troubles = Vec::new();
        if broker.memory.is_blocked() {
            troubles.push(format!("publishers wait: {}", broker.memory.reason()));
        }
        if broker.retained.is_full() {
            troubles.push(String::from("retained messages are refused: there is no room for more"));
        }
        let nodes = self.node.cluster().nodes().0;
        let is_used = |partition: &&PartitionHandle| {
            let catalog = self.node.catalog();
            let has_groups = catalog.replicas(partition.id()).is_none_or(Replicas::has_groups);
            // Those of MQTT clients have none in the catalog.
            has_groups || catalog.session_partitions().contains(&partition.id())
        };
        // All at once: each may take as long as a probe waits.
        let partitions: Vec<PartitionHandle> = broker.all_partitions().iter().filter(is_used).cloned().collect();
        let looking = partitions.into_iter().filter(|_| log.is_none()).map(|partition| {
            tokio::spawn(async move {
                let looking = tokio::time::timeout(Duration::from_millis(HEALTH_ANSWER_MS), trouble_of(&partition));
                let trouble = looking.await.unwrap_or(Some(NO_ANSWER));
                trouble.map(|what| format!("partition {} {what}", partition.id().0))
            })
        });
        for looked in looking.collect::<Vec<_>>() {
            troubles.extend(looked.await.ok().flatten());
        }
        for (node, row, groups) in &nodes {
            if row.state == NodeState::Lost {
                let queues = if *groups > 0 { format!(", and {groups} queues with it") } else { String::new() };
                troubles.push(format!("node {node} is down{queues}"));
            }
        }
        let is_serving = self.node.is_serving();
        if !is_serving {
            let why = if self.node.is_drained() { "was drained" } else { "does not reach a majority of its cluster" };
            troubles.push(format!("this node {why}: it serves no clients"));
        }
        let is_ready = is_serving && self.is_ready.load(Ordering::Relaxed);
        Health { is_ready, failures: log.into_iter().chain(catalog).collect(), troubles }
    }

    async fn all_samples(&self) -> Vec<Sample> {
        let broker = self.node.broker();
        let (mut ready, mut unacked, mut members) = (0, 0, 0);
        for partition in broker.all_partitions() {
            let here = partition.totals().await;
            (ready, unacked, members) = (ready + here.ready, unacked + here.unacked, members + here.members);
        }
        let mut samples = broker.counters.samples();
        samples.extend(broker.log_statistics().iter().flat_map(log_samples));
        for (name, _, _, value) in &mut samples {
            match *name {
                "messages_ready" => *value = ready,
                "messages_unacked" => *value = unacked,
                "members" => *value = members,
                "bodies_held_bytes" => *value = broker.memory.held_bytes() as u64,
                "retained_messages" => *value = broker.retained.count() as u64,
                "sessions_kept" => *value = self.node.sessions_kept() as u64,
                _ => {}
            }
        }
        samples
    }
}

impl Cluster for Inspection {
    fn nodes(&self) -> Pin<Box<dyn Future<Output = ClusterDocument> + Send + '_>> {
        Box::pin(self.cluster_document())
    }

    fn drain(&self) -> Change<'_> {
        self.noted("node.drained", self.node.broker().node(), Box::pin(self.node.cluster().drain()))
    }

    fn leave(&self, is_stopped_later: bool) -> Change<'_> {
        self.noted("node.left", self.node.broker().node(), Box::pin(self.node.cluster().leave(is_stopped_later)))
    }

    fn forget(&self, node: u64, with_queues: bool) -> Change<'_> {
        self.noted("node.forgotten", node, Box::pin(self.node.cluster().forget(node, with_queues)))
    }
}

impl Users for Inspection {
    fn names(&self) -> Vec<String> {
        self.node.catalog().users().map(|user| show(&user.name).into_owned()).collect()
    }

    fn add(&self, name: String, secret: Secret, rights: Option<RightsWish>) -> Change<'_> {
        let rights = rights.map_or_else(Rights::all, |rights| rights.applied_to(Rights::default()));
        Box::pin(self.node.users().add(name, secret, rights))
    }

    fn set_secret(&self, name: String, secret: Secret) -> Change<'_> {
        Box::pin(self.node.users().set_secret(name, secret))
    }

    fn may_administer(
        &self,
        name: String,
        password: String,
        stranger: Stranger,
        only_looks: bool,
    ) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(async move {
            let tags = self.node.tags_of(name, password, stranger).await.unwrap_or_default();
            tags.iter().any(|tag| tag == "administrator" || (only_looks && tag == "monitoring"))
        })
    }

    fn set_tags(&self, name: String, tags: Vec<String>) -> Change<'_> {
        Box::pin(self.node.users().set_tags(name, tags))
    }

    fn remove(&self, name: String) -> Change<'_> {
        Box::pin(self.node.users().remove(name))
    }
}

fn log_samples(log: &Statistics) -> [Sample; 9] {
    [
        ("log_syncs_total", "counter", "Times that the log was synced to the disk.", log.batches + log.rolls),
        ("log_batches_total", "counter", "Batches written to the log, each with one sync.", log.batches),
        ("log_records_total", "counter", "Records written to the log.", log.records),
        ("log_record_bytes_total", "counter", "Bytes of records written to the log.", log.record_bytes),
        ("log_rewritten_bytes_total", "counter", "Bytes written again to free sparse files.", log.rewritten_bytes),
        ("log_segments", "gauge", "Files of the log that hold something.", log.segments),
        ("log_live_bodies", "gauge", "Messages that the log keeps.", log.live_bodies),
        ("log_live_bytes", "gauge", "Bytes of messages that the log keeps.", log.live_bytes),
        ("log_queued_bytes", "gauge", "Bytes that wait to be written to the log.", log.queued_bytes),
    ]
}

fn session(vhost: &[u8], client: &[u8], partition: PartitionId, leader: u64) -> GroupListing {
    GroupListing {
        vhost: show(vhost).into_owned(),
        name: shown_session(client),
        kind: "session",
        class: "disk",
        partition: partition.0,
        leader,
        epoch: 0,
        is_away: false,
        ready: 0,
        delayed: 0,
        unacked: 0,
        members: Vec::new(),
        figures: Figures::default(),
    }
}

fn listing(row: &GroupRow) -> GroupListing {
    GroupListing {
        vhost: show(&row.vhost).into_owned(),
        name: show(&row.name).into_owned(),
        kind: match row.kind {
            GroupKind::Declared => "declared",
            GroupKind::Shared { .. } => "shared",
            GroupKind::Postponed { .. } => "postponed",
        },
        class: match row.class {
            StorageClass::Direct => "direct",
            StorageClass::Memory => "memory",
            StorageClass::Disk => "disk",
            StorageClass::Quorum => "quorum",
        },
        partition: row.partition.0,
        leader: row.leader,
        epoch: row.epoch.0,
        is_away: false,
        ready: 0,
        delayed: 0,
        unacked: 0,
        members: Vec::new(),
        figures: Figures::default(),
    }
}
