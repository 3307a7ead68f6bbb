//! Commands for virus scanning. Nodes claim queued content, scan it, and record the verdicts.
//! Administrators release or delete what is infected.

use node_base::{Duration, FileId, JobId, Sha256, TenantId};
use serde::{Deserialize, Serialize};

use super::commands;
use crate::table::antivirus::{
    ContentKey, ScanClaim, ScanSize, ScanSubject, ScanTicket, ScannerReport, ScannerSettings,
    UnscannedFiles,
};
use crate::table::item::Content;

/// The kind of the job that queues the versions that have no verdict.
pub const VIRUS_SCAN_JOB: &str = "virus_scan";
/// Log time after a claim or its renewal at which another node may scan the content.
pub const SCAN_LEASE: Duration = Duration::from_secs(20);
/// Scans that one command claims, renews or records.
pub const SCAN_BATCH_MAX: usize = 64;
/// Subjects in one [`RequestScans`].
pub const SCAN_REQUESTS_MAX: usize = 256;

commands! {
    pub enum AntivirusCommand in Command::Antivirus {
        /// Turns scanning on and starts the job, or changes the settings if it is on.
        EnableScanner { settings: ScannerSettings } -> (), feature_level 6, by Node,
            escalates_to Nothing, tenant_alive NotNeeded;
        /// Turns scanning off and drops the queue. Infected content stays withheld.
        DisableScanner {} -> (), feature_level 6, by Node, escalates_to Nothing,
            tenant_alive NotNeeded;
        /// Starts the job. With `again`, all verdicts but the infected ones count as aged.
        StartScan { again: bool } -> JobId, feature_level 6, by Node, escalates_to Nothing,
            tenant_alive NotNeeded;
        /// Stores the state of the calling node's scanner.
        ReportScanner { report: ScannerReport } -> (), feature_level 6, by Node,
            escalates_to Nothing, tenant_alive NotNeeded;
        /// Reserves the next content in the queue for the calling node. It also removes entries
        /// that need no scan, so an empty result does not mean that the queue is empty.
        ClaimScans { size: ScanSize, limit: u32 } -> Vec<ScanTask>, feature_level 6, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Extends those of the claims that the calling node still holds.
        RenewScans { tickets: Vec<ScanTicket> } -> (), feature_level 6, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Stores results and ends their claims. A verdict also counts if its claim has expired.
        RecordScans { signatures: u32, results: Vec<ScanRecord> } -> (), feature_level 6, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Queues content that is being read and has no current verdict.
        RequestScans { tenant: TenantId, subjects: Vec<ScanSubject>, is_awaited: bool } -> (),
            feature_level 6, by Node, escalates_to Nothing, tenant_alive ViaRows;
        SetScanPolicy { unscanned_files: UnscannedFiles } -> (), feature_level 6, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Allows the delivery of an infected version and all equal content, or withholds it again.
        /// From feature level 7, it also applies to a version that could not be scanned.
        ReleaseInfected { file: FileId, number: u32, is_released: bool } -> (), feature_level 6,
            by User, escalates_to Nothing, tenant_alive ViaCaller, guests Refused,
            scoped_tokens Refused;
        /// Permanently deletes an infected version. If it is the current one, the newest version
        /// that is not infected is restored first. Without one, or in the trash, it purges the
        /// file.
        DeleteInfected { file: FileId, number: u32 } -> (), feature_level 6, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Ends those of the claims that are unchanged. The calling node has seen them for a whole
        /// lease on its own clock, while log time stood still.
        EndStalledScans { claims: Vec<((TenantId, Sha256), ScanClaim)> } -> (), feature_level 7,
            by Node, escalates_to Nothing, tenant_alive ViaRows;
    }
}

/// Content that a node has claimed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScanTask {
    pub ticket: ScanTicket,
    pub content: Content,
    pub size: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScanRecord {
    pub ticket: ScanTicket,
    /// Apply needs it for a manifest, which is too long to read in one command.
    pub key: Option<ContentKey>,
    pub result: ScanResult,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScanResult {
    Clean,
    /// With the name of the signature that matched.
    Infected(String),
    TooLarge,
    Encrypted,
    /// This content could not be scanned. It uses up one attempt.
    Failed,
    /// The node gives the claim back, for example because its scanner is down. It is no attempt.
    Returned,
    /// The key has a current verdict, so the node did not scan.
    Known,
    /// Needs feature level 7.
    Unsupported,
}
