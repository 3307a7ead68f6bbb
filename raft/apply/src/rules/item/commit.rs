//! Commits uploaded content as a new file, a new version, or the losing side of a conflict.
//!
//! All write paths end here. The caller hands over one [reference](crate::rules::content) to the
//! content, which passes to a version or a conflict, or is released if the content is unchanged.

use node_base::{
    ConflictId, FileId, Permission, ShareId, TenantId, Timestamp, UserId, VersionId, feature,
};
use raft_meta::query;
use raft_schema::chain::{Chain, policy};
use raft_schema::command::{FileDestination, NewContent, NewFile};
use raft_schema::outcome::{CommandOutput, Invalid, ItemView, Refusal};
use raft_schema::table::antivirus::ScanSubject;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::{
    Conflict, ConflictKind, Conflicts, FileMetadata, ItemConflicts, ShareConflicts, VersionCounters,
};
use raft_schema::table::item::{
    Body, Checksum, ChunkRef, Content, File, Item, ItemId, Version, Versions,
};
use raft_schema::table::people::Tenants;
use raft_schema::tables::{Reader, TableError};
use raft_schema::{media_type, table};

use super::tree::{
    check_path, destination_of, feed_draft, leaf, list_new, load_live, new_item, parse_name,
    record, record_change, require_free, save, touch,
};
use super::version;
use crate::rules::permission::restrict::Age;
use crate::rules::quota::{self, Delta};
use crate::rules::save::{document, draft, split_move, successor};
use crate::rules::{Abort, Txn, antivirus, content, feed, import, notice};

/// Fully stored content, with one reference to it.
#[derive(Debug, Clone)]
pub(crate) struct Prepared {
    pub(crate) content: Content,
    pub(crate) size: u64,
    pub(crate) checksum: Checksum,
    pub(crate) mime_type: Option<String>,
    pub(crate) client_modified_at: Option<Timestamp>,
    pub(crate) executable: bool,
}

