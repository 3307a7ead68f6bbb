//! Coordinates with the other Raft voters when this node's metadata drive is nearly full.
//!
//! If they form a quorum with enough space, the cluster continues without this node, which gives up
//! the leadership once its space is exhausted. Otherwise all nodes are asked to reject writes that
//! add metadata, so that the remaining space is left for deletions.
//! A node whose metadata files were deleted does the same, but asks them to reject all writes.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use node_base::{Duration, NodeId, feature};
use node_world::Peer;

use crate::group::Group;
use crate::space::SpaceLevel;
use crate::voters::Voters;
use crate::wire::{Control, ControlReply};

const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

impl Group {
    /// Finds the voters that have space, and transfers the leadership if this node has none.
    pub(crate) async fn handle_low_space(&self) {
        if self.space.usable_level() < SpaceLevel::Low {
            return;
        }
        let members = self.raft.metrics().borrow().membership_config.membership().clone();
        let voters = Voters::of(&members);
        let can_query = self.check_level(feature::SPACE_QUERY).await.is_none();
        let peers = members.nodes().map(|(id, at)| Peer { node: NodeId(*id), address: at.clone() });
        let peers: Vec<Peer> = peers.filter(|peer| peer.node != self.node).collect();
        let query = if can_query { Control::GetSpace } else { Control::Probe };
        let levels = self.collect_levels(&peers, &query).await;
        let quorum_below = |limit: SpaceLevel| {
            let nodes = levels.iter().filter(|(_, level)| **level < limit).map(|(node, _)| *node);
            let nodes: BTreeSet<u64> = nodes.collect();
            voters.is_quorum(|node| nodes.contains(&node.0)).then_some(nodes)
        };
        if self.space.is_deleted() {
            // A probe does not show whether the peer still has its files.
            let is_spare = can_query && quorum_below(SpaceLevel::Exhausted).is_some();
            self.space.set_quorum_elsewhere(is_spare);
            if can_query && !is_spare {
                self.collect_levels(&peers, &Control::StopWrites).await;
            }
        } else {
            self.space.set_quorum_elsewhere(quorum_below(SpaceLevel::Critical).is_some());
        }
        if can_query && self.space.is_short_and_needed() {
            self.collect_levels(&peers, &Control::StopGrowth).await;
        }
        if self.space.is_exhausted()
            && let Some(successors) = quorum_below(SpaceLevel::Exhausted)
        {
            self.transfer_leadership_to(&successors).await;
        }
    }

    /// Returns the free space of the peers that respond. A reply to a probe counts as enough.
    async fn collect_levels(
        &self,
        peers: &[Peer],
        query: &Control<'_>,
    ) -> BTreeMap<u64, SpaceLevel> {
        let calls = peers.iter().map(|peer| self.call_member(peer, query, QUERY_TIMEOUT));
        let replies = join_all(calls.collect::<Vec<_>>()).await;
        let levels = peers.iter().zip(replies).filter_map(|(peer, reply)| match reply {
            Ok(ControlReply::Space(level)) => Some((peer.node.0, level)),
            Ok(ControlReply::Applied(_)) => Some((peer.node.0, SpaceLevel::Enough)),
            _ => None,
        });
        levels.collect()
    }
}
