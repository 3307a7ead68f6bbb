//! A drive's in-memory index from shard id to location, at about 32 bytes per shard.
//!
//! It is rebuilt at startup by replaying the records of the *packs*, the drive's append-only log
//! files. It also tracks each pack's garbage, corrupt shards, and the *trash*: deleted shards that
//! stay readable until they are purged. A tombstone outlives every record of its shard.

mod slots;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use chunkstore_core::policy::PackUsage;
use node_base::Timestamp;

use super::record::{ALIGN, MARKER_RECORD_LEN, SHARD_PREFIX};
use slots::SlotMap;

/// A shard's id on one drive: 120 bits of a keyed hash of the chunk's key, followed by the shard
/// index, so that the shards of a chunk sort together.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct ShardId(pub(crate) u128);

impl ShardId {
    pub(crate) fn new(hash: u128, index: u8) -> Self {
        Self(hash & !0xFF | u128::from(index))
    }

    pub(crate) fn index(self) -> u8 {
        self.0 as u8
    }

    fn chunk(self) -> std::ops::RangeInclusive<Self> {
        Self(self.0 & !0xFF)..=Self(self.0 | 0xFF)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RecordKind {
    Shard,
    Marker(Marker),
}

/// A record that changes the deletion state of a shard.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Marker {
    /// Moves the shard to the trash, at this time of the Raft log's clock.
    Trash(Timestamp),
    /// Takes the shard out of the trash.
    Restore,
    /// Purges the shard, overriding its earlier records.
    Tombstone,
}

/// A summary of the record at offset `at` of a pack.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Entry {
    pub(crate) shard_id: ShardId,
    pub(crate) at: u64,
    pub(crate) body_len: u32,
    pub(crate) kind: RecordKind,
}

impl Entry {
    /// Returns the bytes that the record occupies in its pack.
    pub(crate) fn len(&self) -> u64 {
        match self.kind {
            RecordKind::Shard => shard_record_len(self.body_len),
            RecordKind::Marker(_) => MARKER_RECORD_LEN as u64,
        }
    }
}

fn shard_record_len(body_len: u32) -> u64 {
    (SHARD_PREFIX as u64 + u64::from(body_len)).next_multiple_of(ALIGN)
}

/// The location of a shard's record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Slot {
    pub(crate) pack: u32,
    at_eighth: u32,
    pub(crate) body_len: u32,
}

impl Slot {
    pub(crate) fn at(self) -> u64 {
        u64::from(self.at_eighth) * ALIGN
    }

    pub(crate) fn record_len(self) -> u64 {
        shard_record_len(self.body_len)
    }
}

/// The largest pack size. A [`Slot`] must be able to address all of it.
pub(crate) const PACK_MAX: u64 = 16 << 30;
const _: () = assert!(PACK_MAX / ALIGN <= u32::MAX as u64);

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
struct PackBytes {
    bytes: u64,
    live: u64,
}

#[derive(Default, PartialEq, Eq, Debug)]
pub(crate) struct Index {
    live: SlotMap,
    trashed: BTreeMap<ShardId, Timestamp>,
    /// `trashed` ordered by time, because expiry is polled every second.
    trash_by_time: BTreeSet<(Timestamp, ShardId)>,
    /// Shards that failed a read or a checksum and have not been rewritten.
    corrupt: BTreeSet<ShardId>,
    /// Obsolete shard records, each with its pack. Without a tombstone, replay would revive them.
    dead: BTreeSet<(ShardId, u32)>,
    packs: BTreeMap<u32, PackBytes>,
    live_bytes: u64,
    /// The part of `live_bytes` that is in the trash.
    trashed_bytes: u64,
}

impl Index {
    /// Applies a record. Records must be applied in the order in which they were written.
    pub(crate) fn apply(&mut self, pack: u32, entry: &Entry) {
        self.packs.entry(pack).or_default().bytes += entry.len();
        self.trashed_bytes -= self.trashed_len(entry.shard_id);
        match entry.kind {
            RecordKind::Shard => {
                let at_eighth = (entry.at / ALIGN) as u32;
                let slot = Slot { pack, at_eighth, body_len: entry.body_len };
                self.mark_dead(entry.shard_id);
                self.live.insert(entry.shard_id, slot);
                self.count(slot, true);
            }
            RecordKind::Marker(marker) => self.apply_marker(entry.shard_id, marker),
        }
        self.trashed_bytes += self.trashed_len(entry.shard_id);
    }

    /// Applies a marker that is in no pack, so that it lasts only until the drive is closed.
    pub(crate) fn apply_unrecorded(&mut self, shard_id: ShardId, marker: Marker) {
        if self.get(shard_id).is_some() {
            self.trashed_bytes -= self.trashed_len(shard_id);
            self.apply_marker(shard_id, marker);
            self.trashed_bytes += self.trashed_len(shard_id);
        }
    }

