//! Downloads a file, fetching only the chunks that no local file has.
//!
//! Content goes to a part file beside the target, which is renamed once it is complete and durable.
//! Every chunk is verified before it is written. An earlier run's part is hashed again, so resuming
//! needs no stored state.

pub(super) mod finish;
mod room;
mod writer;

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use api_client::CallError;
use api_sync_core::Stamp;
use api_types::v1::files::Manifest;
use node_base::hash::LANES_MAX;
use node_base::{Sha256, Timestamp, limits, sha256, sha256_each};
use node_os::uncached::AlignedBuffer;

use crate::failure::{Exit, SkipCause, call_message};
use crate::host::Host;
use crate::local::disk::{FileStat, Part, Reader};
use crate::state::Chunk;
use crate::transfer::chunking::SMALL_MAX;
use crate::transfer::engine::{Engine, TransferError};
use finish::finish_part;
pub use room::fetch;
use writer::RangeWriter;

/// Adjacent chunks are requested together, up to this many bytes.
const RANGE_MAX: u64 = 4 << 20;
/// Bytes that are hashed together where possible: enough chunks to keep every lane busy.
const HASHED_AT_ONCE: u64 = 2 * LANES_MAX as u64 * limits::CDC_AVG as u64;
/// From this many missing bytes, ranges are as long as [`HASHED_AT_ONCE`].
const LONG_DOWNLOAD_MIN: u64 = 128 << 20;
/// From this many missing bytes, faster writes repay the time that it takes to get huge pages.
const HUGE_PAGES_MIN: u64 = 512 << 20;
/// Concurrent requests per file.
const IN_FLIGHT: usize = 6;
/// Attempts at a range whose connection breaks before a new chunk arrives.
const BREAKS_MAX: u32 = 5;

#[derive(Debug, Clone)]
pub struct DownloadSpec {
    /// The path shown in messages.
    pub path: String,
    pub id: String,
    /// `None` for the current version.
    pub version: Option<u32>,
    /// The download fails if the server sends another version.
    pub version_id: Option<String>,
    pub size: u64,
    pub checksum: Option<Sha256>,
    pub modified: Option<Timestamp>,
    pub executable: bool,
    pub target: PathBuf,
    /// The file whose permissions it gets: `target`, or the conflict copy that was there.
    pub like: PathBuf,
    pub part: PathBuf,
    /// The local file to replace.
    pub over: Option<FileStat>,
    /// Local files that may have some of the chunks.
    pub sources: Vec<ChunkSource>,
}

/// A local file and its last known chunks.
#[derive(Debug, Clone)]
pub struct ChunkSource {
    pub disk: PathBuf,
    pub chunks: Vec<Chunk>,
}

/// Looks up the file and offset at which each chunk may exist locally.
pub type Finder = Arc<dyn Fn(&[Sha256]) -> Vec<Option<(PathBuf, u64)>> + Send + Sync>;

/// A completed download.
#[derive(Debug, Clone)]
pub struct Fetched {
    pub stamp: Stamp,
    /// The file's change time after the rename, in milliseconds.
    pub ctime_ms: i64,
    pub chunks: Vec<Chunk>,
}

async fn attempt(
    engine: &Engine,
    wanted: Arc<DownloadSpec>,
    finder: Option<Finder>,
) -> Result<Fetched, TransferError> {
    let first = Arc::clone(&wanted);
    let claim = move |host: &Host| {
        host.check_no_alias(&first.target, &first.path)?;
        if first.over.is_some() {
            host.check_no_known_writer(&first.target)?;
        }
        Part::claim(host, &first.part, first.over.is_some() || first.like != first.target)
    };
    // One descriptor does all I/O: on some network drives, a lock blocks every other one.
    let part = Arc::new(blocking(engine, &wanted, "writing", claim).await?);
    let chunks = match content(engine, &wanted, &part, finder.clone()).await {
        Err(TransferError::Call(error)) if error.is_transient() && error.status() != Some(429) => {
            // If the metadata is available, only this content is unreadable, and the run goes on.
            engine.client.file(&wanted.id).await?;
            content(engine, &wanted, &part, finder)
                .await
                .map_err(|error| as_file_error(&wanted, error))?
        }
        Err(error) if SkipCause::of_withheld(&error.reason()).is_some() => {
            // The verdict may have come after some ranges, and no infected bytes may stay.
            engine.world.blocking(move || Arc::into_inner(part).map(Part::discard)).await;
            return Err(error);
        }
        other => other?,
    };
    let stamp = Box::pin(finish_part(engine, &wanted, part)).await?;
    let (stamp, ctime_ms) =
        stamp.ok_or_else(|| TransferError::ChangedLocally(wanted.path.clone()))?;
    engine.count_file(wanted.size);
    Ok(Fetched { stamp, ctime_ms, chunks })
}

