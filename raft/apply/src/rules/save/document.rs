//! Recognizes saves in which a program renames or deletes a document and then recreates its name.
//! The freed name is a short-lived *vacancy*. If the same user and credential fill it, the content
//! becomes a new version, so the document keeps its id, ACL and links.

use node_base::{Duration, FileId, Name, Permission, feature, save_names, sha256};
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::command::ParentRef;
use raft_schema::outcome::ItemView;
use raft_schema::table;
use raft_schema::table::item::{Body, Checksum, Content, Item, ItemId, ItemState, Versions};
use raft_schema::table::save::{Deletion, SAVE_WINDOW, Vacancy};

use super::{chain_of, folder_of, history, readable, split_move, successor, tenant};
use crate::rules::item::commit::{self, Prepared};
use crate::rules::item::tree::{destination_of, leaf, load_live, parse_name};
use crate::rules::item::{self, Update, change, copy, relocate, trash};
use crate::rules::permission::restrict::Age;
use crate::rules::{Abort, Txn, lock};

/// Like [`SAVE_WINDOW`], after a deletion that only a rename can follow.
const DELETION_WINDOW: Duration = Duration::from_secs(30);
/// How long after an upload rclone has compared the result with its local file.
const VERIFICATION_WINDOW: Duration = Duration::from_secs(10);
/// Ends the name that [`set_aside_in_place`] gives a document.
const IN_PLACE_SUFFIX: &str = "-before-save.bak";

/// Returns whether a file in `folder` under `name` is where programs set `original` aside.
pub(super) fn is_set_aside(folder: &Chain, name: &Name, original: &str) -> bool {
    save_names::is_backup_of(name.as_str(), original) || is_temporary_folder(folder)
}

pub(super) fn is_temporary_folder(folder: &Chain) -> bool {
    folder.items.iter().any(|(_, item)| save_names::is_temporary_folder(item.name.as_str()))
}

/// Records that the caller has taken a document from the name that `row` has.
pub(super) fn vacate(
    txn: &mut Txn<'_>,
    (document, row): (ItemId, &Item),
    deletion: Option<Deletion>,
) -> Result<(), Abort> {
    let is_brief = deletion.is_some() && !is_withdrawn_update(txn, document)?;
    let window = if is_brief { DELETION_WINDOW } else { SAVE_WINDOW };
    let caller = txn.user()?;
    let vacancy = Vacancy {
        document,
        name: row.name.to_string(),
        user: caller.user,
        credential: caller.service_account.clone(),
        until: txn.now.after(window),
        deletion,
    };
    let key = history::key_of(caller.tenant, row);
    let mut row = history::read(txn, &key)?;
    row.vacancy = Some(vacancy);
    Ok(history::write(txn, &key, row)?)
}

/// Returns whether the caller is rclone, and has deleted this document right after updating it.
/// If the local file changes during an upload, as with two saves in a row, rclone takes the result
/// for a corrupt copy. It deletes the document, and uploads it again.
fn is_withdrawn_update(txn: &Txn<'_>, document: ItemId) -> Result<bool, Abort> {
    let caller = txn.user()?;
    let is_rclone = caller.user_agent.as_deref().is_some_and(|it| it.starts_with("rclone/"));
    if !is_rclone || txn.level()? < feature::REPEATED_RCLONE_UPDATES {
        return Ok(false);
    }
    let (id, item) = leaf(&chain_of(txn, document)?)?;
    let (ItemId::File(id), ItemState::Trashed(deleted), Body::File(file)) =
        (id, item.state, item.body)
    else {
        return Ok(false);
    };
    let version = table::get::<Versions>(txn.reader(), &(caller.tenant, id, file.version))?;
    Ok(file.version > 1
        && version.is_some_and(|it| {
            it.created_by == caller.user && deleted.at.since(it.created_at) <= VERIFICATION_WINDOW
        }))
}

/// Frees the name of a document by a rename. The program has a copy as its backup.
pub(super) fn set_aside_in_place(txn: &mut Txn<'_>, document: &Chain) -> Result<(), Abort> {
    let ((id, row), folder) = (leaf(document)?, document.parent());
    let name = parse_name(&format!("{}.{}{IN_PLACE_SUFFIX}", row.name, txn.index), &folder)?;
    move_to(txn, id, &folder, &name)?;
    vacate(txn, (id, &row), None)
}

pub(super) fn delete(txn: &mut Txn<'_>, file: FileId) -> Result<(), Abort> {
    let id = ItemId::File(file);
    let (_, row) = leaf(&chain_of(txn, id)?)?;
    let locks = lock::following_item(txn, row.share, id)?;
    trash::delete(txn, id)?;
    if save_names::is_temporary(row.name.as_str()) {
        return Ok(());
    }
    split_move::after_deletion(txn, id, &row)?;
    vacate(txn, (id, &row), Some(Deletion { index: txn.index, locks }))
}