    fn apply_marker(&mut self, shard_id: ShardId, marker: Marker) {
        self.untrash(shard_id);
        match marker {
            // The shard may not be indexed yet: compaction can have moved it to a later pack.
            Marker::Trash(at) => {
                self.trashed.insert(shard_id, at);
                self.trash_by_time.insert((at, shard_id));
            }
            Marker::Restore => {}
            Marker::Tombstone => self.mark_dead(shard_id),
        }
    }

    fn trashed_len(&self, shard_id: ShardId) -> u64 {
        self.trashed(shard_id).and_then(|_| self.get(shard_id)).map_or(0, Slot::record_len)
    }

    fn untrash(&mut self, shard_id: ShardId) {
        if let Some(at) = self.trashed.remove(&shard_id) {
            self.trash_by_time.remove(&(at, shard_id));
        }
    }

    /// Whether a record that is read late is newer than what the index knows of its shard. This can
    /// revive a purged shard that has no other record, which is then collected as an orphan.
    pub(crate) fn lacks(&self, pack: u32, entry: &Entry) -> bool {
        let mut dead = self.dead.range((entry.shard_id, 0)..=(entry.shard_id, u32::MAX));
        self.get(entry.shard_id)
            .map_or_else(|| dead.next().is_none(), |slot| (slot.pack, slot.at()) < (pack, entry.at))
    }

    /// Adds a shard record that was unreadable at startup. Returns whether it became live.
    pub(crate) fn recover(&mut self, pack: u32, entry: &Entry) -> bool {
        let at_eighth = (entry.at / ALIGN) as u32;
        let slot = Slot { pack, at_eighth, body_len: entry.body_len };
        let is_lacking = self.lacks(pack, entry);
        if is_lacking {
            self.trashed_bytes -= self.trashed_len(entry.shard_id);
            self.mark_dead(entry.shard_id);
            self.live.insert(entry.shard_id, slot);
            self.count(slot, true);
            self.trashed_bytes += self.trashed_len(entry.shard_id);
        } else if self.get(entry.shard_id) != Some(slot) {
            self.dead.insert((entry.shard_id, pack));
        }
        is_lacking
    }

    fn mark_dead(&mut self, shard_id: ShardId) {
        self.corrupt.remove(&shard_id);
        if let Some(slot) = self.live.remove(shard_id) {
            self.dead.insert((shard_id, slot.pack));
            self.count(slot, false);
        }
    }

    fn count(&mut self, slot: Slot, is_added: bool) {
        let (pack, len) = (self.packs.entry(slot.pack).or_default(), slot.record_len());
        if is_added {
            pack.live += len;
            self.live_bytes += len;
        } else {
            pack.live -= len;
            self.live_bytes -= len;
        }
    }

    /// Counts the shards whose location or trash state differs in `other`.
    pub(crate) fn differences(&self, other: &Self) -> u64 {
        let moved =
            self.live.iter().filter(|(shard_id, slot)| other.live.get(*shard_id) != Some(*slot));
        let trashed =
            self.trashed.iter().filter(|(shard_id, at)| other.trashed.get(shard_id) != Some(at));
        let lacking = other.live.iter().filter(|(shard_id, _)| !self.live.contains(*shard_id));
        (moved.count() + trashed.count() + lacking.count()) as u64
    }

    /// Ends replay by dropping the trash entries of shards that do not exist.
    pub(crate) fn finish_replay(&mut self) {
        let live = &self.live;
        self.trashed.retain(|shard_id, _| live.contains(*shard_id));
        self.trash_by_time.retain(|(_, shard_id)| live.contains(*shard_id));
    }

    /// Raises a pack's known length. Bytes outside live records count as garbage.
    pub(crate) fn extend_pack(&mut self, pack: u32, end: u64) {
        let known = self.packs.entry(pack).or_default();
        known.bytes = known.bytes.max(end);
    }

    pub(crate) fn forget_pack(&mut self, pack: u32) {
        self.packs.remove(&pack);
        self.dead.retain(|(_, at)| *at != pack);
    }

    pub(crate) fn get(&self, shard_id: ShardId) -> Option<Slot> {
        self.live.get(shard_id)
    }

    /// Returns all shards of the same chunk as `shard_id`.
    pub(crate) fn shards(&self, shard_id: ShardId) -> Vec<(ShardId, Slot)> {
        let chunk = shard_id.chunk();
        self.live.iter_from(*chunk.start()).take_while(|(it, _)| chunk.contains(it)).collect()
    }

    pub(crate) fn page(&self, after: Option<ShardId>, count: usize) -> Vec<(ShardId, Slot)> {
        let rows = self.live.iter_from(after.unwrap_or(ShardId(0)));
        rows.filter(|(shard_id, _)| Some(*shard_id) != after).take(count).collect()
    }

