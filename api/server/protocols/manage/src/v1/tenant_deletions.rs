//! Handlers that delete a tenant.

use api_http::error::ApiError;
use api_http::extract::path_id;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::deletion::Cancel;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{deletion, people};
use api_types::v1::tenant_deletions::{DeleteTenant, TenantDeletionList};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;

use crate::admin::deletion::{command, present};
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
    Authenticated(call): Authenticated,
) -> Result<Json<TenantDeletionList>, ApiError> {
    let query = state.ops.query(&call, |tables, viewer| {
        let own = people::tenant(tables, viewer.tenant())?.map(|row| row.partner);
        people::require_partner_admin(tables, viewer, own)??;
        let mut deletions = Vec::new();
        for (tenant, row) in deletion::all(tables)? {
            if people::require_partner_admin(tables, viewer, Some(row.partner))?.is_ok() {
                deletions.push(present(tables, (tenant, row))?);
            }
        }
        Ok(TenantDeletionList { deletions })
    });
    Ok(Json(query.await?))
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
    AuthenticatedJson(call, request): AuthenticatedJson<DeleteTenant>,
) -> Result<StatusCode, ApiError> {
    state.ops.propose(&call, command(path_id(&id, ResourceKind::Tenant)?, request)).await?;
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
    Authenticated(call): Authenticated,
) -> Result<StatusCode, ApiError> {
    state.ops.propose(&call, Cancel { tenant: path_id(&id, ResourceKind::Tenant)? }).await?;
    Ok(StatusCode::NO_CONTENT)
}
