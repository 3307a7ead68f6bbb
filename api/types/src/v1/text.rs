//! The text that the server extracts from a file.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a version and a range of its pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct TextQuery {
    /// The version's number. The default is the current version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1)]
    pub version: Option<u32>,
    /// The first page to return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, default = 1)]
    pub page: Option<u32>,
    /// Maximum number of pages. A response also ends before it exceeds 1 MiB of text, but always
    /// has one page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 1000, default = 100)]
    pub limit: Option<u32>,
}

/// How much of a file's text could be extracted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TextStatus {
    #[default]
    Complete,
    /// A part of the file was not read.
    Partial,
    /// OCR is going to read scanned pages. Request the text again later.
    Pending,
    /// The file has no text, or cannot be read.
    NoText,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// Some pages of a version's text.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FileText {
    pub file_id: String,
    pub version_id: String,
    pub version_number: u32,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: TextStatus,
    /// Why text is missing. Null if the status is `complete`.
    pub reason: Option<String>,
    /// Whether the status is `partial` or `pending`. It does not refer to `next_page`.
    pub truncated: bool,
    /// Whether the numbers are those of the file's own pages or slides. Other text is divided into
    /// pages of at most 100,000 bytes.
    pub has_pages: bool,
    /// The number of the last page that has text.
    pub page_count: u32,
    /// In order, without pages that have no text.
    pub pages: Vec<TextPage>,
    /// Send it as `page`, with `version_number` as `version`, to continue. Null at the end.
    pub next_page: Option<u32>,
}

/// The plain text of one page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TextPage {
    /// Counted from 1.
    pub page: u32,
    pub text: String,
}