    pub(crate) fn trashed(&self, shard_id: ShardId) -> Option<Timestamp> {
        self.trashed.get(&shard_id).copied()
    }

    pub(crate) fn trashed_within(
        &self,
        times: &RangeInclusive<Timestamp>,
        count: usize,
    ) -> Vec<(ShardId, Slot)> {
        let due = self
            .trash_by_time
            .range((*times.start(), ShardId(0))..=(*times.end(), ShardId(u128::MAX)));
        due.filter_map(|(_, shard_id)| Some((*shard_id, self.get(*shard_id)?)))
            .take(count)
            .collect()
    }

    /// Returns false if the shard was already marked, or is no longer at `slot`.
    pub(crate) fn mark_corrupt(&mut self, shard_id: ShardId, slot: Slot) -> bool {
        self.get(shard_id) == Some(slot) && self.corrupt.insert(shard_id)
    }

    pub(crate) fn mark_corrupt_beyond(&mut self, pack: u32, len: u64) {
        let shards = self
            .live
            .iter()
            .filter(|(_, slot)| slot.pack == pack && slot.at() + slot.record_len() > len);
        self.corrupt.extend(shards.map(|(shard_id, _)| shard_id));
    }

    pub(crate) fn is_corrupt(&self, shard_id: ShardId) -> bool {
        self.corrupt.contains(&shard_id)
    }

    /// Whether compaction must copy a marker before it deletes `old_pack`.
    pub(crate) fn is_marker_needed(
        &self,
        shard_id: ShardId,
        marker: Marker,
        old_pack: u32,
    ) -> bool {
        match marker {
            Marker::Trash(at) => self.trashed(shard_id) == Some(at),
            Marker::Restore => {
                self.live.contains(shard_id) && !self.trashed.contains_key(&shard_id)
            }
            Marker::Tombstone => {
                let records = (shard_id, 0)..=(shard_id, u32::MAX);
                let elsewhere = self.dead.range(records).any(|(_, pack)| *pack != old_pack);
                elsewhere && !self.live.contains(shard_id)
            }
        }
    }

    pub(crate) fn live_bytes_in(&self, pack: u32) -> u64 {
        self.packs.get(&pack).map_or(0, |known| known.live)
    }

    /// Returns the packs before `open`. A later pack may have been opened in the meantime.
    pub(crate) fn closed_packs(&self, open: u32) -> Vec<PackUsage> {
        self.packs
            .range(..open)
            .map(|(number, known)| PackUsage {
                number: *number,
                bytes: known.bytes,
                garbage: known.bytes.saturating_sub(known.live),
            })
            .collect()
    }

    pub(crate) fn shard_count(&self) -> u64 {
        self.live.len() as u64
    }

    pub(crate) fn trash_page(
        &self,
        after: Option<ShardId>,
        count: usize,
    ) -> Vec<(ShardId, Timestamp)> {
        let rows = self
            .trashed
            .range(after.unwrap_or(ShardId(0))..)
            .map(|(shard_id, at)| (*shard_id, *at));
        rows.filter(|(shard_id, _)| Some(*shard_id) != after).take(count).collect()
    }

    pub(crate) fn trashed_bytes(&self) -> u64 {
        self.trashed_bytes
    }

    pub(crate) fn trashed_count(&self) -> u64 {
        self.trashed.len() as u64
    }

    pub(crate) fn corrupt(&self, count: usize) -> Vec<ShardId> {
        self.corrupt.iter().take(count).copied().collect()
    }

    pub(crate) fn corrupt_count(&self) -> u64 {
        self.corrupt.len() as u64
    }

    /// Counts the corrupt shards outside the trash. The others need no repair.
    pub(crate) fn unrepaired_count(&self) -> u64 {
        self.corrupt.iter().filter(|shard_id| !self.trashed.contains_key(shard_id)).count() as u64
    }

    pub(crate) fn live_bytes(&self) -> u64 {
        self.live_bytes
    }

    pub(crate) fn pack_bytes(&self) -> u64 {
        self.packs.values().map(|known| known.bytes).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::{Entry, Index, Marker, RecordKind, ShardId};

    #[test]
    fn packs_after_the_open_one_are_not_closed() {
        let mut index = Index::default();
        let marker = Entry {
            shard_id: ShardId(7),
            at: 0,
            body_len: 0,
            kind: RecordKind::Marker(Marker::Tombstone),
        };
        (1..5).for_each(|pack| index.apply(pack, &marker));
        let closed: Vec<u32> = index.closed_packs(3).iter().map(|pack| pack.number).collect();
        assert_eq!(closed, [1, 2]);
    }
}
