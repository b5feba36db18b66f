//! Shared groups (MQTT `$share`, NATS queue groups): their whole life on this node.
//!
//! ```text
//! hold     the first `$share` subscription of (name, filter) has the group made; each one is a holder
//! join     a subscription is put where the catalog says that (name, filter) belongs now
//! move     when a commit changes that, before the commit is answered: the order of arrival never matters
//! leave    a subscription ends
//! release  with the last holder the group goes; so does one that its last member left
//! ```
//!
//! What (name, filter) means is answered by one look-up, [`Catalog::resolve`]. Holders are live
//! subscriptions and those that a persistent session keeps.

use std::sync::Arc;
use std::time::Duration;

use braid_broker::{
    Answer, Broker, Interest, InterestKey, Item, Mailbox, MemberListing, OnLoss, QueueKey, Submission, Subscriber,
};
use braid_catalog::{Catalog, Command, GroupKind, GroupRow, StorageClass};
use braid_machine::{MemberSettings, Receiver};
use braid_types::{Filter, GroupId, Outcome, Protocol, Refusal, RefusalKind, Settlement, SubscriptionId, UnackedOnEnd};
use bytes::Bytes;
use hashbrown::{HashMap, HashSet};
use parking_lot::Mutex;

use crate::actor::Actor;
use crate::effects::ShareName;
use crate::groups::{Groups, Mover};
use crate::limits::RESTORED_SHARE_WAITS_MS;
use crate::membership::member_settings;
use crate::names::show;
use crate::settings::Settings;

/// What a subscription of a share names.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Share {
    pub(crate) vhost: Bytes,
    pub(crate) name: Bytes,
    pub(crate) filter: Filter,
}

/// A live subscription of a share.
#[derive(Clone, Debug)]
pub(crate) struct Sharer {
    pub(crate) mailbox: Arc<Mailbox>,
    pub(crate) subscription: SubscriptionId,
    pub(crate) settlement: Settlement,
    /// Not what its own connection published; holds where the group keeps nothing.
    pub(crate) no_local: bool,
    pub(crate) on_loss: Outcome,
    /// For listings.
    pub(crate) label: Bytes,
}

/// Where a sharer is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seat {
    /// In a direct queue by its share's name.
    DirectName,
    /// In the direct queue of a shared group.
    DirectGroup(GroupId),
    /// A member of a group.
    Member(GroupId),
}

#[derive(Debug)]
struct Seated {
    sharer: Sharer,
    filter: Filter,
    seat: Seat,
}

/// All shares of this node.
pub(crate) struct Shares {
    broker: Arc<Broker>,
    groups: Arc<Groups>,
    settings: Settings,
    live: Mutex<HashMap<ShareName, Vec<Seated>>>,
    /// How many hold a shared group. Opening and dropping goes one at a time under it, so that no group is dropped while
    /// it is being opened.
    holders: tokio::sync::Mutex<HashMap<Share, u64>>,
    /// Shared groups of a former run that nobody has come back to yet.
    restored: Mutex<HashSet<GroupId>>,
}

impl Shares {
    pub(crate) fn new(broker: Arc<Broker>, groups: Arc<Groups>, settings: Settings) -> Arc<Self> {
        let (live, holders, restored) = (Mutex::default(), tokio::sync::Mutex::default(), Mutex::default());
        let shares = Arc::new(Self { broker, groups, settings, live, holders, restored });
        let mover: Arc<dyn Mover> = Arc::clone(&shares) as Arc<dyn Mover>;
        shares.groups.set_mover(Arc::downgrade(&mover));
        shares
    }

