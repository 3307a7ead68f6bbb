//! The active layouts, and placement queries on them.
//!
//! A *layout* lists the cluster's drives, and its epoch is its version. The newest layout decides
//! where shards belong. Earlier ones stay active for reads until their shards have moved.

use std::collections::{BTreeMap, BTreeSet};

use chunkstore_core::placement::{candidates, rank};
use chunkstore_core::redundancy::{count_shards, tolerance};
use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use node_base::plant::{self, Bug};
use node_base::{DriveId, DriveLayout, Epoch, NodeId};

/// The earlier layouts that `followed_by` retains. Older shards are found by asking every node.
const EARLIER_MAX: usize = 4;

/// A zone if there are several, else a node, or a drive if one node has all of them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum FailureDomain {
    /// Identified by its lowest node.
    Zone(NodeId),
    Node(NodeId),
    Drive(DriveId),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveLayouts {
    current: DriveLayout,
    /// Newest first.
    earlier: Vec<DriveLayout>,
    nodes: BTreeMap<DriveId, NodeId>,
    /// The zone of each node. Empty if the newest layout has only one.
    zones: BTreeMap<NodeId, FailureDomain>,
    spans_nodes: bool,
}

impl ActiveLayouts {
    /// The layouts may be in any order.
    pub(crate) fn new(mut layouts: Vec<DriveLayout>) -> Self {
        layouts.sort_by_key(|layout| layout.epoch);
        let drives = layouts.iter().flat_map(|layout| &layout.drives);
        // A later layout overrides an earlier one.
        let nodes = drives.map(|drive| (drive.id, drive.node)).collect();
        let zones = number_zones(&layouts);
        let current = layouts.pop().unwrap_or_default();
        layouts.reverse();
        let spans_nodes = current.drives.iter().any(|it| it.node != current.drives[0].node);
        Self { current, earlier: layouts, nodes, zones, spans_nodes }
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
        let zone = self.node_of(drive).and_then(|node| self.zones.get(&node));
        zone.copied().unwrap_or_else(|| self.domain_within_zone(drive))
    }

    /// Returns the failure domain that protects a chunk while only one zone can store it.
    pub(crate) fn domain_within_zone(&self, drive: DriveId) -> FailureDomain {
        self.node_of(drive)
            .filter(|_| self.spans_nodes)
            .map_or(FailureDomain::Drive(drive), FailureDomain::Node)
    }

    /// Returns the failure domain of a node in a cluster of several.
    pub(crate) fn domain_of_node(&self, node: NodeId) -> FailureDomain {
        self.zones.get(&node).copied().unwrap_or(FailureDomain::Node(node))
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

    /// Whether one failure domain holds every shard of a chunk that should be in several.
    pub(crate) fn is_single_copy(&self, shape: Shape, shards: &[(u8, DriveId)]) -> bool {
        shape.profile.parity > 0
            && count_shards(shards) == shape.shards()
            && shards.windows(2).all(|pair| self.domain_of(pair[0].1) == self.domain_of(pair[1].1))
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

/// Assigns each node the zone that it had last. The layouts are sorted by epoch.
fn number_zones(layouts: &[DriveLayout]) -> BTreeMap<NodeId, FailureDomain> {
    let newest = layouts.last().into_iter().flat_map(|layout| &layout.drives);
    let active: BTreeSet<&str> =
        newest.filter(|drive| drive.weight > 0).map(|drive| drive.zone.as_str()).collect();
    if active.len() < 2 || plant::on(Bug::CountNodesAsZones) {
        return BTreeMap::new();
    }
    let mut names = BTreeMap::new();
    for drive in layouts.iter().flat_map(|layout| &layout.drives) {
        names.insert(drive.node, drive.zone.as_str());
    }
    let mut lowest = BTreeMap::new();
    let number = |(node, name)| (node, FailureDomain::Zone(*lowest.entry(name).or_insert(node)));
    names.into_iter().map(number).collect()
}

#[cfg(test)]
mod tests {
    use chunkstore_core::shard::ChunkKey;
    use chunkstore_core::stripe::Shape;
    use node_base::{
        Drive, DriveId, DriveLayout, Epoch, Generation, NodeId, Profile, TenantId, sha256,
    };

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

    /// P9.
    #[test]
    fn nodes_of_one_zone_fail_together() {
        let in_zones = |epoch, zones: &str| {
            let mut layout = map(epoch, &[1, 2, 3, 4]);
            layout
                .drives
                .iter_mut()
                .zip(zones.chars())
                .for_each(|(it, zone)| it.zone = zone.into());
            layout
        };
        let shape = Shape::new(Profile { data: 2, parity: 1 }, 1 << 20);
        let tolerance = |layouts: &[&str], nodes: [u128; 3]| {
            let layouts = (1..).zip(layouts).map(|(epoch, zones)| in_zones(epoch, zones)).collect();
            let shards: Vec<_> = (0..).zip(nodes.map(DriveId)).collect();
            ActiveLayouts::new(layouts).tolerance(shape, &shards)
        };
        assert_eq!(tolerance(&["abca"], [1, 2, 3]), Some(1));
        assert_eq!(tolerance(&["abca"], [1, 2, 4]), Some(0));
        assert_eq!(tolerance(&["aaaa"], [1, 2, 4]), Some(1));
        assert_eq!(tolerance(&["abcd", "abca"], [1, 2, 4]), Some(0));
        assert_eq!(tolerance(&["abca", "aaaa"], [1, 2, 4]), Some(1));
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
