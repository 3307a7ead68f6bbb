//! Previews through a link of files that a browser cannot show itself.

use api_http::error::ApiError;
use api_ops::OpenContent;
use api_ops::links::Visit;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::link::{Action, LinkKind};
use api_search::SearchError;
use api_search::preview::PreviewKind;
use api_types::v1::renditions::Rendition;
use axum::response::Response;
use http::Method;
use node_base::Duration;

use super::{Visitor, normalize, visit, visitor_error};
use crate::present::rendition::{self, egress_bytes, page_response};
use crate::present::search::search_error;
use crate::state::FileState;

/// Short, because the download button is on the page that waits.
const CONVERSION_WAIT: Duration = Duration::from_secs(10);

pub(super) async fn open(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    path: &str,
) -> Result<(Box<Visit>, OpenContent), ApiError> {
    let refuse = |error| visitor_error(state, error);
    let path = normalize(path);
    let logged_path = Some(path.as_str()).filter(|path| !path.is_empty());
    let mut visit = visit(state, visitor, key, Action::Preview, logged_path).await?;
    let resolved = visit.resolve(&path).await.map_err(refuse)?;
    let Some(ItemId::File(file)) = resolved.map(|view| view.id) else {
        return Err(ApiError::not_found(ResourceKind::Path));
    };
    let open = visit.open(file).await.map_err(refuse)?;
    Ok((visit, open))
}

/// Returns `None`, and counts nothing, if the file cannot be shown.
pub async fn rendition(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    path: &str,
) -> Result<Option<Rendition>, ApiError> {
    let (visit, open) = Box::pin(open(state, visitor, key, path)).await?;
    // The parsers of these formats cannot tell hidden cells and deleted text from the rest.
    let kind = PreviewKind::of(&open.numbered.file_name);
    if visit.state.link.kind == LinkKind::View
        && matches!(kind, Some((_, "numbers" | "pages" | "one")))
    {
        return Ok(None);
    }
    let rendition = match state.search.preview(&open, CONVERSION_WAIT).await {
        Ok(preview) => rendition::rendition(preview),
        Err(SearchError::Op(error)) => return Err(visitor_error(state, error)),
        Err(_) => return Ok(None),
    };
    // Pages count when they are fetched.
    if rendition.pages.is_none() {
        let counted = Box::pin(visit.count_rendition(&open, egress_bytes(&rendition), 1)).await;
        counted.map_err(|error| visitor_error(state, error))?;
    }
    Ok(Some(rendition))
}

/// Responds with one page as an image.
pub async fn rendition_page(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    (path, page): (&str, u32),
    method: &Method,
) -> Result<Response, ApiError> {
    let (visit, open) = Box::pin(open(state, visitor, key, path)).await?;
    let image = state.search.preview_pages(&open, Some(page)).await.map_err(search_error)?;
    if method != Method::HEAD {
        let counted = Box::pin(visit.count_rendition(&open, image.bytes.len() as u64, page)).await;
        counted.map_err(|error| visitor_error(state, error))?;
    }
    Ok(page_response(image))
}
