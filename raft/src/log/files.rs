//! The Raft log on disk: appends to its segment files, and replays them at startup. All calls
//! block.
//!
//! A segment is a sequence of checksummed records, called frames. An append or truncation is synced
//! before it returns. Replay drops a torn write at the end of the last segment, and reports any
//! other invalid or missing frame as corruption. `World` is real or simulated I/O and time.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use node_world::{File, World};

use super::frame::{HEADER_LEN, Kind, put};
use super::hard_state::{HardState, HardStateFile};
use super::segment::{FRAMES_OFFSET, ScanItem, Scanner, Segment, parse_number};
use super::{LogError, LogSettings};
use crate::folder;
use crate::types::{Entry, LogId, LogIdRecord, decode_entry_id, encode, encode_entry};

/// How far the last segment is filled with zeros ahead of its frames. A sync of blocks that the
/// file already has need not write its size and extents as well.
const PREALLOCATED_BYTES: u64 = 128 << 10;

#[derive(Clone)]
pub(super) struct Location {
    pub(super) log_id: LogId,
    pub(super) path: Arc<Path>,
    pub(super) file: Arc<dyn File>,
    pub(super) offset: u64,
    /// Including the frame header.
    pub(super) length: usize,
}

/// The state that replay produces.
pub(super) struct OpenedLog {
    pub(super) files: LogFiles,
    pub(super) state: HardState,
    pub(super) locations: VecDeque<Location>,
    pub(super) committed: Option<LogId>,
    /// Whether replay dropped bytes at the end that were not zeros.
    pub(super) had_torn_tail: bool,
}

pub(super) struct LogFiles {
    world: World,
    folder: PathBuf,
    segment_bytes: u64,
    /// Oldest first; frames go to the last.
    segments: VecDeque<Segment>,
    state_file: HardStateFile,
    pub(super) state: HardState,
    /// The path of the last segment, shared by its entries' locations.
    path: Arc<Path>,
    /// The first I/O failure. The state of the drive is then unknown, so all later writes fail.
    failure: Option<String>,
}

impl LogFiles {
    pub(super) fn open(
        world: &World,
        folder: &Path,
        settings: &LogSettings,
    ) -> Result<OpenedLog, LogError> {
        let disk = world.disk();
        folder::create_durably(disk, folder).map_err(|s| LogError::disk("make", folder, s))?;
        let mut numbers: Vec<u64> = disk
            .list(folder)
            .map_err(|s| LogError::disk("list", folder, s))?
            .iter()
            .filter_map(|entry| parse_number(&entry.name))
            .collect();
        numbers.sort_unstable();
        let (state_file, state) = HardStateFile::open(disk, folder, numbers.is_empty())?;
        let mut replay = Replay::new(state.purged.map(LogId::from));
        let mut segments = open_segments(world, folder, &numbers, replay.purged)?;
        let (end_segment, end_len) = state_file.read_end()?;
        // The first segment is created before the first vote.
        let number = end_segment.max(u64::from(state.vote.is_some()));
        if segments.back().map_or(0, |last| last.number) < number {
            return Err(LogError::Missing { folder: folder.to_owned(), number });
        }
        let count = segments.len();
        for (i, segment) in segments.iter_mut().enumerate() {
            let len_min = if segment.number == end_segment { end_len } else { 0 };
            replay.replay_segment(segment, len_min, i + 1 == count)?;
        }
        if segments.is_empty() {
            let next = numbers.last().map_or(1, |last| last + 1);
            segments.push_back(Segment::create(disk, folder, next, replay.next_index())?);
        } else {
            // A killed process may have created the last segment without syncing the folder.
            disk.sync_folder(folder).map_err(|s| LogError::disk("sync", folder, s))?;
        }
        let last = segments.back().expect("a segment always exists");
        state_file.write_end(last.number, last.len);
        let path = Arc::from(last.path.as_path());
        let files = Self {
            world: world.clone(),
            folder: folder.to_owned(),
            segment_bytes: settings.segment_bytes,
            segments,
            state_file,
            state,
            path,
            failure: None,
        };
        let Replay { locations, committed, had_torn_tail, .. } = replay;
        Ok(OpenedLog { files, state, locations, committed, had_torn_tail })
    }

