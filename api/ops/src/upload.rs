//! Chunks that arrive for an upload session.
//!
//! A chunk is looked up before it is written: what the tenant holds already is only hashed, and the
//! session gets its reference. What is new is made durable first and reported second, so that the
//! agreement never names bytes that a power cut could take.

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
use raft_meta::command::{self, Computed, NewChunk, Received};
use raft_meta::outcome::{Expired, Invalid, Noun};
use raft_meta::query::{self, Denied};
use raft_meta::table::attribute::AttributePatch;
use raft_meta::table::item::{Content, ManifestPages};
use raft_meta::table::upload::{Cutting, UploadState};
use raft_meta::{Reader, Refusal, table};

use crate::call::{Call, Ops};
use crate::content::Pace;
use crate::error::OpError;
use crate::lease::Ticket;
use crate::meter::Meter;

/// Chunks of one batch that are on their way to the drives; more wait.
const IN_FLIGHT_MAX: usize = 16 << 20;
/// Chunks of a batch go on their way together once there are so many bytes of them.
const GROUP_BYTES: usize = 4 << 20;

/// A file up to this size is read back at its completion.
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

/// A chunk that a session has now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredIndex {
    pub index: u64,
    pub hash: Sha256,
    pub size: u32,
    /// It was there already, as far as the caller may know.
    pub known: bool,
}

/// A chunk that came.
struct Arrived {
    index: u64,
    bytes: Payload,
    /// What the caller says its hash is.
    declared: Option<Sha256>,
}

/// A chunk that is durable.
struct Taken {
    chunk: NewChunk,
    known: bool,
}

/// What became of one chunk of a batch.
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

/// What a session says of one index before its bytes are looked at.
#[derive(Debug, Clone, Copy)]
struct Expected {
    /// The session's write id. `None` with encryption, which writes under leases only.
    writer: Option<u64>,
    share: ShareId,
    hash: Option<Sha256>,
    size: u32,
}

impl Expected {
    /// Whether a chunk of `len` bytes may be what is expected; what its hash must be, if that is
    /// known.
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

    /// The chunk as it is to be written, with a generation that no other copy has: what is sent
    /// again may be coded in another way, and parts of an earlier copy may still lie somewhere.
    ///
    /// A session's generations are random and can repeat. A client chooses the bytes of a frame, so
    /// that is written under the node's lease, whose generations are counted.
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

/// What was found out about a chunk before its bytes are looked at.
#[derive(Debug, Clone, Copy)]
struct Looked {
    expected: Expected,
    /// The tenant has it.
    present: bool,
    /// The caller may know that.
    known: bool,
}

/// What a session expects at an index.
fn expected(
    tables: &dyn Reader,
    viewer: &Viewer,
    upload: UploadId,
    index: u64,
) -> Result<Expected, Denied> {
    let tenant = viewer.tenant();
    let not_found = Refusal::NotFound(Noun::Upload);
    let row = query::upload::own(tables, viewer, upload)?.ok_or(not_found)?;
    if row.state != UploadState::Open {
        return Err(Refusal::Expired(Expired::Upload).into());
    }
    let out_of_range = |chunks: u64| {
        let max = chunks.saturating_sub(1);
        Refusal::invalid("index", Invalid::OutOfRange { min: 0, max })
    };
    let writer = query::keys::encryption(tables)?.is_none().then_some(row.writer);
    match row.cutting {
        Cutting::Fixed(chunk_size) => {
            let chunk = u64::from(chunk_size);
            let start = index.checked_mul(chunk).filter(|start| *start < row.size);
            let start = start.ok_or_else(|| out_of_range(row.size.div_ceil(chunk)))?;
            let size = u32::try_from(chunk.min(row.size - start)).unwrap_or(chunk_size);
            Ok(Expected { writer, share: row.share, hash: None, size })
        }
        Cutting::Content => {
            let page_len = limits::MANIFEST_PAGE as u64;
            let page = u32::try_from(index / page_len).map_err(|_| out_of_range(row.chunks))?;
            let page = table::get::<ManifestPages>(tables, &(tenant, upload, page))?;
            let slot = (index % page_len) as usize;
            let chunk = page.and_then(|page| page.chunks.get(slot).copied().flatten());
            let chunk = chunk.ok_or_else(|| out_of_range(row.chunks))?;
            let (hash, size) = (Some(chunk.hash), chunk.size);
            Ok(Expected { writer, share: row.share, hash, size })
        }
    }
}

impl Ops {
    /// Takes one chunk of a session. `declared` is what the caller says its hash is.
    ///
    /// # Errors
    /// The refusal, or why it could not be stored.
    pub(crate) async fn put_chunk(
        &self,
        call: &Call,
        upload: UploadId,
        index: u64,
        bytes: Bytes,
        declared: Option<Sha256>,
    ) -> Result<StoredIndex, OpError> {
        let (bytes, ticket) = (Payload::from(bytes), self.lease.ticket());
        let arrived = Arrived { index, bytes: bytes.clone(), declared };
        let slot = self.state::<SessionQueues>().get(call.user(), upload).reserve();
        let taken = self.take_chunks(call, upload, &ticket, vec![arrived], slot).await?.pop();
        let Taken { chunk, known } = taken.unwrap_or(Err(OpError::Unknown))?;
        let bytes = BTreeMap::from([(chunk.hash, bytes)]);
        self.receive(call, upload, &ticket, vec![Received { index, chunk }], &bytes).await?;
        Ok(StoredIndex { index, hash: chunk.hash, size: chunk.size, known })
    }

