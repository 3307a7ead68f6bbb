//! Folders and files: made, changed, moved, copied, deleted, restored and removed.

pub(crate) mod batch;
pub(crate) mod change;
pub(crate) mod commit;
pub(crate) mod copy;
pub(crate) mod create;
mod depth;
pub(crate) mod hooks;
pub(crate) mod index;
pub(crate) mod place;
pub(crate) mod purge;
pub(crate) mod relocate;
pub(crate) mod restored;
pub(crate) mod subtree;
mod sweep;
#[cfg(test)]
mod tests;
pub(crate) mod trash;
pub(crate) mod version;

use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::command::ItemCommand;
use raft_schema::outcome::{Answer, ItemView, Refusal};
use raft_schema::table::item::ItemId;
use raft_schema::tables::TableError;

use super::{Step, Stop};
use crate::rules::recovery;

pub(crate) use change::Update;
pub(crate) use commit::{Committed, Prepared, commit};
pub(crate) use purge::{doom_root, expire_trash, release_purges};
pub(crate) use relocate::Transfer;
pub(crate) use sweep::{Sweep, sweep};

pub(crate) fn run(step: &mut Step<'_>, command: &ItemCommand) -> Result<Answer, Stop> {
    match command {
        ItemCommand::CreateFolder { place, name } => {
            create::folder(step, *place, name).map(Answer::Item)
        }
        ItemCommand::CommitFile { file } => commit::file(step, file),
        ItemCommand::CommitFiles { place, files } => batch::files(step, *place, files, &[]),
        ItemCommand::Update { item, name, client_modified_at, executable, restore } => {
            let update = Update {
                name: name.as_deref(),
                client_modified_at: *client_modified_at,
                executable: *executable,
                restore: *restore,
            };
            change::update(step, *item, update).map(Answer::Item)
        }
        ItemCommand::Move { item, to, name } => {
            relocate::item(step, *item, *to, name.as_deref()).map(Answer::Item)
        }
        ItemCommand::Copy { item, to, name } => {
            copy::item(step, *item, *to, name.as_deref()).map(Answer::Item)
        }
        ItemCommand::Delete { item } => trash::delete(step, *item).map(|()| Answer::Done),
        ItemCommand::Restore { item } => trash::restore(step, *item).map(Answer::Item),
        ItemCommand::Purge { item } => {
            purge::item(step, *item, subtree::Descendants::Check).map(|()| Answer::Done)
        }
        ItemCommand::PrepareRecovery { item, rows } => {
            recovery::restore::prepare_command(step, *item, *rows).map(Answer::Worked)
        }
        ItemCommand::RestoreVersion { file, number } => {
            version::restore(step, *file, *number).map(Answer::Item)
        }
        ItemCommand::DeleteVersion { file, number } => {
            version::delete(step, *file, *number).map(|()| Answer::Done)
        }
    }
}

/// `If-Match`: the item at the bottom of the chain must have a revision the caller named.
fn require_revision(step: &Step<'_>, chain: &Chain) -> Result<(), Refusal> {
    chain
        .item()
        .map_or(Ok(()), |item| crate::rules::authorize::require_revision(step, item.revision))
}

/// The item as it is now, as the caller may see it.
pub(crate) fn view(step: &Step<'_>, id: ItemId) -> Result<ItemView, Stop> {
    let (tenant, _) = step.who()?;
    let chain = Chain::of(step.reader(), tenant, id)?;
    let chain = chain.ok_or(TableError::Invariant("an item that was changed is not there"))?;
    bottom_view(step, &chain)
}

/// The item at the bottom of a chain, as the caller may see it.
fn bottom_view(step: &Step<'_>, chain: &Chain) -> Result<ItemView, Stop> {
    let viewer = step.viewer()?;
    Ok(query::item::stored_view(step.reader(), &viewer, chain)?)
}
