//! The scrub verifies every shard of a drive once per [`SCRUB_PERIOD`], and repairs the damage that
//! it finds. One pass is a *cycle*, and its progress survives restarts.
//!
//! A manual scrub restarts the current cycle, and the caller drives it step by step without pauses.
//! If the caller stops, the cycle continues at its normal pace.

use std::io;
use std::sync::Arc;

use chunkstore_core::policy::{SCRUB_PERIOD, scrub_due};
use futures_util::future::join_all;
use node_base::{DriveId, Duration, Timestamp};
use node_world::{Instant, OpenMode};

use super::list::max_id;
use super::maintenance::{MaintenanceReport, PAGE, ScanFindings};
use super::read::read_checked;
use super::{Inner, Store, lock};
use crate::drive::deadline::DEADLINE;
use crate::drive::identity::replace;
use crate::drive::index::{Index, ShardId};
use crate::drive::{Drive, LocalShard};

/// A scheduled step reads at most this fraction of a drive, or [`DUE_STEP`] bytes if that is more,
/// so that a delayed scrub catches up gradually.
const DUE_STEPS_MIN: u64 = 5_000;
const DUE_STEP: u64 = 256 << 20;
/// The corrupt shards per drive that are remembered across a restart.
const CORRUPT_SAVED_MAX: usize = 1_000;
/// Bytes per drive in one step of a manual scrub.
const MANUAL_STEP: u64 = 64 << 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct ScrubProgress {
    pub(super) after: Option<ShardId>,
    pub(crate) done_bytes: u64,
    pub(crate) cycles: u64,
    /// The age of this cycle at `updated_at`.
    pub(crate) elapsed: Duration,
    updated_at: Instant,
    /// The results of this cycle and of the previous one.
    results: MaintenanceReport,
    previous_results: MaintenanceReport,
    /// An operator has requested this cycle.
    pub(super) is_manual: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ManualScrub {
    /// The results since it began, including those of scheduled steps.
    pub report: MaintenanceReport,
    /// Zero once the scrub has finished.
    pub left_bytes: u64,
}

impl Store {
    /// Scrubs as many bytes as the schedule requires by now.
    pub async fn scrub_due(&self) -> MaintenanceReport {
        let mut report = MaintenanceReport::default();
        for drive in &self.0.drives {
            let total = drive.with_index(Index::live_bytes);
            let progress = self.0.update_elapsed(drive.id);
            let due = scrub_due(total, progress.done_bytes, progress.elapsed);
            let limit = due.min(DUE_STEP.max(total / DUE_STEPS_MIN));
            report = report.and(self.0.scrub(drive, limit).await);
        }
        report
    }

    /// Finishes the current cycle, regardless of the schedule.
    pub async fn scrub_all(&self) -> MaintenanceReport {
        let mut report = MaintenanceReport::default();
        for drive in &self.0.drives {
            let cycle = self.0.update_elapsed(drive.id).cycles;
            while self.0.progress(drive.id).cycles == cycle {
                let step = self.0.scrub(drive, u64::MAX).await;
                report = report.and(step);
                if step.has_skipped_drive {
                    break;
                }
            }
        }
        report
    }

    /// Starts a manual scrub from the beginning of every drive.
    pub async fn begin_scrub(&self) {
        self.recheck_packs().await;
        for drive in &self.0.drives {
            let _guard = drive.scrubbing.lock().await;
            self.0.with_progress(drive.id, |progress| {
                (progress.after, progress.done_bytes) = (None, 0);
                progress.results = MaintenanceReport::default();
                progress.is_manual = true;
            });
        }
    }

    pub async fn continue_scrub(&self) -> ManualScrub {
        let is_manual = |drive: &&Arc<Drive>| self.0.progress(drive.id).is_manual;
        let manual = self.0.drives.iter().filter(is_manual);
        join_all(manual.map(|drive| self.0.scrub(drive, MANUAL_STEP))).await;
        let mut status = ManualScrub::default();
        for drive in &self.0.drives {
            let progress = self.0.progress(drive.id);
            let results =
                if progress.is_manual { progress.results } else { progress.previous_results };
            status.report = status.report.and(results);
            if progress.is_manual {
                let left = drive.with_index(Index::live_bytes).saturating_sub(progress.done_bytes);
                // Detecting the end takes one more step after the last byte.
                status.left_bytes += left.max(1);
            }
        }
        status
    }
}

impl Inner {
    /// Scrubs about `bytes` more. Reaching the end of the drive starts a new cycle.
    async fn scrub(self: &Arc<Self>, drive: &Arc<Drive>, bytes: u64) -> MaintenanceReport {
        let wanted = bytes.min(drive.with_index(Index::live_bytes));
        self.throttle.admit_scrub(&self.world, wanted).await;
        let _guard = drive.scrubbing.lock().await;
        let (mut left, mut report) = (bytes, MaintenanceReport::default());
        while left > 0 {
            let after = self.progress(drive.id).after;
            let mut page = drive.page(after, PAGE);
            page.sort_by_key(|local| local.shard_id);
            let mut sum = 0;
            // Keeps at least one shard, so that even a small step makes progress.
            page.retain(|local| {
                let wanted = sum < left;
                sum += local.slot.record_len();
                wanted
            });
            let Some(last) = max_id(&page) else {
                self.end_cycle(drive).await;
                return report;
            };
            let passed = page.iter().map(|local| local.slot.record_len()).sum::<u64>();
            page.sort_by_key(|local| (local.slot.pack, local.slot.at()));
            let mut found = ScanFindings::default();
            if !self.scan_page(drive, page, true, &mut found).await {
                return report.and(self.skip_stalled_drive(drive.id));
            }
            let mut results = MaintenanceReport {
                read_bytes: found.read_bytes,
                unreadable_shards: found.unreadable,
                ..MaintenanceReport::default()
            };
            match self.is_single_drive() {
                true => results.lost_chunks = found.unreadable,
                false => results.postponed_chunks = found.unreadable,
            }
            self.repair_briefly(&mut found, &mut results).await;
            report = report.and(results);
            left = left.saturating_sub(passed);
            self.with_progress(drive.id, |progress| {
                progress.after = Some(last);
                progress.results = progress.results.and(results);
                progress.done_bytes = progress.done_bytes.saturating_add(passed);
            });
        }
        if bytes > 0 {
            self.save_progress(drive).await;
        }
        report
    }

    /// Ends the drive's manual scrub as incomplete. Its cycle continues when the drive responds.
    fn skip_stalled_drive(&self, drive: DriveId) -> MaintenanceReport {
        let skipped = MaintenanceReport { has_skipped_drive: true, ..MaintenanceReport::default() };
        self.with_progress(drive, |progress| {
            if std::mem::take(&mut progress.is_manual) {
                progress.previous_results = progress.results.and(skipped);
            }
        });
        skipped
    }

    async fn end_cycle(self: &Arc<Self>, drive: &Arc<Drive>) {
        self.with_progress(drive.id, |progress| {
            *progress = ScrubProgress {
                cycles: progress.cycles.wrapping_add(1),
                updated_at: progress.updated_at,
                previous_results: progress.results,
                ..ScrubProgress::default()
            };
        });
        self.save_progress(drive).await;
    }

    pub(super) fn progress(&self, drive: DriveId) -> ScrubProgress {
        lock(&self.scrub_progress).get(&drive).copied().unwrap_or_default()
    }

    pub(super) fn with_progress(&self, drive: DriveId, change: impl FnOnce(&mut ScrubProgress)) {
        change(lock(&self.scrub_progress).entry(drive).or_default());
    }

    fn update_elapsed(&self, drive: DriveId) -> ScrubProgress {
        let now = self.world.now();
        self.with_progress(drive, |progress| {
            progress.elapsed = progress.elapsed.saturating_add(now.since(progress.updated_at));
            progress.updated_at = now;
        });
        self.progress(drive)
    }

    /// Verifies the shards that were corrupt before the restart. The index has lost their marks,
    /// and the scrub has already passed them.
    pub(super) async fn recheck_corrupt(self: &Arc<Self>) {
        let inner = Arc::clone(self);
        let read = move |stalled: &[usize]| {
            let shards = lock(&inner.corrupt_before_restart).clone();
            for (at, shard_id) in shards.into_iter().filter(|(at, _)| !stalled.contains(at)) {
                let drive = &inner.drives[at];
                let slot = drive.with_index(|index| index.get(shard_id));
                let shard = slot.map(|slot| LocalShard { shard_id, slot, is_corrupt: false });
                if let Some(shard) = shard.filter(|shard| read_checked(drive, shard).is_err()) {
                    inner.note_read_failure(drive, &shard);
                }
            }
            lock(&inner.corrupt_before_restart).retain(|(at, _)| stalled.contains(at));
        };
        self.read_avoiding_stalled(DEADLINE, read).await;
    }

    pub(super) fn load_progress(&self) {
        for (at, drive) in self.drives.iter().enumerate() {
            let found = self.read_progress(drive);
            if let Err(error) = &found {
                tracing::info!(drive = %drive.id, %error, "the scrub restarts from the beginning");
            }
            let (progress, corrupt) = found.unwrap_or_default();
            let progress = ScrubProgress { updated_at: self.world.now(), ..progress };
            lock(&self.scrub_progress).insert(drive.id, progress);
            lock(&self.corrupt_before_restart)
                .extend(corrupt.into_iter().map(|shard_id| (at, shard_id)));
        }
    }

    /// Reads the file `scrub`. Its little-endian fields: the last shard id (16 bytes, all ones if
    /// none); bytes done, cycles, the cycle's age in milliseconds and the wall time of writing (8
    /// bytes each); then the ids of corrupt shards (16 bytes each).
    fn read_progress(&self, drive: &Drive) -> io::Result<(ScrubProgress, Vec<ShardId>)> {
        let path = drive.folder.join("scrub");
        let file = match self.world.disk().open(&path, OpenMode::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Default::default()),
            file => file?,
        };
        let mut bytes = [0; 48];
        file.read_at(&mut bytes, 0)?;
        let corrupt = file.len()?.saturating_sub(48) / 16;
        let mut corrupt =
            vec![0; 16 * usize::try_from(corrupt).unwrap_or(0).min(CORRUPT_SAVED_MAX)];
        file.read_at(&mut corrupt, 48)?;
        let corrupt =
            corrupt.as_chunks().0.iter().map(|shard_id| ShardId(u128::from_le_bytes(*shard_id)));
        let number = |at: usize| {
            let mut number = [0; 8];
            number.copy_from_slice(&bytes[at..at + 8]);
            u64::from_le_bytes(number)
        };
        let after = u128::from(number(8)) << 64 | u128::from(number(0));
        let written = Timestamp::from_millis(number(40).cast_signed());
        // Downtime counts towards the cycle. The cap limits the effect of a clock jump.
        let down = self.world.wall().since(written).min(SCRUB_PERIOD);
        let progress = ScrubProgress {
            after: (after != u128::MAX).then_some(ShardId(after)),
            done_bytes: number(16),
            cycles: number(24),
            elapsed: Duration::from_millis(number(32)).saturating_add(down),
            ..ScrubProgress::default()
        };
        Ok((progress, corrupt.collect()))
    }

    async fn save_progress(self: &Arc<Self>, drive: &Arc<Drive>) {
        let inner = Arc::clone(self);
        if !drive.is_hung() {
            drop(drive.write(move |drive| inner.write_progress(drive)).await);
        }
    }

    fn write_progress(&self, drive: &Drive) {
        let progress = self.progress(drive.id);
        let elapsed_ms = u64::try_from(progress.elapsed.as_millis()).unwrap_or(u64::MAX);
        let mut bytes = Vec::with_capacity(48);
        bytes.extend_from_slice(&progress.after.map_or(u128::MAX, |after| after.0).to_le_bytes());
        bytes.extend_from_slice(&progress.done_bytes.to_le_bytes());
        bytes.extend_from_slice(&progress.cycles.to_le_bytes());
        bytes.extend_from_slice(&elapsed_ms.to_le_bytes());
        bytes.extend_from_slice(&self.world.wall().millis().to_le_bytes());
        for shard_id in drive.with_index(|index| index.corrupt(CORRUPT_SAVED_MAX)) {
            bytes.extend_from_slice(&shard_id.0.to_le_bytes());
        }
        if let Err(error) = replace(&self.world, &drive.folder, "scrub", &bytes) {
            tracing::debug!(drive = %drive.id, %error, "the scrub's progress is not kept");
        }
    }
}
