//! What a server reports about a file, in the layouts of MS-FSCC.

use smb2::msg::create::CreateResponse;
use smb2::pack::ReadCursor;

use crate::error::SourceError;
use crate::source::{Entry, EntryKind};

pub(super) const HIDDEN: u32 = 0x2;
pub(super) const SYSTEM: u32 = 0x4;
pub(super) const ARCHIVE: u32 = 0x20;
const DIRECTORY: u32 = 0x10;
const REPARSE_POINT: u32 = 0x400;
/// Offline, or recalled from another storage tier when read.
const ARCHIVED: u32 = 0x1000 | 0x40_0000;
/// Set in the tag of a reparse point that stands for another path.
const NAME_SURROGATE: u32 = 0x2000_0000;
const DFS_TAG: u32 = 0x8000_000A;
/// 1970 in milliseconds since 1601.
const UNIX_EPOCH_MS: i64 = 11_644_473_600_000;

/// A create context that asks for the file's index on its volume (MS-SMB2 2.2.13.2.9).
pub(super) const QUERY_INDEX: &[u8] = b"\0\0\0\0\x10\0\x04\0\0\0\0\0\0\0\0\0QFid\0\0\0\0";
/// A create context that asks what the account may do with the item (MS-SMB2 2.2.13.2.5).
pub(super) const QUERY_MAXIMAL_ACCESS: &[u8] = b"\0\0\0\0\x10\0\x04\0\0\0\0\0\0\0\0\0MxAc\0\0\0\0";

/// Times are in units of 100 ns since 1601.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Attributes {
    /// Zero if the server has none.
    pub(super) index: u64,
    pub(super) created: u64,
    pub(super) modified: u64,
    pub(super) changed: u64,
    pub(super) size: u64,
    pub(super) flags: u32,
    pub(super) reparse_tag: u32,
}

impl Attributes {
    pub(super) fn from_create(response: &CreateResponse) -> Self {
        Self {
            index: context_data(&response.create_contexts, b"QFid").unwrap_or(0),
            created: response.creation_time.0,
            modified: response.last_write_time.0,
            changed: response.change_time.0,
            size: response.end_of_file,
            flags: response.file_attributes,
            reparse_tag: 0,
        }
    }

    /// Takes the values of a `FileNetworkOpenInformation`.
    pub(super) fn updated(mut self, bytes: &[u8]) -> smb2::Result<Self> {
        let mut cursor = ReadCursor::new(bytes);
        self.read_times(&mut cursor)?;
        cursor.skip(8)?;
        self.size = cursor.read_u64_le()?;
        self.flags = cursor.read_u32_le()?;
        Ok(self)
    }

    fn read_times(&mut self, cursor: &mut ReadCursor<'_>) -> smb2::Result<()> {
        self.created = cursor.read_u64_le()?;
        cursor.skip(8)?;
        self.modified = cursor.read_u64_le()?;
        self.changed = cursor.read_u64_le()?;
        Ok(())
    }

    pub(super) fn is_folder(&self) -> bool {
        self.flags & DIRECTORY != 0
    }

    pub(super) fn is_link(&self) -> bool {
        self.flags & REPARSE_POINT != 0
            && (self.reparse_tag & NAME_SURROGATE != 0 || self.reparse_tag == DFS_TAG)
    }

    pub(super) fn is_archived(&self) -> bool {
        !self.is_folder() && self.flags & ARCHIVED != 0
    }

    fn content_tag(&self) -> String {
        if self.is_folder() { String::new() } else { format!("{}:{:x}", self.size, self.modified) }
    }

    /// Fails unless the item is of the entry's kind, and a file has the entry's content.
    pub(super) fn check(&self, entry: &Entry) -> Result<(), SourceError> {
        let is_same = match entry.kind {
            EntryKind::Folder => self.is_folder(),
            EntryKind::File => !self.is_folder() && self.content_tag() == entry.content_tag,
        };
        if is_same { Ok(()) } else { Err(SourceError::changed()) }
    }

