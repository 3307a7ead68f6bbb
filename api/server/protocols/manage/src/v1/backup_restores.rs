//! Browsing and searching backups, restoring one share, folder or file, and repairing lost files.

use api_backup::partial::{Restores, Search};
use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::partial_restore::find::Pattern;
use api_types::v1::PageQuery;
use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupMatchList, BackupMatchesQuery, BackupRestore,
    BackupRestoreList, StartBackupRestore,
};
use api_types::v1::jobs::Job;
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use node_base::limits;

use super::requester::{Requester, RequesterJson};
use crate::admin::backup_restores;
use crate::present::backup_restore as present;
use crate::present::job;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(browse)))
        .routes(Cost::LIST.of_api(routes!(list)))
        .routes(routes!(start))
        .routes(routes!(get))
        .routes(Cost::LIST.of_api(routes!(find)))
        .routes(routes!(repair))
}

/// Browse a backup
///
/// Lists the tenants, a tenant's shares or a folder's items. Requires a super administrator.
#[route(
    get, path = "/cluster/backups/entries", operation_id = "list_backup_entries", tag = "cluster",
    params(BackupEntriesQuery),
    responses((status = 200, description = "A page of entries.", body = BackupEntryList)),
)]
async fn browse(
    State(api): State<ApiState>,
    requester: Requester,
    Query(query): Query<BackupEntriesQuery>,
) -> Result<Json<BackupEntryList>, ApiError> {
    let restores = Restores::authorize(&api.backups, requester.authority()).await?;
    backup_restores::browse(restores, query).await
}

/// Restore a share, folder or file from a backup
///
/// Nothing is overwritten: if the name is taken, the restored copy gets another. While the same
/// restore is still running, it is returned instead. Requires a super administrator.
#[route(
    post, path = "/cluster/backups/restores", operation_id = "start_backup_restore",
    tag = "cluster", request_body = StartBackupRestore,
    responses((status = 202, description = "The restore.", body = BackupRestore)),
)]
async fn start(
    State(api): State<ApiState>,
    RequesterJson(requester, request): RequesterJson<StartBackupRestore>,
) -> Result<(StatusCode, Json<BackupRestore>), ApiError> {
    let restores = Restores::authorize(&api.backups, requester.authority()).await?;
    Ok((StatusCode::ACCEPTED, backup_restores::start(restores, request).await?))
}

/// List restores from backups
///
/// A finished restore is listed for seven days. Requires a super administrator.
#[route(
    get, path = "/cluster/backups/restores", operation_id = "list_backup_restores",
    tag = "cluster", params(PageQuery),
    responses((status = 200, description = "A page of restores.", body = BackupRestoreList)),
)]
async fn list(
    State(api): State<ApiState>,
    requester: Requester,
    Query(query): Query<PageQuery>,
) -> Result<Json<BackupRestoreList>, ApiError> {
    let restores = Restores::authorize(&api.backups, requester.authority()).await?;
    let page = restores.list(bounds(query.limit, query.offset, limits::PAGE_MAX)?).await?;
    let restores = page.items.into_iter().map(present::restore).collect();
    Ok(Json(BackupRestoreList { restores, total: page.total }))
}

/// Get a restore from a backup
///
/// To stop it, cancel its job. Requires a super administrator.
#[route(
    get, path = "/cluster/backups/restores/{id}", operation_id = "get_backup_restore",
    tag = "cluster", params(("id" = String, Path, description = "The id of the restore's job.")),
    responses((status = 200, description = "The restore and its report.", body = BackupRestore)),
)]
async fn get(
    State(api): State<ApiState>,
    requester: Requester,
    Path(id): Path<String>,
) -> Result<Json<BackupRestore>, ApiError> {
    let restores = Restores::authorize(&api.backups, requester.authority()).await?;
    Ok(Json(present::restore(restores.get(path_id(&id, ResourceKind::Job)?).await?)))
}

/// Find a name or path in all backups
///
/// The search includes the trash of each backup. Requires a super administrator.
#[route(
    get, path = "/cluster/backups/matches", operation_id = "list_backup_matches", tag = "cluster",
    params(BackupMatchesQuery),
    responses((status = 200, description = "A page of matches.", body = BackupMatchList)),
)]
async fn find(
    State(api): State<ApiState>,
    requester: Requester,
    Query(query): Query<BackupMatchesQuery>,
) -> Result<Json<BackupMatchList>, ApiError> {
    let restores = Restores::authorize(&api.backups, requester.authority()).await?;
    let limit = bounds(query.limit, None, limits::PAGE_MAX)?.1 as usize;
    let search = Search { pattern: Pattern::new(&query.pattern)?, tenant: query.tenant, limit };
    Ok(Json(restores.find(&search, query.cursor.as_deref()).await?))
}

/// Repair lost files from the backups
///
/// Files keep their ids, versions and links. The job's `progress.done` counts repaired chunks.
/// Files that no backup can repair remain in the list of lost files. While a repair is running, it
/// is returned instead. Requires a super administrator.
#[route(
    post, path = "/cluster/backups/repairs", operation_id = "start_backup_repair", tag = "cluster",
    responses((status = 202, description = "The job of the repair.", body = Job)),
)]
async fn repair(
    State(api): State<ApiState>,
    requester: Requester,
) -> Result<(StatusCode, Json<Job>), ApiError> {
    let restores = Restores::authorize(&api.backups, requester.authority()).await?;
    let id = restores.start_repair().await?;
    Ok((StatusCode::ACCEPTED, Json(job::present(id, restores.job(id).await?))))
}
