//! Tracks *weak* chunks, whose *tolerance* (the failure domains that they can lose) is below
//! their number of parity shards, so that the cluster status does not overstate redundancy.
//!
//! Writes and repair scans (searches for missing shards) record where a chunk's shards are. A
//! healthy node keeps nothing here. A restart or a new layout (drive list) requires a new scan.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use node_base::{DriveId, Duration, Epoch, NodeId};
use serde::{Deserialize, Serialize};

use super::{Inner, lock};
use crate::peer::{KEYS_MAX, Reply, Request, WireKey};

/// Of further chunks, only the lowest tolerance is kept.
const ENTRIES_MAX: usize = 10_000;
/// Further chunks with a single copy are not counted. An entry takes about 30 bytes.
const SINGLE_COPIES_MAX: usize = 1_000_000;
/// A report waits this long for the last shards of running writes, and for its peers.
const WRITE_WAIT: Duration = Duration::from_millis(200);
const PEER_WAIT: Duration = Duration::from_millis(700);

#[derive(Default)]
pub(super) struct WeakChunks {
    entries: BTreeMap<ChunkKey, (Shape, Vec<(u8, DriveId)>)>,
    /// The chunks that only this node's failure domain holds, by [`fingerprint`], each with the
    /// latest scan at that time. The node with a chunk's first shard counts it.
    single_copies: BTreeMap<u64, u64>,
    /// The number of the latest repair scan. A scan replaces what was recorded before it began.
    scan: u64,
    /// The lowest tolerance among the chunks that did not fit, by scan.
    overflow: BTreeMap<u64, Option<usize>>,
    /// Nodes whose shards could not be counted, each with the latest scan at that time.
    unseen: BTreeMap<NodeId, u64>,
    /// The first scan that sees the effects of the last restart or layout change.
    valid_from: u64,
    /// The last complete scan, and its layout.
    counted: Option<(u64, Epoch)>,
}

impl WeakChunks {
    pub(super) fn invalidate(&mut self) {
        self.valid_from = self.scan + 1;
    }
}

/// Tells chunks apart well enough to count them.
fn fingerprint(key: &ChunkKey) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = key.hash.0;
    u64::from_le_bytes([a, b, c, d, e, f, g, h]) ^ key.generation.0
}

/// One node's weakest chunks. A tolerance of `None` means that a chunk is unreadable.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RedundancyReport {
    /// The layout under which the node has counted all its chunks, if that count is still valid.
    pub counted_epoch: Option<Epoch>,
    chunks: Vec<(WireKey, Option<usize>)>,
    /// The lowest tolerance among the weak chunks that are not listed.
    pub unlisted: Option<usize>,
}

impl RedundancyReport {
    /// Returns chunks with the further failures that they survive. Some may belong to no file.
    pub fn chunks(&self) -> impl Iterator<Item = (ChunkKey, Option<usize>)> {
        self.chunks.iter().map(|(key, tolerance)| ((*key).into(), *tolerance))
    }
}

impl Inner {
    /// Records a chunk's intact shards. `down` are its target nodes that did not respond: the
    /// status subtracts their failure domains from every chunk's tolerance anyway.
    pub(crate) fn record_placement(
        &self,
        key: ChunkKey,
        shape: Shape,
        mut shards: Vec<(u8, DriveId)>,
        down: &BTreeSet<NodeId>,
    ) {
        let layout = self.layout();
        shards.retain(|(_, drive)| layout.node_of(*drive).is_none_or(|it| !down.contains(&it)));
        let tolerance = layout.tolerance(shape, &shards);
        let failed: BTreeSet<_> = down.iter().map(|node| layout.domain_of_node(*node)).collect();
        let expected = usize::from(shape.profile.parity).saturating_sub(failed.len());
        // The rest of a failed node's zone may be stopped, so a chunk must not rely on it unseen.
        let mut elsewhere = shards.clone();
        elsewhere.retain(|(_, drive)| !failed.contains(&layout.domain_of(*drive)));
        let is_regular = layout.tolerance(shape, &elsewhere) >= Some(expected);
        let is_single_copy = layout.is_single_copy(shape, &shards)
            && shards.iter().min().is_some_and(|(_, drive)| self.drive_index(*drive).is_some());
        let mut weak = lock(&self.weak_chunks);
        let scan = weak.scan;
        weak.single_copies.remove(&fingerprint(&key));
        if is_single_copy && weak.single_copies.len() < SINGLE_COPIES_MAX {
            weak.single_copies.insert(fingerprint(&key), scan);
        }
        weak.unseen.extend(down.iter().map(|node| (*node, scan)));
        if !down.is_empty() {
            self.request_scan();
        }
        if is_regular {
            weak.entries.remove(&key);
        } else if weak.entries.len() < ENTRIES_MAX || weak.entries.contains_key(&key) {
            weak.entries.insert(key, (shape, shards));
        } else {
            let lowest = weak.overflow.entry(scan).or_insert(tolerance);
            *lowest = tolerance.min(*lowest);
        }
    }

    pub(crate) fn single_copies(&self) -> u64 {
        lock(&self.weak_chunks).single_copies.len() as u64
    }

    /// Returns the number of a scan that begins now.
    pub(super) fn begin_count(&self) -> u64 {
        let mut weak = lock(&self.weak_chunks);
        weak.scan += 1;
        weak.scan
    }

