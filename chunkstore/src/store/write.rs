//! Storing chunks: hash, pack, encrypt, code and write, then wait until enough of it is durable.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::decide::{is_acknowledged, is_reachable};
use chunkstore_core::envelope::{self, DataKey};
use chunkstore_core::pack::Packer;
use chunkstore_core::payload::{Decoded, Payload};
use chunkstore_core::shard::{ChunkKey, ShardHeader, checksum};
use chunkstore_core::stripe::{Form, Shape, encode};
use futures_util::future::join_all;
use node_base::limits::CHUNK_MAX;
use node_base::{ClusterMap, Generation, Profile, Sha256, TenantId, UserId};
use node_world::Class;

use super::encryption::WriteKey;
use super::error::PutError;
use super::fresh::Writing;
use super::{Inner, Store, held};
use crate::drive::{AppendError, SyncFailed, Ticket, shard_record};
use crate::hash_queue::{HashQueue, HashSlot, Hashed, hash_alone};
use crate::peer::spread;

/// A chunk to be stored.
#[derive(Clone, Debug)]
pub struct NewChunk {
    pub tenant: TenantId,
    pub generation: Generation,
    pub payload: Payload,
    /// What its hash must be.
    pub expected: Option<Sha256>,
}

/// What became of a chunk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StoredChunk {
    pub hash: Sha256,
    /// Plain bytes.
    pub size: u32,
    /// Bytes of all its shards together, without their heads.
    pub stored_size: u64,
    pub profile: Profile,
}

impl Store {
    /// Stores a chunk: when the answer is there it is durable.
    ///
    /// # Errors
    /// When the chunk is not what it should be, or not enough drives took it.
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

    /// Stores chunks that share their syncs; answers for each in the order given.
    pub async fn put_many(&self, chunks: Vec<NewChunk>) -> Vec<Result<StoredChunk, PutError>> {
        self.put_queued(chunks, None, None).await
    }

