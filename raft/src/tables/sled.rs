//! A sled 0.34 engine for the metadata store. It exists for comparison and is unsafe in production.
//!
//! sled flushes with `sync_file_range`, which does not make data durable: in 50 of 50 simulated
//! power losses it lost acknowledged writes or failed to open (README.md beside this file). Once
//! the Raft log is purged, the store is the node's only copy, so the default is redb. sled also
//! opens its own files, so the simulator cannot cover it.
//!
//! sled has no snapshots. They are emulated by saving overwritten values for each open reader.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raft_meta::tables::Visitor;
use raft_meta::{Changes, Reader, TableError};
use sled::{Batch, Db, Tree};

use super::staged::Staged;
use super::{Engine, Replacement, Row, Snapshot, Work, Write, engine};

/// Names the tree in use.
const CURRENT: &[u8] = b"current";
/// The key of the applied Raft position, and the prefix of every row's key.
const APPLY_STATE_KEY: &[u8] = &[0];
const ROW_PREFIX: u8 = 1;

fn row_key(key: &[u8]) -> Vec<u8> {
    [&[ROW_PREFIX], key].concat()
}

pub(crate) struct Sled {
    database: Db,
    number: u64,
    shared: Arc<Shared>,
}

struct Shared {
    rows: Rows,
    next_reader: AtomicU64,
    /// For each open snapshot, the original values of the keys written since it was taken.
    readers: Mutex<BTreeMap<u64, Changes>>,
}

