//! An in-memory storage engine for the metadata store, used by tests. Transactions are atomic and
//! snapshots are isolated, but nothing is durable.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raft_meta::tables::Visitor;
use raft_meta::{Changes, MemoryTables, Reader, TableError, Writer};

use super::staged::Staged;
use super::{Engine, Replacement, Snapshot, Work, Write};

/// The rows and their encoded Raft position. Copied on write while a snapshot exists.
#[derive(Clone, Default)]
struct Contents {
    rows: MemoryTables,
    state: Option<Vec<u8>>,
}

#[derive(Default)]
pub(crate) struct Memory(Mutex<Arc<Contents>>);

impl Memory {
    fn current(&self) -> MutexGuard<'_, Arc<Contents>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Engine for Memory {
    fn snapshot(&self) -> Result<Box<dyn Snapshot>, TableError> {
        Ok(Box::new(MemorySnapshot(Arc::clone(&self.current()))))
    }

    fn write(&self, work: Work<'_>, _durable: bool) -> Result<(), TableError> {
        let mut current = self.current();
        let mut staged = Staged { base: &current.rows, changes: Changes::new() };
        let state = work(&mut staged)?;
        let changes = staged.changes;
        let contents = Arc::make_mut(&mut current);
        for (key, value) in changes {
            match value {
                Some(value) => contents.rows.put(&key, &value)?,
                None => contents.rows.delete(&key)?,
            }
        }
        contents.state = Some(state);
        Ok(())
    }

    fn sync(&self) -> Result<(), TableError> {
        Ok(())
    }

    fn replacement(&self) -> Result<Box<dyn Replacement>, TableError> {
        Ok(Box::new(Contents::default()))
    }
}

impl Replacement for Contents {
    fn put(&mut self, rows: &[Write<'_>]) -> Result<(), TableError> {
        self.rows.write_sorted(rows)
    }

    fn finish(mut self: Box<Self>, state: &[u8]) -> Result<Arc<dyn Engine>, TableError> {
        self.state = Some(state.to_vec());
        Ok(Arc::new(Memory(Mutex::new(Arc::new(*self)))))
    }
}

struct MemorySnapshot(Arc<Contents>);

impl Reader for MemorySnapshot {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        self.0.rows.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.0.rows.scan(from, to, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.0.rows.scan_back(from, to, visit)
    }
}

impl Snapshot for MemorySnapshot {
    fn apply_state(&self) -> Result<Option<Vec<u8>>, TableError> {
        Ok(self.0.state.clone())
    }
}
