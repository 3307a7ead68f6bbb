//! Answers a search that has a filter and no words, from the catalog alone.

use api_search::{ItemHit, ItemHits, Query, SearchError};

use crate::query::Scope;
use crate::text_version::current_version;

impl Scope<'_> {
    /// Returns one page of all items in the scope, the most recently modified first.
    pub(crate) fn list(&self, query: &Query) -> Result<ItemHits, SearchError> {
        let end = query.offset + query.limit;
        let newest = self.tenant.state.blocking_read().catalog.newest(&self.keys, end);
        let page = self.visible(newest.get(query.offset..).unwrap_or_default())?;
        let hits = page.into_iter().flatten().map(|found| ItemHit {
            version: current_version(&found),
            found,
            score: 0.0,
            highlight: None,
            name_highlight: None,
            passage: None,
        });
        let total = self.keys.len() as usize;
        Ok(ItemHits {
            hits: hits.collect(),
            total,
            is_semantic: false,
            suggestion: None,
            pending_scans: 0,
        })
    }
}
