//! The planner's input: the local tree, the remote tree, and the base as of the last sync.
//!
//! Paths are relative to the synced folder, without a leading slash. Every ancestor of an entry is
//! an entry too, so iteration visits parents first.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{Sha256, Timestamp};
use serde::{Deserialize, Serialize};

/// The identity of a file or folder in its file system.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Inode {
    /// 0 where the platform has none.
    pub number: u64,
    /// The birth time in nanoseconds since 1970, which tells apart two uses of one number. 0 where
    /// it is not known.
    pub born: i64,
}

impl Inode {
    /// Whether the numbers agree and the birth times do not disagree.
    pub fn may_be(self, other: Self) -> bool {
        let is_same_age = self.born == other.born || self.born == 0 || other.born == 0;
        self.number != 0 && self.number == other.number && is_same_age
    }
}

/// The metadata that shows a file to be unchanged without reading it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Stamp {
    pub size: u64,
    /// Nanoseconds since 1970.
    pub modified: i64,
    pub inode: Inode,
}

/// A piece of a file's content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chunk {
    pub hash: Sha256,
    pub size: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LocalFile {
    pub stamp: Stamp,
    pub executable: bool,
    /// The result of what a [`crate::ContentCheck`] asked for.
    pub same_as_base: Option<bool>,
    pub same_as_remote: Option<bool>,
}

/// A local item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Local {
    Folder(Inode),
    File(LocalFile),
}

impl Local {
    pub fn is_folder(&self) -> bool {
        matches!(self, Self::Folder(_))
    }

    pub fn inode(&self) -> Inode {
        match self {
            Self::Folder(inode) => *inode,
            Self::File(file) => file.stamp.inode,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoteFile {
    pub id: String,
    pub version_id: String,
    pub size: u64,
    pub checksum: Option<Sha256>,
    /// This and `executable` are absent if the change feed did not include them.
    pub modified: Option<Timestamp>,
    pub executable: Option<bool>,
}

/// An item on the server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Remote {
    /// The folder's id.
    Folder(String),
    File(RemoteFile),
}

impl Remote {
    pub fn is_folder(&self) -> bool {
        matches!(self, Self::Folder(_))
    }

    pub fn id(&self) -> &str {
        match self {
            Self::Folder(id) => id,
            Self::File(file) => &file.id,
        }
    }
}

/// A file as of its last sync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BaseFile {
    /// Empty if the local file did not follow its move on the server.
    pub id: String,
    pub version_id: String,
    pub stamp: Stamp,
    pub executable: bool,
}

/// An item as of its last sync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Base {
    Folder { id: String, inode: Inode },
    File(BaseFile),
}

impl Base {
    pub fn is_folder(&self) -> bool {
        matches!(self, Self::Folder { .. })
    }

    pub fn inode(&self) -> Inode {
        match self {
            Self::Folder { inode, .. } => *inode,
            Self::File(file) => file.stamp.inode,
        }
    }

    pub fn id(&self) -> &str {
        match self {
            Self::Folder { id, .. } => id,
            Self::File(file) => &file.id,
        }
    }
}

/// The three trees, and what the planner must know about items outside them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Trees {
    pub local: BTreeMap<String, Local>,
    pub remote: BTreeMap<String, Remote>,
    pub base: BTreeMap<String, Base>,
    /// The previous base, if the server has just turned out to be restored from a backup.
    pub before: BTreeMap<String, Base>,
    /// Paths that are left out of `remote` because they are not selected or cannot be stored
    /// locally. Their ancestors are never deleted on the server.
    pub left_there: BTreeSet<String>,
    /// Local items that are left out of `local` because of their names, with their paths.
    pub left_here: BTreeMap<Inode, String>,
    /// Local paths that are taken by a link, or could not be read. What is at and below them is
    /// unknown, not deleted.
    pub blocked: BTreeSet<String>,
    /// The pairs of [`crate::possible_copies`] that have the same content.
    pub copies: BTreeSet<(String, String)>,
    /// Local files whose rename the system has reported, each with a local path that it has left.
    /// The earliest of a file's paths comes first.
    pub renamed: Vec<(String, String)>,
    /// Local files that were renamed at the moment when another folder lost a file, with those
    /// folders.
    pub moved_from: BTreeMap<String, Vec<String>>,
    /// The previous paths, by id, of files that were renamed to a backup name moments ago.
    pub set_aside: BTreeMap<String, String>,
    /// The base paths of files that were created moments ago, have left, and may have been drafts.
    pub fresh: BTreeSet<String>,
    /// For partial trees, by folder: a lower bound of the synced files at any depth below it that
    /// exist locally and are left out. The root is the empty path. A bound that is too low only
    /// makes the deletion guard hold more.
    pub omitted: BTreeMap<String, usize>,
    /// The local side is known never to number its items again.
    pub keeps_numbers: bool,
}

impl Trees {
    /// Returns the base entries whose path has no local item.
    pub fn missing(&self) -> impl Iterator<Item = (&String, &Base)> {
        self.base.iter().filter(|it| !self.local.contains_key(it.0))
    }

    /// Returns the paths on the server, by id.
    pub fn remote_paths(&self) -> BTreeMap<&str, &str> {
        self.remote.iter().map(|(path, remote)| (remote.id(), path.as_str())).collect()
    }

