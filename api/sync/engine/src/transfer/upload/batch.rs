//! Uploads many small files in one request.

use api_types::Time;
use api_types::v1::uploads::{BatchItem, BatchStatus};
use bytes::Bytes;
use node_base::buffer::BufferPool;

use super::{Sent, Source, current_stamp, read_error};
use crate::host::Host;
use crate::local::disk::Reader;
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::{chunking, intent};

/// A small file of a batch.
#[derive(Debug, Clone)]
pub struct Small {
    pub source: Source,
    /// Below `folder_id`, or the share's root.
    pub path: String,
    pub folder_id: Option<String>,
    pub replaces: Option<(String, String)>,
}

/// Sends many small files in one request. Each has its own outcome, in order.
pub async fn send_small(
    engine: &Engine,
    share_id: &str,
    files: Vec<Small>,
) -> Result<Vec<Result<Sent, TransferError>>, TransferError> {
    // The request's body is held both plain and compressed.
    let size: u64 = files.iter().map(|small| small.source.stamp.size).sum();
    let _reservation = engine.pipeline.reserve(2 * size).await;
    let reader = engine.host.process.readers.acquire().await;
    let (buffers, host) = (engine.pipeline.buffers(), engine.host.clone());
    let read = move || {
        let (contents, errors) = read_all(&host, &files, &buffers);
        (chunking::hash_files(&contents), contents, errors, files)
    };
    let (all_hashes, contents, errors, files) = engine.world.blocking(read).await;
    drop(reader);
    let readable = files.iter().enumerate().filter(|(at, _)| errors[*at].is_none());
    let intents = Vec::from_iter(readable.clone().zip(&all_hashes).map(|((_, small), hashes)| {
        let target = intent::target(&small.folder_id, &small.replaces);
        intent::upload(&small.source, target, &hashes.chunks, Some(hashes.file))
    }));
    let items: Vec<BatchItem> = readable.map(|(at, small)| item(at, small)).collect();
    let mut outcomes: Vec<Option<Result<Sent, TransferError>>> =
        errors.into_iter().map(|error| error.map(Err)).collect();
    if !items.is_empty() {
        engine.store_intents(intents).await?;
        let answer = engine.client.put_files_minimal(share_id, &items, contents).await?;
        for (result, hashes) in answer.results.into_iter().zip(all_hashes) {
            let at: Option<usize> = result.client_ref.parse().ok();
            let Some(at) = at.filter(|&at| at < files.len()) else { continue };
            let source = &files[at].source;
            let outcome = match (result.status, result.file, result.error) {
                (BatchStatus::Created | BatchStatus::Replaced, file, _) => {
                    engine.count_file(source.stamp.size);
                    engine.count_sent(hashes.chunks.len() as u64);
                    engine.progress.inc(source.stamp.size);
                    let sent = file.map(|file| Sent::in_batch(file, source, hashes));
                    sent.ok_or_else(|| TransferError::Unreadable(source.path.clone()))
                }
                (BatchStatus::Conflict, _, _) => {
                    if let Some(conflict) = &result.conflict {
                        engine.note_conflict(conflict);
                    }
                    Err(TransferError::ChangedRemotely(source.path.clone()))
                }
                (_, _, error) => Err(TransferError::of_item(&source.path, error)),
            };
            outcomes[at] = Some(outcome);
        }
    }
    let silent = |small: &Small| TransferError::Mismatch(small.source.path.clone());
    let pairs = outcomes.into_iter().zip(&files);
    Ok(pairs.map(|(outcome, small)| outcome.unwrap_or_else(|| Err(silent(small)))).collect())
}

fn item(at: usize, small: &Small) -> BatchItem {
    BatchItem {
        client_ref: at.to_string(),
        path: small.path.clone(),
        folder_id: small.folder_id.clone(),
        replace_file_id: small.replaces.as_ref().map(|(id, _)| id.clone()),
        base_version_id: small.replaces.as_ref().map(|(_, version_id)| version_id.clone()),
        client_modified_at: Some(Time(small.source.modified_at())),
        executable: Some(small.source.executable),
        attributes: None,
    }
}

/// Returns the contents of the files that could be read, and for each file its error, if any.
fn read_all(
    host: &Host,
    files: &[Small],
    buffers: &BufferPool,
) -> (Vec<Bytes>, Vec<Option<TransferError>>) {
    let size = |small: &Small| small.source.stamp.size as usize;
    let mut buffer = buffers.take(files.iter().map(size).sum::<usize>() + 1);
    let (mut ranges, mut errors, mut end) = (Vec::new(), Vec::new(), 0);
    for small in files {
        let range = end..end + size(small);
        let read =
            read_unchanged(host, &small.source, &mut buffer.as_mut()[range.start..=range.end]);
        end = range.end;
        ranges.extend(read.is_ok().then_some(range));
        errors.push(read.err());
    }
    let all = buffer.freeze(end);
    (ranges.into_iter().map(|range| all.slice(range)).collect(), errors)
}

/// Reads a file into a buffer that is one byte longer, which shows whether it ends where it should.
fn read_unchanged(host: &Host, source: &Source, buffer: &mut [u8]) -> Result<(), TransferError> {
    let read = Reader::open(host, &source.disk).and_then(|reader| reader.read_at(buffer, 0));
    let len = read.map_err(|error| read_error(source, error))?;
    if len as u64 != source.stamp.size || current_stamp(host, source)? != Some(source.stamp) {
        return Err(TransferError::ChangedLocally(source.path.clone()));
    }
    Ok(())
}
