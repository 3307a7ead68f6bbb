//! Leaves an open document as it is: a colleague's version, move or deletion waits until it is
//! closed. The base keeps the version that was opened, so a save becomes a conflict copy.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use api_sync_core::{
    Arrangement, Base, BaseFile, Cause, Departure, Local, LocalFile, Stamp, Step, Trees, folded,
    is_within, rename, split,
};
use node_base::plant::{self, Bug};

use super::{CONTENT_PASSES_MAX, Run, review};
use crate::failure::{Failure, SkipCause};
use crate::folder::actions::parse_copy;
use crate::local::disk::Part;
use crate::local::scan::{self, SkippedItem};
use crate::reconcile::folders::chain;
use crate::reconcile::round::Round;
use crate::state::Edit;

const CHANGE_WAITS: &str = "a colleague has changed it, but it is open for writing here. Close it \
    to get their version. If you save it, both versions are kept";
const DELETION_WAITS: &str = "it was deleted, or you no longer have access, but it is open for \
    writing here. If you save it, your version is kept";
const RENAME_WAITS: &str = "it or its folder was moved, but a document is open for writing here. \
    Close it to complete the move";
pub(super) const MOVE_WAITS: &str = "it or its folder was moved, but a document is open for \
    writing here. Close it to complete the move and to send your changes";

/// The open documents that the moves of this round have run into.
pub(super) type OpenMoves = BTreeSet<String>;

