//! Checks liveness. Within a bounded time after the faults end, every request finishes, all nodes
//! have the same metadata, every chunk is fully redundant, and all garbage is collected.
//!
//! This module also reads the state of the nodes for the Raft and garbage checks.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use chunkstore_core::shard::ChunkKey;
use node_assembly::Ops;
use node_base::{Duration, NodeId, Sha256, ShareId, TenantId, sha256};
use raft_meta::query::chunk::{self, ChunkState};
use raft_meta::query::level;
use raft_meta::table::chunk::Chunks;
use raft_meta::table::item::{Item, ItemState, Items};
use raft_meta::table::second_stage::RetainedByAge;
use raft_meta::table::upload::{UploadState, Uploads};
use raft_meta::{Reader, TableError, table};

use super::garbage::{self, Allowances, ChunkRecord, Inventory, StoredShard};
use super::raft::{LogEntry, NodeState};
use super::{Violation, trace_keys_of};
use crate::cluster::Cluster;
use crate::fault::Plan;
use crate::history::{ApiCall, History, Operation, Outcome};
use crate::options::Options;

const GUARANTEE: &str = "liveness";
const STATED_IN: &str = "ARCHITECTURE.md, Simulation";
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(120);
const STORAGE_TIMEOUT: Duration = Duration::from_secs(300);
/// How long an abandoned backup blocks garbage collection, plus the largest clock skew.
const PIN_LIFETIME_MAX: Duration = Duration::from_secs(180 + 600);
/// A write lease, which protects uncommitted shards, of up to this many seconds is closed before
/// the storage check times out.
const SHORT_LEASE_SECONDS: u64 = 60;
const PAUSE: Duration = Duration::from_millis(500);
const APPLIED_INDEX_LAG: Duration = Duration::from_millis(10);
const PAGE_SIZE: usize = 1_000;

pub(super) fn violation(what: String) -> Violation {
    Violation { guarantee: GUARANTEE, stated_in: STATED_IN, what, trace_keys: Vec::new() }
}

/// Reports calls without a final response, except downloads in runs that may lose data.
pub(super) fn unfinished_calls(history: &History, may_be_lost: bool) -> Vec<Violation> {
    let is_download = |op: &Operation| matches!(op.call, ApiCall::Read { .. });
    let open = history.operations.iter().filter(|op| op.outcome == Outcome::Unknown);
    let open = open.filter(|op| !(may_be_lost && is_download(op)));
    open.map(|op| Violation {
        trace_keys: trace_keys_of(op),
        ..violation(format!("a call never finished: {}", op.describe()))
    })
    .collect()
}

/// Waits until all nodes have the same applied index and metadata digest.
pub(super) async fn wait_for_metadata(cluster: &Cluster) -> Vec<Violation> {
    let end = cluster.now() + CONVERGENCE_TIMEOUT;
    loop {
        let mut states = Vec::new();
        for node in cluster.nodes() {
            states.push((node, Box::pin(node_state(cluster, node, true)).await));
        }
        let tables: BTreeSet<_> = states.iter().map(|(_, s)| s.and_then(|s| s.tables)).collect();
        if tables.len() == 1 && !tables.contains(&None) {
            cluster.sim().note(format_args!("metadata converged: {tables:?}"));
            return Vec::new();
        }
        if cluster.now() > end {
            return vec![violation(format!("metadata does not converge: {states:?}"))];
        }
        cluster.sleep(PAUSE).await;
    }
}

/// Waits until the cluster's format version is the highest that all nodes support.
pub(super) async fn wait_for_level(cluster: &Cluster) -> Option<Violation> {
    let end = cluster.now() + CONVERGENCE_TIMEOUT;
    loop {
        let found = Box::pin(check_level(cluster)).await;
        if found.is_none() || cluster.now() > end {
            return found;
        }
        cluster.sleep(PAUSE).await;
    }
}

