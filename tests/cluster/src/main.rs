//! `cargo run --release -p braid-cluster-tests -- [FAULT …] [--times N]`: has things happen to a cluster of three real nodes while clients
//! work, and prints the table of `RESULTS.md`. Without a fault: all of them.
#![forbid(unsafe_code)]

use std::process::ExitCode;
use std::time::Duration;

use braid_cluster_tests::{Fault, Findings, Footprint, Storm, until_voters};
use braid_conformance::{Failure, say};

/// Between the faults of one run clients work undisturbed for so long.
const CALM: Duration = Duration::from_millis(700);

/// Large messages, small files and a small cache: what a node failed to give back would show.
const BODY_BYTES: usize = 32 * 1024;
const SETTINGS: &str = "[storage]\nsegment_bytes = 8388608\ncache_bytes = 4194304\n";

#[tokio::main]
async fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let (mut faults, mut times) = (Vec::new(), 10);
    while let Some(argument) = arguments.next() {
        let known = Fault::ALL.into_iter().find(|fault| fault.name() == argument);
        match (argument.as_str(), known) {
            (_, Some(fault)) => faults.push(fault),
            ("--times", None) => times = arguments.next().and_then(|times| times.parse().ok()).unwrap_or(times),
            _ => {
                let names: Vec<String> = Fault::ALL.iter().map(|fault| fault.name()).collect();
                say(&format!("usage: [FAULT …] [--times N]; faults: {}", names.join(", ")));
                return ExitCode::from(2);
            }
        }
    }
    if faults.is_empty() {
        faults = Fault::ALL.to_vec();
    }
    say(
        "| fault | times | confirmed | lost | again after a safe ack | again unflagged | out of order | left over | longest wait p50 | p99 | kept: memory, files, disk, messages |",
    );
    say("|---|---|---|---|---|---|---|---|---|---|---|");
    let mut is_clean = true;
    for fault in faults {
        match Box::pin(row(fault, times)).await {
            Ok(is_kept) => is_clean &= is_kept,
            Err(failure) => {
                say(&format!("| {} | failed: {failure} |", fault.name()));
                is_clean = false;
            }
        }
    }
    if is_clean { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Lets a fault happen so many times to one cluster, and prints what came of it. Whether all promises were kept.
async fn row(fault: Fault, times: usize) -> Result<bool, Failure> {
    let (sites, mut fleet) = fault.fleet(SETTINGS).await?;
    until_voters(&fleet.nodes[1], 3).await?;
    let before = Footprint::of_all(&fleet).await?;
    let storm = Storm::begin(&fleet, BODY_BYTES).await?;
    let mut waits = Vec::new();
    for _ in 0..times {
        tokio::time::sleep(CALM).await;
        let (since, staying) = fault.strike(&mut fleet, &sites).await?;
        if !staying.is_empty() {
            waits.push(storm.longest_wait(since, &staying).as_millis());
        }
    }
    tokio::time::sleep(CALM).await;
    let findings = storm.end(&fleet).await?;
    waits.sort_unstable();
    let wait = |share: usize| waits.get((waits.len() * share / 100).min(waits.len().saturating_sub(1)));
    let wait = |share| wait(share).map_or_else(|| String::from("–"), |ms| format!("{ms} ms"));
    let Findings { confirmed, lost, after_ack, unflagged, unordered, forged, unanswered, left } = findings;
    let counts = format!("{confirmed} | {lost} | {after_ack} | {unflagged} | {unordered} | {left}");
    let growth = Footprint::growth(&fleet, &before).await?;
    let kept = format!("{} MiB, {}, {} MiB, {}", growth.memory_mib, growth.files, growth.disk_mib, growth.bodies);
    say(&format!("| {} | {times} | {counts} | {} | {} | {kept} |", fault.name(), wait(50), wait(99)));
    if forged + unanswered > 0 {
        say(&format!("{forged} messages were forged, {unanswered} publishes never answered"));
    }
    Ok(findings.is_clean() && growth.is_slack())
}
