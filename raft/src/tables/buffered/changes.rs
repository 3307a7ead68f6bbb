//! Moves a long-lived read view to the present.
//!
//! While a view is open, the engine cannot reuse any page that is replaced, so its file grows with
//! every flush. A reader that copies the store therefore takes a new view after each flush, with
//! the rows that have changed in between. They come from the layers that the two views hold anyway.

use std::collections::VecDeque;
use std::sync::Arc;

use super::{Layer, LayerScan, ReadView, WriteList, lock};

/// The rows that differ between two views.
pub(crate) struct ChangedRows {
    /// Oldest first.
    layers: VecDeque<Arc<Layer>>,
    /// The last transactions that the earlier and the later view see.
    after: u64,
    at: u64,
    /// The next key of the first layer.
    from: Vec<u8>,
}

impl ReadView {
    /// Returns `None` before the next flush, and once a layer between the two views is gone.
    pub(super) fn successor(&self) -> Option<(Self, ChangedRows)> {
        let (buffer, last) = (self.buffer.upgrade()?, self.layers.last()?);
        let mut buffer = lock(&buffer);
        let has_gap = buffer.view.layers.first()?.number > last.number + 1;
        if has_gap || Arc::ptr_eq(&buffer.view.base, &self.base) {
            return None;
        }
        let view = buffer.read_view();
        let later = view.layers.iter().filter(|layer| layer.number > last.number);
        let layers = std::iter::once(last).chain(later).cloned().collect();
        let changes = ChangedRows { layers, after: self.at, at: view.at, from: Vec::new() };
        Some((view, changes))
    }
}

impl ChangedRows {
    /// Returns about `budget` bytes of changes to keys below `end`, or `None` after the last. Keys
    /// ascend within a page, and a later page may change a key again.
    pub(crate) fn next_page(&mut self, end: &[u8], budget: usize) -> Option<WriteList> {
        let mut page = WriteList::new();
        while page.is_empty() {
            let from = std::mem::take(&mut self.from);
            let scan = LayerScan::new(self.layers.front()?, self.at, (&from, end), false);
            for (key, value) in (LayerScan { after: self.after, ..scan }) {
                if !page.is_empty() && page.byte_len() >= budget {
                    self.from = key;
                    return Some(page);
                }
                page.push(&key, value.as_deref());
            }
            self.layers.pop_front();
        }
        Some(page)
    }
}