async fn check_level(cluster: &Cluster) -> Option<Violation> {
    let (nodes, supported) = (cluster.nodes(), cluster.supported_levels());
    // A removal may be committed before the simulator has noticed it.
    if supported.len() < nodes.len() || !cluster.leaving().is_empty() {
        return None;
    }
    let query = |ops: Ops| async move { ops.read_local(level::active).await };
    let active = Box::pin(cluster.inspect(*nodes.first()?, query)).await?.ok()?;
    cluster.note(format_args!("level {active}"));
    compare_levels(active, &supported)
}

fn compare_levels(active: u32, supported: &[u32]) -> Option<Violation> {
    let what = format!("the cluster is at level {active}, and its nodes support {supported:?}");
    (supported.iter().min() != Some(&active)).then(|| violation(what))
}

/// Waits until all upload sessions and all restorable deleted items have expired.
pub(super) async fn wait_for_expiry(
    cluster: &Cluster,
    tenant: TenantId,
    history: &History,
) -> Option<Violation> {
    let end = cluster.now() + CONVERGENCE_TIMEOUT;
    let mut shares: BTreeSet<ShareId> = history.shares.iter().map(|spec| spec.share).collect();
    shares.extend(history.recoveries.iter().filter_map(|it| it.share.parse::<ShareId>().ok()));
    loop {
        let shares = shares.clone();
        let open = move |tables: &dyn Reader| {
            let sessions = table::all::<Uploads>(tables, &(tenant,))?.into_iter();
            let open = sessions.filter(|(_, row)| row.state == UploadState::Open).count();
            let items = table::all::<Items>(tables, &(tenant,))?.into_iter();
            let is_trashed = |row: &Item| matches!(row.state, ItemState::Trashed(_));
            let left = items.filter(|(_, row)| shares.contains(&row.share) && is_trashed(row));
            let retained = table::all::<RetainedByAge>(tables, &(tenant,))?;
            let retained = retained.iter().filter(|((_, share, ..), ())| shares.contains(share));
            Ok((open, left.count() + retained.count()))
        };
        let query = |ops: Ops| async move { ops.read_linearizable(open).await };
        let found = Box::pin(cluster.inspect(*cluster.nodes().first()?, query)).await;
        if matches!(found, Some(Ok((0, 0)))) {
            return None;
        }
        if cluster.now() > end {
            return Some(violation(format!("upload sessions or trash do not expire: {found:?}")));
        }
        cluster.sleep(PAUSE).await;
    }
}

/// Waits until the drives hold exactly the shards that the metadata requires, and all node removals
/// have finished. After data loss, a node with irreplaceable shards may stay.
pub(super) async fn wait_for_storage(
    cluster: &Cluster,
    tenant: TenantId,
    options: &Options,
    plan: &Plan,
) -> Vec<Violation> {
    let may_be_lost = options.may_lose_bytes();
    let allowances = Allowances {
        may_be_lost,
        may_be_written: options.tuning.lease_seconds > SHORT_LEASE_SECONDS,
        // After a clock was ahead, the Raft log's time stalls until the clocks catch up.
        may_be_trashed: plan.has_clock_ahead() && !options.expires,
    };
    // An abandoned backup blocks garbage collection for a while.
    let pinned =
        if options.workload.backup_clients > 0 { PIN_LIFETIME_MAX } else { Duration::ZERO };
    let end = cluster.now() + STORAGE_TIMEOUT + pinned;
    let (mut is_scrubbed, mut is_clean) = (may_be_lost, false);
    loop {
        let is_healthy = Box::pin(reports_healthy(cluster)).await;
        let is_late = !may_be_lost && !is_healthy;
        if is_clean && is_late && cluster.now() < end {
            cluster.sleep(PAUSE * 4).await;
            continue;
        }
        let mut found = match Box::pin(read_inventory(cluster, tenant)).await {
            Ok(mut inventory) => {
                if is_healthy
                    && !may_be_lost
                    && let Some(mismatch) =
                        Box::pin(verify_status(cluster, tenant, &mut inventory)).await
                {
                    return vec![mismatch];
                }
                garbage::check(&inventory, allowances)
            }
            Err(why) => vec![violation(format!("the drives cannot be listed: {why}"))],
        };
        if !may_be_lost {
            found.extend(Box::pin(check_profiles(cluster)).await);
        }
        if found.is_empty() && !is_scrubbed {
            // A corrupt shard counts as present until it is read.
            is_scrubbed = true;
            Box::pin(scrub_all_nodes(cluster)).await;
            continue;
        }
        is_clean = found.is_empty();
        if is_late {
            found.push(violation("some nodes never report full redundancy".to_owned()));
        }
        let leaving = cluster.leaving();
        if !leaving.is_empty() && !may_be_lost {
            found.push(violation(format!("these nodes are never removed: {leaving:?}")));
        }
        if found.is_empty() || cluster.now() > end {
            return found;
        }
        cluster.sleep(PAUSE * 4).await;
    }
}

