//! A write buffer in front of the metadata storage engine, like the memtables of an LSM tree.
//!
//! The Raft log provides durability, and an engine commit costs more than a typical command. So
//! transactions commit to an in-memory *layer* of versioned rows. A flush freezes that layer, opens
//! a new one, and writes each frozen row once, in one durable transaction, while reads and writes
//! continue. The same transaction stores `state`, the encoded Raft position of those rows.
//!
//! A snapshot is a view of the engine, the layers above it, and a transaction number. It never sees
//! the writes of later transactions.

mod changes;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, Weak};
use std::vec;

use raft_meta::tables::Visitor;
use raft_meta::{Reader, RowCache, TableError, Transaction, Writer, scan_over};

pub(crate) use self::changes::ChangedRows;
use super::memtable::{Memtable, PREFETCH_MAX};
use super::read_cache::CachedView;
use super::{Engine, Replacement, Snapshot, Work, Write};

/// Above this many bytes of changes, a flush starts early and runs beside further writes.
const FLUSH_BYTES: usize = 32 << 20;
/// Above this many, the writer waits for a flush, and all other writes wait with it.
const BYTES_MAX: usize = 2 * FLUSH_BYTES;
/// After that wait, the next flush has to start within this many more bytes.
const GRACE_BYTES: usize = FLUSH_BYTES / 2;
/// The memory overhead of a row.
pub(super) const ROW_BYTES: usize = 128;
/// A tombstone counts for more than its size, because every scan has to skip it.
const TOMBSTONE_BYTES: usize = 1 << 10;
/// A scan copies rows from a layer in pages that grow between these sizes. Most scans are short.
const PAGE_MIN: usize = 8;
const PAGE_MAX: usize = 512;
/// Prepared writes up to this size are committed without a thread that may block.
const SMALL_BYTES: usize = 256 << 10;
/// The rows that transactions keep in their cache.
const CACHED_ROWS: usize = 4_096;

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) struct Buffered {
    below: Arc<dyn Engine>,
    buffer: Arc<Mutex<Buffer>>,
    /// Held by the writer. A transaction that fails leaves no cache.
    writing: Mutex<Option<RowCache>>,
    /// Serializes flushes.
    flushing: Mutex<()>,
}

struct Buffer {
    view: ReadView,
    /// The number of the last flushed transaction.
    flushed: u64,
    /// The number of the latest transaction that a snapshot can see.
    seen: u64,
    /// The size of the open layer.
    bytes: usize,
    /// The size at which it is full.
    bytes_max: usize,
}

#[derive(Clone)]
struct ReadView {
    base: Arc<CachedView>,
    /// Oldest first. All but the last are frozen.
    layers: Vec<Arc<Layer>>,
    /// The number of the latest transaction.
    at: u64,
    state: Option<Vec<u8>>,
    buffer: Weak<Mutex<Buffer>>,
}

/// The writes of a transaction that has run and is not committed. Dropping them changes nothing.
pub(crate) struct PreparedWrites {
    /// The number of the transaction that they follow.
    after: u64,
    cache: RowCache,
    list: WriteList,
}

/// Writes in the order in which they are to be inserted.
pub(crate) struct WriteList {
    /// Each key, followed by its value.
    bytes: Vec<u8>,
    /// The length of each key, and of its value unless the row is deleted.
    lengths: Vec<(usize, Option<usize>)>,
}

impl WriteList {
    pub(crate) fn new() -> Self {
        Self { bytes: Vec::with_capacity(4 << 10), lengths: Vec::with_capacity(PREFETCH_MAX) }
    }

    pub(crate) fn push(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value.unwrap_or_default());
        self.lengths.push((key.len(), value.map(<[u8]>::len)));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lengths.is_empty()
    }

    pub(crate) fn byte_len(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Write<'_>> {
        let mut rest = self.bytes.as_slice();
        self.lengths.iter().map(move |&(key_len, value_len)| {
            let (row, later) = rest.split_at(key_len + value_len.unwrap_or(0));
            let (key, value) = row.split_at(key_len);
            rest = later;
            (key, value_len.and(Some(value)))
        })
    }
}

#[derive(Default)]
struct Layer {
    rows: RwLock<Memtable>,
    /// One more than that of the layer before.
    number: u64,
}

