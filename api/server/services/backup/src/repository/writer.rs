//! Writes a snapshot: first the rows, then the chunks that they reference, then the commit.

use std::collections::{BTreeMap, VecDeque};
use std::mem::take;

use api_ops::{CopiedChunk, Ops};
use bytes::Bytes;
use node_base::{Sha256, sha256, sha256_each};
use raft::DumpReader;
use raft_meta::backup::{BackupChunk, needed};

use super::Repository;
use super::format::{
    Block, DATA, Location, MANIFESTS, Manifest, Name, Owner, Row, SNAPSHOTS, SnapshotInfo,
    chunk_key, encode, push_row,
};
use super::listing::{list_committed, list_including, list_names, newest_number};
use super::pack::{PACK_BYTES_MAX, PackWriter};
use super::reuse::{ReusePolicy, StoredChunks};
use crate::error::{RepositoryError, Result, isolate};
use crate::target::READ_BYTES_MAX;

const BLOCK_BYTES: usize = 128 << 10;
/// The content that one step copies or verifies.
const BATCH_BYTES: u64 = 8 << 20;
const BATCH_CHUNKS_MAX: usize = 500;

fn invalid_source(reason: impl ToString) -> RepositoryError {
    RepositoryError::Source(reason.to_string())
}

/// Splits sorted rows into blocks.
#[derive(Default)]
struct BlockWriter {
    blocks: Vec<Block>,
    first_key: Vec<u8>,
    last_key: Vec<u8>,
    bytes: Vec<u8>,
}

impl BlockWriter {
    async fn add(&mut self, packs: &mut PackWriter, (key, value): Row) -> Result<()> {
        if self.bytes.is_empty() {
            self.first_key.clone_from(&key);
        }
        push_row(&mut self.bytes, &key, &value);
        if key <= self.last_key || self.bytes.len() > PACK_BYTES_MAX {
            return Err(invalid_source("a row is out of order or too large"));
        }
        self.last_key = key;
        if self.bytes.len() >= BLOCK_BYTES { self.flush(packs).await } else { Ok(()) }
    }

    async fn flush(&mut self, packs: &mut PackWriter) -> Result<()> {
        if !self.bytes.is_empty() {
            let location = packs.add_block(take(&mut self.bytes).into()).await?;
            self.blocks.push(Block { first_key: take(&mut self.first_key), location });
        }
        Ok(())
    }
}

/// What a step does with a chunk.
#[derive(Clone, Copy)]
enum Action {
    Reuse(Location),
    /// `fallback` is a copy in a sparse pack, for the case that the cluster has lost the chunk.
    Copy {
        fallback: Option<Location>,
    },
}

/// A snapshot in progress. If it is dropped, the next writer reuses the content that it uploaded.
///
/// After an error other than [`RepositoryError::Cluster`], only [`Self::abort`] is useful.
pub struct SnapshotWriter {
    repository: Repository,
    info: SnapshotInfo,
    stored: StoredChunks,
    /// Separate packs, because metadata expires with its snapshot.
    metadata: Box<PackWriter>,
    content: Box<PackWriter>,
    tables: BlockWriter,
    chunk_index: BlockWriter,
    used: BTreeMap<Name, u64>,
    /// The positions in `tables` of unprocessed blocks with chunk rows. They are read back from the
    /// target, so the list of chunks is never in memory.
    chunk_blocks: VecDeque<usize>,
    queue: VecDeque<BackupChunk>,
    batch: Vec<(BackupChunk, Action)>,
    done_chunks: u64,
}

