//! Who the members of a replicated group are. A replica knows protocol, address and label of its own node's clients alone, so a
//! listing asks the nodes of the others.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use braid_broker::{GroupListing, MemberListing};
use braid_catalog::GroupRow;
use braid_service::Node;
use braid_types::{GroupId, PartitionId};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::limits::FAR_MEMBERS_MS;

/// Groups by their partitions.
pub(crate) type Wanted = BTreeMap<u32, BTreeSet<u64>>;

/// What a node tells of a member whose client it has.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct FarMember {
    group: u64,
    connection: u64,
    protocol: String,
    peer: String,
    label: String,
}

/// Fills in what other nodes know of the members in `listings`, which are those of `rows`.
pub(crate) async fn name(node: &Node, rows: &[Arc<GroupRow>], listings: &mut [GroupListing]) {
    let is_unknown = |member: &MemberListing| member.peer.is_empty() && member.node != node.broker().node();
    let mut wanted: BTreeMap<u64, Wanted> = BTreeMap::new();
    for (row, listing) in rows.iter().zip(&*listings) {
        for member in listing.members.iter().filter(|member| is_unknown(member)) {
            wanted.entry(member.node).or_default().entry(row.partition.0).or_default().insert(row.id.0);
        }
    }
    let asked = wanted.iter().map(|(other, groups)| {
        let inquiry = node.cluster().inquiries().ask(*other, json!({ "Members": groups }).to_string().into());
        tokio::time::timeout(Duration::from_millis(FAR_MEMBERS_MS), inquiry)
    });
    let mut told: BTreeMap<(u64, u64), VecDeque<FarMember>> = BTreeMap::new();
    for answer in join_all(asked).await.into_iter().flatten().flatten() {
        for member in serde_json::from_slice::<Vec<FarMember>>(&answer).unwrap_or_default() {
            told.entry((member.group, member.connection)).or_default().push_back(member);
        }
    }
    for (row, listing) in rows.iter().zip(listings) {
        // All replicas have the members of a connection in the same order.
        for member in &mut listing.members {
            if let Some(far) = told.get_mut(&(row.id.0, member.connection)).and_then(VecDeque::pop_front) {
                (member.protocol, member.peer, member.label) = (far.protocol.into(), far.peer, far.label);
            }
        }
    }
}

/// The answer of this node.
pub(crate) async fn tell(node: &Node, wanted: &Wanted) -> Vec<FarMember> {
    let mut all = Vec::new();
    for (partition, groups) in wanted {
        let Some(partition) = node.broker().partition(PartitionId(*partition)) else { continue };
        for (GroupId(group), inspected) in partition.inspect(Some(groups.iter().copied().map(GroupId).collect())).await
        {
            let own = inspected.members.into_iter().filter(|member| member.node == node.broker().node());
            all.extend(own.map(|MemberListing { connection, protocol, peer, label, .. }| FarMember {
                group,
                connection,
                protocol: protocol.into_owned(),
                peer,
                label,
            }));
        }
    }
    all
}
