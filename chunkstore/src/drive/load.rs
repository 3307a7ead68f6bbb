//! Opens a drive and recovers from a crash. The index is rebuilt from the *packs* (append-only
//! shard files), using their *hint files* (cached record lists) as far as those reach.
//!
//! A torn write at the end of the last pack is truncated. A pack with unreadable headers is never
//! truncated, because its shards may become readable again. No existing pack is appended to: it may
//! be an older copy, and putting the newer file back would overwrite the appended records.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

use node_world::{File, OpenMode, World};

use super::append::{HintWriter, open_hints, open_pack};
use super::compact::CompactionState;
use super::identity::{self, OpenError};
use super::index::{Entry, Index};
use super::record::{ALIGN, Record, RecordCodec, RecordScanner};
use super::{Drive, DriveSettings, hint, hint_path, pack_path, read_body};

/// More read errors than this in one pack make the drive fail to open.
const READ_ERRORS_MAX: usize = 64;
/// Hinted records are applied in sorted batches of this many. In the order of the pack, each would
/// miss the processor's caches once the index is large.
const REPLAY_BATCH: usize = 1 << 18;
/// The Unix times that serve as pack numbers. All have ten digits, because packs are replayed in
/// the order of their names.
const CLOCK_NUMBERS: std::ops::Range<u32> = 1_000_000_000..4_000_000_000;

impl Drive {
    /// Opens the drive in `folder`. An empty folder becomes a new drive. Blocks.
    pub(crate) fn open(
        world: &World,
        folder: &Path,
        settings: DriveSettings,
    ) -> Result<Self, OpenError> {
        let is_new = world.disk().open(&folder.join("drive"), OpenMode::Read).is_err();
        let (id, lock) = identity::lock_and_identify(world, folder, settings.cluster)?;
        let codec = RecordCodec::new(id, &settings.mask);
        let failed = |source| OpenError::Io { path: folder.to_owned(), source };
        let mut index = Index::default();
        let (appender, found) = load(world, folder, &codec, is_new, &mut index).map_err(failed)?;
        index.finish_replay();
        Ok(Self {
            id,
            folder: folder.to_owned(),
            world: world.clone(),
            settings,
            codec,
            index: Mutex::new(index),
            appender: Mutex::new(appender),
            files: Mutex::new(BTreeMap::new()),
            sync_lock: tokio::sync::Mutex::new(()),
            scrubbing: tokio::sync::Mutex::default(),
            rewriting: tokio::sync::Mutex::default(),
            suspect_until: Mutex::new(None),
            compaction_requests: tokio::sync::Notify::new(),
            reads: Mutex::default(),
            writes: Mutex::default(),
            rejected_at: Mutex::default(),
            refused_bytes: 0.into(),
            sync_failed: AtomicBool::new(false),
            is_torn: found.is_torn,
            missing_packs: found.missing,
            truncated_packs: found.truncated,
            compaction: Mutex::new(CompactionState::new(found.unreadable)),
            _lock: lock,
        })
    }
}

#[derive(Default)]
struct PackDamage {
    is_torn: bool,
    missing: Vec<u32>,
    truncated: Vec<u32>,
    /// Packs with record headers that could not be read.
    unreadable: BTreeSet<u32>,
}

/// Returns the number of this start's first pack. The clock skips the numbers of any later packs
/// that a rollback has removed.
fn first_number_after(world: &World, last: u32) -> u32 {
    let seconds = u32::try_from(world.wall().millis() / 1000).ok();
    seconds.filter(|it| CLOCK_NUMBERS.contains(it)).unwrap_or(0).max(last.saturating_add(1))
}

