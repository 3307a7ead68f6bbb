//! Listing, restoring and purging the trash.

use api_files::v1::bulk::{parse_item, started};
use api_files::v1::place;
use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id, invalid_query, path_id};
use api_http::limits::Cost;
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::outcome::{ItemView, ResourceKind};
use api_ops::meta::query::trash::{self, TrashScope};
use api_ops::meta::table::item::{ItemId, ItemState, Parent};
use api_ops::meta::table::second_stage::RemovalCause;
use api_types::Time;
use api_types::v1::Item;
use api_types::v1::bulk::BulkOperation;
use api_types::v1::trash::{
    EmptyTrash, EmptyTrashPreview, EmptyTrashQuery, TrashItems, TrashItemsQuery,
};
use api_types::v1::versions::{Retained, TrashEntry, TrashList, TrashQuery};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use node_base::{ShareId, TenantId, limits};

use crate::present::item::item;
use crate::present::seen as present;
use crate::present::seen::Seen;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_trash_items)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(preview_empty_trash, empty_trash)))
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

pub(super) fn entry(tenant: TenantId, view: &ItemView) -> Option<TrashEntry> {
    let trashed = match view.item.as_ref()?.state {
        ItemState::Trashed(trashed) => Some(trashed),
        _ => None,
    };
    Some(TrashEntry {
        item: item(tenant, view)?,
        deleted_at: trashed.map(|trashed| Time(trashed.at)),
        deleted_by: trashed.map(|trashed| trashed.by.to_string()),
        retained: None,
        is_restricted: false,
        kept_until: None,
    })
}

fn staged_entry(tenant: TenantId, found: &trash::TrashItem) -> Option<TrashEntry> {
    let mut entry = entry(tenant, &found.view)?;
    entry.is_restricted = found.is_restricted;
    entry.deleted_at = Some(Time(found.removal.at));
    entry.deleted_by = Some(found.removal.by.to_string());
    entry.kept_until = Some(Time(found.kept_until));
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
/// trimmed or moved to another share. Every page counts the whole trash, so `GET /trash/items` is
/// faster for a large one.
#[route(
    get, path = "/trash", operation_id = "list_trash", tag = "trash", params(TrashQuery),
    responses((status = 200, description = "A page of deleted items.", body = TrashList)),
)]
async fn list(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<TrashQuery>,
) -> Result<Json<TrashList>, ApiError> {
    let share = id("query", "share_id", &query.share_id)?;
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state.ops.files(&call).list_trash_entries(share, offset, limit).await?;
    let items = page.items.iter().filter_map(|it| staged_entry(call.tenant(), it)).collect();
    Ok(Json(TrashList { items, total: page.total }))
}

fn scope(root: Parent, query: TrashItemsQuery) -> Result<TrashScope, ApiError> {
    let share = query.share_id.map(|text| id("query", "share_id", &text)).transpose()?;
    let folder = query.folder_id.map(|text| id("query", "folder_id", &text)).transpose()?;
    if query.path.iter().chain(&query.q).any(|text| text.len() > limits::PATH_MAX) {
        return Err(invalid_query("path", "must be at most 4096 bytes long, like `q`"));
    }
    Ok(match (query.item_id, query.path, folder, query.q) {
        (Some(item), None, None, None) => TrashScope::Item(parse_item("query", "item_id", &item)?),
        (None, Some(path), start, None) => {
            let share =
                share.ok_or_else(|| invalid_query("share_id", "is required with `path`"))?;
            TrashScope::Path { share, start: start.or(root), path }
        }
        (None, None, Some(folder), None) => TrashScope::Contents(folder),
        (None, None, None, text) => TrashScope::Deleted { share, text },
        _ => return Err(invalid_query("q", "`item_id`, `path` and `q` cannot be combined")),
    })
}

/// List or search the trash
///
/// Lists what was deleted in all of the caller's shares, and in what was shared with the caller,
/// most recent first. The parameters narrow it to one share, a deleted folder's contents, a path or
/// a text. The share's owner and admins also get what others have permanently deleted, trimmed or
/// moved to another share.
#[route(get, path = "/trash/items", tag = "trash", params(TrashItemsQuery),
    responses((status = 200, description = "A page of deleted items.", body = TrashItems)))]
async fn list_trash_items(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(mut query): Query<TrashItemsQuery>,
) -> Result<Json<TrashItems>, ApiError> {
    let limit = query.limit.unwrap_or(limits::PAGE_MAX);
    let (_, limit) = bounds(Some(limit), None, limits::CHILDREN_PAGE_MAX)?;
    let cursor = query.cursor.take();
    let scope = scope(place::root(&call), query)?;
    let page = state.ops.files(&call).trash_page(scope, cursor, limit as usize).await?;
    let items = page.items.iter().filter_map(|it| staged_entry(call.tenant(), it)).collect();
    Ok(Json(TrashItems::new(items, page.next_cursor)))
}

/// Preview emptying the trash
///
/// Counts the items that the caller may delete permanently.
#[route(get, path = "/trash/empty", tag = "trash", params(EmptyTrashQuery),
    responses((status = 200, description = "What it would delete.", body = EmptyTrashPreview)))]
async fn preview_empty_trash(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<EmptyTrashQuery>,
) -> Result<Json<EmptyTrashPreview>, ApiError> {
    let share = query.share_id.map(|text| id("query", "share_id", &text)).transpose()?;
    let found = state.ops.files(&call).purgeable_trash(share.map(|id| vec![id]), None).await?;
    let mut preview = EmptyTrashPreview::default();
    (preview.total, preview.deleted_by_others) = (found.total, found.deleted_by_others);
    (preview.retained, preview.unchanged_since) = (found.retained, found.revision);
    preview.share_ids = found.shares.iter().map(ToString::to_string).collect();
    Ok(Json(preview))
}

/// Empty the trash
///
/// Starts a bulk operation that purges what the preview counts. One operation takes the 100,000
/// most recently deleted items, so repeat it for a larger trash.
#[route(post, path = "/trash/empty", tag = "trash", request_body = EmptyTrash,
    responses(
        (status = 200, description = "The result of each item.", body = BulkOperation),
        (status = 202, description = "The job, without results.", body = BulkOperation),
    ),
)]
async fn empty_trash(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<EmptyTrash>,
) -> Result<(StatusCode, Json<BulkOperation>), ApiError> {
    let parse = |ids: Vec<String>| -> Result<Vec<ShareId>, ApiError> {
        ids.iter().map(|text| id("body", "share_ids", text)).collect()
    };
    let shares = body.share_ids.map(parse).transpose()?;
    Ok(started(state.ops.files(&call).empty_trash(shares, body.unchanged_since).await?))
}

#[derive(serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct RestoreItemQuery {
    /// Fails with 412 if the item stayed behind in the trash when its folder moved.
    unless_left_behind: Option<bool>,
    /// For a file that the caller has edited without knowing of its deletion. If another user
    /// deleted it, its links are disabled. Without `with_folders`, it implies
    /// `unless_left_behind`.
    for_edit: Option<bool>,
    /// An item in a deleted folder returns to its path, as in a bulk restore.
    with_folders: Option<bool>,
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
    let view = if query.with_folders == Some(true) {
        files.restore_with_folders(target, is_for_edit).await?
    } else if is_for_edit || query.unless_left_behind == Some(true) {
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
