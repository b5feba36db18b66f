//! The bindings of one exchange, and where a publish goes by them.
//!
//! | kind | a binding matches when |
//! |---|---|
//! | direct | its key is the routing key, byte for byte |
//! | fanout | always |
//! | topic | its key, as a filter in AMQP's notation, matches the address |
//! | headers | its arguments match the headers (see [`headers`]) |
//! | x-consistent-hash | the routing key falls to it (see [`ring`]); its key is a weight |
//!
//! Two bindings are the same when target, key and arguments are; the order of the arguments does not matter (as in
//! RabbitMQ). A target gets a publish once, however many of its bindings match. Targets come in a fixed order that depends
//! on the sequence of changes alone.
//!
//! Invariants: the router holds exactly what the bindings say; a target is known as long as a binding names it.

mod bind_error;
mod binding;
mod headers;
mod ring;
mod router;

use alloc::collections::BTreeSet;

use braid_types::{Address, ExchangeKind, Filter, Headers, Protocol};
use bytes::Bytes;

use crate::{limits::EXCHANGE_BINDINGS_MAX, slots::Slots};
use binding::{Binding, BindingKey, Target};
use headers::HeaderMatch;
use ring::Ring;
use router::{Matches, Router};

pub use bind_error::BindError;
pub use binding::BindingView;

/// One exchange's bindings to targets of type `T` (the key of a group, or of an exchange).
#[derive(Clone, Debug)]
pub struct Exchange<T> {
    kind: ExchangeKind,
    targets: Slots<Target<T>>,
    bindings: Slots<Binding>,
    router: Router,
}

impl<T: Ord + core::hash::Hash> Exchange<T> {
    /// An exchange without bindings.
    #[must_use]
    pub fn new(kind: ExchangeKind) -> Self {
        Self { kind, targets: Slots::default(), bindings: Slots::default(), router: Router::new(kind) }
    }

    /// The same, where a hash goes by this header instead of the key.
    #[must_use]
    pub fn by_header(self, header: Option<Bytes>) -> Self {
        let router =
            if let Router::Ring(_) = self.router { Router::Ring(Ring::by_header(header)) } else { self.router };
        Self { router, ..self }
    }

    /// How it routes.
    #[must_use]
    pub fn kind(&self) -> ExchangeKind {
        self.kind
    }

    /// Binds `target`. `false` when the very same binding is there already.
    ///
    /// # Errors
    /// See [`BindError`]; nothing has changed.
    pub fn bind(&mut self, target: T, key: Bytes, arguments: Headers) -> Result<bool, BindError> {
        let is = |kind: ExchangeKind| self.kind == kind;
        let filter = is(ExchangeKind::Topic).then(|| Filter::from_notation(Protocol::Amqp, &key)).transpose()?;
        let header_match = is(ExchangeKind::Headers).then(|| HeaderMatch::new(&arguments)).transpose()?;
        let weight = is(ExchangeKind::ConsistentHash).then(|| ring::weight(&key)).transpose()?;
        let known = self.targets.find(&&target);
        let mut binding = Binding::new(known.unwrap_or(u32::MAX), key, arguments);
        if known.is_some() && self.bindings.find(&binding.identity()).is_some() {
            return Ok(false);
        }
        if self.bindings.len() >= EXCHANGE_BINDINGS_MAX {
            return Err(BindError::TooMany);
        }
        let target = match known {
            Some(known) => known,
            None => self.targets.insert(Target::new(target)).ok_or(BindError::TooMany)?,
        };
        binding.target = target;
        let key = binding.key.clone();
        let number = self.bindings.insert(binding).ok_or(BindError::TooMany)?;
        if let Some(target) = self.targets.get_mut(target) {
            target.bindings += 1;
        }
        let is_routed = match &mut self.router {
            Router::Direct(table) => {
                table.entry(key).or_default().push(target);
                true
            }
            Router::Fanout => true,
            Router::Topic(trie) => filter.is_some_and(|filter| trie.insert(&filter, target)),
            Router::Headers(table) => {
                header_match.is_some_and(|condition| table.insert(number, (condition, target)).is_none())
            }
            Router::Ring(ring) => {
                let name = |number| self.targets.get(number).map(|target| &target.name);
                ring.add(target, weight.unwrap_or_default(), |other| name(other) < name(target));
                true
            }
        };
        if !is_routed {
            self.bindings.remove(number);
            self.release(target);
            return Err(BindError::TooMany);
        }
        Ok(true)
    }

