//! Derives the layout (the versioned list of drives that hold shards) from the nodes and the
//! operator's choices. The rule that commits a layout and the preview of a change both use it.

use node_base::plant::{self, Bug};
use node_base::{Drive, DriveId, DriveLayout, feature};
use raft_schema::outcome::{Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::chunk::ProfileCounts;
use raft_schema::table::cluster::{
    DesiredRole, LayoutEdit, LayoutPolicies, LayoutPolicy, Layouts, Node, Nodes,
};
use raft_schema::tables::{Reader, TableError};

use super::level;

/// The nodes and drives that one edit can name, and the drained drives that are remembered.
const EDITS_MAX: usize = 1_000;

/// Everything that the next layout depends on.
#[derive(Debug, Clone)]
pub struct LayoutInputs {
    /// The nodes that have not been removed.
    pub nodes: Vec<Node>,
    pub policy: LayoutPolicy,
    pub newest: DriveLayout,
    /// Whether a second zone that lowers the number of failure domains waits for a confirmation.
    guards_zones: bool,
}

pub fn has_several_zones(drives: &[Drive]) -> bool {
    drives.iter().any(|drive| drive.zone != drives[0].zone)
}

pub fn has_several_nodes(drives: &[Drive]) -> bool {
    drives.iter().any(|drive| drive.node != drives[0].node)
}

impl LayoutInputs {
    pub fn read(tables: &dyn Reader) -> Result<Self, TableError> {
        let nodes = table::all::<Nodes>(tables, &())?.into_iter().map(|(_, node)| node);
        let nodes = nodes.filter(|node| node.desired_role != DesiredRole::Removed).collect();
        let policy = table::get::<LayoutPolicies>(tables, &())?.unwrap_or_default();
        let newest = table::all::<Layouts>(tables, &())?.pop().map(|it| it.1).unwrap_or_default();
        let guards_zones = level::active(tables)? >= feature::LAYOUT_POLICY
            && !policy.accepts_zones
            && has_several_nodes(&newest.drives)
            && !has_several_zones(&newest.drives)
            && !table::some::<ProfileCounts>(tables, &(), 1)?.is_empty();
        Ok(Self { nodes, policy, newest, guards_zones })
    }

    /// Returns the layout that these inputs ask for, with the epoch of the newest one.
    pub fn next(&self) -> DriveLayout {
        let mut drives = self.registered();
        if let Some(before) = &self.policy.staged_from {
            narrow(&mut drives, |drive| before.iter().find(|it| it.id == drive.id).cloned());
        }
        let mut next = DriveLayout { drives, ..self.newest.clone() };
        if self.guards_zones
            && has_several_zones(&next.drives)
            && next.domains() < self.newest.domains()
        {
            let current = &self.newest.drives;
            narrow(&mut next.drives, |drive| {
                let same_zone = (drive.zone == current[0].zone).then_some(drive);
                same_zone.or_else(|| current.iter().find(|it| it.id == drive.id)).cloned()
            });
        }
        if next.drives.is_empty() { self.newest.clone() } else { next }
    }

    /// Whether an operator holds changes back to apply them together, or a new zone waits for a
    /// confirmation.
    pub fn is_staged(&self) -> bool {
        let registered = self.registered();
        self.policy.staged_from.is_some()
            || (!registered.is_empty() && registered != self.newest.drives)
    }

    /// Changes the inputs in memory.
    ///
    /// # Errors
    /// If a node or drive is unknown, or no voter or drive would remain.
    pub fn edit(&mut self, edit: &LayoutEdit) -> Result<(), Refusal> {
        let invalid = |field, rule: &str| Err(Refusal::invalid(field, Invalid::Rule(rule.into())));
        let LayoutEdit { drain_drives, resume_drives, applies_staged, .. } = edit;
        if edit.roles().count() + drain_drives.len() + resume_drives.len() > EDITS_MAX {
            let reason = Invalid::TooMany { max: EDITS_MAX as u64 };
            return Err(Refusal::invalid("drain_drives", reason));
        }
        for (id, role) in edit.roles() {
            let node = self.nodes.iter_mut().find(|node| node.id == id);
            node.ok_or(Refusal::NotFound(ResourceKind::Node))?.desired_role = role;
        }
        if self.nodes.iter().all(|node| node.desired_role != DesiredRole::MayVote) {
            return invalid("drain_nodes", "at least one voting node must remain");
        }
        let known: Vec<DriveId> = self.all_drives().map(|drive| drive.id).collect();
        for (field, ids) in [("drain_drives", drain_drives), ("resume_drives", resume_drives)] {
            if let Some(id) = ids.iter().find(|id| !known.contains(id)) {
                return invalid(field, &format!("no node has the drive {id}"));
            }
        }
        // A drained drive that is unmounted stays drained. Only the oldest entries are dropped.
        let drained = &mut self.policy.drained;
        drained.retain(|id| !resume_drives.contains(id) && !drain_drives.contains(id));
        drained.extend(known.into_iter().filter(|id| drain_drives.contains(id)));
        drained.drain(..drained.len().saturating_sub(EDITS_MAX));
        if *applies_staged {
            self.policy.drained.retain(|_| !plant::on(Bug::ForgetDrainedDrive));
            (self.policy.staged_from, self.guards_zones) = (None, false);
        }
        if self.next().drives.iter().any(|drive| drain_drives.contains(&drive.id)) {
            return invalid("drain_drives", "at least one drive must remain");
        }
        Ok(())
    }

    pub fn all_drives(&self) -> impl Iterator<Item = &Drive> {
        self.nodes.iter().flat_map(|node| &node.drives)
    }

    /// Returns the drives of the layout once everything that is staged has been applied.
    fn registered(&self) -> Vec<Drive> {
        let nodes = self.nodes.iter().filter(|node| node.is_in());
        let mut drives: Vec<Drive> = nodes.flat_map(|node| node.drives.iter().cloned()).collect();
        drives.sort_unstable_by_key(|drive| drive.id);
        narrow(&mut drives, |it| (!self.policy.drained.contains(&it.id)).then(|| it.clone()));
        drives
    }
}

/// Replaces or drops each drive, unless that would leave none to write to.
fn narrow(drives: &mut Vec<Drive>, select: impl Fn(&Drive) -> Option<Drive>) {
    let selected: Vec<Drive> = drives.iter().filter_map(select).collect();
    if !selected.is_empty() {
        *drives = selected;
    }
}
