//! The list of recently synced changes.

use std::collections::{BTreeSet, VecDeque};

use api_sync::folder::{Author, ChangeKind, SyncedChange, Undo};
use serde::{Deserialize, Serialize, Serializer};

/// Beyond the newest `RECENT_MAX` entries, only those with an undo are kept.
const RECENT_MAX: usize = 100;
/// A list that exceeds `ENTRIES_MAX` is cut to `ENTRIES_KEPT`.
const ENTRIES_MAX: usize = 1_000;
const ENTRIES_KEPT: usize = 900;
/// One user's changes of one kind in one folder are a bulk change, unless they are this far apart.
const BULK_GAP_MS: i64 = 60_000;
/// A bulk change that is cut keeps this many of its first entries, and of its last.
const BULK_END: usize = 50;
/// How long after an item's arrival in one folder its deletion in another is the same move.
const MOVE_MS: i64 = 60_000;
/// More new files than this in one folder become one entry, unless they are this far apart.
const SINGLE_FILES_MAX: usize = 10;
const GROUP_MS: i64 = 600_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Activity {
    /// Unique within the list.
    pub(crate) id: u64,
    pub(crate) time_ms: i64,
    pub(crate) folder_id: String,
    pub(crate) kind: ChangeKind,
    pub(crate) path: String,
    /// The id of the file or folder on the server.
    pub(crate) item_id: Option<String>,
    /// The signed-in user made the change, here or on another device.
    pub(crate) is_own: bool,
    /// The id of another user who made it.
    pub(crate) author_id: Option<String>,
    #[serde(serialize_with = "undo_name", skip_deserializing)]
    pub(crate) undo: Option<Undo>,
    pub(crate) is_undone: bool,
    /// It stands for many new files in the folder at `path`.
    pub(crate) is_group: bool,
}

fn undo_name<S: Serializer>(undo: &Option<Undo>, serializer: S) -> Result<S::Ok, S::Error> {
    let name = undo.as_ref().map(|undo| match undo {
        Undo::RestoreVersion { .. } => "restore_version",
        Undo::MoveBack { .. } => "move_back",
        Undo::RestoreFromTrash { .. } => "restore_from_trash",
    });
    name.serialize(serializer)
}

fn is_deletion(kind: ChangeKind) -> bool {
    matches!(kind, ChangeKind::DeletedLocally | ChangeKind::DeletedOnServer)
}

/// The source of a move between two synced folders reports a deletion, before or after the
/// destination reports the item. Corrects such a deletion, and returns whether `new` is listed.
fn merge_move(list: &mut VecDeque<Activity>, new: &mut Activity) -> bool {
    let (item_id, folder_id) = (new.item_id.clone(), new.folder_id.clone());
    let is_same_item = |old: &Activity| item_id.is_some() && old.item_id == item_id;
    let Some(index) = list.iter().position(is_same_item) else { return true };
    let old = &mut list[index];
    if is_deletion(old.kind) && new.kind == ChangeKind::Moved {
        // Also within one folder, sync has taken it out of the trash.
        old.undo = None;
    }
    if old.folder_id == folder_id || is_deletion(old.kind) == is_deletion(new.kind) {
        return true;
    }
    if is_deletion(old.kind) {
        old.undo = None;
        if new.kind == ChangeKind::Moved {
            list.remove(index);
        }
    } else if new.time_ms - old.time_ms < MOVE_MS {
        new.undo = None;
        return old.kind != ChangeKind::Moved;
    }
    true
}

/// A removed folder is reported again for each item in it.
fn merge_removal(list: &mut VecDeque<Activity>, new: &mut Activity) {
    let is_same = |old: &Activity| old.folder_id == new.folder_id && old.path == new.path;
    let is_repeated = |index: &usize| {
        let old = &list[*index];
        old.kind == new.kind && old.item_id == new.item_id && !old.is_undone
    };
    let index = list.iter().position(is_same).filter(is_repeated);
    if let Some(old) = index.and_then(|index| list.remove(index)) {
        new.id = old.id;
    }
}

/// Replaces many new files below one folder by the innermost folder that has them all.
fn merge_new_files(list: &mut VecDeque<Activity>, new: &mut Activity) {
    let Some((mut folder, _)) = new.path.rsplit_once('/') else { return };
    let is_in = |old: &Activity, folder: &str| {
        let rest = old.path.strip_prefix(folder);
        rest.is_some_and(|rest| rest.starts_with('/') || (rest.is_empty() && old.is_group))
    };
    let top = folder.split('/').next().unwrap_or_default();
    let is_related = |old: &Activity| {
        (old.kind, &old.folder_id) == (new.kind, &new.folder_id)
            && old.undo.is_none()
            && !old.is_undone
            && new.time_ms - old.time_ms < GROUP_MS
            && is_in(old, top)
    };
    let related = Vec::from_iter(list.iter().filter(|old| is_related(old)));
    if related.len() < SINGLE_FILES_MAX && !related.iter().any(|old| old.is_group) {
        return;
    }
    while !related.iter().all(|old| is_in(old, folder)) {
        folder = folder.rsplit_once('/').map_or(top, |(above, _)| above);
    }
    let has_one_author =
        related.iter().all(|old| (old.is_own, &old.author_id) == (new.is_own, &new.author_id));
    let (id, path) = (related[0].id, folder.to_owned());
    list.retain(|old| !is_related(old));
    (new.id, new.path, new.item_id, new.is_group) = (id, path, None, true);
    if !has_one_author {
        (new.is_own, new.author_id) = (false, None);
    }
}

