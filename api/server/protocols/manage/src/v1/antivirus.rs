//! Handlers for virus scanning: the states of files, and a tenant's policy and infected files.

use api_files::v1::files::file_id;
use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query, bounds, invalid_query, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::antivirus::is_outdated;
use api_ops::meta::command::antivirus::{DeleteInfected, ReleaseInfected, SetScanPolicy};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::antivirus as query;
use api_types::v1::PageQuery;
use api_types::v1::antivirus::{
    AntivirusPolicy, AntivirusSummary, InfectedFileList, InfectedFilesQuery, ScanStateList,
    ScanStatesRequest,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{FileId, limits};

use crate::present::antivirus as present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(get_scan_states)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_version_scan_states)))
        .routes(Cost::LIST.of_api(routes!(get_antivirus)))
        .routes(routes!(set_antivirus_policy))
        .routes(Cost::LIST.of_api(routes!(list_infected_files)))
        .routes(routes!(release_infected_file, withhold_released_file))
        .routes(routes!(delete_infected_file))
}

/// Get the scan states of files
///
/// Returns the state of each file's current version. Unknown ids, folders, and files that are in
/// the trash or that the caller cannot read are left out. `Idempotency-Key` is ignored.
#[route(post, path = "/scan-states", tag = "antivirus",
    request_body = ScanStatesRequest,
    responses((status = 200, description = "The states.", body = ScanStateList)))]
async fn get_scan_states(
    State(state): State<ApiState>,
    Authenticated(mut call): Authenticated,
    JsonBody(request): JsonBody<ScanStatesRequest>,
) -> Result<Json<ScanStateList>, ApiError> {
    if request.ids.len() > ScanStatesRequest::IDS_MAX {
        let message = format!("must have at most {} ids", ScanStatesRequest::IDS_MAX);
        return Err(ApiError::invalid("body", &["ids"], message));
    }
    call.idempotency_key = None;
    let files: Vec<FileId> = request.ids.iter().flat_map(|id| id.parse()).collect();
    let read = state
        .ops
        .query(&call, move |tables, viewer| Ok(query::current_states(tables, viewer, &files)?));
    Ok(Json(present::states(read.await?)))
}

/// List the scan states of a file's versions
///
/// A page covers the same versions as that page of `GET /files/{id}/versions`.
#[route(get, path = "/files/{id}/scan-states", tag = "antivirus",
    params(("id" = String, Path), PageQuery),
    responses((status = 200, description = "The states, newest first.", body = ScanStateList)))]
async fn list_version_scan_states(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(id): Path<String>,
    Query(page): Query<PageQuery>,
) -> Result<Json<ScanStateList>, ApiError> {
    let file = file_id(&id)?;
    let (offset, limit) = bounds(page.limit, page.offset, limits::PAGE_MAX)?;
    let read = state.ops.query(&call, move |tables, viewer| {
        query::version_states(tables, viewer, file, offset, limit)
    });
    Ok(Json(present::states(read.await?)))
}

/// Get the state of virus scanning
///
/// The policy and the counts are those of the caller's tenant.
#[route(get, path = "/admin/antivirus", tag = "antivirus",
    responses((status = 200, description = "The state.", body = AntivirusSummary)))]
async fn get_antivirus(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<AntivirusSummary>, ApiError> {
    let read = state.ops.query(&call, |tables, viewer| {
        let found = query::summary(tables, viewer)?;
        let mut summary = AntivirusSummary::default();
        summary.is_enabled = found.is_enabled;
        summary.is_scanner_down = query::is_down(tables)?;
        summary.signatures_outdated =
            query::reports(tables)?.iter().any(|(_, report)| is_outdated(report, viewer.now()));
        summary.unscanned_files = present::policy(found.policy);
        summary.infected_versions = found.infected;
        summary.released_versions = found.released;
        summary.not_scanned_versions = found.not_scanned;
        summary.waiting_versions = found.waiting;
        Ok(summary)
    });
    Ok(Json(read.await?))
}

/// Set the tenant's policy for files that are not scanned
///
/// It has an effect only while scanning is on. The default is `allow`.
#[route(put, path = "/admin/antivirus/policy", tag = "antivirus",
    request_body = AntivirusPolicy,
    responses((status = 200, description = "The saved policy.", body = AntivirusPolicy)))]
