//! Operations for programs that work with names. Apply decides which of them are steps of a save.
//!
//! During a rolling upgrade from feature level 2, saves use that level's `Overwrite` command.

use std::sync::atomic::{AtomicBool, Ordering};

use node_base::{FileId, ShareId, feature};
use raft_meta::Refusal;
use raft_meta::command::dav::Overwrite;
use raft_meta::command::output::CommitResult;
use raft_meta::command::save::{
    Declaration, DeclarationStatus, DeclarePredecessors, DeleteByName, NameTransfer, ReserveName,
    RestrictDraft, TransferByName,
};
use raft_meta::command::{FileDestination, ParentRef};
use raft_meta::outcome::ItemView;
use raft_meta::query::{dav, draft, level};
use raft_meta::table::item::ItemId;

use super::{FileDetails, Files, Operation};
use crate::error::OpError;

/// Whether this node has seen a level with saves. Levels only rise, so it need not look again.
#[derive(Default)]
struct HasSaves(AtomicBool);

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
        if self.is_level_2().await? {
            return match (item, replaces) {
                (ItemId::File(source), Some(ItemId::File(target))) => {
                    let command =
                        Overwrite { source, target, keep_source: !is_move, move_back: None };
                    self.run(operation, self.ops.propose(self.call, command)).await.map(Some)
                }
                (ItemId::File(source), None) if is_move => {
                    self.finish_level_2_save(source, to, &transfer.name).await
                }
                _ => Ok(None),
            };
        }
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
            ItemId::File(file) if !self.is_level_2().await? => {
                self.run(Operation::Delete, self.ops.propose(self.call, DeleteByName { file }))
                    .await
            }
            _ => self.delete(item).await,
        }
    }

    /// Puts a file at a free name: the document that the actor is saving, or else an empty one.
    pub async fn reserve_name(&self, folder: ParentRef, name: &str) -> Result<ItemId, OpError> {
        if !self.is_level_2().await? {
            let command = ReserveName { folder, name: name.to_owned() };
            return Ok(self.run(Operation::Write, self.ops.propose(self.call, command)).await?.id);
        }
        let destination = FileDestination::New { place: folder, name: name.to_owned() };
        let write = self.write(destination, FileDetails::default()).await?;
        let CommitResult::Committed(view) = Box::pin(write.commit(&[])).await? else {
            return Err(Refusal::NameConflict { item: None }.into());
        };
        let ItemId::File(file) = view.id else { return Ok(view.id) };
        Ok(self.finish_level_2_save(file, folder, name).await?.map_or(view.id, |saved| saved.id))
    }

    /// At feature level 2, returns the document that the actor has just renamed from `name` to a
    /// backup, with the content of `source`. Returns `None` in every other case.
    pub async fn finish_level_2_save(
        &self,
        source: FileId,
        folder: ParentRef,
        name: &str,
    ) -> Result<Option<ItemView>, OpError> {
        if !self.is_level_2().await? {
            return Ok(None);
        }
        let wanted = name.to_owned();
        let displaced =
            self.ops.query(self.call, move |tables, viewer| match level::active(tables)? {
                feature::SAVES.. => Ok(None),
                _ => Ok(dav::displaced_file(tables, viewer, folder, &wanted)?),
            });
        let Some(target) = displaced.await?.filter(|target| *target != source) else {
            return Ok(None);
        };
        let move_back = Some((folder, name.to_owned()));
        let command = Overwrite { source, target, keep_source: false, move_back };
        self.run(Operation::Move, self.ops.propose(self.call, command)).await.map(Some)
    }

    async fn is_level_2(&self) -> Result<bool, OpError> {
        let has_saves = &self.ops.state::<HasSaves>().0;
        if !has_saves.load(Ordering::Relaxed)
            && self.ops.read_local(level::active).await? >= feature::SAVES
        {
            has_saves.store(true, Ordering::Relaxed);
        }
        Ok(!has_saves.load(Ordering::Relaxed))
    }
}
