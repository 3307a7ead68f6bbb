//! File locks, shared by WebDAV, office editors and the REST API (feature level 2).

use node_base::{LockId, ShareId, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::item::{ItemId, Items};
use super::tables;

tables! {
    /// A row may outlive its expiry or its item, so readers check both.
    Locks(195, "locks"): (TenantId, ShareId, Target, LockId) => FileLock,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing;
    LocksDue(196, "locks_due"): (Timestamp, TenantId, ShareId, Target, LockId) => (),
        owner Row(|key, ()| key.1), tenant_archive Rebuilt,
        expires Swept(Locks) from Locks as |(tenant, share, target, id), lock, _|
            [((lock.expires_at, tenant, share, target, id), ())],
        on_item copy Nothing, move BuiltIn, restore Nothing;
    /// The version of a file on which the office editor's copy is based.
    EditorBases(911, "editor_bases"): (TenantId, ItemId) => EditorBase,
        owner Tenant, tenant_archive Omitted, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
}

/// The longest time for which a lock is granted or refreshed.
pub const TIMEOUT_SECONDS_MAX: u32 = 7 * 24 * 3600;
/// Bytes of a lock's owner text.
pub const OWNER_MAX: usize = 4_096;
/// Bytes of an office editor's lock id, as WOPI specifies for extended lock lengths.
pub const EDITOR_ID_MAX: usize = 1_024;
/// Locks in one share. Moving or deleting a folder reads all of them.
pub const SHARE_LOCKS_MAX: usize = 5_000;
/// Locks of one user in one share, so that one user cannot use up the share's.
pub const USER_LOCKS_MAX: usize = 1_000;
/// Users who share an office editor's lock.
pub const CO_EDITORS_MAX: usize = 256;

/// The versions of a file that the office editor knows, each by the time at which it was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EditorBase {
    /// The version that it last read or wrote.
    pub loaded: Timestamp,
    /// The version in the answer to its last save: the one that it wrote, or a later one because
    /// of which the save was refused. The user may choose to overwrite that.
    pub reported: Option<Timestamp>,
}

impl EditorBase {
    pub const fn new(loaded: Timestamp) -> Self {
        Self { loaded, reported: None }
    }

    pub const fn saved(written_at: Timestamp) -> Self {
        Self { loaded: written_at, reported: Some(written_at) }
    }

    /// Returns whether the editor wrote the version that it has loaded.
    pub fn is_saved(self) -> bool {
        self.reported == Some(self.loaded)
    }
}

/// A write lock on a file, a folder or a share's root.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileLock {
    pub id: LockId,
    pub share: ShareId,
    pub target: Target,
    pub holder: UserId,
    /// Other users who have saved through the same editor session.
    pub co_editors: Vec<UserId>,
    pub scope: LockScope,
    /// Whether a folder's lock covers all descendants, or only the list of its children.
    pub deep: bool,
    pub origin: LockOrigin,
    /// The client's description of the holder: XML for WebDAV, a note for a manual lock.
    pub owner: String,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockScope {
    Exclusive,
    /// Every holder of a shared lock on the item may write.
    Shared,
}

/// The interface that took a lock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockOrigin {
    /// A user, in the web app, the command line or the REST API.
    Manual,
    WebDav,
    /// An office editor, with the id that it chose for its session.
    Editor(String),
    /// A sync client whose user has the file open. Such an *open mark* blocks nothing.
    OpenMark,
}

impl FileLock {
    /// Returns the WebDAV lock token. It is no secret: only the holder can use it.
    pub fn token(&self) -> String {
        let hex = format!("{:032x}", u128::from_be_bytes(self.id.to_bytes()));
        let groups = [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]];
        format!("opaquelocktoken:{}", groups.join("-"))
    }

    /// Whether the holder's own WebDAV writes must submit the token. A manual lock reserves the
    /// item for all programs of its holder.
    pub fn needs_token(&self) -> bool {
        self.origin != LockOrigin::Manual
    }

    pub fn is_open_mark(&self) -> bool {
        self.origin == LockOrigin::OpenMark
    }

    pub fn is_held_by(&self, user: UserId) -> bool {
        self.holder == user || self.co_editors.contains(&user)
    }

    /// Returns the lock id of the office editor that holds this lock.
    pub fn editor_id(&self) -> Option<&str> {
        match &self.origin {
            LockOrigin::Editor(id) => Some(id),
            LockOrigin::Manual | LockOrigin::WebDav | LockOrigin::OpenMark => None,
        }
    }
}
