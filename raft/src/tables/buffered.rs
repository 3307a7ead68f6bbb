//! Tables whose latest changes are in memory, over an engine that is handed them every few seconds.
//!
//! The log makes commands durable, so an engine need not take each small transaction: what it does
//! for one (pages copied, trees balanced) costs more than the command itself. Here a transaction
//! ends in a *layer*: the new values of rows, each with the number of its transaction. When the
//! tables are to be durable the layer is closed, a new one takes what follows, and the engine below
//! is given each row of the closed one once, in one durable transaction, while reading and writing
//! go on. Database engines know such a layer as a memtable.
//!
//! A snapshot is a moment of the engine below, the layers over it, and the number of the latest
//! transaction: it does not see values of later ones.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::vec;

use raft_meta::tables::Visitor;
use raft_meta::{Reader, RowCache, TableError, Transaction, Writer, scan_over};

use super::base::Base;
use super::memtable::{Memtable, PREFETCH_MAX, Write};
use super::{Engine, Replacement, Row, Snapshot, Work};

/// Above this many bytes of changes, a flush starts early and runs beside further writes.
const FLUSH_BYTES: usize = 32 << 20;
/// Above this many, the writer itself flushes, and all other writes wait for that.
const BYTES_MAX: usize = 2 * FLUSH_BYTES;
/// What a row costs in a layer, beside its bytes.
pub(super) const ROW_BYTES: usize = 128;
/// What one that is gone counts for: whoever looks for what comes after it passes it each time.
const GONE_BYTES: usize = 1 << 10;
/// So many changes are taken from a layer at first when rows are visited, and at most. Most visits
/// end after a few rows.
const PAGE_MIN: usize = 8;
const PAGE_MAX: usize = 512;
/// Prepared writes up to this size are committed without a thread that may block.
const SMALL_BYTES: usize = 256 << 10;
/// The rows that transactions keep in their cache.
const CACHED_ROWS: usize = 4_096;

fn held<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// See the module.
pub(crate) struct Buffered {
    below: Arc<dyn Engine>,
    now: Mutex<Now>,
    /// Held by the writer. A transaction that fails leaves no cache.
    writing: Mutex<Option<RowCache>>,
    /// Held by who hands changes down.
    flushing: Mutex<()>,
}

struct Now {
    moment: Moment,
    /// The number of the latest transaction that the engine below has.
    flushed: u64,
    /// The number of the latest transaction of which there is a snapshot.
    seen: u64,
    /// The size of the changes that the engine below has not.
    bytes: usize,
}

/// One moment of the tables.
#[derive(Clone)]
struct Moment {
    base: Arc<Base>,
    /// The oldest first. All but the last are closed.
    layers: Vec<Arc<Layer>>,
    /// The number of the latest transaction.
    at: u64,
    note: Option<Vec<u8>>,
}

/// The writes of a transaction that has run and is not committed. Dropping them changes nothing.
pub(crate) struct PreparedWrites {
    /// The number of the transaction that they follow.
    after: u64,
    cache: RowCache,
    list: WriteList,
}

/// Writes in the order in which they are to be inserted.
struct WriteList {
    /// Each key, followed by its value.
    bytes: Vec<u8>,
    /// The length of each key, and of its value unless the row is deleted.
    lengths: Vec<(usize, Option<usize>)>,
}

impl WriteList {
    fn new() -> Self {
        Self { bytes: Vec::with_capacity(4 << 10), lengths: Vec::with_capacity(PREFETCH_MAX) }
    }

    fn push(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value.unwrap_or_default());
        self.lengths.push((key.len(), value.map(<[u8]>::len)));
    }
}

#[derive(Default)]
struct Layer(RwLock<Memtable>);

impl Buffered {
    pub(crate) fn over(below: Arc<dyn Engine>) -> Result<Self, TableError> {
        let base = Base::of(&*below)?;
        let note = base.note()?;
        let moment = Moment { base, layers: vec![Arc::default()], at: 0, note };
        let now = Mutex::new(Now { moment, flushed: 0, seen: 0, bytes: 0 });
        Ok(Self { below, now, writing: Mutex::default(), flushing: Mutex::default() })
    }

    /// Runs `work` in a transaction over the snapshot that it is shown, and holds its writes back.
    pub(crate) fn prepare<T>(
        &self,
        work: impl FnOnce(&dyn Snapshot, &mut dyn Writer) -> Option<T>,
    ) -> Option<(PreparedWrites, T)> {
        let mut writing = held(&self.writing);
        let before = held(&self.now).moment.clone();
        let cache = writing.take().unwrap_or_else(|| RowCache::new(CACHED_ROWS));
        let mut transaction = Transaction::new(&before, cache);
        let output = work(&before, &mut transaction)?;
        let mut list = WriteList::new();
        let cache = transaction.finish(|key, value| list.push(key, value));
        Some((PreparedWrites { after: before.at, cache, list }, output))
    }

