//! Deletes tenants: the job that drives the purge, and each node's passes over its own drives.

use chunkstore::Selection;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use node_base::{Duration, NodeId, TenantId};
use node_world::{Task, World};
use raft_meta::command::deletion::{Abandon, Advance, ReportDrives, TENANT_PURGE_JOB};
use raft_meta::command::{JobReport, LeaseStatus};
use raft_meta::query::chunk::ChunkState;
use raft_meta::query::{self, deletion};
use raft_meta::table::deletion::{DeletionPhase, DrivePass};
use raft_meta::{Reader, TableError};

use crate::call::Ops;
use crate::error::OpError;
use crate::jobs::{HeldJob, Worker};
use crate::loops::LoopMonitor;
use crate::lost;
use crate::wipe::wipe;

/// How often the job looks whether garbage collection and the nodes have finished.
const POLL: Duration = Duration::from_millis(250);
/// The wait after a failed pass, each of which lists all of the node's shards.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
const SHARDS_PER_PAGE: usize = 1_000;

/// One job purges all tenants that are due, a step of each in turn.
pub(crate) struct PurgeWorker(pub(crate) World);

/// Returns the tenants whose purge can take a step, or `None` if no purge is due or running.
fn ready_tenants(tables: &dyn Reader, world: &World) -> Result<Option<Vec<TenantId>>, TableError> {
    let mut ready: Option<Vec<_>> = None;
    for (tenant, row) in deletion::all(tables)? {
        let now = query::log_time(tables)?.max(world.wall());
        let is_ready = deletion::is_ready(tables, (tenant, &row), now)?;
        if is_ready || !row.phase.is_cancellable() {
            ready.get_or_insert_default().extend(is_ready.then_some(tenant));
        }
    }
    Ok(ready)
}

impl Worker for PurgeWorker {
    fn kind(&self) -> &'static str {
        TENANT_PURGE_JOB
    }

    fn restart_pause(&self) -> Duration {
        Duration::from_secs(1)
    }

    fn is_wanted(&self, tables: &dyn Reader) -> Result<bool, TableError> {
        Ok(ready_tenants(tables, &self.0)?.is_some())
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            let tenants = loop {
                let world = self.0.clone();
                match job.ops.read_linearizable(move |it| ready_tenants(it, &world)).await? {
                    None => return job.report(JobReport::Succeeded).await,
                    Some(tenants) if tenants.is_empty() => self.0.sleep(POLL).await,
                    Some(tenants) => break tenants,
                }
            };
            let rows = job.ops.jobs().job_step_rows();
            for tenant in tenants {
                job.ops.jobs().propose_step(Advance { lease: job.lease, tenant, rows }).await?;
            }
            Ok(LeaseStatus::Held)
        })
    }
}

/// Returns the passes that purges expect from this node.
pub(crate) fn due_passes(
    tables: &dyn Reader,
    node: NodeId,
) -> Result<Vec<(TenantId, DrivePass)>, TableError> {
    let due = deletion::all(tables)?.into_iter().filter_map(|(tenant, row)| match row.phase {
        DeletionPhase::Drives { pass, done } if !done.contains(&node) => Some((tenant, pass)),
        _ => None,
    });
    Ok(due.collect())
}

/// Runs the passes in a task of their own, because rewriting packs can take long.
#[derive(Default)]
pub(crate) struct DriveEraser(Option<Task<()>>);

impl DriveEraser {
    /// Starts the passes, unless earlier ones are still running.
    pub(crate) fn start(&mut self, ops: &Ops, passes: Vec<(TenantId, DrivePass)>) {
        self.0.take_if(|task| task.now_or_never().is_some());
        if self.0.is_none() && !passes.is_empty() {
            self.0 = Some(ops.world.spawn(Box::pin(run_passes(ops.clone(), passes))));
        }
    }
}

impl Drop for DriveEraser {
    fn drop(&mut self) {
        self.0.iter_mut().for_each(Task::abort);
    }
}

async fn run_passes(ops: Ops, passes: Vec<(TenantId, DrivePass)>) {
    let mut result = Ok(());
    for (tenant, pass) in passes {
        result = result.and(run_pass(&ops, tenant, pass).await);
    }
    if LoopMonitor::new(&ops, "tenant-purge").report(result).is_none() {
        ops.world.sleep(RETRY_PAUSE).await;
    }
}

async fn run_pass(ops: &Ops, tenant: TenantId, pass: DrivePass) -> Result<(), String> {
    let found_shards = if pass == DrivePass::FinishWrites {
        ops.store.finish_writes().await;
        false
    } else {
        remove_shards(ops, tenant).await.map_err(|error| error.to_string())?
    };
    if pass == DrivePass::Wipe && !found_shards {
        let left = wipe(ops, Selection::Tenant(tenant)).await.map_err(|it| it.to_string())?;
        if left > 0 {
            return Err(format!("{left} shards of {tenant} were written during the pass"));
        }
    }
    ops.propose_as_node(ReportDrives { tenant, pass, found_shards })
        .await
        .map_err(|error| error.to_string())
}

/// Removes only shards that the current metadata calls orphaned: this node may be so far behind
/// that the tenant has been imported again. Returns whether there were any.
async fn remove_shards(ops: &Ops, tenant: TenantId) -> Result<bool, OpError> {
    let (mut cursor, mut found) = (None, false);
    loop {
        let page = ops.store.list(cursor, SHARDS_PER_PAGE).await?;
        let keys = page.items.iter().map(|item| item.key).filter(|key| key.tenant == tenant);
        let mut states = lost::chunk_states(ops, keys.collect()).await?;
        let uncommitted = lost::keys_in_state(&states, ChunkState::Uncommitted);
        if !uncommitted.is_empty() {
            let generations = uncommitted.iter().map(|key| key.generation).collect();
            ops.propose_as_node(Abandon { tenant, generations }).await?;
            states.extend(lost::chunk_states(ops, uncommitted).await?);
        }
        let orphaned = lost::keys_in_state(&states, ChunkState::Orphaned);
        if !orphaned.is_empty() {
            ops.store.purge(orphaned).await?;
            found = true;
        }
        cursor = page.next;
        if cursor.is_none() {
            return Ok(found);
        }
    }
}
