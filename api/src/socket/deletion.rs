//! Requests, cancels and lists the deletions of tenants.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::meta::command::deletion::{Cancel, GRACE_DAYS_DEFAULT, Request};
use api_ops::meta::query::deletion;
use api_ops::meta::table::deletion::{self as rows, DeletionPhase};
use api_ops::meta::{Reader, TableError};
use api_types::Time;
use api_types::v1::tenant_deletions::{
    DeleteTenant, TenantDeletion, TenantDeletionList, TenantDeletionState,
};
use axum::Json;
use axum::extract::State;
use node_base::TenantId;
use serde::Deserialize;

use super::people::{self, Made};
use crate::state::ApiState;

#[derive(Deserialize)]
pub(super) struct DeletionChange {
    tenant: String,
    /// Without it, the deletion is cancelled.
    request: Option<DeleteTenant>,
}

pub(crate) fn command(tenant: TenantId, request: DeleteTenant) -> Request {
    let grace_days = request.grace_days.unwrap_or(GRACE_DAYS_DEFAULT);
    Request { tenant, name: request.confirm_name, grace_days }
}

pub(crate) fn present(
    tables: &dyn Reader,
    (tenant, row): (TenantId, rows::TenantDeletion),
) -> Result<TenantDeletion, TableError> {
    use TenantDeletionState::{Blocked, Collecting, Purging, Scheduled, Wiping};
    let (state, blocked_reason) = match &row.phase {
        DeletionPhase::Scheduled(Some(reason)) => (Blocked, Some(reason.to_string())),
        DeletionPhase::Scheduled(None) | DeletionPhase::Checking(_) => (Scheduled, None),
        DeletionPhase::Rows(_) | DeletionPhase::Chunks(_) => (Purging, None),
        DeletionPhase::Collecting => (Collecting, None),
        DeletionPhase::Drives { .. } | DeletionPhase::Storage(_) => (Wiping, None),
    };
    Ok(TenantDeletion {
        awaited_node_ids: deletion::awaited_nodes(tables, &row)?.iter().map(|id| id.0).collect(),
        tenant_id: tenant.to_string(),
        tenant_name: row.name,
        partner_id: row.partner.to_string(),
        state,
        requested_at: Time(row.requested_at),
        purge_at: Time(row.purge_at),
        blocked_reason,
        deleted_rows: row.deleted_rows,
        deleted_chunks: row.deleted_chunks,
    })
}

pub(super) async fn list(
    State(state): State<ApiState>,
) -> Result<Json<TenantDeletionList>, ApiError> {
    let read = state.ops.read_linearizable(|tables| {
        deletion::all(tables)?.into_iter().map(|row| present(tables, row)).collect()
    });
    Ok(Json(TenantDeletionList { deletions: read.await? }))
}

pub(super) async fn change(
    State(state): State<ApiState>,
    JsonBody(DeletionChange { tenant, request }): JsonBody<DeletionChange>,
) -> Result<Json<Made>, ApiError> {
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
    Ok(Json(Made { id: tenant.to_string() }))
}