async fn set_antivirus_policy(
    State(state): State<ApiState>,
    AuthenticatedJson(call, policy): AuthenticatedJson<AntivirusPolicy>,
) -> Result<Json<AntivirusPolicy>, ApiError> {
    let unscanned_files = present::policy_row(policy.unscanned_files);
    state.ops.propose(&call, SetScanPolicy { unscanned_files }).await?;
    Ok(Json(policy))
}

fn parse_cursor(text: &str) -> Result<(FileId, u32), ApiError> {
    text.split_once('.')
        .and_then(|(file, number)| file.parse().ok().zip(number.parse().ok()))
        .ok_or_else(|| invalid_query("cursor", "must be the next_cursor of a page"))
}

/// List the tenant's infected files
///
/// The list includes earlier versions, files in the trash, and released files. With `not_scanned`,
/// it has the files that the scanner could not check instead.
#[route(get, path = "/admin/antivirus/files", tag = "antivirus", params(InfectedFilesQuery),
    responses((status = 200, description = "A page of versions.", body = InfectedFileList)))]
async fn list_infected_files(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(paging): Query<InfectedFilesQuery>,
) -> Result<Json<InfectedFileList>, ApiError> {
    let (_, limit) = bounds(paging.limit, None, limits::PAGE_MAX)?;
    let after = paging.cursor.as_deref().map(parse_cursor).transpose()?;
    let finding = match paging.not_scanned {
        Some(true) => query::Finding::NotScanned,
        Some(false) | None => query::Finding::Infected,
    };
    let read = state.ops.query(&call, move |tables, viewer| {
        query::infected(tables, viewer, finding, after, limit as usize)
    });
    let page = read.await?;
    let mut list = InfectedFileList::default();
    list.files = page.files.into_iter().map(present::infected_file).collect();
    list.next_cursor = page.next.map(|(file, number)| format!("{file}.{number}"));
    Ok(Json(list))
}

fn version_in_path((id, number): &(String, String)) -> Result<(FileId, u32), ApiError> {
    Ok((file_id(id)?, path_id(number, ResourceKind::Version)?))
}

/// Release an infected version
///
/// The server delivers it again, and every other version in the tenant with the same content. A
/// version that the scanner could not check can be released too. A later finding ends that release.
#[route(put, path = "/admin/antivirus/files/{id}/versions/{number}/release", tag = "antivirus",
    params(("id" = String, Path), ("number" = u32, Path)),
    responses((status = 204, description = "The content is released.")))]
async fn release_infected_file(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(path): Path<(String, String)>,
) -> Result<Done, ApiError> {
    let (file, number) = version_in_path(&path)?;
    state.ops.propose(&call, ReleaseInfected { file, number, is_released: true }).await?;
    Ok(Done)
}

/// Undo the release of an infected version
///
/// The server withholds it again, and every other version in the tenant with the same content.
#[route(delete, path = "/admin/antivirus/files/{id}/versions/{number}/release", tag = "antivirus",
    params(("id" = String, Path), ("number" = u32, Path)),
    responses((status = 204, description = "The content is withheld.")))]
async fn withhold_released_file(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(path): Path<(String, String)>,
) -> Result<Done, ApiError> {
    let (file, number) = version_in_path(&path)?;
    state.ops.propose(&call, ReleaseInfected { file, number, is_released: false }).await?;
    Ok(Done)
}

/// Permanently delete an infected version
///
/// If it is the current version, the newest earlier one that is not infected is restored first.
/// Without such a version, or in the trash, the entire file is deleted. Legal holds, retention and
/// locks apply. The token also needs `files:write`.
#[route(delete, path = "/admin/antivirus/files/{id}/versions/{number}", tag = "antivirus",
    params(("id" = String, Path), ("number" = u32, Path)),
    responses((status = 204, description = "The version was deleted.")))]
async fn delete_infected_file(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(path): Path<(String, String)>,
) -> Result<Done, ApiError> {
    let (file, number) = version_in_path(&path)?;
    state.ops.propose(&call, DeleteInfected { file, number }).await?;
    Ok(Done)
}