fn load(
    world: &World,
    folder: &Path,
    codec: &RecordCodec,
    is_new: bool,
    index: &mut Index,
) -> io::Result<(super::Appender, PackDamage)> {
    let (packs, missing) = pack_numbers(world, folder)?;
    for pack in &missing {
        // A crash while a pack is created or removed leaves the same trace.
        tracing::warn!(path = %pack_path(folder, *pack).display(), "a pack file is missing");
    }
    // The number of a missing pack stays free, so that an operator can put the file back.
    let last = packs.iter().chain(&missing).copied().max().unwrap_or(0);
    let is_blank = is_new && packs.is_empty() && missing.is_empty();
    let next = if is_blank { 0 } else { first_number_after(world, last) };
    let (mut open, mut damage) = (None, PackDamage { missing, ..PackDamage::default() });
    for pack in packs {
        let loaded = load_pack(world, folder, codec, pack, pack == last, index)?;
        damage.is_torn |= loaded.is_torn;
        let is_open = pack == last && !loaded.is_unreadable && !loaded.is_truncated;
        index.extend_pack(pack, if is_open { loaded.end } else { loaded.len });
        if loaded.is_unreadable {
            damage.unreadable.insert(pack);
        }
        if loaded.is_truncated {
            tracing::error!(path = %pack_path(folder, pack).display(), "a pack file is truncated");
            damage.truncated.push(pack);
        }
        if is_open {
            open = Some(loaded);
        } else if loaded.is_unreadable || !loaded.pending.is_empty() {
            complete_hints(world, folder, codec, pack, loaded)?;
        }
    }
    let Some(open) = open else {
        index.extend_pack(next, 0);
        let covered = hint::Coverage { to: 0, end: 0 };
        let hints = HintWriter::new(open_hints(world, folder, next), covered, Vec::new());
        return Ok((open_pack(world, folder, next, 0, hints)?, damage));
    };
    let file = world.disk().open(&pack_path(folder, last), OpenMode::Write)?;
    if open.len > open.end {
        // This write was interrupted, and so never acknowledged.
        tracing::info!(
            pack = last,
            bytes = open.len - open.end,
            "truncated an incomplete write at the end of a pack file"
        );
        file.set_len(open.end)?;
    }
    // The index now includes records that the previous process may not have synced.
    file.sync_data()?;
    drop(file);
    let mut hints = HintWriter::new(open_hints(world, folder, last), open.covered, open.pending);
    hints.write(codec, last, open.end);
    let mut appender = open_pack(world, folder, last, open.end, hints)?;
    appender.successor = Some(next);
    Ok((appender, damage))
}

/// Writes the hints that a closed pack lacks, so that the next start is quick again.
fn complete_hints(
    world: &World,
    folder: &Path,
    codec: &RecordCodec,
    pack: u32,
    loaded: LoadedPack,
) -> io::Result<()> {
    // Hints may list only durable records, and this pack may never have been synced.
    world.disk().open(&pack_path(folder, pack), OpenMode::Write)?.sync_data()?;
    if loaded.is_unreadable || loaded.is_truncated {
        // New hints would hide the unreadable or lost records from the next start.
        return Ok(());
    }
    let end = loaded.len.next_multiple_of(ALIGN);
    let hints = open_hints(world, folder, pack);
    HintWriter::new(hints, loaded.covered, loaded.pending).write(codec, pack, end);
    Ok(())
}

/// Returns the numbers of the packs in order, and the numbers that have only a hint file.
pub(super) fn pack_numbers(world: &World, folder: &Path) -> io::Result<(Vec<u32>, Vec<u32>)> {
    let number = |name: &str, ending: &str| name.strip_suffix(ending)?.parse::<u32>().ok();
    let entries = world.disk().list(&folder.join("packs"))?;
    let packs: Vec<u32> = entries.iter().filter_map(|entry| number(&entry.name, ".pack")).collect();
    let hints = entries.iter().filter_map(|entry| number(&entry.name, ".hint"));
    let missing = hints.filter(|pack| !packs.contains(pack)).collect();
    Ok((packs, missing))
}