    /// Like [`Self::put_many`]. With a slot, the chunks are hashed with others of its queue.
    /// While writes have to wait, each `user` gets an equal share.
    pub async fn put_queued(
        &self,
        chunks: Vec<NewChunk>,
        slot: Option<HashSlot>,
        user: Option<UserId>,
    ) -> Vec<Result<StoredChunk, PutError>> {
        let _transfer = self.0.transfers.begin();
        let mut batches: Vec<Vec<NewChunk>> = Vec::new();
        let mut room = 0;
        for chunk in chunks {
            let len = chunk.payload.weight();
            match batches.last_mut() {
                Some(batch) if len <= room => batch.push(chunk),
                _ => {
                    room = CHUNK_MAX;
                    batches.push(vec![chunk]);
                }
            }
            room = room.saturating_sub(len);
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
    /// Stores chunks that share their syncs; `class` is how they travel to other nodes.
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
        let inner = Arc::clone(&self);
        let code = move || {
            let decode = || chunks.iter().map(|chunk| chunk.payload.decode()).collect();
            let hashed = hashed.unwrap_or_else(|| hash_alone(decode()));
            Batch::code_all(inner, &chunks, keys, hashed)
        };
        if self.layout().is_shared(self.settings.node) {
            let batch = self.world.blocking(code).await;
            let until_written = (in_flight, batch.begin());
            let coded = |chunk: Coded| (chunk.stored, chunk.shape);
            let chunks = batch.chunks.into_iter().map(|chunk| chunk.map(coded)).collect();
            return spread(Arc::clone(&self), chunks, batch.pending, class, until_written).await;
        }
        let write = move || {
            let batch = code();
            let writing = batch.begin();
            (batch.write(), writing)
        };
        let (mut batch, _writing) = self.world.blocking(write).await;
        while !batch.written.is_empty() {
            let written = std::mem::take(&mut batch.written);
            let commits = written.into_iter().map(|Written { drive, shards, ticket }| {
                let on = Arc::clone(&self.drives[drive]);
                async move { (drive, shards, on.commit(ticket).await) }
            });
            for (drive, shards, result) in join_all(commits).await {
                batch.committed(drive, shards, result);
            }
            if !batch.pending.is_empty() {
                batch = self.world.blocking(move || batch.write()).await;
            }
        }
        batch.end()
    }
}

/// Chunks on their way to the drives.
struct Batch {
    inner: Arc<Inner>,
    chunks: Vec<Result<Coded, PutError>>,
    /// Shards that are on no drive yet.
    pending: Vec<Pending>,
    /// Shards that are written, but perhaps not durable.
    written: Vec<Written>,
    /// Drives that failed this batch, or lately.
    failed: BTreeSet<usize>,
    is_full: bool,
}

struct Coded {
    stored: StoredChunk,
    shape: Shape,
    ranked: Vec<usize>,
    /// Shards by the drive they are written on, and those of them that are durable.
    placed: BTreeMap<usize, usize>,
    durable: BTreeMap<usize, usize>,
}

/// A shard of a batch's chunk, to be written.
pub(crate) struct Pending {
    pub(crate) chunk: usize,
    pub(crate) header: ShardHeader,
    pub(crate) body: Bytes,
}

struct Written {
    drive: usize,
    shards: Vec<Pending>,
    ticket: Ticket,
}

impl Batch {
    /// Makes the shards of all chunks; blocks.
    fn code_all(
        inner: Arc<Inner>,
        chunks: &[NewChunk],
        keys: Vec<WriteKey>,
        hashed: Vec<Hashed>,
    ) -> Self {
        let (layout, drives) = (inner.layout(), inner.drives.len());
        let mut suspects: BTreeSet<usize> = (0..drives).collect();
        suspects.retain(|drive| inner.drives[*drive].is_suspect());
        if !is_reachable(layout.current().profile(), drives, drives - suspects.len()) {
            // Without them the write would be refused, and they may be well again.
            suspects.clear();
        }
        let mut batch = Self {
            inner: Arc::clone(&inner),
            chunks: Vec::with_capacity(chunks.len()),
            pending: Vec::new(),
            written: Vec::new(),
            failed: suspects,
            is_full: false,
        };
        let kept = held(&inner.packers).pop();
        match kept.map_or_else(Packer::new, Ok) {
            Ok(mut packer) => {
                for ((chunk, key), hashed) in chunks.iter().zip(keys).zip(hashed) {
                    let coded = hashed.map_err(PutError::from).and_then(|(decoded, hash)| {
                        batch.code(layout.current(), &mut packer, chunk, decoded, hash, key?)
                    });
                    batch.chunks.push(coded);
                }
                held(&inner.packers).push(packer);
            }
            Err(error) => {
                let kind = error.kind();
                let failed = chunks.iter().map(|_| Err(PutError::Compressor(kind.into())));
                batch.chunks.extend(failed);
            }
        }
        batch
    }

    /// Keeps in mind that its chunks are being written, for as long as the answer is held.
    fn begin(&self) -> Writing {
        let keys = self.pending.iter().filter(|shard| shard.header.index == 0);
        self.inner.begin_writing(keys.map(|shard| shard.header.key).collect())
    }

    /// Checks a chunk whose bytes have this hash, and makes its shards.
    fn code(
        &mut self,
        map: &ClusterMap,
        packer: &mut Packer,
        chunk: &NewChunk,
        Decoded { plain, packed }: Decoded,
        hash: Sha256,
        data_key: Option<DataKey>,
    ) -> Result<Coded, PutError> {
        let size = plain.len();
        if !(1..=CHUNK_MAX).contains(&size) {
            return Err(PutError::Size { size });
        }
        if let Some(expected) = chunk.expected.filter(|expected| *expected != hash) {
            return Err(PutError::Checksum { expected, actual: hash });
        }
        let key = ChunkKey { tenant: chunk.tenant, hash, generation: chunk.generation };
        let packed = packed.unwrap_or_else(|| packer.pack(&plain));
        let (compression, is_encrypted) = (packed.compression, data_key.is_some());
        let stored = match data_key {
            Some(data_key) => envelope::seal(&data_key, &key, &packed, &self.inner.envelopes),
            None => packed.bytes,
        };
        let profile = map.profile();
        let shape = Shape::new(profile, stored.len());
        let shards = encode(shape, &stored, &self.inner.buffers)?;
        let of_copies = checksum(&shards[0]);
        for (index, body) in shards.into_iter().enumerate() {
            let checksum = match shape.form {
                Form::Copies => of_copies,
                Form::Stripe if index == 0 => of_copies,
                Form::Stripe => checksum(&body),
            };
            // A profile has fewer than 256 shards.
            let index = index as u8;
            let header = ShardHeader {
                key,
                shape,
                compression,
                is_encrypted,
                index,
                plain_len: size,
                checksum,
            };
            self.pending.push(Pending { chunk: self.chunks.len(), header, body });
        }
        let stored_size = (shape.shards() * shape.shard_len()) as u64;
        Ok(Coded {
            // At most CHUNK_MAX.
            stored: StoredChunk { hash, size: size as u32, stored_size, profile },
            shape,
            // Where several nodes have drives, they are ranked together.
            ranked: match self.inner.layout().is_shared(self.inner.settings.node) {
                true => Vec::new(),
                false => self.inner.ranked(map, &key),
            },
            placed: BTreeMap::new(),
            durable: BTreeMap::new(),
        })
    }

