//! The changes of a node's role that the REST API does not offer.

use api_http::error::ApiError;
use api_http::extract::path_id;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::cluster::DesiredRole;
use axum::Json;
use axum::extract::{Path, State};
use node_base::NodeId;

use crate::admin::cluster::explain_role_error;
use crate::state::ApiState;

type Reply = Result<Json<()>, ApiError>;

pub(super) async fn demote(State(state): State<ApiState>, Path(id): Path<String>) -> Reply {
    set_role(&state, &id, DesiredRole::Learns).await
}

/// Drains a node even if its data does not fit on the others.
pub(super) async fn force_drain(State(state): State<ApiState>, Path(id): Path<String>) -> Reply {
    set_role(&state, &id, DesiredRole::Drains).await
}

async fn set_role(state: &ApiState, id: &str, role: DesiredRole) -> Reply {
    let node = NodeId(path_id(id, ResourceKind::Node)?);
    match state.ops.cluster().set_desired_role(node, role).await {
        Ok(()) => Ok(Json(())),
        Err(error) => {
            Err(ApiError::invalid("body", &[], explain_role_error(state, node, error).await?))
        }
    }
}
