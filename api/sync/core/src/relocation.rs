//! Decides which deletions were only the start of a move to another disk.
//!
//! Such a move copies files and deletes the originals, so a running sync sends the first of those
//! deletions. They are undone once the synced folder is found at its new place.

use std::collections::BTreeSet;

use node_base::Sha256;
use serde::{Deserialize, Serialize};

use crate::step::Step;
use crate::tree::{Base, Local, Remote, Trees, ancestors, below, split};

/// The longest move, in milliseconds.
pub const RELOCATION_MS: i64 = 24 * 3_600_000;
/// How far the clock of another disk may be ahead, in milliseconds.
const CLOCK_SLACK_MS: i64 = 60_000;

/// An item that this device has moved to the server's trash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentDeletion {
    pub id: String,
    pub path: String,
    /// Empty at the top of the synced folder.
    pub parent_id: String,
    pub is_folder: bool,
    /// The file itself, or those that were deleted with the folder.
    pub files: Vec<DeletedFile>,
    pub at_ms: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedFile {
    pub path: String,
    pub size: u64,
    /// Nanoseconds since 1970.
    pub modified: i64,
    pub checksum: Option<Sha256>,
}

/// Returns what the steps delete on the server.
pub fn sent_deletions(trees: &Trees, steps: &[Step], at_ms: i64) -> Vec<SentDeletion> {
    let file = |(path, base): (&String, &Base)| match (base, trees.remote.get(path)?) {
        (Base::File(base), Remote::File(remote)) => Some(DeletedFile {
            path: path.clone(),
            size: base.stamp.size,
            modified: base.stamp.modified,
            checksum: remote.checksum,
        }),
        (_, _) => None,
    };
    let deletion = |step: &Step| {
        let Step::DeleteRemote { path, id, is_folder, .. } = step else { return None };
        Some(SentDeletion {
            id: id.clone(),
            path: path.clone(),
            parent_id: trees.remote.get(split(path).0).map_or("", Remote::id).to_owned(),
            is_folder: *is_folder,
            files: below(&trees.base, path).filter_map(file).collect(),
            at_ms,
        })
    };
    steps.iter().filter_map(deletion).collect()
}

/// Returns the deletions whose items are at the new place. `look_up` returns the unsynced entry at
/// a path there, and `has_checksum` reads a file.
///
/// A copy that was made after the deletion, or long before, is a backup and does not count. Once
/// one file has arrived unchanged, a newer file at the path of another is an edit of that.
pub fn relocated(
    deletions: Vec<SentDeletion>,
    look_up: impl Fn(&str) -> Option<Local>,
    has_checksum: impl Fn(&str, Sha256) -> bool,
) -> Vec<SentDeletion> {
    let (mut has_unchanged, mut found) = (false, BTreeSet::new());
    for deletion in &deletions {
        for file in &deletion.files {
            let Some(Local::File(now)) = look_up(&file.path) else { continue };
            let now = now.stamp;
            let age_ms = deletion.at_ms.saturating_sub(now.inode.born / 1_000_000);
            if now.inode.born != 0 && !(-CLOCK_SLACK_MS..RELOCATION_MS).contains(&age_ms) {
                continue;
            }
            let is_unchanged = now.size == file.size
                && (now.modified == file.modified
                    || file.checksum.is_some_and(|it| has_checksum(&file.path, it)));
            has_unchanged |= is_unchanged;
            if is_unchanged || now.modified > file.modified {
                found.insert(deletion.id.clone());
                break;
            }
        }
    }
    let arrived = deletions.iter().filter(|it| found.contains(&it.id));
    let above: BTreeSet<String> =
        arrived.flat_map(|it| ancestors(&it.path)).map(str::to_owned).collect();
    let is_back = |it: &SentDeletion| {
        let is_needed = it.is_folder && (it.files.is_empty() || above.contains(&it.path));
        found.contains(&it.id) || is_needed && look_up(&it.path).is_some_and(|it| it.is_folder())
    };
    deletions.into_iter().filter(|it| has_unchanged && is_back(it)).collect()
}

#[cfg(test)]
mod tests {
    use node_base::sha256;

    use super::{DeletedFile, SentDeletion, relocated};
    use crate::tree::{Inode, Local, LocalFile, Stamp};

    const DELETED_MS: i64 = 1_000_000_000;

    /// `a` and `d/b` were deleted one by one, then `d`, and `e` with `e/c`. Each file had one byte
    /// and the time 5. `here` has the new place's files: path, content, time, and birth in ms.
    fn check(here: &[(&str, &str, i64, i64)], expected: &str) {
        let deletion = |path: &str, files: &[&str]| SentDeletion {
            id: path.to_owned(),
            path: path.to_owned(),
            parent_id: String::new(),
            is_folder: files != [path],
            files: Vec::from_iter(files.iter().map(|path| DeletedFile {
                path: (*path).to_owned(),
                size: 1,
                modified: 5,
                checksum: Some(sha256(b"x")),
            })),
            at_ms: DELETED_MS,
        };
        let sent = vec![
            deletion("a", &["a"]),
            deletion("d/b", &["d/b"]),
            deletion("d", &[]),
            deletion("e", &["e/c"]),
        ];
        let look_up = |path: &str| match here.iter().find(|it| it.0 == path) {
            Some(&(_, content, modified, born_ms)) => {
                let inode = Inode { number: 1, born: born_ms * 1_000_000 };
                let stamp = Stamp { size: content.len() as u64, modified, inode };
                let (same_as_base, same_as_remote) = (None, None);
                let file = LocalFile { stamp, executable: false, same_as_base, same_as_remote };
                Some(Local::File(file))
            }
            None => here
                .iter()
                .any(|it| it.0.starts_with(&format!("{path}/")))
                .then_some(Local::Folder(Inode::default())),
        };
        let has_checksum = |path: &str, checksum| {
            here.iter().any(|it| it.0 == path && sha256(it.1.as_bytes()) == checksum)
        };
        let found =
            Vec::from_iter(relocated(sent, look_up, has_checksum).into_iter().map(|it| it.id));
        assert_eq!(found.join(" "), expected, "{here:?}");
    }

    #[test]
    fn what_has_arrived_returns_with_its_folders() {
        check(&[("a", "x", 5, 0), ("d/b", "x", 5, 0), ("e/c", "x", 5, 0)], "a d/b d e");
        check(&[("d/b", "x", 9, DELETED_MS)], "d/b d");
        check(&[("a", "x", 5, 0), ("e/c", "edited", 9, 0)], "a e");
    }

    #[test]
    fn a_namesake_and_a_backup_undo_no_deletion() {
        check(&[("a", "y", 9, 0), ("d/other", "x", 5, 0)], "");
        check(&[("a", "x", 5, 0), ("e/c", "older", 1, 0)], "a");
        check(&[("a", "x", 5, 2 * DELETED_MS)], "");
        check(&[("a", "x", 5, 1)], "");
    }
}
