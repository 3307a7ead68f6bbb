//! Stores folders and batches of files in a *drop zone*, an upload-only public link, and records
//! each item's sender.

use node_base::plant::{self, Bug};
use node_base::{Name, Permission, Sha256, feature, limits, sha256};
use raft_meta::query;
use raft_meta::query::link::LinkState;
use raft_meta::query::link_input::check_folders;
use raft_schema::caller::Caller;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::command::{BatchFile, BatchTarget, FileDestination, ParentRef};
use raft_schema::outcome::{BatchResult, BatchStatus, CommandOutput, Invalid, ItemView, Refusal};
use raft_schema::table::acl::Target;
use raft_schema::table::attribute::AttributePatch;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::link::{
    DroppedFolderCounts, DroppedItem, DroppedItems, LinkRefusal, Sender,
};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::visit::{NAME_NUMBERS_MAX, visitor, working_link};
use crate::rules::item::commit::{self, Committed};
use crate::rules::item::create;
use crate::rules::{Abort, Txn, attribute, authorize};

/// Folders that a drop zone accepts, beside one for each file that it has received.
pub(super) const DROP_FOLDERS_MAX: u64 = 1_000;

pub(super) fn drop_folder(
    txn: &mut Txn<'_>,
    batch: Sha256,
    path: &[String],
) -> Result<CommandOutput, Abort> {
    let chain = own_folders(txn, batch, path)?;
    let id = chain.items.first().filter(|_| !path.is_empty()).map(|(id, _)| *id);
    let id = id.ok_or_else(|| field::rule("folder", "needs a name"))?;
    Ok(CommandOutput::Item(ItemView::id_only(id, false)))
}

/// Commits each file as a single upload would. A refused file leaves no folder behind.
pub(super) fn drop_files(
    txn: &mut Txn<'_>,
    batch: Sha256,
    files: &[BatchFile],
    answer: &AttributePatch,
) -> Result<CommandOutput, Abort> {
    let max = limits::BATCH_ITEMS_MAX as u64;
    if files.len() as u64 > max {
        return Err(Refusal::invalid("items", Invalid::TooMany { max }).into());
    }
    let tenant = working_link(txn)?.tenant;
    let (mut results, mut redundant) = (Vec::with_capacity(files.len()), Vec::new());
    // The next file usually has the same folders.
    let mut previous: Option<(Vec<String>, ParentRef)> = None;
    for file in files {
        let BatchTarget::Path { folder: None, path } = &file.target else {
            return Err(Refusal::Link(LinkRefusal::ActionNotAllowed).into());
        };
        let mut folders: Vec<String> = path.split('/').map(str::to_owned).collect();
        let name = folders.pop().unwrap_or_default();
        let known = previous
            .as_ref()
            .filter(|(last, _)| *last == folders || plant::on(Bug::ReuseDroppedFolder))
            .map(|(_, at)| *at);
        let stored = txn.attempt(|txn| {
            let place = known.map_or_else(|| own_place(txn, batch, &folders), Ok)?;
            let (prepared, unused) = commit::prepare(txn, tenant, place.share, &file.content)?;
            let destination = FileDestination::New { place, name };
            let Committed::Stored(mut stored) = commit::commit(txn, &destination, prepared)? else {
                return Err(TableError::Invariant("a new file has a conflict").into());
            };
            attribute::merge(txn, &mut stored.view, answer)?;
            Ok((ItemId::File(stored.file), place, unused))
        })?;
        let status = match stored {
            Ok((id, place, unused)) => {
                previous = Some((folders, place));
                redundant.extend(unused);
                BatchStatus::Created(ItemView::id_only(id, false))
            }
            Err(refusal) => BatchStatus::Rejected(refusal),
        };
        results.push(BatchResult { client_ref: file.client_ref.clone(), status });
    }
    Ok(CommandOutput::CommittedBatch { results, redundant })
}

fn own_place(txn: &mut Txn<'_>, batch: Sha256, path: &[String]) -> Result<ParentRef, Abort> {
    let chain = own_folders(txn, batch, path)?;
    Ok(ParentRef { share: chain.share_id, parent: parent_of(&chain) })
}

