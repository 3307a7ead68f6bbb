//! Lets a sync client declare the *predecessor* of a file that it will upload: the item that its
//! content comes from. The new file then gets that item's ACL restrictions from its first commit.
//! A folder whose predecessor is a deleted folder also becomes its stand-in.

use node_base::{Duration, Permission, ShareId, feature};
use raft_meta::query::tree::holder;
use raft_schema::caller::Scope;
use raft_schema::command::ParentRef;
use raft_schema::command::save::{DECLARATIONS_MAX, Declaration, DeclarationStatus};
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table::item::ItemId;
use raft_schema::table::save::DeclaredPredecessor;

use super::{folder_chain, history, readable, successor};
use crate::rules::item::tree::{destination_of, load_live, parse_name};
use crate::rules::permission::restrict::{self, Age};
use crate::rules::{Abort, Txn, token_limit};

/// Long enough for an upload that is interrupted and resumed.
const DECLARATION_KEPT: Duration = Duration::from_secs(7 * 24 * 3_600);
/// The most predecessors of one user for one name. One more makes the result private.
const PER_USER_MAX: usize = 8;
/// The most declarations of all users for one name.
const PER_NAME_MAX: usize = 256;

pub(super) fn run(
    txn: &mut Txn<'_>,
    share: ShareId,
    declarations: &[Declaration],
) -> Result<Vec<DeclarationStatus>, Abort> {
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    if token_limit::is_bound(txn)? {
        return Err(Refusal::TokenLimited.into());
    }
    if declarations.len() > DECLARATIONS_MAX {
        return Err(too_many(DECLARATIONS_MAX).into());
    }
    let mut statuses = Vec::new();
    for declaration in declarations {
        let status = txn.attempt(|txn| declare(txn, share, declaration))?;
        statuses.push(status.unwrap_or(DeclarationStatus::Rejected));
    }
    Ok(statuses)
}

fn declare(
    txn: &mut Txn<'_>,
    share: ShareId,
    declaration: &Declaration,
) -> Result<DeclarationStatus, Abort> {
    let (tenant, _) = txn.author()?;
    let mut source = None;
    if let Some(predecessor) = declaration.predecessor {
        let Some(chain) = readable(txn, predecessor)? else {
            return Ok(DeclarationStatus::Unknown);
        };
        if !restrict::is_restricted(txn.reader(), tenant, &chain.items)? {
            if matches!(predecessor, ItemId::Folder(_))
                && chain.is_trashed()
                && txn.level()? >= feature::FOLDER_STAND_INS
            {
                let _ = txn.attempt(|txn| declare_stand_in(txn, share, declaration))?;
            }
            return Ok(DeclarationStatus::Open);
        }
        source = Some(chain);
    }
    let place = ParentRef { share, parent: declaration.parent };
    let folder = folder_chain(txn, place)?;
    let name = parse_name(&declaration.name, &folder)?;
    if let Some(existing) = holder(txn.reader(), tenant, &folder, &name, None)?
        && let Some(chain) = readable(txn, existing)?
    {
        if source.map_or(Ok(true), |source| restrict::would_narrow(txn, &source, &chain))? {
            require_may_restrict(txn, existing)?;
            successor::restrict_to(txn, existing, declaration.predecessor, Age::Existing)?;
        }
        return Ok(DeclarationStatus::Restricted);
    }
    destination_of(txn, place)?;
    let key = history::key(tenant, folder.target(), &name);
    let item = declaration.predecessor;
    let item = if has_room(txn, &key, item)? { item } else { None };
    store(txn, &key, item)?;
    Ok(DeclarationStatus::Restricted)
}

/// Declares a deleted folder without restrictions, which must never make the result private.
fn declare_stand_in(
    txn: &mut Txn<'_>,
    share: ShareId,
    declaration: &Declaration,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let folder = destination_of(txn, ParentRef { share, parent: declaration.parent })?;
    let name = parse_name(&declaration.name, &folder)?;
    let key = history::key(tenant, folder.target(), &name);
    if holder(txn.reader(), tenant, &folder, &name, None)?.is_none()
        && has_room(txn, &key, declaration.predecessor)?
    {
        store(txn, &key, declaration.predecessor)?;
    }
    Ok(())
}

fn has_room(txn: &Txn<'_>, key: &history::NameKey, item: Option<ItemId>) -> Result<bool, Abort> {
    let (user, declared) = (txn.author()?.1, history::read(txn, key)?.declared);
    Ok(declared.iter().filter(|it| it.item != item && it.user == user).count() < PER_USER_MAX)
}

fn store(txn: &mut Txn<'_>, key: &history::NameKey, item: Option<ItemId>) -> Result<(), Abort> {
    let (user, mut row) = (txn.author()?.1, history::read(txn, key)?);
    row.declared.retain(|it| (it.user, it.item) != (user, item));
    if row.declared.len() >= PER_NAME_MAX {
        return Err(too_many(PER_NAME_MAX).into());
    }
    row.declared.push(DeclaredPredecessor { user, item, until: txn.now.after(DECLARATION_KEPT) });
    Ok(history::write(txn, key, row)?)
}

/// A user who may delete a file can take it from the others anyway.
fn require_may_restrict(txn: &mut Txn<'_>, id: ItemId) -> Result<(), Abort> {
    load_live(txn, id, Permission::Write)?;
    let is_file = matches!(id, ItemId::File(_));
    if !is_file || txn.attempt(|txn| load_live(txn, id, Permission::Delete))?.is_err() {
        load_live(txn, id, Permission::ManagePermissions)?;
    }
    Ok(())
}

fn too_many(max: usize) -> Refusal {
    Refusal::invalid("declarations", Invalid::TooMany { max: max as u64 })
}
