//! The interface to a virus scanner.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::BoxStream;
use node_base::{Duration, Timestamp};
use node_world::BoxFuture;

use crate::error::OpError;

/// The signature database that a scanner has loaded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Signatures {
    /// It rises with each update, and is 0 if the scanner names none.
    pub version: u32,
    pub built_at: Option<Timestamp>,
}

/// What a scanner says about some content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScanOutcome {
    Clean,
    /// With the name of the signature.
    Infected(String),
    /// The content exceeds one of the scanner's limits.
    TooLarge,
    Encrypted,
    /// The content is, or contains, an archive that the scanner does not unpack.
    Unsupported,
}

/// Why a scan has no outcome.
#[derive(Debug, thiserror::Error)]
pub enum ScanError {
    /// The scanner received none of the content.
    #[error("{0}")]
    Unreachable(String),
    /// The scanner failed during the scan, possibly because of the content.
    #[error("{0}")]
    Scanner(String),
    #[error(transparent)]
    Content(OpError),
}

/// The bytes of one file, in order.
pub type ScanInput = BoxStream<'static, Result<Bytes, OpError>>;

/// Checks content for malware.
pub trait Scanner: Send + Sync {
    /// Returns the signatures if the scanner is fit for use, or else the cause for an operator.
    fn check(&self) -> BoxFuture<Result<Signatures, String>>;

    /// Scans `content` without holding it in memory. It is `Clean` only if all of it was scanned.
    fn scan(&self, content: ScanInput) -> BoxFuture<Result<ScanOutcome, ScanError>>;
}

/// Takes the scanner's address and the time that it may stay silent. It makes no connection.
pub type OpenScanner = Arc<dyn Fn(&str, Duration) -> Arc<dyn Scanner> + Send + Sync>;
