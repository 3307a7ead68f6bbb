//! Handlers for partners and tenants.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, not_null, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::{self, TenantSettingsChange};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{Denied, link, people};
use api_ops::meta::table::people::{AdminRole, Partners, Tenants};
use api_ops::meta::{Reader, Refusal, Scope, table};
use api_ops::{Call, OpError};
use api_types::v1::PageQuery;
use api_types::v1::admin::Tenant;
use api_types::v1::partners::{
    CreatePartner, CreateTenant, Partner, PartnerList, PatchPartner, TenantList,
};
use api_types::v1::tenant_policies::{PatchTenantDetails, PatchTenantPolicies, TenantDetails};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{PartnerId, TenantId, limits};

use super::requester::{Requester, RequesterJson, super_admin};
use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_partners)))
        .routes(routes!(create_partner))
        .routes(routes!(get_partner, update_partner))
        .routes(Cost::LIST.of_api(routes!(list_partner_tenants)))
        .routes(routes!(create_partner_tenant))
        .routes(routes!(get_tenant, update_tenant))
}

/// List partners
#[route(get, path = "/admin/partners", tag = "tenancy", params(PageQuery),
    responses((status = 200, description = "A page of partners.", body = PartnerList)))]
async fn list_partners(
    State(state): State<ApiState>,
    requester: Requester,
    Query(query): Query<PageQuery>,
) -> Result<Json<PartnerList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, requester.page_max())?;
    let page = requester
        .query(&state, super_admin, move |tables| Ok(people::partners(tables, offset, limit)?));
    let page = page.await?;
    let partners = page.items.iter().map(|(id, row)| present::people::partner(*id, row));
    Ok(Json(PartnerList { partners: partners.collect(), total: page.total }))
}

async fn partner(
    state: &ApiState,
    requester: &Requester,
    id: PartnerId,
) -> Result<Tagged<Json<Partner>>, OpError> {
    let query = requester.query(
        state,
        move |tables, viewer| Ok(people::require_partner_admin(tables, viewer, Some(id))??),
        move |tables| {
            let row =
                people::partner(tables, id)?.ok_or(Refusal::NotFound(ResourceKind::Partner))?;
            Ok(Tagged(table::etag::<Partners>(&row)?, Json(present::people::partner(id, &row))))
        },
    );
    query.await
}

/// Create a partner
#[route(post, path = "/admin/partners", tag = "tenancy", request_body = CreatePartner,
    responses((status = 201, description = "The new partner.", body = Partner)))]
async fn create_partner(
    State(state): State<ApiState>,
    RequesterJson(requester, new): RequesterJson<CreatePartner>,
) -> Result<CreatedAs<Tagged<Json<Partner>>>, ApiError> {
    let exists = ApiError::if_exists(format!("The partner {} already exists.", new.name.trim()));
    let display_name = new.display_name.unwrap_or_else(|| new.name.clone());
    let command = command::people::CreatePartner { name: new.name, display_name };
    let id = state.ops.propose_as(requester.authority(), command).await.map_err(exists)?;
    Ok(CreatedAs(partner(&state, &requester, id).await?))
}

/// Get a partner
#[route(get, path = "/admin/partners/{id}", tag = "tenancy",
    responses((status = 200, description = "The partner.", body = Partner)))]
async fn get_partner(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Tagged<Json<Partner>>, ApiError> {
    Ok(partner(&state, &requester, path_id(&id, ResourceKind::Partner)?).await?)
}

/// Update a partner
#[route(patch, path = "/admin/partners/{id}", tag = "tenancy", request_body = PatchPartner,
    responses((status = 200, description = "The updated partner.", body = Partner)))]
async fn update_partner(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    RequesterJson(requester, patch): RequesterJson<PatchPartner>,
) -> Result<Tagged<Json<Partner>>, ApiError> {
    let command = command::people::UpdatePartner {
        partner: path_id(&id, ResourceKind::Partner)?,
        display_name: not_null("display_name", patch.display_name)?,
        account_status: not_null("status", patch.status)?.map(present::people::standing_row),
    };
    let id: PartnerId = state.ops.propose_as(requester.authority(), command).await?;
    Ok(partner(&state, &requester, id).await?)
}

/// List a partner's tenants
#[route(get, path = "/admin/partners/{id}/tenants", tag = "tenancy", params(PageQuery),
    responses((status = 200, description = "A page of tenants.", body = TenantList)))]
async fn list_partner_tenants(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<TenantList>, ApiError> {
    let id: PartnerId = path_id(&id, ResourceKind::Partner)?;
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state
        .ops
        .query(&call, move |tables, viewer| {
            people::require_partner_admin(tables, viewer, Some(id))??;
            people::partner(tables, id)?.ok_or(Refusal::NotFound(ResourceKind::Partner))?;
            Ok(people::tenants(tables, Some(id), offset, limit)?)
        })
        .await?;
    let tenants = page.items.iter().map(|(id, row)| present::people::tenant(*id, row));
    Ok(Json(TenantList { tenants: tenants.collect(), total: page.total }))
}

/// Create a tenant for a partner
#[route(post, path = "/admin/partners/{id}/tenants", tag = "tenancy",
    request_body = CreateTenant,
    responses((status = 201, description = "The new tenant.", body = Tenant)))]
