//! Moves that arrive as a deletion and then an upload.
//!
//! Nextcloud's client sends these for a file that was dragged out and back, or moved over another.
//! An upload with the content of a restricted file that its user has just deleted gets the
//! restrictions of that file.

use node_base::{Duration, ShareId, feature, save_names};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Body, Checksum, Item, ItemId, ItemState, Items};
use raft_schema::table::save::DeclaredPredecessor;

use super::{chain_of, guesses, history, knows_only_paths, successor};
use crate::rules::item::tree::leaf;
use crate::rules::permission::restrict::Age;
use crate::rules::{Abort, Txn};

/// How long after the deletion the upload may end.
const UPLOAD_WINDOW: Duration = Duration::from_secs(600);
/// The most deletions that a share remembers.
const DELETIONS_MAX: usize = 256;

/// Remembers a restricted file for the caller's next uploads.
pub(super) fn after_deletion(txn: &mut Txn<'_>, id: ItemId, deleted: &Item) -> Result<(), Abort> {
    let name = deleted.name.as_str();
    let is_backup = save_names::originals(name).iter().any(|it| save_names::is_backup_of(name, it));
    if !deleted.has_own_acl() || is_backup || !is_program(txn)? {
        return Ok(());
    }
    let (tenant, user) = txn.author()?;
    if txn.level()? < feature::RESTRICTION_FACTS {
        guesses::restrict_earlier_uploads(txn, id, deleted)?;
    }
    let key = history::folder_key(tenant, Target::Share(deleted.share));
    let mut row = history::read(txn, &key)?;
    if row.declared.len() == DELETIONS_MAX {
        row.declared.remove(0);
    }
    row.declared.push(DeclaredPredecessor {
        user,
        item: Some(id),
        until: txn.now.after(UPLOAD_WINDOW),
    });
    Ok(history::write(txn, &key, row)?)
}

/// Restricts a file that has the content of one which the caller has just deleted.
pub(crate) fn after_upload(
    txn: &mut Txn<'_>,
    share: ShareId,
    id: ItemId,
    age: Age,
) -> Result<(), Abort> {
    if !is_program(txn)? {
        return Ok(());
    }
    let (tenant, user) = txn.author()?;
    let deletions =
        history::read(txn, &history::folder_key(tenant, Target::Share(share)))?.declared;
    if deletions.is_empty() {
        return Ok(());
    }
    let (_, upload) = leaf(&chain_of(txn, id)?)?;
    let guesses = txn.level()? < feature::RESTRICTION_FACTS;
    let is_source = |deleted: &Item| {
        has_same_content(deleted, &upload)
            || guesses && guesses::resembles(deleted, &upload, age == Age::New)
    };
    for deleted in deletions.iter().filter(|it| it.user == user).filter_map(|it| it.item) {
        let row = table::get::<Items>(txn.reader(), &(tenant, deleted))?;
        if row.is_some_and(|it| it.state != ItemState::Live && is_source(&it)) {
            successor::restrict_to(txn, id, Some(deleted), age)?;
        }
    }
    Ok(())
}

/// Other writers are spared the lookup. Earlier levels only knew that such clients sign in with an
/// app password.
fn is_program(txn: &Txn<'_>) -> Result<bool, Abort> {
    let has_credential = txn.user().is_ok_and(|caller| caller.service_account.is_some());
    Ok(knows_only_paths(txn) || has_credential && txn.level()? < feature::RESTRICTION_FACTS)
}

pub(super) fn has_same_content(deleted: &Item, upload: &Item) -> bool {
    let (Body::File(old), Body::File(new)) = (&deleted.body, &upload.body) else { return false };
    old.size > 0 && matches!(old.checksum, Checksum::Verified(_)) && old.checksum == new.checksum
}
