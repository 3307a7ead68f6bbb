//! Looking through all drives while nothing else does: for whoever wants to know before a node
//! starts.
//!
//! The index of each drive, made of its hints, is compared with one made of the packs alone; every
//! shard's head is read, and deep, every byte: each shard by its own hash, and the chunk by its
//! SHA-256 wherever enough of it lies here. An encrypted chunk is checked by the digest of its
//! envelope, which needs no key.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::shard::ChunkKey;
use node_base::sha256_each;
use node_world::OpenMode;

use super::list::last_of;
use super::{Inner, Store};
use crate::HASH_GROUP_BYTES;
use crate::drive::index::{Index, Print};
use crate::drive::record::Walk;
use crate::drive::{Drive, Held, ReadError, pack_path};

/// Shards looked at in one go.
const PAGE: usize = 256;
/// Chunks that are named, of those that are not what they should be.
const NAMED_MAX: usize = 10;
/// Corrupt shards, and chunks, that can be discounted. Further ones always count as damage.
const DISCOUNTED_MAX: usize = 1_000_000;

/// What was found on a drive.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DriveCheck {
    pub folder: PathBuf,
    pub shards: u64,
    pub bytes: u64,
    /// Shards whose head, or deep, whose bytes are not what was written.
    pub rotten_shards: u64,
    /// Shards that the hints and the packs tell differently.
    pub misindexed_shards: u64,
    /// Packs, and those that cannot be read to their end.
    pub packs: u64,
    pub unread_packs: u64,
}

/// What was found on all drives.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StoreCheck {
    pub drives: Vec<DriveCheck>,
    /// Chunks of which enough is here, read and compared with their SHA-256; deep alone.
    pub whole_chunks: u64,
    /// Those of them that came out wrong, and the first of their names.
    pub wrong_chunks: u64,
    pub named: Vec<ChunkKey>,
    /// Corrupt shards that [`Self::discount_unreferenced`] has taken out of the other counts.
    pub discounted_shards: u64,
    /// The damage that is not known to be referenced. Shards are listed by their drive's position.
    unreferenced_shards: BTreeMap<(usize, Print), CorruptPart>,
    unreferenced_chunks: BTreeSet<ChunkKey>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum CorruptPart {
    Header { is_trashed: bool },
    Body,
}

impl StoreCheck {
    /// Stops counting the damage of chunks that were not passed to [`Store::mark_referenced`], such
    /// as the copy that a repair has replaced.
    pub fn discount_unreferenced(&mut self) {
        for ((at, _), part) in std::mem::take(&mut self.unreferenced_shards) {
            let drive = &mut self.drives[at];
            drive.rotten_shards -= 1;
            self.discounted_shards += 1;
            if let CorruptPart::Header { is_trashed } = part {
                // The scan of the pack file has skipped it, while the index has its place and any
                // trash mark.
                let differences = 1 + u64::from(is_trashed);
                drive.misindexed_shards = drive.misindexed_shards.saturating_sub(differences);
            }
        }
        let chunks = std::mem::take(&mut self.unreferenced_chunks);
        self.wrong_chunks -= chunks.len() as u64;
        self.named.retain(|key| !chunks.contains(key));
    }

    /// Whether nothing is amiss.
    pub fn is_sound(&self) -> bool {
        let is_sound = |drive: &DriveCheck| {
            drive.rotten_shards + drive.misindexed_shards + drive.unread_packs == 0
        };
        self.wrong_chunks == 0 && self.drives.iter().all(is_sound)
    }
}

impl Store {
    /// Checks all drives; `progress` is told shards looked at, and how many there are.
    pub async fn check(&self, deep: bool, mut progress: impl FnMut(u64, u64)) -> StoreCheck {
        let drives = &self.0.drives;
        let all = drives.iter().map(|drive| drive.with_index(Index::shard_count)).sum();
        let (mut report, mut done) = (StoreCheck::default(), 0);
        for at in 0..drives.len() {
            let inner = Arc::clone(&self.0);
            let mut found =
                self.0.world.blocking(move || inner.check_index(&inner.drives[at])).await;
            let mut after = None;
            loop {
                let inner = Arc::clone(&self.0);
                let look = move || inner.check_page(at, after, deep);
                let Some(page) = self.0.world.blocking(look).await else { break };
                after = Some(page.last);
                done += page.shards;
                found.shards += page.shards;
                found.bytes += page.bytes;
                found.rotten_shards += page.corrupt.len() as u64;
                if report.unreferenced_shards.len() + report.unreferenced_chunks.len()
                    < DISCOUNTED_MAX
                {
                    let shards = page.corrupt.iter().map(|(print, part)| ((at, *print), *part));
                    report.unreferenced_shards.extend(shards);
                    report.unreferenced_chunks.extend(&page.wrong);
                }
                report.whole_chunks += page.whole_chunks;
                report.wrong_chunks += page.wrong.len() as u64;
                let room = NAMED_MAX.saturating_sub(report.named.len());
                report.named.extend(page.wrong.into_iter().take(room));
                progress(done, all);
            }
            report.drives.push(found);
        }
        report
    }

    /// Keeps the damage of these chunks from being discounted.
    pub fn mark_referenced(&self, check: &mut StoreCheck, keys: &[ChunkKey]) {
        for key in keys {
            check.unreferenced_chunks.remove(key);
            for (at, drive) in self.0.drives.iter().enumerate() {
                for shard in drive.find(key) {
                    check.unreferenced_shards.remove(&(at, shard.print));
                }
            }
        }
    }

