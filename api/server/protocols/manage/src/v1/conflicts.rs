//! Handlers for sync conflicts.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, device, id, path_id};
use api_http::limits::Cost;
use api_http::response::Tagged;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::attribute;
use api_ops::meta::query::sync::{self, ConflictFilter};
use api_ops::meta::table::conflict::Conflicts;
use api_ops::meta::{command, table};
use api_types::v1::conflicts::{
    Conflict, ConflictAttributes, ConflictList, ConflictPagesQuery, ConflictsQuery, ResolveQuery,
};
use api_types::v1::download::DispositionQuery;
use api_types::v1::renditions::Rendition;
use axum::Json;
use axum::extract::{Path, State};
use axum::response::Response;
use http::{HeaderMap, Method};
use node_base::{ConflictId, limits};

use super::renditions;
use crate::present;
use crate::present::conflict::strategy_row;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(content)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_conflict_rendition)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_conflict_rendition_pages)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get_conflict)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(attributes)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(resolve)))
}

/// List conflicts
///
/// Returns the conflicts of one share, or of all shares that the caller can see, newest first.
#[route(
    get, path = "/sync/conflicts", operation_id = "list_conflicts", tag = "sync",
    params(ConflictsQuery),
    responses((status = 200, description = "A page of conflicts.", body = ConflictList)),
)]
async fn list(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(asked): Query<ConflictsQuery>,
) -> Result<Json<ConflictList>, ApiError> {
    let share = asked.share_id.as_deref();
    let share = share.map(|share| id("query", "share_id", share)).transpose()?;
    let device = asked.device_id.as_deref();
    let device = device.map(|text| self::device("query", text)).transpose()?;
    let (offset, limit) = bounds(asked.limit, asked.offset, limits::PAGE_MAX)?;
    let include_resolved = asked.include_resolved;
    let page = state
        .ops
        .query(&call, move |tables, viewer| {
            let device = device.as_ref();
            let which = ConflictFilter { device, include_resolved, offset, limit };
            sync::conflicts(tables, viewer, share, &which)
        })
        .await?;
    let tenant = call.tenant();
    let conflicts = page.items.iter().map(|(id, row)| present::conflict(tenant, *id, row));
    Ok(Json(ConflictList { conflicts: conflicts.collect(), total: page.total }))
}

/// Get a conflict
#[route(
    get, path = "/sync/conflicts/{id}", tag = "sync", params(("id" = String, Path)),
    responses((status = 200, description = "The conflict.", body = Conflict)),
)]
async fn get_conflict(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<Conflict>, ApiError> {
    let id: ConflictId = path_id(&text, ResourceKind::Conflict)?;
    let row = state.ops.query(&call, move |tables, viewer| sync::conflict(tables, viewer, id));
    let row = row.await?;
    Ok(Json(present::conflict(call.tenant(), id, &row)))
}

/// Download the client's side of a conflict
///
/// Responds with 404 if the conflict holds no content, as after it is resolved.
#[route(
    get, path = "/sync/conflicts/{id}/content", operation_id = "get_conflict_content", tag = "sync",
    params(("id" = String, Path), DispositionQuery),
    responses(
        (status = 200, content_type = "application/octet-stream", description = "The content."),
        (status = 206, content_type = "application/octet-stream", description = "The ranges.")),
)]
async fn content(
    State(state): State<ApiState>,
    method: Method,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(DispositionQuery { disposition }): Query<DispositionQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let open =
        state.ops.files(&call).open_conflict(path_id(&text, ResourceKind::Conflict)?).await?;
    api_http::download::serve(&state, &open, &method, &headers, disposition).await
}

/// Get the rendition of the client's side of a conflict
///
/// Works like the rendition of a file, for the content that an open conflict holds.
#[route(
    get, path = "/sync/conflicts/{id}/rendition", tag = "sync", params(("id" = String, Path)),
    responses((status = 200, description = "The rendition.", body = Rendition)),
)]
async fn get_conflict_rendition(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<Rendition>, ApiError> {
    let id = path_id(&text, ResourceKind::Conflict)?;
    let open = state.ops.files(&call).open_conflict(id).await?;
    renditions::describe(&state, &open).await
}

/// Get the rendered pages of the client's side of a conflict
///
/// Works like the pages of a file's rendition, for the content that an open conflict holds.
#[route(
    get, path = "/sync/conflicts/{id}/rendition/pages", tag = "sync",
    params(("id" = String, Path), ConflictPagesQuery),
    responses((status = 200, description = "The page or pages.",
        content(("application/pdf"), ("image/jpeg"), ("image/png")))),
)]
async fn get_conflict_rendition_pages(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<ConflictPagesQuery>,
) -> Result<Response, ApiError> {
    renditions::check_page(query.page)?;
    let id = path_id(&text, ResourceKind::Conflict)?;
    let open = state.ops.files(&call).open_conflict(id).await?;
    renditions::pages(&state, &open, query.page).await
}

/// Get the attributes of the client's side of a conflict
///
/// Returns the changes that were sent with the content. They are applied if that content wins or
/// becomes a copy. The object is empty if none were sent, and after the conflict is resolved.
#[route(
    get, path = "/sync/conflicts/{id}/attributes", operation_id = "get_conflict_attributes",
    tag = "sync", params(("id" = String, Path)),
    responses((status = 200, description = "The attributes.", body = ConflictAttributes)),
)]
async fn attributes(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<ConflictAttributes>, ApiError> {
    let id: ConflictId = path_id(&text, ResourceKind::Conflict)?;
    let patch =
        state.ops.query(&call, move |tables, viewer| attribute::of_conflict(tables, viewer, id));
    Ok(Json(ConflictAttributes::new(present::attribute::patch(patch.await?))))
}

/// Resolve a conflict
#[route(
    post, path = "/sync/conflicts/{id}/resolve", operation_id = "resolve_conflict", tag = "sync",
    params(("id" = String, Path), ResolveQuery),
    responses((status = 200, description = "The resolved conflict.", body = Conflict)),
)]
async fn resolve(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(asked): Query<ResolveQuery>,
) -> Result<Tagged<Json<Conflict>>, ApiError> {
    let conflict = path_id(&text, ResourceKind::Conflict)?;
    let strategy = strategy_row(asked.resolution);
    let command = command::sync::ResolveConflict { conflict, strategy };
    let resolved = ApiError::if_exists("The conflict was already resolved with another strategy.");
    let id: ConflictId = state.ops.propose(&call, command).await.map_err(resolved)?;
    let (row, mark) = state
        .ops
        .query(&call, move |tables, viewer| {
            let row = sync::conflict(tables, viewer, id)?;
            let mark = table::etag::<Conflicts>(&row)?;
            Ok((row, mark))
        })
        .await?;
    Ok(Tagged(mark, Json(present::conflict(call.tenant(), id, &row))))
}
