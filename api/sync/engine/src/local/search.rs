//! Looks for synced items among the local files that are not synced, so that a rename to an
//! excluded name is not taken for a deletion.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use api_sync_core::{Base, Inode, join, split};

use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::is_wastebasket;
use crate::local::scan::{Excluded, Scan};

/// How many entries of excluded folders one search looks at.
const ENTRIES_MAX: usize = 100_000;

/// The base's items that are now at an excluded path, with that path.
pub(crate) fn excluded_items(
    host: &Host,
    scan: &Scan,
    base: &BTreeMap<String, Base>,
) -> BTreeMap<Inode, String> {
    let mut found = BTreeMap::new();
    if scan.excluded.is_empty() {
        return found;
    }
    let mut wanted = missing(scan, base);
    // Every save through a temporary file changes an inode, and is no reason to search.
    let is_deep =
        wanted.values().any(|(path, was)| was.is_folder() || !scan.tree.contains_key(*path));
    let mut open: VecDeque<Excluded> = scan.excluded.iter().cloned().collect();
    let mut budget = if is_deep { ENTRIES_MAX } else { 0 };
    while let Some(Excluded { path, disk, kind }) = open.pop_front() {
        if wanted.is_empty() {
            break;
        }
        if is_wastebasket(split(&path).1) {
            continue;
        }
        if let Some(inode) = kind.inode()
            && wanted.get(&inode.number).is_some_and(|(_, was)| is_same(was, inode, kind))
        {
            wanted.remove(&inode.number);
            found.insert(inode, path.clone());
        }
        if budget > 0 && matches!(kind, Kind::Folder { .. }) {
            for entry in host.list(&disk).into_iter().flatten().take(budget) {
                budget -= 1;
                let (path, disk) = (join(&path, &entry.shown), disk.join(&entry.shown));
                open.extend(entry.kind.ok().map(|kind| Excluded { path, disk, kind }));
            }
        }
    }
    found
}

/// The base entries whose inode the scan did not find, by its number.
fn missing<'a>(
    scan: &Scan,
    base: &'a BTreeMap<String, Base>,
) -> BTreeMap<u64, (&'a str, &'a Base)> {
    let has_left = |(path, was): &(&String, &Base)| {
        scan.tree.get(*path).is_none_or(|now| !now.inode().may_be(was.inode()))
    };
    let left: Vec<(&String, &Base)> = base.iter().filter(has_left).collect();
    if left.is_empty() {
        return BTreeMap::new();
    }
    let present: BTreeSet<Inode> = scan.tree.values().map(|local| local.inode()).collect();
    let missing = left.into_iter().filter(|(_, was)| !present.contains(&was.inode()));
    missing.map(|(path, was)| (was.inode().number, (path.as_str(), was))).collect()
}

/// Without a birth time, a build's output may have reused the inode of a deleted file.
fn is_same(was: &Base, inode: Inode, kind: Kind) -> bool {
    was.inode().may_be(inode)
        && match (was, kind) {
            (Base::Folder { .. }, Kind::Folder { .. }) => true,
            (Base::File(was), Kind::File { seen, .. }) => {
                was.stamp.inode.born != 0 || was.stamp.size == seen.stamp.size
            }
            (_, _) => false,
        }
}
