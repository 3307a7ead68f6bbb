//! Rules that look for text in files before an external link delivers them. Needs feature level 2.

use node_base::{ContentRuleId, TenantId, Timestamp, VersionId};
use serde::{Deserialize, Serialize};

use super::item::{ItemId, Items};
use super::tables;

tables! {
    ContentRules(216, "content_rules"): (TenantId, ContentRuleId) => ContentRule,
        owner Tenant, tenant_archive Exported;
    /// The version of a file that outsiders may get although the rules could not check it. Needs
    /// `feature::UNCHECKED_CONTENT`.
    ConfirmedVersions(1111, "confirmed_versions"): (TenantId, ItemId) => VersionId,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentRule {
    pub name: String,
    pub kind: PatternKind,
    pub pattern: String,
    pub is_case_sensitive: bool,
    pub action: RuleAction,
    /// Whether a file matches if its text cannot be read completely.
    pub matches_unreadable: bool,
    pub is_enabled: bool,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PatternKind {
    /// A word or phrase.
    Keyword,
    /// One word or phrase on each line.
    Dictionary,
    Regex,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RuleAction {
    Warn,
    BlockExternal,
}

impl RuleAction {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Warn => "warn",
            Self::BlockExternal => "block_external",
        }
    }
}
