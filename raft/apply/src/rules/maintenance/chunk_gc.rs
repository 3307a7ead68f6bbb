//! Garbage collection of chunks: removes unreferenced records, and lists their shards as pending
//! deletion until the nodes confirm it. Chunks that a running backup needs are spared.
//!
//! A *generation* identifies one written copy. Once retired, it can never be committed again.

use std::ops::ControlFlow;

use node_base::plant::{self, Bug};
use node_base::{Generation, Sha256, TenantId, feature};
use raft_meta::query;
use raft_schema::caller::Caller;
use raft_schema::command::WrittenChunk;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::chunk::{
    Chunk, Chunks, DeadGenerations, LostChunks, PendingDeletions, UnreferencedChunks,
};
use raft_schema::table::cluster::{Node, Nodes};
use raft_schema::table::upload::Writers;
use raft_schema::tables::TableError;

use super::count;
use crate::rules::{Abort, Txn, antivirus, content, derived, quota};

const CONFIRMED_ROWS_MAX: usize = 10_000;

/// Removes up to `limit` chunks that have been unreferenced since before log index `before`.
pub(super) fn collect(txn: &mut Txn<'_>, before: u64, limit: u32) -> Result<u32, TableError> {
    let pinned = query::maintenance::pinned_from(txn.reader(), txn.now)?;
    let before = pinned.map_or(before, |pinned| before.min(pinned));
    let mut keys = Vec::new();
    table::scan::<UnreferencedChunks>(txn.reader(), &(), &mut |key, ()| {
        if key.0 >= before || count(keys.len()) >= limit {
            return ControlFlow::Break(());
        }
        keys.push(key);
        ControlFlow::Continue(())
    })?;
    for (at, tenant, hash) in &keys {
        table::delete::<UnreferencedChunks>(txn.tables, &(*at, *tenant, *hash))?;
        let row = table::get::<Chunks>(txn.reader(), &(*tenant, *hash))?;
        if let Some(chunk) = row
            && (chunk.references == 0 || plant::on(Bug::CollectPinned))
            && chunk.unreferenced_at == Some(*at)
        {
            remove(txn, *tenant, *hash, &chunk)?;
        }
    }
    Ok(count(keys.len()))
}

fn remove(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    hash: Sha256,
    chunk: &Chunk,
) -> Result<(), TableError> {
    table::delete::<Chunks>(txn.tables, &(tenant, hash))?;
    table::delete::<LostChunks>(txn.tables, &(tenant, hash))?;
    derived::remove_with_chunk(txn.tables, txn.index, tenant, hash)?;
    antivirus::remove_with_chunk(txn.tables, tenant, hash)?;
    quota::count_stored(txn, tenant, -i64::from(chunk.stored_size))?;
    content::count_profile(txn, tenant, chunk.profile, -1)?;
    retire(txn, tenant, hash, chunk.generation)
}

/// Points a chunk's record at a new copy, and retires the old one.
pub(in crate::rules) fn replace(
    txn: &mut Txn<'_>,
    (tenant, hash): (TenantId, Sha256),
    row: Chunk,
    written: WrittenChunk,
) -> Result<Chunk, TableError> {
    let growth = i64::from(written.stored_size) - i64::from(row.stored_size);
    quota::count_stored(txn, tenant, growth)?;
    content::count_profile(txn, tenant, row.profile, -1)?;
    content::count_profile(txn, tenant, written.profile, 1)?;
    retire(txn, tenant, hash, row.generation)?;
    table::delete::<LostChunks>(txn.tables, &(tenant, hash))?;
    let WrittenChunk { generation, stored_size, profile } = written;
    let row = Chunk { generation, stored_size, profile, ..row };
    table::put::<Chunks>(txn.tables, &(tenant, hash), &row)?;
    Ok(row)
}

/// Queues a copy's shards for deletion. If its writer could still commit it, marks it as dead.
fn retire(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    hash: Sha256,
    generation: Generation,
) -> Result<(), TableError> {
    let key = (txn.index, tenant, hash, generation);
    table::put::<PendingDeletions>(txn.tables, &key, &txn.now)?;
    if table::has::<Writers>(txn.reader(), &(generation.writer(),))? {
        table::put::<DeadGenerations>(txn.tables, &(generation,), &())?;
    }
    Ok(())
}

/// Records the log index up to which the calling node has deleted shards, and drops the entries
/// that all have confirmed. A node that is out is skipped: it scans for orphans when it returns.
pub(super) fn confirm_deleted(txn: &mut Txn<'_>, up_to: u64) -> Result<u32, Abort> {
    let mut nodes = table::all::<Nodes>(txn.reader(), &())?;
    if !nodes.is_empty() {
        let is_caller = |(_, node): &&mut (_, Node)| *txn.caller == Caller::Node(node.id);
        let (key, node) = nodes.iter_mut().find(is_caller).ok_or(Refusal::WrongCaller)?;
        node.deleted_up_to = node.deleted_up_to.max(up_to);
        table::put::<Nodes>(txn.tables, key, node)?;
    }
    // Otherwise a draining node would keep shards that were replaced, and report them as live.
    let awaits_draining = txn.level()? >= feature::LAYOUT_POLICY;
    let holders =
        nodes.iter().filter(|(_, it)| it.is_in() || (awaits_draining && it.must_settle()));
    let up_to = holders.map(|(_, node)| node.deleted_up_to).min().unwrap_or(up_to);
    let mut keys = Vec::new();
    table::scan::<PendingDeletions>(txn.reader(), &(), &mut |key, _| {
        if key.0 > up_to || keys.len() >= CONFIRMED_ROWS_MAX {
            return ControlFlow::Break(());
        }
        keys.push(key);
        ControlFlow::Continue(())
    })?;
    for key in &keys {
        table::delete::<PendingDeletions>(txn.tables, key)?;
    }
    Ok(count(keys.len()))
}
