//! `braidmq bench`: the scenes of `tests/bench` against any broker. A run that loses a message has no figure.

use std::io::Write;
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

use braid_bench::{Durations, Measure, SCENES, Scene, Target, compare};
use serde_json::{Value, json};

use super::{error::CommandError, progress};
use crate::cli::Bench;

pub(super) fn run(bench: &Bench, output: &mut impl Write) -> Result<(), CommandError> {
    let durations =
        Durations { warm_up: Duration::from_secs(bench.warm_up), measured: Duration::from_secs(bench.seconds) };
    let login = bench.login.as_deref().map(|login| login.split_once(':').unwrap_or((login, "")));
    for scene in SCENES.iter().filter(|scene| bench.scenes.iter().any(|name| name == scene.name)) {
        let mut measures = Vec::new();
        for (number, server) in bench.server.iter().enumerate() {
            let failed = |why: String| CommandError::Outcome(format!("{} against {server}: {why}", scene.name));
            let address =
                server.to_socket_addrs().map_err(|error| failed(error.to_string()))?.min_by_key(SocketAddr::is_ipv6);
            let address = address.ok_or_else(|| failed("that name has no address".to_owned()))?;
            let (pids, login) = (
                bench.pid.get(number).into_iter().copied().collect(),
                login.map(|(user, password)| (user.into(), password.into())),
            );
            let target = Target { side: "", address, consume: address, pids, http: None, login };
            let _waiting =
                progress::spinner(&format!("{} against {server} for {} s", scene.name, bench.warm_up + bench.seconds));
            measures.push((server.as_str(), braid_bench::run(scene, &target, durations).map_err(failed)?));
        }
        if bench.json {
            measures
                .iter()
                .try_for_each(|(server, measure)| writeln!(output, "{}", document(scene, server, measure)))?;
        } else {
            writeln!(output, "{}", compare(scene, &measures))?;
        }
    }
    Ok(())
}

fn document(scene: &Scene, server: &str, measure: &Measure) -> Value {
    json!({
        "scene": scene.name, "server": server, "messages": measure.messages, "messages_per_s": measure.messages_per_s,
        "p50_ns": measure.latency.percentile_ns(500), "p99_ns": measure.latency.percentile_ns(990),
        "cpu_ns": measure.cpu_ns, "memory_bytes": measure.memory_bytes,
    })
}
