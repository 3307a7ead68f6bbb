//! Browses and searches backups, restores parts of them, and repairs lost files.

use api_backup::partial::{Restores, Search, present_entry};
use api_http::error::ApiError;
use api_http::extract::{bounds, path_id};
use api_ops::Authority;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::partial_restore::browse::Location;
use api_ops::meta::query::partial_restore::find::Pattern;
use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupMatchList, BackupMatchesQuery, BackupRestore,
    StartBackupRestore,
};
use api_types::v1::jobs::Job;
use axum::Json;
use node_base::limits;

use crate::present::backup_restore as present;
use crate::present::job;
use crate::state::ApiState;

pub(crate) async fn browse_as(
    state: &ApiState,
    authority: Authority<'_>,
    query: BackupEntriesQuery,
) -> Result<Json<BackupEntryList>, ApiError> {
    browse(Restores::authorize(&state.backups, authority).await?, query).await
}

pub(crate) async fn browse(
    restores: Restores<'_>,
    query: BackupEntriesQuery,
) -> Result<Json<BackupEntryList>, ApiError> {
    let BackupEntriesQuery { backup, tenant, share, path, limit, offset } = query;
    let location = Location { tenant, share, path: path.unwrap_or_default() };
    let page = restores.browse(backup, &location, bounds(limit, offset, limits::PAGE_MAX)?).await?;
    let entries = page.items.into_iter().map(present_entry).collect();
    Ok(Json(BackupEntryList { entries, total: page.total }))
}

pub(crate) async fn start_as(
    state: &ApiState,
    authority: Authority<'_>,
    request: StartBackupRestore,
) -> Result<Json<BackupRestore>, ApiError> {
    start(Restores::authorize(&state.backups, authority).await?, request).await
}

pub(crate) async fn start(
    restores: Restores<'_>,
    request: StartBackupRestore,
) -> Result<Json<BackupRestore>, ApiError> {
    let StartBackupRestore { backup, tenant, share, path } = request;
    let location = Location { tenant, share: Some(share), path: path.unwrap_or_default() };
    Ok(Json(present::restore(restores.start(backup, &location).await?)))
}

pub(crate) async fn get_as(
    state: &ApiState,
    authority: Authority<'_>,
    id: &str,
) -> Result<Json<BackupRestore>, ApiError> {
    let restores = Restores::authorize(&state.backups, authority).await?;
    Ok(Json(present::restore(restores.get(path_id(id, ResourceKind::Job)?).await?)))
}

pub(crate) async fn find_as(
    state: &ApiState,
    authority: Authority<'_>,
    query: BackupMatchesQuery,
) -> Result<Json<BackupMatchList>, ApiError> {
    let restores = Restores::authorize(&state.backups, authority).await?;
    let limit = bounds(query.limit, None, limits::PAGE_MAX)?.1 as usize;
    let search = Search { pattern: Pattern::new(&query.pattern)?, tenant: query.tenant, limit };
    Ok(Json(restores.find(&search, query.cursor.as_deref()).await?))
}

pub(crate) async fn repair_as(
    state: &ApiState,
    authority: Authority<'_>,
) -> Result<Json<Job>, ApiError> {
    let restores = Restores::authorize(&state.backups, authority).await?;
    let id = restores.start_repair().await?;
    Ok(Json(job::present(id, restores.job(id).await?)))
}

pub(crate) async fn get_repair_as(
    state: &ApiState,
    authority: Authority<'_>,
    id: &str,
) -> Result<Json<Job>, ApiError> {
    let restores = Restores::authorize(&state.backups, authority).await?;
    let id = path_id(id, ResourceKind::Job)?;
    Ok(Json(job::present(id, restores.job(id).await?)))
}
