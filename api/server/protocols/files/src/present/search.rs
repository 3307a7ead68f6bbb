//! Search results and errors.

use api_http::error::ApiError;
use api_ops::meta::table::item::Body;
use api_search::{
    Context, Health, Highlight, ItemHit, ItemHits, PassageHit, PassageHits, Query, Search,
    SearchError,
};
use api_types::Time;
use api_types::v1::error::ErrorCode;
use api_types::v1::files::File;
use api_types::v1::search::{
    ContextPassage, HighlightedResult, ProviderHealth, SearchContext, SearchFailure, SearchHealth,
    SearchResult, SearchResults, SemanticResult, SemanticResults, WAIT_MS_MAX,
};
use api_types::v1::{Item, ItemType};
use maud::html;
use node_base::TenantId;

use super::attribute::attributes;
use super::item::{item_id, media_type, path};

pub(crate) fn results(query: Query, found: ItemHits) -> SearchResults {
    let highlighted = |mut hit: ItemHit| {
        let name = hit.name_highlight.as_ref().map(marked);
        let own = attributes(std::mem::take(&mut hit.found.attributes));
        let client_modified_at = match &hit.found.item.body {
            Body::File(file) => file.client_modified_at.map(Time),
            Body::Folder => None,
        };
        let mut highlighted = HighlightedResult::new(result(hit), name);
        highlighted.client_modified_at = client_modified_at;
        highlighted.attributes = own;
        highlighted
    };
    let mut page = SearchResults::default();
    page.has_more = query.offset + query.limit < found.total;
    page.query = query.text;
    page.results = found.hits.into_iter().map(highlighted).collect();
    page.total = found.total as u64;
    page.semantic = Some(found.is_semantic);
    page.suggestion = found.suggestion;
    page.pending = pending(found.pending_scans);
    page
}

fn result(ItemHit { found, version, score, highlight, passage, .. }: ItemHit) -> SearchResult {
    let name = found.item.name.as_str();
    let file = match &found.item.body {
        Body::File(file) => Some(file),
        Body::Folder => None,
    };
    SearchResult {
        id: item_id(found.id),
        name: name.to_owned(),
        item_type: if file.is_some() { ItemType::File } else { ItemType::Folder },
        share_id: found.item.share.to_string(),
        folder_id: found.item.parent.map(|folder| folder.to_string()),
        path: path(&found.path),
        mime_type: file.map(|file| media_type(&file.mime_type, name).to_owned()),
        size: file.map(|file| file.size),
        modified_at: Time(found.item.modified_at),
        score,
        page: highlight.as_ref().map_or(passage.as_ref().and_then(|it| it.page), |it| it.page),
        highlight: highlight.as_ref().map(marked),
        version_id: version.map(|it| it.id.to_string()),
        version_number: version.map(|it| it.number),
        chunk_content: passage.map(|passage| passage.text),
    }
}

/// Returns an excerpt as HTML, with its matches in `mark` elements.
fn marked(Highlight { text, ranges, .. }: &Highlight) -> String {
    let (mut markup, mut end) = (String::new(), 0);
    for range in ranges {
        if let (Some(before), Some(found)) = (text.get(end..range.start), text.get(range.clone())) {
            markup += &html! { (before) mark { (found) } }.0;
            end = range.end;
        }
    }
    markup + &html! { (&text[end..]) }.0
}

pub(crate) fn passages(query: Query, found: PassageHits) -> SemanticResults {
    let mut page = SemanticResults::default();
    page.query = query.text;
    page.semantic_results = found.passages.into_iter().map(passage).collect();
    page.pending = pending(found.pending_scans);
    page
}

fn passage(hit: PassageHit) -> SemanticResult {
    SemanticResult {
        file_id: item_id(hit.found.id),
        file_name: hit.found.item.name.as_str().to_owned(),
        share_id: hit.found.item.share.to_string(),
        path: path(&hit.found.path),
        chunk_content: hit.text,
        chunk_index: hit.index,
        attributes: attributes(hit.found.attributes),
        page: hit.page,
        section: hit.section,
        version_id: hit.version.map(|it| it.id.to_string()),
        version_number: hit.version.map(|it| it.number),
        score: hit.score,
        distance: (1.0 - hit.score).max(0.0),
    }
}

pub(crate) fn context(context: Context) -> SearchContext {
    let cite = |(hit, number): (PassageHit, u32)| {
        let path = path(&hit.found.path);
        let page = hit.page.map(|page| format!(", page {page}")).unwrap_or_default();
        let section = hit.section.as_ref().map(|name| format!(", {name}")).unwrap_or_default();
        ContextPassage {
            citation: format!("[{number}] {path}{page}{section}"),
            text: hit.text,
            file_id: item_id(hit.found.id),
            share_id: hit.found.item.share.to_string(),
            path,
            attributes: attributes(hit.found.attributes),
            page: hit.page,
            section: hit.section,
            version_id: hit.version.map(|it| it.id.to_string()),
            version_number: hit.version.map(|it| it.number),
            score: hit.score,
        }
    };
    let mut page = SearchContext::default();
    page.context = context.passages.into_iter().zip(1..).map(cite).collect();
    page.tokens = context.tokens;
    page.truncated = context.is_truncated;
    page.semantic = context.is_semantic;
    page.pending = pending(context.pending_scans);
    page
}

