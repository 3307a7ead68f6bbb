//! Handlers that restore a folder or share to a point in time.

use api_http::error::ApiError;
use api_http::extract::{Query, path_id};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::compliance::{StartRestore, UndoRestore};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::compliance::restore as query;
use api_ops::meta::query::compliance::restore::{LossView, PlannedChange};
use api_ops::meta::query::compliance::undo;
use api_ops::meta::table::acl::{Target, Trustee};
use api_ops::meta::table::compliance as rows;
use api_ops::meta::table::compliance::RestoreSource;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::job::Job;
use api_ops::meta::table::second_stage::AccessHolder;
use api_ops::{Call, OpError};
use api_types::Time;
use api_types::v1::ItemType;
use api_types::v1::restores::{
    LostAccess, LostAccessList, Restore, RestoreAction, RestoreChange, RestoreCounts, RestoreList,
    RestorePoint, RestorePreview, RestoresQuery, UndoPreview,
};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use node_base::JobId;

use crate::present::item::{item_id, path};
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(start_restore, list_restores))
        .routes(Cost::SEARCH.of_api(routes!(preview_restore)))
        .routes(routes!(get_restore))
        .routes(routes!(list_lost_access))
        .routes(routes!(undo_restore, preview_undo))
}

fn target(place: &str, id: &str) -> Result<Target, ApiError> {
    let folder = |_| id.parse().map(|id| Target::Item(ItemId::Folder(id)));
    let parsed = id.parse().map(Target::Share).or_else(folder);
    parsed.map_err(|_| ApiError::invalid(place, &["resource_id"], "must be a folder or share id"))
}

const fn counts(row: rows::RestoreCounts) -> RestoreCounts {
    let rows::RestoreCounts { reverted, moved, undeleted, trashed, unavailable, skipped } = row;
    RestoreCounts { reverted, moved, undeleted, trashed, unavailable, skipped }
}

fn change(planned: PlannedChange) -> RestoreChange {
    let actions = [
        (planned.counts.undeleted, RestoreAction::Undelete),
        (planned.counts.moved, RestoreAction::Move),
        (planned.counts.reverted, RestoreAction::Revert),
        (planned.counts.trashed, RestoreAction::Trash),
    ];
    RestoreChange {
        resource_type: match planned.view.id {
            ItemId::Folder(_) => ItemType::Folder,
            ItemId::File(_) => ItemType::File,
        },
        resource_id: item_id(planned.view.id),
        path: path(&planned.view.path),
        restored_name: planned.name.map(|name| name.as_str().to_owned()),
        actions: actions.into_iter().filter(|(count, _)| *count > 0).map(|(_, one)| one).collect(),
    }
}

fn lost_access(LossView { view, holder, name }: LossView) -> LostAccess {
    let (kind, id) = match holder {
        AccessHolder::Trustee(Trustee::User(id)) => ("user", Some(id.to_string())),
        AccessHolder::Trustee(Trustee::Group(id)) => ("group", Some(id.to_string())),
        AccessHolder::Trustee(Trustee::Everyone) => ("everyone", None),
        AccessHolder::Trustee(Trustee::CreatorOwner | Trustee::OwnersExcept(_)) => {
            ("creator_owner", None)
        }
        AccessHolder::Link(id) => ("link", Some(id.to_string())),
        AccessHolder::Others => ("others", None),
    };
    let path = view.item.is_some().then(|| path(&view.path));
    let mut lost = LostAccess::new(item_id(view.id), path, kind, id);
    lost.holder_name = name;
    lost
}

async fn show(state: &ApiState, call: &Call, id: JobId) -> Result<Json<Restore>, OpError> {
    let (row, job) =
        state.ops.query(call, move |tables, viewer| query::get(tables, viewer, id)).await?;
    Ok(Json(restore(id, &row, job)))
}

fn restore(id: JobId, row: &rows::Restore, job: Job) -> Restore {
    let (at, undoes) = match row.source {
        RestoreSource::PointInTime(at) => (Some(Time(at)), None),
        RestoreSource::Undo(original) => (None, Some(original.to_string())),
    };
    Restore {
        id: id.to_string(),
        share_id: row.root.share.to_string(),
        folder_id: row.root.folder.map(|folder| folder.to_string()),
        at,
        undoes,
        undone_by: row.undone_by.map(|undo| undo.to_string()),
        counts: counts(row.counts),
        job: super::jobs::present(id, job),
    }
}

/// Preview a restore
///
/// Requires the right to manage the share. A time before the kept history fails with a message
/// that names the earliest one.
#[route(get, path = "/restores/preview", tag = "trash", params(RestorePoint),
    responses((status = 200, description = "What it would do.", body = RestorePreview)))]
