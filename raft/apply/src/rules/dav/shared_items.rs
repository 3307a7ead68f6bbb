//! Backs WebDAV's "Shared with me" folder: stores a stable name for each shared item, and lets its
//! recipient undo deletions without access to the rest of the share.

use node_base::{Name, NamePolicy, Permission, feature};
use raft_meta::access;
use raft_meta::query::dav::fold_mount_name as fold;
use raft_meta::query::dav::shared_folder::{
    add_names, new_folder, stored_folder, take_free_name, taken_names,
};
use raft_meta::query::shared_item;
use raft_meta::query::tree::holder;
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::dav::SHARED_BATCH_MAX;
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table::acl::Target;
use raft_schema::table::dav::{FORMER_NAMES_MAX, SHARED_NAMES_MAX, SharedFolders};
use raft_schema::table::item::{ItemId, ItemState};
use raft_schema::{field, table};

use crate::rules::item::trash;
use crate::rules::{Abort, Txn, authorize, lock};

pub(super) fn store_names(txn: &mut Txn<'_>, items: &[ItemId]) -> Result<(), Abort> {
    check_count(items)?;
    let (key, viewer, tables) = (txn.author()?, txn.viewer()?, txn.reader());
    let mut chains = Vec::new();
    for id in items {
        if let Some(chain) = Chain::of(tables, key.0, *id)?
            && shared_item::is_topmost(tables, &viewer, &chain)?
        {
            chains.push(chain);
        }
    }
    if chains.is_empty() {
        return Ok(());
    }
    let mut folder = match stored_folder(tables, &viewer)? {
        Some(folder) => folder,
        None => new_folder(tables, &viewer)?,
    };
    add_names(tables, &viewer, &mut folder, &chains.iter().collect::<Vec<_>>())?;
    Ok(table::put::<SharedFolders>(txn.tables, &key, &folder)?)
}

pub(super) fn rename(txn: &mut Txn<'_>, id: ItemId, chosen: Option<&str>) -> Result<(), Abort> {
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let (key, viewer, tables) = (txn.author()?, txn.viewer()?, txn.reader());
    let chain = match Chain::of(tables, key.0, id)? {
        Some(chain) if shared_item::is_topmost(tables, &viewer, &chain)? => chain,
        _ => return Err(Refusal::NotFound(access::resource_kind(Target::Item(id))).into()),
    };
    let mut folder = match stored_folder(tables, &viewer)? {
        Some(folder) => folder,
        None => new_folder(tables, &viewer)?,
    };
    let mut taken = taken_names(tables, &viewer, &mut folder)?;
    folder.former.extend(folder.items.remove(&id).map(|old| (id, old)));
    if folder.items.len() >= SHARED_NAMES_MAX {
        let rule = format!("cannot be set for more than {SHARED_NAMES_MAX} shared items");
        return Err(field::rule("name", &rule).into());
    }
    for (_, old) in folder.former.iter().filter(|(item, _)| *item == id) {
        taken.remove(&fold(old));
    }
    let name = if let Some(text) = chosen {
        let name = Name::new(text, NamePolicy::Portable);
        let name = name.map_err(|error| Refusal::invalid("name", error))?.to_string();
        if taken.contains(&fold(&name)) {
            let rule = "another shared item has or had this name; choose a different one";
            return Err(field::rule("name", rule).into());
        }
        folder.renamed.insert(id);
        name
    } else {
        folder.renamed.remove(&id);
        take_free_name(&chain, &mut taken)
    };
    let folded = fold(&name);
    folder.former.retain(|(_, old)| fold(old) != folded);
    if folder.former.len() > FORMER_NAMES_MAX {
        folder.former.remove(0);
    }
    folder.items.insert(id, name);
    Ok(table::put::<SharedFolders>(txn.tables, &key, &folder)?)
}

pub(super) fn note_refused_deletion(txn: &mut Txn<'_>) -> Result<(), Abort> {
    let key = txn.author()?;
    let Some(mut folder) = table::get::<SharedFolders>(txn.reader(), &key)? else { return Ok(()) };
    folder.refused_at = Some(txn.now);
    Ok(table::put::<SharedFolders>(txn.tables, &key, &folder)?)
}

pub(super) fn undo_deletions(txn: &mut Txn<'_>, items: &[ItemId]) -> Result<(), Abort> {
    check_count(items)?;
    let (tenant, _) = txn.author()?;
    for &id in items {
        let Some(chain) = Chain::of(txn.reader(), tenant, id)? else { continue };
        let (folder, name) = (chain.parent(), &chain.items[0].1.name);
        // An earlier file of the same name was replaced, and would only return as a duplicate.
        if !folder.is_trashed() && holder(txn.reader(), tenant, &folder, name, None)?.is_none() {
            // An item that may not be restored stays in the trash, and does not hold up the rest.
            let _ = txn.attempt(|txn| trash::restore(txn, id))?;
        }
    }
    Ok(())
}

fn check_count(items: &[ItemId]) -> Result<(), Refusal> {
    if items.len() > SHARED_BATCH_MAX {
        return Err(Refusal::invalid("items", Invalid::TooMany { max: SHARED_BATCH_MAX as u64 }));
    }
    Ok(())
}

/// Returns where a trashed item is restored for a caller who cannot see its folder or its share's
/// root, or `None` if the usual rule applies.
///
/// A caller who deleted a shared item itself may put it back. An item whose folder is in the trash
/// returns to the nearest folder above it, because the root is outside what was shared.
pub(crate) fn restore_folder(txn: &mut Txn<'_>, chain: &Chain) -> Result<Option<Chain>, Abort> {
    if txn.level()? < feature::SHARED_FOLDER || chain.share.trashed.is_some() {
        return Ok(None);
    }
    let (viewer, mut folder) = (txn.viewer()?, chain.parent());
    if !folder.is_trashed() {
        let state = chain.item().map(|item| item.state);
        let is_own = matches!(state, Some(ItemState::Trashed(it)) if it.by == viewer.user());
        if !is_own
            || viewer.mask(txn.reader(), &folder)?.contains(Permission::Read)
            || !viewer.mask(txn.reader(), chain)?.contains(Permission::Delete)
        {
            return Ok(None);
        }
        lock::require_unlocked(txn, &folder, Permission::Create)?;
        return Ok(Some(folder));
    }
    let root = Chain { share_id: chain.share_id, share: chain.share.clone(), items: Vec::new() };
    if viewer.mask(txn.reader(), &root)?.contains(Permission::Read) {
        return Ok(None);
    }
    while folder.is_trashed() {
        folder = folder.parent();
    }
    if !viewer.mask(txn.reader(), &folder)?.contains(Permission::Read) {
        // The shared folder itself is in the trash, and has to be restored first.
        return Err(Refusal::Trashed.into());
    }
    authorize::require(txn, &folder, Permission::Create)?;
    Ok(Some(folder))
}
