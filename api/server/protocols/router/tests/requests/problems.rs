//! Problems that take minutes or days to arise, in simulated time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api_ops::jobs::{HeldJob, JobRunner, Worker};
use api_ops::meta::command::backup::{CancelRun, SetPaused, SetSchedule, StartRun};
use api_ops::meta::command::job::Start;
use api_ops::meta::command::{JobReport, LeaseStatus};
use api_ops::meta::table::backup::{BackupPolicy, RunKind, VerificationMode};
use api_ops::{Authority, BackgroundSettings, OpError};
use futures_util::future::BoxFuture;
use node_base::Duration;
use node_base::crypto::SecretKey;
use serde_json::json;

use super::metrics::scrape;
use crate::fixture::{Fixture, run};

pub(super) async fn has_problem(fixture: &Fixture, kind: &str) -> bool {
    let sample = format!("scaidrive_problems{{kind=\"{kind}\"");
    let text = scrape(fixture).await;
    !text.lines().find(|line| line.starts_with(&sample)).expect(kind).ends_with(" 0")
}

#[derive(Default)]
struct BrokenWorker {
    is_repaired: AtomicBool,
}

impl Worker for BrokenWorker {
    fn kind(&self) -> &'static str {
        "broken"
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            match self.is_repaired.load(Ordering::Relaxed) {
                true => job.report(JobReport::Succeeded).await,
                false => Err(OpError::DrivesFull),
            }
        })
    }
}

#[test]
fn a_job_is_reported_while_it_fails_and_until_it_is_repeated() {
    run(|fixture| async move {
        let (ops, worker) = (&fixture.state.ops, Arc::new(BrokenWorker::default()));
        let workers = vec![Arc::clone(&worker) as Arc<dyn Worker>];
        let _runner = JobRunner::start(ops, &BackgroundSettings::default(), workers);
        let start = || Start { kind: "broken".to_owned(), tenant: None, checkpoint: Vec::new() };
        ops.propose_as_node(start()).await.unwrap();
        for (seconds, kind) in [(20, "job_failing"), (600, "job_failed")] {
            assert!(!has_problem(&fixture, kind).await, "{kind}");
            fixture.world.sleep(Duration::from_secs(seconds)).await;
            assert!(has_problem(&fixture, kind).await, "{kind}");
        }
        worker.is_repaired.store(true, Ordering::Relaxed);
        ops.propose_as_node(start()).await.unwrap();
        fixture.world.sleep(Duration::from_secs(5)).await;
        for kind in ["job_failing", "job_failed"] {
            assert!(!has_problem(&fixture, kind).await, "{kind}");
        }
    });
}

#[test]
fn a_backup_that_no_node_starts_is_overdue() {
    run(|fixture| async move {
        let policy = BackupPolicy {
            interval_minutes: 5,
            minute_of_day: 0,
            keep_last: 1,
            keep_daily: 0,
            keep_weekly: 0,
            keep_monthly: 0,
            bytes_per_second_max: None,
            verification: VerificationMode::None,
        };
        let target = serde_json::from_value(json!({"location": "/backups"})).unwrap();
        let ops = &fixture.state.ops;
        ops.keys()
            .create_backup_root(Authority::Operator, SecretKey::from_bytes([1; 32]))
            .await
            .unwrap();
        ops.propose_as_node(SetSchedule { target, policy }).await.unwrap();
        ops.propose_as_node(CancelRun {}).await.unwrap();
        assert!(!has_problem(&fixture, "backup_overdue").await);
        fixture.world.sleep(Duration::from_secs(21 * 60)).await;
        assert!(has_problem(&fixture, "backup_overdue").await);
        ops.propose_as_node(SetPaused { is_paused: true }).await.unwrap();
        assert!(has_problem(&fixture, "backup_paused").await);
        assert!(has_problem(&fixture, "backup_overdue").await);
        ops.propose_as_node(StartRun { kind: RunKind::Backup }).await.unwrap();
        assert!(!has_problem(&fixture, "backup_overdue").await);
    });
}
