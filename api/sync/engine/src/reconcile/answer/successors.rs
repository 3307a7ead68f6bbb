//! Reads vanished and new files, to find those with most of the same content.

use std::collections::BTreeMap;
use std::path::PathBuf;

use api_client::CallError;
use api_sync_core::{BaseFile, Pieces};

use super::Answers;
use crate::failure::item_status;
use crate::transfer::chunking;
use crate::transfer::engine::Engine;

/// A larger file is compared by its chunks, which needs no download.
const READ_BYTES_MAX: usize = 32 << 20;
/// The most new files that one decision compares.
const NEW_MAX: usize = 1_000;
/// The most bytes of new files whose pieces are in memory.
const NEW_BYTES_MAX: u64 = 128 << 20;

/// See [`api_sync_core::Facts::resembling`].
pub(super) async fn find<'p>(
    answers: &Answers<'_>,
    candidates: &[(&BaseFile, Vec<&'p str>)],
) -> Result<Vec<Vec<&'p str>>, CallError> {
    let (mut read, mut room) = (BTreeMap::new(), NEW_BYTES_MAX);
    let mut found = vec![Vec::new(); candidates.len()];
    for ((was, paths), found) in candidates.iter().zip(&mut found) {
        let by_chunks = was.stamp.size > READ_BYTES_MAX as u64 / 2;
        let old = match Box::pin(read_remote(answers.engine, &was.id, by_chunks)).await {
            Err(error) if matches!(item_status(&error), Some(403 | 404 | 410 | 500)) => continue,
            old => old?,
        };
        for &path in paths {
            let key = (path, by_chunks);
            if !read.contains_key(&key) && read.len() < NEW_MAX && room > 0 {
                let (pieces, bytes) =
                    read_local(answers.engine, answers.disk(path), by_chunks).await;
                room = room.saturating_sub(bytes);
                read.insert(key, pieces);
            }
            found.extend(read.get(&key).is_some_and(|new| old.resembles(new)).then_some(path));
        }
    }
    Ok(found)
}

async fn read_remote(engine: &Engine, id: &str, by_chunks: bool) -> Result<Pieces, CallError> {
    if by_chunks {
        let mut pieces = Pieces::default();
        for chunk in engine.client.manifest(id, None).await?.chunks {
            pieces.add(&chunk.sha256.0.0, chunk.size as usize);
        }
        return Ok(pieces);
    }
    let (mut download, mut content) = (engine.client.content(id, None).await?, Vec::new());
    while content.len() < READ_BYTES_MAX
        && let Some(bytes) = download.next().await?
    {
        content.extend_from_slice(&bytes);
    }
    Ok(engine.world.blocking(move || Pieces::of(&content)).await)
}

/// Also returns how many bytes were read at once. A file that cannot be read has no pieces, and
/// cannot be uploaded either.
async fn read_local(engine: &Engine, path: PathBuf, by_chunks: bool) -> (Pieces, u64) {
    let host = engine.host.clone();
    let read = move || {
        let mut pieces = Pieces::default();
        if by_chunks {
            let _ = chunking::chunk_file(&host, &path, |group| {
                group.iter().for_each(|(chunk, bytes)| pieces.add(&chunk.hash.0, bytes.len()));
                true
            });
            return (pieces, 0);
        }
        let size = host.seen(&path).map_or(0, |it| it.stamp.size).min(READ_BYTES_MAX as u64);
        let content = host.read_small(&path, size as usize).ok().flatten().unwrap_or_default();
        (Pieces::of(&content), size)
    };
    engine.world.blocking(read).await
}
