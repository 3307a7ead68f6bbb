//! SHA-256 content addresses, and the generation numbers that distinguish writes of one chunk.

mod backend;
#[cfg(target_arch = "x86_64")]
mod blocks;
#[cfg(target_arch = "x86_64")]
mod lanes;
#[cfg(target_arch = "x86_64")]
mod pairs;
#[cfg(target_arch = "x86_64")]
mod vectors;

use std::fmt;
use std::str::FromStr;

use ring::digest::{self, Context};
use serde::{Deserialize, Serialize};

pub use backend::Backend;

/// The most messages that [`sha256_each`] hashes side by side.
pub const LANES_MAX: usize = 16;

/// The address of a chunk, or the checksum of a file. Its text form is lower-case hex.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Sha256(pub [u8; 32]);

pub fn sha256(bytes: &[u8]) -> Sha256 {
    from_digest(&digest::digest(&digest::SHA256, bytes))
}

/// Returns the SHA-256 of each of `messages`, in their order.
///
/// It hashes as many side by side as the processor can. For the full speed, pass [`LANES_MAX`]
/// messages of one length, or twice as many if their lengths differ.
pub fn sha256_each<'a>(messages: impl IntoIterator<Item = &'a [u8]>) -> Vec<Sha256> {
    backend::fastest(&messages.into_iter().collect::<Vec<_>>())
}

fn from_digest(digest: &digest::Digest) -> Sha256 {
    Sha256(digest.as_ref().try_into().expect("a SHA-256 has 32 bytes"))
}

#[derive(Clone)]
pub struct Sha256Hasher(Context);

impl Sha256Hasher {
    pub fn new() -> Self {
        Self(Context::new(&digest::SHA256))
    }

    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    pub fn finish(self) -> Sha256 {
        from_digest(&self.0.finish())
    }
}

impl Default for Sha256Hasher {
    fn default() -> Self {
        Self::new()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a SHA-256 is 64 hexadecimal digits")]
pub struct TryFromHexError;

impl fmt::Display for Sha256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digit = |nibble: u8| b"0123456789abcdef"[usize::from(nibble)];
        let digits = self.0.map(|byte| [digit(byte >> 4), digit(byte & 15)]);
        f.write_str(std::str::from_utf8(digits.as_flattened()).expect("digits are text"))
    }
}

impl fmt::Debug for Sha256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Sha256 {
    type Err = TryFromHexError;

    fn from_str(text: &str) -> Result<Self, TryFromHexError> {
        let mut bytes = [0; 32];
        hex::decode_to_slice(text, &mut bytes).map_err(|_| TryFromHexError)?;
        Ok(Self(bytes))
    }
}

/// Identifies one write of a chunk. Every shard carries it.
///
/// A chunk that is garbage-collected and uploaded again gets a new generation, so a delayed
/// deletion cannot remove the new shards, and shards of different encodings never mix. It is unique
/// in the cluster: the high 40 bits are a writer number, which a node obtains through Raft, and the
/// low 24 bits are that writer's counter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Generation(pub u64);

impl Generation {
    pub const PER_WRITER: u64 = 1 << 24;

    /// Returns `None` once the writer has used all [`Generation::PER_WRITER`] generations.
    pub fn new(writer: u64, count: u64) -> Option<Self> {
        (count < Self::PER_WRITER && writer < 1 << 40).then_some(Self(writer << 24 | count))
    }

    pub fn writer(self) -> u64 {
        self.0 >> 24
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use sha2::Digest;

    use super::{Backend, Generation, Sha256, Sha256Hasher, TryFromHexError, sha256, sha256_each};
    use crate::limits::CHUNK_MAX;

    #[test]
    fn the_published_test_vector_matches() {
        let hex = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(sha256(b"abc").to_string(), hex);
        assert_eq!(hex.parse(), Ok(sha256(b"abc")));
        assert_eq!(hex.to_uppercase().parse(), Ok(sha256(b"abc")));
    }

    proptest! {
        #[test]
        fn another_implementation_agrees(pieces in vec(vec(any::<u8>(), 0..200), 0..5)) {
            let whole = pieces.concat();
            let mut hasher = Sha256Hasher::new();
            pieces.iter().for_each(|piece| hasher.update(piece));
            let other = Sha256(sha2::Sha256::digest(&whole).into());
            prop_assert_eq!((sha256(&whole), hasher.finish()), (other, other));
        }

        #[test]
        fn every_back_end_agrees_with_sha2(
            lengths in vec(prop_oneof![9 => 0..700_usize, 1 => 0..9000_usize], 0..50),
            seed: u32,
        ) {
            let bytes = noise(9050, seed);
            let messages = lengths.iter().enumerate().map(|(at, length)| &bytes[at..at + length]);
            assert_all_agree(&messages.collect::<Vec<_>>());
        }
    }

    fn noise(length: usize, seed: u32) -> Vec<u8> {
        let next = |state: &u32| Some(state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223));
        let states = std::iter::successors(Some(seed), next);
        states.take(length).map(|state| state.to_be_bytes()[0]).collect()
    }

    fn assert_all_agree(messages: &[&[u8]]) {
        let expected: Vec<Sha256> =
            messages.iter().map(|message| Sha256(sha2::Sha256::digest(message).into())).collect();
        assert_eq!(sha256_each(messages.iter().copied()), expected);
        for backend in Backend::available() {
            assert_eq!(backend.sha256_each(messages), expected, "{}", backend.name());
        }
    }

    #[test]
    fn a_message_may_end_anywhere_in_a_block_and_beside_a_long_one() {
        // Its length in bits takes four bytes of the padding, like that of the longest chunk.
        const LONG: usize = CHUNK_MAX / 4;
        let bytes = noise(LONG, 1);
        let messages = [LONG].into_iter().chain(0..=256).map(|len| &bytes[LONG - len..]);
        assert_all_agree(&messages.collect::<Vec<_>>());
    }

    #[test]
    fn invalid_hex_is_rejected() {
        for text in ["", "ba78", &"g".repeat(64), &"é".repeat(32)] {
            assert_eq!(text.parse::<Sha256>(), Err(TryFromHexError));
        }
    }

    #[test]
    fn generations_of_two_writers_never_collide() {
        let last = Generation::new(7, Generation::PER_WRITER - 1);
        assert!(last < Generation::new(8, 0));
        assert_eq!(last.map(Generation::writer), Some(7));
        assert_eq!(Generation::new(7, Generation::PER_WRITER), None);
    }
}
