//! What an administrator was let see though the lists would not have: to be recorded.
//!
//! Questions note it with the viewer, and whoever puts the question has it agreed before it is
//! answered. Commands need none of this: what they let pass is recorded where they are applied.

use std::cell::RefCell;
use std::collections::BTreeSet;

use node_base::Permission;
use raft_schema::chain::Chain;
use raft_schema::command::permission::{Extent, Pass};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::tables::{Reader, TableError};

use super::{Verdict, Viewer};

/// The passes of one question.
#[derive(Debug, Clone, Default)]
pub(super) struct Passes(RefCell<BTreeSet<Pass>>);

impl Viewer {
    /// Returns the same viewer with only what the ACLs give, whatever its role.
    #[must_use]
    pub fn without_override(&self) -> Self {
        Self { admin_role: None, passes: Passes::default(), ..self.clone() }
    }

    /// Returns a copy whose overrides are not recorded. Use it only for facts that the viewer can
    /// also read in the audit log or the console, never for content or a listing.
    pub(crate) fn unrecorded(&self) -> Self {
        Self { passes: Passes::default(), ..self.clone() }
    }

    /// Notes that the bottom of the chain is shown, if only the stored role lets it be.
    pub fn note(
        &self,
        tables: &dyn Reader,
        chain: &Chain,
        permission: Permission,
    ) -> Result<(), TableError> {
        if self.passes_all() {
            self.note_verdict(chain.target(), self.verdict(tables, chain)?, permission);
        }
        Ok(())
    }

    /// The same for a verdict that is known already.
    pub(crate) fn note_verdict(&self, target: Target, verdict: Verdict, permission: Permission) {
        if verdict.is_override(permission) {
            self.keep(Pass { target, permission, extent: Extent::Itself });
        }
    }

    /// Notes that a listing shows something below `target` that only the stored role lets it.
    pub(crate) fn note_below(&self, target: Target) {
        let (permission, extent) = (Permission::Read, Extent::Below);
        self.keep(Pass { target, permission, extent });
    }

    fn keep(&self, pass: Pass) {
        self.passes.0.borrow_mut().insert(pass);
    }

    /// What was noted.
    pub fn into_passes(self) -> Vec<Pass> {
        self.passes.0.into_inner().into_iter().collect()
    }

    /// Returns what was noted, with the read of an item replaced by a listing of its folder.
    ///
    /// # Errors
    /// Only if the metadata store fails.
    pub fn into_listing_passes(self, tables: &dyn Reader) -> Result<Vec<Pass>, TableError> {
        let (tenant, mut passes) = (self.tenant(), BTreeSet::new());
        for mut pass in self.into_passes() {
            if let Pass { target: Target::Item(id), permission: Permission::Read, extent } = pass
                && extent == Extent::Itself
                && let Some(item) = table::get::<Items>(tables, &(tenant, id))?
            {
                let folder = item.parent.map(|folder| Target::Item(ItemId::Folder(folder)));
                pass.target = folder.unwrap_or(Target::Share(item.share));
                pass.extent = Extent::Below;
            }
            passes.insert(pass);
        }
        Ok(passes.into_iter().collect())
    }
}
