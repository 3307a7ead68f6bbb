//! Lists the synced folder.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use api_sync_core::{Local, LocalFile, rename};
use node_base::{Name, NamePolicy};

use crate::failure::Failure;
use crate::local::disk::{self, Entry, Kind, Seen};
use crate::local::filter::Selection;
use crate::local::trash;
use crate::local::watcher::Watcher;

/// What content on its way is called; such files are never kept in step.
const PART_PREFIX: &str = ".scaidrive-";
const PART_SUFFIX: &str = ".part";

/// The name of content on its way to `path` in this version, beside its target.
pub(crate) fn part_name(path: &str, version_id: &str) -> String {
    let name = path.rsplit('/').next().unwrap_or(path);
    let hash = node_base::sha256(format!("{name}\0{version_id}").as_bytes()).to_string();
    format!("{PART_PREFIX}{}{PART_SUFFIX}", &hash[..16])
}

pub(crate) fn is_part(name: &str) -> bool {
    name.starts_with(PART_PREFIX) && name.ends_with(PART_SUFFIX)
}

/// A name on the disk as the tree has it. One that the share refuses stays as it is: the planner
/// tells why it is left alone.
pub(crate) fn spelt(on_disk: &str, policy: NamePolicy) -> String {
    let name = Name::new(on_disk, policy);
    name.map_or_else(|_| on_disk.to_owned(), |name| name.as_str().to_owned())
}

/// The path of something in a folder; the root is the empty one.
pub(crate) fn path_of(folder: &str, name: &str) -> String {
    if folder.is_empty() { name.to_owned() } else { format!("{folder}/{name}") }
}

/// A local item that is not synced because of its name or path.
#[derive(Debug, Clone)]
pub(crate) struct Excluded {
    pub(crate) path: String,
    pub(crate) disk: PathBuf,
    pub(crate) kind: Kind,
}

/// Something here that is left alone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LeftAlone {
    pub(crate) path: String,
    pub(crate) reason: String,
    /// Somebody's files, and not a link or a thing of this program's.
    pub(crate) is_content: bool,
}

impl std::fmt::Display for LeftAlone {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "skipped: {}: {}", self.path, self.reason)
    }
}

/// What was found.
#[derive(Debug, Default)]
pub(crate) struct Scan {
    pub(crate) tree: BTreeMap<String, Local>,
    pub(crate) left_alone: Vec<LeftAlone>,
    /// What could not be looked at or read.
    pub(crate) problems: Vec<Failure>,
    /// Paths whose place is taken by something that is left alone, or that could not be looked at:
    /// the other side's things of that name stay where they are.
    pub(crate) blocked: BTreeSet<String>,
    /// Names on this disk, where they are written otherwise than in the tree.
    pub(crate) spellings: BTreeMap<String, String>,
    /// The topmost items that are excluded, or whose name is not UTF-8.
    pub(crate) excluded: Vec<Excluded>,
    /// Content on its way, left by earlier runs.
    pub(crate) parts: Vec<PathBuf>,
    /// The files.
    pub(crate) seen: BTreeMap<String, Seen>,
    /// Nothing came into a folder or left it while this looked.
    pub(crate) is_calm: bool,
}

impl Scan {
    /// Takes note that something was given another name here, as the tree has it.
    pub(crate) fn moved(&mut self, from: &str, to: &str) {
        rename(&mut self.tree, from, to);
        rename(&mut self.seen, from, to);
        rename(&mut self.spellings, from, to);
        self.spellings.remove(to);
    }

    /// Where something of the tree is, below the root.
    pub(crate) fn on_disk(&self, path: &str) -> PathBuf {
        if self.spellings.is_empty() {
            return PathBuf::from(path);
        }
        let mut at = PathBuf::new();
        let ends = path.match_indices('/').map(|(end, _)| end).chain([path.len()]);
        let mut start = 0;
        for end in ends {
            at.push(self.spellings.get(&path[..end]).map_or(&path[start..end], String::as_str));
            start = end + 1;
        }
        at
    }
}

