//! Downloads many small files with one request, and makes them durable together.
//!
//! Each file is verified and written beside its target. Then all are synced, and only then renamed.
//! A file that meets any problem is left to a single download, which retries and reports it.

use std::io;
use std::sync::Arc;

use api_client::{BATCH_DOWNLOAD_FILE_MAX, CallError};
use api_sync_core::Stamp;
use api_types::v1::download::BatchDownloadEntry;
use bytes::Bytes;
use node_base::sha256_each;

use crate::host::{Host, Platform};
use crate::local::disk::Part;
use crate::state::{Chunk, State};
use crate::transfer::chunking::SMALL_MAX;
use crate::transfer::download::{self, DownloadSpec, Fetched};
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::intent;

/// The largest file in a batch, in bytes.
pub const FILE_MAX: u64 = BATCH_DOWNLOAD_FILE_MAX;
/// Each file of a batch is open until it is renamed. A process may have 1,024 open files by default
/// on Linux, and 256 on macOS.
fn files_max(platform: Platform) -> usize {
    if platform == Platform::Linux { 256 } else { 48 }
}

const BATCH_BYTES: u64 = 4 << 20;

/// Splits files into batches, keeping their order.
pub fn batches<T>(engine: &Engine, files: Vec<T>, size: impl Fn(&T) -> u64) -> Vec<Vec<T>> {
    split(engine, files, engine.client.download_request_max().clamp(SMALL_MAX, BATCH_BYTES), size)
}

fn split<T>(
    engine: &Engine,
    files: Vec<T>,
    bytes_max: u64,
    size: impl Fn(&T) -> u64,
) -> Vec<Vec<T>> {
    let files_max = files_max(engine.host.platform());
    let (mut batches, mut bytes) = (Vec::<Vec<T>>::new(), 0);
    for file in files {
        bytes += size(&file);
        match batches.last_mut() {
            Some(batch) if batch.len() < files_max && bytes <= bytes_max => batch.push(file),
            _ => {
                bytes = size(&file);
                batches.push(vec![file]);
            }
        }
    }
    batches
}

/// Downloads the current versions of files. Returns each of them in order, with `None` for those
/// that need a single download. Fails only with an error that every other file would meet too.
pub async fn fetch(
    engine: &Engine,
    files: Vec<DownloadSpec>,
) -> Result<Vec<(DownloadSpec, Option<Fetched>)>, TransferError> {
    Ok(request(engine, files).await?.write(engine).await)
}

/// A batch that is in memory.
pub(super) struct Received {
    files: Vec<DownloadSpec>,
    contents: Vec<Option<Content>>,
}

/// The first half of [`fetch`], which does not touch the disk.
pub(super) async fn request(
    engine: &Engine,
    files: Vec<DownloadSpec>,
) -> Result<Received, TransferError> {
    // One larger file still gains, because its single download begins with its manifest.
    let gains = files.len() > 1 || files.iter().any(|wanted| wanted.size > SMALL_MAX);
    if !gains || engine.lacks_batch_download() || engine.is_disk_full() {
        return Ok(Received { files, contents: Vec::new() });
    }
    let mut contents: Vec<Option<Content>> =
        files.iter().map(|wanted| (wanted.size == 0).then(Content::default)).collect();
    if let Err(error) = receive(engine, &files, &mut contents).await {
        tracing::debug!(%error, "a batch download failed");
        // A response that broke off may have brought some files, and the rest may come singly.
        if !matches!(error, CallError::Interrupted(_) | CallError::Truncated { .. }) {
            let error = TransferError::from(error);
            if error.ends_the_run() {
                return Err(error);
            }
            engine.note_no_batch_download();
        }
    }
    Ok(Received { files, contents })
}

