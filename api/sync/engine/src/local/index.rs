//! Tracks the local folders and a digest of each listing, without any memory per file.
//!
//! A refresh lists one folder at a time: all of them, or only those that the watcher names.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_sync_core::{Inode, Local, split};
use node_base::NamePolicy;

use crate::failure::Failure;
use crate::host::Host;
use crate::local::filter::Selection;
use crate::local::scan::{self, Excluded, Scan, SkippedItem};
use crate::local::watcher::Watcher;

pub use api_sync_core::CONFLICT_MARK;

/// A refresh returns listings until they hold this many entries.
const RETURNED_ENTRIES_MAX: usize = 20_000;

/// The direct children of one folder.
#[derive(Debug, Clone)]
pub struct Listing {
    pub scan: Scan,
    /// Changes with anything that a plan depends on. It is stored: after a change to its
    /// definition, every folder is compared once more.
    pub digest: u128,
}

/// The result of [`Index::refresh`].
pub struct Refreshed {
    /// Nothing entered or left a folder during the refresh.
    pub is_stable: bool,
    pub listings: BTreeMap<String, Listing>,
}

/// What a round reports or cleans up, also in folders that it does not plan.
#[derive(Debug, Default)]
pub struct Notes {
    pub left_alone: Vec<SkippedItem>,
    pub problems: Vec<Failure>,
    pub parts: Vec<PathBuf>,
    /// The paths of conflict copies.
    pub copies: Vec<String>,
}

#[derive(Default)]
struct Folder {
    /// As in the last listing of its parent.
    inode: Inode,
    digest: u128,
    /// Its modification time just before it was listed, in nanoseconds.
    modified: i64,
    /// The latest change time of its files in milliseconds, if events are late.
    listed_until: Option<i64>,
    /// Their paths.
    subfolders: Box<[String]>,
}

/// The selected local folders. The root is the empty path.
pub struct Index {
    host: Host,
    root: PathBuf,
    policy: NamePolicy,
    selection: Selection,
    watcher: Option<Arc<Watcher>>,
    folders: BTreeMap<String, Folder>,
    /// When the pass began, in milliseconds. Until it is set, no folder counts as just changed.
    pub(crate) began: i64,
    /// Folders that the next refresh lists even without an event.
    stale: Mutex<BTreeSet<String>>,
    /// Folders that were seen to gain or lose an entry since the last refresh.
    modified: Mutex<BTreeSet<String>>,
    /// What `listed_until` was before the last refresh, for the folders that it listed.
    listed_before: BTreeMap<String, i64>,
    /// The paths that lost their folder. Its watch lasts until the refresh ends, so that a moved
    /// folder keeps it.
    vacated: Vec<String>,
    /// These three have an entry only for the folders that need one.
    spellings: BTreeMap<String, String>,
    notes: BTreeMap<String, Notes>,
    excluded: BTreeMap<String, Vec<Excluded>>,
}

impl Index {
    /// Returns an empty index, whose first refresh lists everything.
    pub fn new(
        host: &Host,
        root: PathBuf,
        policy: NamePolicy,
        selection: Selection,
        watcher: Option<Arc<Watcher>>,
    ) -> Self {
        let (folders, stale, modified, spellings, notes, excluded) = Default::default();
        Self {
            host: host.clone(),
            root,
            policy,
            selection,
            watcher,
            folders,
            stale,
            modified,
            began: i64::MAX,
            listed_before: BTreeMap::new(),
            vacated: Vec::new(),
            spellings,
            notes,
            excluded,
        }
    }

    fn is_late(&self) -> bool {
        self.watcher.as_deref().is_some_and(Watcher::is_late)
    }

