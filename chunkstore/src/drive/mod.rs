//! A drive: a folder of pack files, and the index of what lies in them.
//!
//! ```text
//! <folder>/drive            which drive of which cluster this is
//! <folder>/lock             held by the process that has it
//! <folder>/packs/N.pack     records, appended; only the last pack grows
//! <folder>/packs/N.hint     what the pack holds, so that a start is quick; may be deleted
//! <folder>/scrub            how far the scrub is
//! ```
//!
//! The packs alone are the truth: everything else can be made from them. They are one log in the
//! order of their numbers, where a later record of a shard replaces an earlier one. All writing
//! goes through [`append::Appender`], under one lock, so that the order on the drive is the order
//! in which the index changed.

mod append;
mod blocks;
mod compact;
mod deadline;
mod hint;
pub(crate) mod identity;
pub(crate) mod index;
mod load;
mod missing;
pub(crate) mod record;
mod unread;
pub(crate) mod wipe;

use std::collections::BTreeMap;
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use chunkstore_core::shard::{ChunkKey, ShardHeader};
use node_base::{DriveId, Duration, Timestamp};
use node_world::{File, Instant, OpenMode, Space, World};

use crate::keys::MaskKey;
use append::Appender;
pub(crate) use append::{AppendError, Condition, NewRecord, SyncFailed, Ticket};
pub(crate) use blocks::Prefetched;
use index::{Index, Note, Print, Slot};
use record::{Record, SHARD_PREFIX, Seal};

/// A drive that failed is left alone for this long.
const SUSPECT_FOR: Duration = Duration::from_secs(30);
/// A drive whose file system refused a write counts as full for this long, or until one succeeds.
const FULL_FOR: Duration = Duration::from_secs(300);
/// Packs kept open for reading.
const OPEN_FILES_MAX: usize = 128;

/// How a drive is kept.
#[derive(Clone, Debug)]
pub(crate) struct DriveSettings {
    pub(crate) cluster: u128,
    pub(crate) mask: MaskKey,
    pub(crate) pack_bytes: u64,
    pub(crate) reserve_bytes: u64,
}

/// One drive of this node.
pub(crate) struct Drive {
    pub(crate) id: DriveId,
    pub(crate) folder: PathBuf,
    world: World,
    settings: DriveSettings,
    seal: Seal,
    index: Mutex<Index>,
    appender: Mutex<Appender>,
    files: Mutex<BTreeMap<u32, Arc<dyn File>>>,
    /// Whose turn it is to sync for all who wait.
    turn: tokio::sync::Mutex<()>,
    /// Held by who scrubs it: a cycle that is begun anew must not be led on by who went before.
    pub(crate) scrubbing: tokio::sync::Mutex<()>,
    /// Held during a compaction or a wipe.
    rewriting: tokio::sync::Mutex<()>,
    pub(crate) compaction_requests: tokio::sync::Notify,
    suspect_until: Mutex<Option<Instant>>,
    running: Mutex<deadline::RunningWrites>,
    /// The size of the last write that did not fit.
    refused_bytes: AtomicU64,
    /// When the file system last refused a write despite free bytes, as it does without inodes.
    rejected_at: Mutex<Option<Instant>>,
    lost_a_sync: AtomicBool,
    /// Something was written here that could not be read when the drive was opened.
    pub(crate) is_torn: bool,
    /// A hint file had no pack file when the drive was opened.
    pub(crate) lacks_pack: bool,
    compacting: Mutex<compact::Compaction>,
    _lock: Box<dyn Send + Sync>,
}

/// A shard found on a drive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Held {
    pub(crate) print: Print,
    pub(crate) slot: Slot,
    pub(crate) is_rotten: bool,
}

/// Why a shard could not be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("the shard cannot be read")]
    Io(#[source] io::Error),
    #[error("the stored shard is corrupt")]
    Rotten,
    /// It was purged, or moved to another drive, after the caller found it. This is not damage.
    #[error("the shard is no longer on the drive")]
    Removed,
}

fn held<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // What the locks guard is changed in single steps that cannot panic half-way.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn pack_path(folder: &Path, pack: u32) -> PathBuf {
    folder.join("packs").join(format!("{pack:08}.pack"))
}

