//! Requests, cancels and lists the deletions of tenants.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::meta::command::deletion::Cancel;
use api_ops::meta::query::deletion;
use api_types::v1::tenant_deletions::{DeleteTenant, TenantDeletionList};
use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};

use super::people::{self, ObjectId};
use crate::admin::deletion::{command, present};
use crate::state::ApiState;

/// Schedules or cancels the deletion of a tenant.
#[derive(Serialize, Deserialize)]
pub struct DeletionChange {
    pub tenant: String,
    /// Without it, the deletion is cancelled.
    pub request: Option<DeleteTenant>,
}

pub(super) async fn list(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<TenantDeletionList>, ApiError> {
    let read = state.ops.read_linearizable(|tables| {
        deletion::all(tables)?.into_iter().map(|row| present(tables, row)).collect()
    });
    Ok(Json(TenantDeletionList { deletions: read.await? }))
}

pub(super) async fn change(
    State(state): State<ApiState>,
    JsonBody(DeletionChange { tenant, request }): JsonBody<DeletionChange>,
) -> Result<Json<ObjectId>, ApiError> {
    let tenant = match people::tenant(&state, Some(tenant.clone())).await {
        Ok(id) => id,
        // The command explains why a running purge cannot be changed.
        Err(unknown) => {
            let mut all = state.ops.read_linearizable(deletion::all).await?.into_iter();
            all.find(|(id, row)| id.to_string() == tenant || row.name == tenant).ok_or(unknown)?.0
        }
    };
    match request {
        Some(request) => state.ops.propose_as_node(command(tenant, request)).await?,
        None => state.ops.propose_as_node(Cancel { tenant }).await?,
    }
    Ok(Json(ObjectId { id: tenant.to_string() }))
}
