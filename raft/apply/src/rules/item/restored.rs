//! Writes the items and versions that a partial restore has read from a backup. All get new ids and
//! free names, so nothing is overwritten. A manifest is a large file's paged chunk list.

use node_base::{FileId, Name, ShareId, TenantId, UploadId, feature, limits};
use raft_meta::query::partial_restore::name_marks;
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::NewChunk;
use raft_schema::command::partial_restore::{SavedItem, SavedVersion};
use raft_schema::outcome::{Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::VersionCounters;
use raft_schema::table::item::{
    Body, ChunkRef, Content, Item, ItemId, ItemState, Items, Manifest, ManifestPage, ManifestPages,
    Manifests, Version, Versions,
};
use raft_schema::table::partial_restore::IssueKind;

use super::commit::{file_body, file_of, next_number, signed};
use super::tree::{check_path, feed_draft, list_new, record};
use super::{depth, hooks, index, version};
use crate::rules::permission::restored;
use crate::rules::quota::{self, Delta};
use crate::rules::{Abort, Txn, content, feed, history};

/// Creates an item with its ACL. Returns it with its ancestors, and how the ACL differs.
pub(crate) fn create(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    mut chain: Chain,
    saved: &SavedItem,
    manifest: Option<UploadId>,
) -> Result<(Chain, Option<IssueKind>), Abort> {
    let (share, name) = (chain.share_id, free_name(txn, tenant, &chain, &saved.row.name)?);
    check_path(txn, &chain, &name, None)?;
    let (id, body, delta, action) = if let Some(saved) = &saved.version {
        let file = txn.new_id();
        let version = put_version(txn, (tenant, share, file), saved, manifest)?;
        let delta = Delta { bytes: signed(version.size), files: 1, ..Delta::default() };
        (ItemId::File(file), Body::File(file_body(&version, saved.number)), delta, "file.created")
    } else {
        depth::check_new_folder(txn, &chain)?;
        let delta = Delta { folders: 1, ..Delta::default() };
        (ItemId::Folder(txn.new_id()), Body::Folder, delta, "folder.created")
    };
    let item = Item {
        share,
        parent: parent_of(&chain),
        name,
        revision: txn.index,
        state: ItemState::Live,
        has_own_entries: false,
        body,
        ..saved.row
    };
    index::insert(txn, tenant, id, &item)?;
    list_new(txn, tenant, id, &item, policy(&chain))?;
    quota::charge(txn, tenant, share, item.owner, delta)?;
    hooks::on_restore(txn, tenant, saved, id)?;
    let created = feed_draft(id, &item, ChangeKind::Created);
    chain.items.insert(0, (id, item));
    let issue = restored::store(txn, tenant, &chain, &saved.entries, saved.inherited.as_deref())?;
    history::hide_past(txn, tenant, id)?;
    feed::append(txn, tenant, share, created)?;
    record(txn, tenant, action, id, vec![("source", "backup".to_owned())])?;
    Ok((chain, issue))
}

fn free_name(txn: &Txn<'_>, tenant: TenantId, folder: &Chain, saved: &Name) -> Result<Name, Abort> {
    // As with live items, a name stays valid when the share's name policy becomes stricter.
    for name in name_marks().map(|mark| saved.marked(&mark)) {
        if holder(txn.reader(), tenant, folder, &name, None)?.is_none() {
            return Ok(name);
        }
    }
    Err(Refusal::NameConflict { item: None }.into())
}

/// Adds an older version to a restored file in `folder`. Its retention period starts again, or it
/// could expire at once.
pub(crate) fn add_version(
    txn: &mut Txn<'_>,
    (tenant, file): (TenantId, FileId),
    folder: &Chain,
    saved: &SavedVersion,
    manifest: Option<UploadId>,
) -> Result<(), Abort> {
    let (id, share) = (ItemId::File(file), folder.share_id);
    let place = (share, parent_of(folder), ItemState::Live);
    let item = table::get::<Items>(txn.reader(), &(tenant, id))?
        .filter(|item| (item.share, item.parent, item.state) == place)
        .ok_or(Refusal::NotFound(ResourceKind::File))?;
    let (owner, mut chain) = (item.owner, folder.clone());
    chain.items.insert(0, (id, item));
    if raft_meta::query::job::is_locked(txn.reader(), tenant, &chain)? {
        return Err(Refusal::Locked.into());
    }
    if table::has::<Versions>(txn.reader(), &(tenant, file, saved.number))? {
        return Err(Refusal::AlreadyExists.into());
    }
    let size = signed(put_version(txn, (tenant, share, file), saved, manifest)?.size);
    version::retire(txn, tenant, share, file, saved.number)?;
    if txn.level()? >= feature::STABLE_VERSION_NUMBERS
        && saved.number >= next_number(txn.reader(), tenant, file, file_of(&chain)?.version)?
    {
        table::put::<VersionCounters>(txn.tables, &(tenant, file), &saved.number)?;
    }
    // The version counts as replaced just now, which guests would otherwise see.
    history::hide_past(txn, tenant, id)?;
    let delta = Delta { bytes: size, version_bytes: size, ..Delta::default() };
    quota::charge(txn, tenant, share, owner, delta)
}

/// Refused with `ChunksMissing` unless the content is complete.
fn put_version(
    txn: &mut Txn<'_>,
    (tenant, share, file): (TenantId, ShareId, FileId),
    saved: &SavedVersion,
    manifest: Option<UploadId>,
) -> Result<Version, Abort> {
    let (content, size) = if let Some(id) = manifest {
        content::add_ref(txn, tenant, share, &Content::Paged(id))?;
        let row = table::get::<Manifests>(txn.reader(), &(tenant, id))?;
        (Content::Paged(id), row.map_or(0, |row| row.size))
    } else {
        let (chunks, size) = adopt(txn, (tenant, share), &saved.chunks)?;
        (Content::Inline(chunks), size)
    };
    if size != saved.row.size {
        return Err(Refusal::ChunksMissing { indexes: Vec::new() }.into());
    }
    crate::rules::antivirus::restored::link_manifest(txn, tenant, &content)?;
    let version = Version { id: txn.new_id(), superseded_at: None, content, ..saved.row.clone() };
    version::put(txn, (tenant, file, saved.number), &version)?;
    Ok(version)
}

/// Appends a page to a manifest, which is created with one reference.
pub(crate) fn append_page(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    id: UploadId,
    chunks: &[NewChunk],
) -> Result<(), Abort> {
    let empty = Manifest { holders: 1, share, chunks: 0, size: 0, pages: 0 };
    let mut row = table::get::<Manifests>(txn.reader(), &(tenant, id))?.unwrap_or(empty);
    let (chunks, size) = adopt(txn, (tenant, share), chunks)?;
    let page = ManifestPage { offset: row.size, chunks: chunks.into_iter().map(Some).collect() };
    table::put::<ManifestPages>(txn.tables, &(tenant, id, row.pages), &page)?;
    row.chunks += page.chunks.len() as u64;
    row.size += size;
    row.pages += 1;
    Ok(table::put::<Manifests>(txn.tables, &(tenant, id), &row)?)
}

/// Takes a reference to each chunk. Returns the references and their total size.
fn adopt(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    chunks: &[NewChunk],
) -> Result<(Vec<ChunkRef>, u64), Abort> {
    if chunks.len() > limits::MANIFEST_PAGE {
        let max = limits::MANIFEST_PAGE as u64;
        return Err(Refusal::invalid("chunks", Invalid::TooMany { max }).into());
    }
    content::adopt(txn, tenant, share, chunks)?;
    let references = chunks.iter().map(|chunk| ChunkRef { hash: chunk.hash, size: chunk.size });
    Ok((references.collect(), chunks.iter().map(|chunk| u64::from(chunk.size)).sum()))
}
