//! Decides what becomes of the files in a directory that no base describes: an existing copy of the
//! share, or a restored backup. Such a directory says nothing about what its user did.
//!
//! A file is *identical* if the share has its content at its path now. It is *outdated* if the
//! share has replaced, moved or deleted it. Every other file is *new*.

mod folders;
mod history;

use std::collections::{BTreeMap, BTreeSet};

use node_base::Sha256;

use self::folders::Folder;
use self::history::{HistoryIndex, Ids};
pub use self::history::{ItemPlace, KnownItem, KnownVersion, ShareHistory};
use crate::names::Folding;
use crate::tree::{ancestors, join, split};

/// Unrelated files often have the same content if it is shorter than this many bytes.
const DISTINCTIVE_SIZE: u64 = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CopiedFile {
    pub size: u64,
    /// `None` if it cannot be read, or no version has its size.
    pub checksum: Option<Sha256>,
}

/// The items of a directory, by path.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExistingCopy {
    /// The folders, each with its id if it is synced.
    pub folders: BTreeMap<String, Option<String>>,
    /// The files to decide on.
    pub files: BTreeMap<String, CopiedFile>,
    /// The ids of the other files, which are synced.
    pub synced: BTreeMap<String, String>,
}

/// What to do with a copy before its first pass.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CopyPlan {
    pub identical: BTreeSet<String>,
    /// With the ids of the file and of the version that have the content.
    pub outdated: BTreeMap<String, (String, String)>,
    pub new: BTreeSet<String>,
    /// The folders that the share lacks, and in which nothing stays.
    pub outdated_folders: BTreeSet<String>,
    /// The new files and folders that follow a moved folder, with their destinations.
    pub moves: BTreeMap<String, String>,
    /// The restricted items that new files and folders may come from. Each is given as its id, and
    /// then those of the restricted items at and above it, nearest first.
    pub origins: BTreeMap<String, Vec<Vec<String>>>,
}

/// `root` is the id of the synced folder, and `folding` how the share compares names.
pub fn plan_copy(
    copy: &ExistingCopy,
    history: &ShareHistory,
    root: &str,
    folding: Folding,
) -> CopyPlan {
    let mut planner = CopyPlanner {
        copy,
        index: HistoryIndex::new(history, root, folding),
        folders: BTreeMap::new(),
        present: copy.synced.values().map(String::as_str).collect(),
        plan: CopyPlan::default(),
    };
    planner.resolve_folders();
    let mut unplaced = Vec::new();
    for (path, file) in &copy.files {
        if !planner.match_in_place(path, *file) {
            unplaced.push((path.as_str(), *file));
        }
    }
    planner.match_elsewhere(&unplaced);
    planner.direct_folders();
    planner.direct_new_files();
    planner.finish_folders();
    planner.plan
}

struct CopyPlanner<'a> {
    copy: &'a ExistingCopy,
    index: HistoryIndex<'a>,
    /// By local path. It includes the root.
    folders: BTreeMap<&'a str, Folder<'a>>,
    /// The items that the copy is known to have at one of their places.
    present: Ids<'a>,
    plan: CopyPlan,
}

impl CopiedFile {
    fn is_version(self, version: &KnownVersion) -> bool {
        self.size == version.size
            && (self.size == 0 || self.checksum.is_some() && self.checksum == version.checksum)
    }
}

impl<'a> CopyPlanner<'a> {
    /// Returns the files that have or had a path, each after its folder's id.
    fn ever_at(&self, path: &str) -> Vec<(&'a str, &'a str)> {
        let ((folder, name), mut found) = (split(path), Vec::new());
        for &folder in self.folders.get(folder).into_iter().flat_map(|folder| &folder.ids) {
            found
                .extend(self.index.ever_at(folder, name, false).into_iter().map(|id| (folder, id)));
        }
        found
    }

    /// Returns the same for the file that has the path now.
    fn now_at(&self, path: &str) -> Option<(&'a str, &'a str)> {
        let (folder, name) = split(path);
        let folder = self.folders.get(folder)?.occupant?;
        Some((folder, self.index.now_at(folder, name, false)?))
    }