/// Adds a change at the front. `id` must not have been used before.
pub(crate) fn record(
    list: &mut VecDeque<Activity>,
    (id, time_ms): (u64, i64),
    folder_id: &str,
    user_id: Option<&str>,
    change: SyncedChange,
) {
    let SyncedChange { kind, path, item_id, author, undo } = change;
    let (is_own, author_id) = match author {
        Author::User(author) if Some(author.as_str()) != user_id => (false, Some(author)),
        Author::User(_) | Author::ThisDevice => (true, None),
        Author::Unknown => (false, None),
    };
    let (folder_id, is_undone) = (folder_id.to_owned(), false);
    let mut new = Activity {
        id,
        time_ms,
        folder_id,
        kind,
        path,
        item_id,
        is_own,
        author_id,
        undo,
        is_undone,
        is_group: false,
    };
    if kind == ChangeKind::DeletedLocally {
        merge_removal(list, &mut new);
    }
    if !merge_move(list, &mut new) {
        return;
    }
    if matches!(kind, ChangeKind::Uploaded | ChangeKind::Downloaded) && new.undo.is_none() {
        merge_new_files(list, &mut new);
    }
    list.push_front(new);
    if list.get(RECENT_MAX).is_some_and(|old| old.undo.is_none()) {
        list.remove(RECENT_MAX);
    }
    if list.len() > ENTRIES_MAX {
        shorten(list);
    }
}

/// Returns the ids of each bulk change, newest first. A single change is one too.
fn bulk_changes(list: &VecDeque<Activity>) -> Vec<Vec<u64>> {
    let mut bulks: Vec<(&Activity, Vec<u64>)> = Vec::new();
    for entry in list {
        let mut near = bulks.iter_mut().filter(|it| it.0.time_ms - entry.time_ms < BULK_GAP_MS);
        let found = near.find(|(later, _)| {
            (later.kind, &later.folder_id, &later.author_id)
                == (entry.kind, &entry.folder_id, &entry.author_id)
        });
        match found {
            Some((oldest, ids)) => {
                *oldest = entry;
                ids.push(entry.id);
            }
            None => bulks.push((entry, vec![entry.id])),
        }
    }
    bulks.into_iter().map(|(_, ids)| ids).collect()
}

/// Drops entries from the middle of the largest bulk changes, so that those displace no other undo.
/// Only then do the oldest entries go.
fn shorten(list: &mut VecDeque<Activity>) {
    let mut bulks = bulk_changes(list);
    bulks.sort_by_key(|ids| std::cmp::Reverse(ids.len()));
    let middles = bulks.iter().flat_map(|ids| ids.iter().skip(BULK_END).rev().skip(BULK_END));
    let dropped = BTreeSet::from_iter(middles.take(list.len() - ENTRIES_KEPT));
    list.retain(|entry| !dropped.contains(&entry.id));
    list.truncate(ENTRIES_KEPT);
}

#[cfg(test)]
mod tests {
    use super::{Activity, Author, ChangeKind, SyncedChange, Undo, VecDeque, record};
    use super::{BULK_GAP_MS, ENTRIES_MAX, RECENT_MAX};

    /// Records a move, which has an undo, or a new file.
    fn add(list: &mut VecDeque<Activity>, id: u64, time_ms: i64, folder: &str, is_move: bool) {
        let change = SyncedChange {
            kind: if is_move { ChangeKind::Moved } else { ChangeKind::Downloaded },
            path: format!("{folder}{id}"),
            item_id: Some(id.to_string()),
            author: Author::Unknown,
            undo: is_move.then(|| Undo::MoveBack { from: "old".to_owned() }),
        };
        record(list, (id, time_ms), "folder", None, change);
    }

    #[test]
    fn many_new_files_do_not_displace_an_undo() {
        for (folder, rows, newest) in [("", RECENT_MAX + 1, "999"), ("a/b/", 2, "a/b")] {
            let mut list = VecDeque::new();
            (0..1_000).for_each(|id| add(&mut list, id, 0, folder, id == 0));
            assert_eq!((list.len(), list[0].path.as_str()), (rows, newest));
            assert!(list[rows - 1].undo.is_some());
        }
    }

    #[test]
    fn a_bulk_change_displaces_no_earlier_undo() {
        let mut list = VecDeque::new();
        for id in 0..3_000_u64 {
            add(&mut list, id, id.min(200).cast_signed() * BULK_GAP_MS, "", true);
        }
        let is_listed = |id: u64| list.iter().any(|entry| entry.id == id);
        assert!(list.len() <= ENTRIES_MAX && (0..=200).chain([2_999]).all(is_listed));
    }

    #[test]
    fn without_a_bulk_change_the_oldest_entries_go() {
        let mut list = VecDeque::new();
        (0..1_050_u64).for_each(|id| add(&mut list, id, id.cast_signed() * BULK_GAP_MS, "", true));
        assert!(list.iter().map(|entry| entry.id).eq((101..1_050).rev()));
    }
}
