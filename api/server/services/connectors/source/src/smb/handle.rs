//! Open files. Requests are built here because the `smb2` client has no calls for share modes,
//! security descriptors, or renaming an open file.

use std::sync::Arc;
use std::time::Duration;

use smb2::client::connection::{CompoundOp, Frame};
use smb2::msg::close::{CloseRequest, CloseResponse, SMB2_CLOSE_FLAG_POSTQUERY_ATTRIB};
use smb2::msg::create::{
    CreateDisposition, CreateRequest, CreateResponse, ImpersonationLevel, ShareAccess,
};
use smb2::msg::query_directory::{
    FileInformationClass, QueryDirectoryFlags, QueryDirectoryRequest, QueryDirectoryResponse,
};
use smb2::msg::query_info::{InfoType, QueryInfoRequest, QueryInfoResponse};
use smb2::msg::set_info::{SetInfoRequest, SetInfoResponse};
use smb2::pack::{Pack, Unpack};
use smb2::types::flags::FileAccessMask;
use smb2::types::status::NtStatus;
use smb2::types::{Command, FileId, OplockLevel, TreeId};

use super::attributes::{
    Attributes, QUERY_INDEX, names_alternate_stream, parse_directory, parse_maximal_access,
};
use super::share::{CREDIT_BYTES, Share, charge};
use super::status::from_error;
use crate::error::{ErrorKind, SourceError};
use crate::runtime;
use crate::source::ITEMS_MAX;

pub(super) const SHARE_NONE: u32 = 0;
pub(super) const SHARE_READ: u32 = ShareAccess::FILE_SHARE_READ;
pub(super) const SHARE_NO_WRITE: u32 = SHARE_READ | ShareAccess::FILE_SHARE_DELETE;
pub(super) const SHARE_ALL: u32 = SHARE_NO_WRITE | ShareAccess::FILE_SHARE_WRITE;
pub(super) const DIRECTORY_FILE: u32 = 0x1;

pub(super) const OWNER: u32 = 0x1;
pub(super) const GROUP: u32 = 0x2;
pub(super) const DACL: u32 = 0x4;

const STANDARD_INFORMATION: u8 = 5;
const RENAME_INFORMATION: u8 = 10;
const DISPOSITION_INFORMATION: u8 = 13;
const STREAM_INFORMATION: u8 = 22;
const NETWORK_OPEN_INFORMATION: u8 = 34;
/// The pauses before a locked file is tried again.
const LOCKED_PAUSES_MS: [u64; 3] = [100, 300, 900];

/// Returns a request that opens an existing item.
pub(super) fn open_request(name: String, access: u32, sharing: u32) -> CreateRequest {
    CreateRequest {
        requested_oplock_level: OplockLevel::None,
        impersonation_level: ImpersonationLevel::Impersonation,
        desired_access: FileAccessMask::new(access),
        file_attributes: 0,
        share_access: ShareAccess(sharing),
        create_disposition: CreateDisposition::FileOpen,
        create_options: 0,
        name,
        create_contexts: QUERY_INDEX.to_vec(),
    }
}

pub(super) fn information_request(file_id: FileId, class: u8, bytes: u32) -> QueryInfoRequest {
    QueryInfoRequest {
        info_type: InfoType::File,
        file_info_class: class,
        output_buffer_length: bytes,
        additional_information: 0,
        flags: 0,
        file_id,
        input_buffer: Vec::new(),
    }
}

/// A folder's listing.
pub(super) struct Contents {
    /// With their names in UTF-16.
    pub(super) items: Vec<(Vec<u16>, Attributes)>,
    /// The indexes of `.` and `..`, or zero.
    pub(super) own_index: u64,
    pub(super) parent_index: u64,
}

impl Contents {
    fn new(mut items: Vec<(Vec<u16>, Attributes)>) -> Self {
        let [own_index, parent_index] = [1, 2].map(|dots| {
            let name = vec![u16::from(b'.'); dots];
            items.extract_if(.., |item| item.0 == name).last().map_or(0, |item| item.1.index)
        });
        Self { items, own_index, parent_index }
    }
}

