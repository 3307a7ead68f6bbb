//! Reads several chunks together, in a cluster or from several drives.
//!
//! A batch takes one pass over the local drives, one message per peer, and one pass that decodes
//! and verifies. A chunk that does not come out intact is read again on its own, which finds out
//! what is damaged and starts its repair.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::compress::decompress;
use chunkstore_core::shard::{ChunkKey, ShardHeader};
use chunkstore_core::stripe::{self, Form, Shape};
use futures_util::future::{Either, join_all, select};
use node_base::buffer::BufferPool;
use node_base::limits::{CHUNK_MAX, STRIPE_MIN};
use node_base::plant::{self, Bug};
use node_base::{Profile, sha256_each};

use super::{BUFFER_BYTES_MAX, LocalRead, REMOTE_BYTES_GUESS, VerifiedChunk, local_bytes};
use crate::drive::record::SHARD_PREFIX;
use crate::drive::{LocalShard, Prefetched};
use crate::peer::{Fetch, KEYS_MAX, Shard};
use crate::store::error::GetError;
use crate::store::{Inner, Store};

/// A batch is closed at this many chunks, or at this many bytes of local shards. Both leave room
/// for enough chunks to fill the SIMD lanes of the hash function.
const CHUNKS_MAX: usize = 256;
const LOCAL_BYTES_MAX: u64 = 4 << 20;
/// The limit on a single node, which has all shards of a chunk.
const SINGLE_NODE_BYTES_MAX: u64 = 16 << 20;
/// Decoding and hashing this many plain bytes costs less than a change of threads.
const INLINE_BYTES_MAX: usize = 32 << 10;
/// With this many bytes of large local shards, peers are asked while the local drives are read.
const PREDICTED_BYTES_MIN: u64 = 512 << 10;

const _: () = assert!(CHUNKS_MAX <= KEYS_MAX, "a batch fits one message");

/// A chunk with its shards on this node.
type ChunkSources = (ChunkKey, Vec<(usize, LocalShard)>);

#[derive(Default)]
struct Batch {
    chunks: Vec<ChunkSources>,
    local_bytes: u64,
}

impl Batch {
    /// Returns the positions of the chunks that will probably need remote shards, and a fetch for
    /// each. The index does not tell a short shard of a stripe from a full copy, so this covers
    /// only batches that consist mostly of long shards.
    fn predict_fetches(&self, profile: Profile) -> (Vec<usize>, Vec<Fetch>) {
        let shard_len =
            |local: &LocalShard| local.slot.record_len().saturating_sub(SHARD_PREFIX as u64);
        let shards = self.chunks.iter().flat_map(|(_, sources)| sources);
        let lengths = shards.map(|(_, local)| shard_len(local));
        let long_bytes: u64 = lengths.filter(|len| *len >= STRIPE_MIN as u64).sum();
        if long_bytes < PREDICTED_BYTES_MIN.max(self.local_bytes / 2) {
            return (Vec::new(), Vec::new());
        }
        let predict = |(position, (key, sources)): (usize, &ChunkSources)| {
            let indexes: BTreeSet<u8> = sources.iter().map(|(_, it)| it.shard_id.index()).collect();
            let shape = sources.first().map(|(_, local)| {
                Shape::new(profile, shard_len(local) as usize * usize::from(profile.data))
            });
            let is_partial = shape.is_none_or(|shape| indexes.len() < shape.needed());
            is_partial.then(|| (position, Fetch::new(*key, indexes.into_iter().collect(), shape)))
        };
        self.chunks.iter().enumerate().filter_map(predict).unzip()
    }
}

/// The unverified shards of one chunk. They have the same encoding and distinct indexes.
struct ShardSet {
    /// The chunk's position in its batch.
    position: usize,
    key: ChunkKey,
    shards: Vec<Shard>,
}

impl ShardSet {
    fn header(&self) -> Option<&ShardHeader> {
        self.shards.first().map(|(header, _)| header)
    }

    fn is_enough(&self) -> bool {
        self.header().is_some_and(|header| self.shards.len() >= header.shape.needed())
    }

    /// Returns false if the shard contradicts the others.
    fn add(&mut self, (header, body): Shard) -> bool {
        let is_consistent = self.header().is_none_or(|first| header.has_encoding_of(first));
        let is_new = self.shards.iter().all(|(other, _)| other.index != header.index);
        if is_consistent && is_new && !self.is_enough() {
            self.shards.push((header, body));
        }
        is_consistent
    }

    /// The length of all data shards, including their padding.
    fn data_len(&self) -> usize {
        self.header().map_or(0, |header| header.shape.shard_len() * header.shape.needed())
    }

    /// Returns the length of the stored bytes, which `data` now starts with.
    fn restore_into(&self, data: &mut [u8]) -> Option<usize> {
        let shape = self.header()?.shape;
        let mut shards: Vec<Option<&[u8]>> = vec![None; shape.shards()];
        for (header, body) in &self.shards {
            *shards.get_mut(usize::from(header.index))? = Some(&body[..]);
        }
        stripe::restore_into(shape, &shards, data).ok().map(|()| shape.stored_len)
    }