    pub(super) fn entry(&self, path: String) -> Entry {
        Entry {
            // File systems reuse an index, so the creation time is part of the identity.
            id: match self.index {
                0 | u64::MAX => path_id(&path),
                index => format!("{index:x}:{:x}", self.created),
            },
            path,
            kind: if self.is_folder() { EntryKind::Folder } else { EntryKind::File },
            size: if self.is_folder() { 0 } else { self.size },
            modified_ms: (self.modified / 10_000) as i64 - UNIX_EPOCH_MS,
            content_tag: self.content_tag(),
            metadata_tag: format!("{:x}", self.changed),
            hidden: self.flags & HIDDEN != 0,
            system: self.flags & SYSTEM != 0,
        }
    }
}

/// The id of an item that has no index of its own.
pub(super) fn path_id(path: &str) -> String {
    format!("path:{}", &blake3::hash(path.as_bytes()).to_hex().as_str()[..32])
}

pub(super) fn file_time(unix_ms: i64) -> u64 {
    unix_ms.saturating_add(UNIX_EPOCH_MS).max(1).saturating_mul(10_000) as u64
}

/// Returns the first eight bytes of a create context with this name. A request has only one.
fn context_data(context: &[u8], name: &[u8]) -> Option<u64> {
    let at = |field: usize| {
        let offset = u16::from_le_bytes(*context.get(field..)?.first_chunk()?);
        context.get(usize::from(offset)..)
    };
    let data = u64::from_le_bytes(*at(10)?.first_chunk()?);
    at(4)?.starts_with(name).then_some(data)
}

/// Reads the response to [`QUERY_MAXIMAL_ACCESS`], which is a status and an access mask.
pub(super) fn parse_maximal_access(context: &[u8]) -> Option<u32> {
    let data = context_data(context, b"MxAc")?;
    (data as u32 == 0).then_some((data >> 32) as u32)
}

/// Returns whether a file's `FileStreamInformation` list has more than the unnamed stream.
pub(super) fn names_alternate_stream(list: &[u8]) -> smb2::Result<bool> {
    if list.is_empty() {
        return Ok(false);
    }
    let mut cursor = ReadCursor::new(list);
    let (next, name_bytes) = (cursor.read_u32_le()?, cursor.read_u32_le()?);
    cursor.skip(16)?;
    let name = String::from_utf16_lossy(&utf16(cursor.read_bytes(name_bytes as usize)?));
    Ok(next != 0 || !matches!(name.as_str(), "" | "::$DATA"))
}

pub(super) fn utf16(bytes: &[u8]) -> Vec<u16> {
    bytes.as_chunks::<2>().0.iter().map(|pair| u16::from_le_bytes(*pair)).collect()
}

/// Appends the names and attributes of a `FileIdFullDirectoryInformation` list.
pub(super) fn parse_directory(
    mut bytes: &[u8],
    items: &mut Vec<(Vec<u16>, Attributes)>,
) -> smb2::Result<()> {
    loop {
        let mut cursor = ReadCursor::new(bytes);
        let mut item = Attributes::default();
        let next = cursor.read_u32_le()? as usize;
        cursor.skip(4)?;
        item.read_times(&mut cursor)?;
        item.size = cursor.read_u64_le()?;
        cursor.skip(8)?;
        item.flags = cursor.read_u32_le()?;
        let name_bytes = cursor.read_u32_le()? as usize;
        item.reparse_tag = cursor.read_u32_le()?;
        cursor.skip(4)?;
        item.index = cursor.read_u64_le()?;
        items.push((utf16(cursor.read_bytes(name_bytes)?), item));
        if next == 0 {
            return Ok(());
        }
        let rest = bytes.get(next..).filter(|_| next >= cursor.position());
        bytes = rest.ok_or_else(|| smb2::Error::invalid_data("directory entries overlap"))?;
    }
}
