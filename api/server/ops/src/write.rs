//! Writes a file's content while it arrives.
//!
//! The stream is split by content-defined chunking, and the chunks are hashed and written in
//! groups. Only their hashes stay in memory. Chunks are durable before a commit references them,
//! and until then a [lease](crate::lease) protects them from garbage collection.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::{Bytes, BytesMut};
use chunkstore::{ChunkKey, Chunker, HASH_GROUP_BYTES, HashSlot, StoredChunk};
use node_base::limits::{CDC_MAX, CDC_MIN};
use node_base::{Duration, Generation, Sha256, TenantId, UserId};
use node_world::{Instant, Task};
use raft_meta::command::{NewChunk, WrittenChunk};
use raft_meta::query::chunk::ChunkState;
use raft_meta::{Reader, query};

use crate::call::Ops;
use crate::error::OpError;
use crate::file_checksum::FileChecksum;
use crate::lease::Ticket;
use crate::lost::reuse::ReceivedContent;
use crate::meter::Meter;

/// A writer waits while this many bytes are being written.
const IN_FLIGHT_MAX: usize = 16 << 20;
/// A group is written once it is this old, so that a slow upload holds little memory.
const GROUP_AGE_MAX: Duration = Duration::from_millis(100);
/// A long file is received into buffers of this size, so that few chunks move to the next one.
const BUFFER_BYTES: usize = 2 * CDC_MAX;

/// Written copies that no commit references yet. Dropping this deletes them, as when the client
/// disconnects or is rejected.
pub(crate) struct UncommittedChunks {
    ops: Ops,
    tenant: TenantId,
    copies: Mutex<Vec<(Sha256, Generation)>>,
}