    fn decompress(&self, stored: Bytes) -> Option<Decoded> {
        let header = self.header()?;
        let plain = decompress(header.compression, header.plain_len, stored.clone()).ok()?;
        let is_verified = header.confirms(&self.key.hash, &plain);
        let chunk = VerifiedChunk::new(header.compression, stored, plain);
        Some(Decoded { position: self.position, key: self.key, chunk, is_verified })
    }

    /// Verifies a chunk that needs no SHA-256: a full copy from this node, or an encrypted chunk.
    fn verify_alone(self, store: &Inner) -> Option<VerifiedChunk> {
        let mut reading = LocalRead::default();
        for (header, body) in &self.shards {
            reading.add_shared(*header, body, &store.buffers);
        }
        reading.finish(&self.key, store).ok()
    }
}

/// A chunk that was decoded, and may be corrupt unless `is_verified` is set.
struct Decoded {
    position: usize,
    key: ChunkKey,
    chunk: VerifiedChunk,
    /// It matches its chunk checksum, and so needs no SHA-256.
    is_verified: bool,
}

/// The state of a batch after the local drives were read.
#[derive(Default)]
struct LocalPass {
    /// One for each chunk of the batch.
    results: Vec<Option<VerifiedChunk>>,
    /// The chunks that wait for remote shards. These two are in the same order.
    partials: Vec<ShardSet>,
    fetches: Vec<Fetch>,
    damaged: Vec<ChunkKey>,
}

impl Store {
    /// Returns each chunk, in the order given.
    pub(super) async fn get_batched(
        &self,
        keys: Vec<ChunkKey>,
    ) -> Vec<Result<VerifiedChunk, GetError>> {
        let bytes_max = if self.0.has_peers() { LOCAL_BYTES_MAX } else { SINGLE_NODE_BYTES_MAX };
        let (mut batches, mut batch) = (Vec::new(), Batch::default());
        for key in keys {
            if batch.chunks.len() == CHUNKS_MAX || batch.local_bytes >= bytes_max {
                batches.push(std::mem::take(&mut batch));
            }
            let sources = self.0.sources(&key);
            batch.local_bytes += local_bytes(&sources);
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
        let retried = if failed.is_empty() || self.0.has_peers() {
            join_all(failed.into_iter().map(|key| self.get_from_cluster(key))).await
        } else {
            self.get_local(failed).await
        };
        let mut retried = retried.into_iter();
        results.into_iter().filter_map(|result| result.map(Ok).or_else(|| retried.next())).collect()
    }
}

impl Inner {
    /// Returns the chunks that could be read without meeting any damage.
    async fn read_batch(self: &Arc<Self>, batch: Batch) -> Vec<Option<VerifiedChunk>> {
        let remote = batch.chunks.iter().filter(|(_, sources)| sources.is_empty()).count();
        let remote_bytes = (remote as u64 * REMOTE_BYTES_GUESS).min(CHUNK_MAX as u64);
        let _in_flight = self.admit_read(2 * batch.local_bytes + remote_bytes).await;
        let pass = if remote == batch.chunks.len() {
            self.read_local_shards(batch)
        } else {
            self.read_while_fetching(batch).await
        };
        let LocalPass { mut results, mut partials, mut fetches, damaged } = pass;
        // The next read would prefer other shards, and so not meet this damage.
        damaged.into_iter().for_each(|key| self.spawn_repair(key));
        if fetches.is_empty() {
            return results;
        }
        self.fetch_shards(&mut fetches).await;
        for (set, fetch) in partials.iter_mut().zip(fetches) {
            for shard in fetch.shards {
                set.add(shard);
            }
        }
        let plain_bytes: usize =
            partials.iter().filter_map(ShardSet::header).map(|header| header.plain_len).sum();
        let inner = Arc::clone(self);
        let verify = move || {
            verify_all(partials, &inner, &mut results);
            results
        };
        if plain_bytes <= INLINE_BYTES_MAX { verify() } else { self.world.blocking(verify).await }
    }

    /// Reads the local drives, and meanwhile fetches the shards that are predicted to be missing.
    async fn read_while_fetching(self: &Arc<Self>, batch: Batch) -> LocalPass {
        let profile = self.layout().current().profile();
        let (positions, mut fetches) =
            if self.has_peers() { batch.predict_fetches(profile) } else { Default::default() };
        let inner = Arc::clone(self);
        let count = batch.chunks.len();
        let unread = move || LocalPass { results: vec![None; count], ..LocalPass::default() };
        let local = self.try_read(move || inner.read_local_shards(batch));
        let local = pin!(async move { local.await.unwrap_or_else(unread) });
        if fetches.is_empty() {
            return local.await;
        }
        let mut pass = match select(local, Box::pin(self.fetch_shards(&mut fetches))).await {
            // Chunks from when the cluster was smaller may be full copies, which need no peer.
            Either::Left((pass, _)) if pass.partials.is_empty() => return pass,
            Either::Left((pass, remote)) => {
                remote.await;
                pass
            }
            Either::Right(((), local)) => local.await,
        };
        let mut fetched: BTreeMap<usize, Fetch> = positions.into_iter().zip(fetches).collect();
        for (set, fetch) in pass.partials.iter().zip(&mut pass.fetches) {
            if let Some(earlier) = fetched.remove(&set.position) {
                fetch.reuse(earlier);
            }
        }
        pass
    }

