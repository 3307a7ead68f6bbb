//! Compaction frees the space of deleted shards. It appends the live records of a pack (one of the
//! drive's append-only log files) to the newest pack, and then removes the old file.
//!
//! A pack is removed only once the copies are durable. After a crash in between, the later record
//! wins. Corrupt shards are copied too and stay marked, because manual recovery may need them. An
//! unreadable shard blocks the removal of its own pack only.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::policy::choose_compaction;
use node_base::Duration;
use node_world::{Instant, OpenMode};

use super::append::{AppendError, Condition, NewRecord, SyncFailed};
use super::record::{Record, RecordScanner};
use super::unreadable::RETRY_DELAY_MIN;
use super::{Drive, hint_path, lock, pack_path, read_body};

/// Bytes copied per append, so that other writers get a turn.
const BATCH_BYTES: usize = 4 << 20;
/// A drive is low on space if less than its size divided by this is free.
const LOW_SPACE_DIVISOR: u64 = 10;
/// A pack is small below the full size divided by this. Each start can leave one behind.
const SMALL_PACK_DIVISOR: u64 = 16;
/// With more small packs than this, the smallest is compacted even if it has no garbage.
const SMALL_PACKS_MAX: usize = 16;
/// How long an unreadable pack is skipped.
const DEFER_FOR: Duration = Duration::from_secs(24 * 3600);

pub(super) struct CompactionState {
    /// Packs whose compaction hit a read error, with their live bytes then and the retry time. They
    /// are retried early if the live bytes change: the bad shard may have been replaced or purged.
    deferred: BTreeMap<u32, (u64, Instant)>,
    /// Packs that were partly unreadable at startup. They may hold live shards that the index
    /// lacks, so they are not compacted.
    pub(super) unreadable: BTreeSet<u32>,
    /// When to read those packs again, and the backoff after that.
    pub(super) retry: (Instant, Duration),
    /// Packs whose file has disappeared or shrunk since the drive was opened, with what is left.
    pub(super) missing: BTreeSet<(u32, u64)>,
}

impl CompactionState {
    pub(super) fn new(unreadable: BTreeSet<u32>) -> Self {
        Self {
            deferred: BTreeMap::new(),
            unreadable,
            retry: (Instant::default(), RETRY_DELAY_MIN),
            missing: BTreeSet::new(),
        }
    }

