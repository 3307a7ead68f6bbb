//! Claims queued versions, streams them to the scanner, and commits the results in batches.
//!
//! Small and large files have separate slots, so neither waits for the other kind, and a file that
//! hangs occupies one slot. A scan that the scanner began and did not finish counts as one of the
//! file's attempts. So a file that crashes the scanner is given up, and an outage costs the files
//! that wait in the queue nothing.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::stream::{self, StreamExt, TryStreamExt};
use node_base::plant::{self, Bug};
use node_base::{Duration, feature};
use raft_meta::Reader;
use raft_meta::command::antivirus::{
    ClaimScans, EndStalledScans, RecordScans, RenewScans, SCAN_BATCH_MAX, SCAN_LEASE, ScanRecord,
    ScanResult, ScanTask,
};
use raft_meta::query::antivirus::{self, PreparedScan};
use raft_meta::query::level;
use raft_meta::query::topic::Topic;
use raft_meta::table;
use raft_meta::table::antivirus::{ScanClaims, ScanSize, ScanTicket, ScannerSettings};
use tokio::sync::mpsc;

use super::RETRY_PAUSE;
use super::health::Health;
use super::scanner::{OpenScanner, ScanError, ScanOutcome, Scanner};
use crate::call::Ops;
use crate::error::OpError;
use crate::gate::exempt::read_for_scan;
use crate::loops::LoopMonitor;

/// How one size of files is scanned.
#[derive(Clone, Copy)]
struct Lane {
    size: ScanSize,
    /// Files per claim. A download that waits for its scan may have this many ahead of it.
    claim_files: u32,
    /// Concurrent scans. Together, the lanes stay below the 10 threads that `clamd` has by default.
    slots: usize,
}

const SMALL: Lane = Lane { size: ScanSize::Small, claim_files: 16, slots: 4 };
const LARGE: Lane = Lane { size: ScanSize::Large, claim_files: 1, slots: 2 };

/// The least time between two commits of results, and after a claim that won nothing.
const COMMIT_SPACING: Duration = Duration::from_millis(20);
/// An idle follower leaves new files to the leader for this long, so that one file costs one claim.
const FOLLOWER_DELAY: Duration = Duration::from_millis(50);
/// The end of another node's lease wakes no topic, so a queue with claims is read this often.
const LEASE_POLL: Duration = Duration::from_secs(1);
/// For this long after a failure, scans take turns. A file that crashes the scanner again then
/// uses up no attempt of another file.
const TURNS_AFTER_FAILURE: Duration = Duration::from_secs(10);
/// The longest that a scan waits for its turn.
const TURN_WAIT_MAX: Duration = Duration::from_secs(3);

/// A claimed version. It is not prepared if its content has been removed.
type Claimed = (ScanTask, Option<PreparedScan>);
/// A result, and the version of the signatures if it is a verdict.
type Finished = (ScanRecord, Option<u32>);

struct Worker<'a> {
    ops: &'a Ops,
    scanner: Arc<dyn Scanner>,
    health: Health,
    monitor: LoopMonitor,
    /// The claims whose result is not committed yet.
    held: Mutex<BTreeSet<ScanTicket>>,
    turn: tokio::sync::Mutex<()>,
}

/// Scans until it is dropped. Other nodes then take over its claims when their leases end.
pub(super) async fn run(ops: &Ops, open: &OpenScanner, settings: &ScannerSettings) {
    let worker = Worker {
        ops,
        scanner: open(&settings.address, settings.timeout),
        health: Health::new(),
        monitor: LoopMonitor::new(ops, "virus-scan"),
        held: Mutex::default(),
        turn: tokio::sync::Mutex::default(),
    };
    let (sender, receiver) = mpsc::channel(SCAN_BATCH_MAX);
    tokio::join!(
        Box::pin(worker.health.run(ops, &*worker.scanner, settings.timeout)),
        Box::pin(worker.scan_lane(SMALL, &sender)),
        Box::pin(worker.scan_lane(LARGE, &sender)),
        Box::pin(worker.record_results(receiver)),
        Box::pin(worker.renew_claims()),
        Box::pin(worker.end_stalled_claims()),
    );
}

