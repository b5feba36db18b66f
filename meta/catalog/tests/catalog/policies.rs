//! Which policy applies, and whose word counts.

use braid_catalog::PolicyKind::{Operator, Ordinary};
use braid_catalog::{Catalog, Command, LEVEL};
use braid_types::HeaderValue::Integer;
use braid_types::{GroupSettings, Machine, Overflow};
use bytes::BytesMut;

use crate::kit::{Kit, arguments, bind, declare, exchange, policy, word};

fn kit() -> Kit {
    let mut kit = Kit::new();
    kit.done(Command::RaiseLevel { level: LEVEL });
    kit
}

fn restored(kit: &Kit) -> Catalog {
    let mut bytes = BytesMut::new();
    kit.catalog.snapshot(&mut bytes);
    Catalog::restore(&mut bytes.freeze()).unwrap()
}

/// The settings of a group, which a snapshot must bring back too.
fn settings(kit: &Kit, name: &str) -> GroupSettings {
    let row = kit.catalog.group(b"/", name.as_bytes());
    assert_eq!(restored(kit).group(b"/", name.as_bytes()), row);
    row.unwrap().options.settings.clone()
}

#[test]
fn settings_stay_readable_for_the_earlier_version_until_all_nodes_are_upgraded() {
    let mut kit = Kit::new();
    kit.done(Command::RaiseLevel { level: 1 });
    kit.row(declare("q", true, None, arguments(&[("x-max-length", Integer(5))])));
    assert!(!settings(&kit, "q").has_classic_rules);
    kit.done(Command::RaiseLevel { level: LEVEL });
    assert!(settings(&kit, "q").has_classic_rules);
}

#[test]
fn otherwise_the_argument_comes_first() {
    let mut kit = kit();
    kit.row(declare("q", true, None, arguments(&[("x-overflow", word("reject-publish"))])));
    kit.done(policy(Operator, "q", 0, &[("overflow", word("drop-head"))]));
    assert_eq!(settings(&kit, "q").overflow, Overflow::RejectPublish);
}

#[test]
fn the_lowest_limit_holds_and_the_overflow_of_a_policy() {
    let mut kit = kit();
    let own = [
        ("x-queue-type", word("quorum")),
        ("x-max-length", Integer(5)),
        ("x-delivery-limit", Integer(-1)),
        ("x-overflow", word("reject-publish")),
    ];
    kit.row(declare("q", true, None, arguments(&own)));
    kit.done(policy(
        Ordinary,
        "q",
        0,
        &[("max-length", Integer(9)), ("message-ttl", Integer(10)), ("overflow", word("drop-head"))],
    ));
    kit.done(policy(Operator, "q", 0, &[("message-ttl", Integer(20)), ("delivery-limit", Integer(50))]));
    let GroupSettings { messages_max, message_ttl_ms, delivery_limit, overflow, .. } = settings(&kit, "q");
    assert_eq!(
        (messages_max, message_ttl_ms, delivery_limit, overflow),
        (Some(5), Some(10), Some(50), Overflow::DropHead)
    );
}

#[test]
fn the_highest_policy_that_fits_the_type_applies_alone() {
    let mut kit = kit();
    kit.done(policy(Ordinary, "", 0, &[("max-length", Integer(1)), ("message-ttl", Integer(1))]));
    kit.done(policy(Ordinary, r"^(?!amq\.)", 1, &[("max-length", Integer(2))]));
    kit.done(policy(
        Ordinary,
        ".",
        2,
        &[("max-length", Integer(3)), ("delivery-limit", Integer(3)), ("expires", Integer(3))],
    ));
    kit.declare("classic");
    kit.share("s", "a");
    let (classic, share) = (settings(&kit, "classic"), settings(&kit, "$share/s/a"));
    assert_eq!((classic.messages_max, classic.message_ttl_ms), (Some(2), None));
    assert_eq!((share.delivery_limit, share.expires_ms), (Some(3), None));
}

#[test]
fn what_cannot_work_is_refused_by_name() {
    for (kind, pattern, key, value, named) in [
        (Ordinary, "(", "max-length", Integer(1), "regular expression"),
        (Ordinary, "", "max-length", Integer(-1), "max-length"),
        (Ordinary, "", "ha-mode", word("all"), "ha-mode"),
        (Operator, "", "dead-letter-exchange", word("x"), "dead-letter-exchange"),
    ] {
        assert!(kit().refused(policy(kind, pattern, 0, &[(key, value)])).text.contains(named), "{named}");
    }
}

#[test]
fn keys_of_a_hash_exchange_stay_with_their_queues_over_a_snapshot() {
    let mut kit = kit();
    kit.done(exchange("ring", "x-consistent-hash"));
    ["a", "b", "c"].into_iter().for_each(|name| drop(kit.declare(name)));
    ["c", "a", "b"].into_iter().for_each(|name| kit.done(bind(name, "ring", "2")));
    let routed = |kit: &Kit| (0..50).map(|key| kit.routed("ring", &key.to_string())).collect::<Vec<_>>();
    let before = routed(&kit);
    kit.catalog = restored(&kit);
    assert_eq!(routed(&kit), before);
}