async fn create_partner_tenant(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    RequesterJson(requester, new): RequesterJson<CreateTenant>,
) -> Result<CreatedAs<Tagged<Json<Tenant>>>, ApiError> {
    let partner = path_id(&id, ResourceKind::Partner)?;
    let exists = ApiError::if_exists(format!("The tenant {} already exists.", new.name.trim()));
    let display_name = new.display_name.unwrap_or_else(|| new.name.clone());
    let command = command::people::CreateTenant { partner, name: new.name, display_name };
    let id: TenantId =
        state.ops.propose_as(requester.authority(), command).await.map_err(exists)?;
    // The command has checked the requester's role.
    let tenant = requester.query(&state, |_, _| Ok(()), move |tables| tagged_tenant(tables, id));
    Ok(CreatedAs(tenant.await?))
}

pub(super) fn tagged_tenant(
    tables: &dyn Reader,
    id: TenantId,
) -> Result<Tagged<Json<Tenant>>, Denied> {
    let row = people::tenant(tables, id)?.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
    Ok(Tagged(table::etag::<Tenants>(&row)?, Json(present::people::tenant(id, &row))))
}

/// Get the caller's tenant
#[route(get, path = "/admin/tenant", tag = "tenancy",
    responses((status = 200, description = "The tenant.", body = TenantDetails)))]
async fn get_tenant(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<TenantDetails>>, ApiError> {
    Ok(administered(&state, &call).await?)
}

async fn administered(
    state: &ApiState,
    call: &Call,
) -> Result<Tagged<Json<TenantDetails>>, OpError> {
    let id = call.tenant();
    state
        .ops
        .query(call, move |tables, viewer| {
            viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
            let Tagged(mark, Json(tenant)) = tagged_tenant(tables, id)?;
            let links = link::policy(tables, id)?;
            let tenant =
                TenantDetails::new(tenant, links.password_required, links.max_lifetime_days);
            Ok(Tagged(mark, Json(tenant)))
        })
        .await
}

/// Update the caller's tenant
///
/// The `name` cannot be changed.
#[route(patch, path = "/admin/tenant", tag = "tenancy", request_body = PatchTenantDetails,
    responses((status = 200, description = "The updated tenant.", body = TenantDetails)))]
async fn update_tenant(
    State(state): State<ApiState>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchTenantDetails>,
) -> Result<Tagged<Json<TenantDetails>>, ApiError> {
    let Tagged(_, Json(before)) = administered(&state, &call).await?;
    let name = not_null("name", patch.name)?;
    if name.is_some_and(|name| name != before.name) {
        return Err(ApiError::invalid("body", &["name"], "cannot be changed"));
    }
    let patched = not_null("settings", patch.settings)?;
    let settings = patched.as_ref().map(change).transpose()?;
    let display_name = patch.display_name.into_option().map(|name| name.unwrap_or(before.name));
    // A client may return the settings that it has read, so unchanged values are left out.
    let (patched, before) = (patched.unwrap_or_default(), before.settings);
    let password_required =
        not_null("settings.link_password_required", patched.link_password_required)?
            .filter(|required| *required != before.link_password_required);
    let max_lifetime_days = patched.link_max_lifetime_days.into_option();
    let max_lifetime_days = max_lifetime_days.filter(|max| *max != before.link_max_lifetime_days);
    if password_required.is_some() || max_lifetime_days.is_some() {
        let settings = settings.unwrap_or_default();
        let command = command::link::UpdateTenantPolicy {
            display_name,
            settings,
            password_required,
            max_lifetime_days,
        };
        state.ops.propose(&call, command).await?;
    } else {
        let tenant = call.tenant();
        let command =
            command::people::UpdateTenant { tenant, display_name, account_status: None, settings };
        state.ops.propose(&call, command).await?;
    }
    Ok(administered(&state, &call).await?)
}

fn change(patch: &PatchTenantPolicies) -> Result<TenantSettingsChange, ApiError> {
    let scope = not_null("settings.dedup_scope", patch.dedup_scope)?;
    Ok(TenantSettingsChange {
        max_file_size_bytes: not_null("settings.max_file_size_bytes", patch.max_file_size_bytes)?,
        default_share_quota_bytes: patch.default_share_quota_bytes.into_option(),
        trash_retention_days: not_null(
            "settings.trash_retention_days",
            patch.trash_retention_days,
        )?,
        version_retention_days: not_null(
            "settings.version_retention_days",
            patch.version_retention_days,
        )?,
        max_versions: patch.max_versions.into_option(),
        vectorization_enabled: not_null(
            "settings.vectorization_enabled",
            patch.vectorization_enabled,
        )?,
        dedup_scope: scope.map(present::people::dedup_scope_row),
        external_sharing: not_null("settings.external_sharing", patch.external_sharing)?,
    })
}
