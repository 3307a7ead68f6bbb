//! Sends a new version of a file in terms of the version that it replaces.
//!
//! Unchanged chunks are declared by their position in the base version. They also anchor the search
//! for the rest: a changed chunk is compared only with the old bytes between its unchanged
//! neighbours. The rest of the base version is never read.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use api_client::{CallError, ChunkFrame};
use api_types::Hash;
use api_types::v1::delta::{BLOCK_LEN, DeltaEncoder, DeltaSegment, SIGNED_BLOCKS_MAX};
use api_types::v1::files::ManifestChunk;
use api_types::v1::uploads::{ChunkStatus, DeclaredChunk};
use bytes::Bytes;
use futures_util::future::try_join_all;
use node_base::Sha256;
use node_base::limits::CDC_MAX;

use crate::state::Chunk;
use crate::transfer::engine::Engine;

/// How far from its expected offset a chunk's old bytes are searched.
const MARGIN: u64 = CDC_MAX as u64;
/// The ranges of the base version that are signed for one batch of chunks.
const RANGES_MAX: usize = 16;
/// After so many batches in a row without a match, only those beside an unchanged chunk are
/// searched, so that a rewritten file uploads as fast as a new one.
const MISSES_MAX: u32 = 4;

/// An offset in the base version, and the corresponding one in the new version.
#[derive(Debug, Clone, Copy, Default)]
struct Anchor {
    old: u64,
    new: u64,
}

/// Where to search for the old bytes of one chunk.
#[derive(Debug, Clone, Default)]
pub(crate) struct Hint {
    blocks: Vec<Range<u64>>,
    /// The chunk begins or ends a run of changed chunks.
    is_edge: bool,
}

/// Where to search for the old bytes of one batch of chunks.
pub(crate) struct Search {
    blocks: Vec<Range<u64>>,
    is_edge: bool,
    misses: Arc<AtomicU32>,
}

/// The version that an upload replaces, and how far the new version has been aligned with it.
pub(crate) struct BaseVersion {
    chunks: Vec<ManifestChunk>,
    indexes: BTreeMap<Sha256, usize>,
    /// The sizes of the two versions.
    end: Anchor,
    /// The offset of the new version's next chunk.
    offset: u64,
    /// The end of the last unchanged chunk, and the index that follows it in the base version.
    before: Anchor,
    expected: usize,
    misses: Arc<AtomicU32>,
}

impl BaseVersion {
    /// Fetches the base version's manifest. Returns `None` if a delta is not possible: the server
    /// is too old, the user may not read the file, or the version is no longer current.
    pub(crate) async fn fetch(
        engine: &Engine,
        replaces: Option<&(String, String)>,
        new_size: u64,
    ) -> Result<Option<Self>, CallError> {
        let Some((file_id, version_id)) = replaces.filter(|_| engine.client.supports_deltas())
        else {
            return Ok(None);
        };
        let manifest = unless_refused(engine.client.manifest(file_id, None).await)?;
        let manifest = manifest.filter(|manifest| manifest.version_id.as_ref() == Some(version_id));
        // The server cannot sign or copy bytes that it has lost.
        let manifest = manifest.filter(|manifest| manifest.is_lost != Some(true));
        Ok(manifest.map(|manifest| Self::new(manifest.chunks, manifest.size, new_size)))
    }

    fn new(chunks: Vec<ManifestChunk>, size: u64, new_size: u64) -> Self {
        // Reversed, so that a repeated chunk is found at its first index.
        let indexes = chunks.iter().enumerate().rev().map(|(index, chunk)| (chunk.sha256.0, index));
        Self {
            indexes: indexes.collect(),
            chunks,
            end: Anchor { old: size, new: new_size },
            offset: 0,
            before: Anchor::default(),
            expected: 0,
            misses: Arc::default(),
        }
    }

    /// Returns the index of a chunk in the base version, preferring `expected`.
    fn find(&self, chunk: &Chunk, expected: usize) -> Option<usize> {
        match self.chunks.get(expected) {
            Some(old) if old.sha256.0 == chunk.hash => Some(expected),
            _ => self.indexes.get(&chunk.hash).copied(),
        }
    }

