//! Bounded reads of a key range, in either direction.

use std::ops::ControlFlow;

use super::{Key, Rows, Table, key_bytes, successor, visit};
use crate::tables::{Reader, TableError, Visitor};

/// Returns up to `limit` rows whose keys start with `prefix`, beginning at `start` (inclusive) or,
/// without one, at the first row in the direction of the read.
pub(crate) fn read<T: Table>(
    tables: &dyn Reader,
    prefix: &impl Key,
    start: Option<&T::Key>,
    descending: bool,
    limit: usize,
) -> Result<Rows<T>, TableError> {
    let mut from = key_bytes::<T>(prefix);
    let mut to = successor(&from);
    match start.map(key_bytes::<T>) {
        Some(start) if descending => to = successor(&start),
        Some(start) => from = start,
        None => {}
    }
    let scan = |visitor: Visitor<'_>| match descending {
        true => tables.scan_back(&from, &to, visitor),
        false => tables.scan(&from, &to, visitor),
    };
    let mut rows = Vec::new();
    visit::<T>(scan, &mut |key, row| {
        if rows.len() >= limit {
            return ControlFlow::Break(());
        }
        rows.push((key, row));
        ControlFlow::Continue(())
    })?;
    Ok(rows)
}