    pub(super) fn bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.len).sum()
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.state_file.is_deleted()
            || self.segments.iter().any(|segment| segment.file.is_gone_from(&segment.path))
    }

    /// Like [`Self::is_deleted`], for only the files that an append writes.
    pub(super) fn is_end_deleted(&self) -> bool {
        self.state_file.is_deleted()
            || self.segments.back().is_some_and(|last| last.file.is_gone_from(&last.path))
    }

    fn unless_failed<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        if let Some(cause) = &self.failure {
            return Err(LogError::Stopped(cause.clone()));
        }
        work(self).inspect_err(|error| self.failure = Some(error.chain()))
    }

    /// Appends `entries` with a single sync.
    pub(super) fn append(
        &mut self,
        entries: &[Entry],
        committed: Option<LogId>,
    ) -> Result<Vec<Location>, LogError> {
        let Some(first) = entries.first() else { return Ok(Vec::new()) };
        self.unless_failed(|files| {
            files.roll(first.log_id.index)?;
            let segment = files.segments.back_mut().expect("a segment always exists");
            let synced = segment.len;
            let mut bytes = Vec::new();
            if let Some(committed) = committed {
                let record = LogIdRecord::from(committed);
                put(&mut bytes, Kind::Committed, synced, |out| out.extend(encode(&record)));
            }
            let mut locations = Vec::with_capacity(entries.len());
            for entry in entries {
                let start = bytes.len();
                put(&mut bytes, Kind::Entry, synced, |out| encode_entry(entry, out));
                locations.push(Location {
                    log_id: entry.log_id,
                    path: Arc::clone(&files.path),
                    file: Arc::clone(&segment.file),
                    offset: synced + start as u64,
                    length: bytes.len() - start,
                });
            }
            write(segment, &files.state_file, &bytes, files.segment_bytes)?;
            Ok(locations)
        })
    }

    /// Appends a frame that discards the entries from `since` on.
    pub(super) fn truncate(&mut self, since: u64) -> Result<(), LogError> {
        self.unless_failed(|files| {
            let segment = files.segments.back_mut().expect("a segment always exists");
            let mut bytes = Vec::new();
            put(&mut bytes, Kind::Truncate, segment.len, |out| {
                out.extend_from_slice(&since.to_le_bytes());
            });
            write(segment, &files.state_file, &bytes, files.segment_bytes)
        })
    }

    pub(super) fn save(&mut self, state: HardState) -> Result<(), LogError> {
        self.unless_failed(|files| {
            files.state_file.write(&state)?;
            files.state = state;
            Ok(())
        })
    }

    /// Removes the segments that hold nothing above the index `purged`, and returns them.
    pub(super) fn remove_purged(&mut self, purged: u64) -> Result<Vec<Segment>, LogError> {
        self.unless_failed(|files| {
            let disk = files.world.disk();
            if files.is_deleted() {
                // The names may belong to other files now.
                return Ok(Vec::new());
            }
            let mut removed = Vec::new();
            while files.segments.get(1).is_some_and(|next| next.first <= purged + 1) {
                let segment = files.segments.pop_front().expect("there are two segments");
                disk.remove(&segment.path)
                    .map_err(|source| LogError::disk("remove", &segment.path, source))?;
                removed.push(segment);
            }
            if !removed.is_empty() {
                disk.sync_folder(&files.folder)
                    .map_err(|source| LogError::disk("sync", &files.folder, source))?;
            }
            Ok(removed)
        })
    }

    /// Starts a new segment if the last one is full.
    fn roll(&mut self, first: u64) -> Result<(), LogError> {
        let last = self.segments.back().expect("a segment always exists");
        // A failure in a deleted folder would stop the node, which may hold the last copy.
        if last.len >= self.segment_bytes && !self.is_deleted() {
            let next = Segment::create(self.world.disk(), &self.folder, last.number + 1, first)?;
            self.state_file.write_end(next.number, next.len);
            self.state_file.write(&self.state)?;
            self.path = Arc::from(next.path.as_path());
            self.segments.push_back(next);
        }
        Ok(())
    }
}

