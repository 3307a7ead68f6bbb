//! Opens an upload session, checking permission, size and quota before any data is sent. A session
//! reserves its size, so all of a user's open uploads must fit the quotas together.

use node_base::{FileId, Name, Permission, Sha256, ShareId, Timestamp, UploadId, feature, limits};
use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::command::{ChunkSpec, FileDestination};
use raft_schema::field;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind, UploadOutput};
use raft_schema::table::item::{Body, ItemId, Manifest, Manifests};
use raft_schema::table::people::Tenants;
use raft_schema::table::upload::{
    Chunking, Destination, OpenUploads, Reservation, Upload, UploadState, Uploads, UploadsDue,
    Writer, Writers,
};
use raft_schema::tables::TableError;
use raft_schema::{media_type, table};

use super::declare;
use super::pages::PAGE_LEN;
use crate::rules::{Abort, Txn, authorize, quota, token_limit};

const OPEN_MAX: usize = 1_000;

pub(super) struct New<'a> {
    pub(super) destination: &'a FileDestination,
    pub(super) size: u64,
    pub(super) chunk_size: Option<u32>,
    pub(super) chunks: &'a [ChunkSpec],
    pub(super) mime_type: Option<&'a str>,
    pub(super) checksum: Option<Sha256>,
    pub(super) client_modified_at: Option<Timestamp>,
    pub(super) executable: bool,
}

pub(super) fn run(txn: &mut Txn<'_>, new: &New<'_>) -> Result<CommandOutput, Abort> {
    let (_, user) = txn.author()?;
    let (chain, destination) = resolve(txn, new.destination)?;
    let chunking = chunking(new)?;
    media_type::check(new.mime_type)?;
    check_size(txn, new.size)?;
    let owner = match destination {
        Destination::New { .. } => crate::rules::import::new_owner(txn, &chain)?,
        Destination::Replace { .. } => chain.item().map_or(user, |item| item.owner),
    };
    let promised = Reservation { share: chain.share_id, owner, size: new.size };
    reserve(txn, promised)?;
    insert(txn, new, (destination, chunking), promised)
}

/// Opens a session for content that a node has already written. The caller has checked
/// permissions, and quotas are checked when the content gets its place.
pub(crate) fn stage(
    txn: &mut Txn<'_>,
    share: ShareId,
    file: FileId,
    size: u64,
) -> Result<CommandOutput, Abort> {
    check_size(txn, size)?;
    let new = New {
        destination: &FileDestination::Replace { file, base: None },
        size,
        chunk_size: None,
        chunks: &[],
        mime_type: None,
        checksum: None,
        client_modified_at: Some(txn.now),
        executable: false,
    };
    let promised = Reservation { share, owner: txn.author()?.1, size };
    insert(txn, &new, (Destination::Replace { file, base: None }, Chunking::Content), promised)
}

fn insert(
    txn: &mut Txn<'_>,
    new: &New<'_>,
    (destination, chunking): (Destination, Chunking),
    promised: Reservation,
) -> Result<CommandOutput, Abort> {
    let (tenant, user) = txn.author()?;
    let id: UploadId = txn.new_id();
    if table::has::<Uploads>(txn.reader(), &(tenant, id))? {
        // A repeated proposal. Overwriting the row would leak its chunk references.
        return Err(Refusal::AlreadyExists.into());
    }
    let mut upload = Upload {
        writer: txn.index,
        user,
        share: promised.share,
        destination,
        size: new.size,
        chunking,
        chunks: 0,
        bytes: 0,
        wanted: match chunking {
            Chunking::Content => 0,
            Chunking::Fixed(size) => new.size.div_ceil(u64::from(size)),
        },
        replaced: 0,
        mime_type: new.mime_type.map(str::to_owned),
        checksum: new.checksum,
        client_modified_at: new.client_modified_at,
        executable: new.executable,
        created_at: txn.now,
        active_at: txn.now,
        state: UploadState::Open,
    };
    let manifest = Manifest { holders: 1, share: upload.share, chunks: 0, size: 0, pages: 0 };
    table::put::<Manifests>(txn.tables, &(tenant, id), &manifest)?;
    table::put::<Writers>(txn.tables, &(upload.writer,), &Writer::Upload(tenant, id))?;
    table::put::<OpenUploads>(txn.tables, &(tenant, user, id), &promised)?;
    table::put::<UploadsDue>(txn.tables, &(upload.expires_at(), tenant, id), &())?;
    let missing = declare::declare(txn, (tenant, id), &mut upload, 0, new.chunks)?;
    table::put::<Uploads>(txn.tables, &(tenant, id), &upload)?;
    token_limit::bind_upload(txn, id)?;
    Ok(session_status(id, &upload, missing))
}

