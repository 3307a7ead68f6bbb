//! Opening a session: what can be refused early is refused before a byte is sent.

use node_base::{FileId, Name, Permission, Sha256, ShareId, Timestamp, UploadId, limits};
use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::command::{Declared, FileDestination};
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal, UploadAnswer};
use raft_schema::table::item::{Body, ItemId, Manifest, Manifests};
use raft_schema::table::people::Tenants;
use raft_schema::table::token::TOKEN_BINDINGS_LEVEL;
use raft_schema::table::upload::{
    Cutting, Destination, OpenUploads, Promised, Upload, UploadState, Uploads, UploadsDue, Writer,
    Writers,
};
use raft_schema::tables::TableError;
use raft_schema::{media_type, table};

use super::declare;
use super::pages::PAGE;
use crate::rules::{Step, Stop, authorize, content, quota, token_limit};

/// Sessions that one user may have open.
const OPEN_MAX: usize = 1_000;

pub(super) struct New<'a> {
    pub(super) destination: &'a FileDestination,
    pub(super) size: u64,
    pub(super) chunk_size: Option<u32>,
    pub(super) chunks: &'a [Declared],
    pub(super) mime_type: Option<&'a str>,
    pub(super) checksum: Option<Sha256>,
    pub(super) client_modified_at: Option<Timestamp>,
    pub(super) executable: bool,
}

pub(super) fn run(step: &mut Step<'_>, new: &New<'_>) -> Result<Answer, Stop> {
    let (_, user) = step.who()?;
    let (chain, destination) = resolve(step, new.destination)?;
    let cutting = cutting(new)?;
    media_type::check(new.mime_type)?;
    check_size(step, new.size)?;
    let owner = match destination {
        Destination::New { .. } => user,
        Destination::Replace { .. } => chain.item().map_or(user, |item| item.owner),
    };
    let promised = Promised { share: chain.share_id, owner, size: new.size };
    make_room(step, promised)?;
    insert(step, new, (destination, cutting), promised)
}

/// Opens a session for content that a node has already written. The caller has checked
/// permissions, and quotas are checked when the content gets its place.
pub(crate) fn stage(
    step: &mut Step<'_>,
    share: ShareId,
    file: FileId,
    size: u64,
) -> Result<Answer, Stop> {
    check_size(step, size)?;
    let new = New {
        destination: &FileDestination::Replace { file, base: None },
        size,
        chunk_size: None,
        chunks: &[],
        mime_type: None,
        checksum: None,
        client_modified_at: Some(step.now),
        executable: false,
    };
    let promised = Promised { share, owner: step.who()?.1, size };
    insert(step, &new, (Destination::Replace { file, base: None }, Cutting::Content), promised)
}

fn insert(
    step: &mut Step<'_>,
    new: &New<'_>,
    (destination, cutting): (Destination, Cutting),
    promised: Promised,
) -> Result<Answer, Stop> {
    let (tenant, user) = step.who()?;
    let id: UploadId = step.new_id();
    if table::has::<Uploads>(step.reader(), &(tenant, id))? {
        // The same proposal came twice; a second row under the id would lose the first one's pins.
        return Err(Refusal::AlreadyExists.into());
    }
    let mut upload = Upload {
        writer: step.index,
        user,
        share: promised.share,
        destination,
        size: new.size,
        cutting,
        chunks: 0,
        bytes: 0,
        wanted: match cutting {
            Cutting::Content => 0,
            Cutting::Fixed(size) => new.size.div_ceil(u64::from(size)),
        },
        replaced: 0,
        mime_type: new.mime_type.map(str::to_owned),
        checksum: new.checksum,
        client_modified_at: new.client_modified_at,
        executable: new.executable,
        created_at: step.now,
        active_at: step.now,
        state: UploadState::Open,
    };
    let manifest = Manifest { holders: 1, share: upload.share, chunks: 0, size: 0, pages: 0 };
    table::put::<Manifests>(step.tables, &(tenant, id), &manifest)?;
    table::put::<Writers>(step.tables, &(upload.writer,), &Writer::Upload(tenant, id))?;
    table::put::<OpenUploads>(step.tables, &(tenant, user, id), &promised)?;
    table::put::<UploadsDue>(step.tables, &(upload.expires_at(), tenant, id), &())?;
    let missing = declare::declare(step, (tenant, id), &mut upload, 0, new.chunks)?;
    table::put::<Uploads>(step.tables, &(tenant, id), &upload)?;
    token_limit::bind_upload(step, id)?;
    Ok(answer(id, &upload, missing))
}

