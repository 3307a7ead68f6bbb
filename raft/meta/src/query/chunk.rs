//! Queries about chunk records, for reads, deduplication, re-encoding and garbage collection.
//!
//! Each write of a chunk has its own *generation*, which names its writer: an upload session or a
//! node that writes for itself. Shards may be deleted only if their generation is not and cannot
//! become committed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use node_base::{
    FileId, Generation, Permission, PermissionSet, Profile, Sha256, ShareId, TenantId, Timestamp,
    limits,
};
use raft_schema::table;
use raft_schema::table::acl::ItemsWithAcl;
use raft_schema::table::chunk::{
    BackupPins, Chunk, Chunks, DeadGenerations, LostChunks, PendingDeletions, ProfileCounts,
    ShareChunks, UnreferencedChunks,
};
use raft_schema::table::cluster::{DesiredRole, Layouts, Nodes};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::{DedupScope, Tenants};
use raft_schema::table::upload::Writers;
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use super::version::{self, VersionSelector};
use crate::access::{FilterCache, Viewer};

/// Returns a chunk's record. Use [`visible`] for anything that a client learns.
pub fn present(
    tables: &dyn Reader,
    tenant: TenantId,
    hash: Sha256,
) -> Result<Option<Chunk>, TableError> {
    table::get::<Chunks>(tables, &(tenant, hash))
}

/// Like [`present`], unless the chunk is lost.
pub fn intact(
    tables: &dyn Reader,
    tenant: TenantId,
    hash: Sha256,
) -> Result<Option<Chunk>, TableError> {
    let lost = table::get::<LostChunks>(tables, &(tenant, hash))?;
    Ok(present(tables, tenant, hash)?.filter(|chunk| lost != Some(chunk.generation)))
}

/// Like [`intact`], if the tenant's deduplication scope reveals the chunk to this share.
pub fn visible(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
    hash: Sha256,
) -> Result<Option<Chunk>, TableError> {
    let settings = table::get::<Tenants>(tables, &(tenant,))?.map(|tenant| tenant.settings);
    let is_in_scope = match settings.map(|settings| settings.dedup_scope) {
        Some(DedupScope::Tenant) => true,
        Some(DedupScope::Share) => table::has::<ShareChunks>(tables, &(tenant, share, hash))?,
        None => false,
    };
    if is_in_scope { intact(tables, tenant, hash) } else { Ok(None) }
}

/// In a share with more ACLs, [`may_probe`] returns `false`.
const ACLS_MAX: usize = 1_000;

/// Returns whether an uploader may learn which chunks are [`visible`]. That reveals file contents,
/// so it takes READ on the entire share, or tenant-wide deduplication. A guest never may, nor does
/// the tenant's setting extend a token's limit.
pub fn may_probe(tables: &dyn Reader, viewer: &Viewer, share: ShareId) -> Result<bool, TableError> {
    if viewer.is_guest() {
        return Ok(false);
    }
    let tenant = viewer.tenant();
    let settings = table::get::<Tenants>(tables, &(tenant,))?.map(|tenant| tenant.settings);
    if settings.is_some_and(|settings| settings.dedup_scope == DedupScope::Tenant) {
        let is_rooted = viewer.limit().is_some_and(|limit| limit.root.is_some());
        return Ok(!is_rooted && !viewer.limit_lacks(Permission::Read));
    }
    let reads = |mask: PermissionSet| mask.contains(Permission::Read);
    let mut memo = FilterCache::new(viewer);
    let root = memo.folder(tables, share, None)?;
    if !root.is_some_and(|root| root.inherited_masks().into_iter().all(reads)) {
        return Ok(false);
    }
    let with_acl = table::some::<ItemsWithAcl>(tables, &(tenant, share), ACLS_MAX + 1)?;
    if with_acl.len() > ACLS_MAX {
        return Ok(false);
    }
    for (_, _, id) in with_acl {
        let below = match id {
            ItemId::Folder(folder) => memo.folder(tables, share, Some(folder))?,
            ItemId::File(_) => None,
        };
        let below = below.is_none_or(|below| below.inherited_masks().into_iter().all(reads));
        if !below || !memo.mask(tables, id)?.is_none_or(reads) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the chunks that an upload may reuse without sending them, or `None` for all that are
/// [`visible`]. Without READ on the whole share, a guessed hash would yield restricted content, so
/// only the replaced file counts, if readable. Only its first chunks are read, because apply is
/// serial.
pub fn dedup_candidates(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
    replaced: Option<FileId>,
) -> Result<Option<BTreeSet<Sha256>>, TableError> {
    if may_probe(tables, viewer, share)? {
        return Ok(None);
    }
    let mut allowed = BTreeSet::new();
    let Some(file) = replaced else { return Ok(Some(allowed)) };
    let version = match version::get(tables, viewer, file, VersionSelector::Current) {
        Ok(numbered) => numbered.version,
        Err(Denied::Refused(_)) => return Ok(Some(allowed)),
        Err(Denied::Failed(error)) => return Err(error),
    };
    let mut from = Some(0);
    while let Some(first) = from.filter(|first| *first < limits::DECLARED_CHUNKS_MAX as u64) {
        let page = version::chunks(tables, viewer.tenant(), &version.content, first)?;
        let Some(page) = page else { break };
        allowed.extend(page.chunks.iter().map(|chunk| chunk.hash));
        from = page.next;
    }
    Ok(Some(allowed))
}

/// The state of one generation of a chunk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChunkState {
    /// Committed: its shards are kept and repaired.
    Committed,
    /// Its writer is open and may still commit it, so its shards are kept.
    Uncommitted,
    /// No record references it, and none ever will: its shards can be deleted.
    Orphaned,
}

pub fn state(
    tables: &dyn Reader,
    tenant: TenantId,
    hash: Sha256,
    generation: Generation,
) -> Result<ChunkState, TableError> {
    let record = present(tables, tenant, hash)?;
    if record.is_some_and(|chunk| chunk.generation == generation) {
        return Ok(ChunkState::Committed);
    }
    let open = table::has::<Writers>(tables, &(generation.writer(),))?;
    let is_dead = table::has::<DeadGenerations>(tables, &(generation,))?;
    Ok(if open && !is_dead { ChunkState::Uncommitted } else { ChunkState::Orphaned })
}

/// A chunk that is unreferenced or pending deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GarbageChunk {
    /// The log index at which it entered that state.
    pub index: u64,
    pub tenant: TenantId,
    pub hash: Sha256,
    pub generation: Generation,
    /// When its record was removed.
    pub at: Option<Timestamp>,
}

