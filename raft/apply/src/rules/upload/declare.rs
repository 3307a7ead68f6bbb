//! Naming chunks: which are here and pinned now, and which have to be sent.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{Sha256, TenantId, UploadId, limits};
use raft_meta::query::version::{self, Which};
use raft_meta::query::{Denied, chunk};
use raft_schema::command::Declared;
use raft_schema::outcome::{Answer, Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::upload::{Cutting, Destination, Upload, Uploads, Want, Wants};

use super::pages::Pages;
use super::{create, open_session};
use crate::rules::{Step, Stop, content};

pub(super) fn run(
    step: &mut Step<'_>,
    id: UploadId,
    first: Option<u64>,
    chunks: &[Declared],
) -> Result<Answer, Stop> {
    let (tenant, mut upload) = open_session(step, id)?;
    if upload.cutting != Cutting::Content {
        return Err(content::rule(
            "chunks",
            "cannot be declared in a session with a fixed chunk_size",
        )
        .into());
    }
    let first = first.unwrap_or(upload.chunks);
    let missing = declare(step, (tenant, id), &mut upload, first, chunks)?;
    upload.active_at = step.now;
    table::put::<Uploads>(step.tables, &(tenant, id), &upload)?;
    Ok(create::answer(id, &upload, missing))
}

/// Declares the chunks from the index `first` on. Those that are declared already have to be the
/// same and stay; the others are appended. Answers the first index of each different chunk that is
/// wanted, unless it stands before `first`.
pub(super) fn declare(
    step: &mut Step<'_>,
    key: (TenantId, UploadId),
    upload: &mut Upload,
    first: u64,
    chunks: &[Declared],
) -> Result<Vec<u64>, Stop> {
    check(upload, first, chunks)?;
    let again = usize::try_from(upload.chunks - first).unwrap_or(usize::MAX).min(chunks.len());
    let (again, fresh) = chunks.split_at(again);
    let mut pages = Pages::of(key);
    for (chunk, index) in again.iter().zip(first..) {
        let known = pages.chunk_at(step, index)?;
        if known.is_none_or(|known| (known.hash, known.size) != (chunk.hash, chunk.size)) {
            return Err(content::rule(
                "chunks",
                "a different chunk is already declared at this index",
            )
            .into());
        }
    }
    check_sum(upload, fresh)?;
    let groups = group(upload.chunks, fresh)?;
    pages.append(step, upload, fresh)?;
    // Who declares nothing need not be told anything.
    let told = if groups.is_empty() { None } else { told(step, upload)? };
    for (hash, group) in groups {
        let is_told = told.as_ref().is_none_or(|told| told.contains(&hash));
        settle(step, key, upload, (hash, is_told), group)?;
    }
    wanted_of(step, key, first, chunks)
}

fn check(upload: &Upload, first: u64, chunks: &[Declared]) -> Result<(), Refusal> {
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

/// Chunks beyond the file's size can never be completed; and far more chunks than any way of
/// cutting gives would only fill the tables.
fn check_sum(upload: &Upload, fresh: &[Declared]) -> Result<(), Refusal> {
    let bytes: u64 = fresh.iter().map(|chunk| u64::from(chunk.size)).sum();
    if upload.bytes + bytes > upload.size {
        return Err(content::rule("chunks", "the chunk sizes add up to more than file_size"));
    }
    let max = limits::UPLOAD_CHUNKS_MIN + upload.size / limits::UPLOAD_BYTES_PER_CHUNK;
    if upload.chunks + fresh.len() as u64 > max {
        return Err(Refusal::invalid("chunks", Invalid::TooMany { max }));
    }
    Ok(())
}

/// A chunk as often as one command declares it.
fn group(first: u64, chunks: &[Declared]) -> Result<BTreeMap<Sha256, Want>, Refusal> {
    let mut groups: BTreeMap<Sha256, Want> = BTreeMap::new();
    for (chunk, index) in chunks.iter().zip(first..) {
        let new = Want { size: chunk.size, first: index, count: 0 };
        let group = groups.entry(chunk.hash).or_insert(new);
        if group.size != chunk.size {
            return Err(two_sizes());
        }
        group.count += 1;
    }
    Ok(groups)
}

fn two_sizes() -> Refusal {
    content::rule("chunks", "the same SHA-256 is declared with different sizes")
}

/// The chunks that the caller may be told are here; nothing for all that the share shows. Who may
/// not READ everything in it is told of those of the file that it replaces, as far as it may READ
/// that: else a hash, or a guess at one, would bring what lies in closed folders. Of a long file
/// these are the first pieces: everybody waits while this reads them.
fn told(step: &Step<'_>, upload: &Upload) -> Result<Option<BTreeSet<Sha256>>, Stop> {
    let tables = step.reader();
    let viewer = step.viewer()?;
    if chunk::may_be_told(tables, &viewer, upload.share)? {
        return Ok(None);
    }
    let mut told = BTreeSet::new();
    let Destination::Replace { file, .. } = &upload.destination else { return Ok(Some(told)) };
    let version = match version::get(tables, &viewer, *file, Which::Current) {
        Ok(numbered) => numbered.version,
        Err(Denied::Refused(_)) => return Ok(Some(told)),
        Err(Denied::Failed(error)) => return Err(error.into()),
    };
    let mut from = Some(0);
    while let Some(first) = from.filter(|first| *first < limits::DECLARED_CHUNKS_MAX as u64) {
        let page = version::chunks(tables, viewer.tenant(), &version.content, first)?;
        let Some(page) = page else { break };
        told.extend(page.chunks.iter().map(|chunk| chunk.hash));
        from = page.next;
    }
    Ok(Some(told))
}

/// References the chunk where the share's dedup scope shows it, or wants it.
fn settle(
    step: &mut Step<'_>,
    (tenant, id): (TenantId, UploadId),
    upload: &mut Upload,
    (hash, is_told): (Sha256, bool),
    group: Want,
) -> Result<(), Stop> {
    let key = (tenant, id, hash);
    let before = table::get::<Wants>(step.reader(), &key)?;
    let known = chunk::visible(step.reader(), tenant, upload.share, hash)?.filter(|_| is_told);
    let sizes = [known.map(|chunk| chunk.size), before.as_ref().map(|want| want.size)];
    if sizes.into_iter().flatten().any(|size| size != group.size) {
        return Err(two_sizes().into());
    }
    upload.wanted -= u64::from(before.is_some());
    let first = before.as_ref().map_or(group.first, |want| want.first);
    let count = group.count + before.map_or(0, |want| want.count);
    if known.is_some() {
        content::refer_to(step, tenant, upload.share, hash, count)?;
        table::delete::<Wants>(step.tables, &key)?;
    } else {
        upload.wanted += 1;
        let want = Want { size: group.size, first, count };
        table::put::<Wants>(step.tables, &key, &want)?;
    }
    Ok(())
}

fn wanted_of(
    step: &Step<'_>,
    (tenant, id): (TenantId, UploadId),
    first: u64,
    chunks: &[Declared],
) -> Result<Vec<u64>, Stop> {
    let mut missing = BTreeSet::new();
    for chunk in chunks {
        let want = table::get::<Wants>(step.reader(), &(tenant, id, chunk.hash))?;
        missing.extend(want.map(|want| want.first).filter(|index| *index >= first));
    }
    Ok(missing.into_iter().collect())
}