/// Waits before another attempt if a file was locked. Returns whether to make that attempt.
async fn waited_for_lock(error: Option<ErrorKind>, attempt: &mut usize) -> bool {
    let pause = LOCKED_PAUSES_MS.get(*attempt).filter(|_| error == Some(ErrorKind::Locked));
    let Some(pause) = pause else { return false };
    *attempt += 1;
    runtime::sleep(Duration::from_millis(*pause)).await;
    true
}

/// The result of opening an item, sending at most one request and closing it, in one round trip.
pub(super) struct Visit {
    pub(super) attributes: Attributes,
    /// A successful response to the request.
    pub(super) response: Option<Frame>,
    /// Whether the size or the modification time was different at the end.
    pub(super) has_changed: bool,
    /// All that the account may do with the item, if the request asked for it.
    pub(super) maximal_access: Option<u32>,
}

/// A command, its request for `FileId::SENTINEL`, and the payload's size.
pub(super) type VisitRequest<'a> = (Command, &'a dyn Pack, u32);

impl Share {
    pub(super) async fn visit(
        &self,
        path: &str,
        access: u32,
        sharing: u32,
        request: Option<VisitRequest<'_>>,
    ) -> Result<Visit, SourceError> {
        let open = open_request(self.open_path(path)?, access, sharing);
        let mut attempt = 0;
        loop {
            let result = self.visit_once(&open, request).await;
            let error = result.as_ref().err().map(|error| error.kind);
            if !waited_for_lock(error, &mut attempt).await {
                return result;
            }
        }
    }

    pub(super) async fn visit_once(
        &self,
        open: &CreateRequest,
        request: Option<VisitRequest<'_>>,
    ) -> Result<Visit, SourceError> {
        let tree = self.tree.tree_id;
        let close =
            CloseRequest { flags: SMB2_CLOSE_FLAG_POSTQUERY_ATTRIB, file_id: FileId::SENTINEL };
        let mut operations = vec![CompoundOp::new(Command::Create, open, Some(tree))];
        if let Some((command, body, payload_bytes)) = request {
            let credit_charge = charge(payload_bytes);
            operations.push(CompoundOp { command, body, tree_id: Some(tree), credit_charge });
        }
        operations.push(CompoundOp::new(Command::Close, &close, Some(tree)));
        let frames = Box::pin(self.connection.execute_compound(&operations)).await;
        let frames = frames.and_then(|all| all.into_iter().collect::<smb2::Result<Vec<Frame>>>());
        let mut frames = frames.map_err(|error| self.failed(from_error(error)))?.into_iter();
        let (Some(first), Some(last)) = (frames.next(), frames.next_back()) else {
            return Err(SourceError::malformed("compound response"));
        };
        let opened: CreateResponse = self.parse(&first)?;
        let closed = self.parse::<CloseResponse>(&last);
        if closed.is_err() {
            // Windows skips the rest of a compound request after a failure.
            let close = CloseRequest { flags: 0, file_id: opened.file_id };
            self.send(tree, Command::Close, &close, 0).await?;
        }
        let response = frames.next();
        if let Some(frame) = response.as_ref().filter(|f| f.header.status != NtStatus::SUCCESS) {
            return Err(self.failed(super::status::from_status(frame.header.status)));
        }
        let closed = closed?;
        let has_changed = closed.flags & SMB2_CLOSE_FLAG_POSTQUERY_ATTRIB != 0
            && (closed.end_of_file, closed.last_write_time)
                != (opened.end_of_file, opened.last_write_time);
        let attributes = Attributes::from_create(&opened);
        let maximal_access = parse_maximal_access(&opened.create_contexts);
        Ok(Visit { attributes, response, has_changed, maximal_access })
    }