/// Returns up to `limit` chunks that became unreferenced before this log index, oldest first.
pub fn unreferenced(
    tables: &dyn Reader,
    before: u64,
    limit: usize,
) -> Result<Vec<GarbageChunk>, TableError> {
    let mut keys = Vec::new();
    table::scan::<UnreferencedChunks>(tables, &(), &mut |key, ()| {
        if key.0 >= before || keys.len() >= limit {
            return ControlFlow::Break(());
        }
        keys.push(key);
        ControlFlow::Continue(())
    })?;
    let mut chunks = Vec::new();
    for (index, tenant, hash) in keys {
        let chunk = present(tables, tenant, hash)?;
        let generation = chunk.map(|chunk| chunk.generation);
        chunks.extend(generation.map(|generation| GarbageChunk {
            index,
            tenant,
            hash,
            generation,
            at: None,
        }));
    }
    Ok(chunks)
}

/// Returns up to `limit` chunks whose records were removed after one log index and up to another.
pub fn pending_deletions(
    tables: &dyn Reader,
    after: u64,
    up_to: u64,
    limit: usize,
) -> Result<Vec<GarbageChunk>, TableError> {
    let mut chunks = Vec::new();
    let from = (after.saturating_add(1),);
    table::scan_from::<PendingDeletions>(
        tables,
        &(),
        &from,
        &mut |(index, tenant, hash, generation), at| {
            if index > up_to || chunks.len() >= limit {
                return ControlFlow::Break(());
            }
            chunks.push(GarbageChunk { index, tenant, hash, generation, at: Some(at) });
            ControlFlow::Continue(())
        },
    )?;
    Ok(chunks)
}

/// The erasure coding that chunks should have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CodingPolicy {
    /// The data and parity shard counts (profile) for the newest layout (list of drives).
    pub wanted: Profile,
    /// A node is marked out (excluded from placement), and may return.
    pub has_node_out: bool,
}

impl CodingPolicy {
    /// While a node is out, only chunks with too little parity are re-encoded. Otherwise all would
    /// be rewritten twice: when it leaves and when it returns.
    pub fn needs_reencoding(self, profile: Profile) -> bool {
        profile != self.wanted && (self.wanted.parity > profile.parity || !self.has_node_out)
    }
}

/// Returns `None` before the first layout.
pub fn coding(tables: &dyn Reader) -> Result<Option<CodingPolicy>, TableError> {
    let mut newest = None;
    table::scan_back::<Layouts>(tables, &(), &mut |_, layout| {
        newest = Some(layout);
        ControlFlow::Break(())
    })?;
    let nodes = table::all::<Nodes>(tables, &())?;
    let has_node_out = nodes.iter().any(|(_, node)| {
        matches!(node.desired_role, DesiredRole::MayVote | DesiredRole::Learns) && node.is_out
    });
    Ok(newest.map(|layout| CodingPolicy { wanted: layout.profile(), has_node_out }))
}

