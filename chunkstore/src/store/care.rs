//! Care: what the store does by itself so that chunks stay whole and drives do not fill with
//! garbage. Scrub reads every byte in time, survey asks where shards are without reading them,
//! compaction gives garbage back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::Shape;
use futures_util::future::join_all;
use futures_util::{FutureExt, StreamExt};
use node_base::{DriveId, Duration, backoff};
use node_world::Instant;

use super::list::last_of;
use super::mend::{MendError, Mended};
use super::read::read_checked;
use super::stats::{self, Counts, LACKING};
use super::{Inner, Store};
use crate::drive::index::Index;
use crate::drive::{Drive, Held, ReadError};

/// Shards looked at in one go.
pub(super) const PAGE: usize = 256;
/// Packs compacted in one go.
const COMPACTIONS: usize = 32;
/// Chunks that a survey keeps in mind before it mends them, and how many it mends at a time.
const AMISS_MAX: usize = 100_000;
const MENDED_TOGETHER: usize = 4;
/// At least so often all shards are counted.
const SURVEY_EVERY: Duration = Duration::from_secs(24 * 3600);
/// A survey that gets no further is repeated, ever less often, until so much of the time goes into
/// it; but no less often than the first of these wants, and no more often than the second.
const SURVEY_SHARE: u32 = 10;
const SURVEY_WAIT_MAX: Duration = Duration::from_secs(600);
const SURVEY_WAIT_MIN: Duration = Duration::from_secs(15);
/// Shards that stay rotten are tried again after so long, then after twice as long, up to a day.
const RETRY_WAIT_MIN: Duration = Duration::from_secs(30);
const RETRY_WAIT_MAX: Duration = Duration::from_secs(24 * 3600);

/// What care has found and done.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CareReport {
    pub read_bytes: u64,
    /// Shards that a scrub could not read, nor tell whose they are. Their chunks count as lost
    /// where no other drive can have them, and as postponed where one can.
    pub unread_shards: u64,
    /// Chunks that got shards written anew or brought home.
    pub mended_chunks: u64,
    /// Chunks without enough sound shards anywhere: lost, unless they were never acknowledged.
    pub lost_chunks: u64,
    pub compacted_packs: u64,
    /// Chunks that could not be mended or judged yet, since a drive or node did not answer.
    pub postponed_chunks: u64,
}

impl CareReport {
    /// Both together.
    pub fn and(self, other: Self) -> Self {
        Self {
            read_bytes: self.read_bytes + other.read_bytes,
            unread_shards: self.unread_shards + other.unread_shards,
            mended_chunks: self.mended_chunks + other.mended_chunks,
            lost_chunks: self.lost_chunks + other.lost_chunks,
            compacted_packs: self.compacted_packs + other.compacted_packs,
            postponed_chunks: self.postponed_chunks + other.postponed_chunks,
        }
    }
}

impl Store {
    /// Cares for the store until the node ends: run it as a task.
    pub async fn care(&self) {
        // Apart from one another, since whatever mends may have to wait for the rate of repair.
        tokio::join!(
            self.tend(),
            join_all(self.0.drives.iter().map(|drive| self.compact_when_due(drive))),
            self.scrub_when_due(),
            self.look_after_when_due(),
            self.survey_when_due()
        );
    }

    async fn tend(&self) {
        let mut told = BTreeMap::new();
        loop {
            self.0.world.sleep(self.0.settings.care_interval).await;
            self.0.tell_losses(&mut told).await;
            self.look_again().await;
            Box::pin(self.0.recheck_weak_chunks()).await;
        }
    }

    /// Each drive has its own loop, so that one that hangs stops no other.
    async fn compact_when_due(&self, drive: &Arc<Drive>) {
        loop {
            let request = drive.compaction_requests.notified();
            let is_requested =
                self.0.world.within(self.0.settings.care_interval, request).await.is_ok();
            drive.probe().await;
            let is_unfinished =
                self.compact_drive(drive).await.compacted_packs >= COMPACTIONS as u64;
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
            self.0.world.sleep(self.0.settings.care_interval).await;
            self.scrub_due().await;
            if self.0.drives.iter().all(|drive| drive.with_index(Index::rotten_count) == 0) {
                (tried, wait) = (self.0.world.now(), RETRY_WAIT_MIN);
            } else if self.0.world.now().since(tried) >= wait {
                self.retry_rotten().await;
                (tried, wait) = (self.0.world.now(), backoff::next(wait, RETRY_WAIT_MAX));
            }
        }
    }

    /// Tries to mend some of the shards that are marked rotten. A drive that failed for a while has
    /// them still, and where they have no siblings their chunks count as lost until they are read.
    async fn retry_rotten(&self) {
        for drive in &self.0.drives {
            let mut found = Survey::default();
            self.0.look(drive, drive.rotten(PAGE), false, &mut found).await;
            self.0.mend_some(&mut found, &mut CareReport::default()).await;
        }
    }

