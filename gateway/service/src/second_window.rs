//! The second window, of quorum queues: a member that settles quickly is handed another window by its group, which is held
//! here and goes to the client as it settles the first. So the client does not wait until its settles are on disk.
//!
//! ```text
//!            settles 4 windows quickly
//!   Closed ------------------------------> Open    deliveries beyond the window are held
//!      ^                                     |     slow, put something back, ends, asks for another window:
//!      |      the group has stopped          v     what is held goes back, the group is to stop
//!      +--------------------------------- Closing  what is on its way follows it
//! ```
//!
//! Invariants: no client has more than its window; what goes back is flagged as all that goes back is, and in front, so that
//! first deliveries keep their order (promise P6); what is settled and not on disk is at most the two windows.

use std::collections::VecDeque;

use braid_broker::GroupDelivery;
use braid_types::{DeliveryId, Timestamp};

use crate::limits::QUICK_WINDOWS;
use crate::settings::SecondWindowSettings;

/// What the second window does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Closed,
    Open,
    Closing {
        /// Something has gone back: what comes goes back too, or it would come before.
        gives_back: bool,
    },
}

/// Why a second window ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The client is not as quick any more, or goes.
    Slow,
    /// The client puts something back, which is to come again before what it was not sent.
    PutBack,
}

/// What becomes of a delivery that has come.
#[derive(Debug)]
pub(crate) enum Admitted {
    /// The client gets it now.
    Now(GroupDelivery),
    /// The client has a full window: it gets it as it settles.
    Later,
    /// It goes back to the group.
    Never(DeliveryId),
}

/// The window of one member, and the second one that it may have.
#[derive(Debug, Default)]
pub(crate) struct SecondWindow {
    /// The member's window, in messages; 0: it has none.
    window: u32,
    /// `None`: it never gets a second one.
    settings: Option<SecondWindowSettings>,
    phase: Phase,
    /// What its group hands out beyond the window.
    extra: u32,
    /// Settles, all told; wraps.
    settled: u32,
    /// `settled`, when the present measurement of the client's pace began, and that time.
    measured_from: (u32, Timestamp),
    /// `settled` at the last look, and that time; `None`: it was opened since.
    looked_at: Option<(u32, Timestamp)>,
    held: VecDeque<GroupDelivery>,
}

impl SecondWindow {
    pub(crate) fn new(window: u32, settings: SecondWindowSettings) -> Self {
        let settings = Some(settings).filter(|settings| settings.messages_max > 0);
        Self { window, settings, ..Self::default() }
    }

    /// The member's window, in messages.
    pub(crate) fn window(&self) -> u32 {
        self.window
    }

    pub(crate) fn is_open(&self) -> bool {
        self.phase == Phase::Open
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.phase == Phase::Closed
    }

    /// Takes a delivery for a client that has `unacked`.
    pub(crate) fn admit(&mut self, delivery: GroupDelivery, unacked: u32) -> Admitted {
        let is_full = unacked >= self.window;
        match &mut self.phase {
            Phase::Closed => Admitted::Now(delivery),
            Phase::Open if is_full => {
                self.held.push_back(delivery);
                Admitted::Later
            }
            Phase::Open => Admitted::Now(delivery),
            Phase::Closing { gives_back } => {
                *gives_back |= is_full;
                if *gives_back { Admitted::Never(delivery.delivery) } else { Admitted::Now(delivery) }
            }
        }
    }

    /// The next delivery for a client that has `unacked`.
    pub(crate) fn next(&mut self, unacked: u32) -> Option<GroupDelivery> {
        if self.is_open() && unacked >= self.window { None } else { self.held.pop_front() }
    }

    /// Counts a settle. Whether the client has just proved to be quick enough to be handed a second window.
    pub(crate) fn settled(&mut self, now: Timestamp) -> bool {
        self.settled = self.settled.wrapping_add(1);
        let Some(settings) = self.settings.filter(|settings| self.window >= settings.prefetch_min.max(1)) else {
            return false;
        };
        if self.settled.wrapping_sub(self.measured_from.0) / self.window < QUICK_WINDOWS {
            return false;
        }
        let took_ms = now.since_ms(self.measured_from.1);
        self.measured_from = (self.settled, now);
        self.phase == Phase::Closed && took_ms <= settings.quick_ms
    }

    /// Opens it. Returns what the group is to hand out from now on, in messages.
    pub(crate) fn open(&mut self) -> u32 {
        self.phase = Phase::Open;
        self.extra = self.window.min(self.settings.map_or(0, |settings| settings.messages_max));
        self.looked_at = None;
        self.window.saturating_add(self.extra)
    }

    /// Closes it. Returns what goes back.
    pub(crate) fn close(&mut self, reason: Reason) -> Vec<DeliveryId> {
        self.phase = Phase::Closing { gives_back: reason == Reason::PutBack || !self.held.is_empty() };
        self.take_held().collect()
    }

    /// Nothing of it is on its way any more.
    pub(crate) fn closed(&mut self) {
        self.phase = Phase::Closed;
    }

    /// The client asks for another window.
    pub(crate) fn set_window(&mut self, messages: u32) {
        self.window = messages;
    }

    /// Whether the client was too slow since the last look: what is held would wait for too long. It has as much time as it
    /// has to be quick.
    pub(crate) fn is_slow(&mut self, now: Timestamp) -> bool {
        let quick_ms = self.settings.map_or(0, |settings| settings.quick_ms);
        if self.looked_at.is_some_and(|(_, at)| now.since_ms(at) < quick_ms) {
            return false;
        }
        let since = self.looked_at.replace((self.settled, now));
        since.is_some_and(|(since, _)| self.settled.wrapping_sub(since) < self.extra)
    }

