//! The cluster's drives and layout changes, for super administrators.

use api_http::error::ApiError;
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_ops::meta::command::cluster::{EditLayout, StageLayout};
use api_types::v1::cluster_layout::{ClusterDriveList, LayoutChange, LayoutPreview};
use axum::Json;
use axum::extract::State;

use super::requester::{Requester, RequesterJson};
use crate::admin::cluster_layout::{drive_list, estimate, parse, require_fit};
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_cluster_drives)))
        .routes(routes!(stage_layout))
        .routes(routes!(preview_layout))
        .routes(routes!(apply_layout))
}

/// List the drives of all nodes
///
/// Also returns the cluster's usable capacity.
#[route(get, path = "/cluster/drives", tag = "cluster",
    responses((status = 200, description = "The drives.", body = ClusterDriveList)))]
async fn list_cluster_drives(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<ClusterDriveList>, ApiError> {
    requester.require_super_admin(&state).await?;
    let status = Box::pin(state.ops.cluster().cluster_status()).await?;
    Ok(Json(drive_list(&status, &Box::pin(state.ops.layout().report(&status)).await?)))
}

/// Stage layout changes
///
/// New nodes, drives and zones get no shards until a change with `apply_staged` is applied.
#[route(post, path = "/cluster/layout/stage", tag = "cluster",
    responses((status = 204, description = "Changes are staged from now on.")))]
async fn stage_layout(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Done, ApiError> {
    state.ops.propose_as(requester.authority(), StageLayout {}).await?;
    state.ops.read_linearizable(|_| Ok(())).await?;
    Ok(Done)
}

/// Preview a layout change
///
/// Estimates the bytes to write, each node's space and the failure tolerance. Changes nothing.
#[route(post, path = "/cluster/layout/preview", tag = "cluster", request_body = LayoutChange,
    responses((status = 200, description = "The estimated effect.", body = LayoutPreview)))]
async fn preview_layout(
    State(state): State<ApiState>,
    RequesterJson(requester, change): RequesterJson<LayoutChange>,
) -> Result<Json<LayoutPreview>, ApiError> {
    requester.require_super_admin(&state).await?;
    Ok(Json(estimate(&state, &parse(&change)?).await?))
}

/// Apply a layout change
///
/// Responds with 422 if it does not fit, or lowers the failure tolerance without a confirmation.
#[route(post, path = "/cluster/layout/apply", tag = "cluster", request_body = LayoutChange,
    responses((status = 200, description = "The estimated effect.", body = LayoutPreview)))]
async fn apply_layout(
    State(state): State<ApiState>,
    RequesterJson(requester, change): RequesterJson<LayoutChange>,
) -> Result<Json<LayoutPreview>, ApiError> {
    requester.require_super_admin(&state).await?;
    let edit = parse(&change)?;
    let preview = estimate(&state, &edit).await?;
    if !change.force {
        require_fit(&preview)?;
    }
    if preview.lowers_tolerance && !change.accept_lower_tolerance {
        let message = "The cluster would tolerate fewer failures. Confirm that to go on.";
        return Err(ApiError::invalid("body", &["accept_lower_tolerance"], message));
    }
    state.ops.propose_as(requester.authority(), EditLayout { edit }).await?;
    // The caller follows the change in this node's replica.
    state.ops.read_linearizable(|_| Ok(())).await?;
    Ok(Json(preview))
}
