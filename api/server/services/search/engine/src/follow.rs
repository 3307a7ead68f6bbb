//! Follows the system feed into the catalogs, and paces indexing by the activity of users.

use std::convert::Infallible;
use std::sync::Arc;

use api_ops::meta::query::{system_feed, vectorization};
use api_ops::meta::table::people::Tenants;
use api_ops::meta::{Reader, TableError, table};
use api_search::SearchError;
use node_base::Duration;
use node_world::Instant;

use crate::engine::Engine;
use crate::pacing::Demand;
use crate::storage::required_root;

/// The shortest pause between two passes over the tenants.
const PASS_PAUSE: Duration = Duration::from_millis(100);
/// Shorter than the time for which one pass can indicate load.
const PASS_PAUSE_MAX: Duration = Duration::from_millis(700);
/// While users are active, indexing rests this many times as long as it works.
const REST_FACTOR: u32 = 15;
const REST_MAX: Duration = Duration::from_millis(1_500);
const SLICE: Duration = Duration::from_secs(1);

/// The cursor is the catalog's own position, so following the feed writes nothing to Raft.
pub(crate) async fn run(engine: &Arc<Engine>) -> Result<Infallible, SearchError> {
    let ops = &engine.shared.contents.ops;
    loop {
        // Taken before the pass, so that no later write is missed.
        let (applied, started) = (ops.applied(), ops.world.now());
        let own = Arc::clone(engine);
        let outcome = ops.read_local(move |tables| pass(&own, tables)).await?;
        let took = ops.world.now().since(started);
        engine.check_catalogs()?;
        if outcome == PassOutcome::Backlog {
            // A query takes the catalog's lock several times, and should not meet a slice at each.
            ops.world.sleep(took.min(PASS_PAUSE)).await;
            continue;
        }
        let pause = if engine.demand() == Demand::Load { PASS_PAUSE * 3 } else { PASS_PAUSE };
        ops.world.sleep((took * REST_FACTOR).clamp(pause, PASS_PAUSE_MAX)).await;
        if outcome == PassOutcome::Current {
            ops.applied_after(applied).await;
        }
    }
}

/// The state of the catalogs after a pass, the least urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum PassOutcome {
    Current,
    /// The changes of a burst wait for a later pass.
    Deferred,
    /// A catalog has work left that needs only a short pause.
    Backlog,
}

fn pass(engine: &Engine, tables: &dyn Reader) -> Result<PassOutcome, TableError> {
    let (now, demand) = (engine.shared.contents.ops.world.now(), engine.demand());
    let mut outcome = PassOutcome::Current;
    for id in system_feed::tenants(tables)? {
        engine.tenant(id);
    }
    for tenant in engine.tenants() {
        let plan = vectorization::plan(tables, tenant.id)?;
        let mut state = tenant.state.blocking_write();
        let sequence = system_feed::latest(tables, tenant.id)?.sequence;
        let may_defer =
            demand == Demand::Load && state.has_catalog() && !state.catalog.has_backlog();
        match state.deferral.defer(now, sequence, may_defer) {
            Some(changes) => {
                engine.sample_activity(changes);
                outcome = outcome.max(PassOutcome::Deferred);
            }
            None => engine.catch_up(tables, &tenant, &mut state)?,
        }
        if plan != state.vectors.plan {
            engine.wake_vectors(&tenant);
        }
        if state.catalog.has_backlog() {
            outcome = PassOutcome::Backlog;
        }
    }
    Ok(outcome)
}

impl Engine {
    /// Returns when the index must be opened again: its key has changed or expired, or it holds a
    /// tenant that was deleted.
    pub(crate) async fn outdated(&self) -> Result<(), SearchError> {
        let (ops, root) = (&self.shared.contents.ops, self.root);
        loop {
            let (applied, tenants) = (ops.applied(), self.tenants());
            let is_outdated = move |tables: &dyn Reader| {
                for tenant in tenants {
                    if !table::has::<Tenants>(tables, &(tenant.id,))?
                        && tenant.state.blocking_read().has_indexed
                    {
                        return Ok(true);
                    }
                }
                Ok(required_root(tables)? != root)
            };
            if ops.read_local(is_outdated).await? || ops.keys().check_available().await.is_err() {
                return Ok(());
            }
            ops.world.sleep(PASS_PAUSE_MAX).await;
            if root.is_none() {
                ops.applied_after(applied).await;
            }
        }
    }

    /// Waits for the load to end, for at most `limit`. Returns the end of the time slice that the
    /// caller gets if it does not.
    pub(crate) async fn defer(&self, limit: Duration) -> Option<Instant> {
        let world = &self.shared.contents.ops.world;
        let end = world.now().after(limit);
        while self.demand() == Demand::Load {
            if world.now() >= end {
                return Some(world.now().after(SLICE));
            }
            world.sleep(PASS_PAUSE).await;
        }
        None
    }

    /// Rests after work that began at `started`, for as long as users stay active.
    pub(crate) async fn rest_since(&self, started: Instant) {
        let world = &self.shared.contents.ops.world;
        let rest = (world.now().since(started) * REST_FACTOR).min(REST_MAX);
        let end = world.now().after(rest);
        while world.now() < end && self.demand() == Demand::Active {
            world.sleep(end.since(world.now()).min(PASS_PAUSE)).await;
        }
    }
}
