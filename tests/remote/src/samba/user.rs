//! A user who works in the share over SMB.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use smb2::client::connection::Connection;
use smb2::msg::close::{CloseRequest, CloseResponse};
use smb2::msg::create::{
    CreateDisposition, CreateRequest, CreateResponse, ImpersonationLevel, ShareAccess,
};
use smb2::msg::query_info::InfoType;
use smb2::msg::set_info::{SetInfoRequest, SetInfoResponse};
use smb2::msg::write::{WriteRequest, WriteResponse};
use smb2::pack::{Pack, ReadCursor, Unpack};
use smb2::types::flags::FileAccessMask as Access;
use smb2::types::status::NtStatus;
use smb2::types::{Command, FileId, OplockLevel};
use smb2::{Session, Tree};
use tokio::runtime::{Builder, Runtime};

use super::{Ace, Samba};

const SHARE_ALL: u32 = 7;
const FILE_TRAVERSE: u32 = 0x20;
const DACL: u32 = 4;
const BASIC_INFORMATION: u8 = 4;
const RENAME_INFORMATION: u8 = 10;
const DISPOSITION_INFORMATION: u8 = 13;

/// Connects on first use, and again after the server was killed.
pub struct SmbUser {
    address: String,
    name: String,
    link: Mutex<Option<Arc<Link>>>,
}

struct Link {
    connection: Connection,
    tree: Tree,
    runtime: Runtime,
}

/// A file that stays open until this is dropped.
pub struct OpenFile {
    link: Arc<Link>,
    id: FileId,
}

impl SmbUser {
    pub(super) fn new(port: u16, name: &str) -> Self {
        Self { address: format!("127.0.0.1:{port}"), name: name.to_owned(), link: Mutex::default() }
    }

    pub fn write(&self, path: &str, content: &[u8]) -> Result<(), String> {
        self.run(async |tree, connection| tree.write_file(connection, path, content).await)
            .map(drop)
    }

    pub fn read(&self, path: &str) -> Result<Vec<u8>, String> {
        self.run(async |tree, connection| tree.read_file_pipelined(connection, path).await)
    }

    /// Creates an alternate data stream, such as `file:name`, with one byte.
    pub fn create_stream(&self, path: &str) -> Result<(), String> {
        let access = Access::FILE_WRITE_DATA;
        self.create(path, access, SHARE_ALL, CreateDisposition::FileCreate)?.write_at(0, b"x")
    }

    pub fn create_folder(&self, path: &str) -> Result<(), String> {
        self.run(async |tree, connection| tree.create_directory(connection, path).await)
    }

    pub fn rename(&self, from: &str, to: &str) -> Result<(), String> {
        self.run(async |tree, connection| tree.rename(connection, from, to).await)
    }

    /// Renames a file over another, with `ReplaceIfExists` of MS-FSCC's `FileRenameInformation`.
    pub fn replace(&self, from: &str, to: &str) -> Result<(), String> {
        let name: Vec<u8> =
            to.replace('/', "\\").encode_utf16().flat_map(u16::to_le_bytes).collect();
        let buffer = [&[1][..], &[0; 15], &(name.len() as u32).to_le_bytes(), &name].concat();
        self.open(from, Access::DELETE, SHARE_ALL)?.set(
            InfoType::File,
            RENAME_INFORMATION,
            0,
            buffer,
        )
    }

    /// Deletes a file or an empty folder.
    pub fn delete(&self, path: &str) -> Result<(), String> {
        let file = self.open(path, Access::DELETE, SHARE_ALL)?;
        file.set(InfoType::File, DISPOSITION_INFORMATION, 0, vec![1])
    }

    /// Sets one item's list. Samba does not propagate it to existing children.
    pub fn set_acl(&self, path: &str, protected: bool, entries: &[Ace]) -> Result<(), String> {
        let file = self.open(path, Access::WRITE_DAC | Access::READ_CONTROL, SHARE_ALL)?;
        file.set(InfoType::Security, 0, DACL, Ace::descriptor(protected, entries))
    }

    /// Sets the DOS attributes: 1 is read-only, 2 hidden and 4 system.
    pub fn set_attributes(&self, path: &str, attributes: u32) -> Result<(), String> {
        let mut buffer = vec![0; 32];
        buffer.extend(u64::from(attributes).to_le_bytes());
        let file = self.open(path, Access::FILE_WRITE_ATTRIBUTES, SHARE_ALL)?;
        file.set(InfoType::File, BASIC_INFORMATION, 0, buffer)
    }

    /// Opens a file so that no other program can.
    pub fn lock(&self, path: &str) -> Result<OpenFile, String> {
        self.open(path, Access::FILE_READ_DATA | Access::FILE_WRITE_DATA, 0)
    }

