//! Uploads a file in a session: declares its chunk hashes, and sends the chunks the server lacks.
//!
//! The file is read once, a few groups of chunks ahead of the requests, so memory use is bounded.
//! The session keeps the received chunks, so an interrupted upload can resume.

mod batch;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, OnceLock, PoisonError};

use api_client::{CallError, ChunkFrame};
use api_sync_core::{RemoteFile, Stamp};
use api_types::v1::delta::DeclareDelta;
use api_types::v1::error::ErrorCode;
use api_types::v1::files::File;
use api_types::v1::uploads::{
    ChunkStatus, CompleteUpload, CreateUpload, DeclareChunks, DeclaredChunk, MinimalFile,
    UploadStatus,
};
use api_types::{Hash, Time};
use bytes::Bytes;
use futures_util::stream::{self, Stream, StreamExt};
use node_base::Timestamp;
use tokio::sync::mpsc;

pub use self::batch::{Small, send_small};
use crate::failure::{Exit, item_status};
use crate::host::Host;
use crate::local::disk::{self, Reader};
use crate::remote::feed::remote_file;
use crate::state::{Chunk, Resume};
use crate::transfer::chunking::{Group, Hashes};
use crate::transfer::delta::{self, BaseVersion, Hint, Search};
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::intent;
use crate::transfer::pipeline::Reservation;

/// A file from this size on has several requests in flight, and is resumed after a crash.
pub const LARGE_MIN: u64 = 4 << 20;
/// A request ends with the chunk that takes it to this size, so a group needs four, not five.
const BATCH_BYTES: usize = 4 << 20;
/// Attempts to complete a session whose chunks the server reports missing.
const COMPLETIONS_MAX: u32 = 3;
/// Concurrent requests per file.
const IN_FLIGHT: usize = 8;
/// Requests that wait while the next chunks are declared: one group's worth.
const DECLARED_AHEAD: usize = 4;
/// Chunks that are read again from the file together.
const REREAD_CHUNKS_MAX: usize = 16;
/// A new file up to this size travels in a batch. A session could skip chunks that the server has,
/// but it takes three round trips and three commits.
const NEW_IN_BATCH_MAX: u64 = 256 << 10;
/// The same for a changed file, of which a session would send only the differences. At 10 Mbit/s,
/// this many bytes take less time than the four further round trips of a session at 30 ms.
const CHANGED_IN_BATCH_MAX: u64 = 128 << 10;

/// Whether a file is sent in a batch with others, instead of in a session of its own.
pub fn fits_batch(size: u64, is_new: bool) -> bool {
    size <= if is_new { NEW_IN_BATCH_MAX } else { CHANGED_IN_BATCH_MAX }
}

/// A local file as it was scanned.
#[derive(Debug, Clone)]
pub struct Source {
    /// The path shown in messages.
    pub path: String,
    pub disk: PathBuf,
    pub stamp: Stamp,
    pub executable: bool,
    /// The modification time to send, if it is not that of the file on the disk.
    pub modified: Option<Timestamp>,
}

impl Source {
    fn modified_at(&self) -> Timestamp {
        self.modified.unwrap_or_else(|| disk::modified_at(&self.stamp))
    }
}

#[derive(Debug, Clone)]
pub struct Destination {
    pub share_id: String,
    /// `None` for the share's root.
    pub folder_id: Option<String>,
    pub name: String,
    /// The ids of the file and the version to replace.
    pub replaces: Option<(String, String)>,
}

/// A completed upload.
#[derive(Debug, Clone)]
pub struct Sent {
    pub file: RemoteFile,
    /// The file's folder and name on the server.
    pub folder_id: Option<String>,
    pub name: String,
    pub chunks: Vec<Chunk>,
}

impl Sent {
    pub fn new(file: File, chunks: Vec<Chunk>) -> Self {
        Self { file: remote_file(&file), folder_id: file.folder_id, name: file.name, chunks }
    }

