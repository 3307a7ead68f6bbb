//! The append-only file of an index's changes. It is never synced: a lost tail is only stale.

use std::fs::File;
use std::io::{BufReader, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use api_search_types::reserve::{self, DiskWork};
use node_base::crypto::SEAL_OVERHEAD;

use super::{PASSAGES_MAX, Stamp, normalize};
use crate::{IndexCipher, IndexError, Key, Result, check_key, files};

const HEADER_BYTES: usize = 48;
/// The longest record that a caller can keep with a key.
const RECORD_BYTES_MAX: usize = 16 << 20;
/// The count of a change that removes its key.
const REMOVED: u32 = u32::MAX;

/// What is known about a key's vectors, apart from their values.
#[derive(Clone)]
pub(super) struct Content {
    pub(super) stamp: Stamp,
    pub(super) count: u32,
    pub(super) record: Box<[u8]>,
}

/// One change.
///
/// ```text
/// dimension u32 | key u32 | count u32 | record length u32 | stamp [32]
/// count x dimension f32 | record | CRC-32C u32
/// ```
///
/// Numbers are little-endian. In an encrypted log, the header, each vector and the rest are sealed
/// separately, and bound to their offsets.
pub(super) struct Change {
    pub(super) key: Key,
    /// `None` if the key is removed.
    pub(super) content: Option<Content>,
    /// The vectors, concatenated.
    pub(super) values: Vec<f32>,
}

impl Change {
    /// Validates and normalises the arguments of a put.
    pub(super) fn put(
        key: Key,
        stamp: Stamp,
        vectors: &[Vec<f32>],
        record: &[u8],
        dimension: usize,
    ) -> Result<Self> {
        check_key(key)?;
        if record.len() > RECORD_BYTES_MAX {
            return Err(IndexError::Invalid(format!("a record exceeds {RECORD_BYTES_MAX} bytes")));
        }
        let content = Content { stamp, count: vectors.len() as u32, record: record.into() };
        Ok(Self { key, content: Some(content), values: normalize(vectors, dimension)? })
    }

    pub(super) fn removal(key: Key) -> Self {
        Self { key, content: None, values: Vec::new() }
    }
}

/// A clone reads the changes that existed when it was made.
#[derive(Clone)]
pub(super) struct Log {
    file: Arc<File>,
    dir: Arc<Path>,
    dimension: usize,
    length: u64,
    cipher: Option<IndexCipher>,
}

impl Log {
    /// Opens a log, passes each change and the offset of its values to `apply`, and cuts the file
    /// at the first change that is damaged or has another dimension.
    pub(super) fn open(
        path: &Path,
        dimension: usize,
        cipher: Option<IndexCipher>,
        mut apply: impl FnMut(&Change, u64),
    ) -> Result<Self> {
        let file = files::open(path)?;
        let dir = path.parent().unwrap_or(path).into();
        let mut log =
            Self { length: file.metadata()?.len(), file: Arc::new(file), dir, dimension, cipher };
        let intact = log.replay(0, |change, offset| {
            apply(change, offset);
            Ok(())
        })?;
        if intact < log.length {
            tracing::warn!(path = %path.display(), intact, "truncated a damaged vector log");
            log.file.set_len(intact)?;
            log.length = intact;
        }
        Ok(log)
    }

    /// Creates an empty log of the same kind, in place of any file at `path`.
    pub(super) fn create_like(&self, path: &Path) -> Result<Self> {
        files::remove_file(path)?;
        Self::open(path, self.dimension, self.cipher.clone(), |_, _| ())
    }

    /// Returns the size in the file of a piece.
    fn stored(&self, bytes: usize) -> usize {
        bytes + if self.cipher.is_some() { SEAL_OVERHEAD } else { 0 }
    }

    /// Appends the piece at `offset` to `bytes`, and advances the offset. Returns `false` if the
    /// piece is incomplete or cannot be decrypted.
    fn read_piece(
        &self,
        reader: &mut impl Read,
        offset: &mut u64,
        size: usize,
        bytes: &mut Vec<u8>,
    ) -> Result<bool> {
        let (start, context, stored) = (bytes.len(), offset.to_le_bytes(), self.stored(size));
        *offset += stored as u64;
        if *offset > self.length {
            return Ok(false);
        }
        bytes.resize(start + stored, 0);
        reader.read_exact(&mut bytes[start..])?;
        if let Some(cipher) = &self.cipher {
            let Ok(plain) = cipher.open(&context, &bytes[start..]) else { return Ok(false) };
            bytes.truncate(start);
            bytes.extend(plain);
        }
        Ok(true)
    }

    /// Returns the sizes of the pieces after a header.
    fn pieces(&self, vectors: usize, record_bytes: usize) -> impl Iterator<Item = usize> + use<> {
        let vectors = if self.dimension == 0 { 0 } else { vectors };
        std::iter::repeat_n(4 * self.dimension, vectors).chain([record_bytes + 4])
    }

    pub(super) fn length(&self) -> u64 {
        self.length
    }

    /// Reads the changes from `offset` on, and returns where the intact ones end.
    pub(super) fn replay(
        &self,
        mut offset: u64,
        mut apply: impl FnMut(&Change, u64) -> Result<()>,
    ) -> Result<u64> {
        let mut reader = BufReader::with_capacity(1 << 20, &*self.file);
        reader.seek(SeekFrom::Start(offset))?;
        let (mut bytes, mut end) = (Vec::new(), offset);
        while self.read_piece(&mut reader, &mut end, HEADER_BYTES, &mut bytes)? {
            let header: [u8; HEADER_BYTES] = *bytes.first_chunk().expect("it was just read");
            let values_at = end;
            let number = |place: usize| u32::from_le_bytes(header.as_chunks().0[place]);
            let (dimension, key, count) = (number(0) as usize, number(1), number(2));
            let vectors = if count == REMOVED { 0 } else { count as usize };
            let record_bytes = number(3) as usize;
            if dimension != self.dimension
                || vectors > PASSAGES_MAX
                || record_bytes > RECORD_BYTES_MAX
            {
                break;
            }
            for size in self.pieces(vectors, record_bytes) {
                if !self.read_piece(&mut reader, &mut end, size, &mut bytes)? {
                    return Ok(offset);
                }
            }
            let Some(body) = files::strip_checksum(&bytes) else { break };
            let stamp = *header.last_chunk().expect("the header ends with the stamp");
            let (values, record) = body[HEADER_BYTES..].split_at(4 * vectors * dimension);
            let content =
                (count != REMOVED).then(|| Content { stamp, count, record: record.into() });
            let change = Change { key, content, values: decode(values) };
            apply(&change, values_at)?;
            offset = end;
            bytes.clear();
        }
        Ok(offset)
    }

    /// Appends a change and returns the offset of its values.
    pub(super) fn append(&mut self, change: &Change) -> Result<u64> {
        let removed = Content { stamp: Stamp::default(), count: REMOVED, record: Box::default() };
        let Content { stamp, count, record } = change.content.as_ref().unwrap_or(&removed);
        let mut bytes = Vec::with_capacity(HEADER_BYTES + 4 * change.values.len() + 4);
        let numbers = [self.dimension as u32, change.key, *count, record.len() as u32];
        bytes.extend(numbers.map(u32::to_le_bytes).concat());
        bytes.extend(stamp);
        bytes.extend(change.values.iter().flat_map(|value| value.to_le_bytes()));
        bytes.extend_from_slice(record);
        bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
        if let Some(cipher) = &self.cipher {
            let (plain, mut start) = (std::mem::take(&mut bytes), 0);
            let vectors = if *count == REMOVED { 0 } else { *count as usize };
            for size in std::iter::once(HEADER_BYTES).chain(self.pieces(vectors, record.len())) {
                let offset = self.length + bytes.len() as u64;
                bytes.extend(cipher.seal(&offset.to_le_bytes(), &plain[start..start + size]));
                start += size;
            }
        }
        reserve::check(DiskWork::Indexing, &self.dir, bytes.len() as u64)?;
        self.file.write_all_at(&bytes, self.length)?;
        let offset = self.length + self.stored(HEADER_BYTES) as u64;
        self.length += bytes.len() as u64;
        Ok(offset)
    }

    /// Reads one vector of the change whose values start at `offset`.
    pub(super) fn read_vector(&self, offset: u64, passage: u32) -> Result<Vec<f32>> {
        let mut bytes = vec![0; self.stored(4 * self.dimension)];
        let offset = offset + u64::from(passage) * bytes.len() as u64;
        self.file.read_exact_at(&mut bytes, offset)?;
        if let Some(cipher) = &self.cipher {
            bytes = cipher.open(&offset.to_le_bytes(), &bytes)?;
        }
        Ok(decode(&bytes))
    }
}

fn decode(bytes: &[u8]) -> Vec<f32> {
    bytes.as_chunks().0.iter().map(|value| f32::from_le_bytes(*value)).collect()
}
