//! Users and groups from Active Directory or another LDAP server.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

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
/// that a normal sync holds back.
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
    /// The changes made to users, groups and memberships.
    pub changes: u32,
    /// Users, groups and memberships that are missing, and are kept until that is confirmed.
    pub held_removals: u32,
    pub problem_count: u32,
    /// The first 100 problems.
    pub problems: Vec<DirectorySyncProblem>,
}

/// A user or group that was not synced, or only in part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DirectorySyncProblem {
    pub name: String,
    pub message: String,
}
