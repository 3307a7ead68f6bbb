//! The read path. It uses local shards if they suffice, and otherwise asks peers.
//!
//! No byte is returned unverified. A chunk decoded from several shards is checked against the chunk
//! checksum in their headers, or else its SHA-256, and an encrypted one by its authentication tag.
//! A local full copy needs only its shard checksum. Both checksums were computed together with the
//! SHA-256. Damage triggers a background repair.

mod batch;
pub(crate) mod stalled;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::compress::{Compression, decompress};
use chunkstore_core::gather::AssembledChunk;
use chunkstore_core::shard::{ChunkKey, ShardHeader};
use chunkstore_core::stripe::Assembly;
use futures_util::future::join_all;
use node_base::buffer::BufferPool;
use node_base::plant::{self, Bug};
use node_base::sha256;
use node_world::Class;

use super::error::GetError;
use super::{Inner, Store};
use crate::admission::Permit;
use crate::drive::{Drive, LocalShard, Prefetched, ReadError};
use crate::keys::KeyError;
use crate::peer::CollectResult;

/// The size that admission control assumes for a chunk without local shards.
const REMOTE_BYTES_GUESS: u64 = 1 << 20;
/// Local shards are read, and stripes restored, in shared buffers of up to this size. With a buffer
/// for each chunk, or a size for each purpose, the pool would keep spares of every size.
pub(crate) const BUFFER_BYTES_MAX: usize = 2 << 20;

#[derive(Debug, Clone)]
pub struct VerifiedChunk {
    pub plain: Bytes,
    /// The stored zstd frame that `plain` was decoded from, if the chunk is stored compressed.
    pub zstd: Option<Bytes>,
    /// A batch verified it by its SHA-256, which is faster for many chunks at once.
    pub is_hashed: bool,
}

impl From<Bytes> for VerifiedChunk {
    fn from(plain: Bytes) -> Self {
        Self { plain, zstd: None, is_hashed: false }
    }
}

impl VerifiedChunk {
    pub(super) fn new(compression: Compression, stored: Bytes, plain: Bytes) -> Self {
        Self { zstd: (compression == Compression::Zstd).then_some(stored), ..plain.into() }
    }
}

impl Store {
    /// Returns a chunk's content.
    ///
    /// # Errors
    /// If too few intact shards are found, or the chunk's key is unavailable.
    pub async fn get(&self, key: &ChunkKey) -> Result<Bytes, GetError> {
        self.get_many(vec![*key]).await.pop().unwrap_or(Err(GetError::NotFound))
    }

    /// Returns the content of each chunk, in the order given. Cheaper than separate reads.
    pub async fn get_many(&self, keys: Vec<ChunkKey>) -> Vec<Result<Bytes, GetError>> {
        let chunks = self.get_verified(keys).await;
        chunks.into_iter().map(|chunk| chunk.map(|chunk| chunk.plain)).collect()
    }

    /// Like [`Self::get_many`], and also returns the compressed form in which chunks are stored.
    pub async fn get_verified(&self, keys: Vec<ChunkKey>) -> Vec<Result<VerifiedChunk, GetError>> {
        if self.0.has_peers() || keys.len() > 1 && self.0.drives.len() > 1 {
            return Box::pin(self.get_batched(keys)).await;
        }
        self.get_local(keys).await
    }

    /// Reads and verifies each chunk, and returns only whether that succeeded.
    pub async fn are_readable(&self, keys: Vec<ChunkKey>) -> Vec<bool> {
        self.get_verified(keys).await.iter().map(Result::is_ok).collect()
    }

    /// Reads chunks from this node's drives alone, and verifies one at a time.
    async fn get_local(&self, keys: Vec<ChunkKey>) -> Vec<Result<VerifiedChunk, GetError>> {
        let inner = Arc::clone(&self.0);
        let sources: Vec<_> = keys.iter().map(|key| inner.sources(key)).collect();
        let in_flight = self.0.admit_read(sources.iter().map(|of| local_bytes(of)).sum()).await;
        let wanted = keys.clone();
        let read = move || {
            let prefetched = inner.prefetch(sources.iter().map(Vec::as_slice));
            let each = wanted.into_iter().zip(sources);
            each.map(|(key, of)| (key, inner.read_prefetched(&key, &of, &prefetched))).collect()
        };
        let read: Option<Vec<(ChunkKey, (_, bool))>> = self.0.try_read(read).await;
        drop(in_flight);
        let Some(read) = read else {
            return join_all(keys.into_iter().map(|key| self.get_from_cluster(key))).await;
        };
        let (mut chunks, mut retries) = (Vec::with_capacity(read.len()), Vec::new());
        for (position, (key, (chunk, is_damaged))) in read.into_iter().enumerate() {
            if is_damaged {
                self.0.spawn_repair(key);
            }
            self.0.evidence.note_read(key, &chunk);
            if matches!(chunk, Err(GetError::Key(_))) {
                retries.push(async move { (position, self.get_from_cluster(key).await) });
            }
            chunks.push(chunk);
        }
        for (position, chunk) in join_all(retries).await {
            chunks[position] = chunk;
        }
        chunks
    }

