//! Dispatches the commands on items (files and folders) and their versions. Each returns the item
//! as the caller may see it. A `Chain` is an item with its ancestors, nearest first.

pub(crate) mod batch;
pub(crate) mod change;
pub(crate) mod commit;
pub(crate) mod copy;
pub(crate) mod create;
mod depth;
pub(crate) mod hooks;
pub(crate) mod index;
pub(crate) mod purge;
pub(crate) mod relocate;
pub(crate) mod restored;
mod restored_path;
mod stand_in;
pub(crate) mod subtree;
mod sweep;
#[cfg(test)]
mod tests;
pub(crate) mod trash;
pub(crate) mod tree;
pub(crate) mod version;

use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::command::ItemCommand;
use raft_schema::outcome::{CommandOutput, ItemView, Refusal};
use raft_schema::table::item::ItemId;
use raft_schema::tables::TableError;

use super::{Abort, Txn};
use crate::rules::second_stage;

pub(crate) use change::Update;
pub(crate) use commit::{Committed, Prepared, commit};
pub(crate) use purge::{enqueue_root_purge, expire_trash, release_purges};
pub(crate) use relocate::Transfer;
pub(crate) use sweep::{Sweep, sweep};

pub(crate) fn run(txn: &mut Txn<'_>, command: &ItemCommand) -> Result<CommandOutput, Abort> {
    match command {
        ItemCommand::CreateFolder { place, name } => {
            create::folder(txn, *place, name).map(CommandOutput::Item)
        }
        ItemCommand::CommitFile { file } => commit::file(txn, file),
        ItemCommand::CommitFiles { place, files } => batch::files(txn, *place, files, &[]),
        ItemCommand::Update { item, name, client_modified_at, executable, restore } => {
            let update = Update {
                name: name.as_deref(),
                client_modified_at: *client_modified_at,
                executable: *executable,
                restore: *restore,
            };
            change::update(txn, *item, update).map(CommandOutput::Item)
        }
        ItemCommand::Move { item, to, name } => {
            relocate::item(txn, *item, *to, name.as_deref()).map(CommandOutput::Item)
        }
        ItemCommand::Copy { item, to, name } => {
            copy::item(txn, *item, *to, name.as_deref()).map(CommandOutput::Item)
        }
        ItemCommand::Delete { item } => trash::delete(txn, *item).map(|()| CommandOutput::Done),
        ItemCommand::Restore { item } => trash::restore(txn, *item).map(CommandOutput::Item),
        ItemCommand::RestoreEdited { file } => {
            trash::restore_edited(txn, ItemId::File(*file), false).map(CommandOutput::Item)
        }
        ItemCommand::RestoreWithFolders { item, is_for_edit: true } => {
            trash::restore_edited(txn, *item, true).map(CommandOutput::Item)
        }
        ItemCommand::RestoreWithFolders { item, .. } => {
            trash::restore_with_folders(txn, *item).map(CommandOutput::Item)
        }
        ItemCommand::Purge { item } => {
            purge::item(txn, *item, subtree::Descendants::Check).map(|()| CommandOutput::Done)
        }
        ItemCommand::PrepareRecovery { item, rows } => {
            second_stage::restore::prepare_command(txn, *item, *rows).map(CommandOutput::Processed)
        }
        ItemCommand::RestoreVersion { file, number } => {
            version::restore(txn, *file, *number).map(CommandOutput::Item)
        }
        ItemCommand::DeleteVersion { file, number } => {
            version::delete(txn, *file, *number).map(|()| CommandOutput::Done)
        }
    }
}

/// Checks `If-Match`.
fn require_revision(txn: &Txn<'_>, chain: &Chain) -> Result<(), Refusal> {
    chain
        .item()
        .map_or(Ok(()), |item| crate::rules::authorize::require_revision(txn, item.revision))
}

pub(crate) fn view(txn: &Txn<'_>, id: ItemId) -> Result<ItemView, Abort> {
    let (tenant, _) = txn.author()?;
    let chain = Chain::of(txn.reader(), tenant, id)?;
    let chain = chain.ok_or(TableError::Invariant("an item that was changed is missing"))?;
    leaf_view(txn, &chain)
}

fn leaf_view(txn: &Txn<'_>, chain: &Chain) -> Result<ItemView, Abort> {
    let viewer = txn.viewer()?;
    Ok(query::item::stored_view(txn.reader(), &viewer, chain)?)
}
