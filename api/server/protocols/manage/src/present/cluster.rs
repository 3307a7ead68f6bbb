//! Converts the status of the cluster and its nodes to API types.

use api_ops::meta::table::cluster::DesiredRole;
use api_ops::meta::table::restore::Integration;
use api_ops::{ClusterStatus as Status, NodeDrives as DriveTotals, NodeStatus};
use api_types::v1::cluster::{
    GarbageStatus, Layout, LayoutDrive, Node, NodeDrives, NodeGarbage, NodeRepair, NodeRole,
    NodeScrub, NodeSeat, NodeState, RepairStatus, ScrubStatus,
};
use node_base::DriveLayout;

pub const fn seat(row: DesiredRole) -> NodeSeat {
    match row {
        DesiredRole::MayVote => NodeSeat::MayVote,
        DesiredRole::Learns => NodeSeat::Learns,
        DesiredRole::Drains => NodeSeat::Drains,
        DesiredRole::Removed => NodeSeat::Removed,
    }
}

/// Returns the nodes that have not been removed.
pub fn members(status: &Status) -> impl Iterator<Item = &NodeStatus> {
    status.nodes.iter().filter(|node| node.row.desired_role != DesiredRole::Removed)
}

/// `last` is the local node's last log index, from which the lag is computed.
pub fn node(node: &NodeStatus, last: Option<u64>) -> Node {
    let role = match (node.row.desired_role, node.leads, node.votes) {
        (DesiredRole::Removed, ..) => NodeRole::Removed,
        (_, true, _) => NodeRole::Leader,
        (_, _, true) => NodeRole::Voter,
        _ => NodeRole::Learner,
    };
    let applied = node.applied_entry;
    Node {
        id: node.row.id.0,
        address: node.row.address.clone(),
        zone: node.row.zone.clone(),
        seat: seat(node.row.desired_role),
        role,
        state: match (node.row.is_out, node.is_up) {
            (true, _) => NodeState::Out,
            (_, true) => NodeState::Up,
            _ => NodeState::Down,
        },
        version: node.release.as_ref().map(|release| release.version.clone()),
        level: node.release.as_ref().map(|release| release.levels.newest),
        lag_entries: applied.and_then(|entry| Some(last?.saturating_sub(entry))),
        is_needed: node.is_needed,
        drives: node.drives.map(|stats| NodeDrives {
            drives: stats.drives,
            suspect_drives: stats.suspect_drives,
            total_bytes: stats.total_bytes,
            free_bytes: stats.free_bytes,
            shards: stats.shards,
            live_bytes: stats.live_bytes,
            pack_bytes: stats.pack_bytes,
            rotten_shards: stats.corrupt_shards,
            shards_to_repair: stats.shards_to_repair,
            misplaced_shards: stats.misplaced_shards,
            is_survey_wanted: stats.is_scan_pending,
            lacking_chunks: stats.lacking_chunks.to_vec(),
            mended_shards: stats.repaired_shards,
            lost_chunks: stats.lost_chunks,
            scrubbed_bytes: stats.scrubbed_bytes,
            scrub_cycles: stats.scrub_cycles,
            settled_epoch: stats.settled_epoch,
        }),
    }
}

pub fn layout(layout: &DriveLayout) -> Layout {
    let drives = layout.drives.iter().map(|drive| LayoutDrive {
        id: drive.id.to_string(),
        node_id: drive.node.0,
        zone: drive.zone.clone(),
        weight: drive.weight,
    });
    let profile = layout.profile().to_string();
    Layout { epoch: layout.epoch.0, profile, drives: drives.collect() }
}

/// Returns the drive statistics of responding nodes, and the ids of the others.
fn drive_stats(status: &Status) -> (Vec<(u64, DriveTotals)>, Vec<u64>) {
    let (mut stats, mut unresponsive) = (Vec::new(), Vec::new());
    for node in members(status) {
        match node.drives {
            Some(drives) => stats.push((node.row.id.0, drives)),
            None => unresponsive.push(node.row.id.0),
        }
    }
    (stats, unresponsive)
}

