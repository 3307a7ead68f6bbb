//! Handing chunks out: no byte leaves unchecked. What this node has is enough, or others are asked.
//!
//! A shard that is the whole of the stored chunk is checked against its own checksum, which was
//! computed when the chunk's SHA-256 had been, from the same bytes; what is put together of several
//! is hashed again and compared with the chunk's own hash. An encrypted chunk is verified by its
//! authentication tag instead.

mod batch;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::gather::Whole;
use chunkstore_core::pack::{Compression, unpack};
use chunkstore_core::shard::{ChunkKey, ShardHeader};
use chunkstore_core::stripe::Assembly;
use futures_util::future::join_all;
use node_base::buffer::Buffers;
use node_base::plant::{self, Bug};
use node_base::sha256;
use node_world::Class;

use super::error::GetError;
use super::{Inner, Store};
use crate::admission::Permit;
use crate::drive::{Drive, Held, Prefetched, ReadError};
use crate::keys::KeyError;
use crate::peer::Collected;

/// What a chunk that lies on other nodes alone is taken for, in bytes.
const REMOTE_GUESS: u64 = 1 << 20;
/// Local shards are read, and stripes restored, in shared buffers of up to this size. With a buffer
/// for each chunk, or a size for each purpose, the pool would keep spares of every size.
pub(crate) const BUFFER_BYTES_MAX: usize = 2 << 20;

/// A chunk that has passed verification.
#[derive(Debug, Clone)]
pub struct VerifiedChunk {
    pub plain: Bytes,
    /// The stored zstd frame that `plain` was decoded from, if the chunk is stored compressed.
    pub zstd: Option<Bytes>,
}

impl VerifiedChunk {
    pub(super) fn new(compression: Compression, stored: Bytes, plain: Bytes) -> Self {
        Self { plain, zstd: (compression == Compression::Zstd).then_some(stored) }
    }
}

impl Store {
    /// The plain bytes of a chunk. Damage that is found on the way is mended in the background.
    ///
    /// # Errors
    /// When the chunk is not here, or too little of it, or its key is unavailable.
    pub async fn get(&self, key: &ChunkKey) -> Result<Bytes, GetError> {
        self.get_many(vec![*key]).await.pop().unwrap_or(Err(GetError::NotFound))
    }

    /// The plain bytes of each of several chunks, in the order given. Together they are read at
    /// less cost than one by one.
    pub async fn get_many(&self, keys: Vec<ChunkKey>) -> Vec<Result<Bytes, GetError>> {
        let chunks = self.get_verified(keys).await;
        chunks.into_iter().map(|chunk| chunk.map(|chunk| chunk.plain)).collect()
    }

    /// Like [`Self::get_many`], and also returns the compressed form in which chunks are stored.
    pub async fn get_verified(&self, keys: Vec<ChunkKey>) -> Vec<Result<VerifiedChunk, GetError>> {
        if self.0.is_shared() {
            if self.0.peers.support_batched_reads() {
                return Box::pin(self.get_batched(keys)).await;
            }
            return join_all(keys.into_iter().map(|key| self.get_shared(key))).await;
        }
        if keys.len() > 1 && self.0.drives.len() > 1 {
            return Box::pin(self.get_batched(keys)).await;
        }
        self.get_local(keys).await
    }

    /// Reads chunks from this node's drives alone, and verifies one at a time.
    async fn get_local(&self, keys: Vec<ChunkKey>) -> Vec<Result<VerifiedChunk, GetError>> {
        let inner = Arc::clone(&self.0);
        let sources: Vec<_> = keys.iter().map(|key| inner.sources(key)).collect();
        let in_flight = self.0.reading_room(sources.iter().map(|of| on_drives(of)).sum()).await;
        let read = move || {
            let prefetched = inner.prefetch(sources.iter().map(Vec::as_slice));
            let each = keys.into_iter().zip(sources);
            each.map(|(key, of)| (key, inner.read_prefetched(&key, &of, &prefetched))).collect()
        };
        let read: Vec<(ChunkKey, (_, bool))> = self.0.world.blocking(read).await;
        drop(in_flight);
        let (mut chunks, mut retries) = (Vec::with_capacity(read.len()), Vec::new());
        for (position, (key, (chunk, is_damaged))) in read.into_iter().enumerate() {
            if is_damaged {
                self.0.mend_soon(key);
            }
            self.0.evidence.note_read(key, &chunk);
            if matches!(chunk, Err(GetError::Key(_))) {
                retries.push(async move { (position, self.get_shared(key).await) });
            }
            chunks.push(chunk);
        }
        for (position, chunk) in join_all(retries).await {
            chunks[position] = chunk;
        }
        chunks
    }

