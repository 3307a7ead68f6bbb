//! Handlers with which a partner manages one of its tenants.

use api_http::answer::Tagged;
use api_http::error::ApiError;
use api_http::extract::{not_null, path_id};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::outcome::Noun;
use api_ops::meta::query::people;
use api_ops::meta::table::people::{Standing, Tenants};
use api_ops::meta::{Refusal, command, table};
use api_ops::{Call, OpError};
use api_types::v1::admin::Tenant;
use api_types::v1::partners::PatchManagedTenant;
use axum::Json;
use axum::extract::{Path, State};
use node_base::TenantId;

use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default().routes(routes!(get_managed_tenant, update_managed_tenant))
}

async fn managed(
    state: &ApiState,
    call: &Call,
    id: TenantId,
) -> Result<Tagged<Json<Tenant>>, OpError> {
    let query = state.ops.query(call, move |tables, viewer| {
        let own = people::tenant(tables, viewer.tenant())?.map(|row| row.partner);
        people::require_partner_admin(tables, viewer, own)??;
        let row = people::tenant(tables, id)?.ok_or(Refusal::NotFound(Noun::Tenant))?;
        people::require_partner_admin(tables, viewer, Some(row.partner))?
            .map_err(|_| Refusal::NotFound(Noun::Tenant))?;
        Ok(Tagged(table::mark::<Tenants>(&row)?, Json(present::people::tenant(id, &row))))
    });
    query.await
}

/// Get a partner's tenant
#[route(get, path = "/admin/tenants/{id}", tag = "tenancy",
    responses((status = 200, description = "The tenant.", body = Tenant)))]
async fn get_managed_tenant(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Tenant>>, ApiError> {
    Ok(managed(&state, &call, path_id(&id, Noun::Tenant)?).await?)
}

/// Rename, suspend or reactivate a partner's tenant
///
/// Suspension ends the access of all its users immediately and deletes nothing.
#[route(patch, path = "/admin/tenants/{id}", tag = "tenancy",
    request_body = PatchManagedTenant,
    responses((status = 200, description = "The updated tenant.", body = Tenant)))]
async fn update_managed_tenant(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchManagedTenant>,
) -> Result<Tagged<Json<Tenant>>, ApiError> {
    let tenant = path_id(&id, Noun::Tenant)?;
    let Tagged(_, Json(before)) = managed(&state, &call, tenant).await?;
    let standing = not_null("status", patch.status)?.map(present::people::standing_row);
    if tenant == call.tenant() && standing == Some(Standing::Suspended) {
        let message = "you cannot suspend the tenant of your own account";
        return Err(ApiError::invalid("body", &["status"], message));
    }
    let display_name = patch.display_name.into_option().map(|name| name.unwrap_or(before.name));
    let command = command::people::UpdateTenant { tenant, display_name, standing, settings: None };
    state.ops.propose(&call, command).await?;
    Ok(managed(&state, &call, tenant).await?)
}
