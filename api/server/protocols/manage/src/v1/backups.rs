//! Scheduled backups, for super administrators.

use api_backup::{RepositoryError, SnapshotEntry};
use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_ops::meta::command::backup::{
    CancelRun, RemoveSchedule, SetPaused, StartPruning, StartRun,
};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::backup::RunKind;
use api_ops::meta::{Refusal, TypedCommand, query};
use api_ops::{Authority, OpError};
use api_types::v1::backups::{
    BackupRun, BackupRunKind, BackupSchedule, BackupSnapshotList, BackupStatus, NewRecoveryKey,
    PatchBackupSchedule, RecoveryKeyText, StartBackupRun,
};
use api_types::v1::error::ErrorCode;
use axum::Json;
use axum::extract::State;
use axum::response::IntoResponse;
use http::{StatusCode, header};
use node_base::crypto::SecretKey;

use super::requester::{Requester, RequesterJson};
use crate::present::backup as present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_backups))
        .routes(routes!(generate_recovery_key))
        .routes(routes!(set_backup_schedule, patch_backup_schedule, delete_backup_schedule))
        .routes(routes!(start_backup_run))
        .routes(routes!(cancel_backup_run))
        .routes(Cost::LIST.of_api(routes!(list_backup_snapshots)))
}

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

async fn status(
    state: &ApiState,
    authority: Authority<'_>,
) -> Result<Json<BackupStatus>, ApiError> {
    Ok(Json(present::status(state.backups.status(authority).await?)))
}

async fn change(
    state: &ApiState,
    authority: Authority<'_>,
    command: impl TypedCommand<Output = ()>,
) -> Result<Json<BackupStatus>, ApiError> {
    state.backups.authorize(authority).await?;
    state.ops.propose_as(authority, command).await.map_err(explain)?;
    status(state, authority).await
}

/// Get the backup schedule and its recent runs
#[route(get, path = "/cluster/backups", tag = "cluster",
    responses((status = 200, description = "The schedule and its runs.", body = BackupStatus)))]
async fn get_backups(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<BackupStatus>, ApiError> {
    status(&state, requester.authority()).await
}

/// Generate a recovery key
///
/// Returns a different random key each time and stores nothing. It is never the cluster's key.
#[route(get, path = "/cluster/backups/new-recovery-key", tag = "cluster",
    responses((status = 200, description = "A new key.", body = NewRecoveryKey)))]
async fn generate_recovery_key(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<impl IntoResponse, ApiError> {
    state.backups.authorize(requester.authority()).await?;
    let mut bytes = [0; 32];
    state.world.fill_random(&mut bytes);
    let recovery_key = RecoveryKeyText(SecretKey::from_bytes(bytes).to_text());
    Ok(([(header::CACHE_CONTROL, "private, no-store")], Json(NewRecoveryKey { recovery_key })))
}

#[derive(serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct ScheduleQuery {
    /// Creates a new location's directory on this node. Its parent must exist.
    create_directory: Option<bool>,
}

/// Set the backup schedule
///
/// The node tests the target first, by writing, reading, listing and deleting an object. A
/// directory must exist, unless `create_directory` is set. A new location cancels the current run,
/// and gets its first backup at once.
#[route(put, path = "/cluster/backups/schedule", tag = "cluster",
    params(ScheduleQuery), request_body = BackupSchedule,
    responses((status = 200, description = "The schedule and its runs.", body = BackupStatus)))]
async fn set_backup_schedule(
    State(state): State<ApiState>,
    Query(query): Query<ScheduleQuery>,
    RequesterJson(requester, schedule): RequesterJson<BackupSchedule>,
) -> Result<Json<BackupStatus>, ApiError> {
    let authority = requester.authority();
    if query.create_directory == Some(true) {
        Box::pin(state.backups.create_directory(authority, &schedule.target)).await?;
    }
    state.backups.authorize(authority).await?;
    let policy = present::policy(&schedule)?;
    let key = schedule.recovery_key.map(|text| SecretKey::from_text(text.0.as_bytes())).transpose();
    let key =
        key.map_err(|error| ApiError::invalid("body", &["recovery_key"], error.to_string()))?;
    let days = schedule.verification_days;
    Box::pin(state.backups.set_schedule(authority, &schedule.target, policy, days, key)).await?;
    status(&state, authority).await
}

/// Pause or resume scheduled backups
///
/// The current run continues. After a pause, a missed backup starts at once.
#[route(patch, path = "/cluster/backups/schedule", tag = "cluster",
    request_body = PatchBackupSchedule,
    responses((status = 200, description = "The schedule and its runs.", body = BackupStatus)))]
async fn patch_backup_schedule(
    State(state): State<ApiState>,
    RequesterJson(requester, patch): RequesterJson<PatchBackupSchedule>,
) -> Result<Json<BackupStatus>, ApiError> {
    change(&state, requester.authority(), SetPaused { is_paused: patch.paused }).await
}

/// Remove the backup schedule
///
/// Cancels the current run. The backups stay in the target.
#[route(delete, path = "/cluster/backups/schedule", tag = "cluster",
    responses((status = 204, description = "The schedule is removed.")))]
async fn delete_backup_schedule(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Done, ApiError> {
    change(&state, requester.authority(), RemoveSchedule {}).await.map(|_| Done)
}

/// Start a backup, a verification or a deletion
///
/// `prune` applies the retention, and deletes the uploads of failed backups. `delete` removes one
/// backup other than the newest. Both work on a full target.
///
/// Fails with `ALREADY_RUNNING` while another run is unfinished.
#[route(post, path = "/cluster/backups/runs", tag = "cluster", request_body = StartBackupRun,
    responses((status = 202, description = "The new run.", body = BackupRun)))]
async fn start_backup_run(
    State(state): State<ApiState>,
    RequesterJson(requester, request): RequesterJson<StartBackupRun>,
) -> Result<(StatusCode, Json<BackupRun>), ApiError> {
    let authority = requester.authority();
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
    let run = run.ok_or_else(|| ApiError::not_found(ResourceKind::Job))?;
    Ok((StatusCode::ACCEPTED, Json(present::run(run))))
}

/// Cancel the current run
///
/// Does nothing if none is running.
#[route(post, path = "/cluster/backups/cancel", tag = "cluster",
    responses((status = 200, description = "The schedule and its runs.", body = BackupStatus)))]
async fn cancel_backup_run(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<BackupStatus>, ApiError> {
    change(&state, requester.authority(), CancelRun {}).await
}

/// List the backups in the target
#[route(get, path = "/cluster/backups/snapshots", tag = "cluster",
    responses((status = 200, description = "The stored backups.", body = BackupSnapshotList)))]
async fn list_backup_snapshots(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<BackupSnapshotList>, ApiError> {
    state.backups.authorize(requester.authority()).await?;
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
