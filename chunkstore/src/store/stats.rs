//! This node's storage statistics, for metrics and status.
//!
//! Redundancy figures come from the last *repair scan*, the search for missing and misplaced
//! shards. The *scrub* is the periodic verification of all stored bytes.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use node_base::{DriveId, Epoch};

use super::Store;
use super::report::DriveCondition;
use crate::admission::AdmissionStats;

/// Chunks are counted by how many of their shards are missing: one, two, three, and more.
pub(crate) const MISSING_BUCKETS: usize = 4;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DriveStats {
    pub id: DriveId,
    pub folder: PathBuf,
    /// The size of the file system, or `None` if it cannot be queried.
    pub total_bytes: Option<u64>,
    pub free_bytes: Option<u64>,
    /// Free space that is reserved for deletion, compaction and metadata.
    pub reserve_bytes: u64,
    pub condition: DriveCondition,
    pub shards: u64,
    /// The size of the indexed shards, including headers.
    pub live_bytes: u64,
    /// The size of the pack files, which hold the shards and garbage.
    pub pack_bytes: u64,
    /// The parts of `shards` and `live_bytes` that are deleted but not yet purged.
    pub trashed_shards: u64,
    pub trashed_bytes: u64,
    /// Shards that were found corrupt and are not rebuilt yet.
    pub corrupt_shards: u64,
    /// The drive is avoided, or a sync has failed, which stops compaction until a restart.
    pub is_suspect: bool,
    /// The drive hangs or has failed recently, so writes prefer other drives.
    pub is_avoided: bool,
    /// Progress of the current scrub cycle.
    pub scrubbed_bytes: u64,
    pub scrub_cycles: u64,
    /// The age of that cycle.
    pub scrub_seconds: u64,
}

/// Counters start at zero when the node starts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stats {
    pub drives: Vec<DriveStats>,
    /// Shards that repair has rebuilt or moved.
    pub repaired_shards: u64,
    /// Chunks that currently have too few intact shards.
    pub lost_chunks: u64,
    /// Chunks rewritten with other erasure-coding parameters.
    pub reencoded_chunks: u64,
    /// Bytes that compaction has freed.
    pub compacted_bytes: u64,
    /// Shards that this node must rebuild, and local shards that it must move.
    pub shards_to_repair: u64,
    pub misplaced_shards: u64,
    /// Whether the results of the last repair scan may be stale.
    pub is_scan_pending: bool,
    /// The chunks that `shards_to_repair` belong to, by their number of missing shards.
    pub lacking_chunks: [u64; MISSING_BUCKETS],
    /// The newest layout (version of the drive list) to which this node has finished moving its
    /// shards. Once all nodes have reached it, older layouts can be retired.
    pub settled: Option<Epoch>,
    pub failed_calls: u64,
    /// Messages that were malformed or from another cluster.
    pub refused_messages: u64,
    pub write_admission: AdmissionStats,
    pub read_admission: AdmissionStats,
}

#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) repaired_shards: AtomicU64,
    pub(crate) reencoded_chunks: AtomicU64,
    pub(crate) compacted_bytes: AtomicU64,
    pub(crate) shards_to_repair: AtomicU64,
    pub(crate) misplaced_shards: AtomicU64,
    lacking_chunks: [AtomicU64; MISSING_BUCKETS],
    /// The epoch plus one, or zero for `None`.
    pub(crate) settled: AtomicU64,
    pub(crate) failed_calls: AtomicU64,
    pub(crate) refused_messages: AtomicU64,
}

impl Counters {
    pub(crate) fn lacking(&self) -> [u64; MISSING_BUCKETS] {
        self.lacking_chunks.each_ref().map(|count| count.load(Ordering::Relaxed))
    }

    pub(crate) fn set_lacking(&self, chunks: [u64; MISSING_BUCKETS]) {
        for (count, chunks) in self.lacking_chunks.iter().zip(chunks) {
            count.store(chunks, Ordering::Relaxed);
        }
    }
}

pub(crate) fn add(count: &AtomicU64, more: u64) {
    count.fetch_add(more, Ordering::Relaxed);
}

impl Stats {
    /// Whether an up-to-date scan has found every shard on its target drive.
    pub fn is_fully_redundant(&self) -> bool {
        !self.is_scan_pending
            && [self.shards_to_repair, self.misplaced_shards, self.lost_chunks] == [0; 3]
    }
}

impl Store {
    pub fn stats(&self) -> Stats {
        let counts = &self.0.counts;
        let drives = self.0.drives.iter().map(|drive| {
            let space = drive.space().ok();
            let progress = self.0.progress(drive.id);
            // No chunk needs the shards that stay on a drained drive.
            let is_used = self.0.layout().node_of(drive.id).is_some();
            let condition = match space {
                None => DriveCondition::Missing,
                _ if drive.is_hung() => DriveCondition::Hung,
                _ if drive.is_suspect() || drive.has_failed_sync() => DriveCondition::Failing,
                Some(space) if drive.is_full(space) => DriveCondition::Full,
                Some(_) => DriveCondition::Healthy,
            };
            drive.with_index(|index| DriveStats {
                id: drive.id,
                folder: drive.folder.clone(),
                total_bytes: space.map(|space| space.total),
                free_bytes: space.map(|space| space.free),
                reserve_bytes: drive.reserve_bytes(),
                condition,
                trashed_bytes: index.trashed_bytes(),
                shards: index.shard_count(),
                live_bytes: index.live_bytes(),
                pack_bytes: index.pack_bytes(),
                trashed_shards: index.trashed_count(),
                corrupt_shards: if is_used { index.unrepaired_count() } else { 0 },
                is_suspect: drive.is_suspect() || drive.has_failed_sync(),
                is_avoided: drive.is_suspect(),
                scrubbed_bytes: progress.done_bytes,
                scrub_cycles: progress.cycles,
                scrub_seconds: progress.elapsed.as_secs(),
            })
        });
        Stats {
            drives: drives.collect(),
            repaired_shards: counts.repaired_shards.load(Ordering::Relaxed),
            lost_chunks: self.0.lost_chunks(),
            reencoded_chunks: counts.reencoded_chunks.load(Ordering::Relaxed),
            compacted_bytes: counts.compacted_bytes.load(Ordering::Relaxed),
            shards_to_repair: counts.shards_to_repair.load(Ordering::Relaxed),
            misplaced_shards: counts.misplaced_shards.load(Ordering::Relaxed),
            is_scan_pending: !self.0.scan_triggers.are_cleared()
                || self.due_content_check().is_some(),
            lacking_chunks: counts.lacking(),
            settled: counts.settled.load(Ordering::Relaxed).checked_sub(1).map(Epoch),
            failed_calls: counts.failed_calls.load(Ordering::Relaxed),
            refused_messages: counts.refused_messages.load(Ordering::Relaxed),
            write_admission: self.0.writing.stats(),
            read_admission: self.0.reading.stats(),
        }
    }
}
