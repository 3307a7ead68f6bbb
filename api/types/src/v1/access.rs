//! Reports of who has access, and previews of changes to it.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ResourceType;
use super::admin::UserStatus;
use super::folders::Target;
use super::links::LinkType;
use super::permissions::{
    AddAclEntry, PermissionName, PrincipalType, RemoveAclEntry, SetInheritance,
};
use super::shares::{AddMember, RoleName};
use crate::Time;

/// The format of an exported access report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccessReportFormat {
    Csv,
}

/// Selects a page of an access report, or its export.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct AccessReportQuery {
    /// The `next_cursor` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
    /// The maximum number of entries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 1000, default = 50)]
    pub limit: Option<u32>,
    /// Streams the entire report in this format. `cursor` and `limit` do not apply then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub format: Option<AccessReportFormat>,
}

/// Narrows the report of a resource.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct AccessSearchQuery {
    /// Lists only the users whose name or e-mail address contains this text, and no links.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(max_length = 255)]
    pub q: Option<String>,
}

/// A share, folder or file. What the caller may not see of it is null.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessPlace {
    pub resource_type: Option<ResourceType>,
    pub resource_id: Option<String>,
    pub share_id: Option<String>,
    pub share_name: Option<String>,
    /// From the share's root, with `…` for each name that the caller may not read.
    pub path: String,
}

impl fmt::Display for AccessPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.share_name.as_deref().unwrap_or("…"), self.path)
    }
}

/// A user in an access report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessUser {
    pub id: String,
    pub name: String,
    pub email: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: UserStatus,
    pub is_guest: bool,
    pub is_service_account: bool,
    /// The account cannot use its permissions now, because of its status or the guest policy.
    pub is_blocked: bool,
}

/// A link in an access report. Its URL is never included.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessLink {
    pub id: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub link_type: LinkType,
    /// The linked resource.
    pub place: AccessPlace,
    pub created_by: String,
    pub created_by_name: String,
    pub has_password: bool,
    /// Only listed e-mail addresses or networks may open the link.
    pub has_allow_list: bool,
}

impl fmt::Display for AccessLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.link_type {
            LinkType::View => "view",
            LinkType::Download => "download",
            LinkType::Upload => "upload",
        };
        write!(f, "{kind} link to {} by {}", self.place, self.created_by_name)?;
        if self.has_password {
            f.write_str(", with a password")?;
        }
        if self.has_allow_list {
            f.write_str(", with an allow-list")?;
        }
        Ok(())
    }
}

/// What gives a user access.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccessReasonType {
    /// An ACL entry.
    Entry,
    /// A role in the share.
    Member,
    /// The share is public.
    Public,
    /// The item's owner may change its permissions.
    ItemOwner,
    /// The share's owner and admins may change all permissions in it.
    ShareManager,
    /// The share lets its contributors share.
    ShareSetting,
    /// The user is a tenant administrator.
    Administrator,
}

/// One reason for a user's access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessReason {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub reason: AccessReasonType,
    /// What it gives on the resource or its contents, less what nearer entries deny.
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub permissions: Vec<PermissionName>,
    /// Whom the entry or membership names.
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub principal_type: Option<PrincipalType>,
    /// Set if that is a group, unless the caller is a guest.
    pub group_id: Option<String>,
    pub group_name: Option<String>,
    /// Set for a membership, and for an entry that was copied from one.
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub role: Option<RoleName>,
    /// The resource that holds the entry.
    pub place: Option<AccessPlace>,
    pub expires_at: Option<Time>,
}

