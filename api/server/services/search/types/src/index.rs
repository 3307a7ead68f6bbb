//! The limits, excerpts and failures of an index.

use std::io::{self, ErrorKind};
use std::ops::Range;

/// The longest query.
pub const QUERY_BYTES_MAX: usize = 4096;

/// An excerpt of a file's text. It is plain text, never markup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Highlight {
    /// The excerpt, with each run of white space and control characters replaced by a space.
    pub text: String,
    /// The bytes of `text` that match, ascending and disjoint.
    pub ranges: Vec<Range<usize>>,
    /// The page that the excerpt is from.
    pub page: Option<u32>,
}

/// Why an index operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IndexError {
    /// Files are damaged, missing or in another format. Destroy the index and rebuild it.
    #[error("the search index is corrupt: {0}")]
    Corrupt(String),
    /// The disk failed or is full. Uncommitted changes may be lost: reopen the index later.
    #[error("the search index cannot be read or written: {0}")]
    Io(String),
    /// The input is over a limit or has the wrong shape. The index is unchanged.
    #[error("{0}")]
    Invalid(String),
    /// A remote store failed. Retry later.
    #[error("the vector store is unavailable: {0}")]
    Unavailable(String),
}

impl IndexError {
    /// Distinguishes damaged files from a failing disk.
    pub fn from_io(error: &io::Error) -> Self {
        match error.kind() {
            _ if crate::reserve::is_rejection(error) => Self::Io(error.to_string()),
            ErrorKind::NotFound
            | ErrorKind::UnexpectedEof
            | ErrorKind::InvalidData
            | ErrorKind::InvalidInput
            | ErrorKind::Other => Self::Corrupt(error.to_string()),
            _ => Self::Io(error.to_string()),
        }
    }
}

impl From<io::Error> for IndexError {
    fn from(error: io::Error) -> Self {
        Self::from_io(&error)
    }
}

impl From<postcard::Error> for IndexError {
    fn from(error: postcard::Error) -> Self {
        Self::Corrupt(error.to_string())
    }
}
