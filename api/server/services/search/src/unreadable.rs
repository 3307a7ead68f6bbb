//! The files of which search has no text or only a part, and the state of OCR.

use std::collections::BTreeMap;

use api_ops::meta::query::catalog::Visible;
use serde::{Deserialize, Serialize};

/// Why content is not searchable. The index stores it, so only append variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Cause {
    Failed,
    NoText,
    Incomplete,
    NeedsOcr,
    NotEmbedded,
}

#[derive(Debug, Clone, Copy)]
pub struct UnreadableQuery {
    pub cause: Option<Cause>,
    pub offset: usize,
    pub limit: usize,
}

/// Whether this node can run OCR.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OcrState {
    Ready,
    Off,
    NotInstalled,
    /// Holds the reason, unless the caller may not see it.
    Failing(Option<String>),
}

/// One page of files. Every number counts only files that the caller may read.
#[derive(Debug, Clone)]
pub struct Unreadable {
    /// Each with its cause and the details.
    pub files: Vec<(Visible, Cause, String)>,
    pub total: u64,
    pub counts: BTreeMap<Cause, u64>,
    pub ocr: OcrState,
    pub ocr_languages: Vec<String>,
    pub ocr_pending: u64,
}
