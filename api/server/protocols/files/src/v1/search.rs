//! Handlers for keyword, semantic and hybrid search, prompt context and the state of the index.

use api_http::error::ApiError;
use api_http::extract::{Query, id};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::{AdminOverride, Call, CallState, OpError};
use api_search::{Filter, PassageHit, QUERY_BYTES_MAX, Query as SearchQuery};
use api_types::v1::console::OverrideQuery;
use api_types::v1::folders::ROOT;
use api_types::v1::search::{
    ContextRequest, QuerySyntax, SearchContext, SearchHealth, SearchRequest, SearchResults,
    SemanticQuery, SemanticRequest, SemanticResults,
};
use axum::Json;
use axum::extract::State;

use super::place;
use super::search_options::{SearchParameters, conditions, parse_conditions, wait};
use crate::present::search as present;
use crate::present::search::search_error;
use crate::state::FileState;

const RESULTS_DEFAULT: u32 = 50;
const RESULTS_MAX: u32 = 100;
const OFFSET_MAX: u32 = 10_000;
const PASSAGES_DEFAULT: u32 = 20;
const PASSAGES_MAX: u32 = 50;
const TOKENS_DEFAULT: u32 = 4_000;
const TOKENS_MAX: u32 = 100_000;
const MEDIA_TYPES_MAX: usize = 50;
const ALPHA_DEFAULT: f32 = 0.5;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::SEARCH.for_narrowed_tokens().of_api(routes!(get_keyword, post_keyword)))
        .routes(Cost::SEMANTIC.for_narrowed_tokens().of_api(routes!(get_semantic, post_semantic)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(post_hybrid)))
        .routes(Cost::SEMANTIC.for_narrowed_tokens().of_api(routes!(post_context)))
        .routes(routes!(get_search_health))
}

