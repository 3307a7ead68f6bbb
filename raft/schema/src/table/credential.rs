//! Service accounts, long-lived credentials, and the group memberships that tokens assert.

use node_base::{CredentialId, GroupId, Sha256, TenantId, Timestamp, UserId, feature, sha256};
use serde::{Deserialize, Serialize};

use super::people::Users;
use super::tables;
use crate::caller::{Scope, Scopes, TokenLimit};
use crate::format::{Initial, Upgrade, Upgraded};

tables! {
    /// The name, status and quota of an account are those of its user.
    ServiceAccounts(153, "service_accounts"): (TenantId, UserId) => ServiceAccount,
        in Upgraded<ServiceAccount>,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    Credentials(154, "credentials"): CredentialKey => Credential, in Upgraded<Credential>,
        owner Tenant, tenant_archive Exported, where child_of Users[0, 1];
    CredentialsByDigest(155, "credentials_by_digest"): (Sha256,) => CredentialKey,
        owner Row(|_, row| row.0), tenant_archive Lookup;
    /// Apart from [`Credentials`], so that recording a use invalidates no cache.
    CredentialUses(156, "credential_uses"): CredentialKey => Timestamp,
        owner Tenant, tenant_archive Exported, where deleted_with Credentials[0, 1, 2];
    /// The address under which an app password was issued, if its owner has another now.
    CredentialUserNames(687, "credential_user_names"): CredentialKey => String,
        owner Tenant, tenant_archive Exported, where deleted_with Credentials[0, 1, 2];
    GroupClaims(157, "group_claims"): (TenantId, UserId) => GroupClaim,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
}

/// A credential with its tenant and owner.
pub type CredentialKey = (TenantId, UserId, CredentialId);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceAccount {
    /// The most that any of its credentials allows.
    pub scopes: Scopes,
    /// The group for whose users a key with `users:act` gets tokens. It may have been deleted.
    pub acts_for: Option<GroupId>,
}

impl ServiceAccount {
    /// Returns what a key allows. One without scopes of its own follows the account.
    pub fn key_scopes(&self, own: Option<Scopes>) -> Scopes {
        match own {
            None if self.scopes.contains(Scope::ActForUsers) => self.scopes,
            _ => own.unwrap_or(Scopes::ALL).capped_by(self.scopes),
        }
    }
}

/// Version 1 of [`ServiceAccount`]. Frozen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceAccountV1 {
    scopes: Scopes,
}

impl Upgrade for ServiceAccount {
    type Previous = Initial<ServiceAccountV1>;
    const LEVEL: u32 = feature::TOKEN_LIMITS;

    fn upgrade(old: ServiceAccountV1) -> Self {
        Self { scopes: old.scopes, acts_for: None }
    }

    fn downgrade(&self) -> Option<ServiceAccountV1> {
        self.acts_for.is_none().then_some(ServiceAccountV1 { scopes: self.scopes })
    }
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
    /// In the same row, so that nothing can copy or restore a credential without its limit. The
    /// root may be gone, and the credential then reaches nothing.
    pub limit: Option<TokenLimit>,
}

/// Version 1 of [`Credential`]. Frozen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CredentialV1 {
    kind: CredentialKind,
    name: String,
    digest: Sha256,
    scopes: Option<Scopes>,
    created_at: Timestamp,
    expires_at: Option<Timestamp>,
}

impl Upgrade for Credential {
    type Previous = Initial<CredentialV1>;
    const LEVEL: u32 = feature::TOKEN_LIMITS;

    fn upgrade(old: CredentialV1) -> Self {
        let CredentialV1 { kind, name, digest, scopes, created_at, expires_at } = old;
        Self { kind, name, digest, scopes, created_at, expires_at, limit: None }
    }

    fn downgrade(&self) -> Option<CredentialV1> {
        let Self { kind, name, digest, scopes, created_at, expires_at, limit } = self.clone();
        let old = CredentialV1 { kind, name, digest, scopes, created_at, expires_at };
        limit.is_none().then_some(old)
    }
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
