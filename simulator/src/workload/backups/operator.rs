//! A simulated operator who creates, verifies, prunes and deletes backups, and replaces the
//! recovery key that encrypts them. Every backup that is reported as complete or verified must
//! restore.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_types::v1::backups::{BackupRun, BackupStatus};
use api_types::v1::jobs::JobStatus;
use bytes::Bytes;
use node_assembly::backup::Source;
use node_base::Duration;
use node_base::crypto::SecretKey;
use serde_json::{Value, json};
use simulator_world::Chance;

use super::lost_file::LostFile;
use super::target::{MOUNT_POINT, SharedTarget, TargetFaults};
use super::{poll, restore_sample};
use crate::workload::manual_backups::{admin_request, restore};
use crate::workload::run_state::Actor;
use crate::workload::sample::Sample;

const ROUNDS: u8 = 4;
const DAMAGES_PER_ROUND: u32 = 2;
/// A recovery key is one repeated byte. The encryption workload counts from zero.
pub(in crate::workload) const FIRST_KEY: u8 = 100;

pub(in crate::workload) fn key(byte: u8) -> SecretKey {
    SecretKey::from_bytes([byte; 32])
}

pub(in crate::workload) fn key_with(fingerprint: &str) -> SecretKey {
    let key = (0..=u8::MAX).map(key).find(|it| it.fingerprint().to_string() == fingerprint);
    key.expect("every recovery key is a repeated byte")
}

pub(super) struct Operator {
    actor: Actor,
    chance: Chance,
    losses: Chance,
    target: Arc<SharedTarget>,
    /// The backups that were reported as complete or verified since the last damage, each with
    /// the recovery key of that time.
    restorable: BTreeMap<u32, SecretKey>,
    /// A new backup may reuse a damaged object, so only a verification proves it.
    has_lasting_damage: bool,
}

impl Operator {
    pub(super) fn new(actor: Actor) -> Self {
        let (cluster, seed) = (&actor.client.cluster, actor.range(0, u64::MAX));
        let target = Arc::new(SharedTarget::new(cluster.machine(), Chance::new(seed, "target")));
        cluster.sim().mount(Path::new(MOUNT_POINT), Arc::<SharedTarget>::clone(&target));
        let chance = Chance::new(seed, "backups");
        let losses = Chance::new(seed, "lost files");
        Self {
            actor,
            chance,
            losses,
            target,
            restorable: BTreeMap::new(),
            has_lasting_damage: false,
        }
    }

    pub(super) async fn work(mut self, mut sample: Option<Sample>) -> Option<()> {
        while Box::pin(self.schedule()).await.is_none() {
            self.actor.pause().await.then_some(())?;
        }
        for round in 1..=ROUNDS {
            let newest = Box::pin(self.wait_until_idle()).await?.runs.into_iter().next();
            if let Some(backup) =
                newest.filter(|it| it.state == JobStatus::Succeeded).and_then(|it| it.backup)
                && let Some(sample) = sample.take()
            {
                Box::pin(restore_sample(&self.actor, &sample, backup)).await;
            }
            if round == 1 && self.losses.happens(0.5) {
                Box::pin(self.lose_files()).await;
            }
            self.draw_faults();
            Box::pin(self.back_up()).await;
            Box::pin(self.maintain(round)).await;
            Box::pin(self.restore_one()).await;
            self.target.set_faults(TargetFaults::default());
            for _ in 0..DAMAGES_PER_ROUND {
                Box::pin(self.damage_and_verify()).await;
            }
            self.actor.pause().await.then_some(())?;
        }
        Some(())
    }

    /// Leaves neither a lost file nor an incomplete backup, which would fail every verification.
    async fn lose_files(&mut self) -> Option<()> {
        let mut files = Vec::new();
        Box::pin(self.lose_and_repair(&mut files)).await;
        for file in files {
            Box::pin(file.purge()).await;
        }
        Box::pin(self.back_up()).await;
        self.set_retention(3, None).await
    }

