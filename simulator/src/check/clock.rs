//! Checks that a forward jump of all clocks empties no trash until an operator confirms the new
//! time, and that resetting the cluster's time leaves its counters correct.

use node_assembly::{OpError, Ops};
use node_base::{Duration, TenantId};
use raft_meta::command::maintenance::Expire;
use raft_meta::query::clock::ClockProblem;
use raft_meta::query::fsck;
use raft_meta::table;
use raft_meta::table::item::TrashByAge;
use raft_meta::table::second_stage::RetainedByAge;

use super::Violation;
use crate::cluster::Cluster;

const TRIES: u32 = 60;
const PAUSE: Duration = Duration::from_secs(1);

/// Sets the clocks ahead by mistake and corrects them, and then lets `span` really pass.
pub(super) async fn skip(cluster: &Cluster, tenant: TenantId, span: Duration) -> Option<Violation> {
    let what = Box::pin(jump_twice(cluster, tenant, span)).await.err()?;
    Some(super::liveness::violation(format!("after a jump of the clocks, {what}")))
}

async fn jump_twice(cluster: &Cluster, tenant: TenantId, span: Duration) -> Result<(), String> {
    let (earlier, trashed) = retry(cluster, move |ops| expire(ops, tenant)).await?;
    // A command from a clock that was hours ahead may have been on its way when that fault ended.
    let force = earlier.is_some();
    cluster.set_clocks_ahead(span);
    let (problem, left) = retry(cluster, move |ops| expire(ops, tenant)).await?;
    if problem.is_none() || left < trashed {
        return Err(format!("{left} of {trashed} trashed items are left, with {problem:?}"));
    }
    cluster.set_clocks_ahead(Duration::ZERO);
    let drift = retry(cluster, move |ops| async move {
        ops.clock().reset(ops.world.wall(), force).await?;
        // A command with the wrong time may still have been on its way.
        if ops.clock().problem().await?.is_some() {
            return Err(OpError::Unknown);
        }
        ops.read_linearizable(move |tables| fsck::recount(tables, tenant)).await
    });
    if let Some(drift) = drift.await?.first() {
        return Err(format!("the reset leaves {drift:?}"));
    }
    cluster.set_clocks_ahead(span);
    retry(cluster, |ops| async move { ops.clock().confirm().await }).await
}

/// Runs expiry, and returns the clock's problem and the item count of the trash and of purged items
/// that an owner can still restore.
async fn expire(ops: Ops, tenant: TenantId) -> Result<(Option<ClockProblem>, usize), OpError> {
    ops.propose_as_node(Expire { limit: 1_000 }).await?;
    let trash = ops.read_linearizable(move |tables| {
        let retained = table::all::<RetainedByAge>(tables, &(tenant,))?.len();
        Ok(table::all::<TrashByAge>(tables, &(tenant,))?.len() + retained)
    });
    let trashed = trash.await?;
    Ok((ops.clock().problem().await?, trashed))
}

async fn retry<T: Send + 'static, F>(cluster: &Cluster, run: impl Fn(Ops) -> F) -> Result<T, String>
where
    F: Future<Output = Result<T, OpError>> + Send + 'static,
{
    let mut error = None;
    for _ in 0..TRIES {
        for node in cluster.nodes() {
            match Box::pin(cluster.inspect(node, &run)).await {
                Some(Ok(value)) => return Ok(value),
                other => error = other.and_then(Result::err),
            }
        }
        cluster.sleep(PAUSE).await;
    }
    Err(format!("the operator's command keeps failing: {error:?}"))
}
