//! Handlers for the name, logo and colour of tenants and partners.

use api_http::error::ApiError;
use api_http::extract::path_id;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Authority::User;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{brand as query, people};
use api_ops::meta::table::brand::BrandOwner;
use api_types::v1::brand::{Brand, PatchBrand};
use axum::Json;
use axum::extract::{Path, State};

use crate::admin::brand::{present, read, update};
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_brand))
        .routes(routes!(get_tenant_brand, update_tenant_brand))
        .routes(routes!(get_partner_brand, update_partner_brand))
}

/// Get your company's name, logo and colour
///
/// The partner's preset supplies each part that the tenant has not set.
#[route(get, path = "/brand", tag = "tenancy",
    responses((status = 200, description = "The brand.", body = Brand)))]
async fn get_brand(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<Brand>, ApiError> {
    let brand = state.ops.query(&call, |tables, viewer| {
        let mut brand = present(query::of_tenant(tables, viewer.tenant())?);
        let tenant = people::tenant(tables, viewer.tenant())?;
        brand.is_named = tenant.as_ref().is_some_and(query::is_named);
        Ok(brand)
    });
    Ok(Json(brand.await?))
}

/// Get a tenant's brand
///
/// For administrators of the tenant or of its partner. The partner's preset is not included.
#[route(get, path = "/admin/tenants/{id}/brand", tag = "tenancy",
    responses((status = 200, description = "The brand.", body = Brand)))]
async fn get_tenant_brand(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<Brand>, ApiError> {
    let owner = BrandOwner::Tenant(path_id(&id, ResourceKind::Tenant)?);
    Ok(Json(read(&state, User(&call), owner).await?))
}

/// Change a tenant's brand
///
/// For administrators of the tenant or of its partner.
#[route(patch, path = "/admin/tenants/{id}/brand", tag = "tenancy",
    request_body = PatchBrand,
    responses((status = 200, description = "The updated brand.", body = Brand)))]
async fn update_tenant_brand(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchBrand>,
) -> Result<Json<Brand>, ApiError> {
    let owner = BrandOwner::Tenant(path_id(&id, ResourceKind::Tenant)?);
    Ok(Json(Box::pin(update(&state, User(&call), owner, patch)).await?))
}

/// Get a partner's brand preset
#[route(get, path = "/admin/partners/{id}/brand", tag = "tenancy",
    responses((status = 200, description = "The preset.", body = Brand)))]
async fn get_partner_brand(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<Brand>, ApiError> {
    let owner = BrandOwner::Partner(path_id(&id, ResourceKind::Partner)?);
    Ok(Json(read(&state, User(&call), owner).await?))
}

/// Change a partner's brand preset
///
/// Its tenants use each part that they have not set. With several tenants, the sign-in page shows
/// the preset of the cluster's first partner.
#[route(patch, path = "/admin/partners/{id}/brand", tag = "tenancy",
    request_body = PatchBrand,
    responses((status = 200, description = "The updated preset.", body = Brand)))]
async fn update_partner_brand(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchBrand>,
) -> Result<Json<Brand>, ApiError> {
    let owner = BrandOwner::Partner(path_id(&id, ResourceKind::Partner)?);
    Ok(Json(Box::pin(update(&state, User(&call), owner, patch)).await?))
}