    fn versions(&self, id: &str) -> &'a [KnownVersion] {
        self.index.item(id).map(|item| item.versions.as_slice()).unwrap_or_default()
    }

    /// Returns whether an item that has or had the file's path accounts for its content.
    fn match_in_place(&mut self, path: &'a str, file: CopiedFile) -> bool {
        // Without a checksum, the pass compares the chunks.
        let is_current = |version: &KnownVersion| {
            file.is_version(version) || version.checksum.is_none() && version.size == file.size
        };
        let current =
            self.now_at(path).filter(|it| self.versions(it.1).first().is_some_and(is_current));
        let mut matches = Vec::from_iter(current);
        if current.is_some() {
            self.plan.identical.insert(path.to_owned());
        } else {
            for (folder, id) in self.ever_at(path) {
                if let Some(version) = self.versions(id).iter().find(|it| file.is_version(it)) {
                    self.plan.outdated.insert(path.to_owned(), (id.to_owned(), version.id.clone()));
                    matches.push((folder, id));
                }
            }
        }
        for &(folder, id) in &matches {
            self.present.insert(id);
            self.confirm(split(path).0, folder);
        }
        !matches.is_empty()
    }

    /// Returns the versions elsewhere whose content is not the file's by coincidence.
    fn holders(&self, path: &str, file: CopiedFile) -> Vec<(&'a str, &'a KnownVersion)> {
        let key = |name: &str| self.index.folding.key(name);
        let has_name = |id: &str| {
            let place = self.index.item(id).and_then(|item| item.place.as_ref());
            place.is_some_and(|place| key(&place.name) == key(split(path).1))
        };
        let all = self.index.holders(file.checksum).iter().copied();
        all.filter(|(id, _)| file.size >= DISTINCTIVE_SIZE || has_name(id)).collect()
    }

    /// The share may have content at another path without a record of the move. That file is
    /// outdated if the sync brings its item here, unless it is a second copy of the item, or a part
    /// of new work, such as the licence of a new project.
    fn match_elsewhere(&mut self, files: &[(&'a str, CopiedFile)]) {
        let new_top = |path: &'a str| {
            ancestors(path).find(|at| self.folders.get(at).is_none_or(|it| it.ids.is_empty()))
        };
        let unknown = files.iter().filter(|(path, file)| self.holders(path, *file).is_empty());
        let new_work: BTreeSet<&str> = unknown.filter_map(|(path, _)| new_top(path)).collect();
        let moved = |&(path, file): &(&'a str, CopiedFile)| {
            let holders = self.holders(path, file);
            let is_own = holders.iter().any(|(id, _)| self.present.contains(id))
                || new_top(path).is_some_and(|top| new_work.contains(top));
            (path, holders.into_iter().find(|it| !is_own && self.index.is_synced_here(it.0)))
        };
        for (path, holder) in Vec::from_iter(files.iter().map(moved)) {
            if let Some((id, version)) = holder {
                self.plan.outdated.insert(path.to_owned(), (id.to_owned(), version.id.clone()));
            } else {
                self.plan.new.insert(path.to_owned());
            }
        }
    }

    /// A new file follows its folder. It may also be an edit or a copy of a restricted file.
    fn direct_new_files(&mut self) {
        for path in self.plan.new.clone() {
            let (folder_path, name) = split(&path);
            let Some(folder) = self.folders.get(folder_path) else { continue };
            let is_stricter = |id: &&'a str| {
                let own = self.index.restrictions(id);
                !own.is_subset(&folder.covered) || !own.is_subset(&folder.target.restrictions)
            };
            let occupant = self.now_at(&path).map(|(_, id)| id);
            let former = self.ever_at(&path).into_iter().map(|(_, id)| id);
            let former = former.filter(|id| !self.present.contains(id) && Some(*id) != occupant);
            let mut origins: Ids<'a> = former.filter(is_stricter).collect();
            let holders = self.holders(&path, self.copy.files[&path]);
            let is_secret = holders.iter().all(|(id, _)| is_stricter(id));
            origins.extend(holders.first().filter(|_| is_secret).map(|(id, _)| *id));
            origins.extend(&folder.uncovered);
            if folder.target.path != folder_path {
                self.plan.moves.insert(path.clone(), join(&folder.target.path, name));
            }
            self.add_origins(&path, &origins);
        }
    }

    fn add_origins(&mut self, path: &str, origins: &Ids<'a>) {
        for &id in origins {
            let restricted = self.index.restrictions(id);
            let above = self.index.chain(id).into_iter().filter(|id| restricted.contains(id));
            let ids = std::iter::once(id).chain(above).map(str::to_owned).collect();
            self.plan.origins.entry(path.to_owned()).or_default().push(ids);
        }
    }
}
