//! Catches up on the deletions that a drive missed while its node ran without it.
//!
//! Such a drive holds *orphans*: shards that no chunk record references. Repair would copy them to
//! other drives, or report their chunks as lost. They may be plain although encryption is complete,
//! or belong to a purged tenant.

use chunkstore::{DriveStats, ListedShard, Selection};
use node_base::{Duration, TenantId};
use raft_meta::command::conversion::Restart;
use raft_meta::query::chunk::{self, ChunkState};
use raft_meta::query::conversion;
use raft_meta::table::change::TenantFeeds;
use raft_meta::table::cluster::Nodes;
use raft_meta::table::conversion::{Conversion, Stage};
use raft_meta::table::deletion::TenantDeletions;
use raft_meta::{Reader, TableError, hidden, table};
use tokio::sync::mpsc::Sender;

use crate::call::Ops;
use crate::error::OpError;
use crate::loops::LoopMonitor;
use crate::wipe::wipe;

const SHARDS_PER_PAGE: usize = 1_000;
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The longest wait after a failed pass, each of which may scan all packs.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(600);

/// Returns whether a drive is back, and then repeats the last encryption job. Must run before the
/// node registers its drives, so that a crash cannot skip that.
///
/// # Errors
/// If the metadata cannot be read or changed.
pub async fn detect(ops: &Ops) -> Result<bool, OpError> {
    let nodes = ops.read_local(|tables| table::all::<Nodes>(tables, &())).await?;
    let is_only_node = nodes.len() <= 1;
    let own = nodes.into_iter().find(|(_, row)| row.id == ops.node);
    let registered = own.map(|(_, row)| row.drives).unwrap_or_default();
    let is_back =
        |drive: &DriveStats| drive.pack_bytes > 0 && registered.iter().all(|it| it.id != drive.id);
    // A restore fills the drives before they are first registered, and leaves no other node's row.
    if (registered.is_empty() && is_only_node) || !ops.store.stats().drives.iter().any(is_back) {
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

/// Deletes this node's orphans and wipes purged tenants from its packs, retrying until both have
/// succeeded. Repair should wait for `progress`, which gets a message for each page of the first
/// pass, and closes once the orphans are deleted.
pub async fn clear(ops: &Ops, trash_seconds: u64, progress: Sender<()>) {
    let monitor = LoopMonitor::new(ops, "tenant-purge");
    let rollback_ms = loop {
        match monitor.report(ops.read_linearizable(last_rollback_ms).await) {
            Some(millis) => break millis,
            None => ops.world.sleep(RETRY_PAUSE).await,
        }
    };
    let mut cleanup = Cleanup { ops, monitor, progress: Some(progress), is_first_pass: true };
    // After a recovery, an unknown tenant may be newer than the survivor's log. The operator can
    // start over from a longer log, so its shards get their time in the trash.
    let age_ms = ops.world.wall().millis().unsigned_abs().saturating_sub(rollback_ms);
    let delay = Duration::from_secs(trash_seconds.saturating_sub(age_ms / 1_000));
    if !delay.is_zero() {
        Box::pin(cleanup.run(Mode::Trash)).await;
        ops.world.sleep(delay).await;
    }
    Box::pin(cleanup.run(Mode::Wipe)).await;
}

/// A recovery, restore or import sets the incarnation of change feeds to its time.
fn last_rollback_ms(tables: &dyn Reader) -> Result<u64, TableError> {
    let feeds = table::all::<TenantFeeds>(tables, &())?;
    Ok(feeds.iter().map(|(_, feed)| feed.incarnation).max().unwrap_or(0))
}

/// What happens to the shards of purged tenants. Other orphans always go to the trash.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Trash,
    Wipe,
}

struct Cleanup<'a> {
    ops: &'a Ops,
    monitor: LoopMonitor,
    progress: Option<Sender<()>>,
    is_first_pass: bool,
}

impl Cleanup<'_> {
    async fn run(&mut self, mode: Mode) {
        let mut pause = RETRY_PAUSE;
        loop {
            let mut result = self.delete_orphans(mode).await.map_err(|error| error.to_string());
            self.is_first_pass = false;
            if result.is_ok() {
                self.progress = None;
                if mode == Mode::Wipe {
                    result = Box::pin(wipe_purged_tenants(self.ops)).await;
                }
            }
            if self.monitor.report(result).is_some() {
                return;
            }
            self.ops.world.sleep(pause).await;
            pause = (pause * 2).min(RETRY_PAUSE_MAX);
        }
    }

    /// Continues after a failed page, so that a bad drive does not block the others.
    async fn delete_orphans(&self, mode: Mode) -> Result<(), OpError> {
        let (mut cursor, mut result) = (None, Ok(()));
        loop {
            let Ok(page) = self.ops.store.list(cursor, SHARDS_PER_PAGE).await else {
                // The store has marked the unreadable shard as corrupt, and skips it next time.
                self.ops.world.sleep(RETRY_PAUSE).await;
                continue;
            };
            match (Box::pin(delete_page(self.ops, page.items, mode)).await, &self.progress) {
                (Err(error), _) => result = Err(error),
                (Ok(()), Some(progress)) if self.is_first_pass => {
                    // One unread message is enough.
                    let _ = progress.try_send(());
                }
                (Ok(()), _) => {}
            }
            cursor = page.next;
            if cursor.is_none() {
                return result;
            }
        }
    }
}

async fn delete_page(ops: &Ops, shards: Vec<ListedShard>, mode: Mode) -> Result<(), OpError> {
    let select = move |tables: &dyn Reader| {
        let (mut to_purge, mut to_trash) = (Vec::new(), Vec::new());
        for ListedShard { key, is_trashed, .. } in shards {
            if chunk::state(tables, key.tenant, key.hash, key.generation)? != ChunkState::Orphaned {
                continue;
            }
            if mode == Mode::Wipe && is_purged(tables, key.tenant)? {
                to_purge.push(key);
            } else if !is_trashed {
                to_trash.push(key);
            }
        }
        Ok((to_purge, to_trash, raft_meta::query::log_time(tables)?))
    };
    let (to_purge, to_trash, now) = ops.read_linearizable(select).await?;
    // On all nodes, because repair does not wait for a stalled pass.
    let purged = ops.store.withdraw(to_purge).await;
    ops.store.delete_orphaned(to_trash, now).await?;
    Ok(purged?)
}

/// A tenant that is being imported has no row yet, but exists.
fn is_purged(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    let deletion = table::get::<TenantDeletions>(tables, &(tenant,))?;
    Ok(deletion.is_some_and(|it| !it.phase.is_cancellable()) || !hidden::exists(tables, tenant)?)
}

/// Takes the tenants from the packs, because the index lacks shards that are already purged.
async fn wipe_purged_tenants(ops: &Ops) -> Result<(), String> {
    let mut left = 0;
    for tenant in ops.store.tenants_in_packs().await.map_err(|error| error.to_string())? {
        let read = ops.read_linearizable(move |tables| is_purged(tables, tenant));
        if read.await.map_err(|error| error.to_string())? {
            left += wipe(ops, Selection::Tenant(tenant)).await.map_err(|it| it.to_string())?;
        }
    }
    if left == 0 { Ok(()) } else { Err(format!("{left} shards of deleted tenants remain")) }
}
