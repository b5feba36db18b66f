//! What a connection has for partitions in this round: one submission for each of them. And which partitions its next
//! answer must wait for (promise P7): a client may take any answer on its channel to mean that what it
//! acknowledged before will not come again. Only partitions with a log have something to wait for.

use std::sync::Arc;

use braid_broker::{Answer, Broker, Inflow, Item, Mailbox, PartitionHandle, Submission, Submitted};
use braid_machine::{Command, limits::DELIVERIES_PER_SETTLE_MAX};
use braid_types::{
    CloseReason, DeliveryId, Event, MemberId, Outcome, PartitionId, PartitionKind, Refusal, RefusalKind,
};
use smallvec::SmallVec;

use crate::limits::REQUEST_OVERHEAD_BYTES;
use crate::place::Place;
use crate::session_memos::Memo;

/// The submissions of one connection.
#[derive(Debug)]
pub(crate) struct Submissions {
    from: Arc<Mailbox>,
    open: Vec<(PartitionId, Submission)>,
    /// Commands of the last submission: the room that the next one is given at once.
    expected: usize,
    /// Partitions with a log that settles and memos went to since the last answer that waited for them.
    unsynced: SmallVec<[PartitionId; 2]>,
}

impl Submissions {
    pub(crate) fn new(from: Arc<Mailbox>) -> Self {
        Self { from, open: Vec::new(), expected: 0, unsynced: SmallVec::new() }
    }

    /// Adds a command without a message.
    pub(crate) fn command(&mut self, partition: PartitionId, command: Command, answer: Answer) {
        self.to(partition).commands.push(Submitted { command, message: None, answer });
    }

    /// Adds a publish, which counts as in flight until its partition has it.
    pub(crate) fn publish(&mut self, partition: PartitionId, publish: Submitted) {
        let size_bytes = publish.message.as_ref().map_or(0, |message| message.size_bytes());
        let submission = self.to(partition);
        submission.in_flight_bytes += Inflow::weight(size_bytes + REQUEST_OVERHEAD_BYTES, partition.kind());
        submission.commands.push(publish);
    }

    /// Adds the end of a delivery, together with those before it.
    pub(crate) fn settle(&mut self, place: Place, member: MemberId, delivery: DeliveryId, outcome: Outcome) {
        if let Some(last) = self.to(place.partition).commands.last_mut()
            && let Command::Settle { member: of_last, deliveries, outcome: last_outcome, .. } = &mut last.command
            && *of_last == member
            && *last_outcome == outcome
            && deliveries.len() < DELIVERIES_PER_SETTLE_MAX
        {
            deliveries.push(delivery);
            return;
        }
        self.note_unsynced(place.partition);
        let deliveries = SmallVec::from_slice(&[delivery]);
        self.command(
            place.partition,
            Command::Settle { group: place.group, member, deliveries, outcome },
            Answer::Silent,
        );
    }

    /// Has a group write something down. The next answer waits until it has.
    pub(crate) fn memo(&mut self, place: Place, (memo, text): Memo, answer: Answer) {
        self.note_unsynced(place.partition);
        self.command(place.partition, Command::PutMemo { group: place.group, memo, text }, answer);
    }

    /// Bytes of publishes that are here or on their way.
    pub(crate) fn in_flight_bytes(&self) -> usize {
        let here: usize = self.open.iter().map(|(_, submission)| submission.in_flight_bytes).sum();
        self.from.in_flight_bytes() + here
    }

    /// Sends them.
    pub(crate) fn send(&mut self, broker: &Broker) {
        for (partition, submission) in self.open.drain(..) {
            self.from.add_in_flight(submission.in_flight_bytes, &broker.inflow);
            self.expected = submission.commands.len();
            if let Some(partition) = broker.partition(partition) {
                partition.submit(submission);
            }
        }
    }

    /// Gives back the room of what was sent.
    pub(crate) fn rest(&mut self) {
        if self.open.is_empty() {
            self.open = Vec::new();
        }
    }

    /// All that was settled is known to be gone for good.
    pub(crate) fn is_synced(&self) -> bool {
        self.unsynced.is_empty()
    }

    /// The same, but for what went to `partition`: what goes there too keeps its order anyway.
    pub(crate) fn is_synced_beside(&self, partition: Option<PartitionId>) -> bool {
        self.unsynced.iter().all(|unsynced| Some(*unsynced) == partition)
    }

    /// Sends them, and gives the partitions that an answer must wait for, by [`sync`].
    pub(crate) fn take_unsynced(&mut self, broker: &Broker) -> Vec<PartitionHandle> {
        if self.unsynced.is_empty() {
            return Vec::new();
        }
        self.send(broker);
        std::mem::take(&mut self.unsynced).iter().filter_map(|id| broker.partition(*id).cloned()).collect()
    }

    /// The next answer waits until the partition has what was sent to it.
    pub(crate) fn note_unsynced(&mut self, partition: PartitionId) {
        if partition.kind() != Some(PartitionKind::Memory) && !self.unsynced.contains(&partition) {
            self.unsynced.push(partition);
        }
    }

    fn to(&mut self, partition: PartitionId) -> &mut Submission {
        let position = match self.open.iter().position(|(open, _)| *open == partition) {
            Some(position) => position,
            None => {
                let commands = Vec::with_capacity(self.expected);
                let submission = Submission { from: Arc::clone(&self.from), commands, in_flight_bytes: 0 };
                self.open.push((partition, submission));
                self.open.len() - 1
            }
        };
        &mut self.open[position].1
    }
}

#[cfg(test)]
impl Submissions {
    /// The commands of this round, in order.
    pub(crate) fn take_commands(&mut self) -> Vec<Command> {
        self.open.drain(..).flat_map(|(_, submission)| submission.commands).map(|submitted| submitted.command).collect()
    }
}

/// Lets a connection go on when what was sent to these partitions is applied and `work` is done. Where the first is not known, its
/// client is disconnected.
pub(crate) fn push_when_synced(
    mailbox: &Arc<Mailbox>,
    partitions: Vec<PartitionHandle>,
    work: impl Future<Output = ()> + Send + 'static,
) {
    let mailbox = Arc::clone(mailbox);
    tokio::spawn(async move {
        work.await;
        match sync(partitions).await {
            Ok(()) => mailbox.push(Item::Synced),
            Err(Refusal { text, .. }) => {
                mailbox.request_close(Event::Close { reason: CloseReason::Internal, text });
            }
        }
    });
}

/// Waits until what was sent to these partitions is done for good.
///
/// # Errors
/// One of them is out of service: what was settled there may come again, and no answer may say otherwise.
pub(crate) async fn sync(partitions: Vec<PartitionHandle>) -> Result<(), Refusal> {
    let mut all_applied = true;
    for partition in partitions {
        // Whoever had something of a node that is gone was told that it is over.
        all_applied &= partition.barrier().await || !partition.is_there();
    }
    if all_applied { Ok(()) } else { Err(Refusal::new(RefusalKind::NotFound, "a group's log is out of service")) }
}
