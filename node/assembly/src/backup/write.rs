//! Making a backup, out of what a running node sends.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::socket::{GONE, LOST};
use api_ops::Copied;
use bytes::{Buf, Bytes};
use node_base::{Sha256, sha256};
use node_world::{File, World};
use raft::CopyReader;
use raft_meta::restore::{Needed, needed};
use raft_meta::table;
use raft_meta::table::cluster::Clusters;

use super::manifest::{Listed, Manifest};
use super::pack::{At, PackWriter};
use super::{BackupError, Folder, NEW, PACKS, TABLES, disk, name};

/// So many backups read all that the folder has once.
const CHECKED_IN: u32 = 14;

/// What a backup has come to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Report {
    /// Its number in the folder.
    pub number: u32,
    pub tables_bytes: u64,
    /// All that it needs, and what of it was copied this time.
    pub chunks: u64,
    pub chunk_bytes: u64,
    pub copied_chunks: u64,
    pub copied_bytes: u64,
    /// Chunks of earlier backups that were found damaged.
    pub damaged_chunks: u64,
    /// Chunks that the cluster has lost and no earlier backup has.
    pub lost_chunks: u64,
    /// Backups in the folder now, and those that were removed.
    pub kept: u64,
    pub removed: u64,
    /// The part of `kept` that is not encrypted, although this backup is.
    pub unencrypted_kept: u64,
}

/// A backup being made. Its calls block.
pub struct Writing {
    folder: Folder,
    number: u32,
    tables: Tables,
    cluster: Option<u128>,
    needed: Vec<Needed>,
    /// The same bytes of other tenants, asked for where the first one's are lost.
    others: BTreeMap<Sha256, Vec<Needed>>,
    /// What is in packs that this backup does without.
    left: BTreeMap<Sha256, At>,
    lost: BTreeSet<Sha256>,
    commands: u64,
    pack: Option<PackWriter>,
    report: Report,
}

/// The copy of the tables being written.
struct Tables {
    file: Arc<dyn File>,
    path: PathBuf,
    len: u64,
    hasher: blake3::Hasher,
    reader: CopyReader,
}

fn no_tables(error: impl ToString) -> BackupError {
    BackupError::Tables(error.to_string())
}

/// Splits a node's response to a request for chunks.
///
/// # Errors
/// If it is empty or truncated.
pub fn parse_chunks(mut response: Bytes) -> Result<Vec<Copied>, BackupError> {
    let mut chunks = Vec::new();
    while chunks.is_empty() || !response.is_empty() {
        chunks.push(match response.try_get_u32_le().map_err(|_| BackupError::Answer)? {
            GONE => Copied::Gone,
            LOST => Copied::Lost,
            len if len as usize > response.len() => return Err(BackupError::Answer),
            len => Copied::Whole(response.split_to(len as usize)),
        });
    }
    Ok(chunks)
}

impl Writing {
    /// Begins a backup in a folder, which is made where it is not there.
    ///
    /// # Errors
    /// When the folder holds something else, is in use, or cannot be written.
    pub fn begin(world: &World, path: &Path) -> Result<Self, BackupError> {
        let mut folder = Folder::open_or_make(world, path)?;
        let is_newer = |why: &BackupError| matches!(why, BackupError::Newer { .. });
        let newer = folder.unread.iter().find(|(_, why)| is_newer(why)).map(|(number, _)| *number);
        if let Some(number) = newer {
            // This version would not know what to keep.
            folder.backup(Some(number))?;
        }
        let number = folder.newest().map_or(1, |newest| newest.saturating_add(1));
        let path = folder.path.join(TABLES).join(NEW);
        let file = folder.new_file(&path)?;
        let (hasher, reader) = (blake3::Hasher::new(), CopyReader::default());
        Ok(Self {
            tables: Tables { file, path, len: 0, hasher, reader },
            folder,
            number,
            cluster: None,
            needed: Vec::new(),
            others: BTreeMap::new(),
            left: BTreeMap::new(),
            lost: BTreeSet::new(),
            commands: 0,
            pack: None,
            report: Report { number, ..Report::default() },
        })
    }

    /// Reads a share of the chunks that earlier backups copied. Those that are not what was written
    /// count as not there, so that they are copied anew, for the earlier backups too. `progress` is
    /// told bytes read, and all that are to be.
    ///
    /// # Errors
    /// When a pack cannot be opened.
    pub fn check(&mut self, mut progress: impl FnMut(u64, u64)) -> Result<(), BackupError> {
        let is_due = |at: &At| at.pack % CHECKED_IN == self.number % CHECKED_IN;
        let due = self.folder.chunks.iter().filter(|(_, at)| is_due(at));
        let mut due: Vec<(At, Sha256)> = due.map(|(hash, at)| (*at, *hash)).collect();
        due.sort_unstable_by_key(|(at, _)| (at.pack, at.offset));
        let (mut done, all) = (0, due.iter().map(|(at, _)| u64::from(at.len)).sum());
        for (at, hash) in due {
            match self.folder.read_checked(hash, at) {
                Ok(_) => {}
                Err(error @ BackupError::Damaged { .. }) => {
                    tracing::warn!("{error}");
                    self.folder.chunks.remove(&hash);
                    self.report.damaged_chunks += 1;
                }
                Err(error) => return Err(error),
            }
            done += u64::from(at.len);
            progress(done, all);
        }
        Ok(())
    }

