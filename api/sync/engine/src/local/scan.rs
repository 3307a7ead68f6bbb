//! Lists the synced folder. A path that cannot be read is blocked, and never counts as deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use api_language::Message;
use api_sync_core::{Local, LocalFile, NameProblem, normalised, rename, split};
use node_base::{Name, NamePolicy};

use crate::failure::{Failure, SkipCause, skip_message};
use crate::host::Host;
use crate::local::disk::{Entry, FileStat, Kind};
use crate::local::filter::Selection;
use crate::local::{editors, filter_backup, trash};

/// Partial downloads have such names, and are never synced.
pub(super) const PART_PREFIX: &str = ".scaidrive-";
pub(super) const PART_SUFFIX: &str = ".part";

/// Returns the name of the partial download of one version of `path`.
pub fn part_name(path: &str, version_id: &str) -> String {
    let name = path.rsplit('/').next().unwrap_or(path);
    let hash = node_base::sha256(format!("{name}\0{version_id}").as_bytes()).to_string();
    format!("{PART_PREFIX}{}{PART_SUFFIX}", &hash[..16])
}

/// Names the empty part that keeps a file's permissions from its rename to a conflict copy until
/// the server's version takes its place.
pub(crate) fn template_name(path: &str) -> String {
    part_name(path, "permissions")
}

/// Returns the empty part which shows that a displacement has made the conflict copy at `copy`.
pub(crate) fn copy_marker(copy: &Path) -> PathBuf {
    let name = copy.file_name().unwrap_or_default().to_string_lossy();
    copy.with_file_name(part_name(&normalised(&name), "copy"))
}

pub fn is_part(name: &str) -> bool {
    name.starts_with(PART_PREFIX) && name.ends_with(PART_SUFFIX)
}

/// Whether sync keeps its own data under this name. Such an item is never synced.
pub fn is_reserved(name: &str) -> bool {
    name == trash::FOLDER || filter_backup::is_filter_file(name)
}

/// Normalizes a name for the tree. An invalid name stays as it is, for the planner to report.
pub fn normalize_name(on_disk: &str, policy: NamePolicy) -> String {
    let name = Name::new(on_disk, policy);
    name.map_or_else(|_| on_disk.to_owned(), |name| name.as_str().to_owned())
}

/// The root folder is the empty path.
pub fn path_of(folder: &str, name: &str) -> String {
    if folder.is_empty() { name.to_owned() } else { [folder, "/", name].concat() }
}

/// A local item that is not synced because of its name or path.
#[derive(Debug, Clone)]
pub struct Excluded {
    pub path: String,
    pub disk: PathBuf,
    pub kind: Kind,
}

/// An item that is not synced, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SkippedItem {
    pub path: String,
    pub reason: Message,
    pub cause: SkipCause,
}

impl std::fmt::Display for SkippedItem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "skipped: {}: {}", self.path, self.reason)
    }
}

#[derive(Debug, Clone, Default)]
pub struct Scan {
    pub tree: BTreeMap<String, Local>,
    pub left_alone: Vec<SkippedItem>,
    pub problems: Vec<Failure>,
    /// Skipped or unreadable paths. Remote items at these paths are left untouched.
    pub blocked: BTreeSet<String>,
    /// The names on disk that differ from their normalized form, by path.
    pub spellings: BTreeMap<String, String>,
    /// The topmost items that are excluded or whose name is not UTF-8, and all lock files.
    pub excluded: Vec<Excluded>,
    /// Partial downloads of earlier runs.
    pub parts: Vec<PathBuf>,
    /// The metadata of each file.
    pub seen: BTreeMap<String, FileStat>,
    /// No folder gained or lost an entry during the scan.
    pub is_stable: bool,
    /// For one folder whose events arrive late: the latest change time in its previous listing.
    pub listed_until: Option<i64>,
}

impl Scan {
    /// Records a local rename.
    pub fn moved(&mut self, from: &str, to: &str) {
        rename(&mut self.tree, from, to);
        rename(&mut self.seen, from, to);
        rename(&mut self.spellings, from, to);
        self.spellings.remove(to);
    }

    /// Converts a path of the tree to its spelling on disk.
    pub fn on_disk(&self, path: &str) -> PathBuf {
        on_disk(&self.spellings, path)
    }

    /// Adds the scan of other folders. A path that either scan blocks is blocked.
    pub fn absorb(&mut self, other: Self) {
        self.tree.extend(other.tree.into_iter().filter(|(path, _)| !self.blocked.contains(path)));
        other.blocked.iter().for_each(|path| self.block(path));
        self.left_alone.extend(other.left_alone);
        self.problems.extend(other.problems);
        self.spellings.extend(other.spellings);
        self.excluded.extend(other.excluded);
        self.parts.extend(other.parts);
        self.seen.extend(other.seen);
    }
}

pub(super) fn on_disk(spellings: &BTreeMap<String, String>, path: &str) -> PathBuf {
    let mut at = PathBuf::with_capacity(path.len());
    let ends = path.match_indices('/').map(|(end, _)| end).chain([path.len()]);
    let mut start = 0;
    for end in ends {
        at.push(spellings.get(&path[..end]).map_or(&path[start..end], String::as_str));
        start = end + 1;
    }
    at
}

