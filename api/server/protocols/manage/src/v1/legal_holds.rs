//! Handlers for legal holds and their eDiscovery exports.

use api_http::error::ApiError;
use api_http::extract::{self, Query, bounds, not_null, part, path_id};
use api_http::limits::Cost;
use api_http::response::{Created, CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::compliance::{
    AddHoldItem, CreateHold, DeleteExport, DeleteHold, ReleaseHold, RemoveHoldItem, UpdateHold,
};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::compliance as query;
use api_ops::meta::query::compliance::{HoldItemView, export};
use api_ops::meta::table::compliance::{Export, Subject};
use api_ops::{Call, OpError};
use api_types::v1::PageQuery;
use api_types::v1::compliance::{
    AddLegalHoldItem, CreateEdiscoveryExport, CreateLegalHold, EdiscoveryExport,
    EdiscoveryExportList, ExportPartQuery, LegalHold, LegalHoldItem, LegalHoldItemList,
    LegalHoldList, PatchLegalHold, ScopeType,
};
use api_types::{Patch, Time};
use axum::Json;
use axum::extract::{Path, State};
use axum::response::Response;
use http::Method;
use node_base::{ExportId, LegalHoldId, limits};

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_legal_holds)))
        .routes(routes!(create_legal_hold))
        .routes(routes!(get_legal_hold, update_legal_hold, delete_legal_hold))
        .routes(routes!(release_legal_hold))
        .routes(Cost::LIST.of_api(routes!(list_legal_hold_items)))
        .routes(routes!(add_legal_hold_item))
        .routes(routes!(remove_legal_hold_item))
        .routes(Cost::LIST.of_api(routes!(list_exports)))
        .routes(routes!(create_export))
        .routes(routes!(get_export, delete_export))
        .routes(Cost::CONTENT.of_api(routes!(download_export)))
}

/// Parses the id in the body's `field` as one of the scope's type.
pub(super) fn subject(kind: ScopeType, field: &str, id: Option<&str>) -> Result<Subject, ApiError> {
    let invalid = |message: &str| ApiError::invalid("body", &[field], message);
    match (kind, id) {
        (ScopeType::Tenant, None) => Ok(Subject::Tenant),
        (ScopeType::Tenant, Some(_)) => Err(invalid("must be left out for the scope type tenant")),
        (_, None) => Err(invalid("is required unless the scope type is tenant")),
        (ScopeType::User, Some(id)) => extract::id("body", field, id).map(Subject::User),
        (ScopeType::Group, Some(id)) => extract::id("body", field, id).map(Subject::Group),
        (ScopeType::Share, Some(id)) => extract::id("body", field, id).map(Subject::Share),
        (ScopeType::Folder, Some(id)) => extract::id("body", field, id).map(Subject::Folder),
        (ScopeType::File, Some(id)) => extract::id("body", field, id).map(Subject::File),
    }
}

pub(super) const fn scope_type(subject: Subject) -> ScopeType {
    match subject {
        Subject::Tenant => ScopeType::Tenant,
        Subject::User(_) => ScopeType::User,
        Subject::Group(_) => ScopeType::Group,
        Subject::Share(_) => ScopeType::Share,
        Subject::Folder(_) => ScopeType::Folder,
        Subject::File(_) => ScopeType::File,
    }
}

/// Returns the new description, which null makes empty.
pub(super) fn description(patch: Patch<String>) -> Option<String> {
    match patch {
        Patch::Absent => None,
        Patch::Clear => Some(String::new()),
        Patch::Set(text) => Some(text),
    }
}

fn present(view: query::HoldView) -> LegalHold {
    LegalHold {
        id: view.id.to_string(),
        name: view.row.name,
        description: view.row.description,
        is_active: view.row.released.is_none(),
        item_count: view.items,
        created_by: view.row.created_by.to_string(),
        created_at: Time(view.row.created_at),
        updated_at: Time(view.row.updated_at),
        released_at: view.row.released.map(|(at, _)| Time(at)),
        released_by: view.row.released.map(|(_, by)| by.to_string()),
    }
}

fn present_item(view: HoldItemView) -> LegalHoldItem {
    let subject = view.row.subject;
    LegalHoldItem {
        id: view.id.to_string(),
        scope_type: scope_type(subject),
        scope_id: (subject != Subject::Tenant).then(|| subject.id_text()),
        scope_name: view.name,
        include_pattern: view.row.include,
        exclude_pattern: view.row.exclude,
        created_by: view.row.created_by.to_string(),
        created_at: Time(view.row.created_at),
    }
}

fn present_export(id: ExportId, row: Export) -> EdiscoveryExport {
    EdiscoveryExport {
        id: id.to_string(),
        hold_id: row.hold.to_string(),
        hold_name: row.hold_name,
        file_count: row.contents.files,
        version_count: row.contents.versions,
        total_bytes: row.contents.bytes,
        parts: u32::try_from(row.contents.part_ends.len() + 1).unwrap_or(u32::MAX),
        created_by: row.created_by.to_string(),
        created_at: Time(row.created_at),
    }
}

