//! Reads a large shard and its header with one call for aligned blocks.
//!
//! A separate read of the header costs another trip to the drive, and makes the kernel read ahead
//! into shards that nobody wants. Aligned blocks can bypass the page cache entirely.

use bytes::Bytes;
use chunkstore_core::shard::ShardHeader;
use node_base::buffer::Buffers;

use super::record::{Record, SHARD_PREFIX};
use super::{Drive, Held, ReadError};

const BLOCK: usize = 4096;
/// Shorter records are read through the page cache.
const RECORD_MIN: u64 = 64 << 10;

impl Drive {
    /// Like [`Drive::read`], and faster for a caller that wants the shard's bytes.
    pub(crate) fn read_shard<'b>(
        &self,
        held: &Held,
        buffers: &Buffers,
        place: impl FnOnce(&ShardHeader) -> Option<&'b mut [u8]>,
    ) -> Result<ShardHeader, ReadError> {
        let Some((header, shard)) = self.read_blocks(held, buffers) else {
            return self.read(held.print, place);
        };
        if let Some(body) = place(&header) {
            body.copy_from_slice(&shard);
        }
        Ok(header)
    }

    /// A failure says nothing about the shard: it may have moved, or end its pack within a block.
    fn read_blocks(&self, held: &Held, buffers: &Buffers) -> Option<(ShardHeader, Bytes)> {
        let Held { print, slot, .. } = *held;
        if slot.record_len() < RECORD_MIN || self.with_index(|it| it.get(print)) != Some(slot) {
            return None;
        }
        let skipped = (slot.at() % BLOCK as u64) as usize;
        let len = (skipped + slot.record_len() as usize).next_multiple_of(BLOCK);
        let mut memory = buffers.take(len + BLOCK);
        let start = memory.as_ref().as_ptr().addr().wrapping_neg() % BLOCK;
        let blocks = &mut memory.as_mut()[start..start + len];
        let file = self.pack_file(slot.pack).ok()?;
        file.read_uncached_at(blocks, slot.at() - skipped as u64).ok()?;
        let mut rest = memory.freeze(start + len).slice(start + skipped..);
        let head = rest.split_to(SHARD_PREFIX);
        let Record::Shard(header) = self.seal.read(slot.pack, slot.at(), &head)? else {
            return None;
        };
        let shard_len = header.shape.shard_len();
        let is_wanted = self.seal.print_of(&header) == print;
        (is_wanted && shard_len <= rest.len()).then(|| (header, rest.slice(..shard_len)))
    }
}
