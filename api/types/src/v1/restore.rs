//! What a restore from a backup has paused.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The integrations that wait for an administrator after a restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PausedIntegrations {
    /// Any of `connectors`, `webhooks`, `forwarding` (to SIEM sinks), `mail`, `directory` and
    /// `backups`. Later versions may add names.
    pub paused: Vec<String>,
}

/// The integrations to resume.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ResumeIntegrations {
    /// Any of `connectors`, `webhooks`, `forwarding`, `mail`, `directory` and `backups`, or `all`.
    #[schema(min_items = 1, max_items = 16)]
    pub integrations: Vec<String>,
}
