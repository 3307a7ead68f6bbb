//! Handlers that delete a tenant.

use api_http::error::ApiError;
use api_http::extract::path_id;
use api_http::routing::{Routes, route, routes};
use api_ops::meta::access::Viewer;
use api_ops::meta::command::deletion::{Cancel, GRACE_DAYS_DEFAULT, Request};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{Denied, deletion, people};
use api_ops::meta::table::deletion::{self as rows, DeletionPhase};
use api_ops::meta::{Reader, TableError};
use api_types::Time;
use api_types::v1::tenant_deletions::{
    DeleteTenant, TenantDeletion, TenantDeletionList, TenantDeletionState,
};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use node_base::TenantId;

use super::requester::{Requester, RequesterJson};
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(list_tenant_deletions))
        .routes(routes!(schedule_tenant_deletion, cancel_tenant_deletion))
}

/// List unfinished tenant deletions
///
/// A deletion leaves the list when it is cancelled, or when nothing is left of the tenant.
#[route(get, path = "/admin/tenant-deletions", tag = "tenancy",
    responses((status = 200, description = "The deletions.", body = TenantDeletionList)))]
async fn list_tenant_deletions(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<TenantDeletionList>, ApiError> {
    let deletions = match &requester {
        Requester::User(call) => state.ops.query(call, managed_deletions).await?,
        Requester::Operator { .. } => state.ops.read_linearizable(all_deletions).await?,
    };
    Ok(Json(TenantDeletionList { deletions }))
}

fn all_deletions(tables: &dyn Reader) -> Result<Vec<TenantDeletion>, TableError> {
    deletion::all(tables)?.into_iter().map(|row| present(tables, row)).collect()
}

fn managed_deletions(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<TenantDeletion>, Denied> {
    let own = people::tenant(tables, viewer.tenant())?.map(|row| row.partner);
    people::require_partner_admin(tables, viewer, own)??;
    let mut deletions = Vec::new();
    for (tenant, row) in deletion::all(tables)? {
        if people::require_partner_admin(tables, viewer, Some(row.partner))?.is_ok() {
            deletions.push(present(tables, (tenant, row))?);
        }
    }
    Ok(deletions)
}

fn present(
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

/// Schedule the deletion of a tenant
///
/// Suspends the tenant now, and permanently deletes its users, files and audit log after the grace
/// period. A second request replaces the grace period. An active legal hold or an unexpired
/// retention minimum blocks the deletion.
#[route(put, path = "/admin/tenants/{id}/deletion", tag = "tenancy",
    request_body = DeleteTenant,
    responses((status = 204, description = "The deletion is scheduled.")))]
async fn schedule_tenant_deletion(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    RequesterJson(requester, request): RequesterJson<DeleteTenant>,
) -> Result<StatusCode, ApiError> {
    let command = Request {
        tenant: path_id(&id, ResourceKind::Tenant)?,
        name: request.confirm_name,
        grace_days: request.grace_days.unwrap_or(GRACE_DAYS_DEFAULT),
    };
    state.ops.propose_as(requester.authority(), command).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Cancel the deletion of a tenant
///
/// Restores the status that the tenant had before. Not possible once the purge has started.
#[route(delete, path = "/admin/tenants/{id}/deletion", tag = "tenancy",
    responses((status = 204, description = "The tenant is not scheduled for deletion.")))]
async fn cancel_tenant_deletion(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<StatusCode, ApiError> {
    state
        .ops
        .propose_as(requester.authority(), Cancel { tenant: path_id(&id, ResourceKind::Tenant)? })
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
