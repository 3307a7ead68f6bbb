//! Handlers for a tenant's CORS origins.

use api_http::body_limit::BodyLimit;
use api_http::cors;
use api_http::error::ApiError;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::cors::SetCorsOrigins;
use api_ops::meta::query::cors as query;
use api_ops::meta::query::credential::require_admin;
use api_types::v1::cors::TenantCors;
use axum::Json;
use axum::extract::State;

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default().routes(routes!(get_tenant_cors, set_tenant_cors))
}

/// Get the tenant's CORS origins
#[route(get, path = "/admin/tenant/cors", tag = "sign-in",
    responses((status = 200, description = "The origins.", body = TenantCors)))]
async fn get_tenant_cors(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<TenantCors>, ApiError> {
    let policy = state.ops.query(&call, |tables, viewer| {
        require_admin(viewer)?;
        Ok(query::policy(tables, viewer.tenant())?)
    });
    let origins = policy.await?.into_iter().flat_map(|policy| policy.origins).collect();
    Ok(Json(TenantCors { origins }))
}

/// Set the tenant's CORS origins
///
/// Web pages on these origins can call the API with the tenant's tokens, but never with cookies.
#[route(put, path = "/admin/tenant/cors", tag = "sign-in",
    request_body = TenantCors,
    responses((status = 200, description = "The saved origins, normalized and sorted.",
        body = TenantCors)))]
async fn set_tenant_cors(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<TenantCors, { BodyLimit::Settings as usize }>,
) -> Result<Json<TenantCors>, ApiError> {
    // Apply refuses an entry that could not be normalized, after it has checked the caller's role.
    let normalize = |entry: String| cors::normalize(&entry).unwrap_or(entry);
    let mut origins: Vec<String> = body.origins.into_iter().map(normalize).collect();
    origins.sort();
    origins.dedup();
    state.ops.propose(&call, SetCorsOrigins { origins: origins.clone() }).await?;
    Ok(Json(TenantCors { origins }))
}
