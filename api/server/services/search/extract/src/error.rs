//! The ways in which extraction fails.

use std::fmt::Display;

use serde::{Deserialize, Serialize};

/// The longest parser message that is kept, in characters.
const CAUSE_CHARS_MAX: usize = 200;

/// Why a file has no text or thumbnail. It is stored, so only append variants.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum ExtractError {
    #[error("the file is encrypted or protected by a password")]
    Encrypted,
    #[error("the file is corrupt or truncated: {0}")]
    Corrupt(String),
    #[error("the file is larger than the limit of {limit} bytes for its format")]
    TooLarge { limit: u64 },
    #[error("the file decompresses to more data than the limit allows")]
    Bomb,
    #[error("the file's format is not supported")]
    Unsupported,
    #[error("the page does not exist; the last page is {pages}")]
    NoSuchPage { pages: u32 },
    #[error("reading the file exceeded the time limit")]
    Timeout,
    #[error("reading the file exceeded the memory limit")]
    OutOfMemory,
    #[error("the parser crashed on the file")]
    Crashed,
    #[error("no extraction process is available: {0}")]
    Unavailable(String),
    /// Names the limit that stopped the work.
    #[error("{0}")]
    Limit(String),
    #[error("the picture is not a scanned document")]
    NotAScan,
    /// The program that reads the format lacks a decoder, or is too old. It is never stored.
    #[error("no decoder for the file's codec is installed")]
    NoDecoder,
}

impl ExtractError {
    /// Returns a stable name for metrics and health reports.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Encrypted => "encrypted",
            Self::Corrupt(_) => "corrupt",
            Self::TooLarge { .. } => "too_large",
            Self::Bomb => "decompression_limit",
            Self::Unsupported => "unsupported",
            Self::NoSuchPage { .. } => "no_such_page",
            Self::Timeout => "timeout",
            Self::OutOfMemory => "out_of_memory",
            Self::Crashed => "crashed",
            Self::Unavailable(_) => "unavailable",
            Self::Limit(_) => "limit",
            Self::NotAScan => "not_a_scan",
            Self::NoDecoder => "no_decoder",
        }
    }

    /// Returns whether the failure says nothing about the file, so that a retry can succeed.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Unavailable(_))
    }

    pub(crate) fn corrupt(cause: impl Display) -> Self {
        let cause = cause.to_string();
        Self::Corrupt(cause.chars().filter(|c| !c.is_control()).take(CAUSE_CHARS_MAX).collect())
    }
}

pub(crate) fn unavailable(cause: impl ToString) -> ExtractError {
    ExtractError::Unavailable(cause.to_string())
}
