//! Lets users with the editor role, which lacks DELETE, remove their own temporary, backup and lock
//! files, and the temporary folders of macOS. Programs cannot save a document otherwise.

use std::ops::ControlFlow;

use node_base::{Duration, Permission, PermissionSet, Role, feature, save_names};
use raft_meta::query::tree::contents;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::table;
use raft_schema::table::item::{ItemId, Versions};
use raft_schema::table::sharing::LimitedRole;

use super::{chain_of, document, tenant};
use crate::rules::item::trash;
use crate::rules::{Abort, Txn, authorize, lock};

/// Anyone who may write can give a document such a name, so only recent files count.
const AGE_MAX: Duration = Duration::from_secs(86_400);
/// A lock file lasts as long as its document is open. Up to this size, its age does not matter.
const LOCK_BYTES_MAX: u64 = 512;
/// The most files, deleted ones included, in a temporary folder that an editor can remove.
const FOLDER_FILES_MAX: usize = 32;

/// Returns whether the caller, whose ACLs allow `listed`, is an editor and the only author of this
/// scratch file, or of this temporary folder and everything in it.
pub(crate) fn is_removable(
    txn: &Txn<'_>,
    chain: &Chain,
    listed: PermissionSet,
) -> Result<bool, Abort> {
    let Some((id, item)) = chain.items.first() else { return Ok(false) };
    if !is_editor(txn, listed)? {
        return Ok(false);
    }
    let name = item.name.as_str();
    if matches!(id, ItemId::File(_)) {
        let is_scratch = is_scratch_name(name) || document::is_temporary_folder(chain);
        return Ok(is_scratch && is_own_file(txn, chain)?);
    }
    if !save_names::is_temporary_folder(name)
        || item.created_by != txn.author()?.1
        || txn.now.since(item.created_at) > AGE_MAX
    {
        return Ok(false);
    }
    let inside =
        contents(txn.reader(), tenant(txn)?, item.share, parent_of(chain), FOLDER_FILES_MAX)?;
    for id in &inside {
        let child = chain_of(txn, *id)?;
        if !is_editor(txn, listed_on(txn, &child)?)? || !is_own_file(txn, &child)? {
            return Ok(false);
        }
    }
    Ok(inside.len() <= FOLDER_FILES_MAX)
}

/// Returns whether the caller is an editor who can neither delete nor move this item.
pub(super) fn must_stay(txn: &Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
    let listed = listed_on(txn, chain)?;
    Ok(is_editor(txn, listed)?
        && !txn.viewer()?.bypasses_acls()
        && !is_removable(txn, chain, listed)?)
}

/// Moves a file to the trash because its content becomes a version of a document. That makes it a
/// scratch file, whatever its name.
pub(super) fn delete_draft(txn: &mut Txn<'_>, id: ItemId) -> Result<(), Abort> {
    let chain = chain_of(txn, id)?;
    if !must_stay(txn, &chain)? || !is_own_file(txn, &chain)? {
        return trash::delete(txn, id);
    }
    let mut verdict = txn.viewer()?.verdict(txn.reader(), &chain)?;
    verdict.listed = verdict.listed | Permission::Delete.into();
    authorize::require_verdict(txn, verdict, &chain, Permission::Delete)?;
    lock::require_unlocked(txn, &chain, Permission::Delete)?;
    trash::require_not_shared_item(txn, &chain)?;
    trash::execute(txn, &chain)
}

fn listed_on(txn: &Txn<'_>, chain: &Chain) -> Result<PermissionSet, Abort> {
    Ok(txn.viewer()?.verdict(txn.reader(), chain)?.listed)
}

fn is_editor(txn: &Txn<'_>, listed: PermissionSet) -> Result<bool, Abort> {
    Ok(LimitedRole::of(listed & Role::Contributor.permissions()) == Some(LimitedRole::Editor)
        && txn.user().is_ok()
        && txn.level()? >= feature::LIMITED_ROLES)
}

fn is_lock_name(name: &str) -> bool {
    ["~$", ".~lock.", ".#"].iter().any(|prefix| name.starts_with(prefix))
}

fn is_scratch_name(name: &str) -> bool {
    // Vim creates `4913` to test whether it can write to the folder.
    is_lock_name(name)
        || save_names::is_temporary(name)
        || name == "4913"
        || name.starts_with("._")
        || save_names::originals(name).iter().any(|it| save_names::is_backup_of(name, it))
}

/// Returns whether this is a file that only the caller has written, and recent or a lock file.
fn is_own_file(txn: &Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
    let Some((ItemId::File(file), item)) = chain.items.first() else { return Ok(false) };
    let ((tenant, user), is_lock) = (txn.author()?, is_lock_name(item.name.as_str()));
    let is_recent = txn.now.since(item.created_at) <= AGE_MAX;
    let mut is_own = item.created_by == user;
    table::scan::<Versions>(txn.reader(), &(tenant, *file), &mut |_, version| {
        is_own &= version.created_by == user
            && (is_recent || (is_lock && version.size <= LOCK_BYTES_MAX));
        if is_own { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(is_own)
}
