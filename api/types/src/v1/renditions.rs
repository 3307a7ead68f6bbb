//! Renditions: office documents, tables, messages and scans in a form that a browser can show.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The response header of a request for inline content that names the encoding of text.
pub const TEXT_ENCODING: &str = "x-text-encoding";

/// A file for display. It has pages, sheets or blocks. All text is plain text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Rendition {
    pub pages: Option<RenditionPages>,
    pub sheets: Vec<RenditionSheet>,
    /// For an e-mail message, whose body is in `blocks`.
    pub message: Option<RenditionMessage>,
    /// The text without its layout.
    pub blocks: Vec<RenditionBlock>,
    /// The file has more than this.
    pub is_truncated: bool,
}

/// Pages that are fetched separately.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RenditionPages {
    pub count: u32,
    /// Of the first page, in pixels.
    pub width: u32,
    /// Of the first page, in pixels.
    pub height: u32,
    /// The pages are also available as one PDF.
    pub has_pdf: bool,
}

/// A sheet of a workbook, or a CSV file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RenditionSheet {
    /// Empty for a CSV file.
    pub name: String,
    /// The formatted values from cell A1. A row omits its trailing empty cells.
    pub rows: Vec<Vec<String>>,
}

/// The headers of an e-mail message. A missing header is empty.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RenditionMessage {
    pub subject: String,
    pub from: String,
    pub to: String,
    pub cc: String,
    pub sent_at: Option<crate::Time>,
    /// The names of the attachments.
    pub attachments: Vec<String>,
}

/// A part of a text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum RenditionBlock {
    Heading {
        text: String,
    },
    Paragraph {
        text: String,
    },
    Table {
        rows: Vec<Vec<String>>,
    },
    PageBreak,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(other, skip_serializing)]
    Unknown,
}

/// Selects the version to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RenditionQuery {
    /// The version's number. The default is the current version.
    #[param(minimum = 1)]
    pub version: Option<u32>,
}

/// Selects the pages to fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RenditionPagesQuery {
    /// The version's number. The default is the current version.
    #[param(minimum = 1)]
    pub version: Option<u32>,
    /// One page as an image. The default is all pages as a PDF.
    #[param(minimum = 1)]
    pub page: Option<u32>,
}
