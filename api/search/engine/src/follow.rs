//! Follows the system feed into the catalogs, and paces indexing by the activity of users.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use api_ops::meta::query::{system_feed, vectorization};
use api_ops::meta::{Reader, TableError};
use api_search::SearchError;
use node_base::Duration;
use node_world::Instant;

use crate::engine::Engine;
use crate::resources::lock;

/// The shortest pause between two passes over the tenants.
const PASS_PAUSE: Duration = Duration::from_millis(100);
const PASS_PAUSE_MAX: Duration = Duration::from_secs(1);
/// Users count as active for this long after a change or a transfer.
const ACTIVE_FOR: Duration = Duration::from_millis(400);
/// While users are active, indexing rests this many times as long as it works.
const REST_FACTOR: u32 = 15;
const REST_MAX: Duration = Duration::from_millis(1_500);

/// The cursor is the catalog's own position, so following the feed writes nothing to Raft.
pub(crate) async fn run(engine: &Arc<Engine>) -> Result<Infallible, SearchError> {
    let ops = &engine.shared.contents.ops;
    loop {
        // Taken before the pass, so that no later write is missed.
        let (applied, started) = (ops.applied(), ops.world.now());
        let own = Arc::clone(engine);
        ops.read_local(move |tables| pass(&own, tables)).await?;
        let took = ops.world.now().since(started);
        ops.world.sleep((took * REST_FACTOR).clamp(PASS_PAUSE, PASS_PAUSE_MAX)).await;
        ops.applied_after(applied).await;
    }
}

fn pass(engine: &Engine, tables: &dyn Reader) -> Result<(), TableError> {
    for id in system_feed::tenants(tables)? {
        engine.tenant(id);
    }
    for tenant in engine.tenants() {
        let plan = vectorization::plan(tables, tenant.id)?;
        let mut state = tenant.state.blocking_write();
        engine.catch_up(tables, &tenant, &mut state)?;
        if plan != state.vectors.plan {
            engine.wake_vectors(&tenant);
        }
    }
    Ok(())
}

impl Engine {
    /// Returns whether files were changed or transferred just now.
    pub(crate) fn are_users_active(&self) -> bool {
        let ops = &self.shared.contents.ops;
        let (files, now) = (ops.file_stats(), ops.world.now());
        let changes = self.changes_seen.load(Ordering::Relaxed);
        let count = changes + files.uploaded_bytes + files.downloaded_bytes;
        let mut last = lock(&self.activity.0);
        if last.0 != count {
            *last = (count, Some(now));
        }
        last.1.is_some_and(|at| now.since(at) < ACTIVE_FOR)
    }

    /// Rests after work that began at `started`, for as long as users stay active.
    pub(crate) async fn rest_since(&self, started: Instant) {
        let world = &self.shared.contents.ops.world;
        let rest = (world.now().since(started) * REST_FACTOR).min(REST_MAX);
        let end = world.now().after(rest);
        while world.now() < end && self.are_users_active() {
            world.sleep(end.since(world.now()).min(PASS_PAUSE)).await;
        }
    }
}
