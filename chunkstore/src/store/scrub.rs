//! Scrubbing: every byte of a drive is read in time, and what is damaged mended.
//!
//! Who doubts the drives asks for a scrub and waits for its end. It is the cycle that is under way
//! anyway, begun anew and read on without a pause. Whoever asked reads it on, a step at a time; if
//! that ends early, the cycle goes on at its usual pace.

use std::io;
use std::sync::Arc;

use chunkstore_core::decide::{SCRUB_PERIOD, scrub_due};
use futures_util::future::join_all;
use node_base::{DriveId, Duration, Timestamp};
use node_world::{Instant, OpenMode};

use super::care::{CareReport, PAGE, Survey};
use super::list::last_of;
use super::read::read_checked;
use super::{Inner, Store, held};
use crate::drive::identity::replace;
use crate::drive::index::{Index, Print};
use crate::drive::{Drive, Held};

/// No single call reads more than this share of a drive, so that a scrub that was held up catches
/// up over many calls.
const DUE_STEPS_MIN: u64 = 5_000;
const DUE_STEP: u64 = 256 << 20;
/// Rotten shards of a drive that are kept in mind over a restart.
const ROTTEN_KEPT: usize = 1_000;
/// Bytes of each drive that one step of a scrub reads that is asked for.
const STEP: u64 = 64 << 20;

/// How far the scrub of a drive is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Progress {
    pub(super) after: Option<Print>,
    pub(crate) done_bytes: u64,
    pub(crate) cycles: u64,
    /// Since this cycle began, up to `seen`.
    pub(crate) elapsed: Duration,
    seen: Instant,
    /// What came of this cycle, whoever has read on, and of the one before.
    came: CareReport,
    came_before: CareReport,
    /// Somebody doubts the drive, and waits for this cycle's end.
    pub(super) is_doubted: bool,
}

/// A step of a scrub that somebody waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Scrubbed {
    /// What came of it since it was begun, whoever has read on.
    pub report: CareReport,
    /// Bytes that are yet to be read; none when the scrub is at its end.
    pub left_bytes: u64,
}

impl Store {
    /// Reads as many bytes as are due by now, so that every byte is read in time, and mends what
    /// it comes upon.
    pub async fn scrub_due(&self) -> CareReport {
        let mut report = CareReport::default();
        for drive in &self.0.drives {
            let total = drive.with_index(Index::live_bytes);
            let progress = self.0.pass(drive.id);
            let due = scrub_due(total, progress.done_bytes, progress.elapsed);
            let most = due.min(DUE_STEP.max(total / DUE_STEPS_MIN));
            report = report.and(self.0.scrub(drive, most).await);
        }
        report
    }

    /// Reads the cycle that is under way to its end now, due or not.
    pub async fn scrub_all(&self) -> CareReport {
        let mut report = CareReport::default();
        for drive in &self.0.drives {
            let cycle = self.0.pass(drive.id).cycles;
            while self.0.progress(drive.id).cycles == cycle {
                report = report.and(self.0.scrub(drive, u64::MAX).await);
            }
        }
        report
    }

    /// Begins to read every byte of all drives of this node: what was read before counts no more.
    pub async fn begin_scrub(&self) {
        self.look_again().await;
        for drive in &self.0.drives {
            let _alone = drive.scrubbing.lock().await;
            self.0.with_progress(drive.id, |progress| {
                (progress.after, progress.done_bytes) = (None, 0);
                progress.came = CareReport::default();
                progress.is_doubted = true;
            });
        }
    }

    /// Reads on where a scrub was begun and is not at its end, and mends what it comes upon.
    pub async fn go_on_scrubbing(&self) -> Scrubbed {
        let is_doubted = |drive: &&Arc<Drive>| self.0.progress(drive.id).is_doubted;
        let doubted = self.0.drives.iter().filter(is_doubted);
        join_all(doubted.map(|drive| self.0.scrub(drive, STEP))).await;
        let mut scrubbed = Scrubbed::default();
        for drive in &self.0.drives {
            let progress = self.0.progress(drive.id);
            let came = if progress.is_doubted { progress.came } else { progress.came_before };
            scrubbed.report = scrubbed.report.and(came);
            if progress.is_doubted {
                let left = drive.with_index(Index::live_bytes).saturating_sub(progress.done_bytes);
                // That it is at its end is found by the step behind the last byte.
                scrubbed.left_bytes += left.max(1);
            }
        }
        scrubbed
    }
}

