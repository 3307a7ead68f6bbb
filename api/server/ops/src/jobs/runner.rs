//! Claims jobs and runs their workers.
//!
//! Usually only the leader claims, but a holder keeps its jobs when leadership moves. Without
//! active jobs the runner only reads the local metadata and proposes nothing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use node_base::{Duration, JobId};
use node_world::{Instant, Task};
use raft_meta::command::job::{BULK_JOB, Claim, Start};
use raft_meta::command::{JobLease, JobReport, LeaseStatus};
use raft_meta::table::job::Job;
use raft_meta::{Refusal, query};

use super::COMMAND_ROWS_MAX;
use super::worker::{self, HeldJob, Worker};
use crate::call::Ops;
use crate::error::OpError;
use crate::loops::LoopMonitor;
use crate::settings::BackgroundSettings;

/// Jobs that one node runs at the same time. Others stay queued.
const HELD_MAX: usize = 16;
/// The shortest time between two scans for jobs, however many commands are applied.
const SCAN_PAUSE: Duration = Duration::from_millis(50);
/// The wait before a step is repeated while the cluster is unavailable.
const UNAVAILABLE_PAUSE: Duration = Duration::from_millis(250);

/// A node's job runner. Dropping it stops all work; another node then takes the jobs over.
pub struct JobRunner {
    _task: AbortOnDrop,
}

impl JobRunner {
    /// Starts running the built-in kinds of job, and those of `more` workers.
    pub fn start(ops: &Ops, settings: &BackgroundSettings, more: Vec<Arc<dyn Worker>>) -> Self {
        ops.jobs().set_job_step_rows(settings.rows_per_command.clamp(1, COMMAND_ROWS_MAX));
        let scheduler = Scheduler {
            ops: ops.clone(),
            workers: worker::built_in().into_iter().chain(more).collect(),
            held: BTreeMap::new(),
            observed: BTreeMap::new(),
            started: BTreeMap::new(),
        };
        let round = Duration::from_millis(settings.round_ms);
        Self { _task: AbortOnDrop(ops.world.spawn(scheduler.run(round))) }
    }
}