    /// Blocks if this node has a shard of the batch.
    fn read_local_shards(&self, batch: Batch) -> LocalPass {
        let needed = usize::from(self.layout().current().profile().data);
        let wanted = batch.chunks.iter().flat_map(|(_, sources)| sources.iter().take(needed));
        let prefetched =
            Prefetched::read_within(&self.drives, wanted.copied(), &self.buffers, BUFFER_BYTES_MAX);
        let (mut pass, mut stripes) = (LocalPass::default(), Vec::new());
        pass.results.resize(batch.chunks.len(), None);
        for (position, (key, sources)) in batch.chunks.into_iter().enumerate() {
            let mut set = ShardSet { position, key, shards: Vec::new() };
            let is_intact = sources.iter().all(|(at, local)| {
                set.is_enough()
                    || self.read_unverified(*at, local, &prefetched).is_some_and(|it| set.add(it))
            });
            let shape = set.header().map(|header| header.shape);
            if !is_intact {
                pass.damaged.push(key);
            } else if !set.is_enough() {
                let indexes = set.shards.iter().map(|(header, _)| header.index).collect();
                pass.fetches.push(Fetch::new(key, indexes, shape));
                pass.partials.push(set);
            } else if shape.is_some_and(|shape| shape.form == Form::Copies) {
                pass.results[position] = set.verify_alone(self);
            } else {
                stripes.push(set);
            }
        }
        drop(prefetched);
        verify_all(stripes, self, &mut pass.results);
        pass
    }

    /// Returns a shard of the drive at position `at`, or records that it cannot be read. Blocks.
    pub(crate) fn read_unverified(
        &self,
        at: usize,
        local: &LocalShard,
        prefetched: &Prefetched,
    ) -> Option<Shard> {
        let drive = &self.drives[at];
        let shard =
            prefetched.get(at, local).or_else(|| drive.read_shard(local, &self.buffers).ok());
        if shard.is_none() {
            self.note_read_failure(drive, local);
        }
        shard
    }
}

/// Puts the chunks that match their checksum, SHA-256 or tag at their positions in `results`.
fn verify_all(sets: Vec<ShardSet>, store: &Inner, results: &mut [Option<VerifiedChunk>]) {
    let (mut decoded, mut stripes) = (Vec::new(), Vec::new());
    for set in sets.into_iter().filter(ShardSet::is_enough) {
        let (header, position) = (set.shards[0].0, set.position);
        if header.is_encrypted {
            results[position] = set.verify_alone(store);
        } else if header.shape.form == Form::Copies {
            // A slice would keep the whole message in memory.
            decoded.extend(set.decompress(Bytes::copy_from_slice(&set.shards[0].1)));
        } else {
            stripes.push(set);
        }
    }
    while !stripes.is_empty() {
        let mut len = 0;
        let fits = |set: &&ShardSet| {
            len += set.data_len();
            len <= BUFFER_BYTES_MAX
        };
        let count = stripes.iter().take_while(fits).count().max(1);
        decoded.extend(restore_together(&stripes[..count], &store.buffers));
        // The next stripes can be restored into the buffers that held these shards.
        stripes.drain(..count);
    }
    for Decoded { position, chunk, .. } in decoded.extract_if(.., |it| it.is_verified) {
        results[position] = Some(chunk);
    }
    let hashes = sha256_each(decoded.iter().map(|it| &it.chunk.plain[..]));
    for (Decoded { position, key, chunk, .. }, hash) in decoded.into_iter().zip(hashes) {
        let chunk = VerifiedChunk { is_hashed: true, ..chunk };
        results[position] = (hash == key.hash || plant::on(Bug::UncheckedShard)).then_some(chunk);
    }
}

/// Restores stripes into one buffer, and leaves out those that cannot be decoded.
fn restore_together(stripes: &[ShardSet], buffers: &BufferPool) -> Vec<Decoded> {
    let len: usize = stripes.iter().map(ShardSet::data_len).sum();
    let (mut buffer, mut end, mut restored) = (buffers.take(len), 0, Vec::new());
    for set in stripes {
        let start = end;
        end += set.data_len();
        let stored_len = set.restore_into(&mut buffer.as_mut()[start..end]);
        restored.extend(stored_len.map(|stored_len| (set, start..start + stored_len)));
    }
    let stored = buffer.freeze(len);
    restored.into_iter().filter_map(|(set, range)| set.decompress(stored.slice(range))).collect()
}
