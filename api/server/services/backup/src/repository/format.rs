//! The names and contents of a repository's objects. Structs are postcard, so their shape is fixed.

use std::collections::BTreeMap;
use std::fmt;

use bytes::BufMut;
use node_base::crypto::{KeyFingerprint, SecretKey};
use node_base::{Sha256, TenantId, Timestamp, sha256};
use node_world::World;
use serde::{Deserialize, Serialize};

pub(super) const VERSION: u32 = 2;
pub(super) const OWNER: &str = "owner";
pub(super) const KEYS: &str = "keys";
pub(super) const DATA: &str = "data";
pub(super) const MANIFESTS: &str = "manifests";
pub(super) const SNAPSHOTS: &str = "snapshots";
pub(super) const FOLDERS: [&str; 5] = [OWNER, KEYS, DATA, MANIFESTS, SNAPSHOTS];

const COMPRESSION_LEVEL: i32 = 1;

/// A key and a value, as the metadata store holds them.
pub type Row = (Vec<u8>, Vec<u8>);

/// Who writes to a target: a cluster for its backups, or for the archives of one tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Owner {
    pub cluster: u128,
    pub tenant: Option<TenantId>,
}

impl Owner {
    pub(super) fn object_name(self) -> String {
        format!("{VERSION}-{}", sha256(&encode(&("backup owner", self))))
    }
}

/// The key that a root key or an archive key gives to a repository. It decrypts nothing
/// else but the stored credentials in it.
#[derive(Debug, Clone)]
pub struct RepositoryKey {
    /// Of the key that the operator saved.
    pub fingerprint: KeyFingerprint,
    pub secret: SecretKey,
}

impl RepositoryKey {
    pub fn new(root: &SecretKey) -> Self {
        Self { fingerprint: root.fingerprint(), secret: api_ops::secrets::backup_key(root) }
    }

    /// Compresses and encrypts a blob, which opens only at this offset of this object.
    ///
    /// ```text
    /// sealed(plain length u32 │ zstd frame)    or, if that is no shorter,    sealed(0 u32 │ plain)
    /// ```
    pub(super) fn seal(&self, world: &World, path: &str, offset: u32, plain: &[u8]) -> Vec<u8> {
        let frame = zstd::bulk::compress(plain, COMPRESSION_LEVEL).ok();
        let body = match frame.filter(|frame| frame.len() < plain.len()) {
            Some(frame) => [&(plain.len() as u32).to_le_bytes()[..], &frame].concat(),
            None => [&[0; 4], plain].concat(),
        };
        self.secret.seal(world.random().to_le_bytes(), &context(path, offset), &body)
    }

    pub(super) fn open(
        &self,
        path: &str,
        offset: u32,
        sealed: &[u8],
        plain_max: usize,
    ) -> Option<Vec<u8>> {
        let body = self.secret.open(&context(path, offset), sealed).ok()?;
        let (len, rest) = body.split_first_chunk()?;
        match u32::from_le_bytes(*len) as usize {
            0 => Some(rest.to_vec()),
            len => zstd::bulk::decompress(rest, len.min(plain_max)).ok(),
        }
    }
}

fn context(path: &str, offset: u32) -> Vec<u8> {
    format!("{VERSION} {path} {offset}").into_bytes()
}

/// The name of an object: `NUMBER-FINGERPRINT-RANDOM`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Name {
    /// A snapshot's own number. For a pack, that of the newest snapshot when its writer began.
    pub(super) number: u32,
    pub(super) key: KeyFingerprint,
    pub(super) id: u128,
}

impl Name {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('-');
        let number = parts.next()?.parse().ok()?;
        let key = KeyFingerprint(u64::from_str_radix(parts.next()?, 16).ok()?.to_be_bytes());
        let id = u128::from_str_radix(parts.next()?, 16).ok()?;
        Some(Self { number, key, id }).filter(|name| name.to_string() == text)
    }

    /// Returns a hash of 12 bits, so that a set of them is small however many objects are damaged.
    /// A collision only causes an additional read.
    pub(super) fn tag(self) -> u16 {
        (self.id >> 32) as u16 & 0xfff
    }

    /// Returns the upload epoch of a pack's writer, which is the top of its id.
    pub(super) fn upload_epoch(self) -> u32 {
        (self.id >> 96) as u32
    }

    pub(super) fn random_pack_id(world: &World, upload_epoch: u32) -> u128 {
        (u128::from(upload_epoch) << 96) | (world.random() >> 32)
    }

    pub(super) fn path(self, folder: &str) -> String {
        format!("{folder}/{self}")
    }
}

impl fmt::Display for Name {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:08}-{}-{:032x}", self.number, self.key, self.id)
    }
}

/// Where a blob is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Location {
    pub(super) pack: Name,
    pub(super) offset: u32,
    pub(super) len: u32,
}

impl Location {
    pub(super) fn end(self) -> u64 {
        u64::from(self.offset) + u64::from(self.len)
    }
}

/// A blob of sorted rows.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Block {
    pub(super) first_key: Vec<u8>,
    pub(super) location: Location,
}

/// The summary of a snapshot, or the progress of its writer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct SnapshotInfo {
    /// Assigned when the snapshot is complete.
    pub number: u32,
    pub owner: Owner,
    /// When the writer began.
    pub at: Timestamp,
    /// The number of commands that the copied tables had applied.
    pub commands: u64,
    pub tables_bytes: u64,
    pub chunks: u64,
    pub chunk_bytes: u64,
    /// The part of `chunk_bytes` that has been processed.
    pub done_bytes: u64,
    /// Content that the target did not have, before compression.
    pub copied_chunks: u64,
    pub copied_bytes: u64,
    /// Content and metadata, as stored.
    pub uploaded_bytes: u64,
    pub verified_bytes: u64,
    /// Chunks of earlier snapshots that were missing or corrupt.
    pub damaged_chunks: u64,
    /// Chunks that the cluster has lost and the previous snapshot lacks.
    pub lost_chunks: u64,
}

/// What a snapshot consists of.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) tables: Vec<Block>,
    /// Rows from [`chunk_key`] to [`Location`].
    pub(super) chunk_index: Vec<Block>,
    /// The bytes that the snapshot uses of each pack.
    pub(super) packs: BTreeMap<Name, u64>,
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_stdvec(value).expect("the repository's types are serializable")
}

pub(super) fn chunk_key(tenant: TenantId, hash: Sha256) -> Vec<u8> {
    [&tenant.to_bytes()[..], &hash.0].concat()
}

pub(super) fn parse_chunk_key(key: &[u8]) -> Option<(TenantId, Sha256)> {
    let (tenant, hash) = key.split_first_chunk()?;
    Some((TenantId::from_bytes(*tenant), Sha256(hash.try_into().ok()?)))
}

/// Appends `key length u32 │ key │ value length u32 │ value` to a block.
pub(super) fn push_row(block: &mut Vec<u8>, key: &[u8], value: &[u8]) {
    for part in [key, value] {
        block.put_u32_le(part.len() as u32);
        block.extend_from_slice(part);
    }
}

pub(super) fn parse_rows(mut block: &[u8]) -> Option<Vec<Row>> {
    let part = |block: &mut &[u8]| {
        let len = u32::from_le_bytes(block.split_off(..4)?.try_into().ok()?);
        Some(block.split_off(..len as usize)?.to_vec())
    };
    let mut rows: Vec<Row> = Vec::new();
    while !block.is_empty() {
        rows.push((part(&mut block)?, part(&mut block)?));
    }
    rows.is_sorted_by(|a, b| a.0 < b.0).then_some(rows)
}