struct LoadedPack {
    len: u64,
    /// The end of the last valid record.
    end: u64,
    /// The pack has bytes that belong to no valid record.
    is_torn: bool,
    is_unreadable: bool,
    is_truncated: bool,
    covered: hint::Coverage,
    /// The records that the hint file lacks.
    pending: Vec<Entry>,
}

/// Applies a pack's hints, and returns the result of [`hint::read`].
fn replay_hints(
    hints: &dyn File,
    codec: &RecordCodec,
    pack: u32,
    pack_len: u64,
    index: &mut Index,
) -> (hint::Coverage, bool) {
    let mut batch = Vec::new();
    let mut apply = |batch: &mut Vec<Entry>| {
        // Only the records of one shard depend on their order.
        batch.sort_unstable_by_key(|entry| (entry.shard_id, entry.at));
        batch.drain(..).for_each(|entry| index.apply(pack, &entry));
    };
    let result = hint::read(hints, codec, pack, pack_len, |entry| {
        batch.push(*entry);
        if batch.len() == REPLAY_BATCH {
            apply(&mut batch);
        }
    });
    apply(&mut batch);
    result
}

fn load_pack(
    world: &World,
    folder: &Path,
    codec: &RecordCodec,
    pack: u32,
    is_last: bool,
    index: &mut Index,
) -> io::Result<LoadedPack> {
    let file = world.disk().open(&pack_path(folder, pack), OpenMode::Read)?;
    let len = file.len()?;
    let hints = world.disk().open(&hint_path(folder, pack), OpenMode::Read);
    let (covered, is_truncated) = match &hints {
        Ok(hints) => replay_hints(&**hints, codec, pack, len.next_multiple_of(ALIGN), index),
        Err(_) => (hint::Coverage { to: 0, end: 0 }, false),
    };
    if covered.to < len {
        // The previous process may not have synced the tail. Sync before scanning, so that data
        // which the drive fails to persist is not indexed.
        drop(file.sync_data());
    }
    // Only an unsynced tail can be torn. For an earlier pack whose hint file was deleted, headers
    // are trusted and the bodies are left to the periodic scrub.
    let lacks_hints = hints.is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
    let verify_bodies = is_last || !lacks_hints;
    let mut scanner = RecordScanner::new(&*file, codec, pack, covered.to, len);
    let (end, pending) = (covered.to, Vec::new());
    let mut loaded = LoadedPack {
        len,
        end,
        is_torn: false,
        is_unreadable: false,
        is_truncated,
        covered,
        pending,
    };
    let (mut body, mut unreadable) = (Vec::new(), 0);
    loop {
        let (at, record) = match scanner.next() {
            Ok(Some(found)) => found,
            Ok(None) => break,
            Err(error) if unreadable == READ_ERRORS_MAX => return Err(error),
            Err(_) => {
                (loaded.is_unreadable, unreadable) = (true, unreadable + 1);
                scanner.skip();
                continue;
            }
        };
        let entry = record.entry(codec, at);
        let mut is_corrupt = false;
        if let (Record::Shard(header), true) = (&record, verify_bodies) {
            body.resize(header.shape.shard_len(), 0);
            match read_body(&*file, &mut body, at) {
                Ok(()) if !header.matches(&body) => continue,
                Ok(()) => {}
                Err(error) if unreadable == READ_ERRORS_MAX => return Err(error),
                Err(_) => (is_corrupt, unreadable) = (true, unreadable + 1),
            }
        }
        index.apply(pack, &entry);
        if let Some(slot) = index.get(entry.shard_id).filter(|_| is_corrupt) {
            index.mark_corrupt(entry.shard_id, slot);
        }
        loaded.is_torn |= at != loaded.end.next_multiple_of(ALIGN);
        loaded.end = at + entry.len();
        loaded.pending.push(entry);
    }
    loaded.is_torn |= len > loaded.end.next_multiple_of(ALIGN);
    Ok(loaded)
}
