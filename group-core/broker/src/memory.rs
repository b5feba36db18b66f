//! How many bytes of message bodies groups hold in memory, whether the disk is full, and whether publishers have to wait
//! because of one of them.
//!
//! Invariant: once the limit is reached publishers stay blocked until the sum is under 80 % of it (hysteresis), so
//! that they do not flap at the edge. Acks, cancels and deletes are never blocked: they are what frees memory.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use braid_types::{GroupId, PartitionKind};
use hashbrown::HashSet;
use parking_lot::RwLock;
use tokio::sync::watch;

use crate::limits::LARGE_GROUP_OF_MEMORY;

const CROWDED: &str = "limits.memory_bytes_max";

const DISK_FULL: &str = "the disk is full";

/// What a node has too little of for messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Shortage {
    pub(crate) is_crowded: bool,
    pub(crate) is_disk_full: bool,
}

impl Shortage {
    pub(crate) fn is_any(self) -> bool {
        self.is_crowded || self.is_disk_full
    }

    /// Why a message for a partition of this kind has to wait, if it has.
    pub(crate) fn concerns(self, kind: Option<PartitionKind>) -> Option<&'static str> {
        if kind == Some(PartitionKind::Memory) {
            self.is_crowded.then_some(CROWDED)
        } else {
            self.is_disk_full.then_some(DISK_FULL)
        }
    }
}

/// The sum of held bodies, with its limit.
#[derive(Debug)]
pub struct MemoryGauge {
    held_bytes: AtomicUsize,
    limit_bytes: usize,
    is_crowded: AtomicBool,
    is_disk_full: AtomicBool,
    /// The groups that have a good part of it, while it is full and that is known.
    large_groups: RwLock<Option<HashSet<GroupId>>>,
    changed: watch::Sender<bool>,
}

impl MemoryGauge {
    /// A gauge that blocks at `limit_bytes`.
    #[must_use]
    pub fn new(limit_bytes: usize) -> Self {
        Self {
            held_bytes: AtomicUsize::new(0),
            limit_bytes,
            is_crowded: AtomicBool::new(false),
            is_disk_full: AtomicBool::new(false),
            large_groups: RwLock::default(),
            changed: watch::Sender::new(false),
        }
    }

    /// Bytes held.
    #[must_use]
    pub fn held_bytes(&self) -> usize {
        self.held_bytes.load(Ordering::Relaxed)
    }

    /// What there is too little of.
    pub(crate) fn shortage(&self) -> Shortage {
        Shortage { is_crowded: self.is_crowded(), is_disk_full: self.is_disk_full() }
    }

    /// Publishers have to wait.
    #[must_use]
    pub fn is_blocked(&self) -> bool {
        self.is_crowded.load(Ordering::Relaxed) || self.is_disk_full.load(Ordering::Relaxed)
    }

