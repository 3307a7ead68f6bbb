//! Changes a share without losing another program's edit.
//!
//! Every change holds the file open in a mode that excludes writers, and checks it through that
//! handle. New content goes to a temporary file first. To replace a file, the open original is
//! renamed aside and the temporary file takes its name: a rename over the original would have to
//! close it first, and an edit made in that moment would be lost.
//!
//! SMB cannot give a new file a Unix mode: Samba adds an execute bit when it creates a file, and
//! another when it sets permissions. An original with a Unix mode is therefore refilled while it is
//! aside, and takes its name back. So is one with hard links or alternate data streams, which a new
//! file would lack.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use smb2::msg::create::{CreateDisposition, CreateRequest};
use smb2::msg::flush::{FlushRequest, FlushResponse};
use smb2::msg::write::{WriteRequest, WriteResponse};
use smb2::types::Command;
use smb2::types::flags::FileAccessMask as Access;

use super::attributes::{ARCHIVE, Attributes, HIDDEN, SYSTEM, file_time, path_id};
use super::descriptor::{self, Descriptor};
use super::handle::{
    DACL, DIRECTORY_FILE, Handle, OWNER, SHARE_ALL, SHARE_NONE, SHARE_READ, open_request,
};
use super::links::reject_link;
use super::read::{PARTS_AT_ONCE, read_part};
use super::share::Share;
use crate::error::{ErrorKind, SourceError};
use crate::names::{self, TEMPORARY_PREFIX};
use crate::parts::Parts;
use crate::runtime;
use crate::source::{Entry, EntryKind, Upload, join_path, split_path};

const BASIC_INFORMATION: u8 = 4;
const END_OF_FILE_INFORMATION: u8 = 20;
/// A file is missing from its folder while it is refilled, so a larger one is not refilled for the
/// sake of its Unix mode.
const REFILL_BYTES_MAX: u64 = 16 << 20;

/// One file's paths during a write. They depend only on its name, so that the next attempt finds
/// what an interrupted one left behind.
struct Paths {
    target: String,
    temporary: String,
    aside: String,
}

impl Paths {
    fn new(path: &str) -> Self {
        let (parent, name) = split_path(path);
        let hash = blake3::hash(name.to_lowercase().as_bytes()).to_hex();
        let stem = join_path(parent, &format!("{TEMPORARY_PREFIX}{}", &hash.as_str()[..16]));
        let (temporary, aside) = (format!("{stem}.tmp"), format!("{stem}.old"));
        Self { target: path.to_owned(), temporary, aside }
    }
}

/// The attributes and the security descriptor that the new file takes over.
type Original = (Attributes, Vec<u8>);

pub(super) async fn write(share: Arc<Share>, upload: Upload<'_>) -> Result<Entry, SourceError> {
    let Upload { path, replaces, original: copied, size, modified_ms, content } = upload;
    let paths = Paths::new(path);
    let original = match replaces {
        Some(file) => {
            reject_link(&share, path).await?;
            let original = share.descriptor(path).await.map_err(SourceError::missing_as_changed)?;
            original.0.check(file)?;
            Some(original)
        }
        // After a crash between the two renames, the original has only its temporary name.
        None => match share.descriptor(&paths.aside).await {
            Err(error) if error.kind == ErrorKind::NotFound => None,
            result => {
                let (aside, descriptor) = result?;
                // The server reports it as hidden because of that name.
                Some((Attributes { flags: aside.flags & !HIDDEN, ..aside }, descriptor))
            }
        },
    };
    let copied = match copied {
        Some(file) => Some(share.descriptor(&file.path).await?),
        None => None,
    };
    let file = Arc::new(create_temporary(&share, &paths.temporary).await?);
    let protected = match original.as_ref().or(copied.as_ref()) {
        Some((_, descriptor)) => copy_permissions(&share, &paths.temporary, descriptor).await,
        None => Ok(()),
    };
    // From here on, the server removes the file if this node or the connection fails.
    file.delete_on_close(true).await?;
    protected?;
    fill(&file, Parts::new(content, size)).await?;
    let before = original.as_ref().map(|original| original.0);
    set_attributes(&file, before, file_time(modified_ms)).await?;
    runtime::detach(commit(file, paths, replaces.cloned(), original)).await
}

