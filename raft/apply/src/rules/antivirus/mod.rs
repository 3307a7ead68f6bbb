//! Virus scanning: turns it on and off, and dispatches its commands.
//!
//! A commit only queues its version. A node then claims the content, scans it outside apply, and
//! records the verdict. The queue's rows have keys of their own, so that a large copy can write
//! them into its staging layer. The shared rows, such as claims and audit events, come later.

mod feed;
mod infected;
pub(crate) mod job;
pub(crate) mod queue;
pub(crate) mod restored;
mod scan;
#[cfg(test)]
pub(crate) mod tests;

use node_base::{FileId, NodeId, Sha256, TenantId, UploadId};
use raft_meta::query::antivirus as query;
use raft_schema::caller::Caller;
use raft_schema::command::antivirus::AntivirusCommand;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table::antivirus::{
    ContentScans, InfectedVersions, ManifestKeys, ScanClaims, ScanPolicies, Scanner, ScannerReport,
    ScannerReports, ScannerSettings, Scanners, UnscannedFiles, UnscannedVersions,
};
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::job::{LayerState, StagingLayers};
use raft_schema::tables::{TableError, Writer};
use raft_schema::{field, table};

use super::audit::{self, Draft, Payload};
use super::{Abort, Txn, authorize, backup};

const ADDRESS_BYTES_MAX: usize = 512;
const ERROR_CHARS_MAX: usize = 500;

pub(super) fn run(txn: &mut Txn<'_>, command: &AntivirusCommand) -> Result<CommandOutput, Abort> {
    match command {
        AntivirusCommand::EnableScanner { settings } => enable(txn, settings)?,
        AntivirusCommand::DisableScanner {} => disable(txn)?,
        AntivirusCommand::StartScan { again } => return start_scan(txn, *again),
        AntivirusCommand::ReportScanner { report } => store_report(txn, report)?,
        AntivirusCommand::ClaimScans { size, limit } => {
            return scan::claim(txn, *size, *limit as usize).map(CommandOutput::Scans);
        }
        AntivirusCommand::RenewScans { tickets } => scan::renew(txn, tickets)?,
        AntivirusCommand::RecordScans { signatures, results } => {
            scan::record(txn, *signatures, results)?;
        }
        AntivirusCommand::RequestScans { tenant, subjects, is_awaited } => {
            queue::request(txn, *tenant, subjects, *is_awaited)?;
        }
        AntivirusCommand::SetScanPolicy { unscanned_files } => set_policy(txn, *unscanned_files)?,
        AntivirusCommand::ReleaseInfected { file, number, is_released } => {
            infected::release(txn, (*file, *number), *is_released)?;
        }
        AntivirusCommand::DeleteInfected { file, number } => infected::delete(txn, *file, *number)?,
        AntivirusCommand::EndStalledScans { claims } => scan::end_stalled(txn, claims)?,
    }
    Ok(CommandOutput::Done)
}

fn calling_node(txn: &Txn<'_>) -> Result<NodeId, Refusal> {
    match txn.caller {
        Caller::Node(node) => Ok(*node),
        Caller::User(_) | Caller::Link(_) | Caller::System(_) => Err(Refusal::WrongCaller),
    }
}

fn check_count(field: &str, count: usize, max: usize) -> Result<(), Refusal> {
    if count > max {
        return Err(Refusal::invalid(field, Invalid::TooMany { max: max as u64 }));
    }
    Ok(())
}

/// Returns the start of a scanner's text, without control characters.
fn printable(text: &str, chars_max: usize) -> String {
    text.chars().map(|it| if it.is_control() { ' ' } else { it }).take(chars_max).collect()
}

/// Returns the scanner's row if scanning is on.
fn enabled(txn: &Txn<'_>) -> Result<Option<Scanner>, TableError> {
    Ok(table::get::<Scanners>(txn.reader(), &())?.filter(|scanner| scanner.settings.is_some()))
}

