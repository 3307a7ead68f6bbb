//! The multi-version memtable of the metadata store's write buffer. Each write carries its
//! transaction number, and a version that a snapshot can see is never overwritten.
//!
//! Writes and lookups use a hash index. A table's new keys are sorted only when it is scanned or
//! flushed, which costs far fewer cache misses than inserting each into a tree.
//!
//! Keys and values lie in large blocks. As separate allocations that live for seconds, they would
//! fragment the heap and slow down every other allocation of the process.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Mutex, PoisonError};

use super::Write;

const BLOCK_BYTES: usize = 32 << 10;
const BLOCK_ENTRIES: usize = 512;
const BUCKETS_MIN: usize = 16;
/// The most writes whose buckets are loaded together.
pub(super) const PREFETCH_MAX: usize = 32;

#[derive(Default)]
pub(super) struct Memtable {
    keys: Blocks,
    values: Blocks,
    entries: Entries,
    /// The hash index, with linear probing. Its size is a power of two, and at most half is used.
    buckets: Vec<Bucket>,
    /// Keyed, because users choose parts of keys. No result or order depends on it.
    hasher: KeyHasher,
    /// By [`table_of`].
    tables: BTreeMap<u32, Mutex<Order>>,
    /// The versions that later ones have replaced.
    older: Vec<Version>,
}

/// Hashes 16 bytes with one multiplication, of two words that are masked with secrets.
struct KeyHasher([u64; 3]);

impl Default for KeyHasher {
    fn default() -> Self {
        let random = RandomState::new();
        Self([0u8, 1, 2].map(|number| random.hash_one(number)))
    }
}

impl KeyHasher {
    fn hash(&self, key: &[u8]) -> u32 {
        let [start, left, right] = self.0;
        let fold = |one: u64, other: u64| {
            let product = u128::from(one) * u128::from(other);
            (product >> 64) as u64 ^ product as u64
        };
        let mix = |hash: u64, block: &[u8; 16]| {
            let block = u128::from_le_bytes(*block);
            fold(hash ^ block as u64, left ^ (block >> 64) as u64)
        };
        let (blocks, rest) = key.as_chunks::<16>();
        let mut last = [0; 16];
        last[..rest.len()].copy_from_slice(rest);
        last[15] = rest.len() as u8;
        fold(mix(blocks.iter().fold(start, mix), &last), right) as u32
    }
}

#[derive(Clone, Copy, Default)]
struct Bucket {
    /// Zero in an unused bucket.
    hash: u32,
    entry: u32,
}

/// The entries of one table.
#[derive(Default)]
struct Order {
    sorted: Vec<u32>,
    unsorted: Vec<u32>,
}

struct Entry {
    key: Span,
    latest: Version,
}

/// A list in blocks of [`BLOCK_ENTRIES`]. One vector would copy megabytes to new pages as it grows.
#[derive(Default)]
struct Entries(Vec<Vec<Entry>>);

impl Entries {
    fn len(&self) -> usize {
        self.0.split_last().map_or(0, |(last, full)| full.len() * BLOCK_ENTRIES + last.len())
    }

    fn push(&mut self, entry: Entry) {
        let block = self.len() / BLOCK_ENTRIES;
        if block == self.0.len() {
            self.0.push(Vec::with_capacity(BLOCK_ENTRIES));
        }
        self.0[block].push(entry);
    }

    fn get(&self, entry: u32) -> &Entry {
        &self.0[entry as usize / BLOCK_ENTRIES][entry as usize % BLOCK_ENTRIES]
    }

    fn get_mut(&mut self, entry: u32) -> &mut Entry {
        &mut self.0[entry as usize / BLOCK_ENTRIES][entry as usize % BLOCK_ENTRIES]
    }
}

#[derive(Clone, Copy)]
struct Version {
    at: u64,
    value: Option<Span>,
    /// An index into `older`.
    previous: Option<u32>,
}

#[derive(Default)]
struct Blocks(Vec<Vec<u8>>);

#[derive(Clone, Copy)]
struct Span {
    block: u32,
    start: u32,
    end: u32,
}

fn narrow(number: usize) -> u32 {
    u32::try_from(number).expect("a memtable is far smaller than 4 GiB")
}

impl Blocks {
    fn push(&mut self, bytes: &[u8]) -> Span {
        if self.0.last().is_none_or(|last| last.capacity() - last.len() < bytes.len()) {
            self.0.push(Vec::with_capacity(bytes.len().max(BLOCK_BYTES)));
        }
        let block = self.0.len() - 1;
        let start = self.0[block].len();
        self.0[block].extend_from_slice(bytes);
        Span { block: narrow(block), start: narrow(start), end: narrow(start + bytes.len()) }
    }

    fn get(&self, span: Span) -> &[u8] {
        &self.0[span.block as usize][span.start as usize..span.end as usize]
    }

    /// Overwrites a span if `bytes` has its length, and returns whether it did.
    fn overwrite(&mut self, span: Span, bytes: &[u8]) -> bool {
        let old = &mut self.0[span.block as usize][span.start as usize..span.end as usize];
        let fits = old.len() == bytes.len();
        if fits {
            old.copy_from_slice(bytes);
        }
        fits
    }
}

