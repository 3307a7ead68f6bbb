//! Sharing a file, folder or share with people, and requests for access.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ResourceType;
use super::permissions::{PermissionName, PrincipalType};
use super::shares::{MemberType, RoleName};
use crate::{Patch, Time};

/// A user or group by `principal_id`, or a person by `email`. Send exactly one of them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct GrantRecipient {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal_id: Option<String>,
    /// An address without an account gets a guest account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
}

/// A user or group that has been given access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GrantedRecipient {
    pub principal_type: MemberType,
    pub principal_id: String,
    pub name: Option<String>,
    pub email: Option<String>,
    /// For a guest, `POST /users/{id}/sign-in-link` returns a link to pass on.
    pub is_guest: bool,
    /// Whether this request has created the guest's account.
    pub is_new: bool,
    /// Earlier than requested if the caller's own access ends earlier.
    pub expires_at: Option<Time>,
}

/// The result of sharing a resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreatedGrants {
    /// In request order, without repetitions.
    pub recipients: Vec<GrantedRecipient>,
    /// Whether the server sends mail. If not, recipients are notified only in the app.
    pub has_mail: bool,
    /// The content rules that warn against sharing this file with guests.
    pub warnings: Vec<String>,
}

/// The access of one principal: a membership of the share, or its allow entries in one ACL.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessGrant {
    pub principal_type: PrincipalType,
    /// Null for `everyone` and `creator_owner`.
    pub principal_id: Option<String>,
    pub name: Option<String>,
    pub email: Option<String>,
    pub is_guest: bool,
    /// Null if no role has exactly these permissions.
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub role: Option<RoleName>,
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub permissions: Vec<PermissionName>,
    /// In the past only for a membership that has ended.
    pub expires_at: Option<Time>,
    /// The user who gave or last changed the access. Null if that was not recorded.
    pub granted_by: Option<String>,
    pub granted_by_name: Option<String>,
    pub granted_at: Option<Time>,
    /// The folder or share that has the grant. Null for the resource's own grants.
    pub inherited_from: Option<String>,
    /// Whether the caller can change and remove it on this resource.
    pub can_change: bool,
}

/// Which of the grants in a share or folder to list.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct InnerGrantsQuery {
    /// Only the grants of this user or group, with its entries on a share's root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal_id: Option<String>,
    /// The most grants to return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 1000, default = 50)]
    pub limit: Option<u32>,
    /// The number of grants to skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// A grant on a file or folder in a share or folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InnerGrant {
    pub resource_type: ResourceType,
    pub resource_id: String,
    /// From the share's root, with `…` for a name that the caller cannot read.
    pub path: String,
    pub grant: AccessGrant,
}

/// One page of the grants in a share or folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InnerGrantList {
    pub grants: Vec<InnerGrant>,
    pub total: u64,
    /// False if the search stopped at its limit of 10,000 ACLs or grants.
    pub is_complete: bool,
}

/// Who may share in a share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharingSettings {
    /// Users who can read and write an item can share it and create links to it. Guests cannot.
    pub contributors_can_share: bool,
    /// Members can create links to files that they own and can change. Default: unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_file_links: Option<bool>,
}

/// A request for access to a resource.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct CreateAccessRequest {
    /// `reader`, the default, or `contributor`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<RoleName>,
    /// Plain text of at most 4,096 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

/// The terms on which a request for access is approved.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ApproveAccessRequest {
    /// Default: the requested role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<RoleName>,
    /// Default: the end of the user's present grant on the resource, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
}

/// A request for access that waits for an answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessRequest {
    pub resource_type: ResourceType,
    pub resource_id: String,
    pub resource_name: String,
    pub user_id: String,
    pub name: Option<String>,
    pub email: Option<String>,
    pub is_guest: bool,
    pub role: RoleName,
    pub message: Option<String>,
    pub requested_at: Time,
}

/// One page of requests for access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessRequestList {
    pub requests: Vec<AccessRequest>,
    pub total: u64,
}

/// The files and folders whose sharing marks are wanted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharingMarksRequest {
    #[schema(max_items = 200)]
    pub ids: Vec<String>,
}

/// How a file or folder itself is shared. What it inherits does not count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharingMark {
    pub id: String,
    /// It is shared with a group, or with another user of the tenant.
    pub has_people: bool,
    pub has_guests: bool,
    /// It has an active link.
    pub has_links: bool,
}

/// A role that consists of ACL entries, also on a share. Its grant has no `role`. An `editor` has
/// `READ`, `WRITE` and `CREATE`. An `uploader` has `CREATE`, and sees the folder as empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum LimitedRoleName {
    Editor,
    Uploader,
}

