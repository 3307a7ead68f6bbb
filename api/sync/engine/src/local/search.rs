//! Looks for synced items among the local files that are not synced, so that a rename to an
//! excluded name or a drag to another synced folder is not taken for a deletion.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use api_sync_core::{Base, Evidence, Inode, evidence, join, split};

use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::is_wastebasket;
use crate::local::scan::{Excluded, Scan, is_part, is_reserved};

/// How many entries of excluded folders one search looks at.
const ENTRIES_MAX: usize = 100_000;
/// How many folders of another synced folder it looks at. An item beyond them is deleted on the
/// server, and restored when that folder syncs.
const FOLDERS_MAX: usize = 20_000;
/// The same if all missing items were replaced, as in a save.
const SAVE_FOLDERS_MAX: usize = 64;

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
            && wanted.get(&inode.number).is_some_and(|was| compare(*was, &path, kind).is_some())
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

/// Returns the items below `top` that have one of these inodes, except for parts and trashed items.
pub(crate) fn by_inode(host: &Host, top: &Path, wanted: &BTreeSet<Inode>) -> BTreeMap<Inode, Kind> {
    let (mut open, mut found) = (vec![top.to_owned()], BTreeMap::new());
    while let Some(folder) = open.pop() {
        for entry in host.list(&folder).unwrap_or_default() {
            let (Ok(kind), name) = (entry.kind, entry.shown) else { continue };
            if is_part(&name) || is_reserved(&name) || is_wastebasket(&name) {
                continue;
            }
            open.extend(matches!(kind, Kind::Folder { .. }).then(|| folder.join(name)));
            let inode = kind.inode().filter(|it| it.number != 0 && wanted.contains(it));
            found.extend(inode.map(|inode| (inode, kind)));
        }
    }
    found
}

/// The synced items that have left their folder.
pub(crate) struct MissingItems {
    by_inode: BTreeMap<u64, (String, Base)>,
    /// The paths that no other item has taken. A save before a drag leaves only the name.
    by_name: BTreeMap<String, String>,
    /// The restricted files among them. Any changed file may have the content of each.
    pub(crate) restricted: Vec<String>,
}

/// An item in another synced folder that may be a missing one.
pub(crate) struct Sighting {
    /// The path in the base.
    pub(crate) path: String,
    pub(crate) disk: PathBuf,
    pub(crate) inode: Inode,
    pub(crate) is_certain: bool,
}

impl MissingItems {
    pub(crate) fn of(scan: &Scan, base: &BTreeMap<String, Base>) -> Self {
        let (mut by_inode, mut by_name) = (BTreeMap::new(), BTreeMap::new());
        for (number, (path, was)) in missing(scan, base) {
            by_inode.insert(number, (path.to_owned(), was.clone()));
            if was.is_folder() || !scan.tree.contains_key(path) {
                by_name.insert(split(path).1.to_owned(), path.to_owned());
            }
        }
        Self { by_inode, by_name, restricted: Vec::new() }
    }

    /// `is_restricted` takes a path of the base.
    pub(crate) fn with_restricted(mut self, is_restricted: impl Fn(&str) -> bool) -> Self {
        let files = self.by_inode.values().filter(|it| !it.1.is_folder()).map(|it| &it.0);
        let gone = files.filter(|path| self.by_name.contains_key(split(path).1));
        self.restricted = gone.filter(|path| is_restricted(path)).cloned().collect();
        self
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_inode.is_empty()
    }

    /// Searches the folders below `top`, except `own`, that have changed `since` that time in
    /// milliseconds. A rename changes the folder that it leads into.
    pub(crate) fn find(&self, host: &Host, top: PathBuf, own: &Path, since: i64) -> Vec<Sighting> {
        let (mut open, mut found) = (VecDeque::from([(top, false)]), Vec::new());
        let mut budget = if self.by_name.is_empty() { SAVE_FOLDERS_MAX } else { FOLDERS_MAX };
        while let Some((folder, has_arrived)) = open.pop_front() {
            let is_trash =
                is_wastebasket(&folder.file_name().unwrap_or_default().to_string_lossy());
            if folder == own || is_trash || budget == 0 && !has_arrived {
                continue;
            }
            budget = budget.saturating_sub(1);
            let Ok(stat) = host.files().stat(&folder) else { continue };
            if !has_arrived && stat.changed.unwrap_or(stat.modified) / 1_000_000 < since {
                let names = host.files().names(&folder).into_iter().flatten().flatten();
                open.extend(names.filter(|it| it.1).map(|(name, _)| (folder.join(name), false)));
                continue;
            }
            for entry in host.list(&folder).unwrap_or_default() {
                // Sync itself has put these aside.
                if is_part(&entry.shown) || is_reserved(&entry.shown) {
                    continue;
                }
                let (Ok(kind), disk) = (entry.kind, folder.join(&entry.shown)) else { continue };
                let sighting = self.identify(&entry.shown, kind, &disk, since);
                if matches!(kind, Kind::Folder { .. }) {
                    open.push_back((disk, has_arrived || sighting.is_some()));
                }
                found.extend(sighting);
            }
        }
        found
    }

    fn identify(&self, name: &str, kind: Kind, disk: &Path, since: i64) -> Option<Sighting> {
        let inode = kind.inode()?;
        let known = self.by_inode.get(&inode.number);
        let found = known.and_then(|(path, was)| Some((path, compare((path, was), name, kind)?)));
        let (path, is_certain) = match (found, kind) {
            (Some((path, evidence)), _) => (path, evidence.is_same_inode()),
            (None, Kind::File { seen, .. }) => {
                let restricted = self.restricted.first().filter(|_| seen.ctime_ms >= since);
                (self.by_name.get(name).or(restricted)?, false)
            }
            (None, _) => return None,
        };
        Some(Sighting { path: path.clone(), disk: disk.to_owned(), inode, is_certain })
    }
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

/// A file that only has the inode number may be a build's output. A folder is kept in doubt.
fn compare(was: (&str, &Base), path: &str, kind: Kind) -> Option<Evidence> {
    evidence(was, (path, &kind.local()?)).filter(|it| it.is_same_inode() || was.1.is_folder())
}
