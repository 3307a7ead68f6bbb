//! The errors of operations.

use node_base::{Duration, Timestamp};
use raft_meta::Refusal;
use raft_meta::outcome::{Invalid, QuotaLevel, QuotaUsage};
use raft_meta::query::antivirus::ScanState;
use raft_meta::table::antivirus::{NotScannedCause, ScanStatus};

/// Why an operation failed. It had no effect, except where a variant says otherwise.
#[derive(Debug, thiserror::Error)]
pub enum OpError {
    /// A permission, precondition or rule forbids it.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The caller may read the file, but its content is infected or not scanned.
    #[error(transparent)]
    Withheld(Withheld),
    /// A copy or move would exceed a quota, and was not started.
    #[error("the {} bytes exceed a quota", .0.needed_bytes)]
    DoesNotFit(Shortfall),
    /// There is no leader or quorum, or the node is stopping. With `is_paused`, the cluster may
    /// work, but this node takes no part because its metadata drive is full.
    #[error("{}", describe_outage(*.is_paused))]
    Unavailable { retry_after: Duration, is_paused: bool },
    /// The command may have been committed. A retry with the same idempotency key is safe.
    #[error("the cluster did not confirm the change, which may or may not have been applied")]
    Unknown,
    /// The drives have no free space for new content.
    #[error("this node's drives are full")]
    DrivesFull,
    /// Too few shards of stored content can be read.
    #[error("cannot read file content from the drives")]
    Unreadable(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// Too few drives accepted new content.
    #[error("cannot write file content to enough drives")]
    Unstored(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// This node cannot unwrap a key. The reason is for operators, and a retry can succeed.
    #[error("the encryption key is unavailable: {0}")]
    KeyUnavailable(String),
    /// The command does not fit into one log entry.
    #[error("the change exceeds the limit of {max} bytes of metadata")]
    TooLarge { max: usize },
    /// This node cannot continue, and its process is about to exit.
    #[error("this node has failed")]
    Failed(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The job that the caller waited for was given up.
    #[error("the job failed: {0}")]
    JobFailed(String),
    #[error("the job was cancelled")]
    JobCancelled,
    #[error("the {} rate limit of {} units a minute is exceeded", .0.dimension, .0.limit)]
    RateLimited(RateStatus),
}

impl OpError {
    /// Whether a read found too few shards although every node responded.
    pub fn is_content_lost(&self) -> bool {
        let Self::Unreadable(source) = self else { return false };
        source.downcast_ref::<chunkstore::GetError>().is_some_and(chunkstore::GetError::is_lost)
    }

    /// The error during a leader election.
    pub const fn unavailable() -> Self {
        Self::Unavailable { retry_after: Duration::from_secs(1), is_paused: false }
    }
}

const fn describe_outage(is_paused: bool) -> &'static str {
    if is_paused {
        "this node is paused, because its metadata drive is full"
    } else {
        "the cluster has no leader or quorum"
    }
}

impl From<chunkstore::GetError> for OpError {
    fn from(error: chunkstore::GetError) -> Self {
        match error {
            chunkstore::GetError::Key(chunkstore::KeyError::Unavailable(reason)) => {
                Self::KeyUnavailable(reason)
            }
            error => Self::Unreadable(Box::new(error)),
        }
    }
}

impl From<chunkstore::ListError> for OpError {
    fn from(error: chunkstore::ListError) -> Self {
        Self::Unreadable(Box::new(error))
    }
}

impl From<chunkstore::DeleteError> for OpError {
    fn from(error: chunkstore::DeleteError) -> Self {
        match error {
            chunkstore::DeleteError::Full => Self::DrivesFull,
            error => Self::Unreadable(Box::new(error)),
        }
    }
}

impl From<chunkstore::InvalidFrame> for OpError {
    fn from(error: chunkstore::InvalidFrame) -> Self {
        Refusal::invalid("content", Invalid::Rule(error.to_string())).into()
    }
}

impl From<chunkstore::PutError> for OpError {
    fn from(error: chunkstore::PutError) -> Self {
        match error {
            chunkstore::PutError::Full => Self::DrivesFull,
            chunkstore::PutError::Checksum { .. } => Refusal::ChecksumMismatch.into(),
            chunkstore::PutError::Key(chunkstore::KeyError::Unavailable(reason)) => {
                Self::KeyUnavailable(reason)
            }
            chunkstore::PutError::Frame(error) => error.into(),
            error => Self::Unstored(Box::new(error)),
        }
    }
}

/// Why content is not delivered. The tenant's policy decides on what cannot be scanned.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Withheld {
    #[error("the virus scanner found malware in the file")]
    Infected { signature: String },
    #[error("the file has not been scanned for viruses yet")]
    Pending,
    #[error("{}", describe_cause(*.0))]
    NotScanned(NotScannedCause),
    #[error("the content rules could not check the file, and its sender has not confirmed it")]
    Unchecked,
    #[error("the content rules have not checked the file's scanned pages yet")]
    CheckPending,
}

impl Withheld {
    /// Returns why content in this state is not delivered, or `None` if it is.
    pub fn of(state: &ScanState) -> Option<Self> {
        state.is_withheld.then(|| match &state.status {
            Some(ScanStatus::Infected(name)) => Self::Infected { signature: name.clone() },
            Some(ScanStatus::NotScanned(cause)) => Self::NotScanned(*cause),
            Some(
                ScanStatus::Clean | ScanStatus::Released(_) | ScanStatus::ReleasedUnscanned(_),
            )
            | None => Self::Pending,
        })
    }
}

const fn describe_cause(cause: NotScannedCause) -> &'static str {
    match cause {
        NotScannedCause::TooLarge => "the file is too large for the virus scanner",
        NotScannedCause::Encrypted => "the virus scanner cannot check an encrypted file",
        NotScannedCause::Unsupported => "the virus scanner cannot unpack the file",
        NotScannedCause::Failed => "the virus scanner could not check the file",
    }
}

/// The quota that a copy or move would exceed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shortfall {
    pub level: QuotaLevel,
    /// `None` if the actor may not see the quota's figures.
    pub filled: Option<QuotaUsage>,
    pub needed_bytes: u64,
    /// Not every item was counted, so more may be needed.
    pub is_partial: bool,
    /// Whether emptying the trash can make enough room.
    pub trash_helps: bool,
}

/// The state of the limit that refused a request, or else of the one with the fewest units left.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RateStatus {
    /// `token`, `user`, `tenant`, `visitor` or `address`.
    pub dimension: &'static str,
    pub limit: u64,
    pub remaining: u64,
    /// Seconds until a refused request fits, or until `remaining` next rises.
    pub reset_seconds: u64,
    pub reset_at: Timestamp,
}
