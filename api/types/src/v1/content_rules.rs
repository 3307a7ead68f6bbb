//! Content rules, which warn about or block external links to files that contain certain text.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Patch, Time};

/// How a rule's pattern is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ContentRuleType {
    /// A word or phrase.
    Keyword,
    /// One word or phrase on each line. Any of them matches.
    Dictionary,
    /// A regular expression without backreferences or look-around.
    Regex,
}

/// What happens to a file that matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ContentRuleAction {
    /// The link's creator is warned, and the match is recorded in the audit log.
    Warn,
    /// No external link delivers the file.
    BlockExternal,
}

/// A content rule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContentRule {
    pub id: String,
    /// Shown to users whose link the rule affects.
    pub name: String,
    pub rule_type: ContentRuleType,
    pub pattern: String,
    pub action: ContentRuleAction,
    pub case_sensitive: bool,
    /// Whether a file matches if its text cannot be read completely, as with an image, an archive
    /// or an encrypted document.
    pub match_unreadable: bool,
    pub enabled: bool,
    pub created_at: Time,
    pub updated_at: Time,
}

/// A page of content rules, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ContentRuleList {
    pub rules: Vec<ContentRule>,
    pub total: u64,
}

/// A new content rule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({
    "name": "Internal", "rule_type": "keyword", "pattern": "internal only", "action": "warn"
})))]
pub struct CreateContentRule {
    pub name: String,
    pub rule_type: ContentRuleType,
    pub pattern: String,
    pub action: ContentRuleAction,
    /// Defaults to false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub case_sensitive: Option<bool>,
    /// Defaults to false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub match_unreadable: Option<bool>,
    /// Defaults to true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
}

/// Changes to a content rule.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"action": "block_external"})))]
pub struct PatchContentRule {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = ContentRuleType, required = false)]
    pub rule_type: Patch<ContentRuleType>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub pattern: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = ContentRuleAction, required = false)]
    pub action: Patch<ContentRuleAction>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub case_sensitive: Patch<bool>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub match_unreadable: Patch<bool>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub enabled: Patch<bool>,
}

/// Why the content rules have not checked all of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum UncheckedCause {
    /// OCR is reading its scanned pages. A confirmation does not end that wait.
    Pending,
    /// It has scanned pages, and OCR is not available.
    Scanned,
    /// It is encrypted, corrupt, too large or in an unknown format, or a part of it is.
    Unreadable,
    /// A value from a later server. No server sends or accepts this variant.
    #[serde(skip_deserializing)]
    Unknown,
}

/// A version of a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ConfirmedFile {
    pub file_id: String,
    pub version_id: String,
}

/// A file that the content rules could not check, and that no sharer has confirmed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UncheckedFile {
    pub file_id: String,
    pub version_id: String,
    /// Relative to the folder or share. For a file, its name.
    pub path: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub cause: UncheckedCause,
}

impl UncheckedFile {
    pub fn new(file_id: String, version_id: String, path: String, cause: UncheckedCause) -> Self {
        Self { file_id, version_id, path, cause }
    }
}

/// The unchecked files at or below a resource, by path.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UncheckedFileList {
    pub files: Vec<UncheckedFile>,
    /// False if the server reached its work limit. Another request gets further, unless the
    /// resource has more than 10,000 items.
    pub is_complete: bool,
}

/// The files that outsiders may get without a full check.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ConfirmUncheckedFiles {
    /// Each in its current version. A later version needs its own confirmation.
    #[schema(max_items = 10000)]
    pub files: Vec<ConfirmedFile>,
}

impl ConfirmUncheckedFiles {
    pub fn new(files: &[UncheckedFile]) -> Self {
        let confirmed = |file: &UncheckedFile| ConfirmedFile {
            file_id: file.file_id.clone(),
            version_id: file.version_id.clone(),
        };
        Self { files: files.iter().map(confirmed).collect() }
    }
}
