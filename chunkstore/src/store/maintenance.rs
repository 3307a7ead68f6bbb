//! Background maintenance. The *scrub* verifies every stored byte, the *repair scan* finds missing
//! and misplaced shards without reading their bodies, and *compaction* frees the space of deleted
//! shards in the packs (append-only shard files).
//!
//! A shard is misplaced if it is not on a drive that the layout (the versioned list of drives)
//! assigns to its chunk. The chunks closest to being lost are repaired first. The node reports full
//! redundancy only after a scan that found nothing to do.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use node_base::{DriveId, Duration, Epoch, backoff};

use super::list::max_id;
use super::missing_shards::MissingShards;
use super::read::read_checked;
use super::rebuild::{RepairError, RepairOutcome};
use super::stats;
use super::throttle::CONCURRENT_BATCHES;
use super::{Inner, Store};
use crate::drive::index::Index;
use crate::drive::{Drive, LocalShard, ReadError};
use crate::peer::KEYS_MAX;

/// Shards whose bodies are verified together. A repair scan takes [`KEYS_MAX`] headers.
pub(super) const PAGE: usize = 256;
/// Packs compacted per drive and round.
const COMPACTIONS_MAX: usize = 32;
/// A scan pauses to repair once it has queued this many chunks.
const DEGRADED_CHUNKS_MAX: usize = 100_000;
/// The wait after an urgent trigger, because one event raises several. The scans that confirm its
/// repairs back off from there.
const URGENT_SCAN_WAIT: Duration = Duration::from_millis(250);
/// The shortest pause before a scan that a request for the status brings forward.
const AWAITED_SCAN_WAIT: Duration = Duration::from_secs(1);
/// A scan runs at least this often, even without a trigger.
const SCAN_INTERVAL_MAX: Duration = Duration::from_secs(24 * 3600);
/// Scans that make no progress back off to this multiple of their duration, within these bounds.
const SCAN_WAIT_FACTOR: u32 = 10;
const SCAN_WAIT_MAX: Duration = Duration::from_secs(600);
const SCAN_WAIT_MIN: Duration = Duration::from_secs(15);
/// The backoff for corrupt shards that could not be rebuilt.
const RETRY_WAIT_MIN: Duration = Duration::from_secs(30);
const RETRY_WAIT_MAX: Duration = Duration::from_secs(24 * 3600);

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MaintenanceReport {
    pub read_bytes: u64,
    /// Shards whose header the scrub could not read. Their chunks count as lost if there is no
    /// other drive, and otherwise as postponed.
    pub unreadable_shards: u64,
    /// Chunks of which a shard was rebuilt or moved.
    pub repaired_chunks: u64,
    /// Chunks with too few intact shards. Some may be writes that were never acknowledged.
    pub lost_chunks: u64,
    pub compacted_packs: u64,
    /// Chunks that could not be checked or repaired yet, for example because a node is down.
    pub postponed_chunks: u64,
    /// The scrub left a drive unfinished because its reads hang.
    pub has_skipped_drive: bool,
}

impl MaintenanceReport {
    pub fn and(self, other: Self) -> Self {
        Self {
            read_bytes: self.read_bytes + other.read_bytes,
            unreadable_shards: self.unreadable_shards + other.unreadable_shards,
            repaired_chunks: self.repaired_chunks + other.repaired_chunks,
            lost_chunks: self.lost_chunks + other.lost_chunks,
            compacted_packs: self.compacted_packs + other.compacted_packs,
            postponed_chunks: self.postponed_chunks + other.postponed_chunks,
            has_skipped_drive: self.has_skipped_drive || other.has_skipped_drive,
        }
    }
}

impl Store {
    /// Runs all maintenance loops. Never returns.
    pub async fn run_maintenance(&self) {
        // The loops are separate because any that repairs may wait for the rate limit.
        tokio::join!(
            self.monitor_damage(),
            join_all(self.0.drives.iter().map(|drive| self.compact_when_due(drive))),
            self.scrub_when_due(),
            self.check_writes_when_due(),
            self.scan_when_due()
        );
    }