pub fn sum(stats: &[(u64, DriveTotals)], of: fn(&DriveTotals) -> u64) -> u64 {
    stats.iter().map(|(_, drives)| of(drives)).fold(0, u64::saturating_add)
}

/// Sums the nodes' histograms of chunks by number of missing shards.
fn lacking(stats: &[(u64, DriveTotals)]) -> Vec<u64> {
    let mut all = Vec::new();
    for (_, drives) in stats {
        all.resize(drives.lacking_chunks.len(), 0);
        all.iter_mut().zip(drives.lacking_chunks).for_each(|(all, chunks)| *all += chunks);
    }
    all
}

pub fn repair(status: &Status) -> RepairStatus {
    let (stats, silent_node_ids) = drive_stats(status);
    let nodes = stats.iter().map(|(node_id, drives)| NodeRepair {
        node_id: *node_id,
        shards_to_repair: drives.shards_to_repair,
        misplaced_shards: drives.misplaced_shards,
        is_survey_wanted: drives.is_scan_pending,
        mended_shards: drives.repaired_shards,
        lost_chunks: drives.lost_chunks,
        recoded_chunks: drives.reencoded_chunks,
        settled_epoch: drives.settled_epoch,
    });
    let coded = status.coded.iter().map(|(profile, count)| (profile.to_string(), *count));
    RepairStatus {
        shards_to_repair: sum(&stats, |drives| drives.shards_to_repair),
        misplaced_shards: sum(&stats, |drives| drives.misplaced_shards),
        lacking_chunks: lacking(&stats),
        mended_shards: sum(&stats, |drives| drives.repaired_shards),
        lost_chunks: status.lost_chunks(),
        chunks: coded.collect(),
        chunks_to_recode: status.chunks_to_recode,
        recoded_chunks: sum(&stats, |drives| drives.reencoded_chunks),
        bytes_per_second_max: status.repair_rate,
        nodes: nodes.collect(),
        silent_node_ids,
    }
}

pub fn scrub(status: &Status) -> ScrubStatus {
    let (stats, silent_node_ids) = drive_stats(status);
    let nodes = stats.iter().map(|(node_id, drives)| NodeScrub {
        node_id: *node_id,
        scrubbed_bytes: drives.scrubbed_bytes,
        pack_bytes: drives.pack_bytes,
        scrub_seconds: drives.scrub_seconds,
        scrub_cycles: drives.scrub_cycles,
        rotten_shards: drives.corrupt_shards,
    });
    ScrubStatus {
        scrubbed_bytes: sum(&stats, |drives| drives.scrubbed_bytes),
        pack_bytes: sum(&stats, |drives| drives.pack_bytes),
        scrub_cycles: stats.iter().map(|(_, drives)| drives.scrub_cycles).min().unwrap_or(0),
        rotten_shards: sum(&stats, |drives| drives.corrupt_shards),
        nodes: nodes.collect(),
        silent_node_ids,
    }
}

pub fn garbage(status: &Status) -> GarbageStatus {
    let (stats, silent_node_ids) = drive_stats(status);
    let garbage = |drives: &DriveTotals| drives.pack_bytes.saturating_sub(drives.live_bytes);
    let nodes = stats.iter().map(|(node_id, drives)| NodeGarbage {
        node_id: *node_id,
        trashed_shards: drives.trashed_shards,
        garbage_bytes: garbage(drives),
        compacted_bytes: drives.compacted_bytes,
    });
    GarbageStatus {
        condemned_chunks: status.collecting.unreferenced,
        reaped_chunks: status.collecting.pending_deletion,
        holds: status.collecting.pins,
        trashed_shards: sum(&stats, |drives| drives.trashed_shards),
        garbage_bytes: sum(&stats, garbage),
        compacted_bytes: sum(&stats, |drives| drives.compacted_bytes),
        nodes: nodes.collect(),
        silent_node_ids,
    }
}

pub(crate) fn integration_names(integrations: &[Integration]) -> Vec<String> {
    integrations.iter().map(|kind| kind.name().to_owned()).collect()
}