    /// `scan` is `None` if it has not seen every chunk.
    pub(super) fn finish_count(&self, scan: Option<u64>, epoch: Epoch) {
        let Some(scan) = scan else { return };
        let mut weak = lock(&self.weak_chunks);
        weak.overflow.retain(|number, _| *number >= scan);
        weak.unseen.retain(|_, number| *number >= scan);
        weak.single_copies.retain(|_, number| *number >= scan);
        weak.counted = Some((scan, epoch));
    }

    /// Drops the entries of chunks that were repaired or deleted, also by other nodes.
    pub(super) async fn recheck_weak_chunks(self: &Arc<Self>) {
        let keys: Vec<ChunkKey> = lock(&self.weak_chunks).entries.keys().copied().collect();
        for page in keys.chunks(KEYS_MAX) {
            let down: Vec<_> =
                self.peer_ids().into_iter().filter(|it| self.is_unreachable(*it)).collect();
            self.recheck(page, &down).await;
        }
        let weak = lock(&self.weak_chunks);
        if !weak.overflow.is_empty() && weak.entries.len() < ENTRIES_MAX / 2 {
            self.request_scan();
        }
    }

    async fn recheck(self: &Arc<Self>, keys: &[ChunkKey], down: &[NodeId]) {
        let request = Request::Find { keys: keys.iter().copied().map(WireKey::from).collect() };
        let peers = self.peer_ids().into_iter().filter(|node| !down.contains(node));
        let mut found: Vec<_> = keys.iter().map(|key| self.find_local(key)).collect();
        for (_, reply) in self.call_all(peers.map(|node| (node, request.clone())).collect()).await {
            let Some(Reply::Find(more)) = reply else { return };
            found.iter_mut().zip(more).for_each(|(found, more)| found.extend(more));
        }
        let layout = self.layout();
        let mut weak = lock(&self.weak_chunks);
        for (key, found) in keys.iter().zip(found) {
            let Some((shape, shards)) = weak.entries.get_mut(key) else { continue };
            shards.retain(|(_, drive)| layout.node_of(*drive).is_some_and(|it| down.contains(&it)));
            shards.extend(found.iter().filter(|it| it.is_intact).map(|it| (it.index, it.drive)));
            if (found.is_empty() && shards.is_empty())
                || found.iter().any(|it| it.is_trashed)
                || layout.tolerance(*shape, shards) >= Some(usize::from(shape.profile.parity))
            {
                weak.entries.remove(key);
                weak.single_copies.remove(&fingerprint(key));
            }
        }
    }

    /// Returns the tolerance of each entry without the nodes that are `down`, lowest first.
    fn rank_weak_chunks(&self, down: &[NodeId]) -> Vec<(Option<usize>, ChunkKey)> {
        let layout = self.layout();
        let entries = lock(&self.weak_chunks).entries.clone();
        let ranked = entries.into_iter().map(|(key, (shape, mut shards))| {
            shards.retain(|(_, drive)| layout.node_of(*drive).is_none_or(|it| !down.contains(&it)));
            (layout.tolerance(shape, &shards), key)
        });
        let mut ranked: Vec<_> = ranked.collect();
        ranked.sort_unstable();
        ranked
    }

    pub(super) async fn report_redundancy(self: &Arc<Self>, down: &[NodeId]) -> RedundancyReport {
        let mut ranked = self.rank_weak_chunks(down);
        if !ranked.is_empty() {
            let known: BTreeSet<ChunkKey> = ranked.iter().map(|(_, key)| *key).collect();
            let weakest: Vec<_> = ranked.iter().take(KEYS_MAX).map(|(_, key)| *key).collect();
            if weakest.iter().any(|key| self.is_being_written(key)) {
                self.world.sleep(WRITE_WAIT).await;
            }
            let _ = self.world.within(PEER_WAIT, self.recheck(&weakest, down)).await;
            // The report is about the writes that were acknowledged before it was requested.
            ranked = self.rank_weak_chunks(down);
            ranked.retain(|(_, key)| known.contains(key));
        }
        let has_recent_writes = self.has_recent_writes();
        let weak = lock(&self.weak_chunks);
        // A node that has just failed may have left acknowledged writes unfinished.
        let is_seen =
            |it: &NodeId| weak.unseen.contains_key(it) || self.layout().zone_of(*it).is_none();
        let is_valid = weak.unseen.keys().all(|node| down.contains(node))
            && (!has_recent_writes || down.iter().all(is_seen));
        let counted = weak.counted.filter(|(scan, _)| is_valid && *scan >= weak.valid_from);
        let newly_down = down.iter().filter(|node| !is_seen(node)).count();
        let overflow = weak.overflow.values().map(|it| (*it)?.checked_sub(newly_down));
        let unlisted = ranked.get(KEYS_MAX).map(|(tolerance, _)| *tolerance);
        RedundancyReport {
            counted_epoch: counted.map(|(_, epoch)| epoch),
            chunks: ranked.iter().take(KEYS_MAX).map(|(it, key)| ((*key).into(), *it)).collect(),
            unlisted: overflow.chain(unlisted).min().unwrap_or(Some(usize::from(u8::MAX))),
        }
    }
}
