//! Keeps a file's identity when a connector (which syncs an external file server) sees it vanish in
//! one run and return in a later one, as during a save. A *departure* records the vanished item.
//! The connector can bring back only what it has itself moved to the trash.

use node_base::{ConnectorId, TenantId, feature, save_names};
use raft_meta::query::departure::deletion_of;
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::connector::{SyncRecord, SyncRecords};
use raft_schema::table::item::{Children, ItemId, ItemState, Trashed};
use raft_schema::table::save::{Departure, Departures, SAVE_WINDOW, SaveSign};

use super::{chain_of, folder_of, history, successor};
use crate::rules::item::tree::{index_trash, leaf, save, unlist};
use crate::rules::item::{relocate, trash};
use crate::rules::{Abort, Txn};

/// The key of an item's record.
type Key = (TenantId, ConnectorId, u32, ItemId);

/// Keeps the record of an item that is about to enter the trash.
pub(crate) fn note_deleted(
    txn: &mut Txn<'_>,
    key: Key,
    record: SyncRecord,
    sign: Option<SaveSign>,
) -> Result<(), Abort> {
    if txn.level()? < feature::SAVES {
        return Ok(());
    }
    let mut departure = Departure { record, at: txn.now, sign };
    // A program may delete the backup before it writes the new content.
    if let Some(aside) = table::get::<Departures>(txn.reader(), &key)?
        && txn.now.since(aside.at) <= SAVE_WINDOW
        && aside.record.parent == departure.record.parent
        && save_names::is_backup_of(&departure.record.name, &aside.record.name)
    {
        (departure.record.name, departure.sign) = (aside.record.name, aside.sign);
    }
    Ok(table::put::<Departures>(txn.tables, &key, &departure)?)
}

/// Records a rename to a backup name, and carries restrictions over to the moved item.
pub(crate) fn note_moved(txn: &mut Txn<'_>, key: Key, before: &Chain) -> Result<(), Abort> {
    if txn.level()? < feature::SAVES {
        return Ok(());
    }
    let (id, item) = leaf(&chain_of(txn, key.3)?)?;
    if matches!(id, ItemId::File(_))
        && let Some(record) = table::get::<SyncRecords>(txn.reader(), &key)?
        && record.parent == item.parent
        && save_names::is_backup_of(item.name.as_str(), &record.name)
    {
        let departure = Departure { record, at: txn.now, sign: Some(SaveSign::Backup) };
        table::put::<Departures>(txn.tables, &key, &departure)?;
    }
    successor::inherit_after_move(txn, before)
}

/// Takes an item out of the trash. A folder returns empty: each item in it needs evidence of its
/// own, or its links could serve an unrelated file of the same name.
pub(crate) fn bring_back(
    txn: &mut Txn<'_>,
    key: Key,
    to: ParentRef,
    name: &str,
) -> Result<(), Abort> {
    let ((tenant, account), id) = (txn.author()?, key.3);
    let chain = chain_of(txn, id)?;
    let departure = table::get::<Departures>(txn.reader(), &key)?;
    let deletion = departure.and_then(|departure| deletion_of(&chain, &departure, account));
    let deletion = deletion.ok_or(Refusal::PreconditionFailed)?;
    list_in_trash(txn, id, deletion)?;
    if let ItemId::Folder(folder) = id {
        let prefix = (tenant, chain.share_id, Some(folder));
        // The connector deletes a folder only if it has at most `CHANGES_MAX` items.
        for (_, child) in table::all::<Children>(txn.reader(), &prefix)? {
            list_in_trash(txn, child.item, deletion)?;
        }
    }
    trash::restore(txn, id)?;
    let (_, item) = leaf(&chain_of(txn, id)?)?;
    if (folder_of(&item), item.name.as_str()) != (to, name) {
        relocate::item(txn, id, to, Some(name))?;
    }
    Ok(table::delete::<Departures>(txn.tables, &key)?)
}

/// Gives an item below a deleted folder a trash entry of its own.
fn list_in_trash(txn: &mut Txn<'_>, id: ItemId, deletion: Trashed) -> Result<(), Abort> {
    let ((tenant, _), (_, mut item)) = (txn.author()?, leaf(&chain_of(txn, id)?)?);
    if item.state == ItemState::Live {
        unlist(txn, tenant, id, &item)?;
        item.state = ItemState::Trashed(deletion);
        save(txn, tenant, id, &mut item)?;
        index_trash(txn, tenant, id, &item, deletion)?;
        history::note_trashed(txn, tenant, id, &item)?;
    }
    Ok(())
}
