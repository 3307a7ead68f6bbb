//! Reads large shards and their headers with one call for aligned blocks.
//!
//! A separate read of the header costs another trip to the drive, and makes the kernel read ahead
//! into shards that nobody wants. Aligned blocks can bypass the page cache entirely. The chunks of
//! a file are usually neighbours in a pack, so one call reads several of their shards.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::shard::ShardHeader;
use node_base::buffer::Buffers;

use super::index::Print;
use super::record::{Record, SHARD_PREFIX};
use super::{Drive, Held, ReadError};

const BLOCK: usize = 4096;
/// Shorter records are read through the page cache.
const RECORD_MIN: u64 = 64 << 10;
/// The largest buffer for neighbours that are read together.
const BUFFER_MAX: usize = 4 << 20;
/// What a buffer needs beyond its records, to align the memory and both ends of the read.
const ALIGNMENT: usize = 3 * BLOCK;

/// Unverified shards that were read together with their neighbours. They share their buffer.
#[derive(Default)]
pub(crate) struct Prefetched(BTreeMap<(usize, Print), (ShardHeader, Bytes)>);

impl Prefetched {
    /// Reads the runs of neighbours among `shards` that consist mostly of large ones. Each comes
    /// with the position of its drive in `drives`. Blocks.
    pub(crate) fn read(
        drives: &[Arc<Drive>],
        shards: impl IntoIterator<Item = (usize, Held)>,
        buffers: &Buffers,
    ) -> Self {
        Self::read_within(drives, shards, buffers, BUFFER_MAX)
    }

    /// Like [`Self::read`], with buffers of up to `buffer_max` bytes.
    pub(crate) fn read_within(
        drives: &[Arc<Drive>],
        shards: impl IntoIterator<Item = (usize, Held)>,
        buffers: &Buffers,
        buffer_max: usize,
    ) -> Self {
        let run_max = buffer_max.saturating_sub(ALIGNMENT) as u64;
        let mut shards: Vec<(usize, Held)> = shards.into_iter().collect();
        if !shards.iter().any(|(_, held)| is_large(held)) {
            return Self::default();
        }
        shards.retain(|(at, held)| drives[*at].is_in_place(held));
        shards.sort_unstable_by_key(|(at, held)| (*at, held.slot.pack, held.slot.at()));
        shards.dedup();
        let mut runs: Vec<(usize, Vec<Held>)> = Vec::new();
        for (at, held) in shards {
            match runs.last_mut() {
                Some((drive, run)) if *drive == at && continues(run, &held, run_max) => {
                    run.push(held)
                }
                _ => runs.push((at, vec![held])),
            }
        }
        let mut found = BTreeMap::new();
        for (at, run) in runs.into_iter().filter(|(_, run)| run.len() > 1 && is_mostly_large(run)) {
            let read = drives[at].read_run(&run, buffers).unwrap_or_default();
            found.extend(read.into_iter().map(|(print, shard)| ((at, print), shard)));
        }
        Self(found)
    }

    /// Returns a shard of the drive at position `at`, if it was read.
    pub(crate) fn get(&self, at: usize, held: &Held) -> Option<(ShardHeader, Bytes)> {
        self.0.get(&(at, held.print)).cloned()
    }
}

fn is_large(held: &Held) -> bool {
    held.slot.record_len() >= RECORD_MIN
}

/// The stripes of a large file include short shards, which should not split its reads.
fn is_mostly_large(run: &[Held]) -> bool {
    let len = |held: &Held| held.slot.record_len();
    let large: u64 = run.iter().filter(|held| is_large(held)).map(len).sum();
    2 * large >= run.iter().map(len).sum::<u64>()
}

fn end_of(held: &Held) -> u64 {
    held.slot.at() + held.slot.record_len()
}

/// Whether `next` starts within a block of the end of `run`, and fits the same read.
fn continues(run: &[Held], next: &Held, run_max: u64) -> bool {
    let (Some(first), Some(last)) = (run.first(), run.last()) else { return false };
    next.slot.pack == last.slot.pack
        && next.slot.at() <= end_of(last) + BLOCK as u64
        && end_of(next) - first.slot.at() <= run_max
}

impl Drive {
    /// Returns a shard of any size, unverified.
    pub(crate) fn read_shard(
        &self,
        held: &Held,
        buffers: &Buffers,
    ) -> Result<(ShardHeader, Bytes), ReadError> {
        if let Some(shard) = self.read_blocks(held, buffers) {
            return Ok(shard);
        }
        let mut body = Vec::new();
        let out = &mut body;
        let header = self.read(held.print, move |header| {
            out.resize(header.shape.shard_len(), 0);
            Some(&mut out[..])
        })?;
        Ok((header, Bytes::from(body)))
    }

    /// Returns a large shard, unverified, in the buffer that the drive filled. A failure says
    /// nothing about the shard: it may have moved, or end its pack within a block.
    pub(crate) fn read_blocks(
        &self,
        held: &Held,
        buffers: &Buffers,
    ) -> Option<(ShardHeader, Bytes)> {
        if !is_large(held) || !self.is_in_place(held) {
            return None;
        }
        self.read_run(&[*held], buffers)?.pop().map(|(_, shard)| shard)
    }

    fn is_in_place(&self, held: &Held) -> bool {
        self.with_index(|index| index.get(held.print)) == Some(held.slot)
    }

    /// Reads records of one pack, in ascending order, and returns those with a valid header.
    fn read_run(
        &self,
        run: &[Held],
        buffers: &Buffers,
    ) -> Option<Vec<(Print, (ShardHeader, Bytes))>> {
        let first = run.first()?.slot;
        let offset = first.at() - first.at() % BLOCK as u64;
        let len = ((run.iter().map(end_of).max()? - offset) as usize).next_multiple_of(BLOCK);
        let mut memory = buffers.take(len + BLOCK);
        let start = memory.as_ref().as_ptr().addr().wrapping_neg() % BLOCK;
        let file = self.pack_file(first.pack).ok()?;
        file.read_uncached_at(&mut memory.as_mut()[start..start + len], offset).ok()?;
        let blocks = memory.freeze(start + len).slice(start..);
        let parse = |held: &Held| {
            let Held { print, slot, .. } = *held;
            let mut rest = blocks.slice((slot.at() - offset) as usize..);
            let head = rest.split_to(SHARD_PREFIX);
            let Record::Shard(header) = self.seal.read(slot.pack, slot.at(), &head)? else {
                return None;
            };
            let shard_len = header.shape.shard_len();
            let is_wanted = self.seal.print_of(&header) == print && shard_len <= rest.len();
            is_wanted.then(|| (print, (header, rest.slice(..shard_len))))
        };
        Some(run.iter().filter_map(parse).collect())
    }
}
