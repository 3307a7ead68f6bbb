//! The state of the node, its drives and the cluster, read at scrape time.

use api_http::metrics::ProcessStats;
use api_ops::layout::DriveCondition;
use api_ops::meta::query::backup;
use api_ops::meta::table::restore::Integration;
use api_ops::{ClusterSummary, StorageStats};

use super::page::Page;
use crate::state::ApiState;

/// Writes everything. Cluster-wide metrics are left out while the metadata cannot be read.
pub(super) async fn write(page: &mut Page, state: &ApiState) {
    node(page, state);
    raft(page, state).await;
    if let Ok(summary) = state.ops.cluster().cluster_summary().await {
        cluster(page, &summary);
    }
    if let Ok((_, chunks)) = state.ops.coding().await {
        page.gauge("chunks_to_recode", "Chunks waiting to be re-encoded, cluster-wide", chunks);
    }
    if let Ok(counts) = state.ops.quotas().quota_counts().await {
        let help = "Quotas by target kind and state: ok, warning (first threshold reached) or \
                    full; cluster-wide, the first 100000 quotas";
        page.metric("gauge", "scaidrive_quotas", help);
        for ((target, fill), count) in counts {
            page.sample(&[("target", &target), ("state", &fill)], count);
        }
    }
    if let Ok(jobs) = state.ops.jobs().job_counts().await {
        let states = [
            ("queued", jobs.queued),
            ("running", jobs.running),
            ("succeeded", jobs.succeeded),
            ("failed", jobs.failed),
            ("cancelled", jobs.cancelled),
        ];
        page.gauges(
            ("jobs", "state"),
            "Jobs by state: queued, running, succeeded, failed or cancelled; cluster-wide. A \
             finished job counts for 7 days",
            states,
        );
    }
    if let Ok(schedule) = state.ops.read_local(backup::schedule).await {
        let minutes = schedule.as_ref().map_or(0, |schedule| schedule.policy.interval_minutes);
        let help = "Time between scheduled backups, or 0 without a schedule; cluster-wide";
        page.gauge("backup_interval_seconds", help, u64::from(minutes) * 60);
        let has_failed = schedule.is_some_and(|schedule| schedule.failure.is_some());
        let help = "1 after a scheduled backup or a verification failed, until a later run \
                    resolves it; cluster-wide";
        page.gauge("backup_failed", help, u64::from(has_failed));
    }
    if let Ok(paused) = state.ops.backup().paused().await {
        let help = "1 while a kind of integration is paused after a restore; cluster-wide";
        let kinds = Integration::ALL.map(|kind| (kind.name(), u64::from(paused.contains(&kind))));
        page.gauges(("integration_paused", "kind"), help, kinds);
    }
    let help = "1 while this node cannot unwrap the encryption key with its key file or Vault";
    page.gauge("key_provider_failing", help, u64::from(state.ops.keys().problem().is_some()));
    let stats = state.ops.storage_stats();
    shards(page, &stats);
    drives(page, &stats);
    totals(page, &stats);
    admission(page, &stats);
    if let Some(stats) = state.metrics.process() {
        process(page, &stats);
    }
}

fn node(page: &mut Page, state: &ApiState) {
    page.metric(
        "gauge",
        "scaidrive_node_info",
        "Always 1; the labels identify the node and its version",
    )
    .sample(&[("node", &state.ops.node), ("version", &state.release.version)], 1);
    let help = "Highest feature level that this node supports";
    page.gauge("node_level", help, state.release.levels.newest);
    let help = "Connections and messages rejected on the cluster port, by reason";
    page.metric("counter", "scaidrive_cluster_refused", help);
    if let Some(credentials) = state.world.net().credentials() {
        for (reason, count) in credentials.refusals() {
            page.sample(&[("reason", &reason)], count);
        }
    }
}

