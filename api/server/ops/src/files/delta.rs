//! Access to an upload session's base version, so that a client sends only what it changed.
//!
//! The base is always a version of the file that the session replaces, and using it requires READ
//! on that file. No content leaves the node, so these reads are neither downloads nor egress.

use std::ops::Range;

use bytes::Bytes;
use futures_util::TryStreamExt;
use node_base::{TenantId, UploadId, limits};
use raft_meta::access::Viewer;
use raft_meta::command::ChunkSpec;
use raft_meta::command::upload::Declare;
use raft_meta::outcome::{Expired, Invalid, ResourceKind, UploadOutput};
use raft_meta::query::Denied;
use raft_meta::query::version::{self, VersionSelector};
use raft_meta::table::item::{ChunkRef, Content, Version};
use raft_meta::table::upload::{Chunking, Destination, UploadState};
use raft_meta::{Reader, Refusal};

use super::{Files, Operation};
use crate::call::Call;
use crate::error::OpError;
use crate::gate::exempt;

/// Ranges of the base version that lie this close together are read as one span.
const GAP_MAX: u64 = limits::CDC_AVG as u64;
/// The spans that one request may read, and the bytes of the chunks that they touch.
const SPANS_MAX: usize = 128;
const READ_BYTES_MAX: u64 = limits::BATCH_BYTES_MAX as u64;

/// Consecutive chunks of the base version, followed by other chunks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BaseSegment {
    pub base_index: u64,
    pub base_count: u32,
    pub chunks: Vec<ChunkSpec>,
}

/// Consecutive chunks of the base version, and the offset of the first.
struct Span {
    offset: u64,
    chunks: Vec<ChunkRef>,
}

impl Files<'_> {
    /// Like [`Self::declare_chunks`], with chunks given by their position in the base version.
    pub async fn declare_from_base(
        &self,
        upload: UploadId,
        segments: Vec<BaseSegment>,
    ) -> Result<UploadOutput, OpError> {
        let declare = async {
            // Without the idempotency key: the response depends on the command's result alone.
            let reader = Call::new(self.call.actor.clone());
            let chunks = self.ops.query(&reader, move |tables, viewer| {
                let base = base_version(tables, viewer, upload)?;
                expand(tables, viewer.tenant(), &base.content, segments)
            });
            match chunks.await {
                Ok(chunks) => {
                    self.ops.propose(self.call, Declare { upload, first: None, chunks }).await
                }
                // A retry gets its first result, even if the base version is gone by now.
                Err(error @ OpError::Refused(_)) => {
                    self.ops.stored_output_or(self.call, error).await
                }
                Err(error) => Err(error),
            }
        };
        self.run(Operation::DeclareChunks, declare).await
    }

    /// Returns the bytes of each range of a session's base version, in the order given.
    pub async fn read_base(
        &self,
        upload: UploadId,
        ranges: Vec<Range<u64>>,
    ) -> Result<Vec<Bytes>, OpError> {
        let read = async {
            let (reader, merged) = (Call::new(self.call.actor.clone()), merge(ranges.clone()));
            let spans = self.ops.query(&reader, move |tables, viewer| {
                let base = base_version(tables, viewer, upload)?;
                locate(tables, viewer.tenant(), &base, &merged)
            });
            let mut loaded: Vec<(u64, Bytes)> = Vec::new();
            for Span { offset, chunks } in spans.await? {
                let pieces = exempt::read_for_upload(self.ops, self.call.tenant(), chunks);
                let pieces: Vec<Bytes> = Box::pin(pieces).try_collect().await?;
                loaded.push((offset, Bytes::from(pieces.concat())));
            }
            let slices: Option<Vec<Bytes>> =
                ranges.iter().map(|range| slice(&loaded, range)).collect();
            slices.ok_or_else(|| OpError::from(outside_base()))
        };
        self.run(Operation::Open, read).await
    }
}

fn invalid(field: &'static str, rule: &str) -> Refusal {
    Refusal::invalid(field, Invalid::Rule(rule.to_owned()))
}

fn outside_base() -> Refusal {
    invalid("blocks", "must lie within the base version")
}

