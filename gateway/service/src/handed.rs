//! What became of a message that went to subscribers without a group.

use std::sync::Arc;

use braid_broker::FarNode;

/// What became of a direct delivery.
#[derive(Debug, Default)]
pub(crate) struct Handed {
    /// Direct queues that nobody could take it for.
    pub(crate) untaken: u64,
    /// A node that the publisher is about to outrun.
    pub(crate) crowded: Option<Arc<FarNode>>,
}

impl Handed {
    pub(crate) fn note(&mut self, far: &Arc<FarNode>, is_crowded: bool) {
        if is_crowded {
            self.crowded = Some(Arc::clone(far));
        }
    }
}
