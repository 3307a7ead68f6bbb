//! One attempt at a run: its state, and how it commits progress and findings.

use std::collections::BTreeMap;

use api_ops::OpError;
use api_ops::jobs::HeldJob;
use node_base::{Duration, feature};
use node_world::Instant;
use raft_meta::command::JobReport;
use raft_meta::command::backup::{Finding, RecordFinding, ReportProgress};
use raft_meta::command::job::Report;
use raft_meta::query::{self, backup};
use raft_meta::table::backup::{BackupRecord, BackupRun, BackupSchedule, TargetState};
use raft_meta::table::job::Progress;
use raft_meta::{Reader, Refusal, TypedCommand};
use serde::{Deserialize, Serialize};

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

pub(super) struct Attempt<'a> {
    pub(super) backups: &'a Backups,
    pub(super) job: &'a HeldJob,
    pub(super) run: BackupRun,
    pub(super) schedule: BackupSchedule,
    pub(super) target: TargetState,
    pub(super) records: BTreeMap<u32, BackupRecord>,
    pub(super) checkpoint: Checkpoint,
    /// Whether the run has come further since its last checkpoint. Saving one resets the job's
    /// failed attempts, so work that is only repeated must not count.
    pub(super) has_advanced: bool,
    pub(super) is_repeating: bool,
    /// False below `feature::BACKUP_FINDINGS`, where findings last only for this attempt.
    pub(super) keeps_findings: bool,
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
    pub(super) async fn load(backups: &'a Backups, job: &'a HeldJob) -> Result<Self, OpError> {
        let checkpoint = job.read().await?.checkpoint;
        let read = |tables: &dyn Reader| {
            let found = backup::current_run(tables)?.zip(backup::schedule(tables)?);
            let level = query::level::active(tables)?;
            Ok((found, backup::target_state(tables)?, backup::records(tables)?, level))
        };
        let (found, target, records, level) = job.ops.read_linearizable(read).await?;
        let found = found.filter(|((_, run), _)| run.job == job.lease.job);
        let ((_, run), schedule) = found.ok_or(Refusal::LeaseLost)?;
        Ok(Self {
            paced: (job.ops.world.now(), run.progress.copied_bytes + run.progress.verified_bytes),
            checkpoint: postcard::from_bytes(&checkpoint).unwrap_or_default(),
            keeps_findings: level >= feature::BACKUP_FINDINGS,
            has_advanced: false,
            is_repeating: false,
            ownership: Ownership::Own,
            reported_at: None,
            sequence: 0,
            backups,
            job,
            run,
            schedule,
            target,
            records,
        })
    }

    /// Reports progress when it is due, and waits as long as the rate limit requires.
    pub(super) async fn pace(&mut self) -> Result<(), OpError> {
        let ops = &self.job.ops;
        let bytes = self.run.progress.copied_bytes + self.run.progress.verified_bytes;
        let (since, sent) = (self.paced.0, bytes.saturating_sub(self.paced.1));
        loop {
            if self.reported_at.is_none_or(|at| ops.world.now().since(at) >= REPORT_EVERY) {
                self.report().await?;
            }
            let schedule = ops.read_local(backup::schedule).await?;
            let rate = schedule.and_then(|schedule| schedule.policy.bytes_per_second_max);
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

    /// Commits the progress. It fails if the run was cancelled or taken over.
    pub(super) async fn report(&mut self) -> Result<(), OpError> {
        let (lease, progress) = (self.job.lease, self.run.progress);
        commit(self.job, ReportProgress { lease, progress: Box::new(progress) }).await?;
        if self.has_advanced {
            let checkpoint = postcard::to_stdvec(&self.checkpoint).expect("it is plain data");
            let progress = Progress { done: progress.done_bytes, total: Some(progress.bytes) };
            let report = JobReport::Checkpoint { checkpoint, progress };
            match commit(self.job, Report { lease, report }).await {
                // With many thousands of backups it is too large, and the run cannot be resumed.
                Err(OpError::Refused(Refusal::Invalid { .. })) => {}
                result => result?,
            }
        }
        (self.has_advanced, self.reported_at) = (false, Some(self.job.ops.world.now()));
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
        if !is_new || !self.keeps_findings {
            return Ok(());
        }
        self.sequence += 1;
        let (lease, sequence) = (self.job.lease, self.sequence);
        commit(self.job, RecordFinding { lease, sequence, finding: Box::new(finding) }).await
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
