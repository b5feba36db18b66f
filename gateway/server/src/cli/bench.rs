//! `braidmq bench`.

use braid_bench::SCENES;
use clap::{
    Args,
    builder::{PossibleValue, PossibleValuesParser},
    value_parser,
};

/// Which load, at which brokers.
#[derive(Clone, Debug, Args)]
pub(crate) struct Bench {
    /// They use the queue bench-load, which is purged, and the topic bench/load
    #[arg(value_name = "SCENE", required = true, value_parser = scenes())]
    pub(crate) scenes: Vec<String>,
    /// Any broker that speaks the scenes' protocol there, without TLS; given twice, the two are compared
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:6720")]
    pub(crate) server: Vec<String>,
    /// The process of each, if it is on this machine: for processor time and memory
    #[arg(long)]
    pub(crate) pid: Vec<u32>,
    /// Who to be [default: guest for AMQP, else nobody]
    #[arg(long, value_name = "USER:PASSWORD", env = "BRAIDMQ_LOGIN", hide_env_values = true)]
    pub(crate) login: Option<String>,
    /// How long each scene is measured
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u64).range(1..=3_600))]
    pub(crate) seconds: u64,
    /// Seconds of load before that
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u64).range(0..=3_600))]
    pub(crate) warm_up: u64,
    /// A line of JSON for each run
    #[arg(long)]
    pub(crate) json: bool,
}

fn scenes() -> PossibleValuesParser {
    PossibleValuesParser::new(SCENES.iter().map(|scene| PossibleValue::new(scene.name).help(scene.title)))
}