async fn create_temporary(share: &Arc<Share>, path: &str) -> Result<Handle, SourceError> {
    let access = Access::FILE_READ_DATA
        | Access::FILE_WRITE_DATA
        | Access::FILE_APPEND_DATA
        | Access::FILE_READ_ATTRIBUTES
        | Access::FILE_WRITE_ATTRIBUTES
        | Access::DELETE;
    let request = CreateRequest {
        create_disposition: CreateDisposition::FileCreate,
        ..open_request(share.open_path(path)?, access, SHARE_NONE)
    };
    match Handle::create(share, share.tree.tree_id, request.clone()).await {
        Err(error) if error.kind == ErrorKind::AlreadyExists => {
            remove(share, path).await?;
            Handle::create(share, share.tree.tree_id, request).await
        }
        result => result,
    }
}

/// Without this, the new file would have its folder's permissions, which can be wider.
async fn copy_permissions(share: &Share, path: &str, original: &[u8]) -> Result<(), SourceError> {
    let (_, inherited) = share.descriptor(path).await?;
    if Descriptor::parse(&inherited)?.has_dacl_of(&Descriptor::parse(original)?) {
        return Ok(());
    }
    let result = share.set_descriptor(path, DACL, descriptor::for_setting(original)).await;
    result.map_err(|error| match error.kind {
        ErrorKind::AccessDenied => SourceError::new(
            error.kind,
            "the file has its own permissions, and the account may not copy them to the new \
             content; give it Full Control of the share",
        ),
        _ => error,
    })
}

async fn fill(file: &Arc<Handle>, mut parts: Parts) -> Result<(), SourceError> {
    let mut running = VecDeque::new();
    let mut offset = 0;
    loop {
        let part = parts.next(file.share.part_bytes() as usize).await?;
        if part.is_empty() {
            break;
        }
        let length = part.len() as u64;
        running.push_back(runtime::detach(write_part(Arc::clone(file), offset, part)));
        offset += length;
        if running.len() >= PARTS_AT_ONCE
            && let Some(oldest) = running.pop_front()
        {
            oldest.await?;
        }
    }
    for write in running {
        write.await?;
    }
    flush(file).await
}

async fn flush(file: &Handle) -> Result<(), SourceError> {
    let flush = FlushRequest { file_id: file.id };
    file.call::<FlushResponse>(Command::Flush, &flush, 0).await.map(drop)
}

async fn write_part(file: Arc<Handle>, offset: u64, data: Vec<u8>) -> Result<(), SourceError> {
    let length = data.len() as u32;
    let write = WriteRequest {
        data_offset: 0x70,
        offset,
        file_id: file.id,
        channel: 0,
        remaining_bytes: 0,
        write_channel_info_offset: 0,
        write_channel_info_length: 0,
        flags: 0,
        data,
    };
    let response: WriteResponse = file.call(Command::Write, &write, length).await?;
    if response.count == length {
        return Ok(());
    }
    Err(SourceError::new(ErrorKind::Full, "the server stored only a part; check its free space"))
}

async fn set_attributes(
    file: &Handle,
    original: Option<Attributes>,
    modified: u64,
) -> Result<(), SourceError> {
    // A time of zero leaves that time as it is.
    let original = original.unwrap_or_default();
    let times = [original.created, 0, modified, 0];
    let mut buffer: Vec<u8> = times.into_iter().flat_map(u64::to_le_bytes).collect();
    buffer.extend(u64::from((original.flags & (HIDDEN | SYSTEM)) | ARCHIVE).to_le_bytes());
    file.set_information(BASIC_INFORMATION, buffer.clone()).await?;
    if original.created == 0 {
        return Ok(());
    }
    // With a creation time, Samba also stores the hidden attribute that the temporary name implies.
    buffer[..size_of_val(&times)].fill(0);
    file.set_information(BASIC_INFORMATION, buffer).await
}

async fn commit(
    file: Arc<Handle>,
    paths: Paths,
    replaces: Option<Entry>,
    original: Option<Original>,
) -> Result<Entry, SourceError> {
    let share = Arc::clone(&file.share);
    let result = match (&replaces, &original) {
        (Some(entry), Some((_, acl))) => Box::pin(swap(&file, &paths, entry, acl)).await,
        (None, Some((aside, _))) => Box::pin(finish_interrupted(&file, &paths, *aside)).await,
        (_, None) => publish(&file, &paths.target).await.map(|()| None),
    };
    let is_new_file = matches!(result, Ok(None));
    // Read while the file is still exclusive, or another program's edit could pass for this one.
    let attributes = match result {
        Ok(Some(refilled)) => Ok(refilled),
        Ok(None) => file.current_attributes().await,
        Err(error) => Err(error),
    };
    if is_new_file
        && attributes.is_ok()
        && let Some((_, descriptor)) = original
    {
        // Only an account with the restore privilege can keep the owner.
        let _ = share.set_descriptor(&paths.target, OWNER, descriptor).await;
        if replaces.is_none() {
            // A leftover that cannot be removed is invisible to scans.
            let _ = remove(&share, &paths.aside).await;
        }
    }
    close(file).await?;
    let mut entry = attributes?.entry(paths.target);
    // A scan gives the index of a file with several names to only one of them.
    if let Some(old) = replaces.filter(|old| old.id == path_id(&old.path)) {
        entry.id = old.id;
    }
    Ok(entry)
}

