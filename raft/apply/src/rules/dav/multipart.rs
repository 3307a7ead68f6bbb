//! Multipart uploads: parts of any size, stored before the file's name and size are known.
//!
//! Parts only hold references to chunks. The file is committed like any other, with the chunks of
//! all parts, and the upload is discarded afterwards.

use node_base::{TenantId, UploadId, UserId, feature};
use raft_meta::query::{Denied, dav, token};
use raft_schema::caller::Scope;
use raft_schema::command::NewChunk;
use raft_schema::field;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::dav::{
    MULTIPART_UPLOADS_MAX, MultipartDue, MultipartUpload, MultipartUploads, PART_CHUNKS_MAX,
    PARTS_MAX, UPLOAD_NAME_MAX, UploadPart, UploadParts,
};
use raft_schema::table::item::ChunkRef;
use raft_schema::table::people::Tenants;
use raft_schema::table::token::TokenUploads;
use raft_schema::tables::TableError;

use crate::rules::content::{self, Adoption};
use crate::rules::{Abort, Txn, token_limit};

type UploadKey = (TenantId, UserId, String);

pub(super) fn start(txn: &mut Txn<'_>, name: &str) -> Result<(), Abort> {
    let key = upload_key(txn, name)?;
    if let Some(old) = table::get::<MultipartUploads>(txn.reader(), &key)? {
        end(txn, &key, old.id)?;
    }
    let (tenant, user) = (key.0, key.1);
    let max = MULTIPART_UPLOADS_MAX;
    if table::some::<MultipartUploads>(txn.reader(), &(tenant, user), max)?.len() >= max
        && end_abandoned(txn, &key)? == 0
    {
        return Err(Refusal::invalid("uploads", Invalid::TooMany { max: max as u64 }).into());
    }
    let upload = MultipartUpload { id: txn.new_id(), parts: 0, bytes: 0, active_at: txn.now };
    token_limit::bind_upload(txn, upload.id)?;
    let due = (upload.expires_at(), tenant, upload.id);
    table::put::<MultipartDue>(txn.tables, &due, &(user, key.2.clone()))?;
    Ok(table::put::<MultipartUploads>(txn.tables, &key, &upload)?)
}

pub(super) fn put_part(
    txn: &mut Txn<'_>,
    name: &str,
    part: &str,
    chunks: &[NewChunk],
) -> Result<CommandOutput, Abort> {
    let (key, mut upload) = open(txn, name)?;
    let tenant = key.0;
    check_name("part", part)?;
    if chunks.len() > PART_CHUNKS_MAX {
        let max = PART_CHUNKS_MAX as u64;
        return Err(Refusal::invalid("chunks", Invalid::TooMany { max }).into());
    }
    let mut adoption = Adoption::unshared(tenant);
    for chunk in chunks {
        adoption.add_refs(txn, chunk, 1)?;
    }
    let redundant = adoption.finish(txn)?;
    remove_part(txn, tenant, &mut upload, part)?;
    let chunks = chunks.iter().map(|chunk| ChunkRef { hash: chunk.hash, size: chunk.size });
    let row = UploadPart { received_at: txn.now, chunks: chunks.collect() };
    upload.parts += 1;
    upload.bytes += row.size();
    upload.active_at = txn.now;
    if upload.parts > PARTS_MAX {
        let max = u64::from(PARTS_MAX);
        return Err(Refusal::invalid("parts", Invalid::TooMany { max }).into());
    }
    let settings = table::get::<Tenants>(txn.reader(), &(tenant,))?;
    let limit =
        settings.ok_or(Refusal::NotFound(ResourceKind::Tenant))?.settings.max_file_size_bytes;
    if upload.bytes > limit {
        return Err(Refusal::FileTooLarge { limit }.into());
    }
    table::put::<UploadParts>(txn.tables, &(tenant, upload.id, part.to_owned()), &row)?;
    table::put::<MultipartUploads>(txn.tables, &key, &upload)?;
    token_limit::bind_upload(txn, upload.id)?;
    if txn.level()? >= feature::UPLOAD_EVICTION {
        make_room(txn, &key)?;
    }
    Ok(CommandOutput::Received { redundant })
}

/// Ends and counts the user's other uploads that restricted or delegated tokens have abandoned.
fn end_abandoned(txn: &mut Txn<'_>, keep: &UploadKey) -> Result<usize, TableError> {
    let mut ended = 0;
    for (key, upload) in table::all::<MultipartUploads>(txn.reader(), &(keep.0, keep.1))? {
        let MultipartUpload { id, active_at, .. } = upload;
        if key != *keep
            && token::is_upload_abandoned(txn.reader(), txn.now, (key.0, id), active_at)?
        {
            end(txn, &key, id)?;
            ended += 1;
        }
    }
    Ok(ended)
}

