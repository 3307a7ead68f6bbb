//! The pages of VIEW and DOWNLOAD links: a folder's listing, and a file with its preview.

use api_files::external::{self, is_media};
use api_http::error::ApiError;
use api_http::language::{tr, tr_count, tr_html, tr_with};
use api_http::page::Icon;
use api_http::preview::Preview;
use api_ops::Withheld;
use api_search::preview::PreviewKind;
use api_types::v1::ItemType;
use api_types::v1::error::ErrorCode;
use api_types::v1::links::{LinkContentQuery, LinkInfo, LinkItem, LinkItemsQuery};
use axum::response::Response;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use maud::{Markup, html};

use super::view::{self, Summary};
use super::{PageQuery, Visit, gallery, message, rendition, respond};

/// Rows on one page of a listing.
const PAGE_ITEMS: u32 = 500;
/// Bytes of a text file that its page shows.
const TEXT_PREVIEW_MAX: usize = 256 << 10;
const FOLDER_ICON: (Icon, &str) = (Icon::Folder, "kind-folder");

fn offers_download(info: &LinkInfo) -> bool {
    info.can_download && info.show_download_button
}

pub(super) async fn folder(
    visit: &Visit,
    info: &LinkInfo,
    query: &PageQuery,
) -> Result<Response, ApiError> {
    let Visit { state, visitor, key, .. } = visit;
    let path = query.path.trim_matches('/');
    let wanted = LinkItemsQuery {
        path: Some(format!("/{path}")),
        cursor: query.cursor.clone(),
        limit: Some(PAGE_ITEMS),
        ..LinkItemsQuery::default()
    };
    let (list, withheld) = external::items(state, visitor, key, wanted, true).await?;
    let heading = path.rsplit('/').find(|name| !name.is_empty()).unwrap_or(view::title(info));
    let download = (offers_download(info) && list.total > 0)
        .then(|| (tr("Download as ZIP"), visit.url("/content", &[("path", path)])));
    let extent = tr_count("{count} item", "{count} items", list.total);
    let has_grid = gallery::has_grid(info, &list.items);
    let is_withheld = |item: &LinkItem| withheld.contains(&item.name);
    let (tiles, rows): (Vec<_>, Vec<_>) =
        list.items.iter().partition(|item| has_grid && is_media(item) && !is_withheld(item));
    let content = html! {
        (breadcrumbs(visit, info, path))
        (Summary { icon: FOLDER_ICON, heading, extent, download }.render(info))
        @if path.is_empty() { (view::note(info)) }
        @if list.items.is_empty() {
            .preview { .placeholder { p.muted { (tr("This folder is empty.")) } } }
        }
        @if !rows.is_empty() {
            ul.items.listing aria-label=(tr("Files and folders")) {
                @for item in rows { (row(visit, info, item, is_withheld(item))) }
            }
        }
        @if !tiles.is_empty() {
            ul.gallery aria-label=(tr("Photos and videos")) {
                @for item in tiles {
                    (gallery::tile(visit, item, &download_action(visit, info, item)))
                }
            }
        }
        @if query.cursor.is_some() || list.next_cursor.is_some() {
            nav.pager aria-label=(tr("Pages")) {
                @if query.cursor.is_some() {
                    @let first = visit.url("", &[("path", path)]);
                    a.button.secondary href=(first) { (tr("First page")) }
                }
                @if let Some(cursor) = &list.next_cursor {
                    @let next = visit.url("", &[("path", path), ("cursor", cursor)]);
                    a.button.secondary href=(next) rel="next" { (tr("Next page")) }
                }
            }
        }
        (view::terms(info))
    };
    Ok(respond(StatusCode::OK, heading, true, &content))
}

