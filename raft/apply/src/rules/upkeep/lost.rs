//! Chunks whose bytes are lost: more failed than their profile bears.
//!
//! Their records stay, for a node may come back with what is missing. But an upload of the same
//! bytes is asked for them, and its copy takes the place of what was lost, for every file that
//! names the chunk.

use node_base::limits::STATED_LOST_MAX;
use node_base::{Generation, Sha256, TenantId};
use raft_schema::table;
use raft_schema::table::chunk::{Chunks, ContentChecks, Lost};
use raft_schema::tables::TableError;

use crate::rules::Step;

/// Notes which of these copies are lost, or are there after all; answers how many.
pub(super) fn state(
    step: &mut Step<'_>,
    tenant: TenantId,
    chunks: &[(Sha256, Generation)],
    are_lost: bool,
) -> Result<u32, TableError> {
    let mut worked = 0;
    for (hash, generation) in chunks.iter().take(STATED_LOST_MAX) {
        let key = (tenant, *hash);
        let record = table::get::<Chunks>(step.reader(), &key)?;
        // Another copy may stand there by now.
        if record.is_none_or(|chunk| chunk.generation != *generation) {
            continue;
        }
        worked += 1;
        if are_lost {
            table::put::<Lost>(step.tables, &key, generation)?;
        } else {
            table::delete::<Lost>(step.tables, &key)?;
        }
    }
    Ok(worked)
}

pub(super) fn start_check(step: &mut Step<'_>) -> Result<u64, TableError> {
    table::put::<ContentChecks>(step.tables, &(), &step.index)?;
    Ok(step.index)
}

pub(super) fn finish_check(step: &mut Step<'_>, check: u64) -> Result<u32, TableError> {
    let is_current = table::get::<ContentChecks>(step.reader(), &())? == Some(check);
    if is_current {
        table::delete::<ContentChecks>(step.tables, &())?;
    }
    Ok(u32::from(is_current))
}