    /// Reads one chunk, with peers if needed. Also the path beside a stalled drive, and for chunks
    /// that no cached key decrypts.
    async fn get_from_cluster(&self, key: ChunkKey) -> Result<VerifiedChunk, GetError> {
        let sources = self.0.sources(&key);
        // Assume as many remote bytes as local ones.
        let bytes = local_bytes(&sources).saturating_mul(2).max(REMOTE_BYTES_GUESS);
        let _in_flight = self.0.admit_read(bytes).await;
        let (plain, is_damaged) = self.0.read_from_cluster(key, sources).await;
        if is_damaged {
            self.0.spawn_repair(key);
        }
        self.0.evidence.note_read(key, &plain);
        plain
    }
}

fn local_bytes(sources: &[(usize, LocalShard)]) -> u64 {
    sources.iter().map(|(_, local)| local.slot.record_len()).sum()
}

/// Reads a shard and verifies its checksum. Marks it corrupt on a mismatch.
pub(crate) fn read_checked(
    drive: &Drive,
    local: &LocalShard,
) -> Result<(ShardHeader, Vec<u8>), ReadError> {
    let mut body = Vec::new();
    let out = &mut body;
    let result = drive.read(local.shard_id, move |header| {
        out.resize(header.shape.shard_len(), 0);
        Some(&mut out[..])
    });
    match result {
        Ok(header) if header.matches(&body) => Ok((header, body)),
        Ok(_) => {
            drive.mark_corrupt(local.shard_id, local.slot);
            Err(ReadError::Corrupt)
        }
        Err(error) => Err(error),
    }
}

/// A chunk that is being assembled from local shards.
#[derive(Default)]
struct LocalRead {
    assembly: Option<(ShardHeader, Assembly)>,
    intact: usize,
    is_damaged: bool,
    failed: Option<std::io::Error>,
}

impl Inner {
    async fn admit_read(&self, bytes: u64) -> Permit {
        self.reading.admit(None, bytes).await
    }

    async fn read_from_cluster(
        self: &Arc<Self>,
        key: ChunkKey,
        sources: Vec<(usize, LocalShard)>,
    ) -> (Result<VerifiedChunk, GetError>, bool) {
        let inner = Arc::clone(self);
        let read = move || inner.is_enough(&sources).then(|| inner.read_chunk(&key, &sources));
        if let Some((Ok(plain), is_damaged)) = self.try_read(read).await.flatten() {
            return (Ok(plain), is_damaged);
        }
        let collected = self.collect(key, Class::ShardForeground).await;
        let is_damaged = collected.is_damaged;
        match chunk_or_error(collected) {
            Ok(assembled) => (Box::pin(self.content_of(assembled)).await, is_damaged),
            Err(error) => (Err(error), is_damaged),
        }
    }

    /// Whether these shards, if intact, suffice to decode their chunk. Blocks.
    pub(super) fn is_enough(&self, sources: &[(usize, LocalShard)]) -> bool {
        let Some((at, local)) = sources.first() else { return false };
        let indexes: BTreeSet<u8> =
            sources.iter().map(|(_, local)| local.shard_id.index()).collect();
        let header = self.drives[*at].read(local.shard_id, |_| None);
        header.is_ok_and(|header| indexes.len() >= header.shape.needed())
    }

    /// Returns the chunk, and whether a damaged shard was found. Blocks.
    pub(super) fn read_chunk(
        &self,
        key: &ChunkKey,
        sources: &[(usize, LocalShard)],
    ) -> (Result<VerifiedChunk, GetError>, bool) {
        self.read_prefetched(key, sources, &Prefetched::default())
    }

