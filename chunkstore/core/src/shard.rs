//! The header that precedes every shard, on disk and on the network.
//!
//! It makes a shard self-describing: a chunk can be identified, verified and decoded without the
//! metadata store. The format is released, so later versions must keep reading it.

use std::ops::Range;

use node_base::limits::CHUNK_MAX;
use node_base::{Generation, Profile, Sha256, TenantId};
use twox_hash::XxHash3_128;

use crate::compress::Compression;
use crate::envelope;
use crate::stripe::{Form, Shape};

pub const HEADER_LEN: usize = 96;
/// The position of the chunk's SHA-256 in an encoded header.
pub const HASH_RANGE: Range<usize> = 28..60;

const MAGIC: [u8; 4] = *b"SDsh";
const VERSION: u8 = 2;
const VERSION_ENCRYPTED: u8 = 3;
const VERSION_CHUNK_CHECKSUM: u8 = 4;

/// Identifies a stored chunk. The generation distinguishes separate writes of the same content.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ChunkKey {
    pub tenant: TenantId,
    pub hash: Sha256,
    pub generation: Generation,
}

/// A shard's chunk, encoding and checksum.
///
/// ```text
///   0   4  magic "SDsh"
///   4   1  version: 2, 3 if the stored chunk is encrypted, or 4 with a checksum of the chunk
///   5   1  form: 1 full copies, 2 erasure-coded stripe
///   6   1  compression: 1 plain, 2 zstd
///   7   1  number of data shards
///   8   1  number of parity shards
///   9   1  index of this shard
///  10   2  zero
///  12  16  tenant
///  28  32  SHA-256 of the plain chunk
///  60   8  generation
///  68   4  length of the stored chunk
///  72   4  length of the plain chunk
///  76   4  length of this shard
///  80  16  versions 2 and 3: XXH3-128 of this shard's bytes
///  80   8  version 4: the lower half of that
///  88   8  version 4: the `ChunkChecksum`
///  96
/// ```
///
/// Numbers are little-endian. The first five bytes identify any future version. The shard length
/// is redundant: it serves as a check, and lets a reader skip a shard of unknown encoding.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ShardHeader {
    pub key: ChunkKey,
    pub shape: Shape,
    pub compression: Compression,
    pub is_encrypted: bool,
    pub index: u8,
    pub plain_len: usize,
    pub checksum: Checksum,
}

/// Detects accidental corruption. Only the chunk's SHA-256 detects tampering.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Checksum {
    /// Covers the shard's bytes.
    Shard(u128),
    /// Also covers the chunk. Needs feature level 6. The header of an encrypted shard is never
    /// written with it, because it would confirm a guess of the content.
    ShardAndChunk { shard: u64, chunk: ChunkChecksum },
}

/// Verifies a decoded chunk faster than its SHA-256: the lower half of the XXH3-128 of the plain
/// chunk, seeded with the first eight bytes of the SHA-256.
///
/// It covers the bytes that a reader gets, and so both decoding and decompression. The seed binds
/// it to the chunk that the reader asked for. It also keeps a user from choosing content whose
/// damage XXH3 would miss.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ChunkChecksum(u64);

impl ChunkChecksum {
    /// A writer must have verified that `plain` has this hash.
    pub fn of(hash: &Sha256, plain: &[u8]) -> Self {
        let seed = u64::from_le_bytes(std::array::from_fn(|at| hash.0[at]));
        Self(XxHash3_128::oneshot_with_seed(seed, plain) as u64)
    }
}

impl Checksum {
    /// Adds the checksum of the whole chunk, if there is one.
    #[must_use]
    pub fn with_chunk(self, chunk: Option<ChunkChecksum>) -> Self {
        let shard = match self {
            Self::Shard(shard) => shard as u64,
            Self::ShardAndChunk { shard, .. } => shard,
        };
        chunk.map_or(self, |chunk| Self::ShardAndChunk { shard, chunk })
    }

    pub fn chunk(self) -> Option<ChunkChecksum> {
        match self {
            Self::Shard(_) => None,
            Self::ShardAndChunk { chunk, .. } => Some(chunk),
        }
    }

