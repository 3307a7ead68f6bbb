//! Service accounts, long-lived credentials, and the group memberships that tokens assert.

use node_base::{CredentialId, GroupId, Sha256, TenantId, Timestamp, UserId, sha256};
use serde::{Deserialize, Serialize};

use super::people::Users;
use super::tables;
use crate::caller::Scopes;

tables! {
    /// The name, status and quota of an account are those of its user.
    ServiceAccounts(153, "service_accounts"): (TenantId, UserId) => ServiceAccount,
        owner Tenant, archive Carried, where deleted_with Users[0, 1];
    Credentials(154, "credentials"): CredentialKey => Credential,
        owner Tenant, archive Carried, where child_of Users[0, 1];
    CredentialsByDigest(155, "credentials_by_digest"): (Sha256,) => CredentialKey,
        owner Row(|_, row| row.0), archive Lookup;
    /// Apart from [`Credentials`], so that recording a use invalidates no cache.
    CredentialUses(156, "credential_uses"): CredentialKey => Timestamp,
        owner Tenant, archive Carried, where deleted_with Credentials[0, 1, 2];
    /// The address under which an app password was issued, if its owner has another now.
    CredentialUserNames(687, "credential_user_names"): CredentialKey => String,
        owner Tenant, archive Carried, where deleted_with Credentials[0, 1, 2];
    GroupClaims(157, "group_claims"): (TenantId, UserId) => GroupClaim,
        owner Tenant, archive Carried, where deleted_with Users[0, 1];
}

/// A credential with its tenant and owner.
pub type CredentialKey = (TenantId, UserId, CredentialId);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceAccount {
    /// The most that any of its credentials allows.
    pub scopes: Scopes,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credential {
    pub kind: CredentialKind,
    pub name: String,
    /// The SHA-256 of the secret, which has 160 random bits and so needs no slow hash.
    pub digest: Sha256,
    /// `None` follows the scopes of the service account.
    pub scopes: Option<Scopes>,
    pub created_at: Timestamp,
    pub expires_at: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CredentialKind {
    AppPassword,
    ApiKey,
    /// The tokens that an identity provider issues for this subject.
    External(ExternalIdentity),
}

/// A client at an identity provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalIdentity {
    pub issuer: String,
    pub subject: String,
}

impl ExternalIdentity {
    /// Returns its key in [`CredentialsByDigest`]. No secret contains a NUL, so none has this
    /// digest.
    pub fn digest(&self, tenant: TenantId) -> Sha256 {
        sha256(format!("{tenant}\0{}\0{}", self.issuer, self.subject).as_bytes())
    }
}

/// The memberships that a user has because a token listed them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupClaim {
    pub groups: Vec<GroupId>,
    /// When the token was issued. Older tokens change nothing.
    pub issued_at: Timestamp,
}
