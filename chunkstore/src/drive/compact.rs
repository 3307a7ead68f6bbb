//! Compaction: what lives in a pack is written again at the end of the log, then the pack goes.
//!
//! A copy is an ordinary append: durable before the pack is removed, and left out where the shard
//! died or moved meanwhile. What has rotted is copied as well, since it may be mended yet by hand,
//! and known to be rotten from then on. What cannot be read keeps its pack, and no other. A crash
//! in between leaves both, of which the later one counts.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::decide::choose_compaction;
use node_base::Duration;
use node_world::Instant;

use super::append::{AppendError, Condition, NewRecord, SyncFailed};
use super::record::{Record, Walk};
use super::unread::AGAIN_AFTER;
use super::{Drive, held, hint_path, pack_path, read_body};

/// Bytes copied before the next look at who else wants the drive.
const BATCH: usize = 4 << 20;
/// A drive is short of space when less than one part in this many is free.
const SHORT_PARTS: u64 = 10;
/// For so long a pack that cannot be read is left alone.
const HELD_BACK_FOR: Duration = Duration::from_secs(24 * 3600);

/// What compaction remembers.
pub(super) struct Compaction {
    /// Packs with something that cannot be read, how much lived there when that was found, and
    /// until when they are left alone. They get another turn before that when less lives there:
    /// shards were written anew from elsewhere, or given up.
    held_back: BTreeMap<u32, (u64, Instant)>,
    /// Packs that could not be read to their end when the drive was opened: shards of which the
    /// index does not know may come back, by [`Drive::look_again`] or at another start.
    pub(super) unread: BTreeSet<u32>,
    /// When they are looked at again, and how long after that the next time.
    pub(super) again: (Instant, Duration),
    /// Packs whose file has disappeared since the drive was opened.
    pub(super) missing: BTreeSet<u32>,
}

impl Compaction {
    pub(super) fn keeping(unread: BTreeSet<u32>) -> Self {
        Self {
            held_back: BTreeMap::new(),
            unread,
            again: (Instant::default(), AGAIN_AFTER),
            missing: BTreeSet::new(),
        }
    }

    fn holds_back(&self, pack: u32, live: u64, now: Instant) -> bool {
        let is_left = |(lived, until): &(u64, Instant)| live == *lived && now < *until;
        self.unread.contains(&pack) || self.held_back.get(&pack).is_some_and(is_left)
    }
}

/// Why a pack was not compacted.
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

/// What a compaction did.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Compacted {
    pub(crate) packs: u64,
    /// How many bytes the packs took less afterwards.
    pub(crate) freed_bytes: u64,
}

impl Drive {
    /// Compacts the pack that is most worth it, if one is.
    ///
    /// # Errors
    /// When the drive fails; nothing is lost then, and the next attempt begins anew.
    pub(crate) async fn compact_one(self: &Arc<Self>) -> Result<Option<Compacted>, CompactError> {
        if self.has_lost_a_sync() {
            // What the index believes to be copied may not be there: packs stay until a start has
            // looked.
            return Ok(None);
        }
        let Ok(_alone) = self.rewriting.try_lock() else { return Ok(None) };
        let chosen = self.write(Self::choose_pack).await??;
        let Some(pack) = chosen else { return Ok(None) };
        let before = self.with_index(super::Index::pack_bytes);
        if !self.rewrite_pack(pack).await? {
            let live = held(&self.index).live_in(pack);
            let until = self.world.now().after(HELD_BACK_FOR);
            held(&self.compacting).held_back.insert(pack, (live, until));
            return Ok(Some(Compacted::default()));
        }
        let after = self.with_index(super::Index::pack_bytes);
        Ok(Some(Compacted { packs: 1, freed_bytes: before.saturating_sub(after) }))
    }

    /// Copies a closed pack's live records and removes it. Returns false if some are unreadable.
    pub(super) async fn rewrite_pack(self: &Arc<Self>, pack: u32) -> Result<bool, CompactError> {
        if !self.copy_pack(pack).await? {
            return Ok(false);
        }
        // Nothing comes to live in a closed pack again. What took the place of its last shards,
        // copies or what others wrote meanwhile, is written by now, and durable after this.
        self.settle().await?;
        let drive = Arc::clone(self);
        self.world.blocking(move || drive.remove_pack(pack)).await?;
        Ok(true)
    }

    pub(crate) fn is_short(&self) -> bool {
        self.space().is_ok_and(|space| space.free < space.total / SHORT_PARTS)
    }

    /// The closed pack that is most worth it; blocks.
    fn choose_pack(&self) -> io::Result<Option<u32>> {
        let open = held(&self.appender).pack;
        let space = self.space()?;
        let (now, compaction, index) =
            (self.world.now(), held(&self.compacting), held(&self.index));
        let mut packs = index.closed_packs(open);
        packs.retain(|pack| !compaction.holds_back(pack.number, index.live_in(pack.number), now));
        // The metadata may be on this drive, and must be able to grow during the copy.
        let usable = space.free.saturating_sub(self.reserve_bytes() / 6);
        Ok(choose_compaction(&packs, usable, self.is_short()))
    }

    /// Copies what lives in a pack; whether nothing is left that could not be read.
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
        let is_empty = held(&self.index).live_in(pack) == 0;
        if !is_empty {
            tracing::warn!(drive = %self.id, pack, "a pack file contains unreadable shards");
        }
        Ok(is_empty)
    }

    /// Copies what lives from `from` on, up to a batch; answers where the next one begins.
    fn copy_batch(&self, pack: u32, from: u64) -> Result<Option<u64>, CompactError> {
        let file = match self.pack_file(pack) {
            // An earlier attempt got this far.
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        let mut walk = Walk::new(&*file, &self.seal, pack, from, file.len()?);
        let (mut records, mut bytes, mut next) = (Vec::new(), 0, None);
        while let Some((at, record)) = walk.next()? {
            if bytes >= BATCH {
                next = Some(at);
                break;
            }
            let entry = record.entry(&self.seal, at);
            let condition = match record {
                Record::Note(..) => Condition::StillSays(pack),
                Record::Shard(_) => match held(&self.index).get(entry.print) {
                    Some(slot) if (slot.pack, slot.at()) == (pack, at) => {
                        Condition::LiesAt(entry.print, slot)
                    }
                    _ => continue,
                },
            };
            let mut body = vec![0; entry.body_len as usize];
            if let (Record::Shard(header), Condition::LiesAt(print, slot)) = (&record, condition) {
                let is_read = read_body(&*file, &mut body, at).is_ok();
                if !is_read || !header.matches(&body) {
                    self.mark_rotten(print, slot);
                }
                if !is_read {
                    continue;
                }
            }
            bytes += entry.len() as usize;
            records.push(NewRecord { record, body: Bytes::from(body), condition });
        }
        // That they are durable is made sure of once, at the end.
        drop(self.append(&records, true)?);
        Ok(next)
    }

    /// Removes a pack in which nothing lives any more.
    fn remove_pack(&self, pack: u32) -> io::Result<()> {
        held(&self.files).remove(&pack);
        for path in [pack_path(&self.folder, pack), hint_path(&self.folder, pack)] {
            match self.world.disk().remove(&path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        self.world.disk().sync_folder(&self.folder.join("packs"))?;
        held(&self.index).forget_pack(pack);
        Ok(())
    }
}
