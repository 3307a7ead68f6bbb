//! Catches up on the deletions that a drive missed while its node ran without it.
//!
//! Such a drive holds *orphans*: shards that no chunk record references. Repair would copy them to
//! other drives, or report their chunks as lost. They may be plain although encryption is complete,
//! or belong to a purged tenant.

use std::collections::BTreeSet;

use chunkstore::{DriveStats, ListCursor, Selection};
use node_base::{Duration, TenantId};
use raft_meta::command::conversion::Restart;
use raft_meta::query::chunk::{self, ChunkState};
use raft_meta::query::conversion;
use raft_meta::table::cluster::Nodes;
use raft_meta::table::conversion::{Conversion, Stage};
use raft_meta::table::deletion::TenantDeletions;
use raft_meta::table::people::Tenants;
use raft_meta::{Reader, TableError, table};

use crate::call::Ops;
use crate::error::OpError;
use crate::loops::LoopMonitor;
use crate::wipe::wipe;

const SHARDS_PER_PAGE: usize = 1_000;
/// After this many failed pages, repair starts and the periodic search for orphans does the rest.
const FAILURES_MAX: u32 = 5;
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The wait after a failed wipe, each of which scans all packs.
const WIPE_PAUSE: Duration = Duration::from_secs(60);

/// Returns whether a drive is back, and then repeats the last encryption job. Must run before the
/// node registers its drives, so that a crash cannot skip that.
///
/// # Errors
/// If the metadata cannot be read or changed.
pub async fn detect(ops: &Ops) -> Result<bool, OpError> {
    let node = ops.node;
    let row = ops.read_local(move |tables| table::get::<Nodes>(tables, &(node.0,))).await?;
    let registered = row.map(|row| row.drives).unwrap_or_default();
    let is_back =
        |drive: &DriveStats| drive.pack_bytes > 0 && registered.iter().all(|it| it.id != drive.id);
    // After a restore, the drives hold shards before they are first registered.
    if registered.is_empty() || !ops.store.stats().drives.iter().any(is_back) {
        return Ok(false);
    }
    loop {
        match restart_conversion(ops).await {
            Err(OpError::Unavailable { .. } | OpError::Unknown) => {
                ops.world.sleep(RETRY_PAUSE).await;
            }
            result => return result.map(|()| true),
        }
    }
}

/// Returns once the conversion, if there is one, has yet to purge this node's drives.
async fn restart_conversion(ops: &Ops) -> Result<(), OpError> {
    let is_ahead = |it: &Conversion| match it.stage {
        Stage::Converting => false,
        Stage::Deleting => it.reported.contains(&ops.node),
        Stage::Settling | Stage::Wiping | Stage::Finished => true,
    };
    while let Some(Conversion { started, stage, .. }) =
        ops.read_linearizable(conversion::current).await?.filter(is_ahead)
    {
        ops.propose_as_node(Restart { started, stage }).await?;
    }
    Ok(())
}

/// Deletes this node's orphans. Must run before repair starts. Returns the purged tenants whose
/// shards it found, for [`wipe_tenants`].
pub async fn delete_orphans(ops: &Ops) -> BTreeSet<TenantId> {
    let (mut cursor, mut tenants, mut failures) = (None, BTreeSet::new(), 0);
    while failures < FAILURES_MAX {
        match delete_page(ops, cursor, &mut tenants).await {
            Ok(None) => break,
            Ok(next) => cursor = next,
            Err(error) => {
                tracing::warn!(%error, "cannot delete the orphaned shards of a returned drive");
                failures += 1;
                ops.world.sleep(RETRY_PAUSE).await;
            }
        }
    }
    tenants
}

async fn delete_page(
    ops: &Ops,
    cursor: Option<ListCursor>,
    tenants: &mut BTreeSet<TenantId>,
) -> Result<Option<ListCursor>, OpError> {
    let page = ops.store.list(cursor, SHARDS_PER_PAGE).await?;
    let select = move |tables: &dyn Reader| {
        let (mut to_purge, mut to_trash) = (Vec::new(), Vec::new());
        for shard in page.items {
            let key = shard.key;
            if chunk::state(tables, key.tenant, key.hash, key.generation)? != ChunkState::Orphaned {
                continue;
            }
            if is_purged(tables, key.tenant)? {
                to_purge.push(key);
            } else if !shard.is_trashed {
                to_trash.push(key);
            }
        }
        Ok((to_purge, to_trash, raft_meta::query::log_time(tables)?))
    };
    let (to_purge, to_trash, now) = ops.read_linearizable(select).await?;
    tenants.extend(to_purge.iter().map(|key| key.tenant));
    ops.store.purge(to_purge).await?;
    ops.store.delete_orphaned(to_trash, now).await?;
    Ok(page.next)
}

fn is_purged(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    let deletion = table::get::<TenantDeletions>(tables, &(tenant,))?;
    Ok(deletion.is_some_and(|it| !it.phase.is_cancellable())
        || !table::has::<Tenants>(tables, &(tenant,))?)
}

/// Rewrites the packs that held shards of these tenants, and retries until that succeeds.
pub async fn wipe_tenants(ops: &Ops, tenants: BTreeSet<TenantId>) {
    for tenant in tenants {
        let monitor = LoopMonitor::new(ops, "tenant-purge");
        while monitor.report(wipe(ops, Selection::Tenant(tenant)).await).is_none() {
            ops.world.sleep(WIPE_PAUSE).await;
        }
    }
}
