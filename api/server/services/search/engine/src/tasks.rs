//! Runs the background tasks of an open index.

use std::sync::Arc;

use api_search::SearchError;
use api_search_extract::{Extractor, Limits};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use crate::content::Contents;
use crate::engine::Engine;
use crate::resources::lock;
use crate::{follow, keywords, ocr_lane, vectors};

impl Engine {
    /// Keeps the index current. Returns the error that requires it to be opened again.
    pub(crate) async fn run(self: Arc<Self>) -> SearchError {
        let mut damage = self.damage.subscribe();
        let damaged = async {
            let found = damage.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
            found.expect("the engine holds the sender")
        };
        // Awaited files have their own workers, because the backlog may occupy all others.
        let extractor = Extractor::of_this_program(Limits::default());
        let express = Contents { extractor, ..self.shared.contents.clone() };
        tokio::select! {
            Err(error) = Box::pin(follow::run(&self)) => error,
            Err(error) = Box::pin(keywords::run(&self)) => error,
            Err(error) = Box::pin(keywords::run_slow(&self)) => error,
            Err(error) = Box::pin(keywords::run_slow(&self)) => error,
            Err(error) = Box::pin(keywords::run_express(&self)) => error,
            Err(error) = Box::pin(keywords::run_slow_express(&self, &express)) => error,
            Err(error) = Box::pin(keywords::run_slow_express(&self, &express)) => error,
            Err(error) = Box::pin(ocr_lane::run(&self)) => error,
            Err(error) = Box::pin(vectors::maintain(&self)) => error,
            error = Box::pin(self.run_vector_tasks()) => error,
            error = damaged => error.into(),
        }
    }

    async fn run_vector_tasks(self: &Arc<Self>) -> SearchError {
        let mut tasks = FuturesUnordered::new();
        loop {
            let tenants = std::mem::take(&mut *lock(&self.wants_vector_task));
            tasks.extend(tenants.into_iter().map(|tenant| vectors::run(Arc::clone(self), tenant)));
            tokio::select! {
                Some(error) = tasks.next() => return error,
                () = self.vector_tasks.notified() => {}
            }
        }
    }
}
