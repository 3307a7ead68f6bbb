//! Finds the folder that a file with an unknown inode was moved from.
//!
//! A rename sets the file's change time and the modification time of its old folder at once, and
//! leaves the file's modification time alone.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use api_sync_core::{Base, Local, Stamp, Trees, split};

use crate::host::Host;
use crate::local::scan::Scan;

/// How far apart the times that one rename sets may be.
const RENAME_MS: i64 = 5;
/// More folders than this change at one moment only in bulk operations.
const SOURCES_MAX: usize = 8;

/// Returns the modification times of the folders that lack an item, by their paths in the base.
pub(crate) fn folder_times<'t>(
    host: &Host,
    root: &Path,
    scan: &Scan,
    trees: &'t Trees,
) -> BTreeMap<&'t str, i64> {
    let is_moved = |(path, now): &(&String, &Local)| {
        now.is_folder() && trees.base.get(*path).is_none_or(|was| was.inode() != now.inode())
    };
    let moved = trees.local.iter().filter(is_moved).map(|(path, it)| (it.inode(), path.as_str()));
    let moved = BTreeMap::from_iter(moved);
    let with_time = |folder: &'t str| {
        // The folder may have been moved too.
        let inode = trees.base.get(folder).map(Base::inode);
        let now = inode.and_then(|it| moved.get(&it).copied()).unwrap_or(folder);
        Some((folder, host.inode_and_mtime(&root.join(scan.on_disk(now)))?.1))
    };
    let folders = BTreeSet::from_iter(trees.missing().map(|it| split(it.0).0));
    folders.into_iter().filter_map(with_time).collect()
}

/// Returns the value for [`Trees::moved_from`].
pub(crate) fn sources(
    host: &Host,
    root: &Path,
    scan: &Scan,
    trees: &Trees,
    left_at: &BTreeMap<String, i64>,
) -> BTreeMap<String, Vec<String>> {
    let stored = trees.missing().filter_map(|it| Some((split(it.0).0, *left_at.get(it.1.id())?)));
    let mut changed: BTreeMap<i64, BTreeSet<(&str, i64)>> = BTreeMap::new();
    for (folder, time) in stored.chain(folder_times(host, root, scan, trees)) {
        changed.entry(time / 1_000_000).or_default().insert((folder, time));
    }
    let mut found = BTreeMap::new();
    for (path, seen) in scan.seen.iter().filter(|_| !changed.is_empty()) {
        let near = changed.range(seen.ctime_ms - RENAME_MS..=seen.ctime_ms + RENAME_MS);
        let near = near.flat_map(|(_, folders)| folders).take(SOURCES_MAX);
        let is_source = |(_, left): &&(&str, i64)| {
            let changed =
                host.files().stat(&root.join(scan.on_disk(path))).ok().and_then(|it| it.changed);
            changed.is_some_and(|changed| is_rename(seen.stamp, changed, *left))
        };
        let folders = BTreeSet::from_iter(near.filter(is_source).map(|it| it.0.to_owned()));
        if !folders.is_empty() {
            found.insert(path.clone(), Vec::from_iter(folders));
        }
    }
    found
}

/// Returns whether the file was complete before a folder lost an entry at `left`, and has changed
/// since without a write. Within one clock tick of the last write, only its birth time shows that.
fn is_rename(Stamp { modified, inode, .. }: Stamp, changed: i64, left: i64) -> bool {
    let is_same_tick = changed == left && modified == left && (1..left).contains(&inode.born);
    is_same_tick || modified.max(inode.born) < changed.min(left)
}
