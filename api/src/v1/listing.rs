//! Folder listings.

use api_ops::files::{FolderRef, ListOptions};
use api_ops::meta::outcome::Noun;
use api_ops::meta::query::children::Sort as RowSort;
use api_types::v1::folders::{Children, ChildrenQuery, Order, ROOT, Sort};
use axum::Json;
use axum::extract::{Path, State};
use node_base::limits;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::error::ApiError;
use crate::extract::{Authenticated, Query, bounds, id, path_id};
use crate::present::item::{item, path};
use crate::state::ApiState;

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(children))
}

/// Parses a folder id in the path. `root` needs the id of its share.
fn folder_ref(text: &str, share: Option<&str>) -> Result<FolderRef, ApiError> {
    if text != ROOT {
        return path_id(text, Noun::Folder).map(FolderRef::Folder);
    }
    let share = share.ok_or_else(|| {
        ApiError::invalid("query", &["share_id"], "is required for the root of a share")
    })?;
    id("query", "share_id", share).map(FolderRef::Root)
}

/// List a folder's children
///
/// The id `root` means the root of the share given in `share_id`. Only items that the caller can
/// read are listed and counted.
#[utoipa::path(
    get, path = "/folders/{id}/children", operation_id = "list_children", tag = "folders",
    params(("id" = String, Path), ChildrenQuery),
    responses((status = 200, description = "A page of files and folders.", body = Children)),
)]
async fn children(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<ChildrenQuery>,
) -> Result<Json<Children>, ApiError> {
    let folder = folder_ref(&text, query.share_id.as_deref())?;
    let (offset, limit) = bounds(query.limit, query.offset, limits::CHILDREN_PAGE_MAX)?;
    let options = ListOptions {
        include_deleted: query.include_deleted,
        sort: match query.sort {
            Sort::Name => RowSort::Name,
            Sort::ModifiedAt => RowSort::ModifiedAt,
            Sort::Size => RowSort::Size,
        },
        descending: query.order == Order::Desc,
        offset,
        limit,
    };
    let page = state.ops.files(&call).list(folder, options).await?;
    Ok(Json(Children {
        items: page.items.iter().filter_map(|view| item(call.tenant(), view)).collect(),
        path: path(&page.path),
        total: page.total,
    }))
}
