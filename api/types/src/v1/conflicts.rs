//! Sync conflicts.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ItemType;
use super::attribute::AttributePatch;
use crate::Time;

/// The kind of conflict between a client's change and the server's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConflictType {
    Content,
    Name,
    EditDelete,
    DeleteEdit,
    Move,
}

/// Whether a conflict still needs to be resolved.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConflictStatus {
    Open,
    Resolved,
}

/// A conflict resolution strategy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Strategy {
    ServerWins,
    ClientWins,
    LastWriterWins,
    KeepBoth,
    Manual,
}

/// A sync conflict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Conflict {
    pub id: String,
    pub tenant_id: String,
    pub share_id: String,
    pub device_id: Option<String>,
    pub user_id: String,
    pub resource_type: ItemType,
    pub resource_id: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub conflict_type: ConflictType,
    pub base_version_id: Option<String>,
    /// The id of the version that holds the client's content, if it was kept as a version.
    pub client_version: Option<String>,
    pub server_version_id: Option<String>,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: ConflictStatus,
    #[serde(default, deserialize_with = "crate::unknown::none")]
    pub resolution: Option<Strategy>,
    pub resolved_by: Option<String>,
    pub created_at: Time,
    /// When it was resolved. It equals `created_at` if a strategy did so as the conflict arose.
    pub resolved_at: Option<Time>,
}

/// The attributes that were sent with the content of an open conflict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ConflictAttributes {
    pub attributes: AttributePatch,
}

impl ConflictAttributes {
    pub fn new(attributes: AttributePatch) -> Self {
        Self { attributes }
    }
}

/// Filters and paging for the list of conflicts.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ConflictsQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device_id: Option<String>,
    #[serde(default)]
    pub include_resolved: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// One page of conflicts, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConflictList {
    pub conflicts: Vec<Conflict>,
    pub total: u64,
}

/// The strategy with which to resolve a conflict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ResolveQuery {
    #[param(inline)]
    pub resolution: Strategy,
}

/// Selects the pages of a conflict's rendition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct ConflictPagesQuery {
    /// One page as an image. The default is all pages as a PDF.
    #[param(minimum = 1)]
    pub page: Option<u32>,
}