impl fmt::Display for AccessReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match (self.reason, self.role) {
            (AccessReasonType::Entry, _) => "entry",
            (AccessReasonType::Member, Some(RoleName::Owner)) => "owner of the share",
            (AccessReasonType::Member, Some(RoleName::Admin)) => "admin of the share",
            (AccessReasonType::Member, Some(RoleName::Contributor)) => "contributor of the share",
            (AccessReasonType::Member, _) => "reader of the share",
            (AccessReasonType::Public, _) => return f.write_str("public share"),
            (AccessReasonType::ItemOwner, _) => "owner of the item",
            (AccessReasonType::ShareManager, _) => "owner or admin of the share",
            (AccessReasonType::ShareSetting, _) => "contributors may share",
            (AccessReasonType::Administrator, _) => "administrator of the tenant",
        })?;
        if let Some(place) = &self.place {
            write!(f, " on {place}")?;
        }
        match (self.principal_type, &self.group_name) {
            (_, Some(group)) => write!(f, " through the group {group}")?,
            (Some(PrincipalType::Group), None) => f.write_str(" through a group")?,
            (Some(PrincipalType::Everyone), None) => f.write_str(" for everyone")?,
            (Some(PrincipalType::CreatorOwner), None) => f.write_str(" for each item's owner")?,
            (Some(PrincipalType::User) | None, None) => {}
        }
        self.expires_at.map_or(Ok(()), |end| write!(f, " until {}", end.0))
    }
}

/// What a user or link may do at one resource, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessDetails {
    /// On the resource itself.
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub permissions: Vec<PermissionName>,
    /// On the items below it that only inherit, and belong to other users. Empty for a file.
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub contents_permissions: Vec<PermissionName>,
    /// On those that belong to the user.
    #[serde(deserialize_with = "crate::unknown::omit")]
    pub own_contents_permissions: Vec<PermissionName>,
    /// Nearest first. Empty for a link.
    pub reasons: Vec<AccessReason>,
    /// When the last of this access ends.
    pub expires_at: Option<Time>,
}

/// A user or a link that can reach a resource. For a link on an item inside the resource, `access`
/// is about that item, which `link.place` names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ItemAccessEntry {
    pub user: Option<AccessUser>,
    pub link: Option<AccessLink>,
    pub access: AccessDetails,
}

/// A page of the links and users that can reach a resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ItemAccessReport {
    pub entries: Vec<ItemAccessEntry>,
    /// Null on the last page. Earlier pages may be short or empty.
    pub next_cursor: Option<String>,
}

/// A place where a user's access starts, changes or ends. It holds down to the next such place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UserAccessEntry {
    pub place: AccessPlace,
    pub access: AccessDetails,
}

/// A page of what a user can reach.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UserAccessReport {
    pub user: AccessUser,
    pub entries: Vec<UserAccessEntry>,
    /// Null on the last page. Earlier pages may be short or empty.
    pub next_cursor: Option<String>,
}

/// A new role for a user or group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessRoleChange {
    pub principal_id: String,
    pub role: RoleName,
}

/// A change to one resource. Exactly one of the optional fields must be set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessChange {
    pub resource_type: ResourceType,
    pub resource_id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub add_entry: Option<AddAclEntry>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remove_entries: Option<RemoveAclEntry>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_inheritance: Option<SetInheritance>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub add_member: Option<AddMember>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub update_member: Option<AccessRoleChange>,
    /// The id of a user or group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remove_member: Option<String>,
    /// As in the share dialog, for any type of resource.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub update_grant: Option<AccessRoleChange>,
    /// The id of a user or group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remove_grant: Option<String>,
    /// Makes a share readable for everyone in the tenant, or ends that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_public: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub move_to: Option<Target>,
}

impl AccessChange {
    /// Returns a change of the resource in which no field is set yet.
    pub fn of(resource_type: ResourceType, resource_id: &str) -> Self {
        Self {
            resource_type,
            resource_id: resource_id.to_owned(),
            add_entry: None,
            remove_entries: None,
            set_inheritance: None,
            add_member: None,
            update_member: None,
            remove_member: None,
            update_grant: None,
            remove_grant: None,
            set_public: None,
            move_to: None,
        }
    }
}

/// A request to preview changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessPreviewRequest {
    /// They are tried in this order.
    #[schema(min_items = 1, max_items = 1000)]
    pub changes: Vec<AccessChange>,
    /// The maximum number of entries. Default: 50.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 10000)]
    pub limit: Option<u32>,
    /// The number of entries to skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offset: Option<u32>,
}

