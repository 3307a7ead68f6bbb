//! The write transaction that commands are applied in.
//!
//! Consecutive commands use mostly the same rows: the caller, the share, the folders above, and
//! counters. A transaction reads and writes them in a [`RowCache`], at the cost of one hash. A
//! write moves to an ordered map only if its slot is needed, or a scan has to see it. A refused
//! command is reverted from an undo log.

mod cache;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::ops::Range;

use crate::overlay::scan_changed;
use crate::tables::{Changes, Reader, TableError, ValueVisitor, Visitor, Writer};
pub use cache::RowCache;
use cache::{RANGE_BYTES_MAX, ROW_BYTES_MAX};

/// Collects writes over a snapshot. Dropping it discards them, and the cache.
pub struct Transaction<'a> {
    base: &'a dyn Reader,
    cache: RefCell<RowCache>,
    /// The cache's clock at the start.
    started_at: u64,
    /// The positions of all dirty slots, and of some that no longer are.
    dirty: RefCell<Vec<usize>>,
    /// The other writes. A dirty slot overrides its key here.
    ordered: RefCell<Changes>,
    savepoints: Vec<Savepoint>,
    undo: Vec<Undo>,
    undo_bytes: Vec<u8>,
}

struct Savepoint {
    clock: u64,
    undo_len: usize,
}

/// The state of a key before a write, as ranges of `undo_bytes`.
struct Undo {
    key: Range<usize>,
    /// The transaction's previous write to the key, if there was one.
    previous: Option<Option<Range<usize>>>,
}

fn fits(key: &[u8], value: Option<&[u8]>) -> bool {
    key.len() + value.map_or(0, <[u8]>::len) <= ROW_BYTES_MAX
}

impl<'a> Transaction<'a> {
    /// `cache` is new, or comes from the last transaction whose writes `base` shows.
    pub fn new(base: &'a dyn Reader, cache: RowCache) -> Self {
        Self {
            base,
            started_at: cache.clock,
            cache: RefCell::new(cache),
            dirty: RefCell::new(Vec::with_capacity(64)),
            ordered: RefCell::default(),
            savepoints: Vec::new(),
            undo: Vec::with_capacity(32),
            undo_bytes: Vec::with_capacity(4 << 10),
        }
    }

    /// Passes each key and its value, or `None` for a deletion, to `store`. Of two writes to a key,
    /// the later counts. Returns the cache for the next transaction.
    pub fn finish(self, mut store: impl FnMut(&[u8], Option<&[u8]>)) -> RowCache {
        let mut cache = self.cache.into_inner();
        for (key, value) in self.ordered.into_inner() {
            store(&key, value.as_deref());
        }
        for at in self.dirty.into_inner() {
            let slot = &mut cache.slots[at];
            if slot.dirty_at.take().is_some() {
                store(slot.key(), slot.value());
            }
        }
        cache
    }

    /// Returns the writes, and the cache for the next transaction.
    pub fn into_changes(self) -> (Changes, RowCache) {
        let mut changes = Changes::new();
        let cache = self.finish(|key, value| {
            changes.insert(key.to_vec(), value.map(<[u8]>::to_vec));
        });
        (changes, cache)
    }

    fn write(&mut self, key: &[u8], value: Option<&[u8]>) {
        let (cache, ordered) = (self.cache.get_mut(), self.ordered.get_mut());
        cache.note_write(key);
        let (at, is_cached) = cache.find(key);
        let slot = &mut cache.slots[at];
        let dirty_at = slot.dirty_at.filter(|_| is_cached);
        // Only the first write after a savepoint needs to be undone.
        if self.savepoints.last().is_some_and(|last| dirty_at.is_none_or(|at| at <= last.clock)) {
            let previous = match dirty_at {
                Some(_) => Some(slot.value()),
                None => ordered.get(key).map(Option::as_deref),
            };
            let log = &mut self.undo_bytes;
            let mut append = |bytes: &[u8]| {
                log.extend_from_slice(bytes);
                log.len() - bytes.len()..log.len()
            };
            self.undo.push(Undo { key: append(key), previous: previous.map(|it| it.map(append)) });
        }
        if !fits(key, value) {
            cache.forget(key);
            ordered.insert(key.to_vec(), value.map(<[u8]>::to_vec));
            return;
        }
        if dirty_at.is_none() {
            match slot.take_write() {
                Some((key, value)) => drop(ordered.insert(key, value)),
                None => self.dirty.get_mut().push(at),
            }
        }
        slot.fill(key, value);
        slot.was_reused &= is_cached;
        slot.dirty_at = Some(cache.clock);
    }

