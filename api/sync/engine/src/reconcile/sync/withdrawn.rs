//! Keeps local content from the old readers of an item that the server no longer shows.

use std::collections::BTreeSet;

use api_client::CallError;
use api_sync_core::{
    Arrangement, CarriedChange, Options, Remote, Step, StepSubject, Trees, carried_changes,
    is_within, rebased, split,
};
use api_types::v1::error::ErrorCode;

use super::Run;
use crate::failure::{Failure, is_outage};
use crate::reconcile::answers::differs_from_base;
use crate::reconcile::folders::chain;
use crate::reconcile::round::Round;
use crate::reconcile::{left_behind, restore};
use crate::state::StateError;

impl Run<'_> {
    /// Records the folders that the user has moved to another folder, and the *orphans*: items
    /// that were moved like that here, and deleted on the server.
    pub(super) fn note_moves(&mut self, trees: &Trees, moves: &[Step]) -> Result<(), StateError> {
        let Some(Step::Rebase { paths }) = moves.last() else { return Ok(()) };
        let mut moved = Vec::from_iter(moves.iter().filter_map(left_behind::moved_folder));
        let there = BTreeSet::from_iter(trees.remote.values().map(Remote::id));
        for (from, to) in paths.iter().filter(|it| !there.contains(trees.base[it.0].id())) {
            let folder = rebased(paths, split(from).0);
            if to.as_ref().is_some_and(|to| folder.as_deref() != Some(split(to).0)) {
                self.history.add_orphan(trees.base[from].clone());
                moved.push(trees.base[from].id());
            }
        }
        left_behind::record(self.state, trees, &moved)
    }

    /// Keeps changes from following an item that did not move with its folder. Returns whether the
    /// trees are outdated.
    pub(super) fn detach_left_behind(&mut self, round: &Round) -> Result<bool, StateError> {
        if !round.is_first {
            return Ok(false);
        }
        let paths = left_behind::find(self.state, &round.trees)?;
        if paths.is_empty() {
            left_behind::prune(self.state, &round.trees)?;
        } else {
            left_behind::detach(self.state, &mut self.history, &round.trees, &paths)?;
        }
        Ok(!paths.is_empty())
    }

    /// Restores the deleted folders that items are moved into. Returns whether the moves are
    /// outdated.
    pub(super) async fn restore_destinations(
        &mut self,
        trees: &Trees,
        moves: &Arrangement,
    ) -> Result<bool, Failure> {
        let is_in_place = |(step, subject): &(&Step, &StepSubject)| {
            matches!(step, Step::MakeRemoteFolder { .. })
                && trees.base.get(step.path()).is_some_and(|it| it.inode() == subject.item.inode)
                && !self.is_in_orphan(trees, step.path())
        };
        let steps = moves.steps.iter().zip(&moves.subjects).filter(is_in_place);
        let steps = Vec::from_iter(steps.map(|it| it.0.clone()));
        restore::needed_folders(self.engine, self.state, trees, &steps, &mut self.restores).await
    }

    /// Restores the deleted items that changes in moved folders need. Returns whether the moves
    /// are outdated.
    pub(super) async fn restore_carried(
        &mut self,
        round: &Round,
        options: &Options,
        moves: &[Step],
    ) -> Result<bool, Failure> {
        let (trees, mut paths) = (&round.trees, BTreeSet::new());
        for CarriedChange { local, deleted } in carried_changes(trees, options, moves) {
            let disk = self.pair.root.join(round.scan.on_disk(local));
            if !self.is_in_orphan(trees, deleted[0])
                && differs_from_base(self.engine, self.state, deleted[0], disk).await?
            {
                paths.extend(deleted);
            }
        }
        restore::items(self.engine, self.state, trees, &paths, &mut self.restores).await
    }

    /// An orphan would return to its old folder, and take the user's changes there.
    pub(super) fn is_in_orphan(&self, trees: &Trees, path: &str) -> bool {
        let mut ids = chain(path).filter_map(|path| Some(trees.base.get(path)?.id()));
        ids.any(|id| !id.is_empty() && self.history.is_orphan(id))
    }

    /// Restores what the steps would create again. Returns whether they are outdated.
    pub(super) async fn restore(&mut self, trees: &Trees, steps: &[Step]) -> Result<bool, Failure> {
        let is_creation = |step: &&Step| {
            matches!(step, Step::Upload { replaces: None, .. } | Step::MakeRemoteFolder { .. })
        };
        let id = |path: &str| trees.base.get(path).map(|it| it.id()).filter(|id| !id.is_empty());
        let paths = steps.iter().filter(is_creation).map(Step::path);
        let former = Vec::from_iter(paths.filter_map(|path| Some((path, id(path)?))));
        let (orphans, former): (Vec<_>, _) =
            former.into_iter().partition(|it| self.is_in_orphan(trees, it.0));
        self.restores.extend(orphans.into_iter().map(|it| it.1.to_owned()));
        let (engine, tried) = (self.engine, &mut self.restores);
        if restore::needed_folders(engine, self.state, trees, steps, tried).await?
            || restore::edited_files(&engine.client, trees, steps, tried).await?
        {
            return Ok(true);
        }
        self.hide_unreadable(&former).await?;
        Ok(false)
    }

    /// An item that was moved out of this user's sight looks like a purged one. So what takes the
    /// place of either is private. `items` has paths and ids, parents first.
    async fn hide_unreadable(&mut self, items: &[(&str, &str)]) -> Result<(), CallError> {
        let (marks, mut hidden) = (&mut self.history.restrictions, BTreeSet::new());
        for (path, id) in items {
            if marks.is_unlisted() || marks.contains(id) || is_within(&hidden, path) {
                continue;
            }
            match self.engine.client.item(id).await {
                Err(error) if is_outage(&error) => return Err(error),
                Err(error) if error.code() != Some(ErrorCode::Trashed) => {
                    marks.hide(id);
                    hidden.insert((*path).to_owned());
                }
                _ => {}
            }
        }
        Ok(())
    }
}
