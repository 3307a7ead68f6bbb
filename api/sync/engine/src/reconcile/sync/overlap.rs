//! Keeps the queue filled across the slices of a pass that waits for all its transfers.
//!
//! A slice is planned and queued while the one before it transfers. Slices have no folder in
//! common, so the folder of a result tells which plan it belongs to.

use std::collections::BTreeSet;

use api_sync_core::Step;

use super::{Progress, Run};
use crate::failure::Failure;
use crate::reconcile::execute::QueuedPlan;
use crate::reconcile::observe::round::Round;

impl Run<'_> {
    /// Queues a plan behind the previous one, and then waits for that one.
    pub(super) async fn queue(
        &mut self,
        round: Round,
        steps: Vec<Step>,
    ) -> Result<Progress, Failure> {
        if self.queued.is_none() {
            self.transfers.begin_plan(steps.len());
        }
        let (plan, started) = Box::pin(self.executor(round).queue(steps)).await;
        let has_stopped = Box::pin(self.complete_queued(&plan.round.folders)).await;
        let is_stopped = plan.done.stopped;
        self.queued = Some(Box::new(plan));
        started?;
        Ok(if has_stopped? || is_stopped { Progress::Stop } else { Progress::Executed })
    }

    /// Waits for all transfers of a queued plan. Returns whether the round has to stop.
    pub(super) async fn drain(&mut self) -> Result<bool, Failure> {
        Box::pin(self.complete_queued(&BTreeSet::new())).await
    }

    /// Ends a pass whose last slice had this result.
    pub(super) async fn end_slices(
        &mut self,
        progress: Result<Progress, Failure>,
    ) -> Result<Progress, Failure> {
        if self.queued.is_some() && matches!(progress, Err(_) | Ok(Progress::Stop)) {
            self.transfers.drop_waiting();
        }
        let has_stopped = self.drain().await;
        let progress = progress?;
        Ok(if has_stopped? { Progress::Stop } else { progress })
    }

    /// `next` has the folders of the plan that is queued behind it.
    async fn complete_queued(&mut self, next: &BTreeSet<String>) -> Result<bool, Failure> {
        let Some(plan) = self.queued.take() else { return Ok(false) };
        let QueuedPlan { round, steps, done } = *plan;
        let mut executor = self.executor(round);
        executor.done = done;
        let done = executor.complete(&steps, next).await?;
        Ok(self.record(&steps, done))
    }
}