impl Worker<'_> {
    fn held(&self) -> MutexGuard<'_, BTreeSet<ScanTicket>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn scan_lane(&self, lane: Lane, results: &mpsc::Sender<Finished>) {
        let batches = stream::repeat(lane).then(|lane| Box::pin(self.next_batch(lane)));
        let scans = batches.flat_map(stream::iter).for_each_concurrent(lane.slots, |claimed| {
            Box::pin(async move {
                // The receiver lives as long as this future.
                let _ = results.send(self.finish(claimed).await).await;
            })
        });
        scans.await;
    }

    async fn next_batch(&self, lane: Lane) -> Vec<Claimed> {
        let claimed = self.monitor.report(self.claim(lane).await);
        match &claimed {
            None => self.ops.world.sleep(RETRY_PAUSE).await,
            Some(batch) if batch.is_empty() => self.ops.world.sleep(COMMIT_SPACING).await,
            Some(_) => {}
        }
        claimed.unwrap_or_default()
    }

    async fn claim(&self, lane: Lane) -> Result<Vec<Claimed>, OpError> {
        self.wait_for_work(lane.size).await?;
        let claim = ClaimScans { size: lane.size, limit: lane.claim_files };
        let mut tasks: Vec<ScanTask> = self.ops.propose_as_node(claim).await?;
        // A lease can end while its scan runs, as during an election.
        tasks.retain(|task| !self.held().contains(&task.ticket));
        if tasks.is_empty() {
            return Ok(Vec::new());
        }
        let now = self.ops.world.wall();
        // A follower may not have applied the versions that it has claimed.
        let prepared = self.ops.read_linearizable(move |tables| {
            let prepare = |task| antivirus::prepare(tables, now, &task).map(|found| (task, found));
            tasks.into_iter().map(prepare).collect::<Result<Vec<Claimed>, _>>()
        });
        let batch = prepared.await?;
        self.held().extend(batch.iter().map(|(task, _)| task.ticket));
        Ok(batch)
    }

    /// Waits until the scanner is up and the queue has an unclaimed file of this size.
    async fn wait_for_work(&self, size: ScanSize) -> Result<(), OpError> {
        let ops = self.ops;
        loop {
            self.health.wait_until_up().await;
            let (applied, now) = (ops.raft.applied(), ops.world.wall());
            let read = move |tables: &dyn Reader| {
                let is_empty = antivirus::queued(tables, None, 1)? == 0;
                Ok((is_empty, antivirus::has_claimable(tables, now, size)?))
            };
            let (is_empty, has_claimable) = ops.read_local(read).await?;
            if has_claimable {
                return Ok(());
            }
            // An earlier failure must not stay the last word of a loop that has nothing to do.
            self.monitor.report(Ok::<_, OpError>(()));
            let mut watch = ops.raft.watch(applied, vec![Topic::ScanQueue]);
            if is_empty {
                watch.woken().await;
            } else {
                let _ = ops.world.within(LEASE_POLL, watch.woken()).await;
            }
            if !ops.raft.status().is_leader {
                ops.world.sleep(FOLLOWER_DELAY).await;
            }
        }
    }

    async fn finish(&self, (task, prepared): Claimed) -> Finished {
        let (ticket, key) = (task.ticket, prepared.as_ref().map(|prepared| prepared.key));
        let (result, signatures) = match prepared {
            None => (ScanResult::Returned, None),
            Some(prepared) if prepared.is_known => (ScanResult::Known, None),
            Some(_) => self.scan(task).await,
        };
        (ScanRecord { ticket, key, result }, signatures)
    }

    async fn scan(&self, task: ScanTask) -> (ScanResult, Option<u32>) {
        let world = &self.ops.world;
        let recovered_at = self.health.working().await.and_then(|working| working.recovered_at);
        let _turn = match recovered_at {
            Some(at) if world.now().since(at) < TURNS_AFTER_FAILURE => {
                world.within(TURN_WAIT_MAX, self.turn.lock()).await.ok()
            }
            _ => None,
        };
        let Some(working) = self.health.working().await else {
            return (ScanResult::Returned, None);
        };
        let (ops, tenant) = (self.ops.clone(), task.ticket.tenant);
        let content = read_for_scan(&ops, tenant, task.content, task.size);
        let content = content.inspect_ok(move |piece| {
            ops.antivirus().counters().bytes.fetch_add(piece.len() as u64, Ordering::Relaxed);
        });
        let outcome = tokio::select! {
            biased;
            outcome = self.scanner.scan(Box::pin(content)) => outcome,
            // Another node's scanner may work, so the file does not wait for the timeout here.
            () = self.health.wait_until_down() => {
                Err(ScanError::Scanner("the scanner stopped responding".to_owned()))
            }
        };
        let result = match outcome {
            Ok(ScanOutcome::Clean) => ScanResult::Clean,
            Ok(ScanOutcome::Infected(signature)) => ScanResult::Infected(signature),
            Ok(ScanOutcome::TooLarge) => ScanResult::TooLarge,
            Ok(ScanOutcome::Encrypted) => ScanResult::Encrypted,
            Ok(ScanOutcome::Unsupported) => match self.ops.read_local(level::active).await {
                Ok(level) if level >= feature::UNSCANNED_RELEASE => ScanResult::Unsupported,
                Ok(_) => ScanResult::Failed,
                Err(_) => ScanResult::Returned,
            },
            Err(error) => self.handle_failure(task.ticket, &error),
        };
        (result, Some(working.signatures))
    }

    fn handle_failure(&self, ticket: ScanTicket, error: &ScanError) -> ScanResult {
        if !matches!(error, ScanError::Content(_)) {
            self.health.suspect();
        }
        let ScanTicket { tenant, subject, .. } = ticket;
        if matches!(error, ScanError::Scanner(_) | ScanError::Content(OpError::Unreadable(_))) {
            tracing::warn!(%tenant, ?subject, %error, "a virus scan failed");
            return ScanResult::Failed;
        }
        tracing::debug!(%tenant, ?subject, %error, "a virus scan is postponed");
        ScanResult::Returned
    }

    async fn record_results(&self, mut results: mpsc::Receiver<Finished>) {
        let mut batch = Vec::new();
        while results.recv_many(&mut batch, SCAN_BATCH_MAX).await > 0 {
            // With the oldest signatures of the batch, no verdict counts as newer than it is.
            let signatures = batch.iter().filter_map(|(_, version)| *version).min().unwrap_or(0);
            let results = batch.drain(..).map(|(record, _)| record).collect();
            let command = RecordScans { signatures, results };
            loop {
                let committed = self.ops.propose_as_node(command.clone()).await;
                let is_refused = matches!(committed, Err(OpError::Refused(_)));
                if self.monitor.report(committed).is_some() || is_refused {
                    break;
                }
                self.ops.world.sleep(RETRY_PAUSE).await;
            }
            for record in &command.results {
                self.held().remove(&record.ticket);
                self.count(&record.result);
            }
            self.ops.world.sleep(COMMIT_SPACING).await;
        }
    }

    fn count(&self, result: &ScanResult) {
        let counters = self.ops.antivirus().counters();
        let counter = match result {
            ScanResult::Clean => &counters.clean,
            ScanResult::Infected(_) => &counters.infected,
            ScanResult::TooLarge => &counters.too_large,
            ScanResult::Encrypted => &counters.encrypted,
            ScanResult::Unsupported => &counters.unsupported,
            ScanResult::Failed => &counters.failed,
            ScanResult::Returned | ScanResult::Known => return,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    async fn renew_claims(&self) {
        loop {
            self.ops.world.sleep(SCAN_LEASE / 4).await;
            let held: Vec<ScanTicket> = self.held().iter().copied().collect();
            for tickets in held.chunks(SCAN_BATCH_MAX) {
                let renew = RenewScans { tickets: tickets.to_vec() };
                self.monitor.report(self.ops.propose_as_node(renew).await);
            }
        }
    }

    /// Leases end in log time, which stands still after a clock that was ahead is corrected. So a
    /// claim also ends once this node has seen it unchanged for a whole lease.
    async fn end_stalled_claims(&self) {
        let mut earlier = Vec::new();
        loop {
            self.ops.world.sleep(SCAN_LEASE).await;
            let read = self.ops.read_local(|tables| {
                if level::active(tables)? < feature::PENDING_DELIVERY
                    || plant::on(Bug::KeepStalledScans)
                {
                    return Ok(Vec::new());
                }
                table::all::<ScanClaims>(tables, &())
            });
            let Some(mut claims) = self.monitor.report(read.await) else { continue };
            let held = self.held().clone();
            claims.retain(|(key, _)| held.iter().all(|it| (it.tenant, it.content) != *key));
            let stalled: Vec<_> =
                claims.iter().filter(|it| earlier.contains(*it)).copied().collect();
            for batch in stalled.chunks(SCAN_BATCH_MAX) {
                let end = EndStalledScans { claims: batch.to_vec() };
                self.monitor.report(self.ops.propose_as_node(end).await);
            }
            earlier = claims;
        }
    }
}
