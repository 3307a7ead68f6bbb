//! The file of a ledger's rows: a sequence of frames, in little-endian byte order.
//!
//! ```text
//! rows: u32 | body length: u32 | checksum of the body: u32 | 4 keys of u32 per row | body
//! ```
//!
//! The body is a postcard list of [`Row`]s. A search reads only the keys of most frames.

use std::io;

use api_sync_core::{Base, Stamp, split};
use serde::{Deserialize, Serialize};

use crate::host::OpenFile;

pub(super) const FRAME_ROWS_MAX: usize = 256;
const BODY_BYTES_MAX: usize = 16 << 20;
const HEADER_BYTES: usize = 12;
const ROW_KEYS_BYTES: usize = 16;
const FILTER_SLOTS: usize = 1 << 18;

/// A base entry. The last row of an id is the current one. Times are in milliseconds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Row {
    pub(crate) path: String,
    pub(crate) base: Base,
    pub(crate) written_at: i64,
    /// The entry left the base.
    pub(crate) is_removed: bool,
}

/// What a row can be found by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key<'a> {
    Inode(u64),
    Id(&'a str),
    Name(&'a str),
    FolderPath(&'a str),
    /// A file's size, and its modification time as exactly as FAT stores it.
    Content(u64, i64),
}

impl Key<'_> {
    pub(crate) fn content(stamp: Stamp) -> Self {
        Self::Content(stamp.size, stamp.modified.div_euclid(2_000_000_000))
    }

    fn hash(self) -> u32 {
        match self {
            Self::Inode(number) => fnv(&[&[0], &number.to_le_bytes()]),
            Self::Id(id) => fnv(&[&[1], id.as_bytes()]),
            Self::Name(name) => fnv(&[&[2], name.as_bytes()]),
            Self::FolderPath(path) => fnv(&[&[3], path.as_bytes()]),
            Self::Content(size, time) => fnv(&[&[4], &size.to_le_bytes(), &time.to_le_bytes()]),
        }
    }
}

fn fnv(parts: &[&[u8]]) -> u32 {
    let bytes = parts.iter().copied().flatten();
    bytes.fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

impl Row {
    pub(crate) fn keys(&self) -> [Key<'_>; 4] {
        let Self { path, base, .. } = self;
        let last = match base {
            Base::File(file) => Key::content(file.stamp),
            Base::Folder { .. } => Key::FolderPath(path),
        };
        [Key::Inode(base.inode().number), Key::Id(base.id()), Key::Name(split(path).1), last]
    }
}

/// The size of the complete frames at the start of a file.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Extent {
    pub(super) bytes: u64,
    pub(super) frames: usize,
    pub(super) rows: usize,
}

impl Extent {
    fn add_frame(&mut self, rows: usize, body_bytes: usize) {
        self.bytes += (HEADER_BYTES + rows * ROW_KEYS_BYTES + body_bytes) as u64;
        self.frames += 1;
        self.rows += rows;
    }
}

pub(super) fn append(file: &dyn OpenFile, extent: &mut Extent, rows: &[Row]) -> io::Result<()> {
    for rows in rows.chunks(FRAME_ROWS_MAX) {
        let body = postcard::to_allocvec(rows).map_err(io::Error::other)?;
        let header = [rows.len() as u32, body.len() as u32, fnv(&[&body])];
        let words = header.into_iter().chain(rows.iter().flat_map(Row::keys).map(Key::hash));
        let mut frame: Vec<u8> = words.flat_map(u32::to_le_bytes).collect();
        frame.extend_from_slice(&body);
        file.write_at(&frame, extent.bytes)?;
        extent.add_frame(rows.len(), body.len());
    }
    Ok(())
}

/// Reads `len` bytes, or up to the end of the file.
pub(super) fn read(file: &dyn OpenFile, offset: u64, len: usize) -> io::Result<Vec<u8>> {
    let (mut bytes, mut filled) = (vec![0; len], 0);
    while filled < bytes.len() {
        match file.read_at(&mut bytes[filled..], offset + filled as u64)? {
            0 => bytes.truncate(filled),
            count => filled += count,
        }
    }
    Ok(bytes)
}

/// Visits the rows that have a wanted key hash, oldest first. Skips corrupt frames, and stops at
/// an incomplete one, which its owner may be writing.
pub(super) fn scan(
    file: &dyn OpenFile,
    is_wanted: impl Fn(u32) -> bool,
    mut visit: impl FnMut(Row),
) -> io::Result<Extent> {
    let (size, mut extent) = (file.size()?, Extent::default());
    let has_wanted = |keys: &[[u8; 4]]| keys.iter().any(|key| is_wanted(u32::from_le_bytes(*key)));
    while extent.bytes < size {
        let head = read(file, extent.bytes, HEADER_BYTES + FRAME_ROWS_MAX * ROW_KEYS_BYTES)?;
        let [rows, len, checksum, keys @ ..] = head.as_chunks::<4>().0 else { break };
        let [rows, len] = [rows, len].map(|word| u32::from_le_bytes(*word) as usize);
        let Some(keys) = keys.get(..rows.saturating_mul(4)) else { break };
        let start = extent.bytes + (HEADER_BYTES + rows * ROW_KEYS_BYTES) as u64;
        if rows == 0 || len > BODY_BYTES_MAX || start + len as u64 > size {
            break;
        }
        extent.add_frame(rows, len);
        if has_wanted(keys) {
            let body = read(file, start, len)?;
            if fnv(&[&body]) == u32::from_le_bytes(*checksum) {
                let rows: Vec<Row> = postcard::from_bytes(&body).unwrap_or_default();
                let wanted = rows.into_iter().zip(keys.chunks(4)).filter(|it| has_wanted(it.1));
                wanted.for_each(|(row, _)| visit(row));
            }
        }
    }
    Ok(extent)
}

/// Returns the rows that have one of the keys, and rarely others, oldest first.
pub(super) fn search(file: &dyn OpenFile, keys: &[Key<'_>]) -> io::Result<Vec<Row>> {
    let mut hashes: Vec<u32> = keys.iter().map(|key| key.hash()).collect();
    hashes.sort_unstable();
    let (mut filter, mut found) = (vec![false; FILTER_SLOTS], Vec::new());
    hashes.iter().for_each(|hash| filter[*hash as usize % FILTER_SLOTS] = true);
    let is_wanted =
        |hash| filter[hash as usize % FILTER_SLOTS] && hashes.binary_search(&hash).is_ok();
    scan(file, is_wanted, |row| found.push(row))?;
    Ok(found)
}