impl SnapshotWriter {
    pub(super) async fn begin(
        repository: Repository,
        owner: Owner,
        policy: ReusePolicy,
    ) -> Result<Self> {
        let epoch = policy.upload_epoch;
        let stored = StoredChunks::load(&repository, policy).await?;
        let (target, key) = (&repository.target, repository.newest_key()?);
        Ok(Self {
            info: SnapshotInfo { owner, at: target.world.wall(), ..SnapshotInfo::default() },
            metadata: Box::new(PackWriter::new(target, key, stored.base, epoch)),
            content: Box::new(PackWriter::new(target, key, stored.base, epoch)),
            repository,
            stored,
            tables: BlockWriter::default(),
            chunk_index: BlockWriter::default(),
            used: BTreeMap::new(),
            chunk_blocks: VecDeque::new(),
            queue: VecDeque::new(),
            batch: Vec::new(),
            done_chunks: 0,
        })
    }

    pub fn info(&self) -> &SnapshotInfo {
        &self.info
    }

    /// Adds rows. Keys must ascend, also from call to call.
    ///
    /// # Errors
    /// If they do not, or the target fails.
    pub async fn add_rows(&mut self, rows: Vec<Row>) -> Result<()> {
        for (key, value) in rows {
            if let Some(chunk) = needed(&key, &value)? {
                self.info.chunks += 1;
                self.info.chunk_bytes += u64::from(chunk.size);
                let block = self.tables.blocks.len();
                if self.chunk_blocks.back() != Some(&block) {
                    self.chunk_blocks.push_back(block);
                }
            }
            self.info.tables_bytes += (key.len() + value.len()) as u64;
            self.tables.add(&mut self.metadata, (key, value)).await?;
        }
        Ok(())
    }

    /// Adds all rows of the cluster. The caller must already hold a garbage collection pin.
    ///
    /// # Errors
    /// If the cluster or the target fails.
    pub async fn copy_tables(&mut self, ops: &Ops) -> Result<()> {
        let mut tables = ops.backup().copy_tables().await?;
        let mut dump = DumpReader::default();
        while let Some(bytes) = tables.next().await? {
            let rows = dump.feed(&bytes).map_err(invalid_source)?;
            self.add_rows(rows).await?;
        }
        self.info.commands = dump.end().map_err(invalid_source)?;
        Ok(())
    }

    /// Processes one batch of chunks. Returns `false` if there was none left.
    ///
    /// # Errors
    /// If the cluster or the target fails.
    pub async fn copy_chunks(&mut self, ops: &Ops) -> Result<bool> {
        let Some(wanted) = Box::pin(self.next_chunks()).await? else { return Ok(false) };
        let wanted: Vec<_> = wanted.iter().map(|chunk| (chunk.tenant, chunk.hash)).collect();
        let mut chunks = Vec::new();
        while chunks.len() < wanted.len() {
            chunks.extend(Box::pin(ops.backup().copy_chunks(&wanted[chunks.len()..])).await?);
        }
        Box::pin(self.add_chunks(chunks)).await?;
        Ok(true)
    }

    /// Returns the chunks, possibly none, that [`Self::add_chunks`] needs for the current batch.
    /// Returns `None` after the last batch.
    ///
    /// # Errors
    /// If the target fails.
    pub async fn next_chunks(&mut self) -> Result<Option<Vec<BackupChunk>>> {
        if self.done_chunks == 0 {
            self.tables.flush(&mut self.metadata).await?;
            self.metadata.flush().await?;
        }
        if self.queue.is_empty()
            && let Some(block) = self.chunk_blocks.pop_front()
            && let Some(block) = self.tables.blocks.get(block)
        {
            for (key, value) in self.repository.read_block(block.location).await? {
                self.queue.extend(needed(&key, &value)?);
            }
        }
        if self.batch.is_empty() {
            self.batch = self.plan_batch().await?;
        }
        let wanted = self.batch.iter().filter(|(_, action)| matches!(action, Action::Copy { .. }));
        Ok((!self.batch.is_empty()).then(|| wanted.map(|(chunk, _)| *chunk).collect()))
    }

