//! Browses backups and restores parts of them, in the schedule's target or in another.

use api_backup::partial::{Restores, present_entry};
use api_http::error::ApiError;
use api_http::extract::bounds;
use api_ops::meta::query::partial_restore::browse::Location;
use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupRestore, StartBackupRestore,
};
use axum::Json;
use node_base::limits;

use crate::present::backup_restore as present;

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

pub(crate) async fn start(
    restores: Restores<'_>,
    request: StartBackupRestore,
) -> Result<Json<BackupRestore>, ApiError> {
    let StartBackupRestore { backup, tenant, share, path } = request;
    let location = Location { tenant, share: Some(share), path: path.unwrap_or_default() };
    Ok(Json(present::restore(restores.start(backup, &location).await?)))
}
