//! What changes the catalog. Every command is decided from the state alone, in the order of the meta log.

use alloc::{boxed::Box, string::String, vec::Vec};

use braid_types::{BindTarget, ConnectionId, Filter, GroupId, Headers, PartitionId, RetryAfter};
use bytes::Bytes;

use crate::{
    Parameter, Quota, QuotaOf, Rights,
    arguments::{find, has_unusual_timeout},
    exchange::DELAYING,
    options::retry_after,
};

/// What this program reads of commands and catalogs: it grows with every new kind of command and every new form of the catalog.
/// That of a cluster is the lowest of its nodes.
pub const LEVEL: u32 = 2;

/// A command. One that cannot be carried out changes nothing and is answered by [`crate::Reply::Refused`].
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Makes a vhost with its predeclared exchanges; an existing one stays as it is. Answer: `Vhost`.
    CreateVhost {
        /// Its name.
        name: Bytes,
    },
    /// Removes a vhost with all that is in it. Answer: `Done`, also when there was none.
    DeleteVhost {
        /// Its name.
        name: Bytes,
    },
    /// Makes a user or replaces it. Answer: `Done`.
    PutUser {
        /// Its name.
        name: Bytes,
        /// The hash of its password, in PHC string form; never the password.
        password_hash: String,
        /// What it may do in administration.
        tags: Vec<String>,
        /// If it is new, it may do everything in the vhosts that there are. All users of earlier versions could.
        may_all: bool,
    },
    /// Says what a user may do in a vhost. Answer: `Done`; refused when there is no such user or vhost.
    SetRights {
        /// Its name.
        user: Bytes,
        /// In which vhost.
        vhost: Bytes,
        /// `None`: nothing.
        rights: Option<Box<Rights>>,
    },
    /// Says how much a user, or all in a vhost, may have. Answer: `Done`; refused when there is none of that name.
    SetQuota {
        /// Whose.
        of: QuotaOf,
        /// All of it.
        quota: Quota,
    },
    /// Sets a policy, the profile of a vhost or a global parameter. Answer: `Done`.
    SetParameter(Box<Parameter>),
    /// Removes a user. Answer: `Done`, also when there was none.
    DeleteUser {
        /// Its name.
        name: Bytes,
    },
    /// A node started (again) and offers partitions. What lived in its memory is gone, and goes from the catalog:
    /// groups that are not durable, exclusive ones, shared groups of class direct or memory; when it is the only node,
    /// non-durable exchanges too. Answer: `Done`.
    NodeStarted {
        /// The node.
        node: u64,
        /// How many partitions it offers.
        partitions: u32,
    },
    /// A node is let in, or tells where other nodes reach it. Answer: `Done`.
    PutNode {
        /// Which; 0: the one with that identity, or a new one.
        node: u64,
        /// The random number of its data directory.
        identity: u128,
        /// `HOST:PORT`
        address: Bytes,
    },
    /// A run of a node is given up: it has not said for too long that it is there, or it has stopped. What lived in its
    /// memory is gone. Answer: `Done`, also when there was a later run.
    LoseNode {
        /// The node.
        node: u64,
        /// Which run.
        incarnation: u64,
    },
    /// A node will not come back. Answer: `Done`; refused while it runs, unless it says so itself, and while groups live on
    /// it and nowhere else.
    ForgetNode {
        /// The node.
        node: u64,
        /// The run of the node that leaves; 0: it does not run.
        incarnation: u64,
        /// Such groups go with it.
        with_groups: bool,
    },
    /// A node has more or less to do than the catalog knows. Answer: `Done`.
    NodeBusy {
        /// The node.
        node: u64,
        /// How much, in steps of four times as much.
        busy: u8,
    },
    /// A partition of a node is out of service until that node starts again: no group is placed there. Answer: `Done`.
    PartitionOut {
        /// The node.
        node: u64,
        /// Which of its partitions.
        partition: PartitionId,
    },
    /// What a node had of a replicated partition is lost: its next replica there is another one, whose word counts from then on.
    /// Answer: `Done`; refused when nobody else decides.
    RenewReplica {
        /// The node.
        node: u64,
        /// The partition.
        partition: PartitionId,
        /// How often it will have begun anew then: said twice, it counts once.
        renewals: u32,
    },
    /// A node is about to go for good: others decide in its place, wherever it has a replica. It goes on following, and may stay
    /// after all: then it starts again. Answer: `Done`.
    VacateNode {
        /// The node.
        node: u64,
    },
    /// Every node reads what belongs to this level: it may be used from now on. Answer: `Done`, also when it was used before.
    RaiseLevel {
        /// Which.
        level: u32,
    },
    /// The first replicas of the node's replicated partitions are on its disk: others may join in. Answer: `Done`.
    PartitionsBegun {
        /// The node.
        node: u64,
    },
    /// Declares an exchange. Answer: `Done`; refused when one with other properties exists.
    DeclareExchange {
        /// In which vhost.
        vhost: Bytes,
        /// Its name.
        name: Bytes,
        /// AMQP's name of its kind.
        kind: Bytes,
        /// Outlives a restart.
        durable: bool,
        /// Goes with its last binding.
        auto_delete: bool,
        /// Cannot be published to.
        internal: bool,
        /// `x-` arguments.
        arguments: Headers,
    },
    /// Removes an exchange with its bindings. Answer: `Done`, also when there was none.
    DeleteExchange {
        /// In which vhost.
        vhost: Bytes,
        /// Its name.
        name: Bytes,
        /// Refuse when it has bindings.
        if_unused: bool,
    },
    /// Declares a group. Answer: `Declared`; refused when one with other properties exists.
    DeclareGroup {
        /// In which vhost.
        vhost: Bytes,
        /// Its name; empty: one is made from `suffix`.
        name: Bytes,
        /// Outlives a restart.
        durable: bool,
        /// The connection that it belongs to.
        exclusive: Option<ConnectionId>,
        /// Goes with its last consumer (the broker sees that, and deletes it).
        auto_delete: bool,
        /// `x-` arguments.
        arguments: Headers,
        /// Random, from the proposer, for the name of a group without one.
        suffix: u64,
        /// The node of its connection, where what does not last has to live; 0: anywhere.
        node: u64,
    },
    /// Removes a group with its bindings. By id, so that a late clean-up never hits a later group of the same name.
    /// Answer: `Done`, also when there was none.
    DeleteGroup {
        /// Which.
        group: GroupId,
    },
    /// Binds a declared group or an exchange to an exchange. Answer: `Done`, also when it was bound like this.
    Bind {
        /// In which vhost.
        vhost: Bytes,
        /// What gets the messages.
        target: BindTarget,
        /// The exchange that gives them, by name.
        exchange: Bytes,
        /// Routing key or pattern in AMQP's notation.
        key: Bytes,
        /// Arguments (headers exchange).
        arguments: Headers,
        /// Who binds: an exclusive group takes it from its own connection alone.
        connection: ConnectionId,
    },
    /// Undoes a binding. Answer: `Done`, also when there was none.
    Unbind {
        /// In which vhost.
        vhost: Bytes,
        /// What got the messages.
        target: BindTarget,
        /// The exchange that gave them, by name.
        exchange: Bytes,
        /// Routing key or pattern in AMQP's notation.
        key: Bytes,
        /// Arguments, as they were bound.
        arguments: Headers,
        /// Who unbinds.
        connection: ConnectionId,
    },
    /// Gives the group that `$share/<share>/<filter>` means, and makes the
    /// shared group when there is none, which the node holds from now on. Answer: `Declared`.
    OpenShared {
        /// In which vhost.
        vhost: Bytes,
        /// The share name.
        share: Bytes,
        /// The canonical filter.
        filter: Filter,
        /// The filter in MQTT's notation, for the group's name.
        filter_text: Bytes,
        /// The grant is at least that of MQTT's level 1: the shared group keeps messages from now on.
        logged: bool,
        /// The node that holds it; 0: nobody does.
        node: u64,
    },
    /// A node does not hold a shared group any more. Answer: `Done`.
    ReleaseShared {
        /// Which.
        group: GroupId,
        /// The node.
        node: u64,
    },
    /// Removes a shared group that no node holds; any other stays. Answer: `Done`.
    DropShared {
        /// Which.
        group: GroupId,
    },
}

