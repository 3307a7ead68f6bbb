//! Queries and their results.

use api_ops::meta::query::catalog::{Filter, Visible};
use api_search_types::{Document, Highlight, Thumbnail};
use node_base::{Duration, FileId, ProviderId, VersionId};

#[derive(Debug, Clone)]
pub struct Query {
    pub text: String,
    /// Nothing in the text is an operator.
    pub is_plain: bool,
    pub filter: Filter,
    pub offset: usize,
    pub limit: usize,
    pub wait: Option<Wait>,
}

/// What the index must hold before a query runs.
#[derive(Debug, Clone)]
pub struct Wait {
    /// This file's latest write.
    pub file: Option<FileId>,
    /// All changes up to this cursor of a feed that the query could find.
    pub cursor: Option<String>,
    pub limit: Duration,
}

/// The version of a file that a text comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SourceVersion {
    pub id: VersionId,
    pub number: u32,
}

/// The text of one version of a file.
#[derive(Debug, Clone, Default)]
pub struct VersionText {
    pub document: Document,
    /// Why text is missing. It is always set if there is none.
    pub gap: Option<String>,
    /// OCR is going to add text.
    pub is_pending: bool,
}

/// A matching file or folder.
#[derive(Debug, Clone)]
pub struct ItemHit {
    pub found: Visible,
    /// The current version, which the excerpts are from. `None` for a folder.
    pub version: Option<SourceVersion>,
    pub score: f32,
    pub highlight: Option<Highlight>,
    pub name_highlight: Option<Highlight>,
    /// The closest passage, in a hybrid search.
    pub passage: Option<PassageHit>,
}

/// One page of matches.
#[derive(Debug, Clone)]
pub struct ItemHits {
    pub hits: Vec<ItemHit>,
    pub total: usize,
    /// Whether meaning contributed to the ranking.
    pub is_semantic: bool,
    /// The query with the spelling corrections that were applied.
    pub suggestion: Option<String>,
    /// The awaited files whose text still waits for OCR or for a virus scan.
    pub pending_scans: u64,
}

/// A stretch of a file's text.
#[derive(Debug, Clone)]
pub struct PassageHit {
    pub found: Visible,
    /// The current version, which the text is from.
    pub version: Option<SourceVersion>,
    pub text: String,
    /// The byte offset in the file's extracted text.
    pub start: usize,
    /// The position among the file's passages.
    pub index: u32,
    pub page: Option<u32>,
    pub section: Option<String>,
    pub score: f32,
}

/// The passages closest in meaning.
#[derive(Debug, Clone)]
pub struct PassageHits {
    pub passages: Vec<PassageHit>,
    /// The awaited files whose text still waits for OCR or for a virus scan.
    pub pending_scans: u64,
}

/// Passages that fit a token budget.
#[derive(Debug, Clone)]
pub struct Context {
    pub passages: Vec<PassageHit>,
    pub tokens: u32,
    pub is_truncated: bool,
    pub is_semantic: bool,
    /// The awaited files whose text still waits for OCR or for a virus scan.
    pub pending_scans: u64,
}

/// The state of one tenant in this node's index.
#[derive(Debug, Clone)]
pub struct Health {
    pub keyword_pending: u64,
    pub vector_pending: u64,
    pub failed: u64,
    /// Some of the failed files that the caller may read, with the reason.
    pub failures: Vec<(Visible, String)>,
    pub documents: u64,
    pub vectors: u64,
    pub provider: Option<ProviderStatus>,
    pub error: Option<String>,
}

#[derive(Debug, Clone)]
pub struct ProviderStatus {
    pub id: ProviderId,
    pub name: String,
    pub error: Option<String>,
}

/// A thumbnail and the version that it shows.
#[derive(Debug, Clone)]
pub struct Rendered {
    pub version: VersionId,
    pub thumbnail: Thumbnail,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum IndexStatus {
    #[default]
    Off,
    Running,
    /// The index cannot be opened or written. The node keeps trying.
    Failed,
}

/// Totals of one node, over all tenants.
#[derive(Debug, Clone, Copy, Default)]
pub struct Stats {
    pub status: IndexStatus,
    pub documents: u64,
    pub keyword_pending: u64,
    pub vector_pending: u64,
    pub failed: u64,
    pub vectors: u64,
    /// Tenants whose embedding is stalled.
    pub stalled_tenants: u64,
    /// Since the node started: corrupt indexes that it deleted.
    pub rebuilds: u64,
    /// Files that it passed to an extraction process.
    pub extractions: u64,
    /// Tokens that providers counted for it.
    pub embedded_tokens: u64,
}
