//! Moves items to the trash and restores them. Only the top item changes, whatever its subtree's
//! size. A restore never overwrites: it picks a free name, or merges a folder with its stand-in.
//! Share admins can also restore *retained* items, which others have purged or moved away.

use node_base::{Name, NamePolicy, Permission, TenantId, feature};
use raft_meta::access::administers_share;
use raft_meta::query::second_stage::is_undoable;
use raft_meta::query::tree::{contents, holder};
use raft_schema::chain::{self, Chain, policy};
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{Acls, Target};
use raft_schema::table::change::{ChangeKind, PreviousAcl};
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Trashed, folder_of};
use raft_schema::tables::{Reader, TableError};

use super::restored_path;
use super::subtree::{Descendants, acls_below};
use super::tree::{
    check_path, feed_draft, index_trash, leaf, list, load_live, permitted, record, record_change,
    save, touch, unindex_trash, unlist,
};
use crate::rules::feed::{self, Draft};
use crate::rules::permission::{self, AclOf};
use crate::rules::{Abort, Txn, authorize, connector, history, link, second_stage};

pub(super) const NAME_ATTEMPTS_MAX: u32 = 1_000;

/// Requires DELETE on the item and all its descendants.
pub(crate) fn delete(txn: &mut Txn<'_>, id: ItemId) -> Result<(), Abort> {
    delete_with(txn, id, Descendants::Check)
}

/// Makes the checks of a deletion that concern the item itself.
pub(crate) fn plan(txn: &mut Txn<'_>, id: ItemId) -> Result<Chain, Abort> {
    let chain = load_live(txn, id, Permission::Delete)?;
    super::require_revision(txn, &chain)?;
    require_not_shared_item(txn, &chain)?;
    Ok(chain)
}

/// Keeps a recipient from removing the very item that was shared with them, except as its owner.
pub(crate) fn require_not_shared_item(txn: &Txn<'_>, chain: &Chain) -> Result<(), Abort> {
    if chain.item().is_none_or(|item| !item.has_own_entries)
        || txn.user().is_err()
        || txn.viewer()?.has_owner_rights(txn.reader(), chain)?
        || !second_stage::retains(txn, chain)?
    {
        return Ok(());
    }
    let in_folder = txn.viewer()?.without_limit().mask(txn.reader(), &chain.parent())?;
    if in_folder.contains(Permission::Read) {
        Ok(())
    } else {
        Err(Refusal::PermissionDenied.into())
    }
}

pub(crate) fn delete_with(
    txn: &mut Txn<'_>,
    id: ItemId,
    descendants: Descendants,
) -> Result<(), Abort> {
    let chain = plan(txn, id)?;
    descendants.require(txn, &chain, Permission::Delete)?;
    execute(txn, &chain)
}

/// Moves a live item to the trash, without a permission check.
pub(crate) fn execute(txn: &mut Txn<'_>, chain: &Chain) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let (id, mut item) = leaf(chain)?;
    crate::rules::lock::release_subtree(txn, chain.share_id, id)?;
    let trashed = Trashed { at: txn.now, by: user };
    unlist(txn, tenant, id, &item)?;
    item.state = ItemState::Trashed(trashed);
    save(txn, tenant, id, &mut item)?;
    index_trash(txn, tenant, id, &item, trashed)?;
    crate::rules::save::history::note_trashed(txn, tenant, id, &item)?;
    let draft = deletion(txn.reader(), tenant, id, &item)?;
    feed::append(txn, tenant, item.share, draft)?;
    let action = match id {
        ItemId::Folder(_) => "folder.deleted",
        ItemId::File(_) => "file.deleted",
    };
    record(txn, tenant, action, id, Vec::new())
}

/// Builds a deletion's feed entry. It carries the ACL, to decide visibility after a purge.
pub(crate) fn deletion(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
) -> Result<Draft, TableError> {
    let entries = match item.has_own_entries {
        true => table::get::<Acls>(tables, &(tenant, Target::Item(id)))?.unwrap_or_default(),
        false => Vec::new(),
    };
    let before = PreviousAcl {
        entries,
        inherits: item.inherits,
        owner: Some(item.owner),
        group_change: None,
    };
    let mut draft = feed_draft(id, item, ChangeKind::Deleted);
    draft.before = Some(before);
    draft.subtree = matches!(id, ItemId::Folder(_))
        && !contents(tables, tenant, item.share, folder_of(id), 0)?.is_empty()
        && acls_below(tables, tenant, item.share, id)?.is_none_or(|below| !below.is_empty());
    Ok(draft)
}

