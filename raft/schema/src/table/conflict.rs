//! Conflicts between concurrent changes to one item. The client's content is kept until a user or
//! the share's strategy resolves the conflict.

use node_base::{
    ConflictId, DeviceId, FileId, Name, ShareId, TenantId, Timestamp, UserId, VersionId,
};
use serde::{Deserialize, Serialize};

use super::attribute::AttributePatch;
use super::item::{ItemId, Items, Version};
use super::share::{ConflictStrategy, Shares};
use super::tables;

tables! {
    Conflicts(100, "conflicts"): (TenantId, ConflictId) => Conflict,
        owner Tenant, tenant_archive Exported;
    ShareConflicts(101, "share_conflicts"): (TenantId, ShareId, ConflictId) => (),
        owner Tenant, tenant_archive Exported,
        where child_of Shares[0, 1], child_of Conflicts[0, 2];
    /// Lets conflicts move with their item. A row outlives the item.
    ItemConflicts(102, "item_conflicts"): (TenantId, ItemId, ConflictId) => (),
        owner Tenant, tenant_archive Exported,
        on_item copy Nothing, move Run(Conflicts), restore Nothing, where child_of Conflicts[0, 2];
    /// The highest version number that a file has used, if that is not its current version's.
    VersionCounters(855, "version_counters"): (TenantId, FileId) => u32,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore BuiltIn,
        where deleted_with Items[0, 1];
    /// The attributes that were sent with the content of an open conflict.
    ConflictAttributes(856, "conflict_attributes"): (TenantId, ConflictId) => AttributePatch,
        owner Tenant, tenant_archive Exported, where child_of Conflicts[0, 1];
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
    /// Stored because the item may be purged before the conflict is resolved.
    pub item_name: Name,
    pub kind: ConflictKind,
    pub device: Option<DeviceId>,
    pub user: UserId,
    pub base: Option<VersionId>,
    pub server_version: Option<VersionId>,
    /// The client's name, for a name conflict or a new file.
    pub name: Option<Name>,
    /// The client's content, until it becomes a version. It counts against quotas.
    pub content: Option<Version>,
    pub stated: FileMetadata,
    pub created_at: Timestamp,
    pub resolved: Option<Resolved>,
}

/// The file metadata that a client sends. `None` keeps the stored value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileMetadata {
    pub client_modified_at: Option<Timestamp>,
    pub executable: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resolved {
    pub at: Timestamp,
    pub by: UserId,
    pub strategy: ConflictStrategy,
}
