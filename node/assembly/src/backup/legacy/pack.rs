//! A file of chunks.
//!
//! ```text
//! head   "SdBkPack" │ version u32 │ zero u32
//! bodies one chunk behind the other
//! list   for each: SHA-256 (32) │ offset u64 │ length u32
//! tail   BLAKE3 of the list (32) │ count u32 │ "SdBkTail"
//! ```
//!
//! Numbers are little-endian. The list is at the end because it is known there; its hash stands in
//! the manifests, and each body is proved by its own.

use std::path::Path;

use bytes::Buf;
use node_base::{Sha256, limits};
use node_world::{OpenMode, World};

use super::{BackupError, damaged, disk};

const MAGIC: &[u8; 8] = b"SdBkPack";
const TAIL_MAGIC: &[u8; 8] = b"SdBkTail";
const VERSION: u32 = 1;
const HEAD: u64 = 16;
const ENTRY: u64 = 44;
const TAIL: u64 = 44;
const CHUNKS_MAX: u64 = 1 << 20;

/// Where a chunk is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct At {
    pub(super) pack: u32,
    pub(super) offset: u64,
    pub(super) len: u32,
}

/// A pack that is whole as far as its list says. Its file is opened when a chunk is read: a folder
/// may have more packs than a process may have files open.
pub(super) struct Pack {
    pub(super) bytes: u64,
    /// Of the list.
    pub(super) hash: [u8; 32],
}

type Entry = (Sha256, u64, u32);

impl Pack {
    /// Opens a pack and reads its list.
    pub(super) fn open(world: &World, path: &Path) -> Result<(Self, Vec<Entry>), BackupError> {
        let file = world.disk().open(path, OpenMode::Read).map_err(disk("open", path))?;
        let bytes = file.len().map_err(disk("read", path))?;
        let wrong = || damaged(path, "it is truncated or is not a pack file");
        let read = |at: u64, len: u64| {
            let mut part = vec![0; usize::try_from(len).unwrap_or(0)];
            let read = file.read_at(&mut part, at);
            read.map_err(|error| damaged(path, format!("it cannot be read: {error}")))?;
            Ok::<_, BackupError>(part)
        };
        if bytes < HEAD + TAIL {
            return Err(wrong());
        }
        let head = read(0, HEAD)?;
        if !head.starts_with(MAGIC) {
            return Err(wrong());
        }
        if (&head[8..]).get_u32_le() != VERSION {
            return Err(BackupError::Newer { path: path.to_owned() });
        }
        let tail = read(bytes - TAIL, TAIL)?;
        let (hash, mut rest) = tail.split_first_chunk::<32>().ok_or_else(wrong)?;
        let count = u64::from(rest.get_u32_le());
        let room = bytes - HEAD - TAIL;
        if rest != TAIL_MAGIC || count > CHUNKS_MAX || count * ENTRY > room {
            return Err(wrong());
        }
        let begins = bytes - TAIL - count * ENTRY;
        let list = read(begins, count * ENTRY)?;
        if blake3::hash(&list) != *hash {
            return Err(damaged(path, "its index fails its checksum"));
        }
        let mut entries = Vec::with_capacity(count as usize);
        for mut entry in list.chunks_exact(ENTRY as usize) {
            let mut hash = [0; 32];
            entry.copy_to_slice(&mut hash);
            let (offset, len) = (entry.get_u64_le(), entry.get_u32_le());
            let fits = offset.checked_add(u64::from(len)).is_some_and(|end| end <= begins);
            if !fits || len as usize > limits::CHUNK_MAX {
                return Err(damaged(path, "its index points outside the file"));
            }
            entries.push((Sha256(hash), offset, len));
        }
        Ok((Self { bytes, hash: *hash }, entries))
    }
}