impl Buffered {
    pub(crate) fn over(below: Arc<dyn Engine>) -> Result<Self, TableError> {
        let base = CachedView::of(&*below)?;
        let state = base.apply_state()?;
        let buffer = Arc::new_cyclic(|buffer| {
            let layers = vec![Arc::default()];
            let view = ReadView { base, layers, at: 0, state, buffer: Weak::clone(buffer) };
            Mutex::new(Buffer { view, flushed: 0, seen: 0, bytes: 0, bytes_max: BYTES_MAX })
        });
        Ok(Self { below, buffer, writing: Mutex::default(), flushing: Mutex::default() })
    }

    /// Stalls the writer of a full buffer. A flush that is running has a caller who will start the
    /// next one, so the writer waits only for the rest of it. Otherwise it flushes itself.
    fn make_room(&self) -> Result<(), TableError> {
        if self.flushing.try_lock().is_ok() {
            return self.sync();
        }
        let _flushed = lock(&self.flushing);
        lock(&self.buffer).bytes_max = BYTES_MAX + GRACE_BYTES;
        Ok(())
    }

    /// Runs `work` in a transaction without committing it. `work` also gets the prior state.
    pub(crate) fn prepare<T>(
        &self,
        work: impl FnOnce(&dyn Snapshot, &mut dyn Writer) -> Option<T>,
    ) -> Option<(PreparedWrites, T)> {
        let mut writing = lock(&self.writing);
        let before = lock(&self.buffer).view.clone();
        let cache = writing.take().unwrap_or_else(|| RowCache::new(CACHED_ROWS));
        let mut transaction = Transaction::new(&before, cache);
        let output = work(&before, &mut transaction)?;
        let mut list = WriteList::new();
        let cache = transaction.finish(|key, value| list.push(key, value));
        Some((PreparedWrites { after: before.at, cache, list }, output))
    }

    /// Commits prepared writes. Fails if another transaction has ended since they were prepared.
    pub(crate) fn commit(&self, writes: PreparedWrites, state: Vec<u8>) -> Result<(), TableError> {
        let is_full = {
            let (mut writing, mut buffer) = (lock(&self.writing), lock(&self.buffer));
            if buffer.view.at != writes.after {
                return Err(TableError::Invariant("prepared writes are out of date"));
            }
            let layer = buffer.open_layer();
            let mut rows = layer.rows.write().unwrap_or_else(PoisonError::into_inner);
            *writing = Some(buffer.commit_prepared(&mut rows, writes, state));
            buffer.is_full()
        };
        if is_full { self.make_room() } else { Ok(()) }
    }

    /// Like [`Self::commit`], but never blocks: it returns the writes if they are large, a lock is
    /// taken or a flush is due.
    #[must_use]
    pub(crate) fn try_commit(
        &self,
        writes: PreparedWrites,
        state: &[u8],
    ) -> Option<PreparedWrites> {
        let (Ok(mut writing), Ok(mut buffer)) = (self.writing.try_lock(), self.buffer.try_lock())
        else {
            return Some(writes);
        };
        if writes.list.bytes.len() > SMALL_BYTES
            || buffer.is_full()
            || buffer.view.at != writes.after
        {
            return Some(writes);
        }
        let layer = buffer.open_layer();
        let Ok(mut rows) = layer.rows.try_write() else { return Some(writes) };
        *writing = Some(buffer.commit_prepared(&mut rows, writes, state.to_vec()));
        None
    }
}

impl Engine for Buffered {
    fn is_deleted(&self) -> bool {
        self.below.is_deleted()
    }

    fn snapshot(&self) -> Result<Box<dyn Snapshot>, TableError> {
        Ok(Box::new(lock(&self.buffer).read_view()))
    }

    fn file_bytes(&self) -> u64 {
        self.below.file_bytes()
    }

    fn write(&self, work: Work<'_>, durable: bool) -> Result<(), TableError> {
        let mut writing = lock(&self.writing);
        let before = lock(&self.buffer).view.clone();
        let cache = writing.take().unwrap_or_else(|| RowCache::new(CACHED_ROWS));
        let mut transaction = Transaction::new(&before, cache);
        let state = work(&mut transaction)?;
        let (cache, is_full) = lock(&self.buffer).commit(transaction, state);
        *writing = Some(cache);
        drop(writing);
        if durable {
            return self.sync();
        }
        if is_full { self.make_room() } else { Ok(()) }
    }