    async fn monitor_damage(&self) {
        let mut notified = BTreeMap::new();
        loop {
            self.0.world.sleep(self.0.settings.maintenance_interval).await;
            self.0.notify_peers_of_losses(&mut notified).await;
            self.recheck_packs().await;
            Box::pin(self.0.recheck_weak_chunks()).await;
        }
    }

    /// Each drive has its own loop, so that one that hangs stops no other.
    async fn compact_when_due(&self, drive: &Arc<Drive>) {
        loop {
            let request = drive.compaction_requests.notified();
            let is_requested =
                self.0.world.within(self.0.settings.maintenance_interval, request).await.is_ok();
            drive.probe().await;
            let is_unfinished =
                self.compact_drive(drive).await.compacted_packs >= COMPACTIONS_MAX as u64;
            if is_requested && is_unfinished {
                drive.compaction_requests.notify_one();
            }
        }
    }

    /// Starts compaction now instead of at its next interval.
    pub fn request_compaction(&self) {
        self.0.drives.iter().for_each(|drive| drive.compaction_requests.notify_one());
    }

    async fn scrub_when_due(&self) {
        let (mut tried, mut wait) = (self.0.world.now(), RETRY_WAIT_MIN);
        loop {
            self.0.world.sleep(self.0.settings.maintenance_interval).await;
            self.scrub_due().await;
            if self.0.drives.iter().all(|drive| drive.with_index(Index::corrupt_count) == 0) {
                (tried, wait) = (self.0.world.now(), RETRY_WAIT_MIN);
            } else if self.0.world.now().since(tried) >= wait {
                self.retry_corrupt().await;
                (tried, wait) = (self.0.world.now(), backoff::next(wait, RETRY_WAIT_MAX));
            }
        }
    }

    /// Retries some of the shards that are marked corrupt. The read error may have been transient,
    /// and a chunk without other shards counts as lost until it is read again.
    async fn retry_corrupt(&self) {
        for drive in &self.0.drives {
            let mut found = ScanFindings::default();
            self.0.scan_page(drive, drive.corrupt(PAGE), false, &mut found).await;
            self.0.repair_briefly(&mut found, &mut MaintenanceReport::default()).await;
        }
    }

    async fn check_writes_when_due(&self) {
        loop {
            self.0.world.sleep(self.0.settings.maintenance_interval).await;
            self.check_recent_writes().await;
        }
    }

    async fn scan_when_due(&self) {
        let interval = self.0.settings.maintenance_interval;
        let (world, triggers) = (&self.0.world, &self.0.scan_triggers);
        let (mut scanned_at, mut wait, mut urgent_wait) = (world.now(), interval, URGENT_SCAN_WAIT);
        let mut rest = AWAITED_SCAN_WAIT;
        loop {
            let rest_left = rest.saturating_sub(world.now().since(scanned_at));
            tokio::select! {
                biased;
                () = triggers.until_urgent() => {
                    wait = URGENT_SCAN_WAIT;
                    world.sleep(urgent_wait).await;
                }
                () = self.until_scan_is_awaited(rest_left) => {}
                () = world.sleep(wait.min(interval)) => {
                    let due = if triggers.are_new() { wait } else { SCAN_INTERVAL_MAX };
                    if world.now().since(scanned_at) < due {
                        continue;
                    }
                }
            }
            let begun = world.now();
            let report = self.repair_scan().await;
            scanned_at = world.now();
            let took = scanned_at.since(begun);
            // A peer that keeps failing and returning must not cause scans without a pause.
            let is_futile = report.repaired_chunks == 0 && triggers.are_urgent();
            urgent_wait =
                if is_futile { backoff::next(urgent_wait, interval) } else { URGENT_SCAN_WAIT };
            let longest = took.saturating_mul(SCAN_WAIT_FACTOR);
            // Scans that status requests cause take at most a tenth of the time. They back off
            // while they can repair nothing, as beside a full drive.
            let is_blocked = report.repaired_chunks == 0 && report.postponed_chunks > 0;
            rest = if is_blocked { backoff::next(rest, interval) } else { AWAITED_SCAN_WAIT };
            rest = rest.max(longest);
            let longest = longest.clamp(SCAN_WAIT_MIN, SCAN_WAIT_MAX).max(interval);
            wait = match (report.repaired_chunks, report.postponed_chunks) {
                (0, 0) => interval,
                // Until that ends, every scan has the same result. Its end is an urgent trigger.
                (0, _) if self.0.is_reencoding() || self.0.has_unreachable_target() => longest,
                (0, _) => backoff::next(wait.max(took), longest),
                _ => backoff::next(wait, interval),
            };
        }
    }