    /// Loses a file that a backup holds, removes as many backups as possible, and repairs the file.
    async fn lose_and_repair(&self, files: &mut Vec<LostFile>) -> Option<()> {
        let create = || Box::pin(LostFile::create(&self.actor, self.losses.range(0..u64::MAX)));
        self.set_retention(1, None).await?;
        if self.losses.happens(0.8) {
            // No backup has this file, so all further ones are incomplete.
            files.push(create().await?);
            files.last()?.destroy().await?;
        }
        files.push(create().await?);
        let file = files.last()?;
        Box::pin(self.run("backup", None)).await;
        let folder = PathBuf::from("before-loss");
        let recovery_key = Some(key_with(&self.status().await?.recovery_key_fingerprint?));
        self.target.copy_to(&folder);
        file.read_backup(&Source { folder, recovery_key, ..Source::default() }).await?;
        let holder = self.target.listed_backups().pop_last();
        file.destroy().await?;
        (!self.actor.shared.is_stopping()).then_some(())?;
        // A backup with a new key shares no content with earlier ones.
        let body = json!({"recovery_key": key(FIRST_KEY + ROUNDS + 1).to_text()});
        self.send("POST", "/encryption/rotate-root", body).await;
        Box::pin(self.run("backup", None)).await;
        let (kind, backup) = match self.losses.range(0..4) {
            0 => ("delete", holder),
            1 => {
                // A run applies the retention when it finds the target full.
                self.target
                    .set_faults(TargetFaults { files_left: Some(0), ..TargetFaults::default() });
                ("backup", None)
            }
            _ => ("prune", None),
        };
        Box::pin(self.run(kind, backup)).await;
        self.target.set_faults(TargetFaults::default());
        Box::pin(file.check_repair()).await
    }

    fn pick<T>(&self, mut items: impl ExactSizeIterator<Item = T>) -> Option<T> {
        let index = self.chance.range(0..items.len() as u64);
        items.nth(index as usize)
    }

    async fn send(&self, method: &str, path: &str, body: Value) -> Option<Bytes> {
        let node = self.pick(self.actor.client.cluster.nodes().into_iter())?;
        admin_request(&self.actor, node, method, path, body).await
    }

    async fn status(&self) -> Option<BackupStatus> {
        serde_json::from_slice(&self.send("GET", "/api/v1/cluster/backups", Value::Null).await?)
            .ok()
    }

    async fn wait_until_idle(&self) -> Option<BackupStatus> {
        let is_idle = |it: &BackupStatus| it.runs.iter().all(|run| run.finished_at.is_some());
        poll(&self.actor, || async { self.status().await.filter(is_idle) }).await
    }

    /// Saves the schedule, which starts the first backup.
    async fn schedule(&self) -> Option<()> {
        let needs_key = self.status().await?.recovery_key_fingerprint.is_none();
        self.set_retention(3, needs_key.then(|| key(FIRST_KEY))).await
    }

    async fn set_retention(&self, keep_last: u64, new_key: Option<SecretKey>) -> Option<()> {
        let schedule = json!({
            "target": {"location": MOUNT_POINT}, "recovery_key": new_key.map(|it| it.to_text()),
            "keep_last": keep_last, "keep_daily": 0, "keep_weekly": 0, "keep_monthly": 0,
            // Slow enough for faults and deletions to happen during a run.
            "bytes_per_second_max": self.actor.shared.file_bytes_max * 4,
        });
        self.send("PUT", "/api/v1/cluster/backups/schedule", schedule).await.map(drop)
    }

    fn draw_faults(&self) {
        let (chance, cluster) = (&self.chance, &self.actor.client.cluster);
        let until = cluster.machine().now().after(Duration::from_millis(chance.range(0..2_500)));
        let probability = if chance.happens(0.3) { 1.0 } else { 0.03 };
        let faults = TargetFaults {
            outage: chance.happens(0.3).then_some((until, probability)),
            files_left: chance.happens(0.3).then(|| chance.range(0..3)),
            listing_lag_ms_max: if chance.happens(0.4) { 2_000 } else { 0 },
        };
        cluster.note(format_args!("backup target: {faults:?}"));
        self.target.set_faults(faults);
    }

