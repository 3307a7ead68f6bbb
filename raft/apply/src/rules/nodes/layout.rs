//! Commits new layouts, and the operator's staging and drains.

use node_base::{ClusterMap, Epoch};
use raft_meta::query::layout::{LayoutInputs, POLICY_LEVEL, has_several_zones};
use raft_schema::outcome::Answer;
use raft_schema::table;
use raft_schema::table::cluster::{LayoutEdit, LayoutPolicies, LayoutPolicy, Maps, Nodes};
use raft_schema::tables::TableError;

use crate::rules::{Step, Stop};

/// Stores the next layout, if it differs from the newest.
pub(super) fn commit(step: &mut Step<'_>, inputs: LayoutInputs) -> Result<(), TableError> {
    let (next, LayoutInputs { policy, newest, .. }) = (inputs.next(), inputs);
    if next == newest {
        return Ok(());
    }
    if has_several_zones(&newest.drives) && step.level()? >= POLICY_LEVEL {
        let policy = LayoutPolicy { accepts_zones: true, ..policy };
        table::put::<LayoutPolicies>(step.tables, &(), &policy)?;
    }
    let map = ClusterMap { epoch: Epoch(newest.epoch.0 + 1), ..next };
    table::put::<Maps>(step.tables, &(map.epoch.0,), &map)
}

pub(super) fn stage(step: &mut Step<'_>) -> Result<Answer, Stop> {
    let mut inputs = LayoutInputs::read(step.reader())?;
    let drives = inputs.all_drives().cloned().collect();
    inputs.policy.staged_from.get_or_insert(drives);
    table::put::<LayoutPolicies>(step.tables, &(), &inputs.policy)?;
    Ok(Answer::Done)
}

pub(super) fn edit(step: &mut Step<'_>, edit: &LayoutEdit) -> Result<Answer, Stop> {
    let mut inputs = LayoutInputs::read(step.reader())?;
    inputs.edit(edit)?;
    for node in inputs.nodes.iter().filter(|node| edit.roles().any(|(id, _)| id == node.id)) {
        table::put::<Nodes>(step.tables, &(node.id.0,), node)?;
    }
    table::put::<LayoutPolicies>(step.tables, &(), &inputs.policy)?;
    commit(step, inputs)?;
    Ok(Answer::Done)
}

/// Returns the details of an edit's audit event.
pub(super) fn describe(edit: &LayoutEdit) -> Vec<(&'static str, String)> {
    fn list(ids: &[impl ToString]) -> String {
        ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    }
    vec![
        ("drain_nodes", list(&edit.drain_nodes)),
        ("promote_nodes", list(&edit.promote_nodes)),
        ("demote_nodes", list(&edit.demote_nodes)),
        ("drain_drives", list(&edit.drain_drives)),
        ("resume_drives", list(&edit.resume_drives)),
        ("applies_staged", edit.applies_staged.to_string()),
    ]
}
