//! Some of what `RESULTS.md` shows, each time that the tests run: nodes die, freeze and stop while clients of all of them publish to a
//! replicated queue and consume it.

use braid_cluster_tests::{Fault, Storm, times, until_voters};
use braid_conformance::Outcome;

const FAULTS: [Fault; 4] = [Fault::KillLeader, Fault::PauseLeader, Fault::KillTwo, Fault::StopLeader];

#[tokio::test(flavor = "multi_thread")]
async fn nothing_confirmed_is_lost_and_nothing_acknowledged_comes_again() -> Outcome {
    let (sites, mut fleet) = Fault::KillLeader.fleet("").await?;
    until_voters(&fleet.nodes[1], 3).await?;
    let storm = Storm::begin(&fleet, 8).await?;
    for _ in 0..times(1) {
        for fault in FAULTS {
            fault.strike(&mut fleet, &sites).await?;
        }
    }
    let findings = storm.end(&fleet).await?;
    assert!(findings.confirmed > 0 && findings.is_clean(), "{findings:?}");
    Ok(())
}