/// Ends the user's other uploads, longest idle first, until all parts fit into the free space. They
/// could not all be completed, and abandoned parts must not block a file that fits. A restricted
/// token ends only uploads that are abandoned or were started under the same limit.
fn make_room(txn: &mut Txn<'_>, keep: &UploadKey) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    let mut uploads = table::all::<MultipartUploads>(txn.reader(), &(keep.0, keep.1))?;
    let mut staged: u64 = uploads.iter().map(|(_, upload)| upload.bytes).sum();
    let prefix = txn.user()?.stored_name("");
    uploads.retain(|(key, upload)| key != keep && key.2.starts_with(&prefix) && upload.bytes > 0);
    uploads.sort_by_key(|(_, upload)| std::cmp::Reverse(upload.active_at));
    loop {
        let (key, upload) = match dav::check_space(txn.reader(), &viewer, None, staged) {
            Ok(()) => return Ok(()),
            Err(Denied::Failed(error)) => return Err(error.into()),
            Err(Denied::Refused(refusal)) => {
                if end_abandoned(txn, keep)? > 0 {
                    return make_room(txn, keep);
                }
                uploads.pop().ok_or(refusal)?
            }
        };
        end(txn, &key, upload.id)?;
        staged -= upload.bytes;
    }
}

pub(super) fn discard(txn: &mut Txn<'_>, name: &str, part: Option<&str>) -> Result<(), Abort> {
    let (key, mut upload) = open(txn, name)?;
    let Some(part) = part else { return Ok(end(txn, &key, upload.id)?) };
    check_name("part", part)?;
    remove_part(txn, key.0, &mut upload, part)?;
    Ok(table::put::<MultipartUploads>(txn.tables, &key, &upload)?)
}

fn upload_key(txn: &Txn<'_>, name: &str) -> Result<UploadKey, Refusal> {
    let caller = txn.user()?;
    if !caller.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite));
    }
    check_name("upload", name)?;
    Ok((caller.tenant, caller.user, caller.stored_name(name)))
}

fn check_name(field: &str, name: &str) -> Result<(), Refusal> {
    if name.is_empty() || name.len() > UPLOAD_NAME_MAX || name.contains(char::is_control) {
        return Err(field::rule(field, "must be 1 to 255 bytes without control characters"));
    }
    Ok(())
}

fn open(txn: &Txn<'_>, name: &str) -> Result<(UploadKey, MultipartUpload), Abort> {
    let key = upload_key(txn, name)?;
    let upload = table::get::<MultipartUploads>(txn.reader(), &key)?;
    let upload = upload.filter(|upload| txn.now < upload.expires_at());
    Ok((key, upload.ok_or(Refusal::NotFound(ResourceKind::Upload))?))
}

/// Ends an upload now, and leaves its parts to [`expire`].
fn end(txn: &mut Txn<'_>, key: &UploadKey, id: UploadId) -> Result<(), TableError> {
    table::delete::<MultipartUploads>(txn.tables, key)?;
    table::put::<MultipartDue>(txn.tables, &(txn.now, key.0, id), &(key.1, key.2.clone()))
}

fn remove_part(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    upload: &mut MultipartUpload,
    part: &str,
) -> Result<(), TableError> {
    if let Some(old) = release_part(txn, &(tenant, upload.id, part.to_owned()))? {
        upload.parts = upload.parts.saturating_sub(1);
        upload.bytes = upload.bytes.saturating_sub(old.size());
    }
    Ok(())
}

fn release_part(
    txn: &mut Txn<'_>,
    key: &(TenantId, UploadId, String),
) -> Result<Option<UploadPart>, TableError> {
    let Some(part) = table::get::<UploadParts>(txn.reader(), key)? else { return Ok(None) };
    for chunk in &part.chunks {
        content::decrement(txn.tables, txn.index, key.0, chunk.hash)?;
    }
    table::delete::<UploadParts>(txn.tables, key)?;
    Ok(Some(part))
}

/// Ends idle uploads and releases the parts of ended ones, until `limit` rows were touched. The
/// last part may exceed the limit. Returns the number of rows.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let mut worked = 0;
    while worked < limit {
        let first = table::range::read::<MultipartDue>(txn.reader(), &(), None, false, 1)?.pop();
        let Some((due, owner)) = first.filter(|(due, _)| due.0 <= txn.now) else { break };
        let (_, tenant, id) = due;
        let key = (tenant, owner.0, owner.1.clone());
        worked += 1;
        let upload = table::get::<MultipartUploads>(txn.reader(), &key)?;
        match upload.filter(|upload| upload.id == id) {
            Some(upload) if upload.expires_at() > txn.now => {
                table::delete::<MultipartDue>(txn.tables, &due)?;
                let next = (upload.expires_at(), tenant, id);
                table::put::<MultipartDue>(txn.tables, &next, &owner)?;
            }
            Some(_) => table::delete::<MultipartUploads>(txn.tables, &key)?,
            None => match table::some::<UploadParts>(txn.reader(), &(tenant, id), 1)?.pop() {
                Some(part) => {
                    let chunks = release_part(txn, &part)?.map_or(0, |part| part.chunks.len());
                    worked += u32::try_from(chunks).unwrap_or(limit);
                }
                None => {
                    table::delete::<TokenUploads>(txn.tables, &(tenant, id))?;
                    table::delete::<MultipartDue>(txn.tables, &due)?;
                }
            },
        }
    }
    Ok(worked)
}
