//! `/v1/groups/{vhost}/{name}/explanation`: why is nothing delivered? All groups that a name means, with their members, and
//! what stands in the way, in words.

use std::sync::Arc;

use axum::{
    extract::{Path, State, rejection::PathRejection},
    response::{IntoResponse, Response},
};
use braid_types::{Filter, FilterLevel, Protocol};
use serde::{Deserialize, Serialize};

use crate::{
    document::{GroupDocument, MemberDocument},
    failure::Failure,
    groups::json,
    inspect::{Inspect, Named},
    limits::HELD_LONG_MS,
};

/// What is told of a name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExplanationDocument {
    /// The groups that it means: the declared one, and those of shared subscriptions, one for each filter.
    pub groups: Vec<ExplainedDocument>,
    /// What concerns several of them.
    pub findings: Vec<String>,
}

/// One group, and what is to be said of it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExplainedDocument {
    /// The group.
    pub group: GroupDocument,
    /// What is bound for it: `EXCHANGE KEY`; the filter of a shared group.
    pub bindings: Vec<String>,
    /// What stands in the way, or that nothing does.
    pub findings: Vec<String>,
}

/// Answers for one name.
pub(super) async fn show(
    State(inspect): State<Arc<dyn Inspect>>,
    path: Result<Path<(String, String)>, PathRejection>,
) -> Response {
    let Ok(Path((vhost, name))) = path else {
        return Failure::bad_request("vhost and name must be UTF-8").into_response();
    };
    let named = inspect.groups_named(vhost.clone(), name.clone()).await;
    if named.is_empty() {
        let text = format!("vhost {vhost} has no group {name}, and nobody shares a subscription by that name");
        return Failure::not_found(text).into_response();
    }
    json(&explain(named))
}

pub(crate) fn explain(named: Vec<Named>) -> ExplanationDocument {
    let filters: Vec<&Filter> = named.iter().filter_map(|one| one.filter.as_ref()).collect();
    let mut findings = Vec::new();
    for (position, one) in filters.iter().enumerate() {
        for other in filters.iter().skip(position + 1).filter(|other| is_near(one, other)) {
            findings.push(format!(
                "{} and {} look alike, but are two filters and so two groups: each of them gets every message that \
                 matches both{}",
                text(one),
                text(other),
                difference(one, other)
            ));
        }
    }
    let explained = |Named { group, bindings, is_replaced, .. }| {
        let mut findings = of_group(&group, &bindings);
        if is_replaced {
            findings =
                vec!["a declared group of that name has the same binding and stands for it: see there".to_owned()];
        }
        ExplainedDocument { group, bindings, findings }
    };
    ExplanationDocument { groups: named.into_iter().map(explained).collect(), findings }
}

/// What is to be said of one group.
fn of_group(group: &GroupDocument, bindings: &[String]) -> Vec<String> {
    if group.is_away && group.class == "quorum" {
        return vec!["nobody leads it: it waits until most of its replicas are there and whole".to_owned()];
    }
    if group.is_away {
        return vec![format!("node {} is down, and the group with it: it is back when the node is", group.leader)];
    }
    let mut findings = Vec::new();
    if group.class == "direct" {
        findings.push("it keeps nothing: a message goes to one member at once, or is gone".to_owned());
    }
    if group.members.is_empty() {
        findings.push("it has no members: nobody consumes from it".to_owned());
    }
    let is_idle = |member: &&MemberDocument| member.skipped.is_some();
    let skipped = group.members.iter().filter(is_idle).count();
    findings.extend(group.members.iter().filter_map(held_for_long));
    if group.delayed > 0 {
        findings.push(format!("{} for the next try", messages(group.delayed)));
    }
    let waiting = match (group.ready, group.unacked) {
        (0, 0) if group.class == "direct" || group.delayed > 0 => return findings,
        (0, 0) if bindings.is_empty() => {
            "no message waits, and no exchange is bound to it: only publishes to its name reach it".to_owned()
        }
        (0, 0) => "no message waits: none came that its bindings match, or all are acknowledged".to_owned(),
        (0, unacked) if group.acknowledged_per_s > 0.0 => {
            format!("messages flow: none waits, and members work on {unacked}")
        }
        (0, unacked) => format!("no message waits: members hold {unacked} and have not acknowledged them"),
        (ready, _) if group.members.is_empty() => format!("{} for somebody", messages(ready)),
        (ready, _) if skipped == group.members.len() => {
            format!("{}, and every member is skipped: behind each stands why", messages(ready))
        }
        (ready, _) => format!("{} to be handed out at once", messages(ready)),
    };
    findings.push(waiting);
    findings
}

/// Says so if a member has held a message for longer than most work takes.
pub(crate) fn held_for_long(member: &MemberDocument) -> Option<String> {
    let MemberDocument { protocol, label, peer, unacked, held_ms, .. } = member;
    (*held_ms >= HELD_LONG_MS && !peer.is_empty()).then(|| {
        let seconds = held_ms / 1_000;
        format!("{protocol} consumer '{label}' at {peer} holds {unacked} unacknowledged, the oldest for {seconds} s")
    })
}

