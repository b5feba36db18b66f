//! A connection's members without a connection: what its client does, what its group says, and what comes of both.

use braid_broker::{ConnectionInfo, Mailbox, OnLoss};
use braid_types::{ConnectionId, GroupId, LogIndex, PartitionId, PartitionKind, Settlement, UnackedOnEnd};
use bytes::Bytes;

use super::*;
use crate::membership::member_settings;
use crate::second_window::SecondWindow;
use crate::settings::SecondWindowSettings;

const GROUP: GroupId = GroupId(7);
const MEMBER: MemberId = MemberId { index: LogIndex(5), position: 0 };
const SUBSCRIPTION: SubscriptionId = SubscriptionId(3);
const ATTACHMENT: u32 = 1;
const WINDOW: u32 = 2;
const QUICK_MS: u64 = 20;

/// A client with one member.
struct Scene {
    members: Memberships,
    output: Output,
}

impl Scene {
    /// The client has asked for its member, with ticket 1.
    fn attaching() -> Self {
        let info = ConnectionInfo { id: ConnectionId(9), protocol: Protocol::Amqp, peer: String::new() };
        let mut scene = Self {
            members: Memberships::new(Protocol::Amqp, QUICK_MS),
            output: Output::new(Arc::new(Mailbox::new(info))),
        };
        let place = Place { partition: PartitionId::new(0, PartitionKind::Disk, 0), group: GROUP };
        let mut membership = Membership::new(place, SUBSCRIPTION, Some(Ticket(1)));
        let settings = SecondWindowSettings { messages_max: 100, prefetch_min: 1, quick_ms: QUICK_MS };
        membership.window = SecondWindow::new(WINDOW, settings);
        let receiver = Receiver { node: 1, connection: ConnectionId(9), attachment: ATTACHMENT };
        let settlement = Settlement::Acknowledged { messages: WINDOW };
        let member = member_settings(receiver, settlement, OnLoss::Detach(Outcome::Modified));
        let answer = Answer::Attach { attachment: ATTACHMENT, label: Bytes::new() };
        scene.members.attach(ATTACHMENT, membership, member, answer, &mut scene.output);
        assert!(matches!(scene.commands()[..], [Command::Attach { group: GROUP, .. }]));
        scene
    }

    /// Its group has answered.
    fn attached() -> Self {
        let mut scene = Self::attaching();
        assert_eq!(scene.members.attached(ATTACHMENT, Ok(MEMBER), &mut scene.output), None);
        assert!(matches!(scene.events()[..], [Event::Completed { ticket: Ticket(1), result: Ok(Completion::Done) }]));
        scene
    }

    /// It has proved to be quick, from `at_ms` on; ends with nothing unacked.
    fn quick(&mut self, at_ms: u64) {
        for id in 0..u64::from(WINDOW) * 8 {
            self.deliver(id);
            self.settle(at_ms + id / 2, id, Outcome::Accepted);
        }
        let is_opened =
            |command: &Command| matches!(command, Command::SetWindow { messages, .. } if *messages == 2 * WINDOW);
        assert!(self.commands().iter().any(is_opened), "its group hands out a second window");
        self.events();
    }

    fn deliver(&mut self, id: u64) {
        let (attachment, delivery) = (ATTACHMENT, DeliveryId(id));
        let message = Arc::new(Message::empty(Protocol::Amqp));
        let delivery = GroupDelivery {
            attachment,
            delivery,
            settled: false,
            redelivered: false,
            delivery_count: 0,
            acquired_count: 0,
            message,
        };
        self.members.deliver(delivery, &mut self.output);
    }

    fn settle(&mut self, now_ms: u64, id: u64, outcome: Outcome) {
        let key = DeliveryKey { attachment: ATTACHMENT, delivery: id };
        self.members.settle(Timestamp(now_ms), key, outcome, &mut self.output);
    }

