//! Records which items with their own ACL had each name in a folder, so that a file which a WebDAV
//! client writes under that name gets their restrictions. A row also holds a save in progress (a
//! *vacancy*) and the source items that clients have declared. All of these expire.

use node_base::{Duration, Name, NamePolicy, ShareId, TenantId, feature, save_names};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{ItemsWithAcl, Target};
use raft_schema::table::item::{Item, ItemId, Items, Trash};
use raft_schema::table::save::{
    DeclaredPredecessor, FormerItem, NameHistories, NameHistoriesDue, NameHistory,
    RestrictionOrigins, SAVE_WINDOW, TrashBackfills,
};
use raft_schema::tables::TableError;

use super::guesses::RENAME_KEPT;
use super::{folder_of, folder_target, knows_only_paths};
use crate::rules::Txn;

const PRUNE_INTERVAL: Duration = Duration::from_secs(24 * 3_600);
/// The most former items of one name.
const FORMER_MAX: usize = 8;

pub(super) type NameKey = (TenantId, Target, String);

pub(super) fn key(tenant: TenantId, folder: Target, name: &Name) -> NameKey {
    (tenant, folder, name.key(NamePolicy::Portable).into())
}

pub(super) fn key_of(tenant: TenantId, item: &Item) -> NameKey {
    key(tenant, folder_target(folder_of(item)), &item.name)
}

/// Returns the key under which a folder lists the deleted folders that it has replaced.
pub(super) fn folder_key(tenant: TenantId, folder: Target) -> NameKey {
    (tenant, folder, String::new())
}

/// Returns the key under which a folder lists the deleted folders that it was declared to replace.
pub(super) fn stand_in_key(tenant: TenantId, folder: ItemId) -> NameKey {
    (tenant, Target::Item(folder), "/".to_owned())
}

/// Records that a new folder takes the place of a deleted one.
pub(crate) fn note_stand_in(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    folder: ItemId,
    deleted: ItemId,
) -> Result<(), TableError> {
    let former = FormerItem { item: deleted, until: None };
    add_former(txn, &folder_key(tenant, Target::Item(folder)), former)?;
    add_former(txn, &stand_in_key(tenant, folder), former)
}

/// Returns whether a folder was declared to replace `restored`, which may have left the trash.
pub(crate) fn stands_in_for(
    txn: &Txn<'_>,
    tenant: TenantId,
    folder: ItemId,
    restored: ItemId,
) -> Result<bool, TableError> {
    let row = table::get::<NameHistories>(txn.reader(), &stand_in_key(tenant, folder))?;
    Ok(row.is_some_and(|row| row.former.iter().any(|former| former.item == restored)))
}

/// Returns the part of a name's history that still counts.
pub(super) fn read(txn: &Txn<'_>, key: &NameKey) -> Result<NameHistory, TableError> {
    let mut row = table::get::<NameHistories>(txn.reader(), key)?.unwrap_or_default();
    for former in std::mem::take(&mut row.former) {
        let chain = Chain::of(txn.reader(), key.0, former.item)?;
        if chain.is_some_and(|it| former.until.map_or(it.is_trashed(), |until| txn.now < until)) {
            row.former.push(former);
        }
    }
    row.vacancy.take_if(|vacancy| vacancy.until <= txn.now);
    row.declared.retain(|declared| txn.now < declared.until);
    Ok(row)
}

/// Writes back a row that [`read`] returned.
pub(super) fn write(
    txn: &mut Txn<'_>,
    key: &NameKey,
    mut row: NameHistory,
) -> Result<(), TableError> {
    let due_key = |at| (at, key.0, key.1, key.2.clone());
    if let Some(at) = row.due {
        table::delete::<NameHistoriesDue>(txn.tables, &due_key(at))?;
    }
    let due = match (&row.vacancy, row.former.is_empty() && row.declared.is_empty()) {
        (None, true) => return table::delete::<NameHistories>(txn.tables, key),
        (Some(vacancy), true) => vacancy.until,
        (_, false) => txn.now.after(PRUNE_INTERVAL),
    };
    row.due = Some(due);
    table::put::<NameHistoriesDue>(txn.tables, &due_key(due), &())?;
    table::put::<NameHistories>(txn.tables, key, &row)
}

pub(super) fn add_former(
    txn: &mut Txn<'_>,
    key: &NameKey,
    former: FormerItem,
) -> Result<(), TableError> {
    let mut row = read(txn, key)?;
    row.former.retain(|other| other.item != former.item);
    if row.former.len() == FORMER_MAX {
        row.former.remove(0);
    }
    row.former.push(former);
    write(txn, key, row)
}

