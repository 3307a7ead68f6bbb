//! Reads the rows and chunks of a snapshot.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use node_base::{Sha256, TenantId, sha256_each};
use raft_meta::backup::needed;
use raft_meta::table::{self, chunk::Chunks};
use serde::{Deserialize, Serialize};

use super::format::{
    Block, DATA, Location, Manifest, Name, Row, SNAPSHOTS, SnapshotInfo, chunk_key, parse_chunk_key,
};
use super::{MALFORMED, Repository, list_names};
use crate::error::{RepositoryError, Result, isolate};

const CACHED_BLOCKS_MAX: usize = 32;
/// The content that one step of a verification reads.
pub(super) const VERIFY_BYTES: u64 = 16 << 20;

/// Rows in key order.
#[derive(Debug, Default)]
pub struct RowPage {
    pub rows: Vec<Row>,
    /// The key from which to continue.
    pub next: Option<Vec<u8>>,
}

/// The position and the findings of [`Snapshot::verify`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifyProgress {
    from: Vec<u8>,
    pub chunks: u64,
    pub bytes: u64,
    /// Chunks of which the target has no intact copy, without those that the cluster had lost.
    pub damaged_chunks: u64,
}

/// The most recently used block comes last.
type BlockCache = VecDeque<(Location, Arc<Vec<Row>>)>;

/// A complete snapshot. Everything that it returns is authenticated.
pub struct Snapshot {
    repository: Repository,
    name: Name,
    info: SnapshotInfo,
    tables: Vec<Block>,
    chunk_index: Vec<Block>,
    cache: Mutex<BlockCache>,
}

/// Returns the position of the only block that can hold the key.
fn position(blocks: &[Block], key: &[u8]) -> usize {
    blocks.partition_point(|block| block.first_key.as_slice() <= key).saturating_sub(1)
}

impl Snapshot {
    pub(super) fn new(
        repository: Repository,
        name: Name,
        info: SnapshotInfo,
        Manifest { tables, chunk_index, .. }: Manifest,
    ) -> Self {
        Self { repository, name, info, tables, chunk_index, cache: Mutex::default() }
    }

    pub fn info(&self) -> &SnapshotInfo {
        &self.info
    }

    /// Returns a name that no other snapshot in any target has.
    pub fn unique_name(&self) -> String {
        self.name.to_string()
    }

