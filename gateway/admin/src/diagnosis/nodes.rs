//! The checks of nodes: disk, memory, open files, health, lag, clock, ports, certificates.

use std::ops::RangeInclusive;

use super::checkup::Checkup;
use super::finding::{
    Finding,
    Severity::{Failure, Warning},
};
use crate::health::{NO_ANSWER, NO_LEADER};
use crate::limits::{
    CERTIFICATE_ENDS_SOON_DAYS, CLOCKS_APART_MS, DISK_PLENTY_BYTES, LAG_ENTRIES_MIN, NEARLY_FULL_PERCENT,
};

const DISK: &str = "Free space on the disk of its data directory, or enlarge it; `braidmq top` shows the longest groups. \
    Publishers go on by themselves. Never delete files of the log.";
const MEMORY: &str =
    "Consume or purge the longest groups (`braidmq top`), make them durable, or raise limits.memory_bytes_max.";
const FILES: &str = "Raise the limit of open files (LimitNOFILE, ulimit -n), or look for a client that leaks connections: \
    `braidmq connection list`.";
const SILENT: &str = "Look whether its process runs, has processor time, and is reached by the others (`braidmq cluster status`). \
    If it is gone for good: `braidmq cluster forget`.";
const LAG: &str = "Look at its disk, its processor and its network. Stop no other node until it has caught up.";
const PLAIN: &str =
    "Unless a proxy ends TLS before it, set tls.certificate_file and tls.key_file; `braidmq cert` makes them.";
const RENEW: &str = "Replace the files tls.certificate_file and tls.key_file; the node reads them without a restart.";

/// What is wrong with `nodes`, which were asked in the time `asked_ms` of this node's clock.
pub(crate) fn check(nodes: &[u64], checkups: &[Checkup], asked_ms: &RangeInclusive<u64>) -> Vec<Finding> {
    let mut all = Vec::new();
    for node in nodes {
        let mut found = match checkups.iter().find(|checkup| checkup.vitals.node == *node) {
            Some(checkup) => [resources(checkup), health(checkup, checkups), surroundings(checkup, asked_ms)].concat(),
            None => vec![Finding::new(
                Failure,
                "health",
                "it does not answer: it is down, cut off, or very slow".into(),
                SILENT,
            )],
        };
        let lag = checkups.iter().filter_map(|checkup| checkup.lags.get(node)).max();
        let entries = lag.copied().unwrap_or(0);
        let own = checkups.iter().filter(|checkup| checkup.vitals.node == *node);
        let is_late = own.flat_map(|own| &own.troubles).any(|trouble| is_lag(trouble, checkups));
        if is_late || entries >= LAG_ENTRIES_MIN {
            let what = format!("it lags: it is slower than the other nodes, and up to {entries} entries behind them");
            found.push(Finding::new(Warning, "lag", what, LAG));
        }
        all.extend(found.into_iter().map(|finding| finding.of_node(*node)));
    }
    all
}

fn resources(Checkup { vitals, disk_bytes, held_bytes, .. }: &Checkup) -> Vec<Finding> {
    let (has, mut found) = (&vitals.resources, Vec::new());
    let is_nearly_full = |used: u64, all: u64| all > 0 && used.saturating_mul(100) / all >= NEARLY_FULL_PERCENT;
    let disk = format!("{} of {} MiB are free", has.disk_free >> 20, disk_bytes >> 20);
    if has.disk_free_alarm {
        found.push(Finding::new(Failure, "disk", format!("the disk is full, and publishers wait: {disk}"), DISK));
    } else if is_nearly_full(disk_bytes.saturating_sub(has.disk_free), *disk_bytes) && has.disk_free < DISK_PLENTY_BYTES
    {
        found.push(Finding::new(Warning, "disk", format!("the disk is nearly full: {disk}"), DISK));
    }
    let memory = format!("messages take {} of {} MiB", held_bytes >> 20, has.mem_limit >> 20);
    if has.mem_alarm {
        found.push(Finding::new(Failure, "memory", format!("publishers wait for memory: {memory}"), MEMORY));
    } else if is_nearly_full(*held_bytes, has.mem_limit) {
        found.push(Finding::new(Warning, "memory", memory, MEMORY));
    }
    if is_nearly_full(has.fd_used, has.fd_total) {
        found.push(Finding::new(
            Warning,
            "limits",
            format!("{} of {} files are open", has.fd_used, has.fd_total),
            FILES,
        ));
    }
    if is_nearly_full(vitals.connections, vitals.connections_max) {
        let what =
            format!("it has {} of {} connections (limits.connections_max)", vitals.connections, vitals.connections_max);
        found.push(Finding::new(Warning, "limits", what, FILES));
    }
    found
}

/// A node that sees no commit of a partition in time, while most nodes do, is the slow one.
fn is_lag(trouble: &String, all: &[Checkup]) -> bool {
    (trouble.ends_with(NO_LEADER) || trouble.ends_with(NO_ANSWER))
        && all.iter().filter(|node| !node.troubles.contains(trouble)).count() > all.len() / 2
}