impl Received {
    /// The second half of [`fetch`].
    pub(super) async fn write(self, engine: &Engine) -> Vec<(DownloadSpec, Option<Fetched>)> {
        let Self { files, contents } = self;
        // The semaphore is never closed.
        let permit = Arc::clone(&engine.host.process.writers).acquire_owned().await.ok();
        let host = engine.host.clone();
        let write = move || (write_parts(&host, &files, contents), files);
        let (written, files) = engine.world.blocking(write).await;
        let complete = Vec::from_iter(
            written.iter().map(|it| intent::complete_part(&files[it.at], Some(it.stamp))),
        );
        let is_stored = Box::pin(engine.store_parts(complete)).await.is_ok();
        let (host, job) = (engine.host.clone(), engine.job.clone());
        let rename = move || (place_parts(&host, &files, written, is_stored, job.as_ref()), files);
        let ((fetched, left), files) = engine.world.blocking(rename).await;
        // A part that is removed before its intent is withdrawn would look renamed.
        let withdrawn =
            Vec::from_iter(left.iter().map(|it| intent::complete_part(&files[it.at], None)));
        if !left.is_empty() && Box::pin(engine.store_parts(withdrawn)).await.is_ok() {
            engine.world.blocking(move || left.into_iter().for_each(|it| it.part.discard())).await;
        }
        drop(permit);
        let results = Vec::from_iter(files.into_iter().zip(fetched));
        for (wanted, _) in results.iter().filter(|(_, fetched)| fetched.is_some()) {
            engine.count_file(wanted.size);
            engine.progress.inc(wanted.size);
        }
        results
    }
}

/// A file's bytes, and the chunks that they must match. The chunks' sizes add up to the bytes.
#[derive(Default)]
struct Content {
    bytes: Bytes,
    chunks: Vec<Chunk>,
}

/// Fills in the contents of the files that are not empty. Under a download limit, that takes
/// several requests, and larger files are left to single downloads, which use ranges.
async fn receive(
    engine: &Engine,
    files: &[DownloadSpec],
    contents: &mut [Option<Content>],
) -> Result<(), CallError> {
    let mut rest = without_writers(engine, files).await;
    loop {
        let request_max = engine.client.download_request_max();
        rest.retain(|at| (1..=request_max.max(SMALL_MAX)).contains(&files[*at].size));
        let requests = split(engine, rest.clone(), request_max, |at| files[*at].size);
        let Some(requested) = requests.into_iter().next() else { break };
        let ids: Vec<String> = requested.iter().map(|at| files[*at].id.clone()).collect();
        let response = if requested.iter().all(|at| files[*at].checksum.is_some()) {
            engine.client.download_batch_minimal(ids).await
        } else {
            engine.client.download_batch(ids).await
        };
        let mut batch = match response {
            Err(CallError::Truncated { .. })
                if engine.client.download_request_max() < request_max =>
            {
                continue;
            }
            other => other?,
        };
        rest.drain(..requested.len());
        let mut requested = requested.into_iter();
        while let Some((entry, bytes)) = batch.next().await? {
            let Some(at) = requested.next() else { break };
            contents[at] =
                expected_chunks(&files[at], &entry).map(|chunks| Content { bytes, chunks });
        }
    }
    Ok(())
}

/// Returns the positions of the files whose targets no program has open for writing.
async fn without_writers(engine: &Engine, files: &[DownloadSpec]) -> Vec<usize> {
    let replaced = Vec::from_iter(files.iter().map(|it| it.over.map(|_| it.target.clone())));
    let (host, all) = (engine.host.clone(), 0..files.len());
    if replaced.iter().all(Option::is_none) {
        return all.collect();
    }
    let is_free =
        move |at: &usize| replaced[*at].iter().all(|it| host.check_no_known_writer(it).is_ok());
    engine.world.blocking(move || all.filter(is_free).collect()).await
}