fn pending(scans: u64) -> Option<u64> {
    (scans > 0).then_some(scans)
}

pub(crate) fn health(health: Health) -> SearchHealth {
    let failures = health.failures.into_iter().map(|(found, reason)| SearchFailure {
        file_id: item_id(found.id),
        share_id: found.item.share.to_string(),
        path: path(&found.path),
        reason,
    });
    SearchHealth {
        keyword_pending: health.keyword_pending,
        vector_pending: health.vector_pending,
        failed: health.failed,
        failures: failures.collect(),
        documents: health.documents,
        vectors: health.vectors,
        provider: health.provider.map(|provider| ProviderHealth {
            id: provider.id.to_string(),
            name: provider.name,
            healthy: provider.error.is_none(),
            error: provider.error,
        }),
        error: health.error,
    }
}

/// Sets `vectorized_at` on the files among these items.
pub(crate) async fn add_vectorized_at(
    search: &dyn Search,
    tenant: TenantId,
    items: &mut [Item],
) -> Result<(), ApiError> {
    let files = items.iter_mut().filter_map(|item| match item {
        Item::File(file) => Some(file),
        Item::Folder(_) => None,
    });
    set_vectorized_at(search, tenant, files.collect()).await
}

pub(crate) async fn set_vectorized_at(
    search: &dyn Search,
    tenant: TenantId,
    files: Vec<&mut File>,
) -> Result<(), ApiError> {
    let ids = files.iter().filter_map(|file| file.id.parse().ok()).collect();
    for (file, time) in
        files.into_iter().zip(search.vectorized_at(tenant, ids).await.map_err(search_error)?)
    {
        file.vectorized_at = time.map(Time);
    }
    Ok(())
}

/// Returns the response for a failed search or preview.
pub fn search_error(error: SearchError) -> ApiError {
    match error {
        SearchError::Op(error) => error.into(),
        SearchError::Disabled => ApiError::new(
            ErrorCode::NotConfigured,
            "Search is turned off on this server. An operator can turn it on with the setting \
                 search.enabled.",
        ),
        SearchError::SemanticOff => ApiError::new(
            ErrorCode::NotConfigured,
            "Semantic search is off. An administrator can turn it on by adding an embedding \
                 provider; keyword search works without one.",
        ),
        SearchError::Unavailable(_) | SearchError::Index(_) => {
            tracing::debug!(%error, "search is unavailable");
            ApiError::new(
                ErrorCode::Unavailable,
                "Search is temporarily unavailable. Retry shortly.",
            )
        }
        SearchError::Provider(error) => {
            tracing::debug!(%error, "cannot embed a query");
            let code = match error.is_timeout() {
                true => ErrorCode::UpstreamTimeout,
                false => ErrorCode::UpstreamFailed,
            };
            let message = format!(
                "The embedding provider failed ({}). Use keyword search, or ask an \
                     administrator to check the search status.",
                error.code()
            );
            ApiError::new(code, message)
        }
        SearchError::NoText(reason) => {
            ApiError::new(ErrorCode::NotFound, format!("The file has no text: {reason}."))
        }
        SearchError::NoThumbnail(reason) => {
            ApiError::new(ErrorCode::NotFound, format!("The file has no preview: {reason}."))
        }
        SearchError::MissingTool(tool) => {
            let message = format!(
                "The file has no preview, because the server lacks a version of {tool} that \
                 reads it. Download the file, or ask an administrator to install or update {tool}."
            );
            let mut error = ApiError::new(ErrorCode::NotFound, message);
            error.more.missing_tool = Some(tool.to_owned());
            error
        }
        SearchError::IndexBehind { limit, items } => {
            let millis = limit.as_millis() as u64;
            let message = format!(
                "The search index has not caught up within {millis} ms (items left: {items}). \
                 Retry, wait longer (at most {WAIT_MS_MAX} ms), or search without waiting."
            );
            limit_error(ErrorCode::IndexBehind, message, "wait_ms", millis)
        }
        SearchError::UserWaits { limit } => too_many_waits(ErrorCode::RateLimited, "user", limit),
        SearchError::NodeWaits { limit } => too_many_waits(ErrorCode::Unavailable, "node", limit),
    }
}

fn too_many_waits(code: ErrorCode, unit: &str, limit: usize) -> ApiError {
    let message = format!(
        "At most {limit} searches per {unit} can wait for the index at once. Retry shortly, or \
         search without waiting."
    );
    limit_error(code, message, &format!("waiting_searches_per_{unit}"), limit as u64)
}

fn limit_error(code: ErrorCode, message: String, dimension: &str, limit: u64) -> ApiError {
    let mut error = ApiError::new(code, message);
    error.more.dimension = Some(dimension.to_owned());
    (error.more.limit, error.more.retry_after) = (Some(limit), Some(1));
    error
}
