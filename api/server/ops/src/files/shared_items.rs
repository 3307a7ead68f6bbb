//! Operations on the folders and files that were shared with the actor.

use node_base::{Duration, FolderId};
use raft_meta::command::dav::{
    NoteRefusedDeletion, SHARED_BATCH_MAX, StoreSharedNames, UndoDeletions,
};
use raft_meta::outcome::ItemView;
use raft_meta::query::dav::{self, REMOVAL_PAUSE_MAX, SharedItemView};
use raft_meta::query::page::Page;
use raft_meta::query::shared_item;
use raft_meta::table::item::ItemId;

use super::{Files, Operation};
use crate::call::Call;
use crate::error::OpError;

/// A program may be refused thousands of deletions in a row. One in this time is recorded.
const REFUSAL_RECORD_INTERVAL: Duration = Duration::from_secs(60);

impl Files<'_> {
    /// Returns a page of the topmost items that the actor may read below something closed.
    pub async fn list_shared_items(
        &self,
        offset: u64,
        limit: u32,
    ) -> Result<Page<SharedItemView>, OpError> {
        let read = || {
            self.ops.query(self.call, move |tables, viewer| {
                Ok(dav::shared_page(tables, viewer, offset, limit)?)
            })
        };
        let (page, unnamed) = self.run(Operation::List, read()).await?;
        match Box::pin(self.store_shared_names(&unnamed)).await {
            true => Ok(read().await?.0),
            false => Ok(page),
        }
    }

    /// Returns a page of the deleted items in shares that the actor can read only parts of.
    pub async fn list_shared_trash(
        &self,
        offset: u64,
        limit: u32,
    ) -> Result<Page<ItemView>, OpError> {
        let page = self.ops.query(self.call, move |tables, viewer| {
            Ok(shared_item::trash(tables, viewer, offset, limit)?)
        });
        self.run(Operation::ListTrash, page).await
    }

    /// Returns whether names were stored. The caller then reads again, because a concurrent request
    /// may have stored other ones first.
    pub(super) async fn store_shared_names(&self, items: &[ItemId]) -> bool {
        if self.call.actor.limit().is_some() {
            return false;
        }
        let call = Call::new(self.call.actor.clone());
        for batch in items.chunks(SHARED_BATCH_MAX) {
            let command = StoreSharedNames { items: batch.to_vec() };
            // A cluster that cannot write must still serve reads. The next request tries again.
            if let Err(error) = self.ops.propose(&call, command).await {
                tracing::debug!(%error, "cannot store the names of a user's shared items");
                return false;
            }
        }
        !items.is_empty()
    }

    /// Restores what the actor has just deleted in one shared folder, or in each of them, if that
    /// has left it without files. Returns whether there was anything to restore.
    pub async fn undo_emptying(&self, only: Option<FolderId>) -> Result<bool, OpError> {
        let items = self
            .ops
            .query(self.call, move |tables, viewer| dav::emptied_items(tables, viewer, only));
        let items = items.await?;
        for batch in items.chunks(SHARED_BATCH_MAX) {
            let command = UndoDeletions { items: batch.to_vec() };
            self.run(Operation::Restore, self.ops.propose(self.call, command)).await?;
        }
        Ok(!items.is_empty())
    }

    /// For a program that mirrors a tree, and was refused a deletion in a shared item. After an
    /// error it still deletes files, but no longer tries to remove their folders.
    pub async fn note_refused_deletion(&self) -> Result<(), OpError> {
        let may_record = self.call.actor.limit().is_none();
        if may_record && !self.was_refused_within(REFUSAL_RECORD_INTERVAL).await? {
            // In this order, a concurrent deletion is found either here or by its own request.
            self.ops.propose(self.call, NoteRefusedDeletion {}).await?;
            self.undo_emptying(None).await?;
        }
        Ok(())
    }

    /// For the same kind of program, after each deletion below a shared folder.
    pub async fn undo_emptying_after_refusal(&self, folder: FolderId) -> Result<(), OpError> {
        if self.was_refused_within(REMOVAL_PAUSE_MAX).await? {
            self.undo_emptying(Some(folder)).await?;
        }
        Ok(())
    }

    async fn was_refused_within(&self, span: Duration) -> Result<bool, OpError> {
        let since = self
            .ops
            .query(self.call, |tables, viewer| Ok(dav::since_refused_deletion(tables, viewer)?));
        Ok(since.await?.is_some_and(|since| since <= span))
    }
}