    /// Opens a file without excluding other programs.
    pub fn open_for_writing(&self, path: &str) -> Result<OpenFile, String> {
        self.open(path, Access::FILE_WRITE_DATA, SHARE_ALL)
    }

    pub fn can_read(&self, path: &str) -> bool {
        self.can(path, Access::FILE_READ_DATA)
    }

    pub fn can_write(&self, path: &str) -> bool {
        self.can(path, Access::FILE_WRITE_DATA)
    }

    pub fn can_traverse(&self, folder: &str) -> bool {
        self.can(folder, FILE_TRAVERSE)
    }

    fn can(&self, path: &str, access: u32) -> bool {
        match self.open(path, access, SHARE_ALL) {
            Ok(_) => true,
            Err(error) if error == NtStatus::ACCESS_DENIED.to_string() => false,
            Err(error) => panic!("{} cannot check {path}: {error}", self.name),
        }
    }

    fn open(&self, path: &str, access: u32, sharing: u32) -> Result<OpenFile, String> {
        self.create(path, access, sharing, CreateDisposition::FileOpen)
    }

    fn create(
        &self,
        path: &str,
        access: u32,
        sharing: u32,
        create_disposition: CreateDisposition,
    ) -> Result<OpenFile, String> {
        let request = CreateRequest {
            requested_oplock_level: OplockLevel::None,
            impersonation_level: ImpersonationLevel::Impersonation,
            desired_access: Access::new(access),
            file_attributes: 0,
            share_access: ShareAccess(sharing),
            create_disposition,
            create_options: 0,
            name: path.replace('/', "\\"),
            create_contexts: Vec::new(),
        };
        let link = self.link()?;
        let id = link.call::<CreateResponse>(Command::Create, &request)?.file_id;
        Ok(OpenFile { link, id })
    }

    fn run<T>(
        &self,
        work: impl AsyncFnOnce(&Tree, &mut Connection) -> smb2::Result<T>,
    ) -> Result<T, String> {
        let link = self.link()?;
        let result = link.runtime.block_on(work(&link.tree, &mut link.connection.clone()));
        result.map_err(|error| error.to_string())
    }

    fn link(&self) -> Result<Arc<Link>, String> {
        let mut link = self.link.lock().expect("no holder panicked");
        if let Some(link) = link.as_ref().filter(|link| !link.connection.is_disconnected()) {
            return Ok(Arc::clone(link));
        }
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.expect("a runtime");
        let connected = runtime.block_on(Box::pin(connect(&self.address, &self.name)));
        let (connection, tree) = connected.map_err(|error| error.to_string())?;
        Ok(Arc::clone(link.insert(Arc::new(Link { connection, tree, runtime }))))
    }
}

async fn connect(address: &str, name: &str) -> smb2::Result<(Connection, Tree)> {
    let mut connection = Box::pin(Connection::connect(address, Duration::from_secs(60))).await?;
    Box::pin(connection.negotiate()).await?;
    Box::pin(Session::setup(&mut connection, name, Samba::PASSWORD, "")).await?;
    let tree = Box::pin(Tree::connect(&mut connection, Samba::SHARE)).await?;
    Ok((connection, tree))
}

impl Link {
    fn call<T: Unpack>(&self, command: Command, request: &dyn Pack) -> Result<T, String> {
        let sent = self.connection.execute(command, request, Some(self.tree.tree_id));
        let frame = self.runtime.block_on(sent).map_err(|error| error.to_string())?;
        if frame.header.status != NtStatus::SUCCESS {
            return Err(frame.header.status.to_string());
        }
        T::unpack(&mut ReadCursor::new(&frame.body)).map_err(|error| error.to_string())
    }
}

impl OpenFile {
    /// Writes at most 64 KiB.
    pub fn write_at(&self, offset: u64, data: &[u8]) -> Result<(), String> {
        let request = WriteRequest {
            data_offset: 0x70,
            offset,
            file_id: self.id,
            channel: 0,
            remaining_bytes: 0,
            write_channel_info_offset: 0,
            write_channel_info_length: 0,
            flags: 0,
            data: data.to_vec(),
        };
        self.link.call::<WriteResponse>(Command::Write, &request).map(drop)
    }

    fn set(&self, kind: InfoType, class: u8, parts: u32, buffer: Vec<u8>) -> Result<(), String> {
        let request = SetInfoRequest {
            info_type: kind,
            file_info_class: class,
            additional_information: parts,
            file_id: self.id,
            buffer,
        };
        self.link.call::<SetInfoResponse>(Command::SetInfo, &request).map(drop)
    }
}

impl Drop for OpenFile {
    fn drop(&mut self) {
        let request = CloseRequest { flags: 0, file_id: self.id };
        // A server that was killed has no open files.
        let _ = self.link.call::<CloseResponse>(Command::Close, &request);
    }
}
