//! Log-structured shard storage on one drive: append-only *pack* files and an in-memory index.
//!
//! ```text
//! <folder>/drive            drive id and cluster id
//! <folder>/lock             excludes other processes
//! <folder>/packs/N.pack     shards and deletion markers; only the last pack grows
//! <folder>/packs/N.hint     the pack's record list, for a fast start; may be deleted
//! <folder>/position         how far the metadata had advanced
//! <folder>/scrub            progress of the periodic verification
//! ```
//!
//! The packs are the source of truth. They form one log, in which a shard's later record replaces
//! an earlier one. All writes take the lock of [`append::Appender`], so the index changes in log
//! order. A deleted shard stays readable in the *trash* until a tombstone purges it.

mod append;
mod blocks;
mod compact;
pub(crate) mod deadline;
mod hint;
pub(crate) mod identity;
pub(crate) mod index;
mod load;
mod missing;
pub(crate) mod position;
pub(crate) mod record;
mod unreadable;
pub(crate) mod wipe;

use std::collections::BTreeMap;
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use chunkstore_core::shard::{ChunkKey, ShardHeader};
use node_base::{DriveId, Duration, Timestamp};
use node_world::{File, Instant, OpenMode, Space, World};

use crate::keys::MaskKey;
use crate::store::lock;
use append::Appender;
pub(crate) use append::{AppendError, Condition, NewRecord, SyncFailed, SyncTicket};
pub(crate) use blocks::Prefetched;
use index::{Index, Marker, ShardId, Slot};
use record::{Record, RecordCodec, SHARD_PREFIX};

/// After an I/O error, other drives are preferred for this long.
const SUSPECT_FOR: Duration = Duration::from_secs(30);
/// A drive whose file system refused a write counts as full for this long, or until one succeeds.
const FULL_FOR: Duration = Duration::from_secs(300);
/// Packs kept open for reading.
const OPEN_FILES_MAX: usize = 128;

#[derive(Clone, Debug)]
pub(crate) struct DriveSettings {
    pub(crate) cluster: u128,
    pub(crate) mask: MaskKey,
    pub(crate) pack_bytes: u64,
    pub(crate) reserve_bytes: u64,
}

pub(crate) struct Drive {
    pub(crate) id: DriveId,
    pub(crate) folder: PathBuf,
    world: World,
    settings: DriveSettings,
    codec: RecordCodec,
    index: Mutex<Index>,
    appender: Mutex<Appender>,
    files: Mutex<BTreeMap<u32, Arc<dyn File>>>,
    /// Held by the task that syncs for all waiters.
    sync_lock: tokio::sync::Mutex<()>,
    /// Held during a scrub step, so that it cannot overwrite the progress of a restarted cycle.
    pub(crate) scrubbing: tokio::sync::Mutex<()>,
    /// Held during a compaction or a wipe (the forced removal of deleted shards from the packs).
    rewriting: tokio::sync::Mutex<()>,
    pub(crate) compaction_requests: tokio::sync::Notify,
    suspect_until: Mutex<Option<Instant>>,
    reads: Mutex<deadline::RunningCalls>,
    writes: Mutex<deadline::RunningCalls>,
    /// The size of the last write that did not fit.
    refused_bytes: AtomicU64,
    /// When the file system last refused a write despite free bytes, as it does without inodes.
    rejected_at: Mutex<Option<Instant>>,
    sync_failed: AtomicBool,
    /// A pack had a torn or corrupt record when the drive was opened.
    pub(crate) is_torn: bool,
    /// The packs that had only a hint file when the drive was opened.
    missing_packs: Vec<u32>,
    /// The packs that were shorter than their hints when the drive was opened.
    pub(crate) truncated_packs: Vec<u32>,
    compaction: Mutex<compact::CompactionState>,
    _lock: Box<dyn Send + Sync>,
}

/// A shard's entry in the drive's index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LocalShard {
    pub(crate) shard_id: ShardId,
    pub(crate) slot: Slot,
    pub(crate) is_corrupt: bool,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("the shard cannot be read")]
    Io(#[source] io::Error),
    #[error("the stored shard is corrupt")]
    Corrupt,
    /// It was purged, or moved to another drive, after the caller found it. This is not damage.
    #[error("the shard is no longer on the drive")]
    Removed,
}

