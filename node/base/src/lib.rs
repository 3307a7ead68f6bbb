//! The words everyone uses: ids, hashes, names, the cluster map, limits; and memory that is lent
//! again.
//!
//! Every other package may depend on this one, and it depends on none of ours. It states facts and
//! checks them; it never acts.
//!
//! Never here: tokio, I/O, `now()`, randomness. What needs a clock or entropy gets the value as an
//! argument.

pub mod backoff;
pub mod buffer;
pub mod crypto;
pub mod hash;
pub mod id;
pub mod level;
pub mod limits;
pub mod map;
pub mod name;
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
pub use level::{FIRST_LEVEL, LEVELS, Levels, Misfit, Release};
pub use map::{ClusterMap, Drive, DriveId, Epoch, NodeId, Profile};
pub use name::{Name, NameError, NameKey, NamePolicy};
pub use permission::{Permission, PermissionSet, Role};
pub use time::{Duration, Timestamp};
