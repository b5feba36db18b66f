//! `braid-sim SEED`: a whole cluster in one process, from one seed. `braid-sim partition SEED`: one replicated partition of such a
//! cluster, which is much quicker. `FIRST..END` in the place of a seed runs many, each in a process of its own, and names those that
//! broke a promise. `--log` says everything that happens.
#![forbid(unsafe_code)]

mod clients;
mod cluster;
mod connection;
mod host;
mod ledger;
mod network;
mod partition;
mod scenario;
mod trace;

use std::error::Error;
use std::io;
use std::num::NonZero;
use std::ops::Range;
use std::process::{Command, ExitCode, Stdio};

use mad_turmoil::time::SimClocksGuard;
use parking_lot::Mutex;
use rand::SeedableRng;
use rand::rngs::StdRng;
use tempfile::TempDir;

use crate::trace::Trace;

/// Set for a process whose memory begins at the same addresses in each run.
const FIXED_ADDRESSES: &str = "BRAID_SIM_FIXED_ADDRESSES";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if std::env::var_os(FIXED_ADDRESSES).is_none() {
        return with_fixed_addresses(&arguments).unwrap_or_else(|error| {
            say(&format!("braid-sim: setarch (util-linux): {error}"));
            ExitCode::from(2)
        });
    }
    let is_shown = arguments.iter().any(|argument| argument == "--log");
    let words: Vec<&str> = arguments.iter().map(String::as_str).filter(|word| !word.starts_with("--")).collect();
    let (scene, seeds) = match words[..] {
        ["partition", seeds] => (Scene::Partition, seeds_of(seeds)),
        [seeds] => (Scene::Cluster, seeds_of(seeds)),
        _ => (Scene::Cluster, None),
    };
    let ended = match seeds {
        Some(Seeds::One(seed)) => run_one(scene, seed, is_shown),
        Some(Seeds::Many(seeds)) => run_many(scene, seeds),
        None => Err("usage: braid-sim [partition] SEED | FIRST..END [--log]".into()),
    };
    match ended {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            say(&format!("braid-sim: {error}"));
            ExitCode::from(2)
        }
    }
}

/// Runs this program once more. Hash tables of hashbrown take their seeds from addresses, and their order decides who is
/// told first.
fn with_fixed_addresses(arguments: &[String]) -> io::Result<ExitCode> {
    let mut program = Command::new("setarch");
    program.arg("--addr-no-randomize").arg(std::env::current_exe()?).args(arguments).env(FIXED_ADDRESSES, "yes");
    let code = program.status()?.code().and_then(|code| u8::try_from(code).ok());
    Ok(code.map_or(ExitCode::FAILURE, ExitCode::from))
}

/// What is simulated.
#[derive(Clone, Copy)]
enum Scene {
    Cluster,
    Partition,
}

enum Seeds {
    One(u64),
    Many(Range<u64>),
}

fn seeds_of(text: &str) -> Option<Seeds> {
    match text.split_once("..") {
        Some((first, end)) => Some(Seeds::Many(first.parse().ok()?..end.parse().ok()?)),
        None => text.parse().ok().map(Seeds::One),
    }
}

/// Runs one seed, and says what came of it in one line. True: every promise was kept.
fn run_one(scene: Scene, seed: u64, is_shown: bool) -> Result<bool, Box<dyn Error>> {
    // Everything in this process that asks for randomness or the time gets the simulation's.
    mad_turmoil::rand::set_rng(StdRng::seed_from_u64(seed));
    // In memory where the machine has such a folder: what the catalog syncs there survives each simulated crash anyway.
    // Without a clock every process makes up the same names, and `tempfile` draws on the seed's randomness after three that are taken.
    let own = format!("braid-sim-{:010}-", std::process::id());
    let directory = TempDir::with_prefix_in(&own, "/dev/shm").or_else(|_| TempDir::with_prefix(&own))?;
    // The nodes' folders have the same names in each run: they are logged.
    std::env::set_current_dir(directory.path())?;
    let clocks = SimClocksGuard::init();
    let trace = Trace::start(matches!(scene, Scene::Cluster), is_shown);
    let ended = match scene {
        Scene::Cluster => cluster::run(seed).map(|verdict| (verdict.to_string(), verdict.violations.is_empty())),
        Scene::Partition => partition::run(seed).map(|verdict| (verdict.to_string(), verdict.violations.is_empty())),
    };
    let (sum, lines) = trace.sum();
    drop(clocks);
    let (verdict, is_good) = ended?;
    say(&format!("seed {seed}: trace {sum:016x} of {lines} lines, {verdict}"));
    Ok(is_good)
}

/// Runs each seed in a process of its own, because clocks and randomness are those of the process; as many at a time as there are
/// processors.
fn run_many(scene: Scene, seeds: Range<u64>) -> Result<bool, Box<dyn Error>> {
    let (next, broken) = (Mutex::new(seeds.clone()), Mutex::new(Vec::new()));
    let program = std::env::current_exe()?;
    let work = || -> io::Result<()> {
        loop {
            let Some(seed) = next.lock().next() else { return Ok(()) };
            let mut command = Command::new(&program);
            if let Scene::Partition = scene {
                command.arg("partition");
            }
            let output = command.arg(seed.to_string()).stderr(Stdio::null()).output()?;
            let said = String::from_utf8_lossy(&output.stdout);
            say(said.trim_end());
            if !output.status.success() {
                broken.lock().push(seed);
            }
        }
    };
    std::thread::scope(|scope| {
        let workers = std::thread::available_parallelism().map_or(1, NonZero::get);
        let working: Vec<_> = (0..workers).map(|_| scope.spawn(work)).collect();
        working.into_iter().try_for_each(|worker| worker.join().unwrap_or_else(|_| Err(io::Error::other("a panic"))))
    })?;
    let mut broken = broken.into_inner();
    broken.sort_unstable();
    say(&format!("{} seeds; those that broke a promise: {broken:?}", seeds.end - seeds.start));
    Ok(broken.is_empty())
}

fn say(text: &str) {
    use io::Write;
    // Without standard output there is nobody to tell.
    drop(writeln!(io::stdout(), "{text}"));
}