    fn sync(&self) -> Result<(), TableError> {
        let _flushing = lock(&self.flushing);
        let Some((frozen, state, upto)) = lock(&self.buffer).freeze() else { return Ok(()) };
        let layers = frozen.iter().map(|it| it.rows.read().unwrap_or_else(PoisonError::into_inner));
        let layers: Vec<_> = layers.collect();
        self.below.flush(&Vec::from_iter(layers.iter().flat_map(|rows| rows.latest())), &state)?;
        let base = CachedView::of(&*self.below)?;
        lock(&self.buffer).finish_flush(base, frozen.len(), upto);
        Ok(())
    }

    fn is_flush_due(&self) -> bool {
        lock(&self.buffer).bytes > FLUSH_BYTES
    }

    fn replacement(&self) -> Result<Box<dyn Replacement>, TableError> {
        Ok(Box::new(UnbufferedReplacement(self.below.replacement()?)))
    }

    fn as_buffered(&self) -> Option<&Self> {
        Some(self)
    }
}

/// An incoming snapshot bypasses the buffer.
struct UnbufferedReplacement(Box<dyn Replacement>);

impl Replacement for UnbufferedReplacement {
    fn put(&mut self, rows: &[Write<'_>]) -> Result<(), TableError> {
        self.0.put(rows)
    }

    fn finish(self: Box<Self>, state: &[u8]) -> Result<Arc<dyn Engine>, TableError> {
        Ok(Arc::new(Buffered::over(self.0.finish(state)?)?))
    }
}

impl Buffer {
    fn read_view(&mut self) -> ReadView {
        self.seen = self.view.at;
        self.view.clone()
    }

    fn is_full(&self) -> bool {
        self.bytes > self.bytes_max
    }

    /// Returns the transaction's cache, and whether the open layer is full.
    fn commit(&mut self, transaction: Transaction<'_>, state: Vec<u8>) -> (RowCache, bool) {
        (self.view.at, self.view.state) = (self.view.at + 1, Some(state));
        let layer = self.open_layer();
        let mut rows = layer.rows.write().unwrap_or_else(PoisonError::into_inner);
        let mut list = WriteList::new();
        let cache = transaction.finish(|key, value| {
            list.push(key, value);
            if list.lengths.len() == PREFETCH_MAX {
                self.insert_all(&mut rows, &mut list);
            }
        });
        self.insert_all(&mut rows, &mut list);
        (cache, self.is_full())
    }

    /// Returns the transaction's cache. `rows` are those of the open layer.
    fn commit_prepared(
        &mut self,
        rows: &mut Memtable,
        mut writes: PreparedWrites,
        state: Vec<u8>,
    ) -> RowCache {
        (self.view.at, self.view.state) = (self.view.at + 1, Some(state));
        self.insert_all(rows, &mut writes.list);
        writes.cache
    }

    fn open_layer(&self) -> Arc<Layer> {
        Arc::clone(self.view.layers.last().expect("one layer is always open"))
    }

    /// Inserts the writes, and leaves the list empty.
    fn insert_all(&mut self, rows: &mut Memtable, list: &mut WriteList) {
        let mut writes = list.iter();
        for lengths in list.lengths.chunks(PREFETCH_MAX) {
            let mut group = [Write::default(); PREFETCH_MAX];
            let group = &mut group[..lengths.len()];
            for (slot, write) in group.iter_mut().zip(&mut writes) {
                *slot = write;
            }
            rows.prefetch(group);
            for write in group {
                self.insert(rows, *write);
            }
        }
        drop(writes);
        list.bytes.clear();
        list.lengths.clear();
    }

    fn insert(&mut self, rows: &mut Memtable, (key, value): Write<'_>) {
        if rows.insert((key, value), self.view.at, self.seen) {
            self.bytes += key.len() + value.map_or(TOMBSTONE_BYTES, <[u8]>::len) + ROW_BYTES;
        }
    }

    /// Returns the layers to flush, with their Raft position and last transaction number, or `None`
    /// if there are no changes.
    fn freeze(&mut self) -> Option<(Vec<Arc<Layer>>, Vec<u8>, u64)> {
        let view = &mut self.view;
        let state = view.state.clone().filter(|_| self.flushed < view.at)?;
        let frozen = view.layers.clone();
        let number = frozen.last().map_or(0, |layer| layer.number + 1);
        view.layers.push(Arc::new(Layer { number, ..Layer::default() }));
        (self.bytes, self.bytes_max) = (0, BYTES_MAX);
        Some((frozen, state, view.at))
    }

