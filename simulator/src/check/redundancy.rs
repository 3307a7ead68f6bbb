//! Checks P9 at random times: every committed chunk must keep enough shards without any one node
//! or zone, and without as many of them as the `status` command claims to tolerate.
//!
//! The check reads the drives' indexes directly and tries every set of nodes, so it shares no
//! arithmetic with the product and does not disturb the run.

use std::collections::BTreeSet;

use chunkstore_core::shard::ChunkKey;
use node_assembly::Ops;
use node_assembly::socket::{Status, endpoints, health};
use node_base::{Duration, NodeId};
use raft_meta::Reader;
use raft_meta::query::chunk;
use raft_meta::table::chunk::Chunk;
use simulator_world::Chance;

use super::Violation;
use crate::cluster::Cluster;
use crate::run::Run;

/// The backup workload destroys a chunk of this size on purpose.
pub(crate) const DESTROYED_CHUNK_BYTES: u32 = 5_000;

/// A shard's index, and the number of its zone, node or drive.
type Shard = (u8, u128);

/// Returns the first violation, and never returns without one.
pub(crate) async fn watch(cluster: &Cluster, run: &Run) -> Violation {
    if cluster.may_lose_bytes() {
        std::future::pending::<()>().await;
    }
    let chance = Chance::new(run.options.seed, "redundancy checks");
    loop {
        cluster.sleep(Duration::from_millis(chance.range(1..6_000))).await;
        let nodes = cluster.nodes();
        let node = nodes[chance.range(0..nodes.len() as u64) as usize];
        if let Some(what) = Box::pin(check(cluster, run, node)).await {
            let (guarantee, stated_in) = ("P9 Redundancy", "ARCHITECTURE.md, Guarantees");
            return Violation { guarantee, stated_in, what, trace_keys: Vec::new() };
        }
    }
}

async fn check(cluster: &Cluster, run: &Run, node: NodeId) -> Option<String> {
    let chunks = committed(cluster, node).await?;
    // In a run that damages a node, the one failure is that node's.
    let victim = run.plan.damaged_node();
    let knows_all_shards =
        |ops: Ops| ops.store().missing_drives().is_empty() && !ops.store().has_unreadable_packs();
    let is_visible = |node| Some(node) == victim || cluster.ops(node).is_some_and(knows_all_shards);
    let can_check =
        cluster.nodes().into_iter().all(is_visible) && (victim.is_none() || run.options.nodes > 1);
    let by_drive = cluster.nodes().len() == 1;
    let (mut before, mut faults) = (Vec::new(), Vec::new());
    for (key, row) in &chunks {
        before.push(locate(cluster, key, row, by_drive, false));
        // With two failure domains, one of them may have been unable to store the chunk.
        let (needed, mut shards) = locate(cluster, key, row, run.options.nodes == 1, true);
        shards = by_zone(run, shards);
        shards.retain(|(_, domain)| victim.is_none_or(|node| *domain != zone_number(run, node)));
        let failures = u64::from(victim.is_none());
        // While one of two nodes is marked out, the other's drives are the failure domains.
        let is_spread_over_drives = || {
            let (needed, shards) = locate(cluster, key, row, true, true);
            run.options.nodes == 2 && survives(needed, &shards, 1)
        };
        let is_exposed = !survives(needed, &shards, failures) && !is_spread_over_drives();
        if can_check && row.profile.shards() > 2 && is_exposed {
            faults.push((*key, format!("one failure would lose {key:?}: {shards:?}")));
        }
    }
    let request = endpoints::STATUS.request(&()).expect("the request has no input");
    let response = Box::pin(cluster.call_admin(node, request)).await.ok()?;
    let status: Status = serde_json::from_slice(response.body()).ok()?;
    let health = health::assess_in_detail(&status, "");
    let (report, zones) = (health.report, health.tolerated_zone_failures.unwrap_or(0));
    let drive_failures = report.tolerated_drive_failures.filter(|_| by_drive);
    let failures = drive_failures.unwrap_or(report.tolerated_node_failures);
    cluster.note(format_args!("status of {node} tolerates {failures}"));
    // A node that is stopping still serves its shards, but this check cannot reach its indexes.
    let mut responding = status.cluster.nodes.iter().filter(|it| it.shown.drives.is_some());
    let sees_all = responding.all(|it| cluster.ops(NodeId(it.node)).is_some());
    if failures > 0 && sees_all {
        for ((key, row), before) in chunks.iter().zip(before) {
            // A fault or a repair may have happened while the nodes reported.
            let after = locate(cluster, key, row, by_drive, false);
            if before == after && !survives(after.0, &after.1, failures) {
                faults.push((
                    *key,
                    format!("status tolerates {failures}, but {key:?} has {after:?}"),
                ));
            } else if before == after && !survives(after.0, &by_zone(run, after.1.clone()), zones) {
                let what = format!("status tolerates {zones} zones, but {key:?} has {after:?}");
                faults.push((*key, what));
            }
        }
    }
    faults.first()?;
    let current = committed(cluster, node).await?;
    faults.into_iter().find(|(key, _)| current.iter().any(|it| it.0 == *key)).map(|it| it.1)
}

