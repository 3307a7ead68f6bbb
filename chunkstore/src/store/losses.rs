//! Tracks chunks with too few shards, and shards whose header is unreadable.
//!
//! Too few shards can also mean an interrupted write, so the caller checks (reviews) each such
//! chunk against the metadata. A shard without a header cannot be traced to its chunk. The node
//! therefore asks all peers for a repair scan, in which the holders of the other shards notice the
//! gap.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use chunkstore_core::shard::ChunkKey;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use node_base::NodeId;
use node_world::Class;

use super::{Inner, Store, lock};
use crate::drive::{Drive, LocalShard, ReadError};
use crate::peer::{KEYS_MAX, Reply, Request, ShardInfo, WireKey};

/// Further chunks are not tracked.
const LOST_MAX: usize = 10_000;

/// Chunks with too few shards, and whether the caller has reviewed each.
#[derive(Default)]
pub(super) struct LostChunks(Mutex<BTreeMap<ChunkKey, bool>>);

/// Chunks with too few shards that the metadata does not reference yet. They are not lost.
#[derive(Default)]
pub(super) struct UncommittedChunks(Mutex<BTreeSet<ChunkKey>>);

/// Chunks that are live here but in the trash (deleted, not yet purged) elsewhere. Repair leaves
/// such a shard behind if it arrives just after its chunk was deleted.
#[derive(Default)]
pub(super) struct PartlyTrashed(Mutex<BTreeSet<ChunkKey>>);

/// The shards of some chunks, according to the drives' indexes.
pub struct ShardCounts {
    /// For each chunk, its distinct shards that are not known to be corrupt.
    pub intact: Vec<usize>,
    /// Whether every node responded, and all of this node's drives are open.
    pub is_complete: bool,
}

impl Store {
    /// Returns chunks with too few shards that the caller has not reviewed yet.
    pub fn lost(&self, limit: usize) -> Vec<ChunkKey> {
        let lost = lock(&self.0.lost.0);
        let new = lost.iter().filter(|(_, is_reviewed)| !**is_reviewed);
        new.take(limit).map(|(key, _)| *key).collect()
    }

    /// Excludes these chunks from [`Self::lost`]. They still count as lost.
    pub fn mark_reviewed(&self, keys: &[ChunkKey]) {
        let mut lost = lock(&self.0.lost.0);
        for key in keys {
            lost.entry(*key).and_modify(|is_reviewed| *is_reviewed = true);
        }
    }

    /// Stops counting these chunks as lost: they are unreferenced, and their uploads are still
    /// open.
    pub fn note_uncommitted(&self, keys: &[ChunkKey]) {
        let (mut lost, mut uncommitted) = (lock(&self.0.lost.0), lock(&self.0.uncommitted.0));
        let capacity = LOST_MAX.saturating_sub(uncommitted.len());
        uncommitted.extend(keys.iter().take(capacity).filter(|key| lost.remove(key).is_some()));
    }

    /// Returns the chunks passed to [`Self::note_uncommitted`] that still have a live shard here.
    pub fn uncommitted(&self) -> Vec<ChunkKey> {
        let mut uncommitted = lock(&self.0.uncommitted.0);
        uncommitted.retain(|key| self.0.has_live_shard(key));
        uncommitted.iter().copied().collect()
    }

    /// Requests a new check of chunks that are now referenced. Their other shards may have arrived.
    pub fn note_committed(&self, keys: &[ChunkKey]) {
        for key in keys {
            self.0.forget_lost(key);
            self.0.request_scan();
        }
    }

    /// Returns the chunks that repair has found in the trash of other drives since the last call,
    /// and that are still live here. Only the metadata can say whether they are needed.
    pub fn take_partly_trashed(&self) -> Vec<ChunkKey> {
        let keys = std::mem::take(&mut *lock(&self.0.partly_trashed.0));
        keys.into_iter().filter(|key| self.0.has_live_shard(key)).collect()
    }

    /// Counts the shards of these chunks on all nodes, without reading them.
    pub async fn count_shards(&self, keys: &[ChunkKey]) -> ShardCounts {
        let inner = &self.0;
        let mut is_complete = inner.has_all_drives();
        let intact = |found: Vec<ShardInfo>| {
            found.into_iter().filter(|found| found.is_intact).map(|found| found.index)
        };
        let mut shards: Vec<BTreeSet<u8>> =
            keys.iter().map(|key| intact(inner.find_local(key)).collect()).collect();
        let others = inner.peer_ids();
        for (batch, shards) in keys.chunks(KEYS_MAX).zip(shards.chunks_mut(KEYS_MAX)) {
            let keys: Vec<WireKey> = batch.iter().copied().map(WireKey::from).collect();
            let request_for = |node: &NodeId| (*node, Request::Find { keys: keys.clone() });
            for (_, reply) in inner.call_all(others.iter().map(request_for).collect()).await {
                let Some(Reply::Find(found)) = reply else {
                    is_complete = false;
                    continue;
                };
                shards
                    .iter_mut()
                    .zip(found)
                    .for_each(|(shards, found)| shards.extend(intact(found)));
            }
        }
        ShardCounts { intact: shards.iter().map(BTreeSet::len).collect(), is_complete }
    }

