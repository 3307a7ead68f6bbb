//! The directory: users and groups, the tenants (organisations) that isolate them, and the partners
//! (resellers) that administer tenants.

use node_base::{GroupId, PartnerId, TenantId, Timestamp, UserId, feature};
use serde::{Deserialize, Serialize};

use super::item::Items;
use super::key::{KeyReader, Part};
use super::share::Shares;
use super::tables;
use crate::format::{Initial, Upgrade, Upgraded};

tables! {
    Partners(1, "partners"): (PartnerId,) => Partner, owner Cluster, tenant_archive Omitted;
    Tenants(2, "tenants"): (TenantId,) => Tenant, owner Tenant, tenant_archive Exported;
    Users(3, "users"): (TenantId, UserId) => User, owner Tenant, tenant_archive Exported;
    /// By e-mail address, folded to lower case.
    UsersByEmail(4, "users_by_email"): (TenantId, String) => UserId,
        owner Tenant, tenant_archive Exported;
    /// By issuer and the issuer's `sub`.
    UsersBySubject(5, "users_by_subject"): (TenantId, String, String) => UserId,
        owner Tenant, tenant_archive Exported;
    Groups(6, "groups"): (TenantId, GroupId) => Group, owner Tenant, tenant_archive Exported;
    /// By name, folded.
    GroupsByName(7, "groups_by_name"): (TenantId, String) => GroupId,
        owner Tenant, tenant_archive Exported;
    GroupMembers(8, "group_members"): (TenantId, GroupId, UserId) => (),
        owner Tenant, tenant_archive Exported, where child_of Groups[0, 1], child_of Users[0, 2];
    /// The reverse index of [`GroupMembers`].
    UserGroups(9, "user_groups"): (TenantId, UserId, GroupId) => (),
        owner Tenant, tenant_archive Exported, where child_of Users[0, 1], child_of Groups[0, 2];
    Favorites(10, "favorites"): (TenantId, UserId, super::acl::Target) => Timestamp,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where child_of Users[0, 1], child_of Items[0, 2], child_of Shares[0, 2];
    /// The reverse index of [`Favorites`].
    FavoredBy(11, "favored_by"): (TenantId, super::acl::Target, UserId) => (),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where child_of Favorites[0, 2, 1];
    /// Deleted users whose devices and ACL entries maintenance has yet to remove.
    DeletedUsers(12, "left_users"): (TenantId, UserId) => (), owner Tenant, tenant_archive Exported;
    UserLanguages(169, "user_languages"): (TenantId, UserId) => UserLanguage,
        in Upgraded<UserLanguage>,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
}

/// Language tags, such as `de`, and the time zone.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserLanguage {
    pub chosen: Option<String>,
    /// Of the browser that last opened the web app. Mail uses it if the user has chosen none.
    pub browser: Option<String>,
    /// That browser's time zone, in ascending order. Empty if it is unknown.
    pub offsets: Vec<UtcOffset>,
}

/// [`UserLanguage`] before feature level 5.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserLanguageV1 {
    pub chosen: Option<String>,
    pub browser: Option<String>,
}

impl Upgrade for UserLanguage {
    type Previous = Initial<UserLanguageV1>;
    const LEVEL: u32 = feature::MAIL_DETAILS;

    fn upgrade(UserLanguageV1 { chosen, browser }: UserLanguageV1) -> Self {
        Self { chosen, browser, offsets: Vec::new() }
    }

    fn downgrade(&self) -> Option<UserLanguageV1> {
        let Self { chosen, browser, offsets } = self;
        let tags = || UserLanguageV1 { chosen: chosen.clone(), browser: browser.clone() };
        offsets.is_empty().then(tags)
    }
}

/// How far local time is ahead of UTC, until the next offset starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UtcOffset {
    /// Milliseconds since 1970.
    pub start_ms: i64,
    pub minutes: i32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountStatus {
    Active,
    Suspended,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partner {
    pub name: String,
    pub display_name: String,
    pub account_status: AccountStatus,
    pub created_at: Timestamp,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tenant {
    pub partner: PartnerId,
    pub name: String,
    pub display_name: String,
    pub account_status: AccountStatus,
    pub created_at: Timestamp,
    pub settings: TenantSettings,
}

/// Where a chunk must already be stored for an uploader to learn that it need not send it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum DedupScope {
    Share,
    Tenant,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantSettings {
    pub max_file_size_bytes: u64,
    pub default_share_quota_bytes: Option<u64>,
    pub trash_retention_days: u32,
    pub version_retention_days: u32,
    pub max_versions: Option<u32>,
    pub vectorization_enabled: bool,
    pub dedup_scope: DedupScope,
    pub external_sharing: bool,
}

impl Default for TenantSettings {
    fn default() -> Self {
        Self {
            max_file_size_bytes: node_base::limits::FILE_MAX_DEFAULT,
            default_share_quota_bytes: None,
            trash_retention_days: 30,
            version_retention_days: 365,
            max_versions: None,
            vectorization_enabled: false,
            dedup_scope: DedupScope::Share,
            external_sharing: true,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UserStatus {
    Active,
    Pending,
    Suspended,
    Inactive,
    Deleted,
}

/// It is stored with the user: a token's scopes alone never make an administrator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AdminRole {
    TenantAdmin,
    PartnerAdmin,
    SuperAdmin,
}

/// How an account was created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProvisioningSource {
    /// Managed by the built-in OAuth server.
    BuiltIn,
    /// Created at the first sign-in through an identity provider.
    Token,
    Admin,
    /// Created by an identity provider through SCIM. Needs feature level 2.
    Scim,
    /// Linked to a subject by an identity provider's webhook. Needs feature level 2.
    Webhook,
    /// A guest, created by its invitation. Needs feature level 4.
    Guest,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    pub email: String,
    pub name: String,
    pub display_name: String,
    pub avatar_url: Option<String>,
    pub status: UserStatus,
    pub admin_role: Option<AdminRole>,
    pub source: ProvisioningSource,
    pub is_service_account: bool,
    pub created_at: Timestamp,
    pub last_login_at: Option<Timestamp>,
    pub personal_share: Option<node_base::ShareId>,
    /// The log index of the last change: tokens and sessions older than a suspension are void.
    pub revision: u64,
}

impl User {
    pub fn is_guest(&self) -> bool {
        self.source == ProvisioningSource::Guest
    }

    pub fn is_deactivated(&self) -> bool {
        matches!(self.status, UserStatus::Suspended | UserStatus::Inactive)
    }

    /// Returns whether the account was created in advance, and its user has not signed in yet.
    pub fn is_awaited(&self) -> bool {
        matches!(self.source, ProvisioningSource::Admin | ProvisioningSource::Scim)
            && self.last_login_at.is_none()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub name: String,
    pub description: String,
    pub created_at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Principal {
    User(UserId),
    Group(GroupId),
}

impl Part for Principal {
    fn write(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::User(user) => (bytes.push(0), bytes.extend(user.to_bytes())),
            Self::Group(group) => (bytes.push(1), bytes.extend(group.to_bytes())),
        };
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        match (reader.array()?, reader.array()?) {
            ([0], id) => Some(Self::User(UserId::from_bytes(id))),
            ([1], id) => Some(Self::Group(GroupId::from_bytes(id))),
            _ => None,
        }
    }
}
