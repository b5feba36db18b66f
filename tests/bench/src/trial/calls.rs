//! The latency of single calls, ours and the peer's in turn.

use std::io;
use std::time::{Duration, Instant};

use super::Plan;
use crate::amqp::Session;
use crate::broker::Broker;
use crate::{Protocol, Target};

/// Each side has so many turns, so that what else the machine does hits both.
const TURNS: u64 = 10;

/// A call about a queue of a type.
type Call = fn(&mut Session, &str, &str) -> io::Result<()>;

const CALLS: [(&str, Call); 2] =
    [("empty get", |session, queue, _| session.get_nothing(queue)), ("redeclare", Session::declare)];

/// Says the median of each call, for classic and quorum queues.
pub(super) fn run(plan: &Plan, say: &dyn Fn(&str)) -> io::Result<()> {
    let ours = Broker::start("calls", &plan.settings)?;
    let peer = Target::from_environment("peer", Protocol::Amqp).map_err(io::Error::other)?;
    let addresses = [ours.amqp].into_iter().chain(peer.map(|peer| peer.address));
    let mut sessions = addresses.map(Session::open).collect::<io::Result<Vec<_>>>()?;
    for queue_type in ["classic", "quorum"] {
        let queue = format!("bench-calls-{queue_type}");
        sessions.iter_mut().try_for_each(|session| session.declare(&queue, queue_type))?;
        for (name, call) in CALLS {
            let mut times = vec![Vec::new(); sessions.len()];
            for _ in 0..TURNS {
                for (session, times) in sessions.iter_mut().zip(&mut times) {
                    for _ in 0..plan.count(500) {
                        let began = Instant::now();
                        call(session, &queue, queue_type)?;
                        times.push(began.elapsed());
                    }
                }
            }
            let medians: Vec<Duration> = times.into_iter().map(median).collect();
            let beside = medians
                .get(1)
                .map(|peer| format!(", peer {peer:.0?}: {:.2} times", medians[0].div_duration_f64(*peer)));
            say(&format!("{name}, {queue_type}: p50 {:.0?}{}", medians[0], beside.unwrap_or_default()));
        }
    }
    Ok(())
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}
