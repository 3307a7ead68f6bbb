//! The active layouts, and placement queries on them.
//!
//! A *layout* lists the cluster's drives, and its epoch is its version. The newest layout decides
//! where shards belong. Earlier ones stay active for reads until their shards have moved.

use std::collections::{BTreeMap, BTreeSet};

use chunkstore_core::placement::{candidates, rank};
use chunkstore_core::redundancy::{count_shards, tolerance};
use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use node_base::{DriveId, DriveLayout, Epoch, NodeId};

/// The earlier layouts that `followed_by` retains. Older shards are found by asking every node.
const EARLIER_MAX: usize = 4;

/// A node, or a drive if one node has all of them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum FailureDomain {
    Node(NodeId),
    Drive(DriveId),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveLayouts {
    current: DriveLayout,
    /// Newest first.
    earlier: Vec<DriveLayout>,
    nodes: BTreeMap<DriveId, NodeId>,
    spans_nodes: bool,
}

impl ActiveLayouts {
    /// The layouts may be in any order.
    pub(crate) fn new(mut layouts: Vec<DriveLayout>) -> Self {
        layouts.sort_by_key(|layout| layout.epoch);
        let drives = layouts.iter().flat_map(|layout| &layout.drives);
        // A later layout overrides an earlier one.
        let nodes = drives.map(|drive| (drive.id, drive.node)).collect();
        let current = layouts.pop().unwrap_or_default();
        layouts.reverse();
        let spans_nodes = current.drives.iter().any(|it| it.node != current.drives[0].node);
        Self { current, earlier: layouts, nodes, spans_nodes }
    }

    pub(crate) fn followed_by(&self, layout: DriveLayout) -> Self {
        let known = std::iter::once(&self.current).chain(&self.earlier);
        let earlier = known.filter(|known| known.epoch < layout.epoch).take(EARLIER_MAX).cloned();
        let earlier: Vec<DriveLayout> = earlier.collect();
        Self::new([vec![layout], earlier].concat())
    }

    /// Whether both have the same newest layout, and know the same drives.
    pub(crate) fn has_placement_of(&self, other: &Self) -> bool {
        self.current == other.current && self.nodes == other.nodes
    }

    pub(crate) const fn current(&self) -> &DriveLayout {
        &self.current
    }

    pub(crate) const fn epoch(&self) -> Epoch {
        self.current.epoch
    }

    pub(crate) fn node_of(&self, drive: DriveId) -> Option<NodeId> {
        self.nodes.get(&drive).copied()
    }

    pub(crate) fn domain_of(&self, drive: DriveId) -> FailureDomain {
        self.node_of(drive)
            .filter(|_| self.spans_nodes)
            .map_or(FailureDomain::Drive(drive), FailureDomain::Node)
    }

    /// Whether the newest layout places shards on a drive.
    pub(crate) fn is_active(&self, drive: DriveId) -> bool {
        self.current.drives.iter().any(|it| it.id == drive && it.weight > 0)
    }

    /// Returns how many domains can fail, or `None` if there are too few shards already. A drive
    /// that is in no layout does not count, because its node is unknown.
    pub(crate) fn tolerance(&self, shape: Shape, shards: &[(u8, DriveId)]) -> Option<usize> {
        let known = shards.iter().filter(|(_, drive)| self.nodes.contains_key(drive));
        let placement: Vec<_> = known.map(|(index, on)| (*index, self.domain_of(*on))).collect();
        tolerance(shape.needed(), &placement)
    }

    /// Whether these are all shards of a chunk and, if it has parity, survive a failure.
    pub(crate) fn is_complete(&self, shape: Shape, shards: &[(u8, DriveId)]) -> bool {
        count_shards(shards) == shape.shards()
            && self.tolerance(shape, shards) >= Some(usize::from(shape.profile.parity.min(1)))
    }

    pub(crate) fn drives_of(&self, node: NodeId) -> impl Iterator<Item = DriveId> {
        self.nodes.iter().filter(move |(_, on)| **on == node).map(|(drive, _)| *drive)
    }

    pub(crate) fn nodes(&self) -> BTreeSet<NodeId> {
        self.nodes.values().copied().collect()
    }

    pub(crate) fn has_peers(&self, own: NodeId) -> bool {
        self.nodes.values().any(|node| *node != own)
    }

    /// Returns the best `count` drives for a chunk in the newest layout.
    pub(crate) fn ranked(&self, key: &ChunkKey, count: usize) -> Vec<DriveId> {
        rank(&self.current, key.tenant, key.hash, count)
    }

    /// Returns all nodes, starting with the chunk's nodes in the newest layout, then in earlier
    /// ones.
    pub(crate) fn nodes_of(&self, key: &ChunkKey, shards: usize) -> Vec<NodeId> {
        let layouts: Vec<DriveLayout> =
            std::iter::once(&self.current).chain(&self.earlier).cloned().collect();
        let drives = candidates(&layouts, key.tenant, key.hash, shards);
        let first = drives.into_iter().filter_map(|drive| self.node_of(drive));
        let mut seen = BTreeSet::new();
        first.chain(self.nodes()).filter(|node| seen.insert(*node)).collect()
    }

    pub(crate) fn zone_of(&self, node: NodeId) -> Option<&str> {
        let drive = self.current.drives.iter().find(|drive| drive.node == node)?;
        Some(&drive.zone)
    }
}

#[cfg(test)]
mod tests {
    use chunkstore_core::shard::ChunkKey;
    use node_base::{Drive, DriveId, DriveLayout, Epoch, Generation, NodeId, TenantId, sha256};

    use super::ActiveLayouts;

    fn map(epoch: u64, nodes: &[u64]) -> DriveLayout {
        let drive = |node: &u64| Drive {
            id: DriveId(u128::from(*node)),
            node: NodeId(*node),
            zone: "z".to_owned(),
            weight: 1,
        };
        let drives = nodes.iter().map(drive).collect();
        DriveLayout { epoch: Epoch(epoch), drives, profile: None }
    }

    #[test]
    fn nodes_are_ordered_from_the_newest_layout_to_the_oldest() {
        let key =
            ChunkKey { tenant: TenantId::from(1), hash: sha256(b"x"), generation: Generation(1) };
        let layout = ActiveLayouts::new(vec![map(1, &[7]), map(3, &[1, 2, 3]), map(2, &[8, 9])]);
        assert_eq!(layout.epoch(), Epoch(3));
        let order = layout.nodes_of(&key, 2);
        assert_eq!(
            order[..2],
            layout.ranked(&key, 2).iter().map(|d| NodeId(d.0 as u64)).collect::<Vec<_>>()
        );
        assert!([[8, 9], [9, 8]].contains(&[order[2].0, order[3].0]));
        assert_eq!((order[4], order.len()), (NodeId(7), 6));
        let next = layout.followed_by(map(5, &[4]));
        assert_eq!(next.nodes().len(), 7);
        assert!(
            next.has_peers(NodeId(4))
                && !ActiveLayouts::new(vec![map(1, &[4])]).has_peers(NodeId(4))
        );
    }
}
