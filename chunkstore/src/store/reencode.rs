//! Re-encodes chunks with the current *profile* (the number of data and parity shards), which
//! changes with the cluster's size. Also has the background reads that this needs.
//!
//! The copy gets a new generation, which is part of a chunk's key, so the old shards stay
//! untouched. The caller switches to the copy through Raft.

use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::gather::AssembledChunk;
use chunkstore_core::redundancy::count_shards;
use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use futures_util::StreamExt;
use node_base::{Generation, NodeId, Profile, Sha256, TenantId};
use node_world::Class;

use super::collect_many::SINGLE_READS;
use super::error::{GetError, PutError};
use super::locate::LocatedChunk;
use super::read::chunk_or_error;
use super::throttle::CONCURRENT_BATCHES;
use super::write::{NewChunk, StoredChunk};
use super::{Inner, Store, lock, stats};

#[derive(Debug, thiserror::Error)]
pub enum ReencodeError {
    #[error("cannot read the chunk")]
    Get(#[from] GetError),
    #[error("cannot write the chunk")]
    Put(#[from] PutError),
}

/// A stored chunk, as its record describes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KnownChunk {
    pub key: ChunkKey,
    pub profile: Profile,
    /// The uncompressed size in bytes.
    pub size: u32,
}

impl KnownChunk {
    /// Returns the likely encoding. Compression and encryption change the length.
    fn shape_with(&self, profile: Profile) -> Shape {
        Shape::new(profile, (self.size as usize).max(1))
    }
}

/// What the caller's re-encoding is doing. Moving a shard that it replaces would be wasted work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reencoding {
    Running,
    /// It has finished or is stuck for this profile, and starts again if the profile changes.
    Idle(Profile),
}

impl Inner {
    pub(super) fn is_reencoding(&self) -> bool {
        let state = *lock(&self.reencoding);
        state.is_some_and(|it| it != Reencoding::Idle(self.layout().current().profile()))
    }

    /// Whether a chunk is intact and about to be re-encoded, so that repair leaves it alone.
    pub(super) fn awaits_reencoding(&self, located: &LocatedChunk) -> bool {
        let layout = self.layout();
        self.is_reencoding()
            && located.shape.profile != layout.current().profile()
            && count_shards(&located.intact()) == located.shape.shards()
    }
}

impl Store {
    /// Until this is called, repair does not wait for re-encoding.
    pub fn set_reencoding(&self, state: Reencoding) {
        let was_reencoding = self.0.is_reencoding();
        *lock(&self.0.reencoding) = Some(state);
        if was_reencoding && !self.0.is_reencoding() {
            self.0.scan_triggers.raise_urgent();
        }
    }

    /// Returns the profile of new chunks. It follows the metadata with a short delay.
    pub fn profile(&self) -> Profile {
        self.0.layout().current().profile()
    }

    /// Returns the node that placement ranks first for a chunk. It does the once-per-chunk work.
    pub fn primary_node(&self, tenant: TenantId, hash: Sha256) -> Option<NodeId> {
        let layout = self.0.layout();
        let key = ChunkKey { tenant, hash, generation: Generation(0) };
        let first = layout.ranked(&key, 1).first().copied();
        first.and_then(|drive| layout.node_of(drive))
    }

    /// Returns a chunk's verified content, read at background priority. Damage triggers a repair.
    ///
    /// # Errors
    /// If too few intact shards are found, or the chunk's key is unavailable.
    pub async fn get_in_background(&self, key: &ChunkKey) -> Result<Bytes, GetError> {
        let assembled = self.collect_in_background(key).await;
        self.0.evidence.note_read(*key, &assembled);
        Ok(Box::pin(self.0.content_of(assembled?)).await?.plain)
    }

    /// Like [`Self::get_in_background`] for each chunk, in the order given. A batch of them costs
    /// two messages per peer.
    pub async fn get_many_in_background(
        &self,
        mut chunks: &[KnownChunk],
    ) -> Vec<Result<Bytes, GetError>> {
        let mut results = Vec::with_capacity(chunks.len());
        while !chunks.is_empty() {
            let shapes = chunks.iter().map(|chunk| chunk.shape_with(chunk.profile));
            let batch;
            (batch, chunks) = chunks.split_at(self.0.throttle.batch_len(shapes));
            results.extend(Box::pin(self.get_batch_in_background(batch)).await);
        }
        results
    }

