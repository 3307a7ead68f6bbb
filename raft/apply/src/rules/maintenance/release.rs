//! Cleans up after purged items and shares, deleted users, and dropped manifests (the paged chunk
//! lists of files and uploads), in bounded steps. Each chunk reference is released exactly once.

use std::ops::ControlFlow;

use node_base::{Generation, Sha256, TenantId, UploadId};
use raft_schema::table::chunk::DeadGenerations;
use raft_schema::table::item::{ManifestPage, ManifestPages, Manifests};
use raft_schema::table::upload::{DroppedManifests, MissingChunk, MissingChunks, Writers};
use raft_schema::table::{self, Key, Table};
use raft_schema::tables::{Reader, TableError};

use super::{count, shares, users};
use crate::rules::{Abort, Txn, antivirus, content, item, second_stage};

/// Releases rows until `limit` of them were touched; the last page may go beyond it.
pub(super) fn run(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    let mut worked = item::release_purges(txn, limit)?;
    worked += second_stage::usage::continue_exempting(txn, limit.saturating_sub(worked))?;
    worked += shares::release(txn, limit.saturating_sub(worked))?;
    worked += users::release(txn, limit.saturating_sub(worked))?;
    worked += release_manifests(txn, limit.saturating_sub(worked))?;
    worked += prune_dead(txn, limit.saturating_sub(worked))?;
    Ok(worked)
}

type FirstRow<T> = Option<(<T as Table>::Key, <T as Table>::Row)>;

fn first<T: Table>(tables: &dyn Reader, prefix: &impl Key) -> Result<FirstRow<T>, TableError> {
    let mut found = None;
    table::scan::<T>(tables, prefix, &mut |key, row| {
        found = Some((key, row));
        ControlFlow::Break(())
    })?;
    Ok(found)
}

fn release_manifests(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let mut worked = 0;
    while worked < limit {
        let Some((key, ())) = first::<DroppedManifests>(txn.reader(), &())? else { break };
        worked += release_pages(txn, key, limit - worked)?;
    }
    Ok(worked)
}

fn release_pages(
    txn: &mut Txn<'_>,
    key: (TenantId, UploadId),
    limit: u32,
) -> Result<u32, TableError> {
    let mut worked = 0;
    while let Some((at, row)) = first::<ManifestPages>(txn.reader(), &key)? {
        if worked >= limit {
            return Ok(worked);
        }
        worked += release_page(txn, key, &row)?;
        table::delete::<ManifestPages>(txn.tables, &at)?;
    }
    if worked < limit {
        table::delete::<Manifests>(txn.tables, &key)?;
        antivirus::remove_with_manifest(txn, &key)?;
        table::delete::<DroppedManifests>(txn.tables, &key)?;
        worked += 1;
    }
    Ok(worked)
}

fn release_page(
    txn: &mut Txn<'_>,
    (tenant, id): (TenantId, UploadId),
    page: &ManifestPage,
) -> Result<u32, TableError> {
    let manifest = table::get::<Manifests>(txn.reader(), &(tenant, id))?;
    let share = manifest.ok_or(TableError::Invariant("a dropped manifest is missing"))?.share;
    for chunk in page.chunks.iter().flatten() {
        if !take_missing(txn, &(tenant, id, chunk.hash))? {
            content::unref_chunk(txn, tenant, share, chunk.hash)?;
        }
    }
    Ok(1 + count(page.chunks.len()))
}

/// Returns whether this occurrence of a chunk was never uploaded, and so holds no reference. Other
/// occurrences may hold one, so each call consumes one from the count of missing ones.
fn take_missing(txn: &mut Txn<'_>, key: &(TenantId, UploadId, Sha256)) -> Result<bool, TableError> {
    let Some(want) = table::get::<MissingChunks>(txn.reader(), key)? else { return Ok(false) };
    if want.count > 1 {
        table::put::<MissingChunks>(
            txn.tables,
            key,
            &MissingChunk { count: want.count - 1, ..want },
        )?;
    } else {
        table::delete::<MissingChunks>(txn.tables, key)?;
    }
    Ok(true)
}

/// A discarded chunk copy (a dead generation) needs its tombstone only while its writer, a lease
/// or an upload, could still commit it. Each open writer is skipped with one seek.
fn prune_dead(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let mut worked = 0;
    let mut from = Generation(0);
    while worked < limit {
        let mut next = None;
        table::scan_from::<DeadGenerations>(
            txn.reader(),
            &(),
            &(from,),
            &mut |(generation,), ()| {
                next = Some(generation);
                ControlFlow::Break(())
            },
        )?;
        let Some(generation) = next else { break };
        if table::has::<Writers>(txn.reader(), &(generation.writer(),))? {
            let Some(next_writer) = Generation::new(generation.writer() + 1, 0) else { break };
            from = next_writer;
        } else {
            table::delete::<DeadGenerations>(txn.tables, &(generation,))?;
            from = generation;
            worked += 1;
        }
    }
    Ok(worked)
}
