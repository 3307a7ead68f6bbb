//! Lists drives, and estimates the effect of layout changes. The caller checks the authority.

use api_http::error::ApiError;
use api_ops::layout::{DriveCondition, DriveReport, StorageReport};
use api_ops::meta::table::cluster::{DesiredRole, LayoutEdit, Node};
use api_ops::{ClusterStatus, OpError};
use api_types::v1::cluster_layout::{
    ClusterDrive, ClusterDriveList, LayoutChange, LayoutPreview, NodeSpacePreview,
};
use node_base::{DriveId, DriveLayout, NodeId};

use crate::state::ApiState;

pub(crate) fn drive_list(status: &ClusterStatus, report: &StorageReport) -> ClusterDriveList {
    let mut list = ClusterDriveList::default();
    (list.usable_bytes, list.usable_free_bytes) = report.usable_bytes().unzip();
    list.is_staged = report.inputs.is_staged();
    for node in &report.inputs.nodes {
        let drives: Vec<_> = match report.nodes.get(&node.id) {
            Some(reported) => reported.drives.iter().map(|it| (it.id, Some(it))).collect(),
            None => node.drives.iter().map(|it| (Some(it.id), None)).collect(),
        };
        for (id, reported) in drives {
            let mut drive = present_drive(reported);
            (drive.id, drive.node_id) = (id.map(|id| id.to_string()), node.id.0);
            drive.usage = id.map_or("unused", |id| usage(status, report, node, id)).to_owned();
            list.drives.push(drive);
        }
    }
    list
}

fn present_drive(report: Option<&DriveReport>) -> ClusterDrive {
    let mut drive = ClusterDrive::default();
    drive.path = report.map(|report| report.path.clone());
    drive.state = String::from(match report.map(|report| report.condition) {
        Some(DriveCondition::Healthy) => "healthy",
        Some(DriveCondition::Full) => "full",
        Some(DriveCondition::Failing) => "failing",
        Some(DriveCondition::Hung) => "hung",
        Some(DriveCondition::Missing) => "missing",
        None => "unknown",
    });
    if let Some(it) = report.filter(|report| report.condition != DriveCondition::Missing) {
        (drive.total_bytes, drive.free_bytes) = (Some(it.total_bytes), Some(it.free_bytes));
        (drive.live_bytes, drive.retired_bytes) = (Some(it.live_bytes), Some(it.retired_bytes));
    }
    drive
}

fn usage(status: &ClusterStatus, report: &StorageReport, node: &Node, id: DriveId) -> &'static str {
    let has_drive = |layout: &DriveLayout| layout.drives.iter().any(|drive| drive.id == id);
    if status.layouts.last().is_some_and(has_drive) {
        "active"
    } else if node.desired_role == DesiredRole::Drains || report.inputs.policy.drained.contains(&id)
    {
        if status.layouts.iter().any(has_drive) { "draining" } else { "drained" }
    } else if node.is_in() && node.drives.iter().any(|drive| drive.id == id) {
        "staged"
    } else {
        "unused"
    }
}

pub(crate) fn parse(change: &LayoutChange) -> Result<LayoutEdit, ApiError> {
    let ids = |field, texts: &[String]| {
        let ids = texts.iter().map(|text| u128::from_str_radix(text, 16).map(DriveId));
        let invalid = |_| ApiError::invalid("body", &[field], "A drive id has 32 hex digits.");
        ids.collect::<Result<Vec<_>, _>>().map_err(invalid)
    };
    let nodes = |ids: &[u64]| ids.iter().copied().map(NodeId).collect();
    Ok(LayoutEdit {
        drain_nodes: nodes(&change.drain_nodes),
        promote_nodes: nodes(&change.promote_nodes),
        demote_nodes: nodes(&change.demote_nodes),
        drain_drives: ids("drain_drives", &change.drain_drives)?,
        resume_drives: ids("resume_drives", &change.resume_drives)?,
        applies_staged: change.apply_staged,
    })
}

pub(crate) async fn estimate(
    state: &ApiState,
    edit: &LayoutEdit,
) -> Result<LayoutPreview, OpError> {
    let estimate = Box::pin(state.ops.layout().preview(edit)).await?;
    let mut it = LayoutPreview::default();
    [it.profile_before, it.profile_after] = estimate.profiles.map(|profile| profile.to_string());
    it.bytes_to_write = estimate.bytes_to_write;
    it.tolerance_unit = if estimate.counts_nodes { "node" } else { "drive" }.to_owned();
    [it.tolerance_before, it.tolerance_during, it.tolerance_after] = estimate.tolerances;
    [it.quorum_tolerance_before, it.quorum_tolerance_after] = estimate.quorum_tolerances;
    it.lowers_tolerance = estimate.lowers_tolerance;
    for space in estimate.nodes {
        let mut node = NodeSpacePreview::default();
        (node.node_id, node.fits) = (space.node.0, space.fits);
        (node.bytes_before, node.bytes_after) = (space.bytes_before, space.bytes_after);
        node.capacity_bytes = space.capacity_bytes;
        it.nodes.push(node);
    }
    Ok(it)
}

pub(crate) fn require_fit(preview: &LayoutPreview) -> Result<(), ApiError> {
    let Some(node) = preview.nodes.iter().find(|node| !node.fits) else { return Ok(()) };
    let message = format!(
        "The change does not fit: node {} would hold {} MiB, but has space for {} MiB. Add a \
         drive or a node, or delete files first.",
        node.node_id,
        node.bytes_after.div_ceil(1 << 20),
        node.capacity_bytes.unwrap_or(0) >> 20,
    );
    Err(ApiError::invalid("body", &[], message))
}

/// Refuses a node's drain that cannot fit. The drain itself reports every other obstacle.
pub(crate) async fn require_space_for_drain(
    state: &ApiState,
    node: NodeId,
) -> Result<(), ApiError> {
    match estimate(state, &LayoutEdit { drain_nodes: vec![node], ..LayoutEdit::default() }).await {
        Err(OpError::Refused(_)) => Ok(()),
        preview => require_fit(&preview?),
    }
}