    fn end(&mut self, unacked: UnackedOnEnd) {
        self.members.end(ATTACHMENT, End { unacked, ticket: Some(Ticket(2)) }, &mut self.output);
    }

    fn commands(&mut self) -> Vec<Command> {
        self.output.submissions.take_commands()
    }

    fn events(&mut self) -> Vec<Event> {
        self.output.events.drain(..).collect()
    }

    /// What the client was sent.
    fn sent(&mut self) -> Vec<u64> {
        let delivery = |event| match event {
            Event::Deliver(Delivery { key: Some(key), subscription: SUBSCRIPTION, .. }) => Some(key.delivery),
            _ => None,
        };
        self.events().into_iter().filter_map(delivery).collect()
    }
}

/// The deliveries that went back to the group.
fn given_back(commands: &[Command]) -> Vec<u64> {
    let released = commands.iter().filter_map(|command| match command {
        Command::Settle { deliveries, outcome: Outcome::Released, .. } => Some(deliveries),
        _ => None,
    });
    released.flatten().map(|delivery| delivery.0).collect()
}

#[test]
fn settles_of_a_round_are_one_command() {
    let mut scene = Scene::attached();
    (0..2).for_each(|id| scene.deliver(id));
    assert_eq!(scene.sent(), [0, 1]);
    (0..2).for_each(|id| scene.settle(0, id, Outcome::Accepted));
    let commands = scene.commands();
    let [Command::Settle { member: MEMBER, deliveries, outcome: Outcome::Accepted, .. }] = &commands[..] else {
        panic!("{commands:?}");
    };
    assert_eq!(deliveries[..], [DeliveryId(0), DeliveryId(1)]);
}

#[test]
fn a_member_that_is_refused_leaves_nothing() {
    let mut scene = Scene::attaching();
    let gone = scene.members.attached(ATTACHMENT, Err(Refused::Exclusive), &mut scene.output);
    assert_eq!(gone, Some(Gone { subscription: SUBSCRIPTION, was_told: false, is_away: false }));
    assert!(matches!(scene.events()[..], [Event::Completed { ticket: Ticket(1), result: Err(_) }]));
    assert_eq!(scene.members.place(ATTACHMENT), None);
}

#[test]
fn an_end_waits_for_the_member_and_its_answer_for_the_last_delivery() {
    let mut scene = Scene::attaching();
    scene.end(UnackedOnEnd::Keep);
    assert_eq!((scene.commands().len(), scene.events().len()), (0, 0), "nobody knows the member yet");
    scene.members.attached(ATTACHMENT, Ok(MEMBER), &mut scene.output);
    assert!(matches!(scene.commands()[..], [Command::Detach { member: MEMBER, .. }]));
    scene.events();
    scene.deliver(0);
    assert_eq!(scene.sent(), [0], "it was on its way");
    scene.members.ended(ATTACHMENT, &mut scene.output);
    let unsubscribed = Completion::Unsubscribed { existed: true };
    assert!(
        matches!(&scene.events()[..], [Event::Completed { ticket: Ticket(2), result: Ok(done) }] if *done == unsubscribed)
    );
    assert!(scene.members.place(ATTACHMENT).is_some(), "the client still holds a delivery");
    scene.settle(0, 0, Outcome::Accepted);
    assert_eq!(scene.commands().len(), 1);
    assert_eq!(scene.members.place(ATTACHMENT), None);
}

#[test]
fn a_quick_client_is_sent_what_is_held_as_it_settles() {
    let mut scene = Scene::attached();
    scene.quick(1_000);
    (100..104).for_each(|id| scene.deliver(id));
    assert_eq!(scene.sent(), [100, 101], "never more than its window");
    scene.settle(1_020, 100, Outcome::Accepted);
    assert_eq!(scene.sent(), [102]);
}

