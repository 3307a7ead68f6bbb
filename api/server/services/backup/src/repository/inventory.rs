//! Finds the damage that shows without reading any content.

use std::collections::{BTreeMap, BTreeSet};

use raft_meta::table::backup::{BackupDamage, BackupRecord};

use super::format::{DATA, MANIFESTS, Manifest, SNAPSHOTS};
use super::listing::{Listing, list_names};
use super::{ALTERED, Repository, Suspects};
use crate::error::{MISSING, RepositoryError, Result, isolate};

impl Repository {
    /// Marks the snapshots with an unreadable manifest, or with a missing or truncated pack.
    pub(crate) async fn mark_incomplete(
        &self,
        records: &mut BTreeMap<u32, BackupRecord>,
        suspects: &Suspects,
    ) -> Result<()> {
        let snapshots = list_names(&self.target, SNAPSHOTS).await?;
        let manifests = list_names(&self.target, MANIFESTS).await?;
        let packs = list_names(&self.target, DATA).await?;
        let judged: BTreeSet<u32> = records.keys().copied().collect();
        for name in snapshots.into_keys() {
            let checked = match self.read_manifest(name, &manifests).await {
                Ok(mut manifest) => {
                    // A run has found out whether other snapshots hold the content of suspects.
                    if judged.contains(&name.number) {
                        manifest.packs.retain(|pack, _| !suspects.contains(&pack.tag()));
                    }
                    self.check_lengths(manifest, &packs).await
                }
                Err(error) => Err(error),
            };
            let Err(error @ RepositoryError::Damaged { .. }) = isolate(checked)? else { continue };
            // It may have been pruned since the listing.
            if self.target.exists(&name.path(SNAPSHOTS)).await? {
                let record = records.entry(name.number).or_default();
                let damage = BackupDamage { chunks: 0, reason: error.to_string() };
                record.damage = record.damage.take().or(Some(damage));
                record.verified_at = None;
            }
        }
        Ok(())
    }

    async fn check_lengths(&self, manifest: Manifest, packs: &Listing) -> Result<()> {
        for (pack, used) in manifest.packs {
            let (path, len) = (pack.path(DATA), packs.get(&pack).copied());
            if len.is_some_and(|len| len < used) {
                return Err(self.target.damaged(&path, ALTERED));
            }
            if len.is_none() && !self.target.exists(&path).await? {
                return Err(self.target.damaged(&path, MISSING));
            }
        }
        Ok(())
    }
}
