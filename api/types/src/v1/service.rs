//! Health, readiness and service configuration.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The liveness of the process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum HealthStatus {
    Healthy,
}

/// The response of `/health`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Health {
    pub status: HealthStatus,
    pub version: String,
}

/// Whether the node is ready to serve requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReadyStatus {
    Ready,
    Unready,
}

/// The result of one readiness check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum CheckStatus {
    Ok,
    Failed,
    /// The component is not enabled on this node.
    Off,
}

/// The readiness checks, by component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ReadyChecks {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub raft: CheckStatus,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub storage: CheckStatus,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub identity: CheckStatus,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub search: CheckStatus,
    /// Whether the node has the encryption key. Absent while encryption is off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "crate::unknown::optional_fallback")]
    pub encryption: Option<CheckStatus>,
}

/// The response of `/ready`. The status is 503 if a check other than `search` failed, except when
/// several nodes all lack the encryption key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Ready {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: ReadyStatus,
    pub checks: ReadyChecks,
}

/// The optional features that this installation offers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[allow(clippy::struct_excessive_bools, reason = "the contract has a field for each feature")]
pub struct Features {
    pub semantic_search: bool,
    pub external_sharing: bool,
    pub smb_connector: bool,
    pub sharepoint_connector: bool,
}

/// The size limits of this installation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceLimits {
    pub max_file_size_bytes: u64,
    pub max_upload_chunk_size_bytes: u64,
}

/// The response of `/config`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceConfig {
    pub version: String,
    pub features: Features,
    pub limits: ServiceLimits,
}
