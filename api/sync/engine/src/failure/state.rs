//! The errors of the state database.

use std::path::PathBuf;

use api_language::{Message, message};

use crate::failure::{Cause, Exit, Failure, FailureKind, is_disk_full};

/// Why the state cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.message())]
pub enum StateError {
    InUse,
    Displaced(PathBuf),
    Format(String, usize),
    Database(redb::Error),
    Entry(#[from] postcard::Error),
    Index,
    Record(#[from] serde_json::Error),
}

impl StateError {
    /// Returns whether the stored data is corrupt, so that no retry can help.
    pub(crate) fn is_damage(&self) -> bool {
        use std::io::ErrorKind::{InvalidData, UnexpectedEof};
        match self {
            Self::Database(redb::Error::Io(error)) => {
                matches!(error.kind(), InvalidData | UnexpectedEof)
            }
            Self::Database(error) => matches!(error, redb::Error::Corrupted(_)),
            Self::Entry(_) | Self::Index | Self::Record(_) => true,
            Self::InUse | Self::Displaced(_) | Self::Format(..) => false,
        }
    }

    pub(super) fn message(&self) -> Message {
        match self {
            Self::InUse => "another scaidrive process is using it".into(),
            Self::Displaced(_) => "the folder was moved or unmounted".into(),
            Self::Format(found, max) => message!(
                "it has format version {found}, and this scaidrive reads versions up to {max}",
                found,
                max
            ),
            Self::Database(error) => message!("database error: {error}", error),
            Self::Entry(_) => "an entry is corrupt".into(),
            Self::Index => "an index is corrupt".into(),
            Self::Record(_) => "a record is corrupt".into(),
        }
    }
}

impl From<StateError> for Failure {
    fn from(error: StateError) -> Self {
        let text =
            message!("cannot use the sync state of this folder: {error}", error = error.message());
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
