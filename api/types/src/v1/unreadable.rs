//! Files of which search has no text or only a part, and the state of OCR.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Why some or all of a file's content is not searchable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum UnreadableCause {
    /// The file is encrypted, corrupt, too large or in an unsupported variant of its format.
    Failed,
    /// The file was read, and has no text.
    NoText,
    /// A part was left out, such as an attachment or the text beyond a limit.
    Incomplete,
    /// The file has scanned pages, and this node cannot run OCR.
    NeedsOcr,
    /// The embedding provider refused the text. Keyword search finds it.
    NotEmbedded,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// Selects a page of unreadable files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct UnreadableQuery {
    /// Lists only the files with this cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<UnreadableCause>,
    /// The most files to return. With 0, the response has only the counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, maximum = 1000, default = 100)]
    pub limit: Option<u32>,
    /// The number of files to skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(default = 0)]
    pub offset: Option<u32>,
}

/// A file of which search has no text or only a part. It is still found by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnreadableFile {
    pub file_id: String,
    pub share_id: String,
    pub path: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub cause: UnreadableCause,
    /// The details, in English.
    pub reason: String,
}

/// The number of files that the caller may read, for each cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnreadableCounts {
    pub failed: u64,
    pub no_text: u64,
    pub incomplete: u64,
    pub needs_ocr: u64,
    pub not_embedded: u64,
}

/// Whether a node can run OCR.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OcrStatus {
    Ready,
    Off,
    NotInstalled,
    Failing,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// The state of OCR on the node that responds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OcrHealth {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: OcrStatus,
    /// Tesseract's names of the configured languages.
    pub languages: Vec<String>,
    /// Files that the caller may read and that wait for OCR. They count in `keyword_pending`.
    pub pending: u64,
    /// Why the status is `failing`. Only administrators see it.
    pub error: Option<String>,
}

/// One page of unreadable files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnreadableFiles {
    pub files: Vec<UnreadableFile>,
    /// The number of files on all pages.
    pub total: u64,
    pub counts: UnreadableCounts,
    pub ocr: OcrHealth,
}
