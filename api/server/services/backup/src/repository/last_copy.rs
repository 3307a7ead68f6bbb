//! Finds the expired snapshots that must stay, because each holds the last intact copy of a chunk
//! that the cluster or a remaining snapshot needs.

use std::collections::BTreeSet;
use std::fmt;

use node_base::plant::{self, Bug};
use node_base::{Sha256, TenantId};

use super::format::{DATA, Location, MANIFESTS, SNAPSHOTS};
use super::listing::{Listing, list_committed, list_names, newest_number};
use super::{Repository, Snapshot, Suspects};
use crate::error::{Result, isolate};

type ChunkId = (TenantId, Sha256);

/// What the caller knows about damage in the cluster and in the target.
#[derive(Debug, Default)]
pub(crate) struct KnownDamage {
    /// Referenced chunks that the cluster has lost.
    pub(crate) lost: BTreeSet<ChunkId>,
    /// Where `lost` was cut off. All later chunks count as lost.
    pub(crate) lost_after: Option<ChunkId>,
    /// `None` if verifications are not recorded, so that every pack is suspect.
    pub(crate) suspects: Option<Suspects>,
}

impl KnownDamage {
    pub(super) fn has_lost(&self) -> bool {
        !self.lost.is_empty() || self.lost_after.is_some()
    }

    pub(super) fn is_lost(&self, chunk: ChunkId) -> bool {
        self.lost.contains(&chunk) || self.lost_after.is_some_and(|last| chunk > last)
    }

    fn is_empty(&self) -> bool {
        !self.has_lost() && self.suspects.as_ref().is_some_and(Suspects::is_empty)
    }
}

/// What needs a chunk and has no intact copy of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dependent {
    Cluster,
    Snapshot(u32),
}

/// A snapshot that cannot be deleted yet. Its text gives the reason and the next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastCopy {
    pub number: u32,
    pub dependent: Dependent,
}

impl fmt::Display for LastCopy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "backup {} is kept: it holds the last copy of content that ", self.number)?;
        match self.dependent {
            Dependent::Cluster => write!(f, "the cluster has lost; run `scaidrived backup repair`"),
            Dependent::Snapshot(other) => {
                write!(f, "backup {other} needs; delete backup {other} first, or let it expire")
            }
        }
    }
}

/// The readable snapshots that stay.
struct RemainingSnapshots<'a> {
    snapshots: Vec<Snapshot>,
    packs: Listing,
    damage: &'a KnownDamage,
}

async fn has_intact_copy(snapshot: &Snapshot, chunk: ChunkId) -> Result<bool> {
    Ok(Box::pin(snapshot.own_chunks(&[chunk])).await?.iter().all(Result::is_ok))
}

impl RemainingSnapshots<'_> {
    fn is_trusted(&self, location: Location) -> bool {
        self.packs.get(&location.pack).is_some_and(|len| location.end() <= *len)
            && self.damage.suspects.as_ref().is_some_and(|it| !it.contains(&location.pack.tag()))
    }

    /// Returns what would be left without a chunk if its copy at `expiring` were deleted.
    async fn dependent_of(&self, chunk: ChunkId, expiring: Location) -> Result<Option<Dependent>> {
        let is_lost = self.damage.is_lost(chunk);
        let (mut dependent, mut copies) = (is_lost.then_some(Dependent::Cluster), Vec::new());
        for snapshot in &self.snapshots {
            let is_needed = match isolate(snapshot.locate(chunk).await)? {
                Ok(Some(location)) => {
                    if location == expiring || (!is_lost && self.is_trusted(location)) {
                        return Ok(None);
                    }
                    copies.push(snapshot);
                    true
                }
                Ok(None) if snapshot.info().lost_chunks == 0 => false,
                // Nothing can be restored from corrupt rows.
                Ok(None) | Err(_) => isolate(snapshot.references(chunk).await)?.unwrap_or(false),
            };
            if is_needed {
                dependent.get_or_insert(Dependent::Snapshot(snapshot.info().number));
            }
        }
        for snapshot in copies {
            if has_intact_copy(snapshot, chunk).await? {
                return Ok(None);
            }
        }
        Ok(dependent)
    }

    /// Returns the first dependent of any intact chunk of a snapshot.
    async fn find_dependent(&mut self, expiring: &Snapshot) -> Result<Option<Dependent>> {
        // The nearest snapshots share the most chunks with it.
        self.snapshots.sort_by_key(|it| it.info().number.abs_diff(expiring.info().number));
        for block in expiring.index_blocks() {
            let entries = isolate(expiring.index_entries(block).await)?;
            for (chunk, location) in entries.unwrap_or_default() {
                if let Some(dependent) = self.dependent_of(chunk, location).await?
                    && has_intact_copy(expiring, chunk).await?
                {
                    return Ok(Some(dependent));
                }
            }
            self.snapshots.iter().chain([expiring]).for_each(Snapshot::trim_cache);
        }
        Ok(None)
    }
}

impl Repository {
    /// Removes the snapshots with a last copy from `expired`, and returns them. It only reads.
    pub(crate) async fn keep_last_copies(
        &self,
        expired: &mut BTreeSet<u32>,
        damage: &KnownDamage,
    ) -> Result<Vec<LastCopy>> {
        let mut kept = Vec::new();
        if expired.is_empty() || plant::on(Bug::PruneLastCopy) {
            return Ok(kept);
        }
        let names = list_committed(&self.target).await?;
        let manifests = list_names(&self.target, MANIFESTS).await?;
        let packs = list_names(&self.target, DATA).await?;
        let mut remaining = RemainingSnapshots { snapshots: Vec::new(), packs, damage };
        let (mut expiring, mut has_damage) = (Vec::new(), !damage.is_empty());
        for (&name, &len) in names.iter().rev() {
            let Ok(info) = isolate(self.read(SNAPSHOTS, name, len).await)? else { continue };
            let Ok(manifest) = isolate(self.read_manifest(name, &manifests).await)? else {
                continue;
            };
            has_damage |= manifest
                .packs
                .iter()
                .any(|(pack, used)| remaining.packs.get(pack).is_none_or(|len| len < used));
            let snapshot = Snapshot::new(self.clone(), name, info, manifest);
            has_damage |= snapshot.info().lost_chunks > 0;
            if expired.contains(&name.number) && name.number < newest_number(&names) {
                expiring.push(snapshot);
            } else {
                remaining.snapshots.push(snapshot);
            }
        }
        let mut next = 0;
        while has_damage && let Some(snapshot) = expiring.get(next) {
            let number = snapshot.info().number;
            let Some(dependent) = Box::pin(remaining.find_dependent(snapshot)).await? else {
                next += 1;
                continue;
            };
            expired.remove(&number);
            kept.push(LastCopy { number, dependent });
            remaining.snapshots.push(expiring.remove(next));
            // This snapshot may itself depend on one that has been examined.
            next = 0;
        }
        Ok(kept)
    }
}
