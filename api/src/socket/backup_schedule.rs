//! Scheduled backups. The REST routes share these functions, and pass their caller.

use api_backup::RepositoryError;
use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::meta::command::backup::{CancelRun, RemoveSchedule, SetPaused, StartRun};
use api_ops::meta::outcome::Noun;
use api_ops::meta::table::backup::RunKind;
use api_ops::meta::{Refusal, TypedCommand};
use api_ops::{Call, OpError};
use api_types::v1::backups::{
    BackupRun, BackupRunKind, BackupSchedule, BackupSnapshotList, BackupStatus,
    PatchBackupSchedule, StartBackupRun,
};
use api_types::v1::error::ErrorCode;
use axum::extract::State;
use axum::routing::{get, post, put};
use axum::{Json, Router};
use node_base::crypto::SecretKey;

use crate::present::backup as present;
use crate::state::ApiState;

type Reply<T> = Result<Json<T>, ApiError>;

pub(super) fn routes() -> Router<ApiState> {
    let schedule = put(|State(state), JsonBody(body)| set(state, None, body))
        .patch(|State(state), JsonBody(PatchBackupSchedule { paused })| {
            change(state, None, SetPaused { is_paused: paused })
        })
        .delete(|State(state)| change(state, None, RemoveSchedule {}));
    Router::new()
        .route("/backups", get(|State(state)| status(state, None)))
        .route("/backups/schedule", schedule)
        .route("/backups/runs", post(|State(state), JsonBody(body)| start(state, None, body)))
        .route("/backups/cancel", post(|State(state)| change(state, None, CancelRun {})))
        .route("/backups/snapshots", get(|State(state)| snapshots(state, None)))
}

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

pub(crate) async fn status(state: ApiState, call: Option<Call>) -> Reply<BackupStatus> {
    Ok(Json(present::status(state.backups.status(call.as_ref()).await?)))
}

pub(crate) async fn set(
    state: ApiState,
    call: Option<Call>,
    schedule: BackupSchedule,
) -> Reply<BackupStatus> {
    state.backups.authorize(call.as_ref()).await?;
    let policy = present::policy(&schedule)?;
    let key = schedule.recovery_key.map(|text| SecretKey::from_text(text.0.as_bytes())).transpose();
    let key =
        key.map_err(|error| ApiError::invalid("body", &["recovery_key"], error.to_string()))?;
    Box::pin(state.backups.set_schedule(call.as_ref(), &schedule.target, policy, key)).await?;
    status(state, call).await
}

pub(crate) async fn change(
    state: ApiState,
    call: Option<Call>,
    command: impl TypedCommand<Output = ()>,
) -> Reply<BackupStatus> {
    state.backups.authorize(call.as_ref()).await?;
    state.backups.propose(call.as_ref(), command).await.map_err(explain)?;
    status(state, call).await
}

pub(crate) async fn start(
    state: ApiState,
    call: Option<Call>,
    request: StartBackupRun,
) -> Reply<BackupRun> {
    state.backups.authorize(call.as_ref()).await?;
    let kind = match (request.kind, request.backup) {
        (BackupRunKind::Backup, None) => RunKind::Backup,
        (BackupRunKind::Backup, Some(_)) => {
            return Err(ApiError::invalid("body", &["backup"], "applies only to a verification"));
        }
        (BackupRunKind::Verify, None) => RunKind::Verify(None),
        // A mistyped number must not raise the alert for a failed verification.
        (BackupRunKind::Verify, Some(number)) => {
            let Json(stored) = snapshots(state.clone(), call.clone()).await?;
            if stored.snapshots.iter().all(|snapshot| snapshot.number != number) {
                let message = format!("The target holds no backup {number}.");
                return Err(ApiError::new(ErrorCode::NotFound, message));
            }
            RunKind::Verify(Some(number))
        }
    };
    let job = state.backups.propose(call.as_ref(), StartRun { kind }).await.map_err(explain)?;
    let run =
        state.backups.status(call.as_ref()).await?.runs.into_iter().find(|run| run.job == job);
    Ok(Json(present::run(run.ok_or_else(|| ApiError::not_found(Noun::Job))?)))
}

pub(crate) async fn snapshots(state: ApiState, call: Option<Call>) -> Reply<BackupSnapshotList> {
    state.backups.authorize(call.as_ref()).await?;
    let list = Box::pin(async { state.backups.repository().await?.list().await });
    let entries = list.await.map_err(|error| match error {
        RepositoryError::Cluster(error) => explain(error),
        error => OpError::from(error).into(),
    })?;
    Ok(Json(BackupSnapshotList {
        snapshots: entries.iter().rev().map(present::snapshot).collect(),
    }))
}
