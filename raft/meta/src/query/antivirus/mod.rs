//! Reads the state of virus scanning, and decides whether a version's content is withheld.

mod infected;
mod queue;
mod state;

use node_base::{NodeId, TenantId};
use raft_schema::command::antivirus::VIRUS_SCAN_JOB;
use raft_schema::table;
use raft_schema::table::antivirus::{
    InfectedVersions, ScanPolicies, ScannerReport, ScannerReports, ScannerSettings, Scanners,
    UnscannedFiles,
};
use raft_schema::tables::{Reader, TableError};

pub use infected::{
    Finding, InfectedFile, InfectedPage, ListedVersion, ScanSummary, infected, infected_in_share,
    listed, summary,
};
pub use queue::{
    PreparedScan, Unclaimed, compute_key, has_backlog, has_claimable, newly_queued, prepare,
    queued, subject_version,
};
pub use state::{
    ScanState, VersionScan, current_states, state, state_for_reader, verdict, version_states,
};

/// Returns `None` while scanning is off.
pub fn settings(tables: &dyn Reader) -> Result<Option<ScannerSettings>, TableError> {
    Ok(table::get::<Scanners>(tables, &())?.and_then(|scanner| scanner.settings))
}

pub fn is_enabled(tables: &dyn Reader) -> Result<bool, TableError> {
    let is_on = table::get_part::<Scanners, _>(tables, &(), |scanner| scanner.settings.is_some())?;
    Ok(is_on == Some(true))
}

/// Returns what the nodes have reported about their scanners, except for removed nodes.
pub fn reports(tables: &dyn Reader) -> Result<Vec<(NodeId, ScannerReport)>, TableError> {
    let mut reports = Vec::new();
    for ((node,), report) in table::all::<ScannerReports>(tables, &())? {
        if !table::cluster::is_removed(tables, NodeId(node))? {
            reports.push((NodeId(node), report));
        }
    }
    Ok(reports)
}

/// Returns whether nodes have reported, and none of them can scan.
pub fn is_down(tables: &dyn Reader) -> Result<bool, TableError> {
    let reports = reports(tables)?;
    Ok(!reports.is_empty() && reports.iter().all(|(_, report)| report.error.is_some()))
}

/// Returns whether a job is still queueing existing files.
pub fn is_scanning_existing(tables: &dyn Reader) -> Result<bool, TableError> {
    Ok(super::job::active(tables)?.iter().any(|(_, job)| job.kind == VIRUS_SCAN_JOB))
}

pub fn policy(tables: &dyn Reader, tenant: TenantId) -> Result<UnscannedFiles, TableError> {
    Ok(table::get::<ScanPolicies>(tables, &(tenant,))?.unwrap_or_default())
}

/// Returns whether any of the tenant's versions can have a [`ScanState`].
pub fn has_states(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    Ok(is_enabled(tables)? || !table::some::<InfectedVersions>(tables, &(tenant,), 1)?.is_empty())
}