    /// Waits for `rest`, and then until someone asks for the status while a scan could settle it.
    async fn until_scan_is_awaited(&self, rest: Duration) {
        self.0.world.sleep(rest).await;
        loop {
            self.0.scan_triggers.until_awaited().await;
            let is_futile = self.0.is_reencoding() || self.0.has_unreachable_target();
            if self.0.scan_triggers.are_new() && !is_futile {
                return;
            }
        }
    }

    /// Looks for missing pack files, and for shards that were unreadable at the start.
    pub async fn recheck_packs(&self) {
        for drive in self.0.drives.iter().filter(|drive| !drive.is_hung()) {
            let (inner, on) = (Arc::clone(&self.0), Arc::clone(drive));
            let recheck = move || {
                inner.find_missing_packs(&on);
                if on.retry_unreadable_packs() > 0 {
                    inner.evidence.request_check();
                    inner.request_scan();
                }
            };
            self.0.read_drives(&[drive.id], recheck).await;
        }
    }

    pub async fn compact(&self) -> MaintenanceReport {
        let mut report = MaintenanceReport::default();
        for drive in &self.0.drives {
            report = report.and(self.compact_drive(drive).await);
        }
        report
    }

    async fn compact_drive(&self, drive: &Arc<Drive>) -> MaintenanceReport {
        let mut report = MaintenanceReport::default();
        let corrupt = drive.with_index(Index::corrupt_count);
        for _ in 0..COMPACTIONS_MAX {
            match drive.compact_one().await {
                Ok(Some(done)) => {
                    report.compacted_packs += done.packs;
                    stats::add(&self.0.counts.compacted_bytes, done.freed_bytes);
                }
                Ok(None) => break,
                Err(error) => {
                    tracing::warn!(drive = %drive.id, %error, "cannot compact a pack file");
                    break;
                }
            }
        }
        if drive.with_index(Index::corrupt_count) > corrupt {
            self.0.request_scan();
        }
        report
    }

    /// Checks and repairs the chunks that peers recently wrote here, in case a writer crashed.
    pub async fn check_recent_writes(&self) -> MaintenanceReport {
        let (mut report, mut findings) = (MaintenanceReport::default(), ScanFindings::default());
        for page in self.0.take_due_writes().chunks(PAGE) {
            self.0.check_chunks(page, &mut findings).await;
        }
        self.0.repair_briefly(&mut findings, &mut report).await;
        report.postponed_chunks += findings.unknown;
        if report.postponed_chunks > 0 {
            self.0.request_scan();
        }
        report
    }