/// Writes the content to the part, and returns its chunks.
async fn content(
    engine: &Engine,
    wanted: &Arc<DownloadSpec>,
    part: &Arc<Part>,
    finder: Option<Finder>,
) -> Result<Vec<Chunk>, TransferError> {
    if wanted.size == 0 {
        Ok(Vec::new())
    } else if wanted.size <= SMALL_MAX && wanted.checksum.is_some() {
        fetch_small(engine, wanted, part).await
    } else {
        fetch_large(engine, wanted, part, finder).await
    }
}

/// Turns an outage into an error of this file alone.
fn as_file_error(wanted: &DownloadSpec, error: TransferError) -> TransferError {
    match error {
        TransferError::Call(error) if error.is_transient() => TransferError::Rejected {
            path: wanted.path.clone(),
            detail: call_message(&error),
            reason: Box::new(error.reason()),
            exit: Exit::Unavailable,
        },
        error => error,
    }
}

async fn blocking<T: Send + 'static>(
    engine: &Engine,
    wanted: &DownloadSpec,
    doing: &'static str,
    work: impl FnOnce(&Host) -> io::Result<T> + Send + 'static,
) -> Result<T, TransferError> {
    let path = wanted.target.display().to_string();
    let host = engine.host.clone();
    let result = engine.world.blocking(move || work(&host)).await;
    result.map_err(|source| TransferError::File { doing, path, source })
}

async fn fetch_small(
    engine: &Engine,
    wanted: &DownloadSpec,
    part: &Arc<Part>,
) -> Result<Vec<Chunk>, TransferError> {
    let mut download = engine.client.content(&wanted.id, wanted.version).await?;
    let is_other_version = |now: &str| wanted.version_id.as_deref().is_some_and(|id| id != now);
    if download.version_id().is_some_and(is_other_version) {
        return Err(TransferError::ChangedRemotely(wanted.path.clone()));
    }
    let mut bytes = Vec::with_capacity(wanted.size as usize);
    while let Some(some) = download.next().await? {
        bytes.extend_from_slice(&some);
        if bytes.len() as u64 > wanted.size {
            break;
        }
    }
    let chunk = Chunk { hash: sha256(&bytes), size: bytes.len() as u32 };
    if bytes.len() as u64 != wanted.size || Some(chunk.hash) != wanted.checksum {
        return Err(TransferError::Mismatch(wanted.path.clone()));
    }
    engine.progress.inc(wanted.size);
    let part = Arc::clone(part);
    let write = move |_: &Host| part.write_at(&bytes, 0);
    blocking(engine, wanted, "writing", write).await?;
    Ok(vec![chunk])
}

async fn fetch_large(
    engine: &Engine,
    wanted: &Arc<DownloadSpec>,
    part: &Arc<Part>,
    finder: Option<Finder>,
) -> Result<Vec<Chunk>, TransferError> {
    let manifest = engine.client.manifest(&wanted.id, wanted.version).await?;
    let pieces = Arc::new(pieces(wanted, &manifest)?);
    let (here, into, all) = (Arc::clone(wanted), Arc::clone(part), Arc::clone(&pieces));
    let assemble = move |host: &Host| assemble(host, &here, &into, &all, finder);
    let missing = blocking(engine, wanted, "writing", assemble).await?;
    engine.count_known((pieces.len() - missing.len()) as u64);
    let absent: u64 = missing.iter().map(|&at| u64::from(pieces[at].chunk.size)).sum();
    engine.progress.inc(wanted.size.saturating_sub(absent));
    let ranges = ranges(&pieces, &missing);
    let writer = Arc::new(RangeWriter::new(Arc::clone(part), wanted.size, ranges.len() > 1));
    let workers = ranges.len().min(IN_FLIGHT);
    let queue = Arc::new(Mutex::new(ranges.into_iter()));
    let start = |_| {
        let (engine, wanted) = (engine.clone(), Arc::clone(wanted));
        let (writer, queue) = (Arc::clone(&writer), Arc::clone(&queue));
        engine.world.spawn(fetch_ranges(engine.clone(), wanted, writer, queue, absent))
    };
    let tasks: Vec<_> = (0..workers).map(start).collect();
    let mut outcome = Ok(());
    for task in tasks {
        outcome = outcome.and(ended(wanted, task).await);
    }
    // Also after a failure, so that the next run finds every chunk that arrived.
    if writer.has_fragments() {
        let flush = move |_: &Host| writer.flush();
        outcome = outcome.and(blocking(engine, wanted, "writing", flush).await);
    }
    outcome?;
    Ok(pieces.iter().map(|piece| piece.chunk).collect())
}