/// Reads the bytes of the shard whose record begins at `at`. A sector may fail once; twice, and the
/// shard is to be written anew.
fn read_body(file: &dyn File, body: &mut [u8], at: u64) -> io::Result<()> {
    let mut read = || file.read_uncached_at(body, at + SHARD_PREFIX as u64);
    read().or_else(|_| read())
}

fn hint_path(folder: &Path, pack: u32) -> PathBuf {
    folder.join("packs").join(format!("{pack:08}.hint"))
}

impl Drive {
    /// Writes records behind one another; durable once [`Drive::commit`] of the ticket says so.
    ///
    /// # Errors
    /// [`AppendError::Full`] when the reserve would be touched, unless `reserve` opens it: deleting
    /// and compacting must go on when storing cannot.
    pub(crate) fn append(
        &self,
        records: &[NewRecord],
        reserve: bool,
    ) -> Result<Ticket, AppendError> {
        let len: u64 = records
            .iter()
            .map(|new| {
                let (h, b) = new.record.lens();
                h + b + 8
            })
            .sum();
        let kept = if reserve { 0 } else { self.settings.reserve_bytes };
        if self.space()?.free < len.saturating_add(kept) {
            self.refused_bytes.store(len, Ordering::Relaxed);
            return Err(AppendError::Full);
        }
        let result = self.append_now(records, len);
        if !reserve {
            let is_full = matches!(result, Err(AppendError::Full));
            *held(&self.rejected_at) = is_full.then(|| self.world.now());
        }
        if let Err(AppendError::Io(error)) = &result {
            tracing::warn!(drive = %self.id, %error, "a write to a drive failed");
            self.suspect();
        }
        result
    }

    fn append_now(&self, records: &[NewRecord], len: u64) -> Result<Ticket, AppendError> {
        let mut appender = held(&self.appender);
        if appender.is_closing(len, self.settings.pack_bytes) {
            self.roll(&mut appender)?;
        }
        appender.append(&self.seal, &self.index, records)
    }

    /// Closes the open pack and starts the next one.
    fn roll(&self, appender: &mut Appender) -> io::Result<()> {
        let was_broken = appender.is_broken();
        // What was written before the failure counts as kept all the same.
        let mut is_lost = was_broken && appender.file.sync_data().is_err();
        let rolled = appender.roll(&self.world, &self.folder, &self.seal, &self.index);
        is_lost |= appender.is_broken() && !was_broken;
        if is_lost {
            self.lose_a_sync();
        }
        rolled
    }

    /// Waits until what the ticket is for is durable.
    ///
    /// Who comes first syncs for all who have written by then; the others find it done when their
    /// turn comes.
    pub(crate) async fn commit(self: &Arc<Self>, ticket: Ticket) -> Result<(), SyncFailed> {
        let Some(mut answer) = ticket.0 else { return Ok(()) };
        let turn = self.turn.lock().await;
        if let Ok(done) = answer.try_recv() {
            return done;
        }
        self.write(Self::sync).await.map_err(|_| SyncFailed)?;
        drop(turn);
        answer.await.unwrap_or(Err(SyncFailed))
    }

    /// A ticket for all that is written; blocks where the drive hangs.
    pub(crate) fn ticket(&self) -> Ticket {
        held(&self.appender).ticket()
    }

    /// Waits until all that is written is durable.
    ///
    /// # Errors
    /// When it is not known to be, now or ever.
    pub(crate) async fn settle(self: &Arc<Self>) -> Result<(), SyncFailed> {
        let ticket = self.write(Self::ticket).await.map_err(|_| SyncFailed)?;
        self.commit(ticket).await?;
        if self.has_lost_a_sync() { Err(SyncFailed) } else { Ok(()) }
    }

    /// Makes all durable, and tells in the hints what the open pack holds, so that the next start
    /// need not read it; blocks.
    pub(crate) fn close(&self) {
        if let Err(error) = held(&self.appender).close(&self.seal) {
            tracing::warn!(
                drive = %self.id,
                %error,
                "cannot close the last pack file; the next start scans it"
            );
        }
    }