    /// Shared groups that this node leads and nobody holds: the sessions that held them ended with their node. They
    /// wait for a subscriber to come back, for a limited time, because their messages were confirmed.
    pub(crate) fn restore(self: &Arc<Self>) {
        let left: Vec<GroupId> = {
            let (catalog, mut restored) = (self.groups.catalog(), self.restored.lock());
            let own = catalog.all_groups().filter(|row| row.is_shared() && row.leader == self.broker.node());
            own.map(|row| row.id).filter(|group| !catalog.is_held(*group) && restored.insert(*group)).collect()
        };
        if left.is_empty() {
            return;
        }
        let shares = Arc::clone(self);
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_millis(RESTORED_SHARE_WAITS_MS)).await;
            for group in left {
                shares.restored.lock().remove(&group);
                shares.drop_unheld(group).await;
            }
        });
    }

    /// Sessions of a former run hold these shared groups, each with whether messages are to be kept.
    pub(crate) async fn take_up(self: &Arc<Self>, held: Vec<(Share, bool)>) {
        let mut wanted: HashMap<Share, bool> = HashMap::new();
        let mut holders = self.holders.lock().await;
        for (share, logged) in held {
            let count = holders.entry(share.clone()).or_default();
            *count += 1;
            if *count == 1 || wanted.contains_key(&share) {
                *wanted.entry(share).or_default() |= logged;
            }
        }
        drop(holders);
        let shares = Arc::clone(self);
        tokio::spawn(async move {
            for (share, logged) in wanted {
                Arc::clone(&shares).reopen(share, logged).await;
            }
        });
    }

    /// Makes the shared group, unless a declared one is in its place, and counts a holder, unless it is one already.
    /// `logged`: its messages are to be kept.
    pub(crate) async fn hold(&self, share: &Share, is_holder: bool, logged: bool) -> Result<(), Refusal> {
        let mut holders = self.holders.lock().await;
        self.open(share, logged).await?;
        if !is_holder {
            *holders.entry(share.clone()).or_default() += 1;
        }
        if let Some(row) = self.groups.catalog().resolve(&share.vhost, &share.name, &share.filter, true) {
            // Somebody is back: from now on it goes with its holders.
            self.restored.lock().remove(&row.id);
        }
        Ok(())
    }

    /// Lets go of some, when `moment` has come.
    pub(crate) fn release_after(
        self: &Arc<Self>,
        moment: impl Future<Output = bool> + Send + 'static,
        held: Vec<Share>,
    ) {
        if held.is_empty() {
            return;
        }
        let shares = Arc::clone(self);
        tokio::spawn(async move {
            moment.await;
            held.into_iter().for_each(|share| shares.release(share));
        });
    }

    /// Counts a holder less; with the last one the shared group goes.
    pub(crate) fn release(self: &Arc<Self>, share: Share) {
        let shares = Arc::clone(self);
        tokio::spawn(async move {
            let mut holders = shares.holders.lock().await;
            let Some(count) = holders.get_mut(&share) else { return };
            *count -= 1;
            if *count > 0 {
                return;
            }
            holders.remove(&share);
            // By its name: a declared group may have taken its place in the look-up.
            let Ok(filter_text) = share.filter.to_notation(Protocol::Mqtt) else { return };
            let name = [b"$share/", &share.name[..], b"/", &filter_text].concat();
            let Some(group) = shares.groups.catalog().group(&share.vhost, &name).map(|row| row.id) else { return };
            let released = Command::ReleaseShared { group, node: shares.broker.node() };
            match shares.groups.commit(released).await {
                Ok(_) => shares.drop_unheld(group).await,
                Err(refusal) => tracing::warn!(%refusal, "a shared group that this node does not hold stays"),
            }
        });
    }

    /// Drops a shared group that no node holds. Members that came by its name may be left: the last of them takes it away.
    async fn drop_unheld(&self, group: GroupId) {
        let row = {
            let catalog = self.groups.catalog();
            catalog.group_by_id(group).filter(|_| !catalog.is_held(group)).cloned()
        };
        let Some(row) = row else { return };
        let inspected = match self.broker.partition(row.partition) {
            Some(partition) => partition.inspect(Some(vec![group])).await,
            None => Vec::new(),
        };
        if inspected.iter().all(|(_, inspected)| inspected.members.is_empty())
            && let Err(refusal) = self.groups.commit(Command::DropShared { group }).await
        {
            tracing::warn!(%refusal, "a shared group that nobody holds stays");
        }
    }

    /// The last member left a group: it goes if it is an auto-delete one, or a shared one that nobody holds.
    pub(crate) async fn unused(&self, group: GroupId) {
        let Some(row) = self.groups.catalog().group_by_id(group).cloned() else { return };
        match &row.kind {
            GroupKind::Declared if row.auto_delete => self.remove(group).await,
            GroupKind::Shared { .. } if !self.restored.lock().contains(&group) => self.drop_unheld(group).await,
            GroupKind::Declared | GroupKind::Shared { .. } | GroupKind::Postponed { .. } => {}
        }
    }

    /// A group was not used for as long as its settings allow: it goes.
    pub(crate) async fn expired(&self, group: GroupId) {
        let _holders = self.holders.lock().await;
        Actor::node("unused for its x-expires").does(self.remove(group)).await;
    }

    /// Adds a subscription and puts it where it belongs now. The connection learns its place by `Item::Moved`.
    pub(crate) fn join(&self, share: Share, sharer: Sharer) {
        let Share { vhost, name, filter } = share;
        let name = (vhost, name);
        let mut live = self.live.lock();
        let catalog = self.groups.catalog();
        let wanted = self.wanted(&catalog, &name, &filter, &sharer);
        let seat = self.seat(&name, &filter, &sharer, wanted);
        live.entry(name).or_default().push(Seated { sharer, filter, seat });
    }

    /// A node that leads groups begins anew: the members that it had are gone, and subscriptions of shares take their place
    /// again.
    pub(crate) fn attach_again(&self, node: u64) {
        let mut live = self.live.lock();
        let catalog = self.groups.catalog();
        for (name, seated) in live.iter_mut() {
            for Seated { sharer, filter, seat } in seated {
                let wanted = self.wanted(&catalog, name, filter, sharer);
                let is_there = |row: &&Arc<GroupRow>| row.leader == node && *seat == Seat::Member(row.id);
                if wanted.as_ref().is_some_and(is_there) {
                    *seat = self.seat(name, filter, sharer, wanted);
                }
            }
        }
    }

    /// Removes a subscription; its interest goes, its membership is left to its connection.
    pub(crate) fn leave(&self, share: &Share, mailbox: &Mailbox, subscription: SubscriptionId) {
        let name = (share.vhost.clone(), share.name.clone());
        let mut live = self.live.lock();
        let Some(seated) = live.get_mut(&name) else { return };
        let is_it = |seated: &Seated| {
            seated.sharer.subscription == subscription && seated.sharer.mailbox.connection() == mailbox.connection()
        };
        if let Some(position) = seated.iter().position(is_it) {
            self.leave_direct(&name, &seated.swap_remove(position));
        }
        if seated.is_empty() {
            live.remove(&name);
        }
    }

    /// The subscriptions of this node that share by this name and are in no group that keeps messages: the group that the
    /// catalog has for them, if it has one, their filter, and how listings show them.
    pub(crate) fn direct_members(&self, vhost: &Bytes, name: &Bytes) -> Vec<(Option<GroupId>, Filter, MemberListing)> {
        let live = self.live.lock();
        let seated = live.get(&(vhost.clone(), name.clone())).into_iter().flatten();
        let direct = seated.filter_map(|Seated { sharer, filter, seat }| {
            let group = match seat {
                Seat::DirectName => None,
                Seat::DirectGroup(group) => Some(*group),
                Seat::Member(_) => return None,
            };
            Some((group, filter.clone(), sharer.listing(self.broker.node())))
        });
        direct.collect()
    }

    /// Makes the shared group, unless a declared one is in its place.
    async fn open(&self, share: &Share, logged: bool) -> Result<(), Refusal> {
        let filter_text = share.filter.to_notation(Protocol::Mqtt).map_err(|error| {
            Refusal::new(RefusalKind::NotAllowed, format!("the filter has no MQTT notation: {error}"))
        })?;
        let Share { vhost, name, filter } = share.clone();
        let command = Command::OpenShared { vhost, share: name, filter, filter_text, logged, node: self.broker.node() };
        self.groups.commit(command).await.map(|_| ())
    }

    /// Makes the shared group again, if it is still held: the declared group that was in its place is gone.
    async fn reopen(self: Arc<Self>, share: Share, logged: bool) {
        let holders = self.holders.lock().await;
        if holders.contains_key(&share)
            && let Err(refusal) = self.open(&share, logged).await
        {
            tracing::warn!(%refusal, share = %show(&share.name), "a shared group could not be opened again");
        }
    }

    async fn remove(&self, group: GroupId) {
        if let Err(refusal) = self.groups.remove(group, true, false).await {
            tracing::debug!(%refusal, ?group, "an unused group stays");
        }
    }

    /// The catalog's answer for a subscription; `None`: a direct queue by name.
    fn wanted<'a>(
        &self,
        catalog: &'a Catalog,
        (vhost, name): &ShareName,
        filter: &Filter,
        sharer: &Sharer,
    ) -> Option<&'a Arc<GroupRow>> {
        let joins_declared = self.settings.joins_declared(sharer.mailbox.info().protocol);
        catalog.resolve(vhost, name, filter, joins_declared)
    }

    /// Puts a subscription where the catalog wants it and tells its connection.
    fn seat(&self, name: &ShareName, filter: &Filter, sharer: &Sharer, wanted: Option<&Arc<GroupRow>>) -> Seat {
        let subscription = sharer.subscription;
        if let Some(row) = wanted.filter(|row| row.class != StorageClass::Direct) {
            let attachment = sharer.mailbox.allocate_attachment();
            // Told first, so that the answer and the deliveries find the membership.
            sharer.mailbox.push(Item::Moved { subscription, attachment: Some((attachment, row.partition, row.id)) });
            self.attach(filter, sharer, row, attachment);
            return Seat::Member(row.id);
        }
        let (seat, queue) = match wanted {
            Some(row) => (Seat::DirectGroup(row.id), QueueKey::Group(row.id)),
            None => (Seat::DirectName, QueueKey::Name(name.1.clone())),
        };
        let mailbox = Arc::clone(&sharer.mailbox);
        let key = InterestKey::Connection(mailbox.connection(), subscription);
        let (filter_of, no_local) = (filter.clone(), sharer.no_local);
        let subscriber = Subscriber::Queue { mailbox, subscription, queue, filter: filter_of, no_local };
        if !self.broker.interest.insert(&name.0, filter, Interest { key, subscriber }, false) {
            tracing::warn!("the interest table is full; a queue subscription gets nothing");
        }
        sharer.mailbox.push(Item::Moved { subscription, attachment: None });
        seat
    }

    fn attach(&self, filter: &Filter, sharer: &Sharer, row: &GroupRow, attachment: u32) {
        let receiver = Receiver { node: self.broker.node(), connection: sharer.mailbox.connection(), attachment };
        let member = MemberSettings {
            // All messages of a shared group match its filter; a declared group may have other bindings.
            filter: matches!(row.kind, GroupKind::Declared).then(|| filter.clone()),
            ..member_settings(receiver, sharer.settlement, OnLoss::Detach(sharer.on_loss))
        };
        let command = braid_machine::Command::Attach { group: row.id, member: Box::new(member) };
        if let Some(partition) = self.broker.partition(row.partition) {
            let answer = Answer::Attach { attachment, label: sharer.label.clone() };
            partition.submit(Submission::of(&sharer.mailbox, command, answer));
        }
    }

    /// Takes a subscription out of its direct queue. One that is a member of a group is left to its connection, which ends
    /// the membership when it reads `Item::Moved`; what was handed out is settled there.
    fn leave_direct(&self, (vhost, _): &ShareName, seated: &Seated) {
        if !matches!(seated.seat, Seat::Member(_)) {
            let key = InterestKey::Connection(seated.sharer.mailbox.connection(), seated.sharer.subscription);
            self.broker.interest.remove(vhost, &seated.filter, &key);
        }
    }
}

