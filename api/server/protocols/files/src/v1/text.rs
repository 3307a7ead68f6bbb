//! The text that is extracted from a file, by page.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, invalid_query};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_search::Document;
use api_types::v1::text::{FileText, TextPage, TextQuery, TextStatus};
use axum::Json;
use axum::extract::{Path, State};

use super::files::{file_id, which};
use crate::present::search::search_error;
use crate::state::FileState;

const PAGES_DEFAULT: u32 = 100;
const PAGES_MAX: u32 = 1_000;
/// A response ends before its text exceeds this, unless its first page does.
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Text without pages of its own is divided into pages of at most this size.
const PLAIN_PAGE_BYTES_MAX: usize = 100_000;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default().routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_file_text)))
}

/// Get a file's text
///
/// Returns the text that search extracts from a document, by page, whether or not the file is
/// indexed yet. `status` says if there is no text, or if a part is missing or still being read. The
/// text counts as egress, and is audited as a preview.
#[route(
    get, path = "/files/{id}/text", tag = "files", params(("id" = String, Path), TextQuery),
    responses((status = 200, description = "Pages of text.", body = FileText)),
)]
async fn get_file_text(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(id): Path<String>,
    Query(query): Query<TextQuery>,
) -> Result<Json<FileText>, ApiError> {
    let (_, limit) = bounds(Some(query.limit.unwrap_or(PAGES_DEFAULT)), None, PAGES_MAX)?;
    let first = query.page.unwrap_or(1);
    if first == 0 {
        return Err(invalid_query("page", "must be 1 or more"));
    }
    let open = state.ops.files(&call).open(file_id(&id)?, which(query.version)?).await?;
    let found = state.search.text(&call, &open).await.map_err(search_error)?;
    let mut body = select_pages(&found.document, first, limit as usize);
    if first > body.page_count.max(1) {
        let message =
            format!("must be at most {}, the last page with text", body.page_count.max(1));
        return Err(invalid_query("page", &message));
    }
    body.file_id = open.file.to_string();
    body.version_id = open.numbered.version.id.to_string();
    body.version_number = open.numbered.number;
    body.status = match &found.gap {
        _ if found.is_pending => TextStatus::Pending,
        _ if body.page_count == 0 => TextStatus::NoText,
        Some(_) => TextStatus::Partial,
        None => TextStatus::Complete,
    };
    body.truncated = matches!(body.status, TextStatus::Partial | TextStatus::Pending);
    body.reason = found.gap;
    let bytes = body.pages.iter().map(|page| page.text.len() as u64).sum();
    if first == 1 {
        Box::pin(open.count_rendition(bytes)).await?;
    } else {
        Box::pin(open.count_rendition_page(bytes)).await?;
    }
    Ok(Json(body))
}

/// Returns a response with only the fields about pages.
fn select_pages(document: &Document, first: u32, limit: usize) -> FileText {
    let mut body = FileText::default();
    body.has_pages = document.segments.iter().any(|segment| segment.page.is_some());
    let pages = if body.has_pages { own_pages(document) } else { plain_pages(&document.text) };
    body.page_count = pages.last().map_or(0, |(page, _)| *page);
    let mut bytes = 0;
    for (page, text) in pages.into_iter().filter(|(page, _)| *page >= first) {
        bytes += text.len();
        if body.pages.len() == limit || (bytes > RESPONSE_BYTES_MAX && !body.pages.is_empty()) {
            body.next_page = Some(page);
            break;
        }
        body.pages.push(TextPage { page, text: text.to_owned() });
    }
    body
}

/// Text without a number of its own, such as an attachment, belongs to the page before it.
fn own_pages(document: &Document) -> Vec<(u32, &str)> {
    let (mut pages, mut page, mut start) = (Vec::new(), 1, 0);
    for segment in &document.segments {
        if let Some(next) = segment.page.filter(|next| *next > page) {
            pages.push((page, document.text.get(start..segment.start).unwrap_or_default()));
            (page, start) = (next, segment.start);
        }
    }
    pages.push((page, document.text.get(start..).unwrap_or_default()));
    pages.retain(|(_, text)| !text.is_empty());
    pages
}

/// A page ends with a line if one ends in its second half.
fn plain_pages(mut text: &str) -> Vec<(u32, &str)> {
    let mut pages = Vec::new();
    while !text.is_empty() {
        let mut end = text.floor_char_boundary(PLAIN_PAGE_BYTES_MAX);
        if end < text.len() {
            end = text[..end].rfind('\n').filter(|at| *at > end / 2).map_or(end, |at| at + 1);
        }
        let (page, rest) = text.split_at(end);
        pages.push(page);
        text = rest;
    }
    (1..).zip(pages).collect()
}

#[cfg(test)]
mod tests {
    use api_search::{Document, Segment};
    use proptest::collection::vec;
    use proptest::prelude::{ProptestConfig, prop_assert, prop_assert_eq, proptest};
    use proptest::test_runner::RngSeed;

    use super::{PLAIN_PAGE_BYTES_MAX, RESPONSE_BYTES_MAX, select_pages};

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 32, rng_seed: RngSeed::Fixed(1), ..Default::default()
        })]

        #[test]
        fn the_responses_add_up_to_the_text(
            parts in vec((proptest::option::of(1..9_u32), "[é\n ]{1,3}", 1..150_000_usize), 0..6),
            limit in 1..9_usize,
        ) {
            let mut document = Document::default();
            for (page, text, count) in parts {
                document.segments.push(Segment { start: document.text.len(), page, section: None });
                document.text += &text.repeat(count);
            }
            let (mut text, mut next) = (String::new(), Some(1));
            while let Some(first) = next {
                let body = select_pages(&document, first, limit);
                let sizes: Vec<usize> = body.pages.iter().map(|page| page.text.len()).collect();
                prop_assert!(sizes.len() <= limit);
                prop_assert!(sizes.len() == 1 || sizes.iter().sum::<usize>() <= RESPONSE_BYTES_MAX);
                prop_assert!(body.has_pages || sizes.iter().all(|it| *it <= PLAIN_PAGE_BYTES_MAX));
                text.extend(body.pages.iter().map(|page| page.text.as_str()));
                next = body.next_page;
            }
            prop_assert_eq!(text, document.text);
        }
    }
}
