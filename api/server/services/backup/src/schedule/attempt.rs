//! One attempt at a run: its state, and where its progress and findings go.

use std::collections::BTreeMap;

use api_ops::jobs::HeldJob;
use api_ops::{OpError, Ops};
use node_base::{Duration, Timestamp};
use node_world::Instant;
use raft_meta::command::JobReport;
use raft_meta::command::backup::{Finding, RecordFinding, ReportProgress};
use raft_meta::command::job::Report;
use raft_meta::query::backup;
use raft_meta::table::backup::{
    BackupRecord, BackupRun, BackupSchedule, RunKind, RunProgress, RunTotals, TargetState,
};
use raft_meta::table::job::Progress;
use raft_meta::{Reader, Refusal, TypedCommand};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc::Sender;

use super::verification::Tally;
use crate::repository::Cursor;
use crate::service::Backups;

const REPORT_EVERY: Duration = Duration::from_secs(2);
/// The longest sleep before the rate limit is read again.
const THROTTLE_SLICE: Duration = Duration::from_millis(250);
/// The pause before a request to the cluster is repeated.
pub(super) const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// What the next attempt continues from. An attempt that cannot decode it starts again.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    pub(super) cursor: Cursor,
    pub(super) tally: Tally,
    /// The furthest that any attempt has come with copying, in ten-thousandths of the content.
    pub(super) copied_part: u64,
}

impl Checkpoint {
    pub(super) fn rewind_snapshots(&mut self) {
        self.cursor.rewind_snapshots();
        self.tally = Tally::default();
    }
}

/// Whether this cluster may write to the target.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ownership {
    Own,
    Foreign,
}

/// What has started a run.
#[derive(Clone, Copy)]
pub(super) enum Origin<'a> {
    /// The schedule. The cluster stores the run's progress and findings.
    Job(&'a HeldJob),
    /// `scaidrived backup --to`, which receives the progress. Findings last only for the attempt.
    Command(&'a Sender<RunProgress>),
}

pub(super) struct Run {
    pub(super) kind: RunKind,
    pub(super) started_at: Timestamp,
    pub(super) progress: RunProgress,
    pub(super) totals: RunTotals,
}

pub(super) struct Attempt<'a> {
    pub(super) backups: &'a Backups,
    pub(super) ops: &'a Ops,
    pub(super) origin: Origin<'a>,
    pub(super) run: Run,
    pub(super) schedule: BackupSchedule,
    pub(super) target: TargetState,
    pub(super) records: BTreeMap<u32, BackupRecord>,
    pub(super) checkpoint: Checkpoint,
    /// Whether the run has come further since its last checkpoint. Saving one resets the job's
    /// failed attempts, so work that is only repeated must not count.
    pub(super) has_advanced: bool,
    pub(super) is_repeating: bool,
    /// The expired backups that pruning has kept, because each holds the last copy of a chunk.
    pub(super) last_copies_kept: u64,
    /// The target of a restored cluster belongs to the old one, which may still prune it.
    pub(super) ownership: Ownership,
    pub(super) reported_at: Option<Instant>,
    sequence: u64,
    /// When the rate limit was last met, and the bytes transferred until then.
    paced: (Instant, u64),
}

pub(super) fn give_up(message: String) -> JobReport {
    JobReport::Failed { message, is_retryable: false }
}

impl<'a> Attempt<'a> {
    pub(super) fn new(
        backups: &'a Backups,
        origin: Origin<'a>,
        run: Run,
        schedule: BackupSchedule,
    ) -> Self {
        let ops = match origin {
            Origin::Job(job) => &job.ops,
            Origin::Command(_) => &backups.ops,
        };
        Self {
            paced: (ops.world.now(), run.progress.copied_bytes + run.progress.verified_bytes),
            target: TargetState::default(),
            records: BTreeMap::new(),
            checkpoint: Checkpoint::default(),
            has_advanced: false,
            is_repeating: false,
            last_copies_kept: 0,
            ownership: Ownership::Own,
            reported_at: None,
            sequence: 0,
            backups,
            ops,
            origin,
            run,
            schedule,
        }
    }

