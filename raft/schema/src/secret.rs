//! The stored form of a credential. It is encrypted before it is proposed, so neither the log nor
//! the metadata store holds it in the clear.

use node_base::crypto::KeyFingerprint;
use serde::{Deserialize, Serialize};

// The purposes for which secrets are stored. `stored_secrets::visit` must know each of them.
pub const ACME_ACCOUNT_KEY: &str = "acme account key";
pub const ARCHIVE_KEY: &str = "tenant archive key";
pub const BACKUP_TARGET: &str = "backup target";
pub const CONNECTOR: &str = "connector";
pub const DIRECTORY: &str = "directory bind password";
pub const EMBEDDING_PROVIDER: &str = "embedding provider";
pub const HTTPS_KEY: &str = "https key";
pub const IDENTITY_PROVIDER: &str = "identity provider";
pub const MAIL_SERVER: &str = "mail server";
pub const ROOT_KEY: &str = "root key";
pub const WEBHOOK: &str = "webhook secret";

pub fn second_factor(user: node_base::UserId) -> String {
    format!("one-time codes of {user}")
}

/// What the encryption key is derived from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeySource {
    /// The cluster's random key, which is in the metadata store and in its backups.
    Cluster,
    /// That key together with the operator's key file, which is in neither.
    KeyFile,
    /// This root key of encryption at rest. Needs `feature::WRAPPED_CREDENTIALS`.
    Root(KeyFingerprint),
}

/// A credential encrypted with AES-256-GCM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedSecret {
    pub key_source: KeySource,
    pub nonce: [u8; 12],
    /// Followed by the authentication tag. Empty if an unencrypted backup has left it out.
    pub ciphertext: Vec<u8>,
}
