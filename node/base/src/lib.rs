//! Types that all packages share: ids, hashes, names, the drive layout, limits and buffer pools.
//!
//! Any package may depend on this one, and it depends on no other package of the workspace.
//!
//! Never here: tokio, I/O, `now()`, randomness. Callers pass times and random bits as arguments.

pub mod backoff;
pub mod buffer;
pub mod crypto;
pub mod feature;
pub mod hash;
pub mod id;
pub mod layout;
pub mod level;
pub mod limits;
pub mod name;
pub mod name_forms;
pub mod permission;
pub mod plant;
pub mod save_names;
pub mod time;

pub use crypto::{KeyFingerprint, SecretKey};
pub use hash::{Generation, Sha256, Sha256Hasher, TryFromHexError, sha256, sha256_each};
pub use id::{
    AceId, BudgetId, ChangeId, ConflictId, ContentRuleId, CredentialId, DeviceId, EventId, FileId,
    FolderId, GroupId, IdError, IdSeed, InvitationId, JobId, LinkId, LockId, PartnerId, ProviderId,
    QuotaId, SessionId, ShareId, TenantId, UploadId, UserId, VectorPolicyId, VersionId, WebhookId,
};
pub use id::{CommentId, ConnectorId, ExportId, HoldItemId, LegalHoldId, RetentionPolicyId};
pub use layout::{Drive, DriveId, DriveLayout, Epoch, NodeId, Profile};
pub use level::{FIRST_LEVEL, IncompatibleVersion, LEVELS, Levels, Release, SERVING_LEVEL};
pub use name::{Name, NameError, NameKey, NamePolicy};
pub use permission::{Permission, PermissionSet, Role};
pub use time::{Duration, Timestamp};