    /// Why publishers have to wait, in the words of the configuration; the first reason.
    #[must_use]
    pub fn reason(&self) -> &'static str {
        if self.is_disk_full.load(Ordering::Relaxed) { DISK_FULL } else { CROWDED }
    }

    /// Why a message for these groups, in a partition of this kind, has to wait, if it has. Up to a quarter beyond the limit two
    /// kinds may go on, because what they publish may be what makes room: who `works_off` others (its client has messages to
    /// acknowledge), and who publishes to groups that have little.
    #[must_use]
    pub fn holds_back(&self, kind: Option<PartitionKind>, groups: &[GroupId], works_off: bool) -> Option<&'static str> {
        if kind == Some(PartitionKind::Memory) {
            let may_go_on = || {
                let large = self.large_groups.read();
                let has_little = large.as_ref().is_some_and(|large| !groups.iter().any(|group| large.contains(group)));
                (works_off || has_little) && !self.is_beyond()
            };
            (self.is_crowded.load(Ordering::Relaxed) && !may_go_on()).then_some(CROWDED)
        } else {
            self.is_disk_full.load(Ordering::Relaxed).then_some(DISK_FULL)
        }
    }

    /// Has those look again who wait for something that the node has little of.
    pub fn wake_waiting(&self) {
        self.changed.send_modify(|_| {});
    }

    /// A quarter more than the limit is held: nobody may add to it.
    #[must_use]
    pub fn is_beyond(&self) -> bool {
        self.held_bytes() >= self.beyond_bytes()
    }

    /// Bytes of bodies at which publishers begin to wait.
    #[must_use]
    pub fn limit_bytes(&self) -> usize {
        self.limit_bytes
    }

    fn beyond_bytes(&self) -> usize {
        self.limit_bytes.saturating_add(self.limit_bytes / 4)
    }

    /// Bytes from which on a group counts as one that fills the memory.
    #[must_use]
    pub fn large_group_bytes(&self) -> u64 {
        (self.limit_bytes / LARGE_GROUP_OF_MEMORY) as u64
    }

    /// These groups fill the memory; `None`: it is not full.
    pub fn set_large_groups(&self, groups: Option<HashSet<GroupId>>) {
        let mut known = self.large_groups.write();
        if *known != groups {
            *known = groups;
            drop(known);
            self.wake_waiting();
        }
    }

    /// Groups hold as much in memory as they may.
    #[must_use]
    pub fn is_crowded(&self) -> bool {
        self.is_crowded.load(Ordering::Relaxed)
    }

    /// The disk has no room for messages.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        self.is_disk_full.load(Ordering::Relaxed)
    }

    /// The disk has no room for messages, or has some again.
    pub fn set_disk_full(&self, is_full: bool) {
        if self.is_disk_full.swap(is_full, Ordering::Relaxed) != is_full {
            tracing::warn!(is_full, "the disk's room for messages");
            self.changed.send_modify(|blocked| *blocked = self.is_blocked());
        }
    }

    /// Tells when publishers have to wait, and when they may go on.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<bool> {
        self.changed.subscribe()
    }

    /// Counts `added` and `removed` bytes.
    pub fn update(&self, added: usize, removed: usize) {
        let before = self.held_bytes.fetch_add(added, Ordering::Relaxed).saturating_add(added);
        let last = self.held_bytes.fetch_sub(removed, Ordering::Relaxed);
        if last >= self.beyond_bytes() && last.saturating_sub(removed) < self.beyond_bytes() {
            // Some may go on again.
            self.wake_waiting();
        }
        let held = before.saturating_sub(removed);
        let was_crowded = self.is_crowded.load(Ordering::Relaxed);
        let is_crowded = if was_crowded { held > self.limit_bytes / 5 * 4 } else { held >= self.limit_bytes };
        if is_crowded != was_crowded && self.is_crowded.swap(is_crowded, Ordering::Relaxed) != is_crowded {
            tracing::warn!(held_bytes = held, limit_bytes = self.limit_bytes, is_crowded, "limits.memory_bytes_max");
            // Read inside: of two partitions that change it at once, the later look wins.
            self.changed.send_modify(|blocked| *blocked = self.is_blocked());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn publishers_wait_at_the_limit_and_go_on_under_four_fifths_of_it() {
        let gauge = MemoryGauge::new(1000);
        gauge.update(999, 0);
        assert!(!gauge.is_blocked());
        gauge.update(1, 0);
        assert!(gauge.is_blocked());
        gauge.update(0, 150);
        assert!(gauge.is_blocked(), "850 is still over 800");
        gauge.update(0, 100);
        assert!(!gauge.is_blocked());
        assert_eq!(gauge.held_bytes(), 750);
        gauge.update(500, 0);
        let mut changes = gauge.watch();
        assert!(gauge.is_beyond());
        gauge.update(0, 1);
        assert!(!gauge.is_beyond() && changes.has_changed().unwrap(), "who may go on hears of it at once");
        changes.mark_unchanged();
        gauge.update(0, 1);
        assert!(!changes.has_changed().unwrap());
    }
}