impl Command {
    /// The values in it that a client may have nested.
    #[expect(clippy::wildcard_enum_match_arm, reason = "no other command has any")]
    pub(crate) fn arguments(&self) -> Option<Headers> {
        match self {
            Self::DeclareGroup { arguments, .. }
            | Self::DeclareExchange { arguments, .. }
            | Self::Bind { arguments, .. }
            | Self::Unbind { arguments, .. } => Some(arguments.clone()),
            Self::SetParameter(parameter) => match &**parameter {
                Parameter::Policy { policy, .. } => Some(policy.as_ref()?.definition.clone()),
                Parameter::Global { name, value } => Some([(name.clone(), value.clone()?)].into()),
                Parameter::Profile { .. } => None,
            },
            _ => None,
        }
    }

    /// It may be proposed as soon as the cluster has this level: before that, some node does not read it.
    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "all other commands were there from the start")]
    pub fn level(&self) -> u32 {
        match self {
            Self::SetParameter(_) => 2,
            Self::DeclareGroup { arguments, .. }
                if retry_after(arguments) != RetryAfter::Failure || has_unusual_timeout(arguments) =>
            {
                2
            }
            Self::DeclareExchange { kind, .. } if kind == DELAYING => 2,
            Self::DeclareExchange { kind, arguments, .. } if kind == "x-consistent-hash" => {
                1 + u32::from(find(arguments, "hash-property").is_some())
            }
            Self::RenewReplica { .. } | Self::VacateNode { .. } => 1,
            _ => 0,
        }
    }
}
