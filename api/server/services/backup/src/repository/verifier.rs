//! Verifies all snapshots, and reads the content that they share once.
//!
//! The first phase reads packs of content, and notes those that fail as *suspects*. The second
//! reads each snapshot's metadata, and then its chunks in suspect packs, as a restore would.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use node_base::plant::{self, Bug};
use raft_meta::backup::needed;
use raft_meta::table::backup::BackupDamage;
use serde::{Deserialize, Serialize};

use super::format::{DATA, MANIFESTS, Manifest, Name, SNAPSHOTS, SnapshotInfo};
use super::listing::{Listing, list_committed, list_names};
use super::snapshot::{RowPage, Snapshot, VERIFY_BYTES};
use super::{Repository, Suspects};
use crate::error::{RepositoryError, Result, isolate};

/// Which objects to read, besides summaries, manifests and suspects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Coverage {
    None,
    /// What the newest snapshot has added, and a part of the rest: `period` consecutive turns read
    /// everything. A run verifies before and after it writes, so it reads its own new content and
    /// that of the run before.
    Slice {
        turn: u32,
        period: u32,
    },
    All,
}

#[derive(Debug, Clone)]
pub(crate) struct Scope {
    /// One snapshot instead of all.
    pub(crate) snapshot: Option<u32>,
    pub(crate) coverage: Coverage,
    /// Of earlier verifications.
    pub(crate) suspects: Suspects,
}

impl Scope {
    /// `newest_base` is the number that the new packs of the newest snapshot have.
    fn is_due(&self, name: Name, newest_base: u32) -> bool {
        let is_covered = match self.coverage {
            Coverage::None => false,
            Coverage::Slice { turn, period } => {
                name.number >= newest_base || name.id as u32 % period == turn % period
            }
            Coverage::All => true,
        };
        is_covered || self.suspects.contains(&name.tag())
    }
}

/// Where a verification continues, also on another node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cursor {
    /// The last pack that was read. A later snapshot's new packs sort after it.
    pack: Option<Name>,
    /// The snapshots whose packs have been read up to `pack`.
    scanned: BTreeSet<u32>,
    /// The last snapshot that has a verdict.
    finished: u32,
    rows: RowCursor,
    pub(crate) suspects: Suspects,
    pub(crate) verified_bytes: u64,
}

