//! Retention, and the deletion of objects that no snapshot needs.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{Duration, Timestamp};
use raft_meta::table::backup::BackupRecord;
use time::OffsetDateTime;

use super::format::{DATA, MANIFESTS, Name, Owner, SNAPSHOTS, SnapshotInfo};
use super::listing::{list_committed, list_names, newest_number};
use super::{KnownDamage, LastCopy, Repository};
use crate::error::{RepositoryError, Result, isolate};
use crate::target::{Deletion, Target};

/// How far the clocks of two writers may differ before a snapshot's date counts as wrong.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(3_600);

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
    /// Returns the numbers that expire. `snapshots` is sorted by number.
    ///
    /// A snapshot that is not `intact`, or is dated before an earlier one, neither displaces
    /// another nor expires early. One that is dated after `now` stays, since either time may be
    /// the wrong one.
    pub(super) fn expired(
        self,
        mut snapshots: Vec<SnapshotInfo>,
        intact: &BTreeSet<u32>,
        now: Timestamp,
    ) -> BTreeSet<u32> {
        snapshots.retain(|info| info.at <= now.after(CLOCK_SKEW_MAX));
        let mut trusted: Vec<_> =
            snapshots.iter().filter(|it| intact.contains(&it.number)).copied().collect();
        let mut kept = &self.select(&snapshots) | &self.select(&trusted);
        trusted.dedup_by(|later, earlier| later.at.after(CLOCK_SKEW_MAX) < earlier.at);
        kept.extend(self.select(&trusted));
        snapshots.iter().map(|info| info.number).filter(|it| !kept.contains(it)).collect()
    }

    /// Returns the numbers to keep, which include the newest. `snapshots` is sorted by number.
    pub(super) fn select(self, snapshots: &[SnapshotInfo]) -> BTreeSet<u32> {
        let mut kept = BTreeSet::new();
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

/// The numbers of the snapshots after pruning, and the sizes of the objects.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PruneReport {
    pub kept: Vec<u32>,
    /// The part of `kept` that has expired.
    pub last_copies: Vec<LastCopy>,
    pub removed: Vec<u32>,
    /// Corrupt, or encrypted with an unknown key. They stay, with every pack that they may need.
    pub unreadable: Vec<u32>,
    pub freed_bytes: u64,
    /// Expired, but locked, kept as an old version, or not deletable for another reason.
    pub retained_bytes: u64,
    /// The packs that are still listed.
    pub stored_bytes: u64,
}

/// What pruning deletes, besides the objects that no snapshot needs.
#[derive(Debug, Default)]
pub(crate) struct PrunePlan {
    /// The newest snapshot is never deleted, because a writer may be building on it.
    pub(crate) expired: BTreeSet<u32>,
    /// Snapshots that keep their manifests and packs even if their summaries are missing.
    pub(crate) known: BTreeSet<u32>,
    /// Packs that no writer will reuse unless a manifest lists them.
    abandoned: BTreeSet<Name>,
    /// Uploads of failed runs that hold the last copy of a chunk.
    last_uploads: BTreeSet<Name>,
}

/// Deletes objects, and continues after one that cannot be deleted.
struct Sweep<'a> {
    target: &'a Target,
    report: PruneReport,
    first_error: Option<RepositoryError>,
}

impl Sweep<'_> {
    /// Returns whether the object is gone from its folder.
    async fn delete(&mut self, path: &str, len: u64) -> Result<bool> {
        let deletion = match self.target.delete(path).await {
            Ok(deletion) => deletion,
            Err(error @ RepositoryError::Unreachable { .. }) => return Err(error),
            Err(error) => {
                let cause = match error {
                    RepositoryError::Denied { reason, .. } | RepositoryError::Io { reason, .. } => {
                        reason
                    }
                    error => error.to_string(),
                };
                let reason = format!("{path} cannot be deleted ({cause}); check its permissions");
                let target = self.target.location();
                self.first_error.get_or_insert(RepositoryError::Io { target, reason });
                Deletion::Locked
            }
        };
        match deletion {
            Deletion::Freed => self.report.freed_bytes += len,
            Deletion::Versioned | Deletion::Locked => self.report.retained_bytes += len,
        }
        Ok(deletion != Deletion::Locked)
    }
}

/// A temporary file has its pack's name and an extension.
fn pack_of(object: &str) -> Option<Name> {
    object.split('.').next().and_then(Name::parse)
}

impl Repository {
    /// Deletes expired snapshots, and then the packs that no other needs. It is safe to interrupt,
    /// to delay, and to run beside a writer. A snapshot stays while another needs its content.
    ///
    /// # Errors
    /// If the target fails or has another owner. An object that cannot be deleted is reported after
    /// all others have been deleted.
    pub async fn prune(&self, owner: Owner, retention: Retention) -> Result<PruneReport> {
        if !Self::is_claimed(&self.target, owner).await? {
            return Ok(PruneReport::default());
        }
        let mut expired = Box::pin(self.expired(owner, retention, &BTreeMap::new())).await?;
        let damage = KnownDamage::default();
        let last_copies = Box::pin(self.keep_last_copies(&mut expired, &damage)).await?;
        let mut plan = PrunePlan { expired, ..PrunePlan::default() };
        self.keep_last_uploads(&mut plan, &damage).await?;
        let (report, error) = Box::pin(self.execute(&plan)).await?;
        error.map_or(Ok(PruneReport { last_copies, ..report }), Err)
    }