    /// Starts taking a batch of chunks of a session.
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
            settled: Vec::new(),
            _transfer: self.store.transfers().begin(),
        }
    }

    /// Makes the file of a session's chunks. `declared` is the whole file's SHA-256, where the
    /// caller gives it only now.
    ///
    /// # Errors
    /// The refusal, or why nothing could be agreed.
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

    /// Completes a session. Without attributes, this works at every feature level.
    pub(crate) async fn propose_completion(
        &self,
        call: &Call,
        upload: UploadId,
        computed: Option<Computed>,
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

    /// The hash of a full session's bytes, where it is cheap to read them back. Of one chunk it is
    /// known already, and of many it is computed in the background.
    async fn hash_session(&self, call: &Call, id: UploadId) -> Result<Option<Computed>, OpError> {
        let who = (call.tenant(), call.user());
        let status = self.query(call, move |tables, viewer| {
            Ok(query::upload::status(tables, viewer.now(), who, id, 0, 1)?)
        });
        let status = match status.await {
            Ok(Some(status)) => status,
            // What the command is refused for, apply says.
            Ok(None) | Err(OpError::Refused(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let upload = status.upload;
        let is_full = upload.state == UploadState::Open
            && status.missing.is_empty()
            && upload.bytes == upload.size;
        if !is_full || status.chunks <= 1 || upload.size > READ_BACK_MAX {
            return Ok(None);
        }
        match self.hash_content(call.tenant(), Content::Paged(id), upload.size, Pace::AtOnce).await
        {
            Ok(sha256) => Ok(Some(Computed { sha256, replaced: upload.replaced })),
            // Somebody else may complete it meanwhile; and what is unreadable now may not be soon.
            Err(error) => {
                tracing::debug!(%error, "an upload is not read back; its checksum stays pending");
                Ok(None)
            }
        }
    }

    /// Checks chunks against their session and makes durable what is not here already; answers for
    /// each in the order given.
    async fn take_chunks(
        &self,
        call: &Call,
        upload: UploadId,
        ticket: &Ticket,
        chunks: Vec<Arrived>,
        slot: HashSlot,
    ) -> Result<Vec<Result<Taken, OpError>>, OpError> {
        self.state::<Meter>()
            .count_upload(chunks.iter().map(|chunk| chunk.bytes.plain_len()).sum());
        let asked = chunks.iter().map(|chunk| (chunk.index, chunk.declared)).collect();
        let looked = self.look_at(call, upload, asked).await?;
        let mut taken: BTreeMap<usize, Result<Taken, OpError>> = BTreeMap::new();
        let (mut here, mut new, mut new_known) = (Vec::new(), Vec::new(), Vec::new());
        for (at, (Arrived { index, bytes, declared }, looked)) in
            chunks.into_iter().zip(looked).enumerate()
        {
            let checked = looked.and_then(|looked| {
                Ok((looked, looked.expected.check(index, bytes.plain_len(), declared)?))
            });
            match checked {
                Ok((Looked { present: true, known, .. }, Some(hash))) => {
                    here.push((at, known, bytes, hash));
                }
                Ok((Looked { expected, known, .. }, hash)) => {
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
                    taken.insert(at, Err(refusal.into()));
                }
            }
        }
        let verify = Box::pin(self.verify(here, slot.clone()));
        let write = Box::pin(self.write_queued(new, Some(slot), Some(call.user())));
        let (verified, written) = join(verify, write).await;
        taken.extend(verified);
        taken.extend(
            new_known
                .into_iter()
                .zip(written)
                .map(|((at, known), written)| (at, written.map(|chunk| Taken { chunk, known }))),
        );
        self.state::<Meter>()
            .count_deduplicated(taken.values().flatten().filter(|new| new.known).count());
        Ok(taken.into_values().collect())
    }

    /// What a session expects at indexes, and whether the chunks are here. What this node knows
    /// mostly is enough; what it refuses is asked again of the whole cluster, where the session may
    /// be newer.
    async fn look_at(
        &self,
        call: &Call,
        upload: UploadId,
        indexes: Vec<(u64, Option<Sha256>)>,
    ) -> Result<Vec<Result<Looked, Refusal>>, OpError> {
        let question = move |tables: &dyn Reader, viewer: &Viewer| {
            let (each, mut told) = (indexes.iter(), None);
            let each = each.map(|asked| look(tables, viewer, upload, *asked, &mut told));
            let settled = each.map(|looked| match looked {
                Ok(looked) => Ok(Ok(looked)),
                Err(Denied::Refused(refusal)) => Ok(Err(refusal)),
                Err(other) => Err(other),
            });
            settled.collect::<Result<Vec<_>, Denied>>()
        };
        let here = Call { consistency: Consistency::Stale, ..call.clone() };
        match self.query(&here, question.clone()).await {
            Ok(looked) if looked.iter().all(Result::is_ok) => Ok(looked),
            Ok(_) | Err(OpError::Refused(_)) => self.query(call, question).await,
            Err(error) => Err(error),
        }
    }

    /// Chunks that are here already: their bytes must be what they are said to be all the same.
    async fn verify(
        &self,
        chunks: Vec<(usize, bool, Payload, Sha256)>,
        slot: HashSlot,
    ) -> Vec<(usize, Result<Taken, OpError>)> {
        let payloads = chunks.iter().map(|(_, _, bytes, _)| bytes.clone()).collect();
        let hashes = slot.hash(&self.world, payloads).await;
        let each = chunks.into_iter().zip(hashes).map(|((at, known, bytes, hash), actual)| {
            let chunk = NewChunk { hash, size: bytes.plain_len() as u32, written: None };
            match actual {
                Ok(actual) if actual == hash => (at, Ok(Taken { chunk, known })),
                Ok(_) => (at, Err(Refusal::ChecksumMismatch.into())),
                Err(error) => (at, Err(error.into())),
            }
        });
        each.collect()
    }

    /// Has chunks agreed on as received. Those that were here a moment ago and are gone now are
    /// written from `bytes` and reported again.
    async fn receive(
        &self,
        call: &Call,
        upload: UploadId,
        ticket: &Ticket,
        mut chunks: Vec<Received>,
        bytes: &BTreeMap<Sha256, Payload>,
    ) -> Result<(), OpError> {
        let call = Call { remember: None, if_revision: None, ..call.clone() };
        loop {
            let command = command::upload::Receive { upload, chunks: chunks.clone() };
            let gone = match self.propose(&call, command).await {
                Ok(RedundantCopies(superfluous)) => {
                    self.drop_superfluous(call.tenant(), &superfluous);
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

/// Looks an index of a session up. `told` keeps whether the caller may be told of the share's
/// chunks.
fn look(
    tables: &dyn Reader,
    viewer: &Viewer,
    upload: UploadId,
    (index, declared): (u64, Option<Sha256>),
    told: &mut Option<bool>,
) -> Result<Looked, Denied> {
    let tenant = viewer.tenant();
    let expected = expected(tables, viewer, upload, index)?;
    let Some(hash) = expected.hash.or(declared) else {
        return Ok(Looked { expected, present: false, known: false });
    };
    let may_be_told = match *told {
        Some(told) => told,
        None => *told.insert(query::chunk::may_be_told(tables, viewer, expected.share)?),
    };
    let present = query::chunk::sound(tables, tenant, hash)?.is_some();
    let visible = query::chunk::visible(tables, tenant, expected.share, hash)?.is_some();
    Ok(Looked { expected, present, known: may_be_told && visible })
}

/// Chunks of a batch on their way to the drives.
struct InFlight {
    chunks: Vec<(u64, Payload)>,
    taken: Task<Result<Vec<Result<Taken, OpError>>, OpError>>,
}

/// Chunks of one request, taken one after the other and reported together.
pub struct ChunkBatch {
    ops: Ops,
    call: Call,
    upload: UploadId,
    /// Keeps the lease open until the chunks are reported.
    ticket: Ticket,
    queue: HashQueue,
    /// Announces the chunks that are being gathered.
    slot: Option<HashSlot>,
    gathered: Vec<(u64, Payload)>,
    gathered_bytes: usize,
    in_flight: Vec<InFlight>,
    in_flight_bytes: usize,
    settled: Vec<(u64, Payload, Result<Taken, Refusal>)>,
    _transfer: Transfer,
}

impl ChunkBatch {
    /// Takes the next chunk; waits while too many are on their way to the drives.
    ///
    /// # Errors
    /// Why chunks cannot be stored at all just now; what is wrong with one is its own outcome.
    pub async fn push(&mut self, index: u64, bytes: impl Into<Payload>) -> Result<(), OpError> {
        let bytes = bytes.into();
        self.slot.get_or_insert_with(|| self.queue.reserve());
        self.gathered_bytes += bytes.weight();
        self.gathered.push((index, bytes));
        if self.gathered_bytes >= GROUP_BYTES { self.send().await } else { Ok(()) }
    }

    /// Reports all that was taken, and says what became of each.
    ///
    /// # Errors
    /// Why nothing could be reported.
    pub async fn finish(mut self) -> Result<Vec<BatchedChunk>, OpError> {
        self.send().await?;
        self.settle().await?;
        if self.settled.is_empty() {
            // The session is otherwise checked together with its chunks.
            self.ops.session_status(&self.call, self.upload, 0).await?;
        }
        let mut received = Vec::new();
        let mut bytes = BTreeMap::new();
        let mut outcomes = Vec::new();
        for (index, body, chunk) in self.settled {
            outcomes.push(match chunk {
                Ok(Taken { chunk, known }) => {
                    received.push(Received { index, chunk });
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

    /// Sends what was gathered on its way.
    async fn send(&mut self) -> Result<(), OpError> {
        let Some(slot) = self.slot.take().filter(|_| !self.gathered.is_empty()) else {
            return Ok(());
        };
        self.in_flight_bytes += std::mem::take(&mut self.gathered_bytes);
        let chunks = std::mem::take(&mut self.gathered);
        let arrived = |(index, bytes): &(u64, Payload)| Arrived {
            index: *index,
            bytes: bytes.clone(),
            declared: None,
        };
        let arrived: Vec<Arrived> = chunks.iter().map(arrived).collect();
        let (ops, call, upload) = (self.ops.clone(), self.call.clone(), self.upload);
        let ticket = self.ticket.clone();
        let task = async move { ops.take_chunks(&call, upload, &ticket, arrived, slot).await };
        self.in_flight.push(InFlight { chunks, taken: self.ops.world.spawn(task) });
        if self.in_flight_bytes >= IN_FLIGHT_MAX { self.settle().await } else { Ok(()) }
    }

    async fn settle(&mut self) -> Result<(), OpError> {
        for InFlight { chunks, taken } in std::mem::take(&mut self.in_flight) {
            let taken = taken.await.map_err(|_| OpError::unavailable())??;
            for ((index, bytes), chunk) in chunks.into_iter().zip(taken) {
                let chunk = match chunk {
                    Ok(chunk) => Ok(chunk),
                    // A session that is not there refuses the request, not each of its chunks.
                    Err(OpError::Refused(
                        refusal @ (Refusal::NotFound(_) | Refusal::Expired(_) | Refusal::Suspended),
                    )) => return Err(refusal.into()),
                    Err(OpError::Refused(refusal)) => Err(refusal),
                    Err(error) => return Err(error),
                };
                // Bytes of what was written need not be kept: only what is only known may be gone.
                let keep = matches!(&chunk, Ok(taken) if taken.chunk.written.is_none());
                let bytes = if keep { bytes } else { Bytes::new().into() };
                self.settled.push((index, bytes, chunk));
            }
        }
        self.in_flight_bytes = 0;
        Ok(())
    }
}
