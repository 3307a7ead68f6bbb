//! The progress of resumable upload sessions: which chunks have arrived, and which the client must
//! still send. Only the user who opened a session can see it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use node_base::{Permission, Sha256, TenantId, Timestamp, UploadId, UserId, limits};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::item::{ChunkRef, ItemId, ManifestPages};
use raft_schema::table::upload::{
    Chunking, Destination, MissingChunks, OpenUploads, Upload, UploadState, Uploads,
};
use raft_schema::tables::{Reader, TableError};

use super::denied::Denied;
use crate::access::Viewer;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    pub upload: Upload,
    /// How many chunks the file has, as far as they are declared.
    pub chunks: u64,
    /// A chunk that occurs twice in the file counts twice.
    pub received: u64,
    /// The indexes to send, ascending. A declared chunk is listed only at its first occurrence.
    pub missing: Vec<u64>,
    pub expires_at: Timestamp,
}

/// Returns the sessions of a user that have not been closed, oldest first.
pub fn open_of_user(
    tables: &dyn Reader,
    user: (TenantId, UserId),
) -> Result<Vec<(UploadId, Upload)>, TableError> {
    let mut found = Vec::new();
    for ((tenant, _, id), _) in table::all::<OpenUploads>(tables, &user)? {
        found.extend(table::get::<Uploads>(tables, &(tenant, id))?.map(|upload| (id, upload)));
    }
    Ok(found)
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenUploadView {
    pub id: UploadId,
    pub upload: Upload,
    /// `None` if the user may not read the file that is replaced.
    pub name: Option<String>,
}

/// Lists the open sessions of the viewer's user. A limited token gets only some of them.
///
/// # Errors
/// If the token has no scope for files.
pub fn list_open(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<OpenUploadView>, Denied> {
    if !viewer.actor().scopes().contains(Scope::FilesRead) {
        return Err(Refusal::ScopeMissing(Scope::FilesRead).into());
    }
    let mut views = Vec::new();
    for (id, upload) in open_of_user(tables, (viewer.tenant(), viewer.user()))? {
        if !is_listed(tables, viewer, id, &upload)? {
            continue;
        }
        let name = match &upload.destination {
            Destination::New { name, .. } => Some(name.to_string()),
            Destination::Replace { file, .. } => {
                match Chain::of(tables, viewer.tenant(), ItemId::File(*file))? {
                    Some(chain) if viewer.mask(tables, &chain)?.contains(Permission::Read) => {
                        chain.item().map(|item| item.name.to_string())
                    }
                    _ => None,
                }
            }
        };
        views.push(OpenUploadView { id, upload, name });
    }
    Ok(views)
}

/// A session's id lets a token cancel or take over the upload. So a limited token learns only of
/// the sessions of tokens with its source, and without READ only of its own.
fn is_listed(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: UploadId,
    upload: &Upload,
) -> Result<bool, TableError> {
    let Some(caller) = viewer.actor().as_user().filter(|caller| caller.limit.is_some()) else {
        return Ok(true);
    };
    let binding = super::token::of_upload(tables, (viewer.tenant(), id), upload.active_at)?;
    let is_related = binding.is_some_and(|binding| {
        let is_own = caller.token_ids().eq(binding.token_ids);
        binding.credential == caller.source_credential()
            && (is_own || !viewer.limit_lacks(Permission::Read))
    });
    Ok(is_related && is_within_limit(tables, viewer, upload)?)
}

/// Returns a session of the viewer's user, unless the token's limit excludes its destination.
pub fn own(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: UploadId,
) -> Result<Option<Upload>, TableError> {
    let row = table::get::<Uploads>(tables, &(viewer.tenant(), id))?;
    let Some(upload) = row.filter(|upload| upload.user == viewer.user()) else { return Ok(None) };
    Ok(is_within_limit(tables, viewer, &upload)?.then_some(upload))
}

/// Returns whether the token's limit, if it has one, allows writing to a session's destination.
pub fn is_within_limit(
    tables: &dyn Reader,
    viewer: &Viewer,
    upload: &Upload,
) -> Result<bool, TableError> {
    if viewer.limit().is_none() {
        return Ok(true);
    }
    let (item, permission) = match &upload.destination {
        Destination::New { parent, .. } => (parent.map(ItemId::Folder), Permission::Create),
        Destination::Replace { file, .. } => (Some(ItemId::File(*file)), Permission::Write),
    };
    let chain = match item {
        Some(id) => Chain::of(tables, viewer.tenant(), id)?,
        None => Chain::root(tables, viewer.tenant(), upload.share)?,
    };
    Ok(!viewer.limit_lacks(permission) && chain.is_some_and(|chain| viewer.covers(&chain)))
}

/// Returns the user's session, with up to `limit` missing indexes starting at `from`. An overdue
/// session is reported as expired even before maintenance has closed it.
pub fn status(
    tables: &dyn Reader,
    now: Timestamp,
    (tenant, user): (TenantId, UserId),
    id: UploadId,
    from: u64,
    limit: usize,
) -> Result<Option<Status>, TableError> {
    let row = table::get::<Uploads>(tables, &(tenant, id))?;
    let Some(mut upload) = row.filter(|upload| upload.user == user) else { return Ok(None) };
    let expires_at = upload.expires_at();
    if upload.state == UploadState::Open && now >= expires_at {
        upload.state = UploadState::Expired;
    }
    let missing = match upload.state {
        UploadState::Open => missing(tables, tenant, id, &upload, from, limit)?,
        _ => Vec::new(),
    };
    let (chunks, received) = match upload.chunking {
        Chunking::Fixed(size) => (upload.size.div_ceil(u64::from(size)), upload.chunks),
        Chunking::Content => (upload.chunks, upload.chunks - count_missing(tables, tenant, id)?),
    };
    Ok(Some(Status { upload, chunks, received, missing, expires_at }))
}

/// Returns the declared or received chunk at this index.
pub fn chunk_at(
    tables: &dyn Reader,
    tenant: TenantId,
    id: UploadId,
    index: u64,
) -> Result<Option<ChunkRef>, TableError> {
    let page = limits::MANIFEST_PAGE as u64;
    let Ok(number) = u32::try_from(index / page) else { return Ok(None) };
    let row = table::get::<ManifestPages>(tables, &(tenant, id, number))?;
    Ok(row.and_then(|row| row.chunks.get((index % page) as usize).copied().flatten()))
}

/// Returns the first index of each declared or received chunk.
pub fn first_indexes(
    tables: &dyn Reader,
    tenant: TenantId,
    id: UploadId,
) -> Result<BTreeMap<Sha256, u64>, TableError> {
    let mut indexes = BTreeMap::new();
    table::scan::<ManifestPages>(tables, &(tenant, id), &mut |key, page| {
        let first = u64::from(key.2) * limits::MANIFEST_PAGE as u64;
        for (index, chunk) in (first..).zip(&page.chunks) {
            if let Some(chunk) = chunk {
                indexes.entry(chunk.hash).or_insert(index);
            }
        }
        ControlFlow::Continue(())
    })?;
    Ok(indexes)
}

/// Returns up to `limit` missing indexes starting at `from`, ascending.
pub fn missing(
    tables: &dyn Reader,
    tenant: TenantId,
    id: UploadId,
    upload: &Upload,
    from: u64,
    limit: usize,
) -> Result<Vec<u64>, TableError> {
    match upload.chunking {
        Chunking::Content => missing_declared(tables, tenant, id, from, limit),
        Chunking::Fixed(size) => {
            let all = upload.size.div_ceil(u64::from(size));
            missing_fixed(tables, (tenant, id), all, from, limit)
        }
    }
}

/// The rows are ordered by hash, so finding the lowest indexes takes a full scan.
fn missing_declared(
    tables: &dyn Reader,
    tenant: TenantId,
    id: UploadId,
    from: u64,
    limit: usize,
) -> Result<Vec<u64>, TableError> {
    let mut lowest = BTreeSet::new();
    table::scan::<MissingChunks>(tables, &(tenant, id), &mut |_, chunk| {
        if chunk.first >= from {
            lowest.insert(chunk.first);
        }
        if lowest.len() > limit {
            lowest.pop_last();
        }
        ControlFlow::Continue(())
    })?;
    Ok(lowest.into_iter().collect())
}

/// An absent page means that none of its chunks has arrived.
fn missing_fixed(
    tables: &dyn Reader,
    (tenant, id): (TenantId, UploadId),
    all: u64,
    from: u64,
    limit: usize,
) -> Result<Vec<u64>, TableError> {
    let page = limits::MANIFEST_PAGE as u64;
    let mut missing = Vec::new();
    let mut next = from;
    let first_page = u32::try_from(from / page).unwrap_or(u32::MAX);
    let start = (tenant, id, first_page);
    table::scan_from::<ManifestPages>(tables, &(tenant, id), &start, &mut |key, row| {
        let offset = u64::from(key.2) * page;
        missing.extend((next..offset).take(limit - missing.len()));
        let gaps =
            (offset..).zip(&row.chunks).filter(|(index, chunk)| *index >= next && chunk.is_none());
        missing.extend(gaps.map(|(index, _)| index).take(limit - missing.len()));
        next = next.max(offset + row.chunks.len() as u64);
        if missing.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    if missing.len() < limit {
        missing.extend((next..all).take(limit - missing.len()));
    }
    Ok(missing)
}

/// Counts the occurrences of missing chunks in the file.
fn count_missing(tables: &dyn Reader, tenant: TenantId, id: UploadId) -> Result<u64, TableError> {
    let mut count = 0;
    table::scan::<MissingChunks>(tables, &(tenant, id), &mut |_, chunk| {
        count += chunk.count;
        ControlFlow::Continue(())
    })?;
    Ok(count)
}
