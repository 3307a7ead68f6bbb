//! Search by keyword and by meaning, and context for language models.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ItemType;
use super::attribute::{AttributeValue, Attributes};
use crate::Time;

/// The longest wait of a search for the index, in milliseconds.
pub const WAIT_MS_MAX: u32 = 60_000;

/// How a condition tests an attribute. Strings compare by code point, and a value of another type
/// never matches. A list matches if one of its elements does, and `ne` if none is equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum AttributeOperator {
    #[default]
    Eq,
    /// Also matches an item without the attribute.
    Ne,
    Lt,
    Lte,
    Gt,
    Gte,
    /// Equal to one of an array of values.
    In,
    /// With the value `false`, matches the items without the attribute.
    Exists,
}

/// A string, a number or a boolean. For `in`, an array of up to 100 of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
#[serde(expecting = "must be a string, a number within ±2^53, a boolean or an array of them")]
pub enum ConditionValue {
    Many(Vec<AttributeValue>),
    One(AttributeValue),
}

/// A condition on one attribute of files and folders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AttributeCondition {
    pub key: String,
    #[serde(default)]
    pub op: AttributeOperator,
    /// Required, except for `exists`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ConditionValue>,
}

/// A file or folder that matches a search.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct SearchResult {
    pub id: String,
    pub name: String,
    #[serde(rename = "type")]
    pub item_type: ItemType,
    pub share_id: String,
    /// The parent folder. Null in the root of the share.
    pub folder_id: Option<String>,
    /// Path from the root of the share. Folders that the caller may not read appear as `…`.
    pub path: String,
    /// Null for a folder.
    pub mime_type: Option<String>,
    /// Null for a folder.
    pub size: Option<u64>,
    pub modified_at: Time,
    /// Higher is better. Scores are comparable only within one response.
    pub score: f32,
    /// An excerpt as HTML: the text is escaped, and matches are in `<mark>` elements. Null if only
    /// the name matches.
    pub highlight: Option<String>,
    /// The page of the excerpt, from 1, in documents that have pages.
    pub page: Option<u32>,
    /// The current version, which the excerpt is from. Null for a folder.
    #[serde(default)]
    pub version_id: Option<String>,
    /// The number of that version.
    #[serde(default)]
    pub version_number: Option<u32>,
    /// In a hybrid search, the passage closest in meaning, as plain text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chunk_content: Option<String>,
}

/// A search result with the matches in its name.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct HighlightedResult {
    #[serde(flatten)]
    pub result: SearchResult,
    /// The name as HTML, in the format of `highlight`. Absent if the name does not match.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name_highlight: Option<String>,
    /// The item's attributes. Absent if it has none.
    #[serde(default, skip_serializing_if = "Attributes::is_empty")]
    pub attributes: Attributes,
    /// The modification time of the file on the client. Absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_modified_at: Option<Time>,
}

impl HighlightedResult {
    pub fn new(result: SearchResult, name_highlight: Option<String>) -> Self {
        Self { result, name_highlight, attributes: Attributes::default(), client_modified_at: None }
    }
}

/// One page of search results, best first.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SearchResults {
    pub query: String,
    pub results: Vec<HighlightedResult>,
    /// The number of matches that the caller may read, on all pages.
    pub total: u64,
    pub has_more: bool,
    /// In a hybrid search, whether meaning contributed to the ranking. It is `false` if semantic
    /// search is off or the provider failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub semantic: Option<bool>,
    /// The query with its spelling corrected, if a word matched nothing and a similar word occurs
    /// in an item that the caller may read. The results already include its matches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suggestion: Option<String>,
    /// The number of awaited files that the virus scanner or OCR has yet to read, so that the
    /// results may lack them. Search again later. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending: Option<u64>,
}

/// A search by meaning.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct SemanticRequest {
    /// A question or description. Also accepted as `q`. One of the two is required.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query: Option<String>,
    /// Short for `query`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub q: Option<String>,
    /// Search only this share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    /// Search only below this folder, which may be `root`. `path_prefix` then starts there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
    /// Only files of these media types, such as `application/pdf` or `text/*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub file_types: Vec<String>,
    /// Only files below the folder with this path from the share's root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path_prefix: Option<String>,
    /// Maximum number of passages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 50, default = 20)]
    pub limit: Option<u32>,
    /// Only files whose attributes meet all of these conditions, of which there may be 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attributes: Vec<AttributeCondition>,
    /// Wait until the index holds the latest write of the file with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for_file: Option<String>,
    /// Wait until the index holds all changes up to this cursor of `/sync/changes` that the search
    /// could find.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for_cursor: Option<String>,
    /// The longest wait in milliseconds. After it, the search fails with `INDEX_BEHIND`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(maximum = 60_000, default = 10_000)]
    pub wait_ms: Option<u32>,
}

