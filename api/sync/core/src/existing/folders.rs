//! Finds which of the share's folders each folder of a copy is, and where its new files belong.

use std::collections::{BTreeMap, BTreeSet};

use super::CopyPlanner;
use super::history::Ids;
use crate::tree::{ancestors, join, split};

/// A folder of the copy.
#[derive(Default)]
pub(super) struct Folder<'a> {
    /// The share's folders that have or had its path.
    pub(super) ids: Ids<'a>,
    /// The one that it is synced with, or else the one that has its path now.
    pub(super) occupant: Option<&'a str>,
    is_synced: bool,
    /// Those of `ids` of which it holds an item.
    confirmed: Ids<'a>,
    pub(super) target: Target<'a>,
    /// All restrictions that its contents may have had.
    needed: Ids<'a>,
    /// The folders whose restrictions it gets if it is created on the server.
    origins: Ids<'a>,
    /// The restrictions that then apply at its own path.
    pub(super) covered: Ids<'a>,
    /// The folders whose restrictions its children need, because it exists without them.
    pub(super) uncovered: Ids<'a>,
}

/// Where the new files of a folder go.
#[derive(Default)]
pub(super) struct Target<'a> {
    pub(super) path: String,
    /// `None` if the share has no folder there.
    id: Option<&'a str>,
    pub(super) restrictions: Ids<'a>,
}

impl<'a> CopyPlanner<'a> {
    pub(super) fn resolve_folders(&mut self) {
        let (copy, root) = (self.copy, self.index.root);
        let covered = self.index.restrictions(root);
        let target = Target { path: String::new(), id: Some(root), restrictions: covered.clone() };
        let (ids, occupant) = ([root].into(), Some(root));
        let top = Folder { ids, occupant, is_synced: true, target, covered, ..Folder::default() };
        self.folders.insert("", top);
        for (path, synced) in &copy.folders {
            let ((above, name), synced) = (split(path), synced.as_deref());
            let Some(parent) = self.folders.get(above) else { continue };
            let ids = parent.ids.iter().flat_map(|id| self.index.ever_at(id, name, true));
            let ids: Ids<'a> = ids.chain(synced).collect();
            let occupant = synced.or_else(|| self.index.now_at(parent.occupant?, name, true));
            let is_synced = synced.is_some();
            self.present.extend(synced);
            self.folders.insert(path, Folder { ids, occupant, is_synced, ..Folder::default() });
        }
        for path in copy.synced.keys().map(|path| split(path).0) {
            if let Some(id) = self.folders.get(path).and_then(|folder| folder.occupant) {
                self.confirm(path, id);
            }
        }
    }

    /// Records that a local folder holds an item of the folder `id`. So do those above them.
    pub(super) fn confirm(&mut self, path: &str, id: &'a str) {
        let is_new = self.folders.get_mut(path).is_some_and(|folder| folder.confirmed.insert(id));
        if !is_new || path.is_empty() {
            return;
        }
        self.present.insert(id);
        let (above, name) = split(path);
        for parent in self.folders[above].ids.clone() {
            if self.index.ever_at(parent, name, true).contains(&id) {
                self.confirm(above, parent);
            }
        }
    }

    /// Returns the folders that a local one may be. A name alone counts only if nothing else does.
    fn candidates(&self, folder: &Folder<'a>) -> Ids<'a> {
        if folder.is_synced {
            folder.occupant.into_iter().collect()
        } else if folder.confirmed.is_empty() {
            folder.ids.difference(&self.present).copied().collect()
        } else {
            folder.confirmed.clone()
        }
    }

    /// Decides for each folder where its new files go, and which restrictions they need if they
    /// stay.
    pub(super) fn direct_folders(&mut self) {
        let copy = self.copy;
        let synced = copy.folders.iter().filter_map(|(at, id)| Some((id.as_deref()?, at.as_str())));
        let synced: BTreeMap<&str, &str> = synced.chain([(self.index.root, "")]).collect();
        for path in copy.folders.keys().map(String::as_str) {
            let Some(mut folder) = self.folders.remove(path) else { continue };
            // A backup may have another folder under the name of a synced one.
            folder.is_synced &= folder.confirmed.iter().all(|id| Some(*id) == folder.occupant);
            let (parent, candidates) = (&self.folders[split(path).0], self.candidates(&folder));
            // The passes keep the restrictions of a synced folder.
            let mut sources = Ids::new();
            if !folder.is_synced {
                sources.extend(candidates.union(&parent.uncovered));
                folder.needed.extend(&parent.needed);
                folder.needed.extend(candidates.iter().flat_map(|id| self.index.restrictions(id)));
            }
            folder.covered = self.restrictions_at(folder.occupant, &parent.covered);
            sources.retain(|id| !self.index.restrictions(id).is_subset(&folder.covered));
            if folder.occupant.is_some() {
                folder.uncovered = sources;
            } else {
                folder.covered.extend(sources.iter().flat_map(|id| self.index.restrictions(id)));
                folder.origins = sources;
            }
            let (id, restrictions) = (folder.occupant, folder.covered.clone());
            let in_place = Target { path: path.to_owned(), id, restrictions };
            let moved = self.follow(&folder, parent, split(path).1, &synced);
            folder.target = moved.filter(|_| !folder.is_synced).unwrap_or(in_place);
            self.folders.insert(path, folder);
        }
    }

    fn restrictions_at(&self, folder: Option<&'a str>, inherited: &Ids<'a>) -> Ids<'a> {
        folder.map_or_else(|| inherited.clone(), |id| self.index.restrictions(id))
    }