pub(crate) fn pack_path(folder: &Path, pack: u32) -> PathBuf {
    folder.join("packs").join(format!("{pack:08}.pack"))
}

/// Reads the body of the record at offset `at`. Retries once, as a read error may be transient.
fn read_body(file: &dyn File, body: &mut [u8], at: u64) -> io::Result<()> {
    let mut read = || file.read_uncached_at(body, at + SHARD_PREFIX as u64);
    read().or_else(|_| read())
}

fn hint_path(folder: &Path, pack: u32) -> PathBuf {
    folder.join("packs").join(format!("{pack:08}.hint"))
}

impl Drive {
    /// Appends records, which are durable after [`Drive::commit`]. With `use_reserve`, they may
    /// take the reserved free space: deletion and compaction must work on a full drive.
    pub(crate) fn append(
        &self,
        records: &[NewRecord],
        use_reserve: bool,
    ) -> Result<SyncTicket, AppendError> {
        let len: u64 = records
            .iter()
            .map(|new| {
                let (header, body) = new.record.lengths();
                header + body + 8
            })
            .sum();
        let reserved = if use_reserve { 0 } else { self.settings.reserve_bytes };
        if self.space()?.free < len.saturating_add(reserved) {
            self.refused_bytes.store(len, Ordering::Relaxed);
            return Err(AppendError::Full);
        }
        let result = self.append_now(records, len);
        if !use_reserve {
            let is_full = matches!(result, Err(AppendError::Full));
            *lock(&self.rejected_at) = is_full.then(|| self.world.now());
        }
        if let Err(AppendError::Io(error)) = &result {
            tracing::warn!(drive = %self.id, %error, "a write to a drive failed");
            self.mark_suspect();
        }
        result
    }

    fn append_now(&self, records: &[NewRecord], len: u64) -> Result<SyncTicket, AppendError> {
        let mut appender = lock(&self.appender);
        self.leave_lost_pack(&mut appender)?;
        if appender.needs_roll(len, self.settings.pack_bytes) {
            self.roll(&mut appender)?;
        }
        appender.append(&self.codec, &self.index, records)
    }

    fn roll(&self, appender: &mut Appender) -> io::Result<()> {
        let was_broken = appender.is_broken();
        // Records from before the failure are indexed, so they must become durable.
        let mut is_lost = was_broken && appender.file.sync_data().is_err();
        let rolled = appender.roll(&self.world, &self.folder, &self.codec, &self.index);
        is_lost |= appender.is_broken() && !was_broken;
        if is_lost {
            self.record_failed_sync();
        }
        rolled
    }

    /// Waits until the ticket's records are durable. The first waiter syncs for all (group commit).
    pub(crate) async fn commit(self: &Arc<Self>, ticket: SyncTicket) -> Result<(), SyncFailed> {
        let Some(mut receiver) = ticket.0 else { return Ok(()) };
        let sync_lock = self.sync_lock.lock().await;
        if let Ok(done) = receiver.try_recv() {
            return done;
        }
        self.write(Self::sync).await.map_err(|_| SyncFailed)?;
        drop(sync_lock);
        receiver.await.unwrap_or(Err(SyncFailed))
    }

    /// Returns a ticket that covers everything appended so far. Blocks if the drive hangs.
    pub(crate) fn ticket(&self) -> SyncTicket {
        lock(&self.appender).ticket()
    }

    /// Waits until everything appended so far is durable. Fails if any sync has failed since the
    /// drive was opened.
    pub(crate) async fn sync_all(self: &Arc<Self>) -> Result<(), SyncFailed> {
        let ticket = self.write(Self::ticket).await.map_err(|_| SyncFailed)?;
        self.commit(ticket).await?;
        if self.has_failed_sync() { Err(SyncFailed) } else { Ok(()) }
    }

