//! `braidmq policy`.

use clap::{Args, Subcommand};

use super::{
    http_server::{HttpServer, View},
    pair::{Pair, pair},
};

/// Look at policies, and change them.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum PolicyCommand {
    /// The policies of all vhosts.
    List(View),
    /// Make a policy, or replace it.
    Set {
        #[command(flatten)]
        policy: PolicyName,
        /// The names that it applies to: a regular expression
        pattern: String,
        /// What it says, such as max-length=1000
        #[arg(value_name = "KEY=VALUE", required = true, value_parser = pair)]
        definition: Vec<Pair>,
        /// Of several policies that match, the highest applies
        #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
        priority: i64,
        /// What it applies to
        #[arg(long, default_value = "queues", value_parser = ["queues", "classic_queues", "quorum_queues", "exchanges", "all"])]
        apply_to: String,
    },
    /// Remove a policy.
    Clear(PolicyName),
}

/// One policy.
#[derive(Clone, Debug, Args)]
pub(crate) struct PolicyName {
    /// Name of the policy
    pub(crate) name: String,
    /// Its vhost
    #[arg(long, default_value = "/")]
    pub(crate) vhost: String,
    /// An operator policy: a bound for what others say
    #[arg(long)]
    pub(crate) operator: bool,
    #[command(flatten)]
    pub(crate) server: HttpServer,
}
