//! Scheduled backups.

use api_backup::RepositoryError;
use api_http::error::ApiError;
use api_ops::meta::command::backup::StartRun;
use api_ops::meta::outcome::Noun;
use api_ops::meta::table::backup::RunKind;
use api_ops::meta::{Refusal, TypedCommand};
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
            let message = "A backup or verification is running. Wait for it, or cancel it.";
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
    Box::pin(state.backups.set_schedule(authority, &schedule.target, policy, key)).await?;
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
    let kind = match (request.kind, request.backup) {
        (BackupRunKind::Backup, None) => RunKind::Backup,
        (BackupRunKind::Backup, Some(_)) => {
            return Err(ApiError::invalid("body", &["backup"], "applies only to a verification"));
        }
        (BackupRunKind::Verify, None) => RunKind::Verify(None),
        // A mistyped number must not raise the alert for a failed verification.
        (BackupRunKind::Verify, Some(number)) => {
            let Json(stored) = snapshots(state.clone(), authority).await?;
            if stored.snapshots.iter().all(|snapshot| snapshot.number != number) {
                let message = format!("The target holds no backup {number}.");
                return Err(ApiError::new(ErrorCode::NotFound, message));
            }
            RunKind::Verify(Some(number))
        }
    };
    let job = state.ops.propose_as(authority, StartRun { kind }).await.map_err(explain)?;
    let run = state.backups.status(authority).await?.runs.into_iter().find(|run| run.job == job);
    Ok(Json(present::run(run.ok_or_else(|| ApiError::not_found(Noun::Job))?)))
}

pub(crate) async fn snapshots(
    state: ApiState,
    authority: Authority<'_>,
) -> Reply<BackupSnapshotList> {
    state.backups.authorize(authority).await?;
    let list = Box::pin(async { state.backups.repository().await?.list().await });
    let entries = list.await.map_err(|error| match error {
        RepositoryError::Cluster(error) => explain(error),
        error => OpError::from(error).into(),
    })?;
    Ok(Json(BackupSnapshotList {
        snapshots: entries.iter().rev().map(present::snapshot).collect(),
    }))
}