/// Returns the last of the batch's folders on a path, or the linked folder for an empty path.
fn own_folders(txn: &mut Txn<'_>, batch: Sha256, path: &[String]) -> Result<Chain, Abort> {
    let state = working_link(txn)?;
    let names = check_folders(&state, path)?;
    let mut chain = state.chain.clone().ok_or(Refusal::Link(LinkRefusal::Deleted))?;
    for name in names {
        let id = own_folder(txn, &state, &chain, batch, &name)?;
        let row = table::get::<Items>(txn.reader(), &(state.tenant, id))?;
        let row = row.ok_or(TableError::Invariant("a listed folder is missing"))?;
        chain.items.insert(0, (id, row));
    }
    Ok(chain)
}

/// Returns the folder that the batch has made for this name, or makes one under a free name. It
/// never returns another folder, so a visitor can neither find out what exists nor write into it.
fn own_folder(
    txn: &mut Txn<'_>,
    state: &LinkState,
    parent: &Chain,
    batch: Sha256,
    wanted: &Name,
) -> Result<ItemId, Abort> {
    authorize::require(txn, parent, Permission::Create)?;
    let key = sha256(&[&batch.0[..], &state.id.to_bytes(), wanted.as_str().as_bytes()].concat());
    // The last number follows from the key, so that the batch finds its folder again.
    let last = u64::from(u32::from_be_bytes([key.0[0], key.0[1], key.0[2], key.0[3]]));
    let numbers = (2..=NAME_NUMBERS_MAX).chain([NAME_NUMBERS_MAX + 1 + last]);
    let numbered = numbers.map(|number| wanted.marked(&format!(" ({number})")));
    for name in std::iter::once(wanted.clone()).chain(numbered) {
        let Some(holder) = query::tree::holder(txn.reader(), state.tenant, parent, &name, None)?
        else {
            count_folder(txn, state)?;
            let (id, _) = create::insert(txn, parent, name)?;
            note_sender(txn, id, Some(key))?;
            return Ok(id);
        };
        let dropped = table::get::<DroppedItems>(txn.reader(), &(state.tenant, holder))?;
        if dropped
            .is_some_and(|row| row.folder_key == Some(key) || plant::on(Bug::MergeDroppedFolders))
        {
            return Ok(holder);
        }
    }
    Err(Refusal::Link(LinkRefusal::LimitReached).into())
}

fn count_folder(txn: &mut Txn<'_>, state: &LinkState) -> Result<(), Abort> {
    let key = (state.tenant, state.id);
    let count = table::get::<DroppedFolderCounts>(txn.reader(), &key)?.unwrap_or(0);
    if state.uploads_left() == Some(0) {
        return Err(Refusal::Link(LinkRefusal::LimitReached).into());
    }
    if count >= DROP_FOLDERS_MAX.saturating_add(state.usage.uploads) {
        return Err(field::rule("folder", "exceeds this link's limit on folders").into());
    }
    Ok(table::put::<DroppedFolderCounts>(txn.tables, &key, &(count + 1))?)
}

/// Records who sent a new item, if the caller is a visitor.
pub(crate) fn note_sender(
    txn: &mut Txn<'_>,
    id: ItemId,
    folder_key: Option<Sha256>,
) -> Result<(), Abort> {
    let Ok(visitor) = visitor(txn) else { return Ok(()) };
    if txn.level()? < feature::LINK_SENDERS {
        return Ok(());
    }
    let sender = Sender { name: visitor.name.clone() };
    let row = DroppedItem { sender, folder_key };
    Ok(table::put::<DroppedItems>(txn.tables, &(visitor.tenant, id), &row)?)
}

/// Returns the detail of an audit event that holds the name which a visitor gave.
pub(crate) fn audit_detail(txn: &Txn<'_>) -> Option<(&'static str, String)> {
    let Caller::Link(visitor) = txn.caller else { return None };
    Some(("visitor_name", visitor.name.clone()?))
}

/// Returns the path of a new file from the linked folder.
pub(super) fn relative_path(state: &LinkState, folder: &Chain, name: &Name) -> String {
    let below = folder.items.iter().take_while(|(id, _)| Target::Item(*id) != state.link.root);
    below.fold(format!("/{name}"), |path, (_, item)| format!("/{}{path}", item.name))
}
