//! Orders the remote wipe of a revoked device's synced files, and records the device's report.

use node_base::{SessionId, Sha256};
use raft_meta::query::session as query;
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::session::{
    MissedWipes, OpenWipes, Session, SessionKey, Sessions, Wipe, WipeReport,
};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::note;
use crate::rules::{Abort, Txn};

const PATHS_MAX: usize = 100;
const PATH_BYTES_MAX: usize = 512;

pub(super) fn check(txn: &Txn<'_>, row: &Session, may_lose_data: bool) -> Result<(), Abort> {
    if !query::can_wipe(txn.reader(), row)? {
        let rule = "is not possible: this device syncs no folder; revoke it without a wipe";
        return Err(field::rule("wipe", rule).into());
    }
    if row.device.is_none() && !may_lose_data {
        let rule = if row.is_wipeable() {
            "must be true: this is not a ScaiDrive client, and Nextcloud's clients also delete \
             changes that they have not sent"
        } else {
            "must be true: a browser also deletes uploads that it has not sent"
        };
        return Err(field::rule("accept_data_loss", rule).into());
    }
    Ok(())
}

/// Returns the ids of the tokens with which the device may ask for its order.
fn token_ids(key: SessionKey, row: &Session) -> Vec<SessionId> {
    row.tokens.iter().map(|(id, _)| *id).chain([key.2]).collect()
}

pub(super) fn order(txn: &mut Txn<'_>, key: SessionKey, may_lose_data: bool) -> Result<(), Abort> {
    let row = table::get::<Sessions>(txn.reader(), &key)?
        .ok_or(Refusal::NotFound(ResourceKind::Device))?;
    let row = Session { wipe: Some(Wipe::Pending { may_lose_data, reports: Vec::new() }), ..row };
    for token in token_ids(key, &row) {
        table::put::<OpenWipes>(txn.tables, &(key.0, token), &(key.1, key.2))?;
    }
    table::put::<Sessions>(txn.tables, &key, &row)?;
    let payload = vec![("accept_data_loss", may_lose_data.to_string())];
    note(txn, "device.wipe_requested", key, &row, payload)
}

pub(super) fn unindex(txn: &mut Txn<'_>, key: SessionKey, row: &Session) -> Result<(), TableError> {
    for token in token_ids(key, row) {
        table::delete::<OpenWipes>(txn.tables, &(key.0, token))?;
    }
    Ok(())
}

/// A wipe can still be ordered, because other devices may use the same app password.
pub(in crate::rules) fn note_missed(
    txn: &mut Txn<'_>,
    digest: Sha256,
) -> Result<CommandOutput, Abort> {
    if let Some((key, row)) = query::wipeable_app_password(txn.reader(), digest)? {
        table::put::<MissedWipes>(txn.tables, &key, &())?;
        note(txn, "device.wipe_missed", key, &row, Vec::new())?;
    }
    Ok(CommandOutput::Done)
}

/// A device can repeat its report, and replace one that is incomplete.
pub(in crate::rules) fn finish(
    txn: &mut Txn<'_>,
    key: SessionKey,
    mut report: Option<WipeReport>,
) -> Result<(), Abort> {
    let row = table::get::<Sessions>(txn.reader(), &key)?;
    let Some(mut row) = row.filter(|row| row.wipe.as_ref().is_some_and(Wipe::is_open)) else {
        return Ok(());
    };
    let mut payload = Vec::new();
    if let Some(report) = &mut report {
        report.kept_paths.truncate(PATHS_MAX);
        for path in &mut report.kept_paths {
            path.truncate(path.floor_char_boundary(PATH_BYTES_MAX));
        }
        payload.extend([
            ("removed_files", report.removed_files.to_string()),
            ("kept_files", report.kept_files.to_string()),
            ("is_complete", report.is_complete.to_string()),
        ]);
    }
    if matches!(&row.wipe, Some(Wipe::Done { report: old, .. }) if *old == report) {
        return Ok(());
    }
    let is_outstanding = !row.other_devices.is_empty()
        && match (&mut row.wipe, &mut report) {
            (Some(Wipe::Pending { reports, .. }), Some(report)) => {
                add_report(reports, report, row.other_devices.len() + 1)
            }
            _ => false,
        };
    if !is_outstanding && !row.wipe.insert(Wipe::Done { at: txn.now, report }).is_open() {
        unindex(txn, key, &row)?;
    }
    table::put::<Sessions>(txn.tables, &key, &row)?;
    note(txn, "device.wiped", key, &row, payload)
}

/// Counts the report of one of several computers. Returns `false` for the last one, whose report
/// then covers all of them.
fn add_report(earlier: &mut Vec<WipeReport>, report: &mut WipeReport, computers: usize) -> bool {
    if !report.is_complete {
        return true;
    }
    if earlier.len() + 1 < computers {
        earlier.push(report.clone());
        return true;
    }
    for other in earlier {
        report.removed_files = report.removed_files.saturating_add(other.removed_files);
        report.kept_files = report.kept_files.saturating_add(other.kept_files);
        report.kept_paths.append(&mut other.kept_paths);
    }
    report.kept_paths.truncate(PATHS_MAX);
    false
}
