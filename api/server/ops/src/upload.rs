//! Receives the chunks of an upload session.
//!
//! A chunk that the tenant already has is only verified, and the session references the existing
//! copy once that [is readable](crate::lost::reuse). A new chunk is made durable before it is
//! committed, so the metadata never references bytes that a power failure could lose.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use chunkstore::{HashQueue, HashSlot, Payload, Transfer};
use futures_util::future::join;
use node_base::{Generation, Sha256, ShareId, TenantId, UploadId, UserId, limits};
use node_world::{Task, World};
use raft::Consistency;
use raft_meta::access::Viewer;
use raft_meta::command::output::{CommitOutput, RedundantCopies};
use raft_meta::command::{self, ComputedChecksum, NewChunk, ReceivedChunk};
use raft_meta::outcome::{Expired, Invalid, ResourceKind};
use raft_meta::query::{self, Denied};
use raft_meta::table::attribute::AttributePatch;
use raft_meta::table::item::{Content, ManifestPages};
use raft_meta::table::upload::{Chunking, UploadState};
use raft_meta::{Reader, Refusal, table};

use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::gate::Priority;
use crate::lease::Ticket;
use crate::lost::reuse::{ReceivedContent, refuse_lost};
use crate::meter::Meter;

/// A batch waits while this many bytes are being written.
const IN_FLIGHT_MAX: usize = 16 << 20;
/// A batch starts a write once it has gathered this many bytes.
const GROUP_BYTES: usize = 4 << 20;

/// Up to this size, a file's checksum is verified before its upload completes.
const READ_BACK_MAX: u64 = 64 << 20;

/// The queues in which the concurrent requests of each session are hashed together.
#[derive(Default)]
struct SessionQueues(Mutex<BTreeMap<(UserId, UploadId), HashQueue>>);

impl SessionQueues {
    fn get(&self, user: UserId, upload: UploadId) -> HashQueue {
        let mut queues = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        queues.retain(|_, queue| queue.is_in_use());
        queues.entry((user, upload)).or_default().clone()
    }
}

/// A chunk that a session has accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredIndex {
    pub index: u64,
    pub hash: Sha256,
    pub size: u32,
    /// Whether it was deduplicated, if the caller may know that.
    pub known: bool,
}

struct IncomingChunk {
    index: u64,
    bytes: Payload,
    /// The hash that the client claims.
    declared: Option<Sha256>,
}

struct DurableChunk {
    chunk: NewChunk,
    known: bool,
}

/// The result for one chunk of a batch.
#[derive(Debug)]
pub struct BatchedChunk {
    pub index: u64,
    pub outcome: ChunkOutcome,
}

#[derive(Debug)]
pub enum ChunkOutcome {
    Stored,
    Known,
    Rejected(Refusal),
}

/// What a session expects at one index.
#[derive(Debug, Clone, Copy)]
struct ExpectedChunk {
    /// The session's write id. `None` with encryption, which writes under leases only.
    writer: Option<u64>,
    share: ShareId,
    hash: Option<Sha256>,
    size: u32,
}

impl ExpectedChunk {
    /// Checks the size and the declared hash. Returns the hash that the bytes must have, if known.
    fn check(
        &self,
        index: u64,
        len: usize,
        declared: Option<Sha256>,
    ) -> Result<Option<Sha256>, Refusal> {
        if len as u64 != u64::from(self.size) {
            let rule = format!("chunk {index} must have {} bytes, but has {len}", self.size);
            return Err(Refusal::invalid("size", Invalid::Rule(rule)));
        }
        match (self.hash, declared) {
            (Some(hash), Some(declared)) if hash != declared => Err(Refusal::ChecksumMismatch),
            (hash, declared) => Ok(hash.or(declared)),
        }
    }

