//! Handlers for the journals in which imports record what they have done.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::import::{self as command, JournalStep};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::import as query;
use api_types::v1::PageQuery;
use api_types::v1::import::{
    ImportJournal, ImportJournalList, JournalAction, JournalParts, JournalPartsQuery, WriteJournal,
};
use axum::Json;
use axum::extract::{Path, State};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use node_base::limits;

use crate::state::ApiState;

pub(super) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(list_journals))
        .routes(routes!(write_journal, delete_journal))
        .routes(Cost::LIST.of_api(routes!(list_journal_parts)))
}

/// List the journals of imports
///
/// Requires an administrator who can open all files, and the scope `files:write` too. So do the
/// other routes for journals.
#[route(get, path = "/admin/import/journals", tag = "import", params(PageQuery),
    responses((status = 200, description = "A page of journals.", body = ImportJournalList)))]
async fn list_journals(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(page): Query<PageQuery>,
) -> Result<Json<ImportJournalList>, ApiError> {
    let range = bounds(page.limit, page.offset, limits::PAGE_MAX)?;
    let page = state.ops.query(&call, move |tables, by| query::journals(tables, by, range)).await?;
    let mut list = ImportJournalList::default();
    for (id, row) in page.items {
        list.journals.push(ImportJournal::new(id.to_string(), row.name, row.written_at.into()));
    }
    list.total = page.total;
    Ok(Json(list))
}

/// Read an import's journal
///
/// Returns about 2 MiB of parts. The path has the SHA-256 of the source's id, in hexadecimal.
#[route(get, path = "/admin/import/journals/{id}/parts", tag = "import",
    params(("id" = String, Path), JournalPartsQuery),
    responses((status = 200, description = "Consecutive parts.", body = JournalParts)))]
async fn list_journal_parts(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(wanted): Query<JournalPartsQuery>,
) -> Result<Json<JournalParts>, ApiError> {
    let (id, from) = (path_id(&id, ResourceKind::Job)?, wanted.from.unwrap_or(0));
    let read = state.ops.query(&call, move |tables, by| query::journal_parts(tables, by, id, from));
    let ((row, parts), mut page) = (read.await?, JournalParts::default());
    (page.first, page.end) = (row.first, row.end);
    page.parts = parts.iter().map(|part| STANDARD.encode(part)).collect();
    Ok(Json(page))
}

/// Write an import's journal
///
/// The response is 422 while another writer has used the journal within the last minute.
#[route(post, path = "/admin/import/journals/{id}", tag = "import", request_body = WriteJournal,
    responses((status = 204, description = "The step is done.")))]
async fn write_journal(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<WriteJournal>,
) -> Result<Done, ApiError> {
    let id = path_id(&id, ResourceKind::Job)?;
    let WriteJournal { action, writer, name, number, data, is_last, replaces_all, .. } = body;
    let step = match action {
        JournalAction::Claim => JournalStep::Claim { name },
        JournalAction::Append => {
            let invalid = |_| ApiError::invalid("body", &["data"], "must be Base64");
            let data = STANDARD.decode(data).map_err(invalid)?;
            JournalStep::Append { number, data, is_last, replaces_all }
        }
        JournalAction::Release => JournalStep::Release,
        _ => JournalStep::Renew,
    };
    state.ops.propose(&call, command::WriteJournal { id, writer, step: Box::new(step) }).await?;
    Ok(Done)
}

/// Delete an import's journal
///
/// What was imported stays, but no pass can continue that import.
#[route(delete, path = "/admin/import/journals/{id}", tag = "import",
    responses((status = 204, description = "The tenant has no such journal.")))]
async fn delete_journal(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let id = path_id(&id, ResourceKind::Job)?;
    state.ops.delete_import_journal(&call, id).await?;
    Ok(Done)
}