    /// Returns for each chunk whether the drives' indexes list the given number of its shards. It
    /// is for a client that waits, so a slow node delays it only if its shards are needed.
    pub async fn lists_shards(&self, chunks: &[(ChunkKey, usize)]) -> Vec<bool> {
        let inner = &self.0;
        let intact = |found: Vec<ShardInfo>| {
            found.into_iter().filter(|found| found.is_intact).map(|found| found.index)
        };
        let mut results = Vec::with_capacity(chunks.len());
        for batch in chunks.chunks(KEYS_MAX) {
            let mut shards: Vec<BTreeSet<u8>> =
                batch.iter().map(|(key, _)| intact(inner.find_local(key)).collect()).collect();
            let keys = batch.iter().map(|(key, _)| WireKey::from(*key)).collect();
            let (request, mut replies) = (Request::Find { keys }, FuturesUnordered::new());
            for node in inner.peer_ids() {
                replies.push(inner.call(node, Class::ShardForeground, &request, &[]));
            }
            while shards.iter().zip(batch).any(|(shards, (_, needed))| shards.len() < *needed) {
                match replies.next().await {
                    Some(Ok((Reply::Find(found), _))) => {
                        for (shards, found) in shards.iter_mut().zip(found) {
                            shards.extend(intact(found));
                        }
                    }
                    Some(_) => {}
                    None => break,
                }
            }
            drop(replies);
            results.extend(shards.iter().zip(batch).map(|(shards, it)| shards.len() >= it.1));
        }
        results
    }
}

impl Inner {
    /// Whether every drive that the cluster expects on this node is open.
    pub(super) fn has_all_drives(&self) -> bool {
        self.layout().drives_of(self.settings.node).all(|drive| self.drive_index(drive).is_some())
    }

    /// Blocks.
    pub(super) fn find_missing_packs(&self, drive: &Drive) {
        match drive.find_missing_packs() {
            Ok(false) => {}
            Ok(true) => {
                self.losses.fetch_add(1, Ordering::Relaxed);
                self.evidence.note_missing_pack();
                self.request_urgent_scan();
            }
            Err(error) => tracing::debug!(drive = %drive.id, %error, "cannot list the pack files"),
        }
    }

    /// Returns whether the loss is new.
    pub(super) fn note_lost(&self, key: ChunkKey) -> bool {
        let mut lost = lock(&self.lost.0);
        if lost.len() >= LOST_MAX {
            return true;
        }
        let is_new = lost.insert(key, false).is_none();
        if is_new {
            // Check again, because a read error may be transient.
            self.request_scan();
        }
        is_new
    }

    pub(super) fn note_partly_trashed(&self, key: ChunkKey) {
        let mut keys = lock(&self.partly_trashed.0);
        if keys.len() < LOST_MAX {
            keys.insert(key);
        }
    }

    pub(super) fn is_uncommitted(&self, key: &ChunkKey) -> bool {
        lock(&self.uncommitted.0).contains(key)
    }

    /// Called when a chunk is recoverable after all, or is another node's responsibility.
    pub(super) fn forget_lost(&self, key: &ChunkKey) {
        lock(&self.lost.0).remove(key);
        lock(&self.uncommitted.0).remove(key);
    }

    /// Counts the lost chunks, except those that have since been deleted or moved.
    pub(super) fn lost_chunks(&self) -> u64 {
        let mut lost = lock(&self.lost.0);
        lost.retain(|key, _| self.has_live_shard(key));
        lost.len() as u64
    }

    fn has_live_shard(&self, key: &ChunkKey) -> bool {
        self.find_local(key).iter().any(|found| !found.is_trashed)
    }

    /// Checks whether a failed read was due to the header. A bad body has already been marked.
    pub(crate) fn note_read_failure(&self, drive: &Drive, shard: &LocalShard) {
        if let Err(ReadError::Corrupt | ReadError::Io(_)) = drive.read(shard.shard_id, |_| None) {
            self.note_corrupt_header(drive, shard);
        }
    }

    pub(super) fn note_corrupt_header(&self, drive: &Drive, shard: &LocalShard) {
        if drive.mark_corrupt(shard.shard_id, shard.slot) {
            self.losses.fetch_add(1, Ordering::Relaxed);
            self.evidence.request_check();
            // Other local drives may hold shards of the same chunk.
            self.request_scan();
        }
    }

    /// Requests a repair scan from each reachable peer that has not heard of the latest loss.
    pub(super) async fn notify_peers_of_losses(
        self: &Arc<Self>,
        notified: &mut BTreeMap<NodeId, u64>,
    ) {
        let losses = self.losses.load(Ordering::Relaxed);
        for node in self.peer_ids() {
            if notified.get(&node).copied().unwrap_or(0) == losses || self.is_unreachable(node) {
                continue;
            }
            // An empty write carries the request.
            let request = Request::Put { drives: Vec::new(), needs_scan: true };
            let reply = self.call(node, Class::ShardBackground, &request, &[]).await;
            if let Ok((Reply::Put(_), _)) = reply {
                notified.insert(node, losses);
            }
        }
    }
}