/// A request to share a resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateGrants {
    #[schema(min_items = 1, max_items = 100)]
    pub recipients: Vec<GrantRecipient>,
    pub role: RoleName,
    /// Plain text for the recipients' notices, of at most 4,096 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// When access ends. Without it, a recipient's present end date stays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
    /// Whether guests also see the versions, comments, activity and deleted items from before
    /// their access began. It applies to guests and groups. Default: false for a new grant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub include_history: Option<bool>,
    /// Replaces `role`. It must be one of `grantable_limited_roles`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limited_role: Option<LimitedRoleName>,
}

/// Changes to a grant. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PatchGrant {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<RoleName>,
    /// Null removes the end date.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<Time>)]
    pub expires_at: Patch<Time>,
    /// Whether guests also see the versions, comments, activity and deleted items from before
    /// their access began. It applies to guests and groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub include_history: Option<bool>,
    /// Replaces `role`. It must be one of `grantable_limited_roles`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limited_role: Option<LimitedRoleName>,
}

/// Whom a resource is shared with, as far as the caller may know.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools, reason = "independent facts of the JSON object")]
pub struct Sharing {
    pub share_id: String,
    /// Null if the caller can neither read nor share the resource.
    pub name: Option<String>,
    /// The roles that the caller can give. Empty if the caller cannot share the resource.
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub grantable_roles: Vec<RoleName>,
    pub contributors_can_share: bool,
    /// Whether the share's members can create links to their own files.
    #[serde(default)]
    pub own_file_links: bool,
    /// Whether the caller's permissions allow a link to the resource.
    #[serde(default)]
    pub can_link: bool,
    /// Whether deny entries apply as well. Always false without `MANAGE_PERMISSIONS`.
    pub has_denials: bool,
    /// The resource's own grants first.
    pub grants: Vec<AccessGrant>,
    /// The requests that the caller can answer.
    pub requests: Vec<AccessRequest>,
    /// Always false.
    pub awaits_upgrade: bool,
    /// One entry for each user and group with a current grant. Without `MANAGE_PERMISSIONS`, only
    /// for the caller, their groups and their recipients.
    #[serde(default)]
    pub effective_grants: Vec<EffectiveGrant>,
    #[serde(default)]
    pub outside_access: OutsideAccess,
    /// Whether the resource inherits no access from the folder or share above it.
    #[serde(default)]
    pub is_restricted: bool,
    /// Whether a restriction, here or above, has ended the right of owners to manage their items.
    #[serde(default)]
    pub limits_owners: bool,
    /// Always true.
    #[serde(default)]
    pub can_limit_owners: bool,
    /// Whether the caller can give recipients only the access that they have to the parent folder.
    #[serde(default)]
    pub is_limited_to_existing_access: bool,
    /// Always true.
    #[serde(default)]
    pub can_hide_history: bool,
    /// The limited roles that the caller can give.
    #[serde(default, deserialize_with = "crate::unknown::omit")]
    pub grantable_limited_roles: Vec<LimitedRoleName>,
    /// Up to three people whom a member who cannot share the resource can ask by e-mail. They are
    /// administrators if no one else has the right and an address.
    #[serde(default)]
    pub managers: Vec<SharingManager>,
}

/// A person who can share a resource.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SharingManager {
    pub user_id: String,
    pub name: String,
    pub email: String,
}

/// The marks of those items that have any.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SharingMarks {
    pub marks: Vec<SharingMark>,
    /// The files, folders and shares that outsiders can read, by id. Absent if there are none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub outside_access: BTreeMap<String, OutsideAccess>,
    /// The ids of the files and folders that inherit no access. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restricted: Vec<String>,
    /// Whether `POST /scan-states` can have results: virus scanning is on, or the tenant has
    /// infected or released files. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_scan_states: bool,
}

/// Which outsiders can read a resource, including through groups and the folders above it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct OutsideAccess {
    pub has_guests: bool,
    /// Anyone who has an active link can read it. Drop zones do not count.
    pub has_open_link: bool,
    /// An active link requires a password, a listed e-mail address or a listed network.
    pub has_restricted_link: bool,
}

/// The result of all grants to one user or group.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct EffectiveGrant {
    pub principal_id: String,
    /// Null if no role matches the permissions. The share's owner counts as an admin.
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub role: Option<RoleName>,
    /// A user's include groups and deny entries. A group's are the sum of its grants.
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub permissions: Vec<PermissionName>,
    /// Whether it is a guest, or a group with a guest.
    pub has_guests: bool,
    /// Whether its grant on the resource itself shows guests the history from before that grant.
    pub includes_history: bool,
    /// The same for its grants on the folders and the share above.
    pub inherits_history: bool,
}