    /// Locates all shards of every chunk that has one on this node, rebuilds the missing ones and
    /// moves the misplaced ones. Shards that an unresponsive node may hold wait for the next scan.
    pub async fn repair_scan(&self) -> MaintenanceReport {
        let mut report = MaintenanceReport::default();
        let scan_triggers = self.0.scan_triggers.begin_scan();
        let scan = Some(self.0.begin_count());
        let epoch = self.0.layout().epoch();
        if self.0.is_single_drive() {
            // A single drive has nothing to rebuild from and nowhere to move shards to.
            self.0.counts.settled.store(epoch.0.saturating_add(1), Ordering::Relaxed);
            self.0.finish_count(scan, epoch);
            self.0.scan_triggers.clear(scan_triggers);
            return report;
        }
        self.0.recheck_corrupt().await;
        let mut findings = ScanFindings::default();
        let is_complete = self.0.scan_drives(epoch, &mut findings, &mut report).await;
        let scan = scan.filter(|_| is_complete);
        self.0.finish_count(scan, epoch);
        let counts = &self.0.counts;
        counts.misplaced_shards.store(findings.misplaced, Ordering::Relaxed);
        findings.missing.publish(counts);
        self.0.repair_findings(&mut findings, &mut report).await;
        report.postponed_chunks += findings.unknown;
        if report.repaired_chunks > 0 || report.postponed_chunks > 0 {
            // Only a clean scan confirms the result.
            self.0.request_scan();
            // Shards on spare drives of the newest layout do not keep an older layout in use.
            let is_blocked =
                report.repaired_chunks == 0 && report.postponed_chunks == findings.blocked;
            if is_blocked && scan.is_some() && self.0.layout().epoch() == epoch {
                counts.settled.store(epoch.0.saturating_add(1), Ordering::Relaxed);
            }
        } else if self.0.layout().epoch() == epoch {
            // Any degraded chunk has since been repaired by another node, or is counted as lost.
            MissingShards::of_scan(0).publish(counts);
            counts.misplaced_shards.store(0, Ordering::Relaxed);
            counts.settled.store(epoch.0.saturating_add(1), Ordering::Relaxed);
            self.0.scan_triggers.clear(scan_triggers);
        }
        report
    }
}

/// A chunk that this node must repair.
#[derive(Clone, Copy)]
struct Degraded {
    shape: Shape,
    /// The further shard losses that it tolerates.
    margin: usize,
    /// Its shards that are counted in [`ScanFindings::missing`].
    missing: usize,
}

#[derive(Default)]
pub(super) struct ScanFindings {
    degraded: BTreeMap<ChunkKey, Degraded>,
    /// The time that it took to find `degraded`.
    scan_time: Duration,
    missing: MissingShards,
    /// Local shards that must move.
    misplaced: u64,
    /// Chunks with an unresponsive drive, or that are about to be re-encoded.
    unknown: u64,
    /// Complete chunks with a shard whose target drive accepts nothing.
    blocked: u64,
    pub(super) read_bytes: u64,
    pub(super) unreadable: u64,
}

#[derive(Default)]
struct ScannedPage {
    /// Excludes deleted chunks, which wait in the trash and are not repaired.
    chunks: BTreeMap<ChunkKey, Shape>,
    bytes: u64,
    unreadable: u64,
}

impl Inner {
    pub(super) fn is_single_drive(&self) -> bool {
        self.drives.len() < 2 && !self.has_peers()
    }

    /// Whether a node of the newest layout does not respond.
    fn has_unreachable_target(&self) -> bool {
        self.layout().current().drives.iter().any(|drive| self.is_unreachable(drive.node))
    }

    /// Checks every local shard, and repairs whenever the queue is full. Returns whether it saw
    /// them all. It ends early if the layout of `epoch` is replaced.
    async fn scan_drives(
        self: &Arc<Self>,
        epoch: Epoch,
        findings: &mut ScanFindings,
        report: &mut MaintenanceReport,
    ) -> bool {
        let shards = self.drives.iter().map(|drive| drive.with_index(Index::shard_count)).sum();
        findings.missing = MissingShards::of_scan(shards);
        let mut is_complete = true;
        for drive in &self.drives {
            let mut after = None;
            loop {
                let (begun, page) = (self.world.now(), drive.page(after, KEYS_MAX));
                let (Some(last), len) = (max_id(&page), page.len() as u64) else { break };
                after = Some(last);
                if !self.scan_page(drive, page, false, findings).await {
                    is_complete = false;
                    break;
                }
                findings.scan_time += self.world.now().since(begun);
                findings.missing.add_scanned(len);
                findings.missing.publish(&self.counts);
                if self.layout().epoch() != epoch
                    || findings.degraded.len() >= DEGRADED_CHUNKS_MAX
                        && !self.repair_findings(findings, report).await
                {
                    findings.unknown += 1;
                    return false;
                }
            }
        }
        findings.missing.finish_scan();
        is_complete
    }