async fn show(
    state: &ApiState,
    call: &Call,
    id: LegalHoldId,
) -> Result<Tagged<Json<LegalHold>>, OpError> {
    let view = state.ops.query(call, move |tables, viewer| query::hold(tables, viewer, id)).await?;
    Ok(Tagged(view.mark, Json(present(view))))
}

async fn items(
    state: &ApiState,
    call: &Call,
    id: LegalHoldId,
) -> Result<Vec<HoldItemView>, OpError> {
    state.ops.query(call, move |tables, viewer| query::hold_items(tables, viewer, id)).await
}

async fn read_export(state: &ApiState, call: &Call, id: ExportId) -> Result<Export, OpError> {
    state.ops.query(call, move |tables, viewer| export::get(tables, viewer, id)).await
}

/// List legal holds
#[route(get, path = "/enterprise/legal-holds", tag = "compliance", params(PageQuery),
    responses((status = 200, description = "A page of holds.", body = LegalHoldList)))]
async fn list_legal_holds(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<LegalHoldList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let (found, total) = part(state.ops.query(&call, query::holds).await?, page);
    Ok(Json(LegalHoldList { holds: found.into_iter().map(present).collect(), total }))
}

/// Create a legal hold
///
/// It covers nothing until items are added.
#[route(post, path = "/enterprise/legal-holds", tag = "compliance",
    request_body = CreateLegalHold,
    responses((status = 201, description = "The new hold.", body = LegalHold)))]
async fn create_legal_hold(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateLegalHold>,
) -> Result<CreatedAs<Tagged<Json<LegalHold>>>, ApiError> {
    let command = CreateHold { name: new.name, description: new.description.unwrap_or_default() };
    let id = state.ops.propose(&call, command).await?;
    Ok(CreatedAs(show(&state, &call, id).await?))
}

/// Get a legal hold
#[route(get, path = "/enterprise/legal-holds/{id}", tag = "compliance",
    params(("id" = String, Path)),
    responses((status = 200, description = "The hold.", body = LegalHold)))]
async fn get_legal_hold(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<LegalHold>>, ApiError> {
    Ok(show(&state, &call, path_id(&id, ResourceKind::LegalHold)?).await?)
}

/// Update a legal hold
#[route(patch, path = "/enterprise/legal-holds/{id}", tag = "compliance",
    params(("id" = String, Path)), request_body = PatchLegalHold,
    responses((status = 200, description = "The updated hold.", body = LegalHold)))]
async fn update_legal_hold(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchLegalHold>,
) -> Result<Tagged<Json<LegalHold>>, ApiError> {
    let (id, name) = (path_id(&id, ResourceKind::LegalHold)?, not_null("name", patch.name)?);
    let command = UpdateHold { id, name, description: description(patch.description) };
    state.ops.propose(&call, command).await?;
    Ok(show(&state, &call, id).await?)
}

/// Delete a legal hold
///
/// A hold with items must be released first.
#[route(delete, path = "/enterprise/legal-holds/{id}", tag = "compliance",
    params(("id" = String, Path)),
    responses((status = 204, description = "The hold was deleted.")))]
async fn delete_legal_hold(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state.ops.propose(&call, DeleteHold { id: path_id(&id, ResourceKind::LegalHold)? }).await?;
    Ok(Done)
}

/// Release a legal hold
///
/// This is final. Trash and old versions that only the hold has kept then expire, and its exports
/// can no longer be downloaded.
#[route(post, path = "/enterprise/legal-holds/{id}/release", tag = "compliance",
    params(("id" = String, Path)),
    responses((status = 200, description = "The released hold.", body = LegalHold)))]
async fn release_legal_hold(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<LegalHold>>, ApiError> {
    let id = path_id(&id, ResourceKind::LegalHold)?;
    state.ops.propose(&call, ReleaseHold { id }).await?;
    Ok(show(&state, &call, id).await?)
}

/// List the items of a legal hold
#[route(get, path = "/enterprise/legal-holds/{id}/items", tag = "compliance",
    params(("id" = String, Path), PageQuery),
    responses((status = 200, description = "A page of items.", body = LegalHoldItemList)))]
async fn list_legal_hold_items(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<LegalHoldItemList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let (found, total) =
        part(items(&state, &call, path_id(&id, ResourceKind::LegalHold)?).await?, page);
    Ok(Json(LegalHoldItemList { items: found.into_iter().map(present_item).collect(), total }))
}

/// Add an item to a legal hold
///
/// The files in its scope are held at once, including those in the trash and all their versions.
/// A file that later leaves the scope stays held.
#[route(post, path = "/enterprise/legal-holds/{id}/items", tag = "compliance",
    params(("id" = String, Path)), request_body = AddLegalHoldItem,
    responses((status = 201, description = "The new item.", body = LegalHoldItem)))]
