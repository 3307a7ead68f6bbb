//! Checks that the purge of each deleted tenant finishes and leaves no row in the metadata store.
//! [`super::garbage`] checks that it leaves no shard.

use node_assembly::Ops;
use node_base::{Duration, TenantId};
use raft_meta::query::deletion;
use raft_meta::table::deletion::{DeletionPhase, DrivePass};
use raft_meta::{Reader, TableError, hidden};

use super::Violation;
use crate::cluster::Cluster;
use crate::options::Options;

/// Outlasts an abandoned backup, which blocks garbage collection.
const ENDS_WITHIN: Duration = Duration::from_secs(900);
const WIPED_WITHIN: Duration = Duration::from_secs(60);

/// Returns the unfinished purges and the rows that were left behind, one line each.
fn inspect(tables: &dyn Reader, may_lose_bytes: bool) -> Result<[Vec<String>; 2], TableError> {
    let mut running = deletion::all(tables)?;
    // A pack file is not rewritten while it holds a shard that can be neither read nor repaired.
    running.retain(|(_, row)| {
        !(may_lose_bytes
            && matches!(row.phase, DeletionPhase::Drives { pass: DrivePass::Wipe, .. }))
    });
    let running = running.iter().map(|(id, row)| format!("{id} is stuck in {:?}", row.phase));
    let stray = deletion::stray_rows(tables)?.into_iter();
    let stray = stray.map(|((id, table), rows)| format!("{id} has {rows} rows in {table}"));
    Ok([running.collect(), stray.collect()])
}

pub(super) async fn check(cluster: &Cluster, options: &Options) -> Vec<Violation> {
    if !options.workload.tenants {
        return Vec::new();
    }
    let (end, may_lose_bytes) = (cluster.now() + ENDS_WITHIN, cluster.may_lose_bytes());
    let mut found = [vec!["no node can read the deletions".to_owned()], Vec::new()];
    while !found[0].is_empty() && cluster.now() < end {
        cluster.sleep(Duration::from_secs(2)).await;
        let read = move |ops: Ops| async move {
            ops.read_linearizable(move |tables| inspect(tables, may_lose_bytes)).await
        };
        if let Some(Ok(lines)) = Box::pin(cluster.inspect(cluster.nodes()[0], read)).await {
            found = lines;
        }
    }
    found.into_iter().flatten().map(violation).collect()
}

/// Checks that no pack file holds a purged tenant's bytes, which outlast a deleted shard.
pub(super) async fn check_packs(cluster: &Cluster) -> Option<Violation> {
    let end = cluster.now() + WIPED_WITHIN;
    loop {
        cluster.sleep(Duration::from_secs(2)).await;
        let mut found = Vec::new();
        for node in cluster.nodes() {
            found.push(Box::pin(cluster.inspect(node, purged_in_packs)).await.flatten());
        }
        if found.iter().all(|tenants| tenants.as_ref().is_some_and(Vec::is_empty)) {
            return None;
        }
        if cluster.now() > end {
            return Some(violation(format!("purged tenants in each node's packs: {found:?}")));
        }
    }
}

async fn purged_in_packs(ops: Ops) -> Option<Vec<TenantId>> {
    let mut purged = Vec::new();
    for tenant in ops.store().tenants_in_packs().await.ok()? {
        if !ops.read_linearizable(move |tables| hidden::exists(tables, tenant)).await.ok()? {
            purged.push(tenant);
        }
    }
    Some(purged)
}

fn violation(what: String) -> Violation {
    Violation {
        guarantee: "nothing is left of a deleted tenant",
        stated_in: "deploy/manual/admin/tenants-and-quotas.md",
        what,
        trace_keys: Vec::new(),
    }
}