    /// Completes a batch's result with what the client sent.
    fn in_batch(file: MinimalFile, source: &Source, hashes: Hashes) -> Self {
        let MinimalFile { id, folder_id, name, version_id } = file;
        let file = RemoteFile {
            id,
            version_id,
            size: source.stamp.size,
            checksum: Some(hashes.file),
            modified: Some(source.modified_at()),
            executable: Some(source.executable),
        };
        Self { file, folder_id, name, chunks: hashes.chunks }
    }
}

struct Session {
    id: String,
    /// The number of chunks declared so far.
    declared: usize,
    /// In a resumed session, the declared chunks that the server still lacks.
    missing: BTreeSet<u64>,
}

/// Stores a session before its first chunk is sent. `None` removes it.
pub type Keep<'a> = &'a (dyn Fn(Option<Resume>) -> Result<(), TransferError> + Sync);

/// Sends a file of any size. The session of a short file is passed to `keep` only if it fails:
/// resuming is not worth two synced writes for each, but an open session counts against the quota.
pub async fn send(
    engine: &Engine,
    source: &Source,
    destination: &Destination,
    resume: Option<Resume>,
    keep: Keep<'_>,
) -> Result<Sent, TransferError> {
    let is_kept = source.stamp.size >= LARGE_MIN || resume.is_some();
    let begun = Mutex::new(None);
    let hold = |resume| {
        *begun.lock().unwrap_or_else(PoisonError::into_inner) = resume;
        Ok(())
    };
    let sent =
        resume_or_send(engine, source, destination, resume, if is_kept { keep } else { &hold })
            .await;
    if let Some(left) = begun.into_inner().unwrap_or_else(PoisonError::into_inner) {
        keep(Some(left))?;
    }
    sent
}

async fn resume_or_send(
    engine: &Engine,
    source: &Source,
    destination: &Destination,
    resume: Option<Resume>,
    keep: Keep<'_>,
) -> Result<Sent, TransferError> {
    let base = destination.replaces.as_ref().map(|(_, version_id)| version_id.clone());
    // Taken before the first read, so that any later edit invalidates the session.
    let stamp = engine.host.ctime_stamp(&source.disk, source.stamp);
    let is_current = |resume: &&Resume| resume.stamp == stamp && resume.base_version_id == base;
    let session = match resume.as_ref().filter(is_current) {
        Some(resume) => resume_session(engine, resume).await?,
        None => None,
    };
    let is_resumed = session.is_some();
    let mut sent = send_and_complete(engine, source, stamp, destination, session, keep).await;
    let is_outdated = match &sent {
        Err(error) if error.ends_the_run() => false,
        // The content differs from what the old session declared, despite an equal stamp.
        Err(TransferError::Call(error)) if is_resumed => is_stale(error),
        _ => !is_resumed,
    };
    if let Some(old) = resume.filter(|_| is_outdated) {
        if is_resumed {
            sent = send_and_complete(engine, source, stamp, destination, None, keep).await;
        }
        // Aborting only now lets the new session reuse the old one's chunks.
        abandon(engine, &old.session_id).await;
        if matches!(&sent, Err(error) if error.is_quota()) {
            sent = send_and_complete(engine, source, stamp, destination, None, keep).await;
        }
    }
    if sent.is_ok() {
        keep(None)?;
    }
    let sent = sent?;
    engine.count_file(source.stamp.size);
    Ok(sent)
}

/// Aborts a session, which would otherwise reserve quota for a day.
pub async fn abandon(engine: &Engine, session: &str) {
    if let Err(error) = engine.client.abort_upload(session).await {
        tracing::debug!(%error, session, "the upload session stays until it expires");
    }
}

fn is_stale(error: &CallError) -> bool {
    use ErrorCode::{ChecksumMismatch, Expired, NotFound, Validation};
    matches!(error.code(), Some(ChecksumMismatch | Expired | NotFound | Validation))
}