    /// Continues the run of a job.
    pub(super) async fn load(backups: &'a Backups, job: &'a HeldJob) -> Result<Self, OpError> {
        let checkpoint = job.read().await?.checkpoint;
        let read = |tables: &dyn Reader| {
            let found = backup::current_run(tables)?.zip(backup::schedule(tables)?);
            Ok((found, backup::target_state(tables)?, backup::records(tables)?))
        };
        let (found, target, records) = job.ops.read_linearizable(read).await?;
        let found = found.filter(|((_, run), _)| run.job == job.lease.job);
        let ((_, run), schedule) = found.ok_or(Refusal::LeaseLost)?;
        let BackupRun { kind, started_at, progress, totals, .. } = run;
        let run = Run { kind, started_at, progress, totals };
        Ok(Self {
            checkpoint: postcard::from_bytes(&checkpoint).unwrap_or_default(),
            target,
            records,
            ..Self::new(backups, Origin::Job(job), run, schedule)
        })
    }

    pub(super) fn is_scheduled(&self) -> bool {
        matches!(self.origin, Origin::Job(_))
    }

    /// Reports progress when it is due, and waits as long as the rate limit requires.
    pub(super) async fn pace(&mut self) -> Result<(), OpError> {
        let ops = self.ops;
        let bytes = self.run.progress.copied_bytes + self.run.progress.verified_bytes;
        let (since, sent) = (self.paced.0, bytes.saturating_sub(self.paced.1));
        loop {
            if self.reported_at.is_none_or(|at| ops.world.now().since(at) >= REPORT_EVERY) {
                self.report().await?;
            }
            let rate = if self.is_scheduled() {
                let schedule = ops.read_local(backup::schedule).await?;
                schedule.and_then(|schedule| schedule.policy.bytes_per_second_max)
            } else {
                self.schedule.policy.bytes_per_second_max
            };
            let micros = rate.and_then(|rate| sent.saturating_mul(1_000_000).checked_div(rate));
            let now = ops.world.now();
            let left = Duration::from_micros(micros.unwrap_or(0)).saturating_sub(now.since(since));
            if left.is_zero() {
                self.paced = (now, bytes);
                return Ok(());
            }
            ops.world.sleep(left.min(THROTTLE_SLICE)).await;
        }
    }

    /// Reports the progress. It fails if the run was cancelled or taken over.
    pub(super) async fn report(&mut self) -> Result<(), OpError> {
        match self.origin {
            Origin::Job(job) => self.commit_progress(job).await?,
            Origin::Command(sender) => {
                // A slow reader misses a report, and does not delay the backup.
                let _ = sender.try_send(self.run.progress);
            }
        }
        (self.has_advanced, self.reported_at) = (false, Some(self.ops.world.now()));
        Ok(())
    }

    async fn commit_progress(&self, job: &HeldJob) -> Result<(), OpError> {
        let (lease, progress) = (job.lease, self.run.progress);
        commit(job, ReportProgress { lease, progress: Box::new(progress) }).await?;
        if self.has_advanced {
            let checkpoint = postcard::to_stdvec(&self.checkpoint).expect("it is plain data");
            let progress = Progress { done: progress.done_bytes, total: Some(progress.bytes) };
            let report = JobReport::Checkpoint { checkpoint, progress };
            match commit(job, Report { lease, report }).await {
                // With many thousands of backups it is too large, and the run cannot be resumed.
                Err(OpError::Refused(Refusal::Invalid { .. })) => {}
                result => result?,
            }
        }
        Ok(())
    }

    pub(super) async fn record(&mut self, finding: Finding) -> Result<(), OpError> {
        let is_new = match &finding {
            Finding::Backup(number, record) => {
                self.records.insert(*number, record.clone()).as_ref() != Some(record)
            }
            Finding::Gone(number) => self.records.remove(number).is_some(),
            Finding::Suspects(tags) => {
                std::mem::replace(&mut self.target.suspects, tags.clone()) != *tags
            }
            Finding::Totals(_) => true,
        };
        let Origin::Job(job) = self.origin else { return Ok(()) };
        if !is_new {
            return Ok(());
        }
        self.sequence += 1;
        let (lease, sequence) = (job.lease, self.sequence);
        commit(job, RecordFinding { lease, sequence, finding: Box::new(finding) }).await
    }

    pub(super) async fn record_totals(&mut self) -> Result<(), OpError> {
        self.record(Finding::Totals(self.run.totals)).await
    }
}

/// Waits for a leader, so that an election does not restart the attempt.
async fn commit(job: &HeldJob, command: impl TypedCommand + Clone) -> Result<(), OpError> {
    loop {
        let result = Box::pin(job.ops.propose_as_node(command.clone())).await.map(drop);
        if !matches!(result, Err(OpError::Unavailable { .. } | OpError::Unknown)) {
            return result;
        }
        job.ops.world.sleep(RETRY_PAUSE).await;
    }
}
