//! Runs ordinary queries on the metadata of a backup without downloading all of it.
//!
//! A query fails when it reaches rows that are not loaded. They are then fetched, and it runs
//! again.

use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use api_ops::OpError;
use raft_meta::query::Denied;
use raft_meta::tables::{MemoryTables, Visitor};
use raft_meta::{Reader, TableError, Writer, staging};

use crate::error::Result;
use crate::repository::{RowPage, Snapshot};

/// Bytes of rows that are kept from one query to the next.
const KEPT_MAX: usize = 32 << 20;

/// The metadata of a backup.
pub struct BackupTables {
    source: RowSource,
    loaded: LoadedRows,
}

enum RowSource {
    Snapshot(Arc<Snapshot>),
    Local(Box<dyn Reader + Send + Sync>),
}

impl BackupTables {
    pub fn new(snapshot: impl Into<Arc<Snapshot>>) -> Self {
        Self { source: RowSource::Snapshot(snapshot.into()), loaded: LoadedRows::default() }
    }

    /// For rows in a local file. Queries then block, so a node must not use it.
    pub fn local(rows: Box<dyn Reader + Send + Sync>) -> Self {
        Self { source: RowSource::Local(rows), loaded: LoadedRows::default() }
    }

    fn rows(&self) -> &dyn Reader {
        match &self.source {
            RowSource::Snapshot(_) => &self.loaded,
            RowSource::Local(rows) => &**rows,
        }
    }

    /// Runs a query, with the backup's committed staging layers applied.
    ///
    /// # Errors
    /// If the query fails, or the rows that it needs cannot be read.
    pub async fn query<T, E: Into<Denied>>(
        &mut self,
        query: impl Fn(&dyn Reader) -> Result<T, E>,
    ) -> Result<T> {
        if self.loaded.bytes > KEPT_MAX {
            self.loaded = LoadedRows::default();
        }
        let (mut blocks, mut scan_end) = (1_u32, Vec::new());
        loop {
            let result = staging::read(self.rows(), |tables| Ok(query(tables).map_err(Into::into)));
            let Gap { mut from, to } = match result {
                Ok(Ok(value)) => return Ok(value),
                Ok(Err(Denied::Refused(refusal))) => return Err(OpError::from(refusal).into()),
                Ok(Err(Denied::Failed(error))) | Err(error) => Gap::of(error)?,
            };
            // Reading further ahead each time keeps a long scan from restarting for every block.
            blocks = if to == scan_end { blocks.saturating_mul(2) } else { 1 };
            let RowSource::Snapshot(snapshot) = &self.source else {
                unreachable!("local rows have no gaps")
            };
            for _ in 0..blocks {
                let page = Box::pin(snapshot.rows(&from, None)).await?;
                let next = page.next.clone().filter(|next| *next < to);
                self.loaded.add(from, page)?;
                let Some(next) = next else { break };
                from = next;
            }
            scan_end = to;
        }
    }
}

/// A range of keys whose start is not loaded.
#[derive(Debug, thiserror::Error)]
#[error("rows of the backup are not loaded")]
struct Gap {
    from: Vec<u8>,
    to: Vec<u8>,
}

impl Gap {
    fn of(error: TableError) -> Result<Self, TableError> {
        let TableError::Engine(cause) = error else { return Err(error) };
        cause.downcast().map(|gap| *gap).map_err(TableError::Engine)
    }
}

#[derive(Default)]
struct LoadedRows {
    rows: MemoryTables,
    /// Each loaded range ends with its block. The last block has no end.
    ranges: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    bytes: usize,
}

impl LoadedRows {
    fn add(&mut self, from: Vec<u8>, page: RowPage) -> Result<(), TableError> {
        for (key, value) in page.rows {
            self.bytes += key.len() + value.len();
            self.rows.put(&key, &value)?;
        }
        self.ranges.insert(from, page.next);
        Ok(())
    }

    /// Returns the first key of the range that is not loaded, or `to`.
    fn loaded_until<'a>(&'a self, mut from: &'a [u8], to: &'a [u8]) -> &'a [u8] {
        while from < to {
            let before = (Bound::Unbounded, Bound::Included(from));
            match self.ranges.range::<[u8], _>(before).next_back() {
                Some((_, None)) => break,
                Some((_, Some(end))) if from < end.as_slice() => from = end,
                _ => return from,
            }
        }
        to
    }

    fn require(&self, from: &[u8], to: &[u8]) -> Result<(), TableError> {
        match self.loaded_until(from, to) {
            end if end == to => Ok(()),
            end => Err(TableError::Engine(Box::new(Gap { from: end.to_vec(), to: to.to_vec() }))),
        }
    }
}

impl Reader for LoadedRows {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        self.require(key, &[key, &[0]].concat())?;
        self.rows.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        let (end, mut flow) = (self.loaded_until(from, to), ControlFlow::Continue(()));
        self.rows.scan(from, end, &mut |key, value| {
            flow = visit(key, value);
            flow
        })?;
        if flow.is_break() { Ok(()) } else { self.require(end, to) }
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.require(from, to)?;
        self.rows.scan_back(from, to, visit)
    }
}