    /// Replaces each local executable bit with that of the base, or else the server's.
    pub(crate) fn ignore_marks(&mut self) {
        for (path, local) in &mut self.local {
            let Local::File(file) = local else { continue };
            file.executable = match (self.base.get(path), self.remote.get(path)) {
                (Some(Base::File(base)), _) => base.executable,
                (_, Some(Remote::File(remote))) => remote.executable.unwrap_or_default(),
                (_, _) => false,
            };
        }
    }

    /// Leaves the paths that `is_out` accepts out of all three trees.
    pub fn leave_out(&mut self, is_out: impl Fn(&str) -> bool) {
        self.local.retain(|path, _| !is_out(path));
        self.base.retain(|path, _| !is_out(path));
        self.left_there.extend(self.remote.keys().filter(|path| is_out(path)).cloned());
        self.remote.retain(|path, _| !is_out(path));
    }

    /// The path of the item with this inode, if it is among those left out because of their names.
    pub(crate) fn left_at(&self, inode: Inode) -> Option<&str> {
        let all = Inode { born: i64::MIN, ..inode }..=Inode { born: i64::MAX, ..inode };
        let found = self.left_here.range(all).find(|(left, _)| left.may_be(inode));
        found.map(|(_, path)| path.as_str())
    }

    /// Whether no remote item below a folder is left out.
    pub(crate) fn shows_all_below(&self, path: &str) -> bool {
        !has_below(&self.left_there, path)
    }
}

/// A base stamp is one nanosecond late when only its content has to be compared again.
pub fn is_edited(was: Stamp, now: Stamp) -> bool {
    (was.size, was.inode) != (now.size, now.inode) || was.modified.abs_diff(now.modified) > 1
}

/// Returns the paths at or below which the disk differs from the base.
pub fn changed_locally(trees: &Trees) -> BTreeSet<&str> {
    let is_changed = |(path, now): &(&String, &Local)| match (trees.base.get(*path), now) {
        (Some(Base::File(was)), Local::File(now)) => is_edited(was.stamp, now.stamp),
        (was, _) => was.is_none_or(|it| it.inode() != now.inode()),
    };
    let changed = trees.local.iter().filter(is_changed).map(|it| it.0);
    changed.chain(trees.missing().map(|it| it.0)).flat_map(|path| chain(path)).collect()
}

/// Whether the local file is unchanged since its last sync.
pub(crate) fn untouched(local: &LocalFile, base: &BaseFile) -> bool {
    local.stamp == base.stamp || local.same_as_base == Some(true)
}

/// Whether the remote file is unchanged since its last sync.
pub(crate) fn current(remote: &RemoteFile, base: &BaseFile) -> bool {
    remote.id == base.id && remote.version_id == base.version_id
}

pub(crate) fn parent(path: &str) -> Option<&str> {
    path.rsplit_once('/').map(|(folder, _)| folder)
}

/// A path's folder and name. The folder of a top-level entry is the empty path.
pub fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

/// The inverse of [`split`].
pub fn join(folder: &str, name: &str) -> String {
    if folder.is_empty() { name.to_owned() } else { format!("{folder}/{name}") }
}

/// Whether a path, or a folder above it, is among `paths`.
pub fn is_within(paths: &BTreeSet<String>, path: &str) -> bool {
    !paths.is_empty() && ancestors(path).chain([path]).any(|at| paths.contains(at))
}

/// Where a base entry goes in a [`crate::Step::Rebase`]; `None` if it is dropped. The nearest
/// listed path at or above it decides.
pub fn rebased(paths: &BTreeMap<String, Option<String>>, path: &str) -> Option<String> {
    let mut above = std::iter::successors(Some(path), |at| parent(at));
    match above.find_map(|at| paths.get_key_value(at)) {
        Some((from, to)) => Some(format!("{}{}", to.as_ref()?, &path[from.len()..])),
        None => Some(path.to_owned()),
    }
}

/// The folders above a path, outermost first.
pub(crate) fn ancestors(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/').map(|(at, _)| &path[..at])
}

/// Returns a path and those above it, outermost first, without the root.
pub fn chain(path: &str) -> impl Iterator<Item = &str> {
    ancestors(path).chain([path]).filter(|path| !path.is_empty())
}

/// Whether one of `paths` is inside a folder.
pub(crate) fn has_below(paths: &BTreeSet<String>, folder: &str) -> bool {
    // `0` is the character after `/`.
    paths.range(format!("{folder}/")..format!("{folder}0")).next().is_some()
}

/// The entries at and below a path.
pub(crate) fn below<'a, T>(
    tree: &'a BTreeMap<String, T>,
    path: &'a str,
) -> impl Iterator<Item = (&'a String, &'a T)> {
    // `0` is the character after `/`.
    let inside = format!("{path}/")..format!("{path}0");
    tree.get_key_value(path).into_iter().chain(tree.range(inside))
}

/// Moves the subtree at `from`, and returns its new paths.
pub fn rename<T>(tree: &mut BTreeMap<String, T>, from: &str, to: &str) -> Vec<String> {
    let paths: Vec<String> = below(tree, from).map(|(path, _)| path.clone()).collect();
    let mut new = Vec::with_capacity(paths.len());
    for path in paths {
        if let Some(entry) = tree.remove(&path) {
            let place = format!("{to}{}", &path[from.len()..]);
            tree.insert(place.clone(), entry);
            new.push(place);
        }
    }
    new
}
