//! Checks that the cluster reports itself healthy only if every file is readable. Each referenced
//! chunk must be readable or recorded as lost, and a recorded loss must change the health verdict.
//!
//! This check runs last, because some seeds delete the pack files, which hold the shards, for it.

use api_types::v1::cluster::ClusterHealth;
use chunkstore_core::shard::ChunkKey;
use node_assembly::socket::{Status, endpoints, health};
use node_assembly::{OpError, Ops};
use node_base::Duration;
use raft_meta::Reader;
use raft_meta::query::{chunk, lost};
use simulator_world::Chance;

use super::Violation;
use crate::cluster::{Cluster, folder};
use crate::options::Options;
use crate::run::wait_until_up;

const CHECKED_WITHIN: Duration = Duration::from_secs(120);
const PAUSE: Duration = Duration::from_secs(1);

fn violation(what: String) -> Violation {
    let stated_in = "deploy/runbooks/lost-files.md";
    Violation { guarantee: "healthy implies readable", stated_in, what, trace_keys: Vec::new() }
}

pub(crate) async fn check(cluster: &Cluster, options: &Options) -> Option<Violation> {
    if options.loses_packs {
        destroy_packs(cluster, options);
        if let Err(violation) = wait_until_up(cluster, "after pack files were deleted").await {
            return Some(violation);
        }
    } else if !options.may_lose_bytes() {
        // The durability check (P1) has shown that everything is readable.
        return None;
    }
    let end = cluster.now() + CHECKED_WITHIN;
    loop {
        cluster.sleep(PAUSE).await;
        if Box::pin(is_checked(cluster)).await {
            break;
        }
        if cluster.now() > end {
            return Some(violation("the check of all referenced chunks does not end".to_owned()));
        }
    }
    let node = *cluster.nodes().first()?;
    let rates = &options.faults;
    let may_be_corrupt = rates.disk_rot_ms.is_some() || rates.disk_misdirected_ms.is_some();
    let search = cluster.inspect(node, move |ops| Box::pin(unrecorded_loss(ops, may_be_corrupt)));
    let unrecorded = Box::pin(search).await?.ok()?;
    let request = endpoints::STATUS.request(&()).expect("the request has no input");
    let response = Box::pin(cluster.call_admin(node, request)).await.ok()?;
    let status: Status = serde_json::from_slice(response.body()).ok()?;
    let (verdict, lost) = (health::assess(&status, "").verdict, status.cluster.lost_chunks);
    cluster.note(format_args!("verdict {verdict:?} with {lost} lost chunks"));
    check_consistency(verdict, lost, unrecorded)
}

fn check_consistency(
    verdict: ClusterHealth,
    lost: u64,
    unrecorded: Option<ChunkKey>,
) -> Option<Violation> {
    let what = match unrecorded {
        Some(key) => format!("chunk {} is unreadable and not recorded as lost", key.hash),
        None if lost > 0 && verdict == ClusterHealth::Healthy => format!("{lost} chunks are lost"),
        None => return None,
    };
    Some(violation(format!("the verdict is {verdict:?}, and {what}")))
}

/// Restarts the first node, and most of the others, without their pack files.
fn destroy_packs(cluster: &Cluster, options: &Options) {
    let chance = Chance::new(options.seed, "destroyed packs");
    for (at, node) in cluster.nodes().into_iter().enumerate() {
        if at > 0 && chance.happens(0.3) {
            continue;
        }
        cluster.note(format_args!("node {node} loses its pack files"));
        cluster.crash(node);
        for drive in 0..options.drives {
            let packs = folder(node, drive).join("chunks/packs");
            cluster.sim().lose(node, &packs).expect("the path is valid");
        }
    }
}

async fn is_checked(cluster: &Cluster) -> bool {
    for node in cluster.nodes() {
        let query = |ops: Ops| async move {
            matches!(ops.read_linearizable(lost::pending_check).await, Ok(None))
                && ops.store().due_content_check().is_none()
        };
        if Box::pin(cluster.inspect(node, query)).await != Some(true) {
            return false;
        }
    }
    true
}

/// Missing shards must be noticed without a read. Corruption must be noticed by the first one.
async fn unrecorded_loss(ops: Ops, may_be_corrupt: bool) -> Result<Option<ChunkKey>, OpError> {
    let all = |tables: &dyn Reader| chunk::scan_intact(tables, None, usize::MAX, |_| true);
    for (tenant, hash, row) in ops.read_linearizable(all).await?.chunks {
        let key = ChunkKey { tenant, hash, generation: row.generation };
        if !Box::pin(ops.store().probe(&key)).await.is_err_and(|error| error.is_lost()) {
            continue;
        }
        if may_be_corrupt {
            Box::pin(ops.backup().copy_chunk(tenant, hash)).await?;
        }
        let now = ops.read_linearizable(move |tables| chunk::intact(tables, tenant, hash)).await?;
        if now.is_some_and(|now| now.generation == key.generation) {
            return Ok(Some(key));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::{ClusterHealth, check_consistency};

    #[test]
    fn a_healthy_verdict_beside_a_loss_is_found() {
        assert!(check_consistency(ClusterHealth::Healthy, 1, None).is_some());
        assert_eq!(check_consistency(ClusterHealth::Degraded, 1, None), None);
        assert_eq!(check_consistency(ClusterHealth::Healthy, 0, None), None);
    }
}