    /// Returns the run and the recovery key, if the run succeeds and the key stays the same.
    async fn run(&self, kind: &str, backup: Option<u32>) -> Option<(BackupRun, SecretKey)> {
        (!self.actor.shared.is_stopping()).then_some(())?;
        let fingerprint = Box::pin(self.wait_until_idle()).await?.recovery_key_fingerprint?;
        let body = json!({"kind": kind, "backup": backup});
        let started = self.send("POST", "/api/v1/cluster/backups/runs", body).await?;
        let started: BackupRun = serde_json::from_slice(&started).ok()?;
        let status = Box::pin(self.wait_until_idle()).await?;
        let run = status.runs.into_iter().find(|run| run.id == started.id)?;
        let BackupRun { backup, state, error, .. } = &run;
        self.actor
            .client
            .cluster
            .note(format_args!("backup run: {kind} {state:?} {backup:?} {error:?}"));
        let is_same_key = status.recovery_key_fingerprint? == fingerprint;
        let key = key_with(&fingerprint);
        (is_same_key && run.state == JobStatus::Succeeded).then_some((run, key))
    }

    async fn back_up(&mut self) -> Option<()> {
        let (run, key) = Box::pin(self.run("backup", None)).await?;
        if run.backup.is_none() {
            let text = format!("backup run {} is recorded as complete, but stored nothing", run.id);
            self.actor.shared.recorder.report_error(text);
        }
        self.restorable.insert(run.backup.filter(|_| !self.has_lasting_damage)?, key);
        Some(())
    }

    async fn maintain(&mut self, round: u8) -> Option<()> {
        match self.chance.range(0..4) {
            0 => {
                self.set_retention(self.chance.range(1..3), None).await?;
                Box::pin(self.run("prune", None)).await.map(drop)
            }
            1 => {
                let number = self.pick(self.target.listed_backups().into_iter().rev().skip(1))?;
                Box::pin(self.run("delete", Some(number))).await.map(drop)
            }
            2 if !self.actor.shared.is_stopping() => {
                let body = json!({"recovery_key": key(FIRST_KEY + round).to_text()});
                self.send("POST", "/encryption/rotate-root", body).await;
                Box::pin(self.verify()).await
            }
            _ => Box::pin(self.verify()).await,
        }
    }

    async fn verify(&mut self) -> Option<()> {
        let mut covered = self.target.listed_backups();
        let number = self.pick(covered.iter().copied()).filter(|_| self.chance.happens(0.3));
        if number.is_some() {
            covered.clear();
        }
        let (run, key) = Box::pin(self.run("verify", number)).await?;
        covered.extend(run.backup);
        self.restorable.extend(covered.into_iter().map(|number| (number, key.clone())));
        Some(())
    }

    async fn damage_and_verify(&mut self) -> Option<()> {
        let damage = self.target.damage()?;
        self.actor.client.cluster.note(format_args!("backup damage: {}", damage.path.display()));
        self.restorable.clear();
        Box::pin(self.verify()).await;
        Box::pin(self.restore_one()).await;
        if self.chance.happens(0.15) {
            self.has_lasting_damage = true;
        } else {
            self.target.undo(&damage);
        }
        Some(())
    }

    /// Restores one of the retained backups that must be restorable, with its key alone.
    async fn restore_one(&mut self) -> Option<()> {
        let retained = self.target.listed_backups();
        self.restorable.retain(|number, _| retained.contains(number));
        let (number, key) = self.pick(self.restorable.iter())?;
        let name = format!("scheduled-{}", self.actor.shared.next_serial());
        let folder = PathBuf::from(&name);
        self.target.copy_to(&folder);
        let recovery_key = Some(key.clone());
        let from = Source { folder, number: Some(*number), recovery_key, ..Source::default() };
        match Box::pin(restore(&self.actor, &name, &from)).await {
            Ok(()) => self.actor.client.cluster.note(format_args!("backup {number} restores")),
            Err(why) => self.actor.shared.recorder.report_error(format!(
                "backup {number} was reported as complete or verified, but does not restore: {why}"
            )),
        }
        Some(())
    }
}