    /// Reads each chunk's preferred shard, where one call reads several of them. Blocks.
    fn prefetch<'a>(&self, chunks: impl Iterator<Item = &'a [(usize, LocalShard)]>) -> Prefetched {
        let preferred = chunks.filter_map(|sources| sources.first().copied());
        Prefetched::read(&self.drives, preferred, &self.buffers)
    }

    /// Like [`Self::read_chunk`], and uses the shards that were already read.
    fn read_prefetched(
        &self,
        key: &ChunkKey,
        sources: &[(usize, LocalShard)],
        prefetched: &Prefetched,
    ) -> (Result<VerifiedChunk, GetError>, bool) {
        if sources.is_empty() {
            return (Err(GetError::NotFound), false);
        }
        // Shard checksums are computed only if the chunk fails verification.
        let reading = self.read_shards_with(sources, false, prefetched);
        let is_damaged = reading.is_damaged;
        if let result @ (Ok(_) | Err(GetError::Key(KeyError::Unavailable(_)))) =
            reading.finish(key, self)
        {
            return (result, is_damaged);
        }
        let reading = self.read_shards(sources, true);
        let is_damaged = reading.is_damaged;
        (reading.finish(key, self), is_damaged)
    }

    fn read_shards(&self, sources: &[(usize, LocalShard)], check: bool) -> LocalRead {
        self.read_shards_with(sources, check, &Prefetched::default())
    }

    fn read_shards_with(
        &self,
        sources: &[(usize, LocalShard)],
        check: bool,
        prefetched: &Prefetched,
    ) -> LocalRead {
        let mut reading = LocalRead::default();
        for (at, local) in sources {
            if reading.assembly.as_ref().is_some_and(|(_, assembly)| assembly.is_enough()) {
                break;
            }
            let drive = &self.drives[*at];
            let result = if check {
                let shard = read_checked(drive, local);
                shard.map(|(header, body)| reading.add_copied(header, &body, &self.buffers))
            } else if let Some((header, body)) =
                prefetched.get(*at, local).or_else(|| drive.read_blocks(local, &self.buffers))
            {
                reading.add_shared(header, &body, &self.buffers);
                Ok(())
            } else {
                let assembly = &mut reading.assembly;
                let result =
                    drive.read(local.shard_id, |header| slot(assembly, header, &self.buffers));
                result.map(|header| reading.mark_filled(&header))
            };
            match result {
                Ok(()) | Err(ReadError::Removed) => {}
                Err(error) => {
                    self.note_read_failure(drive, local);
                    reading.is_damaged = true;
                    if let ReadError::Io(error) = error {
                        reading.failed.get_or_insert(error);
                    }
                }
            }
        }
        reading
    }
}

pub(super) fn chunk_or_error(collected: CollectResult) -> Result<AssembledChunk, GetError> {
    let CollectResult { assembled, intact, needed, unresponsive, is_damaged } = collected;
    match (assembled, needed) {
        (Some(assembled), _) => Ok(assembled),
        (None, needed) if unresponsive > 0 => {
            Err(GetError::Unresponsive { unresponsive, intact, needed })
        }
        (None, Some(needed)) => Err(GetError::Damaged { intact, needed }),
        (None, None) if is_damaged => Err(GetError::Damaged { intact, needed: 1 }),
        (None, None) => Err(GetError::NotFound),
    }
}

/// Returns the buffer for a shard's body, or `None` if it is not needed or contradicts the others.
fn slot<'a>(
    assembly: &'a mut Option<(ShardHeader, Assembly)>,
    header: &ShardHeader,
    buffers: &BufferPool,
) -> Option<&'a mut [u8]> {
    let (first, assembly) =
        assembly.get_or_insert_with(|| (*header, Assembly::reusing(header.shape, buffers)));
    if header.has_encoding_of(first) { assembly.slot(usize::from(header.index)) } else { None }
}

impl LocalRead {
    fn mark_filled(&mut self, header: &ShardHeader) {
        match &mut self.assembly {
            Some((first, assembly)) if header.has_encoding_of(first) => {
                assembly.mark_filled(usize::from(header.index));
                self.intact += 1;
            }
            _ => self.is_damaged = true,
        }
    }

    /// Adds a local shard. A full copy is used where it is.
    fn add_shared(&mut self, header: ShardHeader, body: &Bytes, buffers: &BufferPool) {
        if self.assembly.is_none() {
            self.assembly = Assembly::of_copy(header.shape, body, buffers).map(|it| (header, it));
        }
        if let Some(slot) = slot(&mut self.assembly, &header, buffers) {
            slot.copy_from_slice(body);
        }
        self.mark_filled(&header);
    }

    fn add_copied(&mut self, header: ShardHeader, body: &[u8], buffers: &BufferPool) {
        if let Some(slot) = slot(&mut self.assembly, &header, buffers) {
            slot.copy_from_slice(body);
            self.mark_filled(&header);
        }
    }

    fn finish(self, key: &ChunkKey, store: &Inner) -> Result<VerifiedChunk, GetError> {
        let Some((header, assembly)) = self.assembly else {
            return Err(self
                .failed
                .map_or(GetError::Damaged { intact: 0, needed: 1 }, GetError::Io));
        };
        if !assembly.is_enough() {
            let damaged = GetError::Damaged { intact: self.intact, needed: header.shape.needed() };
            return Err(self.failed.map_or(damaged, GetError::Io));
        }
        if header.is_encrypted {
            return store.decrypt_cached(&ShardHeader { key: *key, ..header }, assembly);
        }
        let stored = assembly.finish().map_err(|_| GetError::Checksum)?;
        let is_checked = header.shape.needed() == 1
            && header.shape.shard_len() == stored.len()
            && header.key == *key
            && header.matches(&stored);
        let plain = decompress(header.compression, header.plain_len, stored.clone());
        let plain = plain.map_err(|_| GetError::Checksum)?;
        let is_intact = is_checked
            || header.confirms(&key.hash, &plain)
            || plant::on(Bug::UncheckedShard)
            || sha256(&plain) == key.hash;
        let chunk = VerifiedChunk::new(header.compression, stored, plain);
        if is_intact { Ok(chunk) } else { Err(GetError::Checksum) }
    }
}
