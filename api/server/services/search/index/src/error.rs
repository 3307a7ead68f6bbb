//! The failures of an index, classified by what the caller does next.

use api_search_types::{IndexError, reserve};
use tantivy::TantivyError;
use tantivy::directory::error::{OpenReadError, OpenWriteError};

/// The result of an index operation.
pub type Result<T> = std::result::Result<T, IndexError>;

pub(crate) fn classify(error: TantivyError) -> IndexError {
    match &error {
        TantivyError::IoError(io_error)
        | TantivyError::OpenReadError(OpenReadError::IoError { io_error, .. })
        | TantivyError::OpenWriteError(OpenWriteError::IoError { io_error, .. }) => {
            IndexError::from_io(io_error)
        }
        TantivyError::LockFailure(..)
        | TantivyError::ErrorInThread(_)
        | TantivyError::SystemError(_) => IndexError::Io(error.to_string()),
        _ if reserve::is_rejection(&error) => IndexError::Io(error.to_string()),
        _ => IndexError::Corrupt(error.to_string()),
    }
}
