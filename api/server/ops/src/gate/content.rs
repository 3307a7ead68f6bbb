//! Streams any byte range of a file version, reading a few chunks ahead.
//!
//! Each chunk is verified before any of its bytes are returned.

mod read_ahead;

use std::ops::{Deref, Range};

use bytes::Bytes;
use chunkstore::{ChunkKey, GetError, VerifiedChunk};
use futures_util::stream::{self, Stream, StreamExt, TryStreamExt};
use node_base::{ConflictId, FileId, Sha256, Sha256Hasher, TenantId};
use raft::Consistency;
use raft_meta::query::version::{self, ChunksPage, NumberedVersion};
use raft_meta::query::{self};
use raft_meta::table::item::{ChunkRef, Content, Version};
use raft_meta::{Reader, TableError};

use crate::audit::ReadKind;
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::limits::EgressCharge;
use crate::lost;
use crate::meter::Meter;
use read_ahead::ReadAhead;

pub use raft_meta::query::version::VersionSelector;

const HASH_BATCH_BYTES: usize = 4 << 20;
/// The chunks of a file up to this size are looked up when it is opened.
const LOCATED_BYTES_MAX: u64 = 1 << 20;

/// A file version that the caller is permitted to read, without access to its bytes.
pub struct FileVersion {
    ops: Ops,
    /// The same caller with stale reads, which suffice because a version is immutable.
    call: Call,
    pub file: FileId,
    pub numbered: NumberedVersion,
}

/// A file version whose content has passed the gate.
pub struct OpenContent {
    version: FileVersion,
    /// The conflict that holds the content, if it is not one of the file's versions.
    conflict: Option<ConflictId>,
    located: Option<LocatedChunks>,
}

/// All chunks of a small version. Finding them with the version saves its download a query.
pub(super) struct LocatedChunks {
    pieces: Vec<Piece>,
    /// [`Ops::auth_epoch`] before the query, which found the caller to be active.
    auth_epoch: u64,
}

impl LocatedChunks {
    /// Returns `None` for a large version, and where the walk of the manifest may report an error.
    pub(super) fn find(
        tables: &dyn Reader,
        tenant: TenantId,
        version: &Version,
        auth_epoch: u64,
    ) -> Result<Option<Self>, TableError> {
        let Content::Inline(chunks) = &version.content else { return Ok(None) };
        if version.size > LOCATED_BYTES_MAX || chunks.len() > 1 && lost::has_any(tables, tenant)? {
            return Ok(None);
        }
        let page = ChunksPage { offset: 0, chunks: chunks.clone(), next: None };
        let pieces = pieces(tables, tenant, &page, &(0..version.size))?;
        Ok(pieces.map(|pieces| Self { pieces, auth_epoch }))
    }
}

impl Deref for OpenContent {
    type Target = FileVersion;

    fn deref(&self) -> &FileVersion {
        &self.version
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Priority {
    /// A client is waiting.
    Foreground,
    /// Yields to uploads and downloads.
    Background,
}

#[derive(Debug, thiserror::Error)]
#[error("the content was removed while it was read")]
struct ContentRemoved;

impl FileVersion {
    pub(super) fn new(ops: &Ops, call: &Call, file: FileId, numbered: NumberedVersion) -> Self {
        let call = Call { consistency: Consistency::Stale, ..Call::new(call.actor.clone()) };
        Self { ops: ops.clone(), call, file, numbered }
    }

    pub fn size(&self) -> u64 {
        self.numbered.version.size
    }

    pub fn tenant(&self) -> TenantId {
        self.call.actor.tenant()
    }

    /// Returns whether a chunk of this version is recorded as lost, or `None` if none of the
    /// tenant's chunks is.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn is_lost(&self) -> Result<Option<bool>, OpError> {
        let (tenant, range) = (self.tenant(), 0..self.size());
        let content = self.numbered.version.content.clone();
        let read = move |tables: &dyn Reader| {
            if !lost::has_any(tables, tenant)? {
                return Ok(None);
            }
            lost::first_in_range(tables, tenant, &content, &range).map(|key| Some(key.is_some()))
        };
        self.ops.read_local(read).await
    }

    /// Returns the manifest page that starts at chunk `from`, or `None` past the end.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn chunks(&self, from: u64) -> Result<Option<ChunksPage>, OpError> {
        let content = self.numbered.version.content.clone();
        let read = self.ops.query(&self.call, move |tables, viewer| {
            Ok(version::chunks(tables, viewer.tenant(), &content, from)?)
        });
        read.await
    }
}

