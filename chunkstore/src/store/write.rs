//! The write path: hashes, compresses, encrypts and erasure-codes chunks, and stores their shards.
//! A write succeeds only once enough shards are durable.

use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::compress::ChunkCompressor;
use chunkstore_core::envelope::{self, DataKey};
use chunkstore_core::payload::{Decoded, Payload};
use chunkstore_core::shard::{ChunkChecksum, ChunkKey, ShardHeader, checksum};
use chunkstore_core::stripe::{Form, Shape, encode};
use futures_util::future::join_all;
use node_base::limits::CHUNK_MAX;
use node_base::{Generation, Profile, Sha256, TenantId, UserId};
use node_world::Class;

use super::encryption::WriteKey;
use super::error::PutError;
use super::recent_writes::WriteGuard;
use super::{Inner, Store, lock};
use crate::drive::{AppendError, Drive, shard_record};
use crate::hash_queue::{HashQueue, HashSlot, Hashed, hash_alone};
use crate::peer::{Shard, spread};

/// A chunk to store. Its generation distinguishes it from other writes of the same content.
#[derive(Clone, Debug)]
pub struct NewChunk {
    pub tenant: TenantId,
    pub generation: Generation,
    pub payload: Payload,
    /// The write fails if the content has another hash.
    pub expected: Option<Sha256>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StoredChunk {
    pub hash: Sha256,
    /// The uncompressed size in bytes.
    pub size: u32,
    /// The total size of its shards, without headers.
    pub stored_size: u64,
    pub profile: Profile,
}

/// A chunk's shards, in the order of their indexes.
pub(crate) struct CodedChunk {
    pub(crate) key: ChunkKey,
    pub(crate) stored: StoredChunk,
    pub(crate) shape: Shape,
    pub(crate) shards: Vec<Shard>,
}

impl Store {
    /// Stores a chunk durably.
    ///
    /// # Errors
    /// If its size or hash is invalid, or too few drives accept it.
    pub async fn put(
        &self,
        tenant: TenantId,
        generation: Generation,
        plain: Bytes,
        expected: Option<Sha256>,
    ) -> Result<StoredChunk, PutError> {
        let _transfer = self.0.transfers.begin();
        let chunk = NewChunk { tenant, generation, payload: plain.into(), expected };
        let put = Arc::clone(&self.0).put_batch(vec![chunk], Class::ShardForeground, None, None);
        let mut results = put.await;
        results.pop().unwrap_or(Err(PutError::NotDurable { durable: 0 }))
    }

    /// Stores chunks with shared syncs, and returns their results in the order given.
    pub async fn put_many(&self, chunks: Vec<NewChunk>) -> Vec<Result<StoredChunk, PutError>> {
        self.put_queued(chunks, None, None).await
    }

    /// Like [`Self::put_many`]. With a slot, the chunks are hashed together with concurrent writes.
    /// While writes have to wait, each `user` gets an equal share.
    pub async fn put_queued(
        &self,
        chunks: Vec<NewChunk>,
        slot: Option<HashSlot>,
        user: Option<UserId>,
    ) -> Vec<Result<StoredChunk, PutError>> {
        let _transfer = self.0.transfers.begin();
        let mut batches: Vec<Vec<NewChunk>> = Vec::new();
        let mut capacity = 0;
        for chunk in chunks {
            let len = chunk.payload.weight();
            match batches.last_mut() {
                Some(batch) if len <= capacity => batch.push(chunk),
                _ => {
                    capacity = CHUNK_MAX;
                    batches.push(vec![chunk]);
                }
            }
            capacity = capacity.saturating_sub(len);
        }
        let slot = slot.or_else(|| (batches.len() > 1).then(|| HashQueue::default().reserve()));
        let put = |batch| {
            Arc::clone(&self.0).put_batch(batch, Class::ShardForeground, slot.clone(), user)
        };
        let batches: Vec<_> = batches.into_iter().map(put).collect();
        drop(slot);
        join_all(batches).await.into_iter().flatten().collect()
    }
}

impl Inner {
    /// `class` is the network priority of the shards.
    pub(super) async fn put_batch(
        self: Arc<Self>,
        chunks: Vec<NewChunk>,
        class: Class,
        slot: Option<HashSlot>,
        user: Option<UserId>,
    ) -> Vec<Result<StoredChunk, PutError>> {
        let keys = self.write_keys(&chunks).await;
        let bytes = chunks.iter().map(|chunk| chunk.payload.weight().min(CHUNK_MAX)).sum::<usize>();
        let in_flight = self.writing.admit(user, bytes as u64).await;
        let mut hashed = None;
        if let Some(slot) = slot {
            let payloads = chunks.iter().map(|chunk| chunk.payload.clone()).collect();
            hashed = Some(Box::pin(slot.decode_and_hash(&self.world, payloads)).await);
        }
        let (inner, count) = (Arc::clone(&self), chunks.len());
        let code = move || {
            let decode = || chunks.iter().map(|chunk| chunk.payload.decode()).collect();
            let hashed = hashed.unwrap_or_else(|| hash_alone(decode()));
            inner.encode_all(&chunks, keys, hashed)
        };
        if self.drives.len() > 1 || self.layout().has_peers(self.settings.node) {
            let (coded, writing) = self.world.blocking(code).await;
            return spread(Arc::clone(&self), coded, class, (in_flight, writing)).await;
        }
        // With one drive there is nothing to choose, so the thread that codes also writes.
        let write = move |drive: &Drive| {
            let (coded, writing) = code();
            let shards = coded.iter().flatten().flat_map(|chunk| chunk.shards.iter().cloned());
            let records: Vec<_> = shards.map(|(header, body)| shard_record(header, body)).collect();
            let results: Vec<_> = coded.into_iter().map(|it| it.map(|it| it.stored)).collect();
            (results, writing, drive.append(&records, false))
        };
        let drive = &self.drives[0];
        let Ok((results, _writing, appended)) = Box::pin(drive.write(write)).await else {
            return (0..count).map(|_| Err(PutError::NotDurable { durable: 0 })).collect();
        };
        let is_full = matches!(appended, Err(AppendError::Full));
        if let Ok(ticket) = appended
            && Box::pin(drive.commit(ticket)).await.is_ok()
        {
            return results;
        }
        let error = || if is_full { PutError::Full } else { PutError::NotDurable { durable: 0 } };
        results.into_iter().map(|result| result.and(Err(error()))).collect()
    }

