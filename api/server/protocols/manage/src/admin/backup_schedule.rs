//! Scheduled backups.

use api_backup::{RepositoryError, SnapshotEntry};
use api_http::error::ApiError;
use api_ops::meta::command::backup::{StartPruning, StartRun};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::backup::RunKind;
use api_ops::meta::{Refusal, TypedCommand, query};
use api_ops::{Authority, OpError};
use api_types::v1::backups::{
    BackupRun, BackupRunKind, BackupSchedule, BackupSnapshotList, BackupStatus, StartBackupRun,
};
use api_types::v1::error::ErrorCode;
use axum::Json;
use node_base::crypto::SecretKey;

use crate::present::backup as present;
use crate::state::ApiState;

type Reply<T> = Result<Json<T>, ApiError>;

fn explain(error: OpError) -> ApiError {
    match error {
        OpError::Refused(Refusal::Invalid { field, .. }) if field == ["schedule"] => {
            let message = "No backups are scheduled. Set them up in the console, or with \
                           `scaidrived backup schedule`.";
            ApiError::new(ErrorCode::NotConfigured, message)
        }
        OpError::Refused(Refusal::AlreadyExists) => {
            let message =
                "A backup, verification or deletion is running. Wait for it, or cancel it.";
            ApiError::new(ErrorCode::AlreadyRunning, message)
        }
        error => error.into(),
    }
}

pub(crate) async fn status(state: ApiState, authority: Authority<'_>) -> Reply<BackupStatus> {
    Ok(Json(present::status(state.backups.status(authority).await?)))
}

pub(crate) async fn set(
    state: ApiState,
    authority: Authority<'_>,
    schedule: BackupSchedule,
) -> Reply<BackupStatus> {
    state.backups.authorize(authority).await?;
    let policy = present::policy(&schedule)?;
    let key = schedule.recovery_key.map(|text| SecretKey::from_text(text.0.as_bytes())).transpose();
    let key =
        key.map_err(|error| ApiError::invalid("body", &["recovery_key"], error.to_string()))?;
    let days = schedule.verification_days;
    Box::pin(state.backups.set_schedule(authority, &schedule.target, policy, days, key)).await?;
    status(state, authority).await
}

pub(crate) async fn change(
    state: ApiState,
    authority: Authority<'_>,
    command: impl TypedCommand<Output = ()>,
) -> Reply<BackupStatus> {
    state.backups.authorize(authority).await?;
    state.ops.propose_as(authority, command).await.map_err(explain)?;
    status(state, authority).await
}

pub(crate) async fn start(
    state: ApiState,
    authority: Authority<'_>,
    request: StartBackupRun,
) -> Reply<BackupRun> {
    state.backups.authorize(authority).await?;
    let StartBackupRun { kind, backup } = request;
    let invalid = |reason| Err(ApiError::invalid("body", &["backup"], reason));
    match (kind, backup) {
        (BackupRunKind::Backup | BackupRunKind::Prune, Some(_)) => {
            return invalid("applies only to a verification or a deletion");
        }
        (BackupRunKind::Delete, None) => return invalid("is required for a deletion"),
        (_, None) => {}
        // A mistyped number must not raise the alert for a failed verification.
        (_, Some(number)) => {
            let entries = list(&state).await?;
            let records = state.ops.read_linearizable(query::backup::records).await?;
            if entries.iter().all(|it| it.number != number) && !records.contains_key(&number) {
                let message = format!("The target holds no backup {number}.");
                return Err(ApiError::new(ErrorCode::NotFound, message));
            }
            if kind == BackupRunKind::Delete && entries.last().map(|it| it.number) == backup {
                return invalid("is the newest, on which the next one builds; run a backup first");
            }
        }
    }
    let start = |kind| state.ops.propose_as(authority, StartRun { kind });
    let started = match kind {
        BackupRunKind::Backup => start(RunKind::Backup).await,
        BackupRunKind::Verify => start(RunKind::Verify(backup)).await,
        BackupRunKind::Prune | BackupRunKind::Delete => {
            state.ops.propose_as(authority, StartPruning { backup }).await
        }
    };
    let job = started.map_err(explain)?;
    let run = state.backups.status(authority).await?.runs.into_iter().find(|run| run.job == job);
    Ok(Json(present::run(run.ok_or_else(|| ApiError::not_found(ResourceKind::Job))?)))
}

pub(crate) async fn snapshots(
    state: ApiState,
    authority: Authority<'_>,
) -> Reply<BackupSnapshotList> {
    state.backups.authorize(authority).await?;
    let inventory = Box::pin(state.backups.inventory()).await;
    let (entries, records) = inventory.map_err(|error| explain(error.into()))?;
    Ok(Json(BackupSnapshotList { snapshots: present::snapshots(&entries, records) }))
}

async fn list(state: &ApiState) -> Result<Vec<SnapshotEntry>, ApiError> {
    let target = state.backups.schedule().await.map_err(explain)?.target;
    let list =
        Box::pin(async { state.backups.open_with_recovery_key(&target).await?.list().await });
    list.await.map_err(|error| match error {
        RepositoryError::Cluster(error) => explain(error),
        error => OpError::from(error).into(),
    })
}
