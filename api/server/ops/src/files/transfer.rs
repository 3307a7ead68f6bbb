//! Moving and copying files and folders.

use node_base::{FolderId, ShareId};
use raft_meta::Refusal;
use raft_meta::chain::Chain;
use raft_meta::command::{ParentRef, SubtreeOperation};
use raft_meta::outcome::{Invalid, ItemView, ResourceKind};
use raft_meta::table::item::ItemId;

use super::{Files, Operation};
use crate::error::OpError;
use crate::jobs::{Completion, Execution};

/// Where an item is moved or copied to. At least one of `share` and `folder` is required.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Destination {
    /// The share that contains `folder`. Without a folder, the destination is its root.
    pub share: Option<ShareId>,
    pub folder: Option<FolderId>,
    /// The name at the destination. `None` keeps the item's name.
    pub name: Option<String>,
}

impl Files<'_> {
    /// Moves an item, also to another share, and returns it. All ids stay the same.
    pub async fn move_item(&self, item: ItemId, to: Destination) -> Result<ItemView, OpError> {
        self.start_move(item, to, Completion::Wait).await?.finished()
    }

    /// Like [`Self::move_item`], but need not wait if the move becomes a job.
    pub async fn start_move(
        &self,
        item: ItemId,
        to: Destination,
        completion: Completion,
    ) -> Result<Execution<ItemView>, OpError> {
        let operation = |to, name| SubtreeOperation::Move { item, to, name };
        self.run(Operation::Move, self.transfer(to, operation, completion)).await
    }

    /// Copies an item and everything in it, and returns the copy. No content is rewritten.
    pub async fn copy(&self, item: ItemId, to: Destination) -> Result<ItemView, OpError> {
        self.start_copy(item, to, Completion::Wait).await?.finished()
    }

    /// Like [`Self::copy`], but need not wait if the copy becomes a job.
    pub async fn start_copy(
        &self,
        item: ItemId,
        to: Destination,
        completion: Completion,
    ) -> Result<Execution<ItemView>, OpError> {
        let operation = |to, name| SubtreeOperation::Copy { item, to, name };
        self.run(Operation::Copy, self.transfer(to, operation, completion)).await
    }

    async fn transfer(
        &self,
        to: Destination,
        operation: impl FnOnce(ParentRef, Option<String>) -> SubtreeOperation,
        completion: Completion,
    ) -> Result<Execution<ItemView>, OpError> {
        let Self { ops, call } = *self;
        let checked = match self.resolve_destination(&to).await {
            Ok(parent) => {
                let operation = operation(parent, to.name);
                let space = Box::pin(self.check_transfer_space(&operation)).await;
                space.map(|()| operation)
            }
            Err(error) => Err(error),
        };
        let output = match checked {
            Ok(operation) => ops.jobs().propose_subtree(call, operation, completion).await,
            // A retry gets its first result, even if the destination is gone or full by now.
            Err(error) => ops.stored_output_or(call, error).await,
        };
        Ok(match ops.jobs().complete_subtree(output?, completion).await? {
            // Only the stored result of another request can lack the item.
            Execution::Done(view) => Execution::Done(view.ok_or(Refusal::KeyReused)?),
            Execution::Started(id, job) => Execution::Started(id, job),
        })
    }

    async fn resolve_destination(&self, to: &Destination) -> Result<ParentRef, OpError> {
        let invalid = |field, rule: &str| Refusal::invalid(field, Invalid::Rule(rule.to_owned()));
        let Some(folder) = to.folder else {
            let missing = || invalid("target_folder_id", "a target folder or share is required");
            return Ok(ParentRef { share: to.share.ok_or_else(missing)?, parent: None });
        };
        // The folder's share is revealed only to an actor with some permission on the folder.
        let share = self.ops.query(self.call, move |tables, viewer| {
            match Chain::of(tables, viewer.tenant(), ItemId::Folder(folder))? {
                Some(chain) if !viewer.mask(tables, &chain)?.is_empty() => Ok(chain.share_id),
                _ => Err(Refusal::NotFound(ResourceKind::Folder).into()),
            }
        });
        let share = share.await?;
        if to.share.is_some_and(|named| named != share) {
            return Err(invalid("target_share_id", "the target folder is in another share").into());
        }
        Ok(ParentRef { share, parent: Some(folder) })
    }
}
