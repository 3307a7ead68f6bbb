//! Deduplicates the chunk hashes that a client declares for an upload. A stored chunk is referenced
//! at once, which protects it from garbage collection. Any other is *wanted*: it must be sent.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{Sha256, TenantId, UploadId, limits};
use raft_meta::query::chunk;
use raft_schema::command::ChunkSpec;
use raft_schema::field;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::upload::{
    Chunking, Destination, MissingChunk, MissingChunks, Upload, Uploads,
};

use super::pages::Pages;
use super::{create, open_session};
use crate::rules::{Abort, Txn, content};

pub(super) fn run(
    txn: &mut Txn<'_>,
    id: UploadId,
    first: Option<u64>,
    chunks: &[ChunkSpec],
) -> Result<CommandOutput, Abort> {
    let (tenant, mut upload) = open_session(txn, id)?;
    if upload.chunking != Chunking::Content {
        return Err(field::rule(
            "chunks",
            "cannot be declared in a session with a fixed chunk_size",
        )
        .into());
    }
    let first = first.unwrap_or(upload.chunks);
    let missing = declare(txn, (tenant, id), &mut upload, first, chunks)?;
    upload.active_at = txn.now;
    table::put::<Uploads>(txn.tables, &(tenant, id), &upload)?;
    Ok(create::session_status(id, &upload, missing))
}

/// Appends chunks from index `first`. Any that are already declared must match. Returns the first
/// index of each distinct wanted chunk, unless that is below `first`.
pub(super) fn declare(
    txn: &mut Txn<'_>,
    key: (TenantId, UploadId),
    upload: &mut Upload,
    first: u64,
    chunks: &[ChunkSpec],
) -> Result<Vec<u64>, Abort> {
    check(upload, first, chunks)?;
    let repeated = usize::try_from(upload.chunks - first).unwrap_or(usize::MAX).min(chunks.len());
    let (repeated, fresh) = chunks.split_at(repeated);
    let mut pages = Pages::of(key);
    for (chunk, index) in repeated.iter().zip(first..) {
        let known = pages.chunk_at(txn, index)?;
        if known.is_none_or(|known| (known.hash, known.size) != (chunk.hash, chunk.size)) {
            return Err(field::rule(
                "chunks",
                "a different chunk is already declared at this index",
            )
            .into());
        }
    }
    check_totals(upload, fresh)?;
    let groups = group_by_hash(upload.chunks, fresh)?;
    pages.append(txn, upload, fresh)?;
    let allowed = if groups.is_empty() { None } else { dedup_candidates(txn, upload)? };
    for (hash, group) in groups {
        let may_dedup = allowed.as_ref().is_none_or(|allowed| allowed.contains(&hash));
        reference_or_want(txn, key, upload, (hash, may_dedup), group)?;
    }
    wanted_of(txn, key, first, chunks)
}

fn check(upload: &Upload, first: u64, chunks: &[ChunkSpec]) -> Result<(), Refusal> {
    let max = limits::DECLARED_CHUNKS_MAX;
    if chunks.len() > max {
        return Err(Refusal::invalid("chunks", Invalid::TooMany { max: max as u64 }));
    }
    if first > upload.chunks {
        let reason = Invalid::OutOfRange { min: 0, max: upload.chunks };
        return Err(Refusal::invalid("first", reason));
    }
    chunks.iter().try_for_each(|chunk| content::check_size("chunks", chunk.size))
}

/// Refuses chunks beyond the file's size, and so many tiny ones that they would bloat the metadata.
fn check_totals(upload: &Upload, fresh: &[ChunkSpec]) -> Result<(), Refusal> {
    let bytes: u64 = fresh.iter().map(|chunk| u64::from(chunk.size)).sum();
    if upload.bytes + bytes > upload.size {
        return Err(field::rule("chunks", "the chunk sizes add up to more than file_size"));
    }
    let max = limits::UPLOAD_CHUNKS_MIN + upload.size / limits::UPLOAD_BYTES_PER_CHUNK;
    if upload.chunks + fresh.len() as u64 > max {
        return Err(Refusal::invalid("chunks", Invalid::TooMany { max }));
    }
    Ok(())
}

fn group_by_hash(
    first: u64,
    chunks: &[ChunkSpec],
) -> Result<BTreeMap<Sha256, MissingChunk>, Refusal> {
    let mut groups: BTreeMap<Sha256, MissingChunk> = BTreeMap::new();
    for (chunk, index) in chunks.iter().zip(first..) {
        let new = MissingChunk { size: chunk.size, first: index, count: 0 };
        let group = groups.entry(chunk.hash).or_insert(new);
        if group.size != chunk.size {
            return Err(size_mismatch());
        }
        group.count += 1;
    }
    Ok(groups)
}

fn size_mismatch() -> Refusal {
    field::rule("chunks", "the same SHA-256 is declared with different sizes")
}

/// See [`chunk::dedup_candidates`].
fn dedup_candidates(txn: &Txn<'_>, upload: &Upload) -> Result<Option<BTreeSet<Sha256>>, Abort> {
    let replaced = match upload.destination {
        Destination::Replace { file, .. } => Some(file),
        Destination::New { .. } => None,
    };
    Ok(chunk::dedup_candidates(txn.reader(), &txn.viewer()?, upload.share, replaced)?)
}

fn reference_or_want(
    txn: &mut Txn<'_>,
    (tenant, id): (TenantId, UploadId),
    upload: &mut Upload,
    (hash, may_dedup): (Sha256, bool),
    group: MissingChunk,
) -> Result<(), Abort> {
    let key = (tenant, id, hash);
    let before = table::get::<MissingChunks>(txn.reader(), &key)?;
    let known = chunk::visible(txn.reader(), tenant, upload.share, hash)?.filter(|_| may_dedup);
    let sizes = [known.map(|chunk| chunk.size), before.as_ref().map(|want| want.size)];
    if sizes.into_iter().flatten().any(|size| size != group.size) {
        return Err(size_mismatch().into());
    }
    upload.wanted -= u64::from(before.is_some());
    let first = before.as_ref().map_or(group.first, |want| want.first);
    let count = group.count + before.map_or(0, |want| want.count);
    if known.is_some() {
        content::ref_chunk(txn, tenant, upload.share, hash, count)?;
        table::delete::<MissingChunks>(txn.tables, &key)?;
    } else {
        upload.wanted += 1;
        let want = MissingChunk { size: group.size, first, count };
        table::put::<MissingChunks>(txn.tables, &key, &want)?;
    }
    Ok(())
}

fn wanted_of(
    txn: &Txn<'_>,
    (tenant, id): (TenantId, UploadId),
    first: u64,
    chunks: &[ChunkSpec],
) -> Result<Vec<u64>, Abort> {
    let mut missing = BTreeSet::new();
    for chunk in chunks {
        let want = table::get::<MissingChunks>(txn.reader(), &(tenant, id, chunk.hash))?;
        missing.extend(want.map(|want| want.first).filter(|index| *index >= first));
    }
    Ok(missing.into_iter().collect())
}
