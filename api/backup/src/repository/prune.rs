//! Retention, and the deletion of objects that no snapshot needs.

use std::collections::BTreeSet;

use time::OffsetDateTime;

use super::format::{DATA, MANIFESTS, Name, Owner, SNAPSHOTS, SnapshotInfo};
use super::{Repository, list_names, newest_number};
use crate::error::{RepositoryError, Result, isolate};

/// Which snapshots to keep: the `last` ones, and the newest of each of so many days, weeks and
/// months that have one. Periods are in UTC, and a week starts on Monday.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Retention {
    pub last: u32,
    pub daily: u32,
    pub weekly: u32,
    pub monthly: u32,
}

impl Retention {
    /// Returns the numbers to keep. They always include the newest snapshot, and the newest that
    /// lacks no chunk. `snapshots` is sorted by number.
    pub(super) fn select(self, snapshots: &[SnapshotInfo]) -> BTreeSet<u32> {
        let complete = snapshots.iter().rfind(|info| info.lost_chunks == 0);
        let mut kept: BTreeSet<u32> = complete.map(|info| info.number).into_iter().collect();
        let mut keep = |count: u32, period: &dyn Fn(&SnapshotInfo) -> i64| {
            let mut seen = BTreeSet::new();
            let newest = snapshots.iter().rev().filter(|info| seen.insert(period(info)));
            kept.extend(newest.take(count as usize).map(|info| info.number));
        };
        let day = |info: &SnapshotInfo| info.at.millis().div_euclid(86_400_000);
        keep(self.last.max(1), &|info| info.number.into());
        keep(self.daily, &day);
        // Day 0 was a Thursday.
        keep(self.weekly, &|info| (day(info) + 3).div_euclid(7));
        keep(self.monthly, &|info| {
            let time = OffsetDateTime::from_unix_timestamp(info.at.millis().div_euclid(1_000));
            day(info) - time.map_or(0, |time| i64::from(time.day()))
        });
        kept
    }
}

/// The numbers of the snapshots after pruning, and the sizes of the packs.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PruneReport {
    pub kept: Vec<u32>,
    pub removed: Vec<u32>,
    /// Corrupt, or encrypted with an unknown key. They stay, with every pack that they may need.
    pub unreadable: Vec<u32>,
    pub freed_bytes: u64,
    pub stored_bytes: u64,
}

impl Repository {
    /// Deletes expired snapshots, and then the packs that no other needs. It is safe to interrupt,
    /// to delay, and to run beside a writer.
    ///
    /// # Errors
    /// If the target fails or has another owner.
    pub async fn prune(&self, owner: Owner, retention: Retention) -> Result<PruneReport> {
        let (target, mut report) = (&self.target, PruneReport::default());
        if !Self::is_claimed(target, owner).await? {
            return Ok(report);
        }
        // In this order: a manifest that appears later cannot use the packs that are deleted here.
        let snapshots = list_names(target, SNAPSHOTS).await?;
        let manifests = list_names(target, MANIFESTS).await?;
        let newest = newest_number(&snapshots);

        let (mut intact, mut summaries) = (Vec::new(), Vec::new());
        for (name, entry) in snapshots.keys().zip(self.read_entries(snapshots.clone()).await?) {
            let Ok(info) = entry.info else { continue };
            if info.owner != owner {
                return Err(RepositoryError::OtherOwner { target: target.location() });
            }
            summaries.push(info);
            intact.extend(isolate(self.read_manifest(*name, &manifests).await)?.ok().map(|_| info));
        }
        // A snapshot with an unreadable manifest neither displaces a good one nor expires early.
        let (kept, due) = (retention.select(&intact), retention.select(&summaries));
        let mut expired: BTreeSet<u32> = summaries.iter().map(|info| info.number).collect();
        expired.retain(|number| !kept.contains(number) && !due.contains(number));
        let mut live: BTreeSet<Name> = snapshots.keys().copied().collect();
        for name in snapshots.into_keys() {
            if expired.contains(&name.number) {
                target.delete(&name.path(SNAPSHOTS)).await?;
                live.remove(&name);
                report.removed.push(name.number);
            }
        }
        report.unreadable =
            live.iter().map(|it| it.number).filter(|it| !kept.contains(it)).collect();
        report.kept = kept.into_iter().collect();

        for name in manifests.keys() {
            if live.contains(name) || name.number >= newest || self.key(*name).is_err() {
                live.insert(*name);
            } else {
                target.delete(&name.path(MANIFESTS)).await?;
            }
        }
        let (mut used, mut unknown) = (BTreeSet::new(), Vec::new());
        for name in live {
            match isolate(self.read_manifest(name, &manifests).await)? {
                Ok(manifest) => used.extend(manifest.packs.into_keys()),
                Err(_) => unknown.push(name),
            }
        }
        let is_garbage = |pack: Name| {
            pack.number < newest
                && !used.contains(&pack)
                && self.key(pack).is_ok()
                && !unknown.iter().any(|name| name.key == pack.key && name.number > pack.number)
        };
        for object in target.list(DATA).await? {
            // A temporary file has its pack's name and an extension.
            if object.name.split('.').next().and_then(Name::parse).is_some_and(is_garbage) {
                target.delete(&format!("{DATA}/{}", object.name)).await?;
                report.freed_bytes += object.len;
            } else {
                report.stored_bytes += object.len;
            }
        }
        Ok(report)
    }
}
