//! The cost of distance: the same scene on one node, and on two, where what the clients use is on the other one.

use std::io;
use std::net::SocketAddr;

use super::Plan;
use crate::broker::Broker;
use crate::{Protocol, SCENES, Scene, Target, compare, load};

/// Scenes whose publisher and consumer both use a node that leads nothing.
const THROUGH: [&str; 1] = ["A1"];

/// Scenes whose publisher and consumer are on different nodes.
const ACROSS: [&str; 2] = ["N1", "M1"];

/// Runs the scenes; processor time and memory are those of both nodes.
pub(super) fn run(plan: &Plan, say: &dyn Fn(&str)) -> io::Result<()> {
    let alone = Broker::start("alone", &plan.settings)?;
    let leads = Broker::start("leads", &plan.settings)?;
    let joins = [format!("cluster.join={}", leads.peers), "groups.partitions=0".to_owned()];
    let follows = Broker::start("follows", &[&plan.settings[..], &joins].concat())?;
    for scene in SCENES {
        let publish = match scene.name {
            name if THROUGH.contains(&name) => &follows,
            name if ACROSS.contains(&name) => &leads,
            _ => continue,
        };
        let far = Target {
            login: None,
            side: "far",
            address: address(publish, scene),
            consume: address(&follows, scene),
            pids: vec![leads.pid()?, follows.pid()?],
            http: None,
        };
        let here = address(&alone, scene);
        let here =
            Target { login: None, side: "here", address: here, consume: here, pids: vec![alone.pid()?], http: None };
        let measure = |target| load::run(scene, target, plan.durations).map_err(io::Error::other);
        say(&compare(scene, &[("far", measure(&far)?), ("here", measure(&here)?)]));
    }
    Ok(())
}

fn address(broker: &Broker, scene: &Scene) -> SocketAddr {
    match scene.protocol {
        Protocol::Amqp => broker.amqp,
        Protocol::Mqtt => broker.mqtt,
        Protocol::Nats => broker.nats,
    }
}
