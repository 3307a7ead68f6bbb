//! An ordered map from shard ids to their slots (locations on the drive) and their trash state.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use node_base::Timestamp;

use super::groups::{Group, Groups};
use super::sorted::{Row, SortedRows};
use super::{ShardId, Slot};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Shard {
    pub(super) slot: Slot,
    /// When it entered the trash.
    pub(super) trashed: Option<Timestamp>,
}

#[derive(Clone, Copy, Debug)]
struct ShardRow {
    /// Bytes, because the alignment of a `u128` would add padding.
    id: [u8; 16],
    group: u32,
    at_eighth: u32,
    body_len: u32,
}

impl Row for ShardRow {
    type Key = ShardId;

    fn key(&self) -> ShardId {
        ShardId(u128::from_ne_bytes(self.id))
    }
}

impl ShardRow {
    fn shard(&self, Group { trashed, pack }: Group) -> Shard {
        Shard { slot: Slot { pack, at_eighth: self.at_eighth, body_len: self.body_len }, trashed }
    }
}

/// The leading bits of an id. Ids are hashes, so all buckets have about the same size.
type Bucket = u16;
const BUCKET_SHIFT: u32 = u128::BITS - Bucket::BITS;

fn bucket_of(shard_id: ShardId) -> Bucket {
    (shard_id.0 >> BUCKET_SHIFT) as Bucket
}

fn first_id(bucket: Bucket) -> ShardId {
    ShardId(u128::from(bucket) << BUCKET_SHIFT)
}

#[derive(Default, Debug)]
pub(super) struct SlotMap {
    rows: SortedRows<ShardRow>,
    groups: Groups,
    /// The buckets that may have shards in the trash. None of these entered it before that time.
    trash_buckets: BTreeMap<Bucket, Timestamp>,
    trashed_len: usize,
}

impl SlotMap {
    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    pub(super) fn trashed_len(&self) -> usize {
        self.trashed_len
    }

    pub(super) fn get(&self, shard_id: ShardId) -> Option<Shard> {
        self.rows.get(shard_id).map(|row| row.shard(self.groups.get(row.group)))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (ShardId, Shard)> {
        self.iter_from(ShardId(0))
    }

    /// Returns the shards from `first` on, in order.
    pub(super) fn iter_from(&self, first: ShardId) -> impl Iterator<Item = (ShardId, Shard)> {
        self.rows.iter_from(first).map(|row| (row.key(), row.shard(self.groups.get(row.group))))
    }

    /// Adds or moves a shard, which keeps its trash state. Returns what it was before.
    pub(super) fn put(&mut self, shard_id: ShardId, slot: Slot) -> Option<Shard> {
        let Slot { pack, at_eighth, body_len } = slot;
        let old = self.rows.put(shard_id, |old| {
            let trashed = old.and_then(|old| self.groups.get(old.group).trashed);
            let group = self.groups.join(Group { trashed, pack });
            ShardRow { id: shard_id.0.to_ne_bytes(), group, at_eighth, body_len }
        })?;
        Some(old.shard(self.groups.leave(old.group)))
    }

    /// Changes the trash state of a shard that exists. Returns what it was before.
    pub(super) fn set_trashed(
        &mut self,
        shard_id: ShardId,
        trashed: Option<Timestamp>,
    ) -> Option<Shard> {
        let row = self.rows.get_mut(shard_id)?;
        let old = row.shard(self.groups.leave(row.group));
        row.group = self.groups.join(Group { trashed, pack: old.slot.pack });
        if let Some(at) = trashed {
            self.trashed_len += 1;
            let oldest = self.trash_buckets.entry(bucket_of(shard_id)).or_insert(at);
            *oldest = at.min(*oldest);
        }
        self.uncount(old);
        Some(old)
    }

    pub(super) fn remove(&mut self, shard_id: ShardId) -> Option<Shard> {
        let row = self.rows.remove(shard_id)?;
        let old = row.shard(self.groups.leave(row.group));
        self.uncount(old);
        Some(old)
    }

    fn uncount(&mut self, old: Shard) {
        self.trashed_len -= usize::from(old.trashed.is_some());
        if self.trashed_len == 0 {
            self.trash_buckets.clear();
        }
    }

    /// Returns the shards in the trash from `first` on, in order.
    pub(super) fn trash_from(&self, first: ShardId) -> impl Iterator<Item = (ShardId, Timestamp)> {
        let buckets = self.trash_buckets.range(bucket_of(first)..);
        let shards = buckets.flat_map(move |(bucket, _)| self.trash_in(*bucket));
        shards.filter(move |(shard_id, _)| *shard_id >= first)
    }

    fn trash_in(&self, bucket: Bucket) -> impl Iterator<Item = (ShardId, Timestamp)> {
        let shards = self.iter_from(first_id(bucket));
        let shards = shards.take_while(move |(shard_id, _)| bucket_of(*shard_id) == bucket);
        shards.filter_map(|(shard_id, shard)| Some((shard_id, shard.trashed?)))
    }

    /// Returns up to `count` shards that entered the trash within these times. Expiry polls this
    /// every second, so it skips the buckets whose trash is newer, and notes which those are.
    pub(super) fn trashed_within(
        &mut self,
        times: &RangeInclusive<Timestamp>,
        count: usize,
    ) -> Vec<ShardId> {
        let count = self.groups.count_trashed(times, count);
        let (mut found, mut visited) = (Vec::new(), Vec::new());
        for (&bucket, _) in self.trash_buckets.iter().filter(|(_, at)| *at <= times.end()) {
            if found.len() >= count {
                break;
            }
            let trash: Vec<_> = self.trash_in(bucket).collect();
            visited.push((bucket, trash.iter().map(|(_, at)| *at).min()));
            found.extend(trash.iter().filter(|(_, at)| times.contains(at)).map(|(it, _)| *it));
        }
        for (bucket, oldest) in visited {
            match oldest {
                Some(oldest) => self.trash_buckets.insert(bucket, oldest),
                None => self.trash_buckets.remove(&bucket),
            };
        }
        found.truncate(count);
        found
    }

    #[cfg(test)]
    pub(super) fn allocated_bytes(&self) -> usize {
        self.rows.allocated_bytes() + self.groups.allocated_bytes()
    }
}

impl PartialEq for SlotMap {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

#[cfg(test)]
mod tests {
    use super::{BTreeMap, Shard, ShardId, Slot, SlotMap, Timestamp};

