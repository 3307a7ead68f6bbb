//! The files that wait for a slow lane.

use std::collections::BTreeMap;
use std::sync::Mutex;

use api_search_index::Key;
use node_base::TenantId;
use node_world::{Instant, World};
use tokio::sync::Notify;

use crate::resources::lock;

#[derive(Default)]
pub(crate) struct SlowQueue {
    /// The newest is taken first.
    ready: Mutex<Vec<(TenantId, Key)>>,
    pub(crate) later: Mutex<BTreeMap<(Instant, Key), TenantId>>,
    pushed: Notify,
}

impl SlowQueue {
    pub(crate) fn push(&self, tenant: TenantId, key: Key) {
        lock(&self.ready).push((tenant, key));
        self.pushed.notify_one();
    }

    pub(crate) fn has_work(&self) -> bool {
        !lock(&self.ready).is_empty()
    }

    pub(crate) async fn pop(&self, world: &World) -> (TenantId, Key) {
        loop {
            let due = lock(&self.later).keys().next().map(|(at, _)| *at);
            if due.is_some_and(|at| at <= world.now())
                && let Some(((_, key), tenant)) = lock(&self.later).pop_first()
            {
                return (tenant, key);
            }
            if let Some(next) = lock(&self.ready).pop() {
                return next;
            }
            match due {
                Some(at) => drop(world.within(at.since(world.now()), self.pushed.notified()).await),
                None => self.pushed.notified().await,
            }
        }
    }
}
