//! Retains a deleted or trimmed version as a hidden file, and puts it back.

use node_base::{Duration, FileId};
use raft_meta::query::{self, recovery};
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::item::{Body, Item, ItemId, ItemState, Version, Versions};
use raft_schema::table::recovery::{Exemption, RemovalCause, RetainedItems};

use super::{destroy, load, usage};
use crate::rules::item::commit::{bytes, current, file_item, next_number};
use crate::rules::item::place::{bottom, record, save};
use crate::rules::item::{index, version};
use crate::rules::permission::removed;
use crate::rules::quota::{self, Delta};
use crate::rules::{Step, Stop, content};

/// Retains an old version of the file at the bottom of the chain. The caller then removes it.
pub(crate) fn retain(
    step: &mut Step<'_>,
    chain: &Chain,
    number: u32,
    row: &Version,
) -> Result<(), Stop> {
    let ((tenant, user), (file, item)) = (step.who()?, file_item(chain)?);
    let holder: FileId = step.new_id();
    let id = ItemId::File(holder);
    removed::copy_acl(step, tenant, (ItemId::File(file), &item), id)?;
    let item = Item {
        name: item.name.marked(&format!(" (version {number})")),
        modified_by: row.created_by,
        modified_at: row.created_at,
        revision: step.index,
        state: ItemState::Purging,
        body: Body::File(current(row, number)),
        ..item
    };
    index::insert(step, tenant, id, &item)?;
    content::hold(step, tenant, item.share, &row.content)?;
    version::put(step, (tenant, holder, number), &Version { superseded_at: None, ..row.clone() })?;
    usage::put_exemption(step, (tenant, id), Some(Exemption { user, bytes: 0 }))?;
    let superseded_at = row.superseded_at.unwrap_or(step.now);
    super::retain(step, id, chain, RemovalCause::Version { file, number, superseded_at })
}

/// Puts a retained version back into its file, and returns the file. Returns `None` for any other
/// item, if the file has left the share, and if the version would expire there at once.
pub(crate) fn restore(step: &mut Step<'_>, chain: &Chain) -> Result<Option<ItemId>, Stop> {
    let (tables, tenant, (id, item)) = (step.reader(), step.who()?.0, bottom(chain)?);
    let cause = table::get::<RetainedItems>(tables, &(tenant, id))?.map(|row| row.cause);
    let (ItemId::File(holder), Some(RemovalCause::Version { file, superseded_at, .. })) =
        (id, cause)
    else {
        return Ok(None);
    };
    let days = version::settings(tables, tenant, item.share)?.0;
    let is_kept = step.now.since(superseded_at) < Duration::from_secs(u64::from(days) * 86_400);
    let id = recovery::item_or_copy(tables, (tenant, item.share), ItemId::File(file))?;
    let file = Chain::of(tables, tenant, id)?.filter(|it| is_kept && it.share_id == item.share);
    let Some(file) = file else { return Ok(None) };
    if query::job::is_locked(tables, tenant, &file)? {
        return Err(Refusal::Locked.into());
    }
    Ok(put_back(step, holder, file_item(&file)?.0)?.then_some(id))
}

/// Moves a retained version into a file. Returns false as [`undelete`] does.
pub(super) fn put_back(step: &mut Step<'_>, holder: FileId, file: FileId) -> Result<bool, Stop> {
    let (tenant, _) = step.who()?;
    let held = recovery::held_version(step.reader(), tenant, holder)?;
    let Some((number, row)) = held else { return Ok(false) };
    let is_back = undelete(step, file, number, &row)?;
    if is_back {
        destroy(step, (tenant, ItemId::File(holder)))?;
    }
    Ok(is_back)
}

/// Returns false if the file has not used the version's number, or uses it for another version.
pub(super) fn undelete(
    step: &mut Step<'_>,
    file: FileId,
    number: u32,
    row: &Version,
) -> Result<bool, Stop> {
    let (tenant, id) = (step.who()?.0, ItemId::File(file));
    let mut item = load(step, (tenant, id))?;
    let Body::File(body) = &item.body else { return Ok(false) };
    if number >= next_number(step.reader(), tenant, file, body.version)?
        || table::has::<Versions>(step.reader(), &(tenant, file, number))?
    {
        return Ok(false);
    }
    content::hold(step, tenant, item.share, &row.content)?;
    version::insert(step, item.share, (tenant, file, number), row)?;
    let delta =
        Delta { bytes: bytes(row.size), version_bytes: bytes(row.size), ..Delta::default() };
    quota::charge_unchecked(step, (tenant, item.share), item.owner, delta)?;
    save(step, tenant, id, &mut item)?;
    record(step, tenant, "version.undeleted", id, vec![("version", number.to_string())])?;
    Ok(true)
}