    /// Encodes all chunks, and marks them as being written. Blocks.
    fn encode_all(
        self: &Arc<Self>,
        chunks: &[NewChunk],
        keys: Vec<WriteKey>,
        hashed: Vec<Hashed>,
    ) -> (Vec<Result<CodedChunk, PutError>>, WriteGuard) {
        let profile = self.layout().current().profile();
        let pooled = lock(&self.compressors).pop();
        let mut compressor = pooled.map_or_else(ChunkCompressor::new, Ok);
        let coded = chunks.iter().zip(keys).zip(hashed).map(|((chunk, key), hashed)| {
            let compressor =
                compressor.as_mut().map_err(|it| PutError::Compressor(it.kind().into()))?;
            let (decoded, hash) = hashed?;
            self.code(profile, compressor, chunk, decoded, hash, key?)
        });
        let coded: Vec<_> = coded.collect();
        lock(&self.compressors).extend(compressor);
        let writing = self.begin_writing(coded.iter().flatten().map(|chunk| chunk.key).collect());
        (coded, writing)
    }

    /// Validates a chunk whose content has this hash, and encodes it into shards.
    fn code(
        &self,
        profile: Profile,
        compressor: &mut ChunkCompressor,
        chunk: &NewChunk,
        Decoded { plain, stored_form }: Decoded,
        hash: Sha256,
        data_key: Option<DataKey>,
    ) -> Result<CodedChunk, PutError> {
        let size = plain.len();
        if !(1..=CHUNK_MAX).contains(&size) {
            return Err(PutError::Size { size });
        }
        if let Some(expected) = chunk.expected.filter(|expected| *expected != hash) {
            return Err(PutError::Checksum { expected, actual: hash });
        }
        let key = ChunkKey { tenant: chunk.tenant, hash, generation: chunk.generation };
        let stored_form = stored_form.unwrap_or_else(|| compressor.compress(&plain));
        let (compression, is_encrypted) = (stored_form.compression, data_key.is_some());
        let stored = match data_key {
            Some(data_key) => envelope::seal(&data_key, &key, &stored_form, &self.envelopes),
            None => stored_form.bytes,
        };
        let shape = Shape::new(profile, stored.len());
        let bodies = encode(shape, &stored, &self.buffers)?;
        // A full copy is covered by its own checksum, and an encrypted chunk by its tag.
        let is_checked_whole = shape.form == Form::Stripe && !is_encrypted;
        let whole = is_checked_whole.then(|| ChunkChecksum::of(&hash, &plain));
        let (first_checksum, mut shards) = (checksum(&bodies[0]), Vec::with_capacity(bodies.len()));
        for (index, body) in bodies.into_iter().enumerate() {
            let checksum = match shape.form {
                Form::Copies => first_checksum,
                Form::Stripe if index == 0 => first_checksum,
                Form::Stripe => checksum(&body),
            };
            // A chunk has fewer than 256 shards.
            let index = index as u8;
            let header = ShardHeader {
                key,
                shape,
                compression,
                is_encrypted,
                index,
                plain_len: size,
                checksum: checksum.with_chunk(whole),
            };
            shards.push((header, body));
        }
        let stored_size = (shape.shards() * shape.shard_len()) as u64;
        // At most CHUNK_MAX.
        let stored = StoredChunk { hash, size: size as u32, stored_size, profile };
        Ok(CodedChunk { key, stored, shape, shards })
    }
}
