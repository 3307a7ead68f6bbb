//! The in-process vector store.
//!
//! Full vectors stay in a log on disk, and quantized copies in memory, numbered in log order as
//! slots. Graphs cover consecutive ranges of slots; the newest slots have none yet and are scanned.
//! A removed vector keeps its slot as a tombstone until the log is compacted.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::graph::{Graph, GraphBuilder};
use super::log::{Change, Content, Log};
use super::quantized::{Candidate, Closest, QuantizedVectors};
use super::{Stamp, VectorHit, VectorIndex, VectorStore};
use super::{check_dimension, check_name, normalize, rank};
use crate::reserve::{self, DiskWork};
use crate::{IndexCipher, IndexError, Key, KeyFilter, Result, files};

const LOG_FILE: &str = "vectors-1.log";
const NEXT_LOG_FILE: &str = "vectors-1.next";
const GRAPHS_FILE: &str = "graphs-1";

/// Up to this many vectors are scanned, which is exact and about as fast as a graph.
const SCAN_VECTORS_MAX: usize = 10_000;
/// Bounds the time and memory of one build.
const GRAPH_VECTORS_MAX: usize = 50_000;
/// A graph is scanned unless at least one vector in this many is allowed.
const GRAPH_SELECTIVITY_MIN: usize = 5;
/// The number of slots from which the allowed share of a graph is estimated.
const SAMPLE_SLOTS: usize = 512;
/// Quantization reorders close candidates, so this many more than wanted are scored exactly.
const EXTRA_CANDIDATES: usize = 22;
/// A stored vector whose similarity differs more from that of its quantized copy is damaged.
const QUANTIZATION_ERROR_MAX: f32 = 0.25;
/// The owner of a removed vector's slot.
const TOMBSTONE: Key = Key::MAX;

/// Keeps each index in a directory of its own.
pub struct LocalVectorStore {
    dir: PathBuf,
    cipher: Option<IndexCipher>,
    scan_max: usize,
}

impl LocalVectorStore {
    /// Uses `dir`, which must hold nothing else.
    pub fn new(dir: &Path, cipher: Option<IndexCipher>) -> Self {
        Self { dir: dir.to_owned(), cipher, scan_max: SCAN_VECTORS_MAX }
    }

    #[cfg(test)]
    pub(super) fn with_scan_max(dir: &Path, cipher: Option<IndexCipher>, scan_max: usize) -> Self {
        Self { dir: dir.to_owned(), cipher, scan_max }
    }
}

impl VectorStore for LocalVectorStore {
    fn open(&self, name: &str, dimension: usize) -> Result<Arc<dyn VectorIndex>> {
        check_name(name)?;
        check_dimension(dimension)?;
        let dir = self.dir.join(name);
        files::create_dir(&dir)?;
        files::remove_file(&dir.join(NEXT_LOG_FILE))?;
        let mut table = Table::new(dimension);
        let (path, cipher) = (dir.join(LOG_FILE), self.cipher.clone());
        let log =
            Log::open(&path, dimension, cipher.clone(), |change, at| table.apply(change, at))?;
        let saved: Vec<Graph> =
            files::load(&dir.join(GRAPHS_FILE), cipher.as_ref())?.unwrap_or_default();
        let is_current = |graph: &Graph| {
            graph.slots.end <= table.slot_count() && graph.is_built_from(&table.vectors)
        };
        let graphs = saved.into_iter().take_while(is_current).map(Arc::new).collect();
        let state = RwLock::new(State { log, table, graphs });
        let (scan_max, maintenance) = (self.scan_max, Mutex::new(()));
        Ok(Arc::new(LocalIndex { dir, cipher, dimension, scan_max, state, maintenance }))
    }

    fn names(&self) -> Result<Vec<String>> {
        Ok(files::list(&self.dir)?.into_iter().filter(|name| check_name(name).is_ok()).collect())
    }

    fn destroy(&self, name: &str) -> Result<()> {
        check_name(name)?;
        files::remove_dir(&self.dir.join(name))
    }
}

struct Item {
    content: Content,
    slots: Range<u32>,
    /// Of the vectors in the log.
    offset: u64,
}

/// The log's content in memory.
struct Table {
    dimension: usize,
    items: BTreeMap<Key, Item>,
    /// By slot.
    owners: Vec<Key>,
    vectors: QuantizedVectors,
    tombstones: usize,
}

impl Table {
    fn new(dimension: usize) -> Self {
        let vectors = QuantizedVectors::new(dimension);
        Self { dimension, items: BTreeMap::new(), owners: Vec::new(), vectors, tombstones: 0 }
    }

    fn slot_count(&self) -> u32 {
        self.owners.len() as u32
    }