impl Run<'_> {
    fn has_writer(&self, round: &Round, path: &str) -> bool {
        !plant::on(Bug::ReplaceOpenFile)
            && self
                .pair
                .host
                .files()
                .has_known_writer(&self.pair.root.join(round.scan.on_disk(path)))
    }

    /// Returns the open documents at and below a local path.
    pub(super) fn open_within(&self, round: &Round, top: &str) -> Vec<String> {
        let Trees { local, base, .. } = &round.trees;
        let below = || format!("{top}/")..format!("{top}0");
        let locked = round.open.get_key_value(top).into_iter().chain(round.open.range(below()));
        let locked =
            locked.map(|it| it.0).filter(|it| local.contains_key(*it) || base.contains_key(*it));
        let files = local.get_key_value(top).into_iter().chain(local.range(below()));
        let written = files.filter(|it| !it.1.is_folder() && self.has_writer(round, it.0));
        locked.chain(written.map(|it| it.0)).cloned().collect()
    }

    /// Holds the local moves of open documents. Returns whether the moves are outdated.
    pub(super) fn hold_open_moves(&mut self, round: &Round, moves: &Arrangement) -> bool {
        let (known, mut stuck) = (self.open_moves.clone(), Vec::new());
        for (step, owners) in moves.steps.iter().zip(&moves.owners) {
            let Step::MoveLocal { from, .. } = step else { continue };
            let open = self.open_within(round, from);
            // The next pass may be able to postpone the move of their folder alone.
            if open.iter().any(|it| known.contains(it)) {
                stuck.extend(owners.iter().cloned());
            }
            self.open_moves.extend(open);
        }
        let count = self.move_failures.stuck.len();
        self.move_failures.stuck.extend(stuck);
        self.open_moves.len() > known.len() || self.move_failures.stuck.len() > count
    }

    /// Shows those documents and their folders as if the server had not moved them, so that their
    /// contents keep syncing. Returns whether a pass with whole trees is needed for that.
    pub(super) fn postpone_open_moves(&mut self, round: &mut Round) -> bool {
        if self.open_moves.is_empty() {
            return false;
        }
        if !std::mem::replace(&mut self.reviews.needs_whole_trees, true) && round.is_sliced {
            return true;
        }
        for path in BTreeSet::from_iter(self.open_moves.iter().flat_map(|it| chain(it))) {
            let Some(from) = moved_to(&round.trees, path) else { continue };
            let Trees { remote, left_there, .. } = &mut round.trees;
            let mut left = BTreeMap::from_iter(std::mem::take(left_there).into_iter().zip(0..));
            rename(remote, &from, path);
            rename(&mut left, &from, path);
            *left_there = left.into_keys().chain([from]).collect();
            round.waiting_moves.insert(path.to_owned());
        }
        false
    }

    pub(super) fn report_open_moves(&mut self, round: &Round) {
        for path in self.open_moves.clone().iter().filter(|_| round.is_first) {
            let is_syncing = is_within(&round.waiting_moves, path);
            self.report_open(path, if is_syncing { RENAME_WAITS } else { MOVE_WAITS });
        }
    }

    fn report_open(&mut self, path: &str, reason: &'static str) {
        let (path, cause) = (path.to_owned(), SkipCause::Open);
        self.outcome.left_alone.push(SkippedItem { path, reason: reason.into(), cause });
        // An editor that crashes leaves its lock file, which becomes stale without an event.
        self.outcome.needs_recheck = true;
    }

    /// Removes the steps that change an open document. Returns whether the trees are outdated.
    pub(super) async fn hold_open_documents(
        &mut self,
        round: &Round,
        steps: &mut Vec<Step>,
    ) -> Result<bool, Failure> {
        let (mut held, mut has_copied) = (BTreeSet::new(), false);
        for step in &*steps {
            let is_open = |path: &String| {
                round.open.contains_key(path)
                    || round.trees.local.contains_key(path) && self.has_writer(round, path)
            };
            let has_lock = |top: &String| round.open.keys().any(|it| chain(it).any(|at| at == top));
            let (path, reason) = match step {
                Step::Download { path, .. }
                    if round.trees.base.contains_key(path)
                        && !held.contains(path)
                        && is_open(path)
                        && !steps.iter().any(|it| is_set_aside(it, path)) =>
                {
                    (path, CHANGE_WAITS)
                }
                Step::DeleteLocalFile { path, .. } if is_open(path) => (path, DELETION_WAITS),
                // A program without a lock file writes on through the rename.
                Step::KeepBeside { from, to } if has_lock(from) => {
                    has_copied |= self.copy_save(round, from, to).await?;
                    held.insert(to.clone());
                    (from, CHANGE_WAITS)
                }
                _ => continue,
            };
            held.insert(path.clone());
            self.report_open(path, reason);
        }
        if !held.is_empty() {
            steps.retain(|step| !is_within(&held, step.path()));
            review::keep_folders_of(&held, steps);
        }
        Ok(has_copied)
    }

    /// Copies the save of an open document to its conflict copy. From then on, the document counts
    /// as unchanged. Returns `false` if that has to wait.
    async fn copy_save(&mut self, round: &Round, path: &str, to: &str) -> Result<bool, Failure> {
        let (Run { engine, pair, state, .. }, Round { scan, trees, .. }) = (&*self, round);
        let (Some(Base::File(was)), Some(Local::File(now)), true) = (
            trees.base.get(path),
            trees.local.get(path).copied(),
            self.content_passes < CONTENT_PASSES_MAX,
        ) else {
            return Ok(false);
        };
        // Each further save updates that copy, unless the user has changed or renamed it.
        let last = pair.memory.editors().copies.get(path).copied();
        let is_copy = |at: &str| parse_copy(at).is_some_and(|it| it.0 == path);
        let earlier = scan.seen.iter().find(|it| Some(it.1.stamp) == last && is_copy(it.0));
        let (to, over) = earlier.map_or((to, None), |(path, seen)| (path.as_str(), Some(*seen)));
        let [source, target] = [path, to].map(|it| pair.root.join(scan.on_disk(it)));
        let (host, part) =
            (pair.host.clone(), target.with_file_name(scan::part_name(path, "save")));
        let copy = move || -> io::Result<_> {
            let part = Part::claim(&host, &part, true)?;
            let (stamp, chunks) = part.copy_from(&source, now.executable, &source)?;
            let is_whole = host.seen(&source).is_some_and(|it| it.stamp == now.stamp);
            if !is_whole || !part.take_place(&target, over)? {
                part.discard();
                return Ok(None);
            }
            host.sync_folder(target.parent().unwrap_or(&target))?;
            Ok(Some((stamp, chunks)))
        };
        let (stamp, chunks): (Stamp, _) = match engine.world.blocking(copy).await {
            Ok(Some(copied)) => copied,
            Ok(None) => return Ok(false),
            Err(error) => {
                self.unread.push(Failure::file("writing", &pair.root.join(to), &error));
                return Ok(false);
            }
        };
        pair.memory.editors().copies.insert(path.to_owned(), stamp);
        if over.is_none() {
            engine.note_copy(path, to);
        }
        let base = Base::File(BaseFile { stamp: now.stamp, ..was.clone() });
        let saved = Edit::Base { path: path.to_owned(), base, chunks: Some(chunks) };
        let departure = Departure::new(&trees.base, path, Cause::Superseded);
        let state = *state;
        self.history.add(departure.held_by(&Local::File(LocalFile { stamp, ..now })), Vec::new());
        state.write(&[self.history.take_edits(), vec![saved]].concat())?;
        Ok(true)
    }
}

fn is_set_aside(step: &Step, path: &str) -> bool {
    matches!(step, Step::KeepBeside { from, .. } if from == path)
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
