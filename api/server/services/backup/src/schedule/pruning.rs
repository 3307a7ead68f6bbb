//! Deletes backups during a run. It writes nothing to the target, so it works when that is full.

use raft_meta::command::JobReport;
use raft_meta::command::backup::Finding;
use raft_meta::query::{backup, chunk, clock};
use raft_meta::table::backup::{BackupPolicy, BackupRecord, RunKind};

use super::attempt::{Attempt, give_up};
use crate::error::{RepositoryError, Result};
use crate::repository::{KnownDamage, LastCopy, PrunePlan, Repository, Retention, Suspects};
use crate::service::Backups;

/// The lost chunks that pruning holds in memory. With more, it keeps backups as a precaution.
const LOST_CHUNKS_MAX: usize = 100_000;

fn retention_of(policy: BackupPolicy) -> Retention {
    Retention {
        last: policy.keep_last,
        daily: policy.keep_daily,
        weekly: policy.keep_weekly,
        monthly: policy.keep_monthly,
    }
}

impl Backups {
    async fn known_damage(&self, suspects: Option<Suspects>) -> Result<KnownDamage> {
        let page = self.ops.read_linearizable(|it| chunk::lost(it, None, LOST_CHUNKS_MAX)).await?;
        let referenced = page.chunks.into_iter().filter(|(.., row)| row.references > 0);
        let lost = referenced.map(|(tenant, hash, _)| (tenant, hash)).collect();
        Ok(KnownDamage { lost, lost_after: page.next, suspects })
    }

    /// Returns the expired backups that pruning keeps. The caller authorizes it.
    ///
    /// # Errors
    /// If no backups are scheduled, or the target or the keys are unavailable.
    pub async fn last_copies(&self) -> Result<Vec<LastCopy>> {
        let repository = Box::pin(self.repository()).await?;
        let owner = self.targets.owner(None).await?;
        let retention = retention_of(self.schedule().await?.policy);
        let records = self.ops.read_linearizable(backup::records).await?;
        let suspects = self.ops.read_local(backup::target_state).await?.suspects;
        let mut expired = Box::pin(repository.expired(owner, retention, &records)).await?;
        let damage = self.known_damage(Some(suspects)).await?;
        Box::pin(repository.keep_last_copies(&mut expired, &damage)).await
    }
}

impl Attempt<'_> {
    /// Runs `backup prune` or `backup delete`.
    pub(super) async fn prune_on_request(&mut self) -> Result<JobReport> {
        if let Some(reason) = self.backups.missing_claim(&self.schedule.target).await? {
            return Ok(give_up(reason));
        }
        let Some(report) = Box::pin(self.prune()).await? else {
            let message = "files are being restored from the backups; try again afterwards";
            return Ok(give_up(message.to_owned()));
        };
        self.recheck().await?;
        Ok(report)
    }

    /// Applies the retention as part of a backup, unless the clock or a restore forbids it.
    pub(super) async fn prune_if_safe(&mut self) -> Result<JobReport> {
        let (ops, now) = (self.ops, self.ops.world.wall());
        // A run without a schedule keeps a number of backups, whatever the date.
        if self.is_scheduled()
            && ops.read_linearizable(move |tables| clock::problem(tables, now)).await?.is_some()
        {
            return Ok(JobReport::Succeeded);
        }
        Ok(Box::pin(self.prune()).await?.unwrap_or(JobReport::Succeeded))
    }

    /// Returns `None` if files are being restored.
    async fn prune(&mut self) -> Result<Option<JobReport>> {
        self.run.totals.is_pruning = true;
        self.record_totals().await?;
        let result = match self.ops.read_linearizable(backup::is_restoring).await? {
            true => Ok(None),
            false => Box::pin(self.delete_expired()).await.map(Some),
        };
        self.run.totals.is_pruning = false;
        self.record_totals().await?;
        result
    }

    async fn plan(&self, repository: &Repository) -> Result<PrunePlan> {
        let owner = self.backups.targets.owner(None).await?;
        let mut plan = PrunePlan::default();
        if let RunKind::Delete(number) = self.run.kind {
            plan.expired.insert(number);
        } else {
            // The retention may have been extended while the backup ran.
            let policy = if self.is_scheduled() {
                self.backups.schedule().await?.policy
            } else {
                self.schedule.policy
            };
            plan.expired = repository.expired(owner, retention_of(policy), &self.records).await?;
        }
        plan.known = self.records.iter().filter(|it| !it.1.is_expired).map(|it| *it.0).collect();
        if self.run.kind == RunKind::Prune {
            repository.abandon_uploads(&mut plan).await?;
        }
        Ok(plan)
    }

    async fn delete_expired(&mut self) -> Result<JobReport> {
        let repository = self.backups.targets.repository(&self.schedule.target).await?;
        let mut plan = Box::pin(self.plan(&repository)).await?;
        // Until the first backup has ended, a target may have damage that no run has looked for.
        let is_recorded = self.is_scheduled() && self.target.turn > 0;
        let suspects =
            is_recorded.then(|| &self.target.suspects | &self.checkpoint.cursor.suspects);
        let damage = self.backups.known_damage(suspects).await?;
        self.last_copies_kept = 0;
        for kept in Box::pin(repository.keep_last_copies(&mut plan.expired, &damage)).await? {
            if matches!(self.run.kind, RunKind::Delete(_)) {
                return Ok(give_up(kept.to_string()));
            }
            tracing::warn!(backup = kept.number, reason = %kept, "an expired backup is kept");
            self.last_copies_kept += 1;
        }
        repository.keep_last_uploads(&mut plan, &damage).await?;
        // If the lease still holds, the plan is for this location, and no later run has begun.
        self.report().await?;
        for number in &plan.expired {
            if let Some(record) = self.records.get(number).cloned() {
                let record = BackupRecord { is_expired: true, ..record };
                self.record(Finding::Backup(*number, record)).await?;
            }
        }
        let (pruned, error) = Box::pin(repository.execute(&plan)).await?;
        for number in &pruned.removed {
            self.record(Finding::Gone(*number)).await?;
        }
        self.run.progress.removed_backups += pruned.removed.len() as u64;
        self.run.progress.stored_bytes = Some(pruned.stored_bytes);
        self.run.totals.freed_bytes += pruned.freed_bytes;
        self.run.totals.retained_bytes = pruned.retained_bytes;
        self.report().await?;
        Ok(match (error, self.run.kind) {
            (Some(error), _) => give_up(self.deletion_failure(&error)),
            (None, RunKind::Delete(number)) if pruned.removed.is_empty() => give_up(format!(
                "backup {number} is locked in the target; delete it when its lock has expired"
            )),
            (None, _) => JobReport::Succeeded,
        })
    }

    fn deletion_failure(&self, error: &RepositoryError) -> String {
        match self.run.progress.snapshot {
            Some((number, _)) => {
                format!("backup {number} is stored, but pruning is incomplete: {error}")
            }
            None => format!("pruning is incomplete: {error}"),
        }
    }
}