impl Cursor {
    /// Repeats the second phase.
    pub(crate) fn rewind_snapshots(&mut self) {
        (self.finished, self.rows) = (0, RowCursor::default());
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct RowCursor {
    snapshot: u32,
    from: Vec<u8>,
    damage: Option<BackupDamage>,
}

/// The result for one snapshot.
#[derive(Debug)]
pub(crate) struct Verdict {
    pub(crate) number: u32,
    /// `None` if the summary is unreadable.
    pub(crate) info: Option<SnapshotInfo>,
    pub(crate) damage: Option<BackupDamage>,
}

struct Candidate {
    name: Name,
    info: Option<SnapshotInfo>,
    /// Why its summary or manifest is unreadable.
    error: Option<RepositoryError>,
}

/// A verification of the snapshots that a target had when it was planned.
pub(crate) struct Verifier {
    repository: Repository,
    scope: Scope,
    newest_base: u32,
    manifests: Listing,
    stored_packs: Listing,
    due_packs: Listing,
    candidates: VecDeque<Candidate>,
    /// The first candidate, while its rows are being read.
    open: Option<Box<Snapshot>>,
    /// The snapshots in scope that exist.
    pub(crate) numbers: BTreeSet<u32>,
    pub(crate) newest: Option<SnapshotInfo>,
    /// Whether the packs of every snapshot in the target are known.
    pub(crate) knows_all_packs: bool,
    /// The stored size of the packs to read, and the part that has been read.
    pub(crate) due_bytes: u64,
    pub(crate) done_bytes: u64,
}

fn content_packs(mut manifest: Manifest) -> BTreeMap<Name, u64> {
    for block in manifest.tables.iter().chain(&manifest.chunk_index) {
        manifest.packs.remove(&block.location.pack);
    }
    manifest.packs
}

impl Verifier {
    /// Reads the summaries and manifests, and finds what is left to do after `cursor`.
    pub(crate) async fn plan(
        repository: &Repository,
        scope: Scope,
        cursor: &mut Cursor,
    ) -> Result<Self> {
        let target = &repository.target;
        let mut snapshots = list_committed(target).await?;
        snapshots.retain(|name, _| scope.snapshot.is_none_or(|number| number == name.number));
        let manifests = list_names(target, MANIFESTS).await?;
        let (mut candidates, mut packs) = (VecDeque::new(), BTreeMap::new());
        let mut newest_base = 0;
        for (name, len) in snapshots {
            let summary = isolate(repository.read::<SnapshotInfo>(SNAPSHOTS, name, len).await)?;
            let (info, manifest) = match summary {
                Ok(info) => {
                    (Some(info), isolate(repository.read_manifest(name, &manifests).await)?)
                }
                Err(error) => (None, Err(error)),
            };
            if manifest.is_err() && !target.exists(&name.path(SNAPSHOTS)).await? {
                continue;
            }
            let noted = manifest.map(|manifest| {
                // Every snapshot writes packs of metadata, so its highest pack number is its base.
                newest_base = manifest.packs.keys().next_back().map_or(0, |pack| pack.number);
                for (pack, used) in content_packs(manifest) {
                    let (used_max, is_scanned) = packs.entry(pack).or_insert((0, false));
                    *used_max = used.max(*used_max);
                    *is_scanned |= cursor.scanned.contains(&name.number);
                }
            });
            candidates.push_back(Candidate { name, info, error: noted.err() });
        }
        let stored_packs = list_names(target, DATA).await?;
        let readable = candidates.iter().filter(|it| it.error.is_none());
        cursor.scanned = readable.map(|it| it.name.number).collect();
        let mut verifier = Self {
            repository: repository.clone(),
            knows_all_packs: scope.snapshot.is_none() && cursor.scanned.len() == candidates.len(),
            numbers: candidates.iter().map(|it| it.name.number).collect(),
            newest: candidates.iter().rev().find_map(|it| it.info),
            scope,
            newest_base,
            manifests,
            stored_packs,
            due_packs: Listing::new(),
            candidates,
            open: None,
            due_bytes: 0,
            done_bytes: 0,
        };
        verifier.candidates.retain(|it| it.name.number > cursor.finished);
        if !plant::on(Bug::VerifyDamagedBackup) {
            verifier.plan_packs(packs, cursor);
        }
        Ok(verifier)
    }

    fn plan_packs(&mut self, packs: BTreeMap<Name, (u64, bool)>, cursor: &mut Cursor) {
        for (pack, (used, is_scanned)) in packs {
            let len = self.stored_packs.get(&pack).copied().unwrap_or(0);
            let is_due = self.scope.is_due(pack, self.newest_base);
            let is_passed = Some(pack) <= cursor.pack;
            // An attempt that could not read a manifest has passed over that snapshot's packs.
            if len < used || (is_due && is_passed && !is_scanned) {
                cursor.suspects.insert(pack.tag());
            } else if is_due {
                self.due_bytes += len;
                if is_passed {
                    self.done_bytes += len;
                } else {
                    self.due_packs.insert(pack, len);
                }
            }
        }
    }

    /// Reads one pack. Returns `false` if the first phase is complete.
    pub(crate) async fn read_pack(&mut self, cursor: &mut Cursor) -> Result<bool> {
        let Some((&pack, &len)) = self.due_packs.first_key_value() else { return Ok(false) };
        cursor.verified_bytes += match isolate(self.repository.verify_pack(pack, len).await)? {
            Ok(content_bytes) => content_bytes,
            Err(error) => {
                tracing::warn!(%error, "a pack of the backups failed verification");
                cursor.suspects.insert(pack.tag());
                len
            }
        };
        self.due_packs.remove(&pack);
        self.done_bytes += len;
        cursor.pack = Some(pack);
        Ok(true)
    }

    pub(crate) fn has_snapshots(&self) -> bool {
        !self.candidates.is_empty()
    }

    /// Takes one step of the second phase, and returns a verdict if that completes a snapshot.
    pub(crate) async fn read_snapshot(&mut self, cursor: &mut Cursor) -> Result<Option<Verdict>> {
        let Some(candidate) = self.candidates.front() else { return Ok(None) };
        let (name, info) = (candidate.name, candidate.info);
        let unreadable =
            |error: &RepositoryError| BackupDamage { chunks: 0, reason: error.to_string() };
        let mut damage = candidate.error.as_ref().map(unreadable);
        if cursor.rows.snapshot != name.number {
            cursor.rows = RowCursor { snapshot: name.number, ..RowCursor::default() };
        }
        if let Some(info) = info.filter(|_| damage.is_none()) {
            damage = match isolate(Box::pin(self.read_part(name, info, cursor)).await)? {
                Ok(true) => return Ok(None),
                Ok(false) => cursor.rows.damage.take(),
                Err(error) => Some(unreadable(&error)),
            };
        }
        if damage.is_some() {
            cursor.suspects.insert(name.tag());
        }
        self.candidates.pop_front();
        (self.open, cursor.finished) = (None, name.number);
        Ok(Some(Verdict { number: name.number, info, damage }))
    }

    /// Returns `false` after the last part of the snapshot.
    async fn read_part(
        &mut self,
        name: Name,
        info: SnapshotInfo,
        cursor: &mut Cursor,
    ) -> Result<bool> {
        if self.open.is_none() {
            let manifest = self.repository.read_manifest(name, &self.manifests).await?;
            if self.needs_rows(name, &manifest, &cursor.suspects) {
                self.open =
                    Some(Box::new(Snapshot::new(self.repository.clone(), name, info, manifest)));
            }
        }
        match &self.open {
            Some(snapshot) => read_rows(snapshot, name, cursor).await,
            None => Ok(false),
        }
    }

    fn needs_rows(&self, name: Name, manifest: &Manifest, suspects: &Suspects) -> bool {
        let mut blocks = manifest.tables.iter().chain(&manifest.chunk_index).map(|it| it.location);
        self.scope.is_due(name, self.newest_base)
            || manifest.packs.keys().chain([&name]).any(|it| suspects.contains(&it.tag()))
            || blocks.any(|it| self.stored_packs.get(&it.pack).is_none_or(|len| *len < it.end()))
    }
}

/// Reads a block of rows, and its chunks in suspect packs. Returns `false` after the last block.
async fn read_rows(snapshot: &Snapshot, name: Name, cursor: &mut Cursor) -> Result<bool> {
    let RowPage { rows, mut next } = snapshot.rows(&cursor.rows.from, None).await?;
    let (mut wanted, mut bytes, mut is_index_corrupt) = (Vec::new(), 0, false);
    for (key, value) in rows {
        if bytes >= VERIFY_BYTES {
            next = Some(key);
            break;
        }
        let Some(chunk) = needed(&key, &value)? else { continue };
        let id = (chunk.tenant, chunk.hash);
        if !is_index_corrupt {
            match isolate(snapshot.locate(id).await)? {
                Ok(Some(location)) if !cursor.suspects.contains(&location.pack.tag()) => continue,
                // The cluster had lost it, which the summary says.
                Ok(None) if snapshot.info().lost_chunks > 0 => continue,
                located => is_index_corrupt = located.is_err(),
            }
        }
        wanted.push(id);
        bytes += u64::from(chunk.size);
    }
    for error in snapshot.chunks(&wanted).await?.into_iter().filter_map(Result::err) {
        let first = || BackupDamage { chunks: 0, reason: error.to_string() };
        cursor.rows.damage.get_or_insert_with(first).chunks += 1;
    }
    if is_index_corrupt {
        cursor.suspects.insert(name.tag());
    }
    cursor.verified_bytes += bytes;
    Ok(next.map(|next| cursor.rows.from = next).is_some())
}