    /// Returns the snapshots that the retention does not keep. One without a readable summary
    /// expires only if `records` has its date.
    pub(crate) async fn expired(
        &self,
        owner: Owner,
        retention: Retention,
        records: &BTreeMap<u32, BackupRecord>,
    ) -> Result<BTreeSet<u32>> {
        let snapshots = list_committed(&self.target).await?;
        let manifests = list_names(&self.target, MANIFESTS).await?;
        let (mut dated, mut intact) = (BTreeMap::new(), BTreeSet::new());
        for (&number, record) in records {
            let info =
                record.created_at.map(|at| SnapshotInfo { number, at, ..Default::default() });
            dated.extend(info.map(|info| (number, info)));
        }
        for (name, entry) in snapshots.keys().zip(self.read_entries(snapshots.clone()).await?) {
            let Ok(info) = entry.info else { continue };
            if info.owner != owner {
                return Err(RepositoryError::OtherOwner { target: self.target.location() });
            }
            dated.insert(name.number, info);
            if info.lost_chunks == 0
                && records.get(&name.number).is_none_or(|record| record.damage.is_none())
                && isolate(self.read_manifest(*name, &manifests).await)?.is_ok()
            {
                intact.insert(name.number);
            }
        }
        Ok(retention.expired(dated.into_values().collect(), &intact, self.target.world.wall()))
    }

    /// Adds the uploads of interrupted writers to a plan. The caller must ensure that no writer is
    /// running, and that later ones have a new upload epoch.
    pub(crate) async fn abandon_uploads(&self, plan: &mut PrunePlan) -> Result<()> {
        let objects = self.target.list(DATA).await?;
        plan.abandoned = objects.iter().filter_map(|object| pack_of(&object.name)).collect();
        Ok(())
    }

    /// Takes the uploads of failed runs out of a plan if they hold the last copy of a chunk.
    pub(crate) async fn keep_last_uploads(
        &self,
        plan: &mut PrunePlan,
        damage: &KnownDamage,
    ) -> Result<()> {
        plan.last_uploads = Box::pin(self.last_uploads(damage)).await?;
        Ok(())
    }

    /// Prunes a target that the caller owns. Also returns the error of the first failed deletion.
    pub(crate) async fn execute(
        &self,
        plan: &PrunePlan,
    ) -> Result<(PruneReport, Option<RepositoryError>)> {
        let target = &self.target;
        let mut sweep = Sweep { target, report: PruneReport::default(), first_error: None };
        // In this order: a manifest that appears later cannot use the packs that are deleted here.
        let mut snapshots = list_committed(target).await?;
        let manifests = list_names(target, MANIFESTS).await?;
        let newest = newest_number(&snapshots);
        let is_expired = |name: Name| plan.expired.contains(&name.number) && name.number < newest;
        for (name, len) in snapshots.clone() {
            if is_expired(name) && sweep.delete(&name.path(SNAPSHOTS), len).await? {
                snapshots.remove(&name);
            }
        }
        let left: BTreeSet<u32> = snapshots.keys().map(|name| name.number).collect();
        sweep.report.removed = plan.expired.difference(&left).copied().collect();

        let mut live: BTreeSet<Name> = snapshots.keys().copied().collect();
        for (&name, &len) in &manifests {
            let is_known = plan.known.contains(&name.number) && !is_expired(name);
            if live.contains(&name) || is_known || name.number >= newest || self.key(name).is_err()
            {
                live.insert(name);
            } else {
                sweep.delete(&name.path(MANIFESTS), len).await?;
            }
        }
        let (mut used, mut locked, mut unknown) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
        for name in live {
            match isolate(self.read_manifest(name, &manifests).await)? {
                Ok(manifest) if is_expired(name) => locked.extend(manifest.packs.into_keys()),
                Ok(manifest) => used.extend(manifest.packs.into_keys()),
                Err(_) => unknown.push(name),
            }
        }
        for (name, entry) in snapshots.keys().zip(self.read_entries(snapshots.clone()).await?) {
            match entry.info.is_ok() && !unknown.contains(name) {
                true => sweep.report.kept.push(name.number),
                false => sweep.report.unreadable.push(name.number),
            }
        }
        let is_unused = |pack: &Name| {
            (pack.number < newest || plan.abandoned.contains(pack))
                && !used.contains(pack)
                && !plan.last_uploads.contains(pack)
                && self.key(*pack).is_ok()
        };
        for object in target.list(DATA).await? {
            if let Some(pack) = pack_of(&object.name).filter(is_unused) {
                let may_need = |name: &Name| name.key == pack.key && name.number > pack.number;
                if locked.contains(&pack) {
                    sweep.report.retained_bytes += object.len;
                } else if !unknown.iter().any(may_need)
                    && sweep.delete(&format!("{DATA}/{}", object.name), object.len).await?
                {
                    continue;
                }
            }
            sweep.report.stored_bytes += object.len;
        }
        Ok((sweep.report, sweep.first_error))
    }
}