    /// Identifies the chunks of these shards and checks them. With `deep`, also verifies the
    /// bodies. Returns false if the drive's reads hang.
    pub(super) async fn scan_page(
        self: &Arc<Self>,
        drive: &Arc<Drive>,
        page: Vec<LocalShard>,
        deep: bool,
        findings: &mut ScanFindings,
    ) -> bool {
        let (inner, on, shards) = (Arc::clone(self), Arc::clone(drive), page.len() as u64);
        let read = self.read_drives(&[drive.id], move || inner.read_page(&on, &page, deep));
        let Some(read) = read.await else {
            findings.unknown += shards;
            return false;
        };
        findings.read_bytes += read.bytes;
        findings.unreadable += read.unreadable;
        let chunks: Vec<_> = read.chunks.into_iter().collect();
        self.check_chunks(&chunks, findings).await;
        true
    }

    /// Locates the shards of these chunks, and queues the chunks that this node must repair.
    async fn check_chunks(
        self: &Arc<Self>,
        chunks: &[(ChunkKey, Shape)],
        findings: &mut ScanFindings,
    ) {
        for located in self.locate(chunks).await {
            if located.is_trashed() {
                self.note_partly_trashed(located.key);
                continue;
            }
            let diagnosis = self.diagnose(&located);
            findings.unknown += u64::from(!located.unresponsive.is_empty());
            let own =
                |from: Option<DriveId>| from.is_some_and(|from| self.drive_index(from).is_some());
            let misplaced = diagnosis.plan.writes.iter().filter(|write| own(write.from)).count();
            findings.misplaced += misplaced as u64;
            if !self.is_being_written(&located.key) {
                let layout = self.layout();
                let down = located.unresponsive.iter().filter_map(|drive| layout.node_of(*drive));
                let down = down.filter(|node| *node != self.settings.node).collect();
                self.record_placement(located.key, located.shape, located.intact(), &down);
            }
            let must_act = self.must_act(&located, &diagnosis);
            if must_act && self.awaits_reencoding(&located) {
                findings.unknown += 1;
            } else if must_act {
                // The missing shards of a running or abandoned write do not count as damage.
                let is_partial_write = !located.is_enough()
                    && (self.may_be_unfinished(&located.key) || self.is_uncommitted(&located.key));
                let is_counted = diagnosis.is_responsible && !is_partial_write;
                let missing = if is_counted { diagnosis.plan.missing() } else { 0 };
                findings.missing.add_chunk(missing);
                // A chunk comes up again for each further shard that this node has of it.
                let degraded = Degraded { shape: located.shape, margin: located.margin(), missing };
                let earlier = findings.degraded.insert(located.key, degraded);
                findings.missing.remove_chunk(earlier.map_or(0, |earlier| earlier.missing));
            } else {
                self.forget_lost(&located.key);
            }
        }
    }

    /// Repairs the findings of a repair scan. Returns whether it tried them all. Priorities go
    /// stale, so a time limit or an urgent trigger ends it early, but never before it has run as
    /// long as the scan did.
    async fn repair_findings(
        self: &Arc<Self>,
        findings: &mut ScanFindings,
        report: &mut MaintenanceReport,
    ) -> bool {
        let scan_time = std::mem::take(&mut findings.scan_time);
        let limit = scan_time.saturating_mul(SCAN_WAIT_FACTOR).max(SCAN_WAIT_MAX);
        let is_current =
            |took| took < scan_time || took < limit && !self.scan_triggers.are_urgent();
        let is_done = self.repair_while(is_current, findings, report).await;
        if !is_done {
            self.request_urgent_scan();
        }
        is_done
    }

    /// Repairs for up to one maintenance interval, and leaves the rest to the next repair scan.
    pub(super) async fn repair_briefly(
        self: &Arc<Self>,
        found: &mut ScanFindings,
        report: &mut MaintenanceReport,
    ) {
        let is_soon = |took| took < self.settings.maintenance_interval || self.is_single_drive();
        if !self.repair_while(is_soon, found, report).await {
            self.request_scan();
        }
    }

