//! The second stage of the trash, which holds what others removed from a share for its admins.
//!
//! A retained item has the state `Purging` without a row in `Purges`. It is therefore gone for
//! every query and command that does not ask for it, but nothing releases its rows.

use node_base::{FileId, JobId, LinkId, ShareId, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::acl::Trustee;
use super::item::{ItemId, Items, Trashed};
use super::job::Frame;
use super::tables;

tables! {
    /// The top of each retained subtree.
    RetainedItems(840, "retained_items"): (TenantId, ItemId) => Retention,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of Items[0, 1];
    RetainedByAge(841, "retained_by_age"): (TenantId, ShareId, Timestamp, ItemId) => (),
        owner Tenant, tenant_archive Exported, expires Swept(Trash) from RetainedItems,
        on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of RetainedItems[0, 3];
    /// The retained file that holds a version which was removed from a file in this share.
    RetainedVersions(842, "retained_versions"): (TenantId, ShareId, FileId, u32) => FileId,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing;
    /// The retained folders whose usage is being taken off the quotas.
    RetentionWalks(843, "retention_walks"): (TenantId, ItemId) => Vec<Frame>,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of RetainedItems[0, 1];
    /// The retained folders whose usage is being charged again, before they are restored.
    RecoveryWalks(844, "recovery_walks"): (TenantId, ItemId) => Vec<Frame>,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where child_of RetainedItems[0, 1];
    /// The items in retained subtrees that count against no quota.
    ExemptItems(845, "exempt_items"): (TenantId, ItemId) => Exemption,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of Items[0, 1];
    /// The sum of the bytes in [`ExemptItems`] for each user. A row can outlive its user.
    UsedAllowances(846, "used_allowances"): (TenantId, UserId) => u64,
        owner Tenant, tenant_archive Exported;
    /// The copy that an item left in a share, by the number of the change that moved it away.
    MovedCopies(847, "moved_copies"): (TenantId, ShareId, ItemId, u64) => ItemId,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing;
    /// The reverse of [`MovedCopies`].
    CopyOrigins(848, "copy_origins"): (TenantId, ItemId) => (ShareId, ItemId, u64),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing,
        where child_of Items[0, 1];
    /// When an AI assistant or a limited token last overwrote a file that has a version limit.
    TokenEdits(849, "token_edits"): (TenantId, FileId) => Timestamp,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
    /// The same for an AI assistant alone.
    AssistantEdits(1022, "assistant_edits"): (TenantId, FileId) => Timestamp,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
    /// What did not return with the top of a retained subtree when it was last restored.
    ItemAccessLosses(853, "item_access_losses"): (TenantId, ItemId) => (ShareId, AccessLosses),
        owner Tenant, tenant_archive Omitted, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
    /// The same for a restore to a point in time. It is deleted with the restore.
    JobAccessLosses(854, "job_access_losses"): (JobId,) => AccessLosses,
        owner Job, tenant_archive Omitted;
    /// The trashed items that stayed behind when their folder moved.
    LeftTrash(857, "left_trash"): (TenantId, ItemId) => (),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing,
        where deleted_with Items[0, 1];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// The trash's retention period counts from its time.
    pub removal: Trashed,
    pub cause: RemovalCause,
    /// Whether a folder above it denied access or did not inherit. That folder may be gone.
    pub was_restricted: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RemovalCause {
    Purged,
    /// The item is a copy of one that was moved to another share.
    Moved,
    /// The item holds one deleted or trimmed version of a file.
    Version {
        file: FileId,
        number: u32,
        superseded_at: Timestamp,
    },
}

/// What a retained item uses of its remover's *allowance*: the bytes that are kept free of quota.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exemption {
    pub user: UserId,
    pub bytes: u64,
}

/// The grants and links that a restore did not bring back.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessLosses {
    /// The first of them.
    pub listed: Vec<(ItemId, AccessHolder)>,
    pub total: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AccessHolder {
    Trustee(Trustee),
    Link(LinkId),
    /// Everyone but the user who restored the item.
    Others,
}