impl From<Version> for Prepared {
    fn from(version: Version) -> Self {
        let Version { content, size, checksum, client_modified_at, executable, .. } = version;
        let mime_type = Some(version.mime_type);
        Self { content, size, checksum, mime_type, client_modified_at, executable }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct StoredFile {
    pub(crate) file: FileId,
    pub(crate) version: VersionId,
    pub(crate) number: u32,
    pub(crate) view: ItemView,
    pub(crate) created: bool,
}

#[derive(Debug, Clone)]
pub(crate) enum Committed {
    Stored(StoredFile),
    /// The base version is not current: the content stays in the conflict.
    Conflicted(ConflictId, Conflict),
}

/// Requires CREATE on the folder or WRITE on the file. Without a base version, it overwrites.
pub(crate) fn commit(
    txn: &mut Txn<'_>,
    destination: &FileDestination,
    prepared: Prepared,
) -> Result<Committed, Abort> {
    match destination {
        FileDestination::New { place, name: text } => {
            let folder = destination_of(txn, *place)?;
            let name = parse_name(text, &folder)?;
            let name = crate::rules::link::admit_upload(txn, &folder, name, prepared.size)?;
            let file = document::write(txn, &folder, name, prepared)?;
            crate::rules::link::note_sender(txn, ItemId::File(file), None)?;
            stored_file(txn, file, true).map(Committed::Stored)
        }
        FileDestination::Replace { file, base } => {
            let chain = load_live(txn, ItemId::File(*file), Permission::Write)?;
            if base.is_none_or(|base| is_current(&chain, base))
                || is_unchanged(txn, &chain, &prepared)?
            {
                replace(txn, &chain, prepared)?;
                return stored_file(txn, *file, false).map(Committed::Stored);
            }
            let (id, row) = conflict(txn, &chain, ConflictKind::Content, *base, Some(prepared))?;
            Ok(Committed::Conflicted(id, row))
        }
    }
}

/// Commits a file that was uploaded in a single request.
pub(crate) fn file(txn: &mut Txn<'_>, file: &NewFile) -> Result<CommandOutput, Abort> {
    let (tenant, _) = txn.author()?;
    let share = match &file.destination {
        FileDestination::New { place, .. } => {
            let root = Chain::root(txn.reader(), tenant, place.share)?;
            root.ok_or(Refusal::NotFound(raft_schema::outcome::ResourceKind::Share))?.share_id
        }
        FileDestination::Replace { file, .. } => {
            let chain = load_live(txn, ItemId::File(*file), Permission::Write)?;
            super::require_revision(txn, &chain)?;
            chain.share_id
        }
    };
    let (prepared, redundant) = prepare(txn, tenant, share, &file.content)?;
    Ok(match commit(txn, &file.destination, prepared)? {
        Committed::Stored(stored) => CommandOutput::Committed { view: stored.view, redundant },
        Committed::Conflicted(conflict, row) => {
            CommandOutput::Conflicted { conflict, row, redundant }
        }
    })
}

pub(crate) fn prepare(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    new: &NewContent,
) -> Result<(Prepared, content::Redundant), Abort> {
    let max = node_base::limits::MANIFEST_PAGE as u64;
    if new.chunks.len() as u64 > max {
        return Err(Refusal::invalid("chunks", Invalid::TooMany { max }).into());
    }
    if new.chunks.iter().map(|chunk| u64::from(chunk.size)).sum::<u64>() != new.size {
        let rule = Invalid::Rule("the chunk sizes do not add up to the file size".to_owned());
        return Err(Refusal::invalid("size", rule).into());
    }
    media_type::check(new.mime_type.as_deref())?;
    let redundant = content::adopt(txn, tenant, share, &new.chunks)?;
    let chunks = new.chunks.iter().map(|chunk| ChunkRef { hash: chunk.hash, size: chunk.size });
    let prepared = Prepared {
        content: Content::Inline(chunks.collect()),
        size: new.size,
        checksum: new.checksum.map_or(Checksum::Unknown, Checksum::Verified),
        mime_type: new.mime_type.clone(),
        client_modified_at: new.client_modified_at,
        executable: new.executable,
    };
    Ok((prepared, redundant))
}

pub(crate) fn stored_file(txn: &Txn<'_>, id: FileId, created: bool) -> Result<StoredFile, Abort> {
    let viewer = txn.viewer()?;
    let chain = Chain::of(txn.reader(), viewer.tenant(), ItemId::File(id))?;
    let chain = chain.ok_or(TableError::Invariant("a committed file is missing"))?;
    let file = file_of(&chain)?;
    Ok(StoredFile {
        file: id,
        version: file.version_id,
        number: file.version,
        view: query::item::stored_view(txn.reader(), &viewer, &chain)?,
        created,
    })
}

/// The caller has checked CREATE on the folder.
pub(crate) fn create(
    txn: &mut Txn<'_>,
    folder: &Chain,
    name: node_base::Name,
    prepared: Prepared,
) -> Result<FileId, Abort> {
    let (tenant, user) = txn.author()?;
    require_free(txn, folder, &name, None)?;
    check_path(txn, folder, &name, None)?;
    require_size(txn, tenant, prepared.size)?;
    let id: FileId = txn.new_id();
    let size = prepared.size;
    let version = new_version(txn, user, prepared);
    let file = file_body(&version, 1);
    let owner = import::new_owner(txn, folder)?;
    let item = Item { owner, ..new_item(txn, folder, name, Body::File(file))? };
    super::index::insert(txn, tenant, ItemId::File(id), &item)?;
    version::put(txn, (tenant, id, 1), &version)?;
    list_new(txn, tenant, ItemId::File(id), &item, policy(folder))?;
    let delta = Delta { bytes: signed(size), files: 1, ..Delta::default() };
    quota::charge(txn, tenant, item.share, owner, delta)?;
    feed::append(
        txn,
        tenant,
        item.share,
        feed_draft(ItemId::File(id), &item, ChangeKind::Created),
    )?;
    record(txn, tenant, "file.created", ItemId::File(id), Vec::new())?;
    successor::inherit(txn, ItemId::File(id), (folder, &item.name), Age::New)?;
    split_move::after_upload(txn, item.share, ItemId::File(id), Age::New)?;
    draft::protect(txn, id, Age::New)?;
    Ok(id)
}

/// Adds a version unless the content is unchanged. The caller has checked WRITE.
pub(crate) fn replace(txn: &mut Txn<'_>, chain: &Chain, prepared: Prepared) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let (id, item) = file_item(chain)?;
    if is_unchanged(txn, chain, &prepared)? {
        return update_stat(txn, chain, &prepared);
    }
    require_size(txn, tenant, prepared.size)?;
    let mime_type = prepared.mime_type.or_else(|| Some(file_of(chain).ok()?.mime_type.clone()));
    let version = new_version(txn, user, Prepared { mime_type, ..prepared });
    supersede(txn, tenant, id, item, version, ChangeKind::Updated)?;
    successor::inherit_after_overwrite(txn, chain)?;
    split_move::after_upload(txn, chain.share_id, ItemId::File(id), Age::Existing)?;
    record_change(txn, "file.updated", chain, Vec::new())
}

/// Returns the number for a file's next version. The losing side of a conflict may have used a
/// higher number than the `current` one.
pub(crate) fn next_number(
    tables: &dyn Reader,
    tenant: TenantId,
    file: FileId,
    current: u32,
) -> Result<u32, TableError> {
    // An empty range is cached, which spares most tenants a read for each file.
    if table::some::<VersionCounters>(tables, &(tenant,), 1)?.is_empty() {
        return Ok(current.saturating_add(1));
    }
    let highest = table::get::<VersionCounters>(tables, &(tenant, file))?.unwrap_or(current);
    Ok(highest.max(current).saturating_add(1))
}

/// Makes `version` the current one.
pub(crate) fn supersede(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: FileId,
    mut item: Item,
    version: Version,
    kind: ChangeKind,
) -> Result<(), Abort> {
    let Body::File(old) = &item.body else {
        return Err(TableError::Invariant("a folder has versions").into());
    };
    let (old_number, old_size) = (old.version, old.size);
    let number = next_number(txn.reader(), tenant, id, old_number)?;
    if number > old_number.saturating_add(1) {
        table::delete::<VersionCounters>(txn.tables, &(tenant, id))?;
    }
    let share = item.share;
    version::retire(txn, tenant, share, id, old_number)?;
    let delta =
        Delta { bytes: signed(version.size), version_bytes: signed(old_size), ..Delta::default() };
    quota::charge(txn, tenant, share, item.owner, delta)?;
    version::put(txn, (tenant, id, number), &version)?;
    item.body = Body::File(file_body(&version, number));
    touch(txn, &mut item)?;
    save(txn, tenant, ItemId::File(id), &mut item)?;
    feed::append(txn, tenant, share, feed_draft(ItemId::File(id), &item, kind))?;
    version::prune_excess(txn, tenant, id, &item)
}

/// For unchanged content: updates the time and mode, and releases the extra reference.
fn update_stat(txn: &mut Txn<'_>, chain: &Chain, prepared: &Prepared) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let (id, mut item) = file_item(chain)?;
    content::release(txn, tenant, item.share, &prepared.content)?;
    let Body::File(file) = &mut item.body else {
        return Err(TableError::Invariant("a folder has versions").into());
    };
    let at = prepared.client_modified_at.or(file.client_modified_at);
    if (at, prepared.executable) == (file.client_modified_at, file.executable) {
        return Ok(());
    }
    (file.client_modified_at, file.executable) = (at, prepared.executable);
    version::copy_stat(txn, (tenant, id), file)?;
    save(txn, tenant, ItemId::File(id), &mut item)?;
    if txn.level()? >= feature::AUDIT_DETAILS {
        record_change(txn, "file.changed", chain, Vec::new())?;
    }
    let draft = feed_draft(ItemId::File(id), &item, ChangeKind::Updated);
    feed::append(txn, tenant, item.share, draft)
}

/// Records an open conflict, which takes over the content.
pub(crate) fn conflict(
    txn: &mut Txn<'_>,
    chain: &Chain,
    kind: ConflictKind,
    base: Option<VersionId>,
    prepared: Option<Prepared>,
) -> Result<(ConflictId, Conflict), Abort> {
    let (tenant, user) = txn.author()?;
    let (id, item) = super::tree::leaf(chain)?;
    let server_version = match &item.body {
        Body::File(file) => Some(file.version_id),
        Body::Folder => None,
    };
    let content = match prepared {
        Some(prepared) => {
            require_size(txn, tenant, prepared.size)?;
            let delta = Delta { bytes: signed(prepared.size), ..Delta::default() };
            quota::charge(txn, tenant, chain.share_id, user, delta)?;
            Some(new_version(txn, user, prepared))
        }
        None => None,
    };
    let row = Conflict {
        share: chain.share_id,
        item: id,
        item_name: item.name.clone(),
        kind,
        device: txn.device.cloned(),
        user,
        base,
        server_version,
        name: None,
        content,
        stated: FileMetadata::default(),
        created_at: txn.now,
        resolved: None,
    };
    let conflict: ConflictId = txn.new_id();
    table::put::<Conflicts>(txn.tables, &(tenant, conflict), &row)?;
    table::put::<ShareConflicts>(txn.tables, &(tenant, chain.share_id, conflict), &())?;
    table::put::<ItemConflicts>(txn.tables, &(tenant, id, conflict), &())?;
    if let Some(version) = &row.content {
        antivirus::queue::add_new(txn, (tenant, ScanSubject::Conflict(conflict)), version)?;
    }
    record(txn, tenant, "sync.conflict", id, vec![("conflict", conflict.to_string())])?;
    if row.content.is_some() {
        notice::notify_authors(txn, chain, (conflict, &row))?;
    }
    Ok((conflict, row))
}

/// Stores the losing side of a conflict as an old version, under the next unused number.
///
/// Below `feature::STABLE_VERSION_NUMBERS`, the current version then moves to the number after
/// that.
pub(crate) fn insert_loser(
    txn: &mut Txn<'_>,
    chain: &Chain,
    version: Version,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let (id, mut item) = file_item(chain)?;
    let Body::File(file) = &mut item.body else {
        return Err(TableError::Invariant("a folder has versions").into());
    };
    let number = next_number(txn.reader(), tenant, id, file.version)?;
    let size = signed(version.size);
    let delta = Delta { bytes: size, version_bytes: size, ..Delta::default() };
    quota::charge(txn, tenant, item.share, item.owner, delta)?;
    if txn.level()? >= feature::STABLE_VERSION_NUMBERS {
        table::put::<VersionCounters>(txn.tables, &(tenant, id), &number)?;
    } else {
        let top = table::get::<Versions>(txn.reader(), &(tenant, id, file.version))?;
        let top = top.ok_or(TableError::Invariant("a current version is missing"))?;
        table::delete::<Versions>(txn.tables, &(tenant, id, file.version))?;
        file.version = number.saturating_add(1);
        version::put(txn, (tenant, id, file.version), &top)?;
    }
    version::put(txn, (tenant, id, number), &version)?;
    version::retire(txn, tenant, item.share, id, number)?;
    save(txn, tenant, ItemId::File(id), &mut item)?;
    if chain.is_trashed() {
        // The feed has already reported the file as deleted.
        return Ok(());
    }
    let draft = feed_draft(ItemId::File(id), &item, ChangeKind::Updated);
    feed::append(txn, tenant, item.share, draft)
}

pub(crate) fn file_of(chain: &Chain) -> Result<&File, Abort> {
    match chain.item().map(|item| &item.body) {
        Some(Body::File(file)) => Ok(file),
        _ => Err(TableError::Invariant("a file's row is a folder's").into()),
    }
}

pub(crate) fn file_item(chain: &Chain) -> Result<(FileId, Item), Abort> {
    match leaf(chain)? {
        (ItemId::File(id), item) => Ok((id, item)),
        _ => Err(TableError::Invariant("a file's row is a folder's").into()),
    }
}

pub(crate) fn is_current(chain: &Chain, base: VersionId) -> bool {
    file_of(chain).is_ok_and(|file| file.version_id == base)
}

/// Always false without READ, or a write-only caller could confirm guesses at the content.
pub(crate) fn is_unchanged(
    txn: &Txn<'_>,
    chain: &Chain,
    prepared: &Prepared,
) -> Result<bool, Abort> {
    let (tenant, _) = txn.author()?;
    let (id, file) = (file_item(chain)?.0, file_of(chain)?);
    let is_same = match (file.checksum, prepared.checksum) {
        _ if file.size != prepared.size => false,
        (Checksum::Verified(a), Checksum::Verified(b)) => a == b,
        _ => table::get::<Versions>(txn.reader(), &(tenant, id, file.version))?
            .is_some_and(|version| version.content == prepared.content),
    };
    Ok(is_same && txn.viewer()?.mask(txn.reader(), chain)?.contains(Permission::Read))
}

fn require_size(txn: &Txn<'_>, tenant: TenantId, size: u64) -> Result<(), Abort> {
    let limit = table::get_part::<Tenants, _>(txn.reader(), &(tenant,), |row| {
        row.settings.max_file_size_bytes
    })?;
    let limit = limit.ok_or(TableError::Invariant("a caller's tenant is missing"))?;
    if size > limit { Err(Refusal::FileTooLarge { limit }.into()) } else { Ok(()) }
}

pub(crate) fn new_version(txn: &mut Txn<'_>, user: UserId, prepared: Prepared) -> Version {
    Version {
        id: txn.new_id(),
        size: prepared.size,
        checksum: prepared.checksum,
        mime_type: prepared.mime_type.unwrap_or_else(|| UNKNOWN_MIME.to_owned()),
        created_by: user,
        created_at: txn.now,
        client_modified_at: prepared.client_modified_at,
        executable: prepared.executable,
        superseded_at: None,
        content: prepared.content,
    }
}

const UNKNOWN_MIME: &str = "application/octet-stream";

pub(crate) fn file_body(version: &Version, number: u32) -> File {
    File {
        mime_type: version.mime_type.clone(),
        version: number,
        version_id: version.id,
        size: version.size,
        checksum: version.checksum,
        client_modified_at: version.client_modified_at,
        executable: version.executable,
    }
}

pub(crate) fn signed(size: u64) -> i64 {
    i64::try_from(size).unwrap_or(i64::MAX)
}
