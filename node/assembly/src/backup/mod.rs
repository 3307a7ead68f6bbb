//! Backups to a directory from the command line, and restores of a cluster.
//!
//! Every new backup is a repository of `api-backup`. The format that releases up to 0.3.0 wrote for
//! unencrypted clusters is only read and pruned, in `legacy`.

mod credentials;
mod directory;
mod keys;
mod legacy;
pub mod partial;
mod restore;
mod source;
mod verify;

use std::io;
use std::path::{Path, PathBuf};

use node_world::World;

pub use api_backup::{
    BackupTarget, Repository, RepositoryError, RepositoryKey, SecretAccessKey, SnapshotWriter,
    Target, Verification,
};
pub use directory::{ClusterIdReader, DirectoryBackup, Report, parse_chunks};
pub use keys::RestoredEncryption;
pub use raft_meta::backup::BackupChunk;
pub(crate) use restore::RESTORE_MARKER;
pub use restore::{RestoreError, RestoreReport, restore};
pub use source::{BackupEntry, Source, Summary};
pub use verify::{BackupVerifier, DamageReport};

const LOCK: &str = "lock";

#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("cannot {action} {}", path.display())]
    Disk { action: &'static str, path: PathBuf, source: io::Error },
    #[error("another backup is running in {}", path.display())]
    InUse { path: PathBuf },
    #[error(
        "{} is not empty and is not a backup directory; choose an empty directory",
        path.display()
    )]
    NotOurs { path: PathBuf },
    #[error("{} contains no backup", path.display())]
    None { path: PathBuf },
    #[error("there is no backup {number} in {}", path.display())]
    Unknown { path: PathBuf, number: u32 },
    #[error("{} is corrupt: {why}", path.display())]
    Damaged { path: PathBuf, why: String },
    #[error("{} was written by a newer version", path.display())]
    Newer { path: PathBuf },
    #[error("{} holds backups of another cluster", path.display())]
    OtherCluster { path: PathBuf },
    #[error("the node sent an invalid metadata snapshot: {0}")]
    Tables(String),
    #[error("the node's response does not match the request")]
    BadResponse,
    #[error(
        "{} holds scheduled backups, or has lost its file {}; put that file back, or choose an \
         empty directory",
        path.display(),
        Repository::KEY_FILE
    )]
    NoStoredKey { path: PathBuf },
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

/// Excludes other backups, and readers of the old format. Returns `None` where no lock can be
/// created, as on a read-only mount.
fn lock(world: &World, path: &Path) -> Result<Option<Box<dyn Send + Sync>>, BackupError> {
    match world.disk().lock(&path.join(LOCK)) {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            Err(BackupError::InUse { path: path.to_owned() })
        }
        lock => Ok(lock.ok()),
    }
}