/// Checks that a new session fits, if necessary after ending those that narrowed tokens abandoned.
fn make_room(step: &mut Step<'_>, new: Promised) -> Result<(), Stop> {
    match promise(step, new) {
        Err(Stop::Refused(_)) if step.level()? >= TOKEN_BINDINGS_LEVEL => {}
        result => return result,
    }
    let (tenant, user) = step.who()?;
    quota::would_fit(step, tenant, &[new])?;
    let (mut uploads, mut bytes) = (0, 0_u64);
    for (id, row) in query::upload::open_of_user(step.reader(), (tenant, user))? {
        let key = (tenant, id);
        if query::token::is_upload_abandoned(step.reader(), step.now, key, row.active_at)? {
            super::give_up(step, key, row, UploadState::Expired)?;
        } else {
            uploads += 1;
            bytes = bytes.saturating_add(row.size);
        }
    }
    let can_cancel = step.user().is_ok() && step.caller.connector().is_none();
    match promise(step, new) {
        Err(Stop::Refused(Refusal::QuotaExceeded { level, filled })) if can_cancel => {
            Err(Refusal::QuotaReserved { level, filled, uploads, bytes }.into())
        }
        result => result,
    }
}

/// Whether the caller may open another session: all that are open have to fit together.
fn promise(step: &Step<'_>, new: Promised) -> Result<(), Stop> {
    let (tenant, user) = step.who()?;
    let open = table::all::<OpenUploads>(step.reader(), &(tenant, user))?;
    if open.len() >= OPEN_MAX {
        let rule = format!(
            "you have reached the limit of {OPEN_MAX} open upload sessions; complete or abort one"
        );
        return Err(content::rule("upload", &rule).into());
    }
    let promised: Vec<Promised> = open.into_iter().map(|(_, row)| row).chain([new]).collect();
    quota::would_fit(step, tenant, &promised)
}

/// What a session says of itself when chunks have been declared to it.
pub(super) fn answer(id: UploadId, upload: &Upload, missing: Vec<u64>) -> Answer {
    let chunks = match upload.cutting {
        Cutting::Content => upload.chunks,
        Cutting::Fixed(size) => upload.size.div_ceil(u64::from(size)),
    };
    let (writer, expires_at) = (upload.writer, upload.expires_at());
    Answer::Upload(UploadAnswer { upload: id, writer, chunks, missing, expires_at })
}

/// Where the file is to go, if the caller may put it there. Whether the name is free and the base
/// current is decided at completion: a sync client uploads first what may turn out a conflict.
fn resolve(step: &mut Step<'_>, to: &FileDestination) -> Result<(Chain, Destination), Stop> {
    let (tenant, _) = step.who()?;
    match to {
        FileDestination::New { place, name } => {
            let chain = match place.parent {
                Some(folder) => Chain::of(step.reader(), tenant, ItemId::Folder(folder))?,
                None => Chain::root(step.reader(), tenant, place.share)?,
            };
            let chain = chain.filter(|chain| chain.share_id == place.share);
            let missing = if place.parent.is_none() { Noun::Share } else { Noun::Folder };
            let chain = chain.ok_or(Refusal::NotFound(missing))?;
            authorize::require(step, &chain, Permission::Create)?;
            refuse_trashed(&chain)?;
            let policy = chain.share.settings.name_policy;
            let name = Name::new(name, policy).map_err(|error| Refusal::invalid("name", error))?;
            Ok((chain, Destination::New { parent: place.parent, name }))
        }
        FileDestination::Replace { file, base } => {
            let chain = Chain::of(step.reader(), tenant, ItemId::File(*file))?;
            let chain = chain.ok_or(Refusal::NotFound(Noun::File))?;
            authorize::require(step, &chain, Permission::Write)?;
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

fn cutting(new: &New<'_>) -> Result<Cutting, Refusal> {
    let Some(size) = new.chunk_size else { return Ok(Cutting::Content) };
    let (min, max) = (limits::FIXED_CHUNK_MIN as u64, limits::CHUNK_MAX as u64);
    if !(min..=max).contains(&u64::from(size)) {
        return Err(Refusal::invalid("chunk_size", Invalid::OutOfRange { min, max }));
    }
    if !size.is_power_of_two() {
        return Err(content::rule("chunk_size", "must be a power of two"));
    }
    // A chunk that came for a page whose number cannot be written would stop every node.
    if new.size.div_ceil(u64::from(size)).div_ceil(PAGE) > u64::from(u32::MAX) {
        return Err(content::rule("chunk_size", "is too small for a file of this size"));
    }
    if !new.chunks.is_empty() {
        return Err(content::rule("chunks", "cannot be combined with chunk_size"));
    }
    Ok(Cutting::Fixed(size))
}

fn check_size(step: &Step<'_>, size: u64) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let row = table::get::<Tenants>(step.reader(), &(tenant,))?;
    let limit = row.ok_or(Refusal::NotFound(Noun::Tenant))?.settings.max_file_size_bytes;
    if size > limit { Err(Refusal::FileTooLarge { limit }.into()) } else { Ok(()) }
}