    /// The same where other nodes have shards: this one's own are enough, or theirs are asked for.
    /// Also the path for chunks that no cached key decrypts.
    async fn get_shared(&self, key: ChunkKey) -> Result<VerifiedChunk, GetError> {
        let sources = self.0.sources(&key);
        // What others have of it is as long again, or not known yet.
        let bytes = on_drives(&sources).saturating_mul(2).max(REMOTE_GUESS);
        let _in_flight = self.0.reading_room(bytes).await;
        let (plain, is_damaged) = self.0.read_shared(key, sources).await;
        if is_damaged {
            self.0.mend_soon(key);
        }
        self.0.evidence.note_read(key, &plain);
        plain
    }
}

/// Bytes of shards on this node's drives.
fn on_drives(sources: &[(usize, Held)]) -> u64 {
    sources.iter().map(|(_, held)| held.slot.record_len()).sum()
}

/// Reads a shard and makes sure that its bytes are whole.
pub(crate) fn read_checked(
    drive: &Drive,
    held: &Held,
) -> Result<(ShardHeader, Vec<u8>), ReadError> {
    let mut body = Vec::new();
    let out = &mut body;
    let result = drive.read(held.print, move |header| {
        out.resize(header.shape.shard_len(), 0);
        Some(&mut out[..])
    });
    match result {
        Ok(header) if header.matches(&body) => Ok((header, body)),
        Ok(_) => {
            drive.mark_rotten(held.print, held.slot);
            Err(ReadError::Rotten)
        }
        Err(error) => Err(error),
    }
}

/// A chunk on its way out.
#[derive(Default)]
struct Reading {
    assembly: Option<(ShardHeader, Assembly)>,
    sound: usize,
    is_damaged: bool,
    failed: Option<std::io::Error>,
}

impl Inner {
    /// Waits until so many bytes may be on their way out.
    async fn reading_room(&self, bytes: u64) -> Permit {
        self.reading.admit(None, bytes).await
    }

    async fn read_shared(
        self: &Arc<Self>,
        key: ChunkKey,
        sources: Vec<(usize, Held)>,
    ) -> (Result<VerifiedChunk, GetError>, bool) {
        let inner = Arc::clone(self);
        let read = move || inner.is_enough(&sources).then(|| inner.read_chunk(&key, &sources));
        if let Some((Ok(plain), is_damaged)) = self.world.blocking(read).await {
            return (Ok(plain), is_damaged);
        }
        let collected = self.collect(key, Class::ShardForeground).await;
        let is_damaged = collected.is_damaged;
        match whole_of(collected) {
            Ok(whole) => (Box::pin(self.content_of(whole)).await, is_damaged),
            Err(error) => (Err(error), is_damaged),
        }
    }

    /// Whether these shards, if they are sound, give their chunk back; blocks.
    pub(super) fn is_enough(&self, sources: &[(usize, Held)]) -> bool {
        let Some((at, held)) = sources.first() else { return false };
        let indexes: BTreeSet<u8> = sources.iter().map(|(_, held)| held.print.index()).collect();
        let header = self.drives[*at].read(held.print, |_| None);
        header.is_ok_and(|header| indexes.len() >= header.shape.needed())
    }

    /// The chunk's plain bytes, and whether damage was met.
    pub(super) fn read_chunk(
        &self,
        key: &ChunkKey,
        sources: &[(usize, Held)],
    ) -> (Result<VerifiedChunk, GetError>, bool) {
        self.read_prefetched(key, sources, &Prefetched::default())
    }

