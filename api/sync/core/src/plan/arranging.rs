//! Turns the moves that no hold has stopped into an action, with what has to be noted first.

use std::collections::BTreeSet;

use super::crossings::{Crossing, Crossings, crossings};
use super::moves::{Arrangement, ItemIdentity, StepSubject, arrange_matched};
use crate::decide::{Arranged, Decider};
use crate::decision::{Action, Correction, FolderMoves};
use crate::facts::Facts;
use crate::hold::moves::MoveHolds;
use crate::identify::matching::Matching;
use crate::snapshot::is_mount_id;
use crate::step::Step;
use crate::tree::{Base, Inode, Trees};

/// The proposed moves of a decision.
pub(crate) enum Moves {
    Within(Arrangement),
    Between(Crossings),
}

/// One of them.
pub(crate) struct Move<'m> {
    /// `None` if only base entries move.
    pub(crate) step: Option<(&'m Step, &'m StepSubject)>,
    /// The ids of the items that need it.
    pub(crate) owners: &'m [String],
    pub(crate) crossing: Option<&'m Crossing>,
}

impl Moves {
    pub(crate) fn list(&self) -> Vec<Move<'_>> {
        match self {
            Self::Within(Arrangement { steps, subjects, owners, .. }) => {
                let all = steps.iter().zip(subjects).zip(owners);
                all.map(|(step, owners)| Move { step: Some(step), owners, crossing: None })
                    .collect()
            }
            Self::Between(all) => Vec::from_iter(all.steps.iter().map(|it| Move {
                step: it.step.as_ref().map(|(step, subject)| (step, subject)),
                owners: std::slice::from_ref(&it.item.id),
                crossing: Some(it),
            })),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        match self {
            Self::Within(moves) => moves.steps.is_empty(),
            Self::Between(moves) => moves.steps.is_empty(),
        }
    }

    pub(crate) fn frozen(&self) -> &BTreeSet<String> {
        match self {
            Self::Within(Arrangement { frozen, .. }) | Self::Between(Crossings { frozen, .. }) => {
                frozen
            }
        }
    }
}

