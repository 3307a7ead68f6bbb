//! Commits new versions of the *layout*, the set of drives that shards are placed on. An operator
//! can drain drives, and stage several changes so that they cause a single rebalance.

use node_base::{DriveLayout, Epoch, feature};
use raft_meta::query::layout::{LayoutInputs, has_several_zones};
use raft_schema::outcome::CommandOutput;
use raft_schema::table;
use raft_schema::table::cluster::{LayoutEdit, LayoutPolicies, LayoutPolicy, Layouts, Nodes};
use raft_schema::tables::TableError;

use crate::rules::{Abort, Txn};

/// Stores the next layout, if it differs from the newest.
pub(super) fn commit(txn: &mut Txn<'_>, inputs: LayoutInputs) -> Result<(), TableError> {
    let (next, LayoutInputs { policy, newest, .. }) = (inputs.next(), inputs);
    if next == newest {
        return Ok(());
    }
    if has_several_zones(&newest.drives) && txn.level()? >= feature::LAYOUT_POLICY {
        let policy = LayoutPolicy { accepts_zones: true, ..policy };
        table::put::<LayoutPolicies>(txn.tables, &(), &policy)?;
    }
    let map = DriveLayout { epoch: Epoch(newest.epoch.0 + 1), ..next };
    table::put::<Layouts>(txn.tables, &(map.epoch.0,), &map)
}

pub(super) fn stage(txn: &mut Txn<'_>) -> Result<CommandOutput, Abort> {
    let mut inputs = LayoutInputs::read(txn.reader())?;
    let drives = inputs.all_drives().cloned().collect();
    inputs.policy.staged_from.get_or_insert(drives);
    table::put::<LayoutPolicies>(txn.tables, &(), &inputs.policy)?;
    Ok(CommandOutput::Done)
}

pub(super) fn edit(txn: &mut Txn<'_>, edit: &LayoutEdit) -> Result<CommandOutput, Abort> {
    let mut inputs = LayoutInputs::read(txn.reader())?;
    inputs.edit(edit)?;
    for node in inputs.nodes.iter().filter(|node| edit.roles().any(|(id, _)| id == node.id)) {
        table::put::<Nodes>(txn.tables, &(node.id.0,), node)?;
    }
    table::put::<LayoutPolicies>(txn.tables, &(), &inputs.policy)?;
    commit(txn, inputs)?;
    Ok(CommandOutput::Done)
}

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