    /// Lists the folders that may have changed, and calls `wants` with each path and digest.
    /// Returns the first listings that it accepts.
    ///
    /// # Errors
    /// The root cannot be listed. Any other such folder is blocked and reported in the notes.
    pub fn refresh(&mut self, wants: &mut dyn FnMut(&str, u128) -> bool) -> io::Result<Refreshed> {
        let (mut open, is_full) = self.begin();
        let (mut listings, mut entries, mut listed) = (BTreeMap::new(), 0, BTreeMap::new());
        let (mut has_moves, mut is_swept) = (false, is_full || !self.is_late());
        loop {
            // The event for the other end of a move may still be on its way.
            if open.is_empty() && has_moves && !std::mem::replace(&mut is_swept, true) {
                open = self.modified_folders();
            }
            let Some(path) = open.pop_first() else { break };
            let Some(inode) = self.folders.get(&path).map(|folder| folder.inode) else { continue };
            let (at, parent) = (self.absolute(&path), split(&path).0);
            let is_watched = self.watcher.as_ref().is_none_or(|it| it.watch(&path, &at));
            let folder_stamp = self.host.inode_and_mtime(&at);
            // Mounting and unmounting raise no event in the parent.
            let is_replaced = folder_stamp.is_none_or(|(now, _)| now != inode);
            if is_replaced && !path.is_empty() && !listed.contains_key(parent) {
                open.extend([parent.to_owned(), path]);
                continue;
            }
            has_moves |= folder_stamp != Some((inode, self.folders[&path].modified));
            let listing = match self.read(&path, inode) {
                Ok(listing) => listing,
                Err(error) if path.is_empty() => {
                    self.folders.clear();
                    return Err(error);
                }
                Err(error) => self.unreadable(&path, &error),
            };
            // A time in seconds does not show a further move within the same tick.
            let is_late = self.watcher.as_ref().is_some_and(|it| it.is_late());
            let coarse =
                folder_stamp.map(|it| it.1).filter(|time| is_late && time % 1_000_000_000 == 0);
            has_moves |= coarse.is_some() && self.digest(&path) != Some(listing.digest);
            let is_recent =
                coarse.is_some_and(|time| (time / 1_000_000).abs_diff(self.began) <= 2_000);
            if !is_watched || is_recent || !listing.scan.problems.is_empty() {
                self.invalidate(&path);
            }
            open.extend(self.record(&path, &listing, folder_stamp.unwrap_or_default().1));
            if wants(&path, listing.digest) && entries < RETURNED_ENTRIES_MAX {
                entries += 1 + listing.scan.tree.len();
                listings.insert(path.clone(), listing);
            }
            listed.insert(path, folder_stamp);
        }
        listings.retain(|path, listing| self.digest(path) == Some(listing.digest));
        for path in self.vacated.drain(..).filter(|path| !self.folders.contains_key(path)) {
            self.watcher.iter().for_each(|watcher| watcher.unwatch(&path));
        }
        if let Some(watcher) = self.watcher.as_ref().filter(|_| is_full) {
            watcher.retain(|path| self.folders.contains_key(path));
        }
        let is_stable = self.watcher.as_deref().is_none_or(Watcher::end)
            && listed
                .iter()
                .all(|(path, was)| self.host.inode_and_mtime(&self.absolute(path)) == *was);
        tracing::debug!(listed = listed.len(), is_full, "scanned the local folders");
        Ok(Refreshed { is_stable, listings })
    }

    /// Returns the folders that gained or lost an entry since they were listed, and lists none.
    fn modified_folders(&self) -> BTreeSet<String> {
        let is_modified = |(path, was): &(&String, &Folder)| {
            self.host.inode_and_mtime(&self.absolute(path)) != Some((was.inode, was.modified))
        };
        self.folders.iter().filter(is_modified).map(|(path, _)| path.clone()).collect()
    }

