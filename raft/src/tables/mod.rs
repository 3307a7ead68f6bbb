//! The key-value storage engines of the metadata store, which is Raft's state machine.
//!
//! An engine holds rows and the *apply state*, an opaque record of the last applied log entry that
//! is written in the same transaction. A power loss may drop the latest non-durable transactions,
//! but never a part of one, so replaying the log restores them.
//!
//! Production uses [`redb`] behind the write buffer in [`buffered`]. [`memory`] is for tests and
//! [`sled`] for comparison. README.md beside this file has the measurements.

pub(crate) mod buffered;
pub(crate) mod memory;
mod memtable;
mod page_checksums;
mod read_cache;
pub(crate) mod redb;
pub(crate) mod sled;
mod staged;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use raft_meta::{Reader, TableError, Writer};

/// An upper bound of all keys: no table prefix starts with the byte 255.
pub(crate) const END: &[u8] = &[0xff];

/// A key and a value.
pub(crate) type Row = (Vec<u8>, Vec<u8>);

/// A key, and its value or `None` for a deletion.
pub(crate) type Write<'a> = (&'a [u8], Option<&'a [u8]>);

pub(crate) fn as_writes(rows: &[Row]) -> Vec<Write<'_>> {
    rows.iter().map(|(key, value)| (key.as_slice(), Some(value.as_slice()))).collect()
}

/// An immutable read view of the rows and the apply state.
pub(crate) trait Snapshot: Reader + Send + Sync {
    fn apply_state(&self) -> Result<Option<Vec<u8>>, TableError>;
    /// Returns the current view and the rows that differ in it, if this view is older than the last
    /// flush and those rows are still known.
    fn advance(&self) -> Option<(Box<dyn Snapshot>, buffered::ChangedRows)> {
        None
    }
}

/// The body of a write transaction. It returns the new apply state.
pub(crate) type Work<'a> = &'a mut dyn FnMut(&mut dyn Writer) -> Result<Vec<u8>, TableError>;

/// All calls block.
pub(crate) trait Engine: Send + Sync {
    fn snapshot(&self) -> Result<Box<dyn Snapshot>, TableError>;
    /// Runs `work` atomically. With `durable`, it and all earlier writes survive a power loss.
    fn write(&self, work: Work<'_>, durable: bool) -> Result<(), TableError>;
    /// Durably writes lists of sorted rows, in turn. A power loss keeps all of them or none, but
    /// the caller must not take a read view or write meanwhile.
    fn flush(&self, tables: &[Vec<Write<'_>>], state: &[u8]) -> Result<(), TableError> {
        let mut work = |rows: &mut dyn Writer| {
            tables.iter().try_for_each(|table| rows.write_sorted(table))?;
            Ok(state.to_vec())
        };
        self.write(&mut work, true)
    }
    /// Makes everything written so far durable.
    fn sync(&self) -> Result<(), TableError>;
    /// Returns whether so many changes are held in memory that [`Self::sync`] should run now.
    fn is_flush_due(&self) -> bool {
        false
    }
    /// Returns whether the store's file was deleted, moved or replaced.
    fn is_deleted(&self) -> bool {
        false
    }
    /// Returns the length of the store's file, or zero if it is unknown.
    fn file_bytes(&self) -> u64 {
        0
    }
    /// Starts an empty store for an incoming Raft snapshot. Dropping it abandons the snapshot.
    fn replacement(&self) -> Result<Box<dyn Replacement>, TableError>;
    /// Returns the engine's write buffer, if it has one.
    fn as_buffered(&self) -> Option<&buffered::Buffered> {
        None
    }
}

pub(crate) trait Replacement: Send {
    /// The keys of one call must ascend strictly.
    fn put(&mut self, rows: &[Write<'_>]) -> Result<(), TableError>;
    /// Replaces the current store atomically and durably. Its open read views stay valid.
    fn finish(self: Box<Self>, state: &[u8]) -> Result<Arc<dyn Engine>, TableError>;
}

fn engine<E: std::error::Error + Send + Sync + 'static>(error: E) -> TableError {
    TableError::Engine(Box::new(error))
}
