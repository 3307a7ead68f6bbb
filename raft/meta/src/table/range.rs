//! Bounded reads of a key range, in either direction.

use super::{Key, Range, Rows, Table, collect, key_bytes};
use crate::tables::{Reader, TableError};

/// Returns up to `limit` rows whose keys start with `prefix`, beginning at `start` (inclusive) or,
/// without one, at the first row in the direction of the read.
pub(crate) fn read<T: Table>(
    tables: &dyn Reader,
    prefix: &impl Key,
    start: Option<&T::Key>,
    descending: bool,
    limit: usize,
) -> Result<Rows<T>, TableError> {
    let (prefix, start) = (key_bytes::<T>(prefix), start.map(key_bytes::<T>));
    collect::<T>(tables, Range { prefix, start, descending }, limit)
}
