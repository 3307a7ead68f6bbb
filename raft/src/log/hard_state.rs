//! Stores Raft's hard state beside the log: the vote (term and candidate) and the last purged id.
//!
//! A lost vote would let this node vote twice in a term, so the file holds two copies, or slots.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Buf, BufMut};
use node_world::{Disk, File, OpenMode};
use serde::{Deserialize, Serialize};

use super::LogError;
use crate::types::{LogIdRecord, VoteRecord, encode};

const MAGIC: u32 = u32::from_le_bytes(*b"SdVt");
const HEADER_LEN: usize = 20;
/// Each slot has its own page, so that a torn write never touches both.
const SLOT_BYTES: u64 = 4096;
const END_OFFSET: u64 = 2 * SLOT_BYTES;
const END_LEN: usize = 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct HardState {
    pub(super) vote: Option<VoteRecord>,
    pub(super) purged: Option<LogIdRecord>,
}

/// The file `vote`.
///
/// ```text
///    0  slot ┐ checksum u32  CRC-32C of what follows
///            │ magic    u32  "SdVt"
///            │ length   u32  of the state
///            │ count    u64  of writes so far: the higher count wins
///            ┘ state         in postcard
/// 4096  slot
/// 8192  end  ┐ segment  u64  the newest segment's number
///            │ length   u64  its synced length
///            ┘ checksum u32  CRC-32C of both
/// ```
///
/// A write syncs the first slot before it touches the second. So a torn write leaves one good slot,
/// and corruption of either one loses nothing.
///
/// The end is written after the segment's sync, and needs no sync of its own: a power loss can
/// leave it too low or invalid, but never too high.
pub(super) struct HardStateFile {
    path: PathBuf,
    file: Arc<dyn File>,
    count: u64,
}

fn encode_end(segment: u64, len: u64) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(END_LEN);
    bytes.put_u64_le(segment);
    bytes.put_u64_le(len);
    let checksum = crc32c::crc32c(&bytes);
    bytes.put_u32_le(checksum);
    bytes
}

fn encode_slot(count: u64, state: &HardState) -> Vec<u8> {
    let body = encode(state);
    let mut bytes = vec![0; 4];
    bytes.put_u32_le(MAGIC);
    bytes.put_u32_le(u32::try_from(body.len()).expect("the state is a few bytes"));
    bytes.put_u64_le(count);
    bytes.extend(body);
    let checksum = crc32c::crc32c(&bytes[4..]);
    bytes[..4].copy_from_slice(&checksum.to_le_bytes());
    bytes
}

/// Returns the count and the state.
fn parse(page: &[u8]) -> Option<(u64, HardState)> {
    let mut header = page.get(..HEADER_LEN)?;
    let checksum = header.get_u32_le();
    let magic = header.get_u32_le();
    let length = header.get_u32_le() as usize;
    let count = header.get_u64_le();
    let covered = page.get(4..HEADER_LEN.checked_add(length)?)?;
    let is_intact = magic == MAGIC && crc32c::crc32c(covered) == checksum;
    let body = page.get(HEADER_LEN..HEADER_LEN + length).filter(|_| is_intact)?;
    Some((count, postcard::from_bytes(body).ok()?))
}

impl HardStateFile {
    pub(super) fn is_deleted(&self) -> bool {
        self.file.is_gone_from(&self.path)
    }

    /// Opens the file, or creates it for a new log. Fails if an existing log has no valid slot.
    pub(super) fn open(
        disk: &dyn Disk,
        folder: &Path,
        log_is_new: bool,
    ) -> Result<(Self, HardState), LogError> {
        let path = folder.join("vote");
        let fault = |source| LogError::disk("open", &path, source);
        let file = disk.open(&path, OpenMode::Create).map_err(fault)?;
        let len = file.len().map_err(fault)?;
        let mut newest: Option<(u64, HardState)> = None;
        for start in [0, SLOT_BYTES].into_iter().filter(|start| *start < len) {
            let mut page = vec![0; (len - start).min(SLOT_BYTES) as usize];
            file.read_at(&mut page, start).map_err(fault)?;
            newest = newest.into_iter().chain(parse(&page)).max_by_key(|(count, _)| *count);
        }
        if let Some((count, state)) = newest {
            // A killed process may have left the vote unsynced, and this node now relies on it.
            file.sync_data().map_err(fault)?;
            return Ok((Self { path, file, count }, state));
        }
        if !log_is_new {
            let why = "every copy of the vote is corrupt";
            return Err(LogError::Damaged { path, offset: 0, why });
        }
        let mut state_file = Self { path, file, count: 0 };
        state_file.write(&HardState::default())?;
        disk.sync_folder(folder).map_err(|s| LogError::disk("sync", folder, s))?;
        Ok((state_file, HardState::default()))
    }

    /// Returns the segment and the length that the log is known to have reached, or zeros.
    pub(super) fn read_end(&self) -> Result<(u64, u64), LogError> {
        let fault = |source| LogError::disk("read", &self.path, source);
        let mut bytes = vec![0_u8; END_LEN];
        if self.file.len().map_err(fault)? >= END_OFFSET + END_LEN as u64 {
            self.file.read_at(&mut bytes, END_OFFSET).map_err(fault)?;
        }
        let mut fields = bytes.as_slice();
        let (segment, len) = (fields.get_u64_le(), fields.get_u64_le());
        Ok(if bytes == encode_end(segment, len) { (segment, len) } else { (0, 0) })
    }

    pub(super) fn write_end(&self, segment: u64, len: u64) {
        // The frames are durable, and an earlier end is still a valid lower bound.
        let _ = self.file.write_at(&encode_end(segment, len), END_OFFSET);
    }

    pub(super) fn write(&mut self, state: &HardState) -> Result<(), LogError> {
        self.count += 1;
        let bytes = encode_slot(self.count, state);
        let write = || -> io::Result<()> {
            for start in [0, SLOT_BYTES] {
                self.file.write_at(&bytes, start)?;
                self.file.sync_data()?;
            }
            Ok(())
        };
        write().map_err(|source| LogError::disk("write", &self.path, source))
    }
}
