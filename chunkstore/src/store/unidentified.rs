//! Shards whose header is corrupt, so that only the index knows them.
//!
//! Repair replaces those of recorded chunks. The search for orphans cannot name the others, and
//! they would keep their packs from being wiped.

use std::collections::BTreeSet;
use std::sync::Arc;

use chunkstore_core::shard::ChunkKey;

use super::Store;
use super::error::DeleteError;
use crate::drive::index::{Note, Print};
use crate::drive::{Drive, ReadError};

const SHARDS_MAX: usize = 100_000;

/// The shards with a corrupt header on this node's drives.
pub struct UnidentifiedShards {
    drives: Vec<(Arc<Drive>, BTreeSet<Print>)>,
    recorded: Vec<ChunkKey>,
}

/// An I/O error does not count, because it may pass. Blocks.
fn has_corrupt_header(drive: &Drive, print: Print) -> bool {
    matches!(drive.read(print, |_| None), Err(ReadError::Rotten))
}

impl UnidentifiedShards {
    /// Takes the shards of a recorded chunk out of the set.
    pub fn keep(&mut self, key: ChunkKey) {
        for (drive, prints) in &mut self.drives {
            let own = drive.find(&key).into_iter().filter(|shard| prints.remove(&shard.print));
            self.recorded.extend(own.map(|_| key));
        }
    }
}

impl Store {
    /// Returns the shards whose header a listing or a repair scan has found corrupt, if any.
    pub async fn unidentified(&self) -> Option<UnidentifiedShards> {
        let all = self.0.drives.clone();
        let find = move || {
            let mut drives = Vec::new();
            for drive in all {
                let marked = drive.rotten(SHARDS_MAX).into_iter().map(|shard| shard.print);
                let prints: BTreeSet<_> =
                    marked.filter(|print| has_corrupt_header(&drive, *print)).collect();
                drives.extend((!prints.is_empty()).then_some((drive, prints)));
            }
            (!drives.is_empty()).then_some(UnidentifiedShards { drives, recorded: Vec::new() })
        };
        self.0.world.blocking(find).await
    }

    /// Repairs the shards that were kept, and purges the rest. The caller must have passed every
    /// chunk of the current metadata to [`UnidentifiedShards::keep`].
    ///
    /// # Errors
    /// If a drive cannot record the deletion.
    pub async fn purge_unidentified(&self, shards: UnidentifiedShards) -> Result<(), DeleteError> {
        shards.recorded.into_iter().for_each(|key| self.0.mend_soon(key));
        for (drive, mut prints) in shards.drives {
            let own = Arc::clone(&drive);
            let note = move || {
                prints.retain(|print| has_corrupt_header(&own, *print));
                (!prints.is_empty()).then(|| own.note_prints(&Vec::from_iter(prints), Note::Gone))
            };
            if let Some(ticket) = self.0.world.blocking(note).await {
                drive.commit(ticket?).await?;
            }
        }
        Ok(())
    }
}
