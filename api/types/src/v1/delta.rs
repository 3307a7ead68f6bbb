//! Delta uploads: a new version described in terms of the session's base version.
//!
//! The client no longer has the old bytes, so this follows the rsync algorithm. The server signs
//! blocks of the base version, the client finds them in its changed chunks at any offset, and the
//! server rebuilds each chunk from those blocks and the remaining bytes.
//!
//! All numbers are unsigned and little-endian. Block `n` starts at byte `n * BLOCK_LEN` of the base
//! version. Its signature is:
//!
//! ```text
//! 0              4                             12
//! | rolling hash | first 8 bytes of its SHA-256 |
//! ```
//!
//! A delta is a sequence of chunks. Each is a [`BatchFrame`] with the length of the rebuilt chunk,
//! followed by instructions until that length is reached. An instruction appends its literal
//! bytes, and then its blocks:
//!
//! ```text
//! 0                4        8             16
//! | literal length | blocks | first block | literal bytes |
//! ```
//!
//! Release builds do not optimise this package. Code that runs per byte is `#[inline]`, so that its
//! optimised callers compile it.

use std::collections::BTreeMap;
use std::ops::Range;

use node_base::limits::{CHUNK_MAX, DECLARED_CHUNKS_MAX};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::uploads::{BatchFrame, DeclaredChunk};

/// The length of a block in bytes.
pub const BLOCK_LEN: usize = 2 << 10;
/// The most blocks that one request signs.
pub const SIGNED_BLOCKS_MAX: u64 = 8_192;
/// The most bytes of a delta, and of the chunks that it describes.
pub const DELTA_BYTES_MAX: usize = 16 << 20;

const SIGNATURE_LEN: usize = 12;
/// Enough for one instruction per block and one more per chunk.
const INSTRUCTIONS_MAX: usize = DELTA_BYTES_MAX / BLOCK_LEN + DECLARED_CHUNKS_MAX;
const MULTIPLIER: u32 = 0x9E37_79B1;
/// The weight of a byte when it leaves the rolling hash.
const LEAVING: u32 = MULTIPLIER.wrapping_pow(BLOCK_LEN as u32);
const FILTER_BITS: u32 = 18;

/// More chunks for an upload session, some of them taken from its base version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeclareDelta {
    /// In file order, with at most 10,000 chunks in total.
    pub segments: Vec<DeltaSegment>,
}

/// Consecutive chunks of the base version, followed by other chunks.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct DeltaSegment {
    /// The index of the first chunk in the base version's manifest.
    pub base_index: u64,
    /// The number of chunks to take from the base version. May be 0.
    pub base_count: u32,
    /// The chunks that follow them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub chunks: Vec<DeclaredChunk>,
}

/// Selects blocks of a session's base version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SignaturesQuery {
    /// The number of the first block, starting at 0.
    pub first_block: u64,
    /// The number of blocks.
    #[param(minimum = 1, maximum = 8192)]
    pub blocks: u64,
}

/// Returns the signatures of all complete blocks of `bytes`.
#[inline]
pub fn sign(bytes: &[u8]) -> Vec<u8> {
    let mut signatures = Vec::with_capacity(bytes.len() / BLOCK_LEN * SIGNATURE_LEN);
    for block in bytes.as_chunks::<BLOCK_LEN>().0 {
        signatures.extend(rolling_hash(block).to_le_bytes());
        signatures.extend(strong_hash(block));
    }
    signatures
}

/// Returns the bytes that blocks occupy. Offsets saturate, so they then lie outside any file.
pub fn byte_range(blocks: &Range<u64>) -> Range<u64> {
    blocks.start.saturating_mul(BLOCK_LEN as u64)..blocks.end.saturating_mul(BLOCK_LEN as u64)
}

#[inline]
fn rolling_hash(block: &[u8]) -> u32 {
    block.iter().fold(0, |hash, byte| roll_in(hash, *byte))
}

#[inline]
fn roll_in(hash: u32, byte: u8) -> u32 {
    hash.wrapping_mul(MULTIPLIER).wrapping_add(u32::from(byte))
}

#[inline]
fn strong_hash(block: &[u8]) -> [u8; 8] {
    let hash = node_base::sha256(block).0;
    std::array::from_fn(|at| hash[at])
}

#[inline]
fn filter_slot(rolling: u32) -> usize {
    (rolling >> (u32::BITS - FILTER_BITS)) as usize
}

/// Finds blocks of the base version in new content.
pub struct DeltaEncoder {
    blocks: BTreeMap<(u32, [u8; 8]), u64>,
    /// Rules out most offsets without a lookup in `blocks`.
    filter: Vec<bool>,
}