async fn ended(
    wanted: &DownloadSpec,
    task: impl Future<Output = Result<Result<(), TransferError>, node_world::task::Ended>>,
) -> Result<(), TransferError> {
    task.await.map_err(|_| TransferError::Ended(wanted.path.clone()))?
}

/// A chunk and its offset in the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Piece {
    chunk: Chunk,
    offset: u64,
}

/// Checks that the server's manifest is of this version and covers the file without gaps.
fn pieces(wanted: &DownloadSpec, manifest: &Manifest) -> Result<Vec<Piece>, TransferError> {
    let other = |id: &String| wanted.version_id.as_ref().is_some_and(|wanted| wanted != id);
    if manifest.version_id.as_ref().is_some_and(other) || manifest.size != wanted.size {
        return Err(TransferError::ChangedRemotely(wanted.path.clone()));
    }
    let mut end = 0;
    let mut pieces = Vec::with_capacity(manifest.chunks.len());
    for chunk in &manifest.chunks {
        let is_valid =
            chunk.offset == end && (1..=limits::CHUNK_MAX).contains(&(chunk.size as usize));
        if !is_valid {
            return Err(TransferError::Mismatch(wanted.path.clone()));
        }
        let piece = Chunk { hash: chunk.sha256.0, size: chunk.size };
        pieces.push(Piece { chunk: piece, offset: end });
        end += u64::from(chunk.size);
    }
    if end == wanted.size { Ok(pieces) } else { Err(TransferError::Mismatch(wanted.path.clone())) }
}

/// Copies locally available chunks into the part, and returns the indexes of the others.
fn assemble(
    host: &Host,
    wanted: &DownloadSpec,
    part: &Part,
    pieces: &[Piece],
    finder: Option<Finder>,
) -> io::Result<Vec<usize>> {
    let missing = resume(part, pieces)?;
    let lacking = missing.iter().map(|&at| u64::from(pieces[at].chunk.size)).sum();
    if !part.has_room(lacking) {
        // Failing early leaves the space to smaller files.
        let text = "the disk is too full for this file";
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
    }
    let mut known: BTreeMap<Sha256, (usize, u64)> = BTreeMap::new();
    let mut readers = Vec::new();
    for source in &wanted.sources {
        let Ok(reader) = Reader::open(host, &source.disk) else { continue };
        let mut offset = 0;
        for chunk in &source.chunks {
            known.entry(chunk.hash).or_insert((readers.len(), offset));
            offset += u64::from(chunk.size);
        }
        readers.push(reader);
    }
    let missing = copy(part, pieces, missing, |piece| {
        let &(reader, offset) = known.get(&piece.chunk.hash)?;
        readers[reader].part(offset, piece.chunk.size as usize).ok()?
    })?;
    match finder {
        Some(finder) => find(host, part, pieces, missing, &finder),
        None => Ok(missing),
    }
}

/// Returns the pieces that an earlier run did not leave in the part.
fn resume(part: &Part, pieces: &[Piece]) -> io::Result<Vec<usize>> {
    let earlier = part.reader();
    let (written, mut kept_end) = (earlier.size()?, 0);
    let read = |piece: &Piece| {
        let is_written = piece.offset < written;
        if is_written { earlier.part(piece.offset, piece.chunk.size as usize) } else { Ok(None) }
    };
    let missing = verify_local(pieces, (0..pieces.len()).collect(), read, |piece, bytes| {
        kept_end = piece.offset + bytes.len() as u64;
        Ok(())
    })?;
    part.forget();
    // Space that was allocated ahead counts as free again.
    if kept_end < written {
        part.truncate(kept_end)?;
    }
    Ok(missing)
}

