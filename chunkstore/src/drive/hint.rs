//! Hint files. Each lists the records of one pack (an append-only shard file), so that startup can
//! build the drive's index without scanning the pack, as in Bitcask.
//!
//! A hint file is a sequence of blocks that cover consecutive, durable ranges of the pack. It is
//! only a cache, synced when the pack closes: from the first invalid block on, the pack is scanned.

use node_base::Timestamp;
use node_world::File;

use super::index::{Entry, Marker, RecordKind, ShardId};
use super::record::RecordCodec;

const MAGIC: [u8; 4] = *b"SDht";
const HEADER_LEN: usize = 32;
const ENTRY_LEN: usize = 40;
/// Entries per block, which bounds the reader's memory.
pub(crate) const ENTRIES_MAX: usize = 1 << 14;

/// Appends a block to `out`.
///
/// ```text
///  0   4  magic "SDht"
///  4   4  number of entries
///  8   8  start of the pack range that the block covers
/// 16   8  end of that range
/// 24   8  check: keyed BLAKE3 of pack number, this block's offset, bytes 0..24 and the entries
/// 32      entries of 40 bytes:
///           0  16  shard id
///          16   8  offset of the record
///          24   4  length of its body
///          28   1  kind: 1 shard, 2 moved to trash, 3 restored from trash, 4 tombstone
///          29   3  zero
///          32   8  time of the move to the trash, in milliseconds
/// ```
pub(crate) fn write(
    codec: &RecordCodec,
    pack: u32,
    at: u64,
    span: (u64, u64),
    entries: &[Entry],
    out: &mut Vec<u8>,
) {
    let mut body = Vec::with_capacity(entries.len() * ENTRY_LEN);
    for entry in entries {
        let (kind, time) = match entry.kind {
            RecordKind::Shard => (1, 0),
            RecordKind::Marker(Marker::Trash(at)) => (2, at.millis()),
            RecordKind::Marker(Marker::Restore) => (3, 0),
            RecordKind::Marker(Marker::Tombstone) => (4, 0),
        };
        body.extend_from_slice(&entry.shard_id.0.to_be_bytes());
        body.extend_from_slice(&entry.at.to_le_bytes());
        body.extend_from_slice(&entry.body_len.to_le_bytes());
        body.extend_from_slice(&[kind, 0, 0, 0]);
        body.extend_from_slice(&i64::to_le_bytes(time));
    }
    let mut header = [0; 24];
    header[..4].copy_from_slice(&MAGIC);
    header[4..8].copy_from_slice(&(entries.len() as u32).to_le_bytes());
    header[8..16].copy_from_slice(&span.0.to_le_bytes());
    header[16..].copy_from_slice(&span.1.to_le_bytes());
    out.extend_from_slice(&header);
    out.extend_from_slice(&codec.check(pack, at, &[&header, &body]));
    out.extend_from_slice(&body);
}

/// How far the valid blocks of a hint file reach.
pub(crate) struct Coverage {
    /// The end of the covered range in the pack.
    pub(crate) to: u64,
    /// The offset of the next block in the hint file.
    pub(crate) end: u64,
}

/// Calls `each` for every entry, up to the first block that is invalid or exceeds `pack_len`.
/// Also returns whether a valid block exceeds it, which means that the pack has lost durable data.
pub(crate) fn read(
    file: &dyn File,
    codec: &RecordCodec,
    pack: u32,
    pack_len: u64,
    mut each: impl FnMut(&Entry),
) -> (Coverage, bool) {
    let len = file.len().unwrap_or(0);
    let mut covered = Coverage { to: 0, end: 0 };
    let mut body = Vec::new();
    while covered.end + HEADER_LEN as u64 <= len {
        let mut header = [0; HEADER_LEN];
        if file.read_at(&mut header, covered.end).is_err() {
            break;
        }
        let count = u32::from_le_bytes(four(&header[4..8])) as usize;
        let (from, to) =
            (u64::from_le_bytes(eight(&header[8..16])), u64::from_le_bytes(eight(&header[16..24])));
        let end = covered.end + (HEADER_LEN + count * ENTRY_LEN) as u64;
        let follows = from == covered.to && from <= to;
        if header[..4] != MAGIC || count > ENTRIES_MAX || end > len || !follows {
            break;
        }
        body.resize(count * ENTRY_LEN, 0);
        let is_read = file.read_at(&mut body, covered.end + HEADER_LEN as u64).is_ok();
        if !is_read || header[24..] != codec.check(pack, covered.end, &[&header[..24], &body]) {
            break;
        }
        if to > pack_len {
            return (covered, true);
        }
        let Some(entries) = body.as_chunks::<ENTRY_LEN>().0.iter().map(entry).collect() else {
            break;
        };
        let entries: Vec<Entry> = entries;
        entries.iter().for_each(&mut each);
        covered = Coverage { to, end };
    }
    (covered, false)
}

