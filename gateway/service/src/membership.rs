//! One member of a group, as its connection knows it: where it is, how far it has come, what the client holds of it.
//!
//! ```text
//! Attaching ----> Attached ----> Ending ----> Ended    (it stays for what the client has not settled)
//!     |  its group answers   the client ends it   nothing more comes
//!     +--> gone, if it was refused
//! ```

use std::sync::Arc;

use braid_broker::OnLoss;
use braid_broker::limits::{HAND_OFF_CREDIT_BYTES, HAND_OFF_CREDIT_MESSAGES};
use braid_catalog::GroupRow;
use braid_machine::{Credit, MemberSettings, Receiver};
use braid_types::{MemberId, Settlement, SubscriptionId, Ticket, UnackedOnEnd};

use crate::place::Place;
use crate::second_window::SecondWindow;

/// How far a member has come.
#[derive(Debug)]
pub(crate) enum State {
    /// Its group has not answered yet.
    Attaching {
        /// The subscribe that waits for the answer.
        ticket: Option<Ticket>,
        /// The client has asked for another window meanwhile.
        is_window_due: bool,
        /// The client has ended it meanwhile.
        end: Option<End>,
    },
    /// It is sent messages.
    Attached(MemberId),
    /// Its group is to say that nothing more comes.
    Ending(MemberId, Option<Ticket>),
    /// Nothing more comes.
    Ended(MemberId),
}

/// How the client ends a member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct End {
    /// What becomes of what it has not settled.
    pub(crate) unacked: UnackedOnEnd,
    /// For the answer.
    pub(crate) ticket: Option<Ticket>,
}

/// One member of a group.
#[derive(Debug)]
pub(crate) struct Membership {
    pub(crate) place: Place,
    pub(crate) subscription: SubscriptionId,
    /// Its group, if the client named that.
    pub(crate) named: Option<Arc<GroupRow>>,
    pub(crate) state: State,
    /// Deliveries that the client was sent and has not settled.
    pub(crate) unacked: u32,
    pub(crate) window: SecondWindow,
    /// Of a session: what comes again may have reached the client, on a connection that the node knows nothing of.
    pub(crate) was_sent: bool,
    used: Used,
}

/// What a member that settles at hand-off has used up of its last grant.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Used {
    pub(crate) messages: u32,
    pub(crate) bytes: u64,
}

impl Membership {
    /// A member whose group has not answered yet; the answer is for `ticket`.
    pub(crate) fn new(place: Place, subscription: SubscriptionId, ticket: Option<Ticket>) -> Self {
        let state = State::Attaching { ticket, is_window_due: false, end: None };
        let (unacked, window, used) = (0, SecondWindow::default(), Used::default());
        Self { place, subscription, state, unacked, window, was_sent: false, named: None, used }
    }

    /// A member that its group knows already.
    pub(crate) fn known(place: Place, subscription: SubscriptionId, member: MemberId) -> Self {
        Self { state: State::Attached(member), ..Self::new(place, subscription, None) }
    }

    /// The member that its group knows, if it has answered.
    pub(crate) fn member(&self) -> Option<MemberId> {
        match self.state {
            State::Attaching { .. } => None,
            State::Attached(member) | State::Ending(member, _) | State::Ended(member) => Some(member),
        }
    }

    /// It ended, and the client holds nothing of it any more.
    pub(crate) fn is_over(&self) -> bool {
        matches!(self.state, State::Ended(_)) && self.unacked == 0
    }

    /// Takes note of a delivery that was settled by its hand-off. Whether the member has just used up half of its grant.
    pub(crate) fn hand_off(&mut self, size_bytes: usize) -> bool {
        let was_hungry = self.used.is_half_of_a_grant();
        self.used.messages += 1;
        self.used.bytes += size_bytes as u64;
        self.used.is_half_of_a_grant() && !was_hungry
    }

    /// What it may be granted again.
    pub(crate) fn take_used(&mut self) -> Used {
        std::mem::take(&mut self.used)
    }
}

impl Used {
    fn is_half_of_a_grant(self) -> bool {
        self.messages >= HAND_OFF_CREDIT_MESSAGES / 2 || self.bytes >= HAND_OFF_CREDIT_BYTES / 2
    }
}

/// What a group is told of a new member; priority, exclusiveness and filter are those of most.
pub(crate) fn member_settings(receiver: Receiver, settlement: Settlement, on_loss: OnLoss) -> MemberSettings {
    let credit = match settlement {
        Settlement::Acknowledged { messages } => Credit::Window { messages },
        Settlement::HandOff => Credit::Granted { messages: HAND_OFF_CREDIT_MESSAGES, bytes: HAND_OFF_CREDIT_BYTES },
    };
    MemberSettings { receiver, credit, priority: 0, exclusive: false, filter: None, on_loss }
}
