//! Two trials at the end of a run (P1). A node must refuse metadata that is older than its drives.
//! The drain of a drive that accepts no writes must end, and leave every chunk readable without it.

use std::path::Path;

use api_types::v1::cluster_layout::{ClusterDrive, ClusterDriveList, LayoutChange};
use chunkstore_core::shard::ChunkKey;
use http::Request;
use node_assembly::{OpError, Ops};
use node_base::{Duration, NodeId};
use raft_meta::Reader;
use raft_meta::query::chunk;
use raft_meta::table::chunk::Chunk;

use super::{DESTROYED_CHUNK_BYTES, Violation};
use crate::cluster::{Cluster, folder};
use crate::options::{DriveDefect, DriveTrial, Options};
use crate::run::wait_until_up;

const DRAINED_WITHIN: Duration = Duration::from_secs(300);
const PAUSE: Duration = Duration::from_secs(1);
/// The drive that is drained. Drive 0 holds the metadata.
const DRIVE: u64 = 1;

fn violation(what: String) -> Violation {
    let stated_in = "deploy/manual/admin/drives.md";
    Violation { guarantee: "P1 Durability", stated_in, what, trace_keys: Vec::new() }
}

pub(crate) async fn check(cluster: &Cluster, options: &Options) -> Option<Violation> {
    let trial = options.drive_trial.filter(|_| !options.may_lose_bytes())?;
    let nodes = cluster.nodes();
    let node = *nodes.first()?;
    match trial {
        DriveTrial::OldMetadata if nodes.len() == 1 => {
            Box::pin(try_old_metadata(cluster, node)).await.err()
        }
        DriveTrial::Drain(defect) if nodes.len() >= 3 => {
            Box::pin(try_drain(cluster, node, defect)).await
        }
        DriveTrial::OldMetadata | DriveTrial::Drain(_) => None,
    }
}

async fn try_old_metadata(cluster: &Cluster, node: NodeId) -> Result<(), Violation> {
    cluster.note(format_args!("the metadata of node {node} is copied"));
    cluster.copy_metadata(node).await;
    wait_until_up(cluster, "after their metadata was copied").await?;
    cluster.note(format_args!("node {node} starts on the copy"));
    let refusal = Box::pin(cluster.start_on_copied_metadata(node)).await;
    if !refusal.as_ref().is_some_and(|why| why.contains("is newer than the metadata")) {
        return Err(violation(format!(
            "node {node} does not refuse metadata that is older than its drives, so it collects \
             their newer shards: {refusal:?}"
        )));
    }
    wait_until_up(cluster, "on their current metadata").await
}

async fn try_drain(cluster: &Cluster, node: NodeId, defect: DriveDefect) -> Option<Violation> {
    let drive = find_drive(cluster, node).await?;
    let mut change = LayoutChange::default();
    change.drain_drives.push(drive.id.filter(|_| drive.usage == "active")?);
    (change.force, change.accept_lower_tolerance) = (true, true);
    cluster.note(format_args!("drive {DRIVE} of node {node} is drained while it is {defect:?}"));
    cluster.make_unwritable(node, DRIVE, defect);
    let end = cluster.now() + DRAINED_WITHIN;
    loop {
        match find_drive(cluster, node).await.map(|drive| drive.usage).as_deref() {
            Some("drained") => break,
            Some("active") => {
                let body = serde_json::to_string(&change).expect("plain data");
                let request =
                    Request::post("/api/v1/cluster/layout/apply").body(body).expect("a valid URL");
                drop(Box::pin(cluster.call_admin(node, request)).await);
            }
            _ => {}
        }
        if cluster.now() > end {
            return Some(violation(format!("the drain of a drive ({defect:?}) does not end")));
        }
        cluster.sleep(PAUSE).await;
    }
    cluster.take_out_drive(node, DRIVE);
    if let Err(violation) = wait_until_up(cluster, "without a drained drive").await {
        return Some(violation);
    }
    let lost = Box::pin(cluster.inspect(node, |ops| Box::pin(find_lost(ops)))).await?.ok()??;
    Some(violation(format!("{lost:?} is lost without the drained drive ({defect:?})")))
}

async fn find_drive(cluster: &Cluster, node: NodeId) -> Option<ClusterDrive> {
    let request = Request::get("/api/v1/cluster/drives").body(String::new()).expect("a valid URL");
    let response = Box::pin(cluster.call_admin(node, request)).await.ok()?;
    let list: ClusterDriveList = serde_json::from_slice(response.body()).ok()?;
    let path = folder(node, DRIVE);
    list.drives.into_iter().find(|drive| drive.path.as_deref().map(Path::new) == Some(&*path))
}

async fn find_lost(ops: Ops) -> Result<Option<ChunkKey>, OpError> {
    let is_checked = |it: &Chunk| it.references > 0 && it.size != DESTROYED_CHUNK_BYTES;
    let all = move |tables: &dyn Reader| chunk::scan(tables, None, usize::MAX, is_checked);
    for (tenant, hash, row) in ops.read_linearizable(all).await?.chunks {
        let key = ChunkKey { tenant, hash, generation: row.generation };
        if !Box::pin(ops.store().probe(&key)).await.is_err_and(|error| error.is_lost()) {
            continue;
        }
        // It may have been re-encoded or deleted meanwhile.
        let now = ops.read_linearizable(move |it| chunk::present(it, tenant, hash)).await?;
        if now.is_some_and(|now| now.generation == key.generation) {
            return Ok(Some(key));
        }
    }
    Ok(None)
}
