//! Tenant administration: the tenant, its users and its groups.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::users::AdminRole;
use crate::{Patch, Time};

/// The scope within which an upload may skip chunks that the server already stores.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DedupScope {
    Share,
    Tenant,
}

/// Whether a tenant or partner is active. Users of a suspended one cannot sign in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TenantStatus {
    Active,
    Suspended,
}

/// The settings of a tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantSettings {
    /// Maximum size of one file.
    #[schema(default = 5368709120u64)]
    pub max_file_size_bytes: u64,
    /// Quota of a new share that does not specify one. Null means no limit.
    pub default_share_quota_bytes: Option<u64>,
    /// Days until trashed items are permanently deleted.
    #[schema(default = 30)]
    pub trash_retention_days: u32,
    /// Days that an old version is kept after it was replaced.
    #[schema(default = 365)]
    pub version_retention_days: u32,
    /// Maximum number of versions kept per file. Null means no limit.
    pub max_versions: Option<u32>,
    pub vectorization_enabled: bool,
    pub dedup_scope: DedupScope,
    pub external_sharing: bool,
}

/// A tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Tenant {
    pub id: String,
    pub partner_id: String,
    pub name: String,
    pub display_name: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: TenantStatus,
    pub created_at: Time,
    pub settings: TenantSettings,
}

/// The status of a user account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum UserStatus {
    Active,
    Pending,
    Suspended,
    Inactive,
    Deleted,
}

/// How a user account was created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProvisioningSource {
    /// Created by an administrator, or by the invitation of a guest.
    Manual,
    /// Created automatically at the first sign-in through an identity provider.
    Jit,
    Scim,
    Webhook,
}

/// A user.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct User {
    pub id: String,
    pub tenant_id: String,
    pub email: Option<String>,
    pub name: Option<String>,
    pub display_name: Option<String>,
    pub avatar_url: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: UserStatus,
    pub is_active: bool,
    pub is_admin: bool,
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub admin_role: Option<AdminRole>,
    pub quota_bytes: Option<u64>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub provisioning_source: ProvisioningSource,
    pub last_login_at: Option<Time>,
    /// Whether the user is a guest: an outsider who sees only what was shared with them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guest: bool,
}

/// Filters and paging for the list of users.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct UsersQuery {
    /// Part of a name or e-mail address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub status: Option<UserStatus>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_admin: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// One page of a tenant's users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UserList {
    pub users: Vec<User>,
    pub total: u64,
}

/// A request to create a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateUser {
    pub email: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub display_name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
    /// `tenant_admin`, or omitted for a regular user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin_role: Option<AdminRole>,
}

/// Changes to a user. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchUser {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub display_name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub email: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u64>)]
    pub quota_bytes: Patch<u64>,
    /// `tenant_admin`, or null to remove the role.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<AdminRole>)]
    pub admin_role: Patch<AdminRole>,
}

/// A group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Group {
    pub id: String,
    pub tenant_id: String,
    pub name: String,
    pub description: Option<String>,
    pub member_count: u64,
    pub created_at: Time,
}

/// One page of a tenant's groups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupList {
    pub groups: Vec<Group>,
    pub total: u64,
}

/// A request to create a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateGroup {
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
}

/// Changes to a group. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchGroup {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub description: Patch<String>,
}

/// A member of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupMember {
    pub user_id: String,
    pub email: Option<String>,
    pub display_name: Option<String>,
}

/// One page of a group's members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupMemberList {
    pub members: Vec<GroupMember>,
    pub total: u64,
}

/// A request to add a user to a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AddGroupMember {
    pub user_id: String,
}