/// Reports missing redundancy that all nodes' status hides. The records in `inventory` are from a
/// local read and may predate a re-encoding, so a linearizable read confirms any finding.
async fn verify_status(
    cluster: &Cluster,
    tenant: TenantId,
    inventory: &mut Inventory,
) -> Option<Violation> {
    if garbage::check_healthy_claim(inventory).is_none()
        || !Box::pin(reports_healthy(cluster)).await
    {
        return None;
    }
    if let Some(records) = Box::pin(committed_records(cluster, tenant)).await {
        inventory.recorded = records;
    }
    garbage::check_healthy_claim(inventory)
}

async fn reports_healthy(cluster: &Cluster) -> bool {
    if Box::pin(check_profiles(cluster)).await.is_some() {
        return false;
    }
    for node in cluster.nodes() {
        let query = |ops: Ops| async move { ops.store().stats() };
        let Some(stats) = Box::pin(cluster.inspect(node, query)).await else { return false };
        if !stats.is_fully_redundant() {
            return false;
        }
    }
    true
}

/// Reports chunks that still have the erasure coding parameters of another cluster size.
async fn check_profiles(cluster: &Cluster) -> Option<Violation> {
    let query = |ops: Ops| async move { ops.coding().await };
    match Box::pin(cluster.inspect(*cluster.nodes().first()?, query)).await? {
        Ok((_, 0)) | Err(_) => None,
        Ok((_, wrong)) => Some(violation(format!("{wrong} chunks are not re-encoded"))),
    }
}

async fn scrub_all_nodes(cluster: &Cluster) {
    for node in cluster.nodes() {
        let reads = |ops: Ops| async move { ops.store().scrub_all().await };
        let _ = Box::pin(cluster.inspect(node, reads)).await;
    }
}

/// Returns `None` if the node is down. Omits the digest if an entry is applied meanwhile.
pub(super) async fn node_state(
    cluster: &Cluster,
    node: NodeId,
    with_metadata: bool,
) -> Option<NodeState> {
    let ops = cluster.ops(node)?;
    let status = ops.raft().status();
    let mut tables = None;
    if with_metadata {
        let before = ops.raft().applied();
        let query = cluster.inspect(node, |ops| async move { ops.read_local(digest).await });
        let digest = Box::pin(query).await?.ok()?;
        // The applied index is published shortly after the change becomes readable.
        cluster.sleep(APPLIED_INDEX_LAG).await;
        tables = (ops.raft().applied() == before).then_some((before, digest));
    }
    Some(NodeState {
        node,
        incarnation: cluster.sim().incarnations(node),
        ballot: (status.term, status.voted_for),
        is_leader: status.is_leader,
        last_entry: status.last_entry.unwrap_or_default(),
        applied_entry: status.applied_entry.unwrap_or_default(),
        tables,
    })
}

pub(super) async fn log_entries(cluster: &Cluster, node: NodeId, from: u64) -> Vec<LogEntry> {
    let query =
        cluster.inspect(node, move |ops| async move { ops.raft().entry_digests(from).await });
    let entries = Box::pin(query).await.unwrap_or_default().into_iter();
    entries
        .map(|entry| LogEntry {
            index: entry.index,
            ballot: (entry.term, entry.leader),
            digest: entry.digest,
        })
        .collect()
}