/// Copies missing chunks from other synced files.
fn find(
    host: &Host,
    part: &Part,
    pieces: &[Piece],
    missing: Vec<usize>,
    finder: &Finder,
) -> io::Result<Vec<usize>> {
    let hashes: Vec<Sha256> = missing.iter().map(|&at| pieces[at].chunk.hash).collect();
    let mut places = finder(&hashes).into_iter();
    let mut open: Option<(PathBuf, Reader)> = None;
    copy(part, pieces, missing, |piece| {
        let (path, offset) = places.next()??;
        if open.as_ref().is_none_or(|(now, _)| *now != path) {
            open = Reader::open(host, &path).ok().map(|reader| (path, reader));
        }
        open.as_ref()?.1.part(offset, piece.chunk.size as usize).ok()?
    })
}

/// Copies the missing chunks that `read` finds, and returns the rest for download.
fn copy(
    part: &Part,
    pieces: &[Piece],
    missing: Vec<usize>,
    mut read: impl FnMut(&Piece) -> Option<Vec<u8>>,
) -> io::Result<Vec<usize>> {
    let write = |piece: &Piece, bytes: &[u8]| part.write_at(bytes, piece.offset);
    verify_local(pieces, missing, |piece| Ok(read(piece)), write)
}

/// Calls `read` for each missing piece in order, hashes the results in groups, and calls `accept`
/// for those that match. Returns the pieces that are still missing.
fn verify_local(
    pieces: &[Piece],
    missing: Vec<usize>,
    mut read: impl FnMut(&Piece) -> io::Result<Option<Vec<u8>>>,
    mut accept: impl FnMut(&Piece, &[u8]) -> io::Result<()>,
) -> io::Result<Vec<usize>> {
    let (mut unread, mut rest) = (missing.into_iter(), Vec::new());
    while !unread.as_slice().is_empty() {
        let (mut group, mut len) = (Vec::new(), 0);
        while len < HASHED_AT_ONCE
            && let Some(at) = unread.next()
        {
            if let Some(bytes) = read(&pieces[at])? {
                len += bytes.len() as u64;
                group.push((at, bytes));
            } else {
                rest.push(at);
            }
        }
        let hashes = sha256_each(group.iter().map(|(_, bytes)| &bytes[..]));
        for ((at, bytes), hash) in group.into_iter().zip(hashes) {
            if hash == pieces[at].chunk.hash {
                accept(&pieces[at], &bytes)?;
            } else {
                rest.push(at);
            }
        }
    }
    rest.sort_unstable();
    Ok(rest)
}

/// Groups adjacent missing chunks into ranges.
fn ranges(pieces: &[Piece], missing: &[usize]) -> Vec<Vec<Piece>> {
    let total: u64 = missing.iter().map(|&at| u64::from(pieces[at].chunk.size)).sum();
    let len_max = if total >= LONG_DOWNLOAD_MIN { HASHED_AT_ONCE } else { RANGE_MAX };
    let mut ranges: Vec<Vec<Piece>> = Vec::new();
    let mut len = 0;
    for &at in missing {
        let piece = pieces[at];
        let size = u64::from(piece.chunk.size);
        let follows = |last: &Piece| last.offset + u64::from(last.chunk.size) == piece.offset;
        match ranges.last_mut() {
            Some(range) if len + size <= len_max && range.last().is_some_and(follows) => {
                len += size;
                range.push(piece);
            }
            _ => {
                len = size;
                ranges.push(vec![piece]);
            }
        }
    }
    ranges
}

/// The ranges that no worker has taken yet.
type Queue = Arc<Mutex<std::vec::IntoIter<Vec<Piece>>>>;

/// Fetches ranges from the queue, reusing one buffer.
async fn fetch_ranges(
    engine: Engine,
    wanted: Arc<DownloadSpec>,
    writer: Arc<RangeWriter>,
    queue: Queue,
    missing_bytes: u64,
) -> Result<(), TransferError> {
    let is_fast = engine.client.download_request_max() >= HASHED_AT_ONCE;
    let mut bytes = if is_fast && missing_bytes >= HUGE_PAGES_MIN {
        engine.world.blocking(|| AlignedBuffer::in_huge_pages(HASHED_AT_ONCE as usize)).await
    } else {
        AlignedBuffer::default()
    };
    loop {
        let next = queue.lock().unwrap_or_else(PoisonError::into_inner).next();
        let Some(range) = next else { return Ok(()) };
        match fetch_range(&engine, &wanted, &writer, &range, bytes).await {
            Ok(again) => bytes = again,
            Err(error) => {
                // Stops the other workers.
                queue.lock().unwrap_or_else(PoisonError::into_inner).by_ref().for_each(drop);
                return Err(error);
            }
        }
    }
}

