//! Verifies the retained backups during a run, and records the result for each.

use std::collections::BTreeSet;

use raft_meta::command::JobReport;
use raft_meta::command::backup::Finding;
use raft_meta::table::backup::{BackupDamage, DAY_MINUTES, RunKind, VerificationMode};
use serde::{Deserialize, Serialize};

use super::attempt::{Attempt, Ownership, give_up};
use super::disappearance;
use crate::error::{RepositoryError, Result};
use crate::repository::{Coverage, Scope, Verdict, Verifier};

/// The backups that an error message names.
const NAMED_MAX: usize = 10;

/// The verdicts of a run so far.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Tally {
    pub(super) damaged: BTreeSet<u32>,
    /// Of the last backup that was found damaged.
    reason: String,
    /// The newest backup that was written without chunks that the cluster had lost, and how many.
    incomplete: Option<(u32, u64)>,
}

impl Attempt<'_> {
    pub(super) fn damage_message(&self) -> Option<String> {
        let tally = &self.checkpoint.tally;
        let named: Vec<_> = tally.damaged.iter().take(NAMED_MAX).map(u32::to_string).collect();
        let subject = match (tally.damaged.len(), named.join(", ")) {
            (0, _) => return None,
            (1, number) => format!("backup {number} is"),
            (..=NAMED_MAX, numbers) => format!("backups {numbers} are"),
            (count, numbers) => format!("backups {numbers} and {} more are", count - NAMED_MAX),
        };
        let advice = match self.ownership {
            Ownership::Own if !self.is_scheduled() => "run the command again with --repair",
            Ownership::Own => {
                "repair what the cluster still has with `scaidrived backup run`; `scaidrived \
                 backup delete` removes what stays damaged"
            }
            Ownership::Foreign => {
                "choose a new target with `scaidrived backup schedule --to`; only the cluster that \
                 wrote these backups can repair or delete them"
            }
        };
        Some(format!("{subject} damaged ({}); check the storage, and {advice}", tally.reason))
    }

    /// Returns how much of the retained backups a backup run reads.
    pub(super) async fn coverage(&self) -> Result<Coverage> {
        // Leaving a target discards its findings, so the backups in a new one may be damaged.
        if self.target.turn == 0 {
            let repository = self.backups.targets.repository(&self.schedule.target).await?;
            let entries = repository.list().await?;
            if entries.iter().any(|entry| !self.records.contains_key(&entry.number)) {
                return Ok(Coverage::All);
            }
        }
        Ok(self.scheduled_coverage())
    }

    fn scheduled_coverage(&self) -> Coverage {
        let policy = self.schedule.policy;
        match policy.verification {
            // A verification found damage, but there is no record of where.
            _ if self.schedule.needs_repair && self.records.is_empty() => Coverage::All,
            VerificationMode::None => Coverage::None,
            VerificationMode::Full => Coverage::All,
            VerificationMode::Rolling => {
                let minutes = self.target.verification_days(&self.schedule.target) * DAY_MINUTES;
                match minutes / policy.interval_minutes {
                    0 | 1 => Coverage::All,
                    period => Coverage::Slice { turn: self.target.turn, period },
                }
            }
        }
    }

    pub(super) async fn verify(&mut self, number: Option<u32>) -> Result<JobReport> {
        match self.backups.missing_claim(&self.schedule.target).await {
            Ok(Some(reason)) => return Ok(give_up(reason)),
            Ok(None) => {}
            Err(RepositoryError::OtherOwner { .. }) => self.ownership = Ownership::Foreign,
            Err(error) => return Err(error),
        }
        Box::pin(self.check(number, Coverage::All)).await?;
        let (tally, target) = (&self.checkpoint.tally, self.schedule.target.location.clone());
        match (self.damage_message(), tally.incomplete, number) {
            (Some(message), ..) => Ok(give_up(message)),
            (_, Some((number, lost)), _) => Ok(give_up(format!(
                "backup {number} lacks {lost} chunks that the cluster had lost; once a later \
                 backup is complete, `scaidrived backup delete {number}` removes it"
            ))),
            _ if self.run.totals.checked_backups > 0 => Ok(JobReport::Succeeded),
            (.., Some(number)) => Err(RepositoryError::Unknown { target, number }),
            (.., None) => Err(RepositoryError::Empty { target }),
        }
    }

    /// Reads the packs that are due and that this run has not read yet.
    pub(super) async fn read_packs(
        &mut self,
        snapshot: Option<u32>,
        coverage: Coverage,
    ) -> Result<Verifier> {
        let repository = self.backups.open_with_recovery_key(&self.schedule.target).await?;
        let scope = Scope { snapshot, coverage, suspects: self.target.suspects.clone() };
        let mut verifier =
            Box::pin(Verifier::plan(&repository, scope, &mut self.checkpoint.cursor)).await?;
        while verifier.read_pack(&mut self.checkpoint.cursor).await? {
            self.note_step(&verifier).await?;
        }
        self.add_suspects().await?;
        Ok(verifier)
    }

    /// Verifies one backup or all, and records the verdicts.
    pub(super) async fn check(&mut self, only: Option<u32>, coverage: Coverage) -> Result<()> {
        let mut verifier = Box::pin(self.read_packs(only, coverage)).await?;
        while verifier.has_snapshots() {
            if let Some(verdict) = verifier.read_snapshot(&mut self.checkpoint.cursor).await? {
                // First, or a cancelled run could leave a mark that the next one clears unread.
                self.add_suspects().await?;
                self.record_verdict(verdict, coverage).await?;
            }
            self.note_step(&verifier).await?;
        }
        let (mut absent, mut missing) = (self.records.clone(), 0);
        absent
            .retain(|it, _| !verifier.numbers.contains(it) && only.is_none_or(|only| only == *it));
        for (number, record) in absent {
            if record.is_expired || self.ownership == Ownership::Foreign {
                self.record(Finding::Gone(number)).await?;
                continue;
            }
            let damage = Some(disappearance(&self.schedule.target));
            self.record_verdict(Verdict { number, info: None, damage }, coverage).await?;
            missing += 1;
        }
        if verifier.knows_all_packs && missing == 0 {
            self.record(Finding::Suspects(self.checkpoint.cursor.suspects.clone())).await?;
        }
        self.run.totals.checked_backups = verifier.numbers.len() as u64 + missing;
        self.run.totals.damaged_backups = self.checkpoint.tally.damaged.len() as u64;
        self.record_totals().await?;
        Ok(self.report().await?)
    }

    /// Checks the suspects after pruning, which may have removed the only intact copy of a chunk.
    pub(super) async fn recheck(&mut self) -> Result<()> {
        if self.target.suspects.is_empty() && self.checkpoint.tally.damaged.is_empty() {
            return Ok(());
        }
        self.checkpoint.rewind_snapshots();
        // This repeats work in every attempt, so it must not earn further attempts.
        self.is_repeating = true;
        Box::pin(self.check(None, Coverage::None)).await
    }

    async fn add_suspects(&mut self) -> Result<()> {
        let all = &self.target.suspects | &self.checkpoint.cursor.suspects;
        Ok(self.record(Finding::Suspects(all)).await?)
    }

    async fn record_verdict(&mut self, verdict: Verdict, coverage: Coverage) -> Result<()> {
        let Verdict { number, info, damage } = verdict;
        let (tally, progress) = (&mut self.checkpoint.tally, &mut self.run.progress);
        let mut record = self.records.get(&number).cloned().unwrap_or_default();
        if let Some(BackupDamage { chunks, reason }) = &damage {
            tracing::error!(backup = number, chunks, reason, "a backup is damaged");
            tally.damaged.insert(number);
            tally.reason.clone_from(reason);
            // Backups share chunks, so a sum would count them repeatedly.
            progress.damaged_chunks = progress.damaged_chunks.max(*chunks);
            record.verified_at = None;
        } else if let Some(info) = info.filter(|info| info.lost_chunks > 0) {
            tally.incomplete = Some((number, info.lost_chunks));
        } else if coverage == Coverage::All {
            record.verified_at = Some(self.run.started_at);
        }
        (record.created_at, record.damage) = (info.map(|it| it.at).or(record.created_at), damage);
        Ok(self.record(Finding::Backup(number, record)).await?)
    }

    async fn note_step(&mut self, verifier: &Verifier) -> Result<()> {
        let progress = &mut self.run.progress;
        progress.verified_bytes = self.checkpoint.cursor.verified_bytes;
        if let (RunKind::Verify(_), Some(info)) = (self.run.kind, verifier.newest) {
            let done = u128::from(info.chunk_bytes) * u128::from(verifier.done_bytes);
            let done = done.checked_div(verifier.due_bytes.into());
            progress.done_bytes = done.map_or(info.chunk_bytes, |done| done as u64);
            progress.snapshot = Some((info.number, info.at));
            (progress.chunks, progress.bytes) = (info.chunks, info.chunk_bytes);
            progress.lost_chunks = self.checkpoint.tally.incomplete.map_or(0, |(_, lost)| lost);
        }
        self.has_advanced = !self.is_repeating;
        Ok(self.pace().await?)
    }
}