impl OpenContent {
    pub(super) fn new(version: FileVersion, conflict: Option<ConflictId>) -> Self {
        Self { version, conflict, located: None }
    }

    pub(super) fn with_chunks(self, located: Option<LocatedChunks>) -> Self {
        Self { located, ..self }
    }

    /// Streams `range`, which must lie within the size. If it exceeds an egress budget, the first
    /// item is that error. The audit log records a download.
    pub fn read(&self, range: Range<u64>) -> impl Stream<Item = Result<Bytes, OpError>> + use<> {
        self.read_as(range, ReadKind::Download)
    }

    /// Like [`Self::read`], and the audit log records a read of this kind.
    pub fn read_as(
        &self,
        range: Range<u64>,
        kind: ReadKind,
    ) -> impl Stream<Item = Result<Bytes, OpError>> + use<> {
        self.read_stored(range, kind).map_ok(|chunk| chunk.plain)
    }

    /// Like [`Self::read_as`]. Chunks that lie entirely in the range also have the compressed form
    /// in which they are stored. Budgets and metrics count uncompressed bytes.
    pub fn read_stored(
        &self,
        range: Range<u64>,
        kind: ReadKind,
    ) -> impl Stream<Item = Result<VerifiedChunk, OpError>> + use<> {
        let continues = kind == ReadKind::Preview && range.start > 0;
        let kind = if continues { ReadKind::PreviewContinued } else { kind };
        let transfer = self.ops.store.transfers().begin();
        let (file, conflict) = (self.file, self.conflict);
        let numbered = Box::new(self.numbered.clone());
        let (ops, call) = (self.ops.clone(), Box::new(self.call.clone()));
        let located = self.located.as_ref().filter(|_| range == (0..self.size()));
        let located = located.map(|located| (located.pieces.clone(), located.auth_epoch));
        let charged = Box::pin(async move {
            let length = range.end.saturating_sub(range.start);
            let mut egress = EgressCharge::new(ops.clone(), &call.actor, length).await?;
            ops.audit().wait_for_audit_backlog().await;
            ops.audit().record_content_read(
                &call.actor,
                (file, &numbered, conflict),
                kind,
                length < numbered.version.size,
            );
            let located = located.filter(|(_, auth_epoch)| *auth_epoch == ops.auth_epoch());
            let walk = ManifestWalk {
                ops: ops.clone(),
                reader: ReadFor::Caller(call),
                content: numbered.version.content,
                range,
                next: None,
                located: located.map(|(pieces, _)| pieces),
            };
            let bytes = walk.read(Priority::Foreground);
            Ok::<_, OpError>(bytes.inspect_ok(move |chunk| {
                // The transfer goes on until the stream is dropped.
                let _ = &transfer;
                ops.state::<Meter>().count_download(chunk.plain.len());
                egress.count_sent(chunk.plain.len());
            }))
        });
        stream::once(charged).try_flatten()
    }

    /// Records a preview that a client shows from its cache, starting at byte `start`.
    pub async fn record_cached_preview(&self, start: u64) {
        let kind = if start > 0 { ReadKind::PreviewContinued } else { ReadKind::Preview };
        self.ops.audit().wait_for_audit_backlog().await;
        let content = (self.file, &self.numbered, self.conflict);
        self.ops.audit().record_content_read(&self.call.actor, content, kind, false);
    }

    /// Charges `bytes` that were derived from this version as egress, and records a preview.
    ///
    /// # Errors
    /// If they exceed a budget.
    pub async fn count_rendition(&self, bytes: u64) -> Result<(), OpError> {
        self.count_rendition_if(bytes, std::future::ready(Ok(()))).await
    }

    /// The same for a page of a preview that is open already.
    ///
    /// # Errors
    /// If the bytes exceed a budget.
    pub async fn count_rendition_page(&self, bytes: u64) -> Result<(), OpError> {
        self.count_derived(bytes, ReadKind::PreviewContinued, std::future::ready(Ok(()))).await
    }

    /// Like [`Self::count_rendition`], unless `admit` fails. It runs only if the budgets suffice.
    pub(crate) async fn count_rendition_if(
        &self,
        bytes: u64,
        admit: impl Future<Output = Result<(), OpError>>,
    ) -> Result<(), OpError> {
        self.count_derived(bytes, ReadKind::Preview, admit).await
    }

