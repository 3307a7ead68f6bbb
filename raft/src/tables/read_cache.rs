//! A read view of the metadata storage engine, with a bounded cache for point lookups.
//!
//! Nearly every command reads the same few rows, such as its tenant, user and ACLs, and an engine
//! lookup costs many times a cache hit. The view is immutable, so the cache is never stale.
//! A row is cached on its second read: a listing or a batch reads thousands of rows once, and
//! copying those would cost almost as much as the lookups, and evict the hot rows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError, RwLock};

use raft_meta::tables::Visitor;
use raft_meta::{Reader, TableError};

use super::buffered::ROW_BYTES;
use super::{Engine, Snapshot};

const CACHE_BYTES_MAX: usize = 4 << 20;
/// Larger rows are not cached.
const ROW_BYTES_MAX: usize = 64 << 10;
/// How many first reads are remembered.
const MISSED_MAX: usize = 4_096;

pub(super) struct CachedView {
    tables: Box<dyn Snapshot>,
    cache: RwLock<Cache>,
}

#[derive(Default)]
struct Cache {
    rows: BTreeMap<Vec<u8>, Vec<u8>>,
    bytes: usize,
    /// The checksums of the keys that missed recently. A collision only caches a row early.
    missed: BTreeSet<u32>,
}

impl CachedView {
    pub(super) fn of(engine: &dyn Engine) -> Result<Arc<Self>, TableError> {
        Ok(Arc::new(Self { tables: engine.snapshot()?, cache: RwLock::default() }))
    }
}

impl Cache {
    fn put(&mut self, key: &[u8], value: &[u8]) {
        let bytes = key.len() + value.len() + ROW_BYTES;
        if bytes > ROW_BYTES_MAX {
            return;
        }
        if self.missed.insert(crc32c::crc32c(key)) {
            if self.missed.len() > MISSED_MAX {
                self.missed.clear();
            }
            return;
        }
        if self.bytes + bytes > CACHE_BYTES_MAX {
            // Evict everything: hot rows soon return.
            *self = Self::default();
        }
        if self.rows.insert(key.to_vec(), value.to_vec()).is_none() {
            self.bytes += bytes;
        }
    }
}

impl Reader for CachedView {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        let cache = self.cache.read().unwrap_or_else(PoisonError::into_inner);
        if let Some(value) = cache.rows.get(key) {
            return Ok(Some(value.clone()));
        }
        drop(cache);
        let value = self.tables.get(key)?;
        if let Some(value) = &value {
            self.cache.write().unwrap_or_else(PoisonError::into_inner).put(key, value);
        }
        Ok(value)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.tables.scan(from, to, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.tables.scan_back(from, to, visit)
    }
}

impl Snapshot for CachedView {
    fn apply_state(&self) -> Result<Option<Vec<u8>>, TableError> {
        self.tables.apply_state()
    }
}

#[cfg(test)]
mod tests {
    use super::super::memory::Memory;
    use super::super::{Engine, Writer};
    use super::{CACHE_BYTES_MAX, Cache, CachedView, MISSED_MAX, ROW_BYTES_MAX, Reader};

    #[test]
    fn only_a_row_that_is_read_again_is_cached() {
        let mut cache = Cache::default();
        for row in [0_usize].into_iter().chain(0..2 * MISSED_MAX) {
            cache.put(&row.to_be_bytes(), b"value");
        }
        assert!(cache.missed.len() <= MISSED_MAX);
        assert_eq!(Vec::from_iter(cache.rows.into_keys()), [0_usize.to_be_bytes().to_vec()]);
    }

    #[test]
    fn the_cache_is_bounded_and_returns_the_stored_values() {
        let engine = Memory::default();
        let lengths = [1, ROW_BYTES_MAX / 2, ROW_BYTES_MAX - 1, 2 * ROW_BYTES_MAX];
        let value = |row: usize| vec![row as u8; lengths[row % lengths.len()]];
        let rows = 4 * CACHE_BYTES_MAX / ROW_BYTES_MAX;
        let mut write = |tables: &mut dyn Writer| {
            (0..rows).try_for_each(|row| tables.put(&row.to_be_bytes(), &value(row)))?;
            Ok(Vec::new())
        };
        engine.write(&mut write, false).unwrap();
        let base = CachedView::of(&engine).unwrap();
        for row in (0..rows).chain(0..rows).flat_map(|row| [row, 0, row]) {
            let found = base.get(&row.to_be_bytes()).unwrap();
            assert!(found == Some(value(row)), "row {row}");
            let cache = base.cache.read().unwrap();
            let bytes: usize = cache.rows.values().map(Vec::len).sum();
            assert!(
                bytes <= cache.bytes && cache.bytes <= CACHE_BYTES_MAX,
                "{bytes} of {}",
                cache.bytes
            );
        }
        assert_eq!(base.get(b"none").unwrap(), None);
    }
}
