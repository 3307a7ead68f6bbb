//! One action on a selection of items.

use node_base::{JobId, ShareId, feature};
use raft_meta::command::job::{Bulk, BulkOutput};
use raft_meta::query::{self, bulk::BulkView};
use raft_meta::table::acl::Target;
use raft_meta::table::bulk::{BulkAction, BulkChange, BulkResult, BulkStatus, BulkTask};
use raft_meta::table::item::{ItemId, folder_of};
use raft_meta::table::job::Job;

use super::{Destination, Files, Operation};
use crate::call::Call;
use crate::error::OpError;

/// The state of a bulk operation, with some of its results.
#[derive(Debug, Clone)]
pub struct BulkProgress {
    pub action: BulkAction,
    /// `None` if one command has done it. Then all results are here.
    pub job: Option<(JobId, Job)>,
    pub total: u32,
    pub results: Vec<BulkResult>,
}

const fn operation(action: BulkAction) -> Operation {
    match action {
        BulkAction::Move => Operation::Move,
        BulkAction::Copy => Operation::Copy,
        BulkAction::Delete => Operation::Delete,
        BulkAction::Restore => Operation::Restore,
        BulkAction::Purge => Operation::Purge,
    }
}

impl Files<'_> {
    /// Runs the tasks, each on its own. What does not fit into one command continues as a job.
    pub async fn start_bulk(
        &self,
        action: BulkAction,
        tasks: Vec<BulkTask>,
    ) -> Result<BulkProgress, OpError> {
        self.run(operation(action), self.propose_bulk(action, tasks)).await
    }

    /// Permanently deletes what [`query::trash::purgeable`] finds.
    pub async fn empty_trash(
        &self,
        shares: Option<Vec<ShareId>>,
        unchanged_since: Option<u64>,
    ) -> Result<BulkProgress, OpError> {
        let found = self.purgeable_trash(shares, unchanged_since).await?;
        let unchanged_since = Some(found.revision);
        let task = |item| BulkTask { unchanged_since, ..BulkTask::of(item) };
        self.start_bulk(BulkAction::Purge, found.items.into_iter().map(task).collect()).await
    }

    /// Returns a bulk job of the actor's, with up to `limit` results from `offset` on.
    pub async fn bulk_progress(
        &self,
        id: JobId,
        offset: u32,
        limit: usize,
    ) -> Result<BulkProgress, OpError> {
        let view = self.ops.query(self.call, move |tables, viewer| {
            query::bulk::get(tables, viewer, id, offset, limit)
        });
        let BulkView { job, state, results } = view.await?;
        Ok(BulkProgress { action: state.action, job: Some((id, job)), total: state.total, results })
    }

    async fn propose_bulk(
        &self,
        action: BulkAction,
        tasks: Vec<BulkTask>,
    ) -> Result<BulkProgress, OpError> {
        let arranged = self.ops.query(self.call, move |tables, viewer| {
            let tasks = query::bulk::arrange(tables, viewer, action, tasks)?;
            Ok((tasks, query::level::active(tables)?))
        });
        let (tasks, level) = arranged.await?;
        let output = if level >= feature::BULK_OPERATIONS {
            let rows = self.ops.jobs().job_step_rows();
            self.ops.propose(self.call, Bulk { action, tasks, rows }).await?
        } else {
            BulkOutput::Done(Box::pin(self.run_singly(action, tasks)).await?)
        };
        match output {
            BulkOutput::Done(results) => {
                Ok(BulkProgress { action, job: None, total: results.len() as u32, results })
            }
            BulkOutput::Started(id) => {
                let call = Call::new(self.call.actor.clone());
                self.ops.files(&call).bulk_progress(id, 0, 0).await
            }
        }
    }

    /// Keeps clients working during a rolling upgrade. A taken name fails, and there is no undo.
    async fn run_singly(
        &self,
        action: BulkAction,
        tasks: Vec<BulkTask>,
    ) -> Result<Vec<BulkResult>, OpError> {
        let mut results = Vec::with_capacity(tasks.len());
        for task in tasks {
            let (item, call) = (task.item, Call::new(self.call.actor.clone()));
            let status = if task.is_included {
                BulkStatus::Included
            } else {
                match Box::pin(self.ops.files(&call).run_single(action, task)).await {
                    Ok(item) => BulkStatus::Done(BulkChange { item, name: None, undo: None }),
                    Err(OpError::Refused(refusal)) => BulkStatus::Failed(refusal),
                    Err(error) => return Err(error),
                }
            };
            results.push(BulkResult { item, status });
        }
        Ok(results)
    }

    async fn run_single(&self, action: BulkAction, task: BulkTask) -> Result<ItemId, OpError> {
        let (share, folder) = match task.to {
            Some(Target::Share(share)) => (Some(share), None),
            Some(Target::Item(id)) => (None, folder_of(id)),
            None => (None, None),
        };
        let (item, to) = (task.item, Destination { share, folder, name: task.name });
        match action {
            BulkAction::Move => Ok(self.move_item(item, to).await?.id),
            BulkAction::Copy => Ok(self.copy(item, to).await?.id),
            BulkAction::Restore => Ok(self.restore(item).await?.id),
            BulkAction::Delete => self.delete(item).await.map(|()| item),
            BulkAction::Purge => self.purge_trashed(item).await.map(|()| item),
        }
    }
}
