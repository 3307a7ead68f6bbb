//! Counts the rows that a report reads, which bounds its work whatever the data looks like.

use std::cell::Cell;
use std::ops::ControlFlow;

use raft_schema::tables::{Reader, TableError, ValueVisitor, Visitor};

/// A value counts as one more row for each this many bytes, because long ACLs cost more.
const BYTES_PER_ROW: usize = 256;

pub(super) struct Meter {
    used: Cell<u64>,
    max: u64,
}

impl Meter {
    /// Returns a meter whose readers fail after `max` rows.
    pub(super) fn new(max: u64) -> Self {
        Self { used: Cell::new(0), max }
    }

    pub(super) fn used(&self) -> u64 {
        self.used.get()
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.used() > self.max
    }

    pub(super) fn over<'a>(&'a self, tables: &'a dyn Reader) -> Metered<'a> {
        Metered { tables, meter: self }
    }

    fn add(&self, rows: usize) {
        self.used.update(|used| used + rows as u64);
    }

    fn check(&self) -> Result<(), TableError> {
        if self.is_exhausted() {
            return Err(TableError::Invariant("a report has reached its limit of rows"));
        }
        Ok(())
    }

    fn count_scan(
        &self,
        visit: Visitor<'_>,
        scan: impl FnOnce(Visitor<'_>) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        self.add(1);
        scan(&mut |key, value| {
            self.add(1 + value.len() / BYTES_PER_ROW);
            if self.is_exhausted() { ControlFlow::Break(()) } else { visit(key, value) }
        })?;
        self.check()
    }
}

pub(super) struct Metered<'a> {
    tables: &'a dyn Reader,
    meter: &'a Meter,
}

impl Reader for Metered<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        let value = self.tables.get(key)?;
        self.meter.add(1 + value.as_ref().map_or(0, Vec::len) / BYTES_PER_ROW);
        self.meter.check().map(|()| value)
    }

    fn with_value(&self, key: &[u8], visit: ValueVisitor<'_>) -> Result<(), TableError> {
        self.meter.add(1);
        self.meter.check()?;
        self.tables.with_value(key, &mut |value, decoded| {
            self.meter.add(value.len() / BYTES_PER_ROW);
            visit(value, decoded);
        })
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.meter.count_scan(visit, |visit| self.tables.scan(from, to, visit))
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.meter.count_scan(visit, |visit| self.tables.scan_back(from, to, visit))
    }
}
