//! Sets attributes: user-defined key-value pairs on files and folders. They belong to the item, not
//! to a version. A change gives it a new revision, but keeps its modification time and author.

pub(crate) mod kept;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use node_base::plant::{self, Bug};
use node_base::{ConflictId, Permission, TenantId, feature};
use raft_meta::query;
use raft_schema::caller::Caller;
use raft_schema::command::UploadCommand;
use raft_schema::command::attribute::AttributeCommand;
use raft_schema::outcome::{CommandOutput, ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::attribute::{
    AttributePatch, AttributeValue, Attributes, ItemAttributes, TAGS_KEY,
};
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::ConflictAttributes;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::upload::{UploadState, Uploads};
use raft_schema::tables::TableError;

use super::item::tree;
use super::item::{self, batch, commit, create};
use super::{Abort, Txn, feed, upload};
use crate::rules::authorize;

pub(super) fn run(txn: &mut Txn<'_>, command: &AttributeCommand) -> Result<CommandOutput, Abort> {
    if matches!(txn.caller, Caller::Link(_)) && txn.level()? < feature::LINK_QUESTIONS {
        return Err(Refusal::WrongCaller.into());
    }
    let (mut answer, patch) = match command {
        AttributeCommand::SetAttributes { item: id, patch } => {
            let chain = tree::load_live(txn, *id, Permission::Write)?;
            authorize::require_revision(txn, tree::leaf(&chain)?.1.revision)?;
            (CommandOutput::Item(item::view(txn, *id)?), patch)
        }
        AttributeCommand::CreateFolder { place, name, patch } => {
            (CommandOutput::Item(create::folder(txn, *place, name)?), patch)
        }
        AttributeCommand::CommitFile { file, patch } => (commit::file(txn, file)?, patch),
        AttributeCommand::CommitFiles { place, files, patches } => {
            return batch::files(txn, *place, files, patches);
        }
        AttributeCommand::Complete { upload: id, computed, declared, patch } => {
            let session = table::get::<Uploads>(txn.reader(), &(txn.author()?.0, *id))?;
            let complete =
                UploadCommand::Complete { upload: *id, computed: *computed, declared: *declared };
            let answer = upload::run(txn, &complete)?;
            // A repeated request must not undo the changes made since the first.
            if session.is_none_or(|session| session.state != UploadState::Open) {
                return Ok(answer);
            }
            (answer, patch)
        }
    };
    let is_dropped = plant::on(Bug::DropCommitAttributes)
        && matches!(command, AttributeCommand::CommitFile { .. });
    if let CommandOutput::Item(view) | CommandOutput::Committed { view, .. } = &mut answer
        && !is_dropped
    {
        merge(txn, view, patch)?;
    }
    if let CommandOutput::Conflicted { conflict, .. } = &answer {
        keep_in_conflict(txn, *conflict, patch)?;
    }
    Ok(answer)
}

/// Stores the patch that was sent with the content of a new conflict.
pub(crate) fn keep_in_conflict(
    txn: &mut Txn<'_>,
    conflict: ConflictId,
    patch: &AttributePatch,
) -> Result<(), Abort> {
    if patch.is_empty() || txn.level()? < feature::CONFLICT_ATTRIBUTES {
        return Ok(());
    }
    patch.check()?;
    let key = (txn.author()?.0, conflict);
    Ok(table::put::<ConflictAttributes>(txn.tables, &key, patch)?)
}

/// Removes the patch of a resolved conflict, and merges it into the file whose current version the
/// conflict's content has become, if there is one.
pub(crate) fn take_from_conflict(
    txn: &mut Txn<'_>,
    (conflict, item): (ConflictId, ItemId),
    file: Option<ItemView>,
) -> Result<(), Abort> {
    let key = (txn.author()?.0, conflict);
    let Some(patch) = table::get::<ConflictAttributes>(txn.reader(), &key)? else { return Ok(()) };
    table::delete::<ConflictAttributes>(txn.tables, &key)?;
    match file {
        Some(mut view) => merge(txn, &mut view, &patch),
        None => kept::keep_if_held(txn, item, patch.into_values(), Some(conflict)),
    }
}

/// Merges a patch into an item that the caller may write or has just created, and updates its view.
pub(crate) fn merge(
    txn: &mut Txn<'_>,
    view: &mut ItemView,
    patch: &AttributePatch,
) -> Result<(), Abort> {
    if patch.is_empty() {
        return Ok(());
    }
    let (tenant, _) = txn.author()?;
    let old = query::attribute::of(txn.reader(), tenant, view.id)?;
    let mut new = old.patched(patch)?;
    if patch.0.contains_key(TAGS_KEY)
        && txn.level()? >= feature::UNIQUE_TAGS
        && let Some(AttributeValue::List(tags)) = new.0.get_mut(TAGS_KEY)
    {
        let mut seen = BTreeSet::new();
        tags.retain(|tag| seen.insert(query::attribute::fold_tag(tag)));
    }
    if new == old {
        return Ok(());
    }
    store(txn, tenant, view.id, &new)?;
    if let Some(item) = &mut view.item {
        item.revision = txn.index;
    }
    let action = match view.id {
        ItemId::File(_) => "file.attributes_changed",
        ItemId::Folder(_) => "folder.attributes_changed",
    };
    // Values are left out: like content, they are only for those who may read the item.
    let changed = patch.0.keys().filter(|key| old.0.get(*key) != new.0.get(*key));
    let keys = changed.map(String::as_str).collect::<Vec<_>>().join(", ");
    kept::keep_if_held(txn, view.id, old, None)?;
    tree::record(txn, tenant, action, view.id, vec![("keys", keys)])
}

pub(super) fn restore(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    attributes: &Attributes,
) -> Result<(), Abort> {
    if txn.level()? < feature::ATTRIBUTES {
        return Ok(());
    }
    attributes.check()?;
    store(txn, tenant, id, attributes)
}

fn store(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    attributes: &Attributes,
) -> Result<(), Abort> {
    let key = (tenant, id);
    let Some(mut row) = table::get::<Items>(txn.reader(), &key)? else { return Ok(()) };
    if attributes.is_empty() {
        table::delete::<ItemAttributes>(txn.tables, &key)?;
    } else {
        table::put::<ItemAttributes>(txn.tables, &key, attributes)?;
    }
    // This command has written the item, and its entry in the feed stands for both changes.
    if row.revision == txn.index {
        return Ok(());
    }
    tree::save(txn, tenant, id, &mut row)?;
    feed::append(txn, tenant, row.share, tree::feed_draft(id, &row, ChangeKind::Attributes))
}

pub(crate) fn copy_attributes(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    from: ItemId,
    to: ItemId,
) -> Result<(), TableError> {
    match table::get::<ItemAttributes>(txn.reader(), &(tenant, from))? {
        Some(row) => table::put::<ItemAttributes>(txn.tables, &(tenant, to), &row),
        None => Ok(()),
    }
}