impl UncommittedChunks {
    /// Takes the copies for a commit, so that dropping no longer deletes them.
    pub(crate) fn take(&self) -> Vec<(Sha256, Generation)> {
        std::mem::take(&mut *self.copies.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn add(&self, chunk: &NewChunk) {
        let copy = chunk.written.map(|written| (chunk.hash, written.generation));
        self.copies.lock().unwrap_or_else(PoisonError::into_inner).extend(copy);
    }
}

impl Drop for UncommittedChunks {
    fn drop(&mut self) {
        self.ops.drop_redundant(self.tenant, &self.take());
    }
}

/// Writes one file's content under this node's lease, and computes its checksum.
pub(crate) struct FileWriter {
    writer: ChunkWriter,
    checksum: FileChecksum,
}

/// Splits a stream of bytes into chunks and writes them under this node's lease.
pub(crate) struct ChunkWriter {
    ops: Ops,
    tenant: TenantId,
    ticket: Ticket,
    chunker: Chunker,
    buffer: BytesMut,
    size: u64,
    /// Complete chunks whose write has not started, and when the group before them started.
    group: Vec<Bytes>,
    group_since: Instant,
    chunks: Vec<NewChunk>,
    uncommitted: Arc<UncommittedChunks>,
    in_flight: VecDeque<(usize, GroupWrite)>,
    in_flight_bytes: usize,
}

type GroupWrite = Task<Result<Vec<NewChunk>, OpError>>;

/// Durable chunks that no commit references yet.
pub(crate) struct WrittenChunks {
    pub(crate) chunks: Vec<NewChunk>,
    pub(crate) uncommitted: Arc<UncommittedChunks>,
    /// Keeps the lease open until the commit has a result.
    pub(crate) ticket: Ticket,
}

/// A file's content that is durable but not yet committed.
#[derive(Clone)]
pub(crate) struct WrittenContent {
    pub(crate) size: u64,
    pub(crate) sha256: Sha256,
    pub(crate) chunks: Vec<NewChunk>,
    pub(crate) uncommitted: Arc<UncommittedChunks>,
    /// Keeps the lease open until the commit has a result.
    pub(crate) ticket: Ticket,
}

impl FileWriter {
    pub(crate) fn new(ops: &Ops, tenant: TenantId, ticket: Ticket) -> Self {
        let writer = ChunkWriter::new(ops, tenant, ticket);
        Self { writer, checksum: FileChecksum::new(&ops.world) }
    }

    /// Appends bytes, and waits if too many are in flight.
    ///
    /// # Errors
    /// If an earlier chunk could not be written.
    pub(crate) async fn push(&mut self, bytes: &[u8]) -> Result<(), OpError> {
        let started = self.writer.push(bytes).await?;
        self.checksum.add(started).await
    }

    /// Waits until all chunks are durable.
    ///
    /// # Errors
    /// If a chunk could not be written.
    pub(crate) async fn finish(mut self) -> Result<WrittenContent, OpError> {
        let (size, last) = (self.writer.size, self.writer.close().await?);
        // A file of one chunk has that chunk's hash, which the store computes.
        if last.first().is_some_and(|chunk| (chunk.len() as u64) < size) {
            self.checksum.add(last).await?;
        }
        let WrittenChunks { chunks, uncommitted, ticket } = Box::pin(self.writer.finish()).await?;
        let sha256 = match chunks[..] {
            [NewChunk { hash, .. }] => hash,
            _ => self.checksum.finish().await?,
        };
        Ok(WrittenContent { size, sha256, chunks, uncommitted, ticket })
    }
}

impl ChunkWriter {
    pub(crate) fn new(ops: &Ops, tenant: TenantId, ticket: Ticket) -> Self {
        Self {
            ops: ops.clone(),
            tenant,
            ticket,
            chunker: Chunker::by_content(),
            buffer: BytesMut::new(),
            size: 0,
            group: Vec::new(),
            group_since: ops.world.now(),
            chunks: Vec::new(),
            uncommitted: Arc::new(UncommittedChunks {
                ops: ops.clone(),
                tenant,
                copies: Mutex::default(),
            }),
            in_flight: VecDeque::new(),
            in_flight_bytes: 0,
        }
    }

    /// Like [`FileWriter::push`]. Returns the chunks whose write it has started.
    pub(crate) async fn push(&mut self, bytes: &[u8]) -> Result<Vec<Bytes>, OpError> {
        self.ops.state::<Meter>().count_upload(bytes.len());
        if self.size >= BUFFER_BYTES as u64
            && self.buffer.capacity() < self.buffer.len() + bytes.len()
        {
            let mut next =
                BytesMut::with_capacity(BUFFER_BYTES.max(self.buffer.len() + bytes.len()));
            next.extend_from_slice(&self.buffer);
            self.buffer = next;
        }
        self.size += bytes.len() as u64;
        self.buffer.extend_from_slice(bytes);
        let mut lengths = Vec::new();
        self.chunker.feed(bytes, &mut lengths);
        self.group.extend(lengths.into_iter().map(|len| self.buffer.split_to(len).freeze()));
        let age = self.ops.world.now().since(self.group_since);
        if is_group_due(self.group.iter().map(Bytes::len).sum(), self.size, age) {
            return self.start_group().await;
        }
        Ok(Vec::new())
    }

    /// Ends the content. Starts writing its last chunks, and returns them.
    async fn close(&mut self) -> Result<Vec<Bytes>, OpError> {
        if !self.buffer.is_empty() {
            self.group.push(self.buffer.split().freeze());
        }
        self.start_group().await
    }

    /// Waits until all chunks are durable.
    pub(crate) async fn finish(mut self) -> Result<WrittenChunks, OpError> {
        self.close().await?;
        while !self.in_flight.is_empty() {
            self.await_oldest_write().await?;
        }
        Ok(WrittenChunks {
            chunks: self.chunks,
            uncommitted: self.uncommitted,
            ticket: self.ticket,
        })
    }

    async fn start_group(&mut self) -> Result<Vec<Bytes>, OpError> {
        let size: usize = self.group.iter().map(Bytes::len).sum();
        if size == 0 {
            return Ok(Vec::new());
        }
        while self.in_flight_bytes + size > IN_FLIGHT_MAX && !self.in_flight.is_empty() {
            self.await_oldest_write().await?;
        }
        let mut chunks = Vec::new();
        for plain in &self.group {
            let generation = self.ticket.next().ok_or(OpError::unavailable())?;
            let (tenant, payload) = (self.tenant, plain.clone().into());
            chunks.push(chunkstore::NewChunk { tenant, generation, payload, expected: None });
        }
        let (ops, uncommitted) = (self.ops.clone(), Arc::clone(&self.uncommitted));
        let user = self.ticket.user();
        let written: GroupWrite = self.ops.world.spawn(async move {
            let written = ops.write_queued(chunks, None, user).await;
            written.iter().flatten().for_each(|chunk| uncommitted.add(chunk));
            written.into_iter().collect()
        });
        self.in_flight_bytes += size;
        self.in_flight.push_back((size, written));
        self.group_since = self.ops.world.now();
        Ok(std::mem::take(&mut self.group))
    }

    async fn await_oldest_write(&mut self) -> Result<(), OpError> {
        if let Some((size, written)) = self.in_flight.pop_front() {
            self.in_flight_bytes -= size;
            self.chunks.extend(written.await.map_err(|_| OpError::unavailable())??);
        }
        Ok(())
    }
}

/// Whether to start writing a group, after `received` bytes of its file. Groups double in size, so
/// that a short file is mostly written when its last byte arrives.
fn is_group_due(group_bytes: usize, received: u64, age: Duration) -> bool {
    group_bytes >= HASH_GROUP_BYTES || group_bytes as u64 >= received / 2 || age >= GROUP_AGE_MAX
}

/// A file in memory, split into chunks.
struct ChunkedFile {
    chunks: Vec<Bytes>,
    /// `None` for a file of one chunk, whose hash the store computes.
    sha256: Option<Sha256>,
}

impl ChunkedFile {
    /// Splits files, and hashes those of several chunks together.
    fn split_all(files: &[Bytes]) -> Vec<Self> {
        let split: Vec<Vec<Bytes>> = files.iter().map(Self::split).collect();
        let others = files.iter().zip(&split).filter(|(_, chunks)| chunks.len() != 1);
        let mut hashes = node_base::sha256_each(others.map(|(file, _)| &file[..])).into_iter();
        let file = |chunks: Vec<Bytes>| {
            let sha256 = if chunks.len() == 1 { None } else { hashes.next() };
            Self { chunks, sha256 }
        };
        split.into_iter().map(file).collect()
    }

    fn split(content: &Bytes) -> Vec<Bytes> {
        let (mut lengths, mut rest) = (Vec::new(), content.clone());
        if content.len() > CDC_MIN {
            Chunker::by_content().feed(content, &mut lengths);
        }
        let mut chunks: Vec<Bytes> = lengths.into_iter().map(|len| rest.split_to(len)).collect();
        if !rest.is_empty() {
            chunks.push(rest);
        }
        chunks
    }
}

impl Ops {
    /// Makes chunks durable together, and returns a result for each in the order given. One that
    /// does not have its expected hash fails with [`raft_meta::Refusal::ChecksumMismatch`].
    /// Unreadable stored copies of the same content are repaired.
    pub(crate) async fn write_chunks(
        &self,
        chunks: Vec<chunkstore::NewChunk>,
    ) -> Vec<Result<NewChunk, OpError>> {
        self.write_queued(chunks, None, None).await
    }

    /// Like [`Self::write_chunks`]. With a slot, the chunks are hashed with others of its queue.
    pub(crate) async fn write_queued(
        &self,
        chunks: Vec<chunkstore::NewChunk>,
        slot: Option<HashSlot>,
        user: Option<UserId>,
    ) -> Vec<Result<NewChunk, OpError>> {
        let (sent, mut received) = (chunks.clone(), ReceivedContent::new());
        let (stored, mut written) = (self.store.put_queued(chunks, slot, user).await, Vec::new());
        let mut copies = Vec::new();
        for (chunk, stored) in sent.into_iter().zip(stored) {
            if let Ok(stored) = &stored {
                received.insert((chunk.tenant, stored.hash), chunk.payload);
                copies.push(ChunkKey {
                    tenant: chunk.tenant,
                    hash: stored.hash,
                    generation: chunk.generation,
                });
            }
            written
                .push(stored.map(|it| to_new_chunk(chunk.generation, it)).map_err(OpError::from));
        }
        if let Err(error) = Box::pin(self.losses().repair_from(received)).await {
            self.withdraw_copies(copies);
            let is_full = matches!(error, OpError::DrivesFull);
            let error = || match is_full {
                true => OpError::DrivesFull,
                false => OpError::Unstored(format!("cannot repair a stored copy: {error}").into()),
            };
            return written.iter().map(|_| Err(error())).collect();
        }
        written
    }

    /// Makes the contents of files durable together.
    pub(crate) async fn write_small_files(
        &self,
        tenant: TenantId,
        ticket: Ticket,
        files: Vec<Bytes>,
    ) -> Result<Vec<WrittenContent>, OpError> {
        self.state::<Meter>().count_upload(files.iter().map(Bytes::len).sum());
        let is_trivial = files.iter().all(|file| file.len() <= CDC_MIN);
        let split = move || ChunkedFile::split_all(&files);
        let files = if is_trivial { split() } else { self.world.blocking(split).await };
        let mut chunks = Vec::new();
        for plain in files.iter().flat_map(|file| &file.chunks) {
            let generation = ticket.next().ok_or(OpError::unavailable())?;
            let payload = plain.clone().into();
            chunks.push(chunkstore::NewChunk { tenant, generation, payload, expected: None });
        }
        let mut written = self.write_queued(chunks, None, ticket.user()).await.into_iter();
        let finish = |file: &ChunkedFile| {
            let chunks: Vec<_> = written.by_ref().take(file.chunks.len()).collect();
            let uncommitted =
                Arc::new(UncommittedChunks { ops: self.clone(), tenant, copies: Mutex::default() });
            chunks.iter().flatten().for_each(|chunk| uncommitted.add(chunk));
            let chunks = chunks.into_iter().collect::<Result<Vec<_>, _>>()?;
            let sha256 = file.sha256.unwrap_or_else(|| chunks[0].hash);
            let size = chunks.iter().map(|chunk| u64::from(chunk.size)).sum();
            Ok(WrittenContent { size, sha256, chunks, uncommitted, ticket: ticket.clone() })
        };
        // All are collected first, so that a failure deletes the chunks that were written.
        let results: Vec<Result<WrittenContent, OpError>> = files.iter().map(finish).collect();
        results.into_iter().collect()
    }

    /// Deletes the copies of the files that a command has refused, singly or together. `copies` has
    /// those of each file, and `is_refused` gets a file's position. Returns the refused positions.
    pub(crate) async fn drop_refused_files<T>(
        &self,
        tenant: TenantId,
        copies: Vec<Vec<(Sha256, Generation)>>,
        output: &Result<T, OpError>,
        is_refused: fn(&T, usize) -> bool,
    ) -> Vec<usize> {
        let mut refused: Vec<usize> = (0..copies.len()).collect();
        refused.retain(|position| match output {
            Ok(output) => is_refused(output, *position),
            Err(error) => matches!(error, OpError::Refused(_)),
        });
        let copies = refused.iter().flat_map(|position| &copies[*position]).copied().collect();
        self.drop_refused(tenant, copies).await;
        refused
    }

    /// Deletes the copies of a rejected commit, except those that a record references. None can
    /// gain a reference later, because a rejection cancels all earlier attempts.
    pub(crate) async fn drop_refused(&self, tenant: TenantId, copies: Vec<(Sha256, Generation)>) {
        if copies.is_empty() {
            return;
        }
        let uncommitted = move |tables: &dyn Reader| {
            let mut uncommitted = Vec::new();
            for (hash, generation) in copies {
                let state = query::chunk::state(tables, tenant, hash, generation)?;
                if state != ChunkState::Committed {
                    uncommitted.push((hash, generation));
                }
            }
            Ok(uncommitted)
        };
        match self.read_linearizable(uncommitted).await {
            Ok(uncommitted) => self.drop_redundant(tenant, &uncommitted),
            Err(error) => tracing::debug!(%error, "refused copies stay for the search for orphans"),
        }
    }

    /// Deletes unneeded copies in the background. After a failure, the orphan search finds them.
    pub(crate) fn drop_redundant(&self, tenant: TenantId, copies: &[(Sha256, Generation)]) {
        let key =
            |(hash, generation): &(_, _)| ChunkKey { tenant, hash: *hash, generation: *generation };
        self.withdraw_copies(copies.iter().map(key).collect());
    }

    fn withdraw_copies(&self, keys: Vec<ChunkKey>) {
        if keys.is_empty() {
            return;
        }
        let store = self.store.clone();
        drop(self.world.spawn(async move {
            // No record ever referenced them, so they skip the drive trash.
            if let Err(error) = store.withdraw(keys).await {
                tracing::debug!(%error, "redundant copies stay for the search for orphans");
            }
        }));
    }
}

fn to_new_chunk(generation: Generation, stored: StoredChunk) -> NewChunk {
    let stored_size = u32::try_from(stored.stored_size).unwrap_or(u32::MAX);
    let written = WrittenChunk { generation, stored_size, profile: stored.profile };
    NewChunk { hash: stored.hash, size: stored.size, written: Some(written) }
}

#[cfg(test)]
mod tests {
    use node_base::Duration;

    use super::{GROUP_AGE_MAX, is_group_due};

    /// Returns the MiB in each group of a file of 48 MiB, of which one arrives per `interval`.
    fn groups(interval: Duration) -> Vec<u32> {
        let (mut groups, mut open) = (Vec::new(), 0);
        for received in 1..=48_u64 {
            open += 1;
            if is_group_due((open as usize) << 20, received << 20, interval * open) {
                groups.push(std::mem::take(&mut open));
            }
        }
        groups
    }

    #[test]
    fn the_groups_of_a_fast_upload_grow_and_those_of_a_slow_one_stay_small() {
        assert_eq!(groups(Duration::ZERO), [1, 1, 2, 4, 8, 15, 15]);
        assert_eq!(groups(GROUP_AGE_MAX), [1; 48]);
    }
}
