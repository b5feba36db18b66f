//! What clients here want to hear of, as the other nodes are told it: each filter once, however many want it.
//!
//! Invariant: a node that was greeted knows the same as [`Announced`], but for what is on its way there, in order.

use std::sync::Arc;

use braid_peer::Outlet;
use braid_types::{Filter, Protocol};
use bytes::Bytes;
use hashbrown::HashMap;
use parking_lot::Mutex;

use super::guests::ClientName;
use super::up::{put_greeted, put_interest, put_will};
use crate::Wanted;

/// Filters of two protocols can be equal and reach reserved addresses differently.
type Entry = (Bytes, Filter, Protocol, Wanted);

/// What is wanted, by how many; and who is told.
#[derive(Debug, Default)]
pub(crate) struct Announced {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    wanted: HashMap<Entry, usize>,
    /// Wills of clients here of which nothing is written down.
    wills: HashMap<ClientName, Bytes>,
    outlets: Vec<Arc<Outlet>>,
}

impl Announced {
    /// One more client wants this.
    pub(crate) fn add(&self, vhost: &Bytes, filter: &Filter, wanted: &Wanted) {
        let mut state = self.state.lock();
        let State { wanted: known, outlets, .. } = &mut *state;
        let count = known.entry((vhost.clone(), filter.clone(), filter.dialect(), wanted.clone())).or_insert(0);
        *count += 1;
        if *count == 1 {
            outlets.iter().for_each(|outlet| outlet.write(|out| put_interest(out, vhost, filter, wanted, true)));
        }
    }

    /// One client less wants this.
    pub(crate) fn remove(&self, vhost: &Bytes, filter: &Filter, wanted: Wanted) {
        let mut state = self.state.lock();
        let key = (vhost.clone(), filter.clone(), filter.dialect(), wanted);
        let Some(count) = state.wanted.get_mut(&key) else { return };
        *count -= 1;
        if *count == 0 {
            state.wanted.remove(&key);
            let (vhost, filter, _, wanted) = &key;
            let tell = |outlet: &Arc<Outlet>| outlet.write(|out| put_interest(out, vhost, filter, wanted, false));
            state.outlets.iter().for_each(tell);
        }
    }

    /// Some of the filters that are wanted, each with its vhost.
    pub(crate) fn filters(&self, count_max: usize) -> Vec<(Bytes, Filter)> {
        self.state
            .lock()
            .wanted
            .keys()
            .take(count_max)
            .map(|(vhost, filter, ..)| (vhost.clone(), filter.clone()))
            .collect()
    }

    /// Others are to publish a client's will when this node dies; an empty one: not any more.
    pub(crate) fn entrust(&self, client: ClientName, will: Bytes) {
        let mut state = self.state.lock();
        let State { wills, outlets, .. } = &mut *state;
        if will.is_empty() && wills.remove(&client).is_none() {
            return;
        }
        outlets.iter().for_each(|outlet| outlet.write(|out| put_will(out, &client, &will)));
        if !will.is_empty() {
            wills.insert(client, will);
        }
    }

    /// A run of another node begins: it is told everything, and all that changes.
    pub(crate) fn greet(&self, outlet: &Arc<Outlet>) {
        let mut state = self.state.lock();
        if !state.outlets.iter().any(|known| Arc::ptr_eq(known, outlet)) {
            state.outlets.push(Arc::clone(outlet));
        }
        for (vhost, filter, _, wanted) in state.wanted.keys() {
            outlet.write(|out| put_interest(out, vhost, filter, wanted, true));
        }
        state.wills.iter().for_each(|(client, will)| outlet.write(|out| put_will(out, client, will)));
        outlet.write(put_greeted);
    }

    /// A node is gone: it is told nothing more.
    pub(crate) fn leave(&self, outlet: &Arc<Outlet>) {
        self.state.lock().outlets.retain(|known| !Arc::ptr_eq(known, outlet));
    }
}