    /// Undoes a binding; says whether there was one.
    pub fn unbind(&mut self, target: &T, key: &[u8], arguments: &Headers) -> bool {
        let Some(target) = self.targets.find(&target) else { return false };
        let arguments = binding::arguments_identity(arguments);
        let Some(number) = self.bindings.find(&BindingKey { target, key, arguments: &arguments }) else { return false };
        self.bindings.remove(number);
        match &mut self.router {
            Router::Direct(table) => router::remove_direct(table, key, target),
            Router::Fanout => {}
            Router::Topic(trie) => {
                if let Ok(filter) = Filter::from_notation(Protocol::Amqp, key) {
                    trie.remove(&filter, &target);
                }
            }
            Router::Headers(table) => {
                table.remove(&number);
            }
            Router::Ring(ring) => ring.remove(target, ring::weight(key).unwrap_or_default()),
        }
        self.release(target);
        true
    }

    /// Binds `target` to a topic exchange by a filter of any dialect, beside the bindings that clients make: it is not
    /// listed, and each call counts. `false`: the exchange is of another kind, or full.
    pub fn bind_filter(&mut self, target: T, filter: &Filter) -> bool {
        let Router::Topic(trie) = &mut self.router else { return false };
        let known = self.targets.find(&&target);
        let Some(number) = known.or_else(|| self.targets.insert(Target::new(target))) else { return false };
        let is_bound = trie.insert(filter, number);
        if let Some(target) = self.targets.get_mut(number) {
            target.bindings += 1;
        }
        if !is_bound {
            self.release(number);
        }
        is_bound
    }

    /// Undoes one [`Exchange::bind_filter`]; says whether there was one.
    pub fn unbind_filter(&mut self, target: &T, filter: &Filter) -> bool {
        let Router::Topic(trie) = &mut self.router else { return false };
        let Some(number) = self.targets.find(&target) else { return false };
        let existed = trie.remove(filter, &number);
        if existed {
            self.release(number);
        }
        existed
    }

    /// Calls `found` with each target that a publish goes to, once. `key` is the routing key in AMQP's notation, `address`
    /// what it says (`None`: nothing that a pattern could match, such as too many levels), `origin` the protocol it was
    /// published by, where that is known (see [`Filter::matches_from`]); `headers` is asked only by headers exchanges that
    /// have bindings.
    pub fn route<'a>(
        &'a self,
        key: &[u8],
        address: Option<&Address>,
        origin: Option<Protocol>,
        headers: &mut dyn FnMut() -> Headers,
        mut found: impl FnMut(&'a T),
    ) {
        let mut matches = Matches::new();
        match &self.router {
            Router::Fanout => {
                for target in self.targets.iter() {
                    found(&target.name);
                }
                return;
            }
            Router::Direct(table) => matches.extend(table.get(key).into_iter().flatten().copied()),
            // AMQP's empty key has no word, not one empty one: `*` does not match it.
            Router::Topic(trie) if key.is_empty() && origin == Some(Protocol::Amqp) => {
                let needs_none =
                    |key: &[u8]| key.is_empty() || key.split(|byte| *byte == b'.').all(|word| word == b"#");
                let bound: BTreeSet<u32> = self.bindings.iter().map(|one| one.target).collect();
                // Shares have filters in the place of keys, and see one empty level.
                address
                    .into_iter()
                    .for_each(|address| trie.for_each_match(address, &mut |target: &u32| matches.push(*target)));
                matches.retain(|target| !bound.contains(target));
                matches.extend(self.bindings.iter().filter(|one| needs_none(&one.key)).map(|one| one.target));
            }
            Router::Topic(trie) => {
                let mut push = |target: &u32| matches.push(*target);
                match (address, origin) {
                    (Some(address), Some(origin)) => trie.for_each_match_from(address, origin, &mut push),
                    (Some(address), None) => trie.for_each_match(address, &mut push),
                    (None, _) => {}
                }
            }
            Router::Headers(table) if table.is_empty() => {}
            Router::Headers(table) => router::match_headers(table, &headers(), &mut matches),
            Router::Ring(ring) => matches.extend(ring.pick(key, headers)),
        }
        if matches.len() > 1 {
            matches.sort_unstable();
            matches.dedup();
        }
        for target in matches.iter().filter_map(|target| self.targets.get(*target)) {
            found(&target.name);
        }
    }

    /// All bindings, in a fixed order.
    pub fn bindings(&self) -> impl Iterator<Item = BindingView<'_, T>> {
        self.bindings.iter().filter_map(|binding| {
            let target = &self.targets.get(binding.target)?.name;
            Some(BindingView { target, key: &binding.key, arguments: &binding.arguments })
        })
    }

    /// How many bindings clients have made.
    #[must_use]
    pub fn len(&self) -> usize {
        self.bindings.len()
    }

    /// Clients have made no binding.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// One binding less names `target`.
    fn release(&mut self, target: u32) {
        if let Some(known) = self.targets.get_mut(target) {
            known.bindings = known.bindings.saturating_sub(1);
            if known.bindings == 0 {
                self.targets.remove(target);
            }
        }
    }
}
