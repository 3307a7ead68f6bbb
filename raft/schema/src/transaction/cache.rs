//! The rows and short ranges that recent commands used.
//!
//! The cache is two-way set-associative: a key's hash selects two slots. That bounds memory, and
//! keys that are chosen to collide only cause misses. A row that was never reused is evicted first,
//! so the events and index entries that each command appends do not displace its folders.

use std::sync::Arc;

use crate::table::{Kind, split_kind};
use crate::tables::Decoded;

/// The size of the largest row that is cached, with its key.
pub(super) const ROW_BYTES_MAX: usize = 2 << 10;
/// The same for all rows of a range.
pub(super) const RANGE_BYTES_MAX: usize = 8 << 10;
const ROWS_PER_RANGE: usize = 8;
/// Tables whose kinds differ by a multiple of this invalidate each other's ranges.
const TABLES: usize = 512;

pub(super) type RangeRows = Arc<[(Vec<u8>, Vec<u8>)]>;

/// Passes from one [`Transaction`](super::Transaction) to the next. It is valid only while nothing
/// else writes to the store.
pub struct RowCache {
    pub(super) slots: Vec<Slot>,
    ranges: Vec<Option<CachedRange>>,
    /// Counts writes.
    pub(super) clock: u64,
    /// The clock at each table's last write.
    written_at: Vec<u64>,
}

/// A row, or the fact that there is none.
#[derive(Default)]
pub(super) struct Slot {
    /// The key and then the value.
    bytes: Vec<u8>,
    /// `None` in an unused slot.
    key_len: Option<usize>,
    exists: bool,
    /// The clock at a write that only this slot holds.
    pub(super) dirty_at: Option<u64>,
    /// Whether this value has been read.
    pub(super) was_read: bool,
    /// Whether a read has found this key here, with any value.
    pub(super) was_reused: bool,
    pub(super) decoded: Decoded,
}

struct CachedRange {
    from: Vec<u8>,
    to: Vec<u8>,
    read_at: u64,
    rows: RangeRows,
}

impl Slot {
    pub(super) fn key(&self) -> &[u8] {
        &self.bytes[..self.key_len.unwrap_or(0)]
    }

    fn holds(&self, key: &[u8]) -> bool {
        self.key_len == Some(key.len()) && self.key() == key
    }

    pub(super) fn value(&self) -> Option<&[u8]> {
        self.key_len.filter(|_| self.exists).map(|start| &self.bytes[start..])
    }

    pub(super) fn fill(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.bytes.clear();
        self.bytes.reserve_exact(key.len() + value.map_or(0, <[u8]>::len));
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value.unwrap_or_default());
        (self.key_len, self.exists) = (Some(key.len()), value.is_some());
        (self.dirty_at, self.was_read, self.decoded) = (None, false, None);
    }

    /// Marks the slot as clean, and returns its write if it had one.
    pub(super) fn take_write(&mut self) -> Option<(Vec<u8>, Option<Vec<u8>>)> {
        self.dirty_at.take().map(|_| (self.key().to_vec(), self.value().map(<[u8]>::to_vec)))
    }
}

impl RowCache {
    /// Returns an empty cache for this many rows.
    pub fn new(rows: usize) -> Self {
        Self {
            slots: (0..rows.max(1)).map(|_| Slot::default()).collect(),
            ranges: (0..=rows / ROWS_PER_RANGE).map(|_| None).collect(),
            clock: 0,
            written_at: vec![0; TABLES],
        }
    }

    /// Returns the position of the key's slot and `true`, or else the one to evict and `false`.
    pub(super) fn find(&self, key: &[u8]) -> (usize, bool) {
        let pair @ [first, second] = positions(key, self.slots.len());
        if let Some(at) = pair.into_iter().find(|at| self.slots[*at].holds(key)) {
            return (at, true);
        }
        let rank = |at: usize| (self.slots[at].was_reused, self.slots[at].key_len.is_some());
        (if rank(second) < rank(first) { second } else { first }, false)
    }

    /// Removes a row, with its write.
    pub(super) fn forget(&mut self, key: &[u8]) {
        if let (at, true) = self.find(key) {
            self.slots[at] = Slot::default();
        }
    }

    /// Invalidates the ranges of the key's table.
    pub(super) fn note_write(&mut self, key: &[u8]) {
        self.clock += 1;
        match split_kind(key) {
            Some((kind, _)) => self.written_at[usize::from(kind) % TABLES] = self.clock,
            None => self.written_at.fill(self.clock),
        }
    }

    /// Returns the clock at the last write that may have been in `from..to`.
    pub(super) fn last_write(&self, from: &[u8], to: &[u8]) -> u64 {
        only_table(from, to).map_or(self.clock, |kind| self.written_at[usize::from(kind) % TABLES])
    }

    pub(super) fn range(&self, from: &[u8], to: &[u8]) -> Option<RangeRows> {
        positions(from, self.ranges.len()).into_iter().find_map(|at| {
            let range = self.ranges[at].as_ref()?;
            (range.from == from && range.to == to && self.last_write(from, to) <= range.read_at)
                .then(|| Arc::clone(&range.rows))
        })
    }

    /// Takes an unused slot or that of an outdated copy, or else evicts the older range.
    pub(super) fn insert_range(&mut self, from: &[u8], to: &[u8], rows: RangeRows) {
        let ([first, second], read_at) = (positions(from, self.ranges.len()), self.clock);
        let rank = |at: usize| {
            let range = self.ranges[at].as_ref()?;
            (range.from != from || range.to != to).then_some(range.read_at)
        };
        let at = if rank(second) < rank(first) { second } else { first };
        self.ranges[at] = Some(CachedRange { from: from.to_vec(), to: to.to_vec(), read_at, rows });
    }
}

fn only_table(from: &[u8], to: &[u8]) -> Option<Kind> {
    let ((first, _), (last, parts)) = (split_kind(from)?, split_kind(to)?);
    (first == last || (parts.is_empty() && first.checked_add(1) == Some(last))).then_some(first)
}

/// Hashes a key to a pair of numbers below `count`. The last of an odd count pairs with itself.
fn positions(key: &[u8], count: usize) -> [usize; 2] {
    let mix = |hash: u64, word: u64| {
        let product = u128::from(hash ^ word) * 0x9E37_79B9_7F4A_7C15;
        (product >> 64) as u64 ^ product as u64
    };
    let (words, rest) = key.as_chunks::<8>();
    let hash = words.iter().map(|word| u64::from_le_bytes(*word)).fold(0, mix);
    let hash = mix(hash, rest.iter().fold(1, |word, byte| word << 8 | u64::from(*byte)));
    let first = ((u128::from(hash) * count as u128) >> 64) as usize;
    [first, (first ^ 1).min(count - 1)]
}