    /// Describes consecutive chunks of the new version.
    pub(crate) fn segments(&self, chunks: &[Chunk]) -> Vec<DeltaSegment> {
        let (mut segments, mut current) = (Vec::new(), DeltaSegment::default());
        for chunk in chunks {
            let expected = current.base_index as usize + current.base_count as usize;
            match self.find(chunk, expected) {
                Some(index) if index == expected && current.chunks.is_empty() => {
                    current.base_count += 1;
                }
                Some(index) => {
                    let base_index = index as u64;
                    let next = DeltaSegment { base_index, base_count: 1, chunks: Vec::new() };
                    segments.push(std::mem::replace(&mut current, next));
                }
                None => {
                    let (sha256, size) = (Hash(chunk.hash), chunk.size);
                    current.chunks.push(DeclaredChunk { sha256, size });
                }
            }
        }
        segments.push(current);
        segments.retain(|segment| segment.base_count > 0 || !segment.chunks.is_empty());
        segments
    }

    /// Takes the next chunks of the new version, and returns a hint for each. An unchanged chunk
    /// gets an empty one: if the server asks for it, its own copy may be lost.
    pub(crate) fn align(&mut self, chunks: &[Chunk]) -> Vec<Hint> {
        let mut positions = Vec::with_capacity(chunks.len());
        for chunk in chunks {
            let new = self.offset..self.offset + u64::from(chunk.size);
            self.offset = new.end;
            let found = self.find(chunk, self.expected);
            let old = found.map(|index| self.chunks[index].offset);
            positions.push((new, old, self.before));
            if let (Some(index), Some(old)) = (found, old) {
                self.expected = index + 1;
                let old = old.saturating_add(u64::from(chunk.size));
                self.before = Anchor { old, new: self.offset };
            }
        }
        let mut after = (self.offset == self.end.new).then_some(self.end);
        let mut hints = Vec::with_capacity(chunks.len());
        for (new, old, before) in positions.into_iter().rev() {
            hints.push(match old {
                Some(old) => {
                    after = Some(Anchor { old, new: new.start });
                    Hint::default()
                }
                None => self.hint(&new, before, after),
            });
        }
        hints.reverse();
        hints
    }

    /// Returns the old blocks at the same distance from either anchor as the bytes `new`.
    fn hint(&self, new: &Range<u64>, before: Anchor, after: Option<Anchor>) -> Hint {
        let is_edge = new.start == before.new || after.is_some_and(|after| after.new == new.end);
        let after = after.filter(|after| after.old >= before.old);
        let gap_end = after.map_or(self.end.old, |after| after.old);
        let from_before = before.old.saturating_add(new.start - before.new);
        // While the next anchor is unknown, the change may be an insertion right after the last.
        let from_after =
            after.map_or(before.old, |after| after.old.saturating_sub(after.new - new.start));
        let block = BLOCK_LEN as u64;
        let around = |start: u64| {
            let from = start.saturating_sub(MARGIN).max(before.old);
            let to = start.saturating_add(new.end - new.start + MARGIN).min(gap_end);
            from.div_ceil(block)..to.min(self.end.old) / block
        };
        let blocks = [from_before, from_after].into_iter().map(around);
        Hint { blocks: blocks.filter(|blocks| !blocks.is_empty()).collect(), is_edge }
    }

    /// Combines the hints of a batch. Returns `None` if there is nothing to search.
    pub(crate) fn search(&self, hints: &[&Hint]) -> Option<Search> {
        let mut ranges: Vec<Range<u64>> =
            hints.iter().flat_map(|hint| hint.blocks.iter().cloned()).collect();
        ranges.sort_unstable_by_key(|range| range.start);
        let mut blocks: Vec<Range<u64>> = Vec::new();
        for range in ranges {
            match blocks.last_mut() {
                Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
                _ => blocks.push(range),
            }
        }
        blocks.truncate(RANGES_MAX);
        let mut left = SIGNED_BLOCKS_MAX;
        for range in &mut blocks {
            range.end = range.end.min(range.start + left);
            left -= range.end - range.start;
        }
        blocks.retain(|range| !range.is_empty());
        let (is_edge, misses) = (hints.iter().any(|hint| hint.is_edge), Arc::clone(&self.misses));
        (!blocks.is_empty()).then_some(Search { blocks, is_edge, misses })
    }
}

