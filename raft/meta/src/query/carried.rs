//! Lists the items of a share whose restrictions the server carried over from another item.

use node_base::{Name, Permission, ShareId, name_forms};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::save::{Fact, RestrictionOrigin, RestrictionOrigins};
use raft_schema::tables::{Reader, TableError};

use super::denied::Denied;
use super::item;
use crate::access::Viewer;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CarriedRestriction {
    pub id: ItemId,
    /// Names that the viewer may not read are `None`.
    pub path: Vec<Option<String>>,
    /// Its fact is `None` if the restrictions may come from a guess.
    pub origin: RestrictionOrigin,
    /// `None` if the predecessor is unknown, purged, or hidden from the viewer.
    pub predecessor_name: Option<Name>,
    pub can_release: bool,
}

/// Returns those that the viewer may read or manage, by path. Items in the trash are left out.
///
/// # Errors
/// If the viewer cannot see the share.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
) -> Result<Vec<CarriedRestriction>, Denied> {
    super::share::share(tables, viewer, share)?.ok_or(Refusal::NotFound(ResourceKind::Share))?;
    let mut found = Vec::new();
    for (key, origin) in table::all::<RestrictionOrigins>(tables, &(viewer.tenant(),))? {
        if table::get::<Items>(tables, &key)?.is_some_and(|item| item.share == share) {
            found.extend(describe(tables, viewer, key.1, origin)?);
        }
    }
    found.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(found)
}

fn describe(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: ItemId,
    mut origin: RestrictionOrigin,
) -> Result<Option<CarriedRestriction>, TableError> {
    let chain = Chain::of(tables, viewer.tenant(), id)?.filter(|chain| !chain.is_trashed());
    let Some(chain) = chain else { return Ok(None) };
    // A listing is no reason to use an administrator's override.
    let listed = viewer.verdict(tables, &chain)?.listed;
    let can_release = listed.contains(Permission::ManagePermissions);
    if !can_release && !listed.contains(Permission::Read) {
        return Ok(None);
    }
    let mut predecessor_name = None;
    if let Some(source) = origin.predecessor
        && let Some(source) = Chain::of(tables, viewer.tenant(), source)?
        && let (Some(own), Some(other)) = (chain.item(), source.item())
    {
        // Rows of earlier levels have no fact, but this one can still be seen.
        if name_forms::is_form_of(own.name.as_str(), other.name.as_str()) {
            origin.fact.get_or_insert(Fact::NameForm);
        }
        let is_readable = viewer.verdict(tables, &source)?.listed.contains(Permission::Read);
        predecessor_name = is_readable.then(|| other.name.clone());
    }
    let path = item::path(tables, viewer, &chain)?;
    Ok(Some(CarriedRestriction { id, path, origin, predecessor_name, can_release }))
}