/// The user who deleted the file expects its links to serve nothing, and least of all new content.
/// The deleted content is about to be an old version, which a guest who came later must not get.
pub(crate) fn restore_edited(
    txn: &mut Txn<'_>,
    id: ItemId,
    with_folders: bool,
) -> Result<ItemView, Abort> {
    let (tenant, user) = txn.author()?;
    let deletion = Chain::of(txn.reader(), tenant, id)?.and_then(|chain| chain.deletion());
    let view = restore_item(txn, id, with_folders)?;
    let Some(deletion) = deletion else { return Ok(view) };
    if deletion.by != user {
        link::enclosed::on_return(txn, Target::Item(id))?;
    }
    history::hide_past_if_shared_since(txn, tenant, id, deletion.at)?;
    Ok(view)
}

/// Restores an item to its folder or, if that is gone or trashed, to the share's root. Idempotent.
pub(crate) fn restore(txn: &mut Txn<'_>, id: ItemId) -> Result<ItemView, Abort> {
    restore_item(txn, id, false)
}

/// Like [`restore`], but an item in a trashed folder returns to its path. That also works for an
/// item that was deleted only together with the folder.
pub(crate) fn restore_with_folders(txn: &mut Txn<'_>, id: ItemId) -> Result<ItemView, Abort> {
    restore_item(txn, id, true)
}

fn restore_item(txn: &mut Txn<'_>, id: ItemId, with_folders: bool) -> Result<ItemView, Abort> {
    let retained = second_stage::restore::open(txn, id, Permission::Write)?;
    if let Some(chain) = &retained {
        if let Some(file) = second_stage::version::restore(txn, chain)? {
            return super::view(txn, file);
        }
        // A larger folder needs `PrepareRecovery` first.
        let mut budget = second_stage::restore::PREPARED_MAX;
        if !second_stage::restore::to_trash(txn, chain, None, &mut budget)? {
            return Err(Refusal::Locked.into());
        }
    }
    let overrides_acl = overrides_acl(txn, id, retained.is_some())?;
    let needed = |usual| if overrides_acl { Permission::ManagePermissions } else { usual };
    let chain = permitted(txn, id, needed(Permission::Write))?;
    if retained.is_none() {
        super::require_revision(txn, &chain)?;
    }
    let (tenant, _) = txn.author()?;
    let (_, mut item) = leaf(&chain)?;
    let needs_path = with_folders && chain.parent().is_trashed() && chain.share.trashed.is_none();
    if item.state == ItemState::Live && !needs_path {
        return if chain.is_trashed() {
            Err(Refusal::Trashed.into())
        } else {
            super::view(txn, id)
        };
    }
    if item.state == ItemState::Live {
        // Taking an item out of its deleted folder is a move.
        authorize::require(txn, &chain, needed(Permission::Read))?;
    }
    if retained.is_none() {
        second_stage::lost_access::take(txn, (tenant, id))?;
    }
    let (folder, keeps_restrictions) = match needs_path {
        true => restored_path::create(txn, &chain, needed(Permission::Create))?,
        false => (restore_folder(txn, &chain, needed(Permission::Create))?, true),
    };
    match item.state {
        ItemState::Trashed(trashed) => unindex_trash(txn, tenant, id, &item, trashed)?,
        ItemState::Live | ItemState::Purging => take_out(txn, id, &item)?,
    }
    connector::deletions::release(txn, tenant, id)?;
    let old = (item.parent, item.name.clone());
    item.parent = chain::parent_of(&folder);
    item.name = free_name(txn.reader(), tenant, &folder, &item.name)?;
    check_path(txn, &folder, &item.name, Some(id))?;
    item.state = ItemState::Live;
    if item.name != old.1 {
        touch(txn, &mut item)?;
    }
    save(txn, tenant, id, &mut item)?;
    list(txn, tenant, id, &item, policy(&folder))?;
    if item.parent != old.0 && keeps_restrictions {
        // The item keeps the restrictions of its old folder.
        permission::derive_acl(txn, id, &chain, AclOf::Original)?;
    }
    let mut draft = feed_draft(id, &item, ChangeKind::Restored);
    draft.subtree = matches!(id, ItemId::Folder(_));
    let is_displaced = draft.subtree && (item.parent == old.0 || needs_path) && item.name != old.1;
    draft.old = (old != (item.parent, item.name.clone())).then(|| old.clone());
    feed::append(txn, tenant, item.share, draft)?;
    let action = match id {
        ItemId::Folder(_) => "folder.restored",
        ItemId::File(_) => "file.restored",
    };
    record_change(txn, action, &chain, Vec::new())?;
    if is_displaced {
        super::stand_in::merge(txn, id, &old.1)?;
    }
    super::view(txn, id)
}

