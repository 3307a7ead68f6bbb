//! Commands for WebDAV: properties, overwrites and multipart uploads. Also keeps each folder's
//! *stamp*, the last change anywhere below it, from which its ETag is derived.

pub(crate) mod multipart;
pub(crate) mod overwrite;
pub(crate) mod shared_items;
#[cfg(test)]
mod shared_tests;
#[cfg(test)]
mod tests;

use node_base::{Permission, TenantId, feature};
use raft_meta::access;
use raft_schema::chain::Chain;
use raft_schema::command::dav::{DavCommand, PropertyPatch};
use raft_schema::command::partial_restore::SavedItem;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::change::Change;
use raft_schema::table::dav::{
    FolderStamp, FolderStamps, ItemProperties, MountNames, PROPERTIES_MAX, PROPERTY_BYTES_MAX,
    Properties,
};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::tables::TableError;

use super::audit::{self, Draft};
use super::item::{self, Update};
use super::{Abort, Txn};
use crate::rules::authorize;

pub(super) fn run(txn: &mut Txn<'_>, command: &DavCommand) -> Result<CommandOutput, Abort> {
    match command {
        DavCommand::SetProperties { target, patch } => set_properties(txn, *target, patch)?,
        DavCommand::Overwrite { source, target, keep_source, move_back } => {
            let files = (*source, *target);
            return overwrite::run(txn, files, *keep_source, move_back.as_ref())
                .map(CommandOutput::Item);
        }
        DavCommand::StoreMountNames {} => store_mount_names(txn)?,
        DavCommand::StoreSharedNames { items } => shared_items::store_names(txn, items)?,
        DavCommand::RenameSharedItem { item, name } => {
            shared_items::rename(txn, *item, name.as_deref())?;
        }
        DavCommand::NoteRefusedDeletion {} => shared_items::note_refused_deletion(txn)?,
        DavCommand::UndoDeletions { items } => shared_items::undo_deletions(txn, items)?,
        DavCommand::StartMultipart { upload } => multipart::start(txn, upload)?,
        DavCommand::PutPart { upload, part, chunks } => {
            return multipart::put_part(txn, upload, part, chunks);
        }
        DavCommand::DiscardMultipart { upload, part } => {
            multipart::discard(txn, upload, part.as_deref())?;
        }
    }
    Ok(CommandOutput::Done)
}

fn store_mount_names(txn: &mut Txn<'_>) -> Result<(), Abort> {
    let key = txn.author()?;
    let before = table::get::<MountNames>(txn.reader(), &key)?.unwrap_or_default();
    let names = raft_meta::query::dav::mount_names(txn.reader(), &txn.viewer()?)?;
    for (share, name) in &names {
        if name.home_folder != name.plain && before.get(share) != Some(name) {
            let payload = vec![("folder", name.home_folder.clone())];
            let (action, share) = ("share.path_assigned", share.to_string());
            audit::record(txn, key.0, Draft::info(Category::Sharing, action, share, payload))?;
        }
    }
    Ok(table::put::<MountNames>(txn.tables, &key, &names)?)
}

/// Stamps every folder above a change, at its old and its new location.
pub(crate) fn stamp_ancestors(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    change: &Change,
) -> Result<(), TableError> {
    let old_parent = change.old.as_ref().and_then(|(parent, _)| *parent);
    if (change.parent.is_none() && old_parent.is_none()) || txn.level()? < feature::FOLDER_STAMPS {
        return Ok(());
    }
    let stamp = FolderStamp { index: txn.index, at: txn.now };
    for mut next in [change.parent, old_parent] {
        while let Some(folder) = next {
            // An earlier change of the same command has stamped the rest of the way.
            if table::get::<FolderStamps>(txn.reader(), &(tenant, folder))? == Some(stamp) {
                break;
            }
            let key = (tenant, ItemId::Folder(folder));
            let parent = table::get_part::<Items, _>(txn.reader(), &key, |row| row.parent)?;
            let Some(parent) = parent else { break };
            table::put::<FolderStamps>(txn.tables, &(tenant, folder), &stamp)?;
            next = parent;
        }
    }
    Ok(())
}

pub(crate) fn copy_properties(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    from: ItemId,
    to: ItemId,
) -> Result<(), TableError> {
    match table::get::<ItemProperties>(txn.reader(), &(tenant, Target::Item(from)))? {
        Some(row) => table::put::<ItemProperties>(txn.tables, &(tenant, Target::Item(to)), &row),
        None => Ok(()),
    }
}

pub(crate) fn restore_properties(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    saved: &SavedItem,
    id: ItemId,
) -> Result<(), TableError> {
    let Some(properties) = &saved.properties else { return Ok(()) };
    table::put::<ItemProperties>(txn.tables, &(tenant, Target::Item(id)), properties)
}

fn set_properties(txn: &mut Txn<'_>, target: Target, patch: &PropertyPatch) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let chain = Chain::of_target(txn.reader(), tenant, target)?;
    let chain = chain.ok_or(Refusal::NotFound(access::resource_kind(target)))?;
    authorize::require(txn, &chain, Permission::Write)?;
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    if let (Target::Item(file @ ItemId::File(_)), Some(at)) = (target, patch.modified_at) {
        let update = Update { client_modified_at: Some(Some(at)), ..Update::default() };
        item::change::update(txn, file, update)?;
    }
    let key = (tenant, target);
    let mut row = table::get::<ItemProperties>(txn.reader(), &key)?.unwrap_or_default();
    for (name, value) in &patch.dead {
        match (row.dead.binary_search_by(|(other, _)| other.cmp(name)), value) {
            (Ok(at), Some(value)) => row.dead[at].1.clone_from(value),
            (Ok(at), None) => drop(row.dead.remove(at)),
            (Err(at), Some(value)) => row.dead.insert(at, (name.clone(), value.clone())),
            (Err(_), None) => {}
        }
    }
    row.checksum = patch.checksum.clone().or(row.checksum);
    check_size(&row)?;
    if row == Properties::default() {
        return Ok(table::delete::<ItemProperties>(txn.tables, &key)?);
    }
    Ok(table::put::<ItemProperties>(txn.tables, &key, &row)?)
}

fn check_size(row: &Properties) -> Result<(), Refusal> {
    if row.dead.len() > PROPERTIES_MAX {
        let max = PROPERTIES_MAX as u64;
        return Err(Refusal::invalid("properties", Invalid::TooMany { max }));
    }
    let sizes =
        row.dead.iter().map(|(name, value)| name.namespace.len() + name.local.len() + value.len());
    let checksum = row.checksum.as_ref().map_or(0, |checksum| checksum.text.len());
    if sizes.sum::<usize>() + checksum > PROPERTY_BYTES_MAX {
        let max = PROPERTY_BYTES_MAX as u64;
        return Err(Refusal::invalid("properties", Invalid::TooLong { max }));
    }
    Ok(())
}