/// Validates the values of a request, which are in its `query` string or its `body`.
#[derive(Clone, Copy)]
struct Input(&'static str);

impl Input {
    const BODY: Self = Self("body");
    const QUERY: Self = Self("query");

    fn invalid(self, field: &str, message: impl Into<String>) -> ApiError {
        ApiError::invalid(self.0, &[field], message)
    }

    fn text(self, text: Option<String>) -> Result<String, ApiError> {
        match text.filter(|text| !text.trim().is_empty()) {
            None => Err(self.invalid("query", "is required: give the words to search for")),
            Some(text) if text.len() > QUERY_BYTES_MAX => {
                Err(self.invalid("query", format!("must be at most {QUERY_BYTES_MAX} bytes long")))
            }
            Some(text) => Ok(text),
        }
    }

    fn count(self, field: &str, value: u32, min: u32, max: u32) -> Result<usize, ApiError> {
        if !(min..=max).contains(&value) {
            return Err(self.invalid(field, format!("must be between {min} and {max}")));
        }
        Ok(value as usize)
    }

    fn filter(
        self,
        call: &Call,
        (share, folder): (Option<String>, Option<String>),
        path: Option<String>,
        (field, lists): (&str, &[String]),
    ) -> Result<Filter, ApiError> {
        let listed = lists.iter().flat_map(|list| list.split(',')).map(str::trim);
        let listed = listed.filter(|text| !text.is_empty()).take(MEDIA_TYPES_MAX + 1);
        let media_types: Vec<String> = listed.map(str::to_ascii_lowercase).collect();
        if media_types.len() > MEDIA_TYPES_MAX {
            return Err(self.invalid(field, format!("must have at most {MEDIA_TYPES_MAX} types")));
        }
        if media_types.iter().any(|text| !text.contains('/')) {
            return Err(
                self.invalid(field, "must be media types, such as application/pdf or image/*")
            );
        }
        let share = share.map(|share| id(self.0, "share_id", &share)).transpose()?;
        let is_limited = call.actor.limit().is_some_and(|limit| limit.root.is_some());
        let folder = match folder.as_deref() {
            None => None,
            Some(ROOT) if is_limited || share.is_some() => place::root(call),
            Some(ROOT) => {
                return Err(self.invalid("share_id", "is required for the root of a share"));
            }
            Some(text) => Some(id(self.0, "folder_id", text)?),
        };
        Ok(Filter { share, folder, path, media_types, ..Filter::default() })
    }

    fn search(self, call: &Call, request: SearchRequest) -> Result<SearchQuery, ApiError> {
        let within = (request.share_id, request.folder_id);
        let types = ("file_type", request.file_type.as_slice());
        let words = request.query.or(request.q).filter(|text| !text.trim().is_empty());
        let is_listing = words.is_none() && !request.attributes.is_empty();
        Ok(SearchQuery {
            text: if is_listing { String::new() } else { self.text(words)? },
            is_plain: request.syntax == Some(QuerySyntax::Plain),
            filter: Filter {
                attributes: conditions(self.0, request.attributes)?,
                shared_only: request.shared_with_me == Some(true),
                children_only: request.recursive == Some(false),
                modified_after: request.modified_after.map(|time| time.0),
                modified_before: request.modified_before.map(|time| time.0),
                size_min: request.size_min,
                size_max: request.size_max,
                ..self.filter(call, within, request.path_prefix, types)?
            },
            offset: self.count("offset", request.offset.unwrap_or(0), 0, OFFSET_MAX)?,
            limit: self.count("limit", request.limit.unwrap_or(RESULTS_DEFAULT), 1, RESULTS_MAX)?,
            wait: wait(self.0, request.wait_for_file, request.wait_for_cursor, request.wait_ms)?,
        })
    }

    fn semantic(self, call: &Call, request: SemanticRequest) -> Result<SearchQuery, ApiError> {
        let within = (request.share_id, request.folder_id);
        let types = ("file_types", request.file_types.as_slice());
        let limit = request.limit.unwrap_or(PASSAGES_DEFAULT);
        Ok(SearchQuery {
            text: self.text(request.query.or(request.q))?,
            is_plain: true,
            filter: Filter {
                attributes: conditions(self.0, request.attributes)?,
                ..self.filter(call, within, request.path_prefix, types)?
            },
            offset: 0,
            limit: self.count("limit", limit, 1, PASSAGES_MAX)?,
            wait: wait(self.0, request.wait_for_file, request.wait_for_cursor, request.wait_ms)?,
        })
    }
}

async fn run_keyword(
    state: &FileState,
    call: &Call,
    query: SearchQuery,
) -> Result<SearchResults, ApiError> {
    let hits = state.search.keyword(call, query.clone()).await.map_err(search_error)?;
    let mut page = present::results(query, hits);
    page.semantic = None;
    Ok(page)
}

async fn run_semantic(
    state: &FileState,
    call: &Call,
    query: SearchQuery,
) -> Result<SemanticResults, ApiError> {
    let found = state.search.semantic(call, query.clone()).await.map_err(search_error)?;
    charge_passages(state, call, &found.passages).await?;
    Ok(present::passages(query, found))
}

pub async fn keyword(
    state: &FileState,
    call: &Call,
    request: SearchRequest,
) -> Result<SearchResults, ApiError> {
    run_keyword(state, call, Input::BODY.search(call, request)?).await
}

pub async fn semantic(
    state: &FileState,
    call: &Call,
    request: SemanticRequest,
) -> Result<SemanticResults, ApiError> {
    run_semantic(state, call, Input::BODY.semantic(call, request)?).await
}

pub(crate) async fn hybrid(
    state: &FileState,
    call: &Call,
    request: SearchRequest,
) -> Result<SearchResults, ApiError> {
    let alpha = request.alpha.unwrap_or(ALPHA_DEFAULT);
    if !(0.0..=1.0).contains(&alpha) {
        return Err(Input::BODY.invalid("alpha", "must be between 0 and 1"));
    }
    let query = Input::BODY.search(call, request)?;
    let hits = state.search.hybrid(call, query.clone(), alpha).await.map_err(search_error)?;
    let mut page = present::results(query, hits);
    let passages = page.results.iter().filter_map(|hit| hit.result.chunk_content.as_ref());
    let bytes = passages.map(String::len).sum();
    if state.ops.limits().charge_egress(&call.actor, bytes).await.is_err() {
        // A user without budget can still find files.
        page.results.iter_mut().for_each(|hit| hit.result.chunk_content = None);
    }
    Ok(page)
}

pub async fn context(
    state: &FileState,
    call: &Call,
    request: ContextRequest,
) -> Result<SearchContext, ApiError> {
    let (input, types) = (Input::BODY, ("file_types", request.file_types.as_slice()));
    let within = (request.share_id, request.folder_id);
    let tokens = request.max_tokens.unwrap_or(TOKENS_DEFAULT);
    let query = SearchQuery {
        text: input.text(Some(request.query))?,
        is_plain: request.syntax != Some(QuerySyntax::Operators),
        filter: Filter {
            attributes: conditions(input.0, request.attributes)?,
            ..input.filter(call, within, request.path_prefix, types)?
        },
        offset: 0,
        limit: input.count("max_tokens", tokens, 1, TOKENS_MAX)?,
        wait: wait(input.0, request.wait_for_file, request.wait_for_cursor, request.wait_ms)?,
    };
    let context = state.search.context(call, query).await.map_err(search_error)?;
    charge_passages(state, call, &context.passages).await?;
    Ok(present::context(context))
}

/// Passages count as egress, because they can add up to entire files.
async fn charge_passages(
    state: &FileState,
    call: &Call,
    passages: &[PassageHit],
) -> Result<(), OpError> {
    let bytes = passages.iter().map(|passage| passage.text.len()).sum();
    state.ops.limits().charge_egress(&call.actor, bytes).await
}

/// A search changes nothing, so a repeated request gets current results and permissions.
fn without_key(call: Call) -> Call {
    match call.idempotency_key {
        Some(_) => Call { idempotency_key: None, state: CallState::default(), ..call },
        None => call,
    }
}

/// Search by keyword
///
/// Finds files and folders that the caller may read by their names and text, ranked by BM25.
/// Responds with 409 if search is turned off on the node, and with 503 `INDEX_BEHIND` if a wait
/// for the index times out.
#[route(
    get, path = "/search", operation_id = "search_keyword", tag = "search", params(SearchRequest),
    responses((status = 200, description = "A page of results.", body = SearchResults)),
)]
async fn get_keyword(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    SearchParameters(request): SearchParameters,
) -> Result<Json<SearchResults>, ApiError> {
    run_keyword(&state, &call, Input::QUERY.search(&call, request)?).await.map(Json)
}

