//! Reads several chunks of a cluster together.
//!
//! A batch takes one pass over the local drives, one message per peer, and one pass that decodes
//! and hashes. A chunk that does not come out intact is read again on its own, which finds out
//! what is damaged and starts its repair.

use std::sync::Arc;

use chunkstore_core::pack::unpack;
use chunkstore_core::shard::ChunkKey;
use futures_util::future::join_all;
use node_base::limits::CHUNK_MAX;
use node_base::sha256_each;

use super::{REMOTE_GUESS, Reading, VerifiedChunk, on_drives};
use crate::drive::Held;
use crate::peer::{Fetch, KEYS_MAX};
use crate::store::error::GetError;
use crate::store::{Inner, Store};

/// A batch is closed at this many chunks, or at this many bytes of local shards.
const CHUNKS_MAX: usize = 256;
const LOCAL_BYTES_MAX: u64 = 2 << 20;
/// Decoding and hashing this many plain bytes costs less than a change of threads.
const INLINE_BYTES_MAX: usize = 32 << 10;

const _: () = assert!(CHUNKS_MAX <= KEYS_MAX, "a batch fits one message");

#[derive(Default)]
struct Batch {
    /// Each chunk with its shards on this node.
    chunks: Vec<(ChunkKey, Vec<(usize, Held)>)>,
    local_bytes: u64,
}

/// A chunk that waits for remote shards.
struct Partial {
    position: usize,
    key: ChunkKey,
    reading: Reading,
}

/// What the local drives gave.
#[derive(Default)]
struct LocalPass {
    /// One for each chunk of the batch.
    results: Vec<Option<VerifiedChunk>>,
    /// These two are in the same order.
    partials: Vec<Partial>,
    fetches: Vec<Fetch>,
}

impl Store {
    /// Returns each chunk, in the order given.
    pub(super) async fn get_batched(
        &self,
        keys: Vec<ChunkKey>,
    ) -> Vec<Result<VerifiedChunk, GetError>> {
        let (mut batches, mut batch) = (Vec::new(), Batch::default());
        for key in keys {
            if batch.chunks.len() == CHUNKS_MAX || batch.local_bytes >= LOCAL_BYTES_MAX {
                batches.push(std::mem::take(&mut batch));
            }
            let sources = self.0.sources(&key);
            batch.local_bytes += on_drives(&sources);
            batch.chunks.push((key, sources));
        }
        batches.push(batch);
        let reads = batches.into_iter().map(|batch| self.get_batch(batch));
        join_all(reads).await.into_iter().flatten().collect()
    }

    async fn get_batch(&self, batch: Batch) -> Vec<Result<VerifiedChunk, GetError>> {
        let keys: Vec<ChunkKey> = batch.chunks.iter().map(|(key, _)| *key).collect();
        let results = self.0.read_batch(batch).await;
        let failed = keys.into_iter().zip(&results).filter(|(_, result)| result.is_none());
        let failed: Vec<ChunkKey> = failed.map(|(key, _)| key).collect();
        let retries = failed.into_iter().map(|key| self.get_shared(key));
        let mut retried = join_all(retries).await.into_iter();
        results.into_iter().filter_map(|result| result.map(Ok).or_else(|| retried.next())).collect()
    }
}

impl Inner {
    /// Returns the chunks that could be read without meeting any damage.
    async fn read_batch(self: &Arc<Self>, batch: Batch) -> Vec<Option<VerifiedChunk>> {
        let remote = batch.chunks.iter().filter(|(_, sources)| sources.is_empty()).count();
        let remote_bytes = (remote as u64 * REMOTE_GUESS).min(CHUNK_MAX as u64);
        let _in_flight = self.reading_room(2 * batch.local_bytes + remote_bytes).await;
        let LocalPass { mut results, partials, mut fetches } = if remote == batch.chunks.len() {
            self.read_local_shards(batch)
        } else {
            let inner = Arc::clone(self);
            self.world.blocking(move || inner.read_local_shards(batch)).await
        };
        if fetches.is_empty() {
            return results;
        }
        self.fetch_shards(&mut fetches).await;
        let plain_bytes: usize = fetches
            .iter()
            .flat_map(|fetch| &fetch.shards)
            .map(|(header, _)| header.plain_len)
            .sum();
        let inner = Arc::clone(self);
        let verify = move || verify_all(partials, fetches, &inner);
        let is_small = plain_bytes <= INLINE_BYTES_MAX;
        let verified = if is_small { verify() } else { self.world.blocking(verify).await };
        for (position, chunk) in verified {
            results[position] = Some(chunk);
        }
        results
    }

    /// Blocks if this node has a shard of the batch.
    fn read_local_shards(&self, batch: Batch) -> LocalPass {
        let mut pass = LocalPass::default();
        for (position, (key, sources)) in batch.chunks.into_iter().enumerate() {
            let reading = self.read_shards(&sources, false);
            let assembly = reading.assembly.as_ref();
            let is_enough = assembly.is_some_and(|(_, assembly)| assembly.is_enough());
            let shape = assembly.map(|(header, _)| header.shape);
            let result = if reading.is_damaged {
                None
            } else if is_enough {
                reading.plain(&key, self).ok()
            } else {
                let mut indexes: Vec<u8> = sources.iter().map(|(_, at)| at.print.index()).collect();
                indexes.sort_unstable();
                indexes.dedup();
                pass.fetches.push(Fetch::new(key, indexes, shape));
                pass.partials.push(Partial { position, key, reading });
                None
            };
            pass.results.push(result);
        }
        pass
    }
}

/// Returns the chunks that match their SHA-256 or tag, each with its position in the batch.
fn verify_all(
    partials: Vec<Partial>,
    fetches: Vec<Fetch>,
    store: &Inner,
) -> Vec<(usize, VerifiedChunk)> {
    let (mut decoded, mut verified) = (Vec::new(), Vec::with_capacity(partials.len()));
    for (Partial { position, key, mut reading }, fetch) in partials.into_iter().zip(fetches) {
        for (header, body) in fetch.shards {
            reading.take(header, &body, &store.buffers);
        }
        if reading.assembly.as_ref().is_some_and(|(header, _)| header.is_encrypted) {
            verified.extend(reading.plain(&key, store).ok().map(|chunk| (position, chunk)));
        } else if let Some(chunk) = decode(reading) {
            decoded.push((position, key.hash, chunk));
        }
    }
    let hashes = sha256_each(decoded.iter().map(|(_, _, chunk)| &chunk.plain[..]));
    let intact = decoded.into_iter().zip(hashes).filter(|((_, wanted, _), hash)| wanted == hash);
    verified.extend(intact.map(|((position, _, chunk), _)| (position, chunk)));
    verified
}

/// Restores a chunk from its local and remote shards. The result is not verified yet.
fn decode(reading: Reading) -> Option<VerifiedChunk> {
    let (header, assembly) = reading.assembly?;
    let stored = assembly.finish().ok()?;
    let plain = unpack(header.compression, header.plain_len, stored.clone()).ok()?;
    Some(VerifiedChunk::new(header.compression, stored, plain))
}