async fn raft(page: &mut Page, state: &ApiState) {
    let committed = state.ops.committed_entry().await;
    let raft = state.ops.raft_status();
    let is_leader = raft.is_leader && raft.leader.is_some();
    let leader = raft.leader.map_or(0, |leader| leader.0);
    for (name, help, value) in [
        ("raft_term", "Current Raft term", raft.term),
        (
            "raft_is_leader",
            "1 if this node is the leader and a quorum responds to it",
            u64::from(is_leader),
        ),
        ("raft_leader", "Number of the leader, or 0 if there is none", leader),
        (
            "raft_commit_index",
            "Last log index that this node knows to be committed",
            committed.unwrap_or(0),
        ),
        ("raft_log_index", "Last index in this node's Raft log", raft.last_entry.unwrap_or(0)),
        (
            "raft_apply_index",
            "Last log index applied on this node",
            raft.applied_entry.unwrap_or(0),
        ),
        ("raft_log_bytes", "Size of the Raft log on disk", raft.log_bytes),
        ("raft_is_member", "1 if this node is a member of a cluster", u64::from(raft.is_member)),
        ("raft_voters", "Number of voters", raft.voters.all().len() as u64),
        ("raft_members", "Number of voters and learners", raft.members.len() as u64),
    ] {
        page.gauge(name, help, value);
    }
    let help = "Log entries that the leader has applied and a node has not. Only the leader \
                reports it, for the nodes that respond";
    page.gauges(
        ("raft_node_lag_entries", "node"),
        help,
        state.ops.cluster().replication_lag().await,
    );
}

fn cluster(page: &mut Page, summary: &ClusterSummary) {
    let nodes = [
        ("in", summary.nodes_in),
        ("draining", summary.nodes_draining),
        ("out", summary.nodes_out),
    ];
    page.gauges(("cluster_nodes", "state"), "Cluster members by state: in, draining or out", nodes);
    page.gauge("cluster_maps", "Active layouts; more than 1 while rebalancing", summary.layouts);
    page.gauge("cluster_level", "Feature level of the cluster", summary.level);
    for (name, what, value) in [
        ("chunks_lost", "Chunks with too few shards to be read", summary.collecting.lost),
        ("gc_condemned_chunks", "Unreferenced chunks", summary.collecting.unreferenced),
        (
            "gc_reaped_chunks",
            "Chunks pending deletion from the drives",
            summary.collecting.pending_deletion,
        ),
    ] {
        page.gauge(name, &format!("{what}, cluster-wide; counted up to 100000"), value);
    }
}

fn shards(page: &mut Page, stats: &StorageStats) {
    let drives = || stats.drives.iter();
    let bytes = [
        ("live", drives().map(|drive| drive.live_bytes - drive.trashed_bytes).sum()),
        ("packs", drives().map(|drive| drive.pack_bytes).sum()),
        ("total", drives().filter_map(|drive| drive.total_bytes).sum()),
        ("free", drives().filter_map(|drive| drive.free_bytes).sum()),
    ];
    let help = "Bytes on this node's drives by type: live (shards in use), packs (including \
                garbage), total or free";
    page.gauges(("storage_bytes", "type"), help, bytes);
    for (name, help, value) in [
        ("shards", "Shards on this node's drives", drives().map(|drive| drive.shards).sum()),
        (
            "shards_rotten",
            "Corrupt shards on this node that are not yet repaired",
            drives().map(|drive| drive.corrupt_shards).sum(),
        ),
        (
            "shards_trashed",
            "Deleted shards in the trash of this node's drives",
            drives().map(|drive| drive.trashed_shards).sum(),
        ),
        (
            "scrubbed_bytes",
            "Bytes verified in the current scrub cycle",
            drives().map(|drive| drive.scrubbed_bytes).sum(),
        ),
        (
            "shards_to_repair",
            "Shards that this node must rebuild, estimated during a repair scan",
            stats.shards_to_repair,
        ),
        (
            "shards_misplaced",
            "Shards that this node must move to another drive, as of its last repair scan",
            stats.misplaced_shards,
        ),
        (
            "survey_wanted",
            "1 while a repair scan (integrity check) is pending, so shards_to_repair may be too \
             low",
            u64::from(stats.is_scan_pending),
        ),
    ] {
        page.gauge(name, help, value);
    }
}

