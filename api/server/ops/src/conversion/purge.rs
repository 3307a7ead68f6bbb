//! Each node's part of a conversion: removing the replaced shards from its own drives.

use std::error::Error;

use chunkstore::{ListedShard, Selection};
use node_base::Duration;
use raft_meta::Reader;
use raft_meta::command::conversion::{ReportStage, Restart};
use raft_meta::query::chunk::{ChunkState, state};
use raft_meta::query::conversion::{count_lost, current, is_outdated};
use raft_meta::table::conversion::{Conversion, Stage};

use crate::call::Ops;
use crate::error::OpError;
use crate::loops::LoopMonitor;
use crate::reencode;
use crate::wipe::wipe;

/// Shards that are listed together.
const PAGE: usize = 1_000;
/// The pause after a scan that may have been long.
const REST: Duration = Duration::from_secs(5);

#[derive(Debug, thiserror::Error)]
enum PurgeError {
    #[error(transparent)]
    Op(#[from] OpError),
    #[error(
        "{error}: {cause}",
        error = .0,
        cause = .0.source().map(ToString::to_string).unwrap_or_default()
    )]
    Wipe(#[from] chunkstore::WipeError),
}

/// Runs from the moment at which encryption is on.
pub(crate) async fn run(ops: Ops, every: Duration) {
    let monitor = LoopMonitor::new(&ops, "encryption-purge");
    loop {
        let pause = monitor.report(Box::pin(round(&ops)).await).unwrap_or(REST);
        ops.world.sleep(pause.max(every)).await;
    }
}

/// Returns the shortest pause before the next round.
async fn round(ops: &Ops) -> Result<Duration, PurgeError> {
    let conversion = ops.read_local(current).await?.filter(|it| !it.reported.contains(&ops.node));
    let Some(Conversion { started, stage, lost, .. }) = conversion else {
        return Ok(Duration::ZERO);
    };
    let old = Selection::WrittenBefore(started);
    match stage {
        // Replaced shards stay in the trash for as long as there is room for them.
        Stage::Converting if needs_space(ops).await? => {
            delete_replaced(ops).await?;
            wipe(ops, old).await?;
            return Ok(REST);
        }
        Stage::Finished if lost > 0 && ops.raft.status().is_leader => {
            if ops.read_local(count_lost).await? != lost {
                ops.propose_as_node(Restart { started, stage }).await?;
            }
            return Ok(REST);
        }
        Stage::Converting | Stage::Finished => return Ok(Duration::ZERO),
        Stage::Deleting => drop(delete_replaced(ops).await?),
        Stage::Settling => ops.store.finish_writes().await,
        Stage::Wiping if delete_replaced(ops).await? > 0 => {
            // Repair brought them back, and may be spreading them further.
            ops.propose_as_node(Restart { started, stage }).await?;
            return Ok(Duration::ZERO);
        }
        Stage::Wiping => drop(wipe(ops, old).await?),
    }
    ops.propose_as_node(ReportStage { started, stage }).await?;
    Ok(Duration::ZERO)
}

/// A single drive can fill up while its node has room. The job then cannot name the node.
async fn needs_space(ops: &Ops) -> Result<bool, OpError> {
    let wait = ops.read_local(super::status).await?.and_then(|status| status.wait);
    Ok(wait == Some(super::Wait::Space(Vec::new()))
        || reencode::is_too_full(ops, &ops.store.stats().into()))
}

/// Deletes the outdated shards that no record names, also from the trash. Returns their number.
async fn delete_replaced(ops: &Ops) -> Result<usize, OpError> {
    let (mut cursor, mut deleted) = (None, 0);
    loop {
        let page = ops.store.list(cursor, PAGE).await?;
        let select = move |tables: &dyn Reader| {
            let (mut trashed, mut live) = (Vec::new(), Vec::new());
            for ListedShard { key, is_trashed, .. } in page.items {
                if is_outdated(tables, key.tenant, key.generation)?
                    && state(tables, key.tenant, key.hash, key.generation)? == ChunkState::Orphaned
                {
                    if is_trashed { trashed.push(key) } else { live.push(key) }
                }
            }
            Ok((trashed, live))
        };
        let (trashed, live) = ops.read_linearizable(select).await?;
        deleted += trashed.len() + live.len();
        ops.store.purge(trashed).await?;
        // On all nodes at once, or repair would rebuild them here.
        ops.store.withdraw(live).await?;
        cursor = page.next;
        if cursor.is_none() {
            return Ok(deleted);
        }
    }
}
