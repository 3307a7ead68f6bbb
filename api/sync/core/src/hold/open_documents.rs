//! Leaves an open document as it is: a colleague's version, move or deletion waits until it is
//! closed. The base keeps the version that was opened, so a save becomes a conflict copy.

use std::collections::{BTreeMap, BTreeSet};

use super::{OpenChange, Reason, Steps};
use crate::decide::Decider;
use crate::decision::SaveCopy;
use crate::facts::Facts;
use crate::identify::departures::{Cause, Departure};
use crate::names::folded;
use crate::step::Step;
use crate::tree::{Base, Local, Trees, below, chain, has_below, is_within, rename, split};

impl<F: Facts> Decider<'_, F> {
    /// Returns the open documents at and below a local path.
    pub(crate) fn open_within(&self, trees: &Trees, top: &str) -> Vec<String> {
        let inside = self.locked.range(format!("{top}/")..format!("{top}0"));
        let locked = self.locked.get(top).into_iter().chain(inside);
        let locked =
            locked.filter(|it| trees.local.contains_key(*it) || trees.base.contains_key(*it));
        let files = below(&trees.local, top).filter(|it| !it.1.is_folder()).map(|it| it.0);
        locked.chain(files.filter(|path| self.facts.has_writer(path))).cloned().collect()
    }

    /// Shows the open documents that moves have run into, and their folders, as if the server had
    /// not moved them. Their contents then keep syncing. Returns whether that needs whole trees.
    pub(crate) fn postpone_open_moves(&mut self, trees: &mut Trees) -> bool {
        if self.attempts.open_moves.is_empty() {
            return false;
        }
        if self.widen() {
            return true;
        }
        for path in BTreeSet::from_iter(self.attempts.open_moves.iter().flat_map(|it| chain(it))) {
            let Some(from) = moved_to(trees, path) else { continue };
            let left = std::mem::take(&mut trees.left_there);
            let mut left = BTreeMap::from_iter(left.into_iter().zip(0..));
            rename(&mut trees.remote, &from, path);
            rename(&mut left, &from, path);
            trees.left_there = left.into_keys().chain([from]).collect();
            self.waiting_moves.insert(path.to_owned());
        }
        false
    }

    /// Holds the steps that change an open document. Returns the saves to copy instead.
    pub(crate) fn hold_open_documents(
        &mut self,
        trees: &Trees,
        steps: &mut Steps,
    ) -> Vec<SaveCopy> {
        let (mut held, mut saves) = (BTreeMap::new(), Vec::new());
        for path in self.attempts.open_moves.clone().iter().filter(|_| self.pass.is_first_slice) {
            let is_syncing = is_within(&self.waiting_moves, path);
            let change = if is_syncing { OpenChange::Rename } else { OpenChange::Move };
            self.out.holds.push(super::Hold { path: path.clone(), reason: Reason::Open(change) });
            self.out.needs_recheck = true;
        }
        let aside = steps.paths(|step| matches!(step, Step::KeepBeside { .. }));
        let is_open = |path: &String| {
            self.locked.contains(path)
                || trees.local.contains_key(path) && self.facts.has_writer(path)
        };
        for step in &steps.kept {
            let change = match step {
                Step::Download { path, .. }
                    if trees.base.contains_key(path) && !aside.contains(path) && is_open(path) =>
                {
                    OpenChange::Version
                }
                Step::DeleteLocalFile { path, .. } if is_open(path) => OpenChange::Deletion,
                // A program without a lock file writes on through the rename.
                Step::KeepBeside { from, to }
                    if self.locked.contains(from) || has_below(&self.locked, from) =>
                {
                    if let (Some(Base::File(_)), Some(Local::File(_)), false) =
                        (trees.base.get(from), trees.local.get(from), self.pass.is_last)
                    {
                        let document = Departure::new(&trees.base, from, Cause::Superseded);
                        saves.push(SaveCopy { document, to: to.clone() });
                    }
                    OpenChange::Version
                }
                _ => continue,
            };
            held.entry(step.subject().to_owned()).or_insert(change);
        }
        saves.iter().for_each(|it| self.notes[0].add_conflict(&it.document.path, &it.to));
        steps.withhold(&held.keys().cloned().collect());
        // An editor that crashes leaves its lock file, which becomes stale without an event.
        self.out.needs_recheck |= !held.is_empty();
        held.iter().for_each(|(path, change)| self.hold(path, Reason::Open(*change)));
        saves
    }
}

/// Returns where the server has moved an item, if the trees can show it in its local place. A file
/// must have stayed in its folder, or its saves and conflict copies could get other readers.
fn moved_to(Trees { local, remote, base, .. }: &Trees, path: &str) -> Option<String> {
    let (was, here, parent) = (base.get(path)?, local.get(path)?, split(path).0);
    let now = remote.iter().find(|it| it.1.id() == was.id())?.0;
    let is_taken = |other: &String| other != path && folded(other) == folded(now);
    let is_file_in_place = !here.is_folder() && split(now).0 == parent;
    (!remote.contains_key(path)
        && if was.is_folder() { here.inode() == was.inode() } else { is_file_in_place }
        && base.get(parent).map(Base::id) == remote.get(parent).map(|it| it.id())
        && !local.keys().chain(base.keys()).any(is_taken))
    .then(|| now.clone())
}