fn health(Checkup { failures, troubles, .. }: &Checkup, all: &[Checkup]) -> Vec<Finding> {
    // Other checks say more about these.
    let is_told = |trouble: &&String| trouble.starts_with("publishers wait") || trouble.starts_with("node ");
    let failures = failures.iter().map(|what| (what, "Mend the cause, and start the node again."));
    let troubles = troubles.iter().filter(|trouble| !is_told(trouble) && !is_lag(trouble, all));
    let troubles = troubles.map(|what| (what, "See `braidmq cluster status`, and the node's log."));
    failures.chain(troubles).map(|(what, remedy)| Finding::new(Failure, "health", what.clone(), remedy)).collect()
}

fn surroundings(Checkup { vitals, at_ms, .. }: &Checkup, asked_ms: &RangeInclusive<u64>) -> Vec<Finding> {
    let mut found = Vec::new();
    let apart_ms = asked_ms.start().saturating_sub(*at_ms).max(at_ms.saturating_sub(*asked_ms.end()));
    if apart_ms > CLOCKS_APART_MS {
        let what = format!("its clock is {} s from that of the node that was asked", apart_ms / 1_000);
        found.push(Finding::new(
            Warning,
            "clock",
            what,
            "Run NTP on all machines: tokens and certificates end by the clock.",
        ));
    }
    match vitals
        .certificate_ends_at_s
        .map(|ends_at_s| ends_at_s.checked_sub(at_ms / 1_000).map(|left_s| left_s / 86_400))
    {
        Some(None) => found.push(Finding::new(Failure, "certificates", "its certificate has expired".into(), RENEW)),
        Some(Some(days)) if days < CERTIFICATE_ENDS_SOON_DAYS => {
            found.push(Finding::new(Warning, "certificates", format!("its certificate expires in {days} days"), RENEW));
        }
        Some(Some(_)) => {}
        None => found.extend(vitals.listeners.iter().find(|(_, address)| !address.ip().is_loopback()).map(
            |(_, address)| {
                Finding::new(
                    Warning,
                    "ports",
                    format!("it listens on {address} without TLS: passwords can be read on the way"),
                    PLAIN,
                )
            },
        )),
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    fn found(change: impl FnOnce(&mut Checkup)) -> Vec<String> {
        let mut checkup = Checkup { at_ms: NOW_MS, disk_bytes: 1_000, ..Checkup::default() };
        let has = &mut checkup.vitals.resources;
        (has.disk_free, has.fd_total, has.mem_limit) = (500, 1_000, 1_000);
        change(&mut checkup);
        let findings = check(&[0], &[checkup], &(NOW_MS - 5..=NOW_MS + 5));
        findings.iter().map(|finding| format!("{:?} {}", finding.severity, finding.check)).collect()
    }

    #[test]
    fn a_node_that_alone_misses_a_leader_lags() {
        let checks = |missing: u64| {
            let mut all: Vec<Checkup> = (0..3).map(|_| Checkup::default()).collect();
            for (node, checkup) in (0..).zip(&mut all) {
                checkup.vitals.node = node;
                checkup.troubles.extend((node < missing).then(|| format!("partition 512 {NO_LEADER}")));
            }
            check(&[0, 1, 2], &all, &(0..=0)).into_iter().map(|finding| finding.check).collect::<Vec<_>>()
        };
        assert_eq!(checks(1), ["lag"]);
        assert_eq!(checks(3), ["health"; 3]);
    }

    #[test]
    fn each_fault_of_a_node_is_one_finding() {
        assert!(found(|_| {}).is_empty());
        assert_eq!(found(|node| node.vitals.node = 7), ["Failure health"]);
        assert_eq!(found(|node| node.vitals.resources.disk_free = 50), ["Warning disk"]);
        assert_eq!(found(|node| node.vitals.resources.disk_free_alarm = true), ["Failure disk"]);
        assert_eq!(found(|node| node.held_bytes = 950), ["Warning memory"]);
        assert_eq!(found(|node| node.vitals.resources.fd_used = 950), ["Warning limits"]);
        assert_eq!(found(|node| node.lags = [(0, 5_000)].into()), ["Warning lag"]);
        assert_eq!(found(|node| node.at_ms -= 9_000), ["Warning clock"]);
        assert_eq!(found(|node| node.at_ms += 9_000), ["Warning clock"]);
        assert_eq!(found(|node| node.vitals.listeners.push(("any".into(), ([0; 4], 1).into()))), ["Warning ports"]);
        assert_eq!(found(|node| node.vitals.certificate_ends_at_s = Some(1)), ["Failure certificates"]);
        assert_eq!(
            found(|node| node.vitals.certificate_ends_at_s = Some(NOW_MS / 1_000 + 9)),
            ["Warning certificates"]
        );
        assert!(found(|node| node.vitals.certificate_ends_at_s = Some(NOW_MS)).is_empty());
    }
}