    fn apply(&mut self, change: &Change, offset: u64) {
        if let Some(Item { slots, .. }) = self.items.remove(&change.key) {
            self.owners[slots.start as usize..slots.end as usize].fill(TOMBSTONE);
            self.tombstones += slots.len();
        }
        let Some(content) = change.content.clone() else { return };
        let first = self.slot_count();
        for vector in change.values.chunks_exact(self.dimension) {
            self.vectors.push(vector);
            self.owners.push(change.key);
        }
        self.items.insert(change.key, Item { content, slots: first..self.slot_count(), offset });
    }
}

struct State {
    log: Log,
    table: Table,
    /// Cover the slots from 0 without gaps.
    graphs: Vec<Arc<Graph>>,
}

impl State {
    fn append(&mut self, change: &Change) -> Result<()> {
        let offset = self.log.append(change)?;
        self.table.apply(change, offset);
        Ok(())
    }

    fn slots_without_graph(&self) -> Range<u32> {
        self.graphs.last().map_or(0, |graph| graph.slots.end)..self.table.slot_count()
    }

    /// Returns the slots of the next graph, if one is due. It absorbs earlier graphs of up to twice
    /// its size, so that there are few graphs and a vector is inserted only a few times.
    fn next_graph(&self, scan_max: usize) -> Option<Range<u32>> {
        let mut slots = Some(self.slots_without_graph()).filter(|slots| slots.len() > scan_max)?;
        slots.end = slots.end.min(slots.start + GRAPH_VECTORS_MAX as u32);
        for earlier in self.graphs.iter().rev().map(|graph| &graph.slots) {
            if earlier.len() > 2 * slots.len() || earlier.len() + slots.len() > GRAPH_VECTORS_MAX {
                break;
            }
            slots.start = earlier.start;
        }
        Some(slots)
    }

    fn candidates(
        &self,
        query: &[u8],
        count: usize,
        filter: KeyFilter<'_>,
        scan_max: usize,
    ) -> Vec<Candidate> {
        let Table { owners, vectors, .. } = &self.table;
        let is_allowed =
            |slot: u32| owners[slot as usize] != TOMBSTONE && filter(owners[slot as usize]);
        let mut closest = Closest::new(count);
        let mut to_scan = vec![self.slots_without_graph()];
        for graph in &self.graphs {
            let step = graph.slots.len().div_ceil(SAMPLE_SLOTS) | 1;
            let sample = graph.slots.clone().step_by(step);
            let allowed = step * sample.filter(|&slot| is_allowed(slot)).count();
            let is_dense = allowed * GRAPH_SELECTIVITY_MIN >= graph.slots.len();
            let found = (allowed > scan_max && is_dense)
                .then(|| graph.search(vectors, query, count, &is_allowed, allowed));
            match found.flatten() {
                Some(found) => found.into_iter().for_each(|candidate| closest.offer(candidate)),
                None => to_scan.push(graph.slots.clone()),
            }
        }

        let mut allowed = Vec::new();
        for slots in to_scan {
            allowed.resize(slots.len(), 0);
            let (mut previous, mut count) = ((TOMBSTONE, false), 0);
            for (slot, &key) in slots.clone().zip(&owners[slots.start as usize..]) {
                if key != previous.0 {
                    previous = (key, key != TOMBSTONE && filter(key));
                }
                // A branch on the filter's result would often be mispredicted.
                allowed[count] = slot;
                count += usize::from(previous.1);
            }
            vectors.compare(query, &allowed[..count], |candidate| closest.offer(candidate));
        }
        closest.into_vec()
    }

    fn score_exactly(&self, query: &[f32], candidate: Candidate) -> Result<VectorHit> {
        let key = self.table.owners[candidate.slot as usize];
        let item = &self.table.items[&key];
        let passage = candidate.slot - item.slots.start;
        let vector = self.log.read_vector(item.offset, passage)?;
        let similarity: f32 = query.iter().zip(vector).map(|(a, b)| a * b).sum();
        if similarity.is_nan() || (similarity - candidate.similarity).abs() > QUANTIZATION_ERROR_MAX
        {
            return Err(IndexError::Corrupt("a stored vector is damaged".into()));
        }
        Ok(VectorHit {
            key,
            passage,
            stamp: item.content.stamp,
            similarity: similarity.clamp(-1.0, 1.0),
        })
    }
}

fn read(state: &RwLock<State>) -> RwLockReadGuard<'_, State> {
    state.read().unwrap_or_else(PoisonError::into_inner)
}

fn write(state: &RwLock<State>) -> RwLockWriteGuard<'_, State> {
    state.write().unwrap_or_else(PoisonError::into_inner)
}

struct LocalIndex {
    dir: PathBuf,
    cipher: Option<IndexCipher>,
    dimension: usize,
    scan_max: usize,
    state: RwLock<State>,
    /// Only its holder renumbers slots or changes graphs.
    maintenance: Mutex<()>,
}

