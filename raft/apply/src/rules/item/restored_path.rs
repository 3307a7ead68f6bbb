//! Brings back the path of an item whose folder is in the trash, without that folder's other
//! contents. Each new folder is the [stand-in](super::stand_in) of the deleted one: it has its
//! owner and ACL, and the two are merged when that is restored.

use node_base::Permission;
use raft_meta::access::ExposureCheck;
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::LinksByTarget;

use super::stand_in::has_same_acl;
use super::trash::{NAME_ATTEMPTS_MAX, restored_name};
use super::tree::leaf;
use crate::rules::permission::removed;
use crate::rules::save::history;
use crate::rules::{Abort, Txn, authorize};

/// Returns the folder that the chain's item returns to, and whether the item needs an ACL of its
/// own to stay as restricted there. The path ends above a folder that the caller cannot read, since
/// it would reveal that folder's name.
pub(super) fn create(
    txn: &mut Txn<'_>,
    chain: &Chain,
    needed: Permission,
) -> Result<(Chain, bool), Abort> {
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
    let (mut is_complete, mut needs_acl) = (true, false);
    for pair in deleted.windows(2).rev() {
        let (child, original) = (&pair[0], &pair[1]);
        is_complete &= viewer.mask(txn.reader(), original)?.contains(Permission::Read);
        if is_complete {
            folder = enter(txn, folder, (original, child), needed)?;
        }
        needs_acl |= is_restricting(txn, original)?
            && !(is_complete && has_same_acl(txn, &folder, original)?);
    }
    authorize::require(txn, &folder, needed)?;
    let needs_acl = needs_acl || exposes(txn, chain, &folder)?;
    Ok((folder, needs_acl))
}

fn is_restricting(txn: &Txn<'_>, folder: &Chain) -> Result<bool, Abort> {
    Ok(removed::restrict(txn.reader(), txn.author()?.0, &folder.items[..1])?)
}

/// Returns whether the chain's item would get new readers in `folder`.
fn exposes(txn: &Txn<'_>, chain: &Chain, folder: &Chain) -> Result<bool, Abort> {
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
            let created = super::create::insert_like(txn, &above, name, (id, &row))?;
            history::note_stand_in(txn, tenant, created.0, id)?;
            above.items.insert(0, created);
            return Ok(above);
        };
        if let (ItemId::Folder(_), Some(found)) = (other, Chain::of(txn.reader(), tenant, other)?)
            && can_take(txn, &found, (original, child), needed)?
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
    (original, child): (&Chain, &Chain),
    needed: Permission,
) -> Result<bool, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    let mask = txn.viewer()?.mask(tables, folder)?;
    if history::stands_in_for(txn, tenant, leaf(folder)?.0, leaf(original)?.0)?
        && has_same_acl(txn, folder, original)?
        && table::some::<LinksByTarget>(tables, &(tenant, folder.target()), 1)?.is_empty()
    {
        return Ok(true);
    }
    Ok(mask.contains(Permission::Read) && mask.contains(needed) && !exposes(txn, child, folder)?)
}
