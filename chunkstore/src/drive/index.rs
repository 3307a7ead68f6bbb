//! A drive's in-memory index from shard id to location, at about 32 bytes per shard.
//!
//! It is rebuilt at startup by replaying the records of the *packs*, the drive's append-only log
//! files. It also tracks each pack's garbage, corrupt shards, and the *trash*: deleted shards that
//! stay readable until they are purged. A tombstone outlives every record of its shard.

mod groups;
mod slots;
mod sorted;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use chunkstore_core::policy::PackUsage;
use node_base::Timestamp;

use super::record::{ALIGN, MARKER_RECORD_LEN, SHARD_PREFIX};
use slots::{Shard, SlotMap};
use sorted::{Row, SortedRows};

/// A shard's id on one drive: 120 bits of a keyed hash of the chunk's key, followed by the shard
/// index, so that the shards of a chunk sort together.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Debug)]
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
    fn of(pack: u32, entry: &Entry) -> Self {
        Self { pack, at_eighth: (entry.at / ALIGN) as u32, body_len: entry.body_len }
    }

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

/// An obsolete shard record, with its pack. The id is stored as bytes to avoid padding.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct DeadRecord([u8; 16], u32);

impl Row for DeadRecord {
    type Key = (ShardId, u32);

    fn key(&self) -> Self::Key {
        (ShardId(u128::from_ne_bytes(self.0)), self.1)
    }
}

#[derive(Default, PartialEq, Debug)]
pub(crate) struct Index {
    live: SlotMap,
    /// Trash markers that replay has met before their shard. Compaction has moved that shard.
    early_trash: BTreeMap<ShardId, Timestamp>,
    /// Shards that failed a read or a checksum and have not been rewritten.
    corrupt: BTreeSet<ShardId>,
    /// Without a tombstone, replay would revive these.
    dead: SortedRows<DeadRecord>,
    packs: BTreeMap<u32, PackBytes>,
    live_bytes: u64,
    /// The part of `live_bytes` that is in the trash.
    trashed_bytes: u64,
}

impl Index {
    /// Applies a record. Records must be applied in the order in which they were written.
    pub(crate) fn apply(&mut self, pack: u32, entry: &Entry) {
        self.packs.entry(pack).or_default().bytes += entry.len();
        match entry.kind {
            RecordKind::Shard => self.put(entry.shard_id, Slot::of(pack, entry)),
            RecordKind::Marker(marker) => self.apply_marker(entry.shard_id, marker),
        }
    }

    /// Applies a marker that is in no pack, so that it lasts only until the drive is closed.
    pub(crate) fn apply_unrecorded(&mut self, shard_id: ShardId, marker: Marker) {
        if self.get(shard_id).is_some() {
            self.apply_marker(shard_id, marker);
        }
    }

    fn put(&mut self, shard_id: ShardId, slot: Slot) {
        let old = self.live.put(shard_id, slot);
        if let Some(old) = old {
            self.mark_dead(shard_id, old);
        }
        self.count(Shard { slot, trashed: old.and_then(|old| old.trashed) }, true);
        if let Some(at) = self.early_trash.remove(&shard_id) {
            self.set_trashed(shard_id, Some(at));
        }
    }

    fn apply_marker(&mut self, shard_id: ShardId, marker: Marker) {
        self.early_trash.remove(&shard_id);
        match marker {
            Marker::Trash(at) => self.set_trashed(shard_id, Some(at)),
            Marker::Restore => self.set_trashed(shard_id, None),
            Marker::Tombstone => {
                if let Some(old) = self.live.remove(shard_id) {
                    self.mark_dead(shard_id, old);
                }
            }
        }
    }

    fn set_trashed(&mut self, shard_id: ShardId, trashed: Option<Timestamp>) {
        match self.live.set_trashed(shard_id, trashed) {
            Some(old) => {
                self.count(old, false);
                self.count(Shard { trashed, ..old }, true);
            }
            None => self.early_trash.extend(trashed.map(|at| (shard_id, at))),
        }
    }

    /// Returns the packs that have an obsolete record of this shard.
    fn dead_packs(&self, shard_id: ShardId) -> impl Iterator<Item = u32> {
        let records = self.dead.iter_from((shard_id, 0)).map(Row::key);
        records.take_while(move |(it, _)| *it == shard_id).map(|(_, pack)| pack)
    }