/// Reads everything that is selected below `root` into memory.
///
/// # Errors
/// The root cannot be listed. Any other such folder is blocked and reported in the problems.
pub fn scan(
    host: &Host,
    root: &Path,
    policy: NamePolicy,
    selection: &Selection,
) -> io::Result<Scan> {
    let (mut all, mut open) = (Scan::default(), vec![(String::new(), root.to_owned())]);
    while let Some((path, folder)) = open.pop() {
        let scan = match Scan::of_folder(host, &path, &folder, policy, selection) {
            Err(error) if !path.is_empty() => Scan::unreadable(&path, &folder, &error),
            other => other?,
        };
        for (path, _) in scan.tree.iter().filter(|(_, local)| local.is_folder()) {
            let name = scan.spellings.get(path).map_or(split(path).1, String::as_str);
            open.push((path.clone(), folder.join(name)));
        }
        all.absorb(scan);
    }
    Ok(all)
}

impl Scan {
    /// Lists the direct children of `folder`, which is `path` in the tree.
    pub(crate) fn of_folder(
        host: &Host,
        path: &str,
        folder: &Path,
        policy: NamePolicy,
        selection: &Selection,
    ) -> io::Result<Self> {
        let mut scan = Self::default();
        for entry in host.list(folder)? {
            scan.add_entry(path, folder, entry, policy, selection);
        }
        Ok(scan)
    }

    /// Returns the scan of a folder that cannot be listed.
    pub(super) fn unreadable(path: &str, folder: &Path, error: &io::Error) -> Self {
        let problems = vec![Failure::file("listing", folder, error)];
        Self { blocked: [path.to_owned()].into(), problems, ..Self::default() }
    }

    fn block(&mut self, path: &str) {
        self.tree.remove(path);
        self.blocked.insert(path.to_owned());
    }

    fn skip(&mut self, path: String, cause: SkipCause, reason: &str) {
        self.left_alone.push(SkippedItem { path, reason: reason.into(), cause });
    }

    fn add_undecodable(
        &mut self,
        parent: &str,
        folder: &Path,
        entry: Entry,
        selection: &Selection,
    ) {
        let (path, disk) = (path_of(parent, &entry.shown), folder.join(&entry.shown));
        if selection.takes(&path, matches!(entry.kind, Ok(Kind::Folder { .. }))) {
            self.skip(path.clone(), SkipCause::NameNotSupported, "its name is not UTF-8");
        }
        self.excluded.extend(entry.kind.map(|kind| Excluded { path, disk, kind }));
    }

    fn add_entry(
        &mut self,
        parent: &str,
        folder: &Path,
        entry: Entry,
        policy: NamePolicy,
        selection: &Selection,
    ) {
        let is_folder = matches!(entry.kind, Ok(Kind::Folder { .. }));
        let Some(on_disk) = entry.name else {
            return self.add_undecodable(parent, folder, entry, selection);
        };
        if is_part(&on_disk) {
            self.parts.push(folder.join(&on_disk));
            return;
        }
        let name = normalize_name(&on_disk, policy);
        let path = path_of(parent, &name);
        if is_reserved(&name) {
            self.block(&path);
            return;
        }
        if !selection.takes(&path, is_folder) {
            // It is in the way of the server's item of the other kind.
            if selection.takes(&path, !is_folder) {
                self.block(&path);
            }
            let disk = folder.join(on_disk);
            self.excluded.extend(entry.kind.map(|kind| Excluded { path, disk, kind }));
            return;
        }
        if let Some(&kind) = entry.kind.as_ref().ok().filter(|_| editors::is_lock_file(&name)) {
            self.excluded.push(Excluded { path: path.clone(), disk: folder.join(&on_disk), kind });
        }
        if self.tree.contains_key(&path) || self.blocked.contains(&path) {
            // Either of the two could be the synced item, so both are skipped.
            self.block(&path);
            let other = path_of(parent, self.spellings.get(&path).unwrap_or(&name));
            let reason = skip_message(&NameProblem::Clash(other), &path, policy);
            let path = path_of(parent, &on_disk);
            self.left_alone.push(SkippedItem { path, reason, cause: SkipCause::NameClash });
            return;
        }
        let kind = match entry.kind {
            Ok(kind) => kind,
            Err(error) => {
                self.block(&path);
                self.problems.push(Failure::file("reading", &folder.join(on_disk), &error));
                return;
            }
        };
        let is_own = is_folder && selection.own.contains(&folder.join(&on_disk));
        if name != on_disk {
            self.spellings.insert(path.clone(), on_disk);
        }
        match kind {
            Kind::Folder { .. } if is_own => {
                self.block(&path);
                self.skip(path, SkipCause::OwnFolder, "it holds scaidrive's own settings or state");
            }
            Kind::Folder { inode } => {
                self.tree.insert(path, Local::Folder(inode));
            }
            Kind::File { seen, executable } => {
                self.seen.insert(path.clone(), seen);
                let (stamp, same_as_base, same_as_remote) = (seen.stamp, None, None);
                let file = LocalFile { stamp, executable, same_as_base, same_as_remote };
                self.tree.insert(path, Local::File(file));
            }
            Kind::Other => {
                self.block(&path);
                self.skip(path, SkipCause::Link, "symbolic links and special files are not synced");
            }
        }
    }
}
