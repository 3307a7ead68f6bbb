//! Commands for file locks.

use node_base::{FileId, LockId, ShareId};
use serde::{Deserialize, Serialize};

use super::commands;
use crate::table::acl::Target;
use crate::table::lock::{FileLock, LockOrigin, LockScope};

commands! {
    pub enum LockCommand in Command::Lock {
        /// Requires WRITE. A second manual lock by the same user replaces the first.
        Acquire { target: Target, lock: NewLock } -> LockView, feature_level 2, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        /// Restarts the timeout of the caller's lock.
        Refresh { share: ShareId, lock: LockId, timeout_seconds: u32 }
            -> LockView, feature_level 2, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens IfPermitted;
        /// Removes the caller's lock.
        Release { share: ShareId, lock: LockId } -> (), feature_level 2, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens WithWrite;
        /// Removes anybody's lock. Requires MANAGE_PERMISSIONS on the share.
        Break { share: ShareId, lock: LockId } -> (), feature_level 2, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens Refused;
        /// A lock operation of an office editor. Any user with WRITE and the editor's lock id may
        /// perform it, and shares the lock from then on.
        EditorLock { file: FileId, id: String, action: EditorAction } -> (), feature_level 2,
            by User, escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens Refused;
        /// Sets, renews or removes the caller's open mark on a file. Requires WRITE.
        MarkOpen { file: FileId, is_open: bool } -> (), feature_level 6, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens Refused;
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewLock {
    pub scope: LockScope,
    pub deep: bool,
    pub origin: LockOrigin,
    pub owner: String,
    /// Clamped to the range that is granted.
    pub timeout_seconds: u32,
}

/// The lock operations of WOPI.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum EditorAction {
    /// Takes the lock, or refreshes it if it has this id.
    Lock,
    Refresh,
    Unlock,
    /// Changes the id of the lock from `old`.
    Relock {
        old: String,
    },
}

/// A lock as a caller may see it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockView {
    pub lock: FileLock,
    pub holder_name: String,
    /// The path of the locked item. Names that the caller may not read are `None`.
    pub path: Vec<Option<String>>,
}