    /// Whether a record that is read late is newer than what the index knows of its shard. This can
    /// revive a purged shard that has no other record, which is then collected as an orphan.
    pub(crate) fn lacks(&self, pack: u32, entry: &Entry) -> bool {
        match self.get(entry.shard_id) {
            Some(slot) => (slot.pack, slot.at()) < (pack, entry.at),
            None => self.dead_packs(entry.shard_id).next().is_none(),
        }
    }

    /// Adds a shard record that was unreadable at startup. Returns whether it became live.
    pub(crate) fn recover(&mut self, pack: u32, entry: &Entry) -> bool {
        let (slot, is_lacking) = (Slot::of(pack, entry), self.lacks(pack, entry));
        if is_lacking {
            self.put(entry.shard_id, slot);
        } else if self.get(entry.shard_id) != Some(slot) {
            self.add_dead(entry.shard_id, pack);
        }
        is_lacking
    }

    /// Accounts for a record that has been replaced or purged.
    fn mark_dead(&mut self, shard_id: ShardId, old: Shard) {
        self.corrupt.remove(&shard_id);
        self.add_dead(shard_id, old.slot.pack);
        self.count(old, false);
    }

    fn add_dead(&mut self, shard_id: ShardId, pack: u32) {
        self.dead.put((shard_id, pack), |_| DeadRecord(shard_id.0.to_ne_bytes(), pack));
    }

    fn count(&mut self, Shard { slot, trashed }: Shard, is_added: bool) {
        let (pack, len) = (self.packs.entry(slot.pack).or_default(), slot.record_len());
        let trashed_len = if trashed.is_some() { len } else { 0 };
        if is_added {
            pack.live += len;
            self.live_bytes += len;
            self.trashed_bytes += trashed_len;
        } else {
            pack.live -= len;
            self.live_bytes -= len;
            self.trashed_bytes -= trashed_len;
        }
    }

    /// Counts the shards whose location or trash state differs in `other`.
    pub(crate) fn differences(&self, other: &Self) -> u64 {
        let moved = self.live.iter().filter(|(id, shard)| other.get(*id) != Some(shard.slot));
        let trash = self.live.trash_from(ShardId(0));
        let trashed = trash.filter(|(shard_id, at)| other.trashed(*shard_id) != Some(*at));
        let lacking = other.live.iter().filter(|(shard_id, _)| self.get(*shard_id).is_none());
        (moved.count() + trashed.count() + lacking.count()) as u64
    }

    /// Ends replay by dropping the trash markers of shards that do not exist.
    pub(crate) fn finish_replay(&mut self) {
        self.early_trash.clear();
    }

    /// Raises a pack's known length. Bytes outside live records count as garbage.
    pub(crate) fn extend_pack(&mut self, pack: u32, end: u64) {
        let known = self.packs.entry(pack).or_default();
        known.bytes = known.bytes.max(end);
    }

    pub(crate) fn forget_pack(&mut self, pack: u32) {
        self.packs.remove(&pack);
        self.dead.retain(|DeadRecord(_, at)| *at != pack);
    }

    pub(crate) fn get(&self, shard_id: ShardId) -> Option<Slot> {
        self.live.get(shard_id).map(|shard| shard.slot)
    }

    fn slots_from(&self, first: ShardId) -> impl Iterator<Item = (ShardId, Slot)> {
        self.live.iter_from(first).map(|(shard_id, shard)| (shard_id, shard.slot))
    }

    /// Returns all shards of the same chunk as `shard_id`.
    pub(crate) fn shards(&self, shard_id: ShardId) -> Vec<(ShardId, Slot)> {
        let chunk = shard_id.chunk();
        self.slots_from(*chunk.start()).take_while(|(it, _)| chunk.contains(it)).collect()
    }

    pub(crate) fn page(&self, after: Option<ShardId>, count: usize) -> Vec<(ShardId, Slot)> {
        let rows = self.slots_from(after.unwrap_or_default());
        rows.filter(|(shard_id, _)| Some(*shard_id) != after).take(count).collect()
    }

    pub(crate) fn trashed(&self, shard_id: ShardId) -> Option<Timestamp> {
        self.live.get(shard_id)?.trashed
    }

    pub(crate) fn trashed_within(
        &mut self,
        times: &RangeInclusive<Timestamp>,
        count: usize,
    ) -> Vec<(ShardId, Slot)> {
        let due = self.live.trashed_within(times, count).into_iter();
        due.filter_map(|shard_id| Some((shard_id, self.get(shard_id)?))).collect()
    }