    /// Returns an item's attributes and its security descriptor.
    pub(super) async fn descriptor(
        &self,
        path: &str,
    ) -> Result<(Attributes, Vec<u8>), SourceError> {
        let query = QueryInfoRequest {
            info_type: InfoType::Security,
            file_info_class: 0,
            output_buffer_length: CREDIT_BYTES,
            additional_information: OWNER | GROUP | DACL,
            flags: 0,
            file_id: FileId::SENTINEL,
            input_buffer: Vec::new(),
        };
        let request: VisitRequest<'_> = (Command::QueryInfo, &query, CREDIT_BYTES);
        let access = FileAccessMask::READ_CONTROL | FileAccessMask::FILE_READ_ATTRIBUTES;
        let visit = self.visit(path, access, SHARE_ALL, Some(request)).await?;
        let frame = visit.response.ok_or_else(|| SourceError::malformed("compound response"))?;
        Ok((visit.attributes, self.parse::<QueryInfoResponse>(&frame)?.output_buffer))
    }

    /// Sets one part of an item's security descriptor: [`OWNER`] or [`DACL`].
    pub(super) async fn set_descriptor(
        &self,
        path: &str,
        part: u32,
        descriptor: Vec<u8>,
    ) -> Result<(), SourceError> {
        let set = SetInfoRequest {
            info_type: InfoType::Security,
            file_info_class: 0,
            additional_information: part,
            file_id: FileId::SENTINEL,
            buffer: descriptor,
        };
        let access =
            if part == DACL { FileAccessMask::WRITE_DAC } else { FileAccessMask::WRITE_OWNER };
        let request: VisitRequest<'_> = (Command::SetInfo, &set, 0);
        self.visit(path, access, SHARE_ALL, Some(request)).await.map(drop)
    }
}

/// An open file, folder or pipe. It is closed when dropped.
pub(super) struct Handle {
    pub(super) share: Arc<Share>,
    pub(super) tree: TreeId,
    pub(super) id: FileId,
    /// As they were when the item was opened.
    pub(super) attributes: Attributes,
    is_open: bool,
}

impl Handle {
    pub(super) async fn open(
        share: &Arc<Share>,
        path: &str,
        access: u32,
        sharing: u32,
    ) -> Result<Self, SourceError> {
        let access = access | FileAccessMask::FILE_READ_ATTRIBUTES;
        let request = open_request(share.open_path(path)?, access, sharing);
        Self::create(share, share.tree.tree_id, request).await
    }

    pub(super) async fn create(
        share: &Arc<Share>,
        tree: TreeId,
        request: CreateRequest,
    ) -> Result<Self, SourceError> {
        let share = Arc::clone(share);
        // A caller that is cancelled must not leave the file open on the server.
        runtime::detach(async move {
            let mut attempt = 0;
            let opened: CreateResponse = loop {
                let frame = share.send(tree, Command::Create, &request, 0).await?;
                let result = share.parse::<CreateResponse>(&frame);
                let error = result.as_ref().err().map(|error| error.kind);
                if !waited_for_lock(error, &mut attempt).await {
                    break result?;
                }
            };
            let attributes = Attributes::from_create(&opened);
            Ok(Self { share, tree, id: opened.file_id, attributes, is_open: true })
        })
        .await
    }

    pub(super) async fn call<T: Unpack>(
        &self,
        command: Command,
        request: &dyn Pack,
        payload_bytes: u32,
    ) -> Result<T, SourceError> {
        let frame = self.share.send(self.tree, command, request, payload_bytes).await?;
        self.share.parse(&frame)
    }

    pub(super) async fn current_attributes(&self) -> Result<Attributes, SourceError> {
        let query = information_request(self.id, NETWORK_OPEN_INFORMATION, 56);
        let response: QueryInfoResponse = self.call(Command::QueryInfo, &query, 0).await?;
        self.attributes.updated(&response.output_buffer).map_err(from_error)
    }