async fn add_legal_hold_item(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<AddLegalHoldItem>,
) -> Result<Created<LegalHoldItem>, ApiError> {
    let hold = path_id(&id, ResourceKind::LegalHold)?;
    let subject = subject(new.scope_type, "scope_id", new.scope_id.as_deref())?;
    let (include, exclude) = (new.include_pattern, new.exclude_pattern);
    let added = state.ops.propose(&call, AddHoldItem { hold, subject, include, exclude }).await;
    let id = added.map_err(ApiError::if_exists("The legal hold already has this item."))?;
    let view = items(&state, &call, hold).await?.into_iter().find(|view| view.id == id);
    Ok(Created(present_item(view.ok_or_else(|| ApiError::not_found(ResourceKind::HoldItem))?)))
}

/// Remove an item from a legal hold
///
/// This releases its files, unless another item or hold covers them.
#[route(delete, path = "/enterprise/legal-holds/{id}/items/{item_id}", tag = "compliance",
    params(
        ("id" = String, Path),
        ("item_id" = String, Path, description = "The id of the item."),
    ),
    responses((status = 204, description = "The item was removed.")))]
async fn remove_legal_hold_item(
    State(state): State<ApiState>,
    Path((id, item_id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let (hold, item) =
        (path_id(&id, ResourceKind::LegalHold)?, path_id(&item_id, ResourceKind::HoldItem)?);
    state.ops.propose(&call, RemoveHoldItem { hold, item }).await?;
    Ok(Done)
}

/// List eDiscovery exports
#[route(get, path = "/enterprise/ediscovery/exports", tag = "compliance", params(PageQuery),
    responses((status = 200, description = "A page of exports.", body = EdiscoveryExportList)))]
async fn list_exports(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<PageQuery>,
) -> Result<Json<EdiscoveryExportList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let rows = state.ops.query(&call, export::list).await?;
    let all = rows.into_iter().rev().map(|((_, id), row)| present_export(id, row));
    let (exports, total) = part(all.collect(), page);
    Ok(Json(EdiscoveryExportList { exports, total }))
}

/// Create an eDiscovery export
///
/// The export covers the hold's versions that exist now. Nothing is copied: it can be downloaded
/// at once, and for as long as the hold is active.
#[route(post, path = "/enterprise/ediscovery/exports", tag = "compliance",
    request_body = CreateEdiscoveryExport,
    responses((status = 201, description = "The new export.", body = EdiscoveryExport)))]
async fn create_export(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateEdiscoveryExport>,
) -> Result<Created<EdiscoveryExport>, ApiError> {
    let hold = extract::id("body", "hold_id", &new.hold_id)?;
    let id = Box::pin(state.ops.compliance().create_export(&call, hold)).await?;
    Ok(Created(present_export(id, read_export(&state, &call, id).await?)))
}

/// Get an eDiscovery export
#[route(get, path = "/enterprise/ediscovery/exports/{id}", tag = "compliance",
    params(("id" = String, Path)),
    responses((status = 200, description = "The export.", body = EdiscoveryExport)))]
async fn get_export(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<EdiscoveryExport>, ApiError> {
    let id = path_id(&id, ResourceKind::Export)?;
    Ok(Json(present_export(id, read_export(&state, &call, id).await?)))
}

/// Delete an eDiscovery export
#[route(delete, path = "/enterprise/ediscovery/exports/{id}", tag = "compliance",
    params(("id" = String, Path)),
    responses((status = 204, description = "The export was deleted. The files are unchanged.")))]
async fn delete_export(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state.ops.propose(&call, DeleteExport { id: path_id(&id, ResourceKind::Export)? }).await?;
    Ok(Done)
}

/// Download an eDiscovery export
///
/// The ZIP archive contains every version, `manifest.csv` and `SHA256SUMS`. It is streamed without
/// a `Content-Length`. If an error occurs, the response is aborted before the central directory.
#[route(get, path = "/enterprise/ediscovery/exports/{id}/content", tag = "compliance",
    params(("id" = String, Path), ExportPartQuery),
    responses((status = 200, content_type = "application/zip", description = "The archive.")))]
async fn download_export(
    State(state): State<ApiState>,
    method: Method,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<ExportPartQuery>,
) -> Result<Response, ApiError> {
    let id = path_id(&id, ResourceKind::Export)?;
    let created_at = read_export(&state, &call, id).await?.created_at;
    let parts = Box::pin(state.ops.compliance().open_export(&call, id, query.part)).await?;
    let name = format!("{id}-{}", query.part.unwrap_or(1));
    let archive = crate::ediscovery::archive(name.clone(), parts, created_at);
    Ok(api_http::archive::respond(archive, &name, &method))
}
