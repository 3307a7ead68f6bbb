//! Permissions and access control lists (ACLs).

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ResourceType;

/// A permission that an ACL entry can allow or deny.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum PermissionName {
    Read,
    Write,
    Delete,
    Create,
    Share,
    ManagePermissions,
}

/// A permission to check on one resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Check {
    #[param(inline)]
    pub resource_type: ResourceType,
    pub resource_id: String,
    #[param(inline)]
    pub permission: PermissionName,
}

/// The result of a permission check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Checked {
    pub allowed: bool,
}

/// Several permission checks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CheckBatch {
    #[schema(max_items = 100)]
    pub checks: Vec<Check>,
}

/// A permission check and its result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CheckResult {
    pub resource_type: ResourceType,
    pub resource_id: String,
    pub permission: PermissionName,
    pub allowed: bool,
}

/// The results of several checks, in request order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CheckResults {
    pub results: Vec<CheckResult>,
}

/// Selects the resource and user for which to compute effective permissions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct EffectiveQuery {
    #[param(inline)]
    pub resource_type: ResourceType,
    pub resource_id: String,
    /// The user to evaluate. Default: the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal_id: Option<String>,
}

/// The type of principal that an ACL entry names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PrincipalType {
    User,
    Group,
    Everyone,
    CreatorOwner,
}

/// Whether an ACL entry allows or denies its permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AceType {
    Allow,
    Deny,
}

/// Whether an ACL entry applies to the resource, its descendants, or both.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AppliesTo {
    ThisAndChildren,
    ThisOnly,
    ChildrenOnly,
}

/// The reason why a permission is allowed or denied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// An ACL entry or share membership decided it.
    Entry,
    /// No entry mentions the permission, so it is denied.
    NoEntry,
    /// The user is a tenant administrator.
    Administrator,
    /// The user owns the item or the share, or is an administrator of the share.
    Owner,
    /// The token's scopes exclude the permission.
    Scope,
}

/// The explanation of one effective permission.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Explained {
    pub permission: PermissionName,
    pub allowed: bool,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub reason: Reason,
    /// The ACL entry that decided it.
    pub ace_id: Option<String>,
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub ace_type: Option<AceType>,
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub principal_type: Option<PrincipalType>,
    pub principal_id: Option<String>,
    /// The type of the resource that holds the entry.
    pub resource_type: Option<ResourceType>,
    pub resource_id: Option<String>,
    /// True if the share's setting that lets contributors share decided it. `reason` is `entry`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_share_setting: bool,
}

/// The effective permissions of a user on a resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[allow(clippy::struct_excessive_bools, reason = "the contract has a field for each permission")]
pub struct Effective {
    pub can_read: bool,
    pub can_write: bool,
    pub can_delete: bool,
    pub can_create: bool,
    pub can_share: bool,
    pub can_manage_permissions: bool,
    /// Bit mask: READ 1, WRITE 2, DELETE 4, CREATE 8, SHARE 16, MANAGE_PERMISSIONS 32.
    pub mask: u8,
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub permissions: Vec<PermissionName>,
    pub explain: Vec<Explained>,
}

/// An entry of an access control list.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct AclEntry {
    pub id: String,
    pub principal_type: PrincipalType,
    /// Null for `everyone` and `creator_owner`.
    pub principal_id: Option<String>,
    pub principal_name: Option<String>,
    pub permissions: Vec<PermissionName>,
    pub ace_type: AceType,
    pub applies_to: AppliesTo,
    pub inherit_to_children: bool,
    /// 0 for an entry created on this resource; n for an entry copied from n levels up.
    pub layer: u32,
    /// The ancestor from which the entry is inherited. Null for the resource's own entries.
    pub inherited_from: Option<String>,
    /// When the entry stops applying. Absent if it has no end date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<crate::Time>,
}

/// The access control list of a resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Acl {
    pub resource_type: ResourceType,
    pub resource_id: String,
    pub inherit_from_parent: bool,
    pub entries: Vec<AclEntry>,
}

/// A request to add an ACL entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AddAclEntry {
    pub principal_type: PrincipalType,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal_id: Option<String>,
    #[schema(min_items = 1)]
    pub permissions: Vec<PermissionName>,
    pub ace_type: AceType,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applies_to: Option<AppliesTo>,
    /// Shorthand for `applies_to`: true means `this_and_children`, false means `this_only`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inherit_to_children: Option<bool>,
}

/// Selects the ACL entries to remove: one by `id`, or all that match the other fields.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct RemoveAclEntry {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal_type: Option<PrincipalType>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ace_type: Option<AceType>,
}

/// A request to turn permission inheritance on or off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SetInheritance {
    pub inherit_from_parent: bool,
    /// When turning inheritance off, copy the inherited entries to the item.
    #[serde(default)]
    pub copy_inherited: bool,
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub keep_caller: bool,
}

/// Options for turning inheritance off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct InheritanceQuery {
    /// When inheritance is turned off, or is off already, owners lose the right to manage the item
    /// and what inherits from it. The caller keeps that right on items that they can read. Turning
    /// inheritance on gives it back. Default: true. With `false` in the URL, owners keep their
    /// right. The Rust client sends only `true`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub limit_owners: bool,
}

fn yes() -> bool {
    true
}

/// A request to transfer ownership.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TransferOwnership {
    pub new_owner_id: String,
}
