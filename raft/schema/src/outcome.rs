//! The result of applying a Raft command: an output, or a refusal that changed nothing.
//!
//! Outcomes are stored for retries in a positional encoding, so variants are only ever appended.

use node_base::{
    AceId, ConflictId, DeviceId, Generation, GroupId, IncompatibleVersion, InvitationId, JobId,
    NameError, NodeId, PartnerId, ProviderId, Sha256, ShareId, TenantId, Timestamp, UploadId,
    UserId, VectorPolicyId,
};
use serde::{Deserialize, Serialize};

use crate::caller::Scope;
use crate::command::LeaseStatus;
use crate::table::attribute::Attributes;
use crate::table::audit::SavedResponse;
use crate::table::budget::BudgetKind;
use crate::table::conflict::Conflict;
use crate::table::identity::Grant;
use crate::table::item::{Item, ItemId};

pub type Outcome = Result<CommandOutput, Refusal>;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum CommandOutput {
    Done,
    Partner(PartnerId),
    Tenant(TenantId),
    User {
        user: UserId,
        created: bool,
    },
    Group(GroupId),
    Share(ShareId),
    Invitation {
        share: ShareId,
        invitation: InvitationId,
    },
    Entry(AceId),
    Item(ItemView),
    /// In the order of the files of the command.
    Batch(Vec<BatchResult>),
    Upload(UploadOutput),
    /// Lists the written chunk copies that deduplication made unnecessary. The writer deletes them.
    Received {
        redundant: Vec<(Sha256, Generation)>,
    },
    Committed {
        view: ItemView,
        redundant: Vec<(Sha256, Generation)>,
    },
    CommittedBatch {
        results: Vec<BatchResult>,
        redundant: Vec<(Sha256, Generation)>,
    },
    /// A commit whose base version is not current: the content is kept in a conflict.
    Conflicted {
        conflict: ConflictId,
        row: Conflict,
        redundant: Vec<(Sha256, Generation)>,
    },
    /// In the order of the changes of the command.
    Sync {
        results: Vec<SyncResult>,
        incarnation: u64,
        position: u64,
    },
    Device(DeviceId),
    Conflict(ConflictId),
    Grant(Grant),
    /// A single-use secret was replayed and may be stolen, so all tokens issued from it are
    /// revoked. This is not a refusal, which could not store the revocation.
    GrantRevoked,
    Lease(u64),
    /// Fewer rows than the command's limit mean that no work is left.
    Processed(u32),
    Joined(Result<NodeId, JoinRefusal>),
    /// The response that was saved first for the idempotency key.
    FirstResponse(SavedResponse),
    Job(JobId),
    JobLease(LeaseStatus),
    Credential(node_base::CredentialId),
    Link(node_base::LinkId),
    LinkVisit(crate::command::link::VisitOutcome),
    Provider(ProviderId),
    VectorPolicy(VectorPolicyId),
    Lock(Box<crate::command::lock::LockView>),
    Webhook(node_base::WebhookId),
    ContentRule(node_base::ContentRuleId),
    Connector(node_base::ConnectorId),
    ConnectorChanges(crate::command::connector::ChangeResults),
    LegalHold(node_base::LegalHoldId),
    HoldItem(node_base::HoldItemId),
    RetentionPolicy(node_base::RetentionPolicyId),
    Export(node_base::ExportId),
    Declarations(Vec<crate::command::save::DeclarationStatus>),
    Code(crate::command::second_factor::CodeVerdict),
    Comment(Box<crate::command::comment::WrittenComment>),
    AccountCode(crate::command::account::CodeOutcome),
    ImportedUsers(Vec<crate::command::account::RowOutcome>),
    Granted(Vec<crate::command::sharing::Granted>),
    Import(crate::command::import::ImportOutcome),
    Scans(Vec<crate::command::antivirus::ScanTask>),
    /// In the order of the tasks of the command.
    Bulk(Vec<crate::table::bulk::BulkResult>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum JoinRefusal {
    #[error("the join token is not one of this cluster, or was used up; create a new one")]
    UnknownToken,
    #[error("the join token has expired; create a new one on a node of the cluster")]
    ExpiredToken,
    #[error("the number {0} is not a valid node id, or was used before")]
    NumberTaken(NodeId),
    #[error("the node was removed from the cluster")]
    Removed,
    #[error("the cluster has reached its maximum number of nodes")]
    Full,
    #[error("the node's address or zone is too long")]
    Malformed,
    #[error(transparent)]
    IncompatibleVersion(IncompatibleVersion),
}

impl JoinRefusal {
    /// Returns whether a new join token would help.
    pub const fn is_token_error(self) -> bool {
        matches!(self, Self::UnknownToken | Self::ExpiredToken)
    }
}

/// An item as a caller may see it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ItemView {
    pub id: ItemId,
    /// `None` if the caller may not READ it, as in an upload-only folder.
    pub item: Option<Item>,
    /// The names from the share's root down, with `None` for those that the caller may not READ.
    pub path: Vec<Option<String>>,
    /// It, or a folder above it, is in the trash.
    pub is_deleted: bool,
    /// Filled by queries. The outcome of a command does not have them.
    #[serde(skip)]
    pub attributes: Attributes,
}

impl ItemView {
    /// Returns the view of a caller who may not read the item.
    pub fn id_only(id: ItemId, is_deleted: bool) -> Self {
        Self { id, item: None, path: Vec::new(), is_deleted, attributes: Attributes::default() }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BatchResult {
    pub client_ref: String,
    pub status: BatchStatus,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum BatchStatus {
    Created(ItemView),
    Replaced(ItemView),
    Conflict(ConflictId, Conflict),
    Rejected(Refusal),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SyncResult {
    pub client_ref: String,
    pub status: SyncStatus,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum SyncStatus {
    Applied(ItemView),
    /// The state after the conflict strategy was applied.
    Conflict {
        conflict: ConflictId,
        row: Box<Conflict>,
        view: Option<ItemView>,
    },
    Rejected(Refusal),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UploadOutput {
    pub upload: UploadId,
    /// The session's number, which is stored with each chunk that it writes.
    pub writer: u64,
    pub chunks: u64,
    /// The first index of each chunk of this command that the client must send.
    pub missing: Vec<u64>,
    pub expires_at: Timestamp,
}

/// Whose storage quota or usage cap was exceeded. A partner is a reseller of tenants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuotaLevel {
    Share,
    User,
    Group,
    Tenant,
    Partner,
    /// The quota of the user who is charged for the calling guest. Needs feature level 4.
    Sponsor,
}

/// What was not found. It only selects the message, and reveals no more than the request named.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ResourceKind {
    Partner,
    Tenant,
    User,
    Group,
    Share,
    Member,
    Invitation,
    Folder,
    File,
    Version,
    Upload,
    Device,
    Conflict,
    Entry,
    Quota,
    Grant,
    Node,
    /// A file or folder that was looked up by path.
    Path,
    /// Unused. It keeps the numbers of the later variants.
    FeedConsumer,
    Job,
    Budget,
    Link,
    Provider,
    VectorPolicy,
    ServiceAccount,
    Credential,
    Lock,
    Webhook,
    ContentRule,
    Connector,
    LegalHold,
    HoldItem,
    RetentionPolicy,
    Export,
    JoinToken,
    Guest,
    Comment,
    AccessRequest,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expired {
    Upload,
    Invitation,
    Grant,
    /// It is older than the retained changes, or a restore has replaced the history.
    Cursor {
        history_replaced: bool,
    },
}

/// Why a command was refused. It changed nothing.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    #[error("not found")]
    NotFound(ResourceKind),
    #[error("permission denied")]
    PermissionDenied,
    #[error("the token lacks the scope {}", .0.name())]
    ScopeMissing(Scope),
    #[error("the user is suspended")]
    Suspended,
    #[error("too many failed attempts")]
    Throttled { until: Timestamp },
    #[error("only the owner can do this")]
    OwnerOnly,
    #[error("a higher administrative role is required")]
    RoleMissing,
    #[error("the name is already in use")]
    NameConflict { item: Option<ItemId> },
    #[error("the base version is not current")]
    VersionConflict { conflict: ConflictId, row: Box<Conflict> },
    #[error("it already exists")]
    AlreadyExists,
    #[error("a folder cannot be moved or copied into itself")]
    Cycle,
    #[error("it is in the trash")]
    Trashed,
    #[error("it has expired")]
    Expired(Expired),
    #[error("the revision does not match")]
    PreconditionFailed,
    #[error("the file is larger than {limit} bytes")]
    FileTooLarge { limit: u64 },
    #[error("{}: {reason}", field.join("."))]
    Invalid { field: Vec<String>, reason: Invalid },
    #[error("the checksum does not match")]
    ChecksumMismatch,
    #[error("a quota would be exceeded")]
    QuotaExceeded { level: QuotaLevel, filled: Option<QuotaUsage> },
    #[error("chunks are missing")]
    ChunksMissing { indexes: Vec<u64> },
    /// The command relied on deduplication for these chunks. The proposer writes them and retries.
    #[error("chunks are no longer stored")]
    ChunksGone { hashes: Vec<Sha256> },
    #[error("the writer has been closed")]
    WriterClosed,
    #[error("the idempotency key was used for another request")]
    KeyReused,
    /// The attempt started before the refusal at this log index.
    #[error("a later attempt with the same idempotency key was rejected")]
    Withdrawn { at: u64 },
    #[error("this caller may not use this command")]
    WrongCaller,
    #[error(transparent)]
    IncompatibleVersion(IncompatibleVersion),
    /// Some node could not decode or apply the command yet.
    #[error(
        "this requires feature level {needed}, but the cluster is at level {active}; upgrade all \
         nodes first"
    )]
    LevelTooLow { needed: u32, active: u32 },
    #[error("the item is read-only while a job works on it or on a folder above it")]
    Locked,
    #[error("another node holds the job, or the job has ended")]
    LeaseLost,
    #[error("the user or tenant has too many unfinished jobs")]
    TooManyJobs,
    #[error("the budget for {} is used up until {resets_at}", kind.label())]
    BudgetExceeded { level: QuotaLevel, kind: BudgetKind, resets_at: Timestamp },
    #[error("the API key or app password is unknown, revoked or expired")]
    CredentialEnded,
    #[error("this requires a user who is signed in, not an API key or app password")]
    SignInRequired,
    #[error(transparent)]
    Link(crate::table::link::LinkRefusal),
    /// `holder` is `None` if the caller may not know who holds the lock.
    #[error("the item is locked until {until}")]
    FileLocked { holder: Option<String>, until: Timestamp },
    /// `current` is the id of the office editor's lock on the file, if it has one.
    #[error("the file is not locked with this lock id")]
    EditorLockMismatch { current: Option<String> },
    #[error(transparent)]
    Compliance(crate::table::compliance::ComplianceRefusal),
    #[error("the user's password has changed since the token was issued")]
    PasswordChanged,
    #[error("a credential that expires cannot grant access that does not")]
    CredentialExpires,
    #[error("a connector imports its permissions and would undo the change")]
    PermissionsMirrored,
    #[error("a connector would restore the permissions that it had before the move")]
    MoveChangesMirroredPermissions,
    #[error(transparent)]
    Deletion(crate::table::deletion::DeletionRefusal),
    #[error("the device or session was signed out")]
    SignedOut,
    #[error("the identity's former account was off-boarded")]
    IdentityOffboarded,
    #[error("the token is from before the deletion of an account with its address")]
    TokenPredatesDeletion,
    #[error("a connector imports permissions below it, which the restriction would not reach")]
    RestrictionAboveMirror,
    #[error(transparent)]
    Guest(crate::table::guest::GuestRefusal),
    #[error("a user who cannot read a share's root cannot move an item out of the share")]
    MoveOutOfShare,
    #[error("the token is limited and does not allow this")]
    TokenLimited,
    #[error("a token cannot move, rename or delete the item that it is limited to")]
    TokenRoot,
    /// The user who set up this access is no longer active. Needs feature level 5.
    #[error("the account that set this up is no longer active; an administrator can adopt it")]
    SourceInactive,
    #[error("the upload would fit the quota without the user's {uploads} open uploads")]
    QuotaReserved { level: QuotaLevel, filled: Option<QuotaUsage>, uploads: u32, bytes: u64 },
    /// Needs feature level 6.
    #[error("the permissions that a connector imports do not allow deleting or moving it")]
    DeletionMirrored,
}

/// Given only to callers who may know it, because it can reveal what other users store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaUsage {
    pub used_bytes: u64,
    pub limit_bytes: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Invalid {
    #[error("{0}")]
    Name(String),
    #[error("the path would exceed 4096 bytes; use shorter names or fewer folders")]
    PathTooLong,
    #[error("folders can be nested at most 128 deep")]
    TooDeep,
    #[error("exceeds the limit of {max} entries")]
    TooMany { max: u64 },
    #[error("must be between {min} and {max}")]
    OutOfRange { min: u64, max: u64 },
    #[error("cannot be empty")]
    Empty,
    #[error("must be at most {max} bytes long")]
    TooLong { max: u64 },
    #[error("is not a valid e-mail address")]
    Email,
    #[error("is not a user or group of this organization")]
    UnknownPrincipal,
    #[error("{0}")]
    Rule(String),
}

impl From<NameError> for Invalid {
    fn from(error: NameError) -> Self {
        Self::Name(error.to_string())
    }
}

impl Refusal {
    pub fn invalid(field: &str, reason: impl Into<Invalid>) -> Self {
        Self::Invalid { field: vec![field.to_owned()], reason: reason.into() }
    }
}
