//! Computes the checksums of files that were not read back when their upload completed.
//!
//! The leader hashes each unverified version and commits the result. It sleeps for as long as it
//! works, which leaves the drives to clients.

use node_base::{Duration, FileId, TenantId};
use raft_meta::command;
use raft_meta::query::maintenance::{self, UnverifiedVersion};

use crate::call::Ops;
use crate::error::OpError;
use crate::gate::Priority;
use crate::loops::LoopMonitor;

const VERSIONS_PER_ROUND: usize = 100;

pub(crate) async fn run(ops: Ops, every: Duration) {
    let mut after = None;
    let monitor = LoopMonitor::new(&ops, "checksums");
    loop {
        ops.world.sleep(every).await;
        if !ops.raft.status().is_leader {
            continue;
        }
        after = monitor.report(round(&ops, after).await).unwrap_or(after);
    }
}

type Key = (TenantId, FileId, u32);

/// Verifies one page of versions. Returns the cursor for the next round.
async fn round(ops: &Ops, after: Option<Key>) -> Result<Option<Key>, OpError> {
    let found = ops
        .read_local(move |tables| maintenance::unverified(tables, after, VERSIONS_PER_ROUND))
        .await?;
    let mut last = None;
    for row in found {
        last = Some((row.tenant, row.file, row.number));
        let started = ops.world.now();
        if let Err(error) = verify(ops, row).await {
            tracing::debug!(%error, "a checksum is not computed; it will be tried again");
        }
        ops.world.sleep(ops.world.now().since(started)).await;
    }
    Ok(last)
}

async fn verify(ops: &Ops, row: UnverifiedVersion) -> Result<(), OpError> {
    let UnverifiedVersion { tenant, file, number, version } = row;
    let (id, sha256) = match version {
        Some(version) => {
            let (content, size) = (version.content, version.size);
            (version.id, ops.hash_content(tenant, content, size, Priority::Background).await?)
        }
        // The version was deleted, so the command only removes it from the queue.
        None => (0.into(), node_base::sha256(&[])),
    };
    let set = command::maintenance::SetChecksum { tenant, file, number, version: id, sha256 };
    ops.propose_as_node(set).await?;
    Ok(())
}
