//! Reads files that no other program is writing.
//!
//! A server may not update a file's modification time until its writer closes it, so a file that
//! is open for writing counts as locked.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use smb2::msg::read::{ReadRequest, ReadResponse, SMB2_CHANNEL_NONE};
use smb2::types::flags::FileAccessMask;
use smb2::types::{Command, FileId};

use super::handle::{Handle, SHARE_ALL, SHARE_NO_WRITE, VisitRequest};
use super::links::reject_link;
use super::share::Share;
use crate::error::SourceError;
use crate::runtime;
use crate::source::{ByteStream, Entry};

const ACCESS: u32 = FileAccessMask::FILE_READ_DATA | FileAccessMask::FILE_READ_ATTRIBUTES;
/// How many reads or writes of one file are in flight.
pub(super) const PARTS_AT_ONCE: usize = 8;

pub(super) async fn read(share: Arc<Share>, file: &Entry) -> Result<ByteStream, SourceError> {
    reject_link(&share, &file.path).await?;
    let part_bytes = share.part_bytes();
    if file.size <= u64::from(part_bytes) {
        let bytes = read_start(&share, file, file.size as u32).await?;
        if bytes.len() as u64 == file.size {
            return Ok(stream::iter([Ok(bytes)]).boxed());
        }
    }
    // The long-lived handle allows writers, so that a transfer never blocks a user. The checks
    // before and after it notice them.
    read_start(&share, file, 0).await?;
    let handle = Arc::new(Handle::open(&share, &file.path, ACCESS, SHARE_ALL).await?);
    handle.attributes.check(file)?;
    let (reader, size) = (Arc::clone(&handle), file.size);
    let parts = stream::iter((0..size).step_by(part_bytes as usize)).map(move |offset| {
        let length = (size - offset).min(u64::from(part_bytes)) as u32;
        runtime::detach(read_part(Arc::clone(&reader), offset, length))
    });
    let file = file.clone();
    let verified = stream::once(async move {
        handle.current_attributes().await?.check(&file)?;
        read_start(&share, &file, 0).await
    });
    let verified = verified.filter(|result| std::future::ready(result.is_err()));
    Ok(parts.buffered(PARTS_AT_ONCE).chain(verified).boxed())
}

/// Checks that a file is unchanged and has no writer, and reads its start, in one round trip.
async fn read_start(share: &Share, file: &Entry, length: u32) -> Result<Bytes, SourceError> {
    let read = request(FileId::SENTINEL, 0, length);
    let request: VisitRequest<'_> = (Command::Read, &read, length);
    let request = (length > 0).then_some(request);
    let visit = share.visit(&file.path, ACCESS, SHARE_NO_WRITE, request).await?;
    visit.attributes.check(file)?;
    if visit.has_changed {
        return Err(SourceError::changed());
    }
    match visit.response {
        Some(frame) => Ok(share.parse::<ReadResponse>(&frame)?.data.into()),
        None => Ok(Bytes::new()),
    }
}

pub(super) async fn read_part(
    handle: Arc<Handle>,
    offset: u64,
    length: u32,
) -> Result<Bytes, SourceError> {
    let mut part = Vec::new();
    // A server may return less than was requested.
    while part.len() < length as usize {
        let rest = length - part.len() as u32;
        let read = request(handle.id, offset + part.len() as u64, rest);
        let response: ReadResponse = handle.call(Command::Read, &read, rest).await?;
        if response.data.is_empty() || response.data.len() > rest as usize {
            return Err(SourceError::changed());
        }
        if part.is_empty() {
            part = response.data;
        } else {
            part.extend(response.data);
        }
    }
    Ok(part.into())
}

pub(super) fn request(file_id: FileId, offset: u64, length: u32) -> ReadRequest {
    ReadRequest {
        padding: 0x50,
        flags: 0,
        length,
        offset,
        file_id,
        minimum_count: 0,
        channel: SMB2_CHANNEL_NONE,
        remaining_bytes: 0,
        read_channel_info: Vec::new(),
    }
}
