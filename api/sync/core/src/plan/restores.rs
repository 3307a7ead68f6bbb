//! Decides which deleted files return from the server's trash because they have a local edit.
//!
//! Restored, a file keeps its id, versions and permissions. A deleted folder stays whole in the
//! trash, so an edit in one becomes a new file. So does an edit of a file that a moved folder has
//! left behind, which would otherwise reach its old readers.

use std::collections::BTreeSet;

use super::carried::{CarriedChange, carried_changes};
use crate::decide::Decider;
use crate::decision::{Action, Restoration};
use crate::facts::{Facts, Presence};
use crate::identify::departures::Cause;
use crate::identify::matching::Matching;
use crate::notes::Mark;
use crate::step::Step;
use crate::tree::{Trees, chain, is_within, split};

impl<F: Facts> Decider<'_, F> {
    pub(crate) async fn can_restore(&mut self, id: &str) -> Result<bool, F::Error> {
        Ok(self.attempts.try_restore(id) && self.facts.look_up(id).await? == Presence::Trashed)
    }

    /// Returns the deleted files that have edits in the folders that these steps move.
    pub(crate) async fn restore_carried(
        &mut self,
        matching: &Matching<'_>,
        moves: &[&Step],
    ) -> Result<Vec<Restoration>, F::Error> {
        let (trees, mut restores) = (matching.trees, Vec::new());
        for CarriedChange { local, base } in carried_changes(matching, moves) {
            let id = trees.base[base].id();
            let is_edited = match self.facts.chunks(base)? {
                _ if self.is_in_orphan(trees, base) => false,
                Some(chunks) => self.facts.has_chunks(local, chunks).await == Some(false),
                None => true,
            };
            if is_edited && self.can_restore(id).await? {
                restores.push(Restoration { id: id.to_owned(), entry: None });
            }
        }
        Ok(restores)
    }

    /// Restores the edited files that the steps would create again. Without any, it looks up the
    /// other items that they replace.
    pub(crate) async fn restore_edited(
        &mut self,
        trees: &Trees,
        steps: &[Step],
    ) -> Result<Option<Action>, F::Error> {
        let (mut former, mut restores, mut is_outdated) = (Vec::new(), Vec::new(), false);
        for step in steps {
            let base = trees.base.get(step.path()).filter(|_| step.sends_new_item());
            let Some(base) = base.filter(|it| !it.id().is_empty()) else { continue };
            former.push((step.path(), base.id()));
            if matches!(step, Step::Upload { .. })
                && !base.is_folder()
                && self.can_return(trees, step.path())?
                && self.attempts.try_restore(base.id())
            {
                let (presence, id) = (self.facts.look_up(base.id()).await?, base.id().to_owned());
                // A colleague may have restored it since the pull.
                is_outdated |= presence == Presence::Elsewhere;
                restores.extend(
                    (presence == Presence::Trashed).then_some(Restoration { id, entry: None }),
                );
            }
        }
        if !restores.is_empty() {
            return Ok(Some(Action::Restore(restores)));
        } else if is_outdated {
            return Ok(Some(Action::Rescan));
        }
        // An item that was moved out of this user's sight looks like a purged one. So what takes
        // the place of either is private.
        let mut hidden = BTreeSet::new();
        for (path, id) in former {
            let is_open = !is_within(&hidden, path);
            if is_open && !self.is_restricted(id) && !self.look_up_former(id).await? {
                self.notes[0].marks.insert(id.to_owned(), Mark::Hidden);
                hidden.insert(path.to_owned());
            }
        }
        Ok(None)
    }

    /// An orphan would return to its old folder, and take the user's changes there.
    fn is_in_orphan(&self, trees: &Trees, path: &str) -> bool {
        let notes = &self.notes[self.mounting.locate(path).0];
        chain(path).filter_map(|path| trees.base.get(path)).any(|it| notes.is_orphan(it.id()))
    }

    /// Returns whether a restore would put the deleted file at `path` back there. Without its
    /// folder, it would go to the share's root.
    fn can_return(&self, trees: &Trees, path: &str) -> Result<bool, F::Error> {
        let departures = self.notes[0].departures_of(trees.base[path].id());
        for lost in departures.filter(|it| it.cause == Cause::Unlinked) {
            if let Some(id) = lost.folders.last()
                && !self.is_on_server(0, id)?
            {
                return Ok(false);
            }
        }
        let folder = split(path).0;
        Ok((folder.is_empty() || trees.remote.contains_key(folder))
            && !self.is_in_orphan(trees, path))
    }

    /// Returns whether the server still shows an item, and notes if that is in the trash.
    pub(crate) async fn look_up_former(&mut self, id: &str) -> Result<bool, F::Error> {
        if self.attempts.trashed.contains(id) {
            return Ok(true);
        }
        let presence = self.facts.look_up(id).await?;
        self.attempts.trashed.extend((presence == Presence::Trashed).then(|| id.to_owned()));
        Ok(presence != Presence::Unknown)
    }
}