    fn scan_uncached(
        &self,
        (from, to): (&[u8], &[u8]),
        backwards: bool,
        visit: Visitor<'_>,
    ) -> Result<(), TableError> {
        if self.cache.borrow().last_write(from, to) <= self.started_at {
            return match backwards {
                true => self.base.scan_back(from, to, visit),
                false => self.base.scan(from, to, visit),
            };
        }
        // With no dirty slot left, a visitor's own reads and scans do not change `ordered`.
        for at in self.dirty.borrow_mut().drain(..) {
            self.ordered.borrow_mut().extend(self.cache.borrow_mut().slots[at].take_write());
        }
        scan_changed(self.base, &self.ordered.borrow(), (from, to), backwards, visit)
    }
}

impl Reader for Transaction<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        let mut found = None;
        self.with_value(key, &mut |value, _| found = Some(value.to_vec()))?;
        Ok(found)
    }

    fn with_value(&self, key: &[u8], visit: ValueVisitor<'_>) -> Result<(), TableError> {
        let mut cache = self.cache.borrow_mut();
        let (at, is_cached) = cache.find(key);
        let slot = &mut cache.slots[at];
        if !is_cached {
            let written = self.ordered.borrow().get(key).cloned();
            let value = written.map_or_else(|| self.base.get(key), Ok)?;
            if !fits(key, value.as_deref()) {
                value.iter().for_each(|value| visit(value, None));
                return Ok(());
            }
            if let Some((key, value)) = slot.take_write() {
                self.ordered.borrow_mut().insert(key, value);
            }
            slot.fill(key, value.as_deref());
        }
        let mut decoded = slot.decoded.take();
        if let Some(value) = slot.value() {
            // A counter is read once between writes, so its decoded form is not worth keeping.
            visit(value, slot.was_read.then_some(&mut decoded));
        }
        (slot.was_read, slot.was_reused, slot.decoded) = (true, is_cached, decoded);
        Ok(())
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        let cached = self.cache.borrow().range(from, to);
        if let Some(rows) = cached {
            let _ = rows.iter().try_for_each(|(key, value)| visit(key, value));
            return Ok(());
        }
        let (mut rows, mut bytes, mut is_complete) = (Vec::new(), 0, true);
        self.scan_uncached((from, to), false, &mut |key, value| {
            let flow = visit(key, value);
            bytes += key.len() + value.len() + 2 * size_of::<Vec<u8>>();
            is_complete &= flow.is_continue() && bytes <= RANGE_BYTES_MAX;
            if is_complete {
                rows.push((key.to_vec(), value.to_vec()));
            }
            flow
        })?;
        if is_complete {
            self.cache.borrow_mut().insert_range(from, to, rows.into());
        }
        Ok(())
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.scan_uncached((from, to), true, visit)
    }
}

impl Writer for Transaction<'_> {
    fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), TableError> {
        self.write(key, Some(value));
        Ok(())
    }

    fn delete(&mut self, key: &[u8]) -> Result<(), TableError> {
        self.write(key, None);
        Ok(())
    }

    fn begin_savepoint(&mut self) -> bool {
        let clock = self.cache.get_mut().clock;
        self.savepoints.push(Savepoint { clock, undo_len: self.undo.len() });
        true
    }

    fn end_savepoint(&mut self, keep: bool) {
        let savepoint = self.savepoints.pop().expect("a savepoint has begun");
        if !keep {
            let (cache, ordered) = (self.cache.get_mut(), self.ordered.get_mut());
            let log = &self.undo_bytes;
            for Undo { key, previous } in self.undo.drain(savepoint.undo_len..).rev() {
                let key = &log[key];
                cache.note_write(key);
                cache.forget(key);
                match previous {
                    Some(value) => ordered.insert(key.to_vec(), value.map(|at| log[at].to_vec())),
                    None => ordered.remove(key),
                };
            }
        }
        if self.savepoints.is_empty() {
            self.undo.clear();
            self.undo_bytes.clear();
        }
    }
}
