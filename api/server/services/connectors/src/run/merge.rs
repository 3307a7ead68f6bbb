//! The first run after a restore, whose records are as old as the backup.

use std::collections::BTreeSet;

use api_connectors_source::EntryKind;
use api_ops::meta::table::connector::{Direction, SourceStamp, SyncRecord};
use api_ops::meta::table::item::ItemId;
use api_sync_core::is_within;

use super::planning::{Snapshot, id_text};
use super::source_tree::{SourceTree, stamp, unmatched_stamp};

/// Returns whether the merge of an export-only connector has found the item missing at the source.
pub(super) fn is_withheld(id: ItemId, record: &SyncRecord) -> bool {
    record.source == unmatched_stamp(record.source, &id_text(id))
}

/// Drops each record that would lead to a deletion or move at the source, or a replacement of
/// restored content. Without a record, an item that one side lacks is copied there, and different
/// contents are a conflict. Unchanged files keep their records and are not read again.
///
/// A connector that writes to the source keeps the records of what the source lacks, because a copy
/// would get its folder's permissions there. A deletion is held for review. The share follows a
/// move, unless the connector only exports: then the move is held like a deletion.
pub(super) fn drop_outdated_records(
    snapshot: &mut Snapshot,
    source: &SourceTree,
    direction: Direction,
) {
    let Snapshot { items, records, .. } = snapshot;
    let unknown: BTreeSet<String> = source.problems.keys().cloned().collect();
    let listed: BTreeSet<u64> = source.entries.values().map(|entry| stamp(entry).id).collect();
    records.retain(|path, (id, record)| {
        let is_in_share = items.get(path).is_some_and(|item| item.id == *id);
        let Some(entry) = source.entries.get(path).filter(|_| is_in_share) else {
            if direction == Direction::Export && !is_within(&unknown, path) {
                record.source = unmatched_stamp(record.source, &id_text(*id));
            }
            return is_in_share && direction != Direction::Import;
        };
        // It has moved, and another item has taken its name.
        if direction == Direction::Both
            && stamp(entry).id != record.source.id
            && listed.contains(&record.source.id)
        {
            return true;
        }
        match (*id, entry.kind == EntryKind::Folder) {
            (ItemId::Folder(_), is_folder) => is_folder,
            (ItemId::File(_), true) => false,
            // An export would overwrite a file that has no record.
            (ItemId::File(_), false) => {
                direction == Direction::Export
                    || record.source == SourceStamp { id: record.source.id, ..stamp(entry) }
            }
        }
    });
}
