//! Scene A3: a queue that is on three nodes, with clients at the one that leads it, and at the two others.

use std::io;

use super::Plan;
use crate::broker::Broker;
use crate::scene::A3;
use crate::{Target, compare, load};

/// Runs the scene; processor time and memory are those of all nodes.
pub(super) fn run(plan: &Plan, say: &dyn Fn(&str)) -> io::Result<()> {
    let first = Broker::start("first", &plan.settings)?;
    let joins = [&plan.settings[..], &[format!("cluster.join={}", first.peers)]].concat();
    let (second, third) = (Broker::start("second", &joins)?, Broker::start("third", &joins)?);
    let target = |side, publish: &Broker, consume: &Broker| -> io::Result<Target> {
        let pids = vec![first.pid()?, second.pid()?, third.pid()?];
        Ok(Target { login: None, side, address: publish.amqp, consume: consume.amqp, pids, http: Some(first.http) })
    };
    let mut targets = vec![target("near", &first, &first)?, target("far", &second, &third)?];
    targets.extend(Target::from_environment("peer", A3.protocol).map_err(io::Error::other)?);
    let mut measures = Vec::new();
    for target in &targets {
        measures.push((target.side, load::run(&A3, target, plan.durations).map_err(io::Error::other)?));
    }
    say(&compare(&A3, &measures));
    Ok(())
}
