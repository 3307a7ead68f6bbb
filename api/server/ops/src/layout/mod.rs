//! The cluster's drives: their states, the failures that they tolerate, and previews of changes.

mod preview;

use std::collections::BTreeMap;

use chunkstore::NodeReport;
pub use chunkstore::{DriveCondition, DriveReport};
use node_base::plant::{self, Bug};
use node_base::{Drive, DriveId, DriveLayout, NodeId};
use raft_meta::Reader;
use raft_meta::command::cluster::SetOut;
use raft_meta::query::chunk::{self, ChunkState};
use raft_meta::query::layout::{LayoutInputs, has_several_nodes, has_several_zones};

pub use self::preview::{ChangePreview, NodeSpace};
use crate::call::Ops;
use crate::cluster::ClusterStatus;
use crate::error::OpError;

/// The operations on drives and layouts. They check no permissions.
#[derive(Clone, Copy)]
pub struct LayoutOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn layout(&self) -> LayoutOps<'_> {
        LayoutOps { ops: self }
    }
}

/// What the nodes report about their drives and shards.
pub struct StorageReport {
    pub inputs: LayoutInputs,
    pub nodes: BTreeMap<NodeId, NodeReport>,
    /// The further failures that the weakest referenced chunk survives, among those that are weaker
    /// than their profile. `None` if one is unreadable.
    pub tolerance_limit: Option<usize>,
    /// Whether every responding node has counted its shards since the last restart or change.
    pub is_counted: bool,
    /// The chunks with parity whose shards are all in one failure domain.
    pub single_copy_chunks: u64,
}

impl LayoutOps<'_> {
    /// Marks a draining node out if it is down, because the drain would otherwise wait for
    /// `raft.out_after_ms`. That wait stays if a chunk may need the shards of the nodes that are
    /// down. The leader marks the node in again if it returns.
    ///
    /// # Errors
    /// If the metadata cannot be read, or the command cannot be committed.
    pub async fn mark_out_if_down(self, node: NodeId) -> Result<(), OpError> {
        let status = Box::pin(self.ops.cluster().cluster_status()).await?;
        let down: Vec<_> = status.nodes.iter().filter(|it| it.is_needed && !it.is_up).collect();
        let mut stored = status.coded.iter().filter(|(_, chunks)| **chunks > 0);
        if down.iter().any(|it| it.row.id == node && !it.row.is_out)
            && stored.all(|(profile, _)| usize::from(profile.parity) >= down.len())
        {
            self.ops.propose_as_node(SetOut { node, is_out: true }).await?;
            tracing::warn!(%node, "a draining node does not respond: marked it out");
        }
        Ok(())
    }

    /// Collects the reports of the nodes that respond according to `status`.
    ///
    /// # Errors
    /// If this node's metadata cannot be read.
    pub async fn report(self, status: &ClusterStatus) -> Result<StorageReport, OpError> {
        self.report_without(status, &[]).await
    }

    /// Like [`Self::report`], but the tolerance is the one that remains if these nodes stop.
    ///
    /// # Errors
    /// If this node's metadata cannot be read.
    pub async fn report_without(
        self,
        status: &ClusterStatus,
        stopped: &[NodeId],
    ) -> Result<StorageReport, OpError> {
        let down = status.nodes.iter().filter(|node| node.drives.is_none());
        let down: Vec<NodeId> = down.map(|node| node.row.id).collect();
        let (nodes, single_copy_chunks) = tokio::join!(
            Box::pin(self.ops.store.reports_without(&down, stopped)),
            Box::pin(self.ops.store.count_single_copies(&down))
        );
        let mut holders = status.nodes.iter().filter(|it| it.is_needed && it.drives.is_some());
        let is_counted = holders.all(|node| {
            let epoch = nodes.get(&node.row.id).and_then(|it| it.redundancy.counted_epoch);
            epoch.is_some_and(|epoch| epoch.0 == status.epoch())
        });
        let weak: Vec<_> = nodes.values().flat_map(|it| it.redundancy.chunks()).collect();
        let mut limit = nodes.values().map(|it| it.redundancy.unlisted).min().flatten();
        let read = move |tables: &dyn Reader| {
            for (key, tolerance) in weak {
                if tolerance < limit
                    && !plant::on(Bug::AssumeTolerance)
                    && chunk::state(tables, key.tenant, key.hash, key.generation)?
                        == ChunkState::Committed
                {
                    limit = tolerance;
                }
            }
            Ok((LayoutInputs::read(tables)?, limit))
        };
        let (inputs, tolerance_limit) = self.ops.read_local(read).await?;
        Ok(StorageReport { inputs, nodes, tolerance_limit, is_counted, single_copy_chunks })
    }
}

impl StorageReport {
    fn drive(&self, drive: &Drive) -> Option<&DriveReport> {
        self.nodes.get(&drive.node)?.drives.iter().find(|it| it.id == Some(drive.id))
    }

    /// Returns the content that fits with full redundancy, and how much of that is free. Returns
    /// `None` if an active drive has no report.
    pub fn usable_bytes(&self) -> Option<(u64, u64)> {
        let layout = &self.inputs.newest;
        let mut domains: BTreeMap<_, (u64, u64)> = BTreeMap::new();
        for drive in &layout.drives {
            let (report, sums) = (self.drive(drive)?, domains.entry(domain(layout, drive)));
            let (capacity, sums) = (shard_capacity(report, 0), sums.or_default());
            sums.0 += capacity;
            sums.1 += capacity.saturating_sub(report.live_bytes);
        }
        let (total, free) = domains.into_values().unzip();
        let profile = layout.profile();
        let content = |sizes| stripe_bytes(sizes, profile.shards()) * u64::from(profile.data);
        Some((content(total), content(free)))
    }
}

/// Returns the space for shards if the reserve, and at least `free_percent`, stays free.
fn shard_capacity(drive: &DriveReport, free_percent: u64) -> u64 {
    let kept = drive.reserve_bytes.max((drive.total_bytes / 100).saturating_mul(free_percent));
    (drive.free_bytes + drive.live_bytes + drive.retired_bytes).saturating_sub(kept)
}

/// Identifies a drive's failure domain, as [`DriveLayout::domains`] counts them.
fn domain<'a>(
    layout: &DriveLayout,
    drive: &'a Drive,
) -> (&'a str, Option<NodeId>, Option<DriveId>) {
    let node = (!has_several_zones(&layout.drives)).then_some(drive.node);
    (&drive.zone, node, (!has_several_nodes(&layout.drives)).then_some(drive.id))
}

/// Returns the bytes per shard index that fit if each chunk's shards are in different domains. A
/// domain that is much larger than the others cannot be filled.
fn stripe_bytes(mut sizes: Vec<u64>, shards: usize) -> u64 {
    sizes.sort_unstable_by(|a, b| b.cmp(a));
    let without = |largest| sizes.iter().skip(largest).sum::<u64>() / (shards - largest) as u64;
    (0..shards).map(without).min().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::stripe_bytes;

    #[test]
    fn the_small_domains_limit_the_usable_capacity() {
        assert_eq!(stripe_bytes(vec![100, 40, 450], 3), 40);
        assert_eq!(stripe_bytes(vec![90, 90, 90, 90], 3), 120);
        assert_eq!(stripe_bytes(vec![1_000, 30, 30, 30], 3), 45);
    }
}
