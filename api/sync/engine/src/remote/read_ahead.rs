//! Fetches pages of the change feed while uploads run.
//!
//! Every upload adds a row that the next pull must read. The pages are only held here: a pull
//! applies them in order and then asks the server for the rest, as if it had been slow.

use std::collections::VecDeque;

use api_client::{CallError, Client};
use api_types::v1::sync::{Changes, ChangesQuery};
use node_world::{Instant, Task, World};

/// No further page is fetched once so many rows, or pages, are held.
const ROWS_MAX: usize = 20_000;
const PAGES_MAX: usize = 64;

/// A page that arrived between two rounds.
pub struct FetchedPage {
    /// The cursor that it continues.
    pub(crate) from: String,
    pub(crate) changes: Changes,
    pub(crate) received: Instant,
}

#[derive(Default)]
pub struct ReadAhead {
    pages: Pages,
    /// Has the pages while it fetches another one.
    task: Option<Task<Pages>>,
}

#[derive(Default)]
struct Pages {
    /// Consecutive pages, each with the cursor that it continues.
    held: VecDeque<(Option<String>, Changes)>,
    has_failed: bool,
}

impl ReadAhead {
    pub(super) fn of(mut page: FetchedPage, is_current: bool) -> Self {
        page.changes.has_more |= !is_current;
        let held = [(Some(page.from), page.changes)].into();
        Self { pages: Pages { held, has_failed: false }, task: None }
    }

    /// Fetches one more page in the background. `query` is the first request of the next pull.
    pub fn extend(&mut self, world: &World, client: Client, mut query: ChangesQuery) {
        let mut earlier = std::mem::take(self);
        self.task = Some(world.spawn(async move {
            earlier.settle().await;
            let mut pages = earlier.pages;
            let rows: usize = pages.held.iter().map(|(_, page)| page.changes.len()).sum();
            if pages.has_failed || rows >= ROWS_MAX || pages.held.len() >= PAGES_MAX {
                return pages;
            }
            if let Some((_, last)) = pages.held.back() {
                query.cursor = Some(last.cursor.clone());
            }
            match client.changes(&query).await {
                Ok(page) => {
                    pages.held.push_back((query.cursor, Changes { has_more: true, ..page }))
                }
                // The pull repeats the request and handles the error.
                Err(_) => pages.has_failed = true,
            }
            pages
        }));
    }

    /// Returns the page for a query. One that was fetched during uploads is never the last.
    pub async fn page(
        &mut self,
        client: &Client,
        query: &ChangesQuery,
    ) -> Result<Changes, CallError> {
        self.settle().await;
        match self.pages.held.pop_front() {
            Some((cursor, page)) if cursor == query.cursor => Ok(page),
            _ => {
                self.pages = Pages::default();
                client.changes(query).await
            }
        }
    }

    async fn settle(&mut self) {
        if let Some(task) = self.task.take() {
            self.pages = task.await.unwrap_or_default();
        }
    }
}
