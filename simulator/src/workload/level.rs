//! Tracks the cluster's feature level, which rises once all nodes are upgraded and enables newer
//! features.

use std::sync::Arc;

use node_assembly::Ops;
use node_base::{Duration, LEVELS};
use raft_meta::query::level;

use super::run_state::SharedState;
use crate::cluster::Cluster;

const POLL_PAUSE: Duration = Duration::from_millis(250);
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// Records the level until it is the newest or the clients stop.
pub(super) async fn follow(cluster: Cluster, shared: Arc<SharedState>) {
    let first = shared.upgrade().level;
    while !shared.is_stopping() && shared.upgrade().level < LEVELS.newest {
        // Counted before a linearizable read, so none of these writes saw a higher level.
        let writes = shared.recorder.acknowledged_writes();
        match Box::pin(read(&cluster)).await {
            Some(level) if level == first => shared.upgrade().writes_before = writes,
            Some(level) if level > shared.upgrade().level => {
                cluster.note(format_args!("level {level}"));
                shared.upgrade().level = level;
            }
            _ => {}
        }
        cluster.sleep(POLL_PAUSE).await;
    }
}

async fn read(cluster: &Cluster) -> Option<u32> {
    let nodes = cluster.nodes();
    let node = nodes[cluster.random().range(0..nodes.len() as u64) as usize];
    let query = |ops: Ops| async move { ops.read_linearizable(level::active).await };
    cluster.machine().within(READ_TIMEOUT, Box::pin(cluster.inspect(node, query))).await.ok()??.ok()
}