async fn preview_restore(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(point): Query<RestorePoint>,
) -> Result<Json<RestorePreview>, ApiError> {
    let (target, at) = (target("query", &point.resource_id)?, point.at.0);
    let found =
        state.ops.query(&call, move |tables, viewer| query::preview(tables, viewer, target, at));
    let found = found.await.map_err(api_files::v1::listing::query_error)?;
    Ok(Json(RestorePreview {
        earliest: Time(found.earliest),
        counts: counts(found.counts),
        is_complete: found.is_complete,
        sample: found.sample.into_iter().map(change).collect(),
    }))
}

/// Restore a folder or share to a point in time
///
/// Starts a job that brings back earlier contents, names and locations, and moves newer items to
/// the trash. Items keep their ids and their current ACLs, and nothing is permanently deleted.
/// Requires the right to manage the share.
#[route(post, path = "/restores", tag = "trash", request_body = RestorePoint,
    responses((status = 202, description = "The restore and its job.", body = Restore)))]
async fn start_restore(
    State(state): State<ApiState>,
    AuthenticatedJson(call, point): AuthenticatedJson<RestorePoint>,
) -> Result<(StatusCode, Json<Restore>), ApiError> {
    let command = StartRestore { target: target("body", &point.resource_id)?, at: point.at.0 };
    let id = state.ops.propose(&call, command).await?;
    Ok((StatusCode::ACCEPTED, show(&state, &call, id).await?))
}

/// List the restores of a folder or share
///
/// Returns the caller's restores and undos of the last seven days, at most 100. Requires the right
/// to manage the share.
#[route(get, path = "/restores", tag = "trash", params(RestoresQuery),
    responses((status = 200, description = "The restores, newest first.", body = RestoreList)))]
async fn list_restores(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<RestoresQuery>,
) -> Result<Json<RestoreList>, ApiError> {
    let target = target("query", &query.resource_id)?;
    let found = state.ops.query(&call, move |tables, viewer| {
        let earliest = query::earliest(tables, viewer, &query::authorize(tables, viewer, target)?)?;
        Ok((undo::restores_of(tables, viewer, target)?, earliest))
    });
    let (found, earliest) = found.await?;
    let restores = found.into_iter().map(|(id, row, job)| restore(id, &row, job));
    Ok(Json(RestoreList::new(restores.collect(), Time(earliest))))
}

/// Get a restore
///
/// Restores are listed and cancelled as jobs of the kind `restore`.
#[route(get, path = "/restores/{id}", tag = "trash", params(("id" = String, Path)),
    responses((status = 200, description = "The restore and its job.", body = Restore)))]
async fn get_restore(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<Restore>, ApiError> {
    Ok(show(&state, &call, path_id(&id, ResourceKind::Job)?).await?)
}

/// List the access that a restore did not bring back
///
/// Items that were permanently deleted or moved to another share can return without some grants
/// and links. The id is that of a restore, or of a file or folder for its latest restore from the
/// trash. Only for the share's owner and admins.
#[route(get, path = "/restores/{id}/lost-access", tag = "trash", params(("id" = String, Path)),
    responses((status = 200, description = "The grants and links.", body = LostAccessList)))]
async fn list_lost_access(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<LostAccessList>, ApiError> {
    let item = id.parse().map(ItemId::File).or_else(|_| id.parse().map(ItemId::Folder));
    let page = if let Ok(id) = item {
        state
            .ops
            .query(&call, move |tables, viewer| query::losses_of_item(tables, viewer, id))
            .await?
    } else {
        let id: JobId = path_id(&id, ResourceKind::Job)?;
        state
            .ops
            .query(&call, move |tables, viewer| query::losses_of_job(tables, viewer, id))
            .await?
    };
    Ok(Json(LostAccessList::new(page.items.into_iter().map(lost_access).collect(), page.total)))
}

/// Preview the undo of a restore
#[route(get, path = "/restores/{id}/undo", tag = "trash", params(("id" = String, Path)),
    responses((status = 200, description = "What it would do.", body = UndoPreview)))]
async fn preview_undo(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<UndoPreview>, ApiError> {
    let id: JobId = path_id(&id, ResourceKind::Job)?;
    let found =
        state.ops.query(&call, move |tables, viewer| undo::preview(tables, viewer, id)).await?;
    let sample = found.sample.iter().filter_map(|view| crate::present::item(call.tenant(), view));
    Ok(Json(UndoPreview::new(found.undone, found.kept, sample.collect())))
}

/// Undo a restore
///
/// Starts a job that gives every item that the restore changed the state that it had before. An
/// item that someone has changed after the restore stays as it is, and counts as `skipped`. This
/// also works for a restore that was cancelled or has failed.
#[route(post, path = "/restores/{id}/undo", tag = "trash", params(("id" = String, Path)),
    responses((status = 202, description = "The undo and its job.", body = Restore)))]
async fn undo_restore(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<(StatusCode, Json<Restore>), ApiError> {
    let id =
        state.ops.propose(&call, UndoRestore { job: path_id(&id, ResourceKind::Job)? }).await?;
    Ok((StatusCode::ACCEPTED, show(&state, &call, id).await?))
}