fn row(visit: &Visit, info: &LinkInfo, item: &LinkItem, is_withheld: bool) -> Markup {
    let path = item.path.trim_start_matches('/');
    let ((icon, class), parameter) = match item.item_type {
        ItemType::File => {
            (view::file_icon(&item.name, item.mime_type.as_deref().unwrap_or_default()), "file")
        }
        ItemType::Folder => (FOLDER_ICON, "path"),
    };
    html! {
        li {
            a.item href=(visit.url("", &[(parameter, path)])) {
                span class=(class) { (icon) }
                span.name { bdi { (item.name) } }
                @if is_withheld { span.withheld { (tr("Blocked")) } }
                span.date { (view::date(item.modified_at, false)) }
                span.size { (item.size.map(view::size).unwrap_or_default()) }
            }
            @if !is_withheld {
                (download_action(visit, info, item))
            } @else if offers_download(info) {
                span.item-action { (Icon::Alert) }
            }
        }
    }
}

fn download_action(visit: &Visit, info: &LinkInfo, item: &LinkItem) -> Markup {
    let path = item.path.trim_start_matches('/');
    html! {
        @if offers_download(info) {
            a.item-action href=(visit.url("/content", &[("path", path)])) rel="nofollow"
                aria-label=(tr_with("Download {name}", &[("name", &item.name)]))
                title=(tr("Download")) { (Icon::Download) }
        }
    }
}

/// Returns the way from the linked folder to `path`; nothing at the top.
fn breadcrumbs(visit: &Visit, info: &LinkInfo, path: &str) -> Markup {
    let names: Vec<&str> = path.split('/').filter(|name| !name.is_empty()).collect();
    html! {
        @if let Some((last, parents)) = names.split_last() {
            nav.breadcrumbs.muted aria-label=(tr("Folders")) {
                ol {
                    li { a href=(visit.base) { bdi { (view::title(info)) } } }
                    @for (depth, name) in parents.iter().enumerate() {
                        @let url = visit.url("", &[("path", &parents[..=depth].join("/"))]);
                        li { a href=(url) { bdi { (name) } } }
                    }
                    li aria-current="page" { bdi { (last) } }
                }
            }
        }
    }
}

pub(super) async fn file(
    visit: &Visit,
    info: &LinkInfo,
    query: &PageQuery,
) -> Result<Response, ApiError> {
    let path = query.file.trim_matches('/');
    let (item, position, withheld) =
        external::item(&visit.state, &visit.visitor, &visit.key, path).await?;
    let (size, media_type) = (item.size.unwrap_or(0), item.mime_type.as_deref().unwrap_or(""));
    let kind = Preview::of(media_type);
    // The browser's own PDF viewer has buttons for saving and printing.
    let is_rendered = PreviewKind::of(&item.name).is_some()
        || !info.can_download && external::is_rendered_only(&item.name, media_type);
    let preview = match kind {
        _ if withheld.is_some() => withheld.clone().map(withheld_note),
        _ if !info.can_preview || size == 0 || kind.is_none() && !is_rendered => None,
        _ if info.downloads_left.is_some() && !query.preview => {
            // Beside a download button, a second way to use up the limit would only confuse.
            (!offers_download(info)).then(|| preview_offer(visit, path))
        }
        _ if is_rendered => {
            let is_text = kind == Some(Preview::Text) && info.can_download;
            Box::pin(rendition::show(visit, path, query.sheet, is_text)).await?
        }
        Some(kind) => {
            let Visit { state, visitor, key, .. } = visit;
            let lacks_picture = !info.can_download
                && Box::pin(external::lacks_stand_in(state, visitor, key, (path, media_type)))
                    .await?;
            if lacks_picture {
                None
            } else {
                Some(preview(visit, info, (path, &item), kind).await?)
            }
        }
        None => None,
    };
    let heading = if path.is_empty() { view::title(info) } else { &item.name };
    let summary = Summary {
        icon: view::file_icon(&item.name, media_type),
        heading,
        extent: view::size(size),
        download: (offers_download(info) && withheld.is_none())
            .then(|| (tr("Download"), visit.url("/content", &[("path", path)]))),
    };
    let content = html! {
        (breadcrumbs(visit, info, path))
        (summary.render(info))
        @if path.is_empty() { (view::note(info)) }
        @if let Some(position) = &position { (gallery::steps(visit, position)) }
        @if let Some(preview) = &preview {
            .preview.view-only[!info.can_download] { (preview) }
        } @else if is_media(&item) && offers_download(info) && info.downloads_left.is_none() {
            .preview { .placeholder { p.muted {
                (tr("This file cannot be shown here. Download it to open it."))
            } } }
        } @else if !offers_download(info) {
            .preview { .placeholder { p.muted {
                (tr("This file has no preview, and the link does not offer a download.")) " "
                @if let Some(name) = &info.shared_by {
                    (tr_html("Ask {name} for a copy.", &[("name", html! { bdi { (name) } })]))
                } @else {
                    (tr("Ask the sender for a copy."))
                }
            } } }
        }
        (view::terms(info))
    };
    Ok(respond(StatusCode::OK, heading, preview.is_some() || !path.is_empty(), &content))
}

