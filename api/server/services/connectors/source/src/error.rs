//! Why an operation on a source failed.

use std::time::Duration;

use api_egress::EgressError;

use crate::source::{DEPTH_MAX, ITEMS_MAX};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorKind {
    /// The server cannot be reached, or the connection broke. A write may have taken effect.
    Unreachable,
    /// The server rejects the credentials.
    Authentication,
    /// The share, site, library or base folder does not exist, or the egress policy forbids it.
    Configuration,
    /// The server asks for no requests during this time.
    Throttled(Duration),
    /// The server reports that it may have lost changes, so a missing item is not a deletion.
    RolledBack,
    NotFound,
    AlreadyExists,
    /// The item is no longer as it was listed, or it changed while it was read.
    Changed,
    /// Another program has the file open or checked out.
    Locked,
    AccessDenied,
    /// The path is, or may be, a link to an item that has another path.
    Link,
    NotEmpty,
    InvalidName,
    /// The source is out of space, or the file exceeds its size limit.
    Full,
    /// The server sent data that cannot be parsed.
    Malformed,
    Other,
}

/// The message is for administrators. It holds no credentials and does not repeat the item's path.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct SourceError {
    pub kind: ErrorKind,
    pub message: String,
}

impl SourceError {
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into() }
    }

    pub(crate) fn changed() -> Self {
        let message = "the item changed at the source meanwhile; the next run tries again";
        Self::new(ErrorKind::Changed, message)
    }

    /// For a file that is about to be replaced, a deletion is one more kind of change.
    pub(crate) fn missing_as_changed(self) -> Self {
        if self.kind == ErrorKind::NotFound { Self::changed() } else { self }
    }

    pub(crate) fn malformed(what: &str) -> Self {
        Self::new(ErrorKind::Malformed, format!("the server sent a malformed {what}"))
    }

    pub(crate) fn rolled_back() -> Self {
        let message = "the server reports that it may have lost changes; the next run continues";
        Self::new(ErrorKind::RolledBack, message)
    }

    pub(crate) fn too_many_items() -> Self {
        let message = format!("the source holds more than {ITEMS_MAX} items, which is the limit");
        Self::new(ErrorKind::Configuration, message)
    }

    pub(crate) fn too_deep() -> Self {
        Self::new(ErrorKind::Other, format!("folders are nested more than {DEPTH_MAX} deep"))
    }

    pub(crate) fn wrong_size() -> Self {
        Self::new(ErrorKind::Other, "the content does not have the announced size")
    }

    /// Returns whether the failure concerns the whole source, so that other items would fail too.
    pub fn ends_run(&self) -> bool {
        matches!(
            self.kind,
            ErrorKind::Unreachable
                | ErrorKind::Authentication
                | ErrorKind::Configuration
                | ErrorKind::Throttled(_)
                | ErrorKind::RolledBack
        )
    }
}

impl From<EgressError> for SourceError {
    fn from(error: EgressError) -> Self {
        let kind = match error {
            EgressError::InvalidUrl(_) | EgressError::Forbidden(_) => ErrorKind::Configuration,
            EgressError::Connection(_) | EgressError::Timeout => ErrorKind::Unreachable,
            _ => ErrorKind::Malformed,
        };
        Self::new(kind, error.to_string())
    }
}
