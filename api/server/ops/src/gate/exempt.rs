//! Every reader of content that does not pass the gate, each with its reason.

use bytes::Bytes;
use chunkstore::{ChunkKey, GetError, KnownChunk, VerifiedChunk};
use futures_util::stream::{Stream, TryStreamExt};
use node_base::{FileId, TenantId};
use raft_meta::query::version::NumberedVersion;
use raft_meta::table::item::{ChunkRef, Content};

use super::content::{FileVersion, OpenContent, Priority, ReadFor, read};
use crate::call::{Call, Ops};
use crate::error::OpError;

/// An eDiscovery export is evidence, so it holds every version as it was.
pub(crate) fn open_for_ediscovery(
    ops: &Ops,
    call: &Call,
    file: FileId,
    numbered: NumberedVersion,
) -> OpenContent {
    OpenContent::new(FileVersion::new(ops, call, file, numbered), None)
}

/// A backup or a tenant's archive must be complete, because a verdict can be wrong.
pub(crate) async fn read_for_backup(ops: &Ops, key: &ChunkKey) -> Result<Bytes, GetError> {
    ops.store.get_in_background(key).await
}

/// The same for several chunks.
pub(crate) async fn read_many_for_backup(
    ops: &Ops,
    chunks: &[KnownChunk],
) -> Vec<Result<Bytes, GetError>> {
    ops.store.get_many_in_background(chunks).await
}

/// The virus scanner produces the verdict.
pub(crate) fn read_for_scan(
    ops: &Ops,
    tenant: TenantId,
    content: Content,
    size: u64,
) -> impl Stream<Item = Result<Bytes, OpError>> + use<> {
    read(ops, ReadFor::Node(tenant), content, 0..size, Priority::Background)
        .map_ok(|chunk| chunk.plain)
}

/// An upload is assembled from its parts or its base version. Those bytes stay on the node, and the
/// result is scanned as new content. A user can thus replace an infected file with a cleaned one.
pub(crate) fn read_for_upload(
    ops: &Ops,
    tenant: TenantId,
    chunks: Vec<ChunkRef>,
) -> impl Stream<Item = Result<Bytes, OpError>> + use<> {
    let size = chunks.iter().map(|chunk| u64::from(chunk.size)).sum();
    read(ops, ReadFor::Node(tenant), Content::Inline(chunks), 0..size, Priority::Foreground)
        .map_ok(|chunk| chunk.plain)
}

/// Text and previews are computed on the node. The gate applies when they are delivered: a preview
/// needs an [`OpenContent`], and a search asks [`Ops::withheld_files`].
pub(crate) async fn read_for_derived(
    ops: &Ops,
    keys: Vec<ChunkKey>,
) -> Vec<Result<VerifiedChunk, GetError>> {
    ops.get_chunks(keys).await
}