    async fn plan_batch(&mut self) -> Result<Vec<(BackupChunk, Action)>> {
        let (mut batch, mut due, mut bytes) = (Vec::new(), Vec::new(), 0);
        while bytes < BATCH_BYTES
            && batch.len() < BATCH_CHUNKS_MAX
            && let Some(chunk) = self.queue.pop_front()
        {
            let key = chunk_key(chunk.tenant, chunk.hash);
            let action = match self.stored.find(&self.repository, &key).await? {
                Some(location) if !self.stored.is_present(location) => {
                    self.info.damaged_chunks += 1;
                    Action::Copy { fallback: None }
                }
                Some(location) if !self.stored.is_sparse(location) => Action::Reuse(location),
                fallback => Action::Copy { fallback },
            };
            match action {
                Action::Reuse(location) if !self.stored.is_due(location) => {}
                Action::Reuse(location) => {
                    due.push((batch.len(), location));
                    bytes += u64::from(chunk.size);
                }
                Action::Copy { .. } => bytes += u64::from(chunk.size),
            }
            batch.push((chunk, action));
        }
        let (positions, locations): (Vec<_>, Vec<_>) = due.into_iter().unzip();
        for (at, read) in positions.into_iter().zip(self.repository.read_blobs(&locations).await?) {
            self.info.verified_bytes += u64::from(batch[at].0.size);
            if let Err(error) = read {
                tracing::warn!(%error, "copying a corrupt chunk of an earlier backup again");
                self.info.damaged_chunks += 1;
                batch[at].1 = Action::Copy { fallback: None };
            }
        }
        Ok(batch)
    }

    /// Completes the current batch with the chunks that [`Self::next_chunks`] asked for, in order.
    ///
    /// # Errors
    /// If they are other chunks, or the target fails.
    pub async fn add_chunks(&mut self, chunks: Vec<CopiedChunk>) -> Result<()> {
        let hash = move || {
            let hashes = sha256_each(chunks.iter().map(|chunk| match chunk {
                CopiedChunk::Intact(plain) => &plain[..],
                CopiedChunk::Gone | CopiedChunk::Lost => &[][..],
            }));
            chunks.into_iter().zip(hashes)
        };
        let mut chunks = self.repository.target.world.blocking(hash).await;
        let (mut stored, mut blobs) = (Vec::new(), VecDeque::new());
        for (chunk, action) in take(&mut self.batch) {
            let (reused, plain) = match action {
                Action::Reuse(location) => (Some(location), None),
                Action::Copy { fallback } => {
                    (None, self.checked_content(chunk, chunks.next(), fallback).await?)
                }
            };
            stored.push((chunk, reused, plain.is_some()));
            blobs.extend(plain.map(|plain| (Some(chunk_key(chunk.tenant, chunk.hash)), plain)));
        }
        let mut copies = self.content.add_all(blobs).await?.into_iter();
        for (chunk, reused, is_copied) in stored {
            let location = if is_copied { copies.next() } else { reused };
            if let Some(location) = location {
                *self.used.entry(location.pack).or_default() += u64::from(location.len);
                let row = (chunk_key(chunk.tenant, chunk.hash), encode(&location));
                self.chunk_index.add(&mut self.metadata, row).await?;
            } else {
                tracing::warn!(hash = %chunk.hash, "skipped a chunk that the cluster has lost");
                self.info.lost_chunks += 1;
            }
            self.done_chunks += 1;
            self.info.done_bytes += u64::from(chunk.size);
        }
        self.info.uploaded_bytes = self.metadata.uploaded_bytes + self.content.uploaded_bytes;
        Ok(())
    }

    /// Returns the content to store for a chunk, or `None` if there is no intact copy.
    async fn checked_content(
        &mut self,
        BackupChunk { hash, .. }: BackupChunk,
        copied: Option<(CopiedChunk, Sha256)>,
        fallback: Option<Location>,
    ) -> Result<Option<Bytes>> {
        let plain = match (copied, fallback) {
            (Some((CopiedChunk::Intact(plain), actual)), _) => Some((actual, plain)),
            (Some((CopiedChunk::Lost, _)), Some(old)) => {
                let plain = isolate(self.repository.read_blob(old).await)?.ok();
                let with_hash = move || plain.map(|plain| (sha256(&plain), plain));
                self.repository.target.world.blocking(with_hash).await
            }
            (Some((CopiedChunk::Lost, _)), None) => None,
            (Some((CopiedChunk::Gone, _)) | None, _) => {
                return Err(invalid_source(format!("chunk {hash} was deleted during the backup")));
            }
        };
        let Some((actual, plain)) = plain else { return Ok(None) };
        if actual != hash {
            return Err(invalid_source(format!("chunk {hash} fails its checksum")));
        }
        self.info.copied_chunks += 1;
        self.info.copied_bytes += plain.len() as u64;
        Ok(Some(plain))
    }

