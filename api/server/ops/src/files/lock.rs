//! File locks.

use node_base::{FileId, LockId, ShareId};
use raft_meta::command::lock::{
    Acquire, Break, EditorAction, EditorLock, MarkOpen, NewLock, Refresh, Release,
};
use raft_meta::query::lock::{self, LockKind, LockSelection, LockView};
use raft_meta::table::acl::Target;

use super::{Files, Operation};
use crate::error::OpError;

impl Files<'_> {
    /// Locks a file, a folder or a share's root against other users' writes. Requires WRITE.
    pub async fn lock(&self, target: Target, lock: NewLock) -> Result<LockView, OpError> {
        self.run(Operation::Lock, self.ops.propose(self.call, Acquire { target, lock })).await
    }

    /// Restarts the timeout of the caller's lock.
    pub async fn refresh_lock(
        &self,
        share: ShareId,
        lock: LockId,
        timeout_seconds: u32,
    ) -> Result<LockView, OpError> {
        let command = Refresh { share, lock, timeout_seconds };
        self.run(Operation::Lock, self.ops.propose(self.call, command)).await
    }

    /// Removes the caller's lock.
    pub async fn unlock(&self, share: ShareId, lock: LockId) -> Result<(), OpError> {
        self.run(Operation::Unlock, self.ops.propose(self.call, Release { share, lock })).await
    }

    /// Removes any user's lock. Requires MANAGE_PERMISSIONS on the share.
    pub async fn break_lock(&self, share: ShareId, lock: LockId) -> Result<(), OpError> {
        self.run(Operation::Unlock, self.ops.propose(self.call, Break { share, lock })).await
    }

    /// Performs a lock operation for an office editor. Requires WRITE.
    pub async fn editor_lock(
        &self,
        file: FileId,
        id: String,
        action: EditorAction,
    ) -> Result<(), OpError> {
        let is_unlock = action == EditorAction::Unlock;
        let operation = if is_unlock { Operation::Unlock } else { Operation::Lock };
        self.run(operation, self.ops.propose(self.call, EditorLock { file, id, action })).await
    }

    /// Sets, renews or removes the caller's open mark on a file. Requires WRITE.
    pub async fn mark_open(&self, file: FileId, is_open: bool) -> Result<(), OpError> {
        let operation = if is_open { Operation::Lock } else { Operation::Unlock };
        self.run(operation, self.ops.propose(self.call, MarkOpen { file, is_open })).await
    }

    /// Lists the open marks that concern a target. Requires READ.
    pub async fn open_marks(
        &self,
        target: Target,
        selection: LockSelection,
    ) -> Result<Vec<LockView>, OpError> {
        let list = self.ops.query(self.call, move |tables, viewer| {
            lock::list_of(tables, viewer, (target, selection), LockKind::OpenMark)
        });
        self.run(Operation::ListLocks, list).await
    }

    /// Lists the unexpired locks that concern a target. Requires READ.
    pub async fn locks(
        &self,
        target: Target,
        selection: LockSelection,
    ) -> Result<Vec<LockView>, OpError> {
        let list = self
            .ops
            .query(self.call, move |tables, viewer| lock::list(tables, viewer, target, selection));
        self.run(Operation::ListLocks, list).await
    }
}