/// Takes an item out of the folder with which it was deleted. The change feed gets its deletion, so
/// that a restore to an earlier time knows that it was not in the trash then.
fn take_out(txn: &mut Txn<'_>, id: ItemId, item: &Item) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    unlist(txn, tenant, id, item)?;
    let draft = deletion(txn.reader(), tenant, id, item)?;
    feed::append(txn, tenant, item.share, draft)?;
    Ok(())
}

/// Restores a file whose content is about to be replaced. The deleted content would otherwise be a
/// recent version for a guest who came after the deletion.
pub(crate) fn restore_to_replace(txn: &mut Txn<'_>, id: ItemId) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let state = table::get_part::<Items, _>(txn.reader(), &(tenant, id), |item| item.state)?;
    restore(txn, id)?;
    let Some(ItemState::Trashed(trashed)) = state else { return Ok(()) };
    Ok(history::hide_past_if_shared_since(txn, tenant, id, trashed.at)?)
}

/// Returns whether the caller administers the share, and an ACL would keep them from undoing
/// another user's removal. That user may have set the ACL.
fn overrides_acl(txn: &Txn<'_>, id: ItemId, was_retained: bool) -> Result<bool, Abort> {
    let (tables, viewer) = (txn.reader(), txn.viewer()?);
    let Some(chain) = Chain::of(tables, viewer.tenant(), id)? else { return Ok(false) };
    let ItemState::Trashed(trashed) = leaf(&chain)?.1.state else { return Ok(false) };
    let is_allowed = viewer.mask(tables, &chain)?.contains(Permission::Write)
        && viewer.mask(tables, &chain.parent())?.contains(Permission::Create);
    Ok(!is_allowed
        && txn.level()? >= feature::SECOND_STAGE
        && administers_share(tables, &viewer, &chain)?
        && (was_retained || is_undoable(tables, &viewer, &chain, trashed.by)?))
}

/// Returns the folder that a trashed item comes back to, and requires a permission on it.
fn restore_folder(txn: &mut Txn<'_>, chain: &Chain, needed: Permission) -> Result<Chain, Abort> {
    if let Some(folder) = crate::rules::dav::shared_items::restore_folder(txn, chain)? {
        return Ok(folder);
    }
    let parent = chain.parent();
    let folder = if parent.is_trashed() {
        let root = Chain::root(txn.reader(), txn.author()?.0, chain.share_id)?;
        root.ok_or(TableError::Invariant("an item's share is missing"))?
    } else {
        parent
    };
    if folder.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    authorize::require(txn, &folder, needed)?;
    Ok(folder)
}

pub(crate) fn free_name(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: &Chain,
    name: &Name,
) -> Result<Name, Abort> {
    first_free(tables, tenant, folder, |n| restored_name(name, n))
}

/// Returns the name that a restored item tries at its attempt `n`.
pub(super) fn restored_name(name: &Name, n: u32) -> Name {
    match n {
        0 => name.clone(),
        1 => name.marked(" (restored)"),
        n => name.marked(&format!(" (restored {n})")),
    }
}

pub(crate) fn first_free(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: &Chain,
    names: impl Fn(u32) -> Name,
) -> Result<Name, Abort> {
    for n in 0..NAME_ATTEMPTS_MAX {
        let name = names(n);
        // A truncated name may end in a character that the policy forbids.
        let fits = n == 0 || policy(folder) == NamePolicy::Any;
        if (fits || Name::new(name.as_str(), NamePolicy::Portable).is_ok())
            && holder(tables, tenant, folder, &name, None)?.is_none()
        {
            return Ok(name);
        }
    }
    Err(Refusal::NameConflict { item: None }.into())
}
