//! Corrects timestamps after an operator resets *log time*, the replicated clock, because it ran
//! ahead. One pass per table runs in bounded, resumable steps.

use node_base::limits::CLOCK_SKEW_MAX;
use node_base::{Duration, Timestamp, feature};
use raft_meta::query::clock;
use raft_schema::table::clock::{ClockReset, ClockResets};
use raft_schema::table::{self, Key, KeyReader, Table};

use super::{access, content, schedules};
use crate::rules::{Abort, Txn};

/// Maps times from before a reset to times after it.
#[derive(Clone, Copy)]
pub(super) struct Correction {
    pub(super) from: Timestamp,
    pub(super) to: Timestamp,
    /// Log time. No correct record of a past event is later.
    pub(super) now: Timestamp,
}

impl Correction {
    /// Returns the time that is as far from the new log time as `at` was from the old one.
    pub(super) fn shifted(self, at: Timestamp) -> Timestamp {
        Timestamp::from_millis(at.millis().saturating_sub(self.from.millis() - self.to.millis()))
    }

    /// Dates an event from the future to the reset, and returns whether it did. The event really
    /// happened earlier, so no period that starts with it is shortened.
    pub(super) fn clamp(self, at: &mut Timestamp) -> bool {
        let is_wrong = *at > self.now;
        if is_wrong {
            *at = self.to;
        }
        is_wrong
    }

    pub(super) fn clamp_some(self, at: &mut Option<Timestamp>) -> bool {
        at.as_mut().is_some_and(|at| self.clamp(at))
    }

    /// Shifts a deadline that is further away than `lifetime` allows, and returns whether it did.
    pub(super) fn limit(self, end: &mut Timestamp, lifetime: Duration) -> bool {
        let is_wrong = end.since(self.now) > lifetime + CLOCK_SKEW_MAX;
        if is_wrong {
            *end = self.shifted(*end);
        }
        is_wrong
    }
}

/// Corrects the next rows of one table. A reset stores the position of its pass, so the lists of
/// passes change only with the feature level (the cluster-wide version of the rules).
pub(super) type Pass = fn(&mut Scan<'_, '_>) -> Result<(), Abort>;

type Visit<T> =
    fn(&mut Txn<'_>, Correction, <T as Table>::Key, <T as Table>::Row) -> Result<(), Abort>;

/// The progress of one command.
pub(super) struct Scan<'a, 'b> {
    txn: &'a mut Txn<'b>,
    fix: Correction,
    /// The next key of the current table. Empty at its start and after its end.
    key: Vec<u8>,
    rows_left: usize,
}

impl Scan<'_, '_> {
    fn next_rows<T: Table>(&mut self) -> Result<table::Rows<T>, Abort> {
        let key = std::mem::take(&mut self.key);
        let start = <T::Key as Key>::read(&mut KeyReader::new(&key));
        let (tables, limit) = (self.txn.reader(), self.rows_left);
        let mut rows = table::range::read::<T>(tables, &(), start.as_ref(), false, limit + 1)?;
        if let Some((next, _)) = rows.get(limit) {
            next.write(&mut self.key);
        }
        rows.truncate(limit);
        self.rows_left -= rows.len();
        Ok(rows)
    }

    /// Passes each row to a function that writes its own changes.
    pub(super) fn visit<T: Table>(&mut self, visit: Visit<T>) -> Result<(), Abort> {
        for (key, row) in self.next_rows::<T>()? {
            visit(self.txn, self.fix, key, row)?;
        }
        Ok(())
    }

    /// Stores each row for which `edit` returns true.
    pub(super) fn edit<T: Table>(
        &mut self,
        edit: fn(Correction, &mut T::Row) -> bool,
    ) -> Result<(), Abort> {
        for (key, mut row) in self.next_rows::<T>()? {
            if edit(self.fix, &mut row) {
                table::put::<T>(self.txn.tables, &key, &row)?;
            }
        }
        Ok(())
    }

    /// Moves each row for whose key `edit` returns true.
    pub(super) fn rekey<T: Table>(
        &mut self,
        edit: fn(Correction, &mut T::Key) -> bool,
    ) -> Result<(), Abort>
    where
        T::Key: Clone,
    {
        for (old, row) in self.next_rows::<T>()? {
            let mut key = old.clone();
            if edit(self.fix, &mut key) {
                table::delete::<T>(self.txn.tables, &old)?;
                table::put::<T>(self.txn.tables, &key, &row)?;
            }
        }
        Ok(())
    }
}

/// Examines up to `limit` rows, and returns their number.
pub(super) fn advance(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    let Some(ClockReset { from, to, next: Some((mut position, key)) }) =
        clock::last_reset(txn.reader())?
    else {
        return Ok(0);
    };
    // Access comes first: until its turn, a row from the wrong time is valid for too long.
    let mut passes = [access::PASSES, schedules::PASSES, content::PASSES].concat();
    if txn.level()? >= feature::HIDDEN_HISTORY {
        passes.extend(super::history::PASSES);
    }
    let fix = Correction { from, to, now: txn.now };
    let mut scan = Scan { txn: &mut *txn, fix, key, rows_left: limit as usize };
    while scan.rows_left > 0
        && let Some(pass) = passes.get(position as usize)
    {
        pass(&mut scan)?;
        position += u32::from(scan.key.is_empty());
    }
    let Scan { key, rows_left, .. } = scan;
    let next = passes.get(position as usize).map(|_| (position, key));
    table::put::<ClockResets>(txn.tables, &(), &ClockReset { from, to, next })?;
    Ok(limit - u32::try_from(rows_left).unwrap_or(limit))
}
