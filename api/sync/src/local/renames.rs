//! Finds the folder that a file with an unknown inode was moved from.
//!
//! A rename sets the file's change time and the modification time of its old folder at once, and
//! leaves the file's modification time alone.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use api_sync_core::{Trees, split};

use crate::local::disk;
use crate::local::scan::Scan;

/// How far apart the times that one rename sets may be.
const RENAME_MS: i64 = 5;
/// More folders than this change at one moment only in bulk operations.
const SOURCES_MAX: usize = 8;

/// Returns the value for [`Trees::moved_from`].
pub(crate) fn sources(root: &Path, scan: &Scan, trees: &Trees) -> BTreeMap<String, Vec<String>> {
    let missing = trees.base.keys().filter(|path| !trees.local.contains_key(*path));
    let mut changed: BTreeMap<i64, Vec<&str>> = BTreeMap::new();
    for folder in missing.map(|path| split(path).0).collect::<BTreeSet<_>>() {
        if let Some((_, time)) = disk::stirred(&root.join(scan.on_disk(folder))) {
            changed.entry(time / 1_000_000).or_default().push(folder);
        }
    }
    let mut found = BTreeMap::new();
    for (path, seen) in scan.seen.iter().filter(|_| !changed.is_empty()) {
        let near = changed.range(seen.noted - RENAME_MS..=seen.noted + RENAME_MS);
        let near = near.flat_map(|(_, folders)| folders).take(SOURCES_MAX);
        let folders: Vec<String> = near.map(|folder| (*folder).to_owned()).collect();
        let written = seen.stamp.modified.max(seen.stamp.inode.born);
        let is_later = |folder: &String| {
            disk::stirred(&root.join(scan.on_disk(folder))).is_some_and(|(_, time)| time > written)
        };
        if folders.iter().any(is_later)
            && change_time(&root.join(scan.on_disk(path))).is_some_and(|time| time > written)
        {
            found.insert(path.clone(), folders);
        }
    }
    found
}

/// In nanoseconds since 1970.
#[cfg(unix)]
fn change_time(path: &Path) -> Option<i64> {
    use std::os::unix::fs::MetadataExt;
    let metadata = std::fs::symlink_metadata(path).ok()?;
    metadata.ctime().checked_mul(1_000_000_000)?.checked_add(metadata.ctime_nsec())
}

#[cfg(not(unix))]
fn change_time(_path: &Path) -> Option<i64> {
    None
}