    /// Repairs the queued chunks, most urgent first, while `may_continue` accepts the elapsed time.
    /// Returns whether it tried them all.
    async fn repair_while(
        self: &Arc<Self>,
        may_continue: impl Fn(Duration) -> bool,
        findings: &mut ScanFindings,
        report: &mut MaintenanceReport,
    ) -> bool {
        let begun = self.world.now();
        let mut order = Vec::from_iter(std::mem::take(&mut findings.degraded));
        order.sort_unstable_by_key(|(key, chunk)| (chunk.margin, *key));
        let (mut left, mut rest) = (order.len() as u64, &order[..]);
        let (mut running, mut done) = (FuturesUnordered::new(), MaintenanceReport::default());
        let mut last_error = None;
        loop {
            while running.len() < CONCURRENT_BATCHES
                && let Some((_, first)) = rest.first()
                && may_continue(self.world.now().since(begun))
            {
                // Only a batch in which every chunk has a margin yields to client transfers.
                let alike = rest.iter().take_while(|(_, it)| it.margin == first.margin);
                let batch;
                (batch, rest) = rest.split_at(self.throttle.batch_len(alike.map(|it| it.1.shape)));
                let chunks: Vec<_> = batch.iter().map(|(key, it)| (*key, it.shape)).collect();
                running.push(async move { (batch, self.repair_batch(&chunks).await) });
            }
            let Some((batch, results)) = running.next().await else { break };
            for ((_, chunk), repaired) in batch.iter().zip(results) {
                if matches!(repaired, Ok(_) | Err(RepairError::Unfinished)) {
                    findings.missing.resolve_chunk(chunk.missing);
                }
                match repaired {
                    Ok(RepairOutcome::Written(_)) => done.repaired_chunks += 1,
                    Ok(RepairOutcome::Lost) => done.lost_chunks += 1,
                    Ok(RepairOutcome::Unchanged) => {}
                    Err(error) => {
                        // The scrub may not return to this chunk for two weeks.
                        self.request_scan();
                        done.postponed_chunks += 1;
                        findings.blocked += u64::from(error == RepairError::Misplaced);
                        last_error = Some(error);
                    }
                }
            }
            left -= batch.len() as u64;
            findings.missing.publish(&self.counts);
        }
        if done.repaired_chunks > 0 {
            tracing::info!(chunks = done.repaired_chunks, "repaired chunks");
        }
        if let Some(last) = last_error {
            tracing::info!(
                chunks = done.postponed_chunks,
                %last,
                "repair of some chunks is postponed"
            );
        }
        done.postponed_chunks += left;
        *report = report.and(done);
        left == 0
    }

    /// Reads the headers of these shards and, with `deep`, their bodies. Blocks.
    fn read_page(&self, drive: &Drive, page: &[LocalShard], deep: bool) -> ScannedPage {
        let mut found = ScannedPage::default();
        // After re-encoding, most shards of a drive can be in the trash.
        for local in page.iter().filter(|local| deep || !drive.is_trashed(local.shard_id)) {
            let read = || drive.read(local.shard_id, |_| None);
            // Retry once. Without its header, only the chunk's other shards can reveal the loss.
            let header = match read().or_else(|_| read()) {
                Ok(header) => header,
                Err(ReadError::Removed) => continue,
                Err(error) => {
                    tracing::warn!(drive = %drive.id, %error, "cannot read a shard header");
                    self.note_corrupt_header(drive, local);
                    found.unreadable += 1;
                    continue;
                }
            };
            if drive.is_trashed(local.shard_id) {
                continue;
            }
            if deep && verify_body(drive, local) {
                found.bytes += local.slot.record_len();
            }
            found.chunks.insert(header.key, header.shape);
        }
        found
    }
}

/// Verifies a shard, and marks it if it is corrupt. Returns false after an I/O error.
fn verify_body(drive: &Drive, local: &LocalShard) -> bool {
    let result = read_checked(drive, local);
    if let Err(error @ (ReadError::Corrupt | ReadError::Io(_))) = &result {
        tracing::debug!(drive = %drive.id, %error, "a shard failed verification");
    }
    !matches!(result, Err(ReadError::Io(_)))
}