    /// Commits prepared writes. Fails if another transaction has ended since they were prepared.
    pub(crate) fn commit(&self, writes: PreparedWrites, note: Vec<u8>) -> Result<(), TableError> {
        let is_full = {
            let (mut writing, mut now) = (held(&self.writing), held(&self.now));
            if now.moment.at != writes.after {
                return Err(TableError::Invariant("prepared writes are out of date"));
            }
            let layer = now.open_layer();
            let mut rows = layer.0.write().unwrap_or_else(PoisonError::into_inner);
            *writing = Some(now.take_prepared(&mut rows, writes, note));
            now.bytes > BYTES_MAX
        };
        if is_full { self.sync() } else { Ok(()) }
    }

    /// Like [`Self::commit`], but never blocks: it returns the writes if they are large, a lock is
    /// taken or a flush is due.
    #[must_use]
    pub(crate) fn try_commit(&self, writes: PreparedWrites, note: &[u8]) -> Option<PreparedWrites> {
        let (Ok(mut writing), Ok(mut now)) = (self.writing.try_lock(), self.now.try_lock()) else {
            return Some(writes);
        };
        if writes.list.bytes.len() > SMALL_BYTES
            || now.bytes > BYTES_MAX
            || now.moment.at != writes.after
        {
            return Some(writes);
        }
        let layer = now.open_layer();
        let Ok(mut rows) = layer.0.try_write() else { return Some(writes) };
        *writing = Some(now.take_prepared(&mut rows, writes, note.to_vec()));
        None
    }
}

impl Engine for Buffered {
    fn snapshot(&self) -> Result<Box<dyn Snapshot>, TableError> {
        let mut now = held(&self.now);
        now.seen = now.moment.at;
        Ok(Box::new(now.moment.clone()))
    }

    fn write(&self, work: Work<'_>, durable: bool) -> Result<(), TableError> {
        let mut writing = held(&self.writing);
        let before = held(&self.now).moment.clone();
        let cache = writing.take().unwrap_or_else(|| RowCache::new(CACHED_ROWS));
        let mut transaction = Transaction::new(&before, cache);
        let note = work(&mut transaction)?;
        let (cache, is_full) = held(&self.now).take(transaction, note);
        *writing = Some(cache);
        drop(writing);
        if durable || is_full { self.sync() } else { Ok(()) }
    }

    fn sync(&self) -> Result<(), TableError> {
        let _flushing = held(&self.flushing);
        let Some((closed, note, upto)) = held(&self.now).close() else { return Ok(()) };
        let hand_down = &mut |rows: &mut dyn Writer| {
            closed.iter().try_for_each(|layer| layer.hand_down(rows))?;
            Ok(note.clone())
        };
        self.below.write(hand_down, true)?;
        let base = Base::of(&*self.below)?;
        held(&self.now).rest_on(base, closed.len(), upto);
        Ok(())
    }

    fn is_flush_due(&self) -> bool {
        held(&self.now).bytes > FLUSH_BYTES
    }

    fn replacement(&self) -> Result<Box<dyn Replacement>, TableError> {
        Ok(Box::new(Filling(self.below.replacement()?)))
    }

    fn as_buffered(&self) -> Option<&Self> {
        Some(self)
    }
}

/// New tables are filled as they are, without a layer.
struct Filling(Box<dyn Replacement>);

impl Replacement for Filling {
    fn put(&mut self, rows: &[Row]) -> Result<(), TableError> {
        self.0.put(rows)
    }

    fn finish(self: Box<Self>, note: &[u8]) -> Result<Arc<dyn Engine>, TableError> {
        Ok(Arc::new(Buffered::over(self.0.finish(note)?)?))
    }
}

impl Now {
    /// Ends a transaction. Returns its cache, and whether the open layer is full.
    fn take(&mut self, transaction: Transaction<'_>, note: Vec<u8>) -> (RowCache, bool) {
        (self.moment.at, self.moment.note) = (self.moment.at + 1, Some(note));
        let layer = self.open_layer();
        let mut rows = layer.0.write().unwrap_or_else(PoisonError::into_inner);
        let mut list = WriteList::new();
        let cache = transaction.finish(|key, value| {
            list.push(key, value);
            if list.lengths.len() == PREFETCH_MAX {
                self.insert_all(&mut rows, &mut list);
            }
        });
        self.insert_all(&mut rows, &mut list);
        (cache, self.bytes > BYTES_MAX)
    }

    /// Ends a prepared transaction, and returns its cache. `rows` are those of the open layer.
    fn take_prepared(
        &mut self,
        rows: &mut Memtable,
        mut writes: PreparedWrites,
        note: Vec<u8>,
    ) -> RowCache {
        (self.moment.at, self.moment.note) = (self.moment.at + 1, Some(note));
        self.insert_all(rows, &mut writes.list);
        writes.cache
    }