    async fn get_batch_in_background(&self, chunks: &[KnownChunk]) -> Vec<Result<Bytes, GetError>> {
        let shapes: Vec<_> = chunks.iter().map(|it| (it.key, it.shape_with(it.profile))).collect();
        let located = self.0.locate(&shapes).await;
        let assembled = self.0.collect_many(&Vec::from_iter(&located), true).await;
        let mut reads = Vec::with_capacity(chunks.len());
        for (chunk, assembled) in chunks.iter().zip(assembled) {
            reads.push(async move {
                match assembled {
                    Some(AssembledChunk { plain: Some(plain), .. }) => Ok(plain),
                    Some(encrypted) => Ok(Box::pin(self.0.content_of(encrypted)).await?.plain),
                    None => Box::pin(self.get_in_background(&chunk.key)).await,
                }
            });
        }
        futures_util::stream::iter(reads).buffered(SINGLE_READS).collect().await
    }

    /// Checks that a chunk can be reconstructed. Needs no key.
    ///
    /// # Errors
    /// If too few intact shards were found.
    pub async fn probe(&self, key: &ChunkKey) -> Result<(), GetError> {
        self.collect_in_background(key).await.map(drop)
    }

    async fn collect_in_background(&self, key: &ChunkKey) -> Result<AssembledChunk, GetError> {
        let collected = self.0.collect(*key, Class::ShardBackground).await;
        if collected.is_damaged {
            self.0.spawn_repair(*key);
        }
        chunk_or_error(collected)
    }

    /// Stores a durable copy of each chunk under the generation beside it, and returns the results
    /// in the order given. Counts against the repair rate limit.
    pub async fn reencode(
        &self,
        mut chunks: &[(KnownChunk, Generation)],
    ) -> Vec<Result<StoredChunk, ReencodeError>> {
        let (profile, mut batches) = (self.profile(), Vec::new());
        while !chunks.is_empty() {
            let shapes = chunks.iter().map(|(chunk, _)| chunk.shape_with(profile));
            let batch;
            (batch, chunks) = chunks.split_at(self.0.throttle.batch_len(shapes));
            batches.push(Box::pin(self.reencode_batch(batch)));
        }
        futures_util::stream::iter(batches).buffered(CONCURRENT_BATCHES).concat().await
    }

    async fn reencode_batch(
        &self,
        chunks: &[(KnownChunk, Generation)],
    ) -> Vec<Result<StoredChunk, ReencodeError>> {
        let known: Vec<KnownChunk> = chunks.iter().map(|(chunk, _)| *chunk).collect();
        let bytes = known.iter().map(|chunk| (chunk.size as usize).saturating_mul(2)).sum();
        let _permit = self.0.throttle.admit_repair(&self.0.world, bytes).await;
        let contents = self.get_many_in_background(&known).await;
        let mut new = Vec::with_capacity(chunks.len());
        for ((KnownChunk { key, .. }, generation), content) in chunks.iter().zip(&contents) {
            let Ok(content) = content else { continue };
            let (generation, payload) = (*generation, content.clone().into());
            new.push(NewChunk {
                tenant: key.tenant,
                generation,
                payload,
                expected: Some(key.hash),
            });
        }
        let mut stored = self.put_in_background(new).await.into_iter();
        let (mut results, mut failed) = (Vec::with_capacity(chunks.len()), Vec::new());
        for ((chunk, generation), content) in chunks.iter().zip(contents) {
            results.push(content.map_err(ReencodeError::Get).and_then(|_| {
                let stored = stored.next().unwrap_or(Err(PutError::NotDurable { durable: 0 }));
                failed.extend(
                    stored.is_err().then_some(ChunkKey { generation: *generation, ..chunk.key }),
                );
                Ok(stored?)
            }));
        }
        if !failed.is_empty() {
            // Retries would fill the drives. Shards that this misses are later garbage-collected.
            let _ = Box::pin(self.withdraw(failed)).await;
        }
        stats::add(&self.0.counts.reencoded_chunks, results.iter().flatten().count() as u64);
        results
    }

    /// If the drives have no space for the whole batch, stores as many of its chunks as fit.
    async fn put_in_background(&self, chunks: Vec<NewChunk>) -> Vec<Result<StoredChunk, PutError>> {
        let put = |chunks| {
            Box::pin(Arc::clone(&self.0).put_batch(chunks, Class::ShardBackground, None, None))
        };
        if chunks.is_empty() {
            return Vec::new();
        }
        let mut results = put(chunks.clone()).await;
        let is_batch = chunks.len() > 1;
        for (chunk, result) in chunks.into_iter().zip(&mut results) {
            if is_batch && matches!(result, Err(PutError::Full)) {
                match put(vec![chunk]).await.pop() {
                    Some(Ok(stored)) => *result = Ok(stored),
                    _ => break,
                }
            }
        }
        results
    }
}
