//! Brings back the path of an item whose folder is in the trash, without that folder's other
//! contents. Each new folder is the [stand-in](super::stand_in) of the deleted one: it has its
//! restrictions, and the two are merged when that is restored.

use node_base::Permission;
use raft_meta::access::ExposureCheck;
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::command::save::Declaration;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::LinksByTarget;

use super::create;
use super::trash::{NAME_ATTEMPTS_MAX, restored_name};
use super::tree::leaf;
use crate::rules::save::{declare, history};
use crate::rules::{Abort, Txn, authorize};

/// Returns the folder that the chain's item returns to. The path ends above a folder that the
/// caller cannot read, since it would reveal that folder's name.
pub(super) fn create(txn: &mut Txn<'_>, chain: &Chain, needed: Permission) -> Result<Chain, Abort> {
    let viewer = txn.viewer()?;
    let (mut folder, mut deleted) = (chain.parent(), vec![chain.clone()]);
    while folder.is_trashed() {
        let above = folder.parent();
        deleted.push(std::mem::replace(&mut folder, above));
    }
    if !viewer.mask(txn.reader(), &folder)?.contains(Permission::Read) {
        // The folder that was shared with the caller is in the trash, and has to be restored first.
        return Err(Refusal::Trashed.into());
    }
    for pair in deleted.windows(2).rev() {
        let (child, original) = (&pair[0], &pair[1]);
        if !viewer.mask(txn.reader(), original)?.contains(Permission::Read) {
            break;
        }
        folder = enter(txn, folder, (original, child), needed)?;
    }
    authorize::require(txn, &folder, needed)?;
    Ok(folder)
}

/// Returns whether the chain's item would get new readers in `folder`.
pub(super) fn exposes(txn: &Txn<'_>, chain: &Chain, folder: &Chain) -> Result<bool, Abort> {
    let mut check = ExposureCheck::new(txn.author()?.0, txn.now);
    Ok(check.exposes(txn.reader(), chain, parent_of(folder))?)
}

/// Returns the folder in `above` that takes the place of `original` for its `child`.
fn enter(
    txn: &mut Txn<'_>,
    mut above: Chain,
    (original, child): (&Chain, &Chain),
    needed: Permission,
) -> Result<Chain, Abort> {
    let ((tenant, _), (id, row)) = (txn.author()?, leaf(original)?);
    for name in (0..NAME_ATTEMPTS_MAX).map(|n| restored_name(&row.name, n)) {
        let Some(other) = holder(txn.reader(), tenant, &above, &name, None)? else {
            authorize::require(txn, &above, needed)?;
            let declaration = Declaration {
                parent: parent_of(&above),
                name: name.as_str().to_owned(),
                predecessor: Some(id),
            };
            declare::declare(txn, above.share_id, &declaration)?;
            let created = create::insert(txn, &above, name)?;
            above.items.insert(0, created);
            return Ok(above);
        };
        if let (ItemId::Folder(_), Some(found)) = (other, Chain::of(txn.reader(), tenant, other)?)
            && can_take(txn, &found, (id, child), needed)?
        {
            return Ok(found);
        }
    }
    Err(Refusal::NameConflict { item: None }.into())
}

/// A folder that only has the same name must not give the child new readers.
fn can_take(
    txn: &Txn<'_>,
    folder: &Chain,
    (original, child): (ItemId, &Chain),
    needed: Permission,
) -> Result<bool, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    let mask = txn.viewer()?.mask(tables, folder)?;
    if !mask.contains(Permission::Read) || !mask.contains(needed) {
        return Ok(false);
    }
    Ok(!exposes(txn, child, folder)?
        || (history::stands_in_for(txn, tenant, leaf(folder)?.0, original)?
            && table::some::<LinksByTarget>(tables, &(tenant, folder.target()), 1)?.is_empty()))
}
