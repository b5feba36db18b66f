//! What a node has to do after a command. Within one command: groups first, then routes, then resolutions.

use alloc::sync::Arc;

use braid_types::PartitionId;
use bytes::Bytes;

use crate::{GroupRow, NodeRow, Replicas};

/// Something that changed.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// A group was made.
    GroupCreated(Arc<GroupRow>),
    /// A group's row changed: its class was raised, it was placed anew, or a policy gives it other options.
    GroupChanged(Arc<GroupRow>),
    /// A group is gone, with its bindings.
    GroupDeleted(Arc<GroupRow>),
    /// Somebody may do more or less than before.
    RightsChanged,
    /// Some publish may be routed otherwise than before.
    RoutesChanged,
    /// A node was let in, has started, was given up, or is elsewhere.
    NodeChanged {
        /// Which.
        node: u64,
        /// Its row; `None`: it was forgotten.
        row: Option<NodeRow>,
    },
    /// Other nodes than before have replicas of a partition.
    ReplicasChanged {
        /// Which.
        partition: PartitionId,
        /// Those that have.
        replicas: Replicas,
    },
    /// [`crate::Catalog::resolve`] gives another answer for this share name (and some filter) than before: its members
    /// have to look again.
    ResolutionChanged {
        /// In which vhost.
        vhost: Bytes,
        /// The share name.
        share: Bytes,
    },
}
