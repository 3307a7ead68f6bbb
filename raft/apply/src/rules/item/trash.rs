//! Into the trash and out of it: one item is touched, whatever lies below.

use node_base::{Name, NamePolicy, Permission, TenantId};
use raft_meta::access::administers_share;
use raft_meta::query::recovery::is_undoable;
use raft_meta::query::tree::{contents, holder};
use raft_schema::chain::{self, Chain, policy};
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::acl::{Lists, Target};
use raft_schema::table::change::{ChangeKind, ListBefore};
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Trashed, folder_of};
use raft_schema::table::recovery::RECOVERY_LEVEL;
use raft_schema::tables::{Reader, TableError};

use super::place::{
    bottom, change, discard, list, live, permitted, record, record_change, require_room, save,
    touch, undiscard, unlist,
};
use super::subtree::{Descendants, listed_below};
use crate::rules::feed::{self, Draft};
use crate::rules::permission::{self, Like};
use crate::rules::{Step, Stop, authorize, history, recovery};

/// Names that are tried for something restored whose own is taken.
const NAMES_TRIED: u32 = 1_000;

/// To the trash: DELETE on it and on all that lies below.
pub(crate) fn delete(step: &mut Step<'_>, id: ItemId) -> Result<(), Stop> {
    delete_with(step, id, Descendants::Check)
}

/// Makes the checks of a deletion that concern the item itself.
pub(crate) fn plan(step: &mut Step<'_>, id: ItemId) -> Result<Chain, Stop> {
    let chain = live(step, id, Permission::Delete)?;
    super::require_revision(step, &chain)?;
    require_not_shared_item(step, &chain)?;
    Ok(chain)
}

/// Keeps a recipient from removing the very item that was shared with them, unless they own it.
pub(super) fn require_not_shared_item(step: &Step<'_>, chain: &Chain) -> Result<(), Stop> {
    let (_, user) = step.who()?;
    if chain.item().is_none_or(|item| !item.has_own_entries || item.owner == user)
        || step.user().is_err()
        || !recovery::retains(step, chain)?
    {
        return Ok(());
    }
    let in_folder = step.viewer()?.without_limit().mask(step.reader(), &chain.parent())?;
    if in_folder.contains(Permission::Read) {
        Ok(())
    } else {
        Err(Refusal::PermissionDenied.into())
    }
}

pub(crate) fn delete_with(
    step: &mut Step<'_>,
    id: ItemId,
    descendants: Descendants,
) -> Result<(), Stop> {
    let chain = plan(step, id)?;
    descendants.require(step, &chain, Permission::Delete)?;
    let (tenant, user) = step.who()?;
    let (_, mut item) = bottom(&chain)?;
    crate::rules::lock::release_subtree(step, chain.share_id, id)?;
    let trashed = Trashed { at: step.now, by: user };
    unlist(step, tenant, id, &item)?;
    item.state = ItemState::Trashed(trashed);
    save(step, tenant, id, &mut item)?;
    discard(step, tenant, id, &item, trashed)?;
    crate::rules::save::history::note_trashed(step, tenant, id, &item)?;
    let draft = deletion(step.reader(), tenant, id, &item)?;
    feed::append(step, tenant, item.share, draft)?;
    let action = match id {
        ItemId::Folder(_) => "folder.deleted",
        ItemId::File(_) => "file.deleted",
    };
    record(step, tenant, action, id, Vec::new())
}

/// The change row of something that goes from where it is: with what tells, when its own row is
/// gone, who could see it.
pub(crate) fn deletion(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
) -> Result<Draft, TableError> {
    let entries = match item.has_own_entries {
        true => table::get::<Lists>(tables, &(tenant, Target::Item(id)))?.unwrap_or_default(),
        false => Vec::new(),
    };
    let before =
        ListBefore { entries, inherits: item.inherits, owner: Some(item.owner), grouping: None };
    let mut draft = change(id, item, ChangeKind::Deleted);
    draft.before = Some(before);
    draft.subtree = matches!(id, ItemId::Folder(_))
        && !contents(tables, tenant, item.share, folder_of(id), 0)?.is_empty()
        && listed_below(tables, tenant, item.share, id)?.is_none_or(|below| !below.is_empty());
    Ok(draft)
}