    fn is_deferred(&self, pack: u32, live: u64, now: Instant) -> bool {
        let is_waiting = |(live_then, until): &(u64, Instant)| live == *live_then && now < *until;
        self.unreadable.contains(&pack) || self.deferred.get(&pack).is_some_and(is_waiting)
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum CompactError {
    #[error("cannot read or remove a pack file")]
    Io(#[from] io::Error),
    #[error("cannot copy the live shards of a pack file")]
    Append(#[from] AppendError),
    #[error("cannot copy the live shards of a pack file")]
    Sync(#[from] SyncFailed),
    #[error("pack file {0} contains unreadable shards")]
    Unreadable(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct CompactionStats {
    pub(crate) packs: u64,
    pub(crate) freed_bytes: u64,
}

impl Drive {
    /// Compacts the pack with the highest garbage ratio, if any qualifies. Safe to retry.
    pub(crate) async fn compact_one(
        self: &Arc<Self>,
    ) -> Result<Option<CompactionStats>, CompactError> {
        if self.has_failed_sync() {
            // Indexed copies may not be on disk. Keep all packs until a restart has reloaded them.
            return Ok(None);
        }
        let Ok(_guard) = self.rewriting.try_lock() else { return Ok(None) };
        let chosen = self.write(Self::choose_pack).await??;
        let Some(pack) = chosen else { return Ok(None) };
        let before = self.with_index(super::Index::pack_bytes);
        if !self.rewrite_pack(pack).await? {
            let live = lock(&self.index).live_bytes_in(pack);
            let until = self.world.now().after(DEFER_FOR);
            lock(&self.compaction).deferred.insert(pack, (live, until));
            return Ok(Some(CompactionStats::default()));
        }
        let after = self.with_index(super::Index::pack_bytes);
        Ok(Some(CompactionStats { packs: 1, freed_bytes: before.saturating_sub(after) }))
    }

    /// Copies a closed pack's live records and removes it. Returns false if some are unreadable.
    pub(super) async fn rewrite_pack(self: &Arc<Self>, pack: u32) -> Result<bool, CompactError> {
        if !self.copy_pack(pack).await? {
            return Ok(false);
        }
        // A closed pack gains no live shards. Whatever replaced its last ones, a copy or a
        // concurrent write, has been appended by now and must be durable first.
        self.sync_all().await?;
        let drive = Arc::clone(self);
        self.world.blocking(move || drive.remove_pack(pack)).await?;
        Ok(true)
    }

    pub(crate) fn is_low_on_space(&self) -> bool {
        self.space().is_ok_and(|space| space.free < space.total / LOW_SPACE_DIVISOR)
    }

    /// Blocks.
    fn choose_pack(&self) -> io::Result<Option<u32>> {
        let open = lock(&self.appender).pack;
        let space = self.space()?;
        let (now, compaction, index) =
            (self.world.now(), lock(&self.compaction), lock(&self.index));
        let mut packs = index.closed_packs(open);
        packs.retain(|pack| {
            !compaction.is_deferred(pack.number, index.live_bytes_in(pack.number), now)
        });
        // The metadata may be on this drive, and must be able to grow during the copy.
        let usable = space.free.saturating_sub(self.reserve_bytes() / 6);
        let chosen = choose_compaction(&packs, usable, self.is_low_on_space());
        let small = usable.min(self.settings.pack_bytes / SMALL_PACK_DIVISOR);
        packs.retain(|pack| pack.bytes < small && !self.truncated_packs.contains(&pack.number));
        let smallest = packs.iter().min_by_key(|pack| pack.bytes).map(|pack| pack.number);
        Ok(chosen.or_else(|| smallest.filter(|_| packs.len() > SMALL_PACKS_MAX)))
    }

    /// Copies a pack's live records. Returns false if some are unreadable.
    async fn copy_pack(self: &Arc<Self>, pack: u32) -> Result<bool, CompactError> {
        let mut from = 0;
        loop {
            let drive = Arc::clone(self);
            match self.world.blocking(move || drive.copy_batch(pack, from)).await {
                Ok(Some(next)) => from = next,
                Ok(None) => break,
                Err(CompactError::Io(error)) => {
                    tracing::warn!(drive = %self.id, pack, %error, "cannot read a pack file");
                    return Ok(false);
                }
                Err(error) => return Err(error),
            }
        }
        let is_empty = lock(&self.index).live_bytes_in(pack) == 0;
        if !is_empty {
            tracing::warn!(drive = %self.id, pack, "a pack file contains unreadable shards");
        }
        Ok(is_empty)
    }

    /// Copies one batch of live records from offset `from`. Returns the offset of the next batch.
    fn copy_batch(&self, pack: u32, from: u64) -> Result<Option<u64>, CompactError> {
        let file = match self.pack_file(pack) {
            // An earlier attempt has already removed the file.
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        let mut scanner = RecordScanner::new(&*file, &self.codec, pack, from, file.len()?);
        let (mut records, mut bytes, mut next) = (Vec::new(), 0, None);
        while let Some((at, record)) = scanner.next()? {
            if bytes >= BATCH_BYTES {
                next = Some(at);
                break;
            }
            let entry = record.entry(&self.codec, at);
            let condition = match record {
                Record::Marker(..) => Condition::StillNeeded(pack),
                Record::Shard(_) => match lock(&self.index).get(entry.shard_id) {
                    Some(slot) if (slot.pack, slot.at()) == (pack, at) => {
                        Condition::StillAt(entry.shard_id, slot)
                    }
                    _ => continue,
                },
            };
            let mut body = vec![0; entry.body_len as usize];
            if let (Record::Shard(header), Condition::StillAt(shard_id, slot)) =
                (&record, condition)
            {
                let is_read = read_body(&*file, &mut body, at).is_ok();
                if !is_read || !header.matches(&body) {
                    self.mark_corrupt(shard_id, slot);
                }
                if !is_read {
                    continue;
                }
            }
            bytes += entry.len() as usize;
            records.push(NewRecord { record, body: Bytes::from(body), condition });
        }
        // `rewrite_pack` syncs once, after the last batch.
        drop(self.append(&records, true)?);
        Ok(next)
    }

    fn remove_pack(&self, pack: u32) -> io::Result<()> {
        lock(&self.files).remove(&pack);
        // Hints that a crash leaves behind must not look like a loss. A failure risks only that.
        if let Ok(hints) = self.world.disk().open(&hint_path(&self.folder, pack), OpenMode::Write) {
            drop(hints.set_len(0).and_then(|()| hints.sync_data()));
        }
        for path in [pack_path(&self.folder, pack), hint_path(&self.folder, pack)] {
            match self.world.disk().remove(&path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        self.world.disk().sync_folder(&self.folder.join("packs"))?;
        lock(&self.index).forget_pack(pack);
        Ok(())
    }
}