async fn fetch_range(
    engine: &Engine,
    wanted: &Arc<DownloadSpec>,
    writer: &Arc<RangeWriter>,
    range: &[Piece],
    mut bytes: AlignedBuffer,
) -> Result<AlignedBuffer, TransferError> {
    let mut rest = range;
    let mut breaks = 0;
    while let Some(first) = rest.first() {
        // Under a download limit, pieces are stored soon after they arrive.
        let end = first.offset.saturating_add(engine.client.download_request_max());
        let count = rest.partition_point(|it| it.offset + u64::from(it.chunk.size) <= end).max(1);
        let last = &rest[count - 1];
        let requested = first.offset..last.offset + u64::from(last.chunk.size);
        let broken = receive(engine, wanted, requested, &mut bytes).await?;
        let done;
        (done, bytes) = store_complete(engine, wanted, writer, rest, bytes).await?;
        rest = &rest[done..];
        breaks = if done > 0 { 0 } else { breaks + 1 };
        match broken {
            Some(error) if breaks >= BREAKS_MAX => return Err(error.into()),
            None if done < count => {
                return Err(TransferError::Mismatch(wanted.path.clone()));
            }
            Some(_) | None => {}
        }
    }
    Ok(bytes)
}

/// Receives a range into `bytes`. Returns the error that interrupted it, if any.
async fn receive(
    engine: &Engine,
    wanted: &DownloadSpec,
    range: Range<u64>,
    bytes: &mut AlignedBuffer,
) -> Result<Option<CallError>, TransferError> {
    bytes.begin(range.start, (range.end - range.start) as usize);
    let mut start = range.start;
    // After a response that ends early, the next one would land at the wrong offset.
    while start < range.end && start - range.start == bytes.bytes().len() as u64 {
        let end = start.saturating_add(engine.client.download_request_max()).min(range.end);
        if let Some(error) = append_range(engine, wanted, start..end, bytes).await? {
            return Ok(Some(error));
        }
        start = end;
    }
    Ok(None)
}

/// One request of [`receive`].
async fn append_range(
    engine: &Engine,
    wanted: &DownloadSpec,
    range: Range<u64>,
    bytes: &mut AlignedBuffer,
) -> Result<Option<CallError>, TransferError> {
    let len = (range.end - range.start) as usize;
    let version_id = wanted.version_id.as_deref();
    let response = engine.client.content_part(&wanted.id, wanted.version, version_id, range).await;
    let mut download = match response {
        Err(error @ CallError::Truncated { .. }) => return Ok(Some(error)),
        other => other?,
    };
    if !download.is_partial() && len as u64 != wanted.size {
        return Err(TransferError::ChangedRemotely(wanted.path.clone()));
    }
    let mut missing = len;
    // A response that is not read to its end closes its connection.
    loop {
        match download.next().await {
            Ok(Some(some)) if some.len() > missing => {
                return Err(TransferError::Mismatch(wanted.path.clone()));
            }
            Ok(Some(some)) => {
                bytes.push(&some);
                missing -= some.len();
            }
            Ok(None) => return Ok(None),
            Err(error) => return Ok(Some(error)),
        }
    }
}

/// Writes the complete chunks in `bytes`. Returns their number and the buffer.
async fn store_complete(
    engine: &Engine,
    wanted: &Arc<DownloadSpec>,
    writer: &Arc<RangeWriter>,
    pieces: &[Piece],
    mut bytes: AlignedBuffer,
) -> Result<(usize, AlignedBuffer), TransferError> {
    let end = bytes.end();
    let is_complete = |piece: &&Piece| piece.offset + u64::from(piece.chunk.size) <= end;
    let complete: Vec<Chunk> =
        pieces.iter().take_while(is_complete).map(|piece| piece.chunk).collect();
    let (count, size) =
        (complete.len(), complete.iter().map(|chunk| chunk.size as usize).sum::<usize>());
    bytes.truncate(size);
    let writer = Arc::clone(writer);
    let write = move |_: &Host| {
        let is_good = write_verified(&writer, &complete, &mut bytes)?;
        Ok((is_good, bytes))
    };
    let (is_good, bytes) = blocking(engine, wanted, "writing", write).await?;
    if !is_good {
        return Err(TransferError::Mismatch(wanted.path.clone()));
    }
    engine.progress.inc(size as u64);
    Ok((count, bytes))
}