    /// Returns the folders that a refresh starts from, and whether it lists everything.
    fn begin(&mut self) -> (BTreeSet<String>, bool) {
        let changed = self.watcher.as_ref().and_then(|watcher| watcher.begin(&self.selection));
        self.listed_before.clear();
        let mut stale = std::mem::take(&mut *lock(&self.stale));
        let inode = self.host.inode_and_mtime(&self.root).unwrap_or_default().0;
        let is_same_root = self.folders.get("").is_some_and(|root| root.inode == inode);
        // A move without events, as on a network drive, would otherwise look like a deletion.
        let modified = std::mem::take(&mut *lock(&self.modified));
        // Where events are late, the refresh looks for its other end anyway.
        let is_complete = |changed: &_| self.is_late() || modified.is_subset(changed);
        if let Some(changed) = changed.filter(|it| is_same_root && is_complete(it)) {
            stale.extend(changed);
            return (stale, false);
        }
        let folders = std::mem::take(&mut self.folders).into_iter();
        self.listed_before.extend(folders.filter_map(|(path, it)| Some((path, it.listed_until?))));
        (self.spellings, self.notes, self.excluded) = Default::default();
        self.folders = [(String::new(), Folder { inode, ..Folder::default() })].into();
        ([String::new()].into(), true)
    }

    /// Lists a folder now. Returns `None` if the last refresh did not find it. A folder that has
    /// since been removed or replaced is blocked, so that its children do not look deleted.
    pub fn list(&self, folder: &str) -> Option<Listing> {
        let known = self.folders.get(folder)?;
        let listing = self.read(folder, known.inode);
        let listing = listing.unwrap_or_else(|error| self.unreadable(folder, &error));
        if listing.digest != known.digest {
            self.invalidate(folder);
            let now = self.host.inode_and_mtime(&self.absolute(folder));
            if now.is_some_and(|(inode, time)| inode == known.inode && time != known.modified) {
                lock(&self.modified).insert(folder.to_owned());
            }
        }
        Some(listing)
    }

    fn read(&self, path: &str, inode: Inode) -> io::Result<Listing> {
        let at = self.absolute(path);
        let mut scan = Scan::of_folder(&self.host, path, &at, self.policy, &self.selection)?;
        if self.host.inode_and_mtime(&at).is_none_or(|(now, _)| now.number != inode.number) {
            return Err(io::Error::other("the folder was moved or replaced during the scan"));
        }
        let ends = path.match_indices('/').map(|(end, _)| end).chain([path.len()]);
        let above = ends.filter_map(|end| self.spellings.get_key_value(&path[..end]));
        scan.spellings.extend(above.map(|(path, name)| (path.clone(), name.clone())));
        let before = self.listed_before.get(path).copied();
        scan.listed_until = before.or_else(|| self.folders.get(path)?.listed_until);
        Ok(Listing { digest: digest(&scan), scan })
    }

    fn unreadable(&self, path: &str, error: &io::Error) -> Listing {
        let scan = Scan::unreadable(path, &self.absolute(path), error);
        Listing { digest: digest(&scan), scan }
    }

    /// Stores what is kept of a listing. Returns the subfolders that are new or were replaced.
    fn record(
        &mut self,
        path: &str,
        Listing { scan, digest }: &Listing,
        modified: i64,
    ) -> Vec<String> {
        let subfolders = || scan.tree.iter().filter(|(_, local)| local.is_folder());
        let is_late = self.is_late();
        let folder = self.folders.entry(path.to_owned()).or_default();
        (folder.digest, folder.modified) = (*digest, modified);
        if is_late {
            self.listed_before.extend(scan.listed_until.map(|until| (path.to_owned(), until)));
            folder.listed_until = scan.seen.values().map(|seen| seen.ctime_ms).max();
        }
        let paths = subfolders().map(|(path, _)| path.clone()).collect();
        for old in std::mem::replace(&mut folder.subfolders, paths) {
            let was = self.folders.get(&old).map(|folder| Local::Folder(folder.inode));
            if scan.tree.get(&old) != was.as_ref()
                || scan.spellings.get(&old) != self.spellings.get(&old)
            {
                self.remove_subtree(old);
            }
        }
        let mut new = Vec::new();
        for (path, local) in subfolders() {
            if !self.folders.contains_key(path) {
                let folder = Folder { inode: local.inode(), ..Folder::default() };
                self.folders.insert(path.clone(), folder);
                self.spellings
                    .extend(scan.spellings.get(path).map(|it| (path.clone(), it.clone())));
                new.push(path.clone());
            }
        }
        self.notes.remove(path);
        self.notes.extend(Notes::of(scan).map(|notes| (path.to_owned(), notes)));
        self.excluded.remove(path);
        if !scan.excluded.is_empty() {
            self.excluded.insert(path.to_owned(), scan.excluded.clone());
        }
        new
    }

