//! What a restore from a backup has paused.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The integrations that wait for an administrator after a restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PausedIntegrations {
    /// Any of `connectors`, `webhooks`, `forwarding` (to SIEM sinks), `mail`, `directory`,
    /// `backups`, `certificates`, `links`, `purges` and `expiry` (deletion by age). Later versions
    /// may add names.
    pub paused: Vec<String>,
    /// In the response to resuming `backups`: why the schedule cannot work, and what to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup_warning: Option<String>,
}

/// The integrations to resume.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ResumeIntegrations {
    /// Any of `connectors`, `webhooks`, `forwarding`, `mail`, `directory`, `backups`,
    /// `certificates`, `links`, `purges` and `expiry`, or `all`.
    #[schema(min_items = 1, max_items = 16)]
    pub integrations: Vec<String>,
}
