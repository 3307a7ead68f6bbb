//! Operations for programs that work with names. Apply decides which of them are steps of a save.

use node_base::{FileId, ShareId};
use raft_meta::Refusal;
use raft_meta::command::ParentRef;
use raft_meta::command::save::{
    Declaration, DeclarationStatus, DeclarePredecessors, DeleteByName, NameTransfer, ReserveName,
    RestrictDraft, TransferByName,
};
use raft_meta::outcome::ItemView;
use raft_meta::query::draft;
use raft_meta::table::item::ItemId;

use super::{Files, Operation};
use crate::error::OpError;

impl Files<'_> {
    /// Names the items that the actor's next writes come from, so that their restrictions carry
    /// over. Returns one status for each declaration.
    pub async fn declare_predecessors(
        &self,
        share: ShareId,
        declarations: Vec<Declaration>,
    ) -> Result<Vec<DeclarationStatus>, OpError> {
        let command = DeclarePredecessors { share, declarations };
        self.run(Operation::Update, self.ops.propose(self.call, command)).await
    }

    /// Moves or copies an item from the share `from` in one commit. Returns `None`, and changes
    /// nothing, for a transfer that is no save and may need a job.
    pub async fn transfer_by_name(
        &self,
        from: ShareId,
        transfer: NameTransfer,
    ) -> Result<Option<ItemView>, OpError> {
        let NameTransfer { item, to, replaces, is_move, .. } = transfer;
        let operation = if is_move { Operation::Move } else { Operation::Copy };
        if matches!(item, ItemId::Folder(_)) && !(is_move && from == to.share) {
            return Ok(None);
        }
        match self.run(operation, self.ops.propose(self.call, TransferByName { transfer })).await {
            // The file's versions may be too many to change shares in one command.
            Err(OpError::Refused(Refusal::Invalid { .. }))
                if is_move && from != to.share && replaces.is_none() =>
            {
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    /// Call it after the move of a file to a name was refused. If that was the save of a restricted
    /// document, the file gets the document's restrictions.
    pub async fn restrict_draft(
        &self,
        file: FileId,
        to: ParentRef,
        name: &str,
    ) -> Result<(), OpError> {
        let is_draft = self.ops.query(self.call, move |tables, viewer| {
            Ok(draft::is_draft(tables, (viewer.tenant(), viewer.user()), file, viewer.now())?)
        });
        if !is_draft.await? {
            return Ok(());
        }
        let command = RestrictDraft { file, to, name: name.to_owned() };
        self.run(Operation::Update, self.ops.propose(self.call, command)).await
    }

    /// Like [`Self::delete`], but a file comes back if the deletion was a step of a save.
    pub async fn delete_by_name(&self, item: ItemId) -> Result<(), OpError> {
        match item {
            ItemId::File(file) => {
                self.run(Operation::Delete, self.ops.propose(self.call, DeleteByName { file }))
                    .await
            }
            ItemId::Folder(_) => self.delete(item).await,
        }
    }

    /// Puts a file at a free name: the document that the actor is saving, or else an empty one.
    pub async fn reserve_name(&self, folder: ParentRef, name: &str) -> Result<ItemId, OpError> {
        let command = ReserveName { folder, name: name.to_owned() };
        Ok(self.run(Operation::Write, self.ops.propose(self.call, command)).await?.id)
    }
}
