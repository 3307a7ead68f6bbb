//! Handlers for a tenant's own identity provider and its mail domains.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::path_id;
use api_http::limits::Cost;
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::auth::{tenant_desktop_callback, tenant_redirect_uri};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::meta::command::sign_in::{SetDomains, SetPolicy, SetProvider};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{lockout, sign_in as query};
use api_ops::meta::table::sign_in::{self as rows, TenantProvider};
use api_types::v1::sign_in::{
    IdentityProvider, SetIdentityProvider, SetSignInDomains, SignInPolicy, TenantSignIn,
    UnlinkedAccounts,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::TenantId;

use crate::state::ApiState;

const LISTED_ADDRESSES_MAX: usize = 20;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_identity_provider, set_identity_provider, delete_identity_provider))
        .routes(routes!(set_sign_in_domains))
        .routes(routes!(get_sign_in_policy, set_sign_in_policy))
        .routes(Cost::LIST.of_api(routes!(count_unlinked_accounts)))
}

fn to_row(new: IdentityProvider) -> TenantProvider {
    TenantProvider {
        issuer: new.issuer,
        client_id: new.client_id,
        client_secret: None,
        audience: new.audience,
        scope: new.scope,
        bearer_token: new.bearer_token.unwrap_or_else(|| "id_token".to_owned()),
        assume_email_verified: new.assume_email_verified,
        sync_groups: new.sync_groups.unwrap_or_else(|| "off".to_owned()),
        claims: new.claims,
        required_claims: new.required_claims,
        authorization_params: new.authorization_params,
        desktop_callback_port: new.desktop_callback_port,
    }
}

fn present(state: &ApiState, tenant: TenantId, row: rows::TenantSignIn) -> TenantSignIn {
    let port = row.provider.as_ref().and_then(|provider| provider.desktop_callback_port);
    TenantSignIn {
        domains: row.domains.into_iter().collect(),
        has_client_secret: row.provider.as_ref().is_some_and(|row| row.client_secret.is_some()),
        redirect_uri: tenant_redirect_uri(&state.public_url, tenant),
        desktop_callback_url: tenant_desktop_callback(tenant, port),
        provider: row.provider.map(|row| IdentityProvider {
            issuer: row.issuer,
            client_id: row.client_id,
            audience: row.audience,
            scope: row.scope,
            bearer_token: Some(row.bearer_token),
            assume_email_verified: row.assume_email_verified,
            sync_groups: Some(row.sync_groups),
            claims: row.claims,
            required_claims: row.required_claims,
            authorization_params: row.authorization_params,
            desktop_callback_port: port,
        }),
    }
}

async fn show(
    state: &ApiState,
    call: &Call,
    tenant: TenantId,
) -> Result<Tagged<Json<TenantSignIn>>, ApiError> {
    let found = state.ops.query(call, move |tables, viewer| query::get(tables, viewer, tenant));
    let (row, mark) = found.await?;
    Ok(Tagged(mark, Json(present(state, tenant, row))))
}

/// Get a tenant's identity provider
///
/// Requires an administrator of the tenant, or a super administrator.
#[route(get, path = "/admin/tenants/{id}/identity-provider", tag = "sign-in",
    responses((status = 200, description = "The provider and domains.", body = TenantSignIn)))]
async fn get_identity_provider(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<TenantSignIn>>, ApiError> {
    show(&state, &call, path_id(&id, ResourceKind::Tenant)?).await
}

/// Set a tenant's identity provider
///
/// The server tests the settings against the provider before it saves them. A change ends all
/// sessions and tokens from the tenant's provider. Also requires `files:write`.
#[route(put, path = "/admin/tenants/{id}/identity-provider", tag = "sign-in",
    request_body = SetIdentityProvider,
    responses((status = 200, description = "The provider and domains.", body = TenantSignIn)))]
async fn set_identity_provider(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<
        SetIdentityProvider,
        { BodyLimit::Settings as usize },
    >,
) -> Result<Tagged<Json<TenantSignIn>>, ApiError> {
    let (tenant, new) =
        (path_id(&id, ResourceKind::Tenant)?, (to_row(new.provider), new.client_secret));
    Box::pin(state.identity.set_tenant_provider(&call, tenant, new, &state.public_url)).await?;
    show(&state, &call, tenant).await
}

