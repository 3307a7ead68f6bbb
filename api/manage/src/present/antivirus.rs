//! Scan states, the policy for unscanned files, and infected files.

use api_ops::meta::query::antivirus as query;
use api_ops::meta::table::antivirus as stored;
use api_types::Time;
use api_types::v1::antivirus::{
    InfectedFile, NotScannedCause, ScanState, ScanStateList, ScanStatus, UnscannedFiles,
};

pub(crate) fn states(scans: Vec<query::VersionScan>) -> ScanStateList {
    let mut list = ScanStateList::default();
    list.states = scans.into_iter().map(state).collect();
    list
}

fn state(scan: query::VersionScan) -> ScanState {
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
        Some(stored::ScanStatus::NotScanned(stored)) => {
            state.cause = Some(cause(stored));
            (ScanStatus::NotScanned, None)
        }
    };
    state
}

const fn cause(cause: stored::NotScannedCause) -> NotScannedCause {
    match cause {
        stored::NotScannedCause::TooLarge => NotScannedCause::TooLarge,
        stored::NotScannedCause::Encrypted => NotScannedCause::Encrypted,
        stored::NotScannedCause::Failed => NotScannedCause::Failed,
    }
}

pub(crate) const fn policy(policy: stored::UnscannedFiles) -> UnscannedFiles {
    match policy {
        stored::UnscannedFiles::Allow => UnscannedFiles::Allow,
        stored::UnscannedFiles::Refuse => UnscannedFiles::Refuse,
    }
}

pub(crate) const fn policy_row(policy: UnscannedFiles) -> stored::UnscannedFiles {
    match policy {
        UnscannedFiles::Allow => stored::UnscannedFiles::Allow,
        _ => stored::UnscannedFiles::Refuse,
    }
}

pub(crate) fn infected_file(row: query::InfectedFile) -> InfectedFile {
    let mut file = InfectedFile::default();
    file.file_id = row.file.to_string();
    file.version = row.number;
    file.share_id = row.share.to_string();
    file.share_name = row.share_name;
    file.path = row.path;
    file.size = row.size;
    file.signature = row.signature;
    file.found_at = Time(row.found_at);
    file.uploaded_by = row.uploaded_by.to_string();
    file.uploader_name = row.uploader_name;
    file.is_current = row.is_current;
    file.is_trashed = row.is_trashed;
    file.is_released = row.is_released;
    file
}
