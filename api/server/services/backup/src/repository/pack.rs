//! Packs: objects that hold many blobs.
//!
//! ```text
//! blob │ blob │ … │ index blob │ length of the index blob u32
//! ```
//!
//! The index lists the pack's chunks, for verification and for continuing an interrupted backup.

use std::collections::VecDeque;
use std::mem::take;

use bytes::{Buf, BufMut, Bytes};
use futures_util::{StreamExt, stream};
use node_base::sha256_each;

use super::format::{
    Block, DATA, Location, Name, RepositoryKey, Row, encode, parse_rows, push_row,
};
use super::{ALTERED, MALFORMED, READS_MAX, Repository};
use crate::error::{Result, isolate};
use crate::target::Target;

/// A writer's packs double in size, so that even a short attempt leaves something to continue from.
const PACK_BYTES_MIN: usize = 1 << 20;
/// Also the limit of a decompressed blob.
pub(super) const PACK_BYTES_MAX: usize = 16 << 20;
/// Blobs at most this far apart are read with one request.
const GAP_BYTES_MAX: u64 = 64 << 10;

/// The plain bytes of a blob, with its key if it is a chunk.
pub(super) type Blob = (Option<Vec<u8>>, Bytes);

/// Fills packs in memory and uploads them.
pub(super) struct PackWriter {
    target: Target,
    key: RepositoryKey,
    name: Name,
    bytes: Vec<u8>,
    index: Vec<u8>,
    limit: usize,
    pub(super) uploaded: Vec<Name>,
    pub(super) uploaded_bytes: u64,
}

impl PackWriter {
    pub(super) fn new(target: &Target, key: &RepositoryKey, base: u32, epoch: u32) -> Self {
        let id = Name::random_pack_id(&target.world, epoch);
        Self {
            target: target.clone(),
            key: key.clone(),
            name: Name { number: base, key: key.fingerprint, id },
            bytes: Vec::new(),
            index: Vec::new(),
            limit: PACK_BYTES_MIN,
            uploaded: Vec::new(),
            uploaded_bytes: 0,
        }
    }

    /// Adds a block of rows, which is durable after the next flush.
    pub(super) async fn add_block(&mut self, plain: Bytes) -> Result<Location> {
        Ok(self.add_all(VecDeque::from([(None, plain)])).await?[0])
    }

    /// Adds blobs, which are durable after the next flush. Chunk keys must ascend.
    pub(super) async fn add_all(&mut self, mut blobs: VecDeque<Blob>) -> Result<Vec<Location>> {
        let mut locations = Vec::new();
        while !blobs.is_empty() {
            locations.extend(self.append(&mut blobs).await);
            if self.bytes.len() + self.index.len() >= self.limit {
                self.flush().await?;
            }
        }
        Ok(locations)
    }

    /// Seals at least one of the leading blobs, and more until the pack is full. For a small chunk,
    /// a change of threads would cost more than the work.
    async fn append(&mut self, blobs: &mut VecDeque<Blob>) -> Vec<Location> {
        let (key, world) = (self.key.clone(), self.target.world.clone());
        let (pack, limit) = (self.name, self.limit);
        let (mut bytes, mut index) = (take(&mut self.bytes), take(&mut self.index));
        let mut rest = take(blobs);
        let seal = move || {
            let (path, mut locations) = (pack.path(DATA), Vec::new());
            while let Some((chunk_key, plain)) = rest.pop_front() {
                let offset = bytes.len() as u32;
                let sealed = key.seal(&world, &path, offset, &plain);
                let location = Location { pack, offset, len: sealed.len() as u32 };
                bytes.extend_from_slice(&sealed);
                if let Some(chunk_key) = chunk_key {
                    push_row(&mut index, &chunk_key, &encode(&location));
                }
                locations.push(location);
                if bytes.len() + index.len() >= limit {
                    break;
                }
            }
            (bytes, index, rest, locations)
        };
        let locations;
        (self.bytes, self.index, *blobs, locations) = self.target.world.blocking(seal).await;
        locations
    }

    pub(super) async fn flush(&mut self) -> Result<()> {
        if self.bytes.is_empty() {
            return Ok(());
        }
        let mut index = VecDeque::from([(None, take(&mut self.index).into())]);
        let index = self.append(&mut index).await[0];
        self.bytes.put_u32_le(index.len);
        // Before the upload, so that a failed one cannot lead to two contents under one name.
        self.name.id = Name::random_pack_id(&self.target.world, self.name.upload_epoch());
        self.limit = PACK_BYTES_MAX.min(2 * self.limit);
        self.uploaded.push(index.pack);
        self.uploaded_bytes += self.bytes.len() as u64;
        self.target.put(&index.pack.path(DATA), take(&mut self.bytes)).await
    }
}

