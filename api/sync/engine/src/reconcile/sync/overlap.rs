//! Keeps the queue filled across the slices of a pass that waits for all its transfers.
//!
//! A slice is planned and queued while those before it transfer. Slices have no folder in
//! common, so the folder of a result tells which plan it belongs to.

use std::collections::BTreeSet;

use api_sync_core::Step;

use super::{Progress, Run};
use crate::failure::Failure;
use crate::reconcile::execute::QueuedPlan;
use crate::reconcile::observe::round::Round;

/// How many plans may be queued while the next is made. The last transfers of a plan end late,
/// because they share the link with the next plan's. With only one, the link would then be idle.
const AHEAD_MAX: usize = 2;

impl Run<'_> {
    /// Queues a plan behind the earlier ones, and waits until there is room for another.
    pub(super) async fn queue(
        &mut self,
        round: Round,
        steps: Vec<Step>,
    ) -> Result<Progress, Failure> {
        if self.queued.is_empty() {
            self.transfers.begin_plan(steps.len());
        }
        let (plan, started) = Box::pin(self.executor(round).queue(steps)).await;
        let is_stopped = plan.done.stopped;
        self.queued.push_back(plan);
        let has_stopped = Box::pin(self.complete_until(AHEAD_MAX)).await;
        started?;
        Ok(if has_stopped? || is_stopped { Progress::Stop } else { Progress::Executed })
    }

    /// Waits for all transfers of the queued plans. Returns whether the round has to stop.
    pub(super) async fn drain(&mut self) -> Result<bool, Failure> {
        Box::pin(self.complete_until(0)).await
    }

    /// Ends a pass whose last slice had this result.
    pub(super) async fn end_slices(
        &mut self,
        progress: Result<Progress, Failure>,
    ) -> Result<Progress, Failure> {
        if !self.queued.is_empty() && matches!(progress, Err(_) | Ok(Progress::Stop)) {
            self.transfers.drop_waiting();
        }
        let has_stopped = self.drain().await;
        let progress = progress?;
        Ok(if has_stopped? { Progress::Stop } else { progress })
    }

    /// Completes the oldest plans until `left` remain. Returns whether the round has to stop.
    async fn complete_until(&mut self, left: usize) -> Result<bool, Failure> {
        let mut has_stopped = Ok(false);
        while self.queued.len() > left
            && let Some(QueuedPlan { round, steps, done }) = self.queued.pop_front()
        {
            let later = self.queued.iter().flat_map(|plan| &plan.round.folders);
            let later = BTreeSet::from_iter(later.cloned());
            let mut executor = self.executor(round);
            executor.done = done;
            let done = executor.complete(&steps, &later).await;
            let stops = done.map(|done| self.record(&steps, done));
            has_stopped = has_stopped.and_then(|earlier| Ok(stops? || earlier));
        }
        has_stopped
    }
}