/// Returns the number of a node's zone, or of the node itself in a run without zones.
fn zone_number(run: &Run, node: NodeId) -> u128 {
    run.options.zone_of(node).map_or(node.0.into(), u128::from)
}

/// Replaces the node of each shard with its zone, in a run that has zones.
fn by_zone(run: &Run, shards: Vec<Shard>) -> Vec<Shard> {
    let zone = |(index, node): Shard| {
        let zone = u64::try_from(node).ok().and_then(|node| run.options.zone_of(NodeId(node)));
        (index, zone.map_or(node, u128::from))
    };
    shards.into_iter().map(zone).collect()
}

async fn committed(cluster: &Cluster, node: NodeId) -> Option<Vec<(ChunkKey, Chunk)>> {
    let is_checked = |it: &Chunk| it.references > 0 && it.size != DESTROYED_CHUNK_BYTES;
    let all = move |tables: &dyn Reader| chunk::scan_intact(tables, None, usize::MAX, is_checked);
    let read =
        cluster.inspect(node, move |ops: Ops| async move { ops.read_linearizable(all).await });
    let chunks = Box::pin(read).await?.ok()?.chunks.into_iter();
    let keyed = |(tenant, hash, row): (_, _, Chunk)| {
        (ChunkKey { tenant, hash, generation: row.generation }, row)
    };
    Some(chunks.map(keyed).collect())
}

/// Returns how many shards a chunk needs, and those on the nodes that are up.
fn locate(
    cluster: &Cluster,
    key: &ChunkKey,
    row: &Chunk,
    by_drive: bool,
    counts_corrupt: bool,
) -> (usize, Vec<Shard>) {
    let (mut needed, mut shards) = (usize::from(row.profile.data), Vec::new());
    for ops in cluster.nodes().into_iter().filter_map(|node| cluster.ops(node)) {
        for shard in ops.store().indexed_shards(key) {
            if shard.len * (u32::from(row.profile.parity) + 1) == row.stored_size {
                needed = 1;
            }
            let domain = if by_drive { shard.drive.0 } else { ops.node.0.into() };
            shards.extend((counts_corrupt || !shard.is_corrupt).then_some((shard.index, domain)));
        }
    }
    (needed, shards)
}

fn survives(needed: usize, shards: &[Shard], failures: u64) -> bool {
    let survives_loss_of = |(_, lost): &Shard| {
        let left: Vec<Shard> = shards.iter().copied().filter(|it| it.1 != *lost).collect();
        survives(needed, &left, failures - 1)
    };
    shards.iter().map(|it| it.0).collect::<BTreeSet<_>>().len() >= needed
        && (failures == 0 || shards.iter().all(survives_loss_of))
}
