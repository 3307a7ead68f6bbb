//! Records forward jumps of *log time*, the replicated clock, for an operator to confirm or reset.
//!
//! A jump cannot be refused, because the cluster may really have been off for that long. Access
//! therefore ends by the new time, which a reset can undo, while deletion waits.

mod access;
mod content;
mod correction;
mod history;
mod schedules;
mod sharing;
#[cfg(test)]
mod tests;

use node_base::{Timestamp, feature};
use raft_meta::query::clock::{self, ClockProblem};
use raft_schema::command::clock::ClockCommand;
use raft_schema::field;
use raft_schema::outcome::CommandOutput;
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::chunk::BackupPins;
use raft_schema::table::clock::{ClockJump, ClockJumps, ClockReset, ClockResets, STEP_MAX};
use raft_schema::table::cluster::{Cluster, Clusters, JoinTokens};
use raft_schema::table::{self, level};
use raft_schema::tables::{TableError, Writer};

use self::correction::Correction;
use super::audit::{self, Draft};
use super::{Abort, Txn};

const ROWS_MAX: u32 = 10_000;

/// Records a step of log time if it is a jump. Call it before the new time is stored.
pub(super) fn detect_jump(
    tables: &mut dyn Writer,
    from: Timestamp,
    to: Timestamp,
) -> Result<(), TableError> {
    let skipped = to.since(from);
    if skipped <= STEP_MAX || level::active(tables)? < feature::CLOCK_JUMPS {
        return Ok(());
    }
    // The wait is as long as the jump, so a weekend without power needs no operator.
    let (from, wait) = match clock::unconfirmed_jump(tables)? {
        Some(earlier) => (earlier.from, skipped.max(earlier.until.since(from))),
        None => (from, skipped),
    };
    table::put::<ClockJumps>(tables, &(), &ClockJump { from, to, until: to.after(wait) })
}

pub(super) fn run(txn: &mut Txn<'_>, command: &ClockCommand) -> Result<CommandOutput, Abort> {
    match *command {
        ClockCommand::Confirm {} => confirm(txn)?,
        ClockCommand::Reset { to, force } => reset(txn, to, force)?,
        ClockCommand::CorrectRows { limit } => {
            return Ok(CommandOutput::Processed(correction::advance(txn, limit.min(ROWS_MAX))?));
        }
    }
    Ok(CommandOutput::Done)
}

fn confirm(txn: &mut Txn<'_>) -> Result<(), Abort> {
    let Some(jump) = clock::unconfirmed_jump(txn.reader())? else { return Ok(()) };
    table::delete::<ClockJumps>(txn.tables, &())?;
    record(txn, "cluster.clock_confirmed", jump.from, jump.to)
}

fn reset(txn: &mut Txn<'_>, wall: Timestamp, force: bool) -> Result<(), Abort> {
    let Some(ClockProblem::LogAhead { needs_force, .. }) = clock::problem(txn.reader(), wall)?
    else {
        return Ok(());
    };
    if needs_force && !force {
        return Err(field::rule("to", "is not within an unconfirmed jump of the clock").into());
    }
    // Whatever had expired before the jump stays expired.
    let to = match needs_force {
        true => wall,
        false => wall.max(clock::confirmed_time(txn.reader(), wall)?),
    };
    let from = std::mem::replace(&mut txn.now, to);
    let cluster = load_cluster(txn)?;
    let cluster = Cluster { log_time: to, created_at: cluster.created_at.min(to), ..cluster };
    table::put::<Clusters>(txn.tables, &(), &cluster)?;
    table::delete::<ClockJumps>(txn.tables, &())?;
    let next = Some((0, Vec::new()));
    table::put::<ClockResets>(txn.tables, &(), &ClockReset { from, to, next })?;
    // A backup's lapsed protection from GC must not return: its chunks may have been collected.
    let fix = Correction { from, to, now: to };
    for (key, until) in table::all::<BackupPins>(txn.reader(), &())? {
        table::put::<BackupPins>(txn.tables, &key, &fix.shifted(until))?;
    }
    // A join token does not say when it was issued, and a new one is easy to get.
    for (key, _) in table::all::<JoinTokens>(txn.reader(), &())? {
        table::delete::<JoinTokens>(txn.tables, &key)?;
    }
    correction::advance(txn, ROWS_MAX)?;
    record(txn, "cluster.clock_reset", from, to)
}

fn load_cluster(txn: &Txn<'_>) -> Result<Cluster, TableError> {
    let cluster = table::get::<Clusters>(txn.reader(), &())?;
    cluster.ok_or(TableError::Invariant("the cluster record is missing"))
}

fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    from: Timestamp,
    to: Timestamp,
) -> Result<(), Abort> {
    let Some(tenant) = load_cluster(txn)?.first_tenant else { return Ok(()) };
    let (category, severity) = (Category::Admin, Severity::Warning);
    let payload = vec![("from", from.to_string()), ("to", to.to_string())];
    audit::record(txn, tenant, Draft { category, severity, action, resource: None, payload })
}
