//! Scheduled backups, for super administrators.

use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Authority;
use api_ops::meta::command::backup::{CancelRun, RemoveSchedule, SetPaused};
use api_types::v1::backups::{
    BackupRun, BackupSchedule, BackupSnapshotList, BackupStatus, NewRecoveryKey,
    PatchBackupSchedule, RecoveryKeyText, StartBackupRun,
};
use axum::Json;
use axum::extract::State;
use axum::response::IntoResponse;
use http::{StatusCode, header};
use node_base::crypto::SecretKey;

use crate::admin::backup_schedule::{change, set, snapshots, start, status};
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

/// Get the backup schedule and its recent runs
#[route(get, path = "/cluster/backups", tag = "cluster",
    responses((status = 200, description = "The schedule and its runs.", body = BackupStatus)))]
async fn get_backups(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<BackupStatus>, ApiError> {
    status(state, Authority::User(&call)).await
}

/// Generate a recovery key
///
/// Returns a different random key each time and stores nothing. It is never the cluster's key.
#[route(get, path = "/cluster/backups/new-recovery-key", tag = "cluster",
    responses((status = 200, description = "A new key.", body = NewRecoveryKey)))]
async fn generate_recovery_key(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<impl IntoResponse, ApiError> {
    state.backups.authorize(Authority::User(&call)).await?;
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
    AuthenticatedJson(call, schedule): AuthenticatedJson<BackupSchedule>,
) -> Result<Json<BackupStatus>, ApiError> {
    if query.create_directory == Some(true) {
        Box::pin(state.backups.create_directory(Authority::User(&call), &schedule.target)).await?;
    }
    set(state, Authority::User(&call), schedule).await
}

/// Pause or resume scheduled backups
///
/// The current run continues. After a pause, a missed backup starts at once.
#[route(patch, path = "/cluster/backups/schedule", tag = "cluster",
    request_body = PatchBackupSchedule,
    responses((status = 200, description = "The schedule and its runs.", body = BackupStatus)))]
async fn patch_backup_schedule(
    State(state): State<ApiState>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchBackupSchedule>,
) -> Result<Json<BackupStatus>, ApiError> {
    change(state, Authority::User(&call), SetPaused { is_paused: patch.paused }).await
}

/// Remove the backup schedule
///
/// Cancels the current run. The backups stay in the target.
#[route(delete, path = "/cluster/backups/schedule", tag = "cluster",
    responses((status = 204, description = "The schedule is removed.")))]
async fn delete_backup_schedule(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    change(state, Authority::User(&call), RemoveSchedule {}).await.map(|_| Done)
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
    AuthenticatedJson(call, request): AuthenticatedJson<StartBackupRun>,
) -> Result<(StatusCode, Json<BackupRun>), ApiError> {
    Ok((StatusCode::ACCEPTED, start(state, Authority::User(&call), request).await?))
}

/// Cancel the current run
///
/// Does nothing if none is running.
#[route(post, path = "/cluster/backups/cancel", tag = "cluster",
    responses((status = 200, description = "The schedule and its runs.", body = BackupStatus)))]
async fn cancel_backup_run(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<BackupStatus>, ApiError> {
    change(state, Authority::User(&call), CancelRun {}).await
}

/// List the backups in the target
#[route(get, path = "/cluster/backups/snapshots", tag = "cluster",
    responses((status = 200, description = "The stored backups.", body = BackupSnapshotList)))]
async fn list_backup_snapshots(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<BackupSnapshotList>, ApiError> {
    snapshots(state, Authority::User(&call)).await
}