/// Sends chunks as a delta. Returns `false` if they must be sent in full instead.
pub(crate) async fn send(
    engine: &Engine,
    session: &str,
    frames: Vec<ChunkFrame>,
    search: Search,
) -> Result<bool, CallError> {
    let Search { blocks, is_edge, misses } = search;
    if !is_edge && misses.load(Ordering::Relaxed) >= MISSES_MAX {
        return Ok(false);
    }
    let sent = unless_refused(try_send(engine, session, frames, blocks).await)? == Some(true);
    if sent {
        misses.store(0, Ordering::Relaxed);
    } else {
        misses.fetch_add(1, Ordering::Relaxed);
    }
    Ok(sent)
}

async fn try_send(
    engine: &Engine,
    session: &str,
    frames: Vec<ChunkFrame>,
    blocks: Vec<Range<u64>>,
) -> Result<bool, CallError> {
    let mut requests = Vec::new();
    for range in &blocks {
        requests.push(engine.client.base_signatures(session, range.clone()));
    }
    let signatures = try_join_all(requests).await?;
    let encoded = engine.world.blocking(move || {
        let mut encoder = DeltaEncoder::default();
        for (range, signatures) in blocks.into_iter().zip(signatures) {
            encoder.add(range, &signatures);
        }
        let (mut delta, mut found) = (Vec::new(), 0);
        for frame in &frames {
            found += encoder.encode(frame.index, &frame.bytes, &mut delta);
        }
        (found > 0).then(|| Bytes::from(delta))
    });
    let Some(delta) = encoded.await else { return Ok(false) };
    let results = engine.client.put_delta(session, delta).await?.results;
    // Signatures are short, so a false match is possible. The server's hash check rejects it.
    Ok(results.iter().all(|result| result.status != ChunkStatus::Rejected))
}

/// Turns an error response into `None`: the upload works without a delta, and reports its own
/// errors.
fn unless_refused<T>(result: Result<T, CallError>) -> Result<Option<T>, CallError> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.status().is_some() => {
            tracing::debug!(%error, "continuing without a delta");
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use api_types::Hash;
    use api_types::v1::files::ManifestChunk;
    use node_base::sha256;

    use super::BaseVersion;
    use crate::state::Chunk;

    /// Each letter is a chunk of 100 blocks. The base version is `abcde`.
    fn check(new: &str, segments: &[(u64, u32, usize)], searched: &[(u64, u64)]) {
        const SIZE: u32 = 100 * 2_048;
        let chunk = |letter: u8| Chunk { hash: sha256(&[letter]), size: SIZE };
        let old = (0_u64..).zip("abcde".bytes()).map(|(index, letter)| ManifestChunk {
            sha256: Hash(chunk(letter).hash),
            offset: index * u64::from(SIZE),
            size: SIZE,
        });
        let chunks: Vec<Chunk> = new.bytes().map(chunk).collect();
        let size = |count: usize| count as u64 * u64::from(SIZE);
        let mut base = BaseVersion::new(old.collect(), size(5), size(chunks.len()));
        let found = base.segments(&chunks).into_iter();
        let found: Vec<_> = found.map(|s| (s.base_index, s.base_count, s.chunks.len())).collect();
        assert_eq!(found, segments, "{new}");
        let hints = base.align(&chunks);
        let search = base.search(&hints.iter().collect::<Vec<_>>());
        let blocks = search.into_iter().flat_map(|search| search.blocks);
        let blocks: Vec<_> = blocks.map(|range| (range.start, range.end)).collect();
        assert_eq!(blocks, searched, "{new}");
    }

    #[test]
    fn changed_chunks_are_searched_between_their_unchanged_neighbours() {
        check("abcde", &[(0, 5, 0)], &[]);
        check("abXYZde", &[(0, 2, 3), (3, 2, 0)], &[(200, 300)]);
        check("XbcdY", &[(0, 0, 1), (1, 3, 1)], &[(0, 100), (400, 500)]);
        check("abcdeX", &[(0, 5, 1)], &[]);
        check("deab", &[(3, 2, 0), (0, 2, 0)], &[]);
    }
}
