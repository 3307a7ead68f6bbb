//! Items that leave their name at a connector's source, and return in a later run.
//!
//! The connector sees both trees, so it names the item that has returned. It can bring back only
//! what it has itself moved to the trash.

use node_base::{ConnectorId, TenantId, save_names};
use raft_meta::query::departure::deletion_of;
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::connector::{SyncRecord, SyncRecords};
use raft_schema::table::item::{Children, ItemId, ItemState, Trashed};
use raft_schema::table::save::{Departure, Departures, SAVE_WINDOW, SaveSign};

use super::{LEVEL, chain_of, folder_of, history, successor};
use crate::rules::item::place::{bottom, discard, save, unlist};
use crate::rules::item::{relocate, trash};
use crate::rules::{Step, Stop};

/// The key of an item's record.
type Key = (TenantId, ConnectorId, u32, ItemId);

/// Keeps the record of an item that is about to enter the trash.
pub(crate) fn note_deleted(
    step: &mut Step<'_>,
    key: Key,
    record: SyncRecord,
    sign: Option<SaveSign>,
) -> Result<(), Stop> {
    if step.level()? < LEVEL {
        return Ok(());
    }
    let mut departure = Departure { record, at: step.now, sign };
    // A program may delete the backup before it writes the new content.
    if let Some(aside) = table::get::<Departures>(step.reader(), &key)?
        && step.now.since(aside.at) <= SAVE_WINDOW
        && aside.record.parent == departure.record.parent
        && save_names::is_backup_of(&departure.record.name, &aside.record.name)
    {
        (departure.record.name, departure.sign) = (aside.record.name, aside.sign);
    }
    Ok(table::put::<Departures>(step.tables, &key, &departure)?)
}

/// Applies both rules to an item that the connector has moved from `before`.
pub(crate) fn note_moved(step: &mut Step<'_>, key: Key, before: &Chain) -> Result<(), Stop> {
    if step.level()? < LEVEL {
        return Ok(());
    }
    let (id, item) = bottom(&chain_of(step, key.3)?)?;
    if matches!(id, ItemId::File(_))
        && let Some(record) = table::get::<SyncRecords>(step.reader(), &key)?
        && record.parent == item.parent
        && save_names::is_backup_of(item.name.as_str(), &record.name)
    {
        let departure = Departure { record, at: step.now, sign: Some(SaveSign::Backup) };
        table::put::<Departures>(step.tables, &key, &departure)?;
    }
    successor::inherit_after_move(step, before)
}

/// Takes an item out of the trash. A folder returns empty: each item in it needs evidence of its
/// own, or its links could serve an unrelated file of the same name.
pub(crate) fn bring_back(
    step: &mut Step<'_>,
    key: Key,
    to: ParentRef,
    name: &str,
) -> Result<(), Stop> {
    let ((tenant, account), id) = (step.who()?, key.3);
    let chain = chain_of(step, id)?;
    let departure = table::get::<Departures>(step.reader(), &key)?;
    let deletion = departure.and_then(|departure| deletion_of(&chain, &departure, account));
    let deletion = deletion.ok_or(Refusal::PreconditionFailed)?;
    list_in_trash(step, id, deletion)?;
    if let ItemId::Folder(folder) = id {
        let prefix = (tenant, chain.share_id, Some(folder));
        // The connector deletes a folder only if it has at most `CHANGES_MAX` items.
        for (_, child) in table::all::<Children>(step.reader(), &prefix)? {
            list_in_trash(step, child.item, deletion)?;
        }
    }
    trash::restore(step, id)?;
    let (_, item) = bottom(&chain_of(step, id)?)?;
    if (folder_of(&item), item.name.as_str()) != (to, name) {
        relocate::item(step, id, to, Some(name))?;
    }
    Ok(table::delete::<Departures>(step.tables, &key)?)
}

/// Gives an item below a deleted folder a trash entry of its own.
fn list_in_trash(step: &mut Step<'_>, id: ItemId, deletion: Trashed) -> Result<(), Stop> {
    let ((tenant, _), (_, mut item)) = (step.who()?, bottom(&chain_of(step, id)?)?);
    if item.state == ItemState::Live {
        unlist(step, tenant, id, &item)?;
        item.state = ItemState::Trashed(deletion);
        save(step, tenant, id, &mut item)?;
        discard(step, tenant, id, &item, deletion)?;
        history::note_trashed(step, tenant, id, &item)?;
    }
    Ok(())
}
