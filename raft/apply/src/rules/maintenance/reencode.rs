//! Commits chunks that a node has re-encoded with another erasure-coding scheme or key, or has
//! written again because they were unreadable.
//!
//! A *generation* identifies one written copy. The new one replaces only the generation that it was
//! made from. The old shards are garbage collected after a day, so reads in progress can finish.

use node_base::TenantId;
use raft_meta::query::conversion::is_outdated;
use raft_schema::command::ReencodedChunk;
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table;
use raft_schema::table::chunk::{Chunks, DeadGenerations};
use raft_schema::table::upload::{Writer, Writers};
use raft_schema::tables::TableError;

use super::chunk_gc;
use crate::rules::{Abort, Txn};

const BATCH_CHUNKS_MAX: usize = 1_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The new copy is used only if it has another profile or a newer key.
    Reencoding,
    Repair,
}

/// Returns the unneeded copies: of chunks that are gone, unreferenced or already re-encoded.
pub(super) fn commit(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chunks: &[ReencodedChunk],
    purpose: Purpose,
) -> Result<CommandOutput, Abort> {
    let mut redundant = Vec::new();
    for chunk in chunks.iter().take(BATCH_CHUNKS_MAX) {
        let generation = chunk.written.generation;
        let writer = table::get::<Writers>(txn.reader(), &(generation.writer(),))?;
        if !matches!(writer, Some(Writer::Lease { .. })) {
            return Err(Refusal::WriterClosed.into());
        }
        if !swap_copy(txn, tenant, chunk, purpose)? {
            table::put::<DeadGenerations>(txn.tables, &(generation,), &())?;
            redundant.push((chunk.hash, generation));
        }
    }
    Ok(CommandOutput::Received { redundant })
}

/// Returns whether the record now points to the new copy.
fn swap_copy(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chunk: &ReencodedChunk,
    purpose: Purpose,
) -> Result<bool, TableError> {
    let (key, written) = ((tenant, chunk.hash), chunk.written);
    let Some(row) = table::get::<Chunks>(txn.reader(), &key)? else { return Ok(false) };
    if row.generation == written.generation {
        // A repeated command.
        return Ok(true);
    }
    // An unreferenced chunk gets the new key too: a backup or a later commit may need it.
    let converts = is_outdated(txn.reader(), tenant, row.generation)?
        && !is_outdated(txn.reader(), tenant, written.generation)?;
    let changes_profile = row.unreferenced_at.is_none() && row.profile != written.profile;
    if row.generation != chunk.from
        || !(converts || changes_profile || purpose == Purpose::Repair)
        || table::has::<DeadGenerations>(txn.reader(), &(written.generation,))?
    {
        return Ok(false);
    }
    chunk_gc::replace(txn, key, row, written)?;
    Ok(true)
}