/// Returns an earlier run's session, if it is still open.
async fn resume_session(
    engine: &Engine,
    resume: &Resume,
) -> Result<Option<Session>, TransferError> {
    match engine.client.upload_state(&resume.session_id).await {
        Ok(state) if state.status == UploadStatus::Open => Ok(Some(Session {
            id: resume.session_id.clone(),
            declared: usize::try_from(state.total_chunks).unwrap_or(usize::MAX),
            missing: state.missing.into_iter().collect(),
        })),
        Ok(_) => Ok(None),
        Err(error) if matches!(error.status(), Some(404 | 410)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

async fn send_and_complete(
    engine: &Engine,
    source: &Source,
    stamp: Stamp,
    destination: &Destination,
    session: Option<Session>,
    keep: Keep<'_>,
) -> Result<Sent, TransferError> {
    send_chunks(engine, source, stamp, destination, session, keep).await?.complete().await
}

/// Sends a file's chunks to a new session and leaves it open, for a sync change to take. Returns
/// the session's id and the chunks.
pub async fn stage(
    engine: &Engine,
    source: &Source,
    destination: &Destination,
) -> Result<(String, Vec<Chunk>), TransferError> {
    let opened = OnceLock::new();
    let keep = |resume: Option<Resume>| {
        opened.get_or_init(|| resume.map(|resume| resume.session_id));
        Ok(())
    };
    let filled = send_chunks(engine, source, source.stamp, destination, None, &keep).await;
    let chunks = filled.map(|sender| sender.chunks);
    let session = opened.into_inner().flatten().unwrap_or_default();
    if chunks.is_err() && !session.is_empty() {
        abandon(engine, &session).await;
    }
    Ok((session, chunks?))
}

/// Chunks the file and sends it concurrently.
async fn send_chunks<'a>(
    engine: &'a Engine,
    source: &'a Source,
    stamp: Stamp,
    destination: &'a Destination,
    session: Option<Session>,
    keep: Keep<'_>,
) -> Result<Sender<'a>, TransferError> {
    let replaces = destination.replaces.as_ref();
    let (groups, taken) = mpsc::channel(1);
    let (host, path) = (engine.host.clone(), source.disk.clone());
    let chunking = Box::pin(engine.pipeline.run(&engine.world, host, path, stamp.size, groups));
    let chunks = Vec::new();
    let mut sender = Sender { engine, source, stamp, destination, session, chunks, base: None };
    let sending = async {
        sender.base = BaseVersion::fetch(engine, replaces, source.stamp.size).await?;
        sender.send_groups(taken, keep).await
    };
    let (chunked, sent) = tokio::join!(chunking, Box::pin(sending));
    let total = chunked.map_err(|error| read_error(source, error))?;
    // Checked first, because a file that has grown also makes the server reject a request.
    if current_stamp(&engine.host, source)? != Some(source.stamp)
        || (sent.is_ok() && total != source.stamp.size)
    {
        return Err(TransferError::ChangedLocally(source.path.clone()));
    }
    sent?;
    if sender.session.is_none() {
        // An empty file has no group that would have opened it.
        sender.declare(0, keep).await?;
    }
    Ok(sender)
}

fn read_error(source: &Source, error: std::io::Error) -> TransferError {
    if error.kind() == std::io::ErrorKind::NotFound {
        return TransferError::ChangedLocally(source.path.clone());
    }
    TransferError::File { doing: "reading", path: source.path.clone(), source: error }
}

fn current_stamp(host: &Host, source: &Source) -> Result<Option<Stamp>, TransferError> {
    match host.lookup(&source.disk).map_err(|error| read_error(source, error))? {
        Some(disk::Kind::File { seen, .. }) => Ok(Some(seen.stamp)),
        Some(_) | None => Ok(None),
    }
}

struct Sender<'a> {
    engine: &'a Engine,
    source: &'a Source,
    /// Has the change time in place of the modification time.
    stamp: Stamp,
    destination: &'a Destination,
    session: Option<Session>,
    /// The chunks read so far.
    chunks: Vec<Chunk>,
    /// The version that it replaces, if a delta against that is possible.
    base: Option<BaseVersion>,
}

/// The chunks of one request.
struct Batch {
    session: String,
    frames: Vec<ChunkFrame>,
    search: Option<Search>,
    reservation: Reservation,
}

