//! Handlers for a tenant's policy on the web app's offline files.

use api_http::error::ApiError;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::offline::SetOfflinePolicy;
use api_ops::meta::query::credential::require_admin;
use api_ops::meta::query::offline as query;
use api_ops::meta::table::offline::OfflinePolicy as StoredPolicy;
use api_types::v1::apps::OfflinePolicy;
use axum::Json;
use axum::extract::State;

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_my_offline_policy))
        .routes(routes!(get_offline_policy, set_offline_policy))
}

fn present(policy: StoredPolicy) -> Json<OfflinePolicy> {
    Json(OfflinePolicy::new(policy.is_allowed, policy.expiry_days))
}

/// Get the offline policy that applies to the caller
///
/// The web app erases its offline files if they are not allowed.
#[route(get, path = "/users/me/offline-policy", tag = "users",
    responses((status = 200, description = "The policy.", body = OfflinePolicy)))]
async fn get_my_offline_policy(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<OfflinePolicy>, ApiError> {
    let read = state.ops.query(&call, |tables, viewer| Ok(query::policy(tables, viewer.tenant())?));
    Ok(present(read.await?))
}

/// Get the tenant's offline policy
///
/// By default, offline files are allowed and expire after 30 days.
#[route(get, path = "/admin/tenant/offline-policy", tag = "tenancy",
    responses((status = 200, description = "The policy.", body = OfflinePolicy)))]
async fn get_offline_policy(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<OfflinePolicy>, ApiError> {
    let read = state.ops.query(&call, |tables, viewer| {
        require_admin(viewer)?;
        Ok(query::policy(tables, viewer.tenant())?)
    });
    Ok(present(read.await?))
}

/// Set the tenant's offline policy
///
/// It applies to members and guests, from each browser's next contact with the server. It does not
/// restrict downloads or sync clients.
#[route(put, path = "/admin/tenant/offline-policy", tag = "tenancy",
    request_body = OfflinePolicy,
    responses((status = 200, description = "The saved policy.", body = OfflinePolicy)))]
async fn set_offline_policy(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<OfflinePolicy>,
) -> Result<Json<OfflinePolicy>, ApiError> {
    let policy = StoredPolicy { is_allowed: body.is_allowed, expiry_days: body.expiry_days };
    state.ops.propose(&call, SetOfflinePolicy { policy }).await?;
    Ok(present(policy))
}
