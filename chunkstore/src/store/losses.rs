//! What is lost: chunks of which too few shards are left, and shards that nobody here can tell what
//! they were, for their heads have rotted, or were torn when the power went.
//!
//! Whose a shard was is known by its siblings alone, and they look for it when they are told that
//! something is lost.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use chunkstore_core::shard::ChunkKey;
use node_base::NodeId;
use node_world::Class;

use super::{Inner, Store, held};
use crate::drive::{Drive, Held, ReadError};
use crate::peer::{Found, KEYS_MAX, Key, Reply, Request};

/// Lost chunks kept in mind; more are not counted.
const LOST_MAX: usize = 10_000;

/// Chunks of which this node has found too few shards, and not enough since; and whether they were
/// judged by who knows what is lost.
#[derive(Default)]
pub(super) struct Lost(Mutex<BTreeMap<ChunkKey, bool>>);

/// Chunks with too few shards that are no loss: no record names them, though one still may.
#[derive(Default)]
pub(super) struct Uncommitted(Mutex<BTreeSet<ChunkKey>>);

/// Chunks that are live here and in the trash elsewhere. Repair leaves such a shard behind if it
/// arrives just after its chunk was deleted.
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
    /// Chunks of which this node has found too few shards and that were not judged yet, the first
    /// of them. They are lost; or they were never acknowledged, because their write broke off.
    pub fn lost(&self, limit: usize) -> Vec<ChunkKey> {
        let lost = held(&self.0.lost.0);
        let new = lost.iter().filter(|(_, is_judged)| !**is_judged);
        new.take(limit).map(|(key, _)| *key).collect()
    }

    /// These need not be told of again.
    pub fn judged(&self, keys: &[ChunkKey]) {
        let mut lost = held(&self.0.lost.0);
        for key in keys {
            lost.entry(*key).and_modify(|is_judged| *is_judged = true);
        }
    }

    /// No record names these, and their writers are open: they do not count as lost.
    pub fn note_uncommitted(&self, keys: &[ChunkKey]) {
        let (mut lost, mut uncommitted) = (held(&self.0.lost.0), held(&self.0.uncommitted.0));
        let room = LOST_MAX.saturating_sub(uncommitted.len());
        uncommitted.extend(keys.iter().take(room).filter(|key| lost.remove(key).is_some()));
    }

    /// The chunks of which that was said, as far as they are still here.
    pub fn uncommitted(&self) -> Vec<ChunkKey> {
        let mut uncommitted = held(&self.0.uncommitted.0);
        uncommitted.retain(|key| self.0.is_here(key));
        uncommitted.iter().copied().collect()
    }

    /// A record names these after all. Their shards are counted anew: the rest may have come.
    pub fn note_committed(&self, keys: &[ChunkKey]) {
        for key in keys {
            self.0.forget_lost(key);
            self.0.want_survey();
        }
    }

    /// Returns the chunks that repair has found in the trash of other drives since the last call,
    /// and that are still live here. Only the metadata can say whether they are needed.
    pub fn take_partly_trashed(&self) -> Vec<ChunkKey> {
        let keys = std::mem::take(&mut *held(&self.0.partly_trashed.0));
        keys.into_iter().filter(|key| self.0.is_here(key)).collect()
    }

    /// Counts the shards of these chunks on all nodes, without reading them.
    pub async fn count_shards(&self, keys: &[ChunkKey]) -> ShardCounts {
        let inner = &self.0;
        let mut is_complete = inner.has_all_drives();
        let sound = |found: Vec<Found>| {
            found.into_iter().filter(|found| found.is_sound).map(|found| found.index)
        };
        let mut shards: Vec<BTreeSet<u8>> =
            keys.iter().map(|key| sound(inner.found(key)).collect()).collect();
        let others = inner.others();
        for (some, shards) in keys.chunks(KEYS_MAX).zip(shards.chunks_mut(KEYS_MAX)) {
            let keys: Vec<Key> = some.iter().copied().map(Key::from).collect();
            let ask = |node: &NodeId| (*node, Request::Find { keys: keys.clone() });
            for (_, reply) in inner.ask_all(others.iter().map(ask).collect()).await {
                let Some(Reply::Find(found)) = reply else {
                    is_complete = false;
                    continue;
                };
                shards
                    .iter_mut()
                    .zip(found)
                    .for_each(|(shards, found)| shards.extend(sound(found)));
            }
        }
        ShardCounts { intact: shards.iter().map(BTreeSet::len).collect(), is_complete }
    }
}