impl Shared {
    fn readers(&self) -> MutexGuard<'_, BTreeMap<u64, Changes>> {
        self.readers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn tree_name(number: u64) -> String {
    format!("tables-{number}")
}

/// sled's threads hold the file lock briefly after the last handle is dropped, which would fail a
/// reopen. No other process can hold it, because a node locks its data directory first.
#[expect(clippy::disallowed_methods, reason = "sled does its own file I/O")]
fn wait_until_closed(folder: &Path) -> io::Result<()> {
    match File::open(folder.join("db")) {
        Ok(file) => file.lock(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

impl Sled {
    pub(crate) fn open(folder: &Path, cache_bytes: usize) -> Result<Self, TableError> {
        let folder = folder.join("sled");
        wait_until_closed(&folder).map_err(engine)?;
        let database = sled::Config::new()
            .path(folder)
            .cache_capacity(cache_bytes as u64)
            .flush_every_ms(None)
            .open()
            .map_err(engine)?;
        let current = database.get(CURRENT).map_err(engine)?;
        let number = match current.map(|bytes| <[u8; 8]>::try_from(bytes.as_ref())) {
            None => 0,
            Some(Ok(bytes)) => u64::from_be_bytes(bytes),
            Some(Err(_)) => return Err(TableError::Invariant("sled does not name its tree")),
        };
        Self::new(database, number)
    }

    fn new(database: Db, number: u64) -> Result<Self, TableError> {
        let tree = database.open_tree(tree_name(number)).map_err(engine)?;
        let shared =
            Shared { rows: Rows(tree), next_reader: AtomicU64::new(0), readers: Mutex::default() };
        Ok(Self { database, number, shared: Arc::new(shared) })
    }
}

impl Engine for Sled {
    fn snapshot(&self) -> Result<Box<dyn Snapshot>, TableError> {
        let number = self.shared.next_reader.fetch_add(1, Ordering::Relaxed);
        self.shared.readers().insert(number, Changes::new());
        Ok(Box::new(SledSnapshot { shared: Arc::clone(&self.shared), number }))
    }

    fn write(&self, work: Work<'_>, durable: bool) -> Result<(), TableError> {
        let rows = &self.shared.rows;
        let mut staged = Staged { base: rows, changes: Changes::new() };
        let state = work(&mut staged)?;
        let mut changes: Changes =
            staged.changes.into_iter().map(|(key, value)| (row_key(&key), value)).collect();
        changes.insert(APPLY_STATE_KEY.to_vec(), Some(state));
        let mut readers = self.shared.readers();
        let mut batch = Batch::default();
        for (key, value) in changes {
            if !readers.is_empty() {
                let old = rows.0.get(&key).map_err(engine)?.map(|old| old.to_vec());
                for saved in readers.values_mut() {
                    saved.entry(key.clone()).or_insert_with(|| old.clone());
                }
            }
            match value {
                Some(value) => batch.insert(key, value),
                None => batch.remove(key),
            }
        }
        rows.0.apply_batch(batch).map_err(engine)?;
        drop(readers);
        if durable { self.sync() } else { Ok(()) }
    }

    fn sync(&self) -> Result<(), TableError> {
        self.database.flush().map_err(engine)?;
        Ok(())
    }

    fn replacement(&self) -> Result<Box<dyn Replacement>, TableError> {
        let number = self.number + 1;
        self.database.drop_tree(tree_name(number)).map_err(engine)?;
        Ok(Box::new(Self::new(self.database.clone(), number)?))
    }
}

impl Replacement for Sled {
    fn put(&mut self, rows: &[Write<'_>]) -> Result<(), TableError> {
        let mut batch = Batch::default();
        for (key, value) in rows {
            match value {
                Some(value) => batch.insert(row_key(key), *value),
                None => batch.remove(row_key(key)),
            }
        }
        self.shared.rows.0.apply_batch(batch).map_err(engine)
    }

    fn finish(self: Box<Self>, state: &[u8]) -> Result<Arc<dyn Engine>, TableError> {
        self.shared.rows.0.insert(APPLY_STATE_KEY, state).map_err(engine)?;
        self.sync()?;
        self.database.insert(CURRENT, &self.number.to_be_bytes()).map_err(engine)?;
        self.sync()?;
        Ok(Arc::new(*self))
    }
}

/// The rows of a tree, without their key prefix.
struct Rows(Tree);

impl Rows {
    fn scan_range(
        &self,
        from: &[u8],
        to: &[u8],
        back: bool,
        visit: Visitor<'_>,
    ) -> Result<(), TableError> {
        if from >= to {
            return Ok(());
        }
        let mut rows = self.0.range(row_key(from)..row_key(to));
        while let Some(row) = if back { rows.next_back() } else { rows.next() } {
            let (key, value) = row.map_err(engine)?;
            if visit(&key[1..], &value) == ControlFlow::Break(()) {
                break;
            }
        }
        Ok(())
    }
}

impl Reader for Rows {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        Ok(self.0.get(row_key(key)).map_err(engine)?.map(|value| value.to_vec()))
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.scan_range(from, to, false, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.scan_range(from, to, true, visit)
    }
}

struct SledSnapshot {
    shared: Arc<Shared>,
    number: u64,
}

impl SledSnapshot {
    /// Returns the value as of this snapshot. The lock excludes writers, so the tree and the saved
    /// values are consistent.
    fn get_raw(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        let readers = self.shared.readers();
        match readers.get(&self.number).and_then(|saved| saved.get(key)) {
            Some(old) => Ok(old.clone()),
            None => Ok(self.shared.rows.0.get(key).map_err(engine)?.map(|value| value.to_vec())),
        }
    }

    fn scan_range(
        &self,
        from: &[u8],
        to: &[u8],
        back: bool,
        visit: Visitor<'_>,
    ) -> Result<(), TableError> {
        visit_pages((from, to), back, visit, |(from, to)| {
            let readers = self.shared.readers();
            let saved = readers.get(&self.number);
            let saved: Changes = saved
                .into_iter()
                .flat_map(|saved| saved.range(row_key(from)..row_key(to)))
                .map(|(key, old)| (key[1..].to_vec(), old.clone()))
                .collect();
            page(&self.shared.rows, &saved, (from, to), back)
        })
    }
}

impl Reader for SledSnapshot {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        self.get_raw(&row_key(key))
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.scan_range(from, to, false, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.scan_range(from, to, true, visit)
    }
}

impl Snapshot for SledSnapshot {
    fn apply_state(&self) -> Result<Option<Vec<u8>>, TableError> {
        self.get_raw(APPLY_STATE_KEY)
    }
}

impl Drop for SledSnapshot {
    fn drop(&mut self) {
        self.shared.readers().remove(&self.number);
    }
}

const PAGE_ROWS: usize = 256;

/// Returns one page of `from..to` with `changes` overlaid, and the bound of the remaining range.
fn page(
    base: &dyn Reader,
    changes: &Changes,
    (from, to): (&[u8], &[u8]),
    back: bool,
) -> Result<(Vec<Row>, Option<Vec<u8>>), TableError> {
    let mut rows = BTreeMap::new();
    let mut last = None;
    let mut gather = |key: &[u8], value: &[u8]| {
        rows.insert(key.to_vec(), value.to_vec());
        if rows.len() < PAGE_ROWS {
            return ControlFlow::Continue(());
        }
        last = Some(key.to_vec());
        ControlFlow::Break(())
    };
    if back { base.scan_back(from, to, &mut gather) } else { base.scan(from, to, &mut gather) }?;
    // Forwards, the rest begins just after the last row. Backwards, it ends at that row.
    let rest = last.map(|mut key| {
        if !back {
            key.push(0);
        }
        key
    });
    let covered = match (&rest, back) {
        (None, _) => from..to,
        (Some(rest), false) => from..rest.as_slice(),
        (Some(rest), true) => rest.as_slice()..to,
    };
    for (key, value) in changes.range(covered.start.to_vec()..covered.end.to_vec()) {
        match value {
            Some(value) => rows.insert(key.clone(), value.clone()),
            None => rows.remove(key),
        };
    }
    let mut rows: Vec<Row> = rows.into_iter().collect();
    if back {
        rows.reverse();
    }
    Ok((rows, rest))
}

/// `next` returns the first page of a range. No lock is held while `visit` runs.
fn visit_pages(
    (from, to): (&[u8], &[u8]),
    back: bool,
    visit: Visitor<'_>,
    next: impl Fn((&[u8], &[u8])) -> Result<(Vec<Row>, Option<Vec<u8>>), TableError>,
) -> Result<(), TableError> {
    let (mut from, mut to) = (from.to_vec(), to.to_vec());
    while from < to {
        let (rows, rest) = next((&from, &to))?;
        if rows.iter().any(|(key, value)| visit(key, value).is_break()) {
            return Ok(());
        }
        let Some(rest) = rest else { return Ok(()) };
        if back {
            to = rest;
        } else {
            from = rest;
        }
    }
    Ok(())
}