/// Needed in an `Arc`, because a group may have to be opened again beside the commit.
impl Mover for Shares {
    fn shares_changed(self: Arc<Self>, names: Option<&[ShareName]>) {
        let mut live = self.live.lock();
        let catalog = self.groups.catalog();
        let names = names.map_or_else(|| live.keys().cloned().collect(), <[ShareName]>::to_vec);
        for name in &names {
            for seated in live.get_mut(name).into_iter().flatten() {
                let wanted = self.wanted(&catalog, name, &seated.filter, &seated.sharer);
                if wanted.is_none() && seated.sharer.mailbox.info().protocol == Protocol::Mqtt {
                    // Its declared group is gone: rule 2 of the lookup wants a shared group again.
                    let (vhost, name) = name.clone();
                    let share = Share { vhost, name, filter: seated.filter.clone() };
                    let logged = seated.sharer.settlement != Settlement::HandOff;
                    tokio::spawn(Arc::clone(&self).reopen(share, logged));
                }
                if !seated.seat.is_at(wanted) {
                    self.leave_direct(name, seated);
                    seated.seat = self.seat(name, &seated.filter, &seated.sharer, wanted);
                }
            }
        }
    }

    fn node_lost(self: Arc<Self>) {
        self.restore();
    }
}

impl Sharer {
    fn listing(&self, node: u64) -> MemberListing {
        let info = self.mailbox.info();
        MemberListing {
            protocol: info.protocol.name().into(),
            node,
            connection: info.id.0,
            peer: info.peer.clone(),
            label: show(&self.label).into_owned(),
            credit_messages: None,
            unacked: 0,
            held_ms: 0,
            priority: 0,
            filter: None,
            skipped: (!self.mailbox.has_room()).then_some("it does not read".into()),
        }
    }
}

impl Seat {
    fn is_at(self, wanted: Option<&Arc<GroupRow>>) -> bool {
        match (self, wanted) {
            (Self::DirectName, None) => true,
            (Self::DirectGroup(group), Some(row)) => row.class == StorageClass::Direct && row.id == group,
            (Self::Member(group), Some(row)) => row.class != StorageClass::Direct && row.id == group,
            (Self::DirectName, Some(_)) | (Self::DirectGroup(_) | Self::Member(_), None) => false,
        }
    }
}

/// What becomes of deliveries of a membership that its subscription left by a move: the client settles them.
pub(crate) const UNACKED_ON_MOVE: UnackedOnEnd = UnackedOnEnd::Keep;
