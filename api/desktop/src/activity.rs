//! The list of recently synced changes.

use std::collections::VecDeque;

use api_sync::folder::{Author, ChangeKind, SyncedChange, Undo};
use serde::{Deserialize, Serialize, Serializer};

const ENTRIES_MAX: usize = 100;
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
    while list.len() > ENTRIES_MAX {
        // In the older half, the entries with an undo go last.
        let plain = list.iter().rposition(|old| old.undo.is_none());
        list.remove(plain.filter(|index| *index >= ENTRIES_MAX / 2).unwrap_or(ENTRIES_MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::{Author, ChangeKind, ENTRIES_MAX, SyncedChange, Undo, VecDeque, record};

    #[test]
    fn many_new_files_do_not_displace_an_undo() {
        for (folder, rows, newest) in [("", ENTRIES_MAX, "999"), ("a/b/", 2, "a/b")] {
            let mut list = VecDeque::new();
            for id in 0..1_000 {
                let change = SyncedChange {
                    kind: if id == 0 { ChangeKind::Moved } else { ChangeKind::Downloaded },
                    path: format!("{folder}{id}"),
                    item_id: Some(id.to_string()),
                    author: Author::Unknown,
                    undo: (id == 0).then(|| Undo::MoveBack { from: "old".to_owned() }),
                };
                record(&mut list, (id, 0), "folder", None, change);
            }
            assert_eq!((list.len(), list[0].path.as_str()), (rows, newest));
            assert!(list[rows - 1].undo.is_some());
        }
    }
}
