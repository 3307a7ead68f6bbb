//! Removing from the tables what nobody needs; drives follow when they have seen it.

use std::ops::ControlFlow;

use node_base::plant::{self, Bug};
use node_base::{Generation, Sha256, TenantId};
use raft_meta::query;
use raft_schema::caller::Caller;
use raft_schema::command::Written;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::chunk::{Chunk, Chunks, Condemned, Lost, Reaped, Spent};
use raft_schema::table::cluster::{Node, Nodes};
use raft_schema::table::upload::Writers;
use raft_schema::tables::TableError;

use super::count;
use crate::rules::{Step, Stop, content, derived, quota};

/// How many rows one command forgets.
const FORGOTTEN_MAX: usize = 10_000;

/// Removes chunks that were condemned before that log index and that nobody came back for.
pub(super) fn reap(step: &mut Step<'_>, before: u64, limit: u32) -> Result<u32, TableError> {
    let held = query::upkeep::held_from(step.reader(), step.now)?;
    let before = held.map_or(before, |held| before.min(held));
    let mut keys = Vec::new();
    table::scan::<Condemned>(step.reader(), &(), &mut |key, ()| {
        if key.0 >= before || count(keys.len()) >= limit {
            return ControlFlow::Break(());
        }
        keys.push(key);
        ControlFlow::Continue(())
    })?;
    for (at, tenant, hash) in &keys {
        table::delete::<Condemned>(step.tables, &(*at, *tenant, *hash))?;
        let row = table::get::<Chunks>(step.reader(), &(*tenant, *hash))?;
        if let Some(chunk) = row
            && (chunk.references == 0 || plant::on(Bug::CollectPinned))
            && chunk.condemned_at == Some(*at)
        {
            remove(step, *tenant, *hash, &chunk)?;
        }
    }
    Ok(count(keys.len()))
}

fn remove(
    step: &mut Step<'_>,
    tenant: TenantId,
    hash: Sha256,
    chunk: &Chunk,
) -> Result<(), TableError> {
    table::delete::<Chunks>(step.tables, &(tenant, hash))?;
    table::delete::<Lost>(step.tables, &(tenant, hash))?;
    derived::remove_with_chunk(step.tables, step.index, tenant, hash)?;
    quota::count_stored(step, tenant, -i64::from(chunk.stored_size))?;
    content::count_coded(step, tenant, chunk.profile, -1)?;
    give_up(step, tenant, hash, chunk.generation)
}

/// Has a record name another copy from now on, and the one before deleted.
pub(in crate::rules) fn replace(
    step: &mut Step<'_>,
    (tenant, hash): (TenantId, Sha256),
    row: Chunk,
    written: Written,
) -> Result<Chunk, TableError> {
    let more = i64::from(written.stored_size) - i64::from(row.stored_size);
    quota::count_stored(step, tenant, more)?;
    content::count_coded(step, tenant, row.profile, -1)?;
    content::count_coded(step, tenant, written.profile, 1)?;
    give_up(step, tenant, hash, row.generation)?;
    table::delete::<Lost>(step.tables, &(tenant, hash))?;
    let Written { generation, stored_size, profile } = written;
    let row = Chunk { generation, stored_size, profile, ..row };
    table::put::<Chunks>(step.tables, &(tenant, hash), &row)?;
    Ok(row)
}

/// Has drives delete the shards of this generation, which no commit may name any more.
fn give_up(
    step: &mut Step<'_>,
    tenant: TenantId,
    hash: Sha256,
    generation: Generation,
) -> Result<(), TableError> {
    let key = (step.index, tenant, hash, generation);
    table::put::<Reaped>(step.tables, &key, &step.now)?;
    if table::has::<Writers>(step.reader(), &(generation.writer(),))? {
        table::put::<Spent>(step.tables, &(generation,), &())?;
    }
    Ok(())
}

/// Notes up to where the speaker's drives have deleted what was reaped, and forgets what no drive
/// has any more. A node that is out is not waited for: what it brings back is searched for orphans.
pub(super) fn forget(step: &mut Step<'_>, up_to: u64) -> Result<u32, Stop> {
    let mut nodes = table::all::<Nodes>(step.reader(), &())?;
    if !nodes.is_empty() {
        let said = |(_, node): &&mut (_, Node)| *step.caller == Caller::Node(node.id);
        let (key, node) = nodes.iter_mut().find(said).ok_or(Refusal::WrongCaller)?;
        node.deleted_up_to = node.deleted_up_to.max(up_to);
        table::put::<Nodes>(step.tables, key, node)?;
    }
    // Otherwise a draining node would keep shards that were replaced, and report them as live.
    let awaits_draining = step.level()? >= query::layout::POLICY_LEVEL;
    let holders =
        nodes.iter().filter(|(_, it)| it.is_in() || (awaits_draining && it.must_settle()));
    let up_to = holders.map(|(_, node)| node.deleted_up_to).min().unwrap_or(up_to);
    let mut keys = Vec::new();
    table::scan::<Reaped>(step.reader(), &(), &mut |key, _| {
        if key.0 > up_to || keys.len() >= FORGOTTEN_MAX {
            return ControlFlow::Break(());
        }
        keys.push(key);
        ControlFlow::Continue(())
    })?;
    for key in &keys {
        table::delete::<Reaped>(step.tables, key)?;
    }
    Ok(count(keys.len()))
}