/// Checks that a new session fits, if necessary after ending those abandoned by restricted tokens.
fn reserve(txn: &mut Txn<'_>, new: Reservation) -> Result<(), Abort> {
    match check_reservation(txn, new) {
        Err(Abort::Refused(_)) if txn.level()? >= feature::TOKEN_BINDINGS => {}
        result => return result,
    }
    let (tenant, user) = txn.author()?;
    quota::would_fit(txn, tenant, &[new])?;
    let (mut uploads, mut bytes) = (0, 0_u64);
    for (id, row) in query::upload::open_of_user(txn.reader(), (tenant, user))? {
        let key = (tenant, id);
        if query::token::is_upload_abandoned(txn.reader(), txn.now, key, row.active_at)? {
            super::abandon(txn, key, row, UploadState::Expired)?;
        } else {
            uploads += 1;
            bytes = bytes.saturating_add(row.size);
        }
    }
    let can_cancel = txn.user().is_ok() && txn.caller.connector().is_none();
    match check_reservation(txn, new) {
        Err(Abort::Refused(Refusal::QuotaExceeded { level, filled })) if can_cancel => {
            Err(Refusal::QuotaReserved { level, filled, uploads, bytes }.into())
        }
        result => result,
    }
}

fn check_reservation(txn: &Txn<'_>, new: Reservation) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let open = table::all::<OpenUploads>(txn.reader(), &(tenant, user))?;
    if open.len() >= OPEN_MAX {
        let rule = format!(
            "you have reached the limit of {OPEN_MAX} open upload sessions; complete or abort one"
        );
        return Err(field::rule("upload", &rule).into());
    }
    let promised: Vec<Reservation> = open.into_iter().map(|(_, row)| row).chain([new]).collect();
    quota::would_fit(txn, tenant, &promised)
}

pub(super) fn session_status(id: UploadId, upload: &Upload, missing: Vec<u64>) -> CommandOutput {
    let chunks = match upload.chunking {
        Chunking::Content => upload.chunks,
        Chunking::Fixed(size) => upload.size.div_ceil(u64::from(size)),
    };
    let (writer, expires_at) = (upload.writer, upload.expires_at());
    CommandOutput::Upload(UploadOutput { upload: id, writer, chunks, missing, expires_at })
}

/// Authorizes the destination. The name and base version are checked only at completion, because a
/// sync client also uploads content that turns out to conflict.
fn resolve(txn: &mut Txn<'_>, to: &FileDestination) -> Result<(Chain, Destination), Abort> {
    let (tenant, _) = txn.author()?;
    match to {
        FileDestination::New { place, name } => {
            let chain = match place.parent {
                Some(folder) => Chain::of(txn.reader(), tenant, ItemId::Folder(folder))?,
                None => Chain::root(txn.reader(), tenant, place.share)?,
            };
            let chain = chain.filter(|chain| chain.share_id == place.share);
            let missing =
                if place.parent.is_none() { ResourceKind::Share } else { ResourceKind::Folder };
            let chain = chain.ok_or(Refusal::NotFound(missing))?;
            authorize::require(txn, &chain, Permission::Create)?;
            refuse_trashed(&chain)?;
            let policy = chain.share.settings.name_policy;
            let name = Name::new(name, policy).map_err(|error| Refusal::invalid("name", error))?;
            Ok((chain, Destination::New { parent: place.parent, name }))
        }
        FileDestination::Replace { file, base } => {
            let chain = Chain::of(txn.reader(), tenant, ItemId::File(*file))?;
            let chain = chain.ok_or(Refusal::NotFound(ResourceKind::File))?;
            authorize::require(txn, &chain, Permission::Write)?;
            refuse_trashed(&chain)?;
            if !chain.item().is_some_and(|item| matches!(item.body, Body::File(_))) {
                return Err(TableError::Invariant("a file's row is not a file's").into());
            }
            Ok((chain, Destination::Replace { file: *file, base: *base }))
        }
    }
}

fn refuse_trashed(chain: &Chain) -> Result<(), Refusal> {
    if chain.is_trashed() { Err(Refusal::Trashed) } else { Ok(()) }
}

fn chunking(new: &New<'_>) -> Result<Chunking, Refusal> {
    let Some(size) = new.chunk_size else { return Ok(Chunking::Content) };
    let (min, max) = (limits::FIXED_CHUNK_MIN as u64, limits::CHUNK_MAX as u64);
    if !(min..=max).contains(&u64::from(size)) {
        return Err(Refusal::invalid("chunk_size", Invalid::OutOfRange { min, max }));
    }
    if !size.is_power_of_two() {
        return Err(field::rule("chunk_size", "must be a power of two"));
    }
    // A page number that overflows would make apply fail on every node.
    if new.size.div_ceil(u64::from(size)).div_ceil(PAGE_LEN) > u64::from(u32::MAX) {
        return Err(field::rule("chunk_size", "is too small for a file of this size"));
    }
    if !new.chunks.is_empty() {
        return Err(field::rule("chunks", "cannot be combined with chunk_size"));
    }
    Ok(Chunking::Fixed(size))
}

fn check_size(txn: &Txn<'_>, size: u64) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let row = table::get::<Tenants>(txn.reader(), &(tenant,))?;
    let limit = row.ok_or(Refusal::NotFound(ResourceKind::Tenant))?.settings.max_file_size_bytes;
    if size > limit { Err(Refusal::FileTooLarge { limit }.into()) } else { Ok(()) }
}
