//! Converts between the stored records, which name their parents, and the planner's tree of paths.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::table::connector::{SourceStamp, SyncRecord};
use api_ops::meta::table::item::{ItemId, Parent};
use api_sync_core::{join, rebased};

pub(super) type Records = BTreeMap<String, (ItemId, SyncRecord)>;

/// Returns a record at the top that has only a name.
pub(super) fn named(name: String) -> SyncRecord {
    SyncRecord {
        parent: None,
        name,
        source: SourceStamp::default(),
        version: None,
        sha256: None,
        conflict: None,
        is_exported: false,
        revision: 0,
    }
}

/// Records that cannot be reached from `root` are left out. That is safe: without a record, both
/// sides are merged and nothing is deleted.
pub(super) fn by_path(root: Parent, stored: &[(ItemId, SyncRecord)]) -> Records {
    let mut children: BTreeMap<Parent, Vec<&(ItemId, SyncRecord)>> = BTreeMap::new();
    for row in stored {
        children.entry(row.1.parent).or_default().push(row);
    }
    let (mut records, mut open) = (Records::new(), vec![(String::new(), root)]);
    while let Some((folder, parent)) = open.pop() {
        for (id, record) in children.remove(&parent).unwrap_or_default() {
            let path = join(&folder, &record.name);
            if let ItemId::Folder(id) = id {
                open.push((path.clone(), Some(*id)));
            }
            if records.get(&path).is_none_or(|(_, other)| other.revision < record.revision) {
                records.insert(path, (*id, record.clone()));
            }
        }
    }
    records
}

/// Applies the planner's `Rebase` step.
pub(super) fn rebase<T: Clone>(
    tree: &BTreeMap<String, T>,
    paths: &BTreeMap<String, Option<String>>,
) -> BTreeMap<String, T> {
    let (mut kept, mut moved) = (BTreeMap::new(), Vec::new());
    for (path, entry) in tree {
        match rebased(paths, path) {
            Some(to) if to == *path => drop(kept.insert(to, entry.clone())),
            to => moved.extend(to.map(|to| (to, entry.clone()))),
        }
    }
    kept.extend(moved);
    kept
}

/// Returns the changes that make the stored records equal `wanted`. Deletions come last, so that an
/// interruption orphans no record.
pub(super) fn differences(
    root: Parent,
    stored: &[(ItemId, SyncRecord)],
    wanted: &Records,
) -> Vec<ConnectorChange> {
    let known: BTreeMap<ItemId, &SyncRecord> = stored.iter().map(|(id, row)| (*id, row)).collect();
    let (mut changes, mut kept) = (Vec::new(), BTreeSet::new());
    for (path, (id, record)) in wanted {
        let recorded_above =
            path.rmatch_indices('/').find_map(|(at, _)| match wanted.get(&path[..at]) {
                Some((ItemId::Folder(folder), _)) => Some((Some(*folder), &path[at + 1..])),
                _ => None,
            });
        let (parent, name) = recorded_above.unwrap_or((root, path));
        let record = SyncRecord { parent, name: name.to_owned(), ..record.clone() };
        kept.insert(*id);
        if known.get(id) != Some(&&record) {
            changes
                .push(ConnectorChange { record: Some(record), ..ChangeAction::Keep(*id).into() });
        }
    }
    for id in known.keys().filter(|id| !kept.contains(*id)) {
        changes.push(ChangeAction::Forget(*id).into());
    }
    changes
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use api_ops::meta::command::connector::ChangeAction;
    use api_ops::meta::table::connector::SyncRecord;
    use api_ops::meta::table::item::ItemId;
    use proptest::collection::btree_set;
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    use super::{Records, by_path, differences, named, rebase};

    fn folders<'a>(paths: impl IntoIterator<Item = &'a str>) -> Records {
        let record = named(String::new());
        let row = |number: u128| (ItemId::Folder(number.into()), record.clone());
        paths.into_iter().zip(1..).map(|(path, number)| (path.to_owned(), row(number))).collect()
    }

    fn store(stored: &[(ItemId, SyncRecord)], wanted: &Records) -> Vec<(ItemId, SyncRecord)> {
        let mut rows: BTreeMap<ItemId, SyncRecord> = stored.iter().cloned().collect();
        for change in differences(None, stored, wanted) {
            match change.action {
                ChangeAction::Keep(id) => drop(rows.insert(id, change.record.unwrap())),
                ChangeAction::Forget(id) => drop(rows.remove(&id)),
                other => panic!("{other:?}"),
            }
        }
        rows.into_iter().collect()
    }

    fn ids(records: &Records) -> Vec<(String, ItemId)> {
        records.iter().map(|(path, (id, _))| (path.clone(), *id)).collect()
    }

    #[test]
    fn renaming_a_folder_changes_one_record() {
        let stored = store(&[], &folders(["a", "a/b", "a/b/c", "a/d"]));
        let paths = BTreeMap::from([("a".to_owned(), Some("z".to_owned()))]);
        let renamed = rebase(&by_path(None, &stored), &paths);
        assert_eq!(renamed.keys().collect::<Vec<_>>(), ["z", "z/b", "z/b/c", "z/d"]);
        assert_eq!(differences(None, &stored, &renamed).len(), 1);
    }

    proptest! {
        #[test]
        fn any_tree_can_replace_any_other(
            before in btree_set("[ab](/[ab]){0,3}", 0..12),
            after in btree_set("[ab](/[ab]){0,3}", 0..12),
        ) {
            let stored = store(&[], &folders(before.iter().map(String::as_str)));
            let wanted = folders(after.iter().rev().map(String::as_str));
            let stored = store(&stored, &wanted);
            let read = by_path(None, &stored);
            prop_assert_eq!(ids(&read), ids(&wanted));
            prop_assert!(differences(None, &stored, &read).is_empty());
        }
    }
}