/// Out of the trash: to where it was, or to the share's root where that is gone or trashed. What is
/// not in the trash stays as it is.
pub(crate) fn restore(step: &mut Step<'_>, id: ItemId) -> Result<ItemView, Stop> {
    let retained = recovery::restore::open(step, id, Permission::Write)?;
    if let Some(chain) = &retained {
        if let Some(file) = recovery::version::restore(step, chain)? {
            return super::view(step, file);
        }
        // A larger folder needs `PrepareRecovery` first.
        let mut budget = recovery::restore::PREPARED_MAX;
        if !recovery::restore::to_trash(step, chain, None, &mut budget)? {
            return Err(Refusal::Locked.into());
        }
    }
    let overrides_acl = overrides_acl(step, id, retained.is_some())?;
    let needed = |usual| if overrides_acl { Permission::ManagePermissions } else { usual };
    let chain = permitted(step, id, needed(Permission::Write))?;
    if retained.is_none() {
        super::require_revision(step, &chain)?;
    }
    let (tenant, _) = step.who()?;
    let (_, mut item) = bottom(&chain)?;
    let ItemState::Trashed(trashed) = item.state else {
        return if chain.is_trashed() {
            Err(Refusal::Trashed.into())
        } else {
            super::view(step, id)
        };
    };
    if retained.is_none() {
        recovery::lost_access::take(step, (tenant, id))?;
    }
    let folder = home(step, &chain, needed(Permission::Create))?;
    undiscard(step, tenant, id, &item, trashed)?;
    let old = (item.parent, item.name.clone());
    item.parent = chain::parent_of(&folder);
    item.name = free_name(step.reader(), tenant, &folder, &item.name)?;
    require_room(step, &folder, &item.name, Some(id))?;
    item.state = ItemState::Live;
    if item.name != old.1 {
        touch(step, &mut item)?;
    }
    save(step, tenant, id, &mut item)?;
    list(step, tenant, id, &item, policy(&folder))?;
    if item.parent != old.0 {
        // What closed the folder that it comes from closes it here, too.
        permission::liken(step, id, &chain, Like::Itself)?;
    }
    let mut draft = change(id, &item, ChangeKind::Restored);
    draft.subtree = matches!(id, ItemId::Folder(_));
    draft.old = (old != (item.parent, item.name.clone())).then_some(old);
    feed::append(step, tenant, item.share, draft)?;
    let action = match id {
        ItemId::Folder(_) => "folder.restored",
        ItemId::File(_) => "file.restored",
    };
    record_change(step, action, &chain, Vec::new())?;
    super::view(step, id)
}

/// Restores a file whose content is about to be replaced. The deleted content would otherwise be a
/// recent version for a guest who came after the deletion.
pub(crate) fn restore_to_replace(step: &mut Step<'_>, id: ItemId) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let state = table::get_part::<Items, _>(step.reader(), &(tenant, id), |item| item.state)?;
    restore(step, id)?;
    let Some(ItemState::Trashed(trashed)) = state else { return Ok(()) };
    Ok(history::hide_past_if_shared_since(step, tenant, id, trashed.at)?)
}

/// Returns whether the caller administers the share, and an ACL would keep them from undoing
/// another user's removal. That user may have set the ACL.
fn overrides_acl(step: &Step<'_>, id: ItemId, was_retained: bool) -> Result<bool, Stop> {
    let (tables, viewer) = (step.reader(), step.viewer()?);
    let Some(chain) = Chain::of(tables, viewer.tenant(), id)? else { return Ok(false) };
    let ItemState::Trashed(trashed) = bottom(&chain)?.1.state else { return Ok(false) };
    let is_allowed = viewer.mask(tables, &chain)?.contains(Permission::Write)
        && viewer.mask(tables, &chain.parent())?.contains(Permission::Create);
    Ok(!is_allowed
        && step.level()? >= RECOVERY_LEVEL
        && administers_share(tables, &viewer, &chain)?
        && (was_retained || is_undoable(tables, &viewer, &chain, trashed.by)?))
}

/// Returns the folder that a trashed item comes back to, and requires a permission on it.
fn home(step: &mut Step<'_>, chain: &Chain, needed: Permission) -> Result<Chain, Stop> {
    if let Some(folder) = crate::rules::dav::shared_items::restore_folder(step, chain)? {
        return Ok(folder);
    }
    let parent = chain.parent();
    let folder = if parent.is_trashed() {
        let root = Chain::root(step.reader(), step.who()?.0, chain.share_id)?;
        root.ok_or(TableError::Invariant("an item's share is not there"))?
    } else {
        parent
    };
    if folder.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    authorize::require(step, &folder, needed)?;
    Ok(folder)
}

/// The name itself, or the first with a mark that nobody has.
pub(crate) fn free_name(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: &Chain,
    name: &Name,
) -> Result<Name, Stop> {
    let mark = |n: u32| match n {
        0 => name.clone(),
        1 => name.marked(" (restored)"),
        n => name.marked(&format!(" (restored {n})")),
    };
    first_free(tables, tenant, folder, mark)
}

/// The first of some names that nobody in the folder has.
pub(crate) fn first_free(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: &Chain,
    names: impl Fn(u32) -> Name,
) -> Result<Name, Stop> {
    for n in 0..NAMES_TRIED {
        let name = names(n);
        // A shortened name may end in what the policy does not take.
        let fits = n == 0 || policy(folder) == NamePolicy::Any;
        if (fits || Name::new(name.as_str(), NamePolicy::Portable).is_ok())
            && holder(tables, tenant, folder, &name, None)?.is_none()
        {
            return Ok(name);
        }
    }
    Err(Refusal::NameConflict { item: None }.into())
}