impl Default for DeltaEncoder {
    fn default() -> Self {
        Self { blocks: BTreeMap::new(), filter: vec![false; 1 << FILTER_BITS] }
    }
}

impl DeltaEncoder {
    /// Adds the signatures of `blocks`. Any beyond those are ignored.
    #[inline]
    pub fn add(&mut self, blocks: Range<u64>, signatures: &[u8]) {
        for (block, signature) in blocks.zip(signatures.as_chunks::<SIGNATURE_LEN>().0) {
            let [a, b, c, d, strong @ ..] = *signature;
            let rolling = u32::from_le_bytes([a, b, c, d]);
            self.filter[filter_slot(rolling)] = true;
            self.blocks.entry((rolling, strong)).or_insert(block);
        }
    }

    /// Appends a chunk of at most 8 MiB to `delta`, and returns how many of its bytes were found.
    #[inline]
    pub fn encode(&self, index: u32, chunk: &[u8], delta: &mut Vec<u8>) -> usize {
        let mut instructions: Vec<Instruction<'_>> = Vec::new();
        let (mut rest, mut found) = (chunk, 0);
        while let Some((start, block)) = self.find(rest) {
            match instructions.last_mut() {
                Some(last) if start == 0 && last.blocks.end == block => last.blocks.end += 1,
                _ => {
                    let (literal, blocks) = (&rest[..start], block..block + 1);
                    instructions.push(Instruction { literal, blocks });
                }
            }
            rest = &rest[start + BLOCK_LEN..];
            found += BLOCK_LEN;
        }
        if !rest.is_empty() {
            instructions.push(Instruction { literal: rest, blocks: 0..0 });
        }
        delta.extend(BatchFrame { index, length: chunk.len() as u32 }.to_bytes());
        for Instruction { literal, blocks } in instructions {
            delta.extend((literal.len() as u32).to_le_bytes());
            delta.extend(((blocks.end - blocks.start) as u32).to_le_bytes());
            delta.extend(blocks.start.to_le_bytes());
            delta.extend_from_slice(literal);
        }
        found
    }

    /// Returns the first offset at which `bytes` contains a known block, and the block's number.
    #[inline]
    fn find(&self, bytes: &[u8]) -> Option<(usize, u64)> {
        let (mut start, mut rolling) = (0, rolling_hash(bytes.get(..BLOCK_LEN)?));
        loop {
            let end = start + BLOCK_LEN;
            if self.filter[filter_slot(rolling)]
                && self.blocks.range((rolling, [0_u8; 8])..=(rolling, [255; 8])).next().is_some()
                && let Some(block) = self.blocks.get(&(rolling, strong_hash(&bytes[start..end])))
            {
                return Some((start, *block));
            }
            let leaving = LEAVING.wrapping_mul(u32::from(bytes[start]));
            rolling = roll_in(rolling, *bytes.get(end)?).wrapping_sub(leaving);
            start += 1;
        }
    }
}

#[derive(Debug)]
struct Instruction<'a> {
    literal: &'a [u8],
    blocks: Range<u64>,
}

/// Why a delta is malformed, as a lower-case fragment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InvalidDelta(pub &'static str);

/// A parsed delta.
#[derive(Debug)]
pub struct Delta<'a> {
    chunks: Vec<(BatchFrame, Vec<Instruction<'a>>)>,
}

impl<'a> Delta<'a> {
    /// # Errors
    /// If the delta is truncated, inconsistent or beyond a limit.
    pub fn parse(mut bytes: &'a [u8]) -> Result<Self, InvalidDelta> {
        let (mut chunks, mut total, mut count) = (Vec::new(), 0, 0);
        while !bytes.is_empty() {
            let frame = BatchFrame::from_bytes(take(&mut bytes)?);
            if !(1..=CHUNK_MAX).contains(&(frame.length as usize)) {
                return Err(InvalidDelta("a chunk must have 1 byte to 8 MiB"));
            }
            total += frame.length as usize;
            if total > DELTA_BYTES_MAX || chunks.len() >= DECLARED_CHUNKS_MAX {
                return Err(InvalidDelta("a delta may describe at most 16 MiB and 10,000 chunks"));
            }
            let (mut instructions, mut left) = (Vec::new(), u64::from(frame.length));
            while left > 0 {
                count += 1;
                if count > INSTRUCTIONS_MAX {
                    return Err(InvalidDelta("the delta has too many instructions"));
                }
                let (instruction, len) = take_instruction(&mut bytes)?;
                let too_long = InvalidDelta("a chunk expands past its declared length");
                left = left.checked_sub(len).ok_or(too_long)?;
                instructions.push(instruction);
            }
            chunks.push((frame, instructions));
        }
        Ok(Self { chunks })
    }