    async fn look_after_when_due(&self) {
        loop {
            self.0.world.sleep(self.0.settings.care_interval).await;
            self.look_after_fresh().await;
        }
    }

    async fn survey_when_due(&self) {
        let every = self.0.settings.care_interval;
        let (mut surveyed, mut wait) = (self.0.world.now(), every);
        loop {
            self.0.world.sleep(every).await;
            let passed = self.0.world.now().since(surveyed);
            if self.0.doubts.are_urgent() {
                wait = every;
            } else if !(self.0.doubts.are_new() && passed >= wait || passed >= SURVEY_EVERY) {
                continue;
            }
            let begun = self.0.world.now();
            let report = self.survey().await;
            surveyed = self.0.world.now();
            // While a node is away each survey finds the same.
            let is_held_up = report.postponed_chunks > 0 && report.mended_chunks == 0;
            let longest = surveyed.since(begun).saturating_mul(SURVEY_SHARE);
            let longest = longest.clamp(SURVEY_WAIT_MIN, SURVEY_WAIT_MAX).max(every);
            wait = if is_held_up { backoff::next(wait, longest) } else { every };
        }
    }

    /// Looks for missing pack files, and for shards that were unreadable at the start.
    pub async fn look_again(&self) {
        for drive in self.0.drives.iter().filter(|drive| !drive.is_hung()) {
            let (inner, drive) = (Arc::clone(&self.0), Arc::clone(drive));
            let look = move || {
                inner.find_missing_packs(&drive);
                drive.look_again()
            };
            if self.0.world.blocking(look).await > 0 {
                self.0.evidence.want_check();
                self.0.want_survey();
            }
        }
    }

    /// Gives back what garbage takes, as far as that is worth it.
    pub async fn compact(&self) -> CareReport {
        let mut report = CareReport::default();
        for drive in &self.0.drives {
            report = report.and(self.compact_drive(drive).await);
        }
        report
    }

    async fn compact_drive(&self, drive: &Arc<Drive>) -> CareReport {
        let mut report = CareReport::default();
        let rotten = drive.with_index(Index::rotten_count);
        for _ in 0..COMPACTIONS {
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
        if drive.with_index(Index::rotten_count) > rotten {
            self.0.want_survey();
        }
        report
    }

    /// Looks at what others wrote here a while ago, and mends it where that is this node's to do.
    pub async fn look_after_fresh(&self) -> CareReport {
        let (mut report, mut survey) = (CareReport::default(), Survey::default());
        for page in self.0.take_fresh().chunks(PAGE) {
            self.0.judge_all(page, &mut survey).await;
        }
        self.0.mend_some(&mut survey, &mut report).await;
        report.postponed_chunks += survey.unknown;
        if report.postponed_chunks > 0 {
            self.0.want_survey();
        }
        report
    }

    /// Looks where the shards of every chunk are of which this node has one, has those made that
    /// are missing, and brings those astray home: chunks that could bear the least loss first.
    /// What a node that does not answer may have is left alone; the next survey looks again.
    pub async fn survey(&self) -> CareReport {
        let mut report = CareReport::default();
        let doubts = self.0.doubts.begin_survey();
        let mut scan = Some(self.0.begin_count());
        let epoch = self.0.layout().epoch();
        if self.0.is_alone() {
            // With one drive there is nothing to mend from and nowhere to go: all is at home.
            self.0.counts.settled.store(epoch.0.saturating_add(1), Ordering::Relaxed);
            self.0.finish_count(scan, epoch);
            self.0.doubts.settle(doubts);
            return report;
        }
        self.0.read_doubted().await;
        let (mut survey, mut begun) = (Survey::default(), self.0.world.now());
        'drives: for drive in &self.0.drives {
            let mut after = None;
            loop {
                let page = drive.page(after, PAGE);
                let Some(last) = last_of(&page) else { break };
                after = Some(last);
                self.0.look(drive, page, false, &mut survey).await;
                if survey.amiss.len() >= AMISS_MAX {
                    if !self.0.mend_surveyed(&mut survey, begun, &mut report).await {
                        scan = None;
                        break 'drives;
                    }
                    begun = self.0.world.now();
                }
            }
        }
        self.0.finish_count(scan, epoch);
        let counts = &self.0.counts;
        counts.misplaced_shards.store(survey.astray, Ordering::Relaxed);
        survey.missing.publish(counts);
        self.0.mend_surveyed(&mut survey, begun, &mut report).await;
        survey.missing.publish(counts);
        report.postponed_chunks += survey.unknown;
        if report.mended_chunks > 0 || report.postponed_chunks > 0 {
            // Once more, to see that it is well.
            self.0.want_survey();
            // Shards on spares of the newest layout need no older one, so they hold up no drain.
            let is_blocked = report.mended_chunks == 0 && report.postponed_chunks == survey.blocked;
            if is_blocked && scan.is_some() && self.0.layout().epoch() == epoch {
                counts.settled.store(epoch.0.saturating_add(1), Ordering::Relaxed);
            }
        } else if self.0.layout().epoch() == epoch {
            // What was amiss, others have mended meanwhile; or it is lost, and counted as that.
            Missing::default().publish(counts);
            counts.misplaced_shards.store(0, Ordering::Relaxed);
            counts.settled.store(epoch.0.saturating_add(1), Ordering::Relaxed);
            self.0.doubts.settle(doubts);
        }
        report
    }
}

