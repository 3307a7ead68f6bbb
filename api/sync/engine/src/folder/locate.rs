//! Searches for a folder that was moved within its file system.
//!
//! An open handle would follow the folder, but would also keep its disk from being unmounted.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::PoisonError;

use crate::folder::registry::identity;
use crate::host::Host;
use crate::local::filter::is_wastebasket;

/// How many directory entries a search reads.
const ENTRIES_MAX: usize = 200_000;
/// The same after a search that failed, because a missing folder is looked for again and again.
const REPEATED_ENTRIES_MAX: usize = 2_000;

/// Returns whether a path is in a desktop's trash or in one of this program's.
pub fn is_in_trash(path: &Path) -> bool {
    path.ancestors().any(|folder| {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        is_wastebasket(&name)
            || name.eq_ignore_ascii_case("$Recycle.Bin")
            || name == crate::local::trash::FOLDER
            || folder.ends_with("Trash/files")
            || folder.ends_with("Trash/expunged")
    })
}

pub(super) fn volume(identity: &str) -> &str {
    identity.split_once('.').unwrap_or_default().0
}

/// Finds the folder with exactly this identity, starting with the folders closest to `near`.
pub(super) fn find(host: &Host, wanted: &str, near: &Path) -> Option<PathBuf> {
    let missed = || host.process.missed.lock().unwrap_or_else(PoisonError::into_inner);
    let entries = if missed().remove(wanted) { REPEATED_ENTRIES_MAX } else { ENTRIES_MAX };
    let found = search(host, wanted, near, entries);
    missed().extend(found.is_none().then(|| wanted.to_owned()));
    found
}

/// The same, reading at most `entries` directory entries.
pub fn search(host: &Host, wanted: &str, near: &Path, mut entries: usize) -> Option<PathBuf> {
    let is_wanted =
        |path: &Path| identity(host, path).as_deref() == Some(wanted) && !is_in_trash(path);
    // The folders above it are other users' and the system's.
    let home = host.directories().ok().and_then(|folders| host.absolute(&folders.home).ok());
    let mut open = VecDeque::from([near.to_owned()]);
    while let Some(folder) = open.pop_front() {
        let rest = near.strip_prefix(&folder).ok();
        open.extend(
            rest.and(folder.parent())
                .filter(|_| home.as_ref() != Some(&folder))
                .map(Path::to_owned),
        );
        if rest.is_some() && is_wanted(&folder) {
            return Some(folder);
        }
        // The way down from a sibling that is a renamed ancestor.
        let tail: Option<PathBuf> = rest.map(|rest| rest.iter().skip(1).collect());
        for (name, is_folder) in
            host.files().names(&folder).into_iter().flatten().map_while(Result::ok)
        {
            entries = entries.checked_sub(1)?;
            let path = folder.join(&name);
            if !is_folder || near.starts_with(&path) {
                continue;
            }
            let Some(found) = identity(host, &path).filter(|it| volume(it) == volume(wanted))
            else {
                continue;
            };
            if found == wanted {
                return Some(path).filter(|path| !is_in_trash(path));
            }
            if let Some(below) = tail.as_ref().map(|it| path.join(it)).filter(|it| is_wanted(it)) {
                return Some(below);
            }
            if !name.as_encoded_bytes().starts_with(b".") && !is_in_trash(&path) {
                open.push_back(path);
            }
        }
    }
    None
}