fn digest(tables: &dyn Reader) -> Result<Sha256, TableError> {
    let mut rows = Vec::new();
    tables.scan(&[], &[u8::MAX; 64], &mut |key, value| {
        for part in [key, value] {
            rows.extend((part.len() as u64).to_le_bytes());
            rows.extend(part);
        }
        ControlFlow::Continue(())
    })?;
    Ok(sha256(&rows))
}

async fn read_inventory(cluster: &Cluster, tenant: TenantId) -> Result<Inventory, String> {
    let mut inventory = Inventory::default();
    for node in cluster.nodes() {
        let local = cluster.inspect(node, move |ops| Box::pin(node_inventory(ops, tenant)));
        let local = Box::pin(local).await.ok_or_else(|| format!("node {node} is down"))??;
        inventory.nodes += local.nodes;
        inventory.drives += local.drives;
        inventory.recorded = local.recorded;
        inventory.shards.extend(local.shards);
    }
    Ok(inventory)
}

async fn node_inventory(ops: Ops, tenant: TenantId) -> Result<Inventory, String> {
    let mut listed = Vec::new();
    let mut cursor = None;
    loop {
        let page = ops.store().list(cursor, PAGE_SIZE).await.map_err(|error| error.to_string())?;
        listed.extend(page.items);
        cursor = page.next;
        if cursor.is_none() {
            break;
        }
    }
    let keys: Vec<ChunkKey> = listed.iter().map(|item| item.key).collect();
    let result = ops.read_local(move |tables| chunk_states(tables, tenant, &keys)).await;
    let (states, recorded) = result.map_err(|error| error.to_string())?;
    let node = ops.node;
    let shards = listed.iter().zip(states).map(|(item, state)| StoredShard {
        node,
        drive: item.drive,
        key: item.key,
        index: item.index,
        shape: item.shape,
        is_trashed: item.is_trashed,
        state,
    });
    let drives = ops.store().drives().len();
    Ok(Inventory { shards: shards.collect(), recorded, nodes: usize::from(drives > 0), drives })
}

/// Returns the state of each given chunk, and all chunk records of the tenant.
fn chunk_states(
    tables: &dyn Reader,
    tenant: TenantId,
    keys: &[ChunkKey],
) -> Result<(Vec<ChunkState>, Vec<ChunkRecord>), TableError> {
    let of = |key: &ChunkKey| chunk::state(tables, key.tenant, key.hash, key.generation);
    let states = keys.iter().map(of).collect::<Result<_, _>>()?;
    Ok((states, records(tables, tenant)?))
}

async fn committed_records(cluster: &Cluster, tenant: TenantId) -> Option<Vec<ChunkRecord>> {
    let query =
        move |ops: Ops| async move { ops.read_linearizable(move |it| records(it, tenant)).await };
    Box::pin(cluster.inspect(*cluster.nodes().first()?, query)).await?.ok()
}

fn records(tables: &dyn Reader, tenant: TenantId) -> Result<Vec<ChunkRecord>, TableError> {
    let rows = table::all::<Chunks>(tables, &(tenant,))?;
    let recorded = rows.into_iter().map(|((tenant, hash), chunk)| ChunkRecord {
        key: ChunkKey { tenant, hash, generation: chunk.generation },
        references: chunk.references,
    });
    Ok(recorded.collect())
}

#[cfg(test)]
mod tests {
    use super::{compare_levels, unfinished_calls};
    use crate::check::builder::HistoryBuilder;
    use crate::history::Outcome;

    #[test]
    fn an_unfinished_call_is_found() {
        let mut builder = HistoryBuilder::default();
        builder.file("a", 1);
        assert_eq!(unfinished_calls(&builder.history, true), []);
        builder.last().outcome = Outcome::Unknown;
        assert_eq!(unfinished_calls(&builder.history, true).len(), 1);
    }

    #[test]
    fn a_level_that_does_not_rise_or_rises_too_far_is_found() {
        assert_eq!(compare_levels(2, &[2, 3, 2]), None);
        assert!(compare_levels(1, &[2, 3, 2]).is_some());
        assert!(compare_levels(3, &[2, 3, 2]).is_some());
    }
}
