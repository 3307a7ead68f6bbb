//! Serves the `scaidrived` commands for join tokens, node roles, layouts and the repair rate.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::meta::Refusal;
use api_ops::meta::command::cluster::RevokeJoinToken;
use api_ops::{Authority, OpError};
use api_types::v1::cluster::{NodeSeat, OpenJoinTokenList};
use api_types::v1::cluster_layout::{ClusterDriveList, LayoutChange, LayoutPreview};
use axum::Json;
use axum::extract::{Path, State};
use node_base::NodeId;
use serde::{Deserialize, Serialize};

use crate::admin::cluster::{SECONDS, USES, explain_role_error, open_join_tokens};
use crate::admin::cluster_layout::{self, require_space_for_drain};
use crate::admin::health::{self, StopRequest, StopVerdict};
use crate::present;
use crate::state::ApiState;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct JoinTokenRequest {
    pub seconds: Option<u32>,
    pub uses: Option<u32>,
}

/// The token cannot be shown again, because only its hash is stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinToken {
    pub token: String,
    pub expires_in: u32,
    pub uses: u32,
}

/// Sets a node's desired role. Without `force`, a removal is refused while the node may hold needed
/// shards, and a drain if its data does not fit elsewhere.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RoleRequest {
    pub node: u64,
    pub seat: NodeSeat,
    #[serde(default)]
    pub force: bool,
}

/// The limit per node. `None` removes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RepairRateRequest {
    pub bytes_per_second: Option<u64>,
}

pub(super) async fn join_token(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<JoinTokenRequest>,
) -> Result<Json<JoinToken>, ApiError> {
    let (seconds, uses) = (request.seconds.unwrap_or(SECONDS), request.uses.unwrap_or(USES));
    let token = state.ops.cluster().create_join_token(Authority::Operator, seconds, uses).await?;
    Ok(Json(JoinToken { token, expires_in: seconds, uses }))
}

pub(super) async fn list_join_tokens(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<OpenJoinTokenList>, ApiError> {
    Ok(Json(open_join_tokens(&state).await?))
}

pub(super) async fn revoke_join_token(
    State(state): State<ApiState>,
    Path(id): Path<String>,
) -> Result<Json<()>, ApiError> {
    Ok(Json(state.ops.propose_as_node(RevokeJoinToken { id }).await?))
}

pub(super) async fn set_desired_role(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<RoleRequest>,
) -> Result<Json<RoleRequest>, ApiError> {
    let node = NodeId(request.node);
    if request.seat == NodeSeat::Drains && !request.force {
        require_space_for_drain(&state, node).await?;
    }
    let result = match request.seat {
        NodeSeat::Removed if !request.force => state.ops.cluster().remove_drained(node).await,
        seat => state.ops.cluster().set_desired_role(node, present::cluster::seat_row(seat)).await,
    };
    if let Err(error) = result {
        let message = explain_role_error(&state, node, error).await?;
        return Err(ApiError::invalid("body", &[], message));
    }
    Ok(Json(request))
}

pub(super) async fn set_repair_rate(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<RepairRateRequest>,
) -> Result<Json<RepairRateRequest>, ApiError> {
    state.ops.cluster().set_repair_rate(request.bytes_per_second).await.map_err(
        |error| match error {
            OpError::Refused(Refusal::Invalid { .. }) => {
                ApiError::invalid("body", &[], "The repair rate must be at least 977 KiB/s.")
            }
            error => error.into(),
        },
    )?;
    Ok(Json(request))
}

pub(super) async fn may_stop(
    State(state): State<ApiState>,
    JsonBody(request): JsonBody<StopRequest>,
) -> Result<Json<StopVerdict>, ApiError> {
    health::may_stop(&state, &request).await
}

pub(super) async fn list_drives(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<ClusterDriveList>, ApiError> {
    cluster_layout::list_drives(&state).await
}

pub(super) async fn stage_layout(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<()>, ApiError> {
    cluster_layout::stage(&state, Authority::Operator).await.map(Json)
}

pub(super) async fn preview_layout(
    State(state): State<ApiState>,
    JsonBody(change): JsonBody<LayoutChange>,
) -> Result<Json<LayoutPreview>, ApiError> {
    cluster_layout::preview(&state, &change).await
}

pub(super) async fn apply_layout(
    State(state): State<ApiState>,
    JsonBody(change): JsonBody<LayoutChange>,
) -> Result<Json<LayoutPreview>, ApiError> {
    cluster_layout::apply(&state, Authority::Operator, &change).await
}
