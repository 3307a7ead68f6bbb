//! The first run after a restore, whose records are as old as the backup.

use api_connectors_source::EntryKind;
use api_ops::meta::table::connector::{Direction, SourceStamp};
use api_ops::meta::table::item::ItemId;

use super::planning::Snapshot;
use super::source_tree::{SourceTree, stamp};

/// Drops each record that would lead to a deletion or move at the source, or a replacement of
/// restored content. Without a record, an item that one side lacks is copied there, and different
/// contents are a conflict. Unchanged files keep their records and are not read again.
///
/// A two-way connector keeps the records of what the source lacks. A copy would get its folder's
/// permissions there, so the share follows a move, and a deletion is held for review.
pub(super) fn drop_outdated_records(
    snapshot: &mut Snapshot,
    source: &SourceTree,
    direction: Direction,
) {
    let Snapshot { items, records, .. } = snapshot;
    records.retain(|path, (id, record)| {
        let is_in_share = items.get(path).is_some_and(|item| item.id == *id);
        let Some(entry) = source.entries.get(path).filter(|_| is_in_share) else {
            return is_in_share && direction == Direction::Both;
        };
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
