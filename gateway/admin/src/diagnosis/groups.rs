//! The checks of groups: members that do not acknowledge, messages that nobody reads, backlogs that grow.

use braid_catalog::Catalog;
use braid_types::Overflow;

use super::finding::{
    Finding,
    Severity::{Failure, Warning},
};
use crate::{dead_letters::Origins, document::GroupDocument, explanation::held_for_long, limits::BACKLOG_MESSAGES_MIN};

const UNACKNOWLEDGED: &str = "Unless its work takes that long, the program hangs or never acknowledges. \
    `braidmq connection close ADDRESS` gives its messages to others; x-consumer-timeout does so by itself.";
const UNREAD: &str =
    "Start its consumer, or see whether that uses another name or vhost. If nobody needs it: `braidmq group delete`.";
const DEAD: &str = "Mend why they died (the console shows the reason), then `braidmq group move NAME --back`.";

/// What is wrong with groups, the longest first.
pub(crate) fn check(groups: &[GroupDocument], origins: &Origins) -> Vec<Finding> {
    let mut groups: Vec<&GroupDocument> =
        groups.iter().filter(|group| group.is_away || group.ready + group.unacked > 0).collect();
    groups.sort_by_key(|group| std::cmp::Reverse(group.ready + group.unacked));
    groups.into_iter().filter_map(|group| Some(worst(group, origins)?.of_group(&group.vhost, &group.name))).collect()
}

/// The groups that are at their length limit.
pub(crate) fn full(groups: &[GroupDocument], catalog: &Catalog) -> Vec<Finding> {
    let finding = |group: &GroupDocument| {
        let settings = &catalog.group(group.vhost.as_bytes(), group.name.as_bytes())?.options.settings;
        let most = settings.messages_max.filter(|most| group.ready >= *most)?;
        let then = if settings.overflow == Overflow::DropHead {
            "each new message drops the oldest"
        } else {
            "publishes are refused"
        };
        let remedy = "Consume it, or raise the limit: x-max-length, or max-length in `braidmq policy list`.";
        Some(
            Finding::new(Warning, "backlog", format!("it is at its length limit of {most}: {then}"), remedy)
                .of_group(&group.vhost, &group.name),
        )
    };
    groups.iter().filter(|group| group.ready > 0).filter_map(finding).collect()
}

fn worst(group: &GroupDocument, origins: &Origins) -> Option<Finding> {
    let GroupDocument { ready, members, published_per_s, delivered_per_s, .. } = group;
    if group.is_away {
        let what = if group.class == "quorum" {
            "nobody leads it".into()
        } else {
            format!("its node {} is down", group.leader)
        };
        return Some(Finding::new(Failure, "health", what, "Bring the missing nodes back: `braidmq cluster status`."));
    }
    if let Some(what) = members.iter().max_by_key(|member| member.held_ms).and_then(held_for_long) {
        return Some(Finding::new(Warning, "acknowledgements", format!("{what}; {ready} more wait"), UNACKNOWLEDGED));
    }
    // A session is there to keep messages for a client that is away.
    if *ready == 0 || group.kind == "session" {
        return None;
    }
    if members.is_empty() && *delivered_per_s == 0.0 {
        return Some(match origins.of(group) {
            [] => Finding::new(Warning, "readers", format!("nobody reads it, and it holds {ready} messages"), UNREAD),
            from => {
                Finding::new(Warning, "readers", format!("it holds {ready} dead letters of {}", from.join(", ")), DEAD)
            }
        });
    }
    let reasons: Option<Vec<&str>> = members.iter().map(|member| member.skipped.as_deref()).collect();
    if let Some([why, ..]) = reasons.as_deref().filter(|_| group.unacked == 0 && *delivered_per_s == 0.0) {
        let what = format!("{ready} messages wait, and every member is skipped: {why}");
        return Some(Finding::new(
            Warning,
            "readers",
            what,
            "`braidmq group explain` has the members, with their filters.",
        ));
    }
    (*ready >= BACKLOG_MESSAGES_MIN && published_per_s > delivered_per_s).then(|| {
        let what = format!("{ready} messages wait; {published_per_s:.0} a second come, and {delivered_per_s:.0} go");
        Finding::new(
            Warning,
            "backlog",
            what,
            "Add consumers, or raise their prefetch; `braidmq group explain` says who is skipped.",
        )
    })
}
