//! The uploads of failed runs. No snapshot lists them, but they can hold the last copy of a chunk.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use node_base::{Sha256, TenantId, sha256};

use super::Repository;
use super::format::{DATA, Location, MANIFESTS, Name, parse_chunk_key};
use super::listing::{Listing, list_names};
use super::{KnownDamage, Snapshot};
use crate::error::{Result, isolate};

type ChunkId = (TenantId, Sha256);

impl Repository {
    /// Returns the packs that no readable manifest uses.
    async fn unlisted_packs(&self) -> Result<Listing> {
        let manifests = list_names(&self.target, MANIFESTS).await?;
        let mut packs = list_names(&self.target, DATA).await?;
        for name in manifests.keys() {
            if let Ok(manifest) = isolate(self.read_manifest(*name, &manifests).await)? {
                packs.retain(|pack, _| !manifest.packs.contains_key(pack));
            }
        }
        Ok(packs)
    }

    /// Returns the chunks in a pack. One that cannot be read has none.
    async fn chunks_in(&self, pack: Name, len: u64) -> Result<Vec<(ChunkId, Location)>> {
        let Ok(Some(index)) = isolate(self.read_pack_index(pack, len).await)? else {
            return Ok(Vec::new());
        };
        let rows = isolate(self.read_block(index.location).await)?.unwrap_or_default();
        let parse = |(key, value): &(Vec<u8>, Vec<u8>)| {
            parse_chunk_key(key).zip(postcard::from_bytes(value).ok())
        };
        Ok(rows.iter().filter_map(parse).collect())
    }

    /// Returns the uploads of failed runs that hold a chunk which the cluster has lost, or which
    /// the newest snapshot lacks. Without such a chunk, it reads no pack.
    pub(super) async fn last_uploads(&self, damage: &KnownDamage) -> Result<BTreeSet<Name>> {
        let newest = match Box::pin(self.snapshot(None)).await {
            Err(crate::RepositoryError::Empty { .. }) => None,
            snapshot => isolate(snapshot)?.ok().filter(|it| it.info().lost_chunks > 0),
        };
        let mut kept = BTreeSet::new();
        if newest.is_none() && !damage.has_lost() {
            return Ok(kept);
        }
        for (pack, len) in self.unlisted_packs().await? {
            for (chunk, _) in self.chunks_in(pack, len).await? {
                if damage.is_lost(chunk) || lacks(newest.as_ref(), chunk).await? {
                    kept.insert(pack);
                    break;
                }
            }
        }
        Ok(kept)
    }

    /// Fills the gaps in `chunks`, which is ordered like `wanted`, from failed runs' uploads.
    ///
    /// # Errors
    /// If the target fails.
    pub async fn salvage(&self, wanted: &[ChunkId], chunks: &mut [Option<Bytes>]) -> Result<()> {
        let gaps = wanted.iter().copied().zip(chunks).filter(|(_, chunk)| chunk.is_none());
        let mut gaps: BTreeMap<_, _> = gaps.collect();
        if gaps.is_empty() {
            return Ok(());
        }
        for (pack, len) in self.unlisted_packs().await? {
            for (chunk, location) in self.chunks_in(pack, len).await? {
                if gaps.contains_key(&chunk)
                    && let Ok(plain) = isolate(self.read_blob(location).await)?
                    && sha256(&plain) == chunk.1
                    && let Some(gap) = gaps.remove(&chunk)
                {
                    *gap = Some(plain);
                }
            }
        }
        Ok(())
    }

    /// Whether the target holds content, even if no backup is complete.
    ///
    /// # Errors
    /// If the target fails.
    pub async fn has_uploads(&self) -> Result<bool> {
        Ok(!list_names(&self.target, DATA).await?.is_empty())
    }
}

/// Whether a snapshot needs a chunk and has no copy.
async fn lacks(snapshot: Option<&Snapshot>, chunk: ChunkId) -> Result<bool> {
    let Some(snapshot) = snapshot else { return Ok(false) };
    Ok(isolate(snapshot.references(chunk).await)?.unwrap_or(false)
        && !matches!(isolate(snapshot.locate(chunk).await)?, Ok(Some(_))))
}
