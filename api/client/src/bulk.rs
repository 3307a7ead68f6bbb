//! Bulk operations, and the trash by cursor.

use api_types::v1::bulk::{BulkOperation, BulkQuery, BulkRequest, BulkResult};
use api_types::v1::trash::{
    EmptyTrash, EmptyTrashPreview, EmptyTrashQuery, TrashItems, TrashItemsQuery,
};
use api_types::v1::versions::TrashEntry;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

const TRASH_PAGE: u32 = 1_000;

impl Client {
    /// Moves, copies, deletes, restores or purges a selection. If the response has a job, poll
    /// [`Client::job`], and then call [`Client::bulk_results`].
    ///
    /// # Errors
    /// As [`Client::ask`]. The failure of an item is in its result.
    pub async fn start_bulk(&self, request: &BulkRequest) -> Result<BulkOperation, CallError> {
        self.ask(Call::post(&["bulk"]).json(request)?).await
    }

    /// Returns all results that a bulk job has so far.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn bulk_results(&self, job: &str) -> Result<Vec<BulkResult>, CallError> {
        let (mut query, mut results) = (BulkQuery::default(), Vec::new());
        loop {
            let page: BulkOperation = self.ask(Call::get(&["bulk", job]).query(&query)).await?;
            let is_last = page.results.is_empty();
            results.extend(page.results);
            if is_last || results.len() >= page.total as usize {
                return Ok(results);
            }
            query.offset = Some(results.len() as u32);
        }
    }

    /// Returns every page of the items in the trash that the query selects.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn trash_items(&self, query: &TrashItemsQuery) -> Result<Vec<TrashEntry>, CallError> {
        let (mut query, mut items) = (query.clone(), Vec::new());
        query.limit = Some(TRASH_PAGE);
        loop {
            let page: TrashItems = self.ask(Call::get(&["trash", "items"]).query(&query)).await?;
            items.extend(page.items);
            query.cursor = page.next_cursor;
            if query.cursor.is_none() {
                return Ok(items);
            }
        }
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn preview_empty_trash(&self, share: &str) -> Result<EmptyTrashPreview, CallError> {
        let mut query = EmptyTrashQuery::default();
        query.share_id = Some(share.to_owned());
        self.ask(Call::get(&["trash", "empty"]).query(&query)).await
    }

    /// Starts a bulk operation, like [`Client::start_bulk`].
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn empty_trash(&self, request: &EmptyTrash) -> Result<BulkOperation, CallError> {
        self.ask(Call::post(&["trash", "empty"]).json(request)?).await
    }
}