    /// Returns the byte ranges of the base version that the delta copies, in order of use.
    pub fn base_ranges(&self) -> Vec<Range<u64>> {
        let instructions = self.chunks.iter().flat_map(|(_, instructions)| instructions);
        let copies = instructions.filter(|instruction| !instruction.blocks.is_empty());
        copies.map(|instruction| byte_range(&instruction.blocks)).collect()
    }

    /// Returns each chunk with its index. `base` has the bytes of each of [`Self::base_ranges`].
    /// The caller must verify the chunks against their hashes.
    pub fn rebuild(&self, base: &[impl AsRef<[u8]>]) -> Vec<(u32, Vec<u8>)> {
        let (mut base, mut rebuilt) = (base.iter(), Vec::new());
        for (frame, instructions) in &self.chunks {
            let mut chunk = Vec::with_capacity(frame.length as usize);
            for Instruction { literal, blocks } in instructions {
                chunk.extend_from_slice(literal);
                if !blocks.is_empty()
                    && let Some(copied) = base.next()
                {
                    chunk.extend_from_slice(copied.as_ref());
                }
            }
            rebuilt.push((frame.index, chunk));
        }
        rebuilt
    }
}

const TRUNCATED: InvalidDelta = InvalidDelta("the delta ends in the middle of a chunk");

fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N], InvalidDelta> {
    let (head, rest) = bytes.split_first_chunk::<N>().ok_or(TRUNCATED)?;
    *bytes = rest;
    Ok(*head)
}

/// Returns the next instruction and the number of bytes that it produces.
fn take_instruction<'a>(bytes: &mut &'a [u8]) -> Result<(Instruction<'a>, u64), InvalidDelta> {
    let literal_len = u32::from_le_bytes(take(bytes)?);
    let count = u64::from(u32::from_le_bytes(take(bytes)?));
    let first = u64::from_le_bytes(take(bytes)?);
    let (literal, rest) = bytes.split_at_checked(literal_len as usize).ok_or(TRUNCATED)?;
    *bytes = rest;
    let end = first.checked_add(count).ok_or(InvalidDelta("a block number is too large"))?;
    let len = u64::from(literal_len) + count * BLOCK_LEN as u64;
    Ok((Instruction { literal, blocks: first..end }, len))
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{ProptestConfig, any, prop_assert, prop_assert_eq, proptest};

    use super::{BLOCK_LEN, Delta, DeltaEncoder, sign};

    fn encode(old: &[u8], new: &[u8]) -> Vec<u8> {
        let (mut encoder, mut delta) = (DeltaEncoder::default(), Vec::new());
        encoder.add(0..100, &sign(old));
        encoder.encode(7, new, &mut delta);
        delta
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]

        #[test]
        fn an_edit_costs_its_bytes_and_three_blocks_and_is_rebuilt(
            old in vec(any::<u8>(), 16_000..20_000),
            start in 0..14_000_usize,
            removed in 0..2_000_usize,
            inserted in vec(any::<u8>(), 0..300),
        ) {
            let new = [&old[..start], &inserted[..], &old[start + removed..]].concat();
            let bytes = encode(&old, &new);
            prop_assert!(bytes.len() < inserted.len() + 3 * BLOCK_LEN + 64);
            let delta = Delta::parse(&bytes).expect("a valid delta");
            let ranges = delta.base_ranges().into_iter();
            let base: Vec<&[u8]> =
                ranges.map(|range| &old[range.start as usize..range.end as usize]).collect();
            prop_assert_eq!(delta.rebuild(&base), vec![(7, new)]);
            prop_assert!(Delta::parse(&bytes[..bytes.len() - 1]).is_err());
        }

        #[test]
        fn a_corrupt_delta_never_copies_more_than_its_declared_length(
            edits in vec((0..24_usize, any::<u8>()), 1..4),
        ) {
            let old = [1; 2 * BLOCK_LEN];
            let mut bytes = encode(&old, &old);
            for (at, byte) in edits {
                bytes[at] = byte;
            }
            if let Ok(delta) = Delta::parse(&bytes) {
                let ranges = delta.base_ranges().into_iter();
                let copied: u64 = ranges.map(|range| range.end - range.start).sum();
                let declared = delta.chunks.iter().map(|(frame, _)| u64::from(frame.length));
                prop_assert!(copied <= declared.sum::<u64>());
            }
        }
    }
}
