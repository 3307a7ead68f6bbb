//! Signs that chunks may be lost, kept for the caller that knows which chunks are referenced.
//!
//! A repair scan starts from the shards on the drives, so it cannot find a chunk that has none
//! left. Only a *content check*, which starts from the metadata, can.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use chunkstore_core::shard::ChunkKey;
use node_base::NodeId;

use super::error::GetError;
use super::{Store, lock};
use crate::drive::Drive;

/// Further failed reads make a content check due instead.
const FAILED_READS_MAX: usize = 10_000;

#[derive(Default)]
pub(super) struct Evidence {
    failed_reads: Mutex<BTreeSet<ChunkKey>>,
    is_pack_missing: AtomicBool,
    /// Counts the events after which a content check is due.
    events: AtomicU64,
    /// The count when the last finished check began. `None` if the caller runs no checks.
    checked: Mutex<Option<u64>>,
}

impl Evidence {
    pub(super) fn request_check(&self) {
        self.events.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn note_missing_pack(&self) {
        self.is_pack_missing.store(true, Ordering::Relaxed);
        self.request_check();
    }

    pub(super) fn note_read<T>(&self, key: ChunkKey, result: &Result<T, GetError>) {
        if !result.as_ref().is_err_and(GetError::is_lost) {
            return;
        }
        let mut failed = lock(&self.failed_reads);
        if failed.len() < FAILED_READS_MAX {
            failed.insert(key);
        } else {
            self.request_check();
        }
    }
}

impl Store {
    /// Returns chunks of which a read found too few shards, although every node responded.
    pub fn failed_reads(&self, limit: usize) -> Vec<ChunkKey> {
        lock(&self.0.evidence.failed_reads).iter().take(limit).copied().collect()
    }

    pub fn forget_failed_reads(&self, keys: &[ChunkKey]) {
        let mut failed = lock(&self.0.evidence.failed_reads);
        for key in keys {
            failed.remove(key);
        }
    }

    /// Returns whether a pack (shard data) file has gone missing since the last call.
    pub fn take_missing_pack(&self) -> bool {
        self.0.evidence.is_pack_missing.swap(false, Ordering::Relaxed)
    }

    /// Call this once the shards of the missing packs are accounted for. Until then, every start
    /// reports these packs again.
    pub async fn forget_missing_packs(&self) {
        for drive in &self.0.drives {
            if drive.has_lost_packs() {
                drop(drive.write(Drive::remove_orphaned_hints).await);
            }
        }
    }

    /// From now on, the store does not report full redundancy while a content check is due.
    pub fn require_content_checks(&self) {
        self.0.evidence.request_check();
        self.finish_content_check(0);
    }

    /// Returns the number to pass to [`Self::finish_content_check`], if a check is due.
    pub fn due_content_check(&self) -> Option<u64> {
        let events = self.0.evidence.events.load(Ordering::Relaxed);
        let checked = (*lock(&self.0.evidence.checked))?;
        (checked != events).then_some(events)
    }

    /// Whether chunks may be lost that the caller has not checked yet.
    pub fn has_unchecked_content(&self) -> bool {
        self.due_content_check().is_some() || !self.failed_reads(1).is_empty()
    }

    pub fn finish_content_check(&self, number: u64) {
        *lock(&self.0.evidence.checked) = Some(number);
    }

    /// Returns the nodes whose drives a read searches. This node is left out while one of its
    /// drives is not open.
    pub fn searched_nodes(&self) -> Vec<NodeId> {
        let mut nodes = self.0.peer_ids();
        nodes.extend(self.0.has_all_drives().then_some(self.0.settings.node));
        nodes
    }
}