/// A search by meaning, as a query string.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SemanticQuery {
    /// A question or description. Also accepted as `q`. One of the two is required.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query: Option<String>,
    /// Short for `query`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub q: Option<String>,
    /// Search only this share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    /// Search only below this folder, which may be `root`. `path_prefix` then starts there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
    /// Only files of these media types, separated by commas: `application/pdf,text/*`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_types: Option<String>,
    /// Only files below the folder with this path from the share's root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path_prefix: Option<String>,
    /// Maximum number of passages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 50, default = 20)]
    pub limit: Option<u32>,
    /// Only files whose attributes meet all of these conditions, of which there may be 16, as JSON:
    /// `[{"key":"year","op":"gte","value":2024}]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attributes: Option<String>,
    /// Wait until the index holds the latest write of the file with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for_file: Option<String>,
    /// Wait until the index holds all changes up to this cursor of `/sync/changes` that the search
    /// could find.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for_cursor: Option<String>,
    /// The longest wait in milliseconds. After it, the search fails with `INDEX_BEHIND`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(maximum = 60_000, default = 10_000)]
    pub wait_ms: Option<u32>,
}

/// A passage that is close in meaning to the query.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct SemanticResult {
    pub file_id: String,
    pub file_name: String,
    pub share_id: String,
    pub path: String,
    /// The passage, as plain text.
    pub chunk_content: String,
    /// The passage's position among those of the file, from 0.
    pub chunk_index: u32,
    /// The file's attributes. Absent if it has none.
    #[serde(default, skip_serializing_if = "Attributes::is_empty")]
    pub attributes: Attributes,
    /// The page on which the passage starts, from 1, in documents that have pages.
    pub page: Option<u32>,
    /// The heading, sheet or slide that the passage belongs to.
    pub section: Option<String>,
    /// The current version, which the passage is from.
    #[serde(default)]
    pub version_id: Option<String>,
    /// The number of that version.
    #[serde(default)]
    pub version_number: Option<u32>,
    /// Cosine similarity to the query; higher is better.
    pub score: f32,
    /// One minus the score.
    pub distance: f32,
}

/// A passage with its source.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct ContextPassage {
    pub text: String,
    pub file_id: String,
    pub share_id: String,
    pub path: String,
    /// The file's attributes. Absent if it has none.
    #[serde(default, skip_serializing_if = "Attributes::is_empty")]
    pub attributes: Attributes,
    pub page: Option<u32>,
    pub section: Option<String>,
    /// The current version, which the passage is from.
    #[serde(default)]
    pub version_id: Option<String>,
    /// The number of that version.
    #[serde(default)]
    pub version_number: Option<u32>,
    /// From 0 to 1; higher is better.
    pub score: f32,
    /// A label to quote, such as `[1] /reports/2026.pdf, page 3`.
    pub citation: String,
}

/// A file whose content is not searchable, or only in part. It is still found by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SearchFailure {
    pub file_id: String,
    pub share_id: String,
    pub path: String,
    pub reason: String,
}

/// The state of the tenant's default embedding provider, or of one that is failing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ProviderHealth {
    pub id: String,
    pub name: String,
    /// Whether this node's latest attempt to embed succeeded.
    pub healthy: bool,
    /// Why the latest attempt failed. Only administrators see the provider's own message.
    pub error: Option<String>,
}

/// The state of the caller's tenant in this node's index. When both pending counts are 0, every
/// write acknowledged before the request is searchable or counted in `failed`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SearchHealth {
    /// Files and folders that wait to be indexed.
    pub keyword_pending: u64,
    /// Files that wait to be embedded.
    pub vector_pending: u64,
    /// Files that gave no text or only a part, or could not be embedded. `/search/unreadable`
    /// lists them.
    pub failed: u64,
    /// Up to 100 of the failed files that the caller may read.
    pub failures: Vec<SearchFailure>,
    /// Files and folders in the keyword index.
    pub documents: u64,
    /// Passages in the vector index.
    pub vectors: u64,
    /// Null if semantic search is off.
    pub provider: Option<ProviderHealth>,
    /// Why indexing is stalled on this node, if it is.
    pub error: Option<String>,
}

/// The size of a thumbnail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ThumbnailQuery {
    /// The longest side in pixels, rounded up to 128, 256 or 512. Images are never enlarged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 512, default = 256)]
    pub size: Option<u32>,
}

