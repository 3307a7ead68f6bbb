//! A document's identity and restrictions when programs save, replace and recreate it by name.
//!
//! 1. A recognized save keeps the document, or fails ([`document`]). That needs strong evidence,
//!    because a mistake would make an external link serve an unrelated file.
//! 2. A new item has its folder's permissions, unless a fact ties it to a restricted item
//!    ([`successor`]). A mistake would keep the item from its readers.
//! 3. The temporary file of a save reaches no other user before the save ends ([`draft`]).
//!
//! Each is decided in the commit of the write. The first two need feature level 3, and the last 7.

mod declare;
pub(crate) mod departure;
pub(crate) mod document;
pub(crate) mod draft;
mod guesses;
pub(crate) mod history;
pub(crate) mod scratch;
pub(crate) mod split_move;
pub(crate) mod successor;
#[cfg(test)]
mod tests;
mod transfer;

use node_base::{Permission, TenantId};
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::command::save::SaveCommand;
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Item, ItemId};

use super::item::tree::noun;
use super::{Abort, Txn};

pub(super) fn run(txn: &mut Txn<'_>, command: &SaveCommand) -> Result<CommandOutput, Abort> {
    match command {
        SaveCommand::TransferByName { transfer } => {
            transfer::run(txn, transfer).map(CommandOutput::Item)
        }
        SaveCommand::DeleteByName { file } => {
            document::delete(txn, *file).map(|()| CommandOutput::Done)
        }
        SaveCommand::ReserveName { folder, name } => {
            document::reserve(txn, *folder, name).map(CommandOutput::Item)
        }
        SaveCommand::RestrictDraft { file, to, name } => {
            draft::restrict_refused(txn, *file, *to, name).map(|()| CommandOutput::Done)
        }
        SaveCommand::DeclarePredecessors { share, declarations } => {
            declare::run(txn, *share, declarations).map(CommandOutput::Declarations)
        }
    }
}

fn tenant(txn: &Txn<'_>) -> Result<TenantId, Refusal> {
    Ok(txn.author()?.0)
}

/// Returns whether the caller is a WebDAV or Nextcloud client. It is false below feature level 6.
fn knows_only_paths(txn: &Txn<'_>) -> bool {
    txn.user().is_ok_and(|caller| caller.knows_only_paths)
}

fn chain_of(txn: &Txn<'_>, id: ItemId) -> Result<Chain, Abort> {
    Ok(Chain::of(txn.reader(), tenant(txn)?, id)?.ok_or(Refusal::NotFound(noun(id)))?)
}

/// Returns an item that the caller may read, in the trash or not.
fn readable(txn: &Txn<'_>, id: ItemId) -> Result<Option<Chain>, Abort> {
    let Some(chain) = Chain::of(txn.reader(), tenant(txn)?, id)? else { return Ok(None) };
    let may_read = txn.viewer()?.mask(txn.reader(), &chain)?.contains(Permission::Read);
    Ok(may_read.then_some(chain))
}

/// Returns a folder or a share's root. Checks no permission.
fn folder_chain(txn: &Txn<'_>, folder: ParentRef) -> Result<Chain, Abort> {
    let chain = Chain::of_target(txn.reader(), tenant(txn)?, folder_target(folder))?;
    let chain = chain.filter(|chain| chain.share_id == folder.share);
    Ok(chain.ok_or(Refusal::NotFound(ResourceKind::Folder))?)
}

fn folder_target(folder: ParentRef) -> Target {
    folder.parent.map_or(Target::Share(folder.share), |id| Target::Item(ItemId::Folder(id)))
}

fn folder_of(item: &Item) -> ParentRef {
    ParentRef { share: item.share, parent: item.parent }
}