/// Counts the chunks of all tenants by profile.
pub fn profile_counts(tables: &dyn Reader) -> Result<BTreeMap<Profile, u64>, TableError> {
    let mut coded = BTreeMap::new();
    table::scan::<ProfileCounts>(tables, &(), &mut |(_, data, parity), count| {
        *coded.entry(Profile { data, parity }).or_default() += count;
        ControlFlow::Continue(())
    })?;
    Ok(coded)
}

/// The backlog of garbage collection. Chunks are counted up to [`GC_COUNT_MAX`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct GcStatus {
    pub unreferenced: u64,
    pub pending_deletion: u64,
    /// Running backups, which delay collection.
    pub pins: u64,
    pub lost: u64,
    /// Whether more may be lost: a check of all referenced chunks has not finished.
    pub is_check_pending: bool,
}

/// Keeps a status request from counting millions of rows.
pub const GC_COUNT_MAX: u64 = 100_000;

pub fn gc_status(tables: &dyn Reader, now: Timestamp) -> Result<GcStatus, TableError> {
    let pins = table::all::<BackupPins>(tables, &())?;
    let counted = GC_COUNT_MAX as usize;
    Ok(GcStatus {
        unreferenced: table::some::<UnreferencedChunks>(tables, &(), counted)?.len() as u64,
        pending_deletion: table::some::<PendingDeletions>(tables, &(), counted)?.len() as u64,
        pins: pins.iter().filter(|(_, until)| *until > now).count() as u64,
        lost: table::some::<LostChunks>(tables, &(), counted)?.len() as u64,
        is_check_pending: super::lost::pending_check(tables)?.is_some(),
    })
}

/// Chunk records of all tenants, in key order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    pub chunks: Vec<(TenantId, Sha256, Chunk)>,
    /// The next page's `after`, or `None` at the end.
    pub next: Option<(TenantId, Sha256)>,
}

/// Examines up to `rows` records, and returns the referenced chunks that `is_wanted` accepts.
pub fn scan(
    tables: &dyn Reader,
    after: Option<(TenantId, Sha256)>,
    rows: usize,
    is_wanted: impl Fn(&Chunk) -> bool,
) -> Result<Page, TableError> {
    let mut page = Page { chunks: Vec::new(), next: None };
    let mut examined = 0;
    let mut on_row = |key: (TenantId, Sha256), chunk: Chunk| {
        if Some(key) == after {
            return ControlFlow::Continue(());
        }
        examined += 1;
        if chunk.unreferenced_at.is_none() && is_wanted(&chunk) {
            page.chunks.push((key.0, key.1, chunk));
        }
        if examined < rows {
            return ControlFlow::Continue(());
        }
        page.next = Some(key);
        ControlFlow::Break(())
    };
    match after {
        Some(after) => table::scan_from::<Chunks>(tables, &(), &after, &mut on_row)?,
        None => table::scan::<Chunks>(tables, &(), &mut on_row)?,
    }
    Ok(page)
}

/// Like [`scan`], without lost chunks.
pub fn scan_intact(
    tables: &dyn Reader,
    after: Option<(TenantId, Sha256)>,
    rows: usize,
    is_wanted: impl Fn(&Chunk) -> bool,
) -> Result<Page, TableError> {
    let Page { chunks, next } = scan(tables, after, rows, is_wanted)?;
    let mut found = Vec::with_capacity(chunks.len());
    for known in chunks {
        found.extend(intact(tables, known.0, known.1)?.map(|_| known));
    }
    Ok(Page { chunks: found, next })
}

/// Returns up to `rows` lost chunks.
pub fn lost(
    tables: &dyn Reader,
    after: Option<(TenantId, Sha256)>,
    rows: usize,
) -> Result<Page, TableError> {
    let mut keys = Vec::new();
    let mut on_row = |key, _| {
        keys.extend((Some(key) != after).then_some(key));
        if keys.len() < rows { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    };
    match after {
        Some(after) => table::scan_from::<LostChunks>(tables, &(), &after, &mut on_row)?,
        None => table::scan::<LostChunks>(tables, &(), &mut on_row)?,
    }
    let next = keys.last().copied().filter(|_| keys.len() == rows);
    let mut chunks = Vec::new();
    for (tenant, hash) in keys {
        chunks.extend(present(tables, tenant, hash)?.map(|chunk| (tenant, hash, chunk)));
    }
    Ok(Page { chunks, next })
}