#[test]
fn a_client_that_takes_its_time_gets_no_second_window() {
    let mut scene = Scene::attached();
    for id in 0..u64::from(WINDOW) * 40 {
        scene.deliver(id);
        scene.settle(1_000 + id * QUICK_MS, id, Outcome::Accepted);
    }
    assert!(!scene.commands().iter().any(|command| matches!(command, Command::SetWindow { .. })));
    assert_eq!(scene.members.poll_timeout(), None, "nobody is looked at");
}

#[test]
fn what_a_client_that_stops_was_not_sent_goes_back_at_the_second_look() {
    let mut scene = Scene::attached();
    scene.quick(1_000);
    (100..104).for_each(|id| scene.deliver(id));
    let first = scene.members.poll_timeout().unwrap();
    scene.members.handle_timeout(first, &mut scene.output);
    assert!(given_back(&scene.commands()).is_empty());
    let second = scene.members.poll_timeout().unwrap();
    assert_eq!(second, first.plus_ms(QUICK_MS));
    scene.members.handle_timeout(second, &mut scene.output);
    assert_eq!(given_back(&scene.commands()), [102, 103]);
    assert!(scene.members.is_closing_second_window());
    scene.deliver(104);
    assert_eq!(given_back(&scene.commands()), [104], "it was on its way, behind those");
    scene.members.second_window_closed(ATTACHMENT, &mut scene.output);
    assert!(matches!(scene.commands()[..], [Command::SetWindow { messages: WINDOW, .. }]));
    assert!(!scene.members.is_closing_second_window());
}

#[test]
fn what_is_put_back_comes_before_what_was_not_sent() {
    let mut scene = Scene::attached();
    scene.quick(1_000);
    (100..103).for_each(|id| scene.deliver(id));
    scene.settle(1_030, 100, Outcome::Released);
    let commands = scene.commands();
    assert!(matches!(commands.first(), Some(Command::SetWindow { messages: 1, .. })), "the group stops: {commands:?}");
    assert_eq!(given_back(&commands), [102, 100]);
    assert_eq!(scene.sent(), [100, 101]);
}

#[test]
fn a_lost_client_has_only_what_it_was_sent() {
    let mut scene = Scene::attached();
    scene.quick(1_000);
    (100..104).for_each(|id| scene.deliver(id));
    scene.output.events.pop_front();
    scene.members.stop(&mut scene.output);
    scene.deliver(104);
    let unsent: Vec<u64> = scene.members.take_unsent().into_iter().map(|(_, delivery)| delivery.0).collect();
    assert_eq!(unsent, [101, 102, 103, 104], "100 is on its way to the client");
}

#[test]
fn what_a_get_took_is_settled_like_any_other() {
    let mut scene = Scene::attached();
    let receiver = Receiver { node: 1, connection: ConnectionId(9), attachment: 2 };
    let place = scene.members.place(ATTACHMENT).unwrap();
    scene.members.get(Ticket(4), place, (receiver, false, Outcome::Modified), &mut scene.output);
    assert!(matches!(scene.commands()[..], [Command::Get { settled: false, .. }]));
    let member = MemberId { index: LogIndex(6), position: 0 };
    let message = braid_types::MessageId { index: LogIndex(1), position: 0 };
    let delivery = DeliveryId(0);
    let taken =
        Taken { acquired_count: 0, member, delivery, message, redelivered: true, delivery_count: 1, remaining: 0 };
    let with_message = (taken, Arc::new(Message::empty(Protocol::Amqp)));
    scene.members.got(Ticket(4), 2, Ok(Some(with_message)), &mut scene.output);
    let events = scene.events();
    let [Event::Got { delivery: Some(delivery), .. }] = &events[..] else { panic!("{events:?}") };
    assert!(delivery.redelivered);
    scene.members.settle(Timestamp(0), delivery.key.unwrap(), Outcome::Accepted, &mut scene.output);
    assert!(matches!(scene.commands()[..], [Command::Settle { .. }]));
    assert_eq!(scene.members.place(2), None);
}