    fn cache(&self) -> MutexGuard<'_, BlockCache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn block(&self, location: Location) -> Result<Arc<Vec<Row>>> {
        let cached = self.cache().iter().find(|it| it.0 == location).map(|it| Arc::clone(&it.1));
        let rows = match cached {
            Some(rows) => rows,
            None => Arc::new(Box::pin(self.repository.read_block(location)).await?),
        };
        let mut cache = self.cache();
        cache.retain(|(other, _)| *other != location);
        if cache.len() == CACHED_BLOCKS_MAX {
            cache.pop_front();
        }
        cache.push_back((location, Arc::clone(&rows)));
        Ok(rows)
    }

    /// Returns the rows of `from..to` that are in one block. A page before the last can be empty.
    ///
    /// # Errors
    /// If the block is corrupt or the target fails.
    pub async fn rows(&self, from: &[u8], to: Option<&[u8]>) -> Result<RowPage> {
        let at = position(&self.tables, from);
        let Some(block) = self.tables.get(at) else { return Ok(RowPage::default()) };
        let is_before_end = |key: &[u8]| to.is_none_or(|to| key < to);
        let rows = self.block(block.location).await?;
        let rows = rows[rows.partition_point(|(key, _)| key.as_slice() < from)..].iter();
        let next = self.tables.get(at + 1).map(|block| &block.first_key);
        Ok(RowPage {
            rows: rows.take_while(|(key, _)| is_before_end(key)).cloned().collect(),
            next: next.filter(|key| is_before_end(key)).cloned(),
        })
    }

    /// Returns chunks in the order of `wanted`, each checked against its hash. A chunk that is
    /// corrupt or absent is taken from another snapshot if possible, and else is an inner error.
    ///
    /// # Errors
    /// If the target fails, or the snapshot has been pruned.
    pub async fn chunks(&self, wanted: &[(TenantId, Sha256)]) -> Result<Vec<Result<Bytes>>> {
        let mut chunks = Box::pin(self.own_chunks(wanted)).await?;
        if chunks.iter().all(Result::is_ok) {
            return Ok(chunks);
        }
        let target = &self.repository.target;
        let mut others = list_names(target, SNAPSHOTS).await?;
        if others.remove(&self.name).is_none() {
            let number = self.name.number;
            return Err(RepositoryError::Unknown { target: target.location(), number });
        }
        while chunks.iter().any(Result::is_err)
            && let Some((name, _)) = others.pop_last()
        {
            let other = Box::pin(self.repository.snapshot(Some(name.number))).await;
            let Ok(other) = isolate(other)? else { continue };
            let failed: Vec<usize> = (0..chunks.len()).filter(|at| chunks[*at].is_err()).collect();
            let keys: Vec<_> = failed.iter().map(|at| wanted[*at]).collect();
            for (at, chunk) in failed.into_iter().zip(Box::pin(other.own_chunks(&keys)).await?) {
                if chunk.is_ok() {
                    chunks[at] = chunk;
                }
            }
        }
        Ok(chunks)
    }

    pub(super) async fn locate(
        &self,
        (tenant, hash): (TenantId, Sha256),
    ) -> Result<Option<Location>> {
        let key = chunk_key(tenant, hash);
        let block = self.chunk_index.get(position(&self.chunk_index, &key));
        let Some(block) = block else { return Ok(None) };
        let rows = self.block(block.location).await?;
        let Ok(at) = rows.binary_search_by(|row| row.0.cmp(&key)) else { return Ok(None) };
        let damaged =
            |_| self.repository.target.damaged(&block.location.pack.path(DATA), MALFORMED);
        postcard::from_bytes(&rows[at].1).map(Some).map_err(damaged)
    }

    pub(super) fn index_blocks(&self) -> &[Block] {
        &self.chunk_index
    }

    /// Returns the chunks of one block of the index, in key order.
    pub(super) async fn index_entries(
        &self,
        block: &Block,
    ) -> Result<Vec<((TenantId, Sha256), Location)>> {
        let rows = self.block(block.location).await?;
        let parse = |(key, value): &Row| parse_chunk_key(key).zip(postcard::from_bytes(value).ok());
        Ok(rows.iter().filter_map(parse).collect())
    }

    /// Whether the snapshot's rows need a chunk, even if its index lacks it.
    pub(super) async fn references(&self, chunk: (TenantId, Sha256)) -> Result<bool> {
        let from = table::key_bytes::<Chunks>(&chunk);
        let to = [from.as_slice(), &[0]].concat();
        let row = self.rows(&from, Some(&to)).await?.rows.pop();
        let Some((key, value)) = row else { return Ok(false) };
        Ok(needed(&key, &value)?.is_some())
    }

    /// Keeps only what a scan in key order reads again: one block of the index and one of rows.
    pub(super) fn trim_cache(&self) {
        let mut cache = self.cache();
        let surplus = cache.len().saturating_sub(2);
        cache.drain(..surplus);
    }

    pub(super) async fn own_chunks(
        &self,
        wanted: &[(TenantId, Sha256)],
    ) -> Result<Vec<Result<Bytes>>> {
        let absent = |(_, hash): &(TenantId, Sha256)| Err(RepositoryError::ChunkAbsent(*hash));
        let mut chunks: Vec<Result<Bytes>> = wanted.iter().map(absent).collect();
        // In key order, so that each block of the index is read once.
        let mut order: Vec<usize> = (0..wanted.len()).collect();
        order.sort_by_key(|at| wanted[*at]);
        let mut found = Vec::new();
        for at in order {
            match isolate(self.locate(wanted[at]).await)? {
                Ok(location) => found.extend(location.map(|location| (at, wanted[at].1, location))),
                Err(error) => chunks[at] = Err(error),
            }
        }
        let locations: Vec<Location> = found.iter().map(|(.., location)| *location).collect();
        let blobs = self.repository.read_blobs(&locations).await?;
        let target = self.repository.target.clone();
        let check = move || {
            let plain = blobs.iter().map(|blob| blob.as_deref().unwrap_or_default());
            let hashes = sha256_each(plain);
            let blobs = blobs.into_iter().zip(hashes);
            for ((at, hash, location), (blob, actual)) in found.into_iter().zip(blobs) {
                chunks[at] = match blob {
                    Ok(_) if actual != hash => {
                        Err(target.damaged(&location.pack.path(DATA), "a chunk fails its checksum"))
                    }
                    blob => blob,
                };
            }
            chunks
        };
        Ok(self.repository.target.world.blocking(check).await)
    }

    /// Reads the next part of what a restore would read. Returns `false` after the last part.
    ///
    /// # Errors
    /// If rows are corrupt or the target fails.
    pub async fn verify(&self, progress: &mut VerifyProgress) -> Result<bool> {
        let RowPage { rows, mut next } = self.rows(&progress.from, None).await?;
        let (mut wanted, mut bytes) = (Vec::new(), 0);
        for (key, value) in rows {
            if bytes >= VERIFY_BYTES {
                next = Some(key);
                break;
            }
            if let Some(chunk) = needed(&key, &value)? {
                wanted.push((chunk.tenant, chunk.hash));
                bytes += u64::from(chunk.size);
            }
        }
        for error in self.chunks(&wanted).await?.into_iter().filter_map(Result::err) {
            if error.is_unreadable() {
                tracing::warn!(%error, "a chunk of the backup cannot be read");
                progress.damaged_chunks += 1;
            }
        }
        progress.chunks += wanted.len() as u64;
        progress.bytes += bytes;
        Ok(next.map(|next| progress.from = next).is_some())
    }
}