    async fn count_derived(
        &self,
        bytes: u64,
        kind: ReadKind,
        admit: impl Future<Output = Result<(), OpError>>,
    ) -> Result<(), OpError> {
        let (actor, version) = (&self.call.actor, (self.file, &self.numbered, self.conflict));
        let mut egress = Box::pin(EgressCharge::new(self.ops.clone(), actor, bytes)).await?;
        admit.await?;
        self.ops.audit().wait_for_audit_backlog().await;
        self.ops.audit().record_content_read(actor, version, kind, false);
        egress.count_sent(usize::try_from(bytes).unwrap_or(usize::MAX));
        Ok(())
    }
}

#[derive(Debug, Clone)]
pub(super) enum ReadFor {
    /// The read fails once the caller is suspended or signed out.
    Caller(Box<Call>),
    /// The read does not depend on any account.
    Node(TenantId),
}

pub(super) fn read(
    ops: &Ops,
    reader: ReadFor,
    content: Content,
    range: Range<u64>,
    priority: Priority,
) -> impl Stream<Item = Result<VerifiedChunk, OpError>> + use<> {
    let ops = ops.clone();
    ManifestWalk { ops, reader, content, range, next: None, located: None }.read(priority)
}

type ReadPieces = Vec<Result<VerifiedChunk, OpError>>;

impl Ops {
    /// Reads chunks in the order given, also those that were replaced since they were looked up.
    pub(super) async fn get_chunks(
        &self,
        keys: Vec<ChunkKey>,
    ) -> Vec<Result<VerifiedChunk, GetError>> {
        let mut results = self.store.get_verified(keys.clone()).await;
        let mut failed = Vec::new();
        for (mut key, result) in keys.into_iter().zip(&mut results) {
            while result.as_ref().is_err_and(|error| !matches!(error, GetError::Key(_))) {
                match Box::pin(self.replacement(key)).await {
                    Ok(Some(newer)) => key = newer,
                    Ok(None) => break,
                    Err(_) => return results,
                }
                *result = Box::pin(self.store.get_verified(vec![key])).await.remove(0);
            }
            failed.extend(result.as_ref().is_err_and(GetError::is_lost).then_some(key));
        }
        if !failed.is_empty() {
            Box::pin(self.losses().report_failed_reads(failed)).await;
        }
        results
    }

    /// Returns the copy that has replaced this one. Encryption, and a node that is short of space,
    /// purge replaced shards without the usual day in the trash, so a slow reader can outlast them.
    pub(crate) async fn replacement(&self, key: ChunkKey) -> Result<Option<ChunkKey>, OpError> {
        let find = move |tables: &dyn Reader| query::chunk::present(tables, key.tenant, key.hash);
        let row = self.read_linearizable(find).await?;
        Ok(row.map(|row| ChunkKey { generation: row.generation, ..key }).filter(|now| *now != key))
    }

    async fn read_pieces(&self, pieces: Vec<Piece>) -> ReadPieces {
        let chunks = self.get_chunks(pieces.iter().map(|piece| piece.key).collect()).await;
        let each = pieces.iter().zip(chunks);
        each.map(|(piece, chunk)| Ok(piece.slice(chunk?))).collect()
    }

    /// Reads content back from the drives, and returns its SHA-256.
    ///
    /// # Errors
    /// If a chunk cannot be read.
    pub(crate) async fn hash_content(
        &self,
        tenant: TenantId,
        content: Content,
        size: u64,
        priority: Priority,
    ) -> Result<Sha256, OpError> {
        let mut bytes =
            std::pin::pin!(read(self, ReadFor::Node(tenant), content, 0..size, priority));
        let mut hasher = Sha256Hasher::new();
        let (mut gathered, mut gathered_bytes) = (Vec::new(), 0);
        loop {
            let piece = bytes.try_next().await?.map(|chunk| chunk.plain);
            let is_last = piece.is_none();
            gathered_bytes += piece.as_ref().map_or(0, Bytes::len);
            gathered.extend(piece);
            if is_last || gathered_bytes >= HASH_BATCH_BYTES {
                let pieces: Vec<Bytes> = std::mem::take(&mut gathered);
                gathered_bytes = 0;
                let hashing = self.world.blocking(move || {
                    pieces.iter().for_each(|piece| hasher.update(piece));
                    hasher
                });
                hasher = hashing.await;
            }
            if priority == Priority::Background {
                self.store.transfers().give_way(&self.world).await;
            }
            if is_last {
                return Ok(hasher.finish());
            }
        }
    }
}

