//! Finds the drags among the moves inside one synced folder.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{
    Arrangement, Options, Step, ambiguities, arrange, is_draft_of, is_within, moved_and_saved,
    split,
};
use node_base::save_names::{is_backup_of, is_temporary_folder};

use super::{Drag, DragEnd, DragKind, Questions, Verdict, prepare_undo, store};
use crate::failure::Failure;
use crate::reconcile::folders::chain;
use crate::reconcile::moves::MoveFailures;
use crate::reconcile::pair::{MovePolicy, Pair};
use crate::reconcile::round::Round;
use crate::state::{Edit, State};
use crate::transfer::engine::Engine;

/// How much older than a move of Git its index may be, in milliseconds.
const GIT_MS: i64 = 60_000;

impl Questions {
    /// Plans the moves of a slice, except those that wait or are undone.
    pub(in crate::reconcile) async fn arrange(
        &mut self,
        engine: &Engine,
        (pair, state): (&Pair, &State),
        round: &mut Round,
        options: &mut Options,
        failures: &mut MoveFailures,
    ) -> Result<Arrangement, Failure> {
        if pair.moves == MovePolicy::Allow {
            return Ok(arrange(&round.trees, options));
        }
        self.hold_doubts(engine, pair, round, options).await?;
        loop {
            let moves = arrange(&round.trees, options);
            if !self.hold_moves(engine, (pair, state), round, &moves, failures).await? {
                // The trees lack the other end of what waits for another synced folder.
                let (held, waiting) = (&moves.frozen, &round.trees.waiting);
                let local = round.trees.local.iter().take_while(|_| !waiting.is_empty());
                let local = local.filter(|it| is_within(waiting, it.0));
                let inodes = BTreeSet::from_iter(local.map(|it| it.1.inode()));
                let saved = (!held.is_empty()).then(|| moved_and_saved(&round.trees, options));
                let saved = saved
                    .into_iter()
                    .flatten()
                    .filter(|it| is_within(held, &it.0) && !is_within(waiting, &it.0))
                    .filter(|it| !inodes.contains(&it.1.inode()));
                state.write(&Vec::from_iter(saved.map(|(path, base)| Edit::Base {
                    path,
                    base,
                    chunks: None,
                })))?;
                return Ok(moves);
            }
            (options.stuck, options.refused) = (failures.stuck.clone(), failures.refused.clone());
        }
    }

    async fn hold_doubts(
        &mut self,
        engine: &Engine,
        pair: &Pair,
        round: &mut Round,
        options: &Options,
    ) -> Result<(), Failure> {
        for ambiguity in ambiguities(&round.trees, options) {
            let (source, parent) = (split(&ambiguity.remote).0, split(&ambiguity.local).0);
            if !is_save(&ambiguity.remote, &ambiguity.local)
                && !is_in_work_tree(pair, round, source, parent)
            {
                let end = |it: &str| end(pair, round.nearest_folder_id(split(it).0), split(it).0);
                let drag = Drag::of(&ambiguity, &ambiguity.local, end);
                self.settle(engine, pair, &mut round.trees, (ambiguity, &drag)).await?;
            }
        }
        Ok(())
    }

    /// Adds the moves that wait or are undone to `failures`. Returns whether there are new ones.
    async fn hold_moves(
        &mut self,
        engine: &Engine,
        (pair, state): (&Pair, &State),
        round: &Round,
        moves: &Arrangement,
        failures: &mut MoveFailures,
    ) -> Result<bool, Failure> {
        if moves.steps.is_empty() && moves.frozen.is_empty() {
            return Ok(false);
        }
        for (path, item) in &round.trees.remote {
            if failures.refused.contains(item.id()) && is_within(&moves.frozen, path) {
                self.blocked.insert(item.id().to_owned());
            }
        }
        let mut is_outdated = false;
        for drag in drags(pair, round, moves) {
            let verdict = Box::pin(self.judge(engine, pair, &drag)).await?;
            is_outdated |= match verdict {
                Verdict::Allow => false,
                Verdict::Wait => failures.stuck.insert(drag.id),
                Verdict::Undo => {
                    let disk = |path: &str| pair.root.join(round.scan.on_disk(path));
                    if prepare_undo(&pair.host, &round.trees, (&drag.path, &drag), disk)? {
                        state.write(&[Edit::Forget { path: drag.path }])?;
                    }
                    failures.refused.insert(drag.id)
                }
            };
        }
        Ok(is_outdated)
    }
}

fn end(pair: &Pair, id: Option<&str>, folder: &str) -> DragEnd {
    let disk = folder.split_terminator('/').fold(pair.root.clone(), |at, name| at.join(name));
    DragEnd {
        share_id: pair.device.share_id.clone(),
        folder_id: id.map(str::to_owned).or_else(|| pair.folder_id.clone()),
        disk: disk.display().to_string(),
    }
}

fn drags(pair: &Pair, round: &Round, moves: &Arrangement) -> Vec<Drag> {
    let paths: BTreeMap<&str, &str> =
        round.trees.remote.iter().map(|(path, item)| (item.id(), path.as_str())).collect();

    // The nearest existing folder above each new one.
    let mut new_folders: BTreeMap<&str, Option<&str>> = BTreeMap::new();
    let (mut drags, records) = (Vec::new(), store::read(&pair.host));
    for (step, subject) in moves.steps.iter().zip(&moves.subjects) {
        let parent = split(step.path()).0;
        let parent_id = Some(subject.folder.id.as_str()).filter(|id| !id.is_empty());
        let parent_id = parent_id.or_else(|| new_folders.get(parent).copied().flatten());
        if let Step::MakeRemoteFolder { path } = step {
            new_folders.insert(path, parent_id);
        } else if let Step::MoveRemote { id, to: path, is_folder, .. } = step
            && let Some(old) = paths.get(id.as_str())
        {
            let source = split(old).0;
            let (from, to) =
                (end(pair, round.folder_id(source), source), end(pair, parent_id, parent));
            if from.id() != to.id()
                && (*is_folder || !is_save(old, path))
                && (!is_in_work_tree(pair, round, source, parent)
                    || records.iter().any(|it| it.items.contains(id)))
            {
                drags.push(Drag {
                    id: id.clone(),
                    path: path.clone(),
                    from,
                    to,
                    kind: DragKind::Plain,
                });
            }
        }
    }
    drags
}

/// Returns whether a program puts a draft in place, or a document aside.
fn is_save(from: &str, to: &str) -> bool {
    let ((source, old), (destination, new)) = (split(from), split(to));
    source.split('/').chain(destination.split('/')).any(is_temporary_folder)
        || (old != new && (is_draft_of(old, new) || is_backup_of(new, old)))
}

/// Returns whether one Git work tree has both folders. Undoing a move of Git would damage it.
fn is_in_work_tree(pair: &Pair, round: &Round, from: &str, to: &str) -> bool {
    let common = chain(from).filter(|above| chain(to).any(|other| other == *above));
    common.chain([""]).any(|above| {
        let repository = pair.root.join(round.scan.on_disk(above)).join(".git");
        // Git writes its index with each move, so an idle repository exempts nothing.
        let index = pair.host.seen(&repository.join("index"));
        let changed = pair
            .host
            .inode_and_mtime(&pair.root.join(round.scan.on_disk(to)))
            .map_or(0, |it| it.1 / 1_000_000);
        pair.host.seen(&repository.join("index.lock")).is_some()
            || index.is_some_and(|it| it.stamp.modified / 1_000_000 >= changed - GIT_MS)
    })
}
