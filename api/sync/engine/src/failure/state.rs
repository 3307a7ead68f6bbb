//! The errors of the state database.

use std::path::PathBuf;

use crate::failure::{Cause, Exit, Failure, FailureKind, is_disk_full};

/// Why the state cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StateError {
    #[error("another scaidrive process is using it")]
    InUse,
    #[error("the folder was moved or unmounted")]
    Displaced(PathBuf),
    #[error("it has format version {0}, and this scaidrive reads versions up to {1}")]
    Format(String, usize),
    #[error("database error: {0}")]
    Database(redb::Error),
    #[error("an entry is corrupt")]
    Entry(#[from] postcard::Error),
    #[error("an index is corrupt")]
    Index,
    #[error("a record is corrupt")]
    Record(#[from] serde_json::Error),
}

impl From<StateError> for Failure {
    fn from(error: StateError) -> Self {
        let text = format!("cannot use the sync state of this folder: {error}");
        let failure = Self::new(Exit::Failed, text).hint(match &error {
            StateError::InUse => "wait for the other process to end, or stop it",
            StateError::Format(..) => "a newer scaidrive wrote it: upgrade this one",
            StateError::Displaced(root) => return Self::missing_folder(root),
            StateError::Database(redb::Error::Io(source)) if is_disk_full(source) => {
                return Self::new(Exit::Failed, "cannot save the sync state: the disk is full")
                    .hint("free some space on the disk of your home folder")
                    .of_kind(FailureKind::DiskFull)
                    .with_cause(Cause::State(error));
            }
            StateError::Database(redb::Error::PreviousIo) => {
                "check that the disk of your home folder is not full"
            }
            StateError::Database(_)
            | StateError::Entry(_)
            | StateError::Index
            | StateError::Record(_) => {
                "if it is corrupt, delete it from ~/.local/state/scaidrive/sync and pass your \
                 filters again. The next sync merges both sides and deletes nothing"
            }
        });
        failure.with_cause(Cause::State(error))
    }
}