fn write(
    segment: &mut Segment,
    state_file: &HardStateFile,
    bytes: &[u8],
    segment_bytes: u64,
) -> Result<(), LogError> {
    let failed = |source| LogError::disk("write", &segment.path, source);
    let end = segment.len + bytes.len() as u64;
    segment.file.write_at(bytes, segment.len).map_err(failed)?;
    // Large batches would use the zeros up at once, and so be written twice.
    let is_small = (bytes.len() as u64) < PREALLOCATED_BYTES / 4;
    if is_small && end > segment.zeroed_to && end < segment_bytes {
        // A segment is closed only once its frames reach that size, so it never ends in zeros.
        segment.zeroed_to = (end + PREALLOCATED_BYTES).min(segment_bytes);
        // The log works without the zeros, and a full drive may still have room for entries.
        let _ = segment.file.write_zeros_at((segment.zeroed_to - end) as usize, end);
    }
    segment.file.sync_data().map_err(failed)?;
    segment.len = end;
    state_file.write_end(segment.number, end);
    Ok(())
}

/// Opens the segments, and removes the leftovers of an interrupted purge.
///
/// A purge deletes the oldest segments first, but after a power loss any subset of them may remain.
/// Segments before a gap in the numbers are leftovers if those after it cover all unpurged entries.
fn open_segments(
    world: &World,
    folder: &Path,
    numbers: &[u64],
    purged: Option<LogId>,
) -> Result<VecDeque<Segment>, LogError> {
    let disk = world.disk();
    let mut segments = VecDeque::new();
    for (i, &number) in numbers.iter().enumerate() {
        match Segment::open(disk, folder, number)? {
            Some(segment) => segments.push_back(segment),
            None if i + 1 == numbers.len() => {
                let path = super::segment::path(folder, number);
                disk.remove(&path)
                    .and_then(|()| disk.sync_folder(folder))
                    .map_err(|source| LogError::disk("remove", &path, source))?;
            }
            None => {
                let path = super::segment::path(folder, number);
                return Err(LogError::Damaged { path, offset: 0, why: "it has no header" });
            }
        }
    }
    let gap = (1..segments.len())
        .rev()
        .find(|&i| segments[i].number != segments[i - 1].number + 1)
        .unwrap_or(0);
    let leftovers: Vec<Segment> = segments.drain(..gap).collect();
    let needed = purged.map_or(0, |id| id.index + 1);
    let oldest = segments.front();
    if let Some(segment) = oldest.filter(|s| s.first > needed && s.number > 1) {
        return Err(LogError::Missing { folder: folder.to_owned(), number: segment.number - 1 });
    }
    for segment in leftovers {
        disk.remove(&segment.path)
            .map_err(|source| LogError::disk("remove", &segment.path, source))?;
    }
    Ok(segments)
}

struct Replay {
    purged: Option<LogId>,
    locations: VecDeque<Location>,
    last_index: Option<u64>,
    committed: Option<LogId>,
    had_torn_tail: bool,
}

impl Replay {
    fn new(purged: Option<LogId>) -> Self {
        Self {
            purged,
            locations: VecDeque::new(),
            last_index: None,
            committed: None,
            had_torn_tail: false,
        }
    }

    fn next_index(&self) -> u64 {
        let purged = self.purged.map(|id| id.index);
        self.last_index.max(purged).map_or(0, |index| index + 1)
    }

