//! The owner of a replica, as who leads changes.
//!
//! ```text
//! Following ──elected──▶ Agreeing ──the groups agree with the catalog──▶ Leading
//!     ▲                     │                                              │
//!     └────────another replica leads, or nobody knows─────────────────────┘
//! ```
//!
//! Nothing is lost on the way: what this node asked and was not applied is asked again, and each command counts once.

use braid_machine::{Command, Refused};
use braid_replica::Seats;
use braid_types::Term;

use super::{Owner, Role};
use crate::partition::job::{Question, ReplicaJob};
use crate::partition::listening::Listening;
use crate::partition::said::Said;
use crate::partition::spoken::Spoken;
use crate::partition::surroundings::PartitionNote;

impl Owner {
    pub(super) fn replica_job(&mut self, job: ReplicaJob) {
        if let ReplicaJob::BeginAnew { replica, begun } = job {
            self.successor = Some((replica, begun)).filter(|_| matches!(self.role, Role::Stopped));
            return;
        }
        let is_leading = matches!(self.role, Role::Leading);
        let Some(following) = &mut self.following else { return };
        match job {
            ReplicaJob::Forwarded(spoken) => {
                if is_leading && let Some(spoken) = following.fit(spoken, self.groups.runs()) {
                    self.admit(spoken);
                }
            }
            // Who leads later looks at the whole catalog first.
            ReplicaJob::Catalog(command) if is_leading => self.gathering.add_own(command),
            ReplicaJob::Catalog(_) => {}
            ReplicaJob::Places(wanted) => self.log.iter_mut().for_each(|log| log.set_replicas(wanted.clone())),
            ReplicaJob::DecideAlone => self.log.iter_mut().for_each(|log| log.decide_alone()),
            ReplicaJob::Begin => self.begin_run(),
            ReplicaJob::BeginAnew { .. } => {}
            ReplicaJob::HandOver { to } if is_leading => {
                self.log.iter_mut().for_each(|log| log.hand_over(self.node.node, to));
            }
            ReplicaJob::HandOver { .. } => {}
            ReplicaJob::Listen(listener) => self.groups.listen(Listening::new(self.id, listener)),
            ReplicaJob::RunOver { node, run } if is_leading => self.gathering.add_speaker(Said::end_of(node, run)),
            ReplicaJob::RunOver { .. } => {}
            ReplicaJob::LostContact { node } => following.lose_contact(node),
        }
    }

    /// This replica was elected: before it takes anything its groups have to agree with the catalog.
    pub(super) fn begin_to_agree(&mut self, term: Term) {
        tracing::info!(partition = self.id.0, term = term.0, "this node leads a replicated partition");
        self.groups.lead(term);
        if let Some(log) = &mut self.log {
            log.lead(self.groups.machine());
        }
        self.role = Role::Agreeing;
        self.node.note(PartitionNote::Leads(self.id));
    }

    /// The groups agree with the catalog when what is proposed now is applied: from here on this replica leads.
    pub(super) fn begin_to_lead(&mut self) {
        self.role = Role::Leading;
        let node = self.node.node;
        self.gathering.add_own(Command::Lead { node });
        let neighbours = &self.node.neighbours;
        let over: Vec<(u64, u64)> =
            self.groups.runs().present().filter(|(other, run)| neighbours.is_over(node, *other, *run)).collect();
        over.into_iter().for_each(|(node, run)| self.gathering.add_speaker(Said::end_of(node, run)));
    }

    /// What was asked here before this replica led is proposed now, and others may ask.
    pub(super) fn take_over(&mut self) {
        let (asked, questions) = self.following.as_mut().map(|following| following.lead()).unwrap_or_default();
        asked.into_iter().for_each(|spoken| self.admit(spoken));
        self.close_entry();
        questions.into_iter().for_each(|question| self.answer_in_turn(question));
    }

    /// Another replica leads, or nobody knows: what this one had for the log is asked there.
    pub(super) fn follow(&mut self, leader: Option<u64>) {
        let (Some(following), Some(log)) = (&mut self.following, &mut self.log) else { return };
        if matches!(self.role, Role::Leading | Role::Agreeing) {
            tracing::info!(partition = self.id.0, ?leader, "this node does not lead a replicated partition any more");
            let (mut spoken, questions) = log.take_back(self.node.clock.now());
            spoken.extend(self.gathering.take_all());
            // Others ask again by themselves; a former run of this node does not.
            let of_node = spoken.into_iter().filter(|spoken| spoken.said.node == self.node.node);
            let (own, former): (Vec<_>, Vec<_>) = of_node.partition(|spoken| following.asked().is_own(&spoken.said));
            own.into_iter().for_each(|spoken| following.asked().push(spoken));
            former.into_iter().for_each(|spoken| self.groups.refuse(spoken.submission, Refused::Away));
            self.groups.step_down();
            self.role = Role::Following;
            questions.into_iter().for_each(|question| self.ask_in_turn(question));
        }
        let Some(following) = &mut self.following else { return };
        if !matches!(self.role, Role::Stopped) {
            self.role = Role::Following;
            following.follow(leader);
        }
    }

    /// Answers when all that was asked before is applied.
    pub(super) fn ask_in_turn(&mut self, question: Question) {
        match question {
            // The catalog is what this waits for.
            Question::Reconcile { wanted, upto, answer } if matches!(self.role, Role::Agreeing) => {
                self.begin_to_lead();
                self.configure(&wanted);
                self.reconcile(wanted, upto);
                self.take_over();
                self.answer_in_turn(Question::Barrier { answer });
            }
            // Whoever leads sees to it.
            Question::Reconcile { answer, .. } => drop(answer.send(())),
            Question::Seats { .. } => self.answer(question),
            question => {
                match (&mut self.following, question) {
                    (Some(following), Question::Leads { answer }) => following.call(answer),
                    (Some(following), question) => following.wait(question),
                    (None, _) => {}
                }
                self.answer_due();
            }
        }
    }

    /// Answers the questions before which all is applied.
    pub(super) fn answer_due(&mut self) {
        while let Some(question) = self.following.as_mut().and_then(|following| following.due()) {
            self.answer(question);
        }
    }

    /// All that was asked here and is not applied.
    pub(super) fn take_asked(&mut self) -> Vec<Spoken> {
        self.following.as_mut().map(|following| following.asked().take_all()).unwrap_or_default()
    }

    pub(super) fn seats(&self) -> Seats {
        self.log.as_ref().map(|log| log.seats()).unwrap_or_default()
    }

    /// Another run of this node begins: the one before has nothing here any more.
    fn begin_run(&mut self) {
        let (node, run) = (self.node.node, self.node.neighbours.own_run());
        let former = self.following.as_mut().map(|following| following.asked().begin(node, run)).unwrap_or_default();
        self.groups.forget_connections();
        former.into_iter().for_each(|spoken| self.groups.refuse(spoken.submission, Refused::Away));
        // With its first word the members of the run before end, whoever leads.
        self.say(Command::Tick);
    }
}
