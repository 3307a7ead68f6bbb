//! Notes the rows that may change what the user can write. The notes are stored with the cursor, so
//! that neither a kill nor a `scaidrive sync` in between loses one.

use api_types::v1::sync::{Change, ChangeType};
use node_base::limits::DEPTH_MAX;

use super::Pull;
use crate::state::write_access::{PENDING_MAX, Recheck};
use crate::state::{Edit, StateError};

impl Pull<'_> {
    /// Must be called before the row is applied to the tree.
    pub(super) fn note_access(&mut self, change: &Change) -> Result<(), StateError> {
        let Some(access) = &mut self.access else { return Ok(()) };
        let (id, kind) = (&change.resource_id, change.change_type);
        let is_placed = matches!(kind, ChangeType::Moved | ChangeType::Restored);
        if !is_placed && kind != ChangeType::Permissions {
            return Ok(());
        }
        access.is_stale |= !is_placed || !access.denied.is_empty() || !self.tree.has(id)?;
        if access.denied.is_empty() {
            return Ok(());
        }
        let (mut at, mut recheck) = (id.clone(), Recheck::Denied);
        for _ in 0..=DEPTH_MAX {
            let Some(node) = self.tree.get(&at)? else { break };
            at = node.parent.unwrap_or_default();
            if access.denied.contains(&at) {
                recheck = Recheck::Released;
            }
        }
        let root = self.feed.root.as_deref().unwrap_or_default();
        access.add(if access.pending.len() < PENDING_MAX { id } else { root }, recheck);
        Ok(())
    }

    /// A snapshot stands in for rows that are never seen.
    pub(super) fn note_snapshot(&mut self, folder_id: Option<&str>) {
        if let Some(access) = &mut self.access {
            access.is_stale = true;
            access.add(folder_id.unwrap_or_default(), Recheck::Denied);
        }
    }

    pub(super) fn access_edit(&self) -> Option<Edit> {
        self.access.clone().filter(|_| self.access != self.stored_access).map(Edit::WriteAccess)
    }
}
