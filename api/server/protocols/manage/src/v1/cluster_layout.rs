//! The cluster's drives and layout changes, for super administrators.

use api_http::error::ApiError;
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Authority;
use api_types::v1::cluster_layout::{ClusterDriveList, LayoutChange, LayoutPreview};
use axum::Json;
use axum::extract::State;

use super::cluster::require_super_admin;
use crate::admin::cluster_layout as layout;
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
    Authenticated(call): Authenticated,
) -> Result<Json<ClusterDriveList>, ApiError> {
    require_super_admin(&state, &call).await?;
    layout::list_drives(&state).await
}

/// Stage layout changes
///
/// New nodes, drives and zones get no shards until a change with `apply_staged` is applied.
#[route(post, path = "/cluster/layout/stage", tag = "cluster",
    responses((status = 204, description = "Changes are staged from now on.")))]
async fn stage_layout(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    layout::stage(&state, Authority::User(&call)).await?;
    Ok(Done)
}

/// Preview a layout change
///
/// Estimates the bytes to write, each node's space and the failure tolerance. Changes nothing.
#[route(post, path = "/cluster/layout/preview", tag = "cluster", request_body = LayoutChange,
    responses((status = 200, description = "The estimated effect.", body = LayoutPreview)))]
async fn preview_layout(
    State(state): State<ApiState>,
    AuthenticatedJson(call, change): AuthenticatedJson<LayoutChange>,
) -> Result<Json<LayoutPreview>, ApiError> {
    require_super_admin(&state, &call).await?;
    layout::preview(&state, &change).await
}

/// Apply a layout change
///
/// Responds with 422 if it does not fit, or lowers the failure tolerance without a confirmation.
#[route(post, path = "/cluster/layout/apply", tag = "cluster", request_body = LayoutChange,
    responses((status = 200, description = "The estimated effect.", body = LayoutPreview)))]
async fn apply_layout(
    State(state): State<ApiState>,
    AuthenticatedJson(call, change): AuthenticatedJson<LayoutChange>,
) -> Result<Json<LayoutPreview>, ApiError> {
    require_super_admin(&state, &call).await?;
    layout::apply(&state, Authority::User(&call), &change).await
}