/// The shards that this node must rebuild.
#[derive(Default)]
struct Missing {
    shards: u64,
    /// Chunks that lack one shard, two, three, and more.
    chunks: [u64; LACKING],
}

impl Missing {
    fn add_chunk(&mut self, shards: usize) {
        if shards > 0 {
            self.shards += shards as u64;
            self.chunks[shards.min(LACKING) - 1] += 1;
        }
    }

    /// Reverts [`Self::add_chunk`].
    fn remove_chunk(&mut self, shards: usize) {
        if shards > 0 {
            self.shards -= shards as u64;
            self.chunks[shards.min(LACKING) - 1] -= 1;
        }
    }

    fn publish(&self, counts: &Counts) {
        counts.shards_to_repair.store(self.shards, Ordering::Relaxed);
        counts.set_lacking(self.chunks);
    }
}

/// What a survey found.
#[derive(Default)]
pub(super) struct Survey {
    /// Chunks that this node must repair, each with the number of further shard losses that it
    /// tolerates and the number of its shards that are counted in `missing`.
    amiss: BTreeMap<ChunkKey, (usize, usize)>,
    missing: Missing,
    /// Shards to be brought home.
    astray: u64,
    /// Chunks of which a node that did not answer may have shards, or that await re-encoding.
    unknown: u64,
    /// Complete chunks with a shard whose target drive accepts nothing.
    blocked: u64,
    /// Bytes that were read of shards, and shards whose heads could not be.
    pub(super) read_bytes: u64,
    pub(super) unread: u64,
}

/// What was read of a page of shards.
#[derive(Default)]
struct Page {
    /// The chunks that they are of, without those in the trash.
    chunks: BTreeMap<ChunkKey, Shape>,
    bytes: u64,
    unread: u64,
}

impl Inner {
    /// Whether there is no drive but one.
    pub(super) fn is_alone(&self) -> bool {
        self.drives.len() < 2 && !self.is_shared()
    }

    /// Looks at shards, with all their bytes where it is to be `deep`, and at where the others of
    /// their chunks are.
    pub(super) async fn look(
        self: &Arc<Self>,
        drive: &Arc<Drive>,
        page: Vec<Held>,
        deep: bool,
        survey: &mut Survey,
    ) {
        let (inner, on) = (Arc::clone(self), Arc::clone(drive));
        let read = self.world.blocking(move || inner.read_page(&on, &page, deep)).await;
        survey.read_bytes += read.bytes;
        survey.unread += read.unread;
        let chunks: Vec<_> = read.chunks.into_iter().collect();
        self.judge_all(&chunks, survey).await;
    }

    /// Looks where the shards of these chunks are.
    async fn judge_all(self: &Arc<Self>, chunks: &[(ChunkKey, Shape)], survey: &mut Survey) {
        for looked in self.look_up(chunks).await {
            if looked.is_trashed() {
                self.note_partly_trashed(looked.key);
                continue;
            }
            let amiss = self.judge(&looked);
            survey.unknown += u64::from(!looked.silent.is_empty());
            let own = |from: Option<DriveId>| from.is_some_and(|from| self.drive(from).is_some());
            let astray = amiss.plan.writes.iter().filter(|write| own(write.from)).count();
            survey.astray += astray as u64;
            if !self.is_under_way(&looked.key) {
                let layout = self.layout();
                let away = looked.silent.iter().filter_map(|drive| layout.node_of(*drive));
                let away = away.filter(|node| *node != self.settings.node).collect();
                self.record_placement(looked.key, looked.shape, looked.intact(), &away);
            }
            let is_to_act = self.is_to_act(&looked, &amiss);
            if is_to_act && self.awaits_reencoding(&looked) {
                survey.unknown += 1;
            } else if is_to_act {
                // The rest of a write that is running, or was abandoned, is not for repair to make.
                let is_partial_write = !looked.is_enough()
                    && (self.may_be_unfinished(&looked.key) || self.is_uncommitted(&looked.key));
                let is_counted = amiss.is_responsible && !is_partial_write;
                let missing = if is_counted { amiss.plan.missing() } else { 0 };
                survey.missing.add_chunk(missing);
                // A chunk comes up again for each further shard that this node has of it.
                let earlier = survey.amiss.insert(looked.key, (looked.margin(), missing));
                survey.missing.remove_chunk(earlier.map_or(0, |(_, missing)| missing));
            } else {
                self.forget_lost(&looked.key);
            }
        }
    }

