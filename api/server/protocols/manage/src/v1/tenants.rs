//! Handlers with which a partner manages one of its tenants.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, not_null, path_id};
use api_http::response::Tagged;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_identity::issuer::password::generate;
use api_ops::meta::command::people::{AppointAdministrator, SignInMethods};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::people;
use api_ops::meta::table::people::{AccountStatus, AdminRole};
use api_ops::meta::{Refusal, Scope, command};
use api_ops::{Call, OpError};
use api_types::v1::admin::Tenant;
use api_types::v1::console::{CreateAdministrator, CreatedAdministrator};
use api_types::v1::credentials::{CreateCredential, CreatedCredential};
use api_types::v1::partners::PatchManagedTenant;
use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};
use node_base::TenantId;

use super::requester::{Requester, RequesterJson};
use super::{app_passwords, passwords, service_accounts};
use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_managed_tenant, update_managed_tenant))
        .routes(routes!(create_administrator))
        .routes(routes!(create_tenant_key))
}

async fn managed(
    state: &ApiState,
    requester: &Requester,
    id: TenantId,
) -> Result<Tagged<Json<Tenant>>, OpError> {
    let query = requester.query(
        state,
        move |tables, viewer| {
            let own = people::tenant(tables, viewer.tenant())?.map(|row| row.partner);
            people::require_partner_admin(tables, viewer, own)??;
            let row = people::tenant(tables, id)?.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
            let verdict = people::require_partner_admin(tables, viewer, Some(row.partner))?;
            Ok(verdict.map_err(|_| Refusal::NotFound(ResourceKind::Tenant))?)
        },
        move |tables| super::admin::tagged_tenant(tables, id),
    );
    query.await
}

/// Get a partner's tenant
#[route(get, path = "/admin/tenants/{id}", tag = "tenancy",
    responses((status = 200, description = "The tenant.", body = Tenant)))]
async fn get_managed_tenant(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Tagged<Json<Tenant>>, ApiError> {
    Ok(managed(&state, &requester, path_id(&id, ResourceKind::Tenant)?).await?)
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
    RequesterJson(requester, patch): RequesterJson<PatchManagedTenant>,
) -> Result<Tagged<Json<Tenant>>, ApiError> {
    let tenant = path_id(&id, ResourceKind::Tenant)?;
    let Tagged(_, Json(before)) = managed(&state, &requester, tenant).await?;
    let account_status = not_null("status", patch.status)?.map(present::people::standing_row);
    let is_own = matches!(&requester, Requester::User(call) if call.tenant() == tenant);
    if is_own && account_status == Some(AccountStatus::Suspended) {
        let message = "you cannot suspend the tenant of your own account";
        return Err(ApiError::invalid("body", &["status"], message));
    }
    let display_name = patch.display_name.into_option().map(|name| name.unwrap_or(before.name));
    let command =
        command::people::UpdateTenant { tenant, display_name, account_status, settings: None };
    state.ops.propose_as(requester.authority(), command).await?;
    Ok(managed(&state, &requester, tenant).await?)
}

/// Checks the role before any expensive work. The command checks it again.
async fn require_partner_role(state: &ApiState, call: &Call) -> Result<(), OpError> {
    let is_allowed = state.ops.query(call, |_, viewer| {
        let all = viewer.require_role(Scope::AdminAll, AdminRole::SuperAdmin);
        Ok(all.or_else(|_| viewer.require_role(Scope::PartnerAdmin, AdminRole::PartnerAdmin))?)
    });
    is_allowed.await
}

fn sign_in_methods(state: &ApiState, tenant: TenantId) -> SignInMethods {
    SignInMethods {
        has_built_in_issuer: state.identity.own().is_some(),
        issuers: state.identity.configured_issuers(tenant),
    }
}

/// Create or recover a tenant's administrator
///
/// Requires an administrator of the tenant's partner. It is refused while an administrator of the
/// tenant can sign in or has a working key, other than with a key or an unused password that the
/// caller issued. An administrator who has the address gets a new password, so the request can be
/// repeated. `Idempotency-Key` is ignored, because the password is never stored. A lockout that
/// the partner may have caused, such as by suspending an issuer, requires a super administrator.
#[route(post, path = "/admin/tenants/{id}/administrators", tag = "people",
    params(("id" = String, Path)), request_body = CreateAdministrator,
    responses((status = 201, description = "The administrator.", body = CreatedAdministrator)))]
async fn create_administrator(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    JsonBody(new): JsonBody<CreateAdministrator>,
) -> Result<Response, ApiError> {
    let call = Call { idempotency_key: None, ..call };
    require_partner_role(&state, &call).await?;
    let tenant = path_id(&id, ResourceKind::Tenant)?;
    let password = state.identity.own().map(|_| generate(&state.ops));
    let phc = match &password {
        Some(password) => Some(passwords::hash(&state, "password", password).await?),
        None => None,
    };
    let email = new.email.trim().to_owned();
    let exists = ApiError::if_exists(format!("The user {email} already exists."));
    let display_name = new.display_name.unwrap_or_else(|| email.clone());
    let methods = sign_in_methods(&state, tenant);
    let appoint = AppointAdministrator { tenant, email, display_name, phc, methods };
    let user = state.ops.propose(&call, appoint).await.map_err(exists)?;
    let row = state.ops.read_linearizable(move |tables| people::user(tables, tenant, user)).await?;
    let row = row.ok_or_else(|| ApiError::not_found(ResourceKind::User))?;
    let user = present::people::user(tenant, user, &row, None);
    let body = Json(CreatedAdministrator { user, password });
    Ok((StatusCode::CREATED, [(header::CACHE_CONTROL, "no-store")], body).into_response())
}

/// Create an API key for a new or locked-out tenant
///
/// Has the same conditions as creating the tenant's administrator. The key belongs to a service
/// account of the same name, by default with `files:read`, `files:write` and `tenant:admin`.
/// Repeating the request revokes the key and returns a new one. `Idempotency-Key` is ignored,
/// because the secret is never stored.
#[route(post, path = "/admin/tenants/{id}/keys", tag = "tenancy",
    params(("id" = String, Path)), request_body = CreateCredential,
    responses((status = 201, description = "The key.", body = CreatedCredential)))]
async fn create_tenant_key(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    JsonBody(new): JsonBody<CreateCredential>,
) -> Result<Response, ApiError> {
    let call = Call { idempotency_key: None, ..call };
    require_partner_role(&state, &call).await?;
    let tenant = path_id(&id, ResourceKind::Tenant)?;
    service_accounts::refuse_limit(&new)?;
    let (methods, request) = (sign_in_methods(&state, tenant), app_passwords::parse_request(&new)?);
    let created =
        state.ops.credentials().create_tenant_key(&call, (tenant, methods), request).await;
    let (account, issued) = created.map_err(ApiError::if_exists(service_accounts::NAME_IN_USE))?;
    app_passwords::created(&state, tenant, account, issued).await
}