    fn open_layer(&self) -> Arc<Layer> {
        Arc::clone(self.moment.layers.last().expect("one layer is always open"))
    }

    /// Inserts the writes, and leaves the list empty.
    fn insert_all(&mut self, rows: &mut Memtable, list: &mut WriteList) {
        let mut rest = list.bytes.as_slice();
        for lengths in list.lengths.chunks(PREFETCH_MAX) {
            let mut group = [Write::default(); PREFETCH_MAX];
            let group = &mut group[..lengths.len()];
            for (write, &(key_len, value_len)) in group.iter_mut().zip(lengths) {
                let (row, later) = rest.split_at(key_len + value_len.unwrap_or(0));
                let (key, value) = row.split_at(key_len);
                (*write, rest) = ((key, value_len.and(Some(value))), later);
            }
            rows.prefetch(group);
            for write in group {
                self.insert(rows, *write);
            }
        }
        list.bytes.clear();
        list.lengths.clear();
    }

    fn insert(&mut self, rows: &mut Memtable, (key, value): Write<'_>) {
        if rows.insert((key, value), self.moment.at, self.seen) {
            self.bytes += key.len() + value.map_or(GONE_BYTES, <[u8]>::len) + ROW_BYTES;
        }
    }

    /// Closes the layers that the engine below has not, with the note and the number that belong to
    /// them; nothing where it has all.
    fn close(&mut self) -> Option<(Vec<Arc<Layer>>, Vec<u8>, u64)> {
        let moment = &mut self.moment;
        let note = moment.note.clone().filter(|_| self.flushed < moment.at)?;
        let closed = moment.layers.clone();
        moment.layers.push(Arc::default());
        self.bytes = 0;
        Some((closed, note, moment.at))
    }

    /// The engine below has so many layers now, in this moment of it.
    fn rest_on(&mut self, base: Arc<Base>, layers: usize, upto: u64) {
        self.moment.layers.drain(..layers);
        self.moment.base = base;
        self.flushed = upto;
    }
}

impl Layer {
    /// What a row was set to by then; nothing where this layer knows nothing of it.
    fn get(&self, key: &[u8], at: u64) -> Option<Option<Vec<u8>>> {
        let rows = self.0.read().unwrap_or_else(PoisonError::into_inner);
        Some(rows.get(key, at)?.1.map(<[u8]>::to_vec))
    }

    fn hand_down(&self, to: &mut dyn Writer) -> Result<(), TableError> {
        let rows = self.0.read().unwrap_or_else(PoisonError::into_inner);
        rows.latest().try_for_each(|table| to.write_sorted(&table))
    }
}

/// The changes of a range of a layer, in the order of their keys or backwards. Others may write to
/// the layer meanwhile.
struct Visit<'a> {
    layer: &'a Layer,
    at: u64,
    range: (Vec<u8>, Vec<u8>),
    backwards: bool,
    page: vec::IntoIter<(Vec<u8>, Option<Vec<u8>>)>,
    /// How many the next page has; none when there is no other.
    next: usize,
}

impl<'a> Visit<'a> {
    fn new(layer: &'a Layer, at: u64, (from, to): (&[u8], &[u8]), backwards: bool) -> Self {
        let range = (from.to_vec(), to.to_vec());
        Self { layer, at, range, backwards, page: Vec::new().into_iter(), next: PAGE_MIN }
    }

    fn turn(&mut self) {
        let rows = self.layer.0.read().unwrap_or_else(PoisonError::into_inner);
        let (from, to) = &self.range;
        let page = rows.range((from, to), self.at, self.backwards, self.next).into_iter();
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

impl Iterator for Visit<'_> {
    type Item = (Vec<u8>, Option<Vec<u8>>);

    fn next(&mut self) -> Option<Self::Item> {
        if self.page.len() == 0 && self.next > 0 {
            self.turn();
        }
        self.page.next()
    }
}

/// Some of the layers of a moment, over the engine below.
struct View<'a> {
    base: &'a Base,
    layers: &'a [Arc<Layer>],
    at: u64,
}

impl View<'_> {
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
                let changes = Visit::new(last, self.at, (from, to), backwards);
                let below = View { layers, ..*self };
                scan_over(&below, changes, (from, to), backwards, visit)
            }
            None if backwards => self.base.scan_back(from, to, visit),
            None => self.base.scan(from, to, visit),
        }
    }
}

impl Reader for View<'_> {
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

impl Moment {
    fn view(&self) -> View<'_> {
        View { base: &self.base, layers: &self.layers, at: self.at }
    }
}

impl Reader for Moment {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        self.view().get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.view().scan(from, to, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.view().scan_back(from, to, visit)
    }
}

impl Snapshot for Moment {
    fn note(&self) -> Result<Option<Vec<u8>>, TableError> {
        Ok(self.note.clone())
    }
}