/// Packs a key's table prefix and the prefix's length into a number that ascends with keys. The
/// prefix is one byte, or 254 and two more.
fn table_of(key: &[u8]) -> u32 {
    u32::from_be_bytes(match *key {
        [] => [0; 4],
        [254, high, low, ..] => [254, high, low, 3],
        [254, high] => [254, high, 0, 2],
        [kind, ..] => [kind, 0, 0, 1],
    })
}

fn occupy(buckets: &mut [Bucket], bucket: Bucket) {
    let (mask, mut at) = (buckets.len() - 1, bucket.hash as usize);
    while buckets[at & mask].hash != 0 {
        at = (at & mask) + 1;
    }
    buckets[at & mask] = bucket;
}

impl Memtable {
    fn key(&self, entry: u32) -> &[u8] {
        self.keys.get(self.entries.get(entry).key)
    }

    /// Returns the key's entry, or else its hash.
    fn find(&self, key: &[u8]) -> Result<u32, u32> {
        let hash = self.hasher.hash(key).max(1);
        let (mask, mut at) = (self.buckets.len().saturating_sub(1), hash as usize);
        while let Some(bucket) = self.buckets.get(at & mask).filter(|bucket| bucket.hash != 0) {
            if bucket.hash == hash && self.key(bucket.entry) == key {
                return Ok(bucket.entry);
            }
            at = (at & mask) + 1;
        }
        Err(hash)
    }

    /// Loads the buckets of the next writes into the processor's cache. These loads overlap,
    /// whereas each insertion would wait for its own cache miss.
    pub(super) fn prefetch(&self, writes: &[Write<'_>]) {
        let (mask, mut positions) = (self.buckets.len().saturating_sub(1), [0; PREFETCH_MAX]);
        for (at, (key, _)) in positions.iter_mut().zip(writes) {
            *at = self.hasher.hash(key) as usize & mask;
        }
        let buckets = positions.iter().filter_map(|at| self.buckets.get(*at));
        std::hint::black_box(buckets.fold(0, |all, bucket| all ^ bucket.hash));
    }

    fn index(&mut self, bucket: Bucket) {
        if 2 * self.entries.len() >= self.buckets.len() {
            let larger = vec![Bucket::default(); (2 * self.buckets.len()).max(BUCKETS_MIN)];
            let old = std::mem::replace(&mut self.buckets, larger);
            old.into_iter().filter(|it| it.hash != 0).for_each(|it| occupy(&mut self.buckets, it));
        }
        occupy(&mut self.buckets, bucket);
    }

    /// Merges a table's new entries into its sorted ones, from the end.
    fn sort(&self, Order { sorted, unsorted }: &mut Order) {
        let mut new: Vec<_> = unsorted.drain(..).map(|entry| (self.key(entry), entry)).collect();
        new.sort_by_key(|(key, _)| *key);
        let mut end = sorted.len();
        sorted.resize(end + new.len(), 0);
        for (before, (key, entry)) in new.into_iter().enumerate().rev() {
            let at = match sorted[..end].last() {
                Some(last) if self.key(*last) < key => end,
                _ => sorted[..end].partition_point(|other| self.key(*other) < key),
            };
            sorted.copy_within(at..end, at + before + 1);
            (sorted[at + before], end) = (entry, at);
        }
    }

    /// Adds a write of transaction `at`. Versions after `seen` are in no snapshot and may be
    /// replaced. Returns whether the memtable has grown.
    pub(super) fn insert(&mut self, (key, value): Write<'_>, at: u64, seen: u64) -> bool {
        match self.find(key) {
            Ok(entry) => {
                let latest = &mut self.entries.get_mut(entry).latest;
                if latest.at <= seen {
                    self.older.push(*latest);
                    latest.previous = Some(narrow(self.older.len() - 1));
                } else if let (Some(old), Some(new)) = (latest.value, value)
                    && self.values.overwrite(old, new)
                {
                    latest.at = at;
                    return false;
                }
                (latest.at, latest.value) = (at, value.map(|value| self.values.push(value)));
            }
            Err(hash) => {
                let entry = narrow(self.entries.len());
                self.index(Bucket { hash, entry });
                let order = self.tables.entry(table_of(key)).or_default();
                order.get_mut().unwrap_or_else(PoisonError::into_inner).unsorted.push(entry);
                let (key, value) = (self.keys.push(key), value.map(|it| self.values.push(it)));
                self.entries.push(Entry { key, latest: Version { at, value, previous: None } });
            }
        }
        true
    }

    /// Returns an entry's last write up to transaction `at`, if it is later than `after`.
    fn write_at(&self, entry: u32, (after, at): (u64, u64)) -> Option<Write<'_>> {
        let entry = self.entries.get(entry);
        let mut version = &entry.latest;
        while version.at > at {
            version = &self.older[version.previous? as usize];
        }
        let value = version.value.map(|value| self.values.get(value));
        (version.at > after).then(|| (self.keys.get(entry.key), value))
    }

