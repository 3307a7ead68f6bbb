//! Opening a drive: the index is made from the hints and from what the packs hold beyond them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

use node_world::{OpenMode, World};

use super::append::{Hints, open_hints, open_pack};
use super::compact::Compaction;
use super::identity::{self, OpenError};
use super::index::{Entry, Index};
use super::record::{ALIGN, Record, Seal, Walk};
use super::{Drive, DriveSettings, hint, hint_path, pack_path, read_body};

/// With more places of a pack that cannot be read than this, the drive is given up.
const UNREAD_MAX: usize = 64;

impl Drive {
    /// Opens the drive in `folder`; an empty folder becomes a new one. Blocks.
    ///
    /// # Errors
    /// When the folder is not a drive of this cluster that this process may have, or fails.
    pub(crate) fn open(
        world: &World,
        folder: &Path,
        settings: DriveSettings,
    ) -> Result<Self, OpenError> {
        let (id, lock) = identity::take(world, folder, settings.cluster)?;
        let seal = Seal::new(id, &settings.mask);
        let failed = |source| OpenError::Io { path: folder.to_owned(), source };
        let mut index = Index::default();
        let (appender, found) = load(world, folder, &seal, &mut index).map_err(failed)?;
        index.settle();
        Ok(Self {
            id,
            folder: folder.to_owned(),
            world: world.clone(),
            settings,
            seal,
            index: Mutex::new(index),
            appender: Mutex::new(appender),
            files: Mutex::new(BTreeMap::new()),
            turn: tokio::sync::Mutex::new(()),
            scrubbing: tokio::sync::Mutex::default(),
            rewriting: tokio::sync::Mutex::default(),
            suspect_until: Mutex::new(None),
            compaction_requests: tokio::sync::Notify::new(),
            running: Mutex::default(),
            rejected_at: Mutex::default(),
            refused_bytes: 0.into(),
            lost_a_sync: AtomicBool::new(false),
            is_torn: found.is_torn,
            lacks_pack: found.lacks_pack,
            compacting: Mutex::new(Compaction::keeping(found.unread)),
            _lock: lock,
        })
    }
}

/// What was found amiss with the packs.
#[derive(Default)]
struct Amiss {
    is_torn: bool,
    lacks_pack: bool,
    /// Packs with heads that could not be read this time.
    unread: BTreeSet<u32>,
}

fn load(
    world: &World,
    folder: &Path,
    seal: &Seal,
    index: &mut Index,
) -> io::Result<(super::Appender, Amiss)> {
    let (packs, missing) = pack_numbers(world, folder)?;
    // The number of a missing pack stays free, so that an operator can put the file back.
    let after_missing = missing.map(|pack| pack.saturating_add(1));
    let mut last = packs.last().copied().max(after_missing).unwrap_or(0);
    let (mut open, mut amiss) = (None, Amiss { lacks_pack: missing.is_some(), ..Amiss::default() });
    for pack in packs {
        let loaded = load_pack(world, folder, seal, pack, pack == last, index)?;
        amiss.is_torn |= loaded.is_torn;
        let is_open = pack == last && !loaded.is_unread;
        index.reaches(pack, if is_open { loaded.end } else { loaded.len });
        if loaded.is_unread {
            amiss.unread.insert(pack);
        }
        if is_open {
            open = Some(loaded);
        } else if loaded.is_unread || !loaded.pending.is_empty() {
            complete_hints(world, folder, seal, pack, loaded)?;
        }
    }
    let Some(open) = open else {
        // Where the last pack has an end, it is not known.
        last += u32::from(amiss.unread.contains(&last));
        index.reaches(last, 0);
        let told = hint::Told { to: 0, end: 0 };
        let hints = Hints::new(open_hints(world, folder, last), told, Vec::new());
        return Ok((open_pack(world, folder, last, 0, hints)?, amiss));
    };
    let file = world.disk().open(&pack_path(folder, last), OpenMode::Write)?;
    if open.len > open.end {
        // What was being written when the power went: never acknowledged.
        tracing::info!(
            pack = last,
            bytes = open.len - open.end,
            "truncated an incomplete write at the end of a pack file"
        );
        file.set_len(open.end)?;
    }
    // What the last incarnation wrote and did not sync is in the index from here on.
    file.sync_data()?;
    drop(file);
    let mut hints = Hints::new(open_hints(world, folder, last), open.told, open.pending);
    hints.write(seal, last, open.end);
    Ok((open_pack(world, folder, last, open.end, hints)?, amiss))
}

