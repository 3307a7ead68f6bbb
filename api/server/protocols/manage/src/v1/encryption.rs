//! Encryption at rest, for super administrators. Only `scaidrived` turns it on, because that
//! creates the recovery key.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id, part};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::query::conversion;
use api_types::Time;
use api_types::v1::PageQuery;
use api_types::v1::encryption::{EncryptionStatus, RotateKeys, TenantKeyInfo, TenantKeyList};
use axum::Json;
use axum::extract::State;
use node_base::limits;

use super::requester::{Requester, RequesterJson, super_admin};
use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_status))
        .routes(Cost::LIST.of_api(routes!(list_tenant_keys)))
        .routes(routes!(rotate))
}

async fn status(
    state: &ApiState,
    requester: &Requester,
) -> Result<Json<EncryptionStatus>, ApiError> {
    let status =
        requester.query(state, super_admin, |tables| Ok(present::encryption::status(tables)?));
    Ok(Json(status.await?))
}

/// Get the state of encryption at rest
#[route(get, path = "/admin/encryption", operation_id = "get_encryption", tag = "cluster",
    responses((status = 200, description = "The state and progress.", body = EncryptionStatus)))]
async fn get_status(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<EncryptionStatus>, ApiError> {
    status(&state, &requester).await
}

/// List the key versions of tenants
#[route(get, path = "/admin/encryption/tenants", operation_id = "list_tenant_keys",
    tag = "cluster", params(PageQuery),
    responses((status = 200, description = "A page of tenants.", body = TenantKeyList)))]
async fn list_tenant_keys(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<TenantKeyList>, ApiError> {
    let bounds = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let (page, total) = part(state.ops.query(&call, conversion::key_versions).await?, bounds);
    let tenants = page.into_iter().map(|key| TenantKeyInfo {
        tenant_id: key.tenant.to_string(),
        tenant_name: key.name,
        key_version: key.version,
        created_at: key.created_at.map(Time),
    });
    Ok(Json(TenantKeyList { tenants: tenants.collect(), total }))
}

/// Rotate tenant keys
///
/// New content gets a new key, and a job encrypts the existing content again. The recovery key does
/// not change.
#[route(post, path = "/admin/encryption/rotate", operation_id = "rotate_tenant_keys",
    tag = "cluster", request_body = RotateKeys,
    responses((status = 200, description = "The rotation has started.", body = EncryptionStatus)))]
async fn rotate(
    State(state): State<ApiState>,
    RequesterJson(requester, request): RequesterJson<RotateKeys>,
) -> Result<Json<EncryptionStatus>, ApiError> {
    let tenant = request.tenant_id.map(|text| id("body", "tenant_id", &text)).transpose()?;
    state.ops.keys().rotate(requester.authority(), tenant).await?;
    status(&state, &requester).await
}
