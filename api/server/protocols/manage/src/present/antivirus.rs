//! Scan states, the policy for unscanned files, and infected files.

use api_files::present::scan::{cause, state};
use api_ops::meta::query::antivirus as query;
use api_ops::meta::table::antivirus as stored;
use api_types::Time;
use api_types::v1::antivirus::{InfectedFile, ScanStateList, UnscannedFiles};

pub(crate) fn states(scans: Vec<query::VersionScan>) -> ScanStateList {
    let mut list = ScanStateList::default();
    list.states = scans.into_iter().map(state).collect();
    list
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
    file.cause = row.cause.map(cause);
    file.found_at = Time(row.found_at);
    file.uploaded_by = row.uploaded_by.to_string();
    file.uploader_name = row.uploader_name;
    file.is_current = row.is_current;
    file.is_trashed = row.is_trashed;
    file.is_released = row.is_released;
    file
}