fn entry(bytes: &[u8; ENTRY_LEN]) -> Option<Entry> {
    let mut shard_id = [0; 16];
    shard_id.copy_from_slice(&bytes[..16]);
    let kind = match bytes[28] {
        1 => RecordKind::Shard,
        2 => {
            let at = i64::from_le_bytes(eight(&bytes[32..]));
            RecordKind::Marker(Marker::Trash(Timestamp::from_millis(at)))
        }
        3 => RecordKind::Marker(Marker::Restore),
        4 => RecordKind::Marker(Marker::Tombstone),
        _ => return None,
    };
    Some(Entry {
        shard_id: ShardId(u128::from_be_bytes(shard_id)),
        at: u64::from_le_bytes(eight(&bytes[16..24])),
        body_len: u32::from_le_bytes(four(&bytes[24..28])),
        kind,
    })
}

fn four(bytes: &[u8]) -> [u8; 4] {
    let mut four = [0; 4];
    four.copy_from_slice(bytes);
    four
}

fn eight(bytes: &[u8]) -> [u8; 8] {
    let mut eight = [0; 8];
    eight.copy_from_slice(bytes);
    eight
}

#[cfg(test)]
mod tests {
    use std::io;

    use node_base::{DriveId, Timestamp};
    use node_world::File;
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};
    use proptest::sample::Index;

    use super::{read, write};
    use crate::drive::index::{Entry, Marker, RecordKind, ShardId};
    use crate::drive::record::RecordCodec;
    use crate::keys::MaskKey;

    struct MemoryFile(Vec<u8>);

    impl File for MemoryFile {
        fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
            let from = self.0.get(offset as usize..).unwrap_or_default();
            let part = from.get(..buffer.len()).ok_or(io::ErrorKind::UnexpectedEof)?;
            buffer.copy_from_slice(part);
            Ok(())
        }

        fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
            Err(io::ErrorKind::PermissionDenied.into())
        }

        fn len(&self) -> io::Result<u64> {
            Ok(self.0.len() as u64)
        }

        fn set_len(&self, _: u64) -> io::Result<()> {
            Err(io::ErrorKind::PermissionDenied.into())
        }

        fn sync_data(&self) -> io::Result<()> {
            Ok(())
        }
    }

    fn read_entries(bytes: Vec<u8>) -> Vec<Entry> {
        let mut entries = Vec::new();
        let codec = RecordCodec::new(DriveId(7), &MaskKey::new(&[1; 32]));
        let (covered, _) = read(&MemoryFile(bytes), &codec, 9, 900, |entry| entries.push(*entry));
        assert!(covered.to <= 900, "no more than the pack has");
        entries
    }

    proptest! {
        #[test]
        fn damaged_hints_yield_a_prefix_of_the_entries(
            changes in vec(any::<(Index, u8)>(), 0..4), end: Index, noise: Vec<u8>,
        ) {
            let kind =
                [RecordKind::Shard, RecordKind::Marker(Marker::Trash(Timestamp::from_millis(5)))];
            let entry = |at: u64| Entry {
                shard_id: ShardId(u128::from(at)), at, body_len: 8, kind: kind[at as usize % 2],
            };
            let entries: Vec<Entry> = (0..9).map(entry).collect();
            let codec = RecordCodec::new(DriveId(7), &MaskKey::new(&[1; 32]));
            let mut bytes = Vec::new();
            for (number, block) in entries.chunks(3).enumerate() {
                let span = (number as u64 * 300, number as u64 * 300 + 300);
                let at = bytes.len() as u64;
                write(&codec, 9, at, span, block, &mut bytes);
            }
            prop_assert_eq!(&read_entries(bytes.clone()), &entries);
            for (at, value) in changes {
                let at = at.index(bytes.len());
                bytes[at] = value;
            }
            bytes.truncate(end.index(bytes.len() + 1));
            bytes.extend(&noise);
            let left = read_entries(bytes);
            prop_assert!(entries.starts_with(&left) && left.len().is_multiple_of(3), "{:?}", left);
            prop_assert!(read_entries(noise).is_empty());
        }
    }
}
