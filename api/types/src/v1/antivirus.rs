//! Virus scanning: the verdicts on files, a tenant's policy and its infected files.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::devices::SyncedVersion;
use super::sync::Changes;
use crate::Time;

/// What the virus scanner says about a version. Only `clean` means that it found nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ScanStatus {
    Clean,
    Infected,
    /// The scanner reported it, and an administrator has released it.
    Released,
    /// It has no verdict yet.
    #[default]
    Pending,
    /// The scanner could not check it.
    NotScanned,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// Why the scanner could not check a version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum NotScannedCause {
    /// It exceeds a limit of the scanner.
    TooLarge,
    /// It is an encrypted archive or document.
    Encrypted,
    /// Every attempt failed.
    Failed,
    /// It is, or contains, an archive that the scanner does not unpack.
    Unsupported,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// The scan state of one version of a file.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ScanState {
    pub file_id: String,
    /// The version's number.
    pub version: u32,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: ScanStatus,
    /// For `infected` and `released`: the scanner's name for what it found.
    pub signature: Option<String>,
    /// For `not_scanned`: the cause.
    #[serde(default, deserialize_with = "crate::unknown::optional_fallback")]
    pub cause: Option<NotScannedCause>,
    /// When the verdict was recorded. Null for `pending`, and for an empty file.
    pub scanned_at: Option<Time>,
    /// Whether the server refuses to deliver this version to the caller in its present state.
    pub is_withheld: bool,
}

/// The files whose scan states are wanted.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ScanStatesRequest {
    /// The ids of the files.
    #[schema(max_items = 200)]
    pub ids: Vec<String>,
}

impl ScanStatesRequest {
    /// The most ids in one request.
    pub const IDS_MAX: usize = 200;

    pub fn new(ids: Vec<String>) -> Self {
        Self { ids }
    }
}

/// The scan states of files or versions.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ScanStateList {
    /// While scanning is off, only infected and released versions have a state.
    pub states: Vec<ScanState>,
}

/// Asks the change feed for infected versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct InfectedVersionsQuery {
    /// Adds `infected_versions` to a page of a share's feed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub infected_versions: Option<bool>,
}

/// What the virus scanner adds to a page of the change feed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FeedScans {
    /// The current states of the files that have an `attributes_only` entry in this page. A verdict
    /// or a release causes such an entry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scan_states: Vec<ScanState>,
    /// If requested: the share's infected versions that the caller can read, including earlier
    /// ones. A program that has stored one should remove it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub infected_versions: Vec<SyncedVersion>,
}

/// One page of the change feed, with the verdicts of the virus scanner.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ChangesWithScans {
    #[serde(flatten)]
    pub page: Changes,
    #[serde(flatten)]
    pub scans: FeedScans,
}

impl ChangesWithScans {
    pub const fn new(page: Changes, scans: FeedScans) -> Self {
        Self { page, scans }
    }
}

/// Whether the server delivers versions that are `not_scanned`, or `pending` while the scanner is
/// down. While it works, only the uploader gets a `pending` version, and only under `allow`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum UnscannedFiles {
    #[default]
    Allow,
    Refuse,
}

/// A tenant's policy for virus scanning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct AntivirusPolicy {
    pub unscanned_files: UnscannedFiles,
}

impl AntivirusPolicy {
    pub const fn new(unscanned_files: UnscannedFiles) -> Self {
        Self { unscanned_files }
    }
}

/// The state of virus scanning for a tenant. Each count stops at 10,000.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct AntivirusSummary {
    /// Whether an operator has turned scanning on.
    pub is_enabled: bool,
    /// Whether every node reports that it cannot use the scanner.
    pub is_scanner_down: bool,
    /// Whether the scanner of any node has old signatures.
    pub signatures_outdated: bool,
    pub unscanned_files: UnscannedFiles,
    /// The versions that are withheld as infected.
    pub infected_versions: u64,
    /// The versions that an administrator has released.
    pub released_versions: u64,
    /// The versions that the scanner could not check, including the released ones.
    #[serde(default)]
    pub not_scanned_versions: u64,
    /// The versions in the scanner's queue.
    pub waiting_versions: u64,
}

/// Selects a page of infected files.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct InfectedFilesQuery {
    /// The `next_cursor` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
    /// The most versions to return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    /// Lists the versions that the scanner could not check, instead of the infected ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_scanned: Option<bool>,
}

/// A version of a file in which the scanner found malware, or which it could not check.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct InfectedFile {
    pub file_id: String,
    /// The version's number.
    pub version: u32,
    pub share_id: String,
    pub share_name: String,
    /// The path from the share's root, with a leading slash.
    pub path: String,
    pub size: u64,
    /// The scanner's name for what it found. Empty for a version that was not scanned.
    pub signature: String,
    /// Why the version was not scanned. Absent for an infected one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "crate::unknown::optional_fallback")]
    pub cause: Option<NotScannedCause>,
    /// When the verdict was recorded.
    pub found_at: Time,
    /// The id of the version's author. For an upload through a link, that is the link's creator.
    pub uploaded_by: String,
    /// That user's name, if the account still exists.
    pub uploader_name: Option<String>,
    /// Whether this is the file's current version.
    pub is_current: bool,
    /// Whether the file, a folder above it or its share is in the trash.
    pub is_trashed: bool,
    /// Whether an administrator has released it.
    pub is_released: bool,
}

/// A page of infected files, ordered by file id and version.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct InfectedFileList {
    /// One entry for each version.
    pub files: Vec<InfectedFile>,
    pub next_cursor: Option<String>,
}

/// What the virus scanner found in the file of a notice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct InfectedNotice {
    /// The scanner's name for what it found.
    pub signature: String,
    /// The number of the infected version.
    pub version: u32,
}

impl InfectedNotice {
    pub const fn new(signature: String, version: u32) -> Self {
        Self { signature, version }
    }
}