    /// Takes the next bytes of the copy of the tables.
    ///
    /// # Errors
    /// When they are none, or cannot be written.
    pub fn tables(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        let tables = &mut self.tables;
        tables.file.write_at(bytes, tables.len).map_err(disk("write", &tables.path))?;
        tables.len += bytes.len() as u64;
        tables.hasher.update(bytes);
        for (key, value) in tables.reader.feed(bytes).map_err(no_tables)? {
            self.needed.extend(needed(&key, &value).map_err(no_tables)?);
            let cluster = table::decode::<Clusters>(&key, &value).map_err(no_tables)?;
            self.cluster = cluster.map(|(_, row)| row.id).or(self.cluster);
        }
        Ok(())
    }

    /// Ends the copy of the tables; answers the chunks that are to be asked for, in order.
    ///
    /// # Errors
    /// When the copy is not whole, or of another cluster than the other backups here.
    pub fn tables_done(&mut self) -> Result<VecDeque<Needed>, BackupError> {
        let reader = std::mem::take(&mut self.tables.reader);
        self.commands = reader.end().map_err(no_tables)?;
        let cluster = self.cluster.ok_or_else(|| no_tables("it has no cluster id"))?;
        if self.folder.backups.iter().any(|backup| backup.cluster != cluster) {
            return Err(BackupError::OtherCluster { path: self.folder.path.clone() });
        }
        self.tables.file.sync_data().map_err(disk("write", &self.tables.path))?;
        self.leave_sparse_packs();
        // Tenants may have the same chunk.
        let mut seen = BTreeSet::new();
        for chunk in &self.needed {
            if seen.insert(chunk.hash) {
                self.report.chunks += 1;
                self.report.chunk_bytes += u64::from(chunk.size);
            }
        }
        let known = &self.folder.chunks;
        let mut missing = VecDeque::new();
        for chunk in self.needed.iter().filter(|chunk| !known.contains_key(&chunk.hash)) {
            if seen.remove(&chunk.hash) {
                missing.push_back(*chunk);
            } else {
                self.others.entry(chunk.hash).or_default().push(*chunk);
            }
        }
        Ok(missing)
    }

    /// Does without packs of which this backup needs less than half: what it needs is copied anew.
    fn leave_sparse_packs(&mut self) {
        let wanted: BTreeSet<Sha256> = self.needed.iter().map(|chunk| chunk.hash).collect();
        let mut live: BTreeMap<u32, u64> = BTreeMap::new();
        for (hash, at) in &self.folder.chunks {
            if wanted.contains(hash) {
                *live.entry(at.pack).or_default() += u64::from(at.len);
            }
        }
        let packs = &self.folder.packs;
        let is_dense = |pack: &u32| {
            let live = live.get(pack).copied().unwrap_or(0);
            packs.get(pack).is_some_and(|pack| live * 2 >= pack.body_bytes)
        };
        let chunks = std::mem::take(&mut self.folder.chunks).into_iter();
        (self.folder.chunks, self.left) = chunks.partition(|(_, at)| is_dense(&at.pack));
    }

    /// Takes a node's answer to the question for the first of the `wanted` chunks, and out of these
    /// those that it tells of. Answers how many bytes came.
    ///
    /// # Errors
    /// When it is no such answer, a chunk is gone, or one cannot be written.
    pub fn answer(
        &mut self,
        wanted: &mut VecDeque<Needed>,
        answer: Bytes,
    ) -> Result<u64, BackupError> {
        let mut copied = 0;
        for received in parse_chunks(answer)? {
            let chunk = wanted.pop_front().ok_or(BackupError::Answer)?;
            match received {
                Copied::Gone => return Err(BackupError::Gone(chunk.hash)),
                Copied::Lost => wanted.extend(self.lost(chunk.hash)?),
                Copied::Whole(plain) => {
                    self.chunk(chunk.hash, &plain)?;
                    copied += plain.len() as u64;
                }
            }
        }
        Ok(copied)
    }

    /// Looks for a lost chunk elsewhere: another tenant may have it, whose is answered, or a pack.
    fn lost(&mut self, hash: Sha256) -> Result<Option<Needed>, BackupError> {
        if let Some(other) = self.others.get_mut(&hash).and_then(Vec::pop) {
            return Ok(Some(other));
        }
        if let Some(at) = self.left.remove(&hash) {
            match self.folder.read_checked(hash, at) {
                Ok(bytes) => return self.chunk(hash, &bytes).map(|()| None),
                Err(error) => tracing::warn!("{error}"),
            }
        }
        tracing::warn!(%hash, "skipped a chunk that the cluster has lost");
        self.lost.insert(hash);
        Ok(None)
    }