    /// Returns how many hard links the file has.
    pub(super) async fn link_count(&self) -> Result<u32, SourceError> {
        let query = information_request(self.id, STANDARD_INFORMATION, 24);
        let response: QueryInfoResponse = self.call(Command::QueryInfo, &query, 0).await?;
        let count = response.output_buffer.get(16..).and_then(<[u8]>::first_chunk);
        count.copied().map(u32::from_le_bytes).ok_or_else(|| SourceError::malformed("link count"))
    }

    pub(super) async fn has_alternate_streams(&self) -> Result<bool, SourceError> {
        let query = information_request(self.id, STREAM_INFORMATION, CREDIT_BYTES);
        let frame = self.share.send(self.tree, Command::QueryInfo, &query, CREDIT_BYTES).await?;
        match frame.header.status {
            NtStatus::BUFFER_OVERFLOW => Ok(true),
            // The file system has no streams.
            NtStatus::INVALID_PARAMETER
            | NtStatus::INVALID_INFO_CLASS
            | NtStatus::NOT_IMPLEMENTED
            | NtStatus::NOT_SUPPORTED => Ok(false),
            _ => {
                let list = self.share.parse::<QueryInfoResponse>(&frame)?.output_buffer;
                names_alternate_stream(&list).map_err(from_error)
            }
        }
    }

    pub(super) async fn list(&self) -> Result<Contents, SourceError> {
        let query = QueryDirectoryRequest {
            file_information_class: FileInformationClass::FileIdFullDirectoryInformation,
            flags: QueryDirectoryFlags(0),
            file_index: 0,
            file_id: self.id,
            output_buffer_length: self.share.part_bytes(),
            file_name: "*".to_owned(),
        };
        let mut items = Vec::new();
        while items.len() <= ITEMS_MAX {
            let bytes = query.output_buffer_length;
            let frame = self.share.send(self.tree, Command::QueryDirectory, &query, bytes).await?;
            if matches!(frame.header.status, NtStatus::NO_MORE_FILES | NtStatus::NO_SUCH_FILE) {
                return Ok(Contents::new(items));
            }
            let response: QueryDirectoryResponse = self.share.parse(&frame)?;
            parse_directory(&response.output_buffer, &mut items).map_err(from_error)?;
        }
        Err(SourceError::too_many_items())
    }

    pub(super) async fn set_information(
        &self,
        class: u8,
        buffer: Vec<u8>,
    ) -> Result<(), SourceError> {
        let set = SetInfoRequest {
            info_type: InfoType::File,
            file_info_class: class,
            additional_information: 0,
            file_id: self.id,
            buffer,
        };
        self.call::<SetInfoResponse>(Command::SetInfo, &set, 0).await.map(drop)
    }

    pub(super) async fn delete_on_close(&self, delete: bool) -> Result<(), SourceError> {
        self.set_information(DISPOSITION_INFORMATION, vec![u8::from(delete)]).await
    }

    pub(super) async fn rename(&self, to: &str, replace: bool) -> Result<(), SourceError> {
        let to = self.share.share_path(to)?;
        let name: Vec<u8> = to.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let mut buffer = vec![0; 16];
        buffer[0] = u8::from(replace);
        buffer.extend((name.len() as u32).to_le_bytes());
        buffer.extend(name);
        // Windows rejects a buffer that is shorter than its C structure.
        buffer.resize(buffer.len().max(24), 0);
        self.set_information(RENAME_INFORMATION, buffer).await
    }

    pub(super) async fn close(mut self) -> Result<(), SourceError> {
        self.start_close().await
    }

    fn start_close(&mut self) -> crate::SourceFuture<'static, ()> {
        self.is_open = false;
        let (share, tree) = (Arc::clone(&self.share), self.tree);
        let close = CloseRequest { flags: 0, file_id: self.id };
        runtime::detach(async move {
            let frame = share.send(tree, Command::Close, &close, 0).await?;
            share.parse::<CloseResponse>(&frame).map(drop)
        })
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if self.is_open {
            drop(self.start_close());
        }
    }
}
