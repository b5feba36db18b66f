//! Trials: measurements that need a broker of their own, because they stop it, kill it or look at an idle one.
//!
//! Each starts the binary that `BRAIDMQ` names, on a data folder in the folder for temporary files (`TMPDIR`), which has
//! to be on the disk that is to be measured. A trial fails when messages or queues are missing, never because of a figure.

mod backlog;
mod calls;
mod devices;
mod distance;
mod durable_recovery;
mod fan_out;
mod idle_groups;
mod plan;
mod queues;
mod replicated;
mod replicated_groups;

use std::io;

pub use plan::Plan;

/// A trial.
#[derive(Clone, Copy, Debug)]
pub struct Trial {
    /// The name of its command.
    pub name: &'static str,
    /// What it shows.
    pub title: &'static str,
    run: Run,
}

/// What a trial does; it gives each figure to the second argument.
type Run = fn(&Plan, &dyn Fn(&str)) -> io::Result<()>;

impl Trial {
    /// Runs it; each figure is given to `say` as soon as it is known.
    ///
    /// # Errors
    /// When the broker does not start or does not answer, or when something is missing.
    pub fn run(&self, plan: &Plan, say: &dyn Fn(&str)) -> Result<(), String> {
        say(&format!("{}: {}", self.name, self.title));
        (self.run)(plan, say).map_err(|error| error.to_string())
    }
}

/// All trials.
pub const TRIALS: &[Trial] = &[
    Trial {
        name: "durable-recovery",
        title: "start after a kill with 1,000,000 messages of 1 KiB in a durable queue",
        run: durable_recovery::run,
    },
    Trial {
        name: "idle-groups",
        title: "memory, start and CPU of 100,000 durable queues that nobody uses",
        run: idle_groups::run,
    },
    Trial {
        name: "backlog",
        title: "publish on top of 5,000,000 messages of 256 B, then take all out after a cold start",
        run: backlog::run,
    },
    Trial {
        name: "distance",
        title: "what it costs that clients and groups are on different nodes",
        run: distance::run,
    },
    Trial {
        name: "devices",
        title: "100,000 MQTT devices that are away, a kill, and what quiet and returning ones cost",
        run: devices::run,
    },
    Trial { name: "calls", title: "how long a get from an empty queue and a redeclare take", run: calls::run },
    Trial { name: "replicated", title: "a queue that is on three nodes", run: replicated::run },
    Trial {
        name: "replicated-groups",
        title: "start, idle CPU and failover of 20,000 queues that are on three nodes",
        run: replicated_groups::run,
    },
    Trial { name: "fan-out", title: "what one publish to 10,000 durable queues writes to the log", run: fan_out::run },
];
