//! The grid of a folder's photos and videos, and the way from one file to the next.

use api_files::external::{self, Position, is_media};
use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::language::{tr, tr_with};
use api_http::page::Icon;
use api_search::preview::ThumbnailKind;
use api_types::v1::ItemType;
use api_types::v1::links::{LinkContentQuery, LinkInfo, LinkItem};
use axum::response::Response;
use maud::{Markup, html};

use super::Visit;

pub(super) async fn thumbnail(
    visit: Visit,
    Query(query): Query<LinkContentQuery>,
) -> Result<Response, ApiError> {
    let Visit { state, visitor, key, .. } = &visit;
    external::thumbnail(state, visitor, key, query.path.as_deref().unwrap_or_default()).await
}

/// Returns whether a listing is shown as a grid: at least half of its files are photos or videos.
pub(super) fn has_grid(info: &LinkInfo, items: &[LinkItem]) -> bool {
    let files = items.iter().filter(|item| item.item_type == ItemType::File).count();
    info.can_preview && items.iter().filter(|item| is_media(item)).count() * 2 >= files
}

/// Returns one entry of the grid. The icon shows while there is no thumbnail.
pub(super) fn tile(visit: &Visit, item: &LinkItem, download: &Markup) -> Markup {
    let path = item.path.trim_start_matches('/');
    let kind = ThumbnailKind::of(&item.name, item.mime_type.as_deref().unwrap_or_default());
    let is_video = kind == Some(ThumbnailKind::Video);
    html! {
        li {
            a.tile href=(visit.url("", &[("file", path)])) title=(item.name) {
                span.picture {
                    @if is_video { (Icon::Video) } @else { (Icon::Image) }
                    img src=(visit.url("/thumbnail", &[("path", path)])) alt="" loading="lazy";
                    @if is_video { span.video-mark { (Icon::Video) } }
                }
                span.name { bdi { (item.name) } }
            }
            (download)
        }
    }
}

/// Returns the links to a file's neighbours. The script gives them the arrow keys.
pub(super) fn steps(visit: &Visit, position: &Position) -> Markup {
    let Position { number, count, previous, next } = position;
    let step = |path: Option<&String>, relation: &str, label: &str| {
        let url = path.map(|path| visit.url("", &[("file", path.trim_start_matches('/'))]));
        html! {
            @if let Some(url) = url {
                a.button.secondary href=(url) rel=(relation) { (label) }
            } @else {
                span {}
            }
        }
    };
    html! {
        nav.steps aria-label=(tr("Files in this folder")) {
            (step(previous.as_ref(), "prev", tr("Previous")))
            span.muted { (tr_with("{number} of {count}", &[("number", number), ("count", count)])) }
            (step(next.as_ref(), "next", tr("Next")))
        }
    }
}