impl<F: Facts> Decider<'_, F> {
    /// Proposes the moves, until no hold changes them. Holds only accumulate, so that ends.
    pub(crate) async fn arrange(&mut self, matching: &Matching<'_>) -> Result<Arranged, F::Error> {
        let (trees, unseen) = (matching.trees, self.options.waiting.clone());
        if self.keep_rescued(matching).await? {
            return Ok(Arranged::Act(Action::Rescan));
        }
        let mut holds = MoveHolds::default();
        let kept_back = self.hold_unsent_changes(matching, &mut holds).await?;
        if self.detach(trees, &kept_back) {
            return Ok(Arranged::Act(Action::Rescan));
        }
        let moves = loop {
            let moves = match self.is_joint() {
                true => Moves::Between(crossings(matching, &self.options)),
                false => Moves::Within(arrange_matched(matching, &self.options)),
            };
            if !self.hold_moves(trees, &moves, &mut holds).await? {
                break moves;
            }
        };
        self.bind(matching, &moves, &unseen);
        Ok(Arranged::Act(match moves {
            _ if holds.needs_rescan => Action::Rescan,
            Moves::Within(moves) if moves.steps.is_empty() => {
                return Ok(Arranged::Settled(moves.frozen));
            }
            Moves::Between(moves) if moves.steps.is_empty() => {
                Action::Leave(Box::new(self.review(matching, holds)))
            }
            moves => Box::pin(self.begin_moves(matching, moves)).await?,
        }))
    }

    async fn begin_moves(
        &mut self,
        matching: &Matching<'_>,
        moves: Moves,
    ) -> Result<Action, F::Error> {
        let (trees, list) = (matching.trees, moves.list());
        let steps = Vec::from_iter(list.iter().filter_map(|it| Some(it.step?.0)));
        let restores = self.restore_carried(matching, &steps).await?;
        if !restores.is_empty() {
            return Ok(Action::Restore(restores));
        }
        self.note_backups(matching, &steps);
        self.note_former_paths(trees, &steps);
        let mut moved = Vec::new();
        for Move { step, owners, crossing } in &list {
            let id =
                step.map_or_else(|| owners.first().map(String::as_str), |it| it.0.moved_folder());
            let base = crossing.and_then(|it| it.paths.last());
            moved.extend(id.map(|id| (base.map_or(0, |it| self.mounting.locate(it).0), id)));
        }
        if let Moves::Within(moves) = &moves {
            moved.extend(self.note_orphans(trees, &moves.steps).into_iter().map(|id| (0, id)));
        }
        self.note_moved(trees, moved);
        // A new folder replaces the deleted one that items are moved into.
        for it in &list {
            if let Some((Step::MakeRemoteFolder { path }, subject)) = it.step
                && let Some(base) = trees.base.get(path)
                && base.inode() == subject.item.inode
                && !base.id().is_empty()
            {
                self.look_up_former(base.id()).await?;
            }
        }
        Ok(match moves {
            Moves::Within(moves) => {
                let origins = self.origins(0, trees, &moves.steps, false);
                Action::Arrange(vec![FolderMoves { folder: 0, moves, origins }])
            }
            Moves::Between(Crossings { steps, is_preparation: false, .. }) => Action::Cross(steps),
            Moves::Between(Crossings { steps, .. }) => {
                let all = (0..self.folders.len()).map(|at| self.preparation(at, trees, &steps));
                Action::Arrange(all.filter(|it| !it.moves.steps.is_empty()).collect())
            }
        })
    }

    /// Notes the paths that these steps take items from.
    fn note_former_paths(&mut self, trees: &Trees, steps: &[&Step]) {
        let ids = BTreeSet::from_iter(steps.iter().filter_map(|step| match step {
            Step::MoveLocal { id, .. } | Step::MoveRemote { id, .. } => Some(id.as_str()),
            _ => None,
        }));
        for (path, base) in trees.base.iter().filter(|it| ids.contains(it.1.id())) {
            if let Some((folder, path)) = self.mounting.locate_synced(path) {
                self.notes[folder].add_former(path, base.id());
            }
        }
    }

    /// Returns the steps that a folder makes as in its own pass. Their intents update its base.
    fn preparation(&mut self, folder: usize, trees: &Trees, all: &[Crossing]) -> FolderMoves {
        let (mounting, mut moves) = (self.mounting, Arrangement::default());
        let steps = all.iter().filter_map(|it| Some((&it.item.id, it.step.as_ref()?)));
        let mut steps =
            Vec::from_iter(steps.filter(|it| mounting.locate(it.1.0.path()).0 == folder));
        steps.sort_by_key(|it| {
            matches!(it.1.0, Step::MoveLocal { .. } | Step::MakeLocalFolder { .. })
        });
        for (id, (step, subject)) in steps {
            let mut subject = subject.clone();
            if is_mount_id(&subject.folder.id) {
                subject.folder = ItemIdentity::default();
            }
            moves.steps.push(step.clone());
            moves.subjects.push(subject);
            moves.owners.push(vec![id.clone()]);
        }
        let origins = self.origins(folder, trees, &moves.steps, false);
        for step in &mut moves.steps {
            *step = step.with_paths(|path| mounting.locate(path).1.to_owned());
        }
        // Before a folder is created again on the server, its old entry gives up the inode.
        let new = moves.subjects.iter().filter(|it| it.item.id.is_empty());
        let new = BTreeSet::from_iter(new.map(|it| it.item.inode));
        for (path, old) in trees.base.iter().filter(|it| it.1.is_folder()) {
            let own = mounting.locate_synced(path).filter(|it| it.0 == folder);
            if let Some((_, path)) = own.filter(|_| new.contains(&old.inode())) {
                let base = Base::Folder { id: old.id().to_owned(), inode: Inode::default() };
                self.out.corrections.push((folder, Correction::Bind { path: path.into(), base }));
            }
        }
        FolderMoves { folder, moves, origins }
    }
}
