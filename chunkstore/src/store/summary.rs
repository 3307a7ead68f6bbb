//! Sums up a node's storage statistics, and collects these summaries from all nodes.
//!
//! Redundancy figures come from the last *repair scan*, the search for missing and misplaced
//! shards. The *scrub* is the periodic verification of all stored bytes.

use node_base::{Duration, NodeId};
use node_world::Class;
use serde::{Deserialize, Serialize};

use super::Store;
use super::stats::{MISSING_BUCKETS, Stats};
use crate::peer::{Reply, Request};

const SUMMARY_TIMEOUT: Duration = Duration::from_millis(1_500);

/// [`Stats`] summed over a node's drives. It is sent between nodes, so the field order is fixed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StorageSummary {
    pub drives: u64,
    /// Drives with a recent error, or with a failed sync since the node started.
    pub suspect_drives: u64,
    pub total_bytes: u64,
    pub free_bytes: u64,
    /// These two exclude `trashed_shards`.
    pub shards: u64,
    pub live_bytes: u64,
    pub pack_bytes: u64,
    pub corrupt_shards: u64,
    /// Shards that the node must rebuild, and shards that it must move.
    pub shards_to_repair: u64,
    pub misplaced_shards: u64,
    /// Whether the results of the last repair scan may be stale.
    pub is_scan_pending: bool,
    /// Chunks that the node must repair, by missing shards: one, two, three, and more.
    pub lacking_chunks: [u64; MISSING_BUCKETS],
    /// Since the node's start.
    pub repaired_shards: u64,
    /// Chunks that currently have too few intact shards.
    pub lost_chunks: u64,
    /// Progress of the current scrub cycle, and the cycles that every drive has completed.
    pub scrubbed_bytes: u64,
    pub scrub_cycles: u64,
    /// The age of the oldest running cycle.
    pub scrub_seconds: u64,
    /// The newest version of the cluster's drive list to which the node has moved all its shards.
    pub settled_epoch: Option<u64>,
    /// Shards that are deleted but not yet purged.
    pub trashed_shards: u64,
    /// Since the node's start.
    pub reencoded_chunks: u64,
    pub compacted_bytes: u64,
}

impl StorageSummary {
    pub fn has_free(&self, percent: u64) -> bool {
        self.free_bytes >= (self.total_bytes / 100).saturating_mul(percent)
    }
}

impl From<Stats> for StorageSummary {
    fn from(stats: Stats) -> Self {
        let drives = &stats.drives;
        let sum = |of: fn(&super::stats::DriveStats) -> u64| drives.iter().map(of).sum();
        Self {
            drives: drives.len() as u64,
            suspect_drives: sum(|drive| u64::from(drive.is_suspect)),
            total_bytes: sum(|drive| drive.total_bytes.unwrap_or(0)),
            free_bytes: sum(|drive| drive.free_bytes.unwrap_or(0)),
            shards: sum(|drive| drive.shards.saturating_sub(drive.trashed_shards)),
            live_bytes: sum(|drive| drive.live_bytes - drive.trashed_bytes),
            pack_bytes: sum(|drive| drive.pack_bytes),
            corrupt_shards: sum(|drive| drive.corrupt_shards),
            shards_to_repair: stats.shards_to_repair,
            misplaced_shards: stats.misplaced_shards,
            is_scan_pending: stats.is_scan_pending,
            lacking_chunks: stats.lacking_chunks,
            repaired_shards: stats.repaired_shards,
            lost_chunks: stats.lost_chunks,
            scrubbed_bytes: sum(|drive| drive.scrubbed_bytes),
            scrub_cycles: drives.iter().map(|drive| drive.scrub_cycles).min().unwrap_or(0),
            scrub_seconds: drives.iter().map(|drive| drive.scrub_seconds).max().unwrap_or(0),
            settled_epoch: stats.settled.map(|epoch| epoch.0),
            trashed_shards: sum(|drive| drive.trashed_shards),
            reencoded_chunks: stats.reencoded_chunks,
            compacted_bytes: stats.compacted_bytes,
        }
    }
}

impl Store {
    /// Returns this node's summary. The request brings a pending repair scan forward.
    pub(crate) fn summary(&self) -> StorageSummary {
        self.0.scan_triggers.note_status_request();
        self.stats().into()
    }

    /// Returns every node's summary, or `None` for a node that does not respond in time.
    pub async fn node_summaries(&self) -> Vec<(NodeId, Option<StorageSummary>)> {
        let inner = &self.0;
        let calls = inner.peer_ids().into_iter().map(|node| async move {
            let call = inner.call(node, Class::ShardForeground, &Request::Summary, &[]);
            match inner.world.within(SUMMARY_TIMEOUT, call).await {
                Ok(Ok((Reply::Summary(summary), _))) => (node, Some(summary)),
                _ => (node, None),
            }
        });
        let mut summaries = futures_util::future::join_all(calls).await;
        summaries.push((self.0.settings.node, Some(self.summary())));
        summaries.sort_by_key(|(node, _)| *node);
        summaries
    }
}