    /// Assigns a new generation, which identifies this copy. A resent chunk may be encoded
    /// differently, so its shards must not mix with those of an earlier attempt.
    ///
    /// A session's generations are random and can repeat. A client chooses the bytes of a zstd
    /// frame, so that is written under the node's lease, whose generations are counted.
    fn new_chunk(
        &self,
        world: &World,
        ticket: &Ticket,
        tenant: TenantId,
        payload: Payload,
        expected: Option<Sha256>,
    ) -> Result<chunkstore::NewChunk, OpError> {
        let generation = match self.writer.filter(|_| !payload.is_compressed()) {
            None => ticket.next(),
            Some(writer) => Generation::new(writer, world.random() as u64 % Generation::PER_WRITER),
        };
        let generation = generation.ok_or(OpError::unavailable())?;
        Ok(chunkstore::NewChunk { tenant, generation, payload, expected })
    }
}

#[derive(Debug, Clone, Copy)]
struct ChunkLookup {
    expected: ExpectedChunk,
    /// The tenant has an intact copy.
    present: bool,
    /// The caller may learn that it exists.
    known: bool,
}

fn expected(
    tables: &dyn Reader,
    viewer: &Viewer,
    upload: UploadId,
    index: u64,
) -> Result<ExpectedChunk, Denied> {
    let tenant = viewer.tenant();
    let not_found = Refusal::NotFound(ResourceKind::Upload);
    let row = query::upload::own(tables, viewer, upload)?.ok_or(not_found)?;
    if row.state != UploadState::Open {
        return Err(Refusal::Expired(Expired::Upload).into());
    }
    let out_of_range = |chunks: u64| {
        let max = chunks.saturating_sub(1);
        Refusal::invalid("index", Invalid::OutOfRange { min: 0, max })
    };
    let writer = query::keys::encryption(tables)?.is_none().then_some(row.writer);
    match row.chunking {
        Chunking::Fixed(chunk_size) => {
            let chunk = u64::from(chunk_size);
            let start = index.checked_mul(chunk).filter(|start| *start < row.size);
            let start = start.ok_or_else(|| out_of_range(row.size.div_ceil(chunk)))?;
            let size = u32::try_from(chunk.min(row.size - start)).unwrap_or(chunk_size);
            Ok(ExpectedChunk { writer, share: row.share, hash: None, size })
        }
        Chunking::Content => {
            let page_len = limits::MANIFEST_PAGE as u64;
            let page = u32::try_from(index / page_len).map_err(|_| out_of_range(row.chunks))?;
            let page = table::get::<ManifestPages>(tables, &(tenant, upload, page))?;
            let slot = (index % page_len) as usize;
            let chunk = page.and_then(|page| page.chunks.get(slot).copied().flatten());
            let chunk = chunk.ok_or_else(|| out_of_range(row.chunks))?;
            let (hash, size) = (Some(chunk.hash), chunk.size);
            Ok(ExpectedChunk { writer, share: row.share, hash, size })
        }
    }
}

impl Ops {
    /// Stores one chunk of a session. `declared` is the hash that the client claims.
    ///
    /// # Errors
    /// If the chunk is rejected or cannot be stored.
    pub(crate) async fn put_chunk(
        &self,
        call: &Call,
        upload: UploadId,
        index: u64,
        bytes: Bytes,
        declared: Option<Sha256>,
    ) -> Result<StoredIndex, OpError> {
        let (bytes, ticket) = (Payload::from(bytes), self.lease.ticket());
        let incoming = IncomingChunk { index, bytes: bytes.clone(), declared };
        let slot = self.state::<SessionQueues>().get(call.user(), upload).reserve();
        let durable = self.store_chunks(call, upload, &ticket, vec![incoming], slot).await?.pop();
        let DurableChunk { chunk, known } = durable.unwrap_or(Err(OpError::Unknown))?;
        let bytes = BTreeMap::from([(chunk.hash, bytes)]);
        self.receive(call, upload, &ticket, vec![ReceivedChunk { index, chunk }], &bytes).await?;
        Ok(StoredIndex { index, hash: chunk.hash, size: chunk.size, known })
    }

