//! Shows office documents, tables, messages and scans. Their content is only text and images.

use api_files::external;
use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::language::{tr, tr_with};
use api_types::v1::renditions::{RenditionBlock, RenditionMessage, RenditionPages, RenditionSheet};
use axum::response::Response;
use http::Method;
use maud::{Markup, html};
use serde::Deserialize;

use super::{Visit, view};

/// The pages of one file that are shown.
const PAGES_MAX: u32 = 2_000;

#[derive(Debug, Deserialize)]
pub(super) struct ImageQuery {
    #[serde(default)]
    path: String,
    number: u32,
}

pub(super) async fn page_image(
    visit: Visit,
    Query(query): Query<ImageQuery>,
    method: Method,
) -> Result<Response, ApiError> {
    let Visit { state, visitor, key, .. } = &visit;
    external::rendition_page(state, visitor, key, (&query.path, query.number), &method).await
}

/// Returns `None` if the file cannot be shown. `sheet` is counted from 0. With `is_text`, a preview
/// that is cut short links to the file itself.
pub(super) async fn show(
    visit: &Visit,
    path: &str,
    sheet: usize,
    is_text: bool,
) -> Result<Option<Markup>, ApiError> {
    let rendition = external::rendition(&visit.state, &visit.visitor, &visit.key, path).await?;
    let Some(rendition) = rendition else { return Ok(None) };
    let has_more_pages = rendition.pages.is_some_and(|pages| pages.count > PAGES_MAX);
    Ok(Some(html! {
        .rendition {
            @if rendition.is_truncated || has_more_pages {
                p.muted { (tr("The preview shows only part of this file.")) }
                @let url = visit.url("/content", &[("path", path), ("inline", "true")]);
                @if is_text { a href=(url) { (tr("Show the entire file")) } }
            }
            @if let Some(pages) = rendition.pages {
                (images(visit, path, pages))
            } @else if !rendition.sheets.is_empty() {
                (workbook(visit, path, &rendition.sheets, sheet))
            } @else {
                p.muted { (tr("The preview shows the text without its layout and images.")) }
                .rendition-text {
                    @if let Some(message) = &rendition.message { (headers(message)) }
                    @for part in &rendition.blocks { (block(part)) }
                }
            }
        }
    }))
}

fn images(visit: &Visit, path: &str, pages: RenditionPages) -> Markup {
    let RenditionPages { count, width, height, .. } = pages;
    let label = |number: u32| {
        tr_with("Page {number} of {count}", &[("number", &number), ("count", &count)])
    };
    html! {
        @for number in 1..=count.min(PAGES_MAX) {
            img.rendition-page loading="lazy" width=(width) height=(height) alt=(label(number))
                src=(visit.url("/page", &[("path", path), ("number", &number.to_string())]));
        }
    }
}

fn workbook(visit: &Visit, path: &str, sheets: &[RenditionSheet], selected: usize) -> Markup {
    let selected = selected.min(sheets.len() - 1);
    let rows = &sheets[selected].rows;
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let url = |index: usize| {
        visit.url("", &[("file", path), ("preview", "true"), ("sheet", &index.to_string())])
    };
    html! {
        @if sheets.len() > 1 {
            nav.sheet-tabs aria-label=(tr("Sheets")) {
                @for (index, sheet) in sheets.iter().enumerate() {
                    @let current = (index == selected).then_some("page");
                    a href=(url(index)) rel="nofollow" aria-current=[current] { (sheet.name) }
                }
            }
        }
        @if rows.is_empty() {
            p.muted { (tr("This sheet is empty.")) }
        } @else {
            .rendition-grid role="group" aria-label=(tr("Table")) tabindex="0" { table {
                thead {
                    tr { td {} @for at in 0..columns { th scope="col" { (column_name(at)) } } }
                }
                tbody {
                    @for (index, row) in rows.iter().enumerate() {
                        tr { th scope="row" { (index + 1) } (cells(row, columns)) }
                    }
                }
            } }
        }
    }
}

/// Returns `A` to `Z`, then `AA` and so on.
fn column_name(index: usize) -> String {
    let start = (index / 26).checked_sub(1).map(column_name).unwrap_or_default();
    format!("{start}{}", char::from(b'A' + (index % 26) as u8))
}

fn cells(row: &[String], columns: usize) -> Markup {
    html! {
        @for cell in row {
            @if cell.contains(char::is_alphabetic) { td { (cell) } } @else { td.numeric { (cell) } }
        }
        @for _ in row.len()..columns { td {} }
    }
}

fn headers(message: &RenditionMessage) -> Markup {
    let RenditionMessage { subject, from, to, cc, sent_at, attachments } = message;
    html! {
        @if !subject.is_empty() { h2 { (subject) } }
        dl {
            @for (label, value) in [(tr("From"), from), (tr("To"), to), (tr("Cc"), cc)] {
                @if !value.is_empty() { dt { (label) } dd { (value) } }
            }
            @if let Some(time) = sent_at { dt { (tr("Date")) } dd { (view::date(*time, true)) } }
            @if !attachments.is_empty() { dt { (tr("Attachments")) } }
            @for name in attachments { dd { (name) } }
        }
    }
}

fn block(block: &RenditionBlock) -> Markup {
    match block {
        RenditionBlock::Heading { text } => html! { h2 { (text) } },
        RenditionBlock::Paragraph { text } => html! { p { (text) } },
        RenditionBlock::Table { rows } => {
            html! { table { @for row in rows { tr { (cells(row, 0)) } } } }
        }
        _ => html! { hr; },
    }
}
