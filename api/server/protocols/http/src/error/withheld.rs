//! The errors for content that the virus scanner, or the policy on unscanned files, holds back.
//!
//! The status is 403. After 404 a sync client would delete its copy, and after 503 it would stop.

use api_ops::Withheld;
use api_ops::meta::table::antivirus::NotScannedCause;
use api_types::v1::error::ErrorCode;
use api_types::v1::reason::{self, Reason};

use super::ApiError;

impl From<Withheld> for ApiError {
    fn from(withheld: Withheld) -> Self {
        let sentence = match &withheld {
            Withheld::Infected { .. } => {
                "The virus scanner found malware in this file, so it cannot be opened or \
                 downloaded. Ask an administrator or the person who shared it."
            }
            Withheld::Pending => "This file has not been scanned for viruses yet. Try again later.",
            Withheld::Unchecked => {
                "The content rules could not check this file. Ask the person who shared it to \
                 confirm it."
            }
            Withheld::CheckPending => {
                "The content rules are still reading the scanned pages of this file. Try again \
                 shortly."
            }
            Withheld::NotScanned(NotScannedCause::TooLarge) => {
                "This file is too large for the virus scanner, and this organization blocks files \
                 that are not scanned. Ask an administrator or the person who shared it."
            }
            Withheld::NotScanned(NotScannedCause::Encrypted) => {
                "This file is encrypted, so the virus scanner cannot check it, and this \
                 organization blocks files that are not scanned. Ask an administrator or the \
                 person who shared it."
            }
            Withheld::NotScanned(NotScannedCause::Failed | NotScannedCause::Unsupported) => {
                "The virus scanner could not check this file, and this organization blocks files \
                 that are not scanned. Ask an administrator or the person who shared it."
            }
        };
        let not_scanned = |cause: &str| Reason::new(reason::NOT_SCANNED).with("cause", cause);
        let reason = match withheld {
            Withheld::Infected { signature } => {
                Reason::new(reason::INFECTED).with("signature", signature)
            }
            Withheld::Pending => not_scanned("pending"),
            Withheld::Unchecked => Reason::new(reason::CONTENT_UNCHECKED),
            Withheld::CheckPending => Reason::new(reason::CONTENT_CHECK_PENDING),
            Withheld::NotScanned(cause) => not_scanned(cause.name()),
        };
        Self::new(ErrorCode::PermissionDenied, sentence).because(reason)
    }
}