    #[test]
    fn the_map_and_its_trash_match_their_model() {
        let (mut map, mut seed) = (SlotMap::default(), 117_u64);
        let mut model = BTreeMap::<ShardId, Shard>::new();
        let mut random = |below: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (seed >> 33) % below
        };
        for step in 0..6_000 {
            // Each of 40 buckets, among them the first and the last, has up to eight shards.
            let bucket = u128::from((random(40) as u16).wrapping_sub(20));
            let shard_id = ShardId(bucket << 112 | u128::from(random(8)));
            let (old, at) = (model.get(&shard_id).copied(), random(30).cast_signed());
            // In every third phase the trash empties.
            let trashed = Some(Timestamp::from_millis(at)).filter(|_| step / 1_000 % 3 != 1);
            match random(5) {
                0 | 1 => {
                    let slot = Slot { pack: random(3) as u32, at_eighth: step, body_len: 2 };
                    assert_eq!(map.put(shard_id, slot), old);
                    model.insert(shard_id, Shard { slot, trashed: old.and_then(|it| it.trashed) });
                }
                2 | 3 => {
                    assert_eq!(map.set_trashed(shard_id, trashed), old);
                    model.extend(old.map(|old| (shard_id, Shard { trashed, ..old })));
                }
                _ => assert_eq!(map.remove(shard_id), model.remove(&shard_id)),
            }
            let trash: Vec<_> =
                model.iter().filter_map(|(id, shard)| Some((*id, shard.trashed?))).collect();
            assert_eq!(map.trashed_len(), trash.len());
            let later = trash.iter().copied().filter(|(id, _)| *id >= shard_id);
            assert!(map.trash_from(shard_id).take(3).eq(later.take(3)));
            let times = Timestamp::from_millis(at - 5)..=Timestamp::from_millis(at);
            let (due, count) = (trash.iter().filter(|(_, at)| times.contains(at)), random(20));
            let due: Vec<ShardId> = due.map(|(id, _)| *id).take(count as usize).collect();
            assert_eq!(map.trashed_within(&times, count as usize), due);
        }
        assert!(map.len() == model.len() && map.iter().eq(model));
    }
}
