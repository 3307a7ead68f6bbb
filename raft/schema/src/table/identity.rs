//! The state of the built-in OAuth server: password hashes, token signing keys, and grants
//! (authorization codes, refresh tokens, device codes and browser sessions).

use node_base::{Sha256, TenantId, Timestamp, UserId, sha256};
use serde::{Deserialize, Serialize};

use super::people::Users;
use super::tables;

tables! {
    Passwords(120, "passwords"): (TenantId, UserId) => Password,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    /// How often a user's password was replaced; no row means 0. Tokens carry the number, and
    /// end when it grows. Apart from [`Passwords`], so that a failed sign-in invalidates no cache.
    PasswordEpochs(103, "password_epochs"): (TenantId, UserId) => u64,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
    SigningKeys(121, "signing_keys"): (String,) => SigningKey,
        owner Cluster, tenant_archive Omitted;
    /// By the SHA-256 of the client's secret, which is never stored.
    Grants(122, "grants"): (Sha256,) => Grant,
        owner Row(|_, row| row.user.map(|user| user.0)), tenant_archive Omitted;
    /// Holds only digests, and tolerates a missing grant, so no tenant owns it.
    GrantsByAge(123, "grants_by_age"): (Timestamp, Sha256) => (),
        owner Cluster, tenant_archive Omitted, expires Swept(SignIns) from Grants;
}

/// Takes the place of the hash when a directory checks the password. It matches no password.
/// From the first sign-in on, `$` and the directory's stamp of that password follow. A failed
/// recheck appends `#` and its log index, which ends the sign-ins that are in progress.
pub const DIRECTORY_PHC: &str = "$directory";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Password {
    /// In the PHC string format, argon2id, or [`DIRECTORY_PHC`].
    pub phc: String,
    pub changed_at: Timestamp,
    /// Consecutive failed sign-ins.
    pub failures: u32,
    pub failed_at: Option<Timestamp>,
}

impl Password {
    pub fn is_in_directory(&self) -> bool {
        self.phc.starts_with(DIRECTORY_PHC)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SigningKey {
    /// PKCS #8 DER of an Ed25519 or P-256 key.
    pub private_der: Vec<u8>,
    pub algorithm: SigningAlgorithm,
    pub created_at: Timestamp,
    /// A retired key signs nothing, but stays published until its tokens have expired.
    pub retired_at: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SigningAlgorithm {
    Es256,
    EdDsa,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    pub kind: GrantKind,
    pub client_id: String,
    pub scope: String,
    pub expires_at: Timestamp,
    /// `None` for a device code that no user has approved yet.
    pub user: Option<(TenantId, UserId)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum GrantKind {
    Code {
        redirect_uri: String,
        challenge: Option<String>,
        nonce: Option<String>,
    },
    /// `family` links the tokens of one rotation. Reusing one revokes them all.
    Refresh {
        family: Sha256,
        used: bool,
    },
    Device {
        user_code: String,
        denied: bool,
    },
    /// A browser session at the issuer's own pages.
    Session,
    /// Maps a user code to its device code.
    UserCode {
        device: Sha256,
    },
    /// Exists while a family of refresh tokens is valid.
    Family,
    /// A redeemed code. A second use suggests theft, and revokes the tokens issued for it.
    Spent {
        family: Option<Sha256>,
    },
}

/// The prefix keeps the key apart from the digests of secrets.
pub fn user_code_key(user_code: &str) -> Sha256 {
    sha256(format!("user code {user_code}").as_bytes())
}

pub fn family_key(first: Sha256) -> Sha256 {
    sha256(format!("family of {first}").as_bytes())
}
