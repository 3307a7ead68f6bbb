//! Thumbnails of the files below a link, and the order in which a visitor steps through them.

use api_http::error::ApiError;
use api_ops::OpError;
use api_ops::files::ListOptions;
use api_ops::links::Visit;
use api_ops::meta::query::children::Sort;
use api_search::SearchError;
use api_search::preview::{PageContent, ThumbnailKind};
use api_types::v1::ItemType;
use api_types::v1::links::LinkItem;
use axum::response::Response;
use http::{HeaderValue, header};

use super::{PAGE_MAX, Visitor, normalize, visitor_error};
use crate::present;
use crate::present::rendition::page_response;
use crate::present::search::search_error;
use crate::state::FileState;

/// The longer edge in pixels, which is enough for a tile on a dense screen.
const THUMBNAIL_SIZE: u32 = 512;
/// Pages of a folder that are searched for a file's neighbours.
const PAGES_MAX: usize = 10;

/// Returns whether an item is a photo or a video.
pub fn is_media(item: &LinkItem) -> bool {
    let kind = ThumbnailKind::of(&item.name, item.mime_type.as_deref().unwrap_or_default());
    item.item_type == ItemType::File
        && matches!(kind, Some(ThumbnailKind::Image | ThumbnailKind::Heif | ThumbnailKind::Video))
}

/// Responds with a file's thumbnail. Nothing is logged or counted.
pub async fn thumbnail(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    path: &str,
) -> Result<Response, ApiError> {
    let path = normalize(path);
    let open = Box::pin(state.ops.links().open_for_thumbnail(key, &visitor.0, &path)).await;
    let open = open.map_err(|error| visitor_error(state, error))?;
    let (name, version) = (&open.numbered.file_name, &open.numbered.version);
    // The first page of a document may be all of it, which a download limit must cover.
    if matches!(
        ThumbnailKind::of(name, &version.mime_type),
        None | Some(ThumbnailKind::Pdf | ThumbnailKind::Office)
    ) {
        let reason = "only photos and videos have a thumbnail here".to_owned();
        return Err(search_error(SearchError::NoThumbnail(reason)));
    }
    let image = state.search.thumbnail_of(&open, THUMBNAIL_SIZE).await.map_err(search_error)?;
    let mut response =
        page_response(PageContent { media_type: image.media_type, bytes: image.bytes });
    // Each use is revalidated, so a revoked link applies at once.
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
    if let Ok(tag) = HeaderValue::try_from(format!("\"{}-{THUMBNAIL_SIZE}\"", version.id)) {
        headers.insert(header::ETAG, tag);
    }
    Ok(response)
}

/// A file's place among those of its folder. For a photo or video, only those count.
#[derive(Debug)]
pub struct Position {
    /// Counted from 1.
    pub number: usize,
    pub count: usize,
    /// The paths of the neighbours.
    pub previous: Option<String>,
    pub next: Option<String>,
}

/// Returns `None` for a file that is alone, or far down in a very large folder.
pub(super) async fn position(visit: &Visit, file: &LinkItem) -> Result<Option<Position>, OpError> {
    let parent = file.path.rsplit_once('/').map_or("", |(parent, _)| parent);
    let resolved = visit.resolve(parent).await?;
    let Some(folder) = visit.folder(resolved.as_ref()) else { return Ok(None) };
    let (mut names, mut cursor, only_media) = (Vec::new(), None, is_media(file));
    for _ in 0..PAGES_MAX {
        let options = ListOptions {
            include_deleted: false,
            sort: Sort::Name,
            descending: false,
            natural: true,
            cursor,
            offset: 0,
            limit: PAGE_MAX,
        };
        let page = visit.list(folder, options).await?;
        let rows = page.items.iter().filter_map(|view| view.item.as_ref());
        let items = rows.map(|row| present::link::item(String::new(), row));
        let files = items.filter(|item| item.item_type == ItemType::File);
        names.extend(files.filter(|item| !only_media || is_media(item)).map(|item| item.name));
        cursor = page.next_cursor;
        if cursor.is_none() {
            break;
        }
    }
    let path = |at: usize| names.get(at).map(|name| format!("{parent}/{name}"));
    let found = names.iter().position(|name| *name == file.name).filter(|_| names.len() > 1);
    Ok(found.map(|at| Position {
        number: at + 1,
        count: names.len(),
        previous: at.checked_sub(1).and_then(path),
        next: path(at + 1),
    }))
}
