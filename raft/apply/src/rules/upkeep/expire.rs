//! Removes expired rows, with the sweeps that tables declare in their `expires` clauses.

use node_base::{TenantId, UploadId, limits};
use raft_meta::query;
use raft_schema::table;
use raft_schema::table::audit::{Answers, Outcomes, OutcomesByAge};
use raft_schema::table::expiry::{Sweep, due, sweeps};
use raft_schema::table::identity::{Grants, GrantsByAge};
use raft_schema::table::token::TokenUploads;
use raft_schema::table::upload::{UploadState, Uploads, UploadsDue};
use raft_schema::tables::TableError;

use super::{count, hold};
use crate::rules::{
    Step, Stop, audit_trail, compliance, dav, feed, guest, item, job, lock, notice, save, share,
    sharing, upload,
};

/// Runs every sweep on at most `limit` rows, and returns the total number of rows examined.
pub(super) fn run(step: &mut Step<'_>, limit: u32) -> Result<u32, Stop> {
    let is_paused = query::restore::is_expiry_paused(step.reader())?;
    let mut worked = 0;
    for sweep in sweeps() {
        worked += match sweep {
            Sweep::Uploads => sessions(step, limit)?,
            Sweep::MultipartUploads => dav::multipart::expire(step, limit)?,
            Sweep::NameHistories => save::history::prune(step, limit)?,
            Sweep::Outcomes => outcomes(step, limit)?,
            Sweep::SignIns => grants(step, limit)?,
            Sweep::BackupPins => hold::expire(step)?,
            Sweep::Locks => lock::expire(step, limit)?,
            Sweep::Invitations => share::expire_invitations(step, limit)?,
            Sweep::Memberships => share::expire_memberships(step, limit)?,
            Sweep::Grants => sharing::expire(step, limit)?,
            // The sweeps below delete content or history, which waits while expiry is paused.
            _ if is_paused => 0,
            Sweep::Jobs => job::expire(step, limit)?,
            Sweep::Retention => compliance::expire(step, limit)?,
            Sweep::Guests => guest::expiry::sweep(step, limit)?,
            Sweep::Trash => item::expire_trash(step, limit)?,
            Sweep::Versions => item::version::prune_expired(step, limit)?,
            Sweep::Changes => feed::trim(step, limit)?,
            Sweep::AuditEvents => audit_trail::expire(step, limit)?,
            Sweep::Notices => notice::expire(step, limit)?,
        };
    }
    Ok(worked)
}

/// Idle sessions give up; ended ones are forgotten after the same time again, in which a client may
/// still ask what came of them.
fn sessions(step: &mut Step<'_>, limit: u32) -> Result<u32, TableError> {
    let keys = due::<UploadsDue>(step.reader(), limit, |key| key.0 <= step.now)?;
    for ((at, tenant, id), ()) in &keys {
        table::delete::<UploadsDue>(step.tables, &(*at, *tenant, *id))?;
        session(step, *tenant, *id)?;
    }
    Ok(count(keys.len()))
}

fn session(step: &mut Step<'_>, tenant: TenantId, id: UploadId) -> Result<(), TableError> {
    let Some(row) = table::get::<Uploads>(step.reader(), &(tenant, id))? else { return Ok(()) };
    let next = if row.expires_at() > step.now {
        row.expires_at()
    } else if row.state == UploadState::Open {
        upload::give_up(step, (tenant, id), row, UploadState::Expired)?;
        step.now.after(limits::UPLOAD_IDLE_MAX)
    } else {
        table::delete::<TokenUploads>(step.tables, &(tenant, id))?;
        return table::delete::<Uploads>(step.tables, &(tenant, id));
    };
    table::put::<UploadsDue>(step.tables, &(next, tenant, id), &())
}

/// An outcome under a key that was used again is younger than its first row here.
fn outcomes(step: &mut Step<'_>, limit: u32) -> Result<u32, TableError> {
    let keys = due::<OutcomesByAge>(step.reader(), limit, |key| key.0 <= step.now)?;
    for (key, ()) in &keys {
        table::delete::<OutcomesByAge>(step.tables, key)?;
        let outcome = (key.1, key.2, key.3.clone());
        let row = table::get::<Outcomes>(step.reader(), &outcome)?;
        if row.is_some_and(|row| row.at.after(limits::OUTCOME_KEPT) <= step.now) {
            table::delete::<Outcomes>(step.tables, &outcome)?;
            table::delete::<Answers>(step.tables, &outcome)?;
        }
    }
    Ok(count(keys.len()))
}

fn grants(step: &mut Step<'_>, limit: u32) -> Result<u32, TableError> {
    let keys = due::<GrantsByAge>(step.reader(), limit, |key| key.0 <= step.now)?;
    for (key, ()) in &keys {
        table::delete::<GrantsByAge>(step.tables, key)?;
        let row = table::get::<Grants>(step.reader(), &(key.1,))?;
        if row.is_some_and(|row| row.expires_at <= step.now) {
            table::delete::<Grants>(step.tables, &(key.1,))?;
        }
    }
    Ok(count(keys.len()))
}
