//! The data behind `scaidrived status`: this node's state, and its view of the cluster.

use api_http::error::ApiError;
use api_ops::loops::{self, LoopStatus};
use api_ops::problems::Problem;
use api_types::v1::console::TimeLeft;
use api_types::v1::encryption::KeyProblem;
use axum::Json;
use node_base::Timestamp;
use serde::{Deserialize, Serialize};

use super::cluster::{self, ClusterLine};
use crate::state::ApiState;

/// A node's Raft state, drives and background work.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    pub version: String,
    pub node: u64,
    pub is_member: bool,
    pub leads: bool,
    pub leader: Option<u64>,
    pub term: u64,
    pub last_entry: Option<u64>,
    pub applied_entry: Option<u64>,
    pub log_bytes: u64,
    pub members: Vec<Member>,
    pub drives: Vec<DriveLine>,
    pub mended_shards: u64,
    pub lost_chunks: u64,
    pub compacted_bytes: u64,
    /// Unix time of the last complete backup.
    pub last_backup_at: Option<i64>,
    /// Why the last scheduled backup or verification failed.
    pub backup_error: Option<String>,
    /// The integrations that wait for an administrator after a restore.
    #[serde(default)]
    pub paused: Vec<String>,
    #[serde(default)]
    pub is_encrypted: bool,
    /// The nodes that cannot unwrap the root key, and why.
    #[serde(default)]
    pub key_problems: Vec<KeyProblem>,
    pub jobs: JobTotals,
    #[serde(default)]
    pub loops: Vec<LoopLine>,
    /// What the metadata and the nodes report, beyond the figures in `cluster`.
    #[serde(default)]
    pub reported_problems: Vec<ProblemLine>,
    /// `None` if no data waits for its redundancy, and until a rate has been measured.
    #[serde(default)]
    pub time_left: Option<TimeLeft>,
    pub cluster: ClusterLine,
}

/// The JSON form of a [`Problem`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProblemLine {
    pub kind: String,
    pub node: Option<u64>,
    pub message: String,
    pub cause: Option<String>,
}

fn problem_line(Problem { kind, node, message, cause }: Problem) -> ProblemLine {
    ProblemLine { kind: kind.name().to_owned(), node: node.map(|node| node.0), message, cause }
}

/// A background loop of this node. Times are Unix times, and cover the rounds since its start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoopLine {
    pub name: String,
    /// Whether the latest round failed.
    pub is_failing: bool,
    pub last_success_at: Option<i64>,
    pub last_error_at: Option<i64>,
    pub last_error: Option<String>,
}

fn loop_line((name, status): (&str, LoopStatus)) -> LoopLine {
    let seconds = |at: Timestamp| at.millis().div_euclid(1_000);
    let (last_error_at, last_error) = status.last_error.unzip();
    LoopLine {
        name: name.to_owned(),
        is_failing: status.failing_since.is_some(),
        last_success_at: status.last_success_at.map(seconds),
        last_error_at: last_error_at.map(seconds),
        last_error,
    }
}

/// The cluster's jobs by state. A failed job counts for 7 days.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobTotals {
    pub queued: u64,
    pub running: u64,
    pub failed: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub node: u64,
    pub address: String,
}

/// A drive of this node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DriveLine {
    pub id: String,
    pub folder: String,
    pub total_bytes: Option<u64>,
    pub free_bytes: Option<u64>,
    pub shards: u64,
    pub live_bytes: u64,
    pub pack_bytes: u64,
    pub trashed_shards: u64,
    pub rotten_shards: u64,
    pub is_suspect: bool,
    pub scrubbed_bytes: u64,
    pub scrub_cycles: u64,
}

pub(crate) async fn status(state: &ApiState) -> Result<Json<Status>, ApiError> {
    let problems = Box::pin(state.ops.problems().of_cluster());
    let (cluster, problems) = tokio::try_join!(Box::pin(cluster::overview(state)), async {
        problems.await.map_err(ApiError::from)
    })?;
    let jobs = state.ops.jobs().job_counts().await?;
    let paused = crate::present::cluster::integration_names(&state.ops.backup().paused().await?);
    let local_backup = Some(state.metrics.last_backup_at.get()).filter(|at| *at > 0);
    let last_backup_at = state.ops.backup().last_backup_seconds().await?.or(local_backup);
    let keys = state.ops.keys().status().await?;
    let key_problems =
        keys.problems.into_iter().map(|(node, message)| KeyProblem { node: node.0, message });
    let schedule = state.ops.read_local(api_ops::meta::query::backup::schedule).await?;
    let raft = state.ops.raft_status();
    let stats = state.ops.storage_stats();
    let members = raft.members.into_iter();
    let drives = stats.drives.into_iter().map(|drive| DriveLine {
        id: drive.id.to_string(),
        folder: drive.folder.display().to_string(),
        total_bytes: drive.total_bytes,
        free_bytes: drive.free_bytes,
        shards: drive.shards,
        live_bytes: drive.live_bytes,
        pack_bytes: drive.pack_bytes,
        trashed_shards: drive.trashed_shards,
        rotten_shards: drive.corrupt_shards,
        is_suspect: drive.is_suspect,
        scrubbed_bytes: drive.scrubbed_bytes,
        scrub_cycles: drive.scrub_cycles,
    });
    Ok(Json(Status {
        version: state.release.version.clone(),
        node: raft.node.0,
        is_member: raft.is_member,
        leads: raft.is_leader,
        leader: raft.leader.map(|leader| leader.0),
        term: raft.term,
        last_entry: raft.last_entry,
        applied_entry: raft.applied_entry,
        log_bytes: raft.log_bytes,
        members: members.map(|peer| Member { node: peer.node.0, address: peer.address }).collect(),
        drives: drives.collect(),
        mended_shards: stats.repaired_shards,
        lost_chunks: stats.lost_chunks,
        compacted_bytes: stats.compacted_bytes,
        last_backup_at,
        backup_error: schedule.and_then(|schedule| schedule.failure).map(|(_, error)| error),
        paused,
        is_encrypted: keys.encryption.is_some(),
        key_problems: key_problems.collect(),
        jobs: JobTotals { queued: jobs.queued, running: jobs.running, failed: jobs.failed },
        loops: loops::statuses(&state.ops).into_iter().map(loop_line).collect(),
        reported_problems: problems.into_iter().map(problem_line).collect(),
        time_left: super::time_left::estimate(state, &cluster),
        cluster,
    }))
}