/// How the access of a user or link would change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessDelta {
    /// On at least one of the changed resources.
    pub gained: Vec<PermissionName>,
    pub lost: Vec<PermissionName>,
    /// On at least one item below them, or on an item that another user adds there.
    pub gained_below: Vec<PermissionName>,
    pub lost_below: Vec<PermissionName>,
}

/// A user or a link whose access would change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessPreviewEntry {
    pub user: Option<AccessUser>,
    pub link: Option<AccessLink>,
    pub change: AccessDelta,
}

/// How much a preview says about users other than the caller, and about links.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccessDisclosure {
    /// Nothing, because the caller is a guest.
    Own,
    /// Only `others_gain` and `others_lose`, because the caller may not see every ACL involved.
    Summary,
    /// `entries` lists them.
    Full,
}

/// Who would gain or lose access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccessPreview {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub disclosure: AccessDisclosure,
    /// The change for the caller, or null if there is none.
    pub own: Option<AccessDelta>,
    pub others_gain: bool,
    pub others_lose: bool,
    /// Links, then guests, then the other users by name.
    pub entries: Vec<AccessPreviewEntry>,
    pub total: u64,
    /// The positions in `changes` of the moves that would be rejected, and are left out.
    pub rejected: Vec<u64>,
    /// False if the server reached its work limit. More may change than is listed.
    pub is_complete: bool,
    /// A folder was too large to find the owners of its items. Some changes below it hold only for
    /// users who own an item there.
    pub assumes_ownership: bool,
}

/// An open link that a restriction would disable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct EndedLink {
    pub link: AccessLink,
    /// Whether the caller can keep it, by setting its `disabled` to false after the change.
    pub can_keep: bool,
}

impl EndedLink {
    pub fn new(link: AccessLink, can_keep: bool) -> Self {
        Self { link, can_keep }
    }
}

/// Who would gain or lose access, and which links would be disabled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DetailedAccessPreview {
    #[serde(flatten)]
    pub preview: AccessPreview,
    /// The number of open links on and in the items that the changes restrict, or move into a
    /// restricted folder.
    #[serde(default)]
    pub ended_link_count: u64,
    /// Those links. Without full disclosure, only the ones that the caller manages.
    #[serde(default)]
    pub ended_links: Vec<EndedLink>,
}

impl DetailedAccessPreview {
    pub fn new(preview: AccessPreview, ended_link_count: u64, ended_links: Vec<EndedLink>) -> Self {
        Self { preview, ended_link_count, ended_links }
    }
}

/// The two folders whose readers are compared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ReaderComparisonQuery {
    /// The id of the folder that an item would leave, or of a share for its root.
    pub from: String,
    /// The id of the destination folder or share.
    pub to: String,
}

impl ReaderComparisonQuery {
    pub fn new(from: &str, to: &str) -> Self {
        Self { from: from.to_owned(), to: to.to_owned() }
    }
}

/// Those who can read the contents of only one of two folders.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct AffectedReaders {
    pub has_users: bool,
    /// Some of the users are guests.
    pub has_guests: bool,
    pub has_links: bool,
    /// Null if there are none, or if the caller lacks MANAGE_PERMISSIONS on one of the folders.
    pub user_count: Option<u64>,
    /// The names of up to five of the counted users.
    pub names: Vec<String>,
}

/// What changes for an item without an ACL of its own that moves between two folders.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ReaderComparison {
    /// The folders certainly have the same readers, and their shares the same owner.
    pub is_equal: bool,
    pub gaining: AffectedReaders,
    pub losing: AffectedReaders,
    /// The destination's share has another owner.
    pub changes_owner: bool,
    /// The destination is restricted, so the move disables the links to what it moves.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_links: bool,
    /// The other fields list every difference. False at the server's work limit, if access depends
    /// on who owns the item, or if the caller may not know what differs.
    pub is_complete: bool,
}