pub(crate) fn note_trashed(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
) -> Result<(), TableError> {
    let matters = item.has_own_acl()
        || (matches!(id, ItemId::Folder(_)) && has_acls(txn, tenant, item.share)?);
    if !matters || txn.level()? < feature::SAVES {
        return Ok(());
    }
    // The next file of a temporary name may belong to any other document.
    if save_names::is_temporary(item.name.as_str())
        && table::has::<RestrictionOrigins>(txn.reader(), &(tenant, id))?
    {
        return Ok(());
    }
    add_former(txn, &key_of(tenant, item), FormerItem { item: id, until: None })
}

/// Records that an item is about to be renamed or moved.
pub(crate) fn note_leaving(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
) -> Result<(), TableError> {
    if !item.has_own_acl()
        || save_names::is_temporary(item.name.as_str())
        || txn.level()? < feature::SAVES
    {
        return Ok(());
    }
    if txn.level()? < feature::RESTRICTION_FACTS {
        let until = Some(txn.now.after(RENAME_KEPT));
        return add_former(txn, &key_of(tenant, item), FormerItem { item: id, until });
    }
    let Some(caller) = txn.user().ok().filter(|_| knows_only_paths(txn)) else { return Ok(()) };
    let (user, until) = (caller.user, txn.now.after(SAVE_WINDOW));
    let key = moves_key(&key_of(tenant, item));
    let declared = vec![DeclaredPredecessor { user, item: Some(id), until }];
    let row = NameHistory { declared, ..read(txn, &key)? };
    write(txn, &key, row)
}

/// No name contains a slash, so this is the key of no other row.
fn moves_key((tenant, folder, name): &NameKey) -> NameKey {
    (*tenant, *folder, format!("/{name}"))
}

/// Returns the item that the caller has just moved away from a name over WebDAV.
pub(super) fn moved_away(
    txn: &Txn<'_>,
    folder: Target,
    name: &Name,
) -> Result<Option<ItemId>, TableError> {
    let Ok((tenant, user)) = txn.author() else { return Ok(None) };
    let moves = read(txn, &moves_key(&key(tenant, folder, name)))?.declared;
    Ok(moves.into_iter().find(|it| it.user == user).and_then(|it| it.item))
}

pub(super) fn forget_moves(txn: &mut Txn<'_>, key: &NameKey) -> Result<(), TableError> {
    let key = moves_key(key);
    match table::get::<NameHistories>(txn.reader(), &key)? {
        Some(row) => write(txn, &key, NameHistory { declared: Vec::new(), ..row }),
        None => Ok(()),
    }
}

fn has_acls(txn: &Txn<'_>, tenant: TenantId, share: ShareId) -> Result<bool, TableError> {
    Ok(!table::some::<ItemsWithAcl>(txn.reader(), &(tenant, share), 1)?.is_empty())
}

/// Schedules the items that are in the trash when the cluster reaches level 3 for [`prune`].
pub(crate) fn start_backfill(txn: &mut Txn<'_>) -> Result<(), TableError> {
    let first = table::some::<Trash>(txn.reader(), &(), 1)?.pop();
    first.map_or(Ok(()), |first| table::put::<TrashBackfills>(txn.tables, &(), &first))
}

/// Prunes up to `limit` rows that are due, continues the backfill, and returns the rows visited.
pub(crate) fn prune(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let mut worked = backfill(txn, limit as usize)?;
    for (at, tenant, folder, name) in
        table::some::<NameHistoriesDue>(txn.reader(), &(), limit as usize)?
    {
        if at > txn.now {
            break;
        }
        let key = (tenant, folder, name);
        let row = read(txn, &key)?;
        write(txn, &key, row)?;
        worked += 1;
    }
    Ok(worked)
}

fn backfill(txn: &mut Txn<'_>, limit: usize) -> Result<u32, TableError> {
    let Some(start) = table::get::<TrashBackfills>(txn.reader(), &())? else { return Ok(0) };
    let rows = table::range::read::<Trash>(txn.reader(), &(), Some(&start), false, limit + 1)?;
    match rows.get(limit) {
        Some((next, _)) => table::put::<TrashBackfills>(txn.tables, &(), next)?,
        None => table::delete::<TrashBackfills>(txn.tables, &())?,
    }
    let mut worked = 0;
    for ((tenant, _, id), _) in rows.into_iter().take(limit) {
        if let Some(item) = table::get::<Items>(txn.reader(), &(tenant, id))? {
            note_trashed(txn, tenant, id, &item)?;
        }
        worked += 1;
    }
    Ok(worked)
}