/// A byte range within one chunk.
#[derive(Clone)]
struct Piece {
    key: ChunkKey,
    from: usize,
    to: usize,
}

impl Piece {
    fn slice(&self, chunk: VerifiedChunk) -> VerifiedChunk {
        if self.to - self.from == chunk.plain.len() {
            return chunk;
        }
        VerifiedChunk { plain: chunk.plain.slice(self.from..self.to), zstd: None, ..chunk }
    }
}

/// Maps a byte range to pieces of chunks, one manifest page at a time.
struct ManifestWalk {
    ops: Ops,
    reader: ReadFor,
    content: Content,
    /// What is still to be read.
    range: Range<u64>,
    /// The index of the next page's first chunk, once the first page is found.
    next: Option<u64>,
    /// The pieces of all of `range`, if they are known.
    located: Option<Vec<Piece>>,
}

impl ManifestWalk {
    fn read(self, priority: Priority) -> impl Stream<Item = Result<VerifiedChunk, OpError>> {
        let ops = self.ops.clone();
        let caller = match &self.reader {
            ReadFor::Caller(call) => Some((call.clone(), ops.auth_epoch())),
            ReadFor::Node(_) => None,
        };
        let pages = Box::pin(stream::try_unfold(self, Self::step).fuse());
        let read_ahead = ReadAhead::new(ops, caller, pages, priority);
        stream::try_unfold(read_ahead, ReadAhead::step).map_ok(stream::iter).try_flatten()
    }

    async fn step(mut self) -> Result<Option<(Vec<Piece>, Self)>, OpError> {
        if self.range.is_empty() {
            return Ok(None);
        }
        if let Some(pieces) = self.located.take() {
            self.range.start = self.range.end;
            return Ok(Some((pieces, self)));
        }
        let (content, range, next) = (self.content.clone(), self.range.clone(), self.next);
        let find = move |tables: &dyn Reader, tenant| {
            let page = match next {
                Some(next) => version::chunks(tables, tenant, &content, next)?,
                None => version::page_of_byte(tables, tenant, &content, range.start)?,
            };
            let Some(page) = page else { return Ok(None) };
            let pieces = pieces(tables, tenant, &page, &range)?;
            let lost_key = match next.is_none() && lost::has_any(tables, tenant)? {
                true => lost::first_in_range(tables, tenant, &content, &range)?,
                false => None,
            };
            Ok::<_, TableError>(pieces.map(|pieces| (pieces, page.next, lost_key)))
        };
        let found = match &self.reader {
            ReadFor::Caller(call) => {
                let read =
                    self.ops.query(call, move |tables, viewer| Ok(find(tables, viewer.tenant())?));
                read.await?
            }
            &ReadFor::Node(tenant) => {
                self.ops.read_local(move |tables| find(tables, tenant)).await?
            }
        };
        let removed = || OpError::Unreadable(Box::new(ContentRemoved));
        let (pieces, next, lost_key) = found.ok_or_else(removed)?;
        if let Some(key) = lost_key {
            // Only an error before the first byte reaches the client. The chunk is read because
            // its drive may be back.
            Box::pin(self.ops.get_chunks(vec![key])).await.remove(0)?;
        }
        let given: u64 = pieces.iter().map(|piece| (piece.to - piece.from) as u64).sum();
        self.range.start += given;
        if next.is_none() && !self.range.is_empty() {
            return Err(removed());
        }
        self.next = next;
        Ok(Some((pieces, self)))
    }
}

/// Returns the pieces of a page that lie in `range`, or `None` if a chunk has been deleted.
fn pieces(
    tables: &dyn Reader,
    tenant: TenantId,
    page: &ChunksPage,
    range: &Range<u64>,
) -> Result<Option<Vec<Piece>>, TableError> {
    let mut pieces = Vec::new();
    let mut end = page.offset;
    for ChunkRef { hash, size } in &page.chunks {
        let start = end;
        end += u64::from(*size);
        let (from, to) = (range.start.max(start), range.end.min(end));
        if from >= to {
            continue;
        }
        let Some(row) = query::chunk::present(tables, tenant, *hash)? else { return Ok(None) };
        let key = ChunkKey { tenant, hash: *hash, generation: row.generation };
        pieces.push(Piece { key, from: (from - start) as usize, to: (to - start) as usize });
    }
    Ok(Some(pieces))
}