/// Writes `bytes` if they match the hashes of `chunks`.
fn write_verified(
    writer: &RangeWriter,
    chunks: &[Chunk],
    bytes: &mut AlignedBuffer,
) -> io::Result<bool> {
    let mut rest = bytes.bytes();
    let pieces = chunks.iter().map_while(|chunk| rest.split_off(..chunk.size as usize));
    if !sha256_each(pieces).iter().eq(chunks.iter().map(|chunk| &chunk.hash)) {
        return Ok(false);
    }
    writer.write(bytes).map(|()| true)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use api_types::Hash;
    use api_types::v1::files::{Manifest, ManifestChunk};
    use node_base::sha256;

    use super::{DownloadSpec, HASHED_AT_ONCE, Piece, RANGE_MAX, pieces, ranges, verify_local};
    use crate::state::Chunk;

    fn wanted(size: u64) -> DownloadSpec {
        DownloadSpec {
            path: "x".to_owned(),
            id: "fil_1".to_owned(),
            version: None,
            version_id: Some("ver_1".to_owned()),
            size,
            checksum: None,
            modified: None,
            executable: false,
            target: PathBuf::new(),
            like: PathBuf::new(),
            part: PathBuf::new(),
            over: None,
            sources: Vec::new(),
        }
    }

    fn manifest(version_id: &str, chunks: &[(u64, u32)]) -> Manifest {
        let chunk = |&(offset, size)| ManifestChunk { sha256: Hash(sha256(b"")), offset, size };
        Manifest {
            size: chunks.iter().map(|(_, size)| u64::from(*size)).sum(),
            checksum_sha256: None,
            chunks: chunks.iter().map(chunk).collect(),
            version_id: Some(version_id.to_owned()),
            is_lost: None,
        }
    }

    #[test]
    fn a_manifest_with_gaps_overlaps_or_of_another_version_is_not_followed() {
        let good = manifest("ver_1", &[(0, 5), (5, 3)]);
        assert_eq!(pieces(&wanted(8), &good).expect("valid").len(), 2);
        for bad in [
            manifest("ver_2", &[(0, 5), (5, 3)]),
            manifest("ver_1", &[(0, 5), (6, 3)]),
            manifest("ver_1", &[(0, 5), (4, 3)]),
            manifest("ver_1", &[(0, 8), (8, 0)]),
            manifest("ver_1", &[(0, 9)]),
        ] {
            assert!(pieces(&wanted(8), &bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn neighbours_are_fetched_together_up_to_a_limit() {
        let mib = 1 << 20;
        let chunks: Vec<(u64, u32)> = (0..20).map(|at| (at * mib, mib as u32)).collect();
        let all = pieces(&wanted(20 * mib), &manifest("ver_1", &chunks)).expect("valid");
        let lens =
            |missing: &[usize]| ranges(&all, missing).iter().map(Vec::len).collect::<Vec<_>>();
        assert_eq!(lens(&[0, 1, 3, 4, 5, 9]), [2, 3, 1]);
        let limit = (RANGE_MAX / mib) as usize;
        assert_eq!(lens(&(0..20).collect::<Vec<_>>()), vec![limit; 20 / limit]);
        assert_eq!(lens(&[]), [] as [usize; 0]);
    }

    #[test]
    fn a_long_download_has_ranges_that_fill_the_hash_lanes() {
        let chunks: Vec<(u64, u32)> = (0..512).map(|at| (at << 18, 1 << 18)).collect();
        let all = pieces(&wanted(128 << 20), &manifest("ver_1", &chunks)).expect("valid");
        let first_len = |count| ranges(&all, &(0..count).collect::<Vec<_>>())[0].len();
        assert_eq!((first_len(511), first_len(512)), (16, 32));
    }

    #[test]
    fn local_bytes_are_accepted_only_if_they_match_in_every_group() {
        let content = vec![7; HASHED_AT_ONCE as usize / 2];
        let chunk = Chunk { hash: sha256(&content), size: content.len() as u32 };
        let all: Vec<Piece> = (0..7).map(|offset| Piece { chunk, offset }).collect();
        let read = |piece: &Piece| match piece.offset {
            1 | 6 => Ok(Some(vec![8; 10])),
            2 => Ok(None),
            _ => Ok(Some(content.clone())),
        };
        let mut accepted = Vec::new();
        let missing = verify_local(&all, (0..7).collect(), read, |piece, _| {
            accepted.push(piece.offset);
            Ok(())
        });
        assert_eq!((missing.expect("readable"), accepted), (vec![1, 2, 6], vec![0, 3, 4, 5]));
    }
}