struct AbortOnDrop(Task<()>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// A job that this node is running.
struct Running {
    _task: AbortOnDrop,
    has_ended: Arc<AtomicBool>,
}

struct Scheduler {
    ops: Ops,
    workers: Vec<Arc<dyn Worker>>,
    held: BTreeMap<JobId, Running>,
    /// Each active job's revision, and when this node first saw it.
    observed: BTreeMap<JobId, (u64, Instant)>,
    /// When this node last started a system job of each kind.
    started: BTreeMap<&'static str, Instant>,
}

impl Scheduler {
    async fn run(mut self, round: Duration) {
        let monitor = LoopMonitor::new(&self.ops, "jobs");
        loop {
            let applied = self.ops.raft.applied();
            let is_leader = self.ops.raft.status().is_leader;
            let mut workers = self.workers.clone();
            workers.retain(|worker| worker.runs_here(is_leader));
            if workers.is_empty() {
                self.ops.world.sleep(round).await;
                continue;
            }
            monitor.report(self.scan(&workers).await);
            // A new job arrives with a command; an expired lease or backoff only with time.
            let _ = self.ops.world.within(round, self.ops.raft.applied_after(applied)).await;
            self.ops.world.sleep(SCAN_PAUSE).await;
        }
    }

    async fn scan(&mut self, workers: &[Arc<dyn Worker>]) -> Result<(), OpError> {
        self.held.retain(|_, running| !running.has_ended.load(Ordering::Relaxed));
        let candidates = workers.to_vec();
        let read = self.ops.read_local(move |tables| {
            let mut wanted = Vec::new();
            for worker in candidates {
                wanted.extend(worker.is_wanted(tables)?.then_some(worker));
            }
            Ok((query::job::active(tables)?, wanted))
        });
        let (active, wanted) = read.await?;
        self.observed.retain(|id, _| active.iter().any(|(other, _)| other == id));
        for (id, job) in &active {
            match self.claim(*id, job, workers).await {
                Ok(()) | Err(OpError::Refused(Refusal::LeaseLost)) => {}
                Err(error) => return Err(error),
            }
        }
        for worker in wanted {
            let (kind, now) = (worker.kind(), self.ops.world.now());
            if active.iter().all(|(_, job)| job.kind != kind)
                && self.started.get(kind).is_none_or(|at| now.since(*at) >= worker.restart_pause())
            {
                let start = Start { kind: kind.to_owned(), tenant: None, checkpoint: Vec::new() };
                self.ops.propose_as_node(start).await?;
                self.started.insert(kind, now);
            }
        }
        Ok(())
    }

    /// Claims the job and starts its worker, if the job is due and this node has capacity.
    async fn claim(
        &mut self,
        id: JobId,
        job: &Job,
        workers: &[Arc<dyn Worker>],
    ) -> Result<(), OpError> {
        let now = self.ops.world.now();
        let observed = self.observed.entry(id).or_insert((job.revision, now));
        if observed.0 != job.revision {
            *observed = (job.revision, now);
        }
        let is_stalled = now.since(observed.1) >= job.claimable_at.since(job.updated_at);
        let is_due = is_stalled
            || job.holder == Some(self.ops.node)
            || self.ops.world.wall() >= job.claimable_at;
        // A bulk job can wait for a subtree job, so those must never take all places.
        let held_max = if job.kind == BULK_JOB { HELD_MAX / 2 } else { HELD_MAX };
        if !is_due || self.held.contains_key(&id) || self.held.len() >= held_max {
            return Ok(());
        }
        let Some(worker) = workers.iter().find(|worker| worker.kind() == job.kind) else {
            return Ok(());
        };
        let stalled_at = is_stalled.then_some(job.revision);
        let fence = self.ops.propose_as_node(Claim { job: id, stalled_at }).await?;
        tracing::info!(job = %id, kind = job.kind, fence, "claimed a job");
        let held = HeldJob { ops: self.ops.clone(), lease: JobLease { job: id, fence } };
        let has_ended = Arc::new(AtomicBool::new(false));
        let (worker, ended) = (Arc::clone(worker), Arc::clone(&has_ended));
        let task = self.ops.world.spawn(async move {
            hold(&*worker, &held).await;
            ended.store(true, Ordering::Relaxed);
        });
        self.held.insert(id, Running { _task: AbortOnDrop(task), has_ended });
        Ok(())
    }
}

/// The pause after a step that lacked the encryption key. It does not count as a failure.
const KEY_PAUSE: Duration = Duration::from_secs(2);

/// Runs a job's steps until its lease is released or lost.
async fn hold(worker: &dyn Worker, job: &HeldJob) {
    loop {
        let result = tokio::select! {
            biased;
            result = worker.step(job) => result,
            () = renew(job) => return,
        };
        match result {
            Ok(LeaseStatus::Held) => {}
            Ok(LeaseStatus::Released) | Err(OpError::Refused(Refusal::LeaseLost)) => return,
            Err(OpError::Unavailable { .. } | OpError::Unknown) => {
                job.ops.world.sleep(UNAVAILABLE_PAUSE).await;
            }
            Err(OpError::KeyUnavailable(_)) => {
                job.ops.world.sleep(KEY_PAUSE).await;
                if let Err(OpError::Refused(_)) | Ok(LeaseStatus::Released) =
                    job.report(JobReport::Alive).await
                {
                    return;
                }
            }
            Err(error) => {
                let (id, kind) = (job.lease.job, worker.kind());
                tracing::warn!(job = %id, kind, %error, "a job step failed");
                let failed = JobReport::Failed { message: error.to_string(), is_retryable: true };
                // Without the report the job is claimed again, only without a backoff.
                let _ = job.report(failed).await;
                return;
            }
        }
    }
}

/// Renews the lease during a long step. Returns when the lease is lost.
async fn renew(job: &HeldJob) {
    loop {
        job.ops.world.sleep(JobLease::DURATION / 3).await;
        if let Err(OpError::Refused(Refusal::LeaseLost)) = job.report(JobReport::Alive).await {
            return;
        }
    }
}