    pub(crate) fn chunk_batch(&self, call: &Call, upload: UploadId) -> ChunkBatch {
        let queue = self.state::<SessionQueues>().get(call.user(), upload);
        ChunkBatch {
            ops: self.clone(),
            call: call.clone(),
            upload,
            ticket: self.lease.ticket(),
            slot: Some(queue.reserve()),
            queue,
            gathered: Vec::new(),
            gathered_bytes: 0,
            in_flight: Vec::new(),
            in_flight_bytes: 0,
            results: Vec::new(),
            _transfer: self.store.transfers().begin(),
        }
    }

    /// Commits a session's chunks as a file. `declared` is the file's SHA-256, if the client sends
    /// it only now.
    ///
    /// # Errors
    /// If the command is rejected or cannot be committed.
    pub(crate) async fn complete_upload(
        &self,
        call: &Call,
        upload: UploadId,
        declared: Option<Sha256>,
        patch: AttributePatch,
    ) -> Result<CommitOutput, OpError> {
        patch.check()?;
        let computed = self.hash_session(call, upload).await?;
        self.propose_completion(call, upload, computed, declared, patch).await
    }

    /// Completes a session.
    pub(crate) async fn propose_completion(
        &self,
        call: &Call,
        upload: UploadId,
        computed: Option<ComputedChecksum>,
        declared: Option<Sha256>,
        patch: AttributePatch,
    ) -> Result<CommitOutput, OpError> {
        if patch.is_empty() {
            return self
                .propose(call, command::upload::Complete { upload, computed, declared })
                .await;
        }
        let command = command::attribute::Complete { upload, computed, declared, patch };
        Box::pin(self.propose_attributes(call, command)).await
    }