/// Returns the size of a pack's chunks if all are intact.
fn check_chunks(key: &RepositoryKey, path: &str, pack: &[u8]) -> Option<u64> {
    let (blobs, len) = pack.split_last_chunk()?;
    let open = |offset: u32, len: u32| {
        key.open(path, offset, blobs.get(offset as usize..)?.get(..len as usize)?, PACK_BYTES_MAX)
    };
    let len = u32::from_le_bytes(*len);
    let index = open(u32::try_from(blobs.len()).ok()?.checked_sub(len)?, len)?;
    let chunks = parse_rows(&index)?.into_iter().map(|(chunk_key, location)| {
        let Location { offset, len, .. } = postcard::from_bytes(&location).ok()?;
        Some((chunk_key, open(offset, len)?))
    });
    let (mut chunks, mut size) = (chunks.peekable(), 0);
    while chunks.peek().is_some() {
        let (mut group, mut bytes) = (Vec::new(), 0);
        while bytes < PACK_BYTES_MAX
            && let Some(chunk) = chunks.next()
        {
            let (chunk_key, plain) = chunk?;
            bytes += plain.len();
            group.push((chunk_key, plain));
        }
        let hashes = sha256_each(group.iter().map(|(_, plain)| &plain[..]));
        if !group.iter().zip(hashes).all(|((chunk_key, _), hash)| chunk_key.ends_with(&hash.0)) {
            return None;
        }
        size += bytes as u64;
    }
    Some(size)
}

impl Repository {
    /// Checks every chunk of a pack against its hash, and returns their size.
    pub(super) async fn verify_pack(&self, pack: Name, len: u64) -> Result<u64> {
        let (key, path) = (self.key(pack)?, pack.path(DATA));
        let bytes = self.target.get_all(&path, len).await?;
        let size = self.target.world.blocking(move || check_chunks(&key, &path, &bytes)).await;
        size.ok_or_else(|| self.target.damaged(&pack.path(DATA), ALTERED))
    }

    /// Returns the index of a pack, unless it holds no chunks.
    pub(super) async fn read_pack_index(&self, pack: Name, len: u64) -> Result<Option<Block>> {
        let (path, end) = (pack.path(DATA), len.saturating_sub(4));
        let len = self.target.get(&path, end..end + 4).await?.get_u32_le();
        let offset = end.checked_sub(len.into()).and_then(|offset| offset.try_into().ok());
        let offset = offset.ok_or_else(|| self.target.damaged(&path, ALTERED))?;
        let location = Location { pack, offset, len };
        let first = self.read_block(location).await?.into_iter().next();
        Ok(first.map(|(first_key, _)| Block { first_key, location }))
    }

    pub(super) async fn read_block(&self, location: Location) -> Result<Vec<Row>> {
        let rows = parse_rows(&self.read_blob(location).await?);
        rows.ok_or_else(|| self.target.damaged(&location.pack.path(DATA), MALFORMED))
    }

    pub(super) async fn read_blob(&self, location: Location) -> Result<Bytes> {
        self.read_adjacent(vec![location]).await?.remove(0)
    }

    /// Reads blobs with few requests. The results have the order of `locations`.
    pub(super) async fn read_blobs(&self, locations: &[Location]) -> Result<Vec<Result<Bytes>>> {
        let mut order: Vec<usize> = (0..locations.len()).collect();
        order.sort_by_key(|at| locations[*at]);
        let sorted: Vec<Location> = order.iter().map(|at| locations[*at]).collect();
        let groups: Vec<Vec<Location>> = sorted
            .chunk_by(|a, b| a.pack == b.pack && u64::from(b.offset) <= a.end() + GAP_BYTES_MAX)
            .map(<[Location]>::to_vec)
            .collect();
        let reads = stream::iter(groups)
            .map(|group| async move { (isolate(self.read_adjacent(group.clone()).await), group) });
        let (mut reads, mut blobs) = (reads.buffered(READS_MAX).boxed(), Vec::new());
        while let Some((read, group)) = reads.next().await {
            if let Ok(read) = read? {
                blobs.extend(read);
                continue;
            }
            // A truncated pack still has its first blobs.
            for location in group {
                blobs.push(isolate(self.read_blob(location).await)?);
            }
        }
        let mut blobs: Vec<_> = order.into_iter().zip(blobs).collect();
        blobs.sort_by_key(|(at, _)| *at);
        Ok(blobs.into_iter().map(|(_, blob)| blob).collect())
    }

    /// Reads one or more sorted blobs of one pack with one request.
    async fn read_adjacent(&self, group: Vec<Location>) -> Result<Vec<Result<Bytes>>> {
        let Location { pack, offset: start, .. } = group[0];
        let (key, path, target) = (self.key(pack)?, pack.path(DATA), self.target.clone());
        let end = group.iter().map(|location| location.end()).max().unwrap_or_default();
        let bytes = target.get(&path, start.into()..end).await?;
        let open = move |location: Location| {
            let sealed = &bytes[(location.offset - start) as usize..][..location.len as usize];
            let plain = key.open(&path, location.offset, sealed, PACK_BYTES_MAX);
            plain.map(Bytes::from).ok_or_else(|| target.damaged(&path, ALTERED))
        };
        Ok(self.target.world.blocking(move || group.into_iter().map(open).collect()).await)
    }
}
