//! Describes a slice and its pass to [`api_sync_core::decide`].

use std::sync::{Arc, PoisonError};

use api_sync_core::{
    CONFLICT_MARK, Folder, Hold, Nominations, Observation, Options, Pass, SharedFile, Snapshot,
    leave_out_names, split,
};
use node_base::Duration;

use super::{CONTENT_PASSES_MAX, Run};
use crate::failure::Failure;
use crate::folder::actions::parse_copy;
use crate::host::Platform;
use crate::local::trash::time_in_name;
use crate::reconcile::arrivals::suspects::{Findings, Inquiry};
use crate::reconcile::filters::{ignore_file, kept};
use crate::reconcile::observe::round::Round;
use crate::state::StateError;

/// How many joint plans a round makes. After that, suspects wait for the next round.
const JOINS_MAX: usize = 6;
/// After waiting this long for another folder, a folder no longer counts as syncing.
const POSTPONED_MAX: Duration = Duration::from_secs(60);
/// How long a missing shared file may be in the middle of a save.
const SAVE_GAP: Duration = Duration::from_secs(5);

impl Run<'_> {
    /// Takes the trees out of a slice. Returns `None` if they are outdated.
    pub(super) async fn snapshot(
        &mut self,
        round: &mut Round,
        is_other_folder: bool,
    ) -> Result<Option<Snapshot>, Failure> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        let before = round.trees.local.keys().filter_map(|at| self.restored_over.get_key_value(at));
        round.trees.before = before.map(|(path, base)| (path.clone(), base.clone())).collect();
        let mut seen = self.observe(round, is_other_folder)?;
        if !self.attempts.postpones_moves() && self.transfers.cancel_outdated(round).await? {
            return Ok(None);
        }
        if pair.file.is_none() {
            let read_above_at = &mut self.read_above_at;
            if Box::pin(ignore_file::discover(engine, pair, state, round, read_above_at)).await?
                || kept::follow_local_moves(state, round)?
            {
                // The pass is repeated, so it does not count.
                self.content_passes = self.content_passes.saturating_sub((!round.is_first).into());
                return Ok(None);
            }
            seen.nominations = self.inquire(round).await?.nominations;
            if seen.nominations.suspects.is_empty() && !round.is_sliced {
                *pair.memory.review() = Default::default();
            }
        }
        if self.queued.is_empty() {
            self.transfers.note_failures();
        }
        let pass = self.describe_pass(round);
        seen.trees = std::mem::take(&mut round.trees);
        Ok(Some(Snapshot::single(seen, pass)))
    }

    /// Completes the trees of a slice, and returns the rest of what is known about it.
    pub(super) fn observe(
        &mut self,
        round: &mut Round,
        other_folder: bool,
    ) -> Result<Observation, Failure> {
        let (pair, now) = (self.pair, time_in_name(self.engine.world.wall()));
        let options = Options {
            policy: pair.policy,
            folds_case: self.capabilities.folds_case,
            folds_fully: self.capabilities.folds_fully,
            needs_portable_names: pair.host.platform() == Platform::Windows,
            keeps_marks: self.capabilities.keeps_marks,
            mark: format!("{CONFLICT_MARK}{} {now})", pair.device.name),
            other_folder,
            accept_deletions: pair.accept_deletions,
            detects_unmounts: true,
            has_trash: true,
            last_scan: self.since.map(|since| since.saturating_mul(1_000_000)),
            choices: Default::default(),
            waiting: Default::default(),
        };
        let holds =
            leave_out_names(&mut round.trees, &options).into_iter().map(Hold::from).collect();
        // The scan has the paths that the share refuses, but not the ignored ones.
        round.refused = round.trees.left_here.clone();
        round.refused.retain(|_, path| round.scan.tree.contains_key(path));
        round.trees.renamed = self.reported_renames(round)?;
        round.mounts.drain(..).for_each(|inode| self.notes.add_mount(inode));
        self.note_copies(round);
        let folder = Folder {
            share_id: pair.device.share_id.clone(),
            folder_id: pair.folder_id.clone(),
            is_continuous: pair.memory.is_continuous,
        };
        let (locked, nominations) = (round.open.keys().cloned().collect(), Nominations::default());
        Ok(Observation { folder, trees: Default::default(), options, holds, locked, nominations })
    }

    pub(super) async fn inquire(&mut self, round: &mut Round) -> Result<Findings, Failure> {
        let Self { engine, pair, state, notes, .. } = self;
        let found = Box::pin(Inquiry { engine, pair, state, notes, round }.run()).await?;
        round.sources = found.sources();
        Ok(found)
    }

    /// Notes the conflict copies that were made without a decision: by a file system operation that
    /// lost a race, or by a release that kept no notes of them.
    fn note_copies(&mut self, round: &Round) {
        let (is_upgraded, device) =
            (self.notes.lacks_conflicts(), format!("{} ", self.pair.device.name));
        for copy in round.copies.iter().filter(|it| is_upgraded || round.displaced.contains(*it)) {
            if let Some((original, _)) = parse_copy(copy).filter(|it| it.1.starts_with(&device)) {
                self.notes.add_conflict(&original, copy);
            }
        }
    }

    /// Returns the files whose rename the watcher saw, with the paths that they left. It forgets
    /// those that are synced or gone, so that a later file of that name is a new one.
    fn reported_renames(&self, round: &Round) -> Result<Vec<(String, String)>, StateError> {
        let Some(watcher) = &self.pair.memory.watcher else { return Ok(Vec::new()) };
        let is_free =
            |path: &str| matches!(self.pair.host.lookup(&round.disk(self.pair, path)), Ok(None));
        let (view, mut found) = (self.state.view()?, Vec::new());
        for rename in watcher.renames() {
            let now = rename.now.as_ref().filter(|now| !is_free(now));
            let (Some(now), None) = (now, now.map(|it| view.base(it)).transpose()?.flatten())
            else {
                watcher.forget_rename(&rename);
                continue;
            };
            for earlier in &rename.earlier {
                let (path, folder) = (earlier.path.as_str(), split(&earlier.path).0);
                // While the move of its folder is unsent, the base has a file under another path.
                if view.base(path)?.is_none() && (folder.is_empty() || view.base(folder)?.is_some())
                {
                    watcher.rule_out(&rename, earlier);
                } else if is_free(if earlier.is_stale { folder } else { path }) {
                    found.push((now.clone(), path.to_owned()));
                }
            }
        }
        Ok(found)
    }

    fn describe_pass(&mut self, round: &Round) -> Pass {
        let (pair, now) = (self.pair, self.engine.world.now());
        let (memory, number) = (&pair.memory, self.content_passes + usize::from(round.is_first));
        let mut transferring = self.transfers.held_paths(round);
        if !self.queued.is_empty() {
            transferring.retain(|path| round.folders.contains(split(path).0));
        }
        // What vanished during an earlier pass may be only the start of a large deletion.
        let is_early = number > 1 || (self.move_passes > 0 && !round.scan.is_stable);
        let (watcher, last) = (memory.watcher.as_ref(), memory.review());
        let file = pair.file.as_ref().map(|file| {
            let is_missing = round.trees.missing().any(|it| *it.0 == file.name);
            let mut since = memory.missing_since.lock().unwrap_or_else(PoisonError::into_inner);
            if round.is_first {
                *since = is_missing.then(|| since.unwrap_or(now));
            }
            let may_be_saving =
                watcher.is_some() && since.is_some_and(|it| now.since(it) < SAVE_GAP);
            SharedFile { name: file.name.clone(), may_be_saving }
        });
        Pass {
            now_ms: self.engine.world.wall().millis(),
            is_first_slice: round.is_first,
            is_partial: round.is_sliced || round.is_import,
            is_last: number >= CONTENT_PASSES_MAX,
            is_watched: watcher.is_some(),
            is_deleting: memory.is_deleting || is_early && watcher.is_some(),
            moves: pair.moves,
            confirmed: memory.confirmed.clone(),
            file,
            elsewhere: round.left_elsewhere.clone(),
            transferring,
            busy: watcher.map(|it| it.busy_paths(now)).unwrap_or_default(),
            reported: self
                .outcome
                .problems
                .iter()
                .filter_map(|it| it.path.as_deref().map(str::to_owned))
                .collect(),
            review: Arc::clone(&last.review),
            is_review_due: self.joins == 0 && last.retry.is_some_and(|at| at <= now),
            is_review_overdue: now.since(last.since) >= POSTPONED_MAX,
            may_join: self.joins < JOINS_MAX,
        }
    }
}