/// Gives the temporary file its final name, which must be free.
async fn publish(file: &Handle, path: &str) -> Result<(), SourceError> {
    file.delete_on_close(false).await?;
    let result = file.rename(path, false).await;
    if result.is_err() {
        file.delete_on_close(true).await?;
    }
    result
}

/// Opens a file that is to get new content. Write access makes the server check that the file may
/// be changed, and is not read-only.
async fn open_original(
    share: &Arc<Share>,
    path: &str,
    refills: bool,
) -> Result<Arc<Handle>, SourceError> {
    let access = Access::DELETE | Access::FILE_WRITE_DATA;
    let (access, sharing) = match refills {
        true => (access | Access::FILE_WRITE_ATTRIBUTES, SHARE_NONE),
        false => (access, SHARE_READ),
    };
    let old = Handle::open(share, path, access, sharing).await;
    Ok(Arc::new(old.map_err(SourceError::missing_as_changed)?))
}

/// Returns whether a new file under the same name would lack a part of this one.
async fn is_irreplaceable(file: &Handle) -> Result<bool, SourceError> {
    Ok(file.link_count().await? > 1 || file.has_alternate_streams().await?)
}

/// Completes a write whose original was left aside. Returns its attributes if it was refilled.
async fn finish_interrupted(
    file: &Arc<Handle>,
    paths: &Paths,
    before: Attributes,
) -> Result<Option<Attributes>, SourceError> {
    let old = open_original(&file.share, &paths.aside, true).await?;
    if !is_irreplaceable(&old).await? {
        close(old).await?;
        return publish(file, &paths.target).await.map(|()| None);
    }
    Box::pin(grow(&old, before, file)).await?;
    let attributes = Box::pin(refill(&old, before, file, &paths.target)).await?;
    close(old).await?;
    Ok(Some(attributes))
}

/// Returns the original's new attributes if it was refilled.
async fn swap(
    file: &Arc<Handle>,
    paths: &Paths,
    entry: &Entry,
    descriptor: &[u8],
) -> Result<Option<Attributes>, SourceError> {
    let size = file.current_attributes().await?.size;
    let refills = Descriptor::parse(descriptor)?.unix_owner().is_some() && size <= REFILL_BYTES_MAX;
    let mut old = open_original(&file.share, &paths.target, refills).await?;
    let must_refill = is_irreplaceable(&old).await?;
    if must_refill && !refills {
        close(old).await?;
        old = open_original(&file.share, &paths.target, true).await?;
    }
    old.attributes.check(entry)?;
    if file.share.descriptor(&paths.target).await?.1 != descriptor {
        return Err(SourceError::changed());
    }
    old.rename(&paths.aside, true).await?;
    if refills || must_refill {
        let result = match Box::pin(grow(&old, old.attributes, file)).await {
            Ok(()) => Box::pin(refill(&old, old.attributes, file, &paths.target)).await,
            Err(error) if must_refill => {
                return old.rename(&paths.target, false).await.and(Err(error));
            }
            Err(error) => Err(error),
        };
        match result {
            Ok(attributes) => return close(old).await.map(|()| Some(attributes)),
            // The original stays aside, and the next run continues with it.
            Err(error) if must_refill => return Err(error),
            // The temporary file still has the complete content.
            Err(_) => {}
        }
    }
    let result = match publish(file, &paths.target).await {
        // Another program saved under this name, which supersedes the original.
        Err(error) if error.kind == ErrorKind::AlreadyExists => Err(SourceError::changed()),
        // The original may be partly overwritten. The next run writes the file again.
        Err(error) if refills => return Err(error),
        Err(error) => {
            old.rename(&paths.target, false).await?;
            return Err(error);
        }
        Ok(()) => Ok(None),
    };
    old.delete_on_close(true).await?;
    close(old).await?;
    result
}

/// Appends the part of the new content that lies beyond the original's end. After a failure, such
/// as a full disk, the original is as it was `before`.
async fn grow(old: &Arc<Handle>, before: Attributes, new: &Arc<Handle>) -> Result<(), SourceError> {
    // Samba has marked the file as hidden when it got its temporary name, also for its other names.
    set_attributes(old, Some(before), before.modified).await?;
    let result = copy(new, old, before.size..new.current_attributes().await?.size).await;
    if result.is_err() {
        old.set_information(END_OF_FILE_INFORMATION, before.size.to_le_bytes().to_vec()).await?;
        set_attributes(old, Some(before), before.modified).await?;
    }
    result
}

