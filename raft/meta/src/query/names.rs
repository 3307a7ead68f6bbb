//! Resolves ids to display names, without revealing names that the viewer may not see. An
//! *override* is an administrator's audited bypass of the ACLs.

use node_base::{FileId, FolderId, GroupId, Permission, ShareId, UserId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::conflict::ItemConflicts;
use raft_schema::table::item::ItemId;
use raft_schema::table::people::Users;
use raft_schema::tables::{Reader, TableError};

use super::{Denied, guest, item, people, share, sync};
use crate::access::Viewer;

/// Returns the name of a user or group of the viewer's tenant, or of a share or item that the
/// viewer may see. Deleted users keep their name, because what they created still refers to them.
/// A guest gets no group's name, and only those of the people that it works with.
///
/// A name is no override for a caller who may read the audit log, which has the names of all items.
pub fn name(tables: &dyn Reader, viewer: &Viewer, id: &str) -> Result<Option<String>, TableError> {
    let tenant = viewer.tenant();
    if let Ok(user) = id.parse::<UserId>() {
        if !guest::may_see_name(tables, viewer, user)? {
            return Ok(None);
        }
        let row = table::get::<Users>(tables, &(tenant, user))?;
        return Ok(row.map(|row| guest::shown_name(viewer, user, row)));
    }
    if let Ok(group) = id.parse::<GroupId>() {
        let row = people::group(tables, tenant, group)?.filter(|_| !viewer.is_guest());
        return Ok(row.map(|row| row.name));
    }
    if let Ok(id) = id.parse::<ShareId>() {
        return Ok(share::share(tables, viewer, id)?.map(|view| view.share.name.to_string()));
    }
    let file = id.parse::<FileId>().map(ItemId::File);
    let Ok(id) = file.or_else(|_| id.parse::<FolderId>().map(ItemId::Folder)) else {
        return Ok(None);
    };
    match with_share(tables, viewer, id)? {
        Some((name, _)) => Ok(Some(name)),
        None => name_in_conflict(tables, &viewer.unrecorded(), id),
    }
}

/// Returns the name and the share of a readable item. As with [`name`], that is no override.
pub fn with_share(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: ItemId,
) -> Result<Option<(String, ShareId)>, TableError> {
    let unrecorded = viewer.administers().then(|| viewer.unrecorded());
    match item::get(tables, unrecorded.as_ref().unwrap_or(viewer), id) {
        Ok(view) => Ok(view.item.map(|row| (row.name.as_str().to_owned(), row.share))),
        Err(Denied::Refused(_)) => Ok(None),
        Err(Denied::Failed(error)) => Err(error),
    }
}

/// Returns the share of a token's root while the token has any permission there, and the root's
/// name if it has READ.
pub fn of_token_root(
    tables: &dyn Reader,
    viewer: &Viewer,
    root: Target,
) -> Result<(Option<ShareId>, Option<String>), TableError> {
    let Some(chain) = Chain::of_target(tables, viewer.tenant(), root)? else {
        return Ok((None, None));
    };
    let mask = viewer.mask(tables, &chain)?;
    let name = chain.item().map_or(chain.share.name.as_str(), |item| item.name.as_str());
    let name = mask.contains(Permission::Read).then(|| name.to_owned());
    Ok(((!mask.is_empty()).then_some(chain.share_id), name))
}

/// Returns the name of an item that is gone, if the viewer's own change to it is its last conflict.
fn name_in_conflict(
    tables: &dyn Reader,
    viewer: &Viewer,
    item: ItemId,
) -> Result<Option<String>, TableError> {
    let last =
        table::range::read::<ItemConflicts>(tables, &(viewer.tenant(), item), None, true, 1)?;
    match last.first().map(|((_, _, id), ())| sync::conflict(tables, viewer, *id)) {
        Some(Ok(row)) if row.user == viewer.user() => Ok(Some(row.item_name.as_str().to_owned())),
        Some(Err(Denied::Failed(error))) => Err(error),
        _ => Ok(None),
    }
}
