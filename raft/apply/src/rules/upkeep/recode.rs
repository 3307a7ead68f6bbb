//! Re-encoding chunks: a record names another generation, with another profile or key.
//!
//! A chunk keeps the profile that the cluster had when it was written, until a node reads it and
//! writes it again. The copy is a generation like any other: written under the node's lease, taken
//! up here once, and only in place of the very generation it was made from. What it replaces goes
//! the way of a reaped chunk, so that whoever is reading it can go on for a day.

use node_base::TenantId;
use raft_meta::query::conversion::is_outdated;
use raft_schema::command::Recoded;
use raft_schema::outcome::{Answer, Refusal};
use raft_schema::table;
use raft_schema::table::chunk::{Chunks, Spent};
use raft_schema::table::upload::{Writer, Writers};
use raft_schema::tables::TableError;

use super::reap;
use crate::rules::{Step, Stop};

/// Chunks of one command.
const TOGETHER_MAX: usize = 1_000;

/// Answers the copies that are not needed: of chunks that are gone, condemned, or coded anew by
/// somebody else.
pub(super) fn recode(
    step: &mut Step<'_>,
    tenant: TenantId,
    chunks: &[Recoded],
) -> Result<Answer, Stop> {
    let mut superfluous = Vec::new();
    for chunk in chunks.iter().take(TOGETHER_MAX) {
        let generation = chunk.written.generation;
        let writer = table::get::<Writers>(step.reader(), &(generation.writer(),))?;
        if !matches!(writer, Some(Writer::Lease { .. })) {
            return Err(Refusal::WriterClosed.into());
        }
        if !take_up(step, tenant, chunk)? {
            table::put::<Spent>(step.tables, &(generation,), &())?;
            superfluous.push((chunk.hash, generation));
        }
    }
    Ok(Answer::Received { superfluous })
}

/// Whether the record names the new copy now.
fn take_up(step: &mut Step<'_>, tenant: TenantId, chunk: &Recoded) -> Result<bool, TableError> {
    let (key, written) = ((tenant, chunk.hash), chunk.written);
    let Some(row) = table::get::<Chunks>(step.reader(), &key)? else { return Ok(false) };
    if row.generation == written.generation {
        // The same command, a second time.
        return Ok(true);
    }
    // An unreferenced chunk is converted too: a backup may hold it, or a commit reference it again.
    let converts = is_outdated(step.reader(), tenant, row.generation)?
        && !is_outdated(step.reader(), tenant, written.generation)?;
    let changes_profile = row.condemned_at.is_none() && row.profile != written.profile;
    if row.generation != chunk.from
        || !(converts || changes_profile)
        || table::has::<Spent>(step.reader(), &(written.generation,))?
    {
        return Ok(false);
    }
    reap::replace(step, key, row, written)?;
    Ok(true)
}
