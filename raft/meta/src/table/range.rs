//! Bounded reads of a key range, in either direction.

use super::{Key, KeyedRow, Range, Rows, Table, collect, key_bytes};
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

/// The rows that a [`RowCursor`] reads at once.
const CURSOR_ROWS: usize = 128;

/// Iterates over the rows with a prefix in constant memory. It does not borrow the tables, so the
/// caller may read them, and change the rows that it has received.
pub(crate) struct RowCursor<T: Table> {
    prefix: Vec<u8>,
    /// The first key of the next page.
    start: Option<Vec<u8>>,
    page: std::vec::IntoIter<KeyedRow<T>>,
}

impl<T: Table> RowCursor<T> {
    pub(crate) fn new(prefix: &impl Key) -> Self {
        let prefix = key_bytes::<T>(prefix);
        Self { start: Some(prefix.clone()), prefix, page: Vec::new().into_iter() }
    }

    pub(crate) fn next(&mut self, tables: &dyn Reader) -> Result<Option<KeyedRow<T>>, TableError> {
        if self.page.as_slice().is_empty()
            && let Some(start) = self.start.take()
        {
            let range = Range {
                prefix: self.prefix.clone(),
                start: Some(start.clone()),
                descending: false,
            };
            let mut rows = collect::<T>(tables, range, CURSOR_ROWS + 1)?;
            if rows.len() > CURSOR_ROWS {
                self.start = rows.pop().map(|(key, _)| key_bytes::<T>(&key));
            }
            // An archive's key that encodes differently than it was stored must not cause a loop.
            if self.start.as_ref().is_some_and(|next| *next <= start) {
                return Err(TableError::Invariant("a key is out of order"));
            }
            self.page = rows.into_iter();
        }
        Ok(self.page.next())
    }
}
