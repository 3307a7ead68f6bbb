//! Finds the drags among the moves inside one synced folder.

use std::collections::BTreeMap;

use api_sync_core::{Arrangement, Step, is_draft_of, is_within, split};
use node_base::save_names::{is_backup_of, is_temporary_folder};

use super::{Drag, DragEnd, Questions, Verdict};
use crate::failure::Failure;
use crate::reconcile::folders::chain;
use crate::reconcile::moves::MoveFailures;
use crate::reconcile::pair::{MovePolicy, Pair};
use crate::reconcile::round::Round;
use crate::transfer::engine::Engine;

/// How much older than a move of Git its index may be, in milliseconds.
const GIT_MS: i64 = 60_000;

impl Questions {
    /// Adds the moves that wait or are undone to `failures`. Returns whether there are new ones, so
    /// that the moves must be planned again.
    pub(in crate::reconcile) async fn hold_moves(
        &mut self,
        engine: &Engine,
        pair: &Pair,
        round: &Round,
        moves: &Arrangement,
        failures: &mut MoveFailures,
    ) -> Result<bool, Failure> {
        if pair.moves == MovePolicy::Allow || (moves.steps.is_empty() && moves.frozen.is_empty()) {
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
                Verdict::Undo => failures.refused.insert(drag.id),
            };
        }
        Ok(is_outdated)
    }
}

fn drags(pair: &Pair, round: &Round, moves: &Arrangement) -> Vec<Drag> {
    let paths: BTreeMap<&str, &str> =
        round.trees.remote.iter().map(|(path, item)| (item.id(), path.as_str())).collect();
    let end = |id: Option<&str>, folder: &str| {
        let disk = folder.split_terminator('/').fold(pair.root.clone(), |at, name| at.join(name));
        DragEnd {
            share_id: pair.device.share_id.clone(),
            folder_id: id.map(str::to_owned).or_else(|| pair.folder_id.clone()),
            disk: disk.display().to_string(),
        }
    };
    // The nearest existing folder above each new one.
    let mut new_folders: BTreeMap<&str, Option<&str>> = BTreeMap::new();
    let mut drags = Vec::new();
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
            let (from, to) = (end(round.folder_id(source), source), end(parent_id, parent));
            if from.id() != to.id()
                && (*is_folder || !is_save(old, path))
                && !is_in_work_tree(pair, round, source, parent)
            {
                drags.push(Drag { id: id.clone(), path: path.clone(), from, to });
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
            .stirred(&pair.root.join(round.scan.on_disk(to)))
            .map_or(0, |it| it.1 / 1_000_000);
        pair.host.seen(&repository.join("index.lock")).is_some()
            || index.is_some_and(|it| it.stamp.modified / 1_000_000 >= changed - GIT_MS)
    })
}
