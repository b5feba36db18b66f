//! `braidmq group`.

use clap::{Args, Subcommand};

use super::{
    http_server::View,
    pair::{Pair, pair},
};

/// Look at groups, and change them.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum GroupCommand {
    /// All groups.
    List(GroupList),
    /// One group with its members.
    Show(GroupShow),
    /// Why is nothing delivered? All groups that a name means, and what stands in the way.
    Explain(GroupShow),
    /// Make a group, and bind it.
    Declare(GroupDeclare),
    /// Drop all messages that wait in a group.
    Purge(GroupShow),
    /// Delete a group that has neither messages nor members.
    Delete {
        #[command(flatten)]
        group: GroupShow,
        /// Also with messages and members
        #[arg(long)]
        force: bool,
    },
    /// Move messages to another group, or dead letters back.
    Move(GroupMove),
}

/// `braidmq group list`
#[derive(Clone, Debug, Args)]
pub(crate) struct GroupList {
    /// Those of this vhost only
    #[arg(long)]
    pub(crate) vhost: Option<String>,
    /// Where to ask, and how to print
    #[command(flatten)]
    pub(crate) view: View,
}

/// One group.
#[derive(Clone, Debug, Args)]
pub(crate) struct GroupShow {
    /// Name of the group
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// Its vhost
    #[arg(long, default_value = "/")]
    pub(crate) vhost: String,
    /// Where to ask, and how to print
    #[command(flatten)]
    pub(crate) view: View,
}

/// `braidmq group declare`
#[derive(Clone, Debug, Args)]
pub(crate) struct GroupDeclare {
    #[command(flatten)]
    pub(crate) group: GroupShow,
    /// Where its messages are kept [default: quorum in a cluster, else disk]
    #[arg(long, value_parser = ["memory", "disk", "quorum"])]
    pub(crate) class: Option<String>,
    /// Bind it with this key, in AMQP's notation: 'jobs.*'; may be repeated
    #[arg(long, value_name = "KEY")]
    pub(crate) bind: Vec<String>,
    /// The exchange of those bindings; the default is where MQTT and NATS clients publish
    #[arg(long, default_value = "amq.topic")]
    pub(crate) exchange: String,
    /// An argument, such as x-max-length=1000; may be repeated
    #[arg(long = "arg", value_name = "NAME=VALUE", value_parser = pair)]
    pub(crate) arguments: Vec<Pair>,
}

/// `braidmq group move`
#[derive(Clone, Debug, Args)]
pub(crate) struct GroupMove {
    #[command(flatten)]
    pub(crate) group: GroupShow,
    /// The group that they go to
    #[arg(long, value_name = "NAME", required_unless_present = "back", conflicts_with = "back")]
    pub(crate) to: Option<String>,
    /// Each dead letter to the group that it last died in
    #[arg(long)]
    pub(crate) back: bool,
    /// So many of the first [default: all that wait now]
    #[arg(long)]
    pub(crate) count: Option<u64>,
}