    fn remove_subtree(&mut self, top: String) {
        let mut open = vec![top];
        while let Some(path) = open.pop() {
            open.extend(self.folders.remove(&path).unwrap_or_default().subfolders);
            self.spellings.remove(&path);
            self.notes.remove(&path);
            self.excluded.remove(&path);
            self.vacated.push(path);
        }
    }

    /// Returns a folder's digest as of the last refresh.
    pub fn digest(&self, folder: &str) -> Option<u128> {
        self.folders.get(folder).map(|folder| folder.digest)
    }

    /// Makes the next refresh list this folder.
    pub fn invalidate(&self, folder: &str) {
        lock(&self.stale).insert(folder.to_owned());
    }

    pub fn folders(&self) -> impl Iterator<Item = &str> {
        self.folders.keys().map(String::as_str)
    }

    /// Returns a folder's path below the root, as the disk spells it.
    pub fn on_disk(&self, folder: &str) -> PathBuf {
        scan::on_disk(&self.spellings, folder)
    }

    fn absolute(&self, folder: &str) -> PathBuf {
        if folder.is_empty() { self.root.clone() } else { self.root.join(self.on_disk(folder)) }
    }

    /// Returns the notes of all folders.
    pub fn notes(&self) -> Notes {
        let mut all = Notes::default();
        for notes in self.notes.values() {
            all.left_alone.extend_from_slice(&notes.left_alone);
            all.problems.extend_from_slice(&notes.problems);
            all.parts.extend_from_slice(&notes.parts);
            all.copies.extend_from_slice(&notes.copies);
        }
        all.copies.sort();
        all
    }

    /// Returns the topmost excluded items of all folders.
    pub fn excluded(&self) -> impl Iterator<Item = &Excluded> + Clone {
        self.excluded.values().flatten()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Notes {
    fn of(Scan { tree, left_alone, problems, parts, .. }: &Scan) -> Option<Self> {
        let is_copy = |path: &&String| split(path).1.contains(CONFLICT_MARK);
        let copies: Vec<String> = tree.keys().filter(is_copy).cloned().collect();
        (left_alone.len() + problems.len() + parts.len() + copies.len() > 0).then(|| Self {
            left_alone: left_alone.clone(),
            problems: problems.clone(),
            parts: parts.clone(),
            copies,
        })
    }
}

pub(crate) fn digest(scan: &Scan) -> u128 {
    let mut bytes = Vec::with_capacity(64 * scan.tree.len());
    for (path, local) in &scan.tree {
        bytes.extend_from_slice(split(path).1.as_bytes());
        bytes.extend([0, u8::from(local.is_folder())]);
        bytes.extend(local.inode().number.to_le_bytes());
        bytes.extend(local.inode().born.to_le_bytes());
        if let Local::File(file) = local {
            bytes.extend(file.stamp.size.to_le_bytes());
            bytes.extend(file.stamp.modified.to_le_bytes());
            bytes.push(u8::from(file.executable));
        }
    }
    bytes.push(0);
    for seen in scan.seen.values() {
        bytes.extend(seen.ctime_ms.to_le_bytes());
    }
    for path in &scan.blocked {
        bytes.extend(path.bytes().chain([0]));
    }
    u128::from_le_bytes(*node_base::sha256(&bytes).0.first_chunk().expect("32 bytes"))
}