/// Looks at everything below `root` that is selected; a watcher spares it the folders in which
/// nothing has changed.
///
/// # Errors
/// The root itself cannot be listed; what else cannot is left alone and told.
pub(crate) fn scan(
    root: &Path,
    policy: NamePolicy,
    selection: &Selection,
    watcher: Option<&Watcher>,
) -> io::Result<Scan> {
    let list = |path: &str, folder: &Path| match watcher {
        Some(watcher) => watcher.list(path, folder),
        None => disk::list(folder),
    };
    if let Some(watcher) = watcher {
        watcher.begin(selection);
    }
    let mut scan = Scan::default();
    let mut folders = vec![(root.to_owned(), disk::stirred(root))];
    let top = list("", root)?;
    // Explicit, so that a deep tree does not need a deep stack.
    let mut open = vec![(String::new(), root.to_owned(), top)];
    while let Some((path, folder, entries)) = open.pop() {
        for entry in entries {
            let shown = entry.shown.clone();
            let Some((at, true)) = scan.take(&path, &folder, entry, policy, selection) else {
                continue;
            };
            let below = folder.join(shown);
            if selection.own.contains(&below) {
                scan.block(&at);
                let reason = "it holds scaidrive's own settings or state".to_owned();
                scan.left_alone.push(LeftAlone { path: at, reason, is_content: false });
                continue;
            }
            let stirred = disk::stirred(&below);
            if let Some((inode, _)) = stirred {
                // Another disk may have been mounted there since the folder around it was listed.
                scan.tree.insert(at.clone(), Local::Folder(inode));
            }
            folders.push((below.clone(), stirred));
            match list(&at, &below) {
                Ok(entries) => open.push((at, below, entries)),
                Err(error) => {
                    scan.block(&at);
                    scan.problems.push(Failure::file("listing", &below, &error));
                }
            }
        }
    }
    let is_quiet = watcher.is_none_or(Watcher::end);
    scan.is_calm = is_quiet && folders.iter().all(|(folder, was)| disk::stirred(folder) == *was);
    Ok(scan)
}

impl Scan {
    fn block(&mut self, path: &str) {
        self.tree.remove(path);
        self.blocked.insert(path.to_owned());
    }

    /// Enters one entry; its path, and whether it is a folder to look into.
    fn take(
        &mut self,
        parent: &str,
        folder: &Path,
        entry: Entry,
        policy: NamePolicy,
        selection: &Selection,
    ) -> Option<(String, bool)> {
        let Some(on_disk) = entry.name else {
            let path = path_of(parent, &entry.shown);
            let disk = folder.join(&entry.shown);
            self.excluded.extend(entry.kind.map(|kind| Excluded {
                path: path.clone(),
                disk,
                kind,
            }));
            let reason = "its name is not UTF-8".to_owned();
            self.left_alone.push(LeftAlone { path, reason, is_content: true });
            return None;
        };
        if is_part(&on_disk) {
            self.parts.push(folder.join(&on_disk));
            return None;
        }
        let name = spelt(&on_disk, policy);
        let path = path_of(parent, &name);
        let is_folder = matches!(entry.kind, Ok(Kind::Folder { .. }));
        if name == trash::FOLDER {
            self.block(&path);
            return None;
        }
        if !selection.takes(&path, is_folder) {
            // It is in the way of the server's item of the other kind.
            if selection.takes(&path, !is_folder) {
                self.block(&path);
            }
            let disk = folder.join(on_disk);
            self.excluded.extend(entry.kind.map(|kind| Excluded { path, disk, kind }));
            return None;
        }
        if self.tree.contains_key(&path) || self.blocked.contains(&path) {
            // Which of them was in step cannot be told: neither is.
            self.block(&path);
            let reason = "another local name differs from it only in its Unicode form".to_owned();
            let path = path_of(parent, &on_disk);
            self.left_alone.push(LeftAlone { path, reason, is_content: true });
            return None;
        }
        let kind = match entry.kind {
            Ok(kind) => kind,
            Err(error) => {
                self.block(&path);
                self.problems.push(Failure::file("reading", &folder.join(on_disk), &error));
                return None;
            }
        };
        if name != on_disk {
            self.spellings.insert(path.clone(), on_disk);
        }
        match kind {
            Kind::Folder { inode } => {
                self.tree.insert(path.clone(), Local::Folder(inode));
                Some((path, true))
            }
            Kind::File { seen, executable } => {
                self.seen.insert(path.clone(), seen);
                let (stamp, same_as_base, same_as_remote) = (seen.stamp, None, None);
                let file = LocalFile { stamp, executable, same_as_base, same_as_remote };
                self.tree.insert(path.clone(), Local::File(file));
                Some((path, false))
            }
            Kind::Other => {
                self.block(&path);
                let reason = "symbolic links and special files are not synced".to_owned();
                self.left_alone.push(LeftAlone { path, reason, is_content: false });
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use node_base::NamePolicy;

    use super::{Selection, part_name, scan};
    use crate::local::disk;

    #[test]
    fn names_are_entered_as_the_share_writes_them_and_found_as_the_disk_does() {
        let folder = tempfile::tempdir().expect("a folder");
        let decomposed = "u\u{308}ber";
        disk::make_folder(&folder.path().join(decomposed)).expect("made");
        let file = folder.path().join(decomposed).join("x");
        disk::write_private(&file, b"x").expect("written");
        let part = part_name("x", "ver_1");
        disk::write_private(&folder.path().join(&part), b"x").expect("written");
        let found = scan(folder.path(), NamePolicy::Portable, &Selection::default(), None);
        let found = found.expect("listed");
        assert_eq!(found.tree.keys().collect::<Vec<_>>(), ["über", "über/x"]);
        assert_eq!(folder.path().join(found.on_disk("über/x")), file);
        assert_eq!(found.parts, [folder.path().join(part)]);
        let found =
            scan(folder.path(), NamePolicy::Any, &Selection::default(), None).expect("listed");
        assert!(found.tree.contains_key(decomposed));
    }
}