fn messages(count: u64) -> String {
    if count == 1 { "1 message waits".to_owned() } else { format!("{count} messages wait") }
}

/// Whether people would take two filters for one: they differ in how many levels a last wildcard needs, in empty levels, or
/// in capitals.
fn is_near(one: &Filter, other: &Filter) -> bool {
    one != other && outline(one) == outline(other)
}

fn outline(filter: &Filter) -> Vec<Vec<u8>> {
    let level = |level: &FilterLevel| match level {
        FilterLevel::Literal(literal) => literal.to_ascii_lowercase(),
        FilterLevel::One => b"+".to_vec(),
        FilterLevel::ZeroOrMore | FilterLevel::OneOrMore => b"#".to_vec(),
    };
    filter.levels().iter().map(level).filter(|level| !level.is_empty()).collect()
}

/// The difference that is hardest to see, if it is that.
fn difference(one: &Filter, other: &Filter) -> String {
    let is_wide = |filter: &Filter| filter.levels().last() == Some(&FilterLevel::ZeroOrMore);
    let (wide, narrow) = if is_wide(one) { (one, other) } else { (other, one) };
    if is_wide(wide) && narrow.levels().last() == Some(&FilterLevel::OneOrMore) {
        return format!("; {} also matches what stands before its wildcard, alone", text(wide));
    }
    String::new()
}

/// A filter as whoever subscribed wrote it.
pub(crate) fn text(filter: &Filter) -> String {
    let text = filter.to_notation(filter.dialect()).or_else(|_| filter.to_notation(Protocol::Mqtt));
    text.map_or_else(|_| "?".to_owned(), |text| String::from_utf8_lossy(&text).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemberDocument;

    fn filter(protocol: Protocol, text: &str) -> Filter {
        Filter::from_notation(protocol, text.as_bytes()).unwrap()
    }

    fn group(ready: u64, unacked: u64, skipped: &[Option<&str>]) -> GroupDocument {
        let member = |skipped: &Option<&str>| MemberDocument {
            held_ms: 0,
            protocol: "amqp".to_owned(),
            node: 1,
            connection: 1,
            peer: String::new(),
            label: String::new(),
            credit_messages: None,
            unacked: 0,
            priority: 0,
            filter: None,
            skipped: skipped.map(str::to_owned),
        };
        GroupDocument {
            vhost: "/".to_owned(),
            name: "q".to_owned(),
            kind: "declared".to_owned(),
            class: "disk".to_owned(),
            partition: 0,
            leader: 1,
            epoch: 1,
            is_away: false,
            ready,
            delayed: 0,
            unacked,
            members: skipped.iter().map(member).collect(),
            ..GroupDocument::default()
        }
    }

    #[test]
    fn filters_that_people_confuse_are_near() {
        use Protocol::{Mqtt, Nats};
        let near = [
            (filter(Nats, "a.>"), filter(Mqtt, "a/#")),
            (filter(Mqtt, "/a/b"), filter(Mqtt, "a/b")),
            (filter(Mqtt, "A/b"), filter(Mqtt, "a/b")),
        ];
        for (one, other) in near {
            assert!(is_near(&one, &other) && is_near(&other, &one), "{one:?} {other:?}");
        }
        assert!(!is_near(&filter(Nats, "a.*"), &filter(Mqtt, "a/+")), "they are one filter, and one group");
        assert!(!is_near(&filter(Mqtt, "a/b"), &filter(Mqtt, "a/c")));
        let named =
            |filter| Named { group: group(0, 0, &[]), bindings: Vec::new(), filter: Some(filter), is_replaced: false };
        let told = explain(vec![named(filter(Nats, "a.>")), named(filter(Mqtt, "a/#"))]).findings;
        assert_eq!(told.len(), 1);
        assert!(told[0].starts_with("a.> and a/# look alike") && told[0].contains("; a/# also matches"), "{told:?}");
    }

    #[test]
    fn each_state_has_its_words() {
        let bound = ["amq.topic a.#".to_owned()];
        let table: &[(GroupDocument, &[String], &str)] = &[
            (group(0, 0, &[None]), &[], "only publishes to its name"),
            (group(0, 0, &[None]), &bound, "none came"),
            (group(0, 3, &[None]), &bound, "members hold 3"),
            (group(5, 0, &[]), &bound, "5 messages wait for somebody"),
            (group(5, 1, &[Some("its window is full")]), &bound, "every member is skipped"),
            (group(5, 1, &[Some("its window is full"), None]), &bound, "handed out at once"),
        ];
        for (group, bindings, words) in table {
            let findings = of_group(group, bindings);
            assert!(findings.iter().any(|finding| finding.contains(words)), "{findings:?} without {words}");
        }
    }
}
