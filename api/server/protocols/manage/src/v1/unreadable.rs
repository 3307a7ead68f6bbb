//! The list of files of which search has no text or only a part.

use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_search::{Cause, OcrState, Unreadable};
use api_types::v1::unreadable::{
    OcrHealth, OcrStatus, UnreadableCause, UnreadableCounts, UnreadableFile, UnreadableFiles,
    UnreadableQuery,
};
use axum::Json;
use axum::extract::State;

use crate::present::item::{item_id, path};
use crate::present::search::search_error;
use crate::state::ApiState;

const FILES_DEFAULT: u32 = 100;
const FILES_MAX: u32 = 1_000;
const CAUSES: [Cause; 5] =
    [Cause::Failed, Cause::NoText, Cause::Incomplete, Cause::NeedsOcr, Cause::NotEmbedded];

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default().routes(routes!(list_unreadable_files))
}

/// List files that gave no text or only a part
///
/// Lists the files that the caller may read, from the index of the node that responds. The order
/// differs between nodes.
#[route(
    get, path = "/search/unreadable", operation_id = "list_unreadable_files", tag = "search",
    params(UnreadableQuery),
    responses((status = 200, description = "One page of files.", body = UnreadableFiles)),
)]
async fn list_unreadable_files(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<UnreadableQuery>,
) -> Result<Json<UnreadableFiles>, ApiError> {
    let limit = query.limit.unwrap_or(FILES_DEFAULT);
    if limit > FILES_MAX {
        let message = format!("must be between 0 and {FILES_MAX}");
        return Err(ApiError::invalid("query", &["limit"], message));
    }
    let query = api_search::UnreadableQuery {
        cause: CAUSES.into_iter().find(|cause| Some(present_cause(*cause)) == query.cause),
        offset: query.offset.unwrap_or_default() as usize,
        limit: limit as usize,
    };
    Ok(Json(present(state.search.unreadable(&call, query).await.map_err(search_error)?)))
}

fn present_cause(cause: Cause) -> UnreadableCause {
    match cause {
        Cause::Failed => UnreadableCause::Failed,
        Cause::NoText => UnreadableCause::NoText,
        Cause::Incomplete => UnreadableCause::Incomplete,
        Cause::NeedsOcr => UnreadableCause::NeedsOcr,
        Cause::NotEmbedded => UnreadableCause::NotEmbedded,
    }
}

fn present(page: Unreadable) -> UnreadableFiles {
    let files = page.files.into_iter().map(|(found, cause, reason)| UnreadableFile {
        file_id: item_id(found.id),
        share_id: found.item.share.to_string(),
        path: path(&found.path),
        cause: present_cause(cause),
        reason,
    });
    let [failed, no_text, incomplete, needs_ocr, not_embedded] =
        CAUSES.map(|cause| page.counts.get(&cause).copied().unwrap_or_default());
    let (status, error) = match page.ocr {
        OcrState::Ready => (OcrStatus::Ready, None),
        OcrState::Off => (OcrStatus::Off, None),
        OcrState::NotInstalled => (OcrStatus::NotInstalled, None),
        OcrState::Failing(error) => (OcrStatus::Failing, error),
    };
    UnreadableFiles {
        files: files.collect(),
        total: page.total,
        counts: UnreadableCounts { failed, no_text, incomplete, needs_ocr, not_embedded },
        ocr: OcrHealth { status, languages: page.ocr_languages, pending: page.ocr_pending, error },
    }
}