    /// Replaces the flushed layers with the engine view that contains them.
    fn finish_flush(&mut self, base: Arc<CachedView>, layers: usize, upto: u64) {
        self.view.layers.drain(..layers);
        self.view.base = base;
        self.flushed = upto;
    }
}

impl Layer {
    /// Returns the row as of transaction `at`. `Some(None)` is a tombstone.
    fn get(&self, key: &[u8], at: u64) -> Option<Option<Vec<u8>>> {
        let rows = self.rows.read().unwrap_or_else(PoisonError::into_inner);
        Some(rows.get(key, at)?.1.map(<[u8]>::to_vec))
    }
}

/// Iterates over a key range of a layer. It releases the lock between pages, so writes continue.
struct LayerScan<'a> {
    layer: &'a Layer,
    /// Only the writes of the transactions `after + 1..=at` count.
    after: u64,
    at: u64,
    range: (Vec<u8>, Vec<u8>),
    backwards: bool,
    page: vec::IntoIter<(Vec<u8>, Option<Vec<u8>>)>,
    /// The size of the next page, or zero after the last.
    next: usize,
}

impl<'a> LayerScan<'a> {
    fn new(layer: &'a Layer, at: u64, (from, to): (&[u8], &[u8]), backwards: bool) -> Self {
        let range = (from.to_vec(), to.to_vec());
        Self { layer, after: 0, at, range, backwards, page: Vec::new().into_iter(), next: PAGE_MIN }
    }

    fn load_page(&mut self) {
        let rows = self.layer.rows.read().unwrap_or_else(PoisonError::into_inner);
        let (from, to) = &self.range;
        let page =
            rows.range((from, to), (self.after, self.at), self.backwards, self.next).into_iter();
        let page: Vec<_> = page.map(|(key, it)| (key.to_vec(), it.map(<[u8]>::to_vec))).collect();
        let is_last = page.len() < self.next;
        self.next = if is_last { 0 } else { (self.next * 4).min(PAGE_MAX) };
        match page.last() {
            Some((key, _)) if self.backwards => self.range.1.clone_from(key),
            Some((key, _)) => self.range.0 = [key, &[0][..]].concat(),
            None => {}
        }
        self.page = page.into_iter();
    }
}

impl Iterator for LayerScan<'_> {
    type Item = (Vec<u8>, Option<Vec<u8>>);

    fn next(&mut self) -> Option<Self::Item> {
        if self.page.len() == 0 && self.next > 0 {
            self.load_page();
        }
        self.page.next()
    }
}

/// Merges a stack of layers with the engine's view.
struct MergedView<'a> {
    base: &'a CachedView,
    layers: &'a [Arc<Layer>],
    at: u64,
}

impl MergedView<'_> {
    fn visit(
        &self,
        (from, to): (&[u8], &[u8]),
        backwards: bool,
        visit: Visitor<'_>,
    ) -> Result<(), TableError> {
        if from >= to {
            return Ok(());
        }
        match self.layers.split_last() {
            Some((last, layers)) => {
                let changes = LayerScan::new(last, self.at, (from, to), backwards);
                let below = MergedView { layers, ..*self };
                scan_over(&below, changes, (from, to), backwards, visit)
            }
            None if backwards => self.base.scan_back(from, to, visit),
            None => self.base.scan(from, to, visit),
        }
    }
}

impl Reader for MergedView<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        match self.layers.iter().rev().find_map(|layer| layer.get(key, self.at)) {
            Some(value) => Ok(value),
            None => self.base.get(key),
        }
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.visit((from, to), false, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.visit((from, to), true, visit)
    }
}

impl ReadView {
    fn merged(&self) -> MergedView<'_> {
        MergedView { base: &self.base, layers: &self.layers, at: self.at }
    }
}

impl Reader for ReadView {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        self.merged().get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.merged().scan(from, to, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.merged().scan_back(from, to, visit)
    }
}

impl Snapshot for ReadView {
    fn apply_state(&self) -> Result<Option<Vec<u8>>, TableError> {
        Ok(self.state.clone())
    }

    fn advance(&self) -> Option<(Box<dyn Snapshot>, ChangedRows)> {
        let (view, changes) = self.successor()?;
        Some((Box::new(view), changes))
    }
}
