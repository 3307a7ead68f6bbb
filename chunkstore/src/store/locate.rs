//! The read-only first step of repair: locates a chunk's shards across the cluster, and decides
//! what this node must rebuild, move or drop.
//!
//! A chunk's *targets* are the drives that the current layout (the list of drives) assigns to it.
//! An unresponsive target is recorded as such, and is never taken to be empty.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chunkstore_core::redundancy::count_shards;
use chunkstore_core::repair_plan::{ChunkView, RepairPlan, SeenShard, plan, responsible_drive};
use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use node_base::{DriveId, NodeId};

use super::Inner;
use super::layout::ActiveLayouts;
use crate::peer::{KEYS_MAX, Reply, Request, ShardInfo, WireKey};

#[derive(Clone, Debug)]
pub(super) struct LocatedChunk {
    pub(super) key: ChunkKey,
    pub(super) shape: Shape,
    pub(super) targets: Vec<DriveId>,
    pub(super) found: Vec<ShardInfo>,
    /// Targets that are not open, or whose node did not respond.
    pub(super) unresponsive: BTreeSet<DriveId>,
}

#[derive(Clone, Debug)]
pub(super) struct Diagnosis {
    pub(super) plan: RepairPlan,
    /// Whether this node is the one that rebuilds the chunk's missing shards.
    pub(super) is_responsible: bool,
}

impl LocatedChunk {
    pub(super) fn is_trashed(&self) -> bool {
        self.found.iter().any(|found| found.is_trashed)
    }

    pub(super) fn seen(&self) -> Vec<SeenShard> {
        let seen = |found: &ShardInfo| {
            let ShardInfo { index, drive, is_intact, .. } = *found;
            SeenShard { index, drive, is_intact }
        };
        self.found.iter().map(seen).collect()
    }

    /// Returns the shards that are not known to be corrupt.
    pub(super) fn intact(&self) -> Vec<(u8, DriveId)> {
        self.found.iter().filter(|it| it.is_intact).map(|it| (it.index, it.drive)).collect()
    }

    /// Returns how many more shards the chunk can lose.
    pub(super) fn margin(&self) -> usize {
        self.intact_count().saturating_sub(self.shape.needed())
    }

    pub(super) fn is_enough(&self) -> bool {
        self.intact_count() >= self.shape.needed()
    }

    fn intact_count(&self) -> usize {
        let intact = self.found.iter().filter(|found| found.is_intact);
        intact.map(|found| found.index).collect::<BTreeSet<u8>>().len()
    }
}

impl Inner {
    /// Finds the shards of chunks on their target nodes and, if some are missing, on the others.
    pub(super) async fn locate(
        self: &Arc<Self>,
        chunks: &[(ChunkKey, Shape)],
    ) -> Vec<LocatedChunk> {
        let layout = self.layout();
        let mut located = Vec::with_capacity(chunks.len());
        let mut by_node: BTreeMap<NodeId, Vec<usize>> = BTreeMap::new();
        for (at, (key, shape)) in chunks.iter().enumerate() {
            let targets = layout.ranked(key, shape.shards());
            let nodes: BTreeSet<NodeId> =
                targets.iter().filter_map(|target| layout.node_of(*target)).collect();
            for node in nodes.into_iter().filter(|node| *node != self.settings.node) {
                by_node.entry(node).or_default().push(at);
            }
            // A local drive that failed to open may come back.
            let own = |target: &&DriveId| layout.node_of(**target) == Some(self.settings.node);
            let unresponsive =
                targets.iter().filter(own).filter(|target| self.drive_index(**target).is_none());
            let unresponsive = unresponsive.copied().collect();
            let (key, shape) = (*key, *shape);
            located.push(LocatedChunk {
                key,
                shape,
                targets,
                found: self.find_local(&key),
                unresponsive,
            });
        }
        self.query_peers(&layout, &mut located, by_node).await;
        self.locate_on_other_nodes(&layout, &mut located).await;
        located
    }

    /// Asks the remaining nodes about chunks whose targets lack a shard. Unreachable ones are
    /// skipped, since no shard is expected there.
    async fn locate_on_other_nodes(
        self: &Arc<Self>,
        layout: &ActiveLayouts,
        located: &mut [LocatedChunk],
    ) {
        let mut others = self.peer_ids();
        others.retain(|node| !self.is_unreachable(*node));
        let mut by_node: BTreeMap<NodeId, Vec<usize>> = BTreeMap::new();
        for (at, chunk) in located.iter().enumerate() {
            let mut placed = chunk.intact();
            placed.retain(|(_, drive)| chunk.targets.contains(drive));
            if chunk.is_trashed() || count_shards(&placed) == chunk.shape.shards() {
                continue;
            }
            for node in &others {
                if chunk.targets.iter().all(|target| layout.node_of(*target) != Some(*node)) {
                    by_node.entry(*node).or_default().push(at);
                }
            }
        }
        self.query_peers(layout, located, by_node).await;
    }

    async fn query_peers(
        self: &Arc<Self>,
        layout: &ActiveLayouts,
        located: &mut [LocatedChunk],
        by_node: BTreeMap<NodeId, Vec<usize>>,
    ) {
        let (mut requests, mut batches) = (Vec::new(), Vec::new());
        for (node, positions) in by_node {
            for positions in positions.chunks(KEYS_MAX) {
                let keys = positions.iter().map(|at| WireKey::from(located[*at].key)).collect();
                requests.push((node, Request::Find { keys }));
                batches.push(positions.to_vec());
            }
        }
        let replies = self.call_all(requests).await;
        for ((node, reply), positions) in replies.into_iter().zip(batches) {
            let Some(Reply::Find(found)) = reply else {
                for at in positions {
                    let targets = located[at].targets.clone().into_iter();
                    let on_node = targets.filter(|target| layout.node_of(*target) == Some(node));
                    located[at].unresponsive.extend(on_node);
                }
                continue;
            };
            for (at, found) in positions.into_iter().zip(found) {
                located[at].found.extend(found);
            }
        }
    }

    pub(super) fn diagnose(&self, located: &LocatedChunk) -> Diagnosis {
        let LocatedChunk { targets, shape, unresponsive, .. } = located;
        let seen = located.seen();
        let (shards, needed) = (shape.shards(), shape.needed());
        let (view, layout) =
            (ChunkView { targets, shards, needed, seen: &seen, unresponsive }, self.layout());
        let mut plan = plan(&view);
        plan.keep_redundancy(&view, |it| layout.domain_of(it), |it| layout.is_active(it));
        plan.keep_redundancy(&view, |it| layout.domain_within_zone(it), |it| layout.is_active(it));
        let drive = responsible_drive(targets, &seen);
        Diagnosis {
            plan,
            is_responsible: drive.is_some_and(|drive| self.drive_index(drive).is_some()),
        }
    }

    /// Whether this node has a shard to drop, replace, move or rebuild.
    pub(super) fn must_act(&self, located: &LocatedChunk, diagnosis: &Diagnosis) -> bool {
        let own: Vec<&ShardInfo> =
            located.found.iter().filter(|found| self.drive_index(found.drive).is_some()).collect();
        let is_redundant =
            |found: &&ShardInfo| diagnosis.plan.is_redundant(found.index, found.drive);
        let is_corrupt = |found: &&ShardInfo| !found.is_intact;
        own.iter().copied().any(|found| is_redundant(&found) || is_corrupt(&found))
            || diagnosis
                .plan
                .writes
                .iter()
                .any(|it| it.from.and_then(|it| self.drive_index(it)).is_some())
            || (diagnosis.is_responsible && diagnosis.plan.missing() > 0)
    }
}