impl Inner {
    /// Scrubs up to `bytes` from where the last call ended; at the drive's end a new cycle begins.
    async fn scrub(self: &Arc<Self>, drive: &Arc<Drive>, bytes: u64) -> CareReport {
        let wanted = bytes.min(drive.with_index(Index::live_bytes));
        self.repairing.take_for_scrub(&self.world, wanted).await;
        let _alone = drive.scrubbing.lock().await;
        let (mut left, mut report) = (bytes, CareReport::default());
        while left > 0 {
            let after = self.progress(drive.id).after;
            let mut page = drive.page(after, PAGE);
            page.sort_by_key(|held| held.print);
            let mut sum = 0;
            // At least one, so that a step smaller than a shard gets on.
            page.retain(|held| {
                let wanted = sum < left;
                sum += held.slot.record_len();
                wanted
            });
            let Some(last) = last_of(&page) else {
                self.end_cycle(drive).await;
                return report;
            };
            let passed = page.iter().map(|held| held.slot.record_len()).sum::<u64>();
            page.sort_by_key(|held| (held.slot.pack, held.slot.at()));
            let mut found = Survey::default();
            self.look(drive, page, true, &mut found).await;
            let mut came = CareReport {
                read_bytes: found.read_bytes,
                unread_shards: found.unread,
                ..CareReport::default()
            };
            match self.is_alone() {
                true => came.lost_chunks = found.unread,
                false => came.postponed_chunks = found.unread,
            }
            self.mend_some(&mut found, &mut came).await;
            report = report.and(came);
            left = left.saturating_sub(passed);
            self.with_progress(drive.id, |progress| {
                progress.after = Some(last);
                progress.came = progress.came.and(came);
                progress.done_bytes = progress.done_bytes.saturating_add(passed);
            });
        }
        if bytes > 0 {
            self.save_progress(drive).await;
        }
        report
    }

    async fn end_cycle(self: &Arc<Self>, drive: &Arc<Drive>) {
        self.with_progress(drive.id, |progress| {
            *progress = Progress {
                cycles: progress.cycles.wrapping_add(1),
                seen: progress.seen,
                came_before: progress.came,
                ..Progress::default()
            };
        });
        self.save_progress(drive).await;
    }

    pub(super) fn progress(&self, drive: DriveId) -> Progress {
        held(&self.care).get(&drive).copied().unwrap_or_default()
    }

    pub(super) fn with_progress(&self, drive: DriveId, change: impl FnOnce(&mut Progress)) {
        change(held(&self.care).entry(drive).or_default());
    }

    /// Counts the time that has passed to the cycle.
    fn pass(&self, drive: DriveId) -> Progress {
        let now = self.world.now();
        self.with_progress(drive, |progress| {
            progress.elapsed = progress.elapsed.saturating_add(now.since(progress.seen));
            progress.seen = now;
        });
        self.progress(drive)
    }

    /// Reads what was rotten when the node ended, which marks it where it still is: the scrub that
    /// found it has gone on.
    pub(super) async fn read_doubted(self: &Arc<Self>) {
        let inner = Arc::clone(self);
        let read = move || {
            for (at, print) in std::mem::take(&mut *held(&inner.doubted)) {
                let drive = &inner.drives[at];
                let slot = drive.with_index(|index| index.get(print));
                let shard = slot.map(|slot| Held { print, slot, is_rotten: false });
                if let Some(shard) = shard.filter(|shard| read_checked(drive, shard).is_err()) {
                    inner.note_unread(drive, &shard);
                }
            }
        };
        self.world.blocking(read).await;
    }

    /// Takes up the scrubs where the last incarnation left them.
    pub(super) fn load_progress(&self) {
        for (at, drive) in self.drives.iter().enumerate() {
            let found = self.read_progress(drive);
            if let Err(error) = &found {
                tracing::info!(drive = %drive.id, %error, "the scrub restarts from the beginning");
            }
            let (progress, rotten) = found.unwrap_or_default();
            let progress = Progress { seen: self.world.now(), ..progress };
            held(&self.care).insert(drive.id, progress);
            held(&self.doubted).extend(rotten.into_iter().map(|print| (at, print)));
        }
    }

    /// The file `scrub`, little-endian: 16 bytes behind which shard it goes on (all ones before the
    /// first), 8 bytes done, 8 cycles, 8 milliseconds since the cycle began, 8 wall time of
    /// writing; then 16 for each shard that is known to be rotten.
    fn read_progress(&self, drive: &Drive) -> io::Result<(Progress, Vec<Print>)> {
        let path = drive.folder.join("scrub");
        let file = match self.world.disk().open(&path, OpenMode::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Default::default()),
            file => file?,
        };
        let mut bytes = [0; 48];
        file.read_at(&mut bytes, 0)?;
        let rotten = file.len()?.saturating_sub(48) / 16;
        let mut rotten = vec![0; 16 * usize::try_from(rotten).unwrap_or(0).min(ROTTEN_KEPT)];
        file.read_at(&mut rotten, 48)?;
        let rotten = rotten.as_chunks().0.iter().map(|print| Print(u128::from_le_bytes(*print)));
        let number = |at: usize| {
            let mut number = [0; 8];
            number.copy_from_slice(&bytes[at..at + 8]);
            u64::from_le_bytes(number)
        };
        let after = u128::from(number(8)) << 64 | u128::from(number(0));
        let written = Timestamp::from_millis(number(40).cast_signed());
        // While the node was down time went on; clocks that jump cannot add more than a period.
        let down = self.world.wall().since(written).min(SCRUB_PERIOD);
        let progress = Progress {
            after: (after != u128::MAX).then_some(Print(after)),
            done_bytes: number(16),
            cycles: number(24),
            elapsed: Duration::from_millis(number(32)).saturating_add(down),
            ..Progress::default()
        };
        Ok((progress, rotten.collect()))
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
        for print in drive.with_index(|index| index.rotten(ROTTEN_KEPT)) {
            bytes.extend_from_slice(&print.0.to_le_bytes());
        }
        if let Err(error) = replace(&self.world, &drive.folder, "scrub", &bytes) {
            tracing::debug!(drive = %drive.id, %error, "the scrub's progress is not kept");
        }
    }
}