    /// Writes what is pending, each shard to the best drive that still takes it; blocks.
    fn write(mut self) -> Self {
        while !self.pending.is_empty() {
            let mut by_drive: BTreeMap<usize, Vec<Pending>> = BTreeMap::new();
            for shard in std::mem::take(&mut self.pending) {
                // Where no drive is left the shard stays unwritten; the end of the batch judges.
                if let Some(drive) = self.choose(&shard) {
                    by_drive.entry(drive).or_default().push(shard);
                }
            }
            for (drive, shards) in by_drive {
                self.write_to(drive, shards);
            }
        }
        self
    }

    fn choose(&mut self, shard: &Pending) -> Option<usize> {
        let failed = &self.failed;
        let coded = self.chunks[shard.chunk].as_mut().ok()?;
        let usable = coded.ranked.iter().copied().filter(|drive| !failed.contains(drive));
        let load = |drive: &usize| coded.placed.get(drive).copied().unwrap_or(0);
        let best = usable.min_by_key(load)?;
        *coded.placed.entry(best).or_default() += 1;
        let homes = &coded.ranked[..coded.ranked.len().min(coded.shape.shards())];
        if !homes.contains(&best) || coded.placed[&best] > 1 {
            self.inner.want_survey();
        }
        Some(best)
    }

    fn write_to(&mut self, drive: usize, shards: Vec<Pending>) {
        let record = |shard: &Pending| shard_record(shard.header, shard.body.clone());
        let records: Vec<_> = shards.iter().map(record).collect();
        match self.inner.drives[drive].append(&records, false) {
            Ok(ticket) => self.written.push(Written { drive, shards, ticket }),
            Err(error) => {
                self.is_full |= matches!(error, AppendError::Full);
                self.fail(drive, shards);
            }
        }
    }

    /// These shards have to go elsewhere.
    fn fail(&mut self, drive: usize, shards: Vec<Pending>) {
        self.failed.insert(drive);
        for shard in &shards {
            if let Ok(coded) = &mut self.chunks[shard.chunk] {
                *coded.placed.entry(drive).or_default() -= 1;
            }
        }
        self.pending.extend(shards);
    }

    fn committed(&mut self, drive: usize, shards: Vec<Pending>, result: Result<(), SyncFailed>) {
        if result.is_err() {
            return self.fail(drive, shards);
        }
        for shard in shards {
            if let Ok(coded) = &mut self.chunks[shard.chunk] {
                *coded.durable.entry(drive).or_default() += 1;
            }
        }
    }

    fn end(self) -> Vec<Result<StoredChunk, PutError>> {
        let (failed, is_full) = (self.failed, self.is_full);
        let judge = |coded: Coded| {
            let (drives, shards) = (coded.durable.len(), coded.durable.values().sum::<usize>());
            let usable = coded.ranked.iter().filter(|drive| !failed.contains(drive));
            let usable = usable.count().max(drives);
            let is_whole = shards == coded.shape.shards() || drives > coded.shape.needed();
            let is_safe = is_whole
                && is_acknowledged(coded.shape, drives, usable)
                && is_reachable(coded.stored.profile, coded.ranked.len(), usable);
            match is_safe {
                true => Ok(coded.stored),
                false if is_full => Err(PutError::Full),
                false => Err(PutError::NotDurable { durable: drives }),
            }
        };
        self.chunks.into_iter().map(|chunk| chunk.and_then(judge)).collect()
    }
}
