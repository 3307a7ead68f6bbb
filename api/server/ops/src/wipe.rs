//! Rewrites this node's packs without the shards that a conversion or a tenant purge has deleted.

use std::ops::ControlFlow;

use chunkstore::{ChunkKey, Selection, WipeError};
use raft_meta::table::chunk::Chunks;
use raft_meta::{Reader, table};

use crate::call::Ops;
use crate::error::OpError;

/// Returns how many selected shards remain because they are not purged. After a failure, it removes
/// the corrupt orphans that would also block the next attempt.
pub(crate) async fn wipe(ops: &Ops, selection: Selection) -> Result<u64, WipeError> {
    let result = ops.store.wipe(selection).await;
    if result.is_err()
        && let Err(error) = Box::pin(purge_corrupt_orphans(ops)).await
    {
        tracing::debug!(%error, "cannot purge shards with a corrupt header");
    }
    result
}

async fn purge_corrupt_orphans(ops: &Ops) -> Result<(), OpError> {
    let Some(mut shards) = ops.store.unidentified().await else { return Ok(()) };
    let keep_recorded = move |tables: &dyn Reader| {
        table::scan::<Chunks>(tables, &(), &mut |(tenant, hash), chunk| {
            shards.keep(ChunkKey { tenant, hash, generation: chunk.generation });
            ControlFlow::Continue(())
        })?;
        Ok(shards)
    };
    Ok(ops.store.purge_unidentified(ops.read_linearizable(keep_recorded).await?).await?)
}