    /// Syncs for all who wait; blocks.
    fn sync(&self) {
        let Some(syncing) = held(&self.appender).begin_sync() else { return };
        let result = syncing.file.sync_data();
        if result.is_err() {
            self.lose_a_sync();
            self.suspect();
        }
        held(&self.appender).end_sync(&self.seal, syncing, result);
    }

    /// The shards of a chunk on this drive.
    pub(crate) fn find(&self, key: &ChunkKey) -> Vec<Held> {
        let prints = [true, false].map(|is_encrypted| self.seal.print(key, 0, is_encrypted));
        let index = held(&self.index);
        let shards = prints.into_iter().flat_map(|print| index.shards(print));
        shards
            .map(|(print, slot)| Held { print, slot, is_rotten: index.is_rotten(print) })
            .collect()
    }

    /// Reads a shard's header, asks `place` where its bytes shall go, and puts them there. One
    /// whose bytes cannot be read is marked.
    ///
    /// # Errors
    /// When the shard cannot be read; that its bytes are whole is for the caller to check.
    pub(crate) fn read<'b>(
        &self,
        print: Print,
        place: impl FnOnce(&ShardHeader) -> Option<&'b mut [u8]>,
    ) -> Result<ShardHeader, ReadError> {
        let (file, slot, header) = self.read_header(print)?;
        if let Some(body) = place(&header)
            && let Err(error) = read_body(&*file, body, slot.at())
        {
            // Whoever mends the chunk looks for what is marked.
            self.mark_rotten(print, slot);
            return Err(ReadError::Io(error));
        }
        Ok(header)
    }

    fn read_header(&self, print: Print) -> Result<(Arc<dyn File>, Slot, ShardHeader), ReadError> {
        let mut last = None;
        loop {
            let slot = held(&self.index).get(print).ok_or(ReadError::Removed)?;
            if last == Some(slot) {
                return Err(ReadError::Rotten);
            }
            let result = self.header_at(print, slot);
            match result {
                Ok(found) => return Ok(found),
                // Compaction may have moved it meanwhile: then it lies elsewhere now.
                Err(ReadError::Rotten) => last = Some(slot),
                Err(ReadError::Io(error)) if error.kind() == io::ErrorKind::NotFound => {
                    last = Some(slot);
                }
                Err(error) => return Err(error),
            }
        }
    }

    fn header_at(
        &self,
        print: Print,
        slot: Slot,
    ) -> Result<(Arc<dyn File>, Slot, ShardHeader), ReadError> {
        let file = self.pack_file(slot.pack).map_err(ReadError::Io)?;
        let mut head = [0; SHARD_PREFIX];
        file.read_at(&mut head, slot.at()).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => ReadError::Rotten,
            _ => ReadError::Io(error),
        })?;
        match self.seal.read(slot.pack, slot.at(), &head) {
            Some(Record::Shard(header)) if self.seal.print_of(&header) == print => {
                Ok((file, slot, header))
            }
            _ => Err(ReadError::Rotten),
        }
    }

    fn pack_file(&self, pack: u32) -> io::Result<Arc<dyn File>> {
        if let Some(file) = held(&self.files).get(&pack) {
            return Ok(Arc::clone(file));
        }
        let file = self.world.disk().open(&pack_path(&self.folder, pack), OpenMode::Read)?;
        let mut files = held(&self.files);
        while files.len() >= OPEN_FILES_MAX {
            files.pop_first();
        }
        files.insert(pack, Arc::clone(&file));
        Ok(file)
    }

    /// Remembers that a shard cannot be read where it lies; whether that was not known.
    pub(crate) fn mark_rotten(&self, print: Print, slot: Slot) -> bool {
        let is_new = held(&self.index).mark_rotten(print, slot);
        if is_new {
            tracing::warn!(drive = %self.id, pack = slot.pack, "found a corrupt shard");
        }
        is_new
    }

    /// Writes a note for certain shards.
    pub(crate) fn note_prints(&self, prints: &[Print], note: Note) -> Result<Ticket, AppendError> {
        let record = |print: &Print| NewRecord {
            record: Record::Note(*print, note),
            body: bytes::Bytes::new(),
            condition: Condition::Lives(*print),
        };
        let notes: Vec<NewRecord> = prints.iter().map(record).collect();
        self.append(&notes, true)
    }

    /// Up to `count` shards behind `after`, in the order in which they lie on the drive.
    pub(crate) fn page(&self, after: Option<Print>, count: usize) -> Vec<Held> {
        let index = held(&self.index);
        let mut page: Vec<Held> = index
            .page(after, count)
            .into_iter()
            .map(|(print, slot)| Held { print, slot, is_rotten: index.is_rotten(print) })
            .collect();
        page.sort_by_key(|held| (held.slot.pack, held.slot.at()));
        page
    }

    /// Up to `count` shards that are marked rotten.
    pub(crate) fn rotten(&self, count: usize) -> Vec<Held> {
        let index = held(&self.index);
        let marked = |print| Some(Held { print, slot: index.get(print)?, is_rotten: true });
        index.rotten(count).into_iter().filter_map(marked).collect()
    }

    /// Up to `count` shards that entered the trash at these times.
    pub(crate) fn trashed_within(
        &self,
        times: &RangeInclusive<Timestamp>,
        count: usize,
    ) -> Vec<Print> {
        held(&self.index).trashed_within(times, count).into_iter().map(|(print, _)| print).collect()
    }

    /// Whether the shard is in the trash.
    pub(crate) fn is_trashed(&self, print: Print) -> bool {
        held(&self.index).trashed(print).is_some()
    }

    /// The same, unless the note of it may be lost.
    pub(crate) fn is_surely_trashed(&self, print: Print) -> bool {
        !self.has_lost_a_sync() && self.is_trashed(print)
    }

    pub(crate) fn space(&self) -> io::Result<Space> {
        self.world.disk().space(&self.folder)
    }

    pub(crate) fn reserve_bytes(&self) -> u64 {
        self.settings.reserve_bytes
    }

    /// Whether the drive refuses shards, or is about to.
    pub(crate) fn is_full(&self, space: Space) -> bool {
        let reserve = self.reserve_bytes();
        space.free < reserve + self.refused_bytes.load(Ordering::Relaxed).max(reserve / 10)
            || held(&self.rejected_at).is_some_and(|at| self.world.now().since(at) < FULL_FOR)
    }

    /// The numbers of its packs, rising; none where the drive does not answer.
    pub(crate) fn pack_numbers(&self) -> Vec<u32> {
        load::pack_numbers(&self.world, &self.folder).unwrap_or_default().0
    }

    pub(crate) fn seal(&self) -> &record::Seal {
        &self.seal
    }

    /// Asks something of the index.
    pub(crate) fn with_index<T>(&self, ask: impl FnOnce(&Index) -> T) -> T {
        ask(&held(&self.index))
    }

    /// What was written may be gone: only the next start finds out what is there.
    fn lose_a_sync(&self) {
        if !self.lost_a_sync.swap(true, Ordering::Relaxed) {
            tracing::error!(
                drive = %self.id,
                folder = %self.folder.display(),
                "the drive failed to sync written data and reclaims no space until the node \
                 restarts; check the drive"
            );
        }
    }

    /// Whether a sync has failed since the drive was opened.
    pub(crate) fn has_lost_a_sync(&self) -> bool {
        self.lost_a_sync.load(Ordering::Relaxed)
    }

    /// Leaves the drive alone for a while.
    pub(crate) fn suspect(&self) {
        *held(&self.suspect_until) = Some(self.world.now().after(SUSPECT_FOR));
    }

    /// Whether the drive hangs or failed lately.
    pub(crate) fn is_suspect(&self) -> bool {
        self.is_hung() || held(&self.suspect_until).is_some_and(|until| self.world.now() < until)
    }
}

/// A shard to be written.
pub(crate) fn shard_record(header: ShardHeader, body: bytes::Bytes) -> NewRecord {
    NewRecord { record: Record::Shard(header), body, condition: Condition::Always }
}