/// Writes the hints that a closed pack lacks, so that the next start is quick again.
fn complete_hints(
    world: &World,
    folder: &Path,
    seal: &Seal,
    pack: u32,
    loaded: Loaded,
) -> io::Result<()> {
    // Hints tell only of what is durable, and this pack may have been left without a sync.
    world.disk().open(&pack_path(folder, pack), OpenMode::Write)?.sync_data()?;
    if loaded.is_unread {
        // What could not be read may be found at another start.
        return Ok(());
    }
    let end = loaded.len.next_multiple_of(ALIGN);
    let hints = open_hints(world, folder, pack);
    Hints::new(hints, loaded.told, loaded.pending).write(seal, pack, end);
    Ok(())
}

/// Returns the numbers of the packs in order, and the highest number that has only a hint file.
/// Such hints are removed.
pub(super) fn pack_numbers(world: &World, folder: &Path) -> io::Result<(Vec<u32>, Option<u32>)> {
    let number = |name: &str, ending: &str| name.strip_suffix(ending)?.parse::<u32>().ok();
    let entries = world.disk().list(&folder.join("packs"))?;
    let packs: Vec<u32> = entries.iter().filter_map(|entry| number(&entry.name, ".pack")).collect();
    let mut missing = None;
    for pack in entries.iter().filter_map(|entry| number(&entry.name, ".hint")) {
        if !packs.contains(&pack) {
            // A crash while a pack is created or removed leaves the same trace.
            tracing::warn!(path = %pack_path(folder, pack).display(), "a pack file is missing");
            missing = missing.max(Some(pack));
            world.disk().remove(&hint_path(folder, pack))?;
        }
    }
    Ok((packs, missing))
}

/// What was found of a pack.
struct Loaded {
    len: u64,
    /// Behind the last record.
    end: u64,
    /// There is something between the records, or behind them, that is none.
    is_torn: bool,
    /// There are heads that could not be read.
    is_unread: bool,
    told: hint::Told,
    /// What the hints do not tell yet.
    pending: Vec<Entry>,
}

fn load_pack(
    world: &World,
    folder: &Path,
    seal: &Seal,
    pack: u32,
    is_last: bool,
    index: &mut Index,
) -> io::Result<Loaded> {
    let file = world.disk().open(&pack_path(folder, pack), OpenMode::Read)?;
    let len = file.len()?;
    let hints = world.disk().open(&hint_path(folder, pack), OpenMode::Read);
    let told = match &hints {
        Ok(hints) => {
            let reach = len.next_multiple_of(ALIGN);
            hint::read(&**hints, seal, pack, reach, |entry| index.apply(pack, entry))
        }
        Err(_) => hint::Told { to: 0, end: 0 },
    };
    if told.to < len {
        // Who was killed may not have synced its end, and this node answers for it from here on.
        // What the drive does not take is not there any more.
        drop(file.sync_data());
    }
    // Only a pack's unsynced end can be torn. Where no hints are left, earlier packs are taken at
    // their heads' word: the scrub reads their bodies soon enough.
    let are_gone = hints.is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
    let is_doubtful = is_last || !are_gone;
    let mut walk = Walk::new(&*file, seal, pack, told.to, len);
    let (end, pending) = (told.to, Vec::new());
    let mut loaded = Loaded { len, end, is_torn: false, is_unread: false, told, pending };
    let (mut body, mut unread) = (Vec::new(), 0);
    loop {
        let (at, record) = match walk.next() {
            Ok(Some(found)) => found,
            Ok(None) => break,
            Err(error) if unread == UNREAD_MAX => return Err(error),
            Err(_) => {
                (loaded.is_unread, unread) = (true, unread + 1);
                walk.skip();
                continue;
            }
        };
        let entry = record.entry(seal, at);
        let mut is_rotten = false;
        if let (Record::Shard(header), true) = (&record, is_doubtful) {
            body.resize(header.shape.shard_len(), 0);
            match read_body(&*file, &mut body, at) {
                Ok(()) if !header.matches(&body) => continue,
                Ok(()) => {}
                Err(error) if unread == UNREAD_MAX => return Err(error),
                Err(_) => (is_rotten, unread) = (true, unread + 1),
            }
        }
        index.apply(pack, &entry);
        if let Some(slot) = index.get(entry.print).filter(|_| is_rotten) {
            index.mark_rotten(entry.print, slot);
        }
        loaded.is_torn |= at != loaded.end.next_multiple_of(ALIGN);
        loaded.end = at + entry.len();
        loaded.pending.push(entry);
    }
    loaded.is_torn |= len > loaded.end.next_multiple_of(ALIGN);
    Ok(loaded)
}