    /// Syncs the open pack and writes its hints, so that the next start need not scan it. Blocks.
    pub(crate) fn close(&self) {
        if let Err(error) = lock(&self.appender).close(&self.codec) {
            tracing::warn!(
                drive = %self.id,
                %error,
                "cannot close the last pack file; the next start scans it"
            );
        }
    }

    /// Blocks.
    fn sync(&self) {
        let Some(syncing) = lock(&self.appender).begin_sync() else { return };
        let result = syncing.file.sync_data();
        if result.is_err() {
            self.record_failed_sync();
            self.mark_suspect();
        }
        lock(&self.appender).end_sync(&self.codec, syncing, result);
    }

    pub(crate) fn find(&self, key: &ChunkKey) -> Vec<LocalShard> {
        let shard_ids = [true, false].map(|is_encrypted| self.codec.shard_id(key, 0, is_encrypted));
        let index = lock(&self.index);
        let shards = shard_ids.into_iter().flat_map(|shard_id| index.shards(shard_id));
        shards
            .map(|(shard_id, slot)| LocalShard {
                shard_id,
                slot,
                is_corrupt: index.is_corrupt(shard_id),
            })
            .collect()
    }

    /// Reads a shard's header, and its body if `buffer_for` returns a buffer. The caller verifies
    /// the checksum.
    pub(crate) fn read<'body>(
        &self,
        shard_id: ShardId,
        buffer_for: impl FnOnce(&ShardHeader) -> Option<&'body mut [u8]>,
    ) -> Result<ShardHeader, ReadError> {
        let _running = self.begin_read();
        let (file, slot, header) = self.read_header(shard_id)?;
        if let Some(body) = buffer_for(&header)
            && let Err(error) = read_body(&*file, body, slot.at())
        {
            // The mark makes repair replace the shard.
            self.mark_corrupt(shard_id, slot);
            return Err(ReadError::Io(error));
        }
        Ok(header)
    }

    fn read_header(
        &self,
        shard_id: ShardId,
    ) -> Result<(Arc<dyn File>, Slot, ShardHeader), ReadError> {
        let mut last = None;
        loop {
            let slot = lock(&self.index).get(shard_id).ok_or(ReadError::Removed)?;
            if last == Some(slot) {
                return Err(ReadError::Corrupt);
            }
            let result = self.header_at(shard_id, slot);
            match result {
                Ok(found) => return Ok(found),
                // Compaction may have moved the shard, so look it up again.
                Err(ReadError::Corrupt) => last = Some(slot),
                Err(ReadError::Io(error)) if error.kind() == io::ErrorKind::NotFound => {
                    last = Some(slot);
                }
                Err(error) => return Err(error),
            }
        }
    }

    fn header_at(
        &self,
        shard_id: ShardId,
        slot: Slot,
    ) -> Result<(Arc<dyn File>, Slot, ShardHeader), ReadError> {
        let file = self.pack_file(slot.pack).map_err(ReadError::Io)?;
        let mut head = [0; SHARD_PREFIX];
        file.read_at(&mut head, slot.at()).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => ReadError::Corrupt,
            _ => ReadError::Io(error),
        })?;
        match self.codec.read(slot.pack, slot.at(), &head) {
            Some(Record::Shard(header)) if self.codec.id_of(&header) == shard_id => {
                Ok((file, slot, header))
            }
            _ => Err(ReadError::Corrupt),
        }
    }

    fn pack_file(&self, pack: u32) -> io::Result<Arc<dyn File>> {
        if let Some(file) = lock(&self.files).get(&pack) {
            return Ok(Arc::clone(file));
        }
        let file = self.world.disk().open(&pack_path(&self.folder, pack), OpenMode::Read)?;
        let mut files = lock(&self.files);
        while files.len() >= OPEN_FILES_MAX {
            files.pop_first();
        }
        files.insert(pack, Arc::clone(&file));
        Ok(file)
    }

    /// Returns whether the shard is newly marked.
    pub(crate) fn mark_corrupt(&self, shard_id: ShardId, slot: Slot) -> bool {
        let is_new = lock(&self.index).mark_corrupt(shard_id, slot);
        if is_new {
            tracing::warn!(drive = %self.id, pack = slot.pack, "found a corrupt shard");
        }
        is_new
    }

    /// Appends a marker for each of these shards that still exists.
    pub(crate) fn append_markers(
        &self,
        shard_ids: &[ShardId],
        marker: Marker,
    ) -> Result<SyncTicket, AppendError> {
        let record = |shard_id: &ShardId| NewRecord {
            record: Record::Marker(*shard_id, marker),
            body: bytes::Bytes::new(),
            condition: Condition::Exists(*shard_id),
        };
        let markers: Vec<NewRecord> = shard_ids.iter().map(record).collect();
        self.append(&markers, true)
    }

    /// Applies a marker to the index alone, without I/O.
    pub(crate) fn mark_in_memory(&self, shard_id: ShardId, marker: Marker) {
        lock(&self.index).apply_unrecorded(shard_id, marker);
    }

    /// Returns the `count` shards whose ids follow `after`, sorted by position on the drive.
    pub(crate) fn page(&self, after: Option<ShardId>, count: usize) -> Vec<LocalShard> {
        let index = lock(&self.index);
        let mut page: Vec<LocalShard> = index
            .page(after, count)
            .into_iter()
            .map(|(shard_id, slot)| LocalShard {
                shard_id,
                slot,
                is_corrupt: index.is_corrupt(shard_id),
            })
            .collect();
        page.sort_by_key(|local| (local.slot.pack, local.slot.at()));
        page
    }

    pub(crate) fn corrupt(&self, count: usize) -> Vec<LocalShard> {
        let index = lock(&self.index);
        let marked =
            |shard_id| Some(LocalShard { shard_id, slot: index.get(shard_id)?, is_corrupt: true });
        index.corrupt(count).into_iter().filter_map(marked).collect()
    }

    pub(crate) fn trashed_within(
        &self,
        times: &RangeInclusive<Timestamp>,
        count: usize,
    ) -> Vec<ShardId> {
        lock(&self.index)
            .trashed_within(times, count)
            .into_iter()
            .map(|(shard_id, _)| shard_id)
            .collect()
    }

    pub(crate) fn is_trashed(&self, shard_id: ShardId) -> bool {
        lock(&self.index).trashed(shard_id).is_some()
    }

    /// False after a failed sync, which may have lost the trash marker.
    pub(crate) fn is_surely_trashed(&self, shard_id: ShardId) -> bool {
        !self.has_failed_sync() && self.is_trashed(shard_id)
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
            || lock(&self.rejected_at).is_some_and(|at| self.world.now().since(at) < FULL_FOR)
    }

    /// Returns the pack numbers in ascending order, or none after an I/O error.
    pub(crate) fn pack_numbers(&self) -> Vec<u32> {
        load::pack_numbers(&self.world, &self.folder).unwrap_or_default().0
    }

    pub(crate) fn codec(&self) -> &record::RecordCodec {
        &self.codec
    }

    pub(crate) fn with_index<T>(&self, query: impl FnOnce(&Index) -> T) -> T {
        query(&lock(&self.index))
    }

    /// Indexed records may be lost. Only a restart finds out which.
    fn record_failed_sync(&self) {
        if !self.sync_failed.swap(true, Ordering::Relaxed) {
            tracing::error!(
                drive = %self.id,
                folder = %self.folder.display(),
                "the drive failed to sync written data and reclaims no space until the node \
                 restarts; check the drive"
            );
        }
    }

    pub(crate) fn has_failed_sync(&self) -> bool {
        self.sync_failed.load(Ordering::Relaxed)
    }

    pub(crate) fn mark_suspect(&self) {
        *lock(&self.suspect_until) = Some(self.world.now().after(SUSPECT_FOR));
    }

    /// Whether the drive hangs or has failed recently.
    pub(crate) fn is_suspect(&self) -> bool {
        self.is_hung() || lock(&self.suspect_until).is_some_and(|until| self.world.now() < until)
    }
}

pub(crate) fn shard_record(header: ShardHeader, body: bytes::Bytes) -> NewRecord {
    NewRecord { record: Record::Shard(header), body, condition: Condition::Always }
}