impl LocalIndex {
    /// Builds the next graph, if one is due, without blocking other calls.
    fn build_graph(&self, state: &RwLock<State>, stop: &AtomicBool) -> bool {
        let Some(slots) = read(state).next_graph(self.scan_max) else { return false };
        let mut builder = GraphBuilder::new(&slots);
        for slot in slots.clone() {
            if stop.load(Ordering::Relaxed) {
                return false;
            }
            let row = read(state).table.vectors.row(slot).to_vec();
            builder.push(&row);
        }
        let graph = Arc::new(builder.finish());
        let graphs = &mut write(state).graphs;
        graphs.retain(|earlier| earlier.slots.end <= slots.start);
        graphs.push(graph);
        true
    }

    /// Builds a log and graphs without tombstones beside the current ones, and switches to them.
    fn compact(&self, stop: &AtomicBool) -> Result<bool> {
        let old = read(&self.state).log.clone();
        reserve::check(DiskWork::Merge, &self.dir, old.length())?;
        let path = self.dir.join(NEXT_LOG_FILE);
        let (log, table) = (old.create_like(&path)?, Table::new(self.dimension));
        let mut next = State { log, table, graphs: Vec::new() };
        let copied = old.replay(0, |change, offset| {
            let live = read(&self.state).table.items.get(&change.key).map(|item| item.offset);
            let is_wanted = live == Some(offset) && !stop.load(Ordering::Relaxed);
            if is_wanted { next.append(change) } else { Ok(()) }
        })?;
        let next = RwLock::new(next);
        while self.build_graph(&next, stop) {}
        if stop.load(Ordering::Relaxed) {
            return Ok(false);
        }
        let mut next = next.into_inner().unwrap_or_else(PoisonError::into_inner);
        let mut state = write(&self.state);
        if state.log.replay(copied, |change, _| next.append(change))? != state.log.length() {
            return Err(IndexError::Corrupt("the vector log is damaged".into()));
        }
        files::rename(&path, &self.dir.join(LOG_FILE))?;
        *state = next;
        Ok(true)
    }
}

impl VectorIndex for LocalIndex {
    fn put(&self, key: Key, stamp: Stamp, vectors: &[Vec<f32>], record: &[u8]) -> Result<()> {
        let change = Change::put(key, stamp, vectors, record, self.dimension)?;
        write(&self.state).append(&change)
    }

    fn remove(&self, key: Key) -> Result<()> {
        match self.stamp(key) {
            Some(_) => write(&self.state).append(&Change::removal(key)),
            None => Ok(()),
        }
    }

    fn stamp(&self, key: Key) -> Option<Stamp> {
        read(&self.state).table.items.get(&key).map(|item| item.content.stamp)
    }

    fn record(&self, key: Key) -> Option<Vec<u8>> {
        read(&self.state).table.items.get(&key).map(|item| item.content.record.to_vec())
    }

    fn stamps(&self) -> Vec<(Key, Stamp)> {
        read(&self.state).table.items.iter().map(|(key, item)| (*key, item.content.stamp)).collect()
    }

    fn search(&self, query: &[f32], limit: usize, filter: KeyFilter<'_>) -> Result<Vec<VectorHit>> {
        let query = normalize(&[query], self.dimension)?;
        let mut quantized = QuantizedVectors::new(self.dimension);
        quantized.push(&query);
        let state = read(&self.state);
        let count = limit.saturating_add(EXTRA_CANDIDATES);
        let candidates = state.candidates(quantized.row(0), count, filter, self.scan_max);
        let hits = candidates.into_iter().map(|candidate| state.score_exactly(&query, candidate));
        Ok(rank(hits.collect::<Result<_>>()?, limit))
    }

    fn count(&self) -> usize {
        let table = &read(&self.state).table;
        table.owners.len() - table.tombstones
    }

    fn maintain(&self, stop: &AtomicBool) -> Result<bool> {
        let _exclusive = self.maintenance.lock().unwrap_or_else(PoisonError::into_inner);
        let is_wasteful = {
            let table = &read(&self.state).table;
            4 * table.tombstones > table.owners.len()
        };
        let changed = if is_wasteful {
            let compacted = self.compact(stop);
            // An unfinished copy would keep the space that the next attempt needs.
            files::remove_file(&self.dir.join(NEXT_LOG_FILE))?;
            compacted?
        } else {
            self.build_graph(&self.state, stop)
        };
        if changed {
            let graphs = read(&self.state).graphs.clone();
            let graphs: Vec<&Graph> = graphs.iter().map(Arc::as_ref).collect();
            files::save(&self.dir.join(GRAPHS_FILE), &graphs, self.cipher.as_ref())?;
        }
        Ok(changed)
    }
}