    /// Reads each chunk's preferred shard, where one call reads several of them. Blocks.
    fn prefetch<'a>(&self, chunks: impl Iterator<Item = &'a [(usize, Held)]>) -> Prefetched {
        let preferred = chunks.filter_map(|sources| sources.first().copied());
        Prefetched::read(&self.drives, preferred, &self.buffers)
    }

    /// Like [`Self::read_chunk`], and uses the shards that were already read.
    fn read_prefetched(
        &self,
        key: &ChunkKey,
        sources: &[(usize, Held)],
        prefetched: &Prefetched,
    ) -> (Result<VerifiedChunk, GetError>, bool) {
        if sources.is_empty() {
            return (Err(GetError::NotFound), false);
        }
        // Shards are taken at their word first: the chunk's own hash tells at the end. Only when it
        // does not come out is each one looked at.
        let reading = self.read_shards_with(sources, false, prefetched);
        let is_damaged = reading.is_damaged;
        if let result @ (Ok(_) | Err(GetError::Key(KeyError::Unavailable(_)))) =
            reading.plain(key, self)
        {
            return (result, is_damaged);
        }
        let reading = self.read_shards(sources, true);
        let is_damaged = reading.is_damaged;
        (reading.plain(key, self), is_damaged)
    }

    fn read_shards(&self, sources: &[(usize, Held)], check: bool) -> Reading {
        self.read_shards_with(sources, check, &Prefetched::default())
    }

    fn read_shards_with(
        &self,
        sources: &[(usize, Held)],
        check: bool,
        prefetched: &Prefetched,
    ) -> Reading {
        let mut reading = Reading::default();
        for (at, held) in sources {
            if reading.assembly.as_ref().is_some_and(|(_, assembly)| assembly.is_enough()) {
                break;
            }
            let drive = &self.drives[*at];
            let result = if check {
                let whole = read_checked(drive, held);
                whole.map(|(header, body)| reading.take(header, &body, &self.buffers))
            } else if let Some((header, body)) =
                prefetched.get(*at, held).or_else(|| drive.read_blocks(held, &self.buffers))
            {
                reading.adopt(header, &body, &self.buffers);
                Ok(())
            } else {
                let assembly = &mut reading.assembly;
                let result = drive.read(held.print, |header| slot(assembly, header, &self.buffers));
                result.map(|header| reading.keep(&header))
            };
            match result {
                Ok(()) | Err(ReadError::Removed) => {}
                Err(error) => {
                    self.note_unread(drive, held);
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

/// The chunk that was put together of what several nodes have, or why there is none.
pub(super) fn whole_of(collected: Collected) -> Result<Whole, GetError> {
    let Collected { whole, sound, needed, silent, is_damaged } = collected;
    match (whole, needed) {
        (Some(whole), _) => Ok(whole),
        (None, needed) if silent > 0 => Err(GetError::Unanswered { silent, sound, needed }),
        (None, Some(needed)) => Err(GetError::Damaged { sound, needed }),
        (None, None) if is_damaged => Err(GetError::Damaged { sound, needed: 1 }),
        (None, None) => Err(GetError::NotFound),
    }
}

/// Where a shard's bytes go; nowhere when it does not belong to those that came before.
fn slot<'a>(
    assembly: &'a mut Option<(ShardHeader, Assembly)>,
    header: &ShardHeader,
    buffers: &Buffers,
) -> Option<&'a mut [u8]> {
    let (first, assembly) =
        assembly.get_or_insert_with(|| (*header, Assembly::reusing(header.shape, buffers)));
    if belongs(first, header) { assembly.slot(usize::from(header.index)) } else { None }
}

fn belongs(first: &ShardHeader, header: &ShardHeader) -> bool {
    let index = first.index;
    ShardHeader { index, checksum: first.checksum, ..*header } == *first
}

impl Reading {
    fn keep(&mut self, header: &ShardHeader) {
        match &mut self.assembly {
            Some((first, assembly)) if belongs(first, header) => {
                assembly.keep(usize::from(header.index));
                self.sound += 1;
            }
            _ => self.is_damaged = true,
        }
    }

    /// Adds a local shard. A full copy is used where it is.
    fn adopt(&mut self, header: ShardHeader, body: &Bytes, buffers: &Buffers) {
        if self.assembly.is_none() {
            self.assembly = Assembly::of_copy(header.shape, body, buffers).map(|it| (header, it));
        }
        if let Some(slot) = slot(&mut self.assembly, &header, buffers) {
            slot.copy_from_slice(body);
        }
        self.keep(&header);
    }

    fn take(&mut self, header: ShardHeader, body: &[u8], buffers: &Buffers) {
        if let Some(slot) = slot(&mut self.assembly, &header, buffers) {
            slot.copy_from_slice(body);
            self.keep(&header);
        }
    }

    fn plain(self, key: &ChunkKey, store: &Inner) -> Result<VerifiedChunk, GetError> {
        let Some((header, assembly)) = self.assembly else {
            return Err(self
                .failed
                .map_or(GetError::Damaged { sound: 0, needed: 1 }, GetError::Io));
        };
        if !assembly.is_enough() {
            let damaged = GetError::Damaged { sound: self.sound, needed: header.shape.needed() };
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
        let plain = unpack(header.compression, header.plain_len, stored.clone());
        let plain = plain.map_err(|_| GetError::Checksum)?;
        let is_sound = is_checked || plant::on(Bug::UncheckedShard) || sha256(&plain) == key.hash;
        let chunk = VerifiedChunk::new(header.compression, stored, plain);
        if is_sound { Ok(chunk) } else { Err(GetError::Checksum) }
    }
}
