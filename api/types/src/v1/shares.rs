//! Shares, members and invitations.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::conflicts::Strategy;
use crate::{Patch, Time};

/// The type of a share. Only administrators can create `central` shares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ShareType {
    Central,
    Personal,
    Project,
}

/// The rules for file and folder names in a share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NamePolicyName {
    /// Only names that are valid on Windows, macOS and Linux. Case-insensitive.
    #[default]
    Portable,
    /// Names are stored byte for byte. Case-sensitive.
    Any,
}

/// The settings of a share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ShareSettings {
    pub name_policy: NamePolicyName,
    pub conflict_resolution: Strategy,
    /// Null means the tenant's setting. A share can lower the tenant's retention limits but not
    /// raise them.
    pub trash_retention_days: Option<u32>,
    pub version_retention_days: Option<u32>,
    pub max_versions: Option<u32>,
}

/// Settings for a new share, or changes to them. Omitted fields keep their value or default.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchShareSettings {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = NamePolicyName, required = false)]
    pub name_policy: Patch<NamePolicyName>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Strategy, required = false)]
    pub conflict_resolution: Patch<Strategy>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u32>)]
    pub trash_retention_days: Patch<u32>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u32>)]
    pub version_retention_days: Patch<u32>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u32>)]
    pub max_versions: Patch<u32>,
}

/// A share: a tree of folders and files with its own members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Share {
    pub id: String,
    pub tenant_id: String,
    pub name: String,
    pub description: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub share_type: ShareType,
    /// The id of the owning user or group.
    pub owner_id: String,
    /// Whether every user of the tenant can read the share.
    pub is_public: bool,
    pub is_deleted: bool,
    pub quota_bytes: Option<u64>,
    /// Bytes used, including old versions and the trash.
    pub used_bytes: u64,
    pub settings: ShareSettings,
    pub created_at: Time,
    pub modified_at: Time,
}

/// Filters and paging for the list of shares.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SharesQuery {
    #[serde(default)]
    pub include_trashed: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// One page of the shares that the caller can see.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ShareList {
    pub shares: Vec<Share>,
    pub total: u64,
}

/// A request to create a share. Only the name is required.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct CreateShare {
    pub name: String,
    /// Default: `project`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_type: Option<ShareType>,
    /// The id of the owning user or group. Default: the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
    #[serde(default)]
    pub is_public: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<PatchShareSettings>,
}

/// Changes to a share. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchShare {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub description: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = PatchShareSettings, required = false)]
    pub settings: Patch<PatchShareSettings>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub is_public: Patch<bool>,
    /// Only administrators can change the quota.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u64>)]
    pub quota_bytes: Patch<u64>,
}

/// The type of principal that can be a member of a share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemberType {
    User,
    Group,
}

/// The role of a share member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RoleName {
    Reader,
    Contributor,
    Admin,
    Owner,
}

/// A member of a share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Member {
    pub principal_type: MemberType,
    pub principal_id: String,
    pub principal_name: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub role: RoleName,
    /// When the membership ends. Null means never.
    pub expires_at: Option<Time>,
    pub created_at: Time,
}

/// One page of a share's members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberList {
    pub members: Vec<Member>,
    pub total: u64,
}

/// A request to add a member to a share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AddMember {
    pub principal_type: MemberType,
    pub principal_id: String,
    pub role: RoleName,
    /// When the membership ends. Default: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
}

/// Changes to a membership. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchMember {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = RoleName, required = false)]
    pub role: Patch<RoleName>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<Time>)]
    pub expires_at: Patch<Time>,
}

/// The status of an invitation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum InvitationStatus {
    Pending,
    Accepted,
    Declined,
    Expired,
    Revoked,
}

/// An invitation to a share, addressed to an e-mail address.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Invitation {
    pub id: String,
    pub share_id: String,
    pub email: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub role: RoleName,
    pub message: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: InvitationStatus,
    pub invited_by: String,
    pub created_at: Time,
    pub expires_at: Option<Time>,
    /// The guest account of the address. Only in the response to creating or renewing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guest_id: Option<String>,
    /// True if the address has no account and cannot get a guest account: an administrator must add
    /// the user. Only in the response to creating or renewing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs_account: Option<bool>,
}

/// One page of a share's invitations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InvitationList {
    pub invitations: Vec<Invitation>,
    pub total: u64,
}

/// A request to invite someone to a share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateInvitation {
    pub email: String,
    pub role: RoleName,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1)]
    pub expires_in_days: Option<u32>,
}

/// A search for users and groups to add to a share.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PrincipalsQuery {
    /// Part of a name or e-mail address.
    pub q: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub principal_type: Option<MemberType>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 50)]
    pub limit: Option<u32>,
}

/// A user that matches a search.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct FoundUser {
    pub id: String,
    pub email: Option<String>,
    pub display_name: Option<String>,
    /// Whether the user is a guest: an outsider who sees only what was shared with them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guest: bool,
}

/// A group that matches a search.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FoundGroup {
    pub id: String,
    pub name: String,
}

/// The users and groups that match a search.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Principals {
    pub users: Vec<FoundUser>,
    pub groups: Vec<FoundGroup>,
}
