//! Deleting, restoring and purging.

use node_base::{ShareId, feature};
use raft_meta::command::SubtreeOperation;
use raft_meta::command::item::{PrepareRecovery, Restore, RestoreEdited, RestoreWithFolders};
use raft_meta::outcome::{ItemView, ResourceKind};
use raft_meta::query::page::Page;
use raft_meta::query::trash::{Purgeable, TrashPage, TrashScope};
use raft_meta::table::item::{ItemId, ItemState, Items};
use raft_meta::table::second_stage::RetainedItems;
use raft_meta::{Refusal, query, table};

use super::{Files, Operation};
use crate::call::Call;
use crate::error::OpError;
use crate::jobs::{Completion, Execution};

impl Files<'_> {
    /// Moves an item to the trash. Requires DELETE on it and on everything in it.
    pub async fn delete(&self, item: ItemId) -> Result<(), OpError> {
        self.start_delete(item, Completion::Wait).await?.finished()
    }

    /// Like [`Self::delete`], but need not wait if the permission check becomes a job.
    pub async fn start_delete(
        &self,
        item: ItemId,
        completion: Completion,
    ) -> Result<Execution<()>, OpError> {
        let operation = SubtreeOperation::Delete { item };
        self.run(Operation::Delete, self.remove(self.call, operation, completion)).await
    }

    /// Restores an item from the trash to its folder, or to the share's root if that is gone.
    pub async fn restore(&self, item: ItemId) -> Result<ItemView, OpError> {
        self.run(Operation::Restore, Box::pin(self.restore_in_steps(item))).await
    }

    /// Like [`Self::restore`], but an item in a deleted folder returns to its path.
    /// For `is_for_edit`, see [`Self::restore_unless_left_behind`].
    pub async fn restore_with_folders(
        &self,
        item: ItemId,
        is_for_edit: bool,
    ) -> Result<ItemView, OpError> {
        let command = RestoreWithFolders { item, is_for_edit };
        self.run(Operation::Restore, self.ops.propose(self.call, command)).await
    }

    /// Like [`Self::restore`], but a precondition fails if a moved folder has left the item behind.
    /// With `is_for_edit`, a file that another user deleted returns with its links disabled.
    pub async fn restore_unless_left_behind(
        &self,
        item: ItemId,
        is_for_edit: bool,
    ) -> Result<ItemView, OpError> {
        let work = async move {
            let revision = self.ops.query(self.call, move |tables, viewer| {
                Ok(query::trash::revision_unless_left_behind(tables, viewer.tenant(), item)?)
            });
            // A concurrent move that leaves the item behind changes its revision. Even without a
            // match, the command checks permissions and returns the result of an earlier attempt.
            let mut revisions = Vec::from_iter(revision.await?);
            if let Some(expected) = &self.call.if_revision {
                revisions.retain(|it| expected.contains(it));
            }
            let call = Call { if_revision: Some(revisions), ..self.call.clone() };
            if let (true, ItemId::File(file)) = (is_for_edit, item)
                && self.ops.read_local(query::level::active).await? >= feature::EDITED_RESTORES
            {
                return self.ops.propose(&call, RestoreEdited { file }).await;
            }
            let files = self.ops.files(&call);
            Box::pin(files.restore_in_steps(item)).await
        };
        self.run(Operation::Restore, work).await
    }

    /// A large folder in the second stage is locked until it has been prepared.
    async fn restore_in_steps(&self, item: ItemId) -> Result<ItemView, OpError> {
        let (result, key) =
            (self.ops.propose(self.call, Restore { item }).await, (self.call.tenant(), item));
        if !matches!(result, Err(OpError::Refused(Refusal::Locked)))
            || !self
                .ops
                .read_linearizable(move |tables| table::has::<RetainedItems>(tables, &key))
                .await?
        {
            return result;
        }
        let (call, rows) = (Call::new(self.call.actor.clone()), self.ops.jobs().job_step_rows());
        while self.ops.propose(&call, PrepareRecovery { item, rows }).await? > 0 {}
        self.ops.propose(self.call, Restore { item }).await
    }

    /// Deletes an item permanently, whether or not it is in the trash.
    pub async fn purge(&self, item: ItemId) -> Result<(), OpError> {
        self.start_purge(item, Completion::Wait).await?.finished()
    }

    /// Like [`Self::purge`], but need not wait if the permission check becomes a job.
    pub async fn start_purge(
        &self,
        item: ItemId,
        completion: Completion,
    ) -> Result<Execution<()>, OpError> {
        let operation = SubtreeOperation::Purge { item };
        self.run(Operation::Purge, self.remove(self.call, operation, completion)).await
    }

    /// Deletes an item permanently only if it is in the trash. An item that is restored
    /// concurrently is kept.
    pub async fn purge_trashed(&self, item: ItemId) -> Result<(), OpError> {
        self.run(Operation::Purge, self.purge_unless_restored(item)).await
    }

    /// Returns the page of the trash that follows a cursor.
    pub async fn trash_page(
        &self,
        scope: TrashScope,
        cursor: Option<String>,
        limit: usize,
    ) -> Result<TrashPage, OpError> {
        let page = self.ops.query(self.call, move |tables, viewer| {
            query::trash::page(tables, viewer, &scope, cursor.as_deref(), limit)
        });
        self.run(Operation::ListTrash, page).await
    }

    /// Returns what emptying the trash of these shares, or of all the actor's, would delete.
    pub async fn purgeable_trash(
        &self,
        shares: Option<Vec<ShareId>>,
        unchanged_since: Option<u64>,
    ) -> Result<Purgeable, OpError> {
        let found = self.ops.query(self.call, move |tables, viewer| {
            query::trash::purgeable(tables, viewer, shares.as_deref(), unchanged_since)
        });
        self.run(Operation::ListTrash, found).await
    }

    /// Returns a page of the items that were deleted directly, most recent first, with a total.
    pub async fn list_trash_entries(
        &self,
        share: ShareId,
        offset: u64,
        limit: u32,
    ) -> Result<Page<query::trash::TrashItem>, OpError> {
        let page = self.ops.query(self.call, move |tables, viewer| {
            query::trash::entries(tables, viewer, share, offset, limit)
        });
        self.run(Operation::ListTrash, page).await
    }

    async fn remove(
        &self,
        call: &Call,
        operation: SubtreeOperation,
        completion: Completion,
    ) -> Result<Execution<()>, OpError> {
        let output = self.ops.jobs().propose_subtree(call, operation, completion).await?;
        Ok(self.ops.jobs().complete_subtree(output, completion).await?.map(drop))
    }

    async fn purge_unless_restored(&self, item: ItemId) -> Result<(), OpError> {
        let not_found = Refusal::NotFound(match item {
            ItemId::Folder(_) => ResourceKind::Folder,
            ItemId::File(_) => ResourceKind::File,
        });
        let revision = self.ops.query(self.call, move |tables, viewer| {
            let row = table::get::<Items>(tables, &(viewer.tenant(), item))?;
            let trashed = row.filter(|row| row.state != ItemState::Live);
            Ok(trashed.map(|row| row.revision))
        });
        let revision = revision.await?;
        let mut call = self.call.clone();
        match revision {
            // A restore changes the revision, which fails this precondition.
            Some(revision) => drop(call.if_revision.get_or_insert(vec![revision])),
            // An earlier attempt with the same idempotency key may have purged it. The command
            // returns that result, and otherwise matches no revision.
            None if call.idempotency_key.is_some() => call.if_revision = Some(Vec::new()),
            None => return Err(not_found.into()),
        }
        match self.remove(&call, SubtreeOperation::Purge { item }, Completion::Wait).await {
            Err(OpError::Refused(Refusal::PreconditionFailed)) if revision.is_none() => {
                Err(not_found.into())
            }
            result => result?.finished(),
        }
    }
}