/// Returns the chunks that an entry's content must match, if it is the wanted version.
fn expected_chunks(wanted: &DownloadSpec, entry: &BatchDownloadEntry) -> Option<Vec<Chunk>> {
    let is_wanted = entry.error.is_none()
        && entry.id == wanted.id
        && entry.version_id == wanted.version_id
        && entry.size == wanted.size;
    let chunks: Vec<Chunk> = match wanted.checksum {
        Some(hash) if wanted.size <= SMALL_MAX || entry.chunks.is_empty() => {
            vec![Chunk { hash, size: wanted.size as u32 }]
        }
        _ => entry.chunks.iter().map(|it| Chunk { hash: it.sha256.0, size: it.size }).collect(),
    };
    let size: u64 = chunks.iter().map(|chunk| u64::from(chunk.size)).sum();
    (is_wanted && size == wanted.size).then_some(chunks)
}

/// Drops the contents that do not match their hashes. Hashing all chunks at once is faster.
fn verify(contents: &mut [Option<Content>]) {
    let mut pieces: Vec<&[u8]> = Vec::new();
    for content in contents.iter().flatten() {
        let mut rest = &content.bytes[..];
        for chunk in &content.chunks {
            pieces.push(rest.split_off(..chunk.size as usize).unwrap_or_default());
        }
    }
    let mut hashes = sha256_each(pieces).into_iter();
    for slot in contents {
        let mut is_intact = true;
        for chunk in slot.iter().flat_map(|content| &content.chunks) {
            is_intact &= hashes.next() == Some(chunk.hash);
        }
        if !is_intact {
            *slot = None;
        }
    }
}

/// A file under its temporary name.
struct WrittenPart {
    /// Its position in the batch.
    at: usize,
    part: Part,
    stamp: Stamp,
    chunks: Vec<Chunk>,
}

/// Verifies the files, and makes them durable beside their targets.
fn write_parts(
    host: &Host,
    files: &[DownloadSpec],
    mut contents: Vec<Option<Content>>,
) -> Vec<WrittenPart> {
    verify(&mut contents);
    let mut written = Vec::with_capacity(files.len());
    for (at, (wanted, content)) in files.iter().zip(contents).enumerate() {
        let Some(Content { bytes, chunks }) = content else { continue };
        if host.check_no_alias(&wanted.target, &wanted.path).is_err() {
            continue;
        }
        let Ok(part) = Part::create(host, &wanted.part, predecessor(wanted).is_some()) else {
            continue;
        };
        match write_part(wanted, &part, &bytes) {
            Ok(()) => written.push((at, part, chunks)),
            Err(_) => part.discard(),
        }
    }
    let is_durable = Part::sync_all(written.iter().map(|(_, part, _)| part)).is_ok();
    let mut durable = Vec::with_capacity(written.len());
    for (at, part, chunks) in written {
        match part.stamp() {
            Ok(stamp) if is_durable => durable.push(WrittenPart { at, part, stamp, chunks }),
            _ => part.discard(),
        }
    }
    durable
}

/// Renames the parts if their intents are stored. Returns a result for each file, and the parts
/// that are left.
fn place_parts(
    host: &Host,
    files: &[DownloadSpec],
    written: Vec<WrittenPart>,
    is_stored: bool,
    job: Option<&(Arc<State>, u64)>,
) -> (Vec<Option<Fetched>>, Vec<WrittenPart>) {
    let (mut results, mut left) = (vec![None; files.len()], Vec::new());
    for file in written {
        let wanted = &files[file.at];
        let place = || download::finish::place(host, wanted, &file.part, file.stamp, job);
        match is_stored.then(place) {
            Some(Ok(Some((stamp, ctime_ms)))) => {
                results[file.at] = Some(Fetched { stamp, ctime_ms, chunks: file.chunks });
            }
            _ => left.push(file),
        }
    }
    (results, left)
}

fn write_part(wanted: &DownloadSpec, part: &Part, bytes: &[u8]) -> io::Result<()> {
    part.write_at(bytes, 0)?;
    part.set_attributes(wanted.modified, wanted.executable, predecessor(wanted))
}

/// Returns the local file whose permissions a download keeps.
fn predecessor(wanted: &DownloadSpec) -> Option<&std::path::Path> {
    (wanted.over.is_some() || wanted.like != wanted.target).then_some(wanted.like.as_path())
}