impl Sender<'_> {
    /// Declares a group while earlier ones are sent, so that their Raft commits overlap.
    async fn send_groups(
        &mut self,
        mut groups: mpsc::Receiver<(Group, Reservation)>,
        keep: Keep<'_>,
    ) -> Result<(), TransferError> {
        let (declared, mut wanted) = mpsc::channel(DECLARED_AHEAD);
        let wanted = stream::poll_fn(move |context| wanted.poll_recv(context));
        let sending = send_batches(self.engine, self.source, wanted);
        let declaring = async move {
            while let Some((group, reservation)) = groups.recv().await {
                for mut batch in self.declare_group(group, keep).await? {
                    batch.reservation.clone_from(&reservation);
                    // The channel closes only if `sending` has failed, which reports the error.
                    if declared.send(batch).await.is_err() {
                        return Ok(());
                    }
                }
            }
            Ok(())
        };
        tokio::try_join!(declaring, sending)?;
        Ok(())
    }

    /// Declares a group, and returns the requests for the chunks that the server lacks.
    async fn declare_group(
        &mut self,
        group: Group,
        keep: Keep<'_>,
    ) -> Result<Vec<Batch>, TransferError> {
        let first = self.chunks.len();
        self.chunks.extend(group.iter().map(|(chunk, _)| *chunk));
        let missing = self.declare(first, keep).await?;
        let frame = |&index: &u64| {
            let bytes = group[index as usize - first].1.clone();
            ChunkFrame { index: index as u32, bytes }
        };
        let frames: Vec<ChunkFrame> = missing.iter().map(frame).collect();
        let all: usize = group.iter().map(|(_, bytes)| bytes.len()).sum();
        let sent: usize = frames.iter().map(|frame| frame.bytes.len()).sum();
        self.engine.count_known((group.len() - missing.len()) as u64);
        self.engine.progress.inc((all - sent) as u64);
        let mut batches = self.batches(frames);
        if let Some(base) = &mut self.base {
            let hints = base.align(&self.chunks[first..]);
            for batch in &mut batches {
                let indexes = batch.frames.iter().map(|frame| frame.index as usize - first);
                let hints: Vec<&Hint> = indexes.map(|at| &hints[at]).collect();
                batch.search = base.search(&hints);
            }
        }
        Ok(batches)
    }

    /// Declares the chunks from `first` on, and returns the indexes that the server lacks.
    async fn declare(&mut self, first: usize, keep: Keep<'_>) -> Result<Vec<u64>, TransferError> {
        let end = self.chunks.len();
        let Some(session) = &mut self.session else { return self.open(keep).await };
        let undeclared = session.declared.clamp(first, end);
        let missing = session.missing.range(first as u64..end as u64);
        let mut missing: Vec<u64> = missing.copied().collect();
        if undeclared < end {
            let (base, chunks) = (self.base.as_ref(), &self.chunks[undeclared..]);
            missing.extend(declare_more(self.engine, &session.id, base, chunks).await?);
            session.declared = end;
        }
        self.checked(missing, first)
    }

    /// Rejects indexes from the server that are outside the declared range.
    fn checked(&self, missing: Vec<u64>, first: usize) -> Result<Vec<u64>, TransferError> {
        let within = |index: &u64| (first as u64..self.chunks.len() as u64).contains(index);
        if missing.iter().all(within) {
            let unique: BTreeSet<u64> = missing.into_iter().collect();
            Ok(unique.into_iter().collect())
        } else {
            Err(TransferError::Mismatch(self.source.path.clone()))
        }
    }

    async fn open(&mut self, keep: Keep<'_>) -> Result<Vec<u64>, TransferError> {
        let replaces = self.destination.replaces.clone();
        let stamp = self.source.stamp;
        let upload = CreateUpload {
            share_id: self.destination.share_id.clone(),
            file_name: self.destination.name.clone(),
            file_size: stamp.size,
            folder_id: self.destination.folder_id.clone(),
            chunk_size: None,
            chunks: Some(declared(&self.chunks)),
            mime_type: None,
            checksum_sha256: None,
            replace_file_id: replaces.as_ref().map(|(id, _)| id.clone()),
            base_version_id: replaces.as_ref().map(|(_, version_id)| version_id.clone()),
            client_modified_at: Some(Time(self.source.modified_at())),
            executable: Some(self.source.executable),
        };
        let response = self.engine.client.create_upload(&upload).await?;
        keep(Some(Resume {
            session_id: response.session_id.clone(),
            stamp: self.stamp,
            base_version_id: upload.base_version_id,
        }))?;
        if stamp.size >= LARGE_MIN {
            self.engine.flush_state().await?;
        }
        let (id, declared) = (response.session_id, self.chunks.len());
        self.session = Some(Session { id, declared, missing: BTreeSet::new() });
        self.checked(response.missing, 0)
    }

    async fn complete(self) -> Result<Sent, TransferError> {
        let mut sender = self;
        let id = sender.session.as_ref().map(|session| session.id.clone()).unwrap_or_default();
        let target = intent::target(&sender.destination.folder_id, &sender.destination.replaces);
        sender
            .engine
            .store_intents(vec![intent::upload(sender.source, target, &sender.chunks, None)])
            .await?;
        for _ in 0..COMPLETIONS_MAX {
            let complete = CompleteUpload::default();
            match sender.engine.client.complete_upload(&id, &complete).await {
                Ok(Some(done)) => return Ok(Sent::new(done.file, sender.chunks)),
                Ok(None) => {
                    sender.engine.count_file(sender.source.stamp.size);
                    return Err(TransferError::Unreadable(sender.source.path.clone()));
                }
                Err(error) => {
                    let missing = missing_chunks(&error).ok_or(error)?;
                    sender.send_again(&missing).await?;
                }
            }
        }
        Err(TransferError::Ended(sender.source.path.clone()))
    }

    /// Sends chunks that the server had and has lost since.
    async fn send_again(&mut self, missing: &[u64]) -> Result<(), TransferError> {
        let missing: BTreeSet<u64> = missing.iter().copied().collect();
        let mut offset = 0;
        let mut places = Vec::new();
        for (index, chunk) in self.chunks.iter().enumerate() {
            if missing.contains(&(index as u64)) {
                places.push(ChunkPosition { index: index as u32, offset, chunk: *chunk });
            }
            offset += u64::from(chunk.size);
        }
        for some in places.chunks(REREAD_CHUNKS_MAX) {
            let host = self.engine.host.clone();
            let (disk, some) = (self.source.disk.clone(), some.to_vec());
            let read = self.engine.world.blocking(move || read_frames(&host, &disk, &some)).await;
            let frames = read
                .map_err(|error| read_error(self.source, error))?
                .ok_or_else(|| TransferError::ChangedLocally(self.source.path.clone()))?;
            let batches = stream::iter(self.batches(frames));
            send_batches(self.engine, self.source, batches).await?;
        }
        Ok(())
    }

    /// Splits chunks into requests of about [`BATCH_BYTES`].
    fn batches(&self, frames: Vec<ChunkFrame>) -> Vec<Batch> {
        let Some(Session { id, .. }) = &self.session else { return Vec::new() };
        let batch =
            |frames| Batch { session: id.clone(), frames, search: None, reservation: Vec::new() };
        split_requests(frames, self.engine.client.upload_request_max())
            .into_iter()
            .map(batch)
            .collect()
    }
}

