//! Keeps a deleted or pruned version as a hidden file (its *holder*), so that the share's admins
//! can recover it. It returns to its file only under its original version number.

use node_base::{Duration, FileId, TenantId, UserId};
use raft_meta::query::{self, second_stage};
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::item::{Body, Item, ItemId, ItemState, Version, Versions};
use raft_schema::table::second_stage::{Exemption, RemovalCause, RetainedItems};

use super::{destroy, load, usage};
use crate::rules::item::commit::{file_body, file_item, next_number, signed};
use crate::rules::item::tree::{leaf, record, save};
use crate::rules::item::{index, version};
use crate::rules::permission::removed;
use crate::rules::quota::{self, Delta};
use crate::rules::{Abort, Txn, content};

/// Retains an old version of the file, as removed by `user`. The caller then removes it.
pub(crate) fn retain(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    chain: &Chain,
    number: u32,
    row: &Version,
) -> Result<(), Abort> {
    let (file, item) = file_item(chain)?;
    let holder: FileId = txn.new_id();
    let id = ItemId::File(holder);
    removed::copy_acl(txn, tenant, (ItemId::File(file), &item), id)?;
    let item = Item {
        name: item.name.marked(&format!(" (version {number})")),
        modified_by: row.created_by,
        modified_at: row.created_at,
        revision: txn.index,
        state: ItemState::Purging,
        body: Body::File(file_body(row, number)),
        ..item
    };
    index::insert(txn, tenant, id, &item)?;
    content::add_ref(txn, tenant, item.share, &row.content)?;
    version::put(txn, (tenant, holder, number), &Version { superseded_at: None, ..row.clone() })?;
    usage::put_exemption(txn, (tenant, id), Some(Exemption { user, bytes: 0 }))?;
    let superseded_at = row.superseded_at.unwrap_or(txn.now);
    let cause = RemovalCause::Version { file, number, superseded_at };
    super::retain_as(txn, (tenant, user), id, chain, cause)
}

/// Puts a retained version back into its file, and returns the file. Returns `None` for any other
/// item, if the file has left the share, and if the version would expire there at once.
pub(crate) fn restore(txn: &mut Txn<'_>, chain: &Chain) -> Result<Option<ItemId>, Abort> {
    let (tables, tenant, (id, item)) = (txn.reader(), txn.author()?.0, leaf(chain)?);
    let cause = table::get::<RetainedItems>(tables, &(tenant, id))?.map(|row| row.cause);
    let (ItemId::File(holder), Some(RemovalCause::Version { file, superseded_at, .. })) =
        (id, cause)
    else {
        return Ok(None);
    };
    let days = version::settings(tables, tenant, item.share)?.0;
    let is_kept = txn.now.since(superseded_at) < Duration::from_secs(u64::from(days) * 86_400);
    let id = second_stage::item_or_copy(tables, (tenant, item.share), ItemId::File(file))?;
    let file = Chain::of(tables, tenant, id)?.filter(|it| is_kept && it.share_id == item.share);
    let Some(file) = file else { return Ok(None) };
    if query::job::is_locked(tables, tenant, &file)? {
        return Err(Refusal::Locked.into());
    }
    Ok(put_back(txn, holder, file_item(&file)?.0)?.then_some(id))
}

/// Moves a retained version into a file. Returns false as [`undelete`] does.
pub(super) fn put_back(txn: &mut Txn<'_>, holder: FileId, file: FileId) -> Result<bool, Abort> {
    let (tenant, _) = txn.author()?;
    let held = second_stage::held_version(txn.reader(), tenant, holder)?;
    let Some((number, row)) = held else { return Ok(false) };
    let is_back = undelete(txn, file, number, &row)?;
    if is_back {
        destroy(txn, (tenant, ItemId::File(holder)))?;
    }
    Ok(is_back)
}

/// Returns false if the file has not used the version's number, or uses it for another version.
pub(super) fn undelete(
    txn: &mut Txn<'_>,
    file: FileId,
    number: u32,
    row: &Version,
) -> Result<bool, Abort> {
    let (tenant, id) = (txn.author()?.0, ItemId::File(file));
    let mut item = load(txn, (tenant, id))?;
    let Body::File(body) = &item.body else { return Ok(false) };
    if number >= next_number(txn.reader(), tenant, file, body.version)?
        || table::has::<Versions>(txn.reader(), &(tenant, file, number))?
    {
        return Ok(false);
    }
    content::add_ref(txn, tenant, item.share, &row.content)?;
    version::insert(txn, item.share, (tenant, file, number), row)?;
    let delta =
        Delta { bytes: signed(row.size), version_bytes: signed(row.size), ..Delta::default() };
    quota::charge_unchecked(txn, (tenant, item.share), item.owner, delta)?;
    save(txn, tenant, id, &mut item)?;
    record(txn, tenant, "version.undeleted", id, vec![("version", number.to_string())])?;
    Ok(true)
}
