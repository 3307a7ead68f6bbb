//! What a VIEW link sends in place of a file.

use api_http::error::ApiError;
use api_http::preview::Preview;
use api_ops::OpenContent;
use api_ops::links::Visit;
use api_ops::meta::table::link::{Access, Action, LinkRefusal};
use api_search::SearchError;
use api_search::preview::{PageContent, PreviewKind, ThumbnailKind};
use api_types::v1::error::ErrorCode;
use axum::response::Response;
use http::{HeaderMap, HeaderValue, Method, header};

use super::{Visitor, rendition, visitor_error};
use crate::present::rendition::page_response;
use crate::present::search::search_error;
use crate::state::FileState;

/// The longer edge of an image, in pixels.
const IMAGE_SIZE: u32 = 1_600;

/// Returns whether a VIEW link shows a file only as pages, cells or text that the server renders.
pub fn is_rendered_only(name: &str, media_type: &str) -> bool {
    PreviewKind::of(name).is_some()
        || Preview::of(media_type) == Some(Preview::Pdf)
        || ThumbnailKind::of(name, media_type) == Some(ThumbnailKind::Pdf)
}

/// Returns whether a VIEW link sends a smaller copy of a file. A still image cannot stand in for an
/// animation, and an icon is small already.
fn is_scaled(media_type: &str) -> bool {
    let unscaled = ["image/gif", "image/apng", "image/vnd.microsoft.icon"];
    Preview::of(media_type) == Some(Preview::Image)
        && !unscaled.iter().any(|it| media_type.starts_with(it))
}

/// Returns whether a VIEW link has nothing to send for a picture, because it cannot be rendered.
pub async fn lacks_stand_in(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    (path, media_type): (&str, &str),
) -> Result<bool, ApiError> {
    if !is_scaled(media_type) {
        return Ok(false);
    }
    let (_, open) = Box::pin(rendition::open(state, visitor, key, path)).await?;
    let image = state.search.thumbnail_of(&open, IMAGE_SIZE).await;
    Ok(matches!(image, Err(SearchError::NoThumbnail(_) | SearchError::MissingTool(_))))
}

/// Returns whether a browser would show the response by itself, with its own button for saving.
fn is_opened_alone(headers: &HeaderMap) -> bool {
    let destination = headers.get("sec-fetch-dest").and_then(|value| value.to_str().ok());
    matches!(destination, Some("document" | "iframe" | "frame" | "embed" | "object"))
}

/// Returns the response that stands in for a file, or `None` if only the file itself can be shown.
pub(super) async fn stand_in(
    state: &FileState,
    visit: &Visit,
    (open, media_type): (&OpenContent, &str),
    method: &Method,
    headers: &HeaderMap,
) -> Result<Option<Response>, ApiError> {
    let kind = Preview::of(media_type);
    if is_rendered_only(&open.numbered.file_name, media_type)
        || is_opened_alone(headers) && kind != Some(Preview::Text)
    {
        let message = "This link allows no downloads. Open the link to see the file.";
        let error = visitor_error(state, visit.refuse(LinkRefusal::ActionNotAllowed));
        return Err(error.reword(ErrorCode::LinkNotAllowed, message));
    }
    if !is_scaled(media_type) {
        return Ok(None);
    }
    let image = match state.search.thumbnail_of(open, IMAGE_SIZE).await {
        Ok(image) => PageContent { media_type: image.media_type, bytes: image.bytes },
        Err(SearchError::NoThumbnail(_) | SearchError::MissingTool(_)) => {
            let message = "This picture cannot be shown, and the link allows no downloads.";
            let error = visitor_error(state, visit.refuse(LinkRefusal::ActionNotAllowed));
            return Err(error.reword(ErrorCode::LinkNotAllowed, message));
        }
        Err(SearchError::Op(error)) => return Err(visitor_error(state, error)),
        Err(error) => return Err(search_error(error)),
    };
    if method == Method::HEAD {
        visit.log_as(Action::Open, Access::OK);
    } else {
        let counted = Box::pin(visit.count_rendition(open, image.bytes.len() as u64, 1)).await;
        counted.map_err(|error| visitor_error(state, error))?;
    }
    let mut response = page_response(image);
    response.headers_mut().insert(header::CONTENT_DISPOSITION, HeaderValue::from_static("inline"));
    Ok(Some(response))
}
