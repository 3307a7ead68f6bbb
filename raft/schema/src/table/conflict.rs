//! Conflicts: two changes that could not both be, kept until somebody or a strategy decides.

use node_base::{
    ConflictId, DeviceId, FileId, Name, ShareId, TenantId, Timestamp, UserId, VersionId,
};
use serde::{Deserialize, Serialize};

use super::attribute::AttributePatch;
use super::item::{ItemId, Items, Version};
use super::share::{ConflictStrategy, Shares};
use super::tables;

/// The feature level from which a version keeps its number when a conflict is resolved.
pub const STABLE_NUMBERS_LEVEL: u32 = 5;
/// The feature level from which a conflict keeps the attributes that were sent with its content.
pub const CONFLICT_ATTRIBUTES_LEVEL: u32 = 5;

tables! {
    Conflicts(100, "conflicts"): (TenantId, ConflictId) => Conflict, owner Tenant, archive Carried;
    ShareConflicts(101, "share_conflicts"): (TenantId, ShareId, ConflictId) => (),
        owner Tenant, archive Carried, where child_of Shares[0, 1], child_of Conflicts[0, 2];
    /// By what they are about, so that they go along with it. A row outlives the item.
    ItemConflicts(102, "item_conflicts"): (TenantId, ItemId, ConflictId) => (),
        owner Tenant, archive Carried, on copy Nothing, move Run(Conflicts), restore Nothing,
        where child_of Conflicts[0, 2];
    /// The highest version number that a file has used, if that is not its current version's.
    VersionCounters(855, "version_counters"): (TenantId, FileId) => u32,
        owner Tenant, archive Carried, on copy Nothing, move BuiltIn, restore BuiltIn,
        where deleted_with Items[0, 1];
    /// The attributes that were sent with the content of an open conflict.
    ConflictAttributes(856, "conflict_attributes"): (TenantId, ConflictId) => AttributePatch,
        owner Tenant, archive Carried, where child_of Conflicts[0, 1];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConflictKind {
    Content,
    Name,
    EditDelete,
    DeleteEdit,
    Move,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conflict {
    pub share: ShareId,
    pub item: ItemId,
    /// What the item was called: it may be gone before anybody decides.
    pub item_name: Name,
    pub kind: ConflictKind,
    pub device: Option<DeviceId>,
    pub user: UserId,
    pub base: Option<VersionId>,
    pub server_version: Option<VersionId>,
    /// The name that the client gave, where that was the matter, or a new file's.
    pub name: Option<Name>,
    /// The client's content, while it stands nowhere else. It counts against quotas.
    pub content: Option<Version>,
    /// What the client said of the file beside its content.
    pub stated: Stated,
    pub created_at: Timestamp,
    pub resolved: Option<Resolved>,
}

/// What a client says of its own file; what it leaves out stays as it is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stated {
    pub client_modified_at: Option<Timestamp>,
    pub executable: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resolved {
    pub at: Timestamp,
    pub by: UserId,
    pub strategy: ConflictStrategy,
}
