//! Records the steps that have failed, so that later decisions do not repeat them.

use std::collections::{BTreeMap, BTreeSet};

use api_language::message;
use api_sync_core::Step;
use node_base::Duration;
use node_world::Instant;

use crate::failure::{Exit, Failure};
use crate::reconcile::execute::Done;
use crate::reconcile::execute::running::RunningTransfers;
use crate::reconcile::sync::{CONTENT_PASSES_MAX, Run};
use crate::transfer::engine::{Engine, TransferError};

/// While other transfers run, one that failed in the background is retried after this time.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// The failures of transfers that outlived their round.
#[derive(Default)]
pub(crate) struct BackgroundFailures {
    /// They lost a race once.
    raced: BTreeSet<Step>,
    /// Each with whether the server refused it, and when it failed.
    failed: BTreeMap<Step, (Failure, bool, Instant)>,
}

impl BackgroundFailures {
    pub(crate) fn contains(&self, step: &Step) -> bool {
        self.failed.contains_key(step)
    }
}

impl RunningTransfers {
    /// Takes note of the transfers that have failed since the last plan.
    pub(crate) fn note_failures(&mut self) {
        let Self { engine, failed, earlier_failures: earlier, .. } = self;
        let now = engine.world.now();
        earlier.failed.retain(|_, (.., at)| now.since(*at) < RETRY_AFTER);
        for (step, error) in failed.drain(..) {
            let mut done = Done::default();
            done.fail_step(&step, error);
            let lost_again = done.raced.pop().filter(|_| !earlier.raced.insert(step.clone()));
            if let Some(failure) = done.problems.pop().or(lost_again.map(|it| it.1)) {
                earlier.failed.insert(step, (failure, !done.refusals.is_empty(), now));
            }
        }
    }
}

impl Run<'_> {
    /// Reports the steps that wait because they failed in an earlier round.
    pub(crate) fn recall_failures(&mut self, withheld: &[Step]) {
        for step in withheld {
            let background = self.transfers.earlier_failures.failed.get(step);
            let background = background.map(|it| (&it.0, it.1, is_lasting(self.engine, step)));
            let refused = || Some((self.pair.memory.refused.get(step)?, true, true));
            if let Some((failure, is_refusal, is_lasting)) = background.or_else(refused)
                && self.attempts.fail(step.path())
            {
                let outcome = &mut self.outcome;
                outcome.problems.push(failure.clone());
                outcome.refusals.extend(is_refusal.then(|| (step.path().into(), failure.line())));
                outcome
                    .refused
                    .extend((is_refusal && is_lasting).then(|| (step.clone(), failure.clone())));
            }
        }
    }

    /// Records the result of a plan. Returns whether the round has to stop.
    pub(crate) fn record(&mut self, steps: &[Step], done: Done) -> bool {
        let Self { engine, attempts, outcome, .. } = self;
        let rejections = done.failed.iter().filter_map(|(path, it)| Some((&**path, it.as_ref()?)));
        let rejections = BTreeMap::from_iter(rejections);
        for step in steps {
            let failure = rejections.get(step.path()).filter(|_| is_lasting(engine, step));
            outcome.refused.extend(failure.map(|it| (step.clone(), (*it).clone())));
        }
        for (path, _) in &done.failed {
            attempts.fail(path);
        }
        done.kept_folders.into_iter().for_each(|path| attempts.keep_folder(path));
        outcome.refusals.extend(done.refusals);
        outcome.problems.extend(done.problems);
        for (folder, count) in done.trashed {
            *outcome.trashed.entry(folder).or_default() += count;
        }
        let is_last = done.stopped || self.content_passes >= CONTENT_PASSES_MAX;
        let again = BTreeSet::from_iter(done.raced.iter().map(|it| &it.0));
        let again =
            BTreeSet::from_iter(again.into_iter().filter(|it| is_last || !attempts.retry(it)));
        for (path, failure) in done.raced.iter().filter(|it| again.contains(&it.0)) {
            outcome.problems.push(failure.clone());
            attempts.fail(path);
        }
        done.stopped
    }

    /// Records a failed step of a pass of moves. `owners` are the items that needed it.
    pub(crate) fn record_move(&mut self, step: &Step, owners: &[String], error: TransferError) {
        // The failure of a folder is reported, and covers what was to go into it.
        let is_race = error.is_race();
        if matches!(error, TransferError::NoFolder(_))
            || is_race && self.attempts.retry_move(owners)
        {
            return;
        }
        let is_refused =
            matches!(error, TransferError::NameTaken(_)) || !is_race && error.is_refusal();
        let mut failure = error.of(step.path());
        if self.attempts.fail_move(owners, is_refused) {
            let unnamed = failure.message.without_subject(step.path());
            let reason = unnamed.as_ref().unwrap_or(&failure.message).without_full_stop();
            let undone = match step {
                Step::MoveRemote { from, .. } => {
                    message!("{reason}; the move from {from} was undone", reason, from)
                }
                _ => message!("{reason}; what you moved into it was moved back", reason),
            };
            failure.message =
                if unnamed.is_some() { undone.with_subject(step.path()) } else { undone };
            if failure.exit == Exit::NotAllowed {
                failure = failure.hint(
                    "your files are kept under their old names. To move them, ask a manager of the \
                     share for permission",
                );
            }
            self.outcome.refusals.insert(step.path().to_owned(), failure.line());
        }
        self.outcome.problems.push(failure);
    }
}

/// Returns whether a rejected step would be rejected again. A lack of space may end at any time.
fn is_lasting(engine: &Engine, step: &Step) -> bool {
    match step {
        Step::Upload { stamp, .. } => engine.fits(stamp.size),
        Step::Download { .. } => !engine.is_disk_full(),
        _ => true,
    }
}