impl Inner {
    /// Returns whether all drives are open that an active layout places on this node.
    pub(super) fn has_all_drives(&self) -> bool {
        self.layout().drives_of(self.settings.node).all(|drive| self.drive(drive).is_some())
    }

    /// Blocks.
    pub(super) fn find_missing_packs(&self, drive: &Drive) {
        match drive.find_missing_packs() {
            Ok(false) => {}
            Ok(true) => {
                self.losses.fetch_add(1, Ordering::Relaxed);
                self.evidence.note_missing_pack();
                self.want_survey_now();
            }
            Err(error) => tracing::debug!(drive = %drive.id, %error, "cannot list the pack files"),
        }
    }

    /// Keeps in mind that a chunk is lost; whether that was not known.
    pub(super) fn note_lost(&self, key: ChunkKey) -> bool {
        let mut lost = held(&self.lost.0);
        if lost.len() >= LOST_MAX {
            return true;
        }
        let is_new = lost.insert(key, false).is_none();
        if is_new {
            // Once more: a drive that could not be read may be well again.
            self.want_survey();
        }
        is_new
    }

    pub(super) fn note_partly_trashed(&self, key: ChunkKey) {
        let mut keys = held(&self.partly_trashed.0);
        if keys.len() < LOST_MAX {
            keys.insert(key);
        }
    }

    pub(super) fn is_uncommitted(&self, key: &ChunkKey) -> bool {
        held(&self.uncommitted.0).contains(key)
    }

    /// A chunk is whole after all, or for another node to judge.
    pub(super) fn forget_lost(&self, key: &ChunkKey) {
        held(&self.lost.0).remove(key);
        held(&self.uncommitted.0).remove(key);
    }

    /// How many chunks are lost, without those that were deleted or moved away since.
    pub(super) fn lost_chunks(&self) -> u64 {
        let mut lost = held(&self.lost.0);
        lost.retain(|key, _| self.is_here(key));
        lost.len() as u64
    }

    fn is_here(&self, key: &ChunkKey) -> bool {
        self.found(key).iter().any(|found| !found.is_trashed)
    }

    /// A shard could not be read. Where it is its bytes it is marked by now; where it is its head,
    /// siblings on other nodes may have to look for whose it was.
    pub(crate) fn note_unread(&self, drive: &Drive, shard: &Held) {
        if let Err(ReadError::Rotten | ReadError::Io(_)) = drive.read(shard.print, |_| None) {
            self.note_nameless(drive, shard);
        }
    }

    /// Keeps in mind that a shard cannot be read, nor whose it is.
    pub(super) fn note_nameless(&self, drive: &Drive, shard: &Held) {
        if drive.mark_rotten(shard.print, shard.slot) {
            self.losses.fetch_add(1, Ordering::Relaxed);
            self.evidence.want_check();
            // Of drives of the same node there may be siblings too.
            self.want_survey();
        }
    }

    /// Tells the nodes that were not told yet, as far as they answer, that something is lost.
    pub(super) async fn tell_losses(self: &Arc<Self>, told: &mut BTreeMap<NodeId, u64>) {
        let losses = self.losses.load(Ordering::Relaxed);
        for node in self.others() {
            if told.get(&node).copied().unwrap_or(0) == losses || self.is_away(node) {
                continue;
            }
            // Where shards may be away from home a node looks for all of its chunks.
            let nothing = Request::Put { drives: Vec::new(), away: true };
            let reply = self.ask(node, Class::ShardBackground, &nothing, &[]).await;
            if let Ok((Reply::Put(_), _)) = reply {
                told.insert(node, losses);
            }
        }
    }
}