    /// Replays a segment whose frames must reach `len_min`, and truncates a torn tail of the last.
    fn replay_segment(
        &mut self,
        segment: &mut Segment,
        len_min: u64,
        is_last: bool,
    ) -> Result<(), LogError> {
        let path: Arc<Path> = Arc::from(segment.path.as_path());
        let damaged = |offset, why| LogError::Damaged { path: segment.path.clone(), offset, why };
        let mut scan = Scanner::new(segment);
        let mut at = FRAMES_OFFSET;
        let torn = loop {
            match scan.at(at)? {
                ScanItem::End => break false,
                ScanItem::Invalid => break true,
                ScanItem::Frame { kind, payload, next } => {
                    let location = || Location {
                        log_id: LogId::default(),
                        path: Arc::clone(&path),
                        file: Arc::clone(&segment.file),
                        offset: at,
                        length: (next - at) as usize,
                    };
                    self.replay_frame(kind, payload, location).map_err(|why| damaged(at, why))?;
                    at = next;
                }
            }
        };
        if at < len_min {
            let why = "a synced record is missing or fails its checksum; see \
                       deploy/runbooks/lost-node.md#damaged-log-or-metadata";
            return Err(damaged(at, why));
        }
        if torn {
            let is_preallocated = is_last && scan.is_zero_from(at)?;
            if !is_preallocated && (!is_last || scan.was_synced(at)?) {
                return Err(damaged(at, "a record fails its checksum"));
            }
            if !is_preallocated {
                self.had_torn_tail = true;
                tracing::warn!(
                    path = %path.display(),
                    offset = at,
                    "truncated an incomplete write at the end of the Raft log"
                );
            }
            segment.file.set_len(at).map_err(|source| LogError::disk("cut", &path, source))?;
        }
        if is_last {
            // A killed process may have left unsynced frames, which this node will now rely on.
            let synced = segment.file.sync_data();
            synced.map_err(|source| LogError::disk("sync", &path, source))?;
        }
        segment.len = at;
        Ok(())
    }

    fn replay_frame(
        &mut self,
        kind: Kind,
        payload: &[u8],
        location: impl FnOnce() -> Location,
    ) -> Result<(), &'static str> {
        match kind {
            Kind::Entry => {
                let log_id = decode_entry_id(payload).map_err(|_| "an entry has no id")?;
                self.replay_entry(Location { log_id, ..location() })
            }
            Kind::Truncate => {
                let since = payload.try_into().map_err(|_| "a truncation has no index")?;
                self.truncate(u64::from_le_bytes(since));
                Ok(())
            }
            Kind::Committed => {
                let record: LogIdRecord =
                    postcard::from_bytes(payload).map_err(|_| "a committed id cannot be read")?;
                self.committed = Some(record.into());
                Ok(())
            }
        }
    }

    fn replay_entry(&mut self, location: Location) -> Result<(), &'static str> {
        let index = location.log_id.index;
        let purged = self.purged.map(|id| id.index);
        // Installing a snapshot skips indexes, which then count as purged.
        let follows = self.last_index.is_none_or(|last| {
            index == last + 1 || index > last && purged.is_some_and(|purged| index <= purged + 1)
        });
        if !follows {
            return Err("an entry does not follow the one before");
        }
        self.last_index = Some(index);
        if purged.is_none_or(|purged| index > purged) {
            self.locations.push_back(location);
        }
        Ok(())
    }

    fn truncate(&mut self, since: u64) {
        while self.locations.back().is_some_and(|location| location.log_id.index >= since) {
            self.locations.pop_back();
        }
        if self.last_index.is_some_and(|last| last >= since) {
            self.last_index = since.checked_sub(1);
        }
    }
}

/// Reads one entry's payload and verifies its checksum.
pub(super) fn read(location: &Location) -> Result<bytes::Bytes, LogError> {
    let mut frame = vec![0; location.length];
    location
        .file
        .read_at(&mut frame, location.offset)
        .map_err(|source| LogError::disk("read", &location.path, source))?;
    let is_intact = super::frame::Header::parse(&frame).is_some_and(|header| header.verify(&frame));
    if !is_intact {
        let (path, offset) = (location.path.to_path_buf(), location.offset);
        return Err(LogError::Damaged { path, offset, why: "a record fails its checksum" });
    }
    Ok(bytes::Bytes::from(frame).slice(HEADER_LEN..))
}
