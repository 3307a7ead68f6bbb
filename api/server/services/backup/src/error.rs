//! The errors of targets and repositories.

use api_ops::OpError;
use node_base::Sha256;
use node_base::crypto::KeyFingerprint;
use raft_meta::outcome::Invalid;
use raft_meta::{Refusal, TableError};

/// The reason of [`RepositoryError::Damaged`] for an object that does not exist.
pub(crate) const MISSING: &str = "missing";

fn damage_text(reason: &str) -> String {
    if reason == MISSING { reason.to_owned() } else { format!("corrupt: {reason}") }
}

/// Why a target or a repository cannot be used. Each message is complete and holds no secret.
#[derive(Debug, thiserror::Error)]
pub enum RepositoryError {
    #[error("the target's {field} {reason}")]
    Invalid { field: &'static str, reason: String },
    #[error("{target} is unreachable: {reason}")]
    Unreachable { target: String, reason: String },
    #[error("{target} is full ({reason}); free some space, raise its quota or keep fewer backups")]
    Full { target: String, reason: String },
    #[error("the bucket of {target} does not exist; create it, or check its name and the endpoint")]
    NoBucket { target: String },
    #[error("access to {target} is denied ({reason}); check the credentials and permissions")]
    Denied { target: String, reason: String },
    #[error("cannot use {target}: {reason}")]
    Io { target: String, reason: String },
    #[error("{target} contains other files; choose an empty directory or prefix")]
    NotEmpty { target: String },
    #[error(
        "{target} holds backups of another cluster or tenant; choose an empty directory or prefix"
    )]
    OtherOwner { target: String },
    #[error("{target} holds unencrypted backups; choose an empty directory")]
    Unencrypted { target: String },
    #[error("another backup is running in {target}")]
    InUse { target: String },
    #[error("{target} contains no backup")]
    Empty { target: String },
    #[error("there is no backup {number} in {target}")]
    Unknown { target: String, number: u32 },
    #[error("the backups in {target} are encrypted, and there is no recovery key")]
    NoKey { target: String },
    #[error("wrong key: backup {number} needs the key with fingerprint {needed}, not {given}")]
    WrongKey { number: u32, needed: KeyFingerprint, given: KeyFingerprint },
    #[error("{object} is {}", damage_text(.reason))]
    Damaged { object: String, reason: String },
    #[error("the backup does not contain chunk {0}")]
    ChunkAbsent(Sha256),
    #[error("{target} was written by a newer version")]
    Newer { target: String },
    #[error("another backup to {target} finished first; run this one again")]
    Superseded { target: String },
    #[error("cannot copy the cluster's data: {0}")]
    Source(String),
    #[error(transparent)]
    Cluster(#[from] OpError),
}

impl RepositoryError {
    /// Whether a retry can succeed without an operator's action.
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Unreachable { .. }
                | Self::Io { .. }
                | Self::Superseded { .. }
                | Self::Source(_)
                | Self::Cluster(_)
        )
    }

    /// Whether the error concerns one object, so that others may still be readable.
    pub(crate) fn is_unreadable(&self) -> bool {
        matches!(self, Self::Damaged { .. } | Self::NoKey { .. } | Self::WrongKey { .. })
    }

    pub(crate) fn invalid(field: &'static str, reason: impl Into<String>) -> Self {
        Self::Invalid { field, reason: reason.into() }
    }
}

impl From<TableError> for RepositoryError {
    fn from(error: TableError) -> Self {
        Self::Source(error.to_string())
    }
}

impl From<RepositoryError> for OpError {
    fn from(error: RepositoryError) -> Self {
        match error {
            RepositoryError::Cluster(error) => error,
            error => Refusal::invalid("target", Invalid::Rule(error.to_string())).into(),
        }
    }
}

pub(crate) type Result<T, E = RepositoryError> = std::result::Result<T, E>;

/// Moves an error that concerns only one object into the inner result.
pub(crate) fn isolate<T>(result: Result<T>) -> Result<Result<T>> {
    match result {
        Err(error) if !error.is_unreadable() => Err(error),
        result => Ok(result),
    }
}