/// Returns the base version of the viewer's open session, if the viewer may read it.
fn base_version(tables: &dyn Reader, viewer: &Viewer, upload: UploadId) -> Result<Version, Denied> {
    let row = raft_meta::query::upload::own(tables, viewer, upload)?;
    let row = row.ok_or(Refusal::NotFound(ResourceKind::Upload))?;
    if row.state != UploadState::Open {
        return Err(Refusal::Expired(Expired::Upload).into());
    }
    // Only declared chunks have a hash that a rebuilt chunk can be verified against.
    let (Destination::Replace { file, base: Some(base) }, Chunking::Content) =
        (row.destination, row.chunking)
    else {
        let rule = "a delta needs a session with `chunks`, `replace_file_id` and `base_version_id`";
        return Err(invalid("base_version_id", rule).into());
    };
    Ok(version::get(tables, viewer, file, VersionSelector::Id(base))?.version)
}

/// Returns the chunks that segments stand for.
fn expand(
    tables: &dyn Reader,
    tenant: TenantId,
    content: &Content,
    segments: Vec<BaseSegment>,
) -> Result<Vec<ChunkSpec>, Denied> {
    let count = |segment: &BaseSegment| u64::from(segment.base_count) + segment.chunks.len() as u64;
    if segments.iter().map(count).sum::<u64>() > limits::DECLARED_CHUNKS_MAX as u64 {
        let rule = format!("must have at most {} chunks in total", limits::DECLARED_CHUNKS_MAX);
        return Err(invalid("segments", &rule).into());
    }
    let mut declared = Vec::new();
    for BaseSegment { mut base_index, base_count, chunks } in segments {
        let mut left = base_count as usize;
        while left > 0 {
            let skipped = base_index % limits::MANIFEST_PAGE as u64;
            let page = version::chunks(tables, tenant, content, base_index - skipped)?;
            let page = page.map(|page| page.chunks).unwrap_or_default();
            let taken = page.iter().skip(skipped as usize).take(left);
            let before = declared.len();
            declared.extend(taken.map(|chunk| ChunkSpec { hash: chunk.hash, size: chunk.size }));
            let added = declared.len() - before;
            if added == 0 {
                return Err(invalid("segments", "must lie within the base version").into());
            }
            base_index += added as u64;
            left -= added;
        }
        declared.extend(chunks);
    }
    Ok(declared)
}

/// Sorts ranges, and joins those that overlap or lie close together.
fn merge(mut ranges: Vec<Range<u64>>) -> Vec<Range<u64>> {
    ranges.sort_unstable_by_key(|range| range.start);
    let mut merged: Vec<Range<u64>> = Vec::new();
    for range in ranges {
        match merged.last_mut() {
            Some(last) if range.start <= last.end.saturating_add(GAP_MAX) => {
                last.end = last.end.max(range.end);
            }
            _ => merged.push(range),
        }
    }
    merged
}

/// Returns the chunks that cover each range.
fn locate(
    tables: &dyn Reader,
    tenant: TenantId,
    base: &Version,
    ranges: &[Range<u64>],
) -> Result<Vec<Span>, Denied> {
    let too_many = || Denied::from(invalid("blocks", "are too scattered; send fewer chunks"));
    if ranges.len() > SPANS_MAX {
        return Err(too_many());
    }
    let (mut spans, mut total) = (Vec::new(), 0);
    for range in ranges {
        if range.is_empty() || range.end > base.size {
            return Err(outside_base().into());
        }
        let mut span = Span { offset: 0, chunks: Vec::new() };
        let mut next = version::page_of_byte(tables, tenant, &base.content, range.start)?;
        while let Some(page) = next.take() {
            let mut end = page.offset;
            for chunk in page.chunks {
                let start = end;
                end += u64::from(chunk.size);
                if start < range.end && end > range.start {
                    span.offset = if span.chunks.is_empty() { start } else { span.offset };
                    total += end - start;
                    span.chunks.push(chunk);
                }
            }
            if total > READ_BYTES_MAX {
                return Err(too_many());
            }
            if let Some(from) = page.next.filter(|_| end < range.end) {
                next = version::chunks(tables, tenant, &base.content, from)?;
            }
        }
        spans.push(span);
    }
    Ok(spans)
}

/// Returns a range from the first loaded span that contains all of it.
fn slice(loaded: &[(u64, Bytes)], range: &Range<u64>) -> Option<Bytes> {
    loaded.iter().find_map(|(offset, bytes)| {
        let (from, to) = (range.start.checked_sub(*offset)?, range.end.checked_sub(*offset)?);
        (from <= to && to <= bytes.len() as u64).then(|| bytes.slice(from as usize..to as usize))
    })
}