/// Returns the vacancy that the caller has left at a name, if its document is still where they
/// put it.
pub(super) fn vacancy(
    txn: &Txn<'_>,
    folder: &Chain,
    name: &Name,
) -> Result<Option<Vacancy>, Abort> {
    let Ok(caller) = txn.user() else { return Ok(None) };
    if !successor::has_history(txn, folder)? {
        return Ok(None);
    }
    let row = history::read(txn, &history::key(caller.tenant, folder.target(), name))?;
    let own = (caller.user, &caller.service_account, name.as_str());
    let vacancy = row.vacancy.filter(|it| (it.user, &it.credential, it.name.as_str()) == own);
    let Some(vacancy) = vacancy else { return Ok(None) };
    let Some(chain) = readable(txn, vacancy.document)? else { return Ok(None) };
    let (parent, (_, item)) = (chain.parent(), leaf(&chain)?);
    let is_waiting = match &vacancy.deletion {
        Some(deletion) => item.revision == deletion.index,
        // A mount that delays uploads deletes the backup before the new content arrives.
        None => is_set_aside(&parent, &item.name, name.as_str()) && !parent.is_trashed(),
    };
    let is_free = holder(txn.reader(), caller.tenant, folder, name, None)?.is_none();
    Ok((is_waiting && is_free && chain.share_id == folder.share_id).then_some(vacancy))
}

/// Returns the document to its name. If it had become a backup, a copy takes its place there.
pub(super) fn bring_back(
    txn: &mut Txn<'_>,
    vacancy: &Vacancy,
    (folder, name): (&Chain, &Name),
) -> Result<(), Abort> {
    let document = vacancy.document;
    let aside = chain_of(txn, document)?;
    if aside.is_trashed() {
        trash::restore_to_replace(txn, document)?;
    }
    move_to(txn, document, folder, name)?;
    if let Some(deletion) = &vacancy.deletion {
        lock::reinstate(txn, tenant(txn)?, &deletion.locks)?;
    }
    let (_, backup) = leaf(&aside)?;
    let has_copy =
        backup.name.as_str().ends_with(IN_PLACE_SUFFIX) && txn.level()? >= feature::LIMITED_ROLES;
    if !aside.is_trashed() && !has_copy {
        let copy = copy::item(txn, document, folder_of(&backup), Some(backup.name.as_str()))?;
        successor::restrict_to(txn, copy.id, Some(document), Age::New)?;
    }
    successor::mark_filled(txn, folder, name)
}

/// Renames or moves an item. A rename needs only WRITE.
pub(super) fn move_to(
    txn: &mut Txn<'_>,
    id: ItemId,
    folder: &Chain,
    name: &Name,
) -> Result<(), Abort> {
    let (to, name) =
        (ParentRef { share: folder.share_id, parent: parent_of(folder) }, name.as_str());
    if chain_of(txn, id)?.item().map(folder_of) == Some(to) {
        change::update(txn, id, Update { name: Some(name), ..Update::default() })?;
    } else {
        relocate::item(txn, id, to, Some(name))?;
    }
    Ok(())
}

/// Brings back the document that the caller has set aside to write a new file of this name.
fn reclaim(txn: &mut Txn<'_>, folder: &Chain, name: &Name) -> Result<Option<Chain>, Abort> {
    let Some(vacancy) = vacancy(txn, folder, name)? else { return Ok(None) };
    if vacancy.deletion.is_some() && !is_withdrawn_update(txn, vacancy.document)? {
        return Ok(None);
    }
    bring_back(txn, &vacancy, (folder, name))?;
    load_live(txn, vacancy.document, Permission::Write).map(Some)
}

/// Writes content to a free name: as a version of the document that is being saved, or else as a
/// new file.
pub(crate) fn write(
    txn: &mut Txn<'_>,
    folder: &Chain,
    name: Name,
    prepared: Prepared,
) -> Result<FileId, Abort> {
    let Some(document) = reclaim(txn, folder, &name)? else {
        return commit::create(txn, folder, name, prepared);
    };
    let executable = commit::file_of(&document)?.executable;
    commit::replace(txn, &document, Prepared { executable, ..prepared })?;
    Ok(commit::file_item(&document)?.0)
}

pub(super) fn reserve(txn: &mut Txn<'_>, place: ParentRef, text: &str) -> Result<ItemView, Abort> {
    let folder = destination_of(txn, place)?;
    let name = parse_name(text, &folder)?;
    if let Some(document) = reclaim(txn, &folder, &name)? {
        return item::view(txn, leaf(&document)?.0);
    }
    let empty = Prepared {
        content: Content::Inline(Vec::new()),
        size: 0,
        checksum: Checksum::Verified(sha256(&[])),
        mime_type: None,
        client_modified_at: None,
        executable: false,
    };
    let file = commit::create(txn, &folder, name, empty)?;
    item::view(txn, ItemId::File(file))
}
