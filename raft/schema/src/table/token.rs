//! Ties locks and uploads to the narrowed token that made them, so that they end with it. A
//! *narrowed* token is limited to one subtree or fewer permissions, or is delegated to a service
//! account.

use node_base::{CredentialId, LockId, SessionId, ShareId, TenantId, Timestamp, UploadId, UserId};
use serde::{Deserialize, Serialize};

use super::tables;

tables! {
    /// A row is deleted with its lock.
    TokenLocks(880, "token_locks"): (TenantId, ShareId, LockId) => TokenBinding,
        owner Tenant, tenant_archive Exported;
    /// For sessions and multipart uploads. The sweep that forgets an upload deletes its row.
    TokenUploads(881, "token_uploads"): (TenantId, UploadId) => TokenBinding,
        owner Tenant, tenant_archive Omitted;
}

/// What is needed to find out whether a narrowed token has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenBinding {
    pub user: UserId,
    /// The API key or app password behind the token, with its owner.
    pub credential: Option<(UserId, CredentialId)>,
    pub password_epoch: Option<u64>,
    pub token_ids: Vec<SessionId>,
    /// `None` for a limited app password.
    pub expires_at: Option<Timestamp>,
    pub used_at: Timestamp,
}
