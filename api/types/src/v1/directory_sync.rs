//! Users and groups from Active Directory or another LDAP server.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::Time;

/// The schema of a directory. `ldap` reads `inetOrgPerson` users and their groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DirectoryType {
    ActiveDirectory,
    Ldap,
}

/// The password of the account that reads the directory. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct BindPassword(pub String);

impl fmt::Debug for BindPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("BindPassword(…)")
    }
}

/// Where a directory is, and what to sync from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DirectorySyncSettings {
    #[serde(rename = "type")]
    pub kind: DirectoryType,
    /// `ldaps://HOST[:PORT]`, or `ldap://HOST[:PORT]` for StartTLS.
    pub url: String,
    /// Certificate authorities in PEM format, which replace those of the node's machine.
    pub ca_certificate: Option<String>,
    /// The account that reads the directory. Active Directory also accepts `user@domain`.
    pub bind_dn: String,
    /// Never returned. Required at first, and when `url`, `ca_certificate` or `bind_dn` changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub password: Option<BindPassword>,
    /// The root of the domain. Nested groups are followed anywhere below it.
    pub base_dn: String,
    /// Syncs only the users below this entry.
    pub user_base_dn: Option<String>,
    /// Syncs only the users that match this filter (RFC 4515).
    pub user_filter: Option<String>,
    /// Syncs only the groups below this entry.
    pub group_base_dn: Option<String>,
    /// Syncs only the groups that match this filter.
    pub group_filter: Option<String>,
    /// By default `mail`, or `userPrincipalName` for a user without it.
    pub email_attribute: Option<String>,
    /// Whether a directory group takes over a local group of the same name, with its access.
    #[serde(default)]
    pub link_existing_groups: bool,
    /// 60 by default, and at most a week. With 0, a sync runs only on request.
    pub sync_interval_minutes: Option<u32>,
}

/// `paused` follows a restore. `password_rejected` lasts until a password is entered again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DirectorySyncStatus {
    NotConfigured,
    Idle,
    Syncing,
    Failed,
    PasswordRejected,
    Paused,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// A tenant's directory and the state of its sync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DirectorySync {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: DirectorySyncStatus,
    pub settings: Option<DirectorySyncSettings>,
    pub last_run: Option<DirectorySyncRun>,
    pub last_success_at: Option<Time>,
    pub next_sync_at: Option<Time>,
}

/// `dry_run` reads the directory and changes nothing. `confirm_removals` also makes the removals
/// that the previous sync held back. If a sync that you did not request has changed them, they are
/// held again: review them and repeat it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DirectorySyncMode {
    #[default]
    Normal,
    DryRun,
    ConfirmRemovals,
}

/// A request to sync now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StartDirectorySync {
    #[serde(default)]
    pub mode: DirectorySyncMode,
}

/// The result of a sync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DirectorySyncRun {
    pub mode: DirectorySyncMode,
    pub started_at: Time,
    /// Why the directory could not be read.
    pub error: Option<String>,
    /// The users that the directory returned.
    pub users: u32,
    /// The groups that the directory returned.
    pub groups: u32,
    /// The changes made to users, groups and memberships, or those that a dry run would make. A
    /// new password that signs a user out is one of them.
    pub changes: u32,
    /// Users, groups and memberships that are missing, and are kept until that is confirmed.
    pub held_removals: u32,
    pub problem_count: u32,
    /// The first 100 problems.
    pub problems: Vec<DirectorySyncProblem>,
}

/// A user or group that was not fully synced, or an integration that a suspension pauses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DirectorySyncProblem {
    pub name: String,
    pub message: String,
}

/// `planned` is what the last run would change, if it was a dry run. `removals` and `relinks` wait
/// for confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DirectoryListType {
    #[default]
    Planned,
    Removals,
    Relinks,
}

/// Selects a page of a list of changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct DirectoryChangesQuery {
    /// The list to return; `planned` by default.
    #[serde(default)]
    #[param(inline)]
    pub list: DirectoryListType,
    /// Maximum number of entries to return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    /// Number of entries to skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// A page of a list of changes.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DirectoryChangeList {
    /// Changes whenever the list does. An empty list has none.
    pub list_id: Option<String>,
    pub changes: Vec<DirectoryChange>,
    /// The changes in the list, at most 100,000.
    pub total: u64,
    /// Further changes, which a confirmation does not cover.
    pub omitted: u64,
}

/// A change that a sync has not made yet.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DirectoryChange {
    /// `create_user`, `link_user`, `convert_guest`, `update_user`, `suspend_user`, `activate_user`,
    /// `relink_user`, `create_group`, `link_group`, `update_group`, `remove_group_sids`,
    /// `relink_group`, `add_member`, `remove_member` or `sign_out_user`. More actions may be added.
    pub action: String,
    /// The user's address or the group's name.
    pub name: String,
    /// The group of a membership, the entry's name and address in the directory, or what the
    /// change stops.
    pub detail: Option<String>,
}

/// Confirms a list of removals or relinks.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ConfirmDirectoryChanges {
    /// The id of the list that was reviewed.
    pub list_id: String,
    /// The `name` of each user or group that is not to be relinked. At most 1,000.
    #[serde(default)]
    pub except: Vec<String>,
}

/// Options for disconnecting a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct DisconnectDirectoryQuery {
    /// Also forget which users and groups came from a directory.
    #[serde(default)]
    pub forget: bool,
}

/// Options for saving a directory's settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ConnectDirectoryQuery {
    /// Lets the server be on a private network until its URL changes. For super administrators.
    #[serde(default)]
    pub private_network: bool,
}

/// Whether synced users sign in with the directory's password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DirectorySignIn {
    pub enabled: bool,
}

/// Where a user's password is managed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct PasswordStatus {
    /// Whether the tenant's directory checks the password, so that it cannot be changed here.
    pub managed_by_directory: bool,
}

/// A group whose members follow the directory.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DirectoryGroup {
    /// The group's id in ScaiDrive.
    pub id: String,
    pub name: String,
    /// The entry's `objectGUID` in its usual text form, or its `nsUniqueId`, `entryUUID` or
    /// `ipaUniqueID`.
    pub directory_id: String,
}

/// One page of the groups that follow the directory.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DirectoryGroupList {
    pub groups: Vec<DirectoryGroup>,
    pub total: u64,
}

/// A user whose account follows the directory.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DirectoryUser {
    /// The user's id in ScaiDrive.
    pub id: String,
    pub email: String,
    /// The entry's id, as for a group.
    pub directory_id: String,
}

/// One page of the users who follow the directory.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct DirectoryUserList {
    pub users: Vec<DirectoryUser>,
    pub total: u64,
}
