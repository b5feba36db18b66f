//! Three nodes with one catalog.

use std::time::Duration;

use braid_catalog::{Command, LEVEL, NodeState};
use braid_cluster::{Error, Standing};
use tempfile::TempDir;

use crate::kit::{TestNode, declare, declared};

async fn three() -> (Vec<TestNode>, Vec<TempDir>) {
    let directories: Vec<TempDir> = (0..3).map(|_| tempfile::tempdir().unwrap()).collect();
    let mut nodes = vec![TestNode::start(directories[0].path(), None).await];
    let first = nodes[0].address.clone();
    for directory in &directories[1..] {
        nodes.push(TestNode::start(directory.path(), Some(&first)).await);
    }
    until("all three vote", || nodes.iter().all(|node| node.meta.members().voters.len() == 3)).await;
    (nodes, directories)
}

/// Waits for something that others see to.
async fn until(what: &str, is_so: impl Fn() -> bool) {
    for _ in 0..1_500 {
        if is_so() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("it did not come to this: {what}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_one_node_declares_is_there_on_every_other_when_it_is_answered() {
    let (nodes, _directories) = three().await;
    for number in 0..300 {
        let name = format!("q{number}");
        nodes[number % 3].declare(&name).await;
        assert!(nodes.iter().all(|node| node.has(&name)), "{name}");
    }
    let leaders: std::collections::BTreeSet<u64> = nodes[0].meta.catalog().all_groups().map(|row| row.leader).collect();
    assert_eq!(leaders.len(), 3, "groups are spread over the nodes");
    for node in nodes {
        node.kill().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_an_older_node_does_not_know_waits_until_it_is_upgraded() {
    let directories: Vec<TempDir> = (0..3).map(|_| tempfile::tempdir().unwrap()).collect();
    let older = TestNode::open_at(directories[0].path(), None, LEVEL - 1).await.unwrap();
    older.meta.node_started().await.unwrap();
    let newer = TestNode::start(directories[1].path(), Some(&older.address)).await;
    until("the newer one serves", || *newer.meta.standing().borrow() == Standing::Serving).await;
    let new = || Command::SetParameter(Box::new(braid_catalog::Parameter::Global { name: "a".into(), value: None }));
    assert!(matches!(newer.meta.propose(new()).await, Err(Error::Unavailable(_))));
    older.kill().await;
    let upgraded = TestNode::start(directories[0].path(), None).await;
    until("all know more", || newer.meta.catalog().level() == LEVEL).await;
    assert!(newer.meta.propose(new()).await.is_ok());
    let late = TestNode::open_at(directories[2].path(), Some(&upgraded.address), LEVEL - 1).await;
    assert!(matches!(late, Err(Error::NotLetIn(why)) if why.contains("later version")));
    for node in [upgraded, newer] {
        node.kill().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_catalog_outlives_its_leader_and_gives_the_lost_node_up() {
    let (mut nodes, directories) = three().await;
    let (passing, _) = declared(&nodes[0].meta, {
        let Command::DeclareGroup { vhost, name, durable, exclusive, auto_delete, arguments, suffix, .. } =
            declare("passing", false, None)
        else {
            panic!("it is a declare")
        };
        let node = nodes[0].meta.identity().node_id;
        Command::DeclareGroup { vhost, name, durable, exclusive, auto_delete, arguments, suffix, node }
    })
    .await;
    assert_eq!(passing.leader, 1);
    assert!(nodes[0].meta.members().is_leader);
    nodes.remove(0).kill().await;
    nodes[0].declare("after").await;
    assert!(nodes[1].has("after"));
    let state = |node: &TestNode| node.meta.catalog().member(1).unwrap().state;
    until("the lost node is given up", || nodes.iter().all(|node| state(node) == NodeState::Lost)).await;
    assert!(!nodes[0].has("passing"), "it went with its node");
    assert!(nodes.iter().all(|node| *node.meta.standing().borrow() == Standing::Serving), "the others go on");

    let back = TestNode::start(directories[0].path(), None).await;
    assert!(back.has("after"));
    assert_eq!(state(&nodes[1]), NodeState::Running);
    for node in nodes.into_iter().chain([back]) {
        node.kill().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_nobody_serves_and_all_come_back_by_themselves() {
    let (mut nodes, directories) = three().await;
    nodes[0].declare("kept").await;
    let last = nodes.remove(1);
    for node in nodes {
        node.kill().await;
    }
    until("the lease has ended", || *last.meta.standing().borrow() == Standing::Alone).await;
    last.kill().await;
    let starts = directories.iter().rev().map(|directory| TestNode::start(directory.path(), None));
    let nodes = futures_util::future::join_all(starts).await;
    assert!(nodes.iter().all(|node| node.has("kept")));
    nodes[2].declare("more").await;
    assert!(nodes.iter().all(|node| node.has("more")));
    for node in nodes {
        node.kill().await;
    }
}
