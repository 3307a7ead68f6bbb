//! Keeps a folder from planning alone what may involve another synced folder.

use std::collections::BTreeSet;
use std::sync::Arc;

use api_language::message;
use api_sync_core::{NameProblem, Step, Trees, is_within, split};
use node_base::Duration;

use super::Run;
use crate::failure::{Failure, SkipCause, skip_message};
use crate::local::scan::SkippedItem;
use crate::reconcile::arrivals::restrict;
use crate::reconcile::arrivals::suspects::{Findings, Inquiry};
use crate::reconcile::outcome::Review;
use crate::reconcile::questions::Verdict;
use crate::reconcile::round::Round;

const WAITS: &str = "it waits for a move that cannot be made yet";
/// How many joint plans a round makes. After that, suspects wait for the next round.
const REVIEWS_MAX: usize = 6;

/// After waiting this long for another folder, a folder no longer counts as syncing.
const POSTPONED_MAX: Duration = Duration::from_secs(60);

/// The joint plans of one round.
#[derive(Default)]
pub(super) struct Reviews {
    count: usize,
    /// The next pass begins with one.
    pub(super) is_due: bool,
    /// Passes are not sliced, so that they see all suspects at once.
    pub(super) needs_whole_trees: bool,
}

impl Run<'_> {
    pub(super) async fn inquire(&mut self, round: &Round) -> Result<Findings, Failure> {
        let Self { engine, pair, state, .. } = self;
        Box::pin(Inquiry { engine, pair, state, round }.run()).await
    }

    /// Marks the paths of a slice that have to wait. Returns whether a new pass is needed first.
    pub(super) async fn check_siblings(&mut self, round: &mut Round) -> Result<bool, Failure> {
        let found = self.inquire(round).await?;
        let has_any = found.suspects.len() + found.nested.len() + found.out_of_sight.len() > 0;
        if has_any
            && !std::mem::replace(&mut self.reviews.needs_whole_trees, true)
            && (round.is_sliced || round.is_import)
        {
            return Ok(true);
        }
        let mut review = Arc::clone(&self.pair.memory.review());
        if found.suspects.is_empty() {
            review = Arc::default();
            if !round.is_sliced {
                *self.pair.memory.review() = Arc::default();
            }
        } else if !self.still_holds(&review, &found).await? {
            if self.reviews.count < REVIEWS_MAX {
                (self.reviews.count, self.reviews.is_due) = (self.reviews.count + 1, true);
                return Ok(true);
            }
            review = Arc::new(Review {
                since: review.since,
                ..Review::postponed(found.suspects.clone())
            });
        }
        self.hold(round, &review, &found);
        restrict::inherit(self.engine, &mut self.history, &round.trees, &found).await?;
        Ok(false)
    }

    async fn still_holds(&mut self, review: &Review, found: &Findings) -> Result<bool, Failure> {
        let is_due = review.retry.is_some_and(|at| at <= self.engine.world.now());
        if (is_due && self.reviews.count == 0)
            || !found.suspects.is_subset(&review.suspects)
            || (!review.waiting.is_empty() && found.suspects != review.suspects)
        {
            return Ok(false);
        }
        for drag in &review.answered {
            self.questions.keep_answer(self.engine, self.pair, drag).await?;
        }
        let mut is_open = true;
        for drag in &review.drags {
            is_open &=
                self.questions.keep_answer(self.engine, self.pair, drag).await? == Verdict::Wait;
        }
        Ok(is_open)
    }

    /// Reports the items that depend on a move which has failed.
    pub(super) fn list_frozen(&self, round: &mut Round, frozen: &BTreeSet<String>) {
        let failed =
            BTreeSet::from_iter(self.outcome.problems.iter().filter_map(|it| it.path.as_deref()));
        let is_asking = failed.is_empty() && !self.move_failures.stuck.is_empty();
        for path in
            frozen.difference(&round.trees.waiting).filter(|it| !failed.contains(it.as_str()))
        {
            if !(is_asking || is_within(frozen, split(path).0)) {
                round.scan.left_alone.push(SkippedItem {
                    path: path.clone(),
                    reason: WAITS.into(),
                    cause: SkipCause::Busy,
                });
            }
        }
    }

    /// Leaves the waiting items out of the plan, and reports them.
    fn hold(&mut self, round: &mut Round, review: &Review, found: &Findings) {
        let mut waiting = review.waiting.clone();
        waiting.extend(found.returned().cloned());
        let is_recent = self.engine.world.now().since(review.since) < POSTPONED_MAX;
        self.has_postponed |=
            review.is_postponed && is_recent || waiting.len() > review.waiting.len();
        if review.is_postponed {
            waiting.extend(namesakes(&round.trees, &waiting));
        }
        let failed = review.problems.iter().filter_map(|it| it.path.as_deref());
        let mut explained =
            BTreeSet::from_iter(review.drags.iter().map(|it| &*it.path).chain(failed));
        let mut note = |path: &String, cause, reason| {
            round.scan.left_alone.push(SkippedItem { path: path.clone(), reason, cause });
        };
        for (path, reason) in review.out_of_sight.iter().chain(&found.out_of_sight) {
            if !is_within(&waiting, split(path).0) && explained.insert(path) {
                note(path, SkipCause::Unsynced, reason.clone());
                waiting.insert(path.clone());
            }
        }
        for path in review.open.iter().filter(|it| explained.insert(it)) {
            note(path, SkipCause::Open, super::open_documents::MOVE_WAITS.into());
        }
        for path in waiting.iter().filter(|it| !explained.contains(it.as_str())) {
            if !is_within(&waiting, split(path).0) {
                note(path, SkipCause::Busy, WAITS.into());
            }
        }
        for (path, to) in &found.strays {
            if !is_within(&waiting, path) {
                let renamed = NameProblem::Renamed(to.display().to_string());
                note(path, SkipCause::Renamed, skip_message(&renamed, path, self.pair.policy));
                waiting.insert(path.clone());
            }
        }
        for (path, from) in &found.nested {
            let from = from.display();
            let reason = message!("it is a synced folder of its own. Move it back to {from}", from);
            note(path, SkipCause::Failed, reason);
            waiting.insert(path.clone());
        }
        // What ends the wait may raise no event in this folder.
        self.outcome.needs_recheck |= !waiting.is_empty() || review.retry.is_some();
        round.scan.problems.extend_from_slice(&review.problems);

        round.trees.waiting = waiting;
    }
}

/// Returns the new local files with the name of a waiting one that is missing. Only a joint plan
/// can tell whether that was saved in another folder, and then moved here.
fn namesakes(Trees { base, local, .. }: &Trees, waiting: &BTreeSet<String>) -> Vec<String> {
    let missing = base.keys().filter(|it| !local.contains_key(*it) && is_within(waiting, it));
    let names = BTreeSet::from_iter(missing.map(|path| split(path).1));
    let new = local.keys().filter(|path| !base.contains_key(*path));
    new.filter(|path| names.contains(split(path).1)).cloned().collect()
}

/// Drops the steps that would take a waiting item out of the base, together with its folder.
/// A file that replaces such a folder waits too.
pub(super) fn keep_folders_of(waiting: &BTreeSet<String>, steps: &mut Vec<Step>) {
    let kept = BTreeSet::from_iter(steps.iter().filter_map(|step| match step {
        Step::DeleteLocalFolder { path }
        | Step::DeleteRemote { path, is_folder: true, .. }
        | Step::Forget { path } => {
            waiting.range(format!("{path}/")..format!("{path}0")).next().map(|_| path.clone())
        }
        _ => None,
    }));
    steps.retain(|step| !kept.contains(step.path()));
}
