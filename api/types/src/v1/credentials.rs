//! Service accounts, their API keys, and users' app passwords.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::permissions::PermissionName;
use super::users::TokenLimit;
use crate::{Patch, Time};

/// An API key or app password, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Credential {
    pub id: String,
    pub name: String,
    pub scopes: Vec<String>,
    pub created_at: Time,
    pub expires_at: Option<Time>,
    /// Updated at most every 15 minutes.
    pub last_used_at: Option<Time>,
    /// Absent unless an app password is limited to a folder or to some permissions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<TokenLimit>,
}

/// A new API key or app password. An unknown field is refused, because it may be a misspelt limit.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"name": "Laptop", "scopes": ["files:read"]})))]
#[serde(deny_unknown_fields)]
pub struct CreateCredential {
    pub name: String,
    /// By default, an app password has `files:read` and `files:write`, and a key has the scopes of
    /// its service account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scopes: Option<Vec<String>>,
    /// By default, it is valid until it is revoked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
    /// Only for an app password: the share, folder or file outside of which it reaches nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource_id: Option<String>,
    /// Only for an app password: the most that it may do, of `READ`, `WRITE`, `CREATE` and
    /// `DELETE`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub permissions: Option<Vec<PermissionName>>,
}

/// A new API key or app password with its secret, which cannot be read again.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct CreatedCredential {
    pub id: String,
    pub name: String,
    /// A bearer token, and the password for HTTP Basic on WebDAV.
    pub secret: String,
    /// The user name for HTTP Basic.
    pub username: String,
    pub scopes: Vec<String>,
    pub created_at: Time,
    pub expires_at: Option<Time>,
    /// Absent unless an app password is limited to a folder or to some permissions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<TokenLimit>,
}

/// A page of app passwords, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AppPasswordList {
    pub app_passwords: Vec<Credential>,
    pub total: u64,
}

/// A page of API keys, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ApiKeyList {
    pub keys: Vec<Credential>,
    pub total: u64,
}

/// A client at an identity provider, whose client-credentials tokens act as a service account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ExternalIdentity {
    /// The `iss` claim. It must be one of the server's `identity.issuers`.
    pub issuer: String,
    /// The `sub` claim.
    pub subject: String,
}

/// An account for a program. Like a user, it can be a member, appear in an ACL and have a quota.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ServiceAccount {
    /// A user id.
    pub id: String,
    pub name: String,
    /// A generated address that identifies the account. It receives no mail.
    pub email: String,
    /// The most that any of its keys allows.
    pub scopes: Vec<String>,
    /// False while the account is suspended.
    pub is_active: bool,
    pub external_identity: Option<ExternalIdentity>,
    /// The group for whose users a key with `users:act` can get tokens.
    #[serde(default)]
    pub acts_for_group_id: Option<String>,
    pub key_count: u64,
    pub created_at: Time,
    pub last_used_at: Option<Time>,
}

/// A page of service accounts, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceAccountList {
    pub service_accounts: Vec<ServiceAccount>,
    pub total: u64,
}

/// A new service account.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"name": "Nightly export", "scopes": ["files:read"]})))]
pub struct CreateServiceAccount {
    pub name: String,
    /// Any of `files:read`, `files:write`, `tenant:admin` and `tenant:provision` that the caller
    /// has. `users:act` takes a caller with `files:write`. Defaults to the first two.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scopes: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_identity: Option<ExternalIdentity>,
    /// The group for whose users a key with `users:act` can get tokens.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acts_for_group_id: Option<String>,
}

/// Changes to a service account.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"scopes": ["files:read", "files:write"]})))]
pub struct PatchServiceAccount {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    /// Applies to existing keys from their next request.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Vec<String>, required = false)]
    pub scopes: Patch<Vec<String>>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<ExternalIdentity>)]
    pub external_identity: Patch<ExternalIdentity>,
    /// Ends the tokens of users who are not in the new group.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub acts_for_group_id: Patch<String>,
}