fn withheld_note(withheld: Withheld) -> Markup {
    let error = ApiError::from(withheld);
    html! { .placeholder { p role="status" { (message(&error)) } } }
}

fn preview_offer(visit: &Visit, path: &str) -> Markup {
    let url = visit.url("", &[("file", path), ("preview", "true")]);
    html! {
        .placeholder {
            a.button href=(url) rel="nofollow" { (tr("Show preview")) }
            p.muted { (tr("The preview counts as a download.")) }
        }
    }
}

async fn preview(
    visit: &Visit,
    info: &LinkInfo,
    (path, item): (&str, &LinkItem),
    kind: Preview,
) -> Result<Markup, ApiError> {
    let url = visit.url("/content", &[("path", path), ("inline", "true")]);
    let controls = (!info.can_download).then_some("nodownload");
    let unplayable = match offers_download(info) {
        true => tr("Your browser cannot play this file. Download it to play it."),
        false => tr("Your browser cannot play this file. Try another browser."),
    };
    // The script shows it in place of the player.
    let unplayable = html! { .placeholder.unplayable hidden { p role="status" { (unplayable) } } };
    Ok(match kind {
        Preview::Image | Preview::Svg => html! { img src=(url) alt=(item.name); },
        Preview::Audio => html! {
            audio src=(url) controls controlslist=[controls] preload="metadata" {}
            (unplayable)
        },
        Preview::Video => html! {
            video src=(url) controls controlslist=[controls] playsinline preload="metadata" {}
            (unplayable)
        },
        // Browsers on phones show no PDF in a frame, or only its first page.
        Preview::Pdf => html! {
            iframe src=(url) title=(item.name) loading="lazy" {}
            .placeholder.phone-only { a.button.secondary href=(url) { (tr("Open PDF")) } }
        },
        Preview::Text => {
            let bytes = Box::pin(read_start(visit, path)).await?;
            html! {
                // A browser drops a line break right after the tag.
                pre { "\n" (decode_text(&bytes)) }
                @if item.size > Some(bytes.len() as u64) {
                    .placeholder { a href=(url) { (tr("Show the entire file")) } }
                }
            }
        }
    })
}

/// Reads the start of a file as the visitor, with the checks and the log entry of any preview.
async fn read_start(visit: &Visit, path: &str) -> Result<bytes::Bytes, ApiError> {
    let Visit { state, visitor, key, .. } = visit;
    let range = HeaderValue::try_from(format!("bytes=0-{}", TEXT_PREVIEW_MAX - 1));
    let headers = HeaderMap::from_iter(range.map(|range| (header::RANGE, range)));
    let query = LinkContentQuery { path: Some(path.to_owned()), inline: Some(true) };
    let response = external::content(state, visitor, key, query, &Method::GET, &headers).await?;
    axum::body::to_bytes(response.into_body(), TEXT_PREVIEW_MAX).await.map_err(|_| {
        let message = "The file cannot be read at the moment. Reload the page.";
        ApiError::new(ErrorCode::Unavailable, message)
    })
}

fn decode_text(bytes: &[u8]) -> std::borrow::Cow<'_, str> {
    let text = api_charset::decode(bytes, api_charset::declared_if_markup(bytes));
    text.unwrap_or_else(|| String::from_utf8_lossy(bytes))
}
