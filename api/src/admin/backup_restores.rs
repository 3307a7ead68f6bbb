//! Browses a backup and restores parts of it.

use api_backup::partial::Restores;
use api_http::error::ApiError;
use api_http::extract::{bounds, path_id};
use api_ops::Authority;
use api_ops::meta::outcome::Noun;
use api_ops::meta::query::partial_restore::browse::Location;
use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupRestore, StartBackupRestore,
};
use axum::Json;
use node_base::limits;

use crate::present::backup_restore as present;
use crate::state::ApiState;

pub(crate) async fn browse_as(
    state: &ApiState,
    authority: Authority<'_>,
    query: BackupEntriesQuery,
) -> Result<Json<BackupEntryList>, ApiError> {
    let restores = Restores::authorize(&state.backups, authority).await?;
    let BackupEntriesQuery { backup, tenant, share, path, limit, offset } = query;
    let location = Location { tenant, share, path: path.unwrap_or_default() };
    let page = restores.browse(backup, &location, bounds(limit, offset, limits::PAGE_MAX)?).await?;
    let entries = page.items.into_iter().map(present::entry).collect();
    Ok(Json(BackupEntryList { entries, total: page.total }))
}

pub(crate) async fn start_as(
    state: &ApiState,
    authority: Authority<'_>,
    request: StartBackupRestore,
) -> Result<Json<BackupRestore>, ApiError> {
    let restores = Restores::authorize(&state.backups, authority).await?;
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
    Ok(Json(present::restore(restores.get(path_id(id, Noun::Job)?).await?)))
}