/// Overwrites the old content of an original that has grown, and renames it to `path`.
async fn refill(
    old: &Arc<Handle>,
    before: Attributes,
    new: &Arc<Handle>,
    path: &str,
) -> Result<Attributes, SourceError> {
    let Entry { size, modified_ms, .. } = new.current_attributes().await?.entry(String::new());
    copy(new, old, 0..size.min(before.size)).await?;
    old.set_information(END_OF_FILE_INFORMATION, size.to_le_bytes().to_vec()).await?;
    flush(old).await?;
    set_attributes(old, Some(before), file_time(modified_ms)).await?;
    let attributes = old.current_attributes().await?;
    old.rename(path, false).await?;
    Ok(attributes)
}

async fn copy(from: &Arc<Handle>, to: &Arc<Handle>, range: Range<u64>) -> Result<(), SourceError> {
    let (part_bytes, end) = (to.share.part_bytes(), range.end);
    for offset in range.step_by(part_bytes as usize) {
        let length = (end - offset).min(part_bytes.into()) as u32;
        let part = read_part(Arc::clone(from), offset, length).await?;
        write_part(Arc::clone(to), offset, part.into()).await?;
    }
    Ok(())
}

async fn close(file: Arc<Handle>) -> Result<(), SourceError> {
    match Arc::into_inner(file) {
        Some(file) => file.close().await,
        None => Ok(()),
    }
}

pub(super) async fn create_folder(share: &Arc<Share>, path: &str) -> Result<Entry, SourceError> {
    let request = CreateRequest {
        create_disposition: CreateDisposition::FileCreate,
        create_options: DIRECTORY_FILE,
        ..open_request(share.open_path(path)?, Access::FILE_READ_ATTRIBUTES, SHARE_ALL)
    };
    let folder = Handle::create(share, share.tree.tree_id, request).await?;
    let entry = folder.attributes.entry(path.to_owned());
    folder.close().await?;
    Ok(entry)
}

/// Opens an item in order to rename or delete it.
async fn open_unchanged(share: &Arc<Share>, entry: &Entry) -> Result<Handle, SourceError> {
    if entry.path.is_empty() {
        return Err(SourceError::new(ErrorKind::AccessDenied, "the base folder cannot change"));
    }
    let sharing = if entry.kind == EntryKind::Folder { SHARE_ALL } else { SHARE_READ };
    let handle = Handle::open(share, &entry.path, Access::DELETE, sharing).await?;
    handle.attributes.check(entry)?;
    Ok(handle)
}

pub(super) async fn rename(
    share: &Arc<Share>,
    entry: &Entry,
    to: &str,
) -> Result<Entry, SourceError> {
    reject_link(share, &entry.path).await?;
    let handle = open_unchanged(share, entry).await?;
    handle.rename(to, false).await?;
    let renamed = handle.attributes.entry(to.to_owned());
    handle.close().await?;
    Ok(renamed)
}

pub(super) async fn delete(share: &Arc<Share>, entry: &Entry) -> Result<(), SourceError> {
    reject_link(share, &entry.path).await?;
    if entry.kind == EntryKind::Folder {
        remove_disposable_files(share, &entry.path).await?;
    }
    let handle = open_unchanged(share, entry).await?;
    handle.delete_on_close(true).await?;
    handle.close().await
}

/// Empties a folder that holds only files such as `Thumbs.db` and `.DS_Store`.
async fn remove_disposable_files(share: &Arc<Share>, path: &str) -> Result<(), SourceError> {
    let folder = Handle::open(share, path, Access::FILE_READ_DATA, SHARE_ALL).await?;
    if !folder.attributes.is_folder() {
        return Err(SourceError::changed());
    }
    let contents = folder.list().await?;
    folder.close().await?;
    let mut paths = Vec::new();
    for (units, attributes) in contents.items {
        let name = String::from_utf16_lossy(&units);
        if attributes.is_folder() || !names::is_disposable(&name) {
            return Err(SourceError::new(ErrorKind::NotEmpty, "the folder is not empty"));
        }
        paths.push(join_path(path, &name));
    }
    for path in paths {
        remove(share, &path).await?;
    }
    Ok(())
}

async fn remove(share: &Arc<Share>, path: &str) -> Result<(), SourceError> {
    let file = Handle::open(share, path, Access::DELETE, SHARE_NONE).await?;
    file.delete_on_close(true).await?;
    file.close().await
}