    /// Returns a place with all restrictions that a folder needs. The folder follows a move that
    /// restricted it, and a rename. It follows no other move, which could give it new readers.
    fn follow(
        &self,
        folder: &Folder<'a>,
        parent: &Folder<'a>,
        name: &str,
        synced: &BTreeMap<&str, &str>,
    ) -> Option<Target<'a>> {
        let id = parent.target.id.and_then(|parent| self.index.now_at(parent, name, true));
        let restrictions = self.restrictions_at(id, &parent.target.restrictions);
        let usual = Target { path: join(&parent.target.path, name), id, restrictions };
        let moved = |id: &'a str| {
            let restrictions = self.index.restrictions(id);
            let is_renamed = usual.id.is_none()
                && folder.confirmed.contains(id)
                && Some(self.index.live_place(id)?.folder.as_str()) == parent.target.id;
            let is_stricter = restrictions.len() > usual.restrictions.len();
            let is_safe = restrictions.is_superset(&folder.needed)
                && restrictions.is_superset(&usual.restrictions);
            let path =
                self.local_path(id, synced).filter(|_| is_safe && (is_stricter || is_renamed));
            Some(Target { path: path?, id: Some(id), restrictions })
        };
        let found = self.candidates(folder).into_iter().find_map(moved);
        found.or_else(|| usual.restrictions.is_superset(&folder.needed).then_some(usual))
    }

    /// Returns where a folder of the share belongs in the copy. `synced` has paths by id.
    fn local_path(&self, id: &'a str, synced: &BTreeMap<&str, &str>) -> Option<String> {
        if !self.index.is_synced_here(id) {
            return None;
        }
        let mut names = Vec::new();
        for id in self.index.chain(id) {
            if let Some(top) = synced.get(id) {
                return Some(
                    names.into_iter().rfold((*top).to_owned(), |at, name| join(&at, name)),
                );
            }
            names.push(self.index.live_place(id)?.name.as_str());
        }
        None
    }

    /// Lists the folders that go, and the origins of those that may be created.
    pub(super) fn finish_folders(&mut self) {
        let copy = self.copy;
        let files = copy.files.keys().chain(copy.synced.keys());
        let filled: BTreeSet<&str> =
            files.chain(copy.folders.keys()).map(|path| split(path).0).collect();
        let mut new = self.plan.new.clone();
        for (path, folder) in &self.folders {
            if folder.ids.is_empty() && !filled.contains(path) {
                new.insert((*path).to_owned());
                if folder.target.path != *path {
                    self.plan.moves.insert((*path).to_owned(), folder.target.path.clone());
                }
            }
        }
        let with_folders = |path: &String| {
            Vec::from_iter(ancestors(path).chain([path.as_str()]).map(str::to_owned))
        };
        let staying = new.iter().filter(|path| !self.plan.moves.contains_key(*path));
        let staying = staying.chain(self.plan.moves.values()).chain(copy.synced.keys());
        let kept: BTreeSet<String> = staying.flat_map(with_folders).collect();
        let has_new: BTreeSet<String> = new.iter().flat_map(with_folders).collect();
        for (path, folder) in std::mem::take(&mut self.folders) {
            if folder.occupant.is_none() && !kept.contains(path) {
                self.plan.outdated_folders.insert(path.to_owned());
            }
            if has_new.contains(path) {
                self.add_origins(path, &folder.origins);
            }
        }
    }
}
