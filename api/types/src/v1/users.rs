//! The signed-in user's profile, shares, usage, favorites and invitations.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::permissions::PermissionName;
use super::shares::{InvitationStatus, RoleName, ShareType};
use super::sharing::LimitedRoleName;
use super::{Item, ResourceType};
use crate::Time;

/// An administrative role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AdminRole {
    TenantAdmin,
    PartnerAdmin,
    SuperAdmin,
}

/// A group that the caller belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MyGroup {
    pub id: String,
    pub name: String,
}

/// The profile of the signed-in user.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Me {
    pub id: String,
    pub email: Option<String>,
    pub name: Option<String>,
    pub display_name: Option<String>,
    pub tenant_id: String,
    pub partner_id: String,
    pub groups: Vec<MyGroup>,
    /// The scopes of the access token used for this request.
    pub scopes: Vec<String>,
    pub is_admin: bool,
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub admin_role: Option<AdminRole>,
    /// Whether the user is a guest: an outsider who sees only what was shared with them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guest: bool,
    /// What the token of this request was narrowed to. Absent for a token without a limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<TokenLimit>,
}

/// The part of its user's files and permissions that a narrowed token has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TokenLimit {
    /// Null if only the permissions are limited.
    pub resource_type: Option<ResourceType>,
    /// The share, folder or file outside of which the token reaches nothing.
    pub resource_id: Option<String>,
    /// The resource's share. Null if the resource is gone, or the user has lost access to it.
    pub share_id: Option<String>,
    /// The resource's name. Null if the token cannot read it.
    pub name: Option<String>,
    /// The most that the token can do. The user's own permissions apply too.
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub permissions: Vec<PermissionName>,
}

/// The caller's storage usage and quota.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MyQuota {
    pub user_id: String,
    pub used_bytes: u64,
    /// Null means no limit.
    pub quota_bytes: Option<u64>,
    pub percent_used: Option<f64>,
}

/// The files that count against the caller's quota, and that the caller cannot read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UnreadableUsage {
    pub file_count: u64,
    /// Of all versions.
    pub used_bytes: u64,
}

impl UnreadableUsage {
    /// Creates the totals.
    pub fn new(file_count: u64, used_bytes: u64) -> Self {
        Self { file_count, used_bytes }
    }
}

/// Storage statistics of one share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ShareStats {
    pub share_id: String,
    pub share_name: String,
    pub file_count: u64,
    pub folder_count: u64,
    pub used_bytes: u64,
    pub trash_bytes: u64,
    pub version_bytes: u64,
}

/// Storage statistics of the caller's shares.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MyStats {
    pub shares: Vec<ShareStats>,
    pub total_file_count: u64,
    pub total_folder_count: u64,
    pub total_used_bytes: u64,
    pub total_trash_bytes: u64,
    pub total_version_bytes: u64,
}

/// A resource to add to or remove from the caller's favorites.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FavoriteRequest {
    pub resource_type: ResourceType,
    pub resource_id: String,
}

/// A favorite file, folder or share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Favorite {
    pub resource_type: ResourceType,
    pub resource_id: String,
    pub name: String,
    pub share_id: String,
    /// The file or folder. Null for a share.
    pub item: Option<Item>,
    pub created_at: Time,
}

/// One page of the caller's favorites, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FavoriteList {
    pub favorites: Vec<Favorite>,
    pub total: u64,
}

/// An invitation sent to the caller's e-mail address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MyInvitation {
    pub id: String,
    pub share_id: String,
    pub share_name: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub role: RoleName,
    pub message: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: InvitationStatus,
    pub invited_by: String,
    pub created_at: Time,
    pub expires_at: Option<Time>,
}

/// One page of the invitations sent to the caller's e-mail address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MyInvitations {
    pub invitations: Vec<MyInvitation>,
    pub total: u64,
}

/// Selects the files in the list of recent files.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RecentQuery {
    /// Maximum number of entries to return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    /// Number of entries to skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
    /// List the files that others changed, instead of those that the caller changed.
    #[serde(default)]
    pub by_others: bool,
    /// Up to 50 comma-separated ids of files to add at the end, such as those that the caller
    /// opened. Files that are deleted or that the caller cannot read are left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub include: Option<String>,
}

/// A share that the caller is a member of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MyShare {
    pub id: String,
    pub name: String,
    #[serde(rename = "type")]
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub share_type: ShareType,
    /// The highest role that the caller has, directly or through a group. Without a membership, it
    /// is `contributor` if the caller has that role's permissions at the root, or else `reader`.
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub role: RoleName,
    pub owner_id: String,
    pub quota_bytes: Option<u64>,
    pub used_bytes: u64,
    pub created_at: Time,
    /// Whether the share's ACL denies the caller access to its root. Items in it may still be
    /// readable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_access: bool,
    /// Set if the caller's access amounts to such a role.
    #[serde(default, deserialize_with = "crate::unknown::none")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limited_role: Option<LimitedRoleName>,
}

/// One page of the caller's shares.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct MyShares {
    pub shares: Vec<MyShare>,
    pub total: u64,
}
