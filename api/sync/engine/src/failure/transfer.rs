//! The errors of single transfers.

use api_client::CallError;

use crate::failure::{Exit, StateError};

/// Why one file did not come or go.
#[derive(Debug, thiserror::Error)]
pub enum TransferError {
    #[error(transparent)]
    Call(#[from] CallError),
    #[error("{doing} {path}")]
    File { doing: &'static str, path: String, source: std::io::Error },
    #[error("{0} changed locally during the transfer")]
    ChangedHere(String),
    #[error("{0} changed on the server during the transfer")]
    ChangedThere(String),
    /// Perhaps something that the caller may not see.
    #[error("{0}: the name is taken on the server, possibly by an item that you cannot access")]
    NameTaken(String),
    #[error("{path}: {detail}")]
    Rejected { path: String, detail: String, exit: Exit },
    #[error("{0}: the server's response does not match the file's size or checksum")]
    NotAsAnnounced(String),
    /// It arrived in a folder that the caller may write to and not read.
    #[error("{0} was uploaded, but you have no permission to read it there")]
    Unseen(String),
    #[error("{0}: its folder could not be created on the server")]
    NoFolder(String),
    #[error("{0}: the transfer was interrupted")]
    Ended(String),
    #[error("cannot write the sync state")]
    State(#[from] StateError),
}
