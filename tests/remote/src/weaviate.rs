//! The vector store's fake of Weaviate, for tests of a real node.

#[path = "../../../api/server/services/search/index/src/vector/weaviate/fake.rs"]
#[allow(dead_code, clippy::unwrap_used, reason = "it is test code, and only a part is used here")]
mod fake;

use std::collections::BTreeSet;
use std::sync::MutexGuard;

use self::fake::{FakeState, FakeWeaviate};

/// A server with `ASYNC_INDEXING`, as in Weaviate Cloud.
pub struct Weaviate(FakeWeaviate);

impl Weaviate {
    pub const API_KEY: &str = fake::API_KEY;

    pub fn start() -> Self {
        let server = Self(FakeWeaviate::start());
        server.empty_queue();
        server
    }

    pub fn url(&self) -> &str {
        &self.0.url
    }

    /// Makes the vectors so far searchable.
    pub fn empty_queue(&self) {
        self.state().queue = Some(BTreeSet::new());
    }

    /// Returns how often the state of the queue was requested.
    pub fn queue_requests(&self) -> usize {
        self.state().exchanges.iter().filter(|it| it.path.ends_with("/shards")).count()
    }

    /// Takes a permission away from the key's role.
    pub fn deny(&self, permission: &'static str) {
        self.state().denied = Some(permission);
    }

    fn state(&self) -> MutexGuard<'_, FakeState> {
        self.0.state.lock().expect("the fake has not panicked")
    }
}
