//! The offline consistency check (fsck) of a stopped node's drives. It repairs nothing.
//!
//! Each drive's index is compared with one rebuilt from its packs (append-only shard files), and
//! every shard header is read. A *deep* check also verifies each shard's checksum, and each chunk
//! that has enough local shards: by its SHA-256 or, if encrypted, by a digest that needs no key.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::shard::ChunkKey;
use node_base::sha256_each;
use node_world::OpenMode;

use super::list::max_id;
use super::{Inner, Store};
use crate::HASH_GROUP_BYTES;
use crate::drive::index::{Index, ShardId};
use crate::drive::record::RecordScanner;
use crate::drive::{Drive, LocalShard, ReadError, pack_path};

/// Shards examined per batch.
const PAGE: usize = 256;
const EXAMPLES_MAX: usize = 10;
/// The most damaged shards and chunks that can later be discounted as unreferenced.
const DISCOUNTED_MAX: usize = 1_000_000;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DriveCheck {
    pub folder: PathBuf,
    pub shards: u64,
    pub bytes: u64,
    /// Shards with a corrupt header or, in a deep check, a corrupt body.
    pub corrupt_shards: u64,
    /// Shards on which the index and the packs disagree.
    pub misindexed_shards: u64,
    pub packs: u64,
    pub unreadable_packs: u64,
    /// Packs that have lost durable records at their end.
    pub truncated_packs: u64,
    /// Packs that are gone although their hint file lists records.
    pub missing_packs: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StoreCheck {
    pub drives: Vec<DriveCheck>,
    /// Chunks that a deep check has decoded from local shards.
    pub decoded_chunks: u64,
    /// How many of those failed verification, and the keys of the first few.
    pub corrupt_chunks: u64,
    pub examples: Vec<ChunkKey>,
    /// Corrupt shards that [`Self::discount_unreferenced`] has taken out of the other counts.
    pub discounted_shards: u64,
    /// The damage that is not known to be referenced. Shards are listed by their drive's position.
    unreferenced_shards: BTreeMap<(usize, ShardId), CorruptPart>,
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
            drive.corrupt_shards -= 1;
            self.discounted_shards += 1;
            if let CorruptPart::Header { is_trashed } = part {
                // The pack scan skipped the record, so its location and any deletion marker
                // differed.
                let differences = 1 + u64::from(is_trashed);
                drive.misindexed_shards = drive.misindexed_shards.saturating_sub(differences);
            }
        }
        let chunks = std::mem::take(&mut self.unreferenced_chunks);
        self.corrupt_chunks -= chunks.len() as u64;
        self.examples.retain(|key| !chunks.contains(key));
    }

    pub fn is_intact(&self) -> bool {
        let is_intact = |drive: &DriveCheck| {
            drive.corrupt_shards + drive.misindexed_shards + drive.unreadable_packs == 0
                && drive.truncated_packs + drive.missing_packs == 0
        };
        self.corrupt_chunks == 0 && self.drives.iter().all(is_intact)
    }
}

impl Store {
    /// Checks all drives. `progress` receives the number of shards checked so far, and the total.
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
                let check = move || inner.check_page(at, after, deep);
                let Some(page) = self.0.world.blocking(check).await else { break };
                after = Some(page.last);
                done += page.shards;
                found.shards += page.shards;
                found.bytes += page.bytes;
                found.corrupt_shards += page.corrupt.len() as u64;
                if report.unreferenced_shards.len() + report.unreferenced_chunks.len()
                    < DISCOUNTED_MAX
                {
                    let shards =
                        page.corrupt.iter().map(|(shard_id, part)| ((at, *shard_id), *part));
                    report.unreferenced_shards.extend(shards);
                    report.unreferenced_chunks.extend(&page.failed);
                }
                report.decoded_chunks += page.decoded_chunks;
                report.corrupt_chunks += page.failed.len() as u64;
                let capacity = EXAMPLES_MAX.saturating_sub(report.examples.len());
                report.examples.extend(page.failed.into_iter().take(capacity));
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
                    check.unreferenced_shards.remove(&(at, shard.shard_id));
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
            sources.retain(|(_, shard)| !shard.is_corrupt);
            inner.is_enough(&sources)
        };
        let check = move || keys.iter().map(has_enough).collect();
        self.0.world.blocking(check).await
    }
}

struct CheckedPage {
    last: ShardId,
    shards: u64,
    bytes: u64,
    corrupt: Vec<(ShardId, CorruptPart)>,
    decoded_chunks: u64,
    failed: Vec<ChunkKey>,
}

