//! Serves `scaidrived scrub`. Each request verifies the next part of this node's shards.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};

use crate::state::ApiState;

/// Continues the current scrub, or restarts it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ScrubRequest {
    #[serde(rename = "anew")]
    pub restart: bool,
}

/// The totals since the scrub started, and the bytes that remain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScrubStep {
    pub read_bytes: u64,
    pub left_bytes: u64,
    pub unread_shards: u64,
    pub mended_chunks: u64,
    pub lost_chunks: u64,
    pub postponed_chunks: u64,
    /// Referenced chunks whose shards were counted, in the entire cluster.
    #[serde(default)]
    pub checked_chunks: u64,
    /// Whether some could not be checked, because a node or drive does not respond.
    #[serde(default)]
    pub is_incomplete: bool,
}

pub(super) async fn scrub(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<ScrubRequest>,
) -> Result<Json<ScrubStep>, ApiError> {
    let scrubbed = state.ops.scrub(request.restart).await;
    let report = scrubbed.drives.report;
    Ok(Json(ScrubStep {
        read_bytes: report.read_bytes,
        left_bytes: scrubbed.drives.left_bytes,
        unread_shards: report.unreadable_shards,
        mended_chunks: report.repaired_chunks,
        lost_chunks: report.lost_chunks,
        postponed_chunks: report.postponed_chunks,
        checked_chunks: scrubbed.checked_chunks,
        is_incomplete: scrubbed.is_incomplete,
    }))
}