    /// Mends what a survey found that has looked since `begun`; whether that was all. What is most
    /// urgent changes meanwhile: after a while, or when something has happened, it is for the next
    /// survey to say. But no less time goes into mending than into looking.
    async fn mend_surveyed(
        self: &Arc<Self>,
        survey: &mut Survey,
        begun: Instant,
        report: &mut CareReport,
    ) -> bool {
        let looked = self.world.now().since(begun);
        let most = looked.saturating_mul(SURVEY_SHARE).max(SURVEY_WAIT_MAX);
        let is_current = |took| took < looked || took < most && !self.doubts.are_urgent();
        let is_all = self.mend_while(is_current, survey, report).await;
        if !is_all {
            self.want_survey_now();
        }
        is_all
    }

    /// Mends what was come upon otherwise, as far as that takes no longer than until care comes by
    /// again; the rest is the survey's, where there is one.
    pub(super) async fn mend_some(self: &Arc<Self>, found: &mut Survey, report: &mut CareReport) {
        let is_soon = |took| took < self.settings.care_interval || self.is_alone();
        if !self.mend_while(is_soon, found, report).await {
            self.want_survey();
        }
    }

    /// Mends what was found amiss, the most urgent first, for as long as `goes_on` says so of the
    /// time that it took; whether that was all.
    async fn mend_while(
        self: &Arc<Self>,
        goes_on: impl Fn(Duration) -> bool,
        survey: &mut Survey,
        report: &mut CareReport,
    ) -> bool {
        let begun = self.world.now();
        let amiss = std::mem::take(&mut survey.amiss);
        let mut left = amiss.len() as u64;
        let mut order: Vec<(usize, ChunkKey, usize)> =
            amiss.into_iter().map(|(key, (margin, missing))| (margin, key, missing)).collect();
        order.sort_unstable();
        let next = order.into_iter().take_while(|_| goes_on(self.world.now().since(begun)));
        let repairs =
            next.map(|(_, key, missing)| self.mend_and_tell(key).map(move |it| (it, missing)));
        let mut repairs = futures_util::stream::iter(repairs).buffer_unordered(MENDED_TOGETHER);
        let (mut done, mut obstacle) = (CareReport::default(), None);
        while let Some((repaired, missing)) = repairs.next().await {
            if matches!(repaired, Ok(_) | Err(MendError::Unfinished)) {
                survey.missing.remove_chunk(missing);
            }
            match repaired {
                Ok(Mended::Written(_)) => done.mended_chunks += 1,
                Ok(Mended::Lost) => done.lost_chunks += 1,
                Ok(Mended::Sound) => {}
                Err(error) => {
                    // Whoever found it may not come by again for two weeks.
                    self.want_survey();
                    done.postponed_chunks += 1;
                    survey.blocked += u64::from(matches!(error, MendError::Misplaced));
                    obstacle = Some(error);
                }
            }
            left -= 1;
        }
        if done.mended_chunks > 0 {
            tracing::info!(chunks = done.mended_chunks, "repaired chunks");
        }
        if let Some(last) = obstacle {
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

    /// Reads the heads of a drive's shards, and all their bytes where it is to be `deep`; blocks.
    fn read_page(&self, drive: &Drive, page: &[Held], deep: bool) -> Page {
        let mut found = Page::default();
        for held in page {
            let read = || drive.read(held.print, |_| None);
            // A sector may fail once; twice, and its siblings have to look for whose it was.
            let header = match read().or_else(|_| read()) {
                Ok(header) => header,
                Err(ReadError::Removed) => continue,
                Err(error) => {
                    tracing::warn!(drive = %drive.id, %error, "cannot read a shard header");
                    self.note_nameless(drive, held);
                    found.unread += 1;
                    continue;
                }
            };
            if drive.is_trashed(held.print) {
                continue;
            }
            if deep && is_read_through(drive, held) {
                found.bytes += held.slot.record_len();
            }
            found.chunks.insert(header.key, header.shape);
        }
        found
    }
}

/// Reads all of a shard, which marks it where it is rotten; whether its bytes could be read.
fn is_read_through(drive: &Drive, held: &Held) -> bool {
    let result = read_checked(drive, held);
    if let Err(error @ (ReadError::Rotten | ReadError::Io(_))) = &result {
        tracing::debug!(drive = %drive.id, %error, "a rotten shard was found");
    }
    !matches!(result, Err(ReadError::Io(_)))
}
