//! Converts the states of virus scans to API types.

use api_ops::meta::query::antivirus as query;
use api_ops::meta::table::antivirus as stored;
use api_types::Time;
use api_types::v1::antivirus::{NotScannedCause, ScanState, ScanStatus};

pub fn state(scan: query::VersionScan) -> ScanState {
    let mut state = ScanState::default();
    state.file_id = scan.file.to_string();
    state.version = scan.number;
    state.scanned_at = scan.state.scanned_at.map(Time);
    state.is_withheld = scan.state.is_withheld;
    (state.status, state.signature) = match scan.state.status {
        None => (ScanStatus::Pending, None),
        Some(stored::ScanStatus::Clean) => (ScanStatus::Clean, None),
        Some(stored::ScanStatus::Infected(signature)) => (ScanStatus::Infected, Some(signature)),
        Some(stored::ScanStatus::Released(signature)) => (ScanStatus::Released, Some(signature)),
        Some(
            stored::ScanStatus::NotScanned(stored) | stored::ScanStatus::ReleasedUnscanned(stored),
        ) => {
            state.cause = Some(cause(stored));
            (ScanStatus::NotScanned, None)
        }
    };
    state
}

pub const fn cause(cause: stored::NotScannedCause) -> NotScannedCause {
    match cause {
        stored::NotScannedCause::TooLarge => NotScannedCause::TooLarge,
        stored::NotScannedCause::Encrypted => NotScannedCause::Encrypted,
        stored::NotScannedCause::Failed => NotScannedCause::Failed,
        stored::NotScannedCause::Unsupported => NotScannedCause::Unsupported,
    }
}