    /// Returns the last 16 bytes of a header.
    pub fn to_le_bytes(self) -> [u8; 16] {
        match self {
            Self::Shard(shard) => shard,
            Self::ShardAndChunk { shard, chunk } => u128::from(chunk.0) << 64 | u128::from(shard),
        }
        .to_le_bytes()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HeaderError {
    #[error("a shard header is {HEADER_LEN} bytes and starts with SDsh")]
    NotAHeader,
    #[error("the shard header has version {0}, and only versions 2 to 4 are known here")]
    Version(u8),
    #[error("the shard header's {0} is out of bounds")]
    Field(&'static str),
}

pub fn checksum(shard: &[u8]) -> Checksum {
    Checksum::Shard(XxHash3_128::oneshot(shard))
}

impl ShardHeader {
    pub fn matches(&self, shard: &[u8]) -> bool {
        shard.len() == self.shape.shard_len() && self.for_shard(self.index, shard) == *self
    }

    /// Whether the header has a checksum of the chunk, and that shows `plain` to have this hash.
    /// Otherwise only computing the hash can decide.
    pub fn confirms(&self, hash: &Sha256, plain: &[u8]) -> bool {
        self.checksum.chunk().is_some_and(|chunk| chunk == ChunkChecksum::of(hash, plain))
    }

    /// Returns the header of another shard of this chunk, in the same version.
    #[must_use]
    pub fn for_shard(&self, index: u8, shard: &[u8]) -> Self {
        Self { index, checksum: checksum(shard).with_chunk(self.checksum.chunk()), ..*self }
    }

    /// Whether the two shards can be decoded together. Versions 2 and 4 can: their bytes are the
    /// same, and a write that is repeated during an upgrade may leave some of each.
    pub fn has_encoding_of(&self, other: &Self) -> bool {
        Self { index: other.index, checksum: other.checksum, ..*self } == *other
    }

    /// # Panics
    /// If an encrypted shard has a checksum of its chunk.
    pub fn encode(&self) -> [u8; HEADER_LEN] {
        let version = match self.checksum {
            Checksum::Shard(_) if self.is_encrypted => VERSION_ENCRYPTED,
            Checksum::Shard(_) => VERSION,
            Checksum::ShardAndChunk { .. } => {
                assert!(!self.is_encrypted, "a checksum of the plain chunk would reveal it");
                VERSION_CHUNK_CHECKSUM
            }
        };
        let mut bytes = [0; HEADER_LEN];
        let mut at = 0;
        let mut put = |part: &[u8]| {
            bytes[at..at + part.len()].copy_from_slice(part);
            at += part.len();
        };
        let form = match self.shape.form {
            Form::Copies => 1,
            Form::Stripe => 2,
        };
        let compression = match self.compression {
            Compression::Plain => 1,
            Compression::Zstd => 2,
        };
        // Each length is at most CHUNK_MAX plus the encryption overhead.
        let len = |len: usize| (len as u32).to_le_bytes();
        put(&MAGIC);
        put(&[version, form, compression]);
        put(&[self.shape.profile.data, self.shape.profile.parity, self.index, 0, 0]);
        put(&self.key.tenant.to_bytes());
        put(&self.key.hash.0);
        put(&self.key.generation.0.to_le_bytes());
        put(&len(self.shape.stored_len));
        put(&len(self.plain_len));
        put(&len(self.shape.shard_len()));
        put(&self.checksum.to_le_bytes());
        bytes
    }

    /// # Errors
    /// If any field has a value that [`ShardHeader::encode`] cannot produce.
    pub fn decode(bytes: &[u8]) -> Result<Self, HeaderError> {
        let bytes: &[u8; HEADER_LEN] = bytes.try_into().map_err(|_| HeaderError::NotAHeader)?;
        if bytes[..4] != MAGIC {
            return Err(HeaderError::NotAHeader);
        }
        let checksum = match bytes[4] {
            VERSION | VERSION_ENCRYPTED => Checksum::Shard(u128::from_le_bytes(part(bytes, 80))),
            VERSION_CHUNK_CHECKSUM => Checksum::ShardAndChunk {
                shard: u64::from_le_bytes(part(bytes, 80)),
                chunk: ChunkChecksum(u64::from_le_bytes(part(bytes, 88))),
            },
            version => return Err(HeaderError::Version(version)),
        };
        let form = match bytes[5] {
            1 => Form::Copies,
            2 => Form::Stripe,
            _ => return Err(HeaderError::Field("form")),
        };
        let compression = match bytes[6] {
            1 => Compression::Plain,
            2 => Compression::Zstd,
            _ => return Err(HeaderError::Field("compression")),
        };
        let header = Self {
            key: ChunkKey {
                tenant: TenantId::from_bytes(part(bytes, 12)),
                hash: Sha256(part(bytes, HASH_RANGE.start)),
                generation: Generation(u64::from_le_bytes(part(bytes, 60))),
            },
            shape: Shape {
                profile: Profile { data: bytes[7], parity: bytes[8] },
                form,
                stored_len: u32::from_le_bytes(part(bytes, 68)) as usize,
            },
            compression,
            is_encrypted: bytes[4] == VERSION_ENCRYPTED,
            index: bytes[9],
            plain_len: u32::from_le_bytes(part(bytes, 72)) as usize,
            checksum,
        };
        header.check(u32::from_le_bytes(part(bytes, 76)) as usize)?;
        if bytes[10..12] != [0, 0] {
            return Err(HeaderError::Field("reserved bytes"));
        }
        Ok(header)
    }

    fn check(&self, shard_len: usize) -> Result<(), HeaderError> {
        let Shape { profile, stored_len, .. } = self.shape;
        let overhead = if self.is_encrypted { envelope::OVERHEAD } else { 0 };
        let inner_len = stored_len.saturating_sub(overhead);
        let bounds = 1..=CHUNK_MAX;
        let checks = [
            (profile.data > 0 && profile.shards() < 256, "profile"),
            (usize::from(self.index) < self.shape.shards(), "index"),
            (bounds.contains(&inner_len), "stored length"),
            (bounds.contains(&self.plain_len), "plain length"),
            (self.compression == Compression::Zstd || inner_len == self.plain_len, "plain length"),
            // `shard_len` divides by the number of data shards.
            (profile.data > 0 && shard_len == self.shape.shard_len(), "shard length"),
        ];
        match checks.iter().find(|(holds, _)| !holds) {
            Some((_, field)) => Err(HeaderError::Field(field)),
            None => Ok(()),
        }
    }
}

fn part<const N: usize>(bytes: &[u8; HEADER_LEN], at: usize) -> [u8; N] {
    let mut part = [0; N];
    part.copy_from_slice(&bytes[at..at + N]);
    part
}

#[cfg(test)]
mod tests {
    use node_base::{Generation, Profile, TenantId, sha256};
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};

    use super::{ChunkChecksum, ChunkKey, HEADER_LEN, HeaderError, ShardHeader, checksum};
    use crate::compress::Compression;
    use crate::stripe::Shape;

    const GOLDEN: &[u8] = include_bytes!("../golden/shard-v2.bin");
    const GOLDEN_V4: &[u8] = include_bytes!("../golden/shard-v4.bin");

    fn sample() -> ShardHeader {
        ShardHeader {
            key: ChunkKey {
                tenant: TenantId::from(0x0192_0000_0000_0000_0000_0000_0000_0007),
                hash: sha256(b"plain"),
                generation: Generation(0x0102_0304_0506),
            },
            shape: Shape::new(Profile { data: 4, parity: 2 }, 200_001),
            compression: Compression::Zstd,
            is_encrypted: false,
            index: 5,
            plain_len: 400_000,
            checksum: checksum(b"shard"),
        }
    }

    #[test]
    fn the_golden_header_is_read_by_every_later_build() {
        assert_eq!(ShardHeader::decode(GOLDEN), Ok(sample()));
        assert_eq!(sample().encode()[..], *GOLDEN);
    }

    fn with_chunk_checksum(header: ShardHeader, plain: &[u8]) -> ShardHeader {
        let chunk = ChunkChecksum::of(&header.key.hash, plain);
        ShardHeader { checksum: header.checksum.with_chunk(Some(chunk)), ..header }
    }

    #[test]
    fn the_golden_header_of_version_4_is_read_by_every_later_build() {
        // XXH3 treats long input differently.
        let plain: Vec<u8> = (0..400_000_usize).map(|at| (at % 251) as u8).collect();
        let header = with_chunk_checksum(sample(), &plain);
        assert_eq!(ShardHeader::decode(GOLDEN_V4), Ok(header));
        assert_eq!(header.encode()[..], *GOLDEN_V4);
    }

    proptest! {
        #[test]
        fn a_chunk_checksum_confirms_only_its_content_and_its_hash(
            plain in vec(any::<u8>(), 1..3_000), at: usize, bit in 0..8_u8,
        ) {
            let (header, hash) = (with_chunk_checksum(sample(), &plain), sample().key.hash);
            let (at, mut altered) = (at % plain.len(), plain.clone());
            altered[at] ^= 1 << bit;
            prop_assert!(header.confirms(&hash, &plain));
            prop_assert!(!header.confirms(&hash, &altered));
            prop_assert!(!header.confirms(&hash, &plain[..at]));
            prop_assert!(!header.confirms(&sha256(b"another"), &plain));
            prop_assert!(!sample().confirms(&hash, &plain));
        }

        #[test]
        fn another_shard_keeps_the_version(body in vec(any::<u8>(), 1..300), at: usize) {
            let shape = Shape::new(Profile { data: 1, parity: 1 }, body.len());
            let old = ShardHeader { shape, index: 0, ..sample() };
            let mut altered = body.clone();
            altered[at % body.len()] ^= 1;
            for first in [old, with_chunk_checksum(old, b"plain")] {
                let second = first.for_shard(1, &body);
                prop_assert!(second.matches(&body) && !second.matches(&altered));
                prop_assert!(second.index == 1 && second.has_encoding_of(&old));
                prop_assert_eq!(second.checksum.chunk(), first.checksum.chunk());
            }
        }

        #[test]
        fn headers_round_trip(
            tenant: u128,
            generation: u64,
            pair in (1..20_u8, 0..5_u8),
            stored_len in 1..(8_usize << 20) + 1,
            index in 0..25_u8,
            has_chunk_checksum: bool,
        ) {
            let shape = Shape::new(Profile { data: pair.0, parity: pair.1 }, stored_len);
            let mut header = ShardHeader { shape, index, plain_len: stored_len, ..sample() };
            header.key.tenant = TenantId::from(tenant);
            header.key.generation = Generation(generation);
            header.compression = Compression::Plain;
            if has_chunk_checksum {
                header = with_chunk_checksum(header, &tenant.to_le_bytes());
            }
            let decoded = ShardHeader::decode(&header.encode());
            if usize::from(index) < shape.shards() {
                prop_assert_eq!(decoded, Ok(header));
            } else {
                prop_assert_eq!(decoded, Err(HeaderError::Field("index")));
            }
        }

        #[test]
        fn arbitrary_bytes_do_not_panic(
            at in 0..HEADER_LEN, value: u8, noise in vec(any::<u8>(), 0..200),
        ) {
            let _ = ShardHeader::decode(&noise);
            let mut bytes = sample().encode();
            bytes[at] = value;
            if let Ok(header) = ShardHeader::decode(&bytes) {
                prop_assert!(header.encode() == bytes, "what is read is what was written");
            }
        }
    }

    #[test]
    fn every_field_is_checked() {
        let with = |at: usize, value: &[u8]| {
            let mut bytes = sample().encode();
            bytes[at..at + value.len()].copy_from_slice(value);
            ShardHeader::decode(&bytes).expect_err("the field is out of bounds").to_string()
        };
        let errors = [
            with(0, b"X"),
            with(4, &[5]),
            with(5, &[3]),
            with(6, &[0]),
            with(7, &[0]),
            with(7, &[255]),
            with(9, &[6]),
            with(10, &[1]),
            with(68, &[0; 4]),
            with(68, &[0xFF; 4]),
            with(72, &[0; 4]),
            with(76, &[1]),
        ];
        expect_test::expect![[r#"
            a shard header is 96 bytes and starts with SDsh
            the shard header has version 5, and only versions 2 to 4 are known here
            the shard header's form is out of bounds
            the shard header's compression is out of bounds
            the shard header's profile is out of bounds
            the shard header's profile is out of bounds
            the shard header's index is out of bounds
            the shard header's reserved bytes is out of bounds
            the shard header's stored length is out of bounds
            the shard header's stored length is out of bounds
            the shard header's plain length is out of bounds
            the shard header's shard length is out of bounds"#]]
        .assert_eq(&errors.join("\n"));
        assert_eq!(ShardHeader::decode(&[]), Err(HeaderError::NotAHeader));
    }
}
