//! Keeps unsent changes in a folder that the user has moved, if their item did not come along.
//!
//! A colleague may delete or move an item just before the folder's move, and restore it at any
//! time. Following that item would take the changes to the folder's old readers. So each move is
//! noted until the server has everything that the base has below it.

use std::collections::{BTreeMap, BTreeSet};

use crate::decide::Decider;
use crate::decision::Correction;
use crate::facts::{AccessChange, Facts};
use crate::hold::questions::change;
use crate::identify::departures::{Cause, Departure};
use crate::identify::matching::is_backup_path;
use crate::notes::MovedItem;
use crate::step::Step;
use crate::tree::{Trees, below, chain, changed_locally, is_within, rebased, split};

/// A base entry of a moved item that the server does not have in that item.
struct MissingEntry<'a> {
    path: &'a str,
    id: &'a str,
    /// The server has it in another place.
    is_elsewhere: bool,
}

/// The paths of the items in the trees, by id.
struct PathIndex<'a> {
    trees: &'a Trees,
    base: BTreeMap<&'a str, &'a str>,
    remote: BTreeMap<&'a str, &'a str>,
}

impl<'a> PathIndex<'a> {
    fn of(trees: &'a Trees) -> Self {
        let base = trees.base.iter().map(|(path, it)| (it.id(), path.as_str())).collect();
        Self { trees, base, remote: trees.remote_paths() }
    }

    fn missing_entries(&self, id: &str, moved: &MovedItem) -> Vec<MissingEntry<'a>> {
        let Some(&top) = self.base.get(id) else { return Vec::new() };
        // A restore puts a deleted item into its old folder.
        let now = self.remote.get(id).copied().filter(|now| !moved.is_deleted || *now == top);
        let mut missing = Vec::new();
        for (path, entry) in below(&self.trees.base, top) {
            let (id, there) = (entry.id(), self.remote.get(entry.id()));
            let is_inside = there.is_some_and(|there| chain(there).any(|it| Some(it) == now));
            if !is_inside && !id.is_empty() && !moved.moved_out.contains(id) {
                missing.push(MissingEntry { path, id, is_elsewhere: there.is_some() });
            }
        }
        missing
    }
}

/// Returns whether the user has moved the item too, so that another one has its path.
fn has_moved_on(trees: &Trees, path: &str) -> bool {
    let inode = trees.base[path].inode();
    let mut places = trees.local.iter().filter(|it| inode.born != 0 && it.1.inode() == inode);
    places.any(|(at, _)| at != path && !is_backup_path(at, path))
}

impl<F: Facts> Decider<'_, F> {
    /// Notes the items that the user has moved to another folder, each after its synced folder.
    pub(crate) fn note_moved(&mut self, trees: &Trees, items: Vec<(usize, &str)>) {
        let Some(index) = (!items.is_empty()).then(|| PathIndex::of(trees)) else { return };
        for (folder, id) in items.into_iter().filter(|it| !it.1.is_empty()) {
            let mut missing = index.missing_entries(id, &MovedItem::default());
            // An item that waits is in a place that the trees lack.
            missing.retain(|it| it.is_elsewhere || is_within(&self.options.waiting, it.path));
            let moved_out = missing.into_iter().map(|it| it.id.to_owned()).collect();
            let item = MovedItem { is_deleted: !index.remote.contains_key(id), moved_out };
            self.notes[folder].moved.insert(id.to_owned(), item);
        }
    }

    /// Notes and returns the items that were moved to another folder here, and deleted on the
    /// server.
    pub(crate) fn note_orphans<'t>(&mut self, trees: &'t Trees, moves: &[Step]) -> Vec<&'t str> {
        let Some(Step::Rebase { paths }) = moves.last() else { return Vec::new() };
        let (there, mut orphans) = (trees.remote_paths(), Vec::new());
        for (from, to) in paths.iter().filter(|it| !there.contains_key(trees.base[it.0].id())) {
            let folder = rebased(paths, split(from).0);
            if to.as_ref().is_some_and(|to| folder.as_deref() != Some(split(to).0)) {
                self.notes[0].add_orphan(trees.base[from].clone());
                orphans.push(trees.base[from].id());
            }
        }
        orphans
    }

    /// Keeps changes from following an item that did not move with its folder, if that has other
    /// readers. Returns whether the trees are outdated.
    pub(crate) async fn detach_left_behind(&mut self, trees: &Trees) -> Result<bool, F::Error> {
        if !self.pass.is_first_slice || self.notes.iter().all(|it| it.moved.is_empty()) {
            return Ok(false);
        }
        let (index, changed, mut found) =
            (PathIndex::of(trees), changed_locally(trees), BTreeSet::new());
        for (folder, notes) in self.notes.iter().enumerate() {
            let missing = notes.moved.iter().flat_map(|(id, it)| index.missing_entries(id, it));
            let paths = missing.filter(|it| it.is_elsewhere).map(|it| it.path).filter(|path| {
                changed.contains(path)
                    && trees.local.contains_key(*path)
                    && !has_moved_on(trees, path)
                    && self.mounting.locate(path).0 == folder
            });
            found.extend(paths.map(str::to_owned));
        }
        for path in found.clone() {
            let there = index.remote[trees.base[&path].id()];
            let [from, to] = [&*path, there].map(|it| self.nearest_end(trees, it));
            if change(self.facts, &from, &to).await? == AccessChange::None {
                found.remove(&path);
            }
        }
        if found.is_empty() && !self.is_joint() {
            self.notes[0].moved.retain(|id, moved| !index.missing_entries(id, moved).is_empty());
        }
        Ok(self.detach(trees, &found))
    }

    /// Lets the changes at these base paths become new items with the old restrictions. The
    /// server's items are downloaded. Returns whether there are any.
    pub(crate) fn detach(&mut self, trees: &Trees, paths: &BTreeSet<String>) -> bool {
        let known = self.out.corrections.len();
        for top in paths.iter().filter(|path| !is_within(paths, split(path).0)) {
            let Some((folder, own)) = self.mounting.locate_synced(top) else { continue };
            for (path, _) in below(&trees.base, top).filter(|it| !it.1.id().is_empty()) {
                let departure = Departure::new(&trees.base, path, Cause::Unlinked);
                self.notes[folder].add_departure(self.mounting.unmount(&departure));
            }
            self.out.corrections.push((folder, Correction::Detach { path: own.to_owned() }));
        }
        self.out.corrections.len() > known
    }
}