    /// Whether this node's drives alone have enough of a chunk to read it, by their indexes.
    /// Shards that a check has found corrupt do not count.
    pub async fn has_enough(&self, keys: Vec<ChunkKey>) -> Vec<bool> {
        let inner = Arc::clone(&self.0);
        let has_enough = move |key: &ChunkKey| {
            let mut sources = inner.sources(key);
            sources.retain(|(_, shard)| !shard.is_rotten);
            inner.is_enough(&sources)
        };
        let look = move || keys.iter().map(has_enough).collect();
        self.0.world.blocking(look).await
    }
}

/// What was found on one page of a drive's shards.
struct Page {
    last: Print,
    shards: u64,
    bytes: u64,
    corrupt: Vec<(Print, CorruptPart)>,
    whole_chunks: u64,
    wrong: Vec<ChunkKey>,
}

/// Returns the keys of the chunks that do not match their hash.
fn mismatched(chunks: &[(ChunkKey, Bytes)]) -> Vec<ChunkKey> {
    let hashes = sha256_each(chunks.iter().map(|(_, plain)| &plain[..]));
    let keys = chunks.iter().map(|(key, _)| *key).zip(hashes);
    keys.filter(|(key, hash)| key.hash != *hash).map(|(key, _)| key).collect()
}

impl Inner {
    /// Reads all heads in the packs of a drive, and compares what they tell with its index.
    fn check_index(&self, drive: &Drive) -> DriveCheck {
        let mut report = DriveCheck { folder: drive.folder.clone(), ..DriveCheck::default() };
        let mut told = Index::default();
        for pack in drive.pack_numbers() {
            report.packs += 1;
            if let Err(error) = self.walk(drive, pack, &mut told) {
                tracing::error!(drive = %drive.id, pack, %error, "cannot read a pack file");
                report.unread_packs += 1;
            }
        }
        told.settle();
        report.misindexed_shards = drive.with_index(|index| index.differences(&told));
        report
    }

    fn walk(&self, drive: &Drive, pack: u32, told: &mut Index) -> io::Result<()> {
        let path = pack_path(&drive.folder, pack);
        let file = self.world.disk().open(&path, OpenMode::Read)?;
        let mut walk = Walk::new(&*file, drive.seal(), pack, 0, file.len()?);
        while let Some((at, record)) = walk.next()? {
            told.apply(pack, &record.entry(drive.seal(), at));
        }
        Ok(())
    }

    /// Checks the next shards of a drive; nothing behind the last.
    fn check_page(&self, at: usize, after: Option<Print>, deep: bool) -> Option<Page> {
        let drive = &self.drives[at];
        let held = drive.page(after, PAGE);
        let last = last_of(&held)?;
        let bytes = held.iter().map(|held| held.slot.record_len()).sum();
        let mut page = Page {
            last,
            shards: held.len() as u64,
            bytes,
            corrupt: Vec::new(),
            whole_chunks: 0,
            wrong: Vec::new(),
        };
        let mut keys = BTreeSet::new();
        for held in held {
            match drive.read(held.print, |_| None) {
                Ok(header) if deep => {
                    match super::read::read_checked(drive, &held) {
                        Err(ReadError::Removed) => continue,
                        Err(_) => page.corrupt.push((held.print, CorruptPart::Body)),
                        Ok(_) => {}
                    }
                    if self.is_first(at, &held, &header.key) {
                        keys.insert((header.key, header.is_encrypted));
                    }
                }
                Ok(_) | Err(ReadError::Removed) => {}
                Err(ReadError::Rotten | ReadError::Io(_)) => {
                    drive.mark_rotten(held.print, held.slot);
                    let is_trashed = drive.with_index(|index| index.trashed(held.print).is_some());
                    page.corrupt.push((held.print, CorruptPart::Header { is_trashed }));
                }
            }
        }
        let mut unhashed: Vec<(ChunkKey, Bytes)> = Vec::new();
        for (key, is_encrypted) in keys {
            let sources = self.sources(&key);
            if !self.is_enough(&sources) {
                continue;
            }
            page.whole_chunks += 1;
            let is_intact = if is_encrypted {
                self.examine(&key).is_readable
            } else {
                let (plain, is_damaged) = self.read_chunk(&key, &sources);
                let chunk = plain.ok().filter(|_| !is_damaged);
                let is_read = chunk.is_some();
                unhashed.extend(chunk.map(|chunk| (key, chunk.plain)));
                is_read
            };
            if !is_intact {
                page.wrong.push(key);
            }
            if unhashed.iter().map(|(_, plain)| plain.len()).sum::<usize>() >= HASH_GROUP_BYTES {
                page.wrong.extend(mismatched(&std::mem::take(&mut unhashed)));
            }
        }
        page.wrong.extend(mismatched(&unhashed));
        page.wrong.sort_unstable();
        Some(page)
    }

    /// Whether it is with this shard, of all of its chunk here, that the chunk is looked at.
    fn is_first(&self, at: usize, held: &Held, key: &ChunkKey) -> bool {
        let all = self.sources(key).into_iter();
        let first = all.map(|(on, other)| (on, other.print.index())).min();
        first == Some((at, held.print.index()))
    }
}
