//! An ordered set of rows, stored in nearly full blocks. A `BTreeMap` leaves a third of its memory
//! unused, and a drive's index is a node's largest structure.

use std::collections::BTreeMap;
use std::fmt::Debug;

const BLOCK_ROWS: usize = 128;
/// The rows per block after a redistribution, at most.
const BLOCK_ROWS_FILLED: usize = BLOCK_ROWS - 4;
/// The adjacent blocks over which rows are redistributed.
const NEIGHBOURS: usize = 8;

pub(super) trait Row: Copy {
    /// Its default value is the lowest.
    type Key: Copy + Ord + Default + Debug;

    fn key(&self) -> Self::Key;
}

#[derive(Debug)]
pub(super) struct SortedRows<R: Row> {
    /// Sorted rows, by the lowest key that belongs in the block.
    blocks: BTreeMap<R::Key, Vec<R>>,
    len: usize,
}

impl<R: Row> Default for SortedRows<R> {
    fn default() -> Self {
        Self { blocks: BTreeMap::new(), len: 0 }
    }
}

impl<R: Row> SortedRows<R> {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, key: R::Key) -> Option<&R> {
        let (_, rows) = self.blocks.range(..=key).next_back()?;
        rows.get(rows.binary_search_by_key(&key, R::key).ok()?)
    }

    /// The caller must not change the row's key.
    pub(super) fn get_mut(&mut self, key: R::Key) -> Option<&mut R> {
        let (_, rows) = self.blocks.range_mut(..=key).next_back()?;
        let index = rows.binary_search_by_key(&key, R::key).ok()?;
        rows.get_mut(index)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &R> {
        self.blocks.values().flatten()
    }

    /// Returns the rows from `first` on, in order.
    pub(super) fn iter_from(&self, first: R::Key) -> impl Iterator<Item = &R> {
        let start = self.blocks.range(..=first).next_back().map_or(first, |(start, _)| *start);
        let blocks = self.blocks.range(start..).map(|(_, rows)| rows);
        blocks.flat_map(move |rows| &rows[rows.partition_point(|row| row.key() < first)..])
    }

    /// Stores the row that `make` derives from the current one with this key, and returns the
    /// current one.
    pub(super) fn put(&mut self, key: R::Key, make: impl FnOnce(Option<&R>) -> R) -> Option<R> {
        let (start, rows) = match self.blocks.range_mut(..=key).next_back() {
            Some((start, rows)) => (*start, rows),
            None => (R::Key::default(), self.blocks.entry(R::Key::default()).or_default()),
        };
        match rows.binary_search_by_key(&key, R::key) {
            Ok(index) => {
                let new = make(Some(&rows[index]));
                Some(std::mem::replace(&mut rows[index], new))
            }
            Err(index) => {
                rows.insert(index, make(None));
                self.len += 1;
                if rows.len() == BLOCK_ROWS {
                    self.redistribute(start);
                }
                None
            }
        }
    }

    pub(super) fn remove(&mut self, key: R::Key) -> Option<R> {
        let (&start, rows) = self.blocks.range_mut(..=key).next_back()?;
        let row = rows.remove(rows.binary_search_by_key(&key, R::key).ok()?);
        self.len -= 1;
        if rows.len() < BLOCK_ROWS / 3 && self.blocks.len() > 1 {
            self.redistribute(start);
        }
        Some(row)
    }

    /// Packs the rows to keep into new blocks. Each old block is freed as soon as it is read.
    pub(super) fn retain(&mut self, keep: impl FnMut(&R) -> bool) {
        let mut kept = std::mem::take(self).blocks.into_values().flatten().filter(keep).peekable();
        while let Some(first) = kept.peek() {
            let start = if self.len == 0 { R::Key::default() } else { first.key() };
            let mut rows = Vec::with_capacity(BLOCK_ROWS);
            rows.extend(kept.by_ref().take(BLOCK_ROWS_FILLED));
            self.len += rows.len();
            self.blocks.insert(start, rows);
        }
    }

    /// Spreads the rows of a block and its neighbours evenly over as few blocks as possible.
    fn redistribute(&mut self, block: R::Key) {
        let before = self.blocks.range(..=block).rev().take(NEIGHBOURS / 2).last();
        let first = before.map_or(block, |(start, _)| *start);
        let old = self.blocks.extract_if(first.., |_, _| true).take(NEIGHBOURS);
        // Reusing the blocks keeps the allocator's pages full.
        let mut spare: Vec<Vec<R>> = old.map(|(_, rows)| rows).collect();
        let all = spare.concat();
        let count = all.len().div_ceil(BLOCK_ROWS_FILLED).max(1);
        for number in 0..count {
            let mut rows = spare.pop().unwrap_or_else(|| Vec::with_capacity(BLOCK_ROWS));
            all[number * all.len() / count..(number + 1) * all.len() / count].clone_into(&mut rows);
            self.blocks.insert(if number == 0 { first } else { rows[0].key() }, rows);
        }
    }

    #[cfg(test)]
    pub(super) fn allocated_bytes(&self) -> usize {
        self.blocks.values().map(Vec::capacity).sum::<usize>() * size_of::<R>()
    }
}

impl<R: Row + PartialEq> PartialEq for SortedRows<R> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

#[cfg(test)]
mod tests {
    use super::{BTreeMap, Row, SortedRows};

    impl Row for (u32, u32) {
        type Key = u32;

        fn key(&self) -> u32 {
            self.0
        }
    }

    #[test]
    fn the_rows_match_their_model_and_stay_compact() {
        let (mut rows, mut model, mut seed) = (SortedRows::default(), BTreeMap::new(), 56_u64);
        // The insertions among eight steps, and the most memory afterwards, in percent of the rows.
        for (insertions, percent_max) in [(8, 115), (4, 230), (0, 308), (7, 115)] {
            for value in 0..20_000 {
                seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                let key = (seed >> 51) as u32;
                let next = model.range(key..).map(|(_, row)| row);
                assert!(rows.iter_from(key).take(2).eq(next.take(2)));
                assert_eq!(rows.get(key), model.get(&key));
                if value % 8 < insertions {
                    assert_eq!(rows.put(key, |_| (key, value)), model.insert(key, (key, value)));
                } else {
                    assert_eq!(rows.remove(key), model.remove(&key));
                }
            }
            assert!(rows.len() == model.len() && rows.iter().eq(model.values()));
            let percent = 100 * rows.allocated_bytes() / (rows.len() * size_of::<(u32, u32)>());
            assert!(percent <= percent_max, "{percent} % for {} rows", rows.len());
        }
        rows.retain(|(key, _)| *key > 100 && key % 3 == 0);
        model.retain(|key, _| *key > 100 && key % 3 == 0);
        assert_eq!(rows.put(1, |_| (1, 1)), model.insert(1, (1, 1)));
        assert!(rows.len() == model.len() && rows.iter().eq(model.values()));
        assert!(model.iter().all(|(key, row)| rows.get(*key) == Some(row)));
        assert!(100 * rows.allocated_bytes() <= 115 * rows.len() * size_of::<(u32, u32)>());
    }
}