/// Distributes chunks over requests. Only a single chunk may exceed `request_max` bytes.
fn split_requests(frames: Vec<ChunkFrame>, request_max: u64) -> Vec<Vec<ChunkFrame>> {
    let (mut requests, mut filled): (Vec<Vec<ChunkFrame>>, usize) = (Vec::new(), 0);
    for frame in frames {
        let size = frame.bytes.len();
        match requests.last_mut() {
            Some(request) if filled < BATCH_BYTES && (filled + size) as u64 <= request_max => {
                filled += size;
                request.push(frame);
            }
            _ => {
                filled = size;
                requests.push(vec![frame]);
            }
        }
    }
    requests
}

/// Appends chunks to a session, by reference to the base version where it has them. Returns the
/// indexes that the server wants.
async fn declare_more(
    engine: &Engine,
    session: &str,
    base: Option<&BaseVersion>,
    chunks: &[Chunk],
) -> Result<Vec<u64>, CallError> {
    let segments = base.map(|base| base.segments(chunks)).unwrap_or_default();
    if segments.iter().any(|segment| segment.base_count > 0) {
        match engine.client.declare_delta(session, &DeclareDelta { segments }).await {
            // The node is older, or the base version is no longer readable.
            Err(error) if matches!(item_status(&error), Some(403 | 404 | 405 | 410)) => {}
            result => return result.map(|session| session.missing),
        }
    }
    let chunks = DeclareChunks { chunks: declared(chunks) };
    Ok(engine.client.declare_chunks(session, &chunks).await?.missing)
}

