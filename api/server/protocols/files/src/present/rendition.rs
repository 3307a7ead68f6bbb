//! Converts previews, for the JSON routes and the link page.

use api_http::preview::ATTACHMENT_POLICY;
use api_search::preview::{Block, MessageHeaders, PageContent, Pages, Preview, Sheet};
use api_types::Time;
use api_types::v1::renditions::{
    Rendition, RenditionBlock, RenditionMessage, RenditionPages, RenditionSheet,
};
use axum::response::{IntoResponse, Response};
use node_base::Timestamp;

pub fn rendition(preview: Preview) -> Rendition {
    let pages =
        |Pages { count, width, height, has_pdf }| RenditionPages { count, width, height, has_pdf };
    let sheet = |Sheet { name, rows }| RenditionSheet { name, rows };
    let message = |MessageHeaders { subject, from, to, cc, sent_at, attachments }| {
        let sent_at = sent_at.map(|at| Time(Timestamp::from_millis(i64::from(at) * 1_000)));
        RenditionMessage { subject, from, to, cc, sent_at, attachments }
    };
    let block = |block| match block {
        Block::Heading(text) => RenditionBlock::Heading { text },
        Block::Paragraph(text) => RenditionBlock::Paragraph { text },
        Block::Table(rows) => RenditionBlock::Table { rows },
        Block::PageBreak => RenditionBlock::PageBreak,
    };
    Rendition {
        pages: preview.pages.map(pages),
        sheets: preview.sheets.into_iter().map(sheet).collect(),
        message: preview.message.map(message),
        blocks: preview.blocks.into_iter().map(block).collect(),
        is_truncated: preview.is_truncated,
    }
}

/// Returns what a rendition counts against egress budgets.
pub fn egress_bytes(rendition: &Rendition) -> u64 {
    serde_json::to_vec(rendition).map_or(0, |json| json.len() as u64)
}

pub fn page_response(PageContent { media_type, bytes }: PageContent) -> Response {
    let headers = [
        ("content-type", media_type.as_str()),
        ("cache-control", "private, no-store"),
        ("x-content-type-options", "nosniff"),
        ("content-security-policy", ATTACHMENT_POLICY),
    ];
    (headers, bytes).into_response()
}