/// A node has few drives and their ids are stable, so the id can be a label.
fn drives(page: &mut Page, stats: &StorageStats) {
    let drives = || stats.drives.iter();
    let responding = || {
        drives().filter(|drive| {
            !matches!(drive.condition, DriveCondition::Hung | DriveCondition::Missing)
        })
    };
    let suspect = responding().filter(|drive| drive.is_suspect).count() as u64;
    let (all, up) = (drives().count() as u64, responding().count() as u64);
    let help = "Drives of this node by state: sound (healthy), suspect (recent I/O errors) or \
                silent (unresponsive)";
    let states = [("sound", up - suspect), ("suspect", suspect), ("silent", all - up)];
    page.gauges(("drives", "state"), help, states);
    let total = drives().filter_map(|drive| Some((drive.id, drive.total_bytes?)));
    page.gauges(("drive_total_bytes", "drive"), "Size of a drive's file system", total);
    let free = drives().filter_map(|drive| Some((drive.id, drive.free_bytes?)));
    page.gauges(("drive_free_bytes", "drive"), "Free space in a drive's file system", free);
    let ages = drives().map(|drive| (drive.id, drive.scrub_seconds));
    page.gauges(("drive_scrub_seconds", "drive"), "Age of a drive's current scrub cycle", ages);
}

fn totals(page: &mut Page, stats: &StorageStats) {
    for (name, help, value) in [
        ("shards_repaired", "Shards that this node rebuilt", stats.repaired_shards),
        ("chunks_reencoded", "Chunks that this node re-encoded", stats.reencoded_chunks),
        ("compaction_reclaimed_bytes", "Bytes that compaction reclaimed", stats.compacted_bytes),
        ("peer_call_failures", "Shard requests to other nodes that failed", stats.failed_calls),
        (
            "peer_messages_rejected",
            "Shard messages that were malformed or from another cluster",
            stats.refused_messages,
        ),
    ] {
        page.counter(name, help, value);
    }
}

fn admission(page: &mut Page, stats: &StorageStats) {
    let kinds = [("write", stats.write_admission), ("read", stats.read_admission)];
    let help = "Content that this node processes at once, by kind: write or read. It falls under \
                overload";
    let limits = kinds.map(|(kind, stats)| (kind, stats.limit_bytes));
    page.gauges(("admission_limit_bytes", "kind"), help, limits);
    let waiting = kinds.map(|(kind, stats)| (kind, stats.waiting_bytes));
    page.gauges(("admission_waiting_bytes", "kind"), "Content that waits for its turn", waiting);
    let help = "Time that writes and reads have waited for their turn";
    page.metric("counter", "scaidrive_admission_wait_seconds", help);
    for (kind, stats) in kinds {
        page.sample(&[("kind", &kind)], stats.waited.as_secs_f64());
    }
}

/// The standard metrics of Prometheus client libraries.
fn process(page: &mut Page, stats: &ProcessStats) {
    page.metric("counter", "process_cpu_seconds", "User and system CPU time")
        .sample(&[], stats.cpu_seconds);
    page.metric("gauge", "process_start_time_seconds", "Unix time at which the node started")
        .sample(&[], stats.start_time_seconds);
    for (name, help, value) in [
        ("process_resident_memory_bytes", "Resident memory", Some(stats.resident_bytes)),
        ("process_virtual_memory_bytes", "Virtual memory", Some(stats.virtual_bytes)),
        ("process_threads", "Operating system threads", Some(stats.threads)),
        ("process_open_fds", "Open file descriptors", Some(stats.open_fds)),
        ("process_max_fds", "Limit on open file descriptors", stats.max_fds),
    ] {
        if let Some(value) = value {
            page.metric("gauge", name, help).sample(&[], value);
        }
    }
}