fn missing_chunks(error: &CallError) -> Option<Vec<u64>> {
    let CallError::Refused(refusal) = error else { return None };
    let missing = refusal.body.as_ref()?.error.missing.clone()?;
    (!missing.is_empty()).then_some(missing)
}

fn declared(chunks: &[Chunk]) -> Vec<DeclaredChunk> {
    chunks
        .iter()
        .map(|chunk| DeclaredChunk { sha256: Hash(chunk.hash), size: chunk.size })
        .collect()
}

#[derive(Debug, Clone, Copy)]
struct ChunkPosition {
    index: u32,
    offset: u64,
    chunk: Chunk,
}

async fn send_batches(
    engine: &Engine,
    source: &Source,
    batches: impl Stream<Item = Batch>,
) -> Result<(), TransferError> {
    let send = |batch| engine.world.spawn(send_batch(engine.clone(), source.path.clone(), batch));
    let mut in_flight = std::pin::pin!(batches.map(send).buffer_unordered(IN_FLIGHT));
    while let Some(ended) = in_flight.next().await {
        ended.map_err(|_| TransferError::Ended(source.path.clone()))??;
    }
    Ok(())
}

async fn send_batch(engine: Engine, path: String, batch: Batch) -> Result<(), TransferError> {
    let Batch { session, frames, search, reservation } = batch;
    let chunks = frames.len() as u64;
    let bytes = frames.iter().map(|frame| frame.bytes.len() as u64).sum();
    let is_sent = match search {
        Some(search) => Box::pin(delta::send(&engine, &session, frames.clone(), search)).await?,
        None => false,
    };
    let results = match is_sent {
        true => Vec::new(),
        false => engine.client.put_chunks(&session, frames).await?.results,
    };
    drop(reservation);
    for result in &results {
        if result.status == ChunkStatus::Rejected {
            let error = result.error.as_ref();
            if error.is_some_and(|error| error.code == ErrorCode::ChecksumMismatch) {
                return Err(TransferError::ChangedLocally(path));
            }
            let detail = error.map(|error| error.detail.clone()).unwrap_or_default();
            return Err(TransferError::rejected(path, detail, Exit::Failed));
        }
    }
    engine.count_sent(chunks);
    engine.progress.inc(bytes);
    Ok(())
}

fn read_frames(
    host: &Host,
    disk: &std::path::Path,
    places: &[ChunkPosition],
) -> std::io::Result<Option<Vec<ChunkFrame>>> {
    let reader = Reader::open(host, disk)?;
    let mut frames = Vec::with_capacity(places.len());
    for place in places {
        let Some(bytes) = reader.part(place.offset, place.chunk.size as usize)? else {
            return Ok(None);
        };
        frames.push(ChunkFrame { index: place.index, bytes: Bytes::from(bytes) });
    }
    Ok(Some(frames))
}

#[cfg(test)]
mod tests {
    use super::{Bytes, ChunkFrame, split_requests};

    #[test]
    fn a_group_takes_four_requests_unless_the_bandwidth_is_limited() {
        let bytes = Bytes::from(vec![0; 300 << 10]);
        let counts = |request_max| {
            let frames = (0..54).map(|index| ChunkFrame { index, bytes: bytes.clone() });
            Vec::from_iter(split_requests(frames.collect(), request_max).iter().map(Vec::len))
        };
        assert_eq!(counts(u64::MAX), [14, 14, 14, 12]);
        assert_eq!(counts(1 << 20), [3; 18]);
        assert_eq!(counts(1), [1; 54]);
    }
}
