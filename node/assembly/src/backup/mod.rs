//! Reads backups without a running node, and restores a cluster from them.
//!
//! A backup is a repository of `api-backup`. `legacy` reads the format that releases up to 0.3.0
//! wrote for unencrypted clusters.

mod credentials;
mod keys;
mod legacy;
pub mod partial;
mod restore;
mod source;
mod verify;

use std::io;
use std::path::{Path, PathBuf};

pub use api_backup::{BackupTarget, Repository, RepositoryError, SecretAccessKey, Target};
pub use keys::RestoredEncryption;
pub(crate) use restore::RESTORE_MARKER;
pub use restore::{RestoreError, RestoreReport, restore};
pub use source::{BackupEntry, Source, Summary};
pub use verify::{BackupVerifier, DamageReport};

#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("cannot {action} {}", path.display())]
    Disk { action: &'static str, path: PathBuf, source: io::Error },
    #[error("{} contains no backup", path.display())]
    None { path: PathBuf },
    #[error("there is no backup {number} in {}", path.display())]
    Unknown { path: PathBuf, number: u32 },
    #[error("{} is corrupt: {why}", path.display())]
    Damaged { path: PathBuf, why: String },
    #[error("{} was written by a newer version", path.display())]
    Newer { path: PathBuf },
    #[error(transparent)]
    Repository(#[from] RepositoryError),
}

impl BackupError {
    /// Whether a part of the backup is corrupt or missing.
    pub fn is_damage(&self) -> bool {
        matches!(self, Self::Damaged { .. } | Self::Repository(RepositoryError::Damaged { .. }))
    }
}

fn disk(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> BackupError {
    let path = path.to_owned();
    move |source| BackupError::Disk { action, path, source }
}

fn damaged(path: &Path, why: impl Into<String>) -> BackupError {
    BackupError::Damaged { path: path.to_owned(), why: why.into() }
}
