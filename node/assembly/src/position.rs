//! Keeps a node from running on metadata that is older than one of its drives.
//!
//! Such metadata lacks the newest files, so garbage collection would delete their shards. Each
//! drive therefore records the number of applied commands: at a start, at a stop, and in between.
//!
//! Only committed commands are applied, and a node compares only after a linearizable read. Neither
//! a power loss nor a lagging replica can therefore look like an older copy. A recovery or a
//! restore creates a new Raft group, to which the earlier numbers do not apply.
//!
//! A snapshot of all drives passes that check. The cluster therefore also records its starts and
//! stops, from which `apply` decides whether clients must learn that the data may be older.

use api_ops::Ops;
use chunkstore::MetadataPosition;
use node_base::plant::{self, Bug};
use node_base::{Duration, NodeId, feature};
use node_world::World;
use raft::{Consistency, Raft};
use raft_meta::command::MaintenanceCommand;
use raft_meta::command::maintenance::RecordStop;
use raft_meta::query::level;
use raft_meta::{Command, CommandOutput};

use crate::{Settings, StartError};

const RECORD_EVERY: Duration = Duration::from_secs(30);
/// A slow drive delays a start or a stop no longer than this.
const RECORD_WAIT: Duration = Duration::from_secs(2);
/// A stop waits no longer for a quorum.
const STOP_WAIT: Duration = Duration::from_secs(1);

fn current(raft: &Raft) -> Option<MetadataPosition> {
    Some(MetadataPosition { history: raft.group_id()?, changes: raft.applied() })
}

/// Must run after a linearizable read, and before the node proposes a command. Otherwise repeated
/// starts would advance an older copy until it passes.
pub(crate) async fn check(
    world: &World,
    settings: &Settings,
    raft: &Raft,
) -> Result<(), StartError> {
    let (Some(metadata), Some(first)) = (current(raft), settings.data_dirs.first()) else {
        return Ok(());
    };
    let (inner, folders) = (world.clone(), settings.data_dirs.clone());
    let find_newer = move || {
        // The first drive comes last, because naming another one explains more.
        folders.into_iter().rfind(|folder| {
            MetadataPosition::read(&inner, &folder.join("chunks"))
                .is_some_and(|position| position.is_after(metadata))
        })
    };
    match world.blocking(find_newer).await.filter(|_| !plant::on(Bug::CollectNewerShards)) {
        Some(drive) => Err(StartError::OldMetadata { first: first.clone(), drive }),
        None => Ok(()),
    }
}

/// Must run before this node serves, and before it raises the feature level: the earlier version
/// has not recorded its stop.
pub(crate) async fn record_start(
    world: &World,
    raft: &Raft,
    node: NodeId,
) -> Result<(), StartError> {
    if raft.query(Consistency::Stale, level::active).await? < feature::ROLLBACK_REPORTS {
        return Ok(());
    }
    let (is_first, salt) = (!raft.has_serving_voter().await, world.random() as u64);
    let start = Command::Maintenance(MaintenanceCommand::RecordStart { is_first, salt });
    if crate::commit(world, raft, node, start).await? == CommandOutput::Processed(1) {
        tracing::info!(
            "the cluster starts after a crash or a long stop, so Nextcloud clients merge at their \
             next sync"
        );
    }
    Ok(())
}

/// Without this, as without a quorum, the next start of the cluster counts as one after a crash.
pub(crate) async fn record_stop(ops: &Ops) {
    let _ = ops.world.within(STOP_WAIT, Box::pin(ops.propose_as_node(RecordStop {}))).await;
}

pub(crate) async fn record(ops: &Ops) {
    if let Some(position) = current(ops.raft()) {
        let write = Box::pin(ops.store().record_position(position));
        // The write continues, and the next one follows soon.
        let _ = ops.world.within(RECORD_WAIT, write).await;
    }
}

/// Never returns.
pub(crate) async fn record_periodically(ops: &Ops) {
    let mut recorded = None;
    loop {
        ops.world.sleep(RECORD_EVERY).await;
        let position = current(ops.raft());
        if position != recorded {
            record(ops).await;
            recorded = position;
        }
    }
}
