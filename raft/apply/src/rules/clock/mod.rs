//! Records jumps of log time, and confirms them or takes them back.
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

use node_base::Timestamp;
use raft_meta::query::clock::{self, ClockProblem};
use raft_schema::command::clock::ClockCommand;
use raft_schema::field;
use raft_schema::outcome::Answer;
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::chunk::Holds;
use raft_schema::table::clock::{ClockJump, ClockJumps, ClockReset, ClockResets, STEP_MAX};
use raft_schema::table::cluster::{Cluster, Clusters, JoinTokens};
use raft_schema::table::{self, level};
use raft_schema::tables::{TableError, Writer};

use self::correction::Correction;
use super::audit::{self, Draft};
use super::{Step, Stop};

const JUMPS_RECORDED_LEVEL: u32 = 4;
/// Rows that one command examines at most.
const ROWS_MAX: u32 = 10_000;

/// Records a step of log time if it is a jump. Call it before the new time is stored.
pub(super) fn note_step(
    tables: &mut dyn Writer,
    from: Timestamp,
    to: Timestamp,
) -> Result<(), TableError> {
    let skipped = to.since(from);
    if skipped <= STEP_MAX || level::agreed(tables)? < JUMPS_RECORDED_LEVEL {
        return Ok(());
    }
    // The wait is as long as the jump, so a weekend without power needs no operator.
    let (from, wait) = match clock::unconfirmed_jump(tables)? {
        Some(earlier) => (earlier.from, skipped.max(earlier.until.since(from))),
        None => (from, skipped),
    };
    table::put::<ClockJumps>(tables, &(), &ClockJump { from, to, until: to.after(wait) })
}

pub(super) fn run(step: &mut Step<'_>, command: &ClockCommand) -> Result<Answer, Stop> {
    match *command {
        ClockCommand::Confirm {} => confirm(step)?,
        ClockCommand::Reset { to, force } => reset(step, to, force)?,
        ClockCommand::CorrectRows { limit } => {
            return Ok(Answer::Worked(correction::advance(step, limit.min(ROWS_MAX))?));
        }
    }
    Ok(Answer::Done)
}

fn confirm(step: &mut Step<'_>) -> Result<(), Stop> {
    let Some(jump) = clock::unconfirmed_jump(step.reader())? else { return Ok(()) };
    table::delete::<ClockJumps>(step.tables, &())?;
    record(step, "cluster.clock_confirmed", jump.from, jump.to)
}

fn reset(step: &mut Step<'_>, wall: Timestamp, force: bool) -> Result<(), Stop> {
    let Some(ClockProblem::LogAhead { needs_force, .. }) = clock::problem(step.reader(), wall)?
    else {
        return Ok(());
    };
    if needs_force && !force {
        return Err(field::rule("to", "is not within an unconfirmed jump of the clock").into());
    }
    // Whatever had expired before the jump stays expired.
    let to = match needs_force {
        true => wall,
        false => wall.max(clock::confirmed_time(step.reader(), wall)?),
    };
    let from = std::mem::replace(&mut step.now, to);
    let cluster = load_cluster(step)?;
    let cluster = Cluster { log_time: to, created_at: cluster.created_at.min(to), ..cluster };
    table::put::<Clusters>(step.tables, &(), &cluster)?;
    table::delete::<ClockJumps>(step.tables, &())?;
    let next = Some((0, Vec::new()));
    table::put::<ClockResets>(step.tables, &(), &ClockReset { from, to, next })?;
    // A backup's hold that has lapsed must not return: its chunks may have been collected.
    let fix = Correction { from, to, now: to };
    for (key, until) in table::all::<Holds>(step.reader(), &())? {
        table::put::<Holds>(step.tables, &key, &fix.shifted(until))?;
    }
    // A join token does not say when it was issued, and a new one is easy to get.
    for (key, _) in table::all::<JoinTokens>(step.reader(), &())? {
        table::delete::<JoinTokens>(step.tables, &key)?;
    }
    correction::advance(step, ROWS_MAX)?;
    record(step, "cluster.clock_reset", from, to)
}

fn load_cluster(step: &Step<'_>) -> Result<Cluster, TableError> {
    let cluster = table::get::<Clusters>(step.reader(), &())?;
    cluster.ok_or(TableError::Invariant("the cluster record is missing"))
}

fn record(
    step: &mut Step<'_>,
    action: &'static str,
    from: Timestamp,
    to: Timestamp,
) -> Result<(), Stop> {
    let Some(tenant) = load_cluster(step)?.first_tenant else { return Ok(()) };
    let (category, severity) = (Category::Admin, Severity::Warning);
    let payload = vec![("from", from.to_string()), ("to", to.to_string())];
    audit::record(step, tenant, Draft { category, severity, action, resource: None, payload })
}