    /// Reads back a complete session and hashes it. Returns `None` for a single chunk, whose hash
    /// is known, and for a large file, which is hashed in the background. Refuses a session with
    /// lost chunks, which the client can still send.
    async fn hash_session(
        &self,
        call: &Call,
        id: UploadId,
    ) -> Result<Option<ComputedChecksum>, OpError> {
        let owner = (call.tenant(), call.user());
        let status = self.query(call, move |tables, viewer| {
            let status = query::upload::status(tables, viewer.now(), owner, id, 0, 1)?;
            let Some(status) = status.filter(is_full) else { return Ok(None) };
            Ok(Some((status, refuse_lost(tables, owner.0, id)?)))
        });
        let status = match status.await {
            Ok(Some((status, None))) => status,
            Ok(Some((_, Some(refusal)))) => return Err(refusal.into()),
            // The command will be rejected with the exact reason.
            Ok(None) | Err(OpError::Refused(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let upload = status.upload;
        if status.chunks <= 1 || upload.size > READ_BACK_MAX {
            return Ok(None);
        }
        match self
            .hash_content(call.tenant(), Content::Paged(id), upload.size, Priority::Foreground)
            .await
        {
            Ok(sha256) => Ok(Some(ComputedChecksum { sha256, replaced: upload.replaced })),
            // Another request may have completed the session, or the failure may be temporary.
            Err(error) => {
                Box::pin(self.losses().check_session(call.tenant(), id)).await?;
                tracing::debug!(%error, "an upload is not read back; its checksum stays pending");
                Ok(None)
            }
        }
    }

    /// Validates chunks and writes those that are new. Returns the results in the same order.
    async fn store_chunks(
        &self,
        call: &Call,
        upload: UploadId,
        ticket: &Ticket,
        chunks: Vec<IncomingChunk>,
        slot: HashSlot,
    ) -> Result<Vec<Result<DurableChunk, OpError>>, OpError> {
        self.state::<Meter>()
            .count_upload(chunks.iter().map(|chunk| chunk.bytes.plain_len()).sum());
        let requested = chunks.iter().map(|chunk| (chunk.index, chunk.declared)).collect();
        let lookup = self.look_up_chunks(call, upload, requested).await?;
        let mut durable: BTreeMap<usize, Result<DurableChunk, OpError>> = BTreeMap::new();
        let (mut existing, mut new, mut new_known) = (Vec::new(), Vec::new(), Vec::new());
        for (at, (IncomingChunk { index, bytes, declared }, lookup)) in
            chunks.into_iter().zip(lookup).enumerate()
        {
            let checked = lookup.and_then(|lookup| {
                Ok((lookup, lookup.expected.check(index, bytes.plain_len(), declared)?))
            });
            match checked {
                Ok((ChunkLookup { present: true, known, .. }, Some(hash))) => {
                    existing.push((at, known, bytes, hash));
                }
                Ok((ChunkLookup { expected, known, .. }, hash)) => {
                    new.push(expected.new_chunk(
                        &self.world,
                        ticket,
                        call.tenant(),
                        bytes,
                        hash,
                    )?);
                    new_known.push((at, known));
                }
                Err(refusal) => {
                    durable.insert(at, Err(refusal.into()));
                }
            }
        }
        let verify = Box::pin(self.verify(call.tenant(), existing, slot.clone()));
        let write = Box::pin(self.write_queued(new, Some(slot), Some(call.user())));
        let (verified, written) = join(verify, write).await;
        durable.extend(verified?);
        durable.extend(new_known.into_iter().zip(written).map(|((at, known), written)| {
            (at, written.map(|chunk| DurableChunk { chunk, known }))
        }));
        self.state::<Meter>()
            .count_deduplicated(durable.values().flatten().filter(|new| new.known).count());
        Ok(durable.into_values().collect())
    }

    /// Tries the local replica first. A rejection is checked again with the call's consistency,
    /// because the replica may lag behind the session.
    async fn look_up_chunks(
        &self,
        call: &Call,
        upload: UploadId,
        indexes: Vec<(u64, Option<Sha256>)>,
    ) -> Result<Vec<Result<ChunkLookup, Refusal>>, OpError> {
        let read = move |tables: &dyn Reader, viewer: &Viewer| {
            let (each, mut cache) = (indexes.iter(), None);
            let each =
                each.map(|requested| look_up_chunk(tables, viewer, upload, *requested, &mut cache));
            let results = each.map(|lookup| match lookup {
                Ok(lookup) => Ok(Ok(lookup)),
                Err(Denied::Refused(refusal)) => Ok(Err(refusal)),
                Err(other) => Err(other),
            });
            results.collect::<Result<Vec<_>, Denied>>()
        };
        let local = Call { consistency: Consistency::Stale, ..call.clone() };
        match self.query(&local, read.clone()).await {
            Ok(lookup) if lookup.iter().all(Result::is_ok) => Ok(lookup),
            Ok(_) | Err(OpError::Refused(_)) => self.query(call, read).await,
            Err(error) => Err(error),
        }
    }

    /// Hashes deduplicated chunks too: a client must prove that it has the bytes. Those then
    /// repair an unreadable stored copy.
    async fn verify(
        &self,
        tenant: TenantId,
        chunks: Vec<(usize, bool, Payload, Sha256)>,
        slot: HashSlot,
    ) -> Result<Vec<(usize, Result<DurableChunk, OpError>)>, OpError> {
        let payloads = chunks.iter().map(|(_, _, bytes, _)| bytes.clone()).collect();
        let hashes = slot.hash(&self.world, payloads).await;
        let mut received = ReceivedContent::new();
        let each = chunks.into_iter().zip(hashes).map(|((at, known, bytes, hash), actual)| {
            let chunk = NewChunk { hash, size: bytes.plain_len() as u32, written: None };
            match actual {
                Ok(actual) if actual == hash => {
                    received.insert((tenant, hash), bytes);
                    (at, Ok(DurableChunk { chunk, known }))
                }
                Ok(_) => (at, Err(Refusal::ChecksumMismatch.into())),
                Err(error) => (at, Err(error.into())),
            }
        });
        let verified = each.collect();
        Box::pin(self.losses().repair_from(received)).await?;
        Ok(verified)
    }

    /// Commits chunks to the session. If a deduplicated chunk has been garbage collected since the
    /// lookup, writes it from `bytes` and retries.
    async fn receive(
        &self,
        call: &Call,
        upload: UploadId,
        ticket: &Ticket,
        mut chunks: Vec<ReceivedChunk>,
        bytes: &BTreeMap<Sha256, Payload>,
    ) -> Result<(), OpError> {
        let call = Call { idempotency_key: None, if_revision: None, ..call.clone() };
        loop {
            let command = command::upload::Receive { upload, chunks: chunks.clone() };
            let gone = match self.propose(&call, command).await {
                Ok(RedundantCopies(redundant)) => {
                    self.drop_redundant(call.tenant(), &redundant);
                    return Ok(());
                }
                Err(OpError::Refused(Refusal::ChunksGone { hashes })) => hashes,
                Err(error) => return Err(error),
            };
            let tenant = call.tenant();
            for hash in BTreeSet::from_iter(gone) {
                let chunk = bytes.get(&hash).cloned().ok_or(OpError::Unknown)?;
                let index = chunks.iter().find(|c| c.chunk.hash == hash).map_or(0, |c| c.index);
                let expected = self
                    .query(&call, move |tables, viewer| expected(tables, viewer, upload, index))
                    .await?;
                let new = expected.new_chunk(&self.world, ticket, tenant, chunk, Some(hash))?;
                let written = self.write_chunks(vec![new]).await.pop();
                let written = written.unwrap_or(Err(OpError::Unknown))?;
                for received in chunks.iter_mut().filter(|c| c.chunk.hash == hash) {
                    received.chunk = written;
                }
            }
        }
    }
}

/// Whether a session only waits to be completed.
fn is_full(status: &query::upload::Status) -> bool {
    status.upload.state == UploadState::Open
        && status.missing.is_empty()
        && status.upload.bytes == status.upload.size
}

/// `cache` holds whether the caller may learn which chunks the share has.
fn look_up_chunk(
    tables: &dyn Reader,
    viewer: &Viewer,
    upload: UploadId,
    (index, declared): (u64, Option<Sha256>),
    cache: &mut Option<bool>,
) -> Result<ChunkLookup, Denied> {
    let tenant = viewer.tenant();
    let expected = expected(tables, viewer, upload, index)?;
    let Some(hash) = expected.hash.or(declared) else {
        return Ok(ChunkLookup { expected, present: false, known: false });
    };
    let may_reveal = match *cache {
        Some(cached) => cached,
        None => *cache.insert(query::chunk::may_probe(tables, viewer, expected.share)?),
    };
    let present = query::chunk::intact(tables, tenant, hash)?.is_some();
    let visible = query::chunk::visible(tables, tenant, expected.share, hash)?.is_some();
    Ok(ChunkLookup { expected, present, known: may_reveal && visible })
}

struct GroupWrite {
    chunks: Vec<(u64, Payload)>,
    durable: Task<Result<Vec<Result<DurableChunk, OpError>>, OpError>>,
}

/// The chunks of one request, which are written in groups and committed together.
pub struct ChunkBatch {
    ops: Ops,
    call: Call,
    upload: UploadId,
    /// Keeps the lease open until the chunks are committed.
    ticket: Ticket,
    queue: HashQueue,
    /// Announces the chunks that are being gathered.
    slot: Option<HashSlot>,
    gathered: Vec<(u64, Payload)>,
    gathered_bytes: usize,
    in_flight: Vec<GroupWrite>,
    in_flight_bytes: usize,
    results: Vec<(u64, Payload, Result<DurableChunk, Refusal>)>,
    _transfer: Transfer,
}

impl ChunkBatch {
    /// Adds a chunk, and waits if too many bytes are in flight.
    ///
    /// # Errors
    /// If the entire batch fails. An invalid chunk gets its own outcome instead.
    pub async fn push(&mut self, index: u64, bytes: impl Into<Payload>) -> Result<(), OpError> {
        let bytes = bytes.into();
        self.slot.get_or_insert_with(|| self.queue.reserve());
        self.gathered_bytes += bytes.weight();
        self.gathered.push((index, bytes));
        if self.gathered_bytes >= GROUP_BYTES { self.start_write().await } else { Ok(()) }
    }

    /// Commits the accepted chunks, and returns an outcome for each chunk.
    ///
    /// # Errors
    /// If the batch cannot be written or committed.
    pub async fn finish(mut self) -> Result<Vec<BatchedChunk>, OpError> {
        self.start_write().await?;
        self.await_writes().await?;
        if self.results.is_empty() {
            // The session is otherwise checked together with its chunks.
            self.ops.session_status(&self.call, self.upload, 0).await?;
        }
        let mut received = Vec::new();
        let mut bytes = BTreeMap::new();
        let mut outcomes = Vec::new();
        for (index, body, chunk) in self.results {
            outcomes.push(match chunk {
                Ok(DurableChunk { chunk, known }) => {
                    received.push(ReceivedChunk { index, chunk });
                    if chunk.written.is_none() {
                        bytes.insert(chunk.hash, body);
                    }
                    let outcome = if known { ChunkOutcome::Known } else { ChunkOutcome::Stored };
                    BatchedChunk { index, outcome }
                }
                Err(refusal) => BatchedChunk { index, outcome: ChunkOutcome::Rejected(refusal) },
            });
        }
        if !received.is_empty() {
            self.ops.receive(&self.call, self.upload, &self.ticket, received, &bytes).await?;
        }
        Ok(outcomes)
    }

    async fn start_write(&mut self) -> Result<(), OpError> {
        let Some(slot) = self.slot.take().filter(|_| !self.gathered.is_empty()) else {
            return Ok(());
        };
        self.in_flight_bytes += std::mem::take(&mut self.gathered_bytes);
        let chunks = std::mem::take(&mut self.gathered);
        let incoming = |(index, bytes): &(u64, Payload)| IncomingChunk {
            index: *index,
            bytes: bytes.clone(),
            declared: None,
        };
        let incoming: Vec<IncomingChunk> = chunks.iter().map(incoming).collect();
        let (ops, call, upload) = (self.ops.clone(), self.call.clone(), self.upload);
        let ticket = self.ticket.clone();
        let task = async move { ops.store_chunks(&call, upload, &ticket, incoming, slot).await };
        self.in_flight.push(GroupWrite { chunks, durable: self.ops.world.spawn(task) });
        if self.in_flight_bytes >= IN_FLIGHT_MAX { self.await_writes().await } else { Ok(()) }
    }

    async fn await_writes(&mut self) -> Result<(), OpError> {
        for GroupWrite { chunks, durable } in std::mem::take(&mut self.in_flight) {
            let durable = durable.await.map_err(|_| OpError::unavailable())??;
            for ((index, bytes), chunk) in chunks.into_iter().zip(durable) {
                let chunk = match chunk {
                    Ok(chunk) => Ok(chunk),
                    // These concern the session, so they fail the entire request.
                    Err(OpError::Refused(
                        refusal @ (Refusal::NotFound(_) | Refusal::Expired(_) | Refusal::Suspended),
                    )) => return Err(refusal.into()),
                    Err(OpError::Refused(refusal)) => Err(refusal),
                    Err(error) => return Err(error),
                };
                // Only a deduplicated chunk may still have to be written: see `receive`.
                let keep = matches!(&chunk, Ok(durable) if durable.chunk.written.is_none());
                let bytes = if keep { bytes } else { Bytes::new().into() };
                self.results.push((index, bytes, chunk));
            }
        }
        self.in_flight_bytes = 0;
        Ok(())
    }
}
