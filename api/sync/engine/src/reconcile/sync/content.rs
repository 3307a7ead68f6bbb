//! Executes the part of a plan without moves that can go ahead in this pass.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Options, Plan, Step, split};
use node_base::Duration;

use super::{CONTENT_PASSES_MAX, MIXED, Progress, Run};
use crate::failure::Failure;
use crate::local::filter::IGNORE_FILE;
use crate::reconcile::execute::can_queue;
use crate::reconcile::folders::chain;
use crate::reconcile::omit::drop_deletions;
use crate::reconcile::round::Round;
use crate::reconcile::{guard, ignore_file, kept, relocation, transfers};
use crate::state::Edit;

impl Run<'_> {
    /// Executes those steps of a plan that can go ahead now.
    pub(super) async fn execute(
        &mut self,
        mut round: Round,
        mut plan: Plan,
        options: &Options,
    ) -> Result<Progress, Failure> {
        let (engine, pair, state, planned) = (self.engine, self.pair, self.state, plan.steps.len());
        // An ignore file that arrives from here on is not in this slice's filters.
        let waiting = ignore_file::find_waiting(pair, state, &plan.steps)?;
        let overlaps =
            round.is_sliced && self.transfers.is_in_foreground() && can_queue(&plan.steps);
        if !overlaps && self.drain().await? {
            return Ok(Progress::Stop);
        }
        if Box::pin(self.hold_open_documents(&round, &mut plan.steps)).await? {
            return Ok(Progress::Restart);
        }
        self.omit(&round, &mut plan, options)?;
        let changes_filters = self.content_passes < CONTENT_PASSES_MAX
            && (keep_only_ignore_file(&mut plan.steps)
                || wait_for_nested_ignore_files(&mut plan.steps));
        if Box::pin(self.restore(&round.trees, &plan.steps)).await?
            || self.transfers.make_way(&plan.steps).await?
        {
            self.content_passes -= 1;
            return Ok(Progress::Restart);
        }
        if !plan.steps.is_empty() && pair.file.is_none() {
            if plan.steps.iter().any(|step| matches!(step, Step::KeepBeside { .. })) {
                kept::follow_moves(state, &round, &plan.steps)?;
            }
            self.protect(&mut round, &plan.steps)?;
        }
        self.hold_back(&waiting, &mut plan.steps);
        let busy = pair
            .memory
            .watcher
            .as_ref()
            .map(|it| it.busy_paths(engine.world.now()))
            .unwrap_or_default();
        let is_busy =
            |step: &mut Step| matches!(step, Step::Upload { path, .. } if busy.contains(path));
        self.has_postponed |= plan.steps.extract_if(.., is_busy).count() > 0;
        if plan.steps.is_empty() {
            return Ok(if plan.is_paused { Progress::Stop } else { Progress::Idle });
        }
        round.complete_since.take_if(|_| plan.steps.len() < planned);
        if changes_filters {
            // Nothing else may be planned before it has arrived.
            self.transfers.limit_waiting(Duration::from_secs(86_400));
        }
        if pair.memory.watcher.is_some() && !options.other_folder {
            relocation::record(state, &round.trees, &plan.steps, engine.world.wall().millis())?;
        }
        self.has_new_patterns |= plan.steps.iter().any(|it| split(it.path()).1 == IGNORE_FILE);
        transfers::announce(engine, &plan.steps);
        if overlaps && !changes_filters {
            return Box::pin(self.queue(round, plan.steps)).await;
        }
        let done = self.executor(round).run(&plan.steps).await?;
        Ok(match (self.record(&plan.steps, done), changes_filters) {
            (true, _) => Progress::Stop,
            (false, true) => Progress::Restart,
            (false, false) => Progress::Executed,
        })
    }

    /// Removes the steps that send the items that wait for an ignore file, or that free their names
    /// on the server. Reports the topmost items.
    fn hold_back(&mut self, waiting: &BTreeMap<String, String>, steps: &mut Vec<Step>) {
        steps.retain(|step| {
            let path = step.path();
            let Some(file) = waiting.get(path) else { return true };
            if !ignore_file::sends_new_item(step) {
                return !matches!(step, Step::DeleteRemote { .. });
            }
            if !waiting.contains_key(split(path).0) {
                self.unread.push(ignore_file::waiting_failure(path, file));
            }
            false
        });
    }

    /// Removes the steps that are not to be tried in this pass, and stores what the guard holds.
    fn omit(&mut self, round: &Round, plan: &mut Plan, options: &Options) -> Result<(), Failure> {
        let (memory, outcome) = (&self.pair.memory, &mut self.outcome);
        if self.queued.is_none() {
            self.failures.recall_background(self.transfers, &plan.steps, outcome);
        }
        self.failures.leave_out(memory, &mut plan.steps, outcome);
        if round.is_first && memory.watcher.is_some() {
            let now_ms = self.engine.world.wall().millis();
            outcome.delayed = guard::delay(self.state, &round.trees, plan, now_ms)?;
        }
        // What vanished during an earlier pass may be only the start of a large deletion.
        let is_early = self.content_passes > 1 || (self.move_passes > 0 && !round.scan.is_stable);
        let mut edits = Vec::new();
        if round.is_first && (memory.is_deleting || (is_early && memory.watcher.is_some())) {
            let is_new_hold = !plan.held_ids.is_subset(&options.held);
            outcome.is_unfinished = drop_deletions(&mut plan.steps) || is_new_hold;
            if is_new_hold {
                outcome.held.paths.clear();
            }
        } else if round.is_first && plan.held_ids != self.state.held()? {
            edits.push(Edit::Held(std::mem::take(&mut plan.held_ids)));
        }
        if options.other_folder && !plan.steps.is_empty() {
            edits.push(Edit::Folder(MIXED.to_owned()));
        }
        Ok(self.state.write(&edits)?)
    }
}

/// The server's ignore file decides what else is synced, so it is fetched first. Returns whether
/// the steps fetch it.
fn keep_only_ignore_file(steps: &mut Vec<Step>) -> bool {
    let is_ignore_file = |step: &Step| match step {
        Step::Download { path, .. } | Step::KeepBeside { from: path, .. } => path == IGNORE_FILE,
        _ => false,
    };
    let is_fetched = steps.iter().any(is_ignore_file);
    steps.retain(|step| !is_fetched || is_ignore_file(step));
    is_fetched
}

/// Does the same for the ignore files of subfolders from which the steps upload. The steps for the
/// folders above those files are kept.
fn wait_for_nested_ignore_files(steps: &mut Vec<Step>) -> bool {
    let mut awaited = BTreeSet::new();
    for path in steps.iter().filter(|it| matches!(it, Step::Download { .. })).map(Step::path) {
        let (folder, name) = split(path);
        let is_affected = |step: &Step| {
            matches!(step, Step::Upload { .. }) && chain(step.path()).any(|it| it == folder)
        };
        if name == IGNORE_FILE && steps.iter().any(is_affected) {
            awaited.extend(chain(path).map(str::to_owned));
        }
    }
    steps.retain(|step| {
        let path =
            if let Step::KeepBeside { from, .. } = step { from.as_str() } else { step.path() };
        awaited.is_empty() || awaited.contains(path)
    });
    !awaited.is_empty()
}
