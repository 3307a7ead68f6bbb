//! Reads large shards and their headers from a pack (an append-only shard file) in one aligned
//! read.
//!
//! A separate read of the header costs another trip to the drive, and makes the kernel read ahead
//! into unwanted shards. Aligned reads can bypass the page cache. The chunks of a file are usually
//! neighbours in a pack, so one call reads several of their shards. The caller verifies the bodies.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::shard::ShardHeader;
use node_base::buffer::BufferPool;

use super::index::ShardId;
use super::record::{Record, SHARD_PREFIX};
use super::{Drive, LocalShard, ReadError};

const BLOCK: usize = 4096;
/// Shorter records are read through the page cache.
const RECORD_MIN: u64 = 64 << 10;
/// The largest buffer for neighbours that are read together.
const BUFFER_MAX: usize = 4 << 20;
/// What a buffer needs beyond its records, to align the memory and both ends of the read.
const ALIGNMENT: usize = 3 * BLOCK;

/// Unverified shards that were read together with their neighbours. They share their buffer.
#[derive(Default)]
pub(crate) struct Prefetched(BTreeMap<(usize, ShardId), (ShardHeader, Bytes)>);

impl Prefetched {
    /// Reads the runs of neighbours among `shards` that consist mostly of large ones. Each comes
    /// with the position of its drive in `drives`. Blocks.
    pub(crate) fn read(
        drives: &[Arc<Drive>],
        shards: impl IntoIterator<Item = (usize, LocalShard)>,
        buffers: &BufferPool,
    ) -> Self {
        Self::read_within(drives, shards, buffers, BUFFER_MAX)
    }

    pub(crate) fn read_within(
        drives: &[Arc<Drive>],
        shards: impl IntoIterator<Item = (usize, LocalShard)>,
        buffers: &BufferPool,
        buffer_max: usize,
    ) -> Self {
        let run_max = buffer_max.saturating_sub(ALIGNMENT) as u64;
        let mut shards: Vec<(usize, LocalShard)> = shards.into_iter().collect();
        if !shards.iter().any(|(_, local)| is_large(local)) {
            return Self::default();
        }
        shards.retain(|(at, local)| drives[*at].is_in_place(local));
        shards.sort_unstable_by_key(|(at, local)| (*at, local.slot.pack, local.slot.at()));
        shards.dedup();
        let mut runs: Vec<(usize, Vec<LocalShard>)> = Vec::new();
        for (at, local) in shards {
            match runs.last_mut() {
                Some((drive, run)) if *drive == at && continues(run, &local, run_max) => {
                    run.push(local)
                }
                _ => runs.push((at, vec![local])),
            }
        }
        let mut found = BTreeMap::new();
        for (at, run) in runs.into_iter().filter(|(_, run)| run.len() > 1 && is_mostly_large(run)) {
            let read = drives[at].read_run(&run, buffers).unwrap_or_default();
            found.extend(read.into_iter().map(|(shard_id, shard)| ((at, shard_id), shard)));
        }
        Self(found)
    }

    /// Returns a shard of the drive at position `at`, if it was read.
    pub(crate) fn get(&self, at: usize, local: &LocalShard) -> Option<(ShardHeader, Bytes)> {
        self.0.get(&(at, local.shard_id)).cloned()
    }
}

fn is_large(local: &LocalShard) -> bool {
    local.slot.record_len() >= RECORD_MIN
}

/// The stripes of a large file include short shards, which should not split its reads.
fn is_mostly_large(run: &[LocalShard]) -> bool {
    let len = |local: &LocalShard| local.slot.record_len();
    let large: u64 = run.iter().filter(|local| is_large(local)).map(len).sum();
    2 * large >= run.iter().map(len).sum::<u64>()
}

fn end_of(local: &LocalShard) -> u64 {
    local.slot.at() + local.slot.record_len()
}

/// Whether `next` starts within a block of the end of `run`, and fits the same read.
fn continues(run: &[LocalShard], next: &LocalShard, run_max: u64) -> bool {
    let (Some(first), Some(last)) = (run.first(), run.last()) else { return false };
    next.slot.pack == last.slot.pack
        && next.slot.at() <= end_of(last) + BLOCK as u64
        && end_of(next) - first.slot.at() <= run_max
}

impl Drive {
    /// Returns a shard of any size, unverified.
    pub(crate) fn read_shard(
        &self,
        local: &LocalShard,
        buffers: &BufferPool,
    ) -> Result<(ShardHeader, Bytes), ReadError> {
        if let Some(shard) = self.read_blocks(local, buffers) {
            return Ok(shard);
        }
        let mut body = Vec::new();
        let out = &mut body;
        let header = self.read(local.shard_id, move |header| {
            out.resize(header.shape.shard_len(), 0);
            Some(&mut out[..])
        })?;
        Ok((header, Bytes::from(body)))
    }

    /// Returns a large shard, unverified, in the buffer that the drive filled. A failure says
    /// nothing about the shard: it may have moved, or end its pack within a block.
    pub(crate) fn read_blocks(
        &self,
        local: &LocalShard,
        buffers: &BufferPool,
    ) -> Option<(ShardHeader, Bytes)> {
        if !is_large(local) || !self.is_in_place(local) {
            return None;
        }
        self.read_run(&[*local], buffers)?.pop().map(|(_, shard)| shard)
    }

    fn is_in_place(&self, local: &LocalShard) -> bool {
        self.with_index(|index| index.get(local.shard_id)) == Some(local.slot)
    }

    /// Reads records of one pack, in ascending order, and returns those with a valid header.
    fn read_run(
        &self,
        run: &[LocalShard],
        buffers: &BufferPool,
    ) -> Option<Vec<(ShardId, (ShardHeader, Bytes))>> {
        let first = run.first()?.slot;
        let offset = first.at() - first.at() % BLOCK as u64;
        let len = ((run.iter().map(end_of).max()? - offset) as usize).next_multiple_of(BLOCK);
        let mut memory = buffers.take(len + BLOCK);
        let start = memory.as_ref().as_ptr().addr().wrapping_neg() % BLOCK;
        let _running = self.begin_read();
        let file = self.pack_file(first.pack).ok()?;
        file.read_uncached_at(&mut memory.as_mut()[start..start + len], offset).ok()?;
        let blocks = memory.freeze(start + len).slice(start..);
        let parse = |local: &LocalShard| {
            let LocalShard { shard_id, slot, .. } = *local;
            let mut rest = blocks.slice((slot.at() - offset) as usize..);
            let head = rest.split_to(SHARD_PREFIX);
            let Record::Shard(header) = self.codec.read(slot.pack, slot.at(), &head)? else {
                return None;
            };
            let shard_len = header.shape.shard_len();
            let is_wanted = self.codec.id_of(&header) == shard_id && shard_len <= rest.len();
            is_wanted.then(|| (shard_id, (header, rest.slice(..shard_len))))
        };
        Some(run.iter().filter_map(parse).collect())
    }
}