fn record_cluster_event(
    txn: &mut Txn<'_>,
    (action, severity): (&'static str, Severity),
    payload: Payload,
) -> Result<(), Abort> {
    let category = Category::Security;
    backup::record_event(txn, Draft { category, severity, action, resource: None, payload })
}

fn enable(txn: &mut Txn<'_>, settings: &ScannerSettings) -> Result<(), Abort> {
    field::line("clamd", &settings.address, ADDRESS_BYTES_MAX)?;
    if settings.timeout.is_zero() {
        return Err(field::rule("timeout", "must be longer than zero").into());
    }
    let old = table::get::<Scanners>(txn.reader(), &())?.unwrap_or_default();
    let new = Scanner { settings: Some(settings.clone()), round: old.round };
    table::put::<Scanners>(txn.tables, &(), &new)?;
    table::clear::<ScannerReports>(txn.tables)?;
    if old.settings.is_none() {
        // The job cannot see the versions that a large copy has staged, so the copy starts over.
        for (key, state) in table::all::<StagingLayers>(txn.reader(), &())? {
            if state == LayerState::Open {
                table::put::<StagingLayers>(txn.tables, &key, &LayerState::Stale)?;
            }
        }
        job::start(txn, None)?;
    }
    let payload = vec![
        ("clamd", settings.address.clone()),
        ("timeout_seconds", settings.timeout.as_secs().to_string()),
        ("rescan_after_seconds", settings.rescan_after.as_secs().to_string()),
    ];
    record_cluster_event(txn, ("antivirus.enabled", Severity::Info), payload)
}

fn disable(txn: &mut Txn<'_>) -> Result<(), Abort> {
    let Some(scanner) = enabled(txn)? else { return Ok(()) };
    table::put::<Scanners>(txn.tables, &(), &Scanner { settings: None, ..scanner })?;
    table::clear::<ScannerReports>(txn.tables)?;
    table::clear::<ScanClaims>(txn.tables)?;
    if queue::discard(txn, queue::DISCARDED_MAX)? {
        job::start(txn, None)?;
    }
    record_cluster_event(txn, ("antivirus.disabled", Severity::Warning), Vec::new())
}

fn start_scan(txn: &mut Txn<'_>, again: bool) -> Result<CommandOutput, Abort> {
    let off = || field::rule("antivirus", "is off; run `scaidrived antivirus enable` first");
    enabled(txn)?.ok_or_else(off)?;
    if again {
        age_verdicts(txn)?;
    }
    let id = job::start(txn, None)?;
    let payload = vec![("again", again.to_string()), ("job_id", id.to_string())];
    record_cluster_event(txn, ("antivirus.scan_started", Severity::Info), payload)?;
    Ok(CommandOutput::Job(id))
}

/// Makes all verdicts but the infected ones count as aged.
fn age_verdicts(txn: &mut Txn<'_>) -> Result<(), TableError> {
    let Some(mut scanner) = table::get::<Scanners>(txn.reader(), &())? else { return Ok(()) };
    scanner.round = scanner.round.wrapping_add(1);
    table::put::<Scanners>(txn.tables, &(), &scanner)
}

/// Scans everything again when the cluster reaches level 7. Below it, an archive that the scanner
/// did not unpack counts as clean.
pub(crate) fn rescan_after_upgrade(txn: &mut Txn<'_>) -> Result<(), TableError> {
    age_verdicts(txn)?;
    if enabled(txn)?.is_some() {
        job::start(txn, None)?;
    }
    Ok(())
}

fn store_report(txn: &mut Txn<'_>, report: &ScannerReport) -> Result<(), Abort> {
    if query::is_enabled(txn.reader())? {
        let error = report.error.as_deref().map(|error| printable(error, ERROR_CHARS_MAX));
        let (node, row) = (calling_node(txn)?, ScannerReport { error, ..*report });
        table::put::<ScannerReports>(txn.tables, &(node.0,), &row)?;
    }
    Ok(())
}

fn set_policy(txn: &mut Txn<'_>, policy: UnscannedFiles) -> Result<(), Abort> {
    authorize::require_admin(txn)?;
    let (tenant, _) = txn.author()?;
    let old = query::policy(txn.reader(), tenant)?;
    if policy == old {
        return Ok(());
    }
    if policy == UnscannedFiles::default() {
        table::delete::<ScanPolicies>(txn.tables, &(tenant,))?;
    } else {
        table::put::<ScanPolicies>(txn.tables, &(tenant,), &policy)?;
    }
    let payload = vec![
        ("unscanned_files", policy.name().to_owned()),
        ("old_unscanned_files", old.name().to_owned()),
    ];
    let event = Draft::info(Category::Security, "antivirus.policy_set", tenant, payload);
    audit::record(txn, tenant, event)
}

/// Removes the verdicts of all content that ends with a chunk which is being removed.
pub(crate) fn remove_with_chunk(
    tables: &mut dyn Writer,
    tenant: TenantId,
    chunk: Sha256,
) -> Result<(), TableError> {
    if table::has::<Scanners>(tables, &())? {
        for key in table::some::<ContentScans>(tables, &(tenant, chunk), usize::MAX)? {
            table::delete::<ContentScans>(tables, &key)?;
        }
    }
    Ok(())
}

pub(crate) fn remove_with_manifest(
    txn: &mut Txn<'_>,
    key: &(TenantId, UploadId),
) -> Result<(), TableError> {
    if table::has::<Scanners>(txn.reader(), &())? {
        table::delete::<ManifestKeys>(txn.tables, key)?;
    }
    Ok(())
}

/// Takes a deleted version off the administrators' lists. The next claim drops its queue entry.
pub(crate) fn remove_with_version(
    txn: &mut Txn<'_>,
    key: &(TenantId, FileId, u32),
) -> Result<(), TableError> {
    if !table::has::<Scanners>(txn.reader(), &())? {
        return Ok(());
    }
    if table::has::<InfectedVersions>(txn.reader(), key)? {
        table::delete::<InfectedVersions>(txn.tables, key)?;
    }
    if table::has::<UnscannedVersions>(txn.reader(), key)? {
        table::delete::<UnscannedVersions>(txn.tables, key)?;
    }
    Ok(())
}