/// Remove a tenant's identity provider
///
/// Ends all sessions and tokens from it. The tenant keeps its accounts and domains.
#[route(delete, path = "/admin/tenants/{id}/identity-provider", tag = "sign-in",
    responses((status = 204, description = "The provider was removed.")))]
async fn delete_identity_provider(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let tenant = path_id(&id, ResourceKind::Tenant)?;
    state.ops.propose(&call, SetProvider { tenant, provider: None }).await?;
    Ok(Done)
}

/// Set a tenant's mail domains
///
/// Requires a super administrator. A domain belongs to at most one tenant. Removing a domain ends
/// all sessions and tokens from the tenant's provider.
#[route(put, path = "/admin/tenants/{id}/sign-in-domains", tag = "sign-in",
    request_body = SetSignInDomains,
    responses((status = 200, description = "The provider and domains.", body = TenantSignIn)))]
async fn set_sign_in_domains(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<
        SetSignInDomains,
        { BodyLimit::Settings as usize },
    >,
) -> Result<Tagged<Json<TenantSignIn>>, ApiError> {
    let tenant = path_id(&id, ResourceKind::Tenant)?;
    state.ops.propose(&call, SetDomains { tenant, domains: new.domains }).await?;
    show(&state, &call, tenant).await
}

/// Get a tenant's sign-in policy
#[route(get, path = "/admin/tenants/{id}/sign-in-policy", tag = "sign-in",
    responses((status = 200, description = "The policy.", body = SignInPolicy)))]
async fn get_sign_in_policy(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<SignInPolicy>, ApiError> {
    let tenant = path_id(&id, ResourceKind::Tenant)?;
    let policy = state.ops.query(&call, move |tables, viewer| {
        query::get(tables, viewer, tenant)?;
        Ok(query::policy(tables, tenant)?)
    });
    let policy = policy.await?;
    Ok(Json(SignInPolicy {
        require_single_sign_on: policy.requires_single_sign_on,
        local_sign_out: policy.is_sign_out_local,
    }))
}

/// Count the accounts that requiring single sign-on locks out
///
/// Link them with `POST /admin/account-links`.
#[route(get, path = "/admin/tenants/{id}/unlinked-accounts", tag = "sign-in",
    responses((status = 200, description = "The accounts.", body = UnlinkedAccounts)))]
async fn count_unlinked_accounts(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<UnlinkedAccounts>, ApiError> {
    let tenant = path_id(&id, ResourceKind::Tenant)?;
    let issuers = state.identity.configured_issuers(tenant);
    let emails = state.ops.query(&call, move |tables, viewer| {
        query::require_manager(tables, viewer, tenant)??;
        Ok(lockout::unlinked_accounts(tables, viewer.now(), tenant, &issuers)?)
    });
    let mut accounts = UnlinkedAccounts::default();
    accounts.emails = emails.await?;
    accounts.total = accounts.emails.len() as u64;
    accounts.emails.truncate(LISTED_ADDRESSES_MAX);
    Ok(Json(accounts))
}

/// Set a tenant's sign-in policy
///
/// Single sign-on can be required only if the tenant or the server has an identity provider.
/// Requiring it ends password sessions, so check the tenant's `unlinked-accounts` first.
#[route(put, path = "/admin/tenants/{id}/sign-in-policy", tag = "sign-in",
    request_body = SignInPolicy,
    responses((status = 200, description = "The policy.", body = SignInPolicy)))]
async fn set_sign_in_policy(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<SignInPolicy>,
) -> Result<Json<SignInPolicy>, ApiError> {
    let (tenant, reader) = (path_id(&id, ResourceKind::Tenant)?, Call::new(call.actor.clone()));
    let (row, _) = state.ops.query(&reader, move |t, viewer| query::get(t, viewer, tenant)).await?;
    if new.require_single_sign_on
        && row.active_provider().is_none()
        && state.identity.configured_issuers(tenant).is_empty()
    {
        let message = "needs an identity provider; set one up for the tenant first";
        return Err(ApiError::invalid("body", &["require_single_sign_on"], message));
    }
    let policy = rows::SignInPolicy {
        requires_single_sign_on: new.require_single_sign_on,
        is_sign_out_local: new.local_sign_out,
    };
    state.ops.propose(&call, SetPolicy { tenant, policy }).await?;
    Ok(Json(new))
}