    fn chunk(&mut self, hash: Sha256, bytes: &[u8]) -> Result<(), BackupError> {
        if sha256(bytes) != hash {
            return Err(BackupError::Chunk(hash));
        }
        let path = self.folder.path.join(PACKS).join(NEW);
        let pack = match &mut self.pack {
            Some(pack) => pack,
            none => none.insert(PackWriter::begin(self.folder.new_file(&path)?, &path)?),
        };
        pack.put(&path, hash, bytes)?;
        self.report.copied_chunks += 1;
        self.report.copied_bytes += bytes.len() as u64;
        if pack.is_full() { self.end_pack() } else { Ok(()) }
    }

    fn end_pack(&mut self) -> Result<(), BackupError> {
        let Some(pack) = self.pack.take() else { return Ok(()) };
        let from = self.folder.path.join(PACKS).join(NEW);
        self.folder.last_pack = self.folder.last_pack.saturating_add(1);
        let number = self.folder.last_pack;
        let file = Arc::clone(&pack.file);
        let (pack, entries) = pack.end(&from)?;
        self.folder.publish(&*file, &from, &self.folder.pack_path(number))?;
        for (hash, offset, len) in entries {
            self.folder.chunks.insert(hash, At { pack: number, offset, len });
        }
        self.folder.packs.insert(number, pack);
        Ok(())
    }

    /// Ends the backup, and removes all but the newest `keep` of the folder.
    ///
    /// # Errors
    /// When a chunk was not brought, or the drive fails. What was there before is there still.
    pub fn finish(mut self, keep: u32) -> Result<Report, BackupError> {
        self.end_pack()?;
        let folder = &self.folder;
        let mut packs = BTreeSet::new();
        for chunk in &self.needed {
            match folder.chunks.get(&chunk.hash) {
                Some(at) => {
                    packs.insert(at.pack);
                }
                None if self.lost.contains(&chunk.hash) => {}
                None => return Err(BackupError::Chunk(chunk.hash)),
            }
        }
        let listed = |number: u32| {
            let pack = folder.packs.get(&number)?;
            Some(Listed { number, bytes: pack.bytes, hash: pack.hash })
        };
        let manifest = Manifest {
            number: self.number,
            cluster: self.cluster.unwrap_or(0),
            at_ms: folder.world.wall().millis(),
            commands: self.commands,
            tables_bytes: self.tables.len,
            tables_hash: *self.tables.hasher.finalize().as_bytes(),
            chunks: self.report.chunks,
            chunk_bytes: self.report.chunk_bytes,
            lost: std::mem::take(&mut self.lost),
            packs: packs.into_iter().filter_map(listed).collect(),
        };
        let tables = folder.tables_path(self.number);
        folder.publish(&*self.tables.file, &self.tables.path, &tables)?;
        let new = folder.path.join(NEW);
        let file = folder.new_file(&new)?;
        file.write_at(manifest.text().as_bytes(), 0).map_err(disk("write", &new))?;
        folder.publish(&*file, &new, &folder.path.join(name(self.number, "backup")))?;
        self.report.tables_bytes = self.tables.len;
        self.report.lost_chunks = manifest.lost.len() as u64;
        self.folder.backups.push(manifest);
        self.report.removed = self.folder.prune(keep.max(1) as usize)?;
        self.report.kept = self.folder.backups.len() as u64;
        Ok(self.report)
    }
}

impl Folder {
    /// Removes the oldest backups, manifests first, and then what no manifest lists. What one needs
    /// that cannot be read is not known: until its time has come, too, no pack is removed.
    pub(super) fn prune(&mut self, keep: usize) -> Result<u64, BackupError> {
        let removed = self.backups.len().saturating_sub(keep);
        let on = self.world.clone();
        for backup in self.backups.drain(..removed) {
            let path = self.path.join(name(backup.number, "backup"));
            on.disk().remove(&path).map_err(disk("remove", &path))?;
        }
        let oldest = self.backups.first().map_or(0, |backup| backup.number);
        while let Some(unread) = self.unread.first_entry().filter(|it| *it.key() < oldest) {
            let path = self.path.join(name(*unread.key(), "backup"));
            on.disk().remove(&path).map_err(disk("remove", &path))?;
            unread.remove();
        }
        on.disk().sync_folder(&self.path).map_err(disk("sync", &self.path))?;
        let mut tables: BTreeSet<u32> = self.backups.iter().map(|backup| backup.number).collect();
        tables.extend(self.unread.keys());
        let listed = self.backups.iter().flat_map(|backup| &backup.packs);
        let packs: BTreeSet<u32> = listed.map(|pack| pack.number).collect();
        for number in self.list(&self.path.join(TABLES), "tables")? {
            if !tables.contains(&number) {
                let path = self.tables_path(number);
                on.disk().remove(&path).map_err(disk("remove", &path))?;
            }
        }
        for number in self.list(&self.path.join(PACKS), "pack")? {
            if self.unread.is_empty() && !packs.contains(&number) {
                let path = self.pack_path(number);
                on.disk().remove(&path).map_err(disk("remove", &path))?;
            }
        }
        Ok(removed as u64)
    }
}