/// Returns the keys of the chunks that do not match their hash.
fn mismatched(chunks: &[(ChunkKey, Bytes)]) -> Vec<ChunkKey> {
    let hashes = sha256_each(chunks.iter().map(|(_, plain)| &plain[..]));
    let keys = chunks.iter().map(|(key, _)| *key).zip(hashes);
    keys.filter(|(key, hash)| key.hash != *hash).map(|(key, _)| key).collect()
}

impl Inner {
    fn check_index(&self, drive: &Drive) -> DriveCheck {
        let mut report = DriveCheck {
            folder: drive.folder.clone(),
            truncated_packs: drive.truncated_packs.len() as u64,
            missing_packs: drive.count_missing_packs(),
            ..DriveCheck::default()
        };
        let mut rebuilt = Index::default();
        for pack in drive.pack_numbers() {
            report.packs += 1;
            if let Err(error) = self.replay_pack(drive, pack, &mut rebuilt) {
                tracing::error!(drive = %drive.id, pack, %error, "cannot read a pack file");
                report.unreadable_packs += 1;
            }
        }
        rebuilt.finish_replay();
        report.misindexed_shards = drive.with_index(|index| index.differences(&rebuilt));
        report
    }

    fn replay_pack(&self, drive: &Drive, pack: u32, rebuilt: &mut Index) -> io::Result<()> {
        let path = pack_path(&drive.folder, pack);
        let file = self.world.disk().open(&path, OpenMode::Read)?;
        let mut scanner = RecordScanner::new(&*file, drive.codec(), pack, 0, file.len()?);
        while let Some((at, record)) = scanner.next()? {
            rebuilt.apply(pack, &record.entry(drive.codec(), at));
        }
        Ok(())
    }

    /// Checks the next batch of a drive's shards. Returns `None` at the end.
    fn check_page(&self, at: usize, after: Option<ShardId>, deep: bool) -> Option<CheckedPage> {
        let drive = &self.drives[at];
        let local = drive.page(after, PAGE);
        let last = max_id(&local)?;
        let bytes = local.iter().map(|local| local.slot.record_len()).sum();
        let mut page = CheckedPage {
            last,
            shards: local.len() as u64,
            bytes,
            corrupt: Vec::new(),
            decoded_chunks: 0,
            failed: Vec::new(),
        };
        let mut keys = BTreeSet::new();
        for local in local {
            match drive.read(local.shard_id, |_| None) {
                Ok(header) if deep => {
                    match super::read::read_checked(drive, &local) {
                        Err(ReadError::Removed) => continue,
                        Err(_) => page.corrupt.push((local.shard_id, CorruptPart::Body)),
                        Ok(_) => {}
                    }
                    if self.is_first(at, &local, &header.key) {
                        keys.insert((header.key, header.is_encrypted));
                    }
                }
                Ok(_) | Err(ReadError::Removed) => {}
                Err(ReadError::Corrupt | ReadError::Io(_)) => {
                    drive.mark_corrupt(local.shard_id, local.slot);
                    let is_trashed =
                        drive.with_index(|index| index.trashed(local.shard_id).is_some());
                    page.corrupt.push((local.shard_id, CorruptPart::Header { is_trashed }));
                }
            }
        }
        let mut unhashed: Vec<(ChunkKey, Bytes)> = Vec::new();
        for (key, is_encrypted) in keys {
            let sources = self.sources(&key);
            if !self.is_enough(&sources) {
                continue;
            }
            page.decoded_chunks += 1;
            let is_intact = if is_encrypted {
                self.verify_blocking(&key).is_readable
            } else {
                let (plain, is_damaged) = self.read_chunk(&key, &sources);
                let chunk = plain.ok().filter(|_| !is_damaged);
                let is_read = chunk.is_some();
                unhashed.extend(chunk.map(|chunk| (key, chunk.plain)));
                is_read
            };
            if !is_intact {
                page.failed.push(key);
            }
            if unhashed.iter().map(|(_, plain)| plain.len()).sum::<usize>() >= HASH_GROUP_BYTES {
                page.failed.extend(mismatched(&std::mem::take(&mut unhashed)));
            }
        }
        page.failed.extend(mismatched(&unhashed));
        page.failed.sort_unstable();
        Some(page)
    }

    /// Whether this is the chunk's first local shard, so that each chunk is verified once.
    fn is_first(&self, at: usize, local: &LocalShard, key: &ChunkKey) -> bool {
        let all = self.sources(key).into_iter();
        let first = all.map(|(on, other)| (on, other.shard_id.index())).min();
        first == Some((at, local.shard_id.index()))
    }
}