    /// Returns false if the shard was already marked, or is no longer at `slot`.
    pub(crate) fn mark_corrupt(&mut self, shard_id: ShardId, slot: Slot) -> bool {
        self.get(shard_id) == Some(slot) && self.corrupt.insert(shard_id)
    }

    pub(crate) fn mark_corrupt_beyond(&mut self, pack: u32, len: u64) {
        let slots = self.live.iter().map(|(shard_id, shard)| (shard_id, shard.slot));
        let beyond =
            slots.filter(|(_, slot)| slot.pack == pack && slot.at() + slot.record_len() > len);
        self.corrupt.extend(beyond.map(|(shard_id, _)| shard_id));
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
            Marker::Restore => self.live.get(shard_id).is_some_and(|it| it.trashed.is_none()),
            Marker::Tombstone => {
                let elsewhere = self.dead_packs(shard_id).any(|pack| pack != old_pack);
                elsewhere && self.get(shard_id).is_none()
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
        let rows = self.live.trash_from(after.unwrap_or_default());
        rows.filter(|(shard_id, _)| Some(*shard_id) != after).take(count).collect()
    }

    pub(crate) fn trashed_bytes(&self) -> u64 {
        self.trashed_bytes
    }

    pub(crate) fn trashed_count(&self) -> u64 {
        self.live.trashed_len() as u64
    }

    pub(crate) fn corrupt(&self, count: usize) -> Vec<ShardId> {
        self.corrupt.iter().take(count).copied().collect()
    }

    pub(crate) fn corrupt_count(&self) -> u64 {
        self.corrupt.len() as u64
    }

    /// Counts the corrupt shards outside the trash. The others need no repair.
    pub(crate) fn unrepaired_count(&self) -> u64 {
        self.corrupt.iter().filter(|shard_id| self.trashed(**shard_id).is_none()).count() as u64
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
    use super::{Entry, Index, Marker, RecordKind, ShardId, Timestamp};

    fn entry(number: u64, kind: RecordKind) -> Entry {
        let hash = u128::from(number.wrapping_mul(0x9E37_79B9_7F4A_7C15)) << 64;
        Entry { shard_id: ShardId::new(hash, 0), at: 256 * number, body_len: 130, kind }
    }

    #[test]
    fn trashed_and_purged_shards_take_no_more_memory_than_live_ones() {
        const SHARDS: u64 = 30_000;
        let bytes_per_shard = |index: &Index| {
            assert!(index.early_trash.is_empty());
            (index.live.allocated_bytes() + index.dead.allocated_bytes()) as u64 / SHARDS
        };
        let mut index = Index::default();
        (0..SHARDS).for_each(|it| index.apply(it as u32 % 3, &entry(it, RecordKind::Shard)));
        let live = bytes_per_shard(&index);
        assert!(live <= 32, "{live}");
        for number in 0..SHARDS {
            let at = Timestamp::from_millis(number.cast_signed() / 1_000);
            index.apply(3, &entry(number, RecordKind::Marker(Marker::Trash(at))));
        }
        assert_eq!((index.trashed_count(), index.trashed_bytes()), (SHARDS, index.live_bytes()));
        assert!(bytes_per_shard(&index) <= live + 1);
        let tombstone = RecordKind::Marker(Marker::Tombstone);
        (0..SHARDS).for_each(|number| index.apply(3, &entry(number, tombstone)));
        assert_eq!((index.trashed_count(), index.trashed_bytes()), (0, 0));
        assert!(bytes_per_shard(&index) <= 24);
        (0..3).for_each(|pack| index.forget_pack(pack));
        assert_eq!(bytes_per_shard(&index), 0);
    }

    #[test]
    fn the_last_marker_before_a_moved_shard_decides_its_trash_state() {
        let at = Timestamp::from_millis(5);
        let cases = [
            (vec![Marker::Trash(at)], Some(at)),
            (vec![Marker::Restore, Marker::Trash(at)], Some(at)),
            (vec![Marker::Trash(at), Marker::Restore], None),
            (vec![Marker::Trash(at), Marker::Tombstone], None),
        ];
        for (markers, expected) in cases {
            let (mut index, shard) = (Index::default(), entry(1, RecordKind::Shard));
            markers.iter().for_each(|it| index.apply(1, &entry(1, RecordKind::Marker(*it))));
            (2..4).for_each(|pack| index.apply(pack, &shard));
            index.finish_replay();
            assert_eq!(index.trashed(shard.shard_id), expected, "{markers:?}");
            assert_eq!(index.trashed_bytes(), expected.map_or(0, |_| shard.len()));
        }
    }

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