/// Search by keyword, with a request body
#[route(
    post, path = "/search", operation_id = "search_keyword_with_body", tag = "search",
    params(OverrideQuery), request_body = SearchRequest,
    responses((status = 200, description = "A page of results.", body = SearchResults)),
)]
async fn post_keyword(
    State(state): State<FileState>,
    access: Result<Query<OverrideQuery>, ApiError>,
    AuthenticatedJson(mut call, request): AuthenticatedJson<SearchRequest>,
) -> Result<Json<SearchResults>, ApiError> {
    if access?.0.admin_override == Some(false) {
        call.admin_override = AdminOverride::Off;
    }
    keyword(&state, &without_key(call), request).await.map(Json)
}

/// Search by meaning
///
/// Finds the passages closest to the query in files that the caller may read. Responds with 409 if
/// the tenant has no embedding provider, and with 502 or 504 if the provider fails.
#[route(
    get, path = "/search/semantic", operation_id = "search_semantic", tag = "search",
    params(SemanticQuery),
    responses((status = 200, description = "The closest passages.", body = SemanticResults)),
)]
async fn get_semantic(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(request): Query<SemanticQuery>,
) -> Result<Json<SemanticResults>, ApiError> {
    let request = SemanticRequest {
        query: request.query,
        q: request.q,
        share_id: request.share_id,
        folder_id: request.folder_id,
        file_types: request.file_types.into_iter().collect(),
        path_prefix: request.path_prefix,
        limit: request.limit,
        attributes: parse_conditions(request.attributes.as_deref())?,
        wait_for_file: request.wait_for_file,
        wait_for_cursor: request.wait_for_cursor,
        wait_ms: request.wait_ms,
    };
    run_semantic(&state, &call, Input::QUERY.semantic(&call, request)?).await.map(Json)
}

/// Search by meaning, with a request body
#[route(
    post, path = "/search/semantic", operation_id = "search_semantic_with_body", tag = "search",
    request_body = SemanticRequest,
    responses((status = 200, description = "The closest passages.", body = SemanticResults)),
)]
async fn post_semantic(
    State(state): State<FileState>,
    AuthenticatedJson(call, request): AuthenticatedJson<SemanticRequest>,
) -> Result<Json<SemanticResults>, ApiError> {
    semantic(&state, &without_key(call), request).await.map(Json)
}

/// Search by keyword and meaning
///
/// Combines both rankings, with one result per file. If semantic search is off, or its provider or
/// budget fails, the results are those of keyword search and `semantic` is `false`.
#[route(
    post, path = "/search/hybrid", operation_id = "search_hybrid", tag = "search",
    request_body = SearchRequest,
    responses((status = 200, description = "A page of results.", body = SearchResults)),
)]
async fn post_hybrid(
    State(state): State<FileState>,
    AuthenticatedJson(call, request): AuthenticatedJson<SearchRequest>,
) -> Result<Json<SearchResults>, ApiError> {
    hybrid(&state, &without_key(call), request).await.map(Json)
}

/// Get context for a language model
///
/// Returns the most relevant passages that fit a token budget, each with a citation. Without
/// semantic search, passages are selected by keyword.
#[route(
    post, path = "/search/context", operation_id = "search_context", tag = "search",
    request_body = ContextRequest,
    responses((status = 200, description = "The passages.", body = SearchContext)),
)]
async fn post_context(
    State(state): State<FileState>,
    AuthenticatedJson(call, request): AuthenticatedJson<ContextRequest>,
) -> Result<Json<SearchContext>, ApiError> {
    context(&state, &without_key(call), request).await.map(Json)
}

/// Get the state of the search index
///
/// Describes the caller's tenant on the node that responds.
#[route(
    get, path = "/search/health", operation_id = "get_search_health", tag = "search",
    responses((status = 200, description = "Pending and failed files.", body = SearchHealth)),
)]
async fn get_search_health(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
) -> Result<Json<SearchHealth>, ApiError> {
    Ok(Json(present::health(state.search.health(&call).await.map_err(search_error)?)))
}