    /// What the client was not sent.
    pub(crate) fn take_held(&mut self) -> impl Iterator<Item = DeliveryId> {
        self.held.drain(..).map(|held| held.delivery)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use braid_types::{Message, PartitionId, PartitionKind, Protocol};

    use super::*;

    const WINDOW: u32 = 256;
    const SETTINGS: SecondWindowSettings =
        SecondWindowSettings { messages_max: 4_096, prefetch_min: WINDOW, quick_ms: 20 };

    fn second(window: u32) -> SecondWindow {
        SecondWindow::new(window, SETTINGS)
    }

    /// Settles `windows` windows, one each `window_ms`; whether a second window is due.
    fn settle(second: &mut SecondWindow, windows: u32, from_ms: u64, window_ms: u64) -> bool {
        let mut is_due = false;
        for settled in 1..=windows * WINDOW {
            let now_ms = from_ms + u64::from(settled) * window_ms / u64::from(WINDOW);
            is_due |= second.settled(Timestamp(now_ms));
        }
        is_due
    }

    fn delivery(id: u64) -> GroupDelivery {
        let message = Arc::new(Message::empty(Protocol::Amqp));
        let delivery = DeliveryId(id);
        GroupDelivery {
            attachment: 1,
            delivery,
            settled: false,
            redelivered: false,
            delivery_count: 0,
            acquired_count: 0,
            message,
        }
    }

    #[test]
    fn only_a_quick_member_gets_a_second_window() {
        let mut second = second(WINDOW);
        assert!(!settle(&mut second, QUICK_WINDOWS, 1_000_000, 5), "nothing is known of the time before");
        assert!(!settle(&mut second, QUICK_WINDOWS, 1_000_020, 6));
        assert!(settle(&mut second, QUICK_WINDOWS, 1_000_044, 5));
        assert_eq!(second.open(), 2 * WINDOW);
        assert!(!settle(&mut second, QUICK_WINDOWS, 1_000_064, 1), "it has one");
        second.close(Reason::Slow);
        assert!(!settle(&mut second, QUICK_WINDOWS, 1_000_068, 1), "one is still on its way back");
    }

    #[test]
    fn at_a_replicated_queue_the_same_client_may_take_longer() {
        let pace = |kind| {
            let mut second = SecondWindow::new(WINDOW, SETTINGS.at(PartitionId::new(1, kind, 0)));
            settle(&mut second, QUICK_WINDOWS, 1_000_000, 25);
            settle(&mut second, QUICK_WINDOWS, 1_000_100, 25)
        };
        assert!(pace(PartitionKind::Quorum));
        assert!(!pace(PartitionKind::Disk));
    }

    #[test]
    fn small_windows_and_none_are_what_they_are() {
        for window in [0, 1, WINDOW - 1] {
            assert!(!settle(&mut second(window), 10 * QUICK_WINDOWS, 0, 0), "{window}");
        }
        let nobody = SecondWindowSettings { messages_max: 0, ..SETTINGS };
        assert!(!settle(&mut SecondWindow::new(WINDOW, nobody), 10 * QUICK_WINDOWS, 0, 0), "it is switched off");
    }

    #[test]
    fn the_second_window_is_not_larger_than_the_first_and_bounded() {
        assert_eq!(second(1_000).open(), 2_000);
        assert_eq!(second(65_535).open(), 65_535 + 4_096);
    }

    #[test]
    fn whoever_does_not_settle_the_second_window_between_two_looks_is_slow() {
        let settings = SecondWindowSettings { messages_max: 100, ..SETTINGS };
        let mut second = SecondWindow::new(WINDOW, settings);
        second.open();
        assert!(!second.is_slow(Timestamp(0)), "it has just been opened");
        assert!((0..100).all(|_| !second.settled(Timestamp::default())));
        assert!(!second.is_slow(Timestamp(20)));
        assert!((0..99).all(|_| !second.settled(Timestamp::default())));
        assert!(!second.is_slow(Timestamp(39)), "it has time yet");
        assert!(second.is_slow(Timestamp(40)));
    }

    #[test]
    fn what_is_held_goes_out_in_order_as_the_window_opens() {
        let mut second = second(2);
        assert!(matches!(second.admit(delivery(6), 2), Admitted::Now(_)), "it is not open");
        second.open();
        for id in [7, 8] {
            assert!(matches!(second.admit(delivery(id), 2), Admitted::Later));
        }
        assert!(second.next(2).is_none());
        assert_eq!(second.next(1).map(|held| held.delivery), Some(DeliveryId(7)));
        assert_eq!(second.close(Reason::Slow), [DeliveryId(8)]);
        assert!(matches!(second.admit(delivery(9), 0), Admitted::Never(DeliveryId(9))));
        assert!(second.next(0).is_none());
    }

    #[test]
    fn what_is_on_its_way_goes_back_behind_what_went_back() {
        let open = || {
            let mut second = second(2);
            second.open();
            second
        };
        let goes_back =
            |second: &mut SecondWindow, unacked| matches!(second.admit(delivery(1), unacked), Admitted::Never(_));
        let mut second = open();
        second.close(Reason::PutBack);
        assert!(goes_back(&mut second, 0));
        let mut second = open();
        second.close(Reason::Slow);
        assert!(!goes_back(&mut second, 1), "there is room, and nothing before it");
        assert!(goes_back(&mut second, 2));
        assert!(goes_back(&mut second, 1), "one before it went back");
        second.closed();
        assert!(!goes_back(&mut second, 2));
    }
}
