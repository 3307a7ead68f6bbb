//! Listing, restoring and purging the trash.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id, path_id};
use api_http::limits::Cost;
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::outcome::{ItemView, ResourceKind};
use api_ops::meta::query::trash;
use api_ops::meta::table::item::{ItemId, ItemState};
use api_ops::meta::table::second_stage::RemovalCause;
use api_types::Time;
use api_types::v1::Item;
use api_types::v1::versions::{Retained, TrashEntry, TrashItem, TrashPage, TrashQuery};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{TenantId, limits};

use crate::present::item::item;
use crate::present::seen as present;
use crate::present::seen::Seen;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(restore)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(delete)))
}

fn item_id(kind: &str, text: &str) -> Result<ItemId, ApiError> {
    match kind {
        "file" => path_id(text, ResourceKind::File).map(ItemId::File),
        "folder" => path_id(text, ResourceKind::Folder).map(ItemId::Folder),
        _ => Err(ApiError::invalid("path", &["type"], "must be file or folder")),
    }
}

pub(super) fn entry(tenant: TenantId, view: &ItemView) -> Option<TrashItem> {
    let trashed = match view.item.as_ref()?.state {
        ItemState::Trashed(trashed) => Some(trashed),
        _ => None,
    };
    Some(
        TrashEntry {
            item: item(tenant, view)?,
            deleted_at: trashed.map(|trashed| Time(trashed.at)),
            deleted_by: trashed.map(|trashed| trashed.by.to_string()),
        }
        .into(),
    )
}

fn staged_entry(tenant: TenantId, found: &trash::TrashItem) -> Option<TrashItem> {
    let mut entry = entry(tenant, &found.view)?;
    entry.is_restricted = found.is_restricted;
    entry.retained = found.cause.map(|cause| match cause {
        RemovalCause::Purged => Retained::new("purged", None),
        RemovalCause::Moved => Retained::new("moved", None),
        RemovalCause::Version { number, .. } => Retained::new("version", Some(number)),
    });
    Some(entry)
}

/// List a share's trash
///
/// Lists the items that were deleted directly, most recent first. The contents of a deleted folder
/// are not listed. The share's owner and admins also get what others have permanently deleted,
/// trimmed or moved to another share.
#[route(
    get, path = "/trash", operation_id = "list_trash", tag = "trash", params(TrashQuery),
    responses((status = 200, description = "A page of deleted items.", body = TrashPage)),
)]
async fn list(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<TrashQuery>,
) -> Result<Json<TrashPage>, ApiError> {
    let share = id("query", "share_id", &query.share_id)?;
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state.ops.files(&call).list_trash_entries(share, offset, limit).await?;
    let items = page.items.iter().filter_map(|it| staged_entry(call.tenant(), it)).collect();
    Ok(Json(TrashPage::new(items, page.total)))
}

#[derive(serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct RestoreItemQuery {
    /// Fails with 412 if the item stayed behind in the trash when its folder moved.
    unless_left_behind: Option<bool>,
    /// For a file that the caller has edited without knowing of its deletion. If another user
    /// deleted it, its links are disabled. It implies `unless_left_behind`.
    for_edit: Option<bool>,
}

/// Restore an item from the trash
///
/// The item returns to its folder, or to the share's root if that folder is gone. For a caller who
/// cannot read the root, it is the nearest folder above instead. If its name is taken, a suffix is
/// added, unless a folder was declared to replace it: then they are merged. A retained version
/// returns to its file, which is then the response.
#[route(
    post, path = "/trash/{type}/{id}/restore", operation_id = "restore_item", tag = "trash",
    params(("type" = api_types::v1::ItemType, Path), ("id" = String, Path), RestoreItemQuery),
    responses((status = 200, description = "The restored file or folder.", body = Item)),
)]
async fn restore(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path((kind, text)): Path<(String, String)>,
    Query(query): Query<RestoreItemQuery>,
) -> Result<Tagged<Json<Seen<Item>>>, ApiError> {
    let (files, target) = (state.ops.files(&call), item_id(&kind, &text)?);
    let is_for_edit = query.for_edit == Some(true);
    let view = if is_for_edit || query.unless_left_behind == Some(true) {
        files.restore_unless_left_behind(target, is_for_edit).await?
    } else {
        files.restore(target).await?
    };
    let view = files.with_attributes(view).await?;
    Ok(Tagged(present::revision(&view), Json(present::any(call.tenant(), &view))))
}

/// Permanently delete an item from the trash
///
/// Unless the caller administers the share, its owner and admins can still restore the item.
#[route(
    delete, path = "/trash/{type}/{id}", operation_id = "purge_item", tag = "trash",
    params(("type" = api_types::v1::ItemType, Path), ("id" = String, Path)),
    responses((status = 204, description = "The item was permanently deleted.")),
)]
async fn delete(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path((kind, text)): Path<(String, String)>,
) -> Result<Done, ApiError> {
    state.ops.files(&call).purge_trashed(item_id(&kind, &text)?).await?;
    Ok(Done)
}