    /// Deletes the uploaded metadata, which no later writer can use. The content stays.
    pub async fn abort(self) {
        for pack in &self.metadata.uploaded {
            // Pruning deletes what is left.
            if self.repository.target.delete(&pack.path(DATA)).await.is_err() {
                break;
            }
        }
    }

    /// Commits the snapshot.
    ///
    /// # Errors
    /// If chunks are left, the target fails, or another writer has committed since this one began.
    pub async fn finish(self) -> Result<SnapshotInfo> {
        Box::pin(self.finish_after(0)).await
    }

    /// Like [`Self::finish`], and gives the snapshot a number above `last_number`.
    ///
    /// # Errors
    /// As [`Self::finish`].
    pub async fn finish_after(mut self, last_number: u32) -> Result<SnapshotInfo> {
        match Box::pin(self.prepare(last_number)).await {
            Ok(name) => {
                self.info.number = name.number;
                self.repository.write(SNAPSHOTS, name, encode(&self.info)).await?;
                list_including(&self.repository.target, SNAPSHOTS, vec![name]).await?;
                Ok(self.info)
            }
            Err(error) => {
                Box::pin(self.abort()).await;
                Err(error)
            }
        }
    }

    /// Uploads the manifest, which protects its packs from pruning, and checks that it was in time.
    async fn prepare(&mut self, last_number: u32) -> Result<Name> {
        if self.done_chunks != self.info.chunks {
            return Err(invalid_source("not all chunks were copied"));
        }
        self.content.flush().await?;
        self.tables.flush(&mut self.metadata).await?;
        self.chunk_index.flush(&mut self.metadata).await?;
        self.metadata.flush().await?;
        self.info.uploaded_bytes = self.metadata.uploaded_bytes + self.content.uploaded_bytes;
        let mut manifest = Manifest {
            tables: take(&mut self.tables.blocks),
            chunk_index: take(&mut self.chunk_index.blocks),
            packs: take(&mut self.used),
        };
        for Block { location, .. } in manifest.tables.iter().chain(&manifest.chunk_index) {
            *manifest.packs.entry(location.pack).or_default() += u64::from(location.len);
        }
        let encoded = encode(&manifest);
        if encoded.len() > READ_BYTES_MAX {
            return Err(invalid_source("it is too large for one backup"));
        }
        let (target, base) = (&self.repository.target, self.stored.base);
        let last = newest_number(&list_names(target, MANIFESTS).await?).max(base).max(last_number);
        let key = self.repository.newest_key()?.fingerprint;
        let name = Name { number: last.saturating_add(1), key, id: target.world.random() };
        self.repository.write(MANIFESTS, name, encoded).await?;

        let manifests = list_including(target, MANIFESTS, vec![name]).await?;
        let has_rival = manifests.keys().any(|other| *other != name && other.number >= name.number);
        let used = manifest.packs.keys().copied().collect();
        let packs = list_including(target, DATA, used).await?;
        if has_rival || newest_number(&list_committed(target).await?) != base {
            target.delete(&name.path(MANIFESTS)).await?;
            return Err(RepositoryError::Superseded { target: target.location() });
        }
        match manifest.packs.keys().find(|pack| !packs.contains_key(pack)) {
            Some(pack) => Err(target.damaged(&pack.path(DATA), "it disappeared during the backup")),
            None => Ok(name),
        }
    }
}