    /// Returns the last write to a key up to transaction `at`.
    pub(super) fn get(&self, key: &[u8], at: u64) -> Option<Write<'_>> {
        self.write_at(self.find(key).ok()?, (0, at))
    }

    /// Like [`Self::get`], for up to `limit` keys of `from..to` in the direction of the scan. Keys
    /// that have no write later than `after` are left out.
    pub(super) fn range(
        &self,
        (from, to): (&[u8], &[u8]),
        (after, at): (u64, u64),
        backwards: bool,
        limit: usize,
    ) -> Vec<Write<'_>> {
        let mut found = Vec::new();
        if from >= to {
            return found;
        }
        // A scan of an entire table ends at the next one's prefix. That table need not be sorted.
        let is_inside = table_of(&to[..to.len() - 1]) == table_of(to);
        let mut tables = self.tables.range(table_of(from)..table_of(to) + u32::from(is_inside));
        while found.len() < limit
            && let Some((_, order)) = if backwards { tables.next_back() } else { tables.next() }
        {
            let mut order = order.lock().unwrap_or_else(PoisonError::into_inner);
            self.sort(&mut order);
            let position = |key| order.sorted.partition_point(|entry| self.key(*entry) < key);
            let entries = order.sorted[position(from)..position(to)].iter();
            let writes = entries.filter_map(|entry| self.write_at(*entry, (after, at)));
            match backwards {
                true => found.extend(writes.rev().take(limit - found.len())),
                false => found.extend(writes.take(limit - found.len())),
            }
        }
        found
    }

    /// Returns the last write to every key, in order, one table at a time.
    pub(super) fn latest(&self) -> impl Iterator<Item = Vec<Write<'_>>> {
        self.tables.values().map(|order| {
            let mut order = order.lock().unwrap_or_else(PoisonError::into_inner);
            self.sort(&mut order);
            order.sorted.iter().filter_map(|entry| self.write_at(*entry, (0, u64::MAX))).collect()
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::collection::vec;
    use proptest::option;
    use proptest::prelude::{Strategy, any, proptest};
    use proptest::sample::select;

    use super::{BLOCK_ENTRIES, KeyHasher, Memtable};

    fn key() -> impl Strategy<Value = Vec<u8>> {
        vec(select(&[0, 1, 254][..]), 0..5)
    }

    #[test]
    fn keys_that_differ_in_a_counter_spread_over_the_buckets() {
        let hasher =
            KeyHasher([0x243F_6A88_85A3_08D3, 0x1319_8A2E_0370_7344, 0xA409_3822_299F_31D1]);
        for (before, after) in [(0, 0), (17, 0), (8, 0), (4, 30), (33, 9)] {
            let key = |n: u64| [&vec![7; before][..], &n.to_be_bytes(), &vec![0; after]].concat();
            let buckets: BTreeSet<u32> = (0..1_024).map(|n| hasher.hash(&key(n)) % 2_048).collect();
            // A random function fills 806 on average.
            assert!(buckets.len() > 750, "{} for {before} and {after}", buckets.len());
        }
    }

    #[test]
    fn entries_are_found_and_replaced_in_every_block() {
        let keys: Vec<_> = (0..=2 * BLOCK_ENTRIES).map(usize::to_be_bytes).collect();
        let mut table = Memtable::default();
        for key in &keys {
            table.insert((&key[..], Some(&key[..])), 1, 0);
        }
        for key in &keys {
            let key = &key[..];
            table.insert((key, None), 2, 1);
            assert_eq!(table.get(key, 1), Some((key, Some(key))));
            assert_eq!(table.get(key, 2), Some((key, None)));
        }
    }

    proptest! {
        #[test]
        fn every_snapshot_reads_like_a_sorted_map(
            writes in vec((key(), option::of(vec(any::<u8>(), 0..3)), 0..20), 0..150),
            ends in [key(), key()],
            limit in 1..60usize,
        ) {
            let (mut table, mut model, mut seen) = (Memtable::default(), BTreeMap::new(), 0);
            let mut snapshots = Vec::new();
            for (at, (key, value, dice)) in (1..).zip(writes) {
                table.insert((&key, value.as_deref()), at, seen);
                model.insert(key, value);
                if dice == 0 {
                    seen = at;
                    snapshots.push((at, model.clone()));
                } else if dice == 1 {
                    let rows = model.iter().map(|(key, value)| (&key[..], value.as_deref()));
                    assert!(table.latest().flatten().eq(rows));
                }
            }
            snapshots.push((u64::MAX, model));
            let (from, to) = (&ends[0][..], &ends[1][..]);
            for (at, model) in snapshots {
                assert_eq!(table.get(from, at), model.get(from).map(|it| (from, it.as_deref())));
                let rows = model.iter().map(|(key, value)| (&key[..], value.as_deref()));
                let rows = rows.filter(|(key, _)| (from..to).contains(key));
                let range = |backwards| table.range((from, to), (0, at), backwards, limit);
                assert!(rows.clone().take(limit).eq(range(false)));
                assert!(rows.rev().take(limit).eq(range(true)));
            }
        }
    }
}