/// The page of a preview.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PreviewQuery {
    /// The page of a PDF.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, default = 1)]
    pub page: Option<u32>,
}

/// How a query is read. With `plain`, it has only words. With `operators`, quotation marks, `-`,
/// `*`, `AND`, `OR` and `NOT` have a meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum QuerySyntax {
    Plain,
    Operators,
}

/// A keyword search, as a query string or a JSON body.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SearchRequest {
    /// Words to find; any of them may match. `"a phrase"` and both sides of `AND` must match;
    /// `-word` and `NOT word` must not. Also accepted as `q`. Without words, `attributes` is
    /// required, and its matches are listed with the most recently modified first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query: Option<String>,
    /// Short for `query`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub q: Option<String>,
    /// Search only this share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    /// Search only below this folder, which may be `root`. `path_prefix` then starts there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
    /// Search only the items that were shared with the caller, and what is in them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_with_me: Option<bool>,
    /// Only files of these media types, separated by commas: `application/pdf,image/*`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_type: Option<String>,
    /// Only items in the folder with this path from the share's root, such as `/reports/2026`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path_prefix: Option<String>,
    /// Set to `false` to leave out the subfolders of `path_prefix`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recursive: Option<bool>,
    /// Only items modified at or after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub modified_after: Option<Time>,
    /// Only items modified before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub modified_before: Option<Time>,
    /// Only files of at least this many bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size_min: Option<u64>,
    /// Only files of at most this many bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size_max: Option<u64>,
    /// Maximum number of results.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    #[schema(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    /// Number of results to skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(maximum = 10_000, default = 0)]
    #[schema(maximum = 10_000, default = 0)]
    pub offset: Option<u32>,
    /// For hybrid search: the weight of the semantic score, from 0 (keywords only) to 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(ignore)]
    #[schema(minimum = 0, maximum = 1, default = 0.5)]
    pub alpha: Option<f32>,
    /// Only items whose attributes meet all of these conditions, of which there may be 16. In a
    /// query string it is JSON: `[{"key":"year","op":"gte","value":2024}]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[param(value_type = Option<String>)]
    pub attributes: Vec<AttributeCondition>,
    /// Wait until the index holds the latest write of the file with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for_file: Option<String>,
    /// Wait until the index holds all changes up to this cursor of `/sync/changes` that the search
    /// could find.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for_cursor: Option<String>,
    /// The longest wait in milliseconds. After it, the search fails with `INDEX_BEHIND`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(maximum = 60_000, default = 10_000)]
    #[schema(maximum = 60_000, default = 10_000)]
    pub wait_ms: Option<u32>,
    /// How the query is read. Default: `operators`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syntax: Option<QuerySyntax>,
}

/// A request for passages to put into a language model's prompt.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ContextRequest {
    /// A question or description.
    pub query: String,
    /// Search only this share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    /// Search only below this folder, which may be `root`. `path_prefix` then starts there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder_id: Option<String>,
    /// Only files of these media types, such as `application/pdf` or `text/*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub file_types: Vec<String>,
    /// Only files below the folder with this path from the share's root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path_prefix: Option<String>,
    /// The budget for all passages together, in estimated tokens.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 100_000, default = 4000)]
    pub max_tokens: Option<u32>,
    /// Only files whose attributes meet all of these conditions, of which there may be 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attributes: Vec<AttributeCondition>,
    /// Wait until the index holds the latest write of the file with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for_file: Option<String>,
    /// Wait until the index holds all changes up to this cursor of `/sync/changes` that the search
    /// could find.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_for_cursor: Option<String>,
    /// The longest wait in milliseconds. After it, the search fails with `INDEX_BEHIND`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(maximum = 60_000, default = 10_000)]
    pub wait_ms: Option<u32>,
    /// How the query is read. Default: `plain`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syntax: Option<QuerySyntax>,
}

/// The passages closest in meaning, best first.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SemanticResults {
    pub query: String,
    pub semantic_results: Vec<SemanticResult>,
    /// The number of awaited files that the virus scanner or OCR has yet to read, so that the
    /// results may lack them. Search again later. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending: Option<u64>,
}

/// Passages for a prompt, best first and without duplicates.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SearchContext {
    pub context: Vec<ContextPassage>,
    /// The estimated tokens of all passages. At most `max_tokens`.
    pub tokens: u32,
    /// Whether the budget cut or excluded a passage.
    pub truncated: bool,
    /// Whether meaning contributed to the ranking.
    pub semantic: bool,
    /// The number of awaited files that the virus scanner or OCR has yet to read, so that the
    /// results may lack them. Search again later. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending: Option<u64>,
}
