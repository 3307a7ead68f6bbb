//! Keeps local content from the old readers of an item that the server no longer shows.

use std::collections::BTreeSet;

use api_client::CallError;
use api_sync_core::{
    Arrangement, Base, CarriedChange, Options, Remote, Step, Trees, carried_changes, is_within,
    rebased, split,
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

    /// Looks up the deleted folders that items are moved into, so that the new ones replace them.
    pub(super) async fn trace_destinations(
        &mut self,
        trees: &Trees,
        moves: &Arrangement,
    ) -> Result<(), CallError> {
        for (step, subject) in moves.steps.iter().zip(&moves.subjects) {
            let Step::MakeRemoteFolder { path } = step else { continue };
            let base = trees.base.get(path).filter(|it| it.inode() == subject.item.inode);
            if let Some(id) = base.map(Base::id).filter(|id| !id.is_empty()) {
                self.look_up_former(id, true).await?;
            }
        }
        Ok(())
    }

    /// Restores the deleted files that have edits in moved folders. Returns whether the moves are
    /// outdated.
    pub(super) async fn restore_carried(
        &mut self,
        round: &Round,
        options: &Options,
        moves: &[Step],
    ) -> Result<bool, Failure> {
        let (trees, mut has_restored) = (&round.trees, false);
        for CarriedChange { local, base } in carried_changes(trees, options, moves) {
            let (disk, id) =
                (self.pair.root.join(round.scan.on_disk(local)), trees.base[base].id());
            if !self.is_in_orphan(trees, base)
                && differs_from_base(self.engine, self.state, base, disk).await?
                && self.restores.insert(id.to_owned())
            {
                has_restored |= restore::file(&self.engine.client, id).await?;
            }
        }
        Ok(has_restored)
    }

    /// An orphan would return to its old folder, and take the user's changes there.
    pub(super) fn is_in_orphan(&self, trees: &Trees, path: &str) -> bool {
        let mut ids = chain(path).filter_map(|path| Some(trees.base.get(path)?.id()));
        ids.any(|id| !id.is_empty() && self.history.is_orphan(id))
    }

    /// Restores the edited files that the steps would create again, and looks up the other items
    /// that they replace. Returns whether the steps are outdated.
    pub(super) async fn restore(&mut self, trees: &Trees, steps: &[Step]) -> Result<bool, Failure> {
        let (mut former, mut has_restored) = (Vec::new(), false);
        for step in steps {
            let is_upload = matches!(step, Step::Upload { replaces: None, .. });
            let path = step.path();
            let base = trees.base.get(path).filter(|it| !it.id().is_empty());
            let is_creation = is_upload || matches!(step, Step::MakeRemoteFolder { .. });
            let Some(base) = base.filter(|_| is_creation) else { continue };
            former.push((path, base));
            if is_upload
                && !base.is_folder()
                && self.can_return(trees, path)?
                && self.restores.insert(base.id().to_owned())
            {
                has_restored |= restore::file(&self.engine.client, base.id()).await?;
            }
        }
        if has_restored {
            return Ok(true);
        }
        // An item that was moved out of this user's sight looks like a purged one. So what takes
        // the place of either is private.
        let mut hidden = BTreeSet::new();
        for (path, base) in former {
            if !is_within(&hidden, path)
                && !self.history.restrictions.contains(base.id())
                && !self.look_up_former(base.id(), base.is_folder()).await?
                && !self.history.restrictions.is_unlisted()
            {
                self.history.restrictions.hide(base.id());
                hidden.insert(path.to_owned());
            }
        }
        Ok(false)
    }

    /// Returns whether a restore would put the deleted file at `path` back there. Without its
    /// folder, it would go to the share's root.
    fn can_return(&self, trees: &Trees, path: &str) -> Result<bool, Failure> {
        let (folder, is_on_server) = (split(path).0, super::is_on_server(self.pair, self.state)?);
        Ok((folder.is_empty() || trees.remote.contains_key(folder))
            && self.history.former_folders(trees.base[path].id()).all(is_on_server)
            && !self.is_in_orphan(trees, path))
    }

    /// Returns whether the server still shows an item, and notes if that is in the trash.
    async fn look_up_former(&mut self, id: &str, is_folder: bool) -> Result<bool, CallError> {
        if self.history.trashed.contains(id) {
            return Ok(true);
        }
        match self.engine.client.item(id).await {
            Ok(_) => return Ok(true),
            Err(error) if is_outage(&error) => return Err(error),
            Err(error) if error.code() != Some(ErrorCode::Trashed) => return Ok(false),
            Err(_) => self.history.trashed.insert(id.to_owned()),
        };
        if self.history.restrictions.is_unlisted() {
            let item = [(id.to_owned(), is_folder)].into();
            self.history.restrictions.look_up(&self.engine.client, item).await?;
        }
        Ok(true)
    }
}
