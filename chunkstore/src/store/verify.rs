//! Inspects the local shards of one chunk, for consistency checks and tests. It starts no repair.

use std::collections::BTreeSet;
use std::sync::Arc;

use chunkstore_core::gather::AssembledChunk;
use chunkstore_core::shard::{ChunkKey, ShardHeader};
use chunkstore_core::stripe::Assembly;
use node_base::DriveId;

use super::read::read_checked;
use super::{Inner, Store};
use crate::drive::ReadError;

/// The state of a chunk on this node. Shards are listed by index and drive.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ChunkHealth {
    pub intact: Vec<(u8, DriveId)>,
    /// Shards that are unreadable or fail their checksum.
    pub corrupt: Vec<(u8, DriveId)>,
    /// Indexes without an intact local shard.
    pub missing: Vec<u8>,
    /// Whether the intact shards decode to a chunk that passes verification.
    pub is_readable: bool,
}

/// A shard as its drive's index lists it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct IndexedShard {
    pub index: u8,
    pub drive: DriveId,
    pub len: u32,
    pub is_corrupt: bool,
}

impl Store {
    /// Returns a chunk's shards on this node, without any I/O.
    pub fn indexed_shards(&self, key: &ChunkKey) -> Vec<IndexedShard> {
        let shards = self.0.sources(key).into_iter().map(|(at, local)| IndexedShard {
            index: local.shard_id.index(),
            drive: self.0.drives[at].id,
            len: local.slot.body_len,
            is_corrupt: local.is_corrupt,
        });
        shards.collect()
    }

    /// Returns whether the index may lack shards, because a pack could not be read at startup.
    pub fn has_unreadable_packs(&self) -> bool {
        self.0.drives.iter().any(|drive| drive.has_unreadable_packs())
    }

    /// Reads and verifies every local shard of a chunk.
    pub async fn verify(&self, key: &ChunkKey) -> ChunkHealth {
        let (inner, key) = (Arc::clone(&self.0), *key);
        self.0.world.blocking(move || inner.verify_blocking(&key)).await
    }
}

impl Inner {
    /// Blocks.
    pub(super) fn verify_blocking(&self, key: &ChunkKey) -> ChunkHealth {
        let mut health = ChunkHealth::default();
        let mut reading: Option<(ShardHeader, Assembly)> = None;
        let mut indexes = BTreeSet::new();
        for (at, local) in self.sources(key) {
            let drive = &self.drives[at];
            let place = (local.shard_id.index(), drive.id);
            let (header, body) = match read_checked(drive, &local) {
                Ok(shard) => shard,
                Err(ReadError::Removed) => continue,
                Err(_) => {
                    health.corrupt.push(place);
                    continue;
                }
            };
            let (_, assembly) =
                reading.get_or_insert_with(|| (header, Assembly::new(header.shape)));
            if let Some(slot) = assembly.slot(usize::from(header.index)) {
                // A shard of another length cannot belong to this chunk.
                if slot.len() == body.len() {
                    slot.copy_from_slice(&body);
                    assembly.mark_filled(usize::from(header.index));
                }
            }
            indexes.insert(header.index);
            health.intact.push(place);
        }
        let Some((header, assembly)) = reading else { return health };
        let all = 0..u8::try_from(header.shape.shards()).unwrap_or(u8::MAX);
        health.missing = all.filter(|index| !indexes.contains(index)).collect();
        health.is_readable =
            assembly.finish().is_ok_and(|stored| AssembledChunk::verify(header, stored).is_some());
        health
    }
}
