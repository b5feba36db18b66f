//! Counts the messages that pass a group, for rates. No snapshot has the counts, and no command depends on them.

use braid_types::{Timestamp, Traffic};

/// Counts in all, and those of the last whole stretch of time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Meter {
    total: Traffic,
    /// The number of the stretch in which something was counted last.
    stretch: u64,
    /// `total` when that stretch began.
    at_start: Traffic,
    /// What passed in the stretch before that one.
    before: Traffic,
}

impl Meter {
    /// The counts, to add what happens at `now`.
    pub(crate) fn at(&mut self, now: Timestamp) -> &mut Traffic {
        let stretch = now.0 / Traffic::STRETCH_MS;
        if stretch > self.stretch {
            (self.before, self.at_start, self.stretch) = (self.lately(now), self.total, stretch);
        }
        &mut self.total
    }

    /// A message is handed out.
    pub(crate) fn count_delivery(&mut self, now: Timestamp, redelivered: bool) {
        let total = self.at(now);
        total.delivered += 1;
        total.redelivered += u64::from(redelivered);
    }

    pub(crate) fn total(&self) -> Traffic {
        self.total
    }

    /// What passed in the last whole stretch before `now`.
    pub(crate) fn lately(&self, now: Timestamp) -> Traffic {
        match (now.0 / Traffic::STRETCH_MS).saturating_sub(self.stretch) {
            0 => self.before,
            1 => self.total.since(self.at_start),
            _ => Traffic::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_that_of_the_last_whole_stretch_and_ends_with_the_traffic() {
        let mut meter = Meter::default();
        meter.at(Timestamp(51_000)).published += 7;
        meter.at(Timestamp(56_000)).published += 2;
        let lately = [57_000, 60_000, 65_000].map(|now| meter.lately(Timestamp(now)).published);
        assert_eq!(lately, [7, 2, 0]);
        meter.at(Timestamp(70_000)).published += 1;
        assert_eq!((meter.lately(Timestamp(70_000)).published, meter.total().published), (0, 10));
    }
}
